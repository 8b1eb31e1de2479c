//! Finds the single queries that a rule's server passes back to djdns.
//!
//! A router often answers the names of its domain that it knows, and passes all others on. If it passes them to djdns, it is still the
//! right server for the rule, and only those queries go in a circle. Such a query comes back as an equal question, and would wait for
//! itself until the timeout.
//!
//! A second client with the same question looks alike. So when one of them has waited for a while, the rule's servers get a probe: a
//! random label below the queried name, which takes the same way as that name. If the probe comes back, the waiting questions fail, and
//! the server passes that failure on. This module sends nothing.

use std::{
    collections::VecDeque,
    sync::{Arc, Mutex},
};

use djdns_base::{time::Tick, util::mutex::lock};
use djdns_page::record::RecordType;
use tokio::sync::SetOnce;

use super::loops::{has_probe_label, probe_below};
use crate::{
    limits::{CIRCLE_CHECK_LIFETIME, CIRCLE_CHECKS_MAX},
    query_name::QueryName,
};

/// The recent checks, oldest first.
#[derive(Default)]
pub(super) struct CircleChecks(Mutex<VecDeque<Arc<CircleCheck>>>);

/// Whether the queries for one name and type come back.
pub(super) struct CircleCheck {
    pub probe: QueryName,
    qtype: RecordType,
    started_at: Tick,
    /// Set when the probe has come back.
    pub returned: SetOnce<()>,
}

impl CircleChecks {
    /// The check of a question, and whether it is new and its probe has to be sent. `None` if the name leaves no room for a label.
    pub(super) fn join_or_start(
        &self,
        name: &QueryName,
        qtype: RecordType,
        random: [u64; 5],
        now: Tick,
    ) -> Option<(Arc<CircleCheck>, bool)> {
        let mut checks = lock(&self.0);
        if let Some(check) = checks.iter().find(|check| check.is_about(name, qtype, now)) {
            return Some((check.clone(), false));
        }

        let probe = QueryName::read(&probe_below(name.wire(), random))?;
        let check =
            Arc::new(CircleCheck { probe, qtype, started_at: now, returned: SetOnce::new() });
        if checks.len() == CIRCLE_CHECKS_MAX {
            checks.pop_front();
        }
        checks.push_back(check.clone());
        Some((check, true))
    }

    /// Takes note of a queried name. Returns whether it is one of the probes.
    pub(super) fn on_query(&self, name: &QueryName) -> bool {
        if !has_probe_label(name) {
            return false;
        }
        let checks = lock(&self.0);
        let Some(check) = checks.iter().find(|check| check.probe.wire() == name.wire()) else {
            return false;
        };

        // It may have been sent more than once.
        let _ = check.returned.set(());
        true
    }

    /// Whether a question has recently been found to go in a circle.
    pub(super) fn has_found(&self, name: &QueryName, qtype: RecordType, now: Tick) -> bool {
        let checks = lock(&self.0);
        checks.iter().any(|check| check.is_about(name, qtype, now) && check.returned.initialized())
    }
}

impl CircleCheck {
    fn is_about(&self, name: &QueryName, qtype: RecordType, now: Tick) -> bool {
        self.probe.suffix(1) == name.wire()
            && self.qtype == qtype
            && now < self.started_at + CIRCLE_CHECK_LIFETIME
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    const A: RecordType = RecordType::A;

    fn name(text: &str) -> QueryName {
        QueryName::from(&Name::parse(text).unwrap())
    }

    #[test]
    fn a_returned_probe_marks_only_its_question() {
        let checks = CircleChecks::default();
        let now = Tick(1000);
        let (check, is_new) = checks.join_or_start(&name("a.lan"), A, [1; 5], now).unwrap();
        assert!(is_new && check.probe.suffix(1) == name("a.lan").wire());
        assert!(!checks.join_or_start(&name("a.lan"), A, [2; 5], now).unwrap().1);
        checks.join_or_start(&name("b.lan"), A, [3; 5], now).unwrap();

        assert!(!checks.on_query(&name(&format!("{:032x}.a.lan", 7))));
        assert!(!checks.has_found(&name("a.lan"), A, now));
        assert!(checks.on_query(&check.probe));
        assert!(checks.has_found(&name("a.lan"), A, now));
        assert!(!checks.has_found(&name("a.lan"), RecordType::AAAA, now));
        assert!(!checks.has_found(&name("b.lan"), A, now));
        assert!(!checks.has_found(&name("a.lan"), A, now + CIRCLE_CHECK_LIFETIME));
    }

    #[test]
    fn checks_are_limited_and_need_room_for_a_label() {
        let checks = CircleChecks::default();
        for n in 0..2 * CIRCLE_CHECKS_MAX {
            checks.join_or_start(&name(&format!("n{n}.lan")), A, [1; 5], Tick::START).unwrap();
        }
        assert_eq!(lock(&checks.0).len(), CIRCLE_CHECKS_MAX);

        let long = name(&vec!["a".repeat(60); 4].join("."));
        assert!(checks.join_or_start(&long, A, [1; 5], Tick::START).is_none());
    }
}
