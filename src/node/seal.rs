//! Seals the pages whose seats name this node, when that is due (S6, S7).

use std::sync::Arc;

use super::{Node, State};
use crate::{
    api::problem::{HeldBack, Problem},
    governance::{
        Governance,
        height::OpenHeight,
        seal::{Certificate, Seal},
        sealing::{SealProposal, Unready},
    },
    id::Id,
    limits::*,
    page::name::Owner,
    time::Timestamp,
};

impl Node {
    /// Seals every page that is due, and attests the newest seals (T6).
    pub fn seal_due(&self) {
        self.run_due_seals();
    }

    /// [`Node::seal_due`]. Returns when it has to run again, unless the node's alarm is raised
    /// before.
    pub(crate) fn run_due_seals(&self) -> Timestamp {
        let now = self.timestamp();
        // A jump of the clock counts from when it is noticed.
        self.clock_steady_for();

        let mut state = self.state();
        let ticks = self.tick();
        let checked = state.freshness_checked;
        let has_paused = state.pages.values().any(|page| page.carried_pause > ticks);
        self.store_all_carried(&mut state, ticks);
        self.store_all_heard(&mut state);

        // Seals were scheduled by the clock as it was before.
        if self.seal_clock().take_moved() {
            let scheduled = state.pages.values_mut().filter_map(|page| page.next_seal.as_mut());
            scheduled.for_each(|at| *at = Timestamp::EPOCH);
        }

        let due = state.pages.iter().filter(|(_, page)| page.next_seal.is_some_and(|at| at <= now));
        let due: Vec<Id> = due.map(|(id, _)| *id).collect();
        for page in &due {
            self.seal_in(&mut state, page, now);
        }

        self.keep_all_fresh(&mut state, now);
        self.save_clock(&state);
        // The state is locked, so only this call has changed it since it was read.
        self.alarm.clear();

        // The next call stores what this call has changed.
        let has_worked = !due.is_empty() || state.freshness_checked != checked;
        if has_worked || has_paused || self.clock_has_news() {
            return now.next();
        }
        let freshness = checked + FRESHNESS_LOOK_INTERVAL;
        state.pages.values().filter_map(|page| page.next_seal).fold(freshness, Ord::min)
    }

    /// Seals a page if that is due and this node can, and sets when to try again. Returns whether
    /// it was sealed.
    pub(crate) fn seal_in(&self, state: &mut State, id: &Id, now: Timestamp) -> bool {
        let Some(held) = state.pages.get(id) else { return false };
        let Some(page) = &held.governance else { return false };
        if held.next_seal.is_none_or(|at| at > now) {
            return false;
        }

        // A forked page is not sealed until the operator has decided and the chosen seal is here
        // (T4).
        if state.is_forked(id) || state.forks_of(id).decided(page.page().height() + 1).is_some() {
            state.of(id).seal_at(None);
            return false;
        }
        // A node that no seat names learns of seals from others.
        if !page.is_named(&self.key()) {
            state.of(id).seal_at(None);
            return false;
        }

        let time = self.seal_time(page, now);
        let ready = page.check_ready(time.0);
        let again = now + SEAL_LOOK_INTERVAL;
        state.of(id).next_seal = Some(match &ready {
            Err(Unready::TooEarly(at)) => Timestamp(*at) + now.since(time),
            _ => again,
        });

        if let Err(why) = &ready {
            tracing::debug!(page = %id, "not sealed: {why}");
            // Adding up the seats of a large page takes long.
            let height = state.pages.get(id).and_then(|page| page.height.as_ref());
            if !height.is_some_and(OpenHeight::is_open) {
                return false;
            }
        }

        self.advance_seal(state, id, ready.is_ok(), now)
    }

    /// Refuses a proposal of this node if its clock may be wrong, or if it signed another seal at
    /// this height. The journal still has that seal when the page was removed or lost the end of
    /// its log (S5).
    pub(super) fn may_sign(
        &self,
        page: &Governance,
        proposal: &SealProposal,
        is_alone: bool,
        now: Timestamp,
    ) -> Result<(), HeldBack> {
        let time = self.seal_clock().confirmed_time().unwrap_or(now.0).max(proposal.seal.time);
        let leap = time.saturating_sub(page.page().head().time);
        // Other nodes check the date by their own clocks (S4).
        if is_alone
            && leap >= SEAL_LEAP.as_secs()
            && self.clock_steady_for() < SEAL_LEAP_WAIT
            && page.would_end(proposal, time)
        {
            return Err(HeldBack::LongPause { days: leap / (24 * 3600) });
        }
        let is_news =
            self.clock_ahead_since().is_some_and(|since| now.since(since) < SEAL_CLOCK_WAIT);
        if self.clock_lag(page).is_zero() && is_news {
            return Err(HeldBack::ClockAhead);
        }
        let height = proposal.seal.height;
        match self.store.vote(&page.page().id(), &self.key().raw()) {
            Ok(Some(vote)) if vote.height >= height && vote.seal != proposal.seal.id() => {
                Err(HeldBack::SignedAlready { signed: vote.height, height: height - 1 })
            }
            Ok(_) => Ok(()),
            Err(error) => Err(HeldBack::JournalUnreadable { cause: error.to_string() }),
        }
    }

    /// Why pages that this node could seal are not sealed.
    pub fn held(&self) -> Vec<(Id, String)> {
        let state = self.state();
        let why = |id: &Id| Some((*id, self.wait_problem(&state, id)?.to_string()));
        state.pages.keys().filter_map(why).collect()
    }

    /// Why a page that this node could seal is not sealed.
    pub fn held_back(&self, id: &Id) -> Option<String> {
        self.held_back_problem(id).map(|problem| problem.to_string())
    }

    /// The same as data.
    pub(crate) fn held_back_problem(&self, id: &Id) -> Option<Problem> {
        self.wait_problem(&self.state(), id)
    }

    /// Shows a page under a new seal.
    pub(crate) fn show_seal(
        &self,
        state: &mut State,
        page: Governance,
        (seal, certificate): (&Seal, &Certificate),
        owners: &[Owner],
    ) {
        let id = page.page().id();
        let held = state.of(&id);
        held.below = held.governance.as_ref().map(|before| before.page().clone());
        // The seal may be one that the log had lost (S5).
        if held.voted > held.below.as_ref().map(crate::page::Page::height) {
            held.seal_wait = None;
        }
        held.attestations.sealed(&page, seal, certificate);

        if state.is_shown {
            let serial = page.page().height() as u32;
            let absence_ttl = page.page().parameters().soft_ttl_max;
            self.view.store(Arc::new(self.view.load().with_seal(&id, serial, absence_ttl)));
        }
        self.replace(state, page, owners);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;
    use crate::{
        governance::{
            presence::Presence,
            statement::{Body, Statement},
        },
        key::SecretKey,
        node::freshness::tests::{BEGIN, at, home, host, person},
        store::Vote,
    };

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
