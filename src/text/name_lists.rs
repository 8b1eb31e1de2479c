//! Sentences about files with names: their formats, and the names that a page cannot take as they are.

use std::path::Path;

use super::{
    bare,
    shell_word::{typed, typed_page},
};
use crate::{
    page::name::Name,
    util::plural::{agree, counted},
};

pub(crate) const FORMATS: &str = "djdns reads zone files, hosts files, and the local names of Pi-hole, dnsmasq and Unbound\n\
     The simplest format has an IP address and a name on each line, such as `192.168.1.20 nas`";

pub(crate) fn unknown_format(file: &Path) -> String {
    format!("{} is in a format that djdns does not read\n{FORMATS}", file.display())
}

/// For a list of names where only a zone file works.
pub(crate) fn needs_zone_file(file: &Path, format: &str, page: &Name) -> String {
    format!(
        "{} is {format}, but this command reads only zone files\nA member of the page can add its names with `{}`",
        file.display(),
        import_command(page, file)
    )
}

/// For a configuration in which the options that djdns reads give no name.
pub(crate) fn without_names(file: &Path, format: &str, options: &str, unread: &[&str]) -> String {
    let mut text = format!(
        "{} is {format} without local names\ndjdns reads {options}, and ignores blocked names",
        file.display()
    );
    if !unread.is_empty() {
        text += &format!("\nIt does not read these options: {}", unread.join(", "));
    }
    text
}

pub(crate) fn unread_options(options: &[&str]) -> String {
    format!("names from these options are not read: {}", options.join(", "))
}

pub(crate) fn ending_question(ending: &Name, count: usize, before: &Name, after: &Name) -> String {
    format!(
        "{} {} in the public domain {}\nReplace this ending, so that {} becomes {}?",
        counted(count, "name"),
        agree(count, "ends", "end"),
        bare(ending),
        bare(before),
        bare(after)
    )
}

pub(crate) fn ending_remedy(ending: &Name, page: &Name, file: &Path) -> String {
    format!(
        "To replace their ending with {}: `{} --ending {}`",
        bare(page),
        import_command(page, file),
        typed_page(ending)
    )
}

fn import_command(page: &Name, file: &Path) -> String {
    format!("djdns names {} import {}", typed_page(page), typed(file.display()))
}
