//! The messages of [`IncrementError`].

use djdns_base::util::{
    message::{Message, Step, message, step, to_message},
    plural::size,
};
use djdns_governance::limits::INCREMENTAL_BUNDLE_BYTES_MAX;

use crate::{
    error::increment::IncrementError,
    text::{display_page_name, shell_word::quote_page_name},
};

/// The words, followed by the command that writes a whole page.
fn export_whole_page(words: &str, page: &str) -> Step {
    step!("{words}"["djdns page export {page} --format bundle -o FILE"])
}

to_message!(IncrementError);

impl IncrementError {
    pub fn message(&self) -> Message {
        use IncrementError::*;
        match self {
            Damaged(damage) => message!("{damage}"),
            Forged { cause } => {
                message!("the file was altered or forged, and this machine has signed nothing for it"; "Cause: {cause}")
                    .step(step!("Ask a member for a new file, directly from " ["djdns page export"]))
                    .with_code("file-forged")
            }
            OtherPage { expected, found } => message!(
                "the file has another page than you expect, and nothing is imported";
                "Expected: {expected}\nFound:    {found}"
            )
            .step(export_whole_page("Ask a member for the right file: ", &expected.short())),
            NoPage { page } => message!(
                "the file has only the newest changes of the page {}, which is not on this machine",
                page.short()
            )
            .step(export_whole_page("First import the whole page. A member writes it with ", &page.short())),
            Demonstration => message!(
                "this is a demonstration page, whose keys are public. Its changes never leave a machine"
            ),
            TooHigh { name, since, height } => message!(
                "the file begins after height {since}, but this machine has {} only up to height {height}",
                display_page_name(name);
                "Nothing is imported"
            )
            .step(step!(
                "Ask for the file from " ["djdns page export {} --since {height} -o FILE", quote_page_name(name)]
            ))
            .joined(". "),
            OtherHistory { name } => message!(
                "the file has another history of {} than this machine", display_page_name(name);
                "The whole page shows where the two diverge"
            )
            .step(export_whole_page("Ask for the file from ", &quote_page_name(name)))
            .joined(". "),
            NoSuchHeight { name, height } => {
                message!("this machine has {} only up to height {height}", display_page_name(name))
                    .step(step!("Give " ["--since {height}"] ", or the lower height that another machine has"))
            }
            HistoryMissing { name, lowest } => {
                message!("this machine has the seals of {} only after height {lowest}", display_page_name(name))
                    .step(export_whole_page(
                        "For a machine with a lower height, first write the whole page: ",
                        &quote_page_name(name),
                    ))
            }
            TooLarge { name } => {
                message!("the changes after that height have more than {}", size(INCREMENTAL_BUNDLE_BYTES_MAX as u64))
                    .step(export_whole_page("First write the whole page with ", &quote_page_name(name)))
                    .and(", and then give a higher height")
            }
            NotStored { is_disk_full: true } => {
                message!("this machine cannot store its signature, because the disk is full")
                    .step("Free disk space, and run the command again")
                    .with_code("disk-full")
            }
            NotStored { is_disk_full: false } => message!("this machine cannot store its signature")
                .step(step!("Check the data directory with " ["djdns status"] ", and run the command again")),
        }
    }
}
