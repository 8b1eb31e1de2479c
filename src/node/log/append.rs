//! Adds statements and seals of a bundle or a peer to a page.
//!
//! A statement that does not count here is left out, unless a seal lists it. Then it is written
//! before that seal, so that both logs replay to the same state.

use djdns_base::id::Kind;
use djdns_governance::{
    Governance, Refusal,
    chain::certificate_chain::CertificateChain,
    seal::SealRecord,
    sealing::{Lookup, SealProposal, SealRefusal},
    statement::Statement,
};
use djdns_page::name::Owner;
use djdns_store::Record;

use super::replay;
use crate::statement_to_record;

/// A page with new statements and seals, and the records that have to be written for them.
pub struct PendingAppend {
    pub page: Governance,
    /// The certificates that lead to its newest seal (T1).
    pub certificates: CertificateChain,
    /// Owners whose answers change.
    pub changed: Vec<Owner>,
    pub records: Vec<Record>,
    /// The newest seal that was added.
    pub newest: Option<SealRecord>,
    pub seals: usize,
}

impl PendingAppend {
    /// Starts with nothing added.
    pub fn new(page: Governance, certificates: CertificateChain) -> PendingAppend {
        let changed = Default::default();
        let records = Default::default();
        PendingAppend { page, certificates, changed, records, newest: None, seals: 0 }
    }

    /// Adds a statement that is not in the log yet. `is_listed` if a later seal lists it.
    ///
    /// # Errors
    /// [`Refusal`] when it does not count. A listed statement is written all the same.
    pub fn add_statement(&mut self, statement: &Statement, is_listed: bool) -> Result<(), Refusal> {
        let admitted = self.page.admit(statement);
        // An earlier statement that is evidence together with this one (G11). It was refused then,
        // and is not in the log.
        self.records.extend(self.page.take_joined().iter().map(statement_to_record));
        if admitted.is_ok() || is_listed {
            self.records.push(statement_to_record(statement));
        }
        self.changed.extend(admitted?);
        Ok(())
    }

    /// Adds the next seal. `find` returns the statements that it lists.
    ///
    /// # Errors
    /// [`SealRefusal`], with nothing changed.
    pub fn add_seal(&mut self, seal: &SealRecord, find: Lookup) -> Result<(), SealRefusal> {
        let sealed = self.page.admit_seal(seal, find)?;
        let unpadded = self.page.without_padding(seal);
        self.push_seal(unpadded.as_ref().unwrap_or(seal), sealed);
        Ok(())
    }

    /// [`PendingAppend::add_seal`] for a seal that this node has judged and decided itself.
    pub(crate) fn add_decided_seal(
        &mut self,
        seal: &SealRecord,
        proposal: &SealProposal,
        find: Lookup,
    ) {
        self.push_seal(seal, self.page.sealed(proposal, find));
    }

    fn push_seal(&mut self, seal: &SealRecord, (page, owners): (Governance, Vec<Owner>)) {
        let whole = &self.page.with_seats(seal).certificate;
        self.certificates =
            self.certificates.with_next_seal(seal, whole, self.page.page(), page.page());
        self.page = page;
        // It would be written with the next statement, which does not contradict it (G11).
        self.page.take_joined();
        self.changed.extend(owners);
        self.records.push(replay::record(Kind::Seal, seal.encode()));
        self.newest = Some(seal.clone());
        self.seals += 1;
    }
}
