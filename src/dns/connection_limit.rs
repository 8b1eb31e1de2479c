//! Limits the number of TCP connections, and evicts the idlest one for a new client.
//!
//! Connections without a pending answer are evicted first, the least recently active one of them first. A
//! client that opens many connections therefore cannot lock out other clients. Activity is counted, so no clock is
//! needed.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex},
};

use djdns_base::util::mutex::lock;
use tokio::sync::Notify;

/// The open connections. Cheap to clone.
#[derive(Clone)]
pub(super) struct ConnectionLimit {
    slots_max: usize,
    slots: Arc<Mutex<SlotTable>>,
}

#[derive(Default)]
struct SlotTable {
    /// Counter of activity: a lower number was active longer ago.
    now: u64,
    idle: BTreeMap<u64, Arc<Notify>>,
    owed: BTreeMap<u64, Arc<Notify>>,
}

/// The slot of one connection, which is free again when this is dropped.
pub(super) struct ConnectionSlot {
    connection_limit: ConnectionLimit,
    at: u64,
    owed: bool,
    leave: Arc<Notify>,
}

impl ConnectionLimit {
    pub(super) fn new(slots_max: usize) -> ConnectionLimit {
        ConnectionLimit { slots_max: slots_max.max(1), slots: Arc::default() }
    }

    /// Adds a connection, and evicts another one if all slots are taken.
    pub(super) fn acquire_slot(&self) -> ConnectionSlot {
        let leave = Arc::new(Notify::new());
        let mut slots = lock(&self.slots);
        while slots.idle.len() + slots.owed.len() >= self.slots_max && slots.evict_one() {}
        let at = slots.insert(false, leave.clone());
        ConnectionSlot { connection_limit: self.clone(), at, owed: false, leave }
    }

    /// Evicts one connection. False when there is none.
    pub(super) fn evict_one(&self) -> bool {
        lock(&self.slots).evict_one()
    }
}

impl SlotTable {
    fn insert(&mut self, owed: bool, leave: Arc<Notify>) -> u64 {
        self.now += 1;
        if owed { &mut self.owed } else { &mut self.idle }.insert(self.now, leave);
        self.now
    }

    fn remove(&mut self, owed: bool, at: u64) -> Option<Arc<Notify>> {
        if owed { &mut self.owed } else { &mut self.idle }.remove(&at)
    }

    fn evict_one(&mut self) -> bool {
        let first = self.idle.pop_first().or_else(|| self.owed.pop_first());
        first.is_some_and(|(_, leave)| {
            leave.notify_one();
            true
        })
    }
}

impl ConnectionSlot {
    /// Notes activity, and whether the client is waiting for an answer.
    pub(super) fn record_activity(&mut self, owed: bool) {
        let mut slots = lock(&self.connection_limit.slots);
        // An evicted connection has no slot to update.
        if let Some(leave) = slots.remove(self.owed, self.at) {
            self.at = slots.insert(owed, leave);
        }
        self.owed = owed;
    }

    /// Returns when this connection is evicted.
    pub(super) async fn wait_for_eviction(&self) {
        self.leave.notified().await;
    }
}

impl Drop for ConnectionSlot {
    fn drop(&mut self) {
        let mut slots = lock(&self.connection_limit.slots);
        slots.remove(self.owed, self.at);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The indices of the evicted connections.
    async fn dismissed(slots: &[ConnectionSlot]) -> Vec<usize> {
        let mut gone = Vec::new();
        for (i, slot) in slots.iter().enumerate() {
            tokio::select! {
                biased;
                () = slot.wait_for_eviction() => gone.push(i),
                () = std::future::ready(()) => {}
            }
        }
        gone
    }

    #[tokio::test]
    async fn the_idlest_is_evicted_and_pending_answers_last() {
        let connection_limit = ConnectionLimit::new(3);
        let mut slots: Vec<ConnectionSlot> =
            (0..3).map(|_| connection_limit.acquire_slot()).collect();
        slots[0].record_activity(true);
        slots[1].record_activity(false);
        assert!(dismissed(&slots).await.is_empty());
        slots.push(connection_limit.acquire_slot());
        assert_eq!(dismissed(&slots).await, [2]);
        slots[2].record_activity(false);
        slots[3].record_activity(true);
        slots.push(connection_limit.acquire_slot());
        assert_eq!(dismissed(&slots).await, [1]);
        slots[4].record_activity(true);
        slots.push(connection_limit.acquire_slot());
        assert_eq!(dismissed(&slots).await, [0], "all wait for an answer: the oldest");
        drop(slots.remove(3));
        slots.push(connection_limit.acquire_slot());
        assert!(dismissed(&slots).await.is_empty(), "one connection had closed, so there was room");
        assert!(connection_limit.evict_one());
    }
}
