//! Describes the user's files in the key directory, and their loss.

use djdns_base::util::message::{Message, message, step};

use crate::{
    problem::{Remedy, steps::RemedyStep},
    user_files::UserFile,
};

/// The problem of a damaged file, or of the copy that was kept of it.
pub fn describe_damaged_file(file: Option<UserFile>, path: &str) -> Message {
    let Some(file) = file else { return message!("the file {path} is damaged") };
    let state = if file == UserFile::Retired { "damaged or missing" } else { "damaged" };
    let fact = message!("the file with {} is {state}: {path}", file.file_spec().holds);

    let message = match file {
        UserFile::People => fact.step(step!("Name the missing people again with " ["djdns key name"])),
        UserFile::KnownKeys => fact.step(step!("Check with " ["djdns key list"] " that all your keys are here")),
        UserFile::Joining => fact.step(step!("If a club admits you, run " ["djdns host CLUB"] " yourself")),
        UserFile::Loans => fact.step(step!("Once you are admitted, lend with " ["djdns delegate"])),
        UserFile::Recovery => {
            fact.step(step!("If you are replacing your key, run " ["djdns host CLUB --as NAME-new"] " once that is final"))
        }
        UserFile::Retired => fact.cause("djdns no longer checks what an old key or a stolen machine can do"),
        UserFile::RetiredMark => fact.cause("Nothing is lost"),
        UserFile::Presences => {
            fact.cause("If your machines changed your settings while apart, the later settings stay")
        }
        UserFile::Removals => {
            fact.step(step!("If " ["djdns status"] " lists what a removed member holds, run " ["djdns people end NAME"]))
        }
        UserFile::Dismissed | UserFile::SentNotices(_) => fact.cause("Some notices may appear again"),
        UserFile::Seen => fact.cause("The inbox may list earlier changes again"),
        UserFile::Folders => {
            fact.step(step!("Before you publish a site again, get its newest files with " ["djdns site get"]))
        }
        UserFile::Approvals => fact.cause("The hourly limits for approving owners' requests count too few"),
        UserFile::NoticeSettings => fact.step(step!("Give the options again with " ["djdns autostart"])),
    };
    if !file.is_repairable() {
        return message.step("Delete the file to end this warning");
    }

    let name = file.name();
    message
        .step(Remedy::RepairFromBackup.to_step("Get it back with "))
        .step(
            step!("go on without it: "["djdns repair --reset {name}"])
                .action(RemedyStep::ResetFile { name }),
        )
        .joined(", or ")
}
