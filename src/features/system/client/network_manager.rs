//! Plans the change for NetworkManager, which is configured to leave `/etc/resolv.conf` alone.
//!
//! The setting is `dns=none` (NetworkManager.conf(5)). With it NetworkManager still writes
//! /run/NetworkManager/no-stub-resolv.conf, from which djdns reads the network's servers
//! (`update_resolv_conf_no_stub` of its source; tested with a running NetworkManager).
//!
//! `--split` is not supported: NetworkManager's dnsmasq could do it, but would take the port of djdns.

use djdns_client::Result;

use super::{
    detect::ResolverSetup,
    plain,
    plan::{DesiredSetup, GENERATED_FILE_HEADER, SetupPlan},
};

const DROP_IN_DIR: &str = "/etc/NetworkManager/conf.d";

pub(crate) fn plan_changes(found: &ResolverSetup, desired: &DesiredSetup) -> Result<SetupPlan> {
    let mut plan = SetupPlan::default();
    let path = format!("{DROP_IN_DIR}/{}", found.network_manager_part);
    plan.add_file(&path, format!("{GENERATED_FILE_HEADER}[main]\ndns=none\n"));
    plain::plan_resolv_conf_replacement(found, desired, &mut plan)?;
    // NetworkManager applies the setting only after a reload.
    plan.add_command("nmcli general reload");
    if found.network_manager_dns.as_deref() == Some("dnsmasq") {
        plan.add_note(
            "NetworkManager's dnsmasq stops, so queries for VPN names no longer go to the VPN's servers",
        );
    }
    Ok(plan)
}
