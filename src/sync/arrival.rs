//! What the driver asks about pages that are being fetched: for queries that wait (N2), and for followed trees (N14).

use djdns_base::id::Id;

use super::{
    Replica, RequestId,
    engine::SyncEngine,
    light_copy::CopyPolicy,
    message::Request,
    page_lookup::PageLookup,
    proof_request::ProofRequest,
    small_page::{self, SmallPage},
};

impl SyncEngine {
    /// Whether a page is being fetched, or has just arrived and lacks its open statements.
    pub fn is_page_arriving(&self, id: &Id) -> bool {
        self.pages.get(id).is_some_and(|page| page.is_arriving(&self.manager))
    }

    pub(super) fn page_lookup(&self, id: &Id) -> Option<&PageLookup> {
        self.pages.get(id)?.context.lookup.as_ref()
    }

    /// The received bytes of a missing page. `None` while no connected peer has the page.
    pub fn fetched_bytes(&self, id: &Id) -> Option<u64> {
        self.pages.get(id).filter(|page| !page.context.peers.is_empty())?;
        Some(self.progress(id)?.fetched_bytes)
    }

    /// The size limit that has just ended the lookup of a page.
    pub fn take_exceeded_limit(&mut self, id: &Id) -> Option<u64> {
        Some(self.manager.too_large.take_if(|(page, _)| page == id)?.1)
    }

    /// The request for the whole page, if the driver may send it in place of a request for the genesis (N16).
    ///
    /// The ladder in its response passes through the known seal, if there is one (T9).
    pub fn small_page_request(&self, ask: RequestId, replica: &dyn Replica) -> Option<Vec<u8>> {
        let Request::Genesis(id) = self.open_request(ask)? else { return None };
        let page = &self.pages.get(id).filter(|_| self.accepts_small_page(id, replica))?.context;

        Some(match page.known_seal.filter(|_| page.local.is_none()) {
            Some(known) => ProofRequest::SmallPage((*id, known.height)).encode(),
            None => small_page::encode_request(*id),
        })
    }

    /// Light copies and the user's limits decide between the steps of a download.
    fn accepts_small_page(&self, id: &Id, replica: &dyn Replica) -> bool {
        let Some(page) = self.pages.get(id) else { return false };
        let policy = replica.light_store().map(|store| store.copy_policy(id));
        page.context.lookup.is_some()
            && !page.has_follow_policy()
            && !page.light.has_light_copy()
            && policy != Some(CopyPolicy::Light)
    }

    /// Takes the response to [`SyncEngine::small_page_request`]. The next input continues the sync.
    pub fn on_small_page(&mut self, ask: RequestId, response: &[u8], replica: &dyn Replica) {
        let Some(asked) = self.manager.remove_request(ask) else { return };
        let Request::Genesis(id) = asked.request else { return };
        tracing::debug!(peer = %asked.peer, page = %id.short(), bytes = response.len(), "received a page in one response");
        self.manager.record_response(&asked.peer);
        self.dirty.insert(id);

        match SmallPage::decode(&id, response) {
            Some(small) if self.accepts_small_page(&id, replica) => {
                let Some(page) = self.pages.get_mut(&id) else { return };
                page.context.on_response(&asked, response.len());
                page.on_small_page(&asked.peer, small, &mut self.manager, replica);
            }
            Some(_) => self.dispatch_response(&asked, None, replica),
            None => {
                self.manager.ban_for_false_data(&asked.peer, "invalid response with a page");
                self.dispatch_response(&asked, None, replica);
            }
        }
    }
}
