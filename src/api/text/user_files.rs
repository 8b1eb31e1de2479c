//! Describes the user's files in the key directory, and their loss.

use djdns_base::util::advice::{Advice, advice};

use crate::user_files::UserFile;

/// The problem of a damaged file, or of the copy that was kept of it.
pub fn describe_damaged_file(file: Option<UserFile>, path: &str) -> Advice {
    let Some(file) = file else { return advice!("the file {path} is damaged") };
    let effect = match file {
        UserFile::People => "Name the missing people again with `djdns key name`",
        UserFile::KnownKeys => "Check with `djdns key list` that all your keys are here",
        UserFile::Joining => "If a club admits you, run `djdns host CLUB` yourself",
        UserFile::Loans => "Once you are admitted, lend with `djdns delegate`",
        UserFile::Recovery => {
            "If you are replacing your key, run `djdns host CLUB --as NAME-new` once that is final"
        }
        UserFile::Retired => "djdns no longer checks what an old key or a stolen machine can do",
        UserFile::RetiredMark => "Nothing is lost",
        UserFile::Presences => {
            "If your machines changed your settings while apart, the later settings stay"
        }
        UserFile::Removals => {
            "If `djdns status` lists what a removed member holds, run `djdns people end NAME`"
        }
        UserFile::Dismissed | UserFile::SentNotices(_) => "Some notices may appear again",
        UserFile::Seen => "The inbox may list earlier changes again",
        UserFile::Folders => {
            "Before you publish a site again, get its newest files with `djdns site get`"
        }
        UserFile::Approvals => "The hourly limits for approving owners' requests count too few",
        UserFile::NoticeSettings => "Give the options again with `djdns autostart`",
    };

    let state = if file == UserFile::Retired { "damaged or missing" } else { "damaged" };
    let remedy = match file.is_repairable() {
        true => format!(
            "Get it back with `djdns repair --from BACKUP`, or go on without it: `djdns repair --reset {}`",
            file.name()
        ),
        false => "Delete the file to end this warning".to_owned(),
    };
    advice!("the file with {} is {state}: {path}", file.file_spec().holds; "{effect}\n{remedy}")
}
