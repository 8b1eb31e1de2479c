//! Decides the steps of a port search, by which a node behind a symmetric router meets a node behind another router (D10).
//!
//! ```text
//! symmetric router                                      port-preserving router
//!   note: address, nonce, proof  ------- DHT ------->     opens its router for random ports, with a low TTL
//!                                <------ DHT --------     note: address, the other node's nonce, "open"
//!   probes from new sockets      -------------------->    responds to a probe that gets through
//! ```
//! Either node may send the first note. The packets to random ports end before they reach any other home, and the probes
//! go to a single address. The caller supplies time and randomness.

use std::{
    collections::{BTreeMap, VecDeque},
    net::SocketAddrV4,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    limits::*,
    time::{Tick, Timestamp},
};
use djdns_beacon::{
    limits::*,
    scope::is_public,
    ticket::{InvitationTicket, TicketProof},
};

use self::note::{NatEndpoint, Nonce, SearchNote, VerifiedNote};
use crate::limits::*;

pub mod note;
#[cfg(test)]
mod tests;

/// What this node knows about the other node of a search.
#[derive(Clone, Debug, Default)]
pub struct PeerRelation {
    /// The pages that the user chose.
    pub pages: Vec<Id>,
    /// Whether the other node is a participant's machine in one of these pages.
    pub has_seat: bool,
    /// The ticket of the other node's invitation, if the user has accepted one.
    pub ticket: Option<InvitationTicket>,
}

/// This node at one moment.
#[derive(Clone, Copy)]
pub struct OwnSearchContext<'a> {
    pub key: &'a SecretKey,
    pub place: NatEndpoint,
    /// A new random nonce.
    pub nonce: Nonce,
    pub date: Timestamp,
    pub now: Tick,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PortSearchStep {
    /// Leave a note for the other node. `ring`: an address whose doorbell is rung, so that the note is read.
    Publish {
        note: SearchNote,
        ring: Option<SocketAddrV4>,
    },
    /// Fetch the note of the node at this address.
    Read(SocketAddrV4),
    /// Measure the TTL for [`PortSearchStep::Open`], and respond to probes from this IP address.
    Prepare(SocketAddrV4),
    /// Open the router for these addresses, with packets that do not reach them.
    Open(Vec<SocketAddrV4>),
    /// Send probes, each from a new socket.
    Probe {
        to: SocketAddrV4,
        count: usize,
    },
    Wait(Tick),
    End,
}

/// The searches of a node, and their common limits.
#[derive(Default)]
pub struct PortSearches {
    running: BTreeMap<PublicKey, ActivePortSearch>,
    /// The last searches, newest first.
    spent: VecDeque<BudgetCharge>,
    /// The nonces of accepted notes.
    seen: VecDeque<Nonce>,
    /// The search that is sending. Searches take turns, because a slow opening would expire before it is complete.
    turn: Option<PublicKey>,
    next_batch: Tick,
}

struct BudgetCharge {
    with: PublicKey,
    is_guest: bool,
    at: Tick,
}

struct ActivePortSearch {
    place: NatEndpoint,
    nonce: Nonce,
    proof: Option<TicketProof>,
    /// `None` while this node has only offered the search.
    other: Option<RemoteSide>,
    must_publish: bool,
    must_ring: bool,
    must_prepare: bool,
    /// The packets so far.
    sent: usize,
    /// When the next note is read, or the ports are opened again.
    due: Tick,
    ends_at: Tick,
}

struct RemoteSide {
    place: NatEndpoint,
    nonce: Nonce,
    /// Whether it has opened its router, and said so with this node's nonce.
    is_open: bool,
}

impl PeerRelation {
    fn valid_ticket(&self, date: Timestamp) -> Option<InvitationTicket> {
        self.ticket.filter(|ticket| ticket.is_valid(date))
    }

    /// Whether the user chose the other node, by its seat or by its invitation.
    fn is_chosen_by_user(&self, date: Timestamp) -> bool {
        self.has_seat || self.valid_ticket(date).is_some()
    }
}

impl PortSearches {
    /// Offers a search to a node that does not respond. True: a search has begun, and [`PortSearches::next_step`] has to drive it.
    pub fn offer_search(
        &mut self,
        to: PublicKey,
        ties: &PeerRelation,
        own: OwnSearchContext<'_>,
    ) -> bool {
        let is_new = ties.is_chosen_by_user(own.date)
            && !self.running.contains_key(&to)
            && self.running.len() < MEETINGS_MAX
            && self.has_budget(&to, false, own.now);
        if is_new {
            self.running.insert(to, ActivePortSearch::new(ties, own));
        }
        is_new
    }

    /// Takes in a note. True: a search has begun, and [`PortSearches::next_step`] has to drive it.
    pub fn on_note(
        &mut self,
        VerifiedNote { sender, note }: VerifiedNote,
        ties: &PeerRelation,
        own: OwnSearchContext<'_>,
    ) -> bool {
        let is_guest = !ties.is_chosen_by_user(own.date);
        let is_invited = |proof: TicketProof| {
            ties.pages.iter().any(|page| proof.is_valid_for(&sender, own.key, page, own.date))
        };
        let search = self.running.get(&sender);
        let is_answer = search.is_some_and(|search| note.echo == Some(search.nonce));
        let age = note.date.since(own.date).max(own.date.since(note.date));
        let is_fresh =
            is_answer || age <= PORT_SEARCH_NOTE_SKEW_MAX && !self.seen.contains(&note.nonce);
        let is_proved = !is_guest || note.proof.is_some_and(is_invited);
        let place = search.map_or(own.place, |search| search.place);
        if !is_fresh || !is_proved || !can_connect(place, note.place) {
            return false;
        }
        let is_new = search.is_none();
        match search.and_then(|search| search.other.as_ref()) {
            // A search never changes its target.
            Some(other) if other.place != note.place => return false,
            Some(_) => {}
            None if !self.has_budget(&sender, is_guest, own.now) => return false,
            None => {
                self.spent.truncate(PORT_SEARCHES_MAX - 1);
                self.spent.push_front(BudgetCharge { with: sender, is_guest, at: own.now });
            }
        }
        if !self.seen.contains(&note.nonce) {
            self.seen.truncate(PORT_SEARCH_NONCES_MAX - 1);
            self.seen.push_front(note.nonce);
        }
        let search = self.running.entry(sender).or_insert_with(|| ActivePortSearch::new(ties, own));
        search.must_ring |= is_new;
        search.apply_note(&note, is_answer, own.now);
        is_new
    }

    /// The next step of the search with a node. After [`PortSearchStep::End`] the caller calls [`PortSearches::end_search`].
    pub fn next_step(&mut self, with: &PublicKey, date: Timestamp, now: Tick) -> PortSearchStep {
        let Some(search) = self.running.get_mut(with).filter(|search| now < search.ends_at) else {
            return PortSearchStep::End;
        };
        if std::mem::take(&mut search.must_publish) {
            return search.publish_step(date);
        }
        let Some(RemoteSide { place: NatEndpoint { address, .. }, is_open, .. }) = search.other
        else {
            return PortSearchStep::Wait(search.ends_at);
        };
        if std::mem::take(&mut search.must_prepare) {
            return PortSearchStep::Prepare(address);
        }
        let is_probing = search.place.is_symmetric;
        let (round, rounds) =
            if is_probing { (PORT_SEARCH_PROBES, 1) } else { (PORT_SEARCH_PORTS, 2) };
        if search.sent >= round * rounds {
            return PortSearchStep::Wait(search.ends_at);
        }
        let is_pausing = if is_probing { !is_open } else { search.sent == round };
        if is_pausing && now < search.due {
            return PortSearchStep::Wait(search.due);
        }
        if is_pausing && is_probing {
            search.due = now + PORT_SEARCH_READ_INTERVAL;
            return PortSearchStep::Read(address);
        }
        if *self.turn.get_or_insert(*with) != *with {
            return PortSearchStep::Wait(now + PORT_SEARCH_BATCH_INTERVAL);
        }
        if now < self.next_batch {
            return PortSearchStep::Wait(self.next_batch);
        }
        self.next_batch = now + PORT_SEARCH_BATCH_INTERVAL;
        let step = if is_probing {
            search.probe_ports_step(address, now)
        } else {
            search.open_ports_step(address, now)
        };
        if search.sent.is_multiple_of(round) {
            self.turn = None;
        }
        step
    }

    /// Forgets a search that is over, or whose node is connected. Returns the node's address, if it has sent a note.
    pub fn end_search(&mut self, with: &PublicKey) -> Option<SocketAddrV4> {
        self.turn.take_if(|turn| turn == with);
        Some(self.running.remove(with)?.other?.place.address)
    }

    /// Guests have a part of the budget, because an invitation may be handed on and keys cost nothing.
    fn has_budget(&self, with: &PublicKey, is_guest: bool, now: Tick) -> bool {
        let recent =
            || self.spent.iter().filter(|spent| now < spent.at + PORT_SEARCH_BUDGET_PERIOD);
        recent().count() < PORT_SEARCHES_MAX
            && (!is_guest
                || recent().filter(|spent| spent.is_guest).count() < PORT_SEARCHES_OF_GUESTS_MAX)
            && recent().filter(|spent| spent.with == *with).count() < PORT_SEARCHES_PER_NODE_MAX
    }
}

impl ActivePortSearch {
    fn new(ties: &PeerRelation, own: OwnSearchContext<'_>) -> ActivePortSearch {
        ActivePortSearch {
            place: own.place,
            nonce: own.nonce,
            proof: ties.valid_ticket(own.date).map(|ticket| ticket.proof_for(&own.key.public())),
            other: None,
            must_publish: true,
            must_ring: false,
            must_prepare: !own.place.is_symmetric,
            sent: 0,
            due: own.now,
            ends_at: own.now + MEETING_PUNCH_DURATION,
        }
    }

    fn apply_note(&mut self, note: &SearchNote, is_answer: bool, now: Tick) {
        let before = self.other.take();
        if before.is_none() {
            self.ends_at = now + PORT_SEARCH_TIMEOUT;
        }
        // Only the node that probes needs its nonce back.
        self.must_publish |= !self.place.is_symmetric
            && before.as_ref().is_none_or(|before| before.nonce != note.nonce);
        let is_open = is_answer && note.is_open || before.is_some_and(|before| before.is_open);
        self.other = Some(RemoteSide { place: note.place, nonce: note.nonce, is_open });
    }

    fn publish_step(&mut self, date: Timestamp) -> PortSearchStep {
        let other = self.other.as_ref();
        let note = SearchNote {
            place: self.place,
            is_open: self.sent >= PORT_SEARCH_PORTS,
            date,
            nonce: self.nonce,
            echo: other.map(|other| other.nonce),
            proof: self.proof,
        };
        let must_ring = std::mem::take(&mut self.must_ring);
        PortSearchStep::Publish {
            note,
            ring: other.map(|other| other.place.address).filter(|_| must_ring),
        }
    }

    /// The probes follow the opening. A router without an input filter would remember an early probe, and change the port.
    fn open_ports_step(&mut self, other: SocketAddrV4, now: Tick) -> PortSearchStep {
        if self.sent == 0 {
            self.due = now + PORT_SEARCH_REOPEN_AFTER;
        }
        let numbers =
            (self.sent..).take(PORT_SEARCH_PORTS_PER_BATCH).map(|n| n % PORT_SEARCH_PORTS);
        let addresses =
            numbers.map(|n| SocketAddrV4::new(*other.ip(), nth_random_port(&self.nonce, n)));
        let addresses = addresses.collect();
        self.sent += PORT_SEARCH_PORTS_PER_BATCH;
        self.must_publish |= self.sent == PORT_SEARCH_PORTS;
        PortSearchStep::Open(addresses)
    }

    fn probe_ports_step(&mut self, to: SocketAddrV4, now: Tick) -> PortSearchStep {
        self.sent += PORT_SEARCH_PROBES_PER_BATCH;
        if self.sent >= PORT_SEARCH_PROBES {
            self.ends_at = now + PORT_SEARCH_PROBE_TIMEOUT;
        }
        PortSearchStep::Probe { to, count: PORT_SEARCH_PROBES_PER_BATCH }
    }
}

/// Whether a search can connect two nodes, and may send to the other node.
fn can_connect(own: NatEndpoint, other: NatEndpoint) -> bool {
    // Some proxies and clouds use these ranges inside their own networks (RFC 2544, RFC 1112).
    let is_reserved = matches!(other.address.ip().octets(), [198, 18 | 19, ..] | [240..=255, ..]);
    own.is_symmetric != other.is_symmetric
        && is_public(*other.address.ip())
        && !is_reserved
        && other.address.port() >= INTRODUCTION_PORT_MIN
        && other.address.ip() != own.address.ip()
}

/// The random port with this number.
fn nth_random_port(nonce: &Nonce, number: usize) -> u16 {
    let hash = Id::hash(&[nonce, &(number as u64).to_be_bytes()]);
    let random = u32::from_be_bytes(std::array::from_fn(|n| hash.as_bytes()[n]));
    INTRODUCTION_PORT_MIN + (random % (u32::from(u16::MAX - INTRODUCTION_PORT_MIN) + 1)) as u16
}
