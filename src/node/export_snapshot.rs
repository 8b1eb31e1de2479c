//! Exports a page without its history: a snapshot at the newest seal, and the open statements (N5, N8).
//!
//! Such a bundle has no seal records, so it has none of the short forms that version 0.1 cannot read (S1).

use djdns_api::failure::Failure;
use djdns_base::{
    id::{Id, Kind},
    util::message::message,
};
use djdns_governance::{
    Governance,
    chain::certificate_chain::CertificateChain,
    snapshot::{Snapshot, Trust, Window},
};
use djdns_page::trie::Trie;
use djdns_store::Record;

use super::{
    install_snapshot::empty_genesis_state,
    log::{
        append::PendingAppend,
        snapshot::{build_landing, encode_leaf_records, landing_record, passage_records},
    },
};
use crate::Node;

/// The records of a bundle, made as they are taken.
pub type RecordIterator = Box<dyn Iterator<Item = Record> + Send + Sync>;

impl Node {
    /// The records of a bundle with the present state of a page that has a seal.
    ///
    /// # Errors
    /// [`Failure`] when the page was sealed or removed meanwhile.
    pub fn export_snapshot(&self, page: &Governance) -> Result<RecordIterator, Failure> {
        let certificates = self.lock_state().certificates(page);
        Node::snapshot_records(page, certificates, self.window_at_page(page.page()))
    }

    /// The records of a log that begins with a snapshot of this page.
    pub(super) fn snapshot_records(
        page: &Governance,
        certificates: CertificateChain,
        window: Window,
    ) -> Result<RecordIterator, Failure> {
        let snapshot = Snapshot {
            genesis: page.page().genesis().encode(),
            proofs: certificates.build_snapshot_ladder(),
            state: page.page().state().clone(),
            window,
        };
        let sealed = Governance::founded_by(&snapshot, Trust::Checked).map_err(|why| {
            Failure::refused(
                message!("the state of {} cannot be proved: {why}", page.page().name())
                    .step("The page may have been sealed just now: try again"),
            )
        })?;
        let mut open = PendingAppend::new(sealed, certificates);
        for statement in page.open_set() {
            // A statement that does not count on the snapshot would make the bundle invalid.
            let _ = open.add_statement(statement, false);
        }
        let founded = empty_genesis_state(&snapshot.genesis);
        let gone =
            founded.iter().map(|(key, _)| *key).filter(|key| snapshot.state.get(key).is_none());
        let passage = snapshot.passage();
        let end = landing_record(&build_landing(&snapshot, &passage, gone.collect()));
        let genesis = Record::unnamed(Kind::Genesis as u8, snapshot.genesis);
        let jump = leaf_records(snapshot.state).chain(passage_records(&passage)).chain([end]);
        Ok(Box::new([genesis].into_iter().chain(jump).chain(open.records)))
    }
}

/// All leaves of a state, one record at a time.
fn leaf_records(state: Trie) -> impl Iterator<Item = Record> {
    let mut last: Option<Id> = None;
    std::iter::from_fn(move || {
        let after = last;
        encode_leaf_records(state.after(after.as_ref()).inspect(|(key, _)| last = Some(**key)))
            .next()
    })
}
