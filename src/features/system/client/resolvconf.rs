//! Plans the change for the two programs called resolvconf: Debian's and openresolv.
//!
//! Debian's has a `head` file for its output, openresolv a setting (resolvconf(8), resolvconf.conf(5)).
//! Tested with running versions 1.94 and 3.13.
//!
//! Debian's lists the network's servers after djdns, so a program that starts before djdns can send a page name to these servers.

use djdns_client::Result;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use super::{
    detect::OriginalFiles,
    plan::{DesiredSetup, GENERATED_FILE_HEADER, SetupPlan},
};

const DEBIAN_HEAD_FILE: &str = "/etc/resolvconf/resolv.conf.d/head";
const DEBIAN_BASE_FILE: &str = "/etc/resolvconf/resolv.conf.d/base";
const OPENRESOLV_CONFIG: &str = "/etc/resolvconf.conf";

/// The plan for Debian's resolvconf.
///
/// djdns is listed first. The update.d/libc script always appends the servers of the network.
pub(crate) fn plan_debian_resolvconf(
    sight: &OriginalFiles,
    desired: &DesiredSetup,
) -> Result<SetupPlan> {
    let mut plan = SetupPlan::default();
    let lines: String = desired
        .resolv_conf_addresses()?
        .iter()
        .map(|address| format!("nameserver {address}\n"))
        .collect();
    plan.add_file(
        DEBIAN_HEAD_FILE,
        format!(
            "{}{GENERATED_FILE_HEADER}{lines}",
            with_trailing_newline(sight.read_text(DEBIAN_HEAD_FILE)?)
        ),
    );
    if !desired.search.is_empty() {
        // resolvconf merges this file's search list with the lists of the networks.
        let line = format!("search {}\n", desired.search.join(" "));
        plan.add_file(
            DEBIAN_BASE_FILE,
            format!(
                "{}{GENERATED_FILE_HEADER}{line}",
                with_trailing_newline(sight.read_text(DEBIAN_BASE_FILE)?)
            ),
        );
    }
    plan.add_command("resolvconf -u");
    plan.add_note(
        "resolvconf also lists the network's nameservers, so programs query them when djdns fails",
    );
    Ok(plan)
}

/// The plan for openresolv, which lists only local servers if there is one (`resolv_conf_local_only`).
pub(crate) fn plan_openresolv(sight: &OriginalFiles, desired: &DesiredSetup) -> Result<SetupPlan> {
    let mut plan = SetupPlan::default();
    let addresses: Vec<String> =
        desired.resolv_conf_addresses()?.iter().map(ToString::to_string).collect();
    // A shell reads the file, so the last value counts.
    let mut lines = format!("name_servers=\"{}\"\n", addresses.join(" "));
    if desired.with_relay {
        let default = "127.* 0.0.0.0 255.255.255.255 ::1";
        lines += &format!(
            "local_nameservers=\"${{local_nameservers:-{default}}} {CONTAINER_NAMESERVER}\"\n"
        );
    }
    if !desired.search.is_empty() {
        let search = desired.search.join(" ");
        lines += &format!("search_domains_append=\"$search_domains_append {search}\"\n");
    }
    plan.add_file(
        OPENRESOLV_CONFIG,
        format!(
            "{}{GENERATED_FILE_HEADER}{lines}",
            with_trailing_newline(sight.read_text(OPENRESOLV_CONFIG)?)
        ),
    );
    plan.add_command("resolvconf -u");
    Ok(plan)
}

/// The text with a line feed at the end.
fn with_trailing_newline(text: String) -> String {
    if text.is_empty() || text.ends_with('\n') { text } else { text + "\n" }
}
