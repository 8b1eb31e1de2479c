//! Explains to authors why a proposal has failed, or needs more than they expect.

use djdns_base::util::plural::singular_or_plural;

use super::{describe, domain_name_part, name_with, name_with_aim};
use crate::{
    change::Requesters,
    people::{BatchOutcomeCounts, ProposalSetback, ProposalWithSetback},
    sentence::{ChangeReview, RichText, SentencePart},
    text::{sentence::words, shell_word::quote_page_name},
};

/// The sentences about a setback: first what happened, then why. Who has voted is left to the [`build_review`].
pub fn describe_setback(own: &ProposalWithSetback) -> Vec<RichText> {
    let cause = match (&own.cause, &own.cause_rename) {
        (Some(cause), Some((from, to))) => {
            let name = |owner| domain_name_part(&cause.page.name, owner);
            name_with(cause, words!["to rename ", name(from), " to ", name(to)])
        }
        (Some(cause), None) => name_with_aim(cause),
        (None, _) => "another proposal".into(),
    };
    let votes = own.change.votes.as_ref();
    let (result, reason) = match own.setback {
        ProposalSetback::NeedsMoreVotes => (
            "needs more votes than before",
            words!["The votes were counted again when ", cause, " became final."],
        ),
        ProposalSetback::VoteWithdrawn => {
            ("needs more votes", "A member has taken a vote back.".into())
        }
        ProposalSetback::Blocked => (
            "has its votes, but has to wait",
            words!["It builds on ", cause, ", which still needs votes."],
        ),
        // The page forgets the voters of a proposal that has ended.
        ProposalSetback::Rejected if votes.is_none() => {
            ("was rejected", "Too many members voted against it.".into())
        }
        ProposalSetback::Rejected => ("was rejected", RichText::default()),
        ProposalSetback::Outranked => {
            ("will be dropped", words!["It conflicts with ", cause, ", which takes precedence."])
        }
        ProposalSetback::Superseded => {
            ("was dropped", words!["It conflicts with ", cause, ", which became final first."])
        }
        ProposalSetback::ParentFailed => {
            ("cannot take effect", words!["It builds on ", cause, ", which has failed."])
        }
        ProposalSetback::Expired => {
            ("has expired", "It did not get enough votes within 30 days.".into())
        }
        ProposalSetback::NotSealedInTime => (
            "has expired",
            "It had its votes, but too few machines were on to make it final within 30 days."
                .into(),
        ),
        ProposalSetback::Impossible => (
            "cannot take effect",
            "The club has changed since, and the proposal no longer fits.".into(),
        ),
        ProposalSetback::AuthorLeft => {
            ("was dropped", "The key that proposed it no longer belongs to a member.".into())
        }
        ProposalSetback::Displaced => (
            "was dropped",
            words!["It collided with ", cause, ", which was made on another machine."],
        ),
        ProposalSetback::Incomplete => (
            "is no longer offered",
            "One of its changes was withdrawn or has failed, and the rest would be incomplete."
                .into(),
        ),
        ProposalSetback::PartlyInEffect => {
            ("needs more votes", "Members have voted on single changes of it.".into())
        }
    };
    let requester = own.change.requests.requesters.as_ref().and_then(Requesters::sole_key);
    let asked = requester.map_or_default(|key| words!["for ", SentencePart::Person(key), " "]);
    let headline = words!["Your proposal ", asked, describe(&own.change).aim(), " ", result, "."];
    let reason = Some(reason).filter(|reason| !reason.is_empty());
    [headline].into_iter().chain(reason).chain(describe_batch_progress(own)).collect()
}

/// The changes and the votes of a proposal with a setback.
pub fn build_review(own: &ProposalWithSetback) -> ChangeReview {
    let mut review = ChangeReview::of(own.change.clone());

    // Unless votes would help, the missing votes and the consequences of passing do not matter.
    if !own.setback.awaits_votes() {
        review.description.notes.clear();
        review.votes.iter_mut().for_each(|votes| votes.needed = None);
    }
    review
}

/// The heading above the card of an open proposal that a member has rejected, for its author.
pub const OBJECTION_HEADING: &str = "Your proposal has an objection. It can still pass.";

/// How much of a batch has taken effect, if any has.
fn describe_batch_progress(own: &ProposalWithSetback) -> Option<RichText> {
    let BatchOutcomeCounts { total, in_effect, .. } = own.parts;
    let are = singular_or_plural(in_effect, "is", "are");
    (in_effect > 0).then(|| {
        format!("Only {in_effect} of the {total} changes of its batch {are} in effect.").into()
    })
}

/// The command that takes a proposal further, if there is one.
pub fn suggest_remedy(own: &ProposalWithSetback) -> Option<String> {
    let id = own.change.shown_id().short();
    if own.setback == ProposalSetback::PartlyInEffect {
        let page = own.change.page.name.to_string();
        return Some(format!(
            "To complete it, another member runs: `djdns vote {} {id}`",
            quote_page_name(&page)
        ));
    }
    own.is_retry_useful()
        .then(|| format!("To {}: `djdns retry {id}`", retry_button_label(own).to_lowercase()))
}

/// What a retry does, as the label of a button.
pub fn retry_button_label(own: &ProposalWithSetback) -> &'static str {
    match own.setback {
        ProposalSetback::Blocked => "Propose it on its own",
        _ if own.parts.in_effect > 0 => "Complete it",
        _ => "Propose it again",
    }
}
