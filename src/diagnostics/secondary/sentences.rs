//! The sentences about secondaries.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    time,
    util::message::{Message, display_message, message, step},
};
use djdns_page::name::Name;

use super::{SecondaryFault, SecondaryProblem, SecondaryReport, is_newer_serial};
use crate::{format_host, rcode::rcode_mnemonic};

// TSIG errors (RFC 8945 section 3).
const BADSIG: u16 = 16;
const BADKEY: u16 = 17;
const BADTIME: u16 = 18;

display_message!(SecondaryProblem);

impl SecondaryProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        use SecondaryFault::*;
        let start = self.since.map(|since| time::since(since.0, self.now.0));
        let since = start.as_ref().map_or_default(|start| format!(" since {start}"));
        let aside = start.map_or_default(|start| format!(" (since {start})"));
        let pages = |page: &Name, more: &usize| match more {
            0 => format_host(page),
            more => format!("{} and {more} more", format_host(page)),
        };
        let predicate = match &self.fault {
            Refused { page, from, refusal } => {
                return message!("refused to transfer {} to {from}: ", format_host(page)).because(refusal.message()).and(&aside);
            }
            Foreign { sentence } => return message!("{sentence}{aside}"),
            Silent => message!("has not responded{since}")
                .step("If it no longer exists, remove it from `notify` in [transfer]")
                .joined(". "),
            Unsigned { rcode, error, key, algorithm } => message!(
                "responds with {} and no valid signature{since}: {}",
                rcode_mnemonic(*rcode),
                tsig_error_advice(*error, key, algorithm)
            ),
            RejectsAll { pages, rcode } => {
                message!("rejects NOTIFY for every page ({pages} so far, {}){since}", rcode_mnemonic(*rcode))
                    .step("Add zones for them there, or allow NOTIFY from this machine")
                    .joined(". ")
            }
            Fails { page, more, rcode } => {
                message!("fails on NOTIFY for {} ({}){since}", pages(page, more), rcode_mnemonic(*rcode))
                    .step("See the secondary's log for the cause")
                    .joined(". ")
            }
            OtherSerial { page, more, serial: Some(serial), newest }
                if is_newer_serial(*serial, *newest) =>
            {
                message!(
                    "ignores changes of {}{since}: its serial {serial} is higher than this machine's serial {newest}",
                    pages(page, more)
                )
                .step(step!(
                    "Force a transfer there: " ["knotc zone-retransfer"] ", " ["nsd-control force_transfer"] " or " ["rndc retransfer"]
                ))
            }
            OtherSerial { page, more, serial, newest } => message!(
                "is behind on {}{since}: it has {}, and this machine has serial {newest}",
                pages(page, more), serial.map_or("no copy".to_owned(), |serial| format!("serial {serial}"))
            )
            .step("Check that it can reach this machine over TCP, and see the secondary's log"),
        };
        message!("the secondary {} ", self.address).because(predicate)
    }
}

impl Display for SecondaryReport {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let (address, pages, notified) = match self {
            SecondaryReport::Problem(problem) => return problem.fmt(f),
            SecondaryReport::Accepts { address, pages, notified } => (address, pages, notified),
        };
        write!(f, "the secondary {address} accepts NOTIFY for ")?;
        match notified {
            _ if pages != notified => write!(
                f,
                "{pages} of {notified} pages. It has no zones for the remaining pages, so it gets no more NOTIFY for them"
            ),
            1 => f.write_str("1 page"),
            _ => write!(f, "all {notified} pages"),
        }
    }
}

/// What to check after a response with this TSIG error.
fn tsig_error_advice(error: Option<u16>, key: &str, algorithm: &str) -> String {
    match error {
        Some(BADSIG) => format!("its secret for the key {key} differs (BADSIG)"),
        Some(BADKEY) => format!("it has no key {key} for {algorithm} (BADKEY)"),
        Some(BADTIME) => "its clock or this machine's clock is wrong (BADTIME)".into(),
        _ => format!("check that it has the key {key} with the same secret"),
    }
}
