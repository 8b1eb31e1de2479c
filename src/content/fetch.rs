//! Decides which piece of a content is requested from which peer, and when (C3).
//!
//! Pieces are requested in order from where the content is read. Every peer gets a few requests at a time, so that fast
//! ones send more. A late piece is requested from a second peer. The driver reports events, with the time in
//! milliseconds of a monotonic clock.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{
    key::PublicKey,
    time::{Tick, to_millis},
};

use super::pieces::Pieces;
use crate::limits::{
    CONTENT_ASKED_PER_PEER, CONTENT_FAST, CONTENT_LATE, CONTENT_PATIENCE, CONTENT_REST,
    CONTENT_RUN_MAX,
};

/// Missing pieces that are looked through for one that a peer has (choice: a peer that lacks so many in a row is asked
/// again later).
const PIECES_SCANNED_MAX: usize = 4096;
/// False pieces of a peer after which it is not asked any more (choice: a damaged disk may still have the others).
const CORRUPT_PIECES_MAX: u32 = 8;

/// A content that is being fetched.
#[derive(Debug)]
pub struct Fetch {
    have: Pieces,
    /// Pieces that are neither here nor requested.
    open: BTreeSet<u32>,
    /// Where the content is read.
    reader: u32,
    /// Requested pieces, with the peers and the times of the requests.
    asked: BTreeMap<u32, Vec<(PublicKey, Tick)>>,
    peers: BTreeMap<PublicKey, PieceSource>,
}

#[derive(Debug)]
struct PieceSource {
    has: Pieces,
    /// Requests without an answer.
    asked: usize,
    /// The typical time for a piece, in milliseconds; 0 before the first.
    pace: u64,
    rests_until: Tick,
    false_pieces: u32,
}

/// A request for pieces that follow each other.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PieceRequest {
    pub peer: PublicKey,
    /// The first one.
    pub piece: u32,
    pub count: u32,
}

/// The outcome of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// So many of the pieces are stored, from the first on. The others stay open.
    Stored(u32),
    /// So many are stored, and the bytes of the next are not that piece.
    False(u32),
    /// The peer does not have it any more.
    Absent,
    /// The peer may be asked again after this many milliseconds.
    Later(u64),
    /// No answer, or none that can be read.
    Failed,
    /// The answer could not be stored. The pieces stay open.
    Dropped,
}

impl Fetch {
    /// A content of which these pieces are here.
    pub fn new(have: Pieces) -> Fetch {
        let open = (0..have.count()).filter(|piece| !have.has(*piece)).collect();
        let asked = Default::default();
        let peers = Default::default();
        Fetch { have, open, reader: 0, asked, peers }
    }

    /// The pieces that are here.
    pub fn have(&self) -> &Pieces {
        &self.have
    }

    /// Requests this piece and those after it first.
    pub fn read_from(&mut self, piece: u32) {
        self.reader = piece;
    }

    /// Notes which pieces a peer has.
    pub fn peer_has(&mut self, peer: PublicKey, has: Pieces) {
        match self.peers.get_mut(&peer) {
            Some(peer) => peer.has = has,
            None => {
                let asked = 0;
                let pace = 0;
                let rests_until = Tick::START;
                let false_pieces = 0;
                self.peers
                    .insert(peer, PieceSource { has, asked, pace, rests_until, false_pieces });
            }
        }
    }

    /// Forgets a peer that left. Its requests end with [`Outcome::Failed`].
    pub fn peer_left(&mut self, peer: &PublicKey) {
        self.peers.remove(peer);
    }

    /// The peers that have pieces.
    pub fn peers(&self) -> impl Iterator<Item = &PublicKey> {
        self.peers.iter().filter(|(_, peer)| peer.has.held() > 0).map(|(key, _)| key)
    }

    /// The requests to send now.
    pub fn next(&mut self, now: u64) -> Vec<PieceRequest> {
        let now = Tick(now);
        let mut asks = Vec::new();
        // A request for each peer in turn, the fastest first.
        let mut order: Vec<(u64, PublicKey)> =
            self.peers.iter().map(|(key, peer)| (peer.pace, *key)).collect();
        order.sort_unstable();
        for _ in 0..CONTENT_ASKED_PER_PEER {
            for (_, key) in &order {
                let Some(peer) = self.peers.get(key).filter(|peer| peer.can_take_request(now))
                else {
                    continue;
                };
                if let Some((piece, count)) = self.choose_pieces(key, peer, now) {
                    let ask = PieceRequest { peer: *key, piece, count };
                    self.record_request(ask, now);
                    asks.push(ask);
                }
            }
        }
        asks
    }

    /// Notes the end of a request.
    pub fn ended(&mut self, ask: PieceRequest, outcome: Outcome, now: u64) {
        let now = Tick(now);
        let stored = match outcome {
            Outcome::Stored(stored) | Outcome::False(stored) => stored,
            _ => 0,
        };
        let mut begun = now;
        for piece in ask.piece..ask.piece + ask.count {
            if let Some(asked) = self.asked.get_mut(&piece) {
                let sent = asked.iter().position(|(peer, _)| *peer == ask.peer);
                begun = sent.map_or(now, |at| asked.swap_remove(at).1);
                if asked.is_empty() {
                    self.asked.remove(&piece);
                }
            }
            if piece < ask.piece + stored {
                self.have.insert(piece);
            } else if !self.have.has(piece) && !self.asked.contains_key(&piece) {
                self.open.insert(piece);
            }
        }
        let Some(peer) = self.peers.get_mut(&ask.peer) else { return };
        peer.asked = peer.asked.saturating_sub(1);
        match outcome {
            Outcome::Stored(stored) => {
                let took = to_millis(now.since(begun)).max(1) / u64::from(stored.max(1));
                peer.pace = if peer.pace == 0 { took.max(1) } else { (peer.pace * 3 + took) / 4 };
            }
            Outcome::False(_) => {
                peer.false_pieces += 1;
                // Another peer sends this piece, if there is one.
                peer.rests_until = now + CONTENT_REST / 10;
            }
            Outcome::Absent => peer.has = Pieces::none(self.have.count()),
            Outcome::Later(wait) => peer.rests_until = now + Duration::from_millis(wait),
            Outcome::Failed => peer.rests_until = now + CONTENT_REST,
            Outcome::Dropped => {}
        }
    }

    /// The pieces to request from a peer: one that is late, or else the next that no other peer sends. A fast peer sends
    /// several at once.
    fn choose_pieces(&self, key: &PublicKey, peer: &PieceSource, now: Tick) -> Option<(u32, u32)> {
        let late = |asked: &Vec<(PublicKey, Tick)>| match asked[..] {
            [(other, at)] => {
                let pace = self.peers.get(&other).map_or(0, |peer| peer.pace);
                other != *key && now >= at + CONTENT_LATE.max(Duration::from_millis(pace * 4))
            }
            // Several peers may trickle. Or this node's line is slow, so each further peer is asked much later.
            [.., (_, at)] => {
                asked.iter().all(|(other, _)| other != key)
                    && now >= at + CONTENT_PATIENCE * asked.len() as u32
            }
            [] => false,
        };
        let missing = |piece: u32| peer.has.has(piece) && !self.have.has(piece);
        let mut overdue =
            self.asked.iter().filter(|(piece, asked)| missing(**piece) && late(asked));
        if let Some((piece, _)) = overdue.next() {
            return Some((*piece, 1));
        }
        let ahead = self.open.range(self.reader..).chain(self.open.range(..self.reader));
        let first = *ahead.take(PIECES_SCANNED_MAX).find(|piece| peer.has.has(**piece))?;
        let is_fast = (1..to_millis(CONTENT_FAST)).contains(&peer.pace);
        let most = if is_fast { CONTENT_RUN_MAX } else { 1 };
        let next = |piece: &u32| self.open.contains(piece) && peer.has.has(*piece);
        let count = (first..first.saturating_add(most)).take_while(next).count();
        Some((first, count as u32))
    }

    fn record_request(&mut self, ask: PieceRequest, now: Tick) {
        for piece in ask.piece..ask.piece + ask.count {
            self.open.remove(&piece);
            self.asked.entry(piece).or_default().push((ask.peer, now));
        }
        if let Some(peer) = self.peers.get_mut(&ask.peer) {
            peer.asked += 1;
        }
    }
}

impl PieceSource {
    fn can_take_request(&self, now: Tick) -> bool {
        self.asked < CONTENT_ASKED_PER_PEER
            && now >= self.rests_until
            && self.false_pieces < CORRUPT_PIECES_MAX
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    fn key(n: u8) -> PublicKey {
        SecretKey::from_seed(&[n; 32]).public()
    }

    /// Fetches `count` pieces from peers that take this long for a piece; 0 never answers. `lies` says which pieces a
    /// peer falsifies. Returns the time, and the number of requests to each peer.
    fn run(count: u32, takes: &[u64], lies: impl Fn(usize, u32) -> bool) -> (u64, Vec<usize>) {
        let mut fetch = Fetch::new(Pieces::none(count));
        let keys: Vec<PublicKey> = (0..takes.len()).map(|n| key(n as u8)).collect();
        keys.iter().for_each(|key| fetch.peer_has(*key, Pieces::all(count)));
        let mut requests = vec![0; takes.len()];
        let mut running: Vec<(u64, PieceRequest)> = Vec::new();
        for now in 0..1_000_000 {
            for ask in fetch.next(now) {
                let n = keys.iter().position(|key| *key == ask.peer).unwrap();
                requests[n] += ask.count as usize;
                // A peer sends one piece after the other.
                let before = running.iter().filter(|(_, other)| other.peer == ask.peer);
                let free = before.map(|(at, _)| *at).max().unwrap_or(now).max(now);
                let takes = takes[n] * u64::from(ask.count);
                running.push((if takes == 0 { now + 60_000 } else { free + takes }, ask));
            }
            let (done, left): (Vec<_>, Vec<_>) =
                running.into_iter().partition(|(at, _)| *at <= now);
            running = left;
            for (_, ask) in done {
                let n = keys.iter().position(|key| *key == ask.peer).unwrap();
                let outcome = match takes[n] {
                    0 => Outcome::Failed,
                    _ => match (0..ask.count).find(|at| lies(n, ask.piece + at)) {
                        Some(at) => Outcome::False(at),
                        None => Outcome::Stored(ask.count),
                    },
                };
                fetch.ended(ask, outcome, now);
            }
            if fetch.have().is_whole() {
                return (now, requests);
            }
        }
        panic!("{count} pieces from {takes:?} are never complete: {:?}", fetch.have());
    }

    /// C3 accepts: every piece, from all peers that have it, the faster ones sending more.
    #[test]
    fn peers_send_as_much_as_they_can() {
        assert_eq!(run(100, &[10], |_, _| false), (1000, vec![100]));
        let (time, requests) = run(1000, &[10, 10, 10, 30], |_, _| false);
        assert!(time < 3300, "{time}");
        assert!(requests[3] < 150 && requests.iter().sum::<usize>() < 1020, "{requests:?}");
    }

    #[test]
    fn a_silent_peer_delays_its_pieces_only_a_little() {
        let (time, _) = run(50, &[100, 0], |_, _| false);
        assert!(time < 9_000, "{time}");
    }

    #[test]
    fn two_trickling_peers_hold_no_piece_up() {
        let mut fetch = Fetch::new(Pieces::none(1));
        let mut requests_at = |peer: u8, now: u64| {
            fetch.peer_has(key(peer), Pieces::all(1));
            fetch.next(now).len()
        };

        assert_eq!([requests_at(1, 0), requests_at(2, 3_000)], [1, 1]);
        assert_eq!([requests_at(3, 122_000), requests_at(3, 123_000)], [0, 1]);
    }

    /// C3 refuses: a false piece, which another peer sends again.
    #[test]
    fn a_false_piece_is_fetched_again() {
        let (time, requests) = run(200, &[10, 10], |n, piece| n == 0 && piece % 10 < 2);
        assert!(time < 5_000, "{time}");
        assert!(requests.iter().sum::<usize>() >= 201, "{requests:?}");
    }

    #[test]
    fn pieces_are_requested_from_where_the_reader_is() {
        let mut fetch = Fetch::new(Pieces::none(100));
        fetch.peer_has(key(1), Pieces::all(100));
        let pieces = |asks: Vec<PieceRequest>| asks.iter().map(|ask| ask.piece).collect::<Vec<_>>();
        fetch.read_from(98);
        assert_eq!(pieces(fetch.next(0)), [98, 99, 0]);
        assert_eq!(pieces(fetch.next(0)), [0; 0]);
        fetch.peer_left(&key(1));
        for piece in [98, 99, 0] {
            fetch.ended(PieceRequest { peer: key(1), piece, count: 1 }, Outcome::Failed, 5);
        }
        let mut some = Pieces::none(100);
        some.insert(7);
        fetch.peer_has(key(2), some);
        assert_eq!(pieces(fetch.next(6)), [7]);
        fetch.ended(PieceRequest { peer: key(2), piece: 7, count: 1 }, Outcome::Later(50), 7);
        assert_eq!(pieces(fetch.next(56)), [0; 0]);
        assert_eq!(pieces(fetch.next(57)), [7]);
    }
}
