//! Says in everyday words how far a proposal is, and what keeps changes from becoming final.
//!
//! Reports carry the same facts in the protocol's terms, from [`crate::text::quorum`] and the daemon. `--details` and JSON show those.

use std::time::Duration;

use djdns_base::{
    id::Id,
    time::{Timestamp, lasted, left},
    util::{
        message::{Message, message, step},
        people::DisplayNames,
        plural::{format_count, join_displayed, singular_or_plural},
    },
};
use djdns_governance::ballot::Choice;
use djdns_page::name::Name;

use crate::{
    change::ChangeTense,
    proposal::ProposalState,
    quorum::{ParticipantSample, QuorumObstacle, QuorumWarning},
    report::machines::NextSealStatus,
    review::VoterGroup,
    sentence::{ChangeReview, RichText, SentencePart},
    text::{
        display_domain,
        sentence::{ReaderContext, words},
        shell_word::{quote_page_name, shell_quote},
        steps,
    },
    vote::VoteCaution,
};

/// The state of a proposal, as the words after its id.
pub fn describe_proposal_state(state: ProposalState, expires_in: Option<Duration>) -> String {
    use ProposalState::*;
    let words = match (state, expires_in) {
        (Open, Some(time)) => return format!("is open for {}", left(time.as_secs())),
        (Open, None) => "is open",
        (Withdrawn, _) => "was withdrawn",
        (Ratified, _) => "has taken effect, but is not final yet",
        (Passed, _) => "has enough votes, and takes effect when it is final",
        (Outvoted, _) => "has lost against another proposal for the same name",
        (Defeated, _) => "can no longer get enough votes",
        (Waiting, _) => "waits for an earlier change that it builds on",
        (Displaced, _) => "was replaced by its author",
        (Faulty, _) => "can never take effect",
        (Sealed, _) => "is final",
        (Superseded, _) => "was replaced by another change, which is final",
        (Expired, _) => "has expired",
        (Dropped, _) => "was dropped, because the members or the rules have changed",
        (Unknown, _) => "is in an unknown state",
    };
    words.to_owned()
}

/// The state of a batch that is no longer offered, after its id.
pub const INCOMPLETE_BATCH_LABEL: &str =
    "is no longer offered, because one of its changes was withdrawn or has failed";
/// The state of an operation that is no longer offered, after its id.
pub const WOULD_SPLIT_BATCH_LABEL: &str =
    "is no longer offered, because a batch has changed the same name";

/// The warning about a target of a vote.
pub fn describe_vote_caution(caution: VoteCaution, page: &str) -> Message {
    let target = caution.target().short();
    let page = quote_page_name(page);
    match caution {
        VoteCaution::Part { batch, .. } => {
            message!("{target} is only one of the changes of the batch {}", batch.short())
                .step(step!(
                    "To vote on all of them, use the id of the batch: "
                    ["djdns vote {page} {}", batch.short()]
                ))
        }
        VoteCaution::Corrected { later, .. } => {
            message!("the author has corrected {target}, so your vote covers only a part of the later batch")
                .step(step!("To read it: " ["djdns proposals {page} --batch {}", later.short()]))
        }
        VoteCaution::Remainder { changes, .. } => {
            message!(
                "your vote covers only {} of {target}, because its other changes were withdrawn or have failed",
                format_count(changes, "change")
            )
            .cause("Its author can propose the missing changes again")
        }
        VoteCaution::Incomplete(_) => {
            message!("{target} got no vote, because one of its changes was withdrawn or has failed")
                .cause("Only a part of the batch would take effect. Its author can propose it again")
        }
        VoteCaution::WouldSplit(_) => {
            message!("{target} got no vote, because a batch has changed the same name")
                .cause(format!(
                    "Only a part of that batch would stay in effect. The author of {target} can propose it again"
                ))
        }
        VoteCaution::Conflict { rival, .. } => {
            message!("{target} got no vote, because it conflicts with {}, which you have approved", rival.short())
                .cause("A vote for both could apply a part of each")
        }
    }
}

/// The failure of a command whose approval covers only a part of these batches.
pub fn describe_partial_approval(batches: &[Id]) -> String {
    let batches = join_displayed(batches.iter().map(Id::short), ", ");
    format!("your approval was cast, but for only a part of {batches}")
}

/// The note for a voter who withdraws from a batch that was replaced.
pub fn describe_replaced_batch_vote(batch: Id, later: Id) -> String {
    format!("your withdrawal covers {}, which has replaced {}", later.short(), batch.short())
}

/// The warning for an author whose vote on a batch that she has corrected is not cast.
pub fn warn_already_withdrawn(batch: Id, later: Id, page: &str) -> Message {
    message!(
        "nothing has changed, because your correction {} has replaced {}",
        later.short(),
        batch.short()
    )
    .step(step!(
        "To take the correction back: "
        ["djdns vote {} {} --withdraw", quote_page_name(page), later.short()]
    ))
}

/// The warning about an approval of a proposal that its author has taken back.
pub fn warn_of_withdrawn_proposal(
    id: Id,
    author: &str,
    review: Option<&ChangeReview>,
    reader: ReaderContext<'_>,
) -> String {
    let mut lines = vec![format!("{author} has taken the proposal {} back", id.short())];
    if let Some(review) = review {
        lines.push(words!["It is ", review.description.aim(), "."].line(reader));
        let parts = review.description.parts(ChangeTense::Wants);
        lines.extend(parts.iter().map(|part| words!["* ", part.clone()].line(reader)));
    }

    lines.push(
        "With your approval it can still take effect, and the members read that you want it"
            .to_owned(),
    );
    lines.join("\n")
}

/// The error of a vote that comes too late, with what the voter can still do.
pub fn closed(id: Id, ending: ProposalState, page: &str, choice: Choice, reason: &str) -> Message {
    let id = id.short();
    if ending == ProposalState::Unknown {
        return message!("the proposal {id} is closed");
    }

    let fact =
        message!("the proposal {id} is closed: it {}", describe_proposal_state(ending, None));
    match (ending == ProposalState::Sealed, choice == Choice::Approve) {
        (true, true) => fact,
        (true, false) => {
            let mut command = format!("djdns propose {} revert {id}", quote_page_name(page));
            if !reason.is_empty() {
                command += &format!(" --reason {}", shell_quote(reason));
            }
            fact.step(step!("To propose to undo it: "["{command}"]))
        }
        (false, true) => fact.step(step!("Its author can propose it again with "["djdns retry"])),
        (false, false) => fact.cause("It has not taken effect, so there is nothing to undo"),
    }
}

/// The line about the members without a vote, if there are any.
pub fn not_voted(members: &VoterGroup, is_open: bool, reader: ReaderContext<'_>) -> Option<String> {
    let label = if is_open { "Not voted yet: " } else { "Did not vote: " };
    (!members.is_empty()).then(|| words![label, members.format_names("and"), "."].line(reader))
}

/// The line about an operation that is shown without the rest of its batch.
pub fn part_of_batch(batch: Id) -> String {
    format!("This is one change of a batch. To read all of it: `djdns proposals {}`", batch.short())
}

/// The last line of an ended proposal whose outcome this machine does not know.
pub fn forgotten(id: Id) -> String {
    format!("{} has ended. This machine has no seal that made all of it final", id.short())
}

/// The next command that the card of a proposal suggests.
pub fn next_step(review: &ChangeReview, state: Option<ProposalState>) -> Option<String> {
    let id = review.shown_id().short();
    match state? {
        ProposalState::Open if !review.is_taken_back => {
            Some(format!("To approve it: `djdns vote {id}`. To reject it, add --reject"))
        }
        ProposalState::Sealed if review.changes_names() => {
            Some(format!("To undo it: `djdns undo {id}`"))
        }
        _ => None,
    }
}

/// Whose machine the accepted changes of a page wait for. `None` before signing begins.
pub fn describe_awaited_signatures(
    page: &Name,
    seal: &NextSealStatus,
    now: Timestamp,
    reader: ReaderContext<'_>,
) -> Option<String> {
    if seal.waiting == 0 || now < seal.due {
        return None;
    }
    let mut text = words![format!(
        "changes of {} have {} % of the signatures that make them final",
        display_domain(page),
        seal.percent
    )];
    if seal.awaited.is_empty() {
        text = text.and(". They wait for the machines of other members");
    } else {
        let owners = seal.awaited.iter().map(|key| SentencePart::Possessive(*key).into());
        text = words![text, ". They wait for ", RichText::list(owners, 0, "or"), " machine"];
    }
    Some(text.line(reader))
}

impl NextSealStatus {
    /// Whose machines must sign: "3 of 4 members".
    pub fn signers(&self) -> String {
        self.shares.describe_as_members(self.quorum)
    }

    /// Why this node holds the seal back.
    pub fn held_back(&self, people: &DisplayNames) -> Option<Message> {
        Some(self.delay.as_ref()?.message(people))
    }

    /// Why no seal is possible.
    pub fn blocked(&self, reader: ReaderContext<'_>) -> Option<Message> {
        Some(describe_obstacle(self.obstacle.as_ref()?, reader))
    }
}

pub fn describe_obstacle(obstacle: &QuorumObstacle, reader: ReaderContext<'_>) -> Message {
    build_obstacle_message("", obstacle, reader)
}

pub fn describe_quorum_warning(warning: &QuorumWarning, reader: ReaderContext<'_>) -> Message {
    match warning {
        QuorumWarning::Obstacle(obstacle) => {
            build_obstacle_message("after this change, ", obstacle, reader)
        }
        QuorumWarning::AllNeeded { page, participants } => message!("after this change, the machines of all {participants} members are needed to make changes of {} final",
                display_domain(page)).step(steps::see_whose_turn("They")),
    }
}

fn build_obstacle_message(
    when: &str,
    obstacle: &QuorumObstacle,
    reader: ReaderContext<'_>,
) -> Message {
    let QuorumObstacle { page, shortfall, moved, lost, stranded, unnamed, .. } = obstacle;
    let host = format!("djdns host {}", quote_page_name(page));
    let names = |them| format_participants(them, reader);
    let needed = shortfall.shares.describe_as_members(shortfall.quorum);
    let fact = format!(
        "{when}changes of {} cannot become final until the machines of {needed} can sign",
        display_domain(page)
    );
    let take_over = step!(["{host} --old-node-lost"]);
    let mut message = Message::new(fact);
    if moved.count > 0 {
        message = message
            .step(format!("Start the machine that still signs for {}", names(moved)))
            .step(step!("If it is lost for good, run ").and(take_over.clone()).and(" here"))
            .joined(". ");
    }
    if lost.count > 0 {
        let machines = singular_or_plural(lost.count, "machine", "machines");
        message = message.step(format!("Start the {machines} of {}", names(lost))).step(
            step!("If a machine is lost for good, its member runs ")
                .and(take_over.clone())
                .and(" on another machine"),
        );
    }
    if stranded.count > 0 {
        let lenders = names(stranded);
        message = message
            .cause(format!("The machine that signs for {lenders} was not seen for a week"))
            .step(step!("If it is lost for good, {lenders} can run ").and(take_over))
            .joined(". ");
    }
    if lost.count > 0 && obstacle.can_remove_lost {
        message = message
            .step("Once enough other machines can sign, a member who is gone can also be removed");
    }
    if unnamed.count > 0 {
        let have = singular_or_plural(unnamed.count, "has", "have");
        message = message.step(step!(("{} still {have} to run ", names(unnamed))["{host}"]));
    }
    if unnamed.count > 0 && obstacle.newcomers > 0 {
        message =
            message.cause("djdns does that for a new member after the admission").joined(". ");
    }
    message
}

fn format_participants(
    ParticipantSample { count, first }: &ParticipantSample,
    reader: ReaderContext<'_>,
) -> String {
    // A name, and never "you": the verbs are in the third person.
    let names = first.iter().map(|(key, unseen_for)| {
        let unseen = unseen_for.map(|seconds| format!(" (not seen for {})", lasted(seconds)));
        words![reader.people.name_for_raw_key(*key), unseen.unwrap_or_default()]
    });
    RichText::list(names, count.saturating_sub(first.len()), "and").line(reader)
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;
    use crate::{quorum::QuorumShortfall, shares::PowerShares};

    #[test]
    fn an_obstacle_has_names_and_no_raw_power() {
        let mut lost = ParticipantSample::default();
        let ann = SecretKey::from_seed(&[1; 32]).public();
        let people = DisplayNames::new([(ann, "ann".to_owned())]);
        lost.add(ann.raw(), Some(8 * 86_400));
        let shares = PowerShares::of([1_000_000, 1, 1]);
        let stuck = QuorumObstacle {
            stranded: ParticipantSample::default(),
            page: Name::parse("ourclub").unwrap(),
            is_demonstration: false,
            shortfall: QuorumShortfall { shares, quorum: 700_002, named: 1_000_002, able: 2 },
            moved: ParticipantSample::default(),
            lost,
            unnamed: ParticipantSample::default(),
            newcomers: 0,
            can_remove_lost: false,
        };
        let message = describe_obstacle(&stuck, ReaderContext::new(&people));
        assert_eq!(
            message.fact,
            "changes of ourclub cannot become final until the machines of members with 70 % of the votes can sign"
        );
        assert!(
            message.remedy_text().starts_with("Start the machine of ann (not seen for 8 days)\n")
        );
    }
}
