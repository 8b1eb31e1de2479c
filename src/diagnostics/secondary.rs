//! The state of secondaries, as plain data. `dns::transfer` finds it.

mod sentences;

use std::net::IpAddr;

use djdns_base::{time::Timestamp, util::serde_text};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::transfer_refusal::Refusal;

/// A secondary that gets NOTIFY.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SecondaryState {
    pub address: String,
    /// The number of pages for which it accepts NOTIFY.
    pub pages: u64,
    #[serde(rename = "troubles", serialize_with = "serde_text::list")]
    #[schemars(with = "Vec<String>")]
    pub problems: Vec<SecondaryProblem>,
}

/// A problem of a secondary.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SecondaryProblem {
    /// The address in `notify`.
    pub address: String,
    /// What is wrong.
    pub fault: SecondaryFault,
    /// When the problem began. `None` for a new problem in the log.
    pub since: Option<Timestamp>,
    /// The time of this report.
    pub now: Timestamp,
}

impl SecondaryProblem {
    #[doc(hidden)]
    pub fn new(
        address: String,
        fault: SecondaryFault,
        since: Option<Timestamp>,
        now: Timestamp,
    ) -> SecondaryProblem {
        SecondaryProblem { address, fault, since, now }
    }
}

/// What is wrong with a secondary. `rcode` is a DNS response code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum SecondaryFault {
    /// It does not respond to NOTIFY.
    Silent,
    /// It responds without a valid signature by the key. `error` is the TSIG error.
    Unsigned { rcode: u16, error: Option<u16>, key: String, algorithm: String },
    /// It rejects NOTIFY for all pages of which it was notified.
    RejectsAll { pages: usize, rcode: u16 },
    /// It responds with an error to NOTIFY for `page` and for `more` other pages.
    Fails { page: Name, more: usize, rcode: u16 },
    /// A request from its address was refused.
    Refused { page: Name, from: IpAddr, refusal: Refusal },
    /// It does not take the newest serial of `page` and of `more` other pages. Without `serial` it has no copy.
    OtherSerial { page: Name, more: usize, serial: Option<u32>, newest: u32 },
    /// A problem that is known only as a sentence. djdns itself reports none.
    Foreign { sentence: String },
}

/// A change of a secondary's state, for the log.
#[derive(Debug, PartialEq, Eq)]
pub enum SecondaryReport {
    /// It accepts NOTIFY for `pages` of the `notified` pages.
    Accepts {
        address: String,
        pages: usize,
        notified: usize,
    },
    Problem(SecondaryProblem),
}

/// Whether a serial is newer than another (RFC 1982 section 3.2).
pub fn is_newer_serial(serial: u32, other: u32) -> bool {
    serial.wrapping_sub(other).cast_signed() > 0
}
