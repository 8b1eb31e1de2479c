//! Plans the change for NetworkManager, which is configured to leave `/etc/resolv.conf` alone.
//!
//! The setting is `dns=none` (NetworkManager.conf(5)). With it NetworkManager still writes
//! /run/NetworkManager/no-stub-resolv.conf, from which djdns reads the network's servers
//! (`update_resolv_conf_no_stub` of its source; tested with a running NetworkManager).
//!
//! `--split` is not supported: NetworkManager's dnsmasq could do it, but would take the port of djdns.

use super::{
    detect::ResolverSetup,
    plain,
    plan::{DesiredSetup, HEAD, Plan},
};
use crate::client::Result;

const DROP_INS: &str = "/etc/NetworkManager/conf.d";

pub(crate) fn plan(found: &ResolverSetup, desired: &DesiredSetup) -> Result<Plan> {
    let mut plan = Plan::default();
    let path = format!("{DROP_INS}/{}", found.network_manager_part);
    plan.put(&path, format!("{HEAD}[main]\ndns=none\n"));
    plain::replace(found, desired, &mut plan)?;
    // NetworkManager applies the setting only after a reload.
    plan.run("nmcli general reload");
    if found.network_manager_dns.as_deref() == Some("dnsmasq") {
        plan.note(
            "NetworkManager's dnsmasq stops, so queries for VPN names no longer go to the VPN's servers",
        );
    }
    Ok(plan)
}
