//! Sentences about the local names of this machine.

use std::path::Path;

use djdns_base::util::{
    message::{Message, message, step},
    plural::{format_count, join_displayed, singular_or_plural},
};
use djdns_page::name::Name;

use super::{display_domain, shell_word::shell_quote};
use crate::problem::steps::RemedyPlace;

pub fn describe_unusable_name(name: &Name) -> Message {
    message!("`{}` cannot be a local name", display_domain(name))
        .step("Use letters, digits, `-` and `_`")
        .cause("A wildcard begins with `*.` and a domain, as in *.home.example")
        .joined(". ")
}

pub fn describe_hidden_page_name(name: &Name, page: &Name) -> String {
    format!(
        "for clients of this machine, {} hides that name of the page {}",
        display_domain(name),
        display_domain(page)
    )
}

pub fn describe_name_hidden_by_page(name: &Name, page: &Name) -> Message {
    message!(
        "the local name {} has no effect, because the page {} answers there",
        display_domain(name),
        display_domain(page)
    )
    .step(step!("Only an exact name that was set with " {"--local"} " wins over a page"))
}

pub fn describe_lasting_block(name: &Name) -> Message {
    message!("{} stays blocked, because it has the address 0.0.0.0 or ::", display_domain(name))
        .step(step!("To replace that address: " ["djdns set {} ADDRESS --local", shell_quote(name.to_host())]))
}

pub fn describe_unknown_format(file: &Path) -> Message {
    message!("{} is no list of local names", file.display())
        .cause("djdns reads hosts files, and the settings of Pi-hole, dnsmasq and Unbound, such as a line `192.168.1.20 nas.lan`")
}

/// For the names that an imported file blocks. `list` is the file, if it is better used as a blocklist.
pub fn describe_skipped_blocks(names: &[Name], list: Option<&Path>) -> Message {
    let entries = match list {
        Some(file) => shell_quote(file.display()),
        // With its final dot, a name is not taken for a file.
        None => join_displayed(names.iter().map(shell_quote), " "),
    };
    message!("skipped {} that the file blocks", format_count(names.len(), "name")).step(
        step!(
            ("To block {} here too: ", singular_or_plural(names.len(), "it", "them"))
            ["djdns block add {entries}"]
        )
        .action(RemedyPlace::Blocking),
    )
}

/// `lines` is a text such as "line 3".
pub fn describe_skipped_asterisk(lines: &str) -> Message {
    message!("left out {lines}: in this kind of file, a name with `*` is no wildcard").step(step!(
        "If you want one, set it yourself, as in "
        ["djdns set {} nas.lan --local", shell_quote("*.apps.lan")]
    ))
}
