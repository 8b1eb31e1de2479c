//! Proposals and batches with their votes, and the lists of them.

use std::time::Duration;

use super::{Client, ClientError, Result, parse, report_fields as field};
use crate::{
    api::calls::{self, Call},
    control::{
        report::{BallotReport, BatchReport, OperationReport, Power, ROSTER},
        states::OperationState,
    },
    governance::ballot::Choice,
    id::Id,
    key::PublicKey,
};

/// A proposed change of a page. The protocol calls it an operation.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Proposal {
    /// The id to vote on.
    pub id: Id,
    /// 1 for a change of names; 2 for a change of participants, parameters or a link, which needs more votes.
    pub track: u8,
    /// The proposer.
    pub author: PublicKey,
    /// The changed name, relative to the page. `None` for a change of participants or parameters.
    pub name: Option<String>,
    /// The change in one line.
    pub summary: String,
    /// The records. A line starts with `-` (removed), `+` (added) or two spaces (unchanged, or a note).
    /// The files of a site follow, where `~` marks a changed file.
    pub diff: Vec<String>,
    /// How far the proposal is.
    pub state: ProposalState,
    /// Why it has this state, as a sentence.
    pub reason: String,
    /// The power that approves.
    pub approving: Power,
    /// The power that rejects.
    pub rejecting: Power,
    /// The approving power that it needs.
    pub required: Power,
    /// The fewest additional votes that would be enough, if that is known.
    pub votes_needed: Option<usize>,
    /// The time until an open proposal expires. This time passes only while the page is sealed.
    pub expires_in: Option<Duration>,
    /// The votes so far.
    pub votes: Vec<Vote>,
    /// Some of the proposals that cannot become final together with this one.
    pub conflicts: Vec<Id>,
    /// A warning for the participants, before the change takes effect.
    pub warning: Option<String>,
    pub(crate) report: OperationReport,
}

/// One participant's vote on a proposal.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Vote {
    /// The participant.
    pub voter: PublicKey,
    /// The participant's choice.
    pub choice: Choice,
    /// The participant's own power.
    pub power: Power,
    /// The power that other participants lent to the voter.
    pub lent: Power,
    /// The voter's reason, which may be empty.
    pub reason: String,
}

/// Proposals of one author that are voted on together.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Batch {
    /// The id that votes on all its proposals.
    pub id: Id,
    /// The proposer.
    pub author: PublicKey,
    /// The number of its proposals in each state.
    pub states: Vec<(ProposalState, usize)>,
    /// The fewest additional votes that would be enough for all its proposals, if that is known.
    pub votes_needed: Option<usize>,
    /// The time until its first open proposal expires.
    pub expires_in: Option<Duration>,
    pub(crate) report: BatchReport,
}

/// Proposals and batches of one page.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProposalList {
    /// The page's name.
    pub page: String,
    /// The batches.
    pub batches: Vec<Batch>,
    /// The proposals outside batches. From [`Client::batch`], the proposals of that batch.
    pub proposals: Vec<Proposal>,
    /// The number of proposals that are not listed.
    pub more: usize,
}

/// The state of a [`Proposal`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProposalState {
    /// It needs more votes.
    Open,
    /// Its author withdrew the approval, and no other participant approves.
    Withdrawn,
    /// A change of names with enough votes. It is served, but not final yet.
    Ratified,
    /// Any other change with enough votes. It takes effect when it is final.
    Passed,
    /// It has enough votes, but a conflicting proposal has more.
    Outvoted,
    /// It can no longer get enough votes.
    Defeated,
    /// It builds on a change that this node does not have.
    Waiting,
    /// Its author used its slot for another proposal.
    Displaced,
    /// It can never take effect.
    Faulty,
    /// It took effect and is final.
    Sealed,
    /// A conflicting proposal became final.
    Superseded,
    /// It did not get enough votes in time.
    Expired,
    /// A change of participants or parameters made it impossible.
    Dropped,
    /// A state that only a newer daemon knows.
    Unknown,
}

impl ProposalState {
    pub(crate) fn of(word: &str) -> ProposalState {
        match OperationState::parse(word) {
            Some(OperationState::Open) => ProposalState::Open,
            Some(OperationState::Withdrawn) => ProposalState::Withdrawn,
            Some(OperationState::Ratified) => ProposalState::Ratified,
            Some(OperationState::Passed) => ProposalState::Passed,
            Some(OperationState::Outvoted) => ProposalState::Outvoted,
            Some(OperationState::Defeated) => ProposalState::Defeated,
            Some(OperationState::Waiting) => ProposalState::Waiting,
            Some(OperationState::Displaced) => ProposalState::Displaced,
            Some(OperationState::Faulty) => ProposalState::Faulty,
            Some(OperationState::Sealed) => ProposalState::Sealed,
            Some(OperationState::Superseded) => ProposalState::Superseded,
            Some(OperationState::Expired) => ProposalState::Expired,
            Some(OperationState::Dropped) => ProposalState::Dropped,
            None => ProposalState::Unknown,
        }
    }
}

impl Proposal {
    pub(crate) fn of(report: OperationReport) -> Result<Proposal> {
        Ok(Proposal {
            id: field::id(&report.id)?,
            track: report.track,
            author: field::key(&report.author)?,
            name: (report.owner != ROSTER).then(|| report.owner.clone()),
            summary: report.change.clone(),
            diff: report.diff.clone(),
            state: ProposalState::of(&report.state),
            reason: report.reason.clone(),
            approving: report.approve,
            rejecting: report.reject,
            required: report.needed,
            votes_needed: report.votes_needed,
            expires_in: report.seconds_left.map(Duration::from_secs),
            votes: report.ballots.iter().filter_map(Vote::of).collect(),
            conflicts: report.excludes.iter().filter_map(|rival| Id::from_hex(&rival.id)).collect(),
            warning: Some(report.warning.clone()).filter(|warning| !warning.is_empty()),
            report,
        })
    }
}

impl Vote {
    /// `None` for a choice that only a newer daemon knows.
    fn of(report: &BallotReport) -> Option<Vote> {
        let choice = match report.choice.as_str() {
            "approve" => Choice::Approve,
            "reject" => Choice::Reject,
            "withdraw" => Choice::Withdraw,
            _ => return None,
        };
        let voter = PublicKey::parse(&report.voter).ok()?;
        Some(Vote {
            voter,
            choice,
            power: report.power,
            lent: report.lent,
            reason: report.reason.clone(),
        })
    }
}

impl Batch {
    pub(crate) fn of(report: BatchReport) -> Result<Batch> {
        Ok(Batch {
            id: field::id(&report.id)?,
            author: field::key(&report.author)?,
            states: report
                .states
                .iter()
                .map(|(word, count)| (ProposalState::of(word), *count))
                .collect(),
            votes_needed: report.votes_needed,
            expires_in: report.seconds_left.map(Duration::from_secs),
            report,
        })
    }
}

impl Client {
    /// Lists the open proposals of a page. With `all`, also the proposals that have ended.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn proposals(&mut self, page: &str, all: bool) -> Result<ProposalList> {
        let mut list = self.proposals_after(page, all, 0)?;
        while list.more > 0 {
            let next = self.proposals_after(page, all, list.proposals.len())?;
            if next.proposals.is_empty() {
                break;
            }
            list.proposals.extend(next.proposals);
            list.more = next.more;
        }
        Ok(list)
    }

    /// The part of [`Client::proposals`] that fits one response, after skipping `after` proposals.
    pub(crate) fn proposals_after(
        &mut self,
        page: &str,
        all: bool,
        after: usize,
    ) -> Result<ProposalList> {
        self.proposal_list(calls::proposals(page, all, after))
    }

    /// Lists one batch and its proposals. `id` is the batch's id, or its first six or more digits.
    ///
    /// # Errors
    /// If the page has no such batch.
    pub fn batch(&mut self, page: &str, id: &str) -> Result<ProposalList> {
        let prefix = parse::prefix(id).map_err(ClientError::invalid)?;
        self.proposal_list(calls::batch(page, &prefix))
    }

    fn proposal_list(&mut self, call: Call<calls::Proposals>) -> Result<ProposalList> {
        let calls::Proposals { page, batches, operations, more, batch } = self.call(call)?;
        let batches = batches.into_iter().chain(batch).map(Batch::of).collect::<Result<_>>()?;
        let proposals = operations.into_iter().map(Proposal::of).collect::<Result<_>>()?;
        Ok(ProposalList { page, batches, proposals, more })
    }
}
