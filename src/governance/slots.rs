//! Slots: limit the open operations and batches of an author (P5, G5b).

use super::*;

impl Governance {
    /// Puts an operation or a batch into its slot. Of several the one with the newest base counts,
    /// then the smaller id. A third one that ranks last is refused, and otherwise displaces the
    /// last: so the first two remain, in any order of arrival (P5). Returns the registers on which
    /// another operation stops counting; `None` when the statement is kept as evidence only.
    ///
    /// The smallest id alone would not do: an author whose operation ended puts the next one into
    /// its slot, under a newer seal. A copy that does not know that the first has ended, because it
    /// never had the version that the first replaces, must serve the second all the same.
    pub(super) fn take_slot(
        &mut self,
        statement: &Statement,
        slot: u32,
        base_time: u64,
    ) -> Result<Option<OrdSet<Register>>, Refusal> {
        let rank = (Reverse(base_time), statement.id());
        let place = (statement.author(), statement.kind(), slot);
        let present = self.slots.get(&place).cloned().unwrap_or_default();
        let is_contradicted = self.record_slot_contradiction(statement, &present, base_time);
        let mut contenders = present.update(rank);
        let last = contenders.get_max().copied().filter(|_| contenders.len() > 2);
        if last == Some(rank) {
            return if is_contradicted { Ok(None) } else { Err(Refusal::SlotTaken(slot)) };
        }
        contenders = last.map_or(contenders.clone(), |last| contenders.without(&last));
        self.slots.insert(place, contenders);
        if let Some(base) = statement.base() {
            self.past.note_used(base, statement.author(), statement.kind(), slot);
        }
        let mut touched: OrdSet<Register> =
            last.iter().flat_map(|last| self.drop_slot_loser(last)).collect();
        for (_, other) in present.iter().filter(|other| Some(**other) != last) {
            touched.extend(self.recount_slot_occupant(other));
        }
        Ok(Some(touched))
    }

    /// Keeps a proof that an author put two statements into one slot under one seal (G11).
    /// Under different seals it may be honest: the first may have ended between them.
    fn record_slot_contradiction(
        &mut self,
        statement: &Statement,
        present: &OrdSet<SlotPriority>,
        base_time: u64,
    ) -> bool {
        let others = present.iter().filter(|(base, _)| base.0 == base_time);
        let others: Vec<Statement> =
            others.filter_map(|(_, id)| self.find_operation_or_batch(id)).cloned().collect();
        let mut is_new = false;
        for other in &others {
            is_new |= self.record_contradiction(other, statement);
        }
        is_new
    }

    /// Forgets a statement that lost its slot. Ballots on it stay, as on any unknown one.
    fn drop_slot_loser(&mut self, (base, id): &SlotPriority) -> OrdSet<Register> {
        self.by_base.remove(&(base.0, *id));
        for voter in self.rows.get(id).into_iter().flat_map(|rows| rows.keys()) {
            *self.waiting.entry(*voter).or_default() += 1;
        }
        if let Some(operation) = self.operations.remove(id) {
            let register = operation.operation().change.register();
            if let Some(standing) = self.registers.get_mut(&register) {
                standing.operations.remove(id);
            }
            return OrdSet::unit(register);
        }
        let behind = self.forget_batch(id);
        behind.iter().filter_map(|operation| self.recount_all_votes(operation)).collect()
    }

    /// Forgets a batch; returns its operations.
    pub(super) fn forget_batch(&mut self, id: &Id) -> Vec<Id> {
        let behind = self.operations_for_target(id);
        self.batches.remove(id);
        for operation in &behind {
            let batches = self.batches_of.get(operation).map(|batches| batches.without(id));
            match batches.filter(|batches| !batches.is_empty()) {
                Some(batches) => self.batches_of.insert(*operation, batches),
                None => self.batches_of.remove(operation),
            };
        }
        behind
    }

    /// Counts the ballots on this batch again, or returns the register of this operation.
    pub(super) fn recount_slot_occupant(&mut self, id: &Id) -> OrdSet<Register> {
        if let Some(operation) = self.operations.get(id) {
            return OrdSet::unit(operation.operation().change.register());
        }
        let behind = self.operations_for_target(id);
        behind.iter().filter_map(|operation| self.recount_all_votes(operation)).collect()
    }

    /// The operation or batch with this id, as it was signed.
    pub(super) fn find_operation_or_batch(&self, id: &Id) -> Option<&Statement> {
        let operation = || self.operations.get(id).map(|proposal| &proposal.statement);
        self.batches.get(id).or_else(operation)
    }

    /// The statement that counts among those that compete for this slot.
    pub(super) fn slot_winner(&self, statement: &Statement, slot: u32) -> Option<Id> {
        let contenders = self.slots.get(&(statement.author(), statement.kind(), slot))?;
        contenders.get_min().map(|(_, id)| *id)
    }
}
