//! Checkpoints: the result of replaying a log up to some position, from which a start continues.
//!
//! A checkpoint is only ever made from a replay of the log, never from the pages in memory. It is trusted as far as the log is:
//! a checksum proves it unchanged, and its state has to give the root that its newest seal names. The checksums of the whole log
//! are still verified at each start. Any doubt about a checkpoint leads to a replay of the whole log.

use std::sync::Arc;

use djdns_base::id::Id;
use djdns_governance::{
    Governance,
    chain::certificate_chain::CertificateChain,
    checkpoint::{read_statements, write_statements},
    limits::*,
    seal::Seal,
    snapshot::Window,
};
use djdns_page::{
    Page, codec,
    codec::fields::{FieldReader, FieldWriter},
    genesis::Genesis,
    trie,
};
use djdns_store::Record;

use super::replay::{Origin, ReopenedPage, ResumableReplay};
use crate::limits::{CHECKPOINT_MEMBERS_PER_RECORD, CHECKPOINT_WINDOW_IDS_PER_RECORD, *};

/// Another version may count differently, so it replays the log once. Raise the number when the format or a rule changes
/// between releases.
const FORMAT_VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), " 3");

/// The state that the records of a log lead to.
pub struct ReplayCheckpoint {
    pub replayed: ResumableReplay,
    pub origin: Origin,
    /// The log's evidence of forks and decisions about them.
    pub forks: Vec<Record>,
    /// The log's last seal record. It has none if its seals came as a snapshot.
    pub last_seal: Option<Vec<u8>>,
}

impl ReplayCheckpoint {
    /// Whether it is worth writing after a replay of so many statements and seals, which began at this height.
    pub fn is_due(&self, records: usize, start_height: u64) -> bool {
        let page = &self.replayed.reopened.page;
        let seals = page.page().height().saturating_sub(start_height);
        let seal_weight = page.page().roster().len() / CHECKPOINT_MEMBERS_PER_RECORD;
        let seal_cost = usize::try_from(seals).unwrap_or(usize::MAX).saturating_mul(seal_weight);
        let replayed = records.saturating_add(seal_cost);

        let window = self.replayed.reopened.window.iter().flat_map(|window| &window.seals);
        let listed: usize = window.map(|(_, contents)| contents.ids().count()).sum();
        let least = CHECKPOINT_RECORDS_MIN.max(listed / CHECKPOINT_WINDOW_IDS_PER_RECORD)
            + page.page().state().len() / CHECKPOINT_LEAVES_PER_RECORD;
        // Open statements are admitted again when it is written, and when it is read.
        replayed >= least && replayed >= least + 2 * page.open_statements().len()
    }

    /// The content of its file, for a state that needs this much memory. None at height 0, if it exceeds `bytes_max`, or if it
    /// could not be read back exactly.
    pub fn encode(&self, memory: u64, bytes_max: u64) -> Option<Vec<u8>> {
        let ResumableReplay { reopened: ReopenedPage { page, ladder, window }, unsealed } =
            &self.replayed;
        let state = page.page().state();
        let seal = ladder.newest_seal().filter(|seal| seal.head() == page.page().head())?;
        let leaf_bytes = (size_of::<Id>() + size_of::<u64>()) as u64;
        if state.bytes() as u64 + state.len() as u64 * leaf_bytes > bytes_max {
            return None;
        }
        let mut to = FieldWriter::default();
        to.write_bytes(FORMAT_VERSION.as_bytes());
        to.write_u64(memory);
        to.write_bytes(&page.page().genesis().encode());
        to.write_bytes(&codec::encode(seal));
        to.write_list_len(state.len());
        for (key, value) in state.iter() {
            to.write_id(key);
            to.write_bytes(value);
        }
        page.write_checkpoint(&mut to)?;
        ladder.write_checkpoint(&mut to);
        to.write_bytes(&window.as_ref().map_or_default(Window::encode));
        write_statements(&mut to, &mut unsealed.values());
        self.origin.write_checkpoint(&mut to);
        to.write_list_len(self.forks.len());
        for record in &self.forks {
            to.write_byte(record.kind);
            to.write_bytes(&record.bytes);
        }
        to.write_bytes(self.last_seal.as_deref().unwrap_or_default());
        (to.0.len() as u64 <= bytes_max).then_some(to.0)
    }

    /// Reads what [`ReplayCheckpoint::encode`] wrote, and takes the memory of its state from `free`. None if that is too little, or
    /// if the content is not valid for this version.
    pub fn decode(bytes: &[u8], free: &mut u64) -> Option<ReplayCheckpoint> {
        let from = &mut FieldReader(bytes);
        from.read_bytes().filter(|format| *format == FORMAT_VERSION.as_bytes())?;
        *free = free.checked_sub(from.read_u64()?)?;
        let genesis = Arc::new(Genesis::decode(from.read_bytes()?).ok()?);
        let seal: Seal = codec::decode(from.read_bytes()?, SEAL_BYTES_MAX).ok()?;
        let mut leaves = trie::Builder::default();
        for _ in 0..from.read_u64()? {
            leaves.push(from.read_id()?, &[from.read_bytes()?]);
        }
        let page = Page::at_known_seal(genesis, seal.head(), &seal.state_root, leaves.finish());
        let page = Governance::read_checkpoint(page.ok()?, from)?;
        let ladder = CertificateChain::read_checkpoint(page.page(), seal, from)?;
        let window = Some(from.read_bytes()?).filter(|bytes| !bytes.is_empty());
        let window = window.map(Window::decode).transpose().ok()?;
        let unsealed = read_statements(from)?
            .into_iter()
            .map(|statement| (statement.id(), statement))
            .collect();
        let replayed =
            ResumableReplay { reopened: ReopenedPage { page, ladder, window }, unsealed };
        let origin = Origin::read_checkpoint(from)?;
        let mut forks = Vec::new();
        for _ in 0..from.read_u64()? {
            forks.push(Record::unnamed(from.read_byte()?, from.read_bytes()?.to_vec()));
        }
        let last_seal = Some(from.read_bytes()?.to_vec()).filter(|bytes| !bytes.is_empty());
        from.0.is_empty().then_some(ReplayCheckpoint { replayed, origin, forks, last_seal })
    }
}
