//! Describes requests: what they ask for, how far they are, and their marks for moderators (G15).

use super::{
    change::full_name,
    sentence::{number, words},
};
use crate::{
    api::{
        change::Subject,
        petition::{
            Petition, PetitionState, Purpose,
            mark::{LinkStanding, Mark},
        },
        proposal::ProposalState,
        sentence::{Note, Text, Word},
        zone_sender::ZoneSender,
    },
    governance::{owners::AuthorRelation, petition::request::is_zone_file_message},
    key::PublicKey,
    page::change::ChangeKind,
};

/// How far a request is. It combines the request's state with the state of its proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Progress {
    Replaced,
    Withdrawn,
    Refused,
    NotDelivered,
    BeingVotedOn,
    /// The state of its proposal is unknown here.
    Proposed,
    Granted,
    NotAccepted,
    Other(PetitionState),
}

impl Progress {
    pub(crate) fn words(self) -> &'static str {
        match self {
            Progress::Replaced => "replaced",
            Progress::Withdrawn => "withdrawn",
            Progress::Refused => "refused",
            Progress::NotDelivered => "not delivered",
            Progress::BeingVotedOn => "being voted on",
            Progress::Proposed => "proposed",
            Progress::Granted => "granted",
            Progress::NotAccepted => "not accepted",
            Progress::Other(state) => state.word(),
        }
    }
}

impl Petition {
    pub(crate) fn progress(&self) -> Progress {
        use ProposalState::{Open, Passed, Ratified, Sealed, Waiting};
        match (self.state, self.proposal_state) {
            _ if self.is_replaced() => Progress::Replaced,
            (PetitionState::TakenUp, Some(Open | Waiting)) => Progress::BeingVotedOn,
            (PetitionState::TakenUp, None) if self.joins_as.is_none() => Progress::Proposed,
            (PetitionState::TakenUp, None | Some(Ratified | Passed | Sealed)) => Progress::Granted,
            (PetitionState::TakenUp, _) => Progress::NotAccepted,
            (PetitionState::Refused, _) if self.is_withdrawn() => Progress::Withdrawn,
            (PetitionState::Refused, _) => Progress::Refused,
            (PetitionState::NotTaken, _) => Progress::NotDelivered,
            (state, _) => Progress::Other(state),
        }
    }

    /// The words after "asks to", for places that list the records below them: "add eve.ourclub".
    pub(crate) fn aim(&self) -> String {
        let Purpose::Records(Subject::Entry { owner, is_deletion, .. }) = &self.purpose else {
            return self.asks_to();
        };

        let verb = if *is_deletion {
            "remove"
        } else if self.lines.iter().any(|line| line.kind == Some(ChangeKind::Removed)) {
            "change"
        } else {
            "add"
        };
        self.with_other_parts(format!("{verb} {}", full_name(&self.page, owner)))
    }
}

impl Mark {
    /// The mark as people read it.
    pub(crate) fn label(self) -> &'static str {
        match self {
            Mark::New => "new name",
            Mark::FromOwner => "from the owner",
            Mark::Contested => "contested",
            Mark::NoOwner => "without an owner",
            Mark::NotFromOwner => "not from the owner",
            Mark::Outdated => "outdated",
            Mark::ProvedSeal => "proved seal",
            Mark::UnprovedSeal => "unproved seal",
            Mark::Join => "to join",
        }
    }
}

/// How many requests have each mark, as in `new name: 48, contested: 2`.
pub(crate) fn counts(requests: &[Petition]) -> String {
    let counted = Mark::ALL.into_iter().filter_map(|mark| {
        let count = requests.iter().filter(|request| request.mark() == Some(mark)).count();
        (count > 0).then(|| format!("{}: {}", mark.label(), number(count)))
    });
    counted.collect::<Vec<_>>().join(", ")
}

/// The granted and the failed names of a request, if the vote has split it.
pub(crate) fn partial_result(request: &Petition) -> Option<String> {
    let mut granted = Vec::new();
    let mut failed = Vec::new();
    for part in &request.parts {
        match part.proposal_state {
            Some(state) if state.is_accepted() => granted.push(part.owner.to_string()),
            Some(state) if state.has_failed() => failed.push(part.owner.to_string()),
            _ => {}
        }
    }

    let is_split = !granted.is_empty() && !failed.is_empty();
    is_split
        .then(|| format!("granted for {}, but not for {}", granted.join(", "), failed.join(", ")))
}

fn person(key: PublicKey) -> Word {
    Word::Person(key.to_string())
}

/// How the author stands to the name, and who else has requested it.
pub(crate) fn notes(request: &Petition) -> Vec<Note> {
    let related = request.related.iter().map(|other_request| words![other_request.id.short(), " by ", person(other_request.author)]);
    let related = (!request.related.is_empty()).then(|| Note {
        text: words!["This name has other requests: ", Text::list(related, 0, "and"), "."],
        is_warning: request.mark() == Some(Mark::Contested),
    });
    let incomplete = (!request.is_whole).then(|| Note {
        text: words!["Some names of this request have not arrived. It cannot be approved yet."],
        is_warning: true,
    });
    let rejected = request.rejected_in.map(|proposal| Note {
        text: words![
            "The members have rejected the same change in the proposal ",
            proposal.short(),
            ". This request cannot be approved while that stands."
        ],
        is_warning: true,
    });
    let links = request.checked_links.iter().flat_map(super::links::notes);

    let by_owner = || Some(of_standing(request.standing?, is_zone_file_message(&request.message)));
    let standing = request.link_standing.map(of_link_standing).or_else(by_owner);

    standing
        .into_iter()
        .chain(request.zone_sender.map(zone_sender_note))
        .chain(rejected)
        .chain(links)
        .chain(related)
        .chain(incomplete)
        .collect()
}

/// Whether a zone file comes from the key that usually sends it.
pub(super) fn zone_sender_note(sender: ZoneSender) -> Note {
    let text = match sender {
        ZoneSender::Usual => words!["The last granted zone file came from the same key."],
        ZoneSender::InsteadOf(job) => words![
            "This zone file is from another key than the last granted zone file, which came from ",
            person(job),
            "."
        ],
        ZoneSender::First => words![
            "This machine knows no granted zone file from this key. Any person can send one, so check whose key it is."
        ],
    };
    Note { text, is_warning: sender != ZoneSender::Usual }
}

fn of_link_standing(standing: LinkStanding) -> Note {
    let text = match standing {
        LinkStanding::FollowedSeal => words![
            "This request changes only the known seal, within the history that this machine follows."
        ],
        LinkStanding::Covered(other) => {
            words![
                "The request or proposal ",
                other.short(),
                " has the same or a newer known seal."
            ]
        }
        LinkStanding::OwnerLeft => {
            words!["This request is from the owner, who is not a member of the linked page."]
        }
        LinkStanding::OwnerUnchecked => words![
            "This request replaces the link's known seal, and this machine cannot tell whether the owner is still a member of the linked page."
        ],
    };
    let is_warning = matches!(standing, LinkStanding::OwnerLeft | LinkStanding::OwnerUnchecked);
    Note { text, is_warning }
}

fn of_standing(standing: AuthorRelation, is_zone_file: bool) -> Note {
    let text = match standing {
        AuthorRelation::Free | AuthorRelation::Unowned if is_zone_file => {
            words!["This request comes from a zone file. The requester owns no name by it."]
        }
        AuthorRelation::Free => words!["The name is free. The requester becomes its owner."],
        AuthorRelation::FromOwner => words!["This request is from the owner."],
        AuthorRelation::HandsOver(heir) => {
            words!["This request is from the owner, who hands the name over to ", person(heir), "."]
        }
        AuthorRelation::GivesUp => {
            words!["This request is from the owner, who gives up the name and all names below it."]
        }
        AuthorRelation::Outdated => {
            words![
                "This request is from the owner, but is not newer than the last applied request."
            ]
        }
        AuthorRelation::Unowned => words!["The name is in use or near a name in use, and has no owner."],
        AuthorRelation::CannotBeOwned => words!["This name cannot have an owner."],
        AuthorRelation::NotFromOwner(owner) => {
            words!["This request is not from the owner. The name belongs to ", person(owner), "."]
        }
        AuthorRelation::WritesOwner => {
            words![
                "This request changes who owns a name, and is not from the owner. It cannot be approved."
            ]
        }
    };
    Note {
        text,
        is_warning: standing == AuthorRelation::Outdated || standing.is_from_owner() == Some(false),
    }
}
