//! Validates the answers of upstreams, and of zones for which a page has DS records, by DNSSEC (RFC 4035 section 5).
//!
//! `steps` takes a response apart at its aliases, `chain` walks from a trust anchor to the zone of each step and caches its keys, and
//! `answer` has each step verified by its `zone`. hickory verifies the signatures (`keys`). Their dates are checked here, and so
//! are the proofs of NSEC and NSEC3 records (`absence`).
//!
//! A query with CD gets the unchecked answer, without AD. If an alias leads out of an exempt domain, its target is validated. A private
//! top-level domain that is not customary is accepted only with the root's signed proof that it does not exist. The names of time
//! servers resolve without AD even if a signature has the wrong dates, or their keys cannot be fetched. A zone below a page gets no AD
//! if the query has reached it through an alias in a page.

use std::{collections::BTreeMap, fmt, sync::Arc};

use djdns_base::time::Timestamp;
use djdns_page::{name::Name, record::RecordType};

use crate::{Special, answer::ExtendedError, icann, query_name::QueryName, special::HOME_DOMAINS};

mod absence;
mod anchors;
mod answer;
mod budget;
mod chain;
mod forgeries;
mod keys;
mod record_set;
mod retry;
mod route;
mod short_rsa;
mod steps;
#[cfg(test)]
mod tests;
mod validator;
mod zone;

use anchors::{AnchorError, DsRecordsByZone};
pub(super) use budget::WorkBudget;
pub(super) use route::{SignedDelegation, ValidationRoute};
pub(super) use validator::Validator;

/// The settings of validation.
#[derive(Clone)]
pub struct ValidationSettings {
    /// By the wire form of a domain. The root has an entry.
    domains: Arc<BTreeMap<Box<[u8]>, DomainTrust>>,
    clock: fn() -> Timestamp,
}

/// How the names of a domain are validated.
#[derive(Clone, Debug, PartialEq, Eq)]
enum DomainTrust {
    /// From the keys that this data of DS records proves.
    Anchor(Vec<Vec<u8>>),
    Exempt,
}

impl ValidationSettings {
    /// Trusts the anchors in `text`. The root has the built-in keys unless the text has others.
    pub fn new(
        text: Option<&str>,
        clock: fn() -> Timestamp,
    ) -> Result<ValidationSettings, AnchorError> {
        let mut all: DsRecordsByZone =
            text.map(anchors::parse_anchors).transpose()?.unwrap_or_default();
        all.entry(Name::root()).or_insert_with(anchors::built_in_root_anchors);

        let domains: BTreeMap<Box<[u8]>, DomainTrust> = all
            .into_iter()
            .map(|(zone, digests)| (zone.wire().into(), DomainTrust::Anchor(digests)))
            .collect();
        Ok(ValidationSettings { domains: Arc::new(domains), clock })
    }

    /// Accepts the names of a domain without signatures, unless they have a deeper trust anchor (RFC 7646).
    pub fn exempt_domain(&mut self, domain: &Name) {
        Arc::make_mut(&mut self.domains).insert(domain.wire().into(), DomainTrust::Exempt);
    }

    /// The deepest domain at or above a name that has a setting, as the label at which it begins.
    fn find_closest_trust_setting(&self, name: &QueryName) -> (usize, &DomainTrust) {
        let at = |label: usize| Some((label, self.domains.get(name.suffix(label))?));
        (0..=name.labels()).find_map(at).expect("the root has an entry")
    }
}

impl PartialEq for ValidationSettings {
    fn eq(&self, other: &ValidationSettings) -> bool {
        self.domains == other.domains
    }
}

impl Eq for ValidationSettings {}

impl fmt::Debug for ValidationSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Validation").field("domains", &self.domains).finish_non_exhaustive()
    }
}

/// Why the records of a name and type are not accepted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BogusError {
    pub name: Name,
    pub rtype: RecordType,
    pub fault: ValidationFault,
}

/// What is wrong with a record set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValidationFault {
    /// The zone is signed, and the records are not.
    Unsigned,
    Expired,
    NotYetValid,
    /// No key of this zone has made a signature.
    UnknownKey(Name),
    WrongSignature,
    /// No key matches the parent's DS records or the trust anchor.
    NoTrustedKey,
    /// The NSEC or NSEC3 records do not prove a denial or a wildcard.
    NoProof,
    /// A wildcard stands for a type that has to be at the name itself.
    FromWildcard,
    /// Verifying would exceed a limit.
    TooLarge,
    /// No upstream has answered the query for these keys or DS records.
    Unanswered,
}

impl BogusError {
    fn new(name: &[u8], rtype: RecordType, fault: ValidationFault) -> BogusError {
        BogusError { name: Name::from_wire(name).unwrap_or_else(|_| Name::root()), rtype, fault }
    }

    /// Whether a wrong clock can cause the fault.
    pub fn may_be_clock_error(&self) -> bool {
        matches!(self.fault, ValidationFault::Expired | ValidationFault::NotYetValid)
    }

    /// The error for clients (RFC 8914 sections 4.7 to 4.13).
    fn extended_error(&self) -> ExtendedError {
        let code = match self.fault {
            ValidationFault::WrongSignature
            | ValidationFault::FromWildcard
            | ValidationFault::TooLarge
            | ValidationFault::Unanswered => 6,
            ValidationFault::Expired => 7,
            ValidationFault::NotYetValid => 8,
            ValidationFault::UnknownKey(_) | ValidationFault::NoTrustedKey => 9,
            ValidationFault::Unsigned => 10,
            ValidationFault::NoProof => 12,
        };
        ExtendedError { code, text: format!("DNSSEC validation failed: {self}").into() }
    }
}

impl fmt::Display for BogusError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let BogusError { name, rtype, fault } = self;
        match fault {
            ValidationFault::Unsigned => {
                write!(f, "{name} {rtype} has no signature, but its zone is signed")
            }
            ValidationFault::Expired => write!(f, "the signature of {name} {rtype} has expired"),
            ValidationFault::NotYetValid => {
                write!(f, "the signature of {name} {rtype} is not valid yet")
            }
            ValidationFault::UnknownKey(zone) => {
                write!(f, "{name} {rtype} is signed by no key of {zone}")
            }
            ValidationFault::WrongSignature => {
                write!(f, "the signature of {name} {rtype} is wrong")
            }
            ValidationFault::NoTrustedKey if name.is_root() => {
                f.write_str("no key of the root zone matches the trust anchor")
            }
            ValidationFault::NoTrustedKey => write!(f, "no key of {name} matches its DS records"),
            ValidationFault::NoProof => {
                write!(f, "the answer for {name} {rtype} has no proof of absence")
            }
            ValidationFault::FromWildcard => {
                write!(f, "{name} {rtype} must not come from a wildcard")
            }
            ValidationFault::TooLarge => write!(f, "{name} {rtype} has too many records to verify"),
            ValidationFault::Unanswered => write!(f, "no upstream resolver answers {name} {rtype}"),
        }
    }
}

/// The chain of trust of a name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustChain {
    /// The verified zones, from the trust anchor down.
    pub links: Vec<TrustChainLink>,
    pub verdict: ValidationVerdict,
}

/// A zone in a chain of trust.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TrustChainLink {
    pub zone: Name,
    /// The tags of its keys. Without keys, it is proved to count as unsigned.
    pub keys: Vec<u16>,
}

/// The result of validating an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ValidationVerdict {
    Secure,
    /// The answer is given without AD.
    Insecure,
    /// A rule names the upstreams, so the answer is not validated.
    Ruled,
    /// The settings exempt the name from validation.
    Exempt,
    /// The name belongs to a private network, so the answer needs no signature.
    Private,
    Bogus(BogusError),
    /// No upstream has an answer.
    Unanswered,
}

/// Whether a name is below a top-level domain that ICANN had not delegated when this program was built.
fn has_unknown_tld(name: &QueryName) -> bool {
    let labels = name.labels();
    labels > 0 && !icann::is_delegated(&name.owner(labels - 1, labels)[1..])
}

/// Whether a network may use a name for itself, so that the public DNS has no say: special names, single labels, the customary
/// top-level domains of homes, and the domain of FRITZ!Box routers. Search domains do not count, because any network can announce them.
fn is_private_name(name: &QueryName) -> bool {
    let labels = name.labels();
    let is_top = |top: &&str| name.owner(labels - 1, labels)[1..] == *top.as_bytes();
    labels > 0
        && (labels == 1 && has_unknown_tld(name)
            || HOME_DOMAINS.iter().any(is_top)
            || name.cut_at(b"\x05fritz\x03box\0").is_some()
            || Special::default().look_up(name, RecordType::A).is_some())
}
