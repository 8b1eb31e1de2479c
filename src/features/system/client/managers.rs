//! Plans the change of a machine for the program that manages its `resolv.conf`.
//!
//! Each manager has a file of its own with the settings that it understands. Nothing is written here.
//!
//! | manager | what is written | the upstreams afterwards |
//! |---|---|---|
//! | systemd-resolved | nothing with `djdns0`, or else a drop-in or delegate file | a full VPN's servers, or the links' servers and `DNS=` |
//! | NetworkManager | `dns=none` in a drop-in, and `resolv.conf` | NetworkManager's list |
//! | resolvconf, openresolv | a `head` file, or `name_servers=` | the interfaces' servers |
//! | none | `resolv.conf`, unless it is immutable | the servers of the old file, or a DHCP client's newer servers |
//!
//! Pages have no DNSSEC signatures, so a validating resolver would reject their names. Their domains therefore get negative trust
//! anchors in systemd-resolved, and in an Unbound whose configuration includes `unbound.conf.d`.

use djdns_base::util::message::{message, step};
use djdns_client::{ClientError, Result};

use super::{
    detect::{OriginalFiles, RESOLV_CONF, ResolvConfManager, ResolverSetup},
    network_manager, plain,
    plan::{DesiredSetup, GENERATED_FILE_HEADER, SetupPlan},
    resolvconf, resolved,
};

/// Plans the changes for a machine.
///
/// # Errors
/// When the machine does not support the options, with an alternative.
pub(crate) fn plan_for_manager(
    found: &ResolverSetup,
    sight: &OriginalFiles,
    desired: &DesiredSetup,
) -> Result<SetupPlan> {
    if desired.split && desired.domains.is_empty() {
        return Err(ClientError::refused(
            message!("the domains of your pages are not known")
                .step(step!("Start the daemon, or name them with " {"--domain"}))
                .joined(". "),
        ));
    }
    let mut plan = match found.manager {
        // The guard keeps the link, which needs no file.
        ResolvConfManager::Resolved if desired.by_link => Ok(SetupPlan::default()),
        ResolvConfManager::Resolved => resolved::plan_changes(found, desired),
        manager if desired.split => Err(split_unsupported_error(manager)),
        ResolvConfManager::NetworkManager => network_manager::plan_changes(found, desired),
        ResolvConfManager::Resolvconf => resolvconf::plan_debian_resolvconf(sight, desired),
        ResolvConfManager::Openresolv => resolvconf::plan_openresolv(sight, desired),
        ResolvConfManager::Plain => plain::plan_changes(found, desired),
    }?;
    if found.resolved_beside {
        // systemd-resolved would treat the server in resolv.conf as one of several.
        let mut beside = resolved::plan_changes(found, desired)?;
        beside.notes.clear();
        plan.files.append(&mut beside.files);
        plan.commands.append(&mut beside.commands);
    }
    let touches = plan.files.iter().any(|(path, _)| path == RESOLV_CONF);
    if touches && found.immutable {
        return Err(ClientError::refused(
            message!("{RESOLV_CONF} is marked as immutable")
                .step(step!("To allow changes, run "["sudo chattr -i {RESOLV_CONF}"]))
                .joined(". "),
        ));
    }
    if touches && found.mounted {
        plan.add_note(
            message!("{RESOLV_CONF} is a mount point, as in containers")
                .cause("The next start of the container may restore the old file")
                .step(step!("It is better to set the nameserver in the container engine (" ["--dns"] ")")),
        );
    } else if touches && found.container {
        plan.add_note("this is a container, and its next start may restore the old resolv.conf");
    }
    if found.has_docker
        && !desired.with_relay
        && (touches || found.manager == ResolvConfManager::Openresolv)
    {
        plan.add_note(
            message!("Docker now gives Google's nameservers to containers in its default network")
                .step("To choose their servers, set `dns` in /etc/docker/daemon.json"),
        );
    }
    plan_unbound_exemptions(found, desired, &mut plan);
    Ok(plan)
}

fn split_unsupported_error(manager: ResolvConfManager) -> ClientError {
    let who = match manager {
        ResolvConfManager::Plain => "a plain resolv.conf".to_owned(),
        manager => format!("{} as it is set up here", manager.name()),
    };
    ClientError::refused(
        message!("{who} cannot send only some domains to djdns")
            .step(step!("Leave out " {"--split"} ", or install systemd-resolved")),
    )
}

/// Exempts names of pages from Unbound's validation, since they are not signed by DNSSEC.
fn plan_unbound_exemptions(found: &ResolverSetup, desired: &DesiredSetup, plan: &mut SetupPlan) {
    if !found.unbound || desired.domains.is_empty() {
        return;
    }
    let lines: String = desired
        .domains
        .iter()
        .map(|domain| format!("    domain-insecure: \"{domain}\"\n"))
        .collect();
    if found.unbound_parts {
        let path = "/etc/unbound/unbound.conf.d/djdns.conf";
        plan.add_file(path, format!("{GENERATED_FILE_HEADER}server:\n{lines}"));
        plan.add_command("systemctl try-reload-or-restart unbound");
    } else {
        plan.add_note(
            message!("Unbound rejects page names, because they are not signed by DNSSEC")
                .step("Add this to the `server:` section of unbound.conf:")
                .cause(lines.trim_end()),
        );
    }
}
