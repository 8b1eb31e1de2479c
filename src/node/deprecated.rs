//! Released methods of [`Node`] that have moved to the types of its parts. Each forwards to its new place.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
    sync::Arc,
};

use super::{
    Node, Progress, Reopening, agents::ListedAgent, damage::Damage, install_snapshot::AdoptRefusal,
    log::replay::PageLog, retention::policy::Bounds,
};
use crate::{
    agent::{Agents, NodeContact, Recipient, outgoing::Errand},
    beacon::Beacon,
    config::Config,
    content::replicas::Keep,
    control::{
        report::Kept,
        request::{Failure, PageSelector},
    },
    governance::{
        Governance,
        attestations::{Attestations, Picture},
        chain::certificate_chain::CertificateChain,
        forks::Decision,
        snapshot::{Snapshot, Window},
    },
    id::Id,
    key::PublicKey,
    music::library::Shelf,
    page::{name::Owner, rdata::AgentEntry},
    store::{Cursor, content::ContentStore},
    sync::{FetchedParts, Stashed},
};

#[doc(hidden)]
impl Node {
    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn with_agents<T>(&self, call: impl FnOnce(&mut Agents) -> T) -> Result<T, Failure> {
        self.agent_host().with_agents(call)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn has_agents(&self) -> bool {
        self.agent_host().has_agents()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn set_home(&self, beacon: Option<Beacon>) {
        self.agent_host().set_home(beacon);
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn home(&self) -> NodeContact {
        self.agent_host().home()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn look_after_agents(&self) -> Result<(), Failure> {
        self.agent_host().look_after_agents()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn refresh_agents(&self) -> Result<(), Failure> {
        self.agent_host().refresh_agents()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn agents_in_pages(&self) -> Vec<ListedAgent> {
        self.agent_host().agents_in_pages()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn recipient(&self, agent: &ListedAgent) -> Recipient {
        self.agent_host().recipient(agent)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn serve_agents(
        &self,
        peer: PublicKey,
        address: IpAddr,
        request: &[u8],
    ) -> Option<Vec<u8>> {
        self.agent_host().serve_agents(peer, address, request)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn mail_due(&self, busy: &[PublicKey]) -> Result<Vec<Errand>, Failure> {
        self.agent_host().mail_due(busy)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn advance_tasks(&self) -> Result<(), Failure> {
        self.agent_host().advance_tasks()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn content(&self) -> Result<&ContentStore, Failure> {
        self.library().store()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn set_content_max(&self, max: u64) {
        self.library().set_max(max);
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn shelf(&self) -> Arc<Shelf> {
        self.library().shelf()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn listed_agents(
        &self,
        is_meant: impl Fn(&Governance) -> bool,
    ) -> Vec<(Governance, Owner, AgentEntry)> {
        self.library().listed_agents(is_meant)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn player_password(&self) -> Result<String, Failure> {
        self.library().player_password()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn keeps(&self) -> Result<BTreeMap<Id, Keep>, Failure> {
        self.library().keeps()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn keep(&self, page: &Id, keep: Option<Keep>) -> Result<(), Failure> {
        self.library().set_keep(page, keep)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn is_announced(&self, page: &Id) -> bool {
        self.announcements().is_announced(page)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn announce(&self, page: &Id, yes: bool) -> Result<(), Failure> {
        self.announcements().announce(page, yes)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn held(&self) -> Vec<(Id, String)> {
        self.sealer().all_held_back()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn held_back(&self, id: &Id) -> Option<String> {
        self.sealer().held_back(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn adopt(&self, snapshot: &Snapshot) -> Result<(), AdoptRefusal> {
        self.snapshots().adopt(snapshot)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn stash(
        &self,
        id: &Id,
        genesis: Option<&[u8]>,
        leaves: &[(Id, Vec<u8>)],
    ) -> Result<(), Failure> {
        self.snapshots().stash(id, genesis, leaves)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn stash_fetched(&self, id: &Id, fetched: FetchedParts) -> Result<(), Failure> {
        self.snapshots().stash_fetched(id, fetched)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn stashed(&self, id: &Id) -> Stashed {
        self.snapshots().stashed(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn ladder(&self, id: &Id) -> Option<CertificateChain> {
        self.snapshots().ladder(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn window(&self, id: &Id) -> Option<Window> {
        self.snapshots().window(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn damaged(&self) -> Vec<Damage> {
        self.damaged_pages().damaged()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn damaged_meant(&self, selector: &PageSelector) -> Option<Damage> {
        self.damaged_pages().damaged_meant(selector)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn kept(&self, id: &Id) -> Option<Kept> {
        self.retention().kept(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn all_kept(&self) -> BTreeMap<Id, Kept> {
        self.retention().all_kept()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn evict(&self, bounds: Bounds, sought: &BTreeSet<Id>) -> Vec<Id> {
        self.retention().evict(bounds, sought)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn save_asked(&self, at_once: bool) {
        self.retention().save_query_times(at_once);
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn field(&self, page: &Id) -> Attestations {
        self.freshness().field(page)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn picture(&self, page: &Governance) -> Picture {
        self.freshness().picture(page)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn awaited_words(&self, page: &Governance) -> Option<String> {
        self.freshness().awaited_words(page)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn read_whole(&self, id: &Id) -> Result<PageLog, Reopening> {
        self.loader().read_whole(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn read_from(&self, id: &Id, from: Cursor) -> Result<(PageLog, Cursor), Reopening> {
        self.loader().read_from(id, from)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn read_rest(
        &self,
        id: &Id,
        from: Cursor,
    ) -> Result<Option<(PageLog, Governance)>, Reopening> {
        self.loader().read_rest(id, from)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn serve_by(&self, config: &Config) {
        self.publisher().serve_by(config);
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn hidden(&self) -> Vec<String> {
        self.publisher().problems().iter().map(ToString::to_string).collect()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn forked_at(&self, id: &Id) -> Option<u64> {
        self.fork_tracker().forked_at(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn forked_words(&self, id: &Id) -> Option<String> {
        self.fork_tracker().forked_words(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn forked(&self) -> Vec<(Id, String)> {
        self.fork_tracker().forked()
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn decisions(&self, id: &Id) -> Vec<Decision> {
        self.fork_tracker().decisions(id)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn page_at(
        &self,
        page: &Governance,
        height: u64,
        progress: Progress,
    ) -> Result<Governance, Failure> {
        self.history().page_at(page, height, progress)
    }

    #[deprecated(note = "the daemon does this itself")]
    pub fn hear_first(&self) {
        self.seal_delay().start();
    }
}
