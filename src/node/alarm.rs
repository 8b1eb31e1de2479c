//! Wakes the thread that seals pages, so that it can sleep while nothing changes.
//!
//! Every mutable access to the node's state raises the alarm, so no code that schedules a seal can forget to.

use std::{
    mem::ManuallyDrop,
    ops::{Deref, DerefMut},
    sync::{Condvar, Mutex, MutexGuard},
    time::Duration,
};

use super::state::State;
use crate::mutex::lock;

/// Whether anything may have become due since [`Node::seal_due`](super::Node::seal_due) ran. Lock nothing else while this is
/// locked.
#[derive(Default)]
pub(crate) struct Alarm {
    is_raised: Mutex<bool>,
    raised: Condvar,
}

impl Alarm {
    pub fn raise(&self) {
        if !std::mem::replace(&mut *lock(&self.is_raised), true) {
            self.raised.notify_one();
        }
    }

    pub(super) fn clear(&self) {
        *lock(&self.is_raised) = false;
    }

    /// Waits for the alarm, for `timeout` at most. Returns whether it is raised.
    pub fn wait(&self, timeout: Duration) -> bool {
        let waited = self.raised.wait_timeout_while(lock(&self.is_raised), timeout, |is| !*is);
        waited.map_or(true, |(is_raised, _)| *is_raised)
    }
}

/// The locked state of a node.
pub(crate) struct StateGuard<'a> {
    state: MutexGuard<'a, ManuallyDrop<State>>,
    /// None once it was raised.
    alarm: Option<&'a Alarm>,
}

impl<'a> StateGuard<'a> {
    pub(super) fn lock(state: &'a Mutex<ManuallyDrop<State>>, alarm: &'a Alarm) -> StateGuard<'a> {
        StateGuard { state: lock(state), alarm: Some(alarm) }
    }
}

impl Deref for StateGuard<'_> {
    type Target = State;

    fn deref(&self) -> &State {
        &self.state
    }
}

impl DerefMut for StateGuard<'_> {
    fn deref_mut(&mut self) -> &mut State {
        if let Some(alarm) = self.alarm.take() {
            alarm.raise();
        }
        &mut self.state
    }
}
