//! Sentences about files with names: their formats, and the names that a page cannot take as they are.

use std::path::Path;

use djdns_base::util::{
    message::{Message, Step, message, step},
    plural::{format_count, singular_or_plural},
};
use djdns_page::name::Name;

use super::{
    display_domain,
    shell_word::{quote_page_name, shell_quote},
};

pub const SUPPORTED_FORMATS_HINT: &str = "djdns reads zone files, hosts files, and the local names of Pi-hole, dnsmasq and Unbound\n\
     The simplest format has an IP address and a name on each line, such as `192.168.1.20 nas`";

pub fn describe_unknown_format(file: &Path) -> Message {
    message!("{} is in a format that djdns does not read", file.display())
        .cause(SUPPORTED_FORMATS_HINT)
}

/// For a list of names where only a zone file works.
pub fn explain_zone_file_required(file: &Path, format: &str, page: &Name) -> Message {
    message!("{} is {format}, but this command reads only zone files", file.display()).step(
        step!("A member of the page can add its names with " ["{}", import_command(page, file)]),
    )
}

/// For a configuration in which the options that djdns reads give no name.
pub fn describe_no_names_found(file: &Path, format: &str, options: &str) -> Message {
    message!("{} is {format} without local names", file.display())
        .cause(format!("djdns reads {options}, and ignores blocked names"))
}

pub fn suffix_prompt(ending: &Name, count: usize, before: &Name, after: &Name) -> String {
    format!(
        "{} {} in the public domain {}\nReplace this ending, so that {} becomes {}?",
        format_count(count, "name"),
        singular_or_plural(count, "ends", "end"),
        display_domain(ending),
        display_domain(before),
        display_domain(after)
    )
}

pub fn suggest_suffix_option(ending: &Name, page: &Name, file: &Path) -> Step {
    step!(
        ("To replace their ending with {}: ", display_domain(page))
        ["{} --ending {}", import_command(page, file), quote_page_name(ending)]
    )
}

fn import_command(page: &Name, file: &Path) -> String {
    format!("djdns names {} import {}", quote_page_name(page), shell_quote(file.display()))
}
