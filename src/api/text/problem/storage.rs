//! The sentences about problems of the data directory.

use std::fmt::{self, Display, Formatter};

use djdns_base::{
    id::Id,
    util::{
        advice::{Advice, advice, display_advice},
        plural::size,
    },
};
use djdns_page::name::Name;
use djdns_store::files::{FileLossKind, FileSpec, LostFile};

use crate::problem::{LogDamage, MemoryLimit, StorageProblem};

display_advice!(StorageProblem);

impl StorageProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use StorageProblem::*;
        match self {
            Logs(notice) => Advice::quoting(notice),
            File(notice) => notice.advice(),
            FollowSettingsDamaged { line } => {
                advice!("line {line} of the file `wishes` is damaged")
            }
            QueryTimesDamaged { line } => advice!(
                "line {line} of the file `asked` is damaged, so every page counts as queried just now"
            ),
            ClockDamaged { cause } => {
                advice!("the file `clock` is damaged, and is recreated: ").quote(cause)
            }
            CopiesDamaged { cause } => advice!("the file `copies` is damaged: ").quote(cause),
            NoNodeKey { cause } => advice!("this node seals nothing: ").quote(cause),
            PageRepaired { page, name, fault } => advice!(
                "{name} was repaired. Its log was damaged {fault}";
                "A proposal or vote in the damaged part is recovered only if a peer has it\n\
                 The damaged log is kept in pages/{page}"
            ),
            PetitionUnreadable { page, petition, cause: None } => {
                advice!(
                    "page {page}: the file of petition {petition} contains a different petition"
                )
            }
            PetitionUnreadable { page, petition, cause: Some(cause) } => {
                advice!("page {page}: the petition {petition}: ").quote(cause)
            }
            PetitionFileDamaged { page, path } => {
                advice!("page {page}: {path} is damaged. Remove it")
            }
            OutboxFailed { cause } => {
                advice!("a sent petition could not be read or written: ").quote(cause)
            }
            JoinRequestNotSent { page, cause } => {
                advice!("the request to join page {page} was not sent: ").quote(cause)
            }
            MailUnreadable { cause } => {
                advice!("a message or task of an agent cannot be read: ").quote(cause)
            }
        }
    }
}

pub(super) fn describe_lost_file(
    name: &str,
    loss: &FileLossKind,
    is_repair_waiting: bool,
) -> Advice {
    let Some(file) = FileSpec::for_path(name) else { return advice!("the file `{name}` {loss}") };
    let lost = LostFile { file, loss: loss.clone(), fingerprint: None };
    if is_repair_waiting {
        advice!("{}", lost.title(); "Restart djdns to use the file from the backup")
    } else {
        lost.advice()
    }
}

pub(super) fn describe_unsaved_file(name: &str) -> Advice {
    let holds = FileSpec::for_path(name).map(|file| format!(": it holds {}", file.holds));
    advice!(
        "the file `{name}` is not stored yet{}", holds.unwrap_or_default();
        "Free up space on the data directory's disk before you restart djdns"
    )
}

pub(super) fn describe_damaged_page(page: &Id, name: Option<&Name>, damage: &LogDamage) -> Advice {
    let name = name.map_or_default(|name| format!("{name}, "));
    match damage {
        LogDamage::Bytes(fault) => advice!("{name}page {page}, is not available: ").quote(fault),
        LogDamage::Refused { cause } => advice!("{name}page {page} is not served: ").quote(cause),
    }
}

/// The remedy for a page that is too large for a 32-bit machine.
pub(super) fn memory_advice(others_are_large: bool) -> &'static str {
    if others_are_large {
        "Use a 64-bit system, or remove another page with `djdns page forget`"
    } else {
        "Use a 64-bit system for this page"
    }
}

/// The cause and the remedy, one line each.
impl Display for MemoryLimit {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "It needs more than the {} of memory that are available for it. All pages together may use {}.\n{}",
            size(self.allowed),
            size(self.max),
            memory_advice(self.others_are_large)
        )
    }
}
