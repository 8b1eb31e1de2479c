//! The sentences about a later step of an action that has failed, each with the way to go on.

use djdns_base::{
    id::Id,
    util::message::{Message, message, step},
};
use djdns_page::name::Name;

use super::display_domain;
use crate::{error::client::ClientError, problem::steps::RemedyPlace};

pub fn describe_unretired_grant(page: &Name, cause: &ClientError) -> Message {
    message!("in {}: ", display_domain(page))
        .because(cause.message())
        .step(step!("To try again: "["djdns key replace --resume"]))
}

pub fn describe_remaining_link(cause: &ClientError) -> Message {
    message!("the name is released, but the page above was not changed: ")
        .because(cause.message())
        .step(step!("A member removes the link with "["djdns propose PAGE unlink LABEL"]))
}

pub fn describe_unrenamed_subpages(cause: &ClientError) -> Message {
    message!("your name in the pages below is not changed: ")
        .because(cause.message())
        .step(step!("Change it in each of them with "["djdns host PAGE --name NAME"]))
}

pub fn describe_replaced_target(target: Id) -> Message {
    message!("{} got no vote, because a later change has replaced it", target.short())
        .step(step!(["djdns inbox"] " shows that change").action(RemedyPlace::Inbox))
}
