//! Plans the change of a `resolv.conf` that no program manages.

use std::net::IpAddr;

use super::{
    detect::{RESOLV_CONF, ResolverSetup, nameservers},
    files::Thing,
    plan::{DesiredSetup, HEAD, Plan},
};
use crate::{
    client::Result,
    config::{resolv_conf::ResolvConf, system_dns::REPLACED},
    features::system::api::Advice,
};

/// The script of vpnc and OpenConnect restores its copy only over a file with this comment.
pub(crate) const VPNC_MARK: &str = "#@VPNC_GENERATED@";

/// Begins the comments that name the replaced servers.
const WAS: &str = "# was: ";

/// Precedes the last line, which adds the pages to the search list. Of several such lines only the last counts.
const SEARCH_HEAD: &str = "# with --search:";

pub(crate) fn plan(found: &ResolverSetup, desired: &DesiredSetup) -> Result<Plan> {
    let mut plan = Plan::default();
    replace(found, desired, &mut plan)?;
    if found.wsl && !found.kept {
        plan.note(
            "WSL replaces resolv.conf at every start\n\
                 To keep this file, set `generateResolvConf=false` under \
             `[network]` in /etc/wsl.conf",
        );
    } else if !found.kept {
        plan.note(Advice::DhcpMayReplace.to_string());
    }
    Ok(plan)
}

/// Adds the new file to a plan, and the old file or link, from which djdns reads the network's servers.
pub(crate) fn replace(found: &ResolverSetup, desired: &DesiredSetup, plan: &mut Plan) -> Result<()> {
    match &found.original {
        Thing::Symlink { .. } => plan.files.push((REPLACED.to_owned(), found.original.clone())),
        file if file.content().is_empty() => {}
        file => plan.put(REPLACED, file.content()),
    }
    plan.put(RESOLV_CONF, replacement(&found.text, desired)?);
    Ok(())
}

/// The resolv.conf that names djdns in place of the original's servers.
pub(crate) fn replacement(original: &str, desired: &DesiredSetup) -> Result<String> {
    let mut text = HEAD.to_owned();
    for address in nameservers(original) {
        text += &format!("{WAS}nameserver {address}\n");
    }
    for address in desired.plain_addresses()? {
        text += &format!("nameserver {address}\n");
    }

    let kept = ["search", "domain", "options", "sortlist", VPNC_MARK];
    for line in original.lines() {
        if line.split_whitespace().next().is_some_and(|word| kept.contains(&word)) {
            text += &format!("{line}\n");
        }
    }

    if !desired.search.is_empty() {
        let mut search = ResolvConf::parse(original).search;
        search.retain(|domain| domain != "." && !desired.search.contains(domain));
        search.extend(desired.search.iter().cloned());
        text += &format!("{SEARCH_HEAD}\nsearch {}\n", search.join(" "));
    }
    Ok(text)
}

/// Undoes [`replacement`], except for the original's comments. `None` for any other text.
pub(crate) fn original_of(replacement: &str) -> Option<String> {
    let is_local = |server: &&str| server.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if !nameservers(replacement).first().is_some_and(is_local) || !replacement.contains(WAS) {
        return None;
    }

    let mut text = String::new();
    for line in replacement.strip_prefix(HEAD)?.lines().take_while(|line| *line != SEARCH_HEAD) {
        if !line.starts_with("nameserver") {
            text += &format!("{}\n", line.trim_start_matches(WAS));
        }
    }
    Some(text)
}
