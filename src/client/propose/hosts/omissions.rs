//! The lines of a list of names that are not imported, each with its reason.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::util::{
    message::{Message, message},
    plural::{join_displayed, singular_or_plural},
};

/// Why a line is left out. Each text has the cause, and then the remedy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum OmissionReason {
    UnreadOption(&'static str),
    View,
    Asterisk,
    AllDomains,
    Unshareable,
    Exception,
    Collision,
    NarrowedWildcard,
    DeadTarget,
}

impl OmissionReason {
    fn message(&self) -> Message {
        match self {
            OmissionReason::UnreadOption(text) => message!("names from `{text}` are not read")
                .step("Import these names from a hosts file, or remove the option"),
            OmissionReason::View => message!("the names of a view are only for some clients")
                .step("To give them to every reader, move them out of the view"),
            OmissionReason::Asterisk => {
                message!("in this kind of file, a name with `*` is no wildcard")
                    .step("If you want a wildcard, add it yourself")
            }
            OmissionReason::AllDomains => {
                message!("djdns cannot give an address to the names of all domains")
                    .step("Name your domain in this line")
            }
            OmissionReason::Unshareable => {
                message!("such an address means another machine for each reader")
                    .step("Give the name its address in your network")
            }
            OmissionReason::Exception => {
                message!("a wildcard has no exceptions, so this name gets its domain's records")
                    .step("Give the name a record of its own")
            }
            OmissionReason::Collision => {
                message!("without their endings, two names with different records are one name")
                    .step("Rename one of them, or import it into another page")
            }
            OmissionReason::NarrowedWildcard => {
                message!(
                    "without their endings, other names of the file are below this domain, and do not get its records"
                )
                .step("Give these names the domain's ending")
            }
            OmissionReason::DeadTarget => {
                message!("the target would have no records in the page, or those of another name")
                    .step("Add the target first, or correct it")
            }
        }
    }
}

#[derive(Default)]
pub(super) struct Omissions(BTreeMap<OmissionReason, BTreeSet<usize>>);

impl Omissions {
    pub(super) fn add(&mut self, reason: OmissionReason, line: usize) {
        self.0.entry(reason).or_default().insert(line);
    }

    /// Removes the lines of a reason, for a caller with a remedy of its own.
    pub(super) fn take(&mut self, reason: &OmissionReason) -> Option<BTreeSet<usize>> {
        self.0.remove(reason)
    }

    /// One message for each reason.
    pub(super) fn describe(&self) -> impl Iterator<Item = Message> {
        self.0.iter().map(|(reason, lines)| {
            message!("left out {}: ", format_lines(lines)).because(reason.message())
        })
    }
}

/// Such as "lines 3, 7-12".
pub(super) fn format_lines(lines: &BTreeSet<usize>) -> String {
    let numbers = Vec::from_iter(lines.iter().copied());
    let ranges = numbers.chunk_by(|line, next| line + 1 == *next).map(|range| match range {
        [first, .., last] => format!("{first}-{last}"),
        _ => range[0].to_string(),
    });
    format!("{} {}", singular_or_plural(lines.len(), "line", "lines"), join_displayed(ranges, ", "))
}
