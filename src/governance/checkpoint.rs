//! Writes what a page knows besides its sealed state, and reads it back, so that a start need not replay every seal.
//!
//! The past and the evidence are written as they are. Tallies and indexes are not written: the open statements are admitted
//! again. The writer tries that, and writes nothing if the result differs in any way.

use djdns_page::codec::fields::{FieldReader, FieldWriter};

use super::*;

impl Governance {
    /// The open statements, in an order in which they are admitted.
    pub fn open_statements(&self) -> Vec<Statement> {
        let operations = self.operations.values().map(|proposal| &proposal.statement);
        let ballots = self.counted_ballots();
        let all = self.presences.values().chain(operations).chain(self.batches.values());
        all.chain(ballots.values()).cloned().collect()
    }

    /// Writes everything but the sealed page. Returns `None` if it could not be read back exactly.
    pub fn write_checkpoint(&self, to: &mut FieldWriter) -> Option<()> {
        let open = self.open_statements();
        if !self.has_same_derived_state(&Governance::with_open_statements(
            self.page.clone(),
            &self.past,
            &open,
        )) {
            return None;
        }
        self.past.write_checkpoint(to);
        write_statements(to, &mut open.iter());
        write_statements(to, &mut self.newest_ballot.values());
        write_statements(to, &mut self.evidence.values().flat_map(|(first, other)| [first, other]));
        write_statements(to, &mut self.apart.uncounted.values().flatten());
        write_statements(to, &mut self.apart.joined.iter());
        Some(())
    }

    /// Reads what [`Governance::write_checkpoint`] wrote for this sealed page.
    pub fn read_checkpoint(page: Page, from: &mut FieldReader) -> Option<Governance> {
        let past = Past::read_checkpoint(from)?;
        let mut page = Governance::with_open_statements(page, &past, &read_statements(from)?);
        for ballot in read_statements(from)? {
            page.newest_ballot.insert(ballot.author(), ballot);
        }
        for [one, other] in read_statements(from)?.as_chunks().0 {
            page.evidence.insert(one.author(), (one.clone(), other.clone()));
        }
        for statement in read_statements(from)? {
            page.apart.uncounted.entry(statement.author()).or_default().push(statement);
        }
        page.apart.joined = read_statements(from)?.pop();
        Some(page)
    }

    /// A page with exactly this past and these open statements, without newest ballots and evidence.
    fn with_open_statements(page: Page, past: &Past, open: &[Statement]) -> Governance {
        let mut page = Governance::with_past(page, past.clone());
        page.waits_are_bounded = false;
        open.iter().for_each(|statement| drop(page.admit_statement(statement)));
        page.reratify_registers(page.registers.keys().cloned().collect());
        Governance {
            past: past.clone(),
            waits_are_bounded: true,
            newest_ballot: OrdMap::new(),
            evidence: OrdMap::new(),
            apart: UncountedStatements::default(),
            ..page
        }
    }

    /// Whether both agree in all that a checkpoint does not contain.
    pub(super) fn has_same_derived_state(&self, other: &Governance) -> bool {
        // A new field has to be written or compared.
        let Governance {
            page: _,
            past: _,
            newest_ballot: _,
            evidence: _,
            apart: _,
            seat_cache: _,
            lineage_cache: _,
            // The node reads them from the log.
            arrivals: _,
            // The node notes it when it opens the page.
            seal_arrival: _,
            operations,
            by_base,
            slots,
            registers,
            batches,
            batches_of,
            rows,
            waiting,
            waits_are_bounded,
            sealed_presences,
            presences,
            seating,
            ends,
            lending,
        } = self;
        let is_waiting = |(_, count): &(&PublicKey, &usize)| **count > 0;
        operations.iter().eq(&other.operations)
            && by_base.iter().eq(&other.by_base)
            && slots.iter().eq(&other.slots)
            && registers.iter().eq(&other.registers)
            && batches.iter().eq(&other.batches)
            && batches_of.iter().eq(&other.batches_of)
            && rows.iter().eq(&other.rows)
            && waiting.iter().filter(is_waiting).eq(other.waiting.iter().filter(is_waiting))
            && *waits_are_bounded == other.waits_are_bounded
            && sealed_presences.iter().eq(&other.sealed_presences)
            && presences.iter().eq(&other.presences)
            && *seating == other.seating
            && ends.iter().eq(&other.ends)
            && *lending == other.lending
    }
}

/// Writes a list of statements.
pub fn write_statements(to: &mut FieldWriter, statements: &mut dyn Iterator<Item = &Statement>) {
    for statement in statements {
        to.write_bool(true);
        to.write_bytes(statement.bytes());
    }
    to.write_bool(false);
}

/// Reads a list of statements whose signatures were checked before they were written.
pub fn read_statements(from: &mut FieldReader) -> Option<Vec<Statement>> {
    let mut statements = Vec::new();
    while from.read_bool()? {
        statements.push(Statement::reopen(from.read_bytes()?).ok()?);
    }
    Some(statements)
}
