//! The sentences about blocked names and blocklists.

use std::{fmt, path::Path};

use djdns_base::{
    time::{Timestamp, date, lasted},
    util::{
        message::{Message, message, step, to_message},
        plural::format_count,
    },
};
use djdns_page::name::Name;

use super::{display_domain, display_domain_ascii, shell_word::shell_quote};
use crate::{
    block::{
        BlockAction, BlockChange, BlockError, BlockList, BlockListCounts, BlockListFault,
        BlockListFaultKind,
    },
    error::client::ClientError,
    failure::Failure,
    limits::BLOCK_PAUSE_MAX,
    problem::steps::RemedyPlace,
};

pub const NO_DAEMON_NOTE: &str = "no daemon is running, so this takes effect when djdns starts";

/// The state of a pause.
pub fn describe_pause(until: Timestamp) -> String {
    format!("blocking is paused until {}", format_time(until))
}

pub(super) fn format_time(time: Timestamp) -> String {
    date(time.0).replace('T', " ").replace('Z', " UTC")
}

/// For a change that is saved, and that the daemon does not have after a reload.
pub fn warn_of_other_settings(file: &Path) -> Message {
    message!("the running daemon does not use this change").cause(format!(
        "It is saved in {}, but the daemon reads another file, or a variable overrides the setting",
        file.display()
    ))
}

/// For a list that the daemon has accepted, and cannot use after all.
pub fn warn_of_unused_list(list: &BlockList) -> Message {
    let cause = list.fault.as_ref().map_or_default(|fault| format!(": {fault}"));
    message!("the list is saved, but not in use{cause}")
        .step(step!(["djdns block update"] " tries again").action(RemedyPlace::Blocking))
}

pub fn warn_of_answered_name(name: &Name) -> Message {
    message!(
        "{} itself is not blocked, because a page, a local name or the hosts file answers it",
        display_domain(name)
    )
    .step(
        step!(["djdns explain {}", display_domain_ascii(name)] " shows which")
            .action(RemedyPlace::Explanation(name.clone())),
    )
}

pub fn warn_of_hidden_wildcard(name: &Name) -> Message {
    message!(
        "{} now goes to the upstream resolvers, and no longer gets the records of your local wildcard",
        display_domain(name)
    )
    .cause("Lists never block local names")
    .step(
        step!("To undo this: " ["djdns block remove {}", display_domain_ascii(name)])
            .action(RemedyPlace::Blocking),
    )
    .joined(". ")
}

pub fn warn_of_exposed_query(file: &Path) -> String {
    format!(
        "if this URL has a token, note that every user of this machine can read it in {}",
        file.display()
    )
}

pub fn warn_of_copy(original: &Path, copy: &Path) -> Message {
    message!(
        "the daemon uses a copy of this file, because it cannot read the files of other accounts"
    )
    .cause(format!("The copy is {}", copy.display()))
    .step(step!(
        "After you change the original, run "
        ["djdns block add {}", shell_quote(original.display())]
        " again"
    ))
    .joined(". ")
}

impl fmt::Display for BlockListCounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&format_count(self.names, "name"))?;
        if self.exceptions > 0 {
            write!(f, ", {}", format_count(self.exceptions, "exception"))?;
        }
        if let Some(first) = self.first_unapplied_line {
            let lines = format_count(self.unapplied_lines, "line");
            write!(f, ", {lines} not applied (the first is line {first})")?;
        }
        Ok(())
    }
}

/// A clause without the list's name.
impl fmt::Display for BlockListFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        use BlockListFaultKind::*;
        f.write_str(match self.kind {
            Unreachable => "its server cannot be reached",
            HttpStatus => "its server responds with an error",
            Redirect => "its server's redirect is not followed",
            TooSlow => "its download did not end in time",
            Cut => "it is incomplete",
            WebPage => "it is a web page, not a list",
            NotText => "it is not a text file",
            NoNames => "it has no names",
            Shrunk => "it has lost nearly all its names",
            TooManyBytes => "the lists together would be too large",
            TooManyNames => "the lists together would have too many names",
            Unreadable => "it cannot be read",
            NotStored => "it cannot be stored in the data directory",
            Damaged => "its stored copy is damaged",
        })?;
        match &self.detail {
            Some(detail) => write!(f, ": {detail}"),
            None => Ok(()),
        }
    }
}

impl BlockListFault {
    /// What may help, unless the fault says it all.
    pub fn hint(&self) -> Option<&'static str> {
        use BlockListFaultKind::*;
        match self.kind {
            WebPage => Some("Use the link to the plain text, which is often called Raw"),
            NotText => Some("If it is an archive, unpack it. djdns unpacks only gzip"),
            TooManyBytes | TooManyNames => Some("Remove another list, or choose a smaller one"),
            Shrunk => Some("If the smaller list is right, add its URL again to accept it"),
            NotStored => Some("Check the free space and the permissions of the data directory"),
            _ => None,
        }
    }
}

impl fmt::Display for BlockChange {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let entry = &self.entry;
        match (self.action, self.changed) {
            (BlockAction::Blocked, true) => write!(f, "blocked {entry} and the names below it"),
            (BlockAction::Blocked, false) => write!(f, "{entry} is blocked already"),
            (BlockAction::Allowed, true) => write!(f, "allowed {entry} and the names below it"),
            (BlockAction::Allowed, false) => write!(f, "{entry} is allowed already"),
            (BlockAction::Added, true) => write!(f, "added {entry}"),
            (BlockAction::Added, false) => write!(f, "already added {entry}"),
            (BlockAction::Removed, _) => write!(f, "removed {entry}"),
        }?;
        match self.list.as_ref().map(|list| list.counts) {
            Some(Some(counts)) => write!(f, ": {counts}"),
            Some(None) => f.write_str(", which is not fetched or checked yet"),
            None => Ok(()),
        }
    }
}

to_message!(BlockError);

impl BlockError {
    pub fn message(&self) -> Message {
        match self {
            BlockError::NeitherFileNorName { word } if !word.contains('.') => {
                message!("`{word}` is not a command, a file or a whole name")
                    .step(step!(["djdns block --help"] " lists the commands"))
                    .step(format!("To block all names that end in it, write `{word}.`"))
                    .joined(". ")
            }
            BlockError::NeitherFileNorName { word } => message!(
                "there is no file `{word}`, and it does not look like a name of the internet"
            )
            .step(step!(
                "To block it as a name, end it with a dot: "
                ["djdns block add {}", shell_quote(format!("{word}."))]
            )),
            BlockError::BothFileAndName { word } => {
                message!("`{word}` is both a name and a file in this directory")
                    .step(format!("Write `{word}.` for the name, or `./{word}` for the file"))
            }
            BlockError::NoFile { typed } => {
                let host = typed.split('/').next().unwrap_or_default();
                let may_be_url = host != typed && host.trim_start_matches('.').contains('.');
                message!("there is no file {typed}")
                    .step(may_be_url.then(|| step!("If you mean a URL, begin it with https://")))
            }
            BlockError::NotAdded { source, fault, host } => {
                let hint = match host {
                    Some(host) => step!(
                        "To block the site itself: "
                        ["djdns block add {}", display_domain_ascii(host)]
                    ),
                    None => fault.hint().unwrap_or_default().into(),
                };
                message!("the list was not added"; "{source}: {fault}").step(hint)
            }
            BlockError::NotUpdated { failed } => {
                message!("{} could not be updated", format_count(*failed, "blocklist"))
                    .cause("Earlier versions stay in use, and djdns tries again by itself")
            }
            BlockError::NotListed { entry, name: None } => {
                message!("{entry} is not one of your blocklists")
                    .step(step!(["djdns block list"] " shows them").action(RemedyPlace::Blocking))
            }
            BlockError::NotListed { entry, name: Some(name) } => {
                message!("{entry} is not one of your blocks, exceptions or lists").step(step!(
                    "If a list or the block of a domain covers it, run "
                    ["djdns block allow {}", display_domain_ascii(name)]
                ))
            }
            BlockError::SharedOverride { name, setting } => message!(
                "{} is blocked by an override that has further names",
                display_domain(name)
            )
            .step(step!("To remove all of them: " ["djdns config unset {}", shell_quote(setting)])),
            BlockError::PauseDuration => {
                message!("a pause lasts from 1 second to {}", lasted(BLOCK_PAUSE_MAX.as_secs()))
            }
        }
    }
}

impl From<BlockError> for Failure {
    fn from(error: BlockError) -> Failure {
        Failure::refused(error)
    }
}

impl From<BlockError> for ClientError {
    fn from(error: BlockError) -> ClientError {
        match error {
            BlockError::NoFile { .. } | BlockError::NotListed { .. } => {
                ClientError::not_found(error)
            }
            BlockError::NeitherFileNorName { .. }
            | BlockError::BothFileAndName { .. }
            | BlockError::PauseDuration => ClientError::invalid(error),
            BlockError::NotAdded { .. }
            | BlockError::NotUpdated { .. }
            | BlockError::SharedOverride { .. } => ClientError::refused(error),
        }
    }
}
