//! Describes the problems of the data directory.

use djdns_base::{
    id::Id,
    util::{
        message::{Message, Step, display_message, message, step},
        plural::size,
    },
};
use djdns_page::name::Name;
use djdns_store::files::{FileLossKind, FileSpec, LostFile};

use super::description::{Description, notice};
use crate::{
    problem::{
        LogDamage, MemoryLimit, ProblemArea, StorageProblem,
        steps::{RemedyPlace, RemedyStep},
    },
    text::display_domain,
};

display_message!(StorageProblem);

impl StorageProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(super) fn describe(&self) -> Description {
        use StorageProblem::*;
        let description = match self {
            Logs(found) => notice("storage-logs", message!("{found}")),
            File(found) => notice("storage-file", found.message()),
            FollowSettingsDamaged { line } => notice(
                "storage-follow-settings-damaged",
                message!("line {line} of the file `wishes` is damaged"),
            ),
            QueryTimesDamaged { line } => notice(
                "storage-query-times-damaged",
                message!(
                    "line {line} of the file `asked` is damaged, so every page counts as queried just now"
                ),
            ),
            ClockDamaged { cause } => notice(
                "storage-clock-damaged",
                message!("the file `clock` is damaged, and is recreated: {cause}"),
            ),
            CopiesDamaged { cause } => {
                notice("storage-copies-damaged", message!("the file `copies` is damaged: {cause}"))
            }
            NoNodeKey { cause } => {
                notice("storage-no-node-key", message!("this node seals nothing: {cause}"))
            }
            PageRepaired { page, name, fault } => notice(
                "storage-page-repaired",
                message!(
                    "{} was repaired. Its log was damaged {fault}", display_domain(name);
                    "A proposal or vote in the damaged part is recovered only if a peer has it\n\
                     The damaged log is kept in pages/{page}"
                ),
            )
            .button(RemedyPlace::Inbox),
            PetitionUnreadable { page, petition, cause } => {
                let page = page.short();
                let petition = petition.short();
                notice(
                    "storage-petition-unreadable",
                    match cause {
                        Some(cause) => message!("page {page}: the petition {petition}: {cause}"),
                        None => message!(
                            "page {page}: the file of petition {petition} contains a different petition"
                        ),
                    },
                )
            }
            PetitionFileDamaged { page, path } => notice(
                "storage-petition-file-damaged",
                message!("page {}: {path} is damaged", page.short()),
            )
            .step("Remove it")
            .joined(". "),
            OutboxFailed { cause } => notice(
                "storage-outbox-failed",
                message!("a sent petition could not be read or written: {cause}"),
            ),
            JoinRequestNotSent { page, cause } => notice(
                "storage-join-request-not-sent",
                message!("the request to join page {} was not sent: {cause}", page.short()),
            )
            .button(RemedyPlace::Joining),
            MailUnreadable { cause } => notice(
                "storage-mail-unreadable",
                message!("a message or task of an agent cannot be read: {cause}"),
            ),
        };
        description.area(ProblemArea::Storage)
    }
}

pub(super) fn describe_lost_file(
    name: &str,
    loss: &FileLossKind,
    is_repair_waiting: bool,
) -> Message {
    let Some(file) = FileSpec::for_path(name) else { return message!("the file `{name}` {loss}") };
    let lost = LostFile { file, loss: loss.clone(), fingerprint: None };
    if is_repair_waiting {
        let restart = step!("Restart djdns to use the file from the backup");
        return Message::new(lost.title()).step(restart.action(RemedyStep::RestartDaemon));
    }
    lost.message()
        .step(Step::button(RemedyPlace::BackupFile))
        .step(Step::button(RemedyStep::ResetFile { name: name.to_owned() }))
}

pub(super) fn describe_unsaved_file(name: &str) -> Message {
    let holds =
        FileSpec::for_path(name).map_or_default(|file| format!(": it holds {}", file.holds));
    message!("the file `{name}` is not stored yet{holds}")
        .step("Free up space on the data directory's disk before you restart djdns")
}

pub(super) fn describe_damaged_page(page: &Id, name: Option<&Name>, damage: &LogDamage) -> Message {
    let name = name.map_or_default(|name| format!("{}, ", display_domain(name)));
    let page = page.short();
    match damage {
        LogDamage::Bytes(fault) => {
            message!("{name}page {page}, is not available: ").because(fault.message())
        }
        LogDamage::Refused { cause } => message!("{name}page {page} is not served: {cause}"),
    }
}

/// The remedy for a page that is too large for a 32-bit machine.
pub(super) fn find_more_memory(others_are_large: bool) -> Step {
    let words = if others_are_large {
        step!("Use a 64-bit system, or remove another page with "["djdns page forget"])
    } else {
        step!("Use a 64-bit system for this page")
    };
    words.action(RemedyPlace::Clubs)
}

display_message!(MemoryLimit);

impl MemoryLimit {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        message!(
            "It needs more than the {} of memory that are available for it. All pages together may use {}.",
            size(self.allowed),
            size(self.max)
        )
        .step(find_more_memory(self.others_are_large))
    }
}
