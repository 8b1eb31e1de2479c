//! The messages of [`ClaimError`].

use djdns_base::util::message::{Message, message, step, to_message};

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

to_message!(ClaimError);

impl ClaimError {
    pub fn message(&self) -> Message {
        use ClaimError::*;
        match self {
            NotClaimed { name } => message!("this machine has not claimed {}", display_domain(name))
                .step(step!(["djdns name list"] " shows the claimed names"))
                .step(step!("To claim it: " ["djdns name claim {}", quote_page_name(name)]))
                .joined(". ")
                .with_code("name-not-claimed"),
            NotFollowed { name } => {
                message!("{} does not follow this machine's addresses", display_domain(name))
                    .step(step!(["djdns name list"] " shows the names that do"))
                    .joined(". ")
            }
            StillClaimed { name } => message!("this machine has claimed {}", quote_page_name(name))
                .step(step!("Run " ["djdns name release {}", quote_page_name(name)] " first")),
            TooMany => message!("this machine has claimed {NAME_KEYS_MAX} names, which is the limit")
                .step(step!("Use names below a claimed name, or free a place with " ["djdns name release"])),
            HidesPage { name } => message!(
                "{} comes from another page, which a new page would hide on this machine",
                display_domain(name)
            )
            .step(step!(["djdns explain {}", quote_page_name(name)] " shows that page"))
            .step(step!("Claim the name by a vote, without " ["--page"]))
            .joined(". ")
            .step(step!("If you no longer need that page, remove it with " ["djdns page forget"])),
            Taken { name, parent, owner, subpage } => {
                message!("{} is taken: it belongs to the subpage {}", display_domain(name), subpage.short())
                    .step("Choose another name")
                    .step(step!(
                        "Participants can free this name with "
                        ["djdns propose {} unlink {}", quote_page_name(parent), shell_quote(owner)]
                        "\nThe name is free once that change is final"
                    ))
                    .joined(". ")
                    .with_code("name-taken")
            }
            RecordsCannotMove { page, owner, cause } => message!(
                "the records of {} cannot move into the page {}",
                full_name(page, owner),
                display_domain(page)
            )
            .cause(capitalize(&cause.to_string()))
            .step(step!("Replace them first, or delete them: " ["djdns delete {}", quote_full_name(owner, page)])),
        }
    }
}
