//! Finds the holes that snapshots have left in a log (N18).

use std::collections::HashMap;

use djdns_api::{failure::Failure, trust::HistoryGap};
use djdns_base::id::Id;
use djdns_governance::{known_seal::KnownSeal, seal::SealRecord, snapshot::Snapshot};
use djdns_page::{bundle, trie::Trie};

use crate::{Node, log::snapshot::PartialSnapshot};

/// The holes of a log, and what its snapshots show of the skipped seals.
#[derive(Default)]
pub struct LogHoles {
    /// Lowest first.
    pub list: Vec<HistoryGap>,
    /// The records of the seals of which a snapshot has both the contents and the certificate.
    pub(super) records: HashMap<Id, Vec<u8>>,
}

/// The newest seal that a page has from a snapshot. `None` if its log has no hole.
pub fn last_snapshot_seal(node: &Node, page: &Id) -> Option<Id> {
    let state = node.lock_state();
    let (seal, _) = state.pages.get(page)?.window.as_ref()?.seals.first()?;
    Some(seal.id())
}

impl LogHoles {
    pub fn read(node: &Node, page: &Id) -> Result<LogHoles, Failure> {
        let mut holes = LogHoles::default();
        if last_snapshot_seal(node, page).is_none() {
            return Ok(holes);
        }

        let records = node.records(page)?;
        for snapshot in records.snapshots() {
            let snapshot = snapshot?;
            let mut download = PartialSnapshot::default();
            node.read_snapshot(page, &snapshot, &mut |record| {
                if record.kind == bundle::PASSAGE {
                    // The log was replayed when the page was loaded, so its passages are valid.
                    let _ = download.take_passage(&record.bytes);
                }
            })?;

            if let Some(top) = holes.add_passage(&download.passage) {
                let follows_replay = records.seals(snapshot.height).next().transpose()?.is_some();
                holes.list.push(HistoryGap { above: snapshot.arrival.height, top, follows_replay });
            }
        }
        holes.list.reverse();
        Ok(holes)
    }

    /// Returns the seal of the snapshot.
    fn add_passage(&mut self, passage: &[u8]) -> Option<KnownSeal> {
        let Snapshot { proofs, window, .. } =
            Snapshot::from_passage(Vec::new(), passage, Trie::default()).ok()?;

        for (seal, contents) in window.seals {
            let id = seal.id();
            if let Some(proof) = proofs.iter().find(|proof| proof.seal.height == seal.height)
                && proof.seal == seal
            {
                let certificate = proof.certificate.clone();
                self.records.insert(id, SealRecord { seal, contents, certificate }.encode());
            }
        }
        Some(KnownSeal::of(&proofs.last()?.seal))
    }
}
