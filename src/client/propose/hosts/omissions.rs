//! The lines of a list of names that are not imported, each with its reason.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::util::plural::{join_displayed, singular_or_plural};

/// Why a line is left out. Each text has the cause, and then the remedy.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub(super) enum OmissionReason {
    #[error(
        "names from `{0}` are not read\nImport these names from a hosts file, or remove the option"
    )]
    UnreadOption(&'static str),
    #[error(
        "the names of a view are only for some clients\nTo give them to every reader, move them out of the view"
    )]
    View,
    #[error(
        "in this kind of file, a name with `*` is no wildcard\nIf you want a wildcard, add it yourself"
    )]
    Asterisk,
    #[error(
        "djdns cannot give an address to the names of all domains\nName your domain in this line"
    )]
    AllDomains,
    #[error(
        "such an address means another machine for each reader\nGive the name its address in your network"
    )]
    Unshareable,
    #[error(
        "a wildcard has no exceptions, so this name gets its domain's records\nGive the name a record of its own"
    )]
    Exception,
    #[error(
        "without their endings, two names with different records are one name\nRename one of them, or import it into another page"
    )]
    Collision,
    #[error(
        "without their endings, other names of the file are below this domain, and do not get its records\nGive these names the domain's ending"
    )]
    NarrowedWildcard,
    #[error(
        "the target would have no records in the page, or those of another name\nAdd the target first, or correct it"
    )]
    DeadTarget,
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
    pub(super) fn describe(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|(reason, lines)| format!("left out {}: {reason}", format_lines(lines)))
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
