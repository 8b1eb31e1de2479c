//! The services that this machine shares, and who is admitted to them (W4).
//!
//! A SERVICE record names only a node. The port or URL is known here alone, for one name on one page, so no record can lead to
//! another port.

mod ending;
mod lifetime;
pub(crate) mod unconfirmed;
pub(crate) mod visits;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::{Arc, OnceLock},
};

use djdns_api::{
    carry_over::{PageBoundItem, PageReplacement},
    failure::Failure,
    features::services::share::Share,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Tick,
};
use djdns_dns::{Answer, OutsideQuery, View};
use djdns_governance::{Governance, machines::MachineList, statement::Statement};
use djdns_node::{Node, sentence, state::NodeState};
use djdns_page::{name::Name, renaming::rebase_name};
use djdns_store::{Store, files::SERVICES};
use tokio::sync::watch;

use self::{
    ending::{SharingPage, encode_lifetimes, parse_lifetimes},
    lifetime::ShareLifetime,
    visits::LastVisits,
};
use super::{
    StreamRefusal, StreamRequest,
    api::ShareError,
    limits::SERVICES_MAX,
    share::{
        GatewayOwners, VisitorIdentity, encode_gateway_owners, encode_shares, parse_gateway_owners,
        parse_shares,
    },
    visit::Visit,
};
use crate::node::unconfirmed::{keep_renamed_share_unconfirmed, select_unconfirmed_shares};

/// The shared services of a node.
pub(crate) struct SharedServices {
    /// Open streams wait for its changes. It and the file are written while the node's state is locked, so never lock the state under it.
    table: watch::Sender<AdmissionTable>,
    pub visits: Arc<LastVisits>,
    /// For the host names of URLs. A daemon sets it.
    pub resolver: Arc<OnceLock<UpstreamResolveFn>>,
}

/// Completes an answer of the pages with the upstream resolvers. Blocks.
pub(crate) type UpstreamResolveFn =
    Box<dyn for<'v> Fn(&'v View, Answer<'v>, OutsideQuery) -> Answer<'v> + Send + Sync>;

/// The content of the file.
#[derive(Clone, Default, PartialEq, Eq)]
struct ShareTable {
    /// The shares that are on.
    shares: BTreeMap<Name, Share>,
    owners: GatewayOwners,
    /// Also for the shares that have ended.
    lifetimes: BTreeMap<Name, ShareLifetime>,
}

impl ShareTable {
    fn parse(text: &[u8]) -> ShareTable {
        ShareTable {
            shares: parse_shares(text),
            owners: parse_gateway_owners(text),
            lifetimes: parse_lifetimes(text),
        }
    }

    fn encode(&self) -> Vec<u8> {
        let ShareTable { shares, owners, lifetimes } = self;
        [encode_shares(shares), encode_gateway_owners(owners), encode_lifetimes(lifetimes)].concat()
    }
}

/// Everything that admission depends on. Reading it never waits for the node.
#[derive(Default)]
pub(crate) struct AdmissionTable {
    stored: ShareTable,
    /// The shares from a backup that admit no visitor yet.
    unconfirmed: BTreeSet<Name>,
    /// The current state of the stored pages that have a share.
    pages: BTreeMap<Id, Governance>,
    /// For each of these pages, the page from which its shares have moved. Members who have not switched yet still use it.
    earlier: BTreeMap<Id, Governance>,
    /// For each of these pages, the successor to which this machine's member has switched elsewhere: on another machine, or after
    /// the backup that was restored here. `None` while it is not stored.
    later: HashMap<Id, (Id, Option<Governance>)>,
}

/// The node that opens a stream.
#[derive(Clone, Copy, Debug)]
pub(crate) enum VisitingNode {
    /// The sharing node itself.
    Own(PublicKey),
    Other(PublicKey),
}

impl VisitingNode {
    pub(crate) fn key(self) -> PublicKey {
        let (VisitingNode::Own(key) | VisitingNode::Other(key)) = self;
        key
    }
}

/// The permission for one stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct StreamGrant<'a> {
    pub share: &'a Share,
    /// Whether the stream counts for the participants' limit.
    pub is_participant: bool,
}

impl AdmissionTable {
    /// Decides on a stream. This node itself counts as a participant's node.
    pub(crate) fn admit_stream(
        &self,
        visitor: VisitingNode,
        request: &StreamRequest,
    ) -> Result<StreamGrant<'_>, StreamRefusal> {
        let node = visitor.key();
        let share = self.find_open_share(&node, request)?;
        // An admitted gateway needs no seat. It verifies the passes, and this node decides whether their keys are members.
        let is_named = if request.is_gateway {
            self.admits_pass(share, request)
        } else {
            matches!(visitor, VisitingNode::Own(_))
                || share.admitted_pages().any(|page| self.is_member_machine(&page, &node))
        };
        let is_participant = !request.is_guest && is_named;
        match is_participant || share.is_public {
            true => Ok(StreamGrant { share, is_participant }),
            false => Err(StreamRefusal::NotAdmitted),
        }
    }

    /// The share of a request, unless it is closed to this node's gateway or to everybody.
    fn find_open_share(
        &self,
        node: &PublicKey,
        request: &StreamRequest,
    ) -> Result<&Share, StreamRefusal> {
        let share = self.share_for(request).filter(|share| !self.unconfirmed.contains(&share.name));
        let share = share.filter(|share| !request.is_gateway || self.admits_gateway(share, node));
        share.ok_or(StreamRefusal::NotShared)
    }

    /// Whether the holder of the pass that a gateway has accepted is a member here. The gateway may use an earlier or a later page.
    fn admits_pass(&self, share: &Share, request: &StreamRequest) -> bool {
        let is_member =
            |key: &PublicKey| share.admitted_pages().any(|page| self.is_member(&page, key));
        if let Some(key) = request.pass_key {
            return PublicKey::admit(key).is_ok_and(|key| is_member(&key));
        }

        // Without a key, the visitor may be any member of the gateway's page.
        let current = self.later.get(&share.page).map_or(share.page, |(successor, _)| *successor);
        let known = self.pages.get(&share.page).into_iter().chain(self.earlier.get(&share.page));
        let mut same = known.map(Governance::page).filter(|page| page.id() == request.page);
        request.page == current
            || same.any(|page| page.roster().iter().all(|(key, _)| is_member(key)))
    }

    /// Whether a key is a member of a page with a share, and of the successor to which this machine's member has switched.
    fn is_member(&self, id: &Id, key: &PublicKey) -> bool {
        let has_seat = |page: &Governance| page.page().roster().power(key).is_some();
        let page = self.pages.get(id).filter(|page| !page.page().is_demonstration());
        let Some(page) = page.filter(|page| has_seat(page)) else { return false };

        match self.later.get(id) {
            Some((_, Some(new))) => has_seat(new),
            Some((successor, None)) => page.successor_endorsed_by(key) == Some(*successor),
            // Until the first seal, the club can still remove a member on the earlier page.
            None => page.page().height() > 0 || self.earlier.get(id).is_none_or(has_seat),
        }
    }

    /// The share that a visitor asks about, if she is admitted. `None` if nothing is shared under that name.
    pub(crate) fn share_to_probe(
        &self,
        visitor: VisitingNode,
        request: &StreamRequest,
    ) -> Result<Option<Share>, StreamRefusal> {
        match self.admit_stream(visitor, request) {
            Ok(grant) => Ok(Some(grant.share.clone())),
            Err(StreamRefusal::NotShared) => Ok(None),
            Err(refusal) => Err(refusal),
        }
    }

    /// Whether a share admits a gateway. A gateway that was admitted as a member's machine has to be one still.
    fn admits_gateway(&self, share: &Share, node: &PublicKey) -> bool {
        let is_members = || {
            self.pages.get(&share.page).is_some_and(|page| is_participant_node(page, node))
                && (!self.later.contains_key(&share.page)
                    || self.is_member_machine(&share.page, node))
        };

        share.gateways.iter().any(|gateway| gateway.node == *node)
            && (!self.stored.owners.contains_key(&(share.name.clone(), *node)) || is_members())
    }

    /// The names that a service allows as origins, if the visitor is admitted.
    pub(crate) fn allowed_origins(
        &self,
        visitor: VisitingNode,
        request: &StreamRequest,
    ) -> Result<Vec<Name>, StreamRefusal> {
        // A gateway asks once for all its members.
        let share = if request.is_gateway && !request.is_guest {
            self.find_open_share(&visitor.key(), request)?
        } else {
            self.admit_stream(visitor, request)?.share
        };
        Ok(share.allowed_origins.clone())
    }

    /// Whether a node belongs to a participant of any page with a share, or is the gateway of a share.
    pub(crate) fn is_participant(&self, node: &PublicKey) -> bool {
        self.pages.keys().any(|page| self.is_member_machine(page, node))
            || self.stored.shares.values().any(|share| self.admits_gateway(share, node))
    }

    /// Who visits a share from a node. The visitors of a gateway are not its owner.
    pub(crate) fn identify_visitor(
        &self,
        node: PublicKey,
        request: &StreamRequest,
    ) -> VisitorIdentity {
        let is_gateway = request.is_gateway;
        // At a public service, the pass of a former member must not pass for a member's.
        let is_refused = |share| is_gateway && !self.admits_pass(share, request);
        let is_guest = request.is_guest || self.share_for(request).is_some_and(is_refused);
        let mut admitted = self.share_for(request).into_iter().flat_map(Share::admitted_pages);
        let id = admitted.find(|page| self.is_member_machine(page, &node)).unwrap_or(request.page);
        let is_member = !is_guest && !is_gateway && self.is_member_machine(&id, &node);
        let mut pages = self.pages.get(&id).into_iter().chain(self.earlier.get(&id));
        let page = pages.find(|page| is_member && is_participant_node(page, &node));
        let member = page.and_then(|page| sole_owner_presence(page, &node.raw()));
        let name = member.and_then(|statement| Some(statement.as_presence()?.name()?.to_owned()));
        VisitorIdentity { node, is_guest, is_gateway, member: member.map(Statement::author), name }
    }

    /// The share that a visitor means. During a renewal, only one of the two machines may have switched.
    fn share_for(&self, request: &StreamRequest) -> Option<&Share> {
        if let Some(share) = self.stored.shares.get(&request.name) {
            let is_endorsed = |page: &Governance| {
                page.endorsed_successors().iter().any(|successor| successor.page == request.page)
            };
            if share.page == request.page || self.pages.get(&share.page).is_some_and(is_endorsed) {
                return Some(share);
            }
        }

        let (new, old) = self.earlier.iter().find(|(_, old)| old.page().id() == request.page)?;
        let name =
            rebase_name(&request.name, old.page().name(), self.pages.get(new)?.page().name())?;
        self.stored.shares.get(&name).filter(|share| share.page == *new)
    }

    /// Whether a node is a member's machine. Until a member has switched, the earlier page lists her machines.
    fn is_member_machine(&self, id: &Id, node: &PublicKey) -> bool {
        let Some(page) = self.pages.get(id) else { return false };
        if let Some((successor, stored)) = self.later.get(id) {
            let stays = |member: PublicKey| match stored {
                Some(new) => new.page().roster().power(&member).is_some(),
                None => page.successor_endorsed_by(&member) == Some(*successor),
            };
            return is_participant_node(page, node)
                && members_listing_node(page, &node.raw()).into_iter().any(stays);
        }

        if is_participant_node(page, node) {
            // Until the first seal, the club can still remove a member on the earlier page.
            return page.page().height() > 0
                || self.earlier.get(id).is_none_or(|old| is_participant_node(old, node));
        }
        let Some(old) = self.earlier.get(id).filter(|old| is_participant_node(old, node)) else {
            return false;
        };

        let mut waiting =
            page.page().roster().iter().filter(|(key, _)| page.presence(key).is_none());
        waiting.any(|(key, _)| {
            let presence = old.presence(key).and_then(Statement::as_presence);
            presence.is_some_and(|presence| presence.machines().contains(node))
        })
    }

    /// Returns whether a page has a chosen successor, or had one.
    fn update_successors(
        &mut self,
        node: &Node,
        stored: &dyn Fn(&Id) -> Option<Governance>,
    ) -> bool {
        let had_successor = !self.later.is_empty();
        self.later.clear();
        for (id, page) in &self.pages {
            if let Some(successor) = chosen_successor(node, page) {
                self.later.insert(*id, (successor, stored(&successor)));
            }
        }
        had_successor || !self.later.is_empty()
    }

    fn has_share_on_page(&self, page: &Id) -> bool {
        self.stored
            .shares
            .values()
            .flat_map(Share::admitted_pages)
            .any(|admitted| admitted == *page)
    }
}

/// Whether this node is a participant's sealing node or further machine. The keys of a demonstration are public, and prove nothing.
fn is_participant_node(page: &Governance, node: &PublicKey) -> bool {
    !page.page().is_demonstration() && page.is_members_machine(node)
}

/// The presence of the participant who has a node, unless several have it. A participant can list any node.
pub(crate) fn sole_owner_presence<'p>(
    page: &'p Governance,
    node: &RawKey,
) -> Option<&'p Statement> {
    match members_listing_node(page, node)[..] {
        [member] => page.presence(&member),
        _ => None,
    }
}

/// The participants who list a node as their own machine.
fn members_listing_node(page: &Governance, node: &RawKey) -> Vec<PublicKey> {
    let mut members = Vec::new();
    for statement in page.presences() {
        let Some(presence) = statement.as_presence() else { continue };
        let is_listed = presence.node.contains(node) && !presence.is_seat_lent()
            || MachineList::from_presence(presence).get(node).is_some();
        if is_listed && page.page().roster().power(&statement.author()).is_some() {
            members.push(statement.author());
        }
    }
    members
}

/// The successor that this machine's member endorses.
fn chosen_successor(node: &Node, page: &Governance) -> Option<Id> {
    let successors = page.endorsed_successors();
    successors.first()?;

    let mut members = members_listing_node(page, &node.key().raw());
    if let Some(old) =
        node.restored_machine_setup().and_then(|old| PublicKey::parse(&old.node?).ok())
    {
        members.extend(members_listing_node(page, &old.raw()));
    }
    for successor in successors {
        // Another member can list this machine too. The majority then decides.
        let endorsers =
            members.iter().filter(|member| successor.endorsers.contains(member)).count();
        let has_majority = successor.power > page.page().roster().total() / 2;
        if endorsers > 0 && (endorsers == members.len() || has_majority) {
            return Some(successor.page);
        }
    }
    None
}

/// The members whose machines the gateways of a share are now. A later listing does not count: with it, a member could end
/// the admission of another person's gateway.
fn gateway_owners(node: &Node, share: &Share) -> GatewayOwners {
    let Some(page) = node.page(&share.page) else { return GatewayOwners::new() };

    let others =
        share.gateways.iter().map(|gateway| gateway.node).filter(|gateway| *gateway != node.key());
    let owner = |gateway: PublicKey| {
        Some(((share.name.clone(), gateway), sole_owner_presence(&page, &gateway.raw())?.author()))
    };
    others.filter(|gateway| is_participant_node(&page, gateway)).filter_map(owner).collect()
}

impl SharedServices {
    /// Reads the file. If it is lost, nothing is shared.
    pub(crate) fn load(store: &Store) -> SharedServices {
        let stored = ShareTable::parse(&store.load(SERVICES));
        let table = AdmissionTable { stored, ..AdmissionTable::default() };
        let table = watch::Sender::new(table);
        SharedServices { table, visits: Arc::default(), resolver: Arc::default() }
    }

    /// The table, with notification of its changes.
    pub(crate) fn subscribe(&self) -> watch::Receiver<AdmissionTable> {
        self.table.subscribe()
    }

    /// The shares, ordered by name.
    pub(crate) fn list(&self) -> Vec<Share> {
        self.table.borrow().stored.shares.values().cloned().collect()
    }

    pub(crate) fn get(&self, name: &Name) -> Option<Share> {
        self.table.borrow().stored.shares.get(name).cloned()
    }

    /// Whether a share admits a gateway now.
    pub(crate) fn admits_gateway(&self, share: &Share, gateway: &PublicKey) -> bool {
        self.table.borrow().admits_gateway(share, gateway)
    }

    /// The member whose machine a gateway was when the share admitted it.
    pub(crate) fn gateway_owner(&self, share: &Share, gateway: &PublicKey) -> Option<PublicKey> {
        self.table.borrow().stored.owners.get(&(share.name.clone(), *gateway)).copied()
    }

    /// Notes a visit, unless the share has changed meanwhile.
    pub(crate) fn record_visit(&self, share: &Share, visit: Visit, now: Tick) {
        let table = self.table.borrow();
        if table.stored.shares.get(&share.name) == Some(share) {
            self.visits.record_visit(share, visit, now);
        }
    }

    /// Notes the new state of the page from which the settings have moved to `successor`, or that it is gone.
    pub(crate) fn on_predecessor_changed(&self, successor: Id, page: Option<&Governance>) {
        self.table.send_modify(|table| match page {
            Some(page) => drop(table.earlier.insert(successor, page.clone())),
            None => drop(table.earlier.remove(&successor)),
        });
    }

    /// Notes the new state of a page, or that the page is gone.
    pub(crate) fn on_page_changed(&self, id: &Id, page: Option<&Governance>) {
        self.table.send_if_modified(|table| match page.filter(|_| table.has_share_on_page(id)) {
            Some(page) => {
                table.pages.insert(*id, page.clone());
                true
            }
            None => table.pages.remove(id).is_some(),
        });
    }

    /// Looks again for the successors of the pages with shares. `stored` finds a page.
    pub(crate) fn refresh_successors(
        &self,
        node: &Node,
        stored: &dyn Fn(&Id) -> Option<Governance>,
    ) {
        self.table.send_if_modified(|table| table.update_successors(node, stored));
    }

    /// Replaces or removes the share of a name, durably. Access is closed also if the disk fails.
    ///
    /// `proposer` has proposed the name. Returns the previous share, even if it had ended.
    pub(crate) fn set_share(
        &self,
        node: &Node,
        name: &Name,
        share: Option<Share>,
        proposer: Option<PublicKey>,
    ) -> Result<Option<Share>, Failure> {
        let found = share.as_ref().map_or_default(|share| gateway_owners(node, share));
        let state = node.lock_state();
        let mut stored = self.table.borrow().stored.clone();

        let previous = match &share {
            Some(share) => stored.shares.insert(name.clone(), share.clone()),
            None => stored.shares.remove(name),
        };
        if previous.is_none() && share.is_some() && stored.shares.len() > SERVICES_MAX {
            return Err(ShareError::TooMany.into());
        }
        let closes = match (&previous, &share) {
            (Some(old), Some(new)) => new.only_restricts_access(old),
            (_, new) => new.is_none(),
        };

        let lifetime = stored.lifetimes.remove(name);
        let owner = proposer.or(lifetime.as_ref().and_then(|lifetime| lifetime.owner));
        let previous = previous.or_else(|| Some(lifetime?.end?.0));
        if let Some(page) = share.as_ref().and_then(|share| state.page(&share.page)) {
            // A new share has no earlier versions to examine.
            let page = SharingPage { page, node: node.key().raw(), find_operation: &|_| None };
            stored.start_lifetime(&page, name, owner);
        }

        // Repeating an old command must not admit the gateway of a removed member again.
        let admits = |share: &Option<Share>, gateway: &PublicKey| {
            share.iter().flat_map(|share| &share.gateways).any(|admitted| admitted.node == *gateway)
        };
        stored.owners.retain(|(service, gateway), _| service != name || admits(&share, gateway));
        // A member who lists a gateway after its admission does not become its owner.
        stored.owners.extend(found.into_iter().filter(|((_, node), _)| !admits(&previous, node)));

        let is_changed = stored != self.table.borrow().stored;
        let mut saved = Ok(());
        if is_changed && closes {
            saved = node.save_restrictive_change(SERVICES, &stored.encode());
        } else if is_changed {
            node.store.save(SERVICES, &stored.encode()).map_err(sentence)?;
        }

        self.publish_admission_table(node, &state, stored);
        self.visits.forget(name);
        saved.map(|()| previous)
    }

    /// The shares of a page.
    pub(crate) fn bindings(&self, page: &Id) -> Vec<PageBoundItem> {
        let shares = self
            .list()
            .into_iter()
            .filter(|share| share.admitted_pages().any(|admitted| admitted == *page));
        shares.map(|share| PageBoundItem::Share { name: share.name }).collect()
    }

    /// Moves the shares of a page to its successor. A share stays if its new name is in use or too long.
    ///
    /// A gateway keeps its owner, so the gateway of a member who was left out is refused.
    pub(crate) fn move_to_successor(
        &self,
        node: &Node,
        pages: &PageReplacement,
    ) -> Result<(), Failure> {
        let state = node.lock_state();
        let mut stored = self.table.borrow().stored.clone();
        let ShareTable { shares, owners, lifetimes } = &mut stored;

        let mut moved = Vec::new();
        for share in self.list().into_iter().filter(|share| share.page == pages.old.id) {
            let is_free = |name: &Name| *name == share.name || !shares.contains_key(name);
            let Some(name) = pages.map_to_new_name(&share.name).filter(is_free) else { continue };

            for gateway in &share.gateways {
                let owner = owners.remove(&(share.name.clone(), gateway.node));
                owners.extend(owner.map(|owner| ((name.clone(), gateway.node), owner)));
            }
            let origins = share.allowed_origins.iter();
            let allowed_origins =
                origins.filter_map(|origin| pages.map_to_new_name(origin)).collect();

            keep_renamed_share_unconfirmed(node, &share.name, &name)?;
            let lifetime = lifetimes.remove(&share.name);
            lifetimes.remove(&name);
            lifetimes.extend(lifetime.map(|lifetime| (name.clone(), lifetime.for_successor())));

            shares.remove(&share.name);
            moved.push(share.name.clone());
            shares
                .insert(name.clone(), Share { name, page: pages.new.id, allowed_origins, ..share });
        }
        for share in shares.values_mut().filter(|share| share.club == Some(pages.old.id)) {
            share.club = Some(pages.new.id);
            moved.push(share.name.clone());
        }
        if moved.is_empty() {
            return Ok(());
        }

        let saved = node.save_restrictive_change(SERVICES, &stored.encode());
        self.publish_admission_table(node, &state, stored);
        // The successor may lack a name.
        if let Some(page) = state.page(&pages.new.id) {
            self.follow_names(node, None, page);
        }

        self.on_predecessor_changed(pages.new.id, state.page(&pages.old.id));
        let stored = self.table.borrow().stored.clone();
        self.publish_admission_table(node, &state, stored);
        for name in &moved {
            self.visits.forget(name);
        }
        saved
    }

    fn publish_admission_table(&self, node: &Node, state: &NodeState, stored: ShareTable) {
        let page = |id: Id| Some((id, state.page(&id)?.clone()));
        let pages =
            stored.shares.values().flat_map(Share::admitted_pages).filter_map(page).collect();
        let earlier = self.table.borrow().earlier.clone();
        let unconfirmed = select_unconfirmed_shares(node, &stored.shares);
        let mut table =
            AdmissionTable { stored, unconfirmed, pages, earlier, later: HashMap::new() };
        table.update_successors(node, &|id| state.page(id).cloned());
        self.table.send_replace(table);
    }
}

pub(crate) fn shared_services(node: &Node) -> &SharedServices {
    node.extensions.cell().get_or_init(|| SharedServices::load(&node.store))
}

#[cfg(test)]
mod tests {
    use djdns_api::features::services::share::AdmittedGateway;
    use djdns_base::key::SecretKey;

    use super::*;

    const PAGE: Id = Id::from_bytes([1; 32]);

    fn table() -> AdmissionTable {
        let share = |name: &str, port: u16, is_public: bool| {
            let name = Name::parse(name).unwrap();
            (name.clone(), Share { page: PAGE, is_public, ..Share::of_port(name, port) })
        };
        let shares = [share("films.club", 8096, false), share("wiki.club", 80, true)].into();
        let stored = ShareTable { shares, ..ShareTable::default() };
        AdmissionTable { stored, ..AdmissionTable::default() }
    }

    fn admit(is_local: bool, name: &str, page: Id, is_guest: bool) -> Result<u16, StreamRefusal> {
        let stranger = SecretKey::from_seed(&[9; 32]).public();
        let name = Name::parse(name).unwrap();
        let request = StreamRequest { page, name, is_guest, is_gateway: false, pass_key: None };
        let visitor =
            if is_local { VisitingNode::Own(stranger) } else { VisitingNode::Other(stranger) };
        table().admit_stream(visitor, &request).map(|grant| grant.share.port)
    }

    /// W4 refuses: a gateway that the share does not name, also at a public service and on the sharing node itself.
    #[test]
    fn a_gateway_needs_the_consent_of_the_sharer() {
        let [named, other] = [8, 9].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let mut table = table();
        for share in table.stored.shares.values_mut() {
            let before = share.clone();
            share.gateways.extend(AdmittedGateway::parse(&format!("club.example={named}")));
            assert!(before.only_restricts_access(share) && !share.only_restricts_access(&before));
        }
        assert_eq!(parse_shares(&encode_shares(&table.stored.shares)), table.stored.shares);
        for (visitor, name, is_guest, expect) in [
            (VisitingNode::Other(named), "wiki.club", true, Ok(80)),
            (VisitingNode::Own(named), "films.club", false, Ok(8096)),
            (VisitingNode::Own(named), "films.club", true, Err(StreamRefusal::NotAdmitted)),
            (VisitingNode::Other(named), "films.club", false, Ok(8096)),
            (VisitingNode::Other(named), "films.club", true, Err(StreamRefusal::NotAdmitted)),
            (VisitingNode::Other(other), "wiki.club", true, Err(StreamRefusal::NotShared)),
            (VisitingNode::Own(other), "films.club", false, Err(StreamRefusal::NotShared)),
        ] {
            let name = Name::parse(name).unwrap();
            let request =
                StreamRequest { page: PAGE, name, is_guest, is_gateway: true, pass_key: None };
            assert_eq!(table.admit_stream(visitor, &request).map(|grant| grant.share.port), expect);
        }
    }

    /// W4 refuses: a gateway that was a participant's node, and no longer is.
    #[test]
    fn a_members_gateway_ends_with_the_membership() {
        let [gateway, member] = [8, 9].map(|seed| SecretKey::from_seed(&[seed; 32]).public());
        let name = Name::parse("films.club").unwrap();
        let mut table = table();
        let admitted = AdmittedGateway::parse(&format!("club.example={gateway}"));
        table.stored.shares.get_mut(&name).unwrap().gateways.extend(admitted);
        table.stored.owners.insert((name.clone(), gateway), member);

        let text =
            [encode_shares(&table.stored.shares), encode_gateway_owners(&table.stored.owners)]
                .concat();
        assert_eq!(parse_shares(&text), table.stored.shares);
        assert_eq!(parse_gateway_owners(&text), table.stored.owners);

        let request =
            StreamRequest { page: PAGE, name, is_guest: false, is_gateway: true, pass_key: None };
        assert_eq!(
            table.admit_stream(VisitingNode::Other(gateway), &request),
            Err(StreamRefusal::NotShared)
        );
        assert!(!table.is_participant(&gateway));
    }

    /// W4 accepts: strangers and guests at a public service, and this machine's user at any service.
    #[test]
    fn a_public_service_admits_every_node() {
        assert_eq!(admit(false, "wiki.club", PAGE, true), Ok(80));
        assert_eq!(admit(true, "films.club", PAGE, false), Ok(8096));
    }

    /// W4 refuses: a stranger, a guest, a name that is not shared, and the same name on another page.
    #[test]
    fn only_the_shared_name_and_page_lead_to_a_port() {
        assert_eq!(admit(false, "films.club", PAGE, false), Err(StreamRefusal::NotAdmitted));
        assert_eq!(admit(true, "films.club", PAGE, true), Err(StreamRefusal::NotAdmitted));
        assert_eq!(admit(true, "ssh.club", PAGE, false), Err(StreamRefusal::NotShared));
        let other = Id::from_bytes([2; 32]);
        assert_eq!(admit(true, "wiki.club", other, false), Err(StreamRefusal::NotShared));
    }
}
