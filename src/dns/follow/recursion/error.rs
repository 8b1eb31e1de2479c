//! Why a name below a delegation has no answer.

use std::net::IpAddr;

use djdns_page::name::Name;

use crate::{
    Answer, Rcode, Source,
    answer::{EDE_NO_REACHABLE_AUTHORITY, ExtendedError},
    limits::{REFERRALS_MAX, ZONE_SERVERS_MAX},
    zone_resolver::{DelegatedZone, ZoneError},
};

/// What is wrong with a delegation.
#[derive(Debug, thiserror::Error)]
pub(super) enum DelegationError {
    #[error("none of its name servers has an address")]
    NoAddress,
    #[error("its name server {0} has no glue, and the search for its address goes in a circle")]
    Circle(Name),
    #[error("the address of its name server {server} cannot be found")]
    Lookup { server: Name, cause: Option<ExtendedError> },
    #[error("it leads to {0}, a local or multicast address that is not queried")]
    Forbidden(IpAddr),
    #[error("the addresses of its name servers take too many lookups")]
    TooManyLookups,
    #[error("no name server answers in time")]
    Timeout,
    #[error(transparent)]
    Zone(#[from] ZoneError),
    #[error("it has too many name servers, and the first {ZONE_SERVERS_MAX} give no answer")]
    TooManyServers,
    #[error("it is more than {REFERRALS_MAX} referrals below its page")]
    TooDeep,
}

impl DelegationError {
    /// Keeps the error that says more. Each server of a zone may fail in another way.
    pub(crate) fn keep_more_informative(&mut self, other: DelegationError) {
        if other.informativeness() > self.informativeness() {
            *self = other;
        }
    }

    fn informativeness(&self) -> u8 {
        use DelegationError::*;
        match self {
            NoAddress => 0,
            Circle(_) => 1,
            Timeout => 2,
            TooManyLookups => 3,
            Lookup { .. } => 4,
            Forbidden(_) => 5,
            Zone(ZoneError::Bogus(_)) => 8,
            Zone(_) => 6,
            TooManyServers | TooDeep => 7,
        }
    }

    /// SERVFAIL. Its last extended error is the root cause.
    pub(crate) fn into_servfail(self, zone: &DelegatedZone) -> Answer<'static> {
        if let DelegationError::Zone(ZoneError::Bogus(error)) = self {
            let answer = Answer::failed(Rcode::SERVFAIL, error.code, error.text);
            return Answer { source: Source::Failed, ..answer };
        }

        let text = format!("the delegation of {} fails: {self}", zone.name.to_name());
        let mut answer = Answer::failed(Rcode::SERVFAIL, EDE_NO_REACHABLE_AUTHORITY, text);
        answer.source = Source::Failed;

        if let DelegationError::Lookup { cause, .. } = self {
            answer.errors.extend(cause);
        }
        answer
    }
}
