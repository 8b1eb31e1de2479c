//! The sentences of [`IncrementError`].

use std::fmt::{self, Display, Formatter};

use djdns_base::util::plural::size;
use djdns_governance::limits::INCREMENTAL_BUNDLE_BYTES_MAX;

use crate::{
    error::increment::IncrementError,
    text::{display_page_name, shell_word::quote_page_name},
};

impl Display for IncrementError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use IncrementError::*;
        match self {
            Damaged(damage) => write!(f, "{damage}"),
            Forged { cause } => write!(
                f,
                "the file was altered or forged, and this machine has signed nothing for it\n\
                 Cause: {cause}\n\
                 Ask a member for a new file, directly from `djdns page export`"
            ),
            OtherPage { expected, found } => write!(
                f,
                "the file has another page than you expect, and nothing is imported\n\
                 Expected: {expected}\n\
                 Found:    {found}\n\
                 Ask a member for the right file: `djdns page export {} --format bundle -o FILE`",
                expected.short()
            ),
            NoPage { page } => write!(
                f,
                "the file has only the newest changes of the page {0}, which is not on this machine\n\
                 First import the whole page. A member writes it with `djdns page export {0} --format bundle -o FILE`",
                page.short()
            ),
            Demonstration => write!(
                f,
                "this is a demonstration page, whose keys are public. Its changes never leave a machine"
            ),
            TooHigh { name, since, height } => write!(
                f,
                "the file begins after height {since}, but this machine has {} only up to height {height}\n\
                 Nothing is imported. Ask for the file from `djdns page export {} --since {height} -o FILE`",
                display_page_name(name),
                quote_page_name(name)
            ),
            OtherHistory { name } => write!(
                f,
                "the file has another history of {} than this machine\n\
                 The whole page shows where the two diverge. Ask for the file from `djdns page export {} --format bundle -o FILE`",
                display_page_name(name),
                quote_page_name(name)
            ),
            NoSuchHeight { name, height } => write!(
                f,
                "this machine has {} only up to height {height}\n\
                 Give `--since {height}`, or the lower height that another machine has",
                display_page_name(name)
            ),
            HistoryMissing { name, lowest } => write!(
                f,
                "this machine has the seals of {} only after height {lowest}\n\
                 For a machine with a lower height, first write the whole page: `djdns page export {} --format bundle -o FILE`",
                display_page_name(name),
                quote_page_name(name)
            ),
            TooLarge { name } => write!(
                f,
                "the changes after that height have more than {}\n\
                 First write the whole page with `djdns page export {} --format bundle -o FILE`, and then give a higher height",
                size(INCREMENTAL_BUNDLE_BYTES_MAX as u64),
                quote_page_name(name)
            ),
            NotStored { is_disk_full: true } => write!(
                f,
                "this machine cannot store its signature, because the disk is full\n\
                 Free disk space, and run the command again"
            ),
            NotStored { is_disk_full: false } => write!(
                f,
                "this machine cannot store its signature\n\
                 Check the data directory with `djdns status`, and run the command again"
            ),
        }
    }
}
