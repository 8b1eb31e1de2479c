//! Proposals and batches in `--json`.

use djdns_api::{
    proposal::{Batch, Proposal, RivalProposal, Vote},
    report::{Away, Power},
    status::{WAITING_PROPOSALS_MAX, WaitingProposal},
    text::proposal::choice_label,
};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{people::DisplayNames, plural::to_strings},
};
use schemars::JsonSchema;
use serde::Serialize;

use super::side_effects::{SideEffectJson, list_side_effects};

/// The `owner` of a change of participants or parameters.
const ROSTER_OWNER: &str = "(roster)";

/// A [`Proposal`] with its tally.
#[derive(Serialize, JsonSchema)]
pub struct ProposalJson<'a> {
    id: Id,
    track: u8,
    author: PublicKey,
    /// The request that it carries out. Text shows this id in place of `id`, and commands take both.
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<Id>,
    /// The one person who has asked for it, if this node has checked it against her signed request.
    #[serde(skip_serializing_if = "Option::is_none")]
    requester: Option<PublicKey>,
    owner: String,
    change: String,
    diff: Vec<String>,
    excludes: Vec<RivalJson>,
    approve: Power,
    reject: Power,
    abstain: Power,
    total: Power,
    needed: Power,
    voters: u32,
    voters_needed: usize,
    votes_needed: Option<usize>,
    state: &'static str,
    reason: String,
    height: Option<u64>,
    expires: Option<Timestamp>,
    seconds_left: Option<u64>,
    awaited: &'a [PublicKey],
    awaited_more: usize,
    awaited_away: &'a [Away],
    seal_due: Option<Timestamp>,
    unsealed: Option<String>,
    /// Empty without a warning.
    warning: String,
    ballots: Vec<VoteJson<'a>>,
    /// What the change does to the answers of other names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    side_effects: Vec<SideEffectJson>,
}

impl<'a> From<&'a Proposal> for ProposalJson<'a> {
    fn from(proposal: &'a Proposal) -> ProposalJson<'a> {
        let owner = proposal.subject.owner();
        ProposalJson {
            id: proposal.id,
            track: proposal.track,
            author: proposal.author,
            request: proposal.request,
            requester: proposal.requester,
            owner: owner.map_or_else(|| ROSTER_OWNER.to_owned(), ToString::to_string),
            change: proposal.subject.to_string(),
            diff: to_strings(&proposal.lines),
            excludes: proposal.rivals.iter().map(RivalJson::from).collect(),
            approve: proposal.approving,
            reject: proposal.rejecting,
            abstain: proposal.abstaining,
            total: proposal.total,
            needed: proposal.required,
            voters: proposal.approvers,
            voters_needed: proposal.approvers_needed,
            votes_needed: proposal.votes_needed,
            state: proposal.state.as_str(),
            reason: proposal.cause.to_string(),
            height: proposal.end_height(),
            expires: proposal.expires_at,
            seconds_left: proposal.expires_in.map(|left| left.as_secs()),
            awaited: &proposal.awaited,
            awaited_more: proposal.awaited_more,
            awaited_away: &proposal.awaited_away,
            seal_due: proposal.seal_due,
            unsealed: proposal.delay.as_ref().map(ToString::to_string),
            warning: proposal.warning_text(&DisplayNames::unnamed()).unwrap_or_default(),
            ballots: proposal.votes.iter().map(VoteJson::from).collect(),
            side_effects: list_side_effects(&proposal.side_effects),
        }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct RivalJson {
    id: Id,
    author: PublicKey,
    change: String,
}

impl From<&RivalProposal> for RivalJson {
    fn from(rival: &RivalProposal) -> RivalJson {
        RivalJson { id: rival.id, author: rival.author, change: rival.subject.to_string() }
    }
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct VoteJson<'a> {
    voter: PublicKey,
    choice: &'static str,
    power: Power,
    lent: Power,
    reason: &'a str,
}

impl<'a> From<&'a Vote> for VoteJson<'a> {
    fn from(vote: &'a Vote) -> VoteJson<'a> {
        VoteJson {
            voter: vote.voter,
            choice: choice_label(vote.choice),
            power: vote.power,
            lent: vote.lent,
            reason: &vote.reason,
        }
    }
}

/// A [`Batch`] with the state of its proposals.
#[derive(Serialize, JsonSchema)]
pub(crate) struct BatchJson {
    id: Id,
    author: PublicKey,
    /// The request that it carries out. Text shows this id in place of `id`, and commands take both.
    #[serde(skip_serializing_if = "Option::is_none")]
    request: Option<Id>,
    /// The one person who has asked for it, if this node has checked it against her signed request.
    #[serde(skip_serializing_if = "Option::is_none")]
    requester: Option<PublicKey>,
    operations: usize,
    states: Vec<(&'static str, usize)>,
    approve_least: Power,
    approve_most: Power,
    reject_least: Power,
    reject_most: Power,
    /// The highest approving power that one of the first proposals requires.
    needed: Power,
    votes_needed: Option<usize>,
    expires: Option<Timestamp>,
    seconds_left: Option<u64>,
    first: Vec<BatchChangeJson>,
    /// What the change does to the answers of other names.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    side_effects: Vec<SideEffectJson>,
}

#[derive(Serialize, JsonSchema)]
pub(crate) struct BatchChangeJson {
    id: Id,
    change: String,
    diff: Vec<String>,
}

impl From<&Batch> for BatchJson {
    fn from(batch: &Batch) -> BatchJson {
        let first = batch.first.iter().map(|proposal| BatchChangeJson {
            id: proposal.id,
            change: proposal.subject.to_string(),
            diff: to_strings(&proposal.lines),
        });
        BatchJson {
            id: batch.id,
            author: batch.author,
            request: batch.request,
            requester: batch.requester,
            operations: batch.size(),
            states: batch.states.iter().map(|(state, count)| (state.as_str(), *count)).collect(),
            approve_least: batch.approving[0],
            approve_most: batch.approving[1],
            reject_least: batch.rejecting[0],
            reject_most: batch.rejecting[1],
            needed: batch.first.iter().map(|proposal| proposal.required).max().unwrap_or_default(),
            votes_needed: batch.votes_needed,
            expires: batch.expires_at,
            seconds_left: batch.expires_in.map(|left| left.as_secs()),
            first: first.collect(),
            side_effects: list_side_effects(&batch.side_effects),
        }
    }
}

/// A [`WaitingProposal`].
#[derive(Serialize, JsonSchema)]
pub struct WaitingJson<'a> {
    page: &'a str,
    id: Id,
    change: String,
    reason: String,
    awaited: &'a [PublicKey],
    awaited_more: usize,
    awaited_away: &'a [Away],
}

/// The first operations of each page that wait for votes. Each operation of a batch has its own row.
pub(crate) fn list_waiting(waiting: &[WaitingProposal]) -> Vec<WaitingJson<'_>> {
    let pages = waiting.chunk_by(|one, next| one.selector == next.selector);
    let first = pages.flat_map(|page| page.iter().take(WAITING_PROPOSALS_MAX));
    let rows = first.map(|proposal| WaitingJson {
        page: &proposal.selector,
        id: proposal.id,
        change: proposal.subject.to_string(),
        reason: proposal.cause.to_string(),
        awaited: &proposal.awaited,
        awaited_more: proposal.awaited_more,
        awaited_away: &proposal.awaited_away,
    });
    rows.collect()
}
