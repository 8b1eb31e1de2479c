//! Finds the holes that snapshots have left in a log (N18).

use std::collections::HashMap;

use djdns_api::{failure::Failure, trust::HistoryGap};
use djdns_base::id::Id;
use djdns_governance::{known_seal::KnownSeal, seal::SealRecord, snapshot::Snapshot};
use djdns_page::{bundle, trie::Trie};
use djdns_store::Cursor;

use crate::{
    Node,
    log::{rewrite::height_after_record, snapshot::PartialSnapshot},
    sentence,
};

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

        let mut height = 0;
        let mut has_replayed = false;
        let mut download = PartialSnapshot::default();
        let read = node.store.read(page, Cursor::START, &mut |record| {
            if record.kind == bundle::PASSAGE {
                // The log was replayed when the page was loaded, so its passages are valid.
                let _ = download.take_passage(&record.bytes);
            }
            let Some(next) = height_after_record(&record) else { return };

            if record.kind != bundle::JUMP {
                has_replayed = true;
                height = next;
            } else if let Some(top) = holes.add_passage(&download.passage) {
                holes.list.push(HistoryGap { above: height, top, follows_replay: has_replayed });
                height = top.height;
            }
        });
        read.map_err(sentence)?;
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
