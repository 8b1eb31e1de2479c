//! Admits statements of this machine's participants: all of a request, or none.

pub mod held_ballots;

use djdns_api::{
    error::submit::SubmitError,
    failure::{Failure, FailureKind},
    report::history::Cause,
};
use djdns_base::{id::Id, key::PublicKey, util::people::DisplayNames};
use djdns_governance::{
    Fault, Governance, Refusal, State as Standing,
    limits::SOFT_CHAIN_MAX,
    operation::{Change, RosterChange, SetRoster},
    statement::{Body, Statement},
};
use djdns_store::Record;

use super::{
    Node, NodeState, flow,
    log::{append::PendingAppend, replay::Note},
    recovery::forks::fork_refusal,
    sealing::Sealer,
    sentence,
};

pub(crate) type SubmitResult = Result<(), SubmitError>;

impl Node {
    /// Admits statements about one page: all of them, durably, or none. A due seal is made first.
    /// The statements were drafted without it, and are refused then.
    ///
    /// # Errors
    /// [`Failure`], with no statement admitted.
    pub fn submit(&self, statements: &[Statement]) -> Result<(), Failure> {
        self.try_submit(statements)?.map_err(|error| error.to_failure(&DisplayNames::unnamed()))
    }

    /// [`Node::submit`], which keeps a refusal as data if it may name a person.
    pub fn try_submit(&self, statements: &[Statement]) -> Result<SubmitResult, Failure> {
        let Some(first) = statements.first() else { return Ok(Ok(())) };
        let id = first.page();
        let mut state = self.lock_state();

        check_not_forked(&state, &id)?;
        // A statement that is lost here may have the slot or the sequence of a new one (G11).
        if let Some(refusal) = state.repair_refusal(&id) {
            return Err(refusal);
        }

        if Sealer::new(self, &mut state, id).seal_if_due(self.timestamp()) {
            return Err(outdated_draft_error("a new seal arrived meanwhile: try again"));
        }
        let Some(current) = state.page(&id) else {
            return Err(Failure::not_found(format!("there is no page {id} here")));
        };

        // A presence names the node that takes over, and its sequence is the time.
        if statements.iter().any(|statement| statement.as_presence().is_none())
            && let Some(refusal) = self.behind_refusal(&state, current)
        {
            return Err(refusal);
        }
        check_draft_not_outdated(self, current, statements)?;

        let mut pending = PendingAppend::new(current.clone(), state.certificates(current));
        for statement in statements {
            match pending.add_statement(statement, false) {
                Ok(()) => {}
                Err(refusal @ Refusal::Entry(_)) => return Err(Failure::refused(refusal)),
                // The first seal after 30 quiet days ends the base of a draft that is under way.
                Err(refusal @ Refusal::UnknownBase(_)) => {
                    return Err(outdated_draft_error(&refusal.to_string()));
                }
                Err(refusal) => return Ok(Err(SubmitError::Refused(refusal))),
            }
        }
        for statement in statements {
            if let Err(error) = check_can_count(&pending.page, statement)? {
                return Ok(Err(error));
            }
        }

        self.store_submitted(&mut state, pending, statements)?;
        Sealer::new(self, &mut state, id).seal_if_due(self.timestamp());
        self.save_clock(&state);
        drop(state);

        self.cache_author_keys(statements);
        Ok(Ok(()))
    }

    /// Writes admitted statements of this machine's participants to the log, and publishes the page.
    pub(crate) fn store_submitted(
        &self,
        state: &mut NodeState,
        PendingAppend { page, changed, records, .. }: PendingAppend,
        statements: &[Statement],
    ) -> Result<(), Failure> {
        let id = page.page().id();
        let note = Note::new(self.now(), Cause::Submitted);
        let records: Vec<Record> = std::iter::once(note.record()).chain(records).collect();
        self.check_memory_for_change(state, page.page(), &records)?;
        self.store.append(&id, &records).map_err(sentence)?;
        flow::log_stored_statements(&id, statements);

        state.entry_or_default(&id).is_used = true;
        self.publish_changed_page(state, page, &changed);
        Ok(())
    }
}

/// Refuses statements drafted on an older state: an operation whose slot is taken, or a ballot
/// whose sequence is used. They would make their honest author an equivocator (G11).
pub(crate) fn check_draft_not_outdated(
    node: &Node,
    page: &Governance,
    statements: &[Statement],
) -> Result<(), Failure> {
    for statement in statements {
        let author = statement.author();
        let is_new =
            || page.proposal(&statement.id()).is_none() && page.batch(&statement.id()).is_none();
        let is_occupied =
            |slot, base| is_new() && page.is_taken(&author, statement.kind(), slot, base);

        let is_taken = match statement.body() {
            Body::Operation(operation) => is_occupied(operation.slot, &operation.base),
            Body::Batch(batch) => is_occupied(batch.slot, &batch.base),
            Body::Ballot(_) | Body::Presence(_) => false,
        };
        let is_used = match statement.body() {
            Body::Ballot(ballot) => {
                ballot.sequence < held_ballots::next_sequence(node, page, &author)
            }
            Body::Presence(presence) => presence.sequence < page.next_presence(&author),
            _ => false,
        };

        if is_taken || is_used {
            return Err(outdated_draft_error(
                "another proposal or vote signed with the same key arrived first: try again",
            ));
        }
    }
    Ok(())
}

/// Refuses statements on a forked page (T4), since they may be invalid in one of its histories.
pub fn check_not_forked(state: &NodeState, id: &Id) -> Result<(), Failure> {
    let Some(page) = state.page(id) else { return Ok(()) };
    fork_refusal(page.page().name(), id, &state.forks_of(id)).map_or(Ok(()), Err)
}

fn outdated_draft_error(message: &str) -> Failure {
    Failure { kind: FailureKind::Overtaken, message: message.into() }
}

/// Refuses an operation that can never count, or that would change nothing. Peers may send such an
/// operation, but from a participant of this machine it is a mistake. An operation above the limit
/// of a chain would count later, unexpectedly.
fn check_can_count(page: &Governance, statement: &Statement) -> Result<SubmitResult, Failure> {
    let Some(proposal) = page.proposal(&statement.id()) else { return Ok(Ok(())) };
    let operation = proposal.operation();

    let register = proposal.register();
    let chain = page.chain(&register);
    if chain.len() >= SOFT_CHAIN_MAX && chain.last() == Some(&operation.change.parent()) {
        return Err(Failure::refused(format!(
            "{}: propose this again after the page's next seal",
            Fault::ChainFull
        )));
    }
    if let Standing::Faulty(fault) = page.state(proposal) {
        return Ok(Err(SubmitError::Faulty(fault)));
    }

    let Change::SetRoster(SetRoster { change, .. }) = &operation.change else { return Ok(Ok(())) };
    match change {
        RosterChange::SetPower(set) => {
            let key = PublicKey::admit(set.key).ok();
            let same = key.filter(|key| page.page().roster().power(key) == Some(set.power));
            Ok(same.map_or(Ok(()), |key| Err(SubmitError::SamePower(key, set.power))))
        }
        RosterChange::SetParameters(set) if set == page.page().parameters() => {
            Err(Failure::refused("the parameters have these values already"))
        }
        _ => Ok(Ok(())),
    }
}
