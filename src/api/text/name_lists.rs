//! Sentences about files with names: their formats, and the names that a page cannot take as they are.

use std::path::Path;

use djdns_base::util::plural::{format_count, singular_or_plural};
use djdns_page::name::Name;

use super::{
    display_domain,
    shell_word::{quote_page_name, shell_quote},
};

pub const SUPPORTED_FORMATS_HINT: &str = "djdns reads zone files, hosts files, and the local names of Pi-hole, dnsmasq and Unbound\n\
     The simplest format has an IP address and a name on each line, such as `192.168.1.20 nas`";

pub fn describe_unknown_format(file: &Path) -> String {
    format!("{} is in a format that djdns does not read\n{SUPPORTED_FORMATS_HINT}", file.display())
}

/// For a list of names where only a zone file works.
pub fn explain_zone_file_required(file: &Path, format: &str, page: &Name) -> String {
    format!(
        "{} is {format}, but this command reads only zone files\nA member of the page can add its names with `{}`",
        file.display(),
        import_command(page, file)
    )
}

/// For a configuration in which the options that djdns reads give no name.
pub fn describe_no_names_found(file: &Path, format: &str, options: &str) -> String {
    format!(
        "{} is {format} without local names\ndjdns reads {options}, and ignores blocked names",
        file.display()
    )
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

pub fn suggest_suffix_option(ending: &Name, page: &Name, file: &Path) -> String {
    format!(
        "To replace their ending with {}: `{} --ending {}`",
        display_domain(page),
        import_command(page, file),
        quote_page_name(ending)
    )
}

fn import_command(page: &Name, file: &Path) -> String {
    format!("djdns names {} import {}", quote_page_name(page), shell_quote(file.display()))
}
