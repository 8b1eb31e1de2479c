//! Plans the change of a `resolv.conf` that no program manages.

use std::net::IpAddr;

use djdns_base::util::message::message;
use djdns_client::Result;
use djdns_config::{resolv_conf::ResolvConf, system_dns::SAVED_RESOLV_CONF};

use super::{
    detect::{RESOLV_CONF, ResolverSetup, parse_nameservers},
    files::PathEntry,
    plan::{DesiredSetup, GENERATED_FILE_HEADER, SetupPlan},
};
use crate::api::SystemAdvice;

/// The script of vpnc and OpenConnect restores its copy only over a file with this comment.
pub(crate) const VPNC_MARKER: &str = "#@VPNC_GENERATED@";

/// Begins the comments that name the replaced servers.
const REPLACED_SERVER_PREFIX: &str = "# was: ";

/// Precedes the last line, which adds the pages to the search list. Of several such lines only the last counts.
const SEARCH_LINE_COMMENT: &str = "# with --search:";

pub(crate) fn plan_changes(found: &ResolverSetup, desired: &DesiredSetup) -> Result<SetupPlan> {
    let mut plan = SetupPlan::default();
    plan_resolv_conf_replacement(found, desired, &mut plan)?;
    if found.wsl && !found.kept {
        plan.add_note(message!("WSL replaces resolv.conf at every start").step(
            "To keep this file, set `generateResolvConf=false` under `[network]` in /etc/wsl.conf",
        ));
    } else if !found.kept {
        plan.add_note(SystemAdvice::DhcpMayReplace);
    }
    Ok(plan)
}

/// Adds the new file to a plan, and the old file or link, from which djdns reads the network's servers.
pub(crate) fn plan_resolv_conf_replacement(
    found: &ResolverSetup,
    desired: &DesiredSetup,
    plan: &mut SetupPlan,
) -> Result<()> {
    match &found.original {
        PathEntry::Symlink { .. } => {
            plan.files.push((SAVED_RESOLV_CONF.to_owned(), found.original.clone()));
        }
        file if file.to_text().is_empty() => {}
        file => plan.add_file(SAVED_RESOLV_CONF, file.to_text()),
    }
    plan.add_file(RESOLV_CONF, build_resolv_conf(&found.text, desired)?);
    Ok(())
}

/// The resolv.conf that names djdns in place of the original's servers.
pub(crate) fn build_resolv_conf(original: &str, desired: &DesiredSetup) -> Result<String> {
    let mut text = GENERATED_FILE_HEADER.to_owned();
    for address in parse_nameservers(original) {
        text += &format!("{REPLACED_SERVER_PREFIX}nameserver {address}\n");
    }
    for address in desired.resolv_conf_addresses()? {
        text += &format!("nameserver {address}\n");
    }

    let kept = ["search", "domain", "options", "sortlist", VPNC_MARKER];
    for line in original.lines() {
        if line.split_whitespace().next().is_some_and(|word| kept.contains(&word)) {
            text += &format!("{line}\n");
        }
    }

    if !desired.search.is_empty() {
        let mut search = ResolvConf::parse(original).search;
        search.retain(|domain| domain != "." && !desired.search.contains(domain));
        search.extend(desired.search.iter().cloned());
        text += &format!("{SEARCH_LINE_COMMENT}\nsearch {}\n", search.join(" "));
    }
    Ok(text)
}

/// Undoes [`build_resolv_conf`], except for the original's comments. `None` for any other text.
pub(crate) fn recover_original_text(replacement: &str) -> Option<String> {
    let is_local = |server: &&str| server.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if !parse_nameservers(replacement).first().is_some_and(is_local)
        || !replacement.contains(REPLACED_SERVER_PREFIX)
    {
        return None;
    }

    let mut text = String::new();
    for line in replacement
        .strip_prefix(GENERATED_FILE_HEADER)?
        .lines()
        .take_while(|line| *line != SEARCH_LINE_COMMENT)
    {
        if !line.starts_with("nameserver") {
            text += &format!("{}\n", line.trim_start_matches(REPLACED_SERVER_PREFIX));
        }
    }
    Some(text)
}
