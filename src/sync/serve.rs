//! Answers requests of peers from local storage (N3, N5, N20, D5, G13).
//!
//! It remembers of a peer only the ids that it has shown. Each answer has a size limit. A page that is not shared is answered like one that is
//! not held.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::{Arc, Mutex, MutexGuard, PoisonError, RwLock},
};

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    time::Moment,
    util::mutex::lock,
    wire::request_kind::RequestKind,
};
use djdns_beacon::Beacon;
use djdns_governance::{covered::is_covered, limits::*, seal::SealRecord, snapshot::Window};
use djdns_page::{
    codec,
    entry::Rdata,
    limits::*,
    trie::{Path, Trie},
    trie_codec,
};

use super::{
    LocalPage, Replica,
    audience::Audience,
    delta_codec::{self, Common},
    ladder,
    link_hosts::LinkedPageHosts,
    masking::Direction,
    message::{
        OpenAnswer, Parts, Request, Standing, StatementsRequest, WindowRequest, write_items,
    },
    named_nodes::NamedNodes,
    seal_delta,
    seals::{batch_operations, statement_kind},
};
use crate::limits::*;

/// The beacons of connected peers, by the pages that they hold, what the peers know, and the pages that are still arriving. The engine
/// updates them. A clone shares them.
#[derive(Clone, Default)]
pub struct SharedPeerData {
    beacons: Arc<RwLock<BTreeMap<Id, Vec<Beacon>>>>,
    audience: Audience,
    link_hosts: Arc<Mutex<LinkedPageHosts>>,
    withheld: Arc<Mutex<BTreeSet<Id>>>,
}

impl SharedPeerData {
    /// The nodes that a page or the user names (N7).
    pub fn named_nodes(&self) -> &NamedNodes {
        self.audience.named_nodes()
    }

    /// The peers to which each page may be named (N21).
    pub fn audience(&self) -> &Audience {
        &self.audience
    }

    /// Replaces the pages that hosted pages link to. The most important pages come first.
    pub fn set_links(&self, me: &PublicKey, pages: impl Iterator<Item = Id>, now: Moment) {
        let pages: BTreeSet<Id> = pages.take(LINKS_REMEMBERED_MAX).collect();
        let claims = self.audience.set_links(me, &pages);

        let mut hosts = self.link_hosts();
        hosts.set_links(pages, now);
        for (peer, standing) in claims {
            hosts.on_claim(&peer, standing.page, standing.height, now);
        }
    }

    /// The hosts of the pages that hosted pages link to (D11). Lock nothing else while this is locked.
    pub fn link_hosts(&self) -> MutexGuard<'_, LinkedPageHosts> {
        lock(&self.link_hosts)
    }

    /// The pages that are not offered to peers yet, because they lack their open statements (N2).
    pub(super) fn withheld_pages(&self) -> MutexGuard<'_, BTreeSet<Id>> {
        lock(&self.withheld)
    }

    /// Replaces the beacons for a page. At most [`PEERS_ANSWER_MAX`] are kept.
    pub fn set_page_beacons(&self, page: Id, mut beacons: Vec<Beacon>) {
        beacons.truncate(PEERS_ANSWER_MAX);
        let mut rows = self.beacons.write().unwrap_or_else(PoisonError::into_inner);
        match beacons.is_empty() {
            true => drop(rows.remove(&page)),
            false => drop(rows.insert(page, beacons)),
        }
    }

    fn page_beacons(&self, page: &Id) -> Vec<Beacon> {
        let rows = self.beacons.read().unwrap_or_else(PoisonError::into_inner);
        rows.get(page).cloned().unwrap_or_default()
    }
}

/// Answers a request of `peer`, which is at this address. `None`: the request is not understood. May be called from
/// several threads concurrently.
pub fn answer(
    peer: &PublicKey,
    address: SocketAddr,
    request: &[u8],
    replica: &dyn Replica,
    handed: &SharedPeerData,
) -> Option<Vec<u8>> {
    if RequestKind::Ladder.matches(request) {
        return ladder::respond(request, replica);
    }

    let request = Request::decode(request).ok()?;
    let held = request.page().and_then(|page| replica.held(&page));
    Some(match &request {
        Request::Standings(pages) => standings_response(pages, replica, handed),
        Request::MaskedStandings(masked) => {
            let direction = Direction { sender: *peer, receiver: replica.me() };
            standings_response(&handed.audience.unmask_pages(direction, masked), replica, handed)
        }
        Request::Genesis(page) => {
            replica.note_fetched_by(page, peer);
            single_item_response(
                held.map(|held| held.governance.page().genesis().encode()),
                GENESIS_BYTES_MAX,
            )
        }
        Request::Chain(_) => return None,
        Request::Subtrees(parts) => subtrees_response(held, parts),
        Request::Window(at) => {
            single_item_response(held.and_then(|_| window_response(at, replica)), 0)
        }
        Request::Seals(next) => held
            .and_then(|held| seal_delta::encode_response(&held, next, replica))
            .unwrap_or_default(),
        Request::Statements(named) => statements_response(held.is_some(), named, replica),
        Request::Open(parts) => open_set_response(held, parts),
        Request::Peers(page) => peers_response(page, held.is_some(), peer, handed),
        Request::Forks(_) => {
            let forks = held.map_or_default(|held| held.forks);
            write_items(forks.open().map(SealRecord::encode), SEAL_BYTES_MAX)
        }
        Request::Petition(petition) => codec::encode(&replica.petition(address, &petition.0)),
        Request::Rounds(messages) => {
            let page = messages.place.page;
            // A lie is found out, and held against the peer, when it is asked.
            let ours = replica.take_round_messages(&page, peer, messages, false).ok().flatten();
            codec::encode(&ours.into_iter().collect::<Vec<_>>())
        }
        Request::Fate(fate) => codec::encode(&replica.fate(&fate.page, &fate.petition)),
    })
}

/// The beacons of other nodes with a page: its hosts if a hosted page links to it (D11), and its peers here (D5).
fn peers_response(
    page: &Id,
    is_held: bool,
    requester: &PublicKey,
    handed: &SharedPeerData,
) -> Vec<u8> {
    let hosts = handed.link_hosts().host_beacons(page);
    let followers = if is_held { handed.page_beacons(page) } else { Vec::new() };
    let followers = followers.iter().map(|beacon| (beacon.key().raw(), beacon.bytes().to_vec()));

    // Followers are handed out in turn, and keep most of the places.
    let hosts_max = if is_held { LINK_HOSTS_MAX } else { PEERS_ANSWER_MAX };
    let mut seen = BTreeSet::from([requester.raw()]);
    let nodes =
        hosts.into_iter().take(hosts_max).chain(followers).filter(|(key, _)| seen.insert(*key));
    write_items(nodes.take(PEERS_ANSWER_MAX).map(|(_, beacon)| beacon), usize::MAX)
}

/// An answer with at most one item.
fn single_item_response(item: Option<Vec<u8>>, bytes_max: usize) -> Vec<u8> {
    write_items(item, bytes_max)
}

fn standings_response(pages: &[Id], replica: &dyn Replica, handed: &SharedPeerData) -> Vec<u8> {
    let offered = pages.iter().filter(|page| !handed.withheld_pages().contains(page));
    let held = offered.filter_map(|page| replica.held(page));
    codec::encode(&held.map(|held| Standing::of(&held)).collect::<Vec<_>>())
}

fn subtrees_response(held: Option<LocalPage>, parts: &Parts) -> Vec<u8> {
    let Some(held) = held else { return write_items([], 0) };
    let page = held.governance.page();
    let write = |path: &Path, bytes_max| trie_codec::write_state_piece(page, path, bytes_max);
    let shown = encode_requested_parts(page.state(), parts, PIECE_BYTES_MAX, write);
    write_items(shown, ANSWER_BYTES_MAX - 64)
}

/// For each requested part its encoding, or nothing if the trie has another hash there.
fn encode_requested_parts(
    trie: &Trie,
    asked: &Parts,
    bytes_max: u32,
    write: impl Fn(&Path, usize) -> Option<Vec<u8>>,
) -> impl Iterator<Item = Vec<u8>> {
    asked.parts.iter().map(move |part| {
        let is_there = trie.hash_at(&part.path) == Some(part.hash);
        let bytes_max = part.bytes_max.min(bytes_max) as usize;
        let piece = is_there.then(|| write(&part.path, bytes_max));
        piece.flatten().unwrap_or_default()
    })
}

/// Parts of the current open set. If it has changed, parts with the requested hash are still found.
fn open_set_response(held: Option<LocalPage>, parts: &Parts) -> Vec<u8> {
    let Some(held) = held else {
        return codec::encode(&OpenAnswer { root: Id::ZERO, parts: Vec::new() });
    };
    let write = |path: &Path, bytes_max| trie_codec::write_piece(&held.open, path, bytes_max);
    let shown = encode_requested_parts(&held.open, parts, OPEN_PIECE_BYTES as u32, write);
    let parts = shown.map(|part| Rdata(part.into())).collect();
    codec::encode(&OpenAnswer { root: held.open.root(), parts })
}

/// The window of seals below this one, if it is the newest.
fn window_response(at: &WindowRequest, replica: &dyn Replica) -> Option<Vec<u8>> {
    if replica.held(&at.page)?.governance.page().seal() != at.seal {
        return None;
    }
    let window = replica.window(&at.page)?;
    let newest = window.seals.first().map(|(seal, _)| seal.id());
    (newest == Some(at.seal)).then(|| Window::encode(&window))
}

/// The statements with these ids, and the operations of each batch among them. Operations come first, because the
/// other statements depend on them.
fn statements_response(is_held: bool, named: &StatementsRequest, replica: &dyn Replica) -> Vec<u8> {
    let mut free_bytes = ANSWER_BYTES_MAX - 64;
    let mut fits = |bytes: &Vec<u8>| {
        let left = free_bytes.checked_sub(bytes.len() + 64);
        left.map(|left| free_bytes = left).is_some()
    };
    let is_readable = |bytes: &Vec<u8>| is_held && (named.is_for_seal() || !is_covered(bytes));
    let stored = |id: &Id| replica.stored(&named.page, id).filter(is_readable);
    let asked: Vec<Vec<u8>> = named.ids.iter().filter_map(stored).take_while(&mut fits).collect();
    let mut operations = Vec::new();
    let mut others = Vec::new();
    for bytes in asked {
        let listed = batch_operations(&bytes).unwrap_or_default();
        // A peer that names some of them has a list of ids, and gets the others by other requests.
        if !listed.iter().any(|id| named.ids.binary_search(id).is_ok()) {
            // All or none of them. The peer finds the rest by set reconciliation.
            let listed: Option<Vec<Vec<u8>>> =
                listed.iter().map(|id| stored(id).filter(&mut fits)).collect();
            operations.extend(listed.unwrap_or_default());
        }
        match statement_kind(&bytes) == Some(Kind::Operation) {
            true => operations.push(bytes),
            false => others.push(bytes),
        }
    }
    let items = operations.iter().chain(&others).map(Vec::as_slice);
    delta_codec::pack(items, Common::page(&named.page))
}
