//! Remembers the last visit to each share, so that the list of problems need not wait for a service (W4).

pub(crate) mod conditions;

use std::{collections::BTreeMap, num::NonZeroUsize, sync::Mutex};

use djdns_api::features::services::{share::Share, visit::ServiceFault};
use djdns_base::{time::Tick, util::mutex::lock};
use djdns_os::tcp_owner;
use djdns_page::name::Name;
use lru::LruCache;
use tokio::sync::Notify;

use self::conditions::TrialConditions;
use crate::{
    limits::{SERVICES_MAX, TRIAL_INTERVAL_AFTER_FAILURE, TRIAL_INTERVAL_AFTER_SUCCESS},
    visit::Visit,
};

/// The last visits, at most one for each shared name. They are not stored.
pub(crate) struct LastVisits {
    last: Mutex<BTreeMap<Name, LastVisit>>,
    /// The last trials, which decide whether visitors are admitted. A share is tried before it is stored.
    trials: Mutex<LruCache<Name, LastTrial>>,
    /// Wakes the task that repeats the trials that are due.
    pub wanted: Notify,
}

struct LastVisit {
    /// A visit says nothing about a share with other options.
    share: Share,
    visit: Visit,
    at: Tick,
}

#[derive(Clone)]
struct LastTrial {
    share: Share,
    conditions: TrialConditions,
    visit: Visit,
}

impl Default for LastVisits {
    fn default() -> LastVisits {
        let names = NonZeroUsize::new(SERVICES_MAX).unwrap_or(NonZeroUsize::MIN);
        LastVisits {
            last: Mutex::default(),
            trials: Mutex::new(LruCache::new(names)),
            wanted: Notify::new(),
        }
    }
}

impl LastVisits {
    pub(crate) fn record_trial(&self, share: &Share, conditions: TrialConditions, visit: Visit) {
        let trial = LastTrial { share: share.clone(), conditions, visit };
        lock(&self.trials).put(share.name.clone(), trial);
    }

    /// The result of the last trial of a share, unless another program listens now. May block.
    pub(crate) fn find_valid_trial(&self, share: &Share) -> Option<Visit> {
        let trial = lock(&self.trials).get(&share.name)?.clone();
        (trial.share == *share && trial.conditions.still_hold(share)).then_some(trial.visit)
    }

    /// Has a share tried again if its server was not reached last time. That is the only sign of a restart on another machine.
    pub(crate) fn forget_trial_if_unreached(&self, share: &Share) {
        let is_unreached =
            |visit: Visit| visit.fault().is_some_and(ServiceFault::is_connection_failure);
        if self.for_share(share).is_none_or(is_unreached) {
            lock(&self.trials).pop(&share.name);
        }
    }

    /// Whether a program listens on the port of a share. For a URL: whether no connection is known to have failed. May block.
    pub(crate) fn is_listening(&self, share: &Share) -> bool {
        if share.proxy.is_none() {
            return tcp_owner::loopback_listeners(share.port).next().is_some();
        }
        !self
            .for_share(share)
            .as_ref()
            .and_then(Visit::fault)
            .is_some_and(ServiceFault::is_connection_failure)
    }

    pub(crate) fn for_share(&self, share: &Share) -> Option<Visit> {
        let last = lock(&self.last);
        last.get(&share.name).filter(|last| last.share == *share).map(|last| last.visit.clone())
    }

    pub(crate) fn record_visit(&self, share: &Share, visit: Visit, now: Tick) {
        // The system shows at any time whether a port has a listener.
        if visit == Visit::Fails(ServiceFault::NotListening) {
            return self.forget(&share.name);
        }
        let is_fault = visit.fault().is_some();
        let new = LastVisit { share: share.clone(), visit, at: now };
        let old = lock(&self.last).insert(share.name.clone(), new);
        if is_fault && old.is_none_or(|old| old.visit.fault().is_none()) {
            self.wanted.notify_one();
        }
    }

    /// Notes that a visitor's connection has reached the server.
    pub(crate) fn record_connected(&self, share: &Share) {
        if self
            .for_share(share)
            .as_ref()
            .and_then(Visit::fault)
            .is_some_and(ServiceFault::is_connection_failure)
        {
            self.forget(&share.name);
        }
    }

    pub(crate) fn forget(&self, name: &Name) {
        lock(&self.last).remove(name);
    }

    /// Whether a share is to be tried again. A port with another protocol is left alone.
    pub(crate) fn is_trial_due(&self, share: &Share, now: Tick) -> bool {
        let last = lock(&self.last);
        let is_old = |last: &LastVisit| match last.visit {
            Visit::Works | Visit::SkipsLogin => now.since(last.at) >= TRIAL_INTERVAL_AFTER_SUCCESS,
            Visit::Fails(_) => now.since(last.at) >= TRIAL_INTERVAL_AFTER_FAILURE,
            Visit::OtherProtocol | Visit::Silent => false,
        };
        !share.is_unchecked
            && last
                .get(&share.name)
                .filter(|last_visit| last_visit.share == *share)
                .is_none_or(is_old)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_web_applications_are_tried_again() {
        let visits = LastVisits::default();
        let share = Share::of_port(Name::parse("a.club").unwrap(), 80);
        assert!(visits.is_trial_due(&share, Tick::START));
        assert!(!visits.is_trial_due(&Share { is_unchecked: true, ..share.clone() }, Tick::START));
        let times = [
            Tick::START,
            Tick::START + TRIAL_INTERVAL_AFTER_FAILURE,
            Tick::START + TRIAL_INTERVAL_AFTER_SUCCESS,
        ];
        for (visit, expect) in [
            (Visit::Works, [false, false, true]),
            (Visit::Fails(ServiceFault::RedirectLoop), [false, true, true]),
            (Visit::OtherProtocol, [false; 3]),
        ] {
            visits.record_visit(&share, visit, Tick::START);
            assert_eq!(times.map(|now| visits.is_trial_due(&share, now)), expect);
        }
        assert_eq!(visits.for_share(&Share { port: 81, ..share }), None);
    }
}
