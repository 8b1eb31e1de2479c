//! The alarm that different keys are proposed in place of one member's key.

use djdns_base::{
    key::PublicKey,
    util::{
        message::{Message, message},
        people::DisplayNames,
    },
};
use djdns_page::name::Name;

use super::display_domain;

pub(crate) const REMEDY: &str = "A thief may have the old key. Ask the member in person which new key is right, and reject the other key";

pub(crate) fn describe_contested_key(
    page: &Name,
    member: &PublicKey,
    people: &DisplayNames,
) -> Message {
    message!(
        "two different keys are proposed in place of the key of {} in {}",
        people.person(member),
        display_domain(page)
    )
    .step(REMEDY)
}
