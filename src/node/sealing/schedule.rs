//! Seals the pages whose seats name this node, when that is due (S6, S7).
//!
//! A node that holds a quorum alone also seals without a daemon, whenever a command signs something. A change within `seal_interval` of
//! the last seal then waits for a later command, or for the daemon.

use djdns_base::{id::Id, time::Timestamp};
use djdns_governance::{height::OpenHeight, sealing::Unready};

use super::{carrying::store_all_round_messages, decision::decide_next_action, sealer::Sealer};
use crate::{
    Node,
    limits::{FRESHNESS_LOOK_INTERVAL, SEAL_LOOK_INTERVAL},
};

impl Node {
    /// Seals every page that is due, and attests the newest seals (T6).
    pub fn seal_due(&self) {
        self.run_due_seals();
    }

    /// [`Node::seal_due`]. Returns when it has to run again, unless the node's alarm is raised
    /// before.
    pub fn run_due_seals(&self) -> Timestamp {
        let now = self.timestamp();
        // A jump of the clock counts from when it is noticed.
        self.clock_steady_for();

        let mut state = self.lock_state();
        let ticks = self.tick();
        let checked = state.freshness_checked;
        let has_paused = state.pages.values().any(|page| page.sealing.carried_pause > ticks);
        store_all_round_messages(&self.store, &mut state, ticks);
        self.save_all_last_seen(&mut state);

        // Seals were scheduled by the clock as it was before.
        if self.seal_clock().take_jump_flag() {
            let scheduled =
                state.pages.values_mut().filter_map(|page| page.sealing.next_seal.as_mut());
            scheduled.for_each(|at| *at = Timestamp::EPOCH);
        }

        let due = state
            .pages
            .iter()
            .filter(|(_, page)| page.sealing.next_seal.is_some_and(|at| at <= now));
        let due: Vec<Id> = due.map(|(id, _)| *id).collect();
        for page in &due {
            Sealer::new(self, &mut state, *page).seal_if_due(now);
        }

        self.maintain_all_freshness(&mut state, now);
        self.save_clock(&state);
        // The state is locked, so only this call has changed it since it was read.
        self.alarm.clear();

        // The next call stores what this call has changed.
        let has_worked = !due.is_empty() || state.freshness_checked != checked;
        if has_worked || has_paused || self.has_pending_clock_changes() {
            return now.next();
        }
        let freshness = checked + FRESHNESS_LOOK_INTERVAL;
        state.pages.values().filter_map(|page| page.sealing.next_seal).fold(freshness, Ord::min)
    }
}

impl Sealer<'_> {
    /// Seals the page if that is due and this node can, and sets when to try again. Returns whether it was sealed.
    pub(crate) fn seal_if_due(&mut self, now: Timestamp) -> bool {
        let id = self.id;
        let Some(entry) = self.state.pages.get(&id) else { return false };
        let Some(page) = &entry.governance else { return false };
        if entry.sealing.next_seal.is_none_or(|at| at > now) {
            return false;
        }

        // A forked page is not sealed until the operator has decided and the chosen seal is here (T4).
        let situation = self.recovery_situation(page);
        if situation.is_forked || situation.awaits_chosen_seal {
            let sealing = self.sealing_state_mut();
            sealing.next_seal = None;
            sealing.wait = decide_next_action(&situation).wait;
            sealing.log_step(&id);
            return false;
        }
        // A node that no seat names learns of seals from others.
        if !page.is_named(&self.node.key()) {
            self.sealing_state_mut().schedule_seal(None);
            return false;
        }

        let time = self.node.seal_time(page, now);
        let ready = page.check_ready(time.0);
        let sealing = self.sealing_state_mut();
        sealing.next_seal = Some(match &ready {
            Err(Unready::TooEarly(at)) => Timestamp(*at) + now.since(time),
            _ => now + SEAL_LOOK_INTERVAL,
        });

        if let Err(why) = &ready {
            tracing::debug!(page = %id, "not sealed: {why}");
            // Adding up the seats of a large page takes long.
            if !sealing.height.as_ref().is_some_and(OpenHeight::is_open) {
                return false;
            }
        }

        self.advance_next_seal(ready.is_ok(), now)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use djdns_base::key::SecretKey;
    use djdns_governance::{
        presence::Presence,
        statement::{Body, Statement},
    };
    use djdns_store::Vote;

    use super::*;
    use crate::testing::{BEGIN, at, home, host, person};

    #[test]
    fn an_idle_node_rests_until_a_change() {
        let (node, page, clock) = home();
        let is_raised = || node.alarm.is_raised();
        let run = |time| {
            clock.store(time, Ordering::Relaxed);
            let next = node.run_due_seals().0;
            assert!(next > time && !is_raised());
            next
        };
        host(&node, &page, &node.key());
        assert!(is_raised());
        let times = std::iter::successors(Some(BEGIN), |time| Some(run(*time)));
        let runs = times.take_while(|time| *time < BEGIN + 3600).count();
        assert!(runs <= 250, "{runs} runs in an hour");
        assert_eq!(node.page(&page).unwrap().page().height(), 1);
        drop((node.pages(), node.anchors(), node.view()));
        assert!(!is_raised(), "reading changes nothing");
        node.confirm_clock().unwrap();
        assert!(is_raised());
    }

    /// S5: the message goes once participants name another node.
    #[test]
    fn a_page_of_another_host_is_not_held_back_here() {
        let (node, page, clock) = home();
        let vote = Vote { height: 7, seal: Id::ZERO };
        node.store.note_vote(&page, &node.key().raw(), vote).unwrap();
        let other = SecretKey::from_seed(&[77; 32]).public();
        for (n, names, expect) in [(1, node.key(), 1), (2, other, 0)] {
            let named = Presence::new(person().public().raw(), n);
            let presence = Presence { node: vec![names.raw()], ..named };
            let said = Statement::sign(&page, Body::Presence(presence), &person()).unwrap();
            node.submit(&[said]).unwrap();
            at(&node, &clock, BEGIN + 120 * n);
            assert_eq!(node.held().len(), expect, "{n}: {:?}", node.held());
        }
    }
}
