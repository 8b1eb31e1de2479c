//! Steps aside for another program that decides the machine's nameserver, which mostly is a VPN client.
//!
//! | the program | djdns |
//! |---|---|
//! | has replaced resolv.conf | changes nothing until it has put the file back |
//! | was there first | waits for its end, because only that program has the original |
//! | has a resolver that forwards to djdns | stays behind it, and takes the file back before the daemon goes |
//!
//! If the user has refused the fallback, the other program's file is overwritten, unless it is a link to the file of a resolver
//! manager. A VPN that forwards to djdns loses its entry when the fallback applies, and has to be restarted after `disable`.

use djdns_client::Result;
use djdns_diagnostics::upstream::CONTAINER_NAMESERVER;

use super::{commands::systemctl, fallback, record::ServiceRecord, units};
use crate::{
    client::{
        apply,
        detect::{
            OPENRESOLV_HEADER, OriginalFiles, RESOLV_CONF, ResolvConfManager,
            detect_resolver_setup, parse_nameservers,
        },
        files::{FilesystemRoot, PathEntry},
        plain, probe,
        record::{ChangeRecord, RECORD_FILE},
        writer,
        writer::ResolvConfWriter,
    },
    limits::FORWARDER_PROBES,
};

/// Copies of a VPN's resolv.conf: while the VPN has the file, and after djdns or a DHCP client has overwritten it. In both cases the
/// VPN may still put the file of djdns back.
const VPN_ACTIVE_COPY: &str = "/run/djdns-vpn-held";
const VPN_DISPLACED_COPY: &str = "/run/djdns-vpn-displaced";

/// Remembers a VPN's file, so that it stays the VPN's file while the tunnel reconnects.
pub(crate) fn save_vpn_resolv_conf(root: &FilesystemRoot, is_held: bool) -> Result<()> {
    let present = root.read_text(RESOLV_CONF);
    let known = root.read_text(VPN_ACTIVE_COPY);
    if is_held {
        return if present == known {
            Ok(())
        } else {
            root.replace_atomically(VPN_ACTIVE_COPY, &PathEntry::from_text(present))
        };
    }
    if known.is_empty() {
        return Ok(());
    }

    if root.exists(RECORD_FILE)
        && !parse_nameservers(&present).iter().any(|server| server.starts_with("127."))
    {
        root.replace_atomically(VPN_DISPLACED_COPY, &PathEntry::from_text(known))?;
    }
    root.replace_atomically(VPN_ACTIVE_COPY, &PathEntry::Absent)
}

/// Notes that the present file is about to be overwritten.
fn record_displaced_file(root: &FilesystemRoot) -> Result<()> {
    root.replace_atomically(
        VPN_DISPLACED_COPY,
        &PathEntry::from_text(root.read_text(RESOLV_CONF)),
    )?;
    root.replace_atomically(VPN_ACTIVE_COPY, &PathEntry::Absent)
}

/// The server of a running VPN whose file was overwritten.
pub(crate) fn displaced_server(root: &FilesystemRoot) -> Option<String> {
    let server = (*parse_nameservers(&root.read_text(VPN_DISPLACED_COPY)).first()?).to_owned();
    writer::is_private_tunnel_server(root, &server).then_some(server)
}

/// Gives resolv.conf back to a VPN that forwards to djdns, now that the daemon answers again.
pub(crate) fn return_resolv_conf_to_vpn(root: &FilesystemRoot) -> Result<()> {
    if !displaced_server(root).is_some_and(|server| probe::forwards_to_djdns(&server)) {
        return Ok(());
    }
    root.replace_atomically(RESOLV_CONF, &root.read(VPN_DISPLACED_COPY)?)?;
    root.replace_atomically(VPN_DISPLACED_COPY, &PathEntry::Absent)
}

/// Takes resolv.conf back from a VPN that has died without restoring it.
pub(crate) fn reclaim_from_dead_vpn(root: &FilesystemRoot) -> Result<()> {
    let is_down = |server: String| !writer::is_private_tunnel_server(root, &server);
    if apply::find_foreign_nameserver(root)?.is_some_and(is_down)
        && !probe::can_resolve_external_names()
    {
        return reclaim_resolv_conf(root);
    }
    Ok(())
}

/// The first server of the program that has resolv.conf now, if djdns leaves the file to it.
pub(crate) fn active_vpn_server(
    root: &FilesystemRoot,
    record: &ServiceRecord,
) -> Result<Option<String>> {
    if root.exists(RECORD_FILE) {
        return apply::find_foreign_nameserver(root);
    }

    let text = root.read_text(RESOLV_CONF);
    let Some(&first) = parse_nameservers(&text).first() else { return Ok(None) };
    let is_of_vpn = text == root.read_text(VPN_ACTIVE_COPY) || writer::is_vpn_server(root, first);
    if record.lasting_server.as_deref() == Some(first) || !is_of_vpn {
        return Ok(None);
    }

    // A VPN that has registered with the machine's manager leaves the file to that manager.
    let found = detect_resolver_setup(root, &OriginalFiles::new(root, None))?;
    let list = match found.manager {
        ResolvConfManager::Plain => String::new(),
        ResolvConfManager::Resolved => root.read_text("/run/systemd/resolve/resolv.conf"),
        _ => found.text,
    };
    let is_registered = parse_nameservers(&list).contains(&first);
    Ok((!is_registered).then(|| first.to_owned()))
}

/// The tunnel's server that is this machine's own: in the saved original, or with `force` in the present file.
pub(crate) fn find_permanent_tunnel_server(
    root: &FilesystemRoot,
    previous: Option<&ServiceRecord>,
    force: bool,
) -> Option<String> {
    let held = ChangeRecord::load(root).unwrap_or_default();
    let saved = held
        .as_ref()
        .and_then(ChangeRecord::resolv_conf_change)
        .map(|change| change.before.to_text());

    for text in [force.then(|| root.read_text(RESOLV_CONF)), saved].into_iter().flatten() {
        if let Some(first) =
            parse_nameservers(&text).first().filter(|server| writer::is_vpn_server(root, server))
        {
            return Some((*first).to_owned());
        }
    }
    previous?.lasting_server.clone()
}

/// Whether programs ask a VPN's server first, so that the guard changes nothing.
pub(crate) fn is_vpn_queried_first(root: &FilesystemRoot, record: &ServiceRecord) -> bool {
    active_vpn_server(root, record).is_ok_and(|holder| holder.is_some())
        || ForwardingProbe::default().check_forwards_to_djdns(root, None, true)
}

/// Remembers whether the machine's first other server forwards to djdns. That can be asked only while the daemon answers.
#[derive(Default)]
pub(crate) struct ForwardingProbe {
    server: String,
    probes: u32,
    forwards: bool,
}

impl ForwardingProbe {
    pub(crate) fn check_forwards_to_djdns(
        &mut self,
        root: &FilesystemRoot,
        holder: Option<&str>,
        is_answering: bool,
    ) -> bool {
        // Debian's resolvconf lists a VPN's server after djdns.
        let text = root.read_text(RESOLV_CONF);
        let relay = CONTAINER_NAMESERVER.to_string();
        let is_other = |server: &&str| !server.starts_with("127.") && *server != relay;
        let listed = parse_nameservers(&text).into_iter().find(is_other);
        let server = holder.or(listed).unwrap_or_default();
        if server != self.server {
            *self = ForwardingProbe { server: server.to_owned(), ..ForwardingProbe::default() };
        }

        if is_answering && !self.forwards && self.probes < FORWARDER_PROBES {
            self.probes += 1;
            let is_vpn = holder.is_some() || writer::is_vpn_server(root, server);
            self.forwards = is_vpn && probe::forwards_to_djdns(server);
        }
        self.forwards
    }
}

/// Overwrites another program's resolv.conf with the file of djdns. The saved original stays.
pub(crate) fn reclaim_resolv_conf(root: &FilesystemRoot) -> Result<()> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(()) };
    let Some(file) = djdns_resolv_conf(&held) else { return Ok(()) };

    record_displaced_file(root)?;
    root.replace_atomically(RESOLV_CONF, &file)
}

/// The resolv.conf of a set-up in which that file names only djdns.
pub(crate) fn djdns_resolv_conf(held: &ChangeRecord) -> Option<PathEntry> {
    if held.manager != ResolvConfManager::Openresolv.name() {
        return Some(held.resolv_conf_change()?.after.clone());
    }

    let mut text = format!("{OPENRESOLV_HEADER}\n");
    for server in held.desired.resolv_conf_addresses().ok()? {
        text += &format!("nameserver {server}\n");
    }
    Some(PathEntry::from_text(text))
}

/// Restores the original if a VPN has put the file of djdns back after the set-up was undone.
pub(crate) fn repair_stale_resolv_conf(root: &FilesystemRoot) -> Result<()> {
    if root.exists(RECORD_FILE) {
        return Ok(());
    }
    match plain::recover_original_text(&root.read(RESOLV_CONF)?.to_text()) {
        Some(original) => root.replace_atomically(RESOLV_CONF, &PathEntry::from_text(original)),
        None => Ok(()),
    }
}

/// Prepares the fallback with this version's script, and with the original that the present resolv.conf shows.
///
/// Version 0.5 has saved a VPN's file as the original, and its script would overwrite the file of a running VPN.
pub(crate) fn regenerate_fallback_script(root: &FilesystemRoot) -> Result<()> {
    let Some(mut held) = ChangeRecord::load(root)?.filter(|_| fallback::is_prepared(root)) else {
        return Ok(());
    };
    if matches!(writer::detect_writer(root, &held)?, ResolvConfWriter::Network(_)) {
        apply::adopt_resolv_conf(root, false)?;
        held = ChangeRecord::load(root)?.unwrap_or(held);
    }
    fallback::prepare_script(root, &held, fallback::is_allowed(root))
}

/// Undoes the set-up for good, while the daemon still answers. Returns true if a VPN keeps resolv.conf for now.
pub(crate) fn undo_setup(
    root: &FilesystemRoot,
    record: Option<&ServiceRecord>,
) -> anyhow::Result<bool> {
    let has_own_file =
        matches!(ChangeRecord::load(root), Ok(Some(held)) if djdns_resolv_conf(&held).is_some());
    let holder = apply::find_foreign_nameserver(root).unwrap_or_default().filter(|_| has_own_file);
    let works_alone = holder.as_ref().is_some_and(|server| {
        !probe::forwards_to_djdns(server) && probe::can_resolve_external_names()
    });

    let present = root.read(RESOLV_CONF)?;
    if holder.is_some() {
        reclaim_resolv_conf(root)?;
    }
    fallback::run_script(root)?;
    repair_stale_resolv_conf(root)?;

    let original = root.read(RESOLV_CONF)?;
    if works_alone {
        root.replace_atomically(RESOLV_CONF, &present)?;
    }

    let address =
        record.and_then(|record| record.address).filter(|_| root.exists(VPN_DISPLACED_COPY));
    for copy in [VPN_ACTIVE_COPY, VPN_DISPLACED_COPY] {
        root.replace_atomically(copy, &PathEntry::Absent)?;
    }
    let Some(address) = address else { return Ok(works_alone) };

    // The VPN will put the file of djdns back when no daemon answers any more.
    root.replace_atomically(units::ORIGINAL_RESOLV_CONF, &original)?;
    for (path, thing) in units::cleanup_unit_files(address.ip()) {
        root.replace_atomically(&path, &thing)?;
    }
    systemctl(&["daemon-reload"])?;
    systemctl(&["restart", units::CLEANUP_UNIT])?;
    Ok(works_alone)
}
