//! The messages of [`RequestError`] and [`RequestNote`].

use std::fmt;

use djdns_base::{
    id::Id,
    util::{
        message::{Message, message, step, to_message},
        plural::singular_or_plural,
    },
};
use djdns_governance::petition::request::{PARTS_MAX, ZONE_PARTS_MAX};

use crate::{
    error::request::{Objector, RequestError, RequestNote},
    text::{plain_text::sanitize, shell_word::shell_quote, steps},
};

/// The participants whose rejections are quoted (choice: a few lines).
const OBJECTORS_SHOWN: usize = 5;

to_message!(RequestError);
to_message!(RequestNote);

impl RequestError {
    pub fn message(&self) -> Message {
        match self {
            RequestError::TooManyNames(count) => message!(
                "one request can hold at most {PARTS_MAX} names, but {count} would change";
                "Nothing was requested"
            )
            .step(step!(
                "Divide the names among several requests, or send the whole zone with `apply FILE " {"--whole"} "`"
            ))
            .joined(". ")
            .with_code("too-many-names"),
            RequestError::TooManyZoneChanges(count) => message!(
                "a zone file can change at most {ZONE_PARTS_MAX} names, but {count} would change";
                "Nothing was requested"
            )
            .step(step!("Let a member import the file with " ["djdns names import FILE"]))
            .joined(". ")
            .with_code("too-many-names"),
            RequestError::CopyUnconfirmed { page, has_daemon } => {
                let outdated =
                    message!("this machine's copy of {page} may be outdated, so the file was not compared with it")
                        .with_code("copy-unconfirmed");
                if *has_daemon {
                    outdated.cause("No machine with the page responds").step("Try again when one is on").joined(". ")
                } else {
                    outdated.step(steps::start_daemon_with("Start djdns with ").and(", so that it catches up"))
                }
            }
            RequestError::Rejected { page, name, proposal, objectors } => {
                let mut rejected = message!("nothing was requested: the members have rejected this change of `{name}`");
                for objector in objectors.iter().take(OBJECTORS_SHOWN) {
                    rejected = rejected.cause(format!("Rejected by {objector}"));
                }
                rejected
                    .step("Take the change out of the file")
                    .step(step!(
                        "A member can also change her vote: " ["djdns vote {} {}", shell_quote(page), proposal.short()]
                    ))
                    .joined(". ")
                    .with_code("change-rejected")
            }
            RequestError::NotTaken { request, reason } => message!(
                "no member has the request {}, because no machine takes it", request.short();
                "Their response: {}\nThe daemon keeps trying", sanitize(reason).replace('\n', " ")
            )
            .with_code("request-not-taken"),
            RequestError::Refused { request, objector } => message!(
                "nothing was requested: a member has refused the same changes in the request {}", request.short();
                "Refused by {objector}"
            )
            .step(step!("Change the file, or let a member import it with " ["djdns names import FILE"]))
            .with_code("change-rejected"),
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

impl RequestNote {
    pub fn message(&self) -> Message {
        match self {
            RequestNote::Repeated(request) => {
                message!("your request {} has this change already", request.short())
            }
            RequestNote::Replaced { withdrawn, sent: 0 } => {
                message!(
                    "withdrew {}. The records stay as they are",
                    format_own_request_ids(withdrawn)
                )
            }
            RequestNote::Replaced { withdrawn, sent: 1 } => {
                message!("this takes the place of {}", format_own_request_ids(withdrawn))
            }
            RequestNote::Replaced { withdrawn, sent } => message!(
                "{sent} requests take the place of {}, because one holds at most {PARTS_MAX} names",
                format_own_request_ids(withdrawn)
            ),
            RequestNote::OnlyWithdrawn(withdrawn) => message!(
                "withdrew {}, but the correction is not sent",
                format_own_request_ids(withdrawn)
            )
            .step(
                step!(["djdns request status"] " shows the withdrawn changes. Request them again"),
            ),
            RequestNote::ApprovalAdded { request, proposal } => message!(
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
