//! Derives the list of grants. The core reports votes, machines and names, and each feature reports its own grants.
//!
//! | `kind` in JSON | the grant | it ends |
//! |---|---|---|
//! | `vote` | a member's vote and seat | with her removal |
//! | `machine` | a machine on her list | with her removal, unless another member lists it too |
//! | `pass` | a pass that she has used at this gateway | with her removal |
//! | `gateway` | her gateway's access to a service of this machine | with her removal, if she listed the gateway when it was admitted |
//! | `claimed_name` | a claimed name, or another linked page whose only member she is | after her removal, whose votes also remove the link |
//! | `owned_name` | a name that she owns | after her removal, whose votes also delete it, and her names below it |
//! | `service`, `agent` | a name that leads to her machine | after her removal, whose votes also delete the record |
//! | `borrowed_seats` | the seats that are lent to her | when the lenders move them, or are removed |
//! | `agent_tasks`, `public_service`, `secret`, `player_password` | a setting of this machine | when this machine's user ends it |
//!
//! The name of a service or an agent leads to a machine, and a member can list any machine, even another member's. So such a name is
//! surely hers only if she proposed it, and no other member lists its machine. Otherwise `is_sure` is false in JSON.
//!
//! A service refuses a gateway that was a member's machine as soon as no member lists it. To admit it anyway, the user runs `djdns share`
//! once without that `--gateway`, and then again with it. No removal closes a gateway that was on no list when it was admitted.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::grants::{
    AccessGrant, GRANTS_MAX, GrantFilter, GrantHolder, GrantList, GrantPage, GrantedRight,
    SEARCHED_PAGE_SIZE_MAX,
};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    Governance,
    machines::MachineList,
    operation::{Register, RosterChange},
    owners::{OwnerRecord, nearest_owner_key, owned_name_for_record},
    presence::Presence,
    statement::Statement,
};
use djdns_node::{
    Node,
    limits::{FOLLOW_TTL_SECONDS, NAME_SEAL_INTERVAL_SECONDS},
    predecessors::CHAIN_MAX,
};
use djdns_page::{Page, entry::RecordSets, name::Owner, origin_version, record::RecordType};

use super::Api;

/// The grants that this machine knows of.
pub(crate) fn list_grants(api: Api<'_>, of: &GrantFilter) -> GrantList {
    list_grants_of_small_pages(api, of, usize::MAX)
}

/// [`list_grants`] without the pages that have more than `size_max` entries and members.
pub(crate) fn list_grants_of_small_pages(
    api: Api<'_>,
    of: &GrantFilter,
    size_max: usize,
) -> GrantList {
    run(api, GrantSearch::new(api.node, of, size_max))
}

/// The grants of members who are to be removed from the selected page, without their votes and machines there. These end
/// with the removal, and would fill the list.
pub(crate) fn list_lasting(api: Api<'_>, of: &GrantFilter, size_max: usize) -> GrantList {
    let search = GrantSearch::new(api.node, of, size_max);
    run(api, GrantSearch { left_page: of.page, ..search })
}

fn run(api: Api<'_>, mut search: GrantSearch<'_>) -> GrantList {
    for page in search.pages() {
        search.add_seats(&page);
        search.add_borrowed_seats(&page);
        search.add_links(&page);
        search.add_owned_names(&page);
    }
    search.add_own_claims();
    for feature in api.features() {
        feature.add_recorded_grants(api, &mut search);
    }
    for feature in api.features() {
        feature.add_local_grants(api, &mut search);
    }

    search.finish()
}

/// The grants that this machine's own settings give. This reads no page's entries.
pub(crate) fn list_local_grants(api: Api<'_>) -> GrantList {
    let of = GrantFilter::default();
    let mut search = GrantSearch::new(api.node, &of, SEARCHED_PAGE_SIZE_MAX);
    for feature in api.features() {
        feature.add_local_grants(api, &mut search);
    }
    search.finish()
}

/// Collects grants, and finds the people to whom they belong.
pub struct GrantSearch<'a> {
    node: &'a Node,
    of: &'a GrantFilter,
    /// Without demonstrations, whose keys are public, replaced pages and unchosen successors.
    pages: Vec<Governance>,
    /// The removed members who listed each machine. Filled on first use.
    former_listing: Option<BTreeMap<PublicKey, BTreeSet<PublicKey>>>,
    /// For each page, the replaced keys with their successors, oldest first.
    replaced: BTreeMap<Id, Vec<(PublicKey, PublicKey)>>,
    /// The subpages whose links were found.
    linked: BTreeSet<Id>,
    /// The page in which the seats of the selected keys are not listed.
    left_page: Option<Id>,
    found: GrantList,
}

impl<'a> GrantSearch<'a> {
    fn new(node: &'a Node, of: &'a GrantFilter, size_max: usize) -> GrantSearch<'a> {
        let unchosen = node.unchosen_successors();
        let counts =
            |id: Id| !unchosen.contains(&id) && node.active_migration_target(&id).is_none();

        let mut pages = node.pages();
        pages.retain(|page| {
            let page = page.page();
            !page.is_demonstration()
                && is_selected(node, of, page)
                && (of.page == Some(page.id()) || counts(page.id()))
        });

        let selected = pages.len();
        pages.retain(|page| page.page().entry_count() + page.page().roster().len() <= size_max);
        let found = GrantList { has_skipped_page: pages.len() < selected, ..GrantList::default() };

        GrantSearch {
            node,
            of,
            pages,
            former_listing: None,
            replaced: BTreeMap::new(),
            linked: BTreeSet::new(),
            left_page: None,
            found,
        }
    }

    /// The pages to search.
    pub fn pages(&self) -> Vec<Governance> {
        self.pages.clone()
    }

    /// Adds a right that the entry at `owner` gives to a machine.
    pub fn add_recorded(
        &mut self,
        page: &Governance,
        owner: &Owner,
        right: GrantedRight,
        node: Option<PublicKey>,
    ) {
        let mut people = node.map_or_default(|node| self.find_machine_owners(&node));
        let proposer = self.find_proposer(page, owner);
        let is_listed = proposer.is_some_and(|proposer| people.contains(&proposer));
        let is_sure = is_listed && people.len() == 1;
        if is_listed || people.is_empty() {
            people = Vec::from_iter(proposer);
        }

        let holder = node.map_or(GrantHolder::Unknown, GrantHolder::Node);
        self.add(AccessGrant { right, page: Some(to_grant_page(page)), holder, people, is_sure });
    }

    /// Adds a right that a setting of this machine gives. `person` is its holder's person, if that is known for certain.
    pub fn add_local(
        &mut self,
        page: Option<Id>,
        right: GrantedRight,
        holder: GrantHolder,
        person: Option<PublicKey>,
    ) {
        let page = page.and_then(|id| self.node.page(&id));
        if page.as_ref().is_some_and(|page| !is_selected(self.node, self.of, page.page())) {
            return;
        }

        let people = match (person, holder) {
            (Some(person), _) => vec![person],
            (None, GrantHolder::Node(node)) => self.find_machine_owners(&node),
            (None, GrantHolder::Key(key)) => [vec![key], self.find_machine_owners(&key)].concat(),
            (None, GrantHolder::Anyone | GrantHolder::Unknown) => {
                self.find_machine_owners(&self.node.key())
            }
        };
        let is_sure = person.is_some()
            || (people.len() == 1 && matches!(holder, GrantHolder::Key(_) | GrantHolder::Anyone));

        self.add(AccessGrant {
            right,
            page: page.as_ref().map(to_grant_page),
            holder,
            people,
            is_sure,
        });
    }

    fn add(&mut self, grant: AccessGrant) {
        if !self.of.matches(&grant) {
            return;
        }

        if self.found.listed.len() < GRANTS_MAX {
            self.found.listed.push(grant);
        } else {
            self.found.unlisted += 1;
        }
    }

    fn add_with_known_person(
        &mut self,
        page: &Governance,
        right: GrantedRight,
        holder: GrantHolder,
        person: PublicKey,
    ) {
        let page = Some(to_grant_page(page));
        self.add(AccessGrant { right, page, holder, people: vec![person], is_sure: true });
    }

    fn add_seats(&mut self, page: &Governance) {
        // The seat of a name key is reported as a claimed name.
        if is_claimed_name_page(page) {
            return;
        }

        let roster = page.page().roster();
        let mut members = self.selected_members(page);
        if self.left_page == Some(page.page().id()) {
            for key in &self.of.keys {
                members.remove(key);
            }
        }

        for key in &members {
            let Some(power) = roster.power(key) else { continue };
            self.add_with_known_person(
                page,
                GrantedRight::Vote { power },
                GrantHolder::Key(*key),
                *key,
            );

            let Some(presence) = presence_of(page, key) else { continue };
            let listed = MachineList::from_presence(presence);
            for node in presence.machines() {
                let name = listed.get(&node.raw()).map(|machine| machine.name.clone());
                let is_sealing = presence.node() == Some(node);
                let right = GrantedRight::Machine { name, is_sealing };
                self.add_with_known_person(page, right, GrantHolder::Node(node), *key);
            }
        }
    }

    /// The keys whose seats and machines the search may select.
    fn selected_members(&self, page: &Governance) -> BTreeSet<PublicKey> {
        let GrantFilter { keys, nodes, .. } = self.of;
        if keys.is_empty() && nodes.is_empty() {
            return page.page().roster().iter().map(|(key, _)| *key).collect();
        }

        let named = || keys.iter().chain(nodes);
        let listing = named().flat_map(|node| page.members_with_machine(node));
        named().copied().chain(listing).collect()
    }

    fn add_borrowed_seats(&mut self, page: &Governance) {
        for (node, seats) in
            page.seats_by_node().into_iter().filter(|(_, seats)| seats.borrowed > 0)
        {
            let people = self.find_machine_owners(&node);
            self.add(AccessGrant {
                right: GrantedRight::BorrowedSeats { count: seats.borrowed },
                page: Some(to_grant_page(page)),
                holder: GrantHolder::Node(node),
                is_sure: people.len() == 1,
                people,
            });
        }
    }

    fn add_links(&mut self, page: &Governance) {
        for (owner, sets) in entries_with_type(page, RecordType::PAGE) {
            let Some(link) = sets.page_link() else { continue };
            let Ok(name) = owner.at(page.page().name()) else { continue };
            let right = GrantedRight::ClaimedName { name, subpage: link.page };
            self.linked.insert(link.page);

            let Some(subpage) = self.node.page(&link.page) else {
                self.add_recorded(page, &owner, right, None);
                continue;
            };
            // A page with several participants belongs to no one person.
            let Some(key) = only_participant(&subpage) else { continue };
            if is_claimed_name_page(&subpage) {
                let node = presence_of(&subpage, &key).and_then(Presence::node);
                self.add_recorded(page, &owner, right, node);
            } else {
                self.add_with_known_person(page, right, GrantHolder::Key(key), key);
            }
        }
    }

    /// Adds the names of this machine's name keys that no searched page links.
    fn add_own_claims(&mut self) {
        if self.of.page.is_some() {
            return;
        }

        for key in self.node.name_keys().unwrap_or_default() {
            let Some(page) = self.node.page(&key.page()) else { continue };
            if self.linked.contains(&key.page()) {
                continue;
            }

            let node = presence_of(&page, &key.public_key()).and_then(Presence::node);
            let right = GrantedRight::ClaimedName { name: key.name().clone(), subpage: key.page() };
            let people = self.find_machine_owners(&self.node.key());
            let holder = node.map_or(GrantHolder::Unknown, GrantHolder::Node);
            self.add(AccessGrant { right, page: None, holder, is_sure: people.len() == 1, people });
        }
    }

    fn add_owned_names(&mut self, page: &Governance) {
        for (record, sets) in entries_with_type(page, RecordType::TXT) {
            let Some(owner) = owned_name_for_record(&record) else { continue };
            let Some(OwnerRecord { key, .. }) = OwnerRecord::from_record_sets(sets.as_slice())
            else {
                continue;
            };

            if nearest_owner_key(page, &owner) == Some(key)
                && let Ok(name) = owner.at(page.page().name())
            {
                self.add_with_known_person(
                    page,
                    GrantedRight::OwnedName { name },
                    GrantHolder::Key(key),
                    key,
                );
            }
        }
    }

    /// The members and removed members who list a machine.
    fn find_machine_owners(&mut self, node: &PublicKey) -> Vec<PublicKey> {
        let former = self
            .former_listing
            .get_or_insert_with(|| map_removed_members_machines(self.node, &self.pages));
        let mut people = former.get(node).cloned().unwrap_or_default();

        for page in self.pages.iter().filter(|page| !is_claimed_name_page(page)) {
            people.extend(page.members_with_machine(node));
        }
        people.into_iter().collect()
    }

    /// The present key of the member who proposed an entry's records.
    fn find_proposer(&mut self, page: &Governance, owner: &Owner) -> Option<PublicKey> {
        self.find_proposer_in_predecessors(page, owner, CHAIN_MAX)
    }

    /// The records with which a successor was founded were proposed on one of the `earlier` pages before it.
    fn find_proposer_in_predecessors(
        &mut self,
        page: &Governance,
        owner: &Owner,
        earlier: usize,
    ) -> Option<PublicKey> {
        let id = page.page().id();
        let version = page.version(&Register::Entry(owner.clone()));
        let author = if version == origin_version(&id, owner) {
            let (old, _) = self.node.migrated_from(&id)?;
            if old.ratified(owner).0 != page.ratified(owner).0 {
                return None;
            }
            self.find_proposer_in_predecessors(&old, owner, earlier.checked_sub(1)?)?
        } else {
            self.node.stored_statement(&id, &version)?.author()
        };

        let replaced = self.replaced.entry(id).or_insert_with(|| replaced_keys(self.node, page));
        Some(replaced.iter().fold(author, |key, (old, new)| if key == *old { *new } else { key }))
    }

    fn finish(mut self) -> GrantList {
        self.found.listed.sort_compact();
        self.found.listed.dedup();
        self.found
    }
}

/// The entries of a page that have records of a type, as they are served.
pub fn entries_with_type(
    page: &Governance,
    rtype: RecordType,
) -> impl Iterator<Item = (Owner, RecordSets)> {
    let soft: BTreeSet<Owner> = page.soft_owners().cloned().collect();
    let has_type = move |sets: &RecordSets| sets.as_slice().iter().any(|set| set.rtype == rtype);
    let ratified: Vec<(Owner, RecordSets)> = (soft.iter())
        .map(|owner| (owner.clone(), page.ratified(owner).0))
        .filter(|(_, sets)| has_type(sets))
        .collect();

    let leaves = page.page().state().iter();
    let sealed = leaves.filter_map(move |(_, value)| Page::entry_with(value, &[rtype]));
    sealed.filter(move |(owner, _)| !soft.contains(owner)).chain(ratified)
}

/// Whether a page is the selected page, or is served below it.
fn is_selected(node: &Node, of: &GrantFilter, page: &Page) -> bool {
    let Some(top) = of.page.filter(|top| *top != page.id()) else { return true };

    node.page(&top).is_some_and(|top| page.name().is_at_or_below(top.page().name()))
        && node.is_linked(page)
}

pub(crate) fn to_grant_page(page: &Governance) -> GrantPage {
    GrantPage { name: page.page().name().clone(), id: page.page().id() }
}

pub(crate) fn presence_of<'p>(page: &'p Governance, key: &PublicKey) -> Option<&'p Presence> {
    page.presence(key).and_then(Statement::as_presence)
}

fn only_participant(page: &Governance) -> Option<PublicKey> {
    let roster = page.page().roster();
    roster.iter().next().map(|(key, _)| *key).filter(|_| roster.len() == 1)
}

/// Whether a page was founded as the page of a claimed name, and still has one participant.
fn is_claimed_name_page(page: &Governance) -> bool {
    let parameters = page.page().parameters();

    page.page().roster().len() == 1
        && parameters.seal_interval == NAME_SEAL_INTERVAL_SECONDS
        && parameters.soft_ttl_max == FOLLOW_TTL_SECONDS
}

fn map_removed_members_machines(
    node: &Node,
    pages: &[Governance],
) -> BTreeMap<PublicKey, BTreeSet<PublicKey>> {
    let mut listing: BTreeMap<PublicKey, BTreeSet<PublicKey>> = BTreeMap::new();

    for page in pages.iter().filter(|page| !is_claimed_name_page(page)) {
        for former in node.former_members(page) {
            for machine in former.machines {
                listing.entry(machine).or_default().insert(former.key);
            }
        }
    }

    listing
}

fn replaced_keys(node: &Node, page: &Governance) -> Vec<(PublicKey, PublicKey)> {
    let replacements = node.roster_changes(page).filter_map(|sealed| match sealed.change {
        RosterChange::Replace(keys) => {
            Some((PublicKey::admit(keys.old).ok()?, PublicKey::admit(keys.new).ok()?))
        }
        _ => None,
    });

    let mut replaced: Vec<(PublicKey, PublicKey)> = replacements.collect();
    replaced.reverse();
    replaced
}
