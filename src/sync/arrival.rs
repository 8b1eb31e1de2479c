//! What the driver asks about pages that are being fetched: for queries that wait (N2), and for followed trees (N14).

use super::{
    AskId, Replica, engine::SyncEngine, light_copy::CopyPolicy, message::Request,
    page_lookup::PageLookup, proof_request::ProofRequest, small_page::SmallPage,
};
use crate::id::Id;

impl SyncEngine {
    /// Whether a page is being fetched, or has just arrived and lacks its open statements.
    pub(crate) fn is_page_arriving(&self, id: &Id) -> bool {
        self.pages.get(id).is_some_and(|page| page.is_arriving(&self.manager))
    }

    pub(super) fn page_lookup(&self, id: &Id) -> Option<&PageLookup> {
        self.pages.get(id)?.context.lookup.as_ref()
    }

    /// The received bytes of a missing page. `None` while no connected peer has the page.
    pub(crate) fn fetched_bytes(&self, id: &Id) -> Option<u64> {
        self.pages.get(id).filter(|page| !page.context.peers.is_empty())?;
        Some(self.progress(id)?.fetched_bytes)
    }

    /// The size limit that has just ended the lookup of a page.
    pub(crate) fn take_exceeded_limit(&mut self, id: &Id) -> Option<u64> {
        Some(self.manager.too_large.take_if(|(page, _)| page == id)?.1)
    }

    /// The page of a request for a genesis, if the driver may request the whole page in its place (N16).
    pub(crate) fn small_page_for_request(&self, ask: AskId, replica: &dyn Replica) -> Option<Id> {
        let Request::Genesis(id) = self.manager.plain_request(ask)? else { return None };
        Some(*id).filter(|id| self.accepts_small_page(id, replica))
    }

    /// The request that the driver sends first, so that the ladder in the response passes through the known seal (T9).
    ///
    /// Its response has the format of the original request, or of [`SyncEngine::small_page_for_request`].
    pub(crate) fn proof_request_for(&self, ask: AskId, replica: &dyn Replica) -> Option<Vec<u8>> {
        let request = self.manager.plain_request(ask)?;
        let page = &self.pages.get(&request.page()?)?.context;
        let height = page.known_seal.filter(|_| page.local.is_none())?.height;

        let request = match request {
            Request::Chain(above) if above.height == 0 => {
                ProofRequest::Ladder((page.id, vec![height]))
            }
            _ => ProofRequest::SmallPage((self.small_page_for_request(ask, replica)?, height)),
        };
        Some(request.encode())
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

    /// Takes the response to the request of [`SyncEngine::small_page_for_request`]. The next input continues the sync.
    pub(crate) fn on_small_page(&mut self, ask: AskId, response: &[u8], replica: &dyn Replica) {
        let Some(asked) = self.manager.remove_request(ask) else { return };
        let Request::Genesis(id) = asked.request else { return };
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
