//! The sentences of [`ClaimError`].

use std::fmt::{self, Display, Formatter};

use crate::{
    error::claim::ClaimError,
    limits::NAME_KEYS_MAX,
    text::{
        capitalize,
        change::full_name,
        display_domain,
        shell_word::{quote_full_name, quote_page_name, shell_quote},
    },
};

impl Display for ClaimError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use ClaimError::*;
        match self {
            NotClaimed { name } => write!(
                f,
                "this machine has not claimed {name}\n\
                 `djdns name list` shows the claimed names. To claim it: `djdns name claim {}`",
                quote_page_name(name)
            ),
            NotFollowed { name } => write!(
                f,
                "{name} does not follow this machine's addresses. `djdns name list` shows the names that do"
            ),
            StillClaimed { name } => write!(
                f,
                "this machine has claimed {0}\nRun `djdns name release {0}` first",
                quote_page_name(name)
            ),
            TooMany => write!(
                f,
                "this machine has claimed {NAME_KEYS_MAX} names, which is the limit\n\
                 Use names below a claimed name, or free a place with `djdns name release`"
            ),
            HidesPage { name } => write!(
                f,
                "{name} comes from another page, which a new page would hide on this machine\n\
                 `djdns explain {}` shows that page. Claim the name by a vote, without `--page`\n\
                 If you no longer need that page, remove it with `djdns page forget`",
                quote_page_name(name)
            ),
            Taken { name, parent, owner, subpage } => write!(
                f,
                "{name} is taken: it belongs to the subpage {}\n\
                 Choose another name. Participants can free this name with `djdns propose {} unlink {}`\n\
                 The name is free once that change is final",
                subpage.short(),
                quote_page_name(parent),
                shell_quote(owner)
            ),
            RecordsCannotMove { page, owner, cause } => write!(
                f,
                "the records of {} cannot move into the page {}\n{}\n\
                 Replace them first, or delete them: `djdns delete {}`",
                full_name(page, owner),
                display_domain(page),
                capitalize(&cause.to_string()),
                quote_full_name(owner, page)
            ),
        }
    }
}
