//! The sentences of [`RequestError`] and [`RequestNote`].

use std::fmt;

use djdns_base::{id::Id, util::plural::singular_or_plural};
use djdns_governance::petition::request::{PARTS_MAX, ZONE_PARTS_MAX};

use crate::{
    error::request::{Objector, RequestError, RequestNote},
    text::{plain_text::sanitize, shell_word::shell_quote},
};

/// The participants whose rejections are quoted (choice: a few lines).
const OBJECTORS_SHOWN: usize = 5;

impl fmt::Display for RequestError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestError::TooManyNames(count) => write!(
                f,
                "one request can hold at most {PARTS_MAX} names, but {count} would change\n\
                 Nothing was requested. Divide the names among several requests, or send the whole zone with `apply FILE --whole`"
            ),
            RequestError::TooManyZoneChanges(count) => write!(
                f,
                "a zone file can change at most {ZONE_PARTS_MAX} names, but {count} would change\n\
                 Nothing was requested. Let a member import the file with `djdns names import FILE`"
            ),
            RequestError::CopyUnconfirmed { page, has_daemon } => write!(
                f,
                "this machine's copy of {page} may be outdated, so the file was not compared with it\n{}",
                match has_daemon {
                    true => "No machine with the page responds. Try again when one is on",
                    false => "Start djdns with `djdns serve`, so that it catches up",
                }
            ),
            RequestError::Rejected { page, name, proposal, objectors } => {
                writeln!(
                    f,
                    "nothing was requested: the members have rejected this change of `{name}`"
                )?;
                for objector in objectors.iter().take(OBJECTORS_SHOWN) {
                    writeln!(f, "Rejected by {objector}")?;
                }
                write!(
                    f,
                    "Take the change out of the file. A member can also change her vote: `djdns vote {} {}`",
                    shell_quote(page),
                    proposal.short()
                )
            }
            RequestError::NotTaken { request, reason } => {
                writeln!(
                    f,
                    "no member has the request {}, because no machine takes it",
                    request.short()
                )?;
                writeln!(f, "Their response: {}", sanitize(reason).replace('\n', " "))?;
                f.write_str("The daemon keeps trying")
            }
            RequestError::Refused { request, objector } => write!(
                f,
                "nothing was requested: a member has refused the same changes in the request {}\n\
                 Refused by {objector}\n\
                 Change the file, or let a member import it with `djdns names import FILE`",
                request.short()
            ),
        }
    }
}

impl fmt::Display for Objector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let line = match self.reason.as_str() {
            "" => self.name.clone(),
            reason => format!("{}: {reason}", self.name),
        };
        f.write_str(&sanitize(&line).replace('\n', " "))
    }
}

impl fmt::Display for RequestNote {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            RequestNote::Repeated(request) => {
                write!(f, "your request {} has this change already", request.short())
            }
            RequestNote::Replaced { withdrawn, sent: 0 } => {
                write!(
                    f,
                    "withdrew {}. The records stay as they are",
                    format_own_request_ids(withdrawn)
                )
            }
            RequestNote::Replaced { withdrawn, sent: 1 } => {
                write!(f, "this takes the place of {}", format_own_request_ids(withdrawn))
            }
            RequestNote::Replaced { withdrawn, sent } => write!(
                f,
                "{sent} requests take the place of {}, because one holds at most {PARTS_MAX} names",
                format_own_request_ids(withdrawn)
            ),
            RequestNote::OnlyWithdrawn(withdrawn) => write!(
                f,
                "withdrew {}, but the correction is not sent\n\
                 `djdns request status` shows the withdrawn changes. Request them again",
                format_own_request_ids(withdrawn)
            ),
            RequestNote::ApprovalAdded { request, proposal } => write!(
                f,
                "another member has approved the request {} too. Your vote now counts for the proposal {}",
                request.short(),
                proposal.short()
            ),
        }
    }
}

fn format_own_request_ids(requests: &[Id]) -> String {
    let ids: Vec<String> = requests.iter().map(Id::short).collect();
    format!("your {} {}", singular_or_plural(ids.len(), "request", "requests"), ids.join(", "))
}
