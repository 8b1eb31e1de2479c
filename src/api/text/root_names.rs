//! Describes the entries of a root page that lie in the public DNS or in reverse zones.

use djdns_base::util::message::{Message, message, step};
use djdns_page::{name::Name, reverse_name};

use super::display_domain;
use crate::problem::steps::RemedyStep;

/// The names that a message lists (choice: two lines).
const LISTED_MAX: usize = 8;

fn format_name_list(names: &[Name]) -> String {
    let shown: Vec<String> = names.iter().take(LISTED_MAX).map(display_domain).collect();
    match names.len() - shown.len() {
        0 => shown.join(", "),
        more => format!("{} and {more} more", shown.join(", ")),
    }
}

fn format_allow_tld_setting(names: &[Name]) -> String {
    let hosts: Vec<String> = names.iter().take(LISTED_MAX).map(Name::to_host).collect();
    format!("allow-tld = {hosts:?}")
}

pub(crate) fn describe_unserved_names(names: &[Name]) -> Message {
    let is_private = names.iter().all(|name| reverse_name::is_private(name.wire()));
    let (owner, kind) =
        if is_private { ("this machine's network", "local") } else { ("the public DNS", "public") };
    message!(
        "the root page's names below {} are not served, because {owner} answers there",
        format_name_list(names)
    )
    .step(format!(
        "To serve them in place of all {kind} names there, set {} in the configuration",
        format_allow_tld_setting(names)
    ))
}

pub fn describe_offered_reverse_names(names: &[Name]) -> Message {
    message!(
        "the root page has names for private addresses, which this machine does not use";
        "They are at {}", format_name_list(names)
    )
    .step(
        step!("To use them: "["djdns page follow . --reverse-names"])
            .action(RemedyStep::UseReverseNames { agrees: true }),
    )
    .joined(". ")
    .step(
        step!("To decline: "["--no-reverse-names"])
            .action(RemedyStep::UseReverseNames { agrees: false }),
    )
    .joined(". ")
}

pub fn reverse_names_prompt(names: &[Name]) -> String {
    format!(
        "The root page has names for private addresses: {}\n\
         The networks that this machine is in keep their own names.\n\
         Use the root page's reverse names?",
        format_name_list(names)
    )
}

/// The warning for a founder.
pub fn warn_unserved_for_readers(names: &[Name]) -> Message {
    message!(
        "readers will not get the entries that belong to the public DNS";
        "They are at {}. A reader who wants them sets {}", format_name_list(names), format_allow_tld_setting(names)
    )
}
