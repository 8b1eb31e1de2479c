//! Drops the enclosed presences that a checked certificate does not need (S1).
//!
//! No signature covers the list of enclosed presences, and presences of strangers are valid in it. So any node that passes a seal
//! on could make its record megabytes long.

use std::collections::BTreeSet;

use djdns_base::key::PublicKey;
use djdns_page::entry::Rdata;

use super::{
    Governance,
    chain::ChainProof,
    seal::{Certificate, SealRecord},
    snapshot::Snapshot,
    statement::Statement,
};

impl Certificate {
    /// The certificate with only the presence that counts for each of these sorted signers. `None` if it has no others.
    fn without_padding(&self, signers: &[PublicKey]) -> Option<Certificate> {
        // Of several presences of one key, the last counts.
        let mut seen = BTreeSet::new();
        let mut is_needed = |bytes: &Rdata| {
            let author = Statement::reopen(&bytes.0).map(|presence| presence.author());
            author.is_ok_and(|author| signers.binary_search(&author).is_ok() && seen.insert(author))
        };
        let needed: Vec<&Rdata> =
            self.presences.iter().rev().filter(|presence| is_needed(presence)).collect();

        (needed.len() < self.presences.len()).then(|| Certificate {
            round: self.round,
            commits: self.commits.clone(),
            presences: needed.into_iter().rev().cloned().collect(),
        })
    }
}

impl Governance {
    /// The checked record of the seal above this page without its padding. `None` if it has none.
    pub fn without_padding(&self, record: &SealRecord) -> Option<SealRecord> {
        if record.certificate.presences.is_empty() {
            return None;
        }

        let signers = self.with_seats(record).certificate.checked_seats();
        let certificate = record.certificate.without_padding(&signers)?;
        Some(SealRecord {
            seal: record.seal.clone(),
            contents: record.contents.clone(),
            certificate,
        })
    }
}

impl Snapshot {
    /// The checked snapshot without the padding in its proofs. `None` if they have none.
    pub fn without_padding(&self) -> Option<Snapshot> {
        let mut unpadded: Option<Snapshot> = None;

        for (position, ChainProof { certificate, .. }) in self.proofs.iter().enumerate() {
            if !certificate.presences.is_empty()
                && let Some(shorter) = certificate.without_padding(&certificate.checked_seats())
            {
                unpadded.get_or_insert_with(|| self.clone()).proofs[position].certificate = shorter;
            }
        }
        unpadded
    }
}
