//! Keeps the zones of public domains up to date, and stores what has to outlast a restart.
//!
//! The file `serials` has each domain's serial, and `public-names` the names of its subpages.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::problem::DaemonProblem;
use djdns_base::limits::NOTE_BYTES_MAX;
use djdns_dns::{
    Fetch, MissingPage,
    transfer::{
        Rules, SealedZone,
        public_serial::PublishedSerial,
        public_zone,
        public_zone::{PublicZone, SubpageAbsenceReason},
    },
};
use djdns_node::{Node, sentence, transferred::IntendedPage};
use djdns_page::{apex::Nameservers, codec, entry::Rdata, name::Name};
use djdns_store::{files, files::FileSpec};
use serde::{Serialize, de::DeserializeOwned};

use super::{Notifier, PageChanges};
use crate::limits::{PUBLIC_SAVED_NAMES_BYTES_MAX, PUBLIC_SUBPAGE_FETCHES_MAX};

/// The public domains that the transfer key covers.
#[derive(Default)]
pub(super) struct PublicDomains {
    all: BTreeMap<Name, PublicDomainZone>,
    /// The number of requests for missing subpages, so that each subpage gets its turn.
    requests: usize,
}

struct PublicDomainZone {
    zone: PublicZone,
    serial: Option<PublishedSerial>,
    /// The SOA and NS with which the zone is offered. `None` while it is not offered.
    offered: Option<Nameservers>,
    /// Why the domain's page was not read.
    problem: Option<DaemonProblem>,
}

impl PublicDomains {
    /// Reads the domains that the pages with the `touched` names concern, and offers their new serials.
    pub(super) fn update(
        &mut self,
        node: &Node,
        notifier: &Notifier,
        rules: &Rules,
        touched: &BTreeSet<Name>,
        changed: &PageChanges,
    ) {
        for (name, _) in self.all.extract_if(.., |name, _| !rules.is_public_domain(name)) {
            notifier.withdraw_zone(&name);
        }
        let mut offers = Vec::new();
        let mut has_new_names = false;
        for (name, servers) in rules.public_domains() {
            let domain =
                self.all.entry(name.clone()).or_insert_with(|| PublicDomainZone::load(node, name));
            let is_related =
                |other: &Name| other.is_at_or_below(name) || name.is_at_or_below(other);
            let mut change = public_zone::ZoneChangeScope::Nothing;
            if changed.all || domain.awaits_missing_page() || touched.iter().any(is_related) {
                change = domain.refresh_from_seals(node, notifier, name);
            }
            has_new_names |= change == public_zone::ZoneChangeScope::Subpages;
            // An incremental transfer has no changes of the NS records.
            let continues = domain.offered.as_ref() == Some(servers);
            let now = node.timestamp();
            let before = domain.serial;
            if change != public_zone::ZoneChangeScope::Nothing
                || domain.offered.is_some() && !continues
            {
                domain.serial =
                    Some(before.map_or(PublishedSerial::initial(now), |serial| serial.next(now)));
                domain.offered = Some(servers.clone());
            }
            let mut is_raised = false;
            for (_, theirs) in changed.higher_serials.iter().filter(|(page, _)| page == name) {
                let offered = domain.serial.filter(|_| domain.offered.is_some());
                if let Some(raised) = offered.and_then(|serial| serial.raise_above(*theirs, now)) {
                    tracing::info!(
                        "a secondary has serial {theirs} of {name}, so the serial is now {}",
                        raised.number
                    );
                    (domain.serial, is_raised) = (Some(raised), true);
                }
            }
            if let Some(serial) = domain.serial.filter(|serial| Some(*serial) != before) {
                let sealed =
                    SealedZone { serial: serial.number, state: domain.zone.state().clone() };
                offers.push((name, sealed, continues && !is_raised));
            }
        }
        // No secondary gets a serial before it is stored.
        if !offers.is_empty() {
            self.save(node, has_new_names);
        }
        for (name, sealed, continues) in offers {
            let serial = sealed.serial;
            notifier.transfers.update_public_domain(name, sealed, continues);
            notifier.begin(name, serial);
        }
        notifier
            .set_domain_problems(self.all.values().flat_map(PublicDomainZone::problems).collect());
    }

    /// Whether a page is missing whose return may come without notice.
    pub(super) fn awaits_missing_page(&self) -> bool {
        self.all.values().any(PublicDomainZone::awaits_missing_page)
    }

    /// Requests the next few missing subpages. A host keeps only some subpages by itself.
    pub(super) fn request_missing_subpages(&mut self, fetch: &dyn Fetch) {
        let missing: Vec<MissingPage> = self
            .all
            .values()
            .flat_map(|domain| domain.missing_subpages(SubpageAbsenceReason::Missing))
            .collect();
        for _ in 0..missing.len().min(PUBLIC_SUBPAGE_FETCHES_MAX) {
            self.requests = self.requests.wrapping_add(1);
            fetch.is_worth_waiting(&missing[self.requests % missing.len()]);
        }
    }

    fn save(&self, node: &Node, has_new_names: bool) {
        let serials = self.all.iter().filter_map(|(name, domain)| {
            domain.serial.map(|PublishedSerial { number, lead }| (name, (number, lead)))
        });
        save_domain_rows(node, files::SERIALS, &serials.collect::<Vec<_>>());
        if !has_new_names {
            return;
        }
        let mut bytes = 0;
        let mut rows = Vec::new();
        for (name, domain) in &self.all {
            let entries = domain.zone.subpage_entries().take_while(|entry| {
                bytes += entry.len();
                bytes <= PUBLIC_SAVED_NAMES_BYTES_MAX
            });
            rows.push((name, entries.map(|entry| Rdata(entry.into())).collect::<Vec<_>>()));
        }
        save_domain_rows(node, files::PUBLIC_NAMES, &rows);
    }
}

impl PublicDomainZone {
    fn load(node: &Node, name: &Name) -> PublicDomainZone {
        let entries: Option<Vec<Rdata>> = load_domain_row(node, files::PUBLIC_NAMES, name);
        let serial = load_domain_row(node, files::SERIALS, name)
            .map(|(number, lead)| PublishedSerial { number, lead });
        let zone = PublicZone::new(name.clone(), &entries.unwrap_or_default());
        PublicDomainZone { zone, serial, offered: None, problem: None }
    }

    /// Takes the newest seals into the zone. A zone that is not offered yet counts as changed.
    fn refresh_from_seals(
        &mut self,
        node: &Node,
        notifier: &Notifier,
        name: &Name,
    ) -> public_zone::ZoneChangeScope {
        let meant = node.find_intended_page(name);
        let domain = name.clone();
        let IntendedPage::Page(id) = meant else {
            self.problem = (meant == IntendedPage::Unclear)
                .then_some(DaemonProblem::DomainAmbiguous { domain });
            self.offered = None;
            notifier.withdraw_zone(name);
            return public_zone::ZoneChangeScope::Nothing;
        };
        let Some(page) = node.page_if_up_to_date(&id).filter(|page| page.name() == name) else {
            if self.offered.is_none() {
                // Before a reload the name may have been offered as an ordinary page.
                notifier.withdraw_zone(name);
            }
            self.problem = Some(DaemonProblem::DomainHeldBack { domain });
            return public_zone::ZoneChangeScope::Nothing;
        };
        self.problem = None;
        let change = self.zone.update(&page, &|id| node.page_if_up_to_date(id));
        if self.offered.is_some() { change } else { change.max(public_zone::ZoneChangeScope::Page) }
    }

    fn missing_subpages(&self, absence: SubpageAbsenceReason) -> impl Iterator<Item = MissingPage> {
        let is_it = move |(_, other): &(MissingPage, SubpageAbsenceReason)| {
            self.offered.is_some() && *other == absence
        };
        self.zone.missing_subpages().filter(is_it).map(|(subpage, _)| subpage)
    }

    fn awaits_missing_page(&self) -> bool {
        matches!(self.problem, Some(DaemonProblem::DomainHeldBack { .. }))
            || self.missing_subpages(SubpageAbsenceReason::Missing).next().is_some()
    }

    fn problems(&self) -> impl Iterator<Item = DaemonProblem> {
        let of_subpages = [SubpageAbsenceReason::Missing, SubpageAbsenceReason::TooLarge]
            .into_iter()
            .filter_map(|absence| {
                let mut absent = self.missing_subpages(absence);
                let subpage = absent.next()?.name;
                let is_too_large = absence == SubpageAbsenceReason::TooLarge;
                Some(DaemonProblem::SubpageNotTransferred {
                    subpage,
                    more: absent.count(),
                    is_too_large,
                })
            });
        self.problem.clone().into_iter().chain(of_subpages)
    }
}

/// A domain's row in a file.
fn load_domain_row<T: Serialize + DeserializeOwned>(
    node: &Node,
    file: &'static FileSpec,
    domain: &Name,
) -> Option<T> {
    let rows: Vec<(Name, T)> = codec::decode(&node.store.load(file), NOTE_BYTES_MAX).ok()?;
    rows.into_iter().find(|(name, _)| name == domain).map(|(_, row)| row)
}

/// A full disk does not stop the transfers: the next serial follows the clock.
fn save_domain_rows<T: Serialize>(node: &Node, file: &'static FileSpec, rows: &[(&Name, T)]) {
    let content = codec::encode(rows);
    if let Err(error) = node.store.save(file, &content) {
        tracing::debug!("cannot save the file `{}`: {}", file.name, sentence(error));
        node.store.save_later(file, &content);
    }
}
