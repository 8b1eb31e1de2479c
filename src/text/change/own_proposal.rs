//! Explains to authors why a proposal has failed, or needs more than they expect.

use super::{describe, key_text};
use crate::{
    api::{
        people::{BatchParts, OwnProposal, Setback},
        review::Votes,
        sentence::{Text, Word},
    },
    text::{sentence::words, shell_word::typed_page},
    util::plural::agree,
};

/// The sentences about a setback: first what happened, then why.
pub fn setback(own: &OwnProposal) -> Vec<Text> {
    let cause = match &own.cause {
        Some(cause) => {
            words![Word::Possessive(key_text(cause.author)), " proposal ", describe(cause).aim()]
        }
        None => "another proposal".into(),
    };
    let votes = own.change.votes.as_ref();
    let (result, reason) = match own.reason() {
        Setback::NeedsMoreVotes => (
            "needs more votes than before",
            words!["The votes were counted again when ", cause, " became final."],
        ),
        Setback::VoteWithdrawn => ("needs more votes", "A member has taken a vote back.".into()),
        Setback::Blocked => (
            "has its votes, but has to wait",
            words!["It builds on ", cause, ", which still needs votes."],
        ),
        Setback::Rejected => ("was rejected", rejection(votes)),
        Setback::Outranked => {
            ("will be dropped", words!["It conflicts with ", cause, ", which takes precedence."])
        }
        Setback::Superseded => {
            ("was dropped", words!["It conflicts with ", cause, ", which became final first."])
        }
        Setback::ParentFailed => {
            ("cannot take effect", words!["It builds on ", cause, ", which has failed."])
        }
        Setback::Expired => ("has expired", "It did not get enough votes within 30 days.".into()),
        Setback::NotSealedInTime => (
            "has expired",
            "It had its votes, but too few machines were on to make it final within 30 days."
                .into(),
        ),
        Setback::Impossible => (
            "cannot take effect",
            "The club has changed since, and the proposal no longer fits.".into(),
        ),
        Setback::AuthorLeft => {
            ("was dropped", "The key that proposed it no longer belongs to a member.".into())
        }
        Setback::Displaced => (
            "was dropped",
            words!["It collided with ", cause, ", which was made on another machine."],
        ),
        Setback::Incomplete => (
            "is no longer offered",
            "One of its changes was withdrawn or has failed, and the rest would be incomplete."
                .into(),
        ),
        Setback::PartlyInEffect => {
            ("needs more votes", "Members have voted on single changes of it.".into())
        }
    };
    let headline = words!["Your proposal ", describe(&own.change).aim(), " ", result, "."];
    let outlook =
        votes.filter(|_| own.setback.awaits_votes()).map(Votes::outlook).unwrap_or_default();
    [headline, reason].into_iter().chain(progress(own)).chain(outlook).collect()
}

/// How much of a batch has taken effect, if any has.
fn progress(own: &OwnProposal) -> Option<Text> {
    let BatchParts { total, in_effect, .. } = own.parts;
    let are = agree(in_effect, "is", "are");
    (in_effect > 0).then(|| {
        format!("Only {in_effect} of the {total} changes of its batch {are} in effect.").into()
    })
}

/// The command that takes a proposal further, if there is one.
pub fn remedy(own: &OwnProposal) -> Option<String> {
    let id = own.change.id.short();
    if own.reason() == Setback::PartlyInEffect {
        let page = own.change.page.name.to_string();
        return Some(format!(
            "To complete it, another member runs: `djdns vote {} {id}`",
            typed_page(&page)
        ));
    }
    own.is_retry_useful()
        .then(|| format!("To {}: `djdns retry {id}`", retry_action(own).to_lowercase()))
}

/// What a retry does, as the label of a button.
pub fn retry_action(own: &OwnProposal) -> &'static str {
    match own.setback {
        Setback::Blocked => "Propose it on its own",
        _ if own.parts.in_effect > 0 => "Complete it",
        _ => "Propose it again",
    }
}

/// The page forgets the voters of a proposal that has ended.
fn rejection(votes: Option<&Votes>) -> Text {
    let Some(against) =
        votes.map(|votes| &votes.against).filter(|against| !against.named.is_empty())
    else {
        return "Too many members voted no.".into();
    };
    let people = against.named.iter().map(|voter| Word::Person(voter.key.clone()).into());
    words![Text::list(people, against.more, "and"), " voted no."]
}
