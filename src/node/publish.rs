//! Builds the DNS view from pages, and keeps it up to date.

use std::{collections::BTreeSet, sync::Arc};

use djdns_api::{
    problem::{InternalProblem, Problem, ProblemKind},
    tree::UnservedRootNames,
};
use djdns_base::id::Id;
use djdns_config::Config;
use djdns_dns::{
    PageMeta, PageView, Special, View,
    block::BlockTable,
    local::{LocalNames, LocalPolicy},
    lookup, suffix,
    view::SearchDomains,
};
use djdns_governance::Governance;
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
};

use super::Node;
use crate::root_names;

impl Node {
    /// Applies the configuration to the view: the public domains that the root page may
    /// override, and the special names that forwarding rules take over.
    pub fn serve_by(&self, config: &Config) {
        root_names::publish_to_dns_view(self);

        let allowed = || config.allow_tld.iter().map(|allowed| allowed.0.clone());
        let public: Arc<[_]> = config
            .public
            .keys()
            .map(|zone| (zone.0.clone(), config.nameservers(&zone.0)))
            .collect();
        let ruled = || config.rules.keys().map(|suffix| suffix.0.clone());
        // The lock keeps other changes of the view out.
        let _alone = self.lock_state();
        self.view.rcu(|view| {
            view.allowing(allowed())
                .with_nameservers(public.clone())
                .with_special(Special::except(ruled()))
        });
    }

    /// Sets the zones about which the resolver of this network is asked, and the network's search domains.
    pub fn set_network_zones(&self, zones: &[Name], search: SearchDomains) {
        let zones: Arc<[Name]> = zones.into();
        let search = Arc::new(search);

        let _alone = self.lock_state();
        self.view
            .rcu(|view| view.with_network_zones(zones.clone()).with_search_domains(search.clone()));
    }

    /// Sets the gateway's address, and the labels whose web names get it (W5). With `keeps`, names that have addresses keep them.
    pub fn set_gateway(&self, address: std::net::IpAddr, labels: &[Name], keeps: bool) {
        let _alone = self.lock_state();
        self.view.rcu(|view| view.with_gateway(address, labels).with_web_addresses_kept(keeps));
    }

    /// Sets the local names, and the user's blocks and exceptions.
    pub fn set_local_names(&self, names: &Arc<LocalNames>) {
        self.change_local_policy(&|local| local.set_names(names.clone()));
    }

    /// Holds back names outside the pages until the next [`Node::set_local_names`].
    pub fn await_hosts_file(&self) {
        self.change_local_policy(&LocalPolicy::await_hosts_file);
    }

    /// Replaces the blocklists at once, also for cached answers.
    pub fn set_block_lists(&self, lists: Arc<BlockTable>) {
        self.change_local_policy(&|local| local.set_lists(lists.clone()));
    }

    /// Suspends all blocks at once, or ends that.
    pub fn set_blocking_paused(&self, is_paused: bool) {
        self.change_local_policy(&|local| local.set_paused(is_paused));
    }

    fn change_local_policy(&self, change: &dyn Fn(&mut LocalPolicy)) {
        let _alone = self.lock_state();
        self.view.rcu(|view| view.with_local(change));
    }

    /// Names of the configuration and the hosts file that a page has too, so that they are not used.
    pub fn local_names_shadowed_by_pages(&self) -> Vec<Name> {
        lookup::local_names_shadowed_by_pages(&self.view.load())
    }

    /// Whether a page answers a domain itself, so that a forwarding rule for it is not used.
    pub fn is_answered_by_page(&self, domain: &Name) -> bool {
        lookup::is_answered_by_page(&self.view.load(), domain)
    }

    /// The linked pages and the root's records that are not served, because the public DNS has the same top-level domain.
    pub fn view_problems(&self) -> Vec<Problem> {
        let settings = View::clone(&self.view.load());
        let anchors = self.anchors();
        let view =
            anchors.iter().fold(settings, |view, (name, page)| view.with_anchor(name, *page));
        let pages = self.pages();
        let top =
            pages.iter().map(Governance::page).filter(|page| page.name().labels().count() == 1);
        let hidden = top.filter(|page| view.collides(page.name()) && self.is_linked(page));
        let hidden: Vec<_> = hidden.collect();
        let mut problems: Vec<Problem> =
            hidden.iter().map(|page| hidden_page_problem(page.name().clone(), page.id())).collect();

        let Some(root) = anchors.get(&Name::root()) else { return problems };
        let UnservedRootNames { public: mut names, offered, own } =
            root_names::find_unserved_entries(self, *root);
        if !offered.is_empty() {
            problems.push(InternalProblem::ReverseNamesOffered { names: offered }.into());
        }
        if !own.is_empty() {
            problems.push(InternalProblem::RootNamesHidden { names: own }.into());
        }
        names.retain(|name| hidden.iter().all(|page| page.name() != name));
        if !names.is_empty() {
            problems.push(InternalProblem::RootNamesHidden { names }.into());
        }
        problems
    }
}

fn hidden_page_problem(name: Name, page: Id) -> Problem {
    let suffix = Name::from_wire(suffix::SUFFIX).map_or_default(|name| name.to_string());
    Problem::new(ProblemKind::PageHidden { page, name, suffix })
}

/// The DNS view of a page's sealed state.
pub fn built(page: &Governance) -> PageView {
    PageView::build_encoded(build_page_meta(page), page.page().entry_count(), page.page().encoded())
}

fn build_page_meta(page: &Governance) -> PageMeta {
    PageMeta {
        name: page.page().name().clone(),
        id: page.page().id(),
        serial: page.page().height() as u32,
        // Corrected from the attestations as soon as the page is shown (T6).
        fresh: true,
        absence_ttl: page.page().parameters().soft_ttl_max,
    }
}

/// Whether a view equals the ratified state of a page, at every name.
pub fn shows(shown: &PageView, page: &Governance) -> bool {
    let soft: BTreeSet<&Owner> = page.soft_owners().collect();
    let soft_wires: BTreeSet<&[u8]> = soft.iter().map(|owner| owner.wire()).collect();
    let sealed = page.page().encoded().filter(|entry| !soft_wires.contains(entry.owner));
    let ratified = soft.iter().map(|owner| {
        let (sets, cap) = served_record_sets(page, owner);
        (Owner::clone(owner), sets, cap)
    });
    let fresh = shown.meta().fresh;
    *shown.meta() == PageMeta { fresh, ..build_page_meta(page) }
        && shown.holds_encoded(sealed, ratified)
}

/// The view with a page in its ratified state.
pub fn with_page(view: &View, built: PageView, page: &Governance) -> View {
    add_non_final_entries(&view.with_built(built), page)
}

/// The view with the soft entries of a page whose names it has.
pub(super) fn add_non_final_entries(view: &View, page: &Governance) -> View {
    let soft: Vec<Owner> = page.soft_owners().cloned().collect();
    with_entries(view, page, &soft)
}

/// The view with the ratified record sets of these owners.
pub(crate) fn with_entries(view: &View, page: &Governance, owners: &[Owner]) -> View {
    let values: Vec<_> = owners.iter().map(|owner| served_record_sets(page, owner)).collect();
    let rows = owners.iter().zip(&values).map(|(owner, (sets, cap))| (owner, sets, *cap));
    view.with_entries(&page.page().id(), rows)
}

/// The served record sets of an owner, and the highest TTL that they may have.
fn served_record_sets(page: &Governance, owner: &Owner) -> (RecordSets, Option<u32>) {
    let (sets, is_soft) = page.ratified(owner);
    (sets, is_soft.then(|| page.page().parameters().soft_ttl_max))
}
