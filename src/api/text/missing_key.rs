//! The sentences about identity keys that are lost, or that a backup would lose.

use std::path::Path;

use djdns_base::util::message::{Message, message, step};

use super::shell_word::shell_quote;
use crate::{
    missing_key::MissingKey,
    problem::{Remedy, steps::RemedyStep},
};

/// The loss in one line.
pub fn title(missing: &MissingKey) -> String {
    format!("your key `{}` ({}) is missing or damaged", missing.name, missing.key.stub())
}

pub fn message(missing: &MissingKey) -> Message {
    let name = missing.file_name();
    Message::new(title(missing))
        .cause("You cannot propose or vote with it")
        .step(Remedy::RepairFromBackup.to_step("Take it from a backup with keys: "))
        .joined(". ")
        .step(step!(
            "Or use "
            ["djdns key import"]
            ", or your recovery code with "
            ["djdns join INVITATION --recover"]
        ))
        .step(
            step!("To go on without it: "["djdns repair --reset {name}"])
                .action(RemedyStep::ResetFile { name }),
        )
}

/// Why an earlier backup stays. `key` is the name of a key that only that backup has.
pub fn explain_retained_backup(kept: &Path, written: &Path, key: &str, is_here: bool) -> Message {
    let fact = message!(
        "{} was not replaced, because the new backup lacks its key `{key}`",
        kept.display()
    )
    .cause(format!("The new backup is {}", written.display()));
    let remedy = if is_here {
        step!("Add " {"--keys"} ", or choose another file")
    } else {
        step!(
            "If the key is yours, get it back: "
            ["djdns repair --from {}", shell_quote(kept.display())]
            ". Otherwise choose another file"
        )
    };
    fact.step(remedy).joined(". ")
}
