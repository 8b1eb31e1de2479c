//! Describes requests: what they ask for, how far they are, and their marks for moderators (G15).

use djdns_governance::owners::AuthorRelation;
use djdns_page::change::ChangeKind;

use super::{
    change::full_name,
    sentence::{format_number, words},
};
use crate::{
    change::OperationSubject,
    petition::{
        Petition, PetitionPurpose, RequestProgress,
        mark::{LinkRequestStatus, TriageMark},
    },
    sentence::{DescriptionNote, RichText, SentencePart},
    side_effect::SideEffect,
    zone_sender::ZoneSenderStatus,
};

impl RequestProgress {
    pub fn label(self) -> &'static str {
        match self {
            RequestProgress::Replaced => "replaced",
            RequestProgress::Withdrawn => "withdrawn",
            RequestProgress::Refused => "refused",
            RequestProgress::NotDelivered => "not delivered",
            RequestProgress::BeingVotedOn => "being voted on",
            RequestProgress::Proposed => "proposed",
            RequestProgress::Granted => "granted",
            RequestProgress::NotAccepted => "not accepted",
            RequestProgress::Other(state) => state.as_str(),
        }
    }
}

impl Petition {
    /// The words after "asks to", for places that list the records below them: "add eve.ourclub".
    #[doc(hidden)]
    pub fn describe_goal(&self) -> String {
        self.describe_goal_with(str::to_owned)
    }

    /// [`Petition::describe_goal`]. `spell` gets the name in the form of the DNS.
    #[doc(hidden)]
    pub fn describe_goal_with(&self, spell: fn(&str) -> String) -> String {
        let PetitionPurpose::Records(OperationSubject::Entry { owner, is_deletion, .. }) =
            &self.purpose
        else {
            return self.summarize_request();
        };

        let verb = if *is_deletion {
            "remove"
        } else if self.lines.iter().any(|line| line.kind == Some(ChangeKind::Removed)) {
            "change"
        } else {
            "add"
        };
        self.append_other_parts(format!("{verb} {}", spell(&full_name(&self.page, owner))))
    }
}

impl TriageMark {
    /// The mark as people read it.
    pub fn label(self) -> &'static str {
        match self {
            TriageMark::New => "new name",
            TriageMark::FromOwner => "from the owner",
            TriageMark::Contested => "contested",
            TriageMark::NoOwner => "without an owner",
            TriageMark::NotFromOwner => "not from the owner",
            TriageMark::Outdated => "outdated",
            TriageMark::ProvedSeal => "proved seal",
            TriageMark::UnprovedSeal => "unproved seal",
            TriageMark::Join => "to join",
        }
    }
}

/// How many requests have each mark, as in `new name: 48, contested: 2`.
pub fn format_mark_counts(requests: &[Petition]) -> String {
    let counted = TriageMark::ALL.into_iter().filter_map(|mark| {
        let count = requests.iter().filter(|request| request.triage_mark() == Some(mark)).count();
        (count > 0).then(|| format!("{}: {}", mark.label(), format_number(count)))
    });
    counted.collect::<Vec<_>>().join(", ")
}

/// The granted and the failed names of a request, if the vote has split it.
pub fn describe_partial_result(request: &Petition) -> Option<String> {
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

/// How the author stands to the name, and who else has requested it.
pub fn build_request_notes(request: &Petition) -> Vec<DescriptionNote> {
    let related = request.related.iter().map(|other_request| {
        words![other_request.id.short(), " by ", SentencePart::Person(other_request.author)]
    });
    let related = (!request.related.is_empty()).then(|| DescriptionNote {
        text: words!["This name has other requests: ", RichText::list(related, 0, "and"), "."],
        is_warning: request.triage_mark() == Some(TriageMark::Contested),
    });
    let incomplete = (!request.is_whole).then(|| DescriptionNote {
        text: words!["Some names of this request have not arrived. It cannot be approved yet."],
        is_warning: true,
    });
    let rejected = request.rejected_in.map(|proposal| DescriptionNote {
        text: words![
            "The members have rejected the same change in the proposal ",
            proposal.short(),
            ". This request cannot be approved while that stands."
        ],
        is_warning: true,
    });
    let links = request.checked_links.iter().flat_map(super::links::build_link_notes);

    let by_owner = || Some(describe_author_relation(request.standing?, request.is_zone_file));
    let standing = request.link_standing.map(describe_link_status).or_else(by_owner);

    standing
        .into_iter()
        .chain(request.zone_sender.map(zone_sender_note))
        .chain(rejected)
        .chain(links)
        .chain(request.side_effects.iter().map(SideEffect::to_note))
        .chain(related)
        .chain(incomplete)
        .collect()
}

/// Whether a zone file comes from the key that usually sends it.
pub(super) fn zone_sender_note(sender: ZoneSenderStatus) -> DescriptionNote {
    let text = match sender {
        ZoneSenderStatus::Usual => words!["The last granted zone file came from the same key."],
        ZoneSenderStatus::InsteadOf(job) => words![
            "This zone file is from another key than the last granted zone file, which came from ",
            SentencePart::Person(job),
            "."
        ],
        ZoneSenderStatus::First => words![
            "This machine knows no granted zone file from this key. Any person can send one, so check whose key it is."
        ],
    };
    DescriptionNote { text, is_warning: sender != ZoneSenderStatus::Usual }
}

fn describe_link_status(standing: LinkRequestStatus) -> DescriptionNote {
    let text = match standing {
        LinkRequestStatus::FollowedSeal => words![
            "This request changes only the known seal, within the history that this machine follows."
        ],
        LinkRequestStatus::Covered(other) => {
            words![
                "The request or proposal ",
                other.short(),
                " has the same or a newer known seal."
            ]
        }
        LinkRequestStatus::OwnerLeft => {
            words!["This request is from the owner, who is not a member of the linked page."]
        }
        LinkRequestStatus::OwnerUnchecked => words![
            "This request replaces the link's known seal, and this machine cannot tell whether the owner is still a member of the linked page."
        ],
    };
    let is_warning =
        matches!(standing, LinkRequestStatus::OwnerLeft | LinkRequestStatus::OwnerUnchecked);
    DescriptionNote { text, is_warning }
}

fn describe_author_relation(standing: AuthorRelation, is_zone_file: bool) -> DescriptionNote {
    let text = match standing {
        AuthorRelation::Free | AuthorRelation::Unowned if is_zone_file => {
            words!["This request comes from a zone file. The requester owns no name by it."]
        }
        AuthorRelation::Free => words!["The name is free. The requester becomes its owner."],
        AuthorRelation::FromOwner => words!["This request is from the owner."],
        AuthorRelation::HandsOver(heir) => {
            words![
                "This request is from the owner, who hands the name over to ",
                SentencePart::Person(heir),
                "."
            ]
        }
        AuthorRelation::GivesUp => {
            words!["This request is from the owner, who gives up the name and all names below it."]
        }
        AuthorRelation::Outdated => {
            words![
                "This request is from the owner, but is not newer than the last applied request."
            ]
        }
        AuthorRelation::Unowned => {
            words!["The name is in use or near a name in use, and has no owner."]
        }
        AuthorRelation::CannotBeOwned => words!["This name cannot have an owner."],
        AuthorRelation::NotFromOwner(owner) => {
            words![
                "This request is not from the owner. The name belongs to ",
                SentencePart::Person(owner),
                "."
            ]
        }
        AuthorRelation::WritesOwner => {
            words![
                "This request changes who owns a name, and is not from the owner. It cannot be approved."
            ]
        }
    };
    DescriptionNote {
        text,
        is_warning: standing == AuthorRelation::Outdated || standing.is_from_owner() == Some(false),
    }
}
