//! The pages that petitions are sent to: whole pages and light copies (G13).

use djdns_base::{id::Id, key::PublicKey, util::mutex::lock};
use djdns_beacon::{Beacon, beacons_among, beacons_of};
use djdns_governance::{Governance, petition::Refusal, presence::Presence, statement::Statement};
use djdns_page::{Page, participant_key};
use djdns_sync::light_copy::LightCopy;

use super::{
    hosts::{SEATS_MAX, light_copies_with_outbox, other_hosts, seat_keys},
    inbox, outbox,
};
use crate::Node;

/// A page that petitions are sent to, as it is stored here.
#[derive(Clone)]
pub enum TargetPage {
    Whole(Box<Governance>),
    Light(LightCopy),
}

impl TargetPage {
    pub fn find(node: &Node, page: &Id) -> Option<TargetPage> {
        let whole = node.page(page).map(|page| TargetPage::Whole(Box::new(page)));
        whole.or_else(|| node.light_copy(page).map(TargetPage::Light))
    }

    /// The whole pages that have sent or received petitions, and the light copies that can have an outbox.
    pub fn list_with_petitions(node: &Node) -> Vec<TargetPage> {
        let _one_at_a_time = lock(&node.outboxes.listing);
        let watchlist = &node.watchlists.petitions;
        let watched = watchlist.take_pending_pages(&node.lock_state());
        let mut pages: Vec<Governance> = watched.iter().filter_map(|id| node.page(id)).collect();
        pages.retain(|page| has_petitions(node, &page.page().id()));
        pages.iter().for_each(|page| watchlist.add(page.page().id()));
        let whole = pages.into_iter().map(|page| TargetPage::Whole(Box::new(page)));
        whole.chain(light_copies_with_outbox(node).into_iter().map(TargetPage::Light)).collect()
    }

    pub fn id(&self) -> Id {
        match self {
            TargetPage::Whole(page) => page.page().id(),
            TargetPage::Light(copy) => copy.id(),
        }
    }

    /// A light copy knows the nodes that signed its seal, and the nodes of the founders and of earlier signers.
    pub(crate) fn other_hosts(&self, node: &Node) -> Vec<PublicKey> {
        let copy = match self {
            TargetPage::Whole(page) => return other_hosts(node, page),
            TargetPage::Light(copy) => copy,
        };
        let named = known_presences(copy).filter_map(|presence| presence.own_node());
        let mut hosts = Vec::new();
        for host in named.chain(copy.seal.signing_nodes().take(SEATS_MAX)) {
            hosts.extend(Some(host).filter(|host| *host != node.key() && !hosts.contains(host)));
        }
        hosts
    }

    pub fn beacons(&self, node: &Node) -> Vec<Beacon> {
        match self {
            TargetPage::Whole(page) => beacons_of(page, &mut node.verified_beacons()),
            TargetPage::Light(copy) => {
                let texts = known_presences(copy).flat_map(|presence| presence.beacons);
                beacons_among(texts, &mut node.verified_beacons())
            }
        }
    }

    /// Whether a refusal is a participant's. A light copy believes the host, unless it has the bucket of that seat.
    pub(crate) fn is_refusal_authorized(&self, refusal: &Refusal) -> bool {
        match self {
            TargetPage::Whole(page) => refusal.judge(page.page()).is_ok(),
            TargetPage::Light(copy) => {
                let seat = participant_key(&refusal.author());
                refusal.page() == copy.id()
                    && (!copy.buckets.covers(&seat) || copy.buckets.leaves().get(&seat).is_some())
            }
        }
    }
}

/// A box that cannot be read counts, so that it is reported and read again.
fn has_petitions(node: &Node, page: &Id) -> bool {
    let has_any = !inbox::is_empty(node, page) || !outbox::is_empty(node, page);
    if !has_any {
        node.outboxes.lock_searched_pages().remove(page);
    }
    has_any
}

fn known_presences(copy: &LightCopy) -> impl Iterator<Item = Presence> {
    seat_keys(copy).filter_map(|key| {
        let bytes = Page::presence_in(copy.buckets.leaves().get(&key)?)?;
        Statement::reopen(&bytes).ok()?.as_presence().cloned()
    })
}
