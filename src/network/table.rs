//! The table of connected peers, with one connection each, and the queue of events for their handler.
//!
//! If two nodes connect to each other at the same time, both keep the same one of the two connections (N1). They
//! decide it by the same rule, without a message. A direct connection replaces a relayed one (N11).

use std::{
    cmp::Ordering,
    collections::{HashMap, HashSet},
    sync::{Arc, Mutex, MutexGuard},
};

use tokio::sync::{OwnedSemaphorePermit, mpsc, watch};

use super::{
    ConnectionHandler, Peer,
    connection::Live,
    fault::{CloseReason, Code, DIRECT, REPLACED},
    news::News,
};
use crate::{key::PublicKey, runtime, sync::introduction::ConnectionPath, time::Tick, util::mutex::lock};

pub(crate) struct Table {
    me: PublicKey,
    rows: Mutex<Rows>,
    news: mpsc::UnboundedSender<News>,
    /// Notified after each change of the rows.
    changed: watch::Sender<()>,
}

#[derive(Default)]
struct Rows {
    live: HashMap<PublicKey, Arc<Live>>,
    /// Peers with an outbound connection that is not yet accepted.
    claims: HashSet<PublicKey>,
    closed: bool,
}

/// The exclusive right to complete an outbound connection with a peer, until dropped.
pub(super) struct Claim<'a> {
    table: &'a Table,
    key: PublicKey,
}

/// Which of two connections stays.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stays {
    Old,
    New,
}

impl Table {
    /// Returns an empty table, and the queue of its events.
    pub(super) fn new(me: PublicKey) -> (Table, mpsc::UnboundedReceiver<News>) {
        let (news, receiver) = mpsc::unbounded_channel();
        let rows = Mutex::default();
        (Table { me, rows, news, changed: watch::Sender::new(()) }, receiver)
    }

    pub(crate) fn get(&self, key: &PublicKey) -> Option<Arc<Live>> {
        self.rows().live.get(key).cloned()
    }

    pub(super) fn all(&self) -> Vec<Arc<Live>> {
        self.rows().live.values().cloned().collect()
    }

    pub(super) fn news(&self, news: News) {
        // The receiver is gone after a shutdown.
        let _ = self.news.send(news);
    }

    /// Claims the right to complete an outbound connection, or returns the existing one. Waits while another call
    /// holds the claim. A relayed connection does not stand in the way of a direct one.
    pub(super) async fn claim(&self, peer: &Peer) -> Result<Claim<'_>, Arc<Live>> {
        let key = peer.key;
        let mut changed = self.changed.subscribe();
        loop {
            changed.borrow_and_update();
            {
                let mut rows = self.rows();
                let live = rows.live.get(&key);
                if let Some(live) =
                    live.filter(|live| ConnectionPath::from_address(peer.address) <= ConnectionPath::from_address(live.peer.address))
                {
                    return Err(live.clone());
                }
                if rows.claims.insert(key) {
                    return Ok(Claim { table: self, key });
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
    pub(super) fn adopt(&self, new: &Arc<Live>, begun: Tick) -> Result<(), Option<Arc<Live>>> {
        let mut rows = self.rows();
        if rows.closed {
            return Err(None);
        }
        let key = new.peer.key;
        if let Some(old) = rows.live.get(&key) {
            // A peer accepts an outbound connection before this node does, and completes no connection of its own while it
            // has one. So if its handshake began after that, it has lost the old connection, however young that is.
            let aged = begun > old.since;
            let way = ConnectionPath::from_address(new.peer.address).cmp(&ConnectionPath::from_address(old.peer.address));
            let stays = match way {
                Ordering::Greater => Stays::New,
                // Only a peer that has lost its connection opens a worse connection afterwards.
                Ordering::Less if aged && !new.peer.outbound => Stays::New,
                Ordering::Less => Stays::Old,
                Ordering::Equal => stays(self.me, key, old.peer.outbound, new.peer.outbound, aged),
            };
            if stays == Stays::Old {
                return Err(Some(old.clone()));
            }
            let why = if way.is_gt() {
                runtime::spawn(old.clone().drain(new.connection.clone()));
                CloseReason::Other(DIRECT.to_owned())
            } else {
                old.close(Code::Duplicate, REPLACED);
                CloseReason::Replaced
            };
            self.news(News::Left(key, why, old.take_place()));
        }
        self.news(News::Joined(new.peer.clone()));
        rows.live.insert(key, new.clone());
        drop(rows);
        self.changed.send_replace(());
        Ok(())
    }

    /// Removes a connection that has ended.
    pub(super) fn forget(&self, ended: &Live, why: CloseReason) {
        let mut rows = self.rows();
        if rows.live.get(&ended.peer.key).is_some_and(|live| live.is(ended)) {
            rows.live.remove(&ended.peer.key);
            self.news(News::Left(ended.peer.key, why, ended.take_place()));
            drop(rows);
            self.changed.send_replace(());
        }
    }

    /// Queues a notice for the handler. Notices on a connection that was replaced are dropped.
    pub(super) fn queue_notice(&self, from: &Live, notice: Vec<u8>, permit: OwnedSemaphorePermit) {
        let rows = self.rows();
        if rows.live.get(&from.peer.key).is_some_and(|live| live.is(from)) {
            self.news(News::Notice(from.peer.key, notice, permit));
        }
    }

    /// Accepts no more connections.
    pub(super) fn close(&self) {
        self.rows().closed = true;
    }

    fn rows(&self) -> MutexGuard<'_, Rows> {
        lock(&self.rows)
    }
}

impl Drop for Claim<'_> {
    fn drop(&mut self) {
        self.table.rows().claims.remove(&self.key);
        self.table.changed.send_replace(());
    }
}

/// Decides which of two connections between `me` and `peer` stays. `aged`: the peer had accepted the old connection
/// before the new one began.
fn stays(me: PublicKey, peer: PublicKey, old_mine: bool, new_mine: bool, aged: bool) -> Stays {
    match (old_mine, new_mine) {
        // This node never opens a second connection on purpose.
        (true | false, true) if old_mine || aged => Stays::Old,
        // A peer that opens a second connection has lost the first one, or has restarted.
        (false, false) => Stays::New,
        (true, false) if aged => Stays::New,
        // Both connected at the same time: the connection opened by the smaller key stays.
        (_, new_mine) if new_mine == (me < peer) => Stays::New,
        _ => Stays::Old,
    }
}

/// Passes events to the handler, in order.
pub(super) async fn dispatch(
    handler: Arc<dyn ConnectionHandler>,
    mut news: mpsc::UnboundedReceiver<News>,
) {
    while let Some(news) = news.recv().await {
        match news {
            News::Joined(peer) => handler.joined(&peer),
            News::Left(key, why, place) => {
                handler.closed(&key, &why);
                drop(place);
            }
            News::Notice(key, notice, permit) => {
                handler.told(&key, notice);
                drop(permit);
            }
            News::Misbehaved(key, what) => handler.misbehaved(&key, what),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::SecretKey;

    /// Two keys, the smaller first.
    fn keys() -> (PublicKey, PublicKey) {
        let [a, b] = [1, 2].map(|n| SecretKey::from_seed(&[n; 32]).public());
        if a < b { (a, b) } else { (b, a) }
    }

    #[test]
    fn both_sides_keep_the_same_connection() {
        let (small, large) = keys();
        for (first_by_small, then_by_small) in [(true, false), (false, true)] {
            let at_small = stays(small, large, first_by_small, then_by_small, false);
            let at_large = stays(large, small, !first_by_small, !then_by_small, false);
            assert_eq!(at_small, at_large);
            let expect = if first_by_small { Stays::Old } else { Stays::New };
            assert_eq!(at_small, expect, "the connection of the smaller key stays");
        }
    }

    #[test]
    fn a_peer_that_reconnects_replaces_its_connection() {
        let (small, large) = keys();
        for (me, peer) in [(small, large), (large, small)] {
            assert_eq!(stays(me, peer, false, false, false), Stays::New);
            assert_eq!(stays(me, peer, true, false, true), Stays::New);
            assert_eq!(stays(me, peer, true, true, true), Stays::Old);
            assert_eq!(stays(me, peer, false, true, true), Stays::Old);
        }
    }
}
