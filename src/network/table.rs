//! The table of connected peers, with one connection each, and the queue of events for their handler.
//!
//! If two nodes connect to each other at the same time, both keep the same one of the two connections (N1). They
//! decide it by the same rule, without a message. A direct connection replaces a relayed one (N11).

use std::{
    cmp::Ordering,
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard},
};

use djdns_base::{
    key::PublicKey, time::Tick, util::mutex::lock, wire::connection_path::ConnectionPath,
};
use djdns_os::runtime;
use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};

use super::{
    ConnectionHandler, Peer,
    connection::PeerConnection,
    fault::{CloseCode, CloseReason, REPLACED, REPLACED_BY_DIRECT_REASON},
    news::ConnectionEvent,
};

pub struct ConnectionTable {
    me: PublicKey,
    rows: Mutex<ConnectionTableState>,
    news: mpsc::UnboundedSender<ConnectionEvent>,
    /// Notified after each change of the rows.
    changed: watch::Sender<()>,
}

#[derive(Default)]
struct ConnectionTableState {
    live: HashMap<PublicKey, Arc<PeerConnection>>,
    /// Peers with an outbound connection that is not yet accepted.
    claims: HashSet<PublicKey>,
    closed: bool,
}

/// The exclusive right to complete an outbound connection with a peer, until dropped.
pub(super) struct OutboundClaim<'a> {
    table: &'a ConnectionTable,
    key: PublicKey,
}

/// Which of two connections stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum DuplicateWinner {
    Old,
    New,
}

impl ConnectionTable {
    /// Returns an empty table, and the queue of its events.
    pub(super) fn new(
        me: PublicKey,
    ) -> (ConnectionTable, mpsc::UnboundedReceiver<ConnectionEvent>) {
        let (news, receiver) = mpsc::unbounded_channel();
        let rows = Mutex::default();
        (ConnectionTable { me, rows, news, changed: watch::Sender::new(()) }, receiver)
    }

    pub fn get(&self, key: &PublicKey) -> Option<Arc<PeerConnection>> {
        self.lock_state().live.get(key).cloned()
    }

    pub(super) fn all_connections(&self) -> Vec<Arc<PeerConnection>> {
        self.lock_state().live.values().cloned().collect()
    }

    pub(super) fn queue_event(&self, news: ConnectionEvent) {
        // The receiver is gone after a shutdown.
        let _ = self.news.send(news);
    }

    /// Claims the right to complete an outbound connection, or returns the existing one. Waits while another call
    /// holds the claim. A relayed connection does not stand in the way of a direct one.
    pub(super) async fn claim_outbound(
        &self,
        peer: &Peer,
    ) -> Result<OutboundClaim<'_>, Arc<PeerConnection>> {
        let key = peer.key;
        let mut changed = self.changed.subscribe();
        loop {
            changed.borrow_and_update();
            {
                let mut rows = self.lock_state();
                let live = rows.live.get(&key);
                if let Some(live) = live.filter(|live| {
                    ConnectionPath::from_address(peer.address)
                        <= ConnectionPath::from_address(live.peer.address)
                }) {
                    return Err(live.clone());
                }
                if rows.claims.insert(key) {
                    return Ok(OutboundClaim { table: self, key });
                }
            }
            // The sender is in this table.
            let _ = changed.changed().await;
        }
    }

    /// Adds a connection, unless the existing one stays. `begun`: when its handshake began here.
    ///
    /// # Errors
    /// The connection that stays; none: the network is closed.
    pub(super) fn add_connection(
        &self,
        new: &Arc<PeerConnection>,
        begun: Tick,
    ) -> Result<(), Option<Arc<PeerConnection>>> {
        let mut rows = self.lock_state();
        if rows.closed {
            return Err(None);
        }
        let key = new.peer.key;
        if let Some(old) = rows.live.get(&key) {
            // A peer accepts an outbound connection before this node does, and completes no connection of its own while it
            // has one. So if its handshake began after that, it has lost the old connection, however young that is.
            let aged = begun > old.since;
            let way = ConnectionPath::from_address(new.peer.address)
                .cmp(&ConnectionPath::from_address(old.peer.address));
            let stays = match way {
                Ordering::Greater => DuplicateWinner::New,
                // Only a peer that has lost its connection opens a worse connection afterwards.
                Ordering::Less if aged && !new.peer.outbound => DuplicateWinner::New,
                Ordering::Less => DuplicateWinner::Old,
                Ordering::Equal => choose_duplicate_winner(
                    self.me,
                    key,
                    old.peer.outbound,
                    new.peer.outbound,
                    aged,
                ),
            };
            if stays == DuplicateWinner::Old {
                return Err(Some(old.clone()));
            }
            let why = if way.is_gt() {
                runtime::spawn(old.clone().close_after_draining(new.connection.clone()));
                CloseReason::Other(REPLACED_BY_DIRECT_REASON.to_owned())
            } else {
                old.close(CloseCode::Duplicate, REPLACED);
                CloseReason::Replaced
            };
            self.queue_event(ConnectionEvent::Left(key, why, old.take_permit()));
        }
        self.queue_event(ConnectionEvent::Joined(new.peer.clone()));
        rows.live.insert(key, new.clone());
        drop(rows);
        self.changed.send_replace(());
        Ok(())
    }

    /// Removes a connection that has ended.
    pub(super) fn remove_connection(&self, ended: &PeerConnection, why: CloseReason) {
        let mut rows = self.lock_state();
        if rows.live.get(&ended.peer.key).is_some_and(|live| live.is_same_connection(ended)) {
            rows.live.remove(&ended.peer.key);
            self.queue_event(ConnectionEvent::Left(ended.peer.key, why, ended.take_permit()));
            drop(rows);
            self.changed.send_replace(());
        }
    }

    /// Queues a notice for the handler. Notices on a connection that was replaced are dropped.
    pub(super) fn queue_notice(
        &self,
        from: &PeerConnection,
        notice: Vec<u8>,
        permit: OwnedSemaphorePermit,
    ) {
        let rows = self.lock_state();
        if rows.live.get(&from.peer.key).is_some_and(|live| live.is_same_connection(from)) {
            self.queue_event(ConnectionEvent::Notice(from.peer.key, notice, permit));
        }
    }

    /// Accepts no more connections.
    pub(super) fn close(&self) {
        self.lock_state().closed = true;
    }

    fn lock_state(&self) -> MutexGuard<'_, ConnectionTableState> {
        lock(&self.rows)
    }
}

impl Drop for OutboundClaim<'_> {
    fn drop(&mut self) {
        self.table.lock_state().claims.remove(&self.key);
        self.table.changed.send_replace(());
    }
}

/// Decides which of two connections between `me` and `peer` stays. `aged`: the peer had accepted the old connection
/// before the new one began.
fn choose_duplicate_winner(
    me: PublicKey,
    peer: PublicKey,
    old_mine: bool,
    new_mine: bool,
    aged: bool,
) -> DuplicateWinner {
    match (old_mine, new_mine) {
        // This node never opens a second connection on purpose.
        (true | false, true) if old_mine || aged => DuplicateWinner::Old,
        // A peer that opens a second connection has lost the first one, or has restarted.
        (false, false) => DuplicateWinner::New,
        (true, false) if aged => DuplicateWinner::New,
        // Both connected at the same time: the connection opened by the smaller key stays.
        (_, new_mine) if new_mine == (me < peer) => DuplicateWinner::New,
        _ => DuplicateWinner::Old,
    }
}

/// Passes events to the handler, in order.
pub(super) async fn dispatch_events(
    handler: Arc<dyn ConnectionHandler>,
    mut news: mpsc::UnboundedReceiver<ConnectionEvent>,
) {
    while let Some(news) = news.recv().await {
        match news {
            ConnectionEvent::Joined(peer) => handler.joined(&peer),
            ConnectionEvent::Left(key, why, place) => {
                handler.closed(&key, &why);
                drop(place);
            }
            ConnectionEvent::Notice(key, notice, permit) => {
                handler.told(&key, notice);
                drop(permit);
            }
            ConnectionEvent::Misbehaved(key, what) => handler.misbehaved(&key, what),
        }
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;

    use super::*;

    /// Two keys, the smaller first.
    fn keys() -> (PublicKey, PublicKey) {
        let [a, b] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        if a < b { (a, b) } else { (b, a) }
    }

    #[test]
    fn both_sides_keep_the_same_connection() {
        let (small, large) = keys();
        for (first_by_small, then_by_small) in [(true, false), (false, true)] {
            let at_small =
                choose_duplicate_winner(small, large, first_by_small, then_by_small, false);
            let at_large =
                choose_duplicate_winner(large, small, !first_by_small, !then_by_small, false);
            assert_eq!(at_small, at_large);
            let expect = if first_by_small { DuplicateWinner::Old } else { DuplicateWinner::New };
            assert_eq!(at_small, expect, "the connection of the smaller key stays");
        }
    }

    #[test]
    fn a_peer_that_reconnects_replaces_its_connection() {
        let (small, large) = keys();
        for (me, peer) in [(small, large), (large, small)] {
            assert_eq!(
                choose_duplicate_winner(me, peer, false, false, false),
                DuplicateWinner::New
            );
            assert_eq!(choose_duplicate_winner(me, peer, true, false, true), DuplicateWinner::New);
            assert_eq!(choose_duplicate_winner(me, peer, true, true, true), DuplicateWinner::Old);
            assert_eq!(choose_duplicate_winner(me, peer, false, true, true), DuplicateWinner::Old);
        }
    }
}
