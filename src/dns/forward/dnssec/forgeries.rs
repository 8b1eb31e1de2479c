//! Tells an upstream that forges answers from a domain whose signatures are broken.
//!
//! One bogus answer can be either. An upstream is blamed once the addresses of several domains were bogus, with no valid
//! address between them. Only A records count, because a login page may forge them and pass all other types on.

use std::{collections::BTreeMap, time::Duration};

use djdns_base::time::Tick;
use djdns_page::record::RecordType;

use super::{BogusError, ValidationFault, is_private_name};
use crate::{
    forward::reply::KeptResponse,
    limits::{FORGED_DOMAINS_MIN, FORGERY_LIFETIME},
    query_name::QueryName,
};

/// The results of validation in one network.
#[derive(Debug, Default)]
pub(crate) struct ForgeryDetector {
    /// By the index of the upstream.
    suspects: BTreeMap<usize, SuspectUpstream>,
    refused: u64,
    last_refused: Tick,
}

#[derive(Debug, Default)]
struct SuspectUpstream {
    /// The last domains with bogus addresses, and when they came. At most [`FORGED_DOMAINS_MIN`].
    domains: Vec<(Box<[u8]>, Tick)>,
    /// When its answer last failed for lack of the root's keys.
    keyless_at: Option<Tick>,
}

impl ForgeryDetector {
    /// Records that the answer of an upstream was refused.
    pub(crate) fn record_bogus_answer(
        &mut self,
        upstream: usize,
        qtype: RecordType,
        bogus: &BogusError,
        now: Tick,
    ) {
        use ValidationFault::*;
        let suspect = self.suspects.entry(upstream).or_default();
        if bogus.fault == Unanswered && bogus.name.is_root() {
            suspect.keyless_at = Some(now);
        }
        if !matches!(bogus.fault, Unsigned | WrongSignature | UnknownKey(_) | NoProof) {
            return;
        }

        self.refused += 1;
        self.last_refused = now;

        if qtype == RecordType::A {
            let name = QueryName::from(&bogus.name);
            let domain = name.suffix(name.labels().saturating_sub(2));
            suspect.domains.retain(|(known, _)| **known != *domain);
            suspect.domains.insert(0, (domain.into(), now));
            suspect.domains.truncate(FORGED_DOMAINS_MIN);
        }
    }

    /// Records that the answer of an upstream was accepted.
    pub(crate) fn record_valid_answer(
        &mut self,
        upstream: usize,
        name: &QueryName,
        qtype: RecordType,
        answer: &KeptResponse,
    ) {
        let Some(suspect) = self.suspects.get_mut(&upstream) else { return };

        // A private name is accepted without any key.
        if !is_private_name(name) {
            suspect.keyless_at = None;
        }
        if qtype == RecordType::A && answer.authentic && !answer.negative {
            suspect.domains.clear();
        }
    }

    /// Whether an upstream forges addresses.
    pub(crate) fn is_forging(&self, upstream: usize, now: Tick) -> bool {
        let suspect = self.suspects.get(&upstream);
        let oldest = suspect.and_then(|suspect| suspect.domains.get(FORGED_DOMAINS_MIN - 1));
        oldest.is_some_and(|(_, at)| now.since(*at) < FORGERY_LIFETIME)
    }

    /// Whether an upstream answers queries for names, while the root's keys do not arrive.
    pub(crate) fn withholds_keys(&self, upstream: usize, now: Tick) -> bool {
        let at = self.suspects.get(&upstream).and_then(|suspect| suspect.keyless_at);
        at.is_some_and(|at| now.since(at) < FORGERY_LIFETIME)
    }

    /// The number of responses with wrong or missing signatures, and the age of the last one.
    pub(crate) fn refusal_count_and_age(&self, now: Tick) -> Option<(u64, Duration)> {
        (self.refused > 0).then(|| (self.refused, now.since(self.last_refused)))
    }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;

    fn refuse(forgeries: &mut ForgeryDetector, name: &str, fault: ValidationFault) {
        let bogus = BogusError { name: Name::parse(name).unwrap(), rtype: RecordType::A, fault };
        forgeries.record_bogus_answer(0, RecordType::A, &bogus, Tick::START);
    }

    fn accept(forgeries: &mut ForgeryDetector, name: &str, qtype: RecordType, authentic: bool) {
        let name = QueryName::from(&Name::parse(name).unwrap());
        forgeries.record_valid_answer(
            0,
            &name,
            qtype,
            &KeptResponse { authentic, ..KeptResponse::default() },
        );
    }

    #[test]
    fn broken_domains_are_not_blamed_on_the_upstream() {
        let mut forgeries = ForgeryDetector::default();
        for name in ["a.one.org", "b.one.org", "c.one.org", "two.org"] {
            refuse(&mut forgeries, name, ValidationFault::WrongSignature);
        }
        refuse(&mut forgeries, "three.org", ValidationFault::Expired);

        assert!(!forgeries.is_forging(0, Tick::START));
        assert_eq!(forgeries.refusal_count_and_age(Tick(2000)), Some((4, Duration::from_secs(2))));
    }

    #[test]
    fn only_a_signed_address_or_time_clears_a_forger() {
        let mut forgeries = ForgeryDetector::default();
        for name in ["one.org", "two.org", "three.org"] {
            refuse(&mut forgeries, name, ValidationFault::Unsigned);
        }
        accept(&mut forgeries, "one.org", RecordType::AAAA, true);
        accept(&mut forgeries, "unsigned.org", RecordType::A, false);
        assert!(forgeries.is_forging(0, Tick::START));
        assert!(!forgeries.is_forging(1, Tick::START));
        assert!(!forgeries.is_forging(0, Tick::START + FORGERY_LIFETIME));

        accept(&mut forgeries, "one.org", RecordType::A, true);
        assert!(!forgeries.is_forging(0, Tick::START));
    }

    #[test]
    fn keys_are_withheld_until_a_public_name_passes() {
        let mut forgeries = ForgeryDetector::default();
        refuse(&mut forgeries, "one.org", ValidationFault::Unanswered);
        assert!(!forgeries.withholds_keys(0, Tick::START));

        refuse(&mut forgeries, ".", ValidationFault::Unanswered);
        accept(&mut forgeries, "tv.lan", RecordType::A, false);
        assert!(forgeries.withholds_keys(0, Tick::START));

        accept(&mut forgeries, "unsigned.org", RecordType::A, false);
        assert!(!forgeries.withholds_keys(0, Tick::START));
    }
}
