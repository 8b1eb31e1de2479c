//! Looks up the fate of a proposal, and says what it means for the proposal's author.

use djdns_api::{failure::Failure, people::ProposalSetback, proposal::ProposalState};
use djdns_base::id::Id;
use djdns_governance::{
    BlockingOperation, Fault, Governance, Proposal, State, history::Outcome, operation::Operation,
};
use djdns_history::{Fate, Records};
use djdns_node::Node;

/// A setback, and the other proposal that has caused it.
pub(crate) type CausedSetback = (ProposalSetback, Option<Id>);

/// The state of an operation. `None` if this node does not know it, also because its log is damaged.
pub(crate) fn find_state(node: &Node, page: &Governance, id: &Id) -> Option<ProposalState> {
    let recorded = || node.records(&page.page().id()).ok()?.outcome(id).ok()?;
    let fate = match page.proposal(id) {
        Some(proposal) => Fate::of_open(page, proposal),
        None => Fate::Ended(page.outcome(id).or_else(recorded)?),
    };
    Some(ProposalState::from(&fate))
}

/// Whether an open operation has enough votes, and no other operation holds it up.
pub(crate) fn is_accepted(page: &Governance, proposal: &Proposal) -> bool {
    match page.state(proposal) {
        State::Ratified => true,
        State::Passed => page.find_blocking_operation(proposal).is_none(),
        _ => false,
    }
}

/// The setback of an open operation that more votes would not cure.
pub(crate) fn find_open_setback(page: &Governance, proposal: &Proposal) -> Option<CausedSetback> {
    Some(match (page.state(proposal), page.find_blocking_operation(proposal)) {
        // The next seal makes room in a full chain.
        (State::Ratified | State::Faulty(Fault::ChainFull), _) => return None,
        (State::Defeated, _) => (ProposalSetback::Rejected, None),
        (State::Displaced(by), _) => (ProposalSetback::Displaced, Some(by)),
        (State::Faulty(_), _) => (ProposalSetback::Impossible, None),
        (_, Some(BlockingOperation::Rival(by))) | (State::Outvoted(by), _) => {
            (ProposalSetback::Outranked, Some(by))
        }
        (_, Some(BlockingOperation::FailedParent(parent))) => {
            (ProposalSetback::ParentFailed, Some(parent))
        }
        (State::Passed | State::Waiting, Some(BlockingOperation::OpenParent(parent))) => {
            (ProposalSetback::Blocked, Some(parent))
        }
        (State::Open | State::Passed | State::Waiting, _) => return None,
    })
}

/// Why an operation has ended without effect.
pub(crate) fn explain_failure(
    records: &Records<'_>,
    page: &Governance,
    id: &Id,
    operation: &Operation,
    outcome: Outcome,
) -> Result<CausedSetback, Failure> {
    let track = operation.change.track();
    let members = page.page().roster().len();
    let tally = page.ended(id).and_then(|ended| ended.tally);
    let had_votes =
        tally.is_some_and(|tally| tally.is_eligible(track, page.page().parameters(), members));

    let parent_id = operation.change.parent();
    let parent = records.proposal(&parent_id)?;
    let has_parent_failed = parent.is_some_and(|parent| match parent.outcome {
        None | Some(Outcome::Sealed(_)) => false,
        // With the same base, both have expired at once.
        Some(Outcome::Expired(_)) => {
            had_votes || parent.statement.as_operation().is_some_and(|it| it.base != operation.base)
        }
        Some(_) => true,
    });

    Ok(match outcome {
        Outcome::AuthorGone(_) if !has_parent_failed => (ProposalSetback::AuthorLeft, None),
        _ if page.was_rejected(id, track) => (ProposalSetback::Rejected, None),
        _ if has_parent_failed => (ProposalSetback::ParentFailed, Some(parent_id)),
        Outcome::Superseded { by, .. } => (ProposalSetback::Superseded, Some(by)),
        Outcome::Expired(_) if had_votes => (ProposalSetback::NotSealedInTime, None),
        Outcome::Expired(_) => (ProposalSetback::Expired, None),
        _ => (ProposalSetback::Impossible, None),
    })
}
