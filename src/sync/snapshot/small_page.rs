//! Passes the items of a small page through the steps of a state transfer (N16).

use djdns_base::key::PublicKey;

use super::SnapshotSync;
use crate::{
    Replica,
    context::PageContext,
    ladder::decode_proofs,
    message::{CertificatesRequest, Part, Parts, WindowRequest},
    peer_manager::PeerManager,
    small_page::{STATE_BYTES_MAX, SmallPage},
};

impl SnapshotSync {
    /// Returns the source if the page was installed. Otherwise the transfer continues at the step that is missing.
    pub(crate) fn on_small_page(
        &mut self,
        peer: &PublicKey,
        small: SmallPage,
        page: &mut PageContext,
        manager: &mut PeerManager,
        replica: &dyn Replica,
    ) -> Option<PublicKey> {
        // The other peer of a hedged request may have been faster.
        self.download.as_ref().filter(|download| download.genesis.is_none())?;
        self.on_genesis(peer, Some(small.genesis), page, manager, replica);
        let download = self.download.as_mut().filter(|download| download.genesis.is_some())?;

        let height = small.standing.height;
        let is_old = page.peers.values().any(|other| other.standing.height > height);
        if is_old || small.state.is_empty() {
            return None;
        }

        if height == 0 {
            download.set_genesis_as_target(peer, page, manager, replica);
        } else {
            let above = CertificatesRequest { page: page.id, height: 0 };
            let lied =
                |why| manager.ban_for_false_data(peer, format!("invalid certificate proof: {why}"));
            let proofs = decode_proofs(&small.chain).map_err(lied).ok();
            self.on_chain(peer, above, proofs, page, manager, replica);

            let at = WindowRequest { page: page.id, seal: small.standing.seal };
            self.on_window(peer, at, Some(small.window), page, manager);
        }

        let download = self.download.as_mut()?;
        // The response has the whole state, so the seats of the proofs would save nothing.
        download.target.as_mut()?.seats = None;
        download.begin_fetch(None);
        let root = download.fetch.as_mut()?.next(1).pop()?;
        let part = Part { path: root.path, hash: root.hash, bytes_max: STATE_BYTES_MAX };
        let parts = Parts { page: page.id, parts: vec![part] };
        self.on_parts(peer, &parts, Some(small.state), page, manager, replica);
        self.install(page, manager, replica)
    }
}
