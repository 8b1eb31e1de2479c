//! Applies a seal: ends the operations that it applied, superseded or let expire (G10, S1).
//!
//! Afterwards a page is again a pure function of its sealed state and the open statements, whether
//! those came before the seal or come after it.

use djdns_page::{Head, genesis::Roster};

use super::{operation_tree::OperationTree, *};

/// Side effects of operations that end.
#[derive(Default)]
struct EndedOperationEffects {
    touched: OrdSet<Register>,
    /// Operations and batches that are now alone in their slot, and may count.
    freed: Vec<Id>,
    /// Open operations of a batch that ended: ballots on that batch stop counting on them.
    unnamed: Vec<Id>,
}

impl Governance {
    /// The page under its next seal, which lists these statements, operations in their order.
    /// Returns it with the owners whose answers differ, if only in that they are final.
    pub(super) fn advance_to_next_seal(
        &self,
        page: Page,
        listed: &[Statement],
    ) -> (Governance, Vec<Owner>) {
        let mut next = self.clone();
        let is_new_order = page.roster_version() != self.page.roster_version();
        let mut touched = next.admit_listed_statements(listed);
        next.page = page;
        next.past.seal(next.page.head());
        if is_new_order {
            next.seat_cache = Default::default();
            next.past.note_order(&self.page, &next.page);
        }
        let mut ending = next.end_operations(listed);
        next.end_batches(&mut ending);
        touched.extend(ending.touched);
        let presences = listed.iter().filter(|s| s.as_presence().is_some());
        next.apply_sealed_presences(presences.clone());
        if is_new_order {
            // The tallies still use positions in the old roster: all of them are counted again.
            touched.extend(next.registers.keys().cloned());
            next = next.readmit_under_new_roster(self.page.roster());
            touched.extend(next.registers.keys().cloned());
        } else {
            for other in &ending.freed {
                touched.extend(next.recount_slot_occupant(other));
            }
            touched.extend(ending.unnamed.iter().filter_map(|id| next.recount_all_votes(id)));
            for presence in presences {
                touched.extend(next.update_lending(&presence.author()));
            }
        }
        touched.extend(next.end_expired_absences());
        let sealed: OrdSet<Owner> = touched.iter().filter_map(entry_owner).collect();
        let soft: OrdSet<Owner> = next.reratify_registers(touched).into_iter().collect();
        (next, sealed.union(soft).into_iter().collect())
    }

    /// Ends an operation that arrived after it had ended, and the operations that build on it (G10). `old_base_time` is the
    /// time of its base, if that is a seal of this page from before the window. Returns the owners whose answers change, or
    /// `None` if the operation is known or may still count.
    pub fn end_late_operation(
        &mut self,
        statement: &Statement,
        old_base_time: Option<u64>,
    ) -> Option<Vec<Owner>> {
        let id = statement.id();
        let operation = statement.as_operation()?;
        let register = operation.change.register();
        let Head { height, time, .. } = self.page.head();
        let by = self.sealed_version(&register);
        if id == by || self.operations.contains_key(&id) || self.past.outcome(&id).is_some() {
            return None;
        }
        let outcome = if self.past.time(&operation.base).is_none() {
            old_base_time.filter(|base| history::has_expired(*base, time))?;
            Outcome::Expired(height)
        } else if self.page.roster().power(&statement.author()).is_none() {
            Outcome::AuthorGone(height)
        } else {
            match self.clone().admit_participant_statement(statement).err()? {
                Refusal::PastVersion(parent) => match self.past.outcome(&parent) {
                    Some(Outcome::Sealed(_)) | None => Outcome::Superseded { height, by },
                    Some(outcome) => outcome,
                },
                Refusal::JoinedLater(_) => Outcome::AuthorGone(height),
                Refusal::SlotOutOfRange { .. } => Outcome::Impossible(height),
                _ => return None,
            }
        };
        let mut ending = EndedOperationEffects::default();
        self.end_operation(&id, outcome, &mut ending);
        self.end_orphans(&register, outcome, &mut ending);
        self.end_batches(&mut ending);
        let mut touched = ending.touched;
        for other in &ending.freed {
            touched.extend(self.recount_slot_occupant(other));
        }
        touched.extend(ending.unnamed.iter().filter_map(|id| self.recount_all_votes(id)));
        Some(self.reratify_registers(touched))
    }

    /// The unknown operations on which open operations build.
    pub fn missing_parents(&self) -> impl Iterator<Item = Id> {
        self.operations.values().filter_map(|proposal| {
            let parent = proposal.operation().change.parent();
            let is_known = self.operations.contains_key(&parent)
                || parent == self.sealed_version(&proposal.register());
            (!is_known).then_some(parent)
        })
    }

    /// Admits the statements that a seal lists and that were unknown here: its ballots may count on
    /// more operations than the sealed ones. A statement that is already known, or that has lost
    /// its slot here, is refused and stays so.
    fn admit_listed_statements(&mut self, statements: &[Statement]) -> OrdSet<Register> {
        let taken = statements.iter().filter_map(|statement| self.admit_statement(statement).ok());
        taken.flatten().collect()
    }

    /// Ends the applied operations, those that they supersede, and those that expired with the
    /// seal.
    fn end_operations(&mut self, applied: &[Statement]) -> EndedOperationEffects {
        let Head { height, time, .. } = self.page.head();
        let mut ending = EndedOperationEffects::default();
        let mut last = OrdMap::new();
        for statement in applied {
            let Some(operation) = statement.as_operation() else { continue };
            last.insert(operation.change.register(), statement.id());
            self.end_operation(&statement.id(), Outcome::Sealed(height), &mut ending);
        }
        for (register, by) in last {
            self.end_orphans(&register, Outcome::Superseded { height, by }, &mut ending);
            ending.touched.insert(register);
        }
        while let Some((base, id)) = self.by_base.get_min().copied() {
            if !history::has_expired(base, time) {
                break;
            }
            let register = self.operations.get(&id).map(Proposal::register);
            match self.batches.get(&id).cloned() {
                Some(batch) => self.end_batch(&batch, Outcome::Expired(height), &mut ending),
                None => self.end_operation(&id, Outcome::Expired(height), &mut ending),
            }
            if let Some(register) = register {
                self.end_orphans(&register, Outcome::Expired(height), &mut ending);
            }
        }
        ending
    }

    /// Ends the operations that change a past version of a register, then those that build on them,
    /// until none is left.
    fn end_orphans(
        &mut self,
        register: &Register,
        outcome: Outcome,
        ending: &mut EndedOperationEffects,
    ) {
        let Some(standing) = self.registers.get(register) else { return };
        let is_orphan = |page: &Governance, id: &Id| {
            page.parent_version(id)
                .is_some_and(|parent| page.is_replaced_version(register, &parent))
        };
        let mut orphans: Vec<Id> = standing.operations.iter().copied().collect();
        orphans.retain(|id| is_orphan(self, id));
        if orphans.is_empty() {
            return;
        }

        let tree = OperationTree::new(self, register);
        while !orphans.is_empty() {
            for id in &orphans {
                self.end_operation(id, outcome, ending);
            }

            orphans = orphans.iter().flat_map(|id| tree.children(id)).copied().collect();
            orphans.retain(|id| is_orphan(self, id));
            orphans.sort_unstable();
        }
    }

    /// Ends one operation, also an unknown one: a seal may apply an operation that came third for
    /// its slot here.
    fn end_operation(&mut self, id: &Id, outcome: Outcome, ending: &mut EndedOperationEffects) {
        self.forget_ballot_rows(id);
        let Some(proposal) = self.operations.remove(id) else {
            return self.past.close(*id, outcome);
        };
        let register = proposal.register();
        self.past.note(*id, proposal.to_ended(outcome));
        if let Some(standing) = self.registers.get_mut(&register) {
            standing.operations.remove(id);
        }
        ending.touched.insert(register);
        self.release_slot(&proposal.statement, proposal.operation().slot, ending);
    }

    /// Ends the batches whose operations have all ended.
    fn end_batches(&mut self, ending: &mut EndedOperationEffects) {
        let outcome = |batch: &Statement| self.batch_outcome(batch.as_batch()?);
        let ended: Vec<(Statement, Outcome)> = self
            .batches
            .values()
            .filter_map(|batch| Some((batch.clone(), outcome(batch)?)))
            .collect();
        for (statement, outcome) in ended {
            self.end_batch(&statement, outcome, ending);
        }
    }

    fn end_batch(
        &mut self,
        statement: &Statement,
        outcome: Outcome,
        ending: &mut EndedOperationEffects,
    ) {
        let id = statement.id();
        self.forget_ballot_rows(&id);
        let named = self.forget_batch(&id);
        ending.unnamed.extend(named.into_iter().filter(|id| self.operations.contains_key(id)));
        self.past.close(id, outcome);
        let slot = statement.as_batch().map_or(0, |batch| batch.slot);
        self.release_slot(statement, slot, ending);
    }

    /// Forgets the ballot rows that name exactly this operation or batch.
    fn forget_ballot_rows(&mut self, target: &Id) {
        let is_known = self.knows_vote_target(target);
        for (voter, _) in self.rows.remove(target).into_iter().flatten() {
            if let Some(count) = self.waiting.get_mut(&voter).filter(|_| !is_known) {
                *count -= 1;
            }
        }
    }

    /// Takes an operation or batch out of its slot. Its competitor for the slot may count then.
    fn release_slot(
        &mut self,
        statement: &Statement,
        slot: u32,
        ending: &mut EndedOperationEffects,
    ) {
        let place = (statement.author(), statement.kind(), slot);
        let Some(contenders) = self.slots.get(&place) else { return };
        let rank = contenders.iter().find(|(_, id)| *id == statement.id()).copied();
        let Some((base, id)) = rank else { return };
        self.by_base.remove(&(base.0, id));
        let left = contenders.without(&(base, id));
        let Some((_, other)) = left.get_min().copied() else {
            self.slots.remove(&place);
            return;
        };
        self.slots.insert(place, left);
        ending.touched.extend(self.operations.get(&other).map(Proposal::register));
        ending.freed.push(other);
    }

    /// The same statements under the roster and parameters that were just sealed. Those that cannot
    /// count under them have ended.
    fn readmit_under_new_roster(self, before: &Roster) -> Governance {
        let height = self.page.height();
        let mut next = self.with_new_roster(before);
        self.readmit_open_statements(&mut next, &|refusal, _| match refusal {
            Refusal::NotParticipant(_) => Outcome::AuthorGone(height),
            _ => Outcome::Impossible(height),
        });
        // An operation that builds on one that ended with the old roster cannot count either.
        next.end_readmitted_orphans(&|_| Outcome::Impossible(height));
        next
    }

    /// Admits all open statements of this page to `next`, which has none yet. A statement that
    /// `next` refuses has ended, as `outcome` says.
    pub(super) fn readmit_open_statements(
        &self,
        next: &mut Governance,
        outcome: &dyn Fn(&Refusal, Option<&Register>) -> Outcome,
    ) {
        next.waits_are_bounded = false;
        let page = next.page.clone();
        let takes_part = |key: &PublicKey| page.roster().power(key).is_some();
        let newest = self.newest_ballot.iter().filter(|(key, _)| takes_part(key));
        next.newest_ballot = newest.map(|(key, ballot)| (*key, ballot.clone())).collect();
        next.evidence = self.evidence.clone();
        for presence in self.presences.values() {
            let _ = next.admit_statement(presence);
        }
        for proposal in self.operations.values() {
            let register = proposal.register();
            match next.admit_statement(&proposal.statement) {
                Ok(_) | Err(Refusal::Closed(..)) => {}
                Err(refusal) => {
                    let outcome = outcome(&refusal, Some(&register));
                    next.past.note(proposal.statement.id(), proposal.to_ended(outcome));
                }
            }
        }
        for batch in self.batches.values() {
            match next.admit_statement(batch) {
                Err(Refusal::Closed(id, outcome)) => next.past.close(id, outcome),
                Err(refusal) => next.past.close(batch.id(), outcome(&refusal, None)),
                Ok(_) => {}
            }
        }
        for ballot in self.counted_ballots().values() {
            let _ = next.admit_statement(ballot);
        }
        next.waits_are_bounded = true;
    }

    /// Ends the readmitted operations that change a past version, and the batches that have no open
    /// operation left. All registers must be walked afterwards.
    pub(super) fn end_readmitted_orphans(&mut self, outcome: &dyn Fn(&Register) -> Outcome) {
        let mut ending = EndedOperationEffects::default();
        for register in self.registers.keys().cloned().collect::<Vec<_>>() {
            self.end_orphans(&register, outcome(&register), &mut ending);
        }
        self.end_batches(&mut ending);
        ending.freed.iter().for_each(|other| drop(self.recount_slot_occupant(other)));
        ending.unnamed.iter().for_each(|id| drop(self.recount_all_votes(id)));
    }

    /// Every ballot that counts on an operation or batch, by its id.
    pub(super) fn counted_ballots(&self) -> OrdMap<Id, Statement> {
        let rows = self.rows.values().flat_map(OrdMap::values);
        rows.map(|ballot| (ballot.id(), ballot.clone())).collect()
    }
}

fn entry_owner(register: &Register) -> Option<Owner> {
    match register {
        Register::Entry(owner) => Some(owner.clone()),
        Register::Roster => None,
    }
}
