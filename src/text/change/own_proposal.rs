//! Explains to authors why a proposal has failed, or needs more than they expect.

use super::{describe, key_text};
use crate::{
    api::{
        people::{OwnProposal, Setback},
        review::Votes,
        sentence::{Text, Word},
    },
    text::sentence::words,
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
    let (result, reason) = match own.setback {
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
    };
    let headline = words!["Your proposal ", describe(&own.change).aim(), " ", result, "."];
    let outlook =
        votes.filter(|_| own.setback.awaits_votes()).map(Votes::outlook).unwrap_or_default();
    [headline, reason].into_iter().chain(outlook).collect()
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
