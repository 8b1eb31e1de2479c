//! The sentences about a later step of an action that has failed, each with the way to go on.

use std::fmt::Display;

use djdns_base::id::Id;
use djdns_page::name::Name;

use super::display_domain;

pub fn describe_unretired_grant(page: &Name, cause: &dyn Display) -> String {
    format!("in {}: {cause}\nTo try again: `djdns key replace --resume`", display_domain(page))
}

pub fn describe_remaining_link(cause: &dyn Display) -> String {
    format!(
        "the name is released, but the page above was not changed: {cause}\n\
         A member removes the link with `djdns propose PAGE unlink LABEL`"
    )
}

pub fn describe_unrenamed_subpages(cause: &dyn Display) -> String {
    format!(
        "your name in the pages below is not changed: {cause}\n\
         Change it in each of them with `djdns host PAGE --name NAME`"
    )
}

pub fn describe_replaced_target(target: Id) -> String {
    format!(
        "{} got no vote, because a later change has replaced it\n`djdns inbox` shows that change",
        target.short()
    )
}
