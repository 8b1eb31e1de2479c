//! Wakes the task that seals pages, so that it can sleep while nothing changes.
//!
//! Every mutable access to the node's state raises the alarm, so no code that schedules a seal can forget to.

use std::{
    mem::ManuallyDrop,
    ops::{Deref, DerefMut},
    sync::{
        Mutex, MutexGuard,
        atomic::{AtomicBool, Ordering::SeqCst},
    },
};

use djdns_base::util::mutex::lock;
use tokio::sync::Notify;

use super::state::NodeState;

/// Whether anything may have become due since [`Node::seal_due`](super::Node::seal_due) ran.
#[derive(Default)]
pub struct SealWakeSignal {
    is_raised: AtomicBool,
    raised: Notify,
}

impl SealWakeSignal {
    pub fn raise(&self) {
        if !self.is_raised.swap(true, SeqCst) {
            self.raised.notify_one();
        }
    }

    pub(super) fn clear(&self) {
        self.is_raised.store(false, SeqCst);
    }

    pub(super) fn is_raised(&self) -> bool {
        self.is_raised.load(SeqCst)
    }

    /// Waits until the alarm is raised.
    pub async fn wait(&self) {
        while !self.is_raised() {
            self.raised.notified().await;
        }
    }
}

/// The locked state of a node.
pub struct StateGuard<'a> {
    state: MutexGuard<'a, ManuallyDrop<NodeState>>,
    /// None once it was raised.
    alarm: Option<&'a SealWakeSignal>,
}

impl<'a> StateGuard<'a> {
    pub(super) fn lock(
        state: &'a Mutex<ManuallyDrop<NodeState>>,
        alarm: &'a SealWakeSignal,
    ) -> StateGuard<'a> {
        StateGuard { state: lock(state), alarm: Some(alarm) }
    }
}

impl Deref for StateGuard<'_> {
    type Target = NodeState;

    fn deref(&self) -> &NodeState {
        &self.state
    }
}

impl DerefMut for StateGuard<'_> {
    fn deref_mut(&mut self) -> &mut NodeState {
        if let Some(alarm) = self.alarm.take() {
            alarm.raise();
        }
        &mut self.state
    }
}
