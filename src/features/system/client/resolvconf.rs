//! Plans the change for the two programs called resolvconf: Debian's and openresolv.
//!
//! Debian's has a `head` file for its output, openresolv a setting (resolvconf(8), resolvconf.conf(5)).
//! Tested with running versions 1.94 and 3.13.

use super::{
    detect::Sight,
    plan::{DesiredSetup, HEAD, Plan},
};
use crate::{api::upstream::CONTAINER_NAMESERVER, client::Result};

const PARTS_HEAD: &str = "/etc/resolvconf/resolv.conf.d/head";
const PARTS_BASE: &str = "/etc/resolvconf/resolv.conf.d/base";
const SETTINGS: &str = "/etc/resolvconf.conf";

/// The plan for Debian's resolvconf.
///
/// djdns is listed first. The update.d/libc script always appends the servers of the network.
pub(crate) fn plan_parts(sight: &Sight, desired: &DesiredSetup) -> Result<Plan> {
    let mut plan = Plan::default();
    let lines: String = desired
        .plain_addresses()?
        .iter()
        .map(|address| format!("nameserver {address}\n"))
        .collect();
    plan.put(PARTS_HEAD, format!("{}{HEAD}{lines}", whole(sight.text(PARTS_HEAD)?)));
    if !desired.search.is_empty() {
        // resolvconf merges this file's search list with the lists of the networks.
        let line = format!("search {}\n", desired.search.join(" "));
        plan.put(PARTS_BASE, format!("{}{HEAD}{line}", whole(sight.text(PARTS_BASE)?)));
    }
    plan.run("resolvconf -u");
    plan.note(
        "resolvconf also lists the network's nameservers, so programs query them when djdns fails",
    );
    Ok(plan)
}

/// The plan for openresolv, which lists only local servers if there is one (`resolv_conf_local_only`).
pub(crate) fn plan_settings(sight: &Sight, desired: &DesiredSetup) -> Result<Plan> {
    let mut plan = Plan::default();
    let addresses: Vec<String> =
        desired.plain_addresses()?.iter().map(ToString::to_string).collect();
    // A shell reads the file, so the last value counts.
    let mut lines = format!("name_servers=\"{}\"\n", addresses.join(" "));
    if desired.with_relay {
        let default = "127.* 0.0.0.0 255.255.255.255 ::1";
        lines +=
            &format!("local_nameservers=\"${{local_nameservers:-{default}}} {CONTAINER_NAMESERVER}\"\n");
    }
    if !desired.search.is_empty() {
        let search = desired.search.join(" ");
        lines += &format!("search_domains_append=\"$search_domains_append {search}\"\n");
    }
    plan.put(SETTINGS, format!("{}{HEAD}{lines}", whole(sight.text(SETTINGS)?)));
    plan.run("resolvconf -u");
    Ok(plan)
}

/// The text with a line feed at the end.
fn whole(text: String) -> String {
    if text.is_empty() || text.ends_with('\n') { text } else { text + "\n" }
}
