//! Steps aside for another program that decides the machine's nameserver, which mostly is a VPN client.
//!
//! | the program | djdns |
//! |---|---|
//! | has replaced resolv.conf | changes nothing until it has put the file back |
//! | was there first | waits for its end, because only that program has the original |
//! | has a resolver that forwards to djdns | stays behind it, and takes the file back before the daemon goes |

use super::{commands::systemctl, fallback, record::ServiceRecord, units};
use crate::{
    api::upstream::CONTAINER_NAMESERVER,
    client::Result,
    features::system::{
        client::{
            apply,
            detect::{Governor, OPENRESOLV_HEAD, RESOLV_CONF, Sight, detect, nameservers},
            files::{Root, Thing},
            plain, probe,
            record::{RECORD, Record},
            writer::{self, Writer},
        },
        limits::FORWARDER_PROBES,
    },
};

/// Copies of a VPN's resolv.conf: while the VPN has the file, and after djdns or a DHCP client has overwritten it. In both cases the
/// VPN may still put the file of djdns back.
const HELD: &str = "/run/djdns-vpn-held";
const DISPLACED: &str = "/run/djdns-vpn-displaced";

/// Remembers a VPN's file, so that it stays the VPN's file while the tunnel reconnects.
pub(crate) fn remember(root: &Root, is_held: bool) -> Result<()> {
    let present = root.text(RESOLV_CONF);
    let known = root.text(HELD);
    if is_held {
        return if present == known { Ok(()) } else { root.put(HELD, &Thing::text(present)) };
    }
    if known.is_empty() {
        return Ok(());
    }

    if root.has(RECORD) && !nameservers(&present).iter().any(|server| server.starts_with("127.")) {
        root.put(DISPLACED, &Thing::text(known))?;
    }
    root.put(HELD, &Thing::Absent)
}

/// Notes that the present file is about to be overwritten.
fn displace(root: &Root) -> Result<()> {
    root.put(DISPLACED, &Thing::text(root.text(RESOLV_CONF)))?;
    root.put(HELD, &Thing::Absent)
}

/// The server of a running VPN whose file was overwritten.
pub(crate) fn displaced_server(root: &Root) -> Option<String> {
    let server = (*nameservers(&root.text(DISPLACED)).first()?).to_owned();
    writer::is_of_tunnel(root, &server).then_some(server)
}

/// Gives resolv.conf back to a VPN that forwards to djdns, now that the daemon answers again.
pub(crate) fn give_back(root: &Root) -> Result<()> {
    if !displaced_server(root).is_some_and(|server| probe::forwards_to_djdns(&server)) {
        return Ok(());
    }
    root.put(RESOLV_CONF, &root.read(DISPLACED)?)?;
    root.put(DISPLACED, &Thing::Absent)
}

/// Takes resolv.conf back from a VPN that has died without restoring it.
pub(crate) fn reclaim_if_dead(root: &Root) -> Result<()> {
    let is_down = |server: String| !writer::is_of_tunnel(root, &server);
    if apply::other_writer(root)?.is_some_and(is_down) && !probe::has_other_names() {
        return reclaim(root);
    }
    Ok(())
}

/// The first server of the program that has resolv.conf now, if djdns leaves the file to it.
pub(crate) fn holder(root: &Root, record: &ServiceRecord) -> Result<Option<String>> {
    if root.has(RECORD) {
        return apply::other_writer(root);
    }

    let text = root.text(RESOLV_CONF);
    let Some(&first) = nameservers(&text).first() else { return Ok(None) };
    let is_of_vpn = text == root.text(HELD) || writer::is_of_vpn(root, first);
    if record.lasting_server.as_deref() == Some(first) || !is_of_vpn {
        return Ok(None);
    }

    // A VPN that has registered with the machine's manager leaves the file to that manager.
    let found = detect(root, &Sight::new(root, None))?;
    let list = match found.manager {
        Governor::Plain => String::new(),
        Governor::Resolved => root.text("/run/systemd/resolve/resolv.conf"),
        _ => found.text,
    };
    let is_registered = nameservers(&list).contains(&first);
    Ok((!is_registered).then(|| first.to_owned()))
}

/// The tunnel's server that is this machine's own: in the saved original, or with `force` in the present file.
pub(crate) fn lasting_server(
    root: &Root,
    previous: Option<&ServiceRecord>,
    force: bool,
) -> Option<String> {
    let held = Record::load(root).unwrap_or_default();
    let saved = held.as_ref().and_then(Record::resolv_conf).map(|change| change.before.content());

    for text in [force.then(|| root.text(RESOLV_CONF)), saved].into_iter().flatten() {
        if let Some(first) = nameservers(&text).first().filter(|server| writer::is_of_vpn(root, server)) {
            return Some((*first).to_owned());
        }
    }
    previous?.lasting_server.clone()
}

/// Whether programs ask a VPN's server first, so that the guard changes nothing.
pub(crate) fn is_in_front(root: &Root, record: &ServiceRecord) -> bool {
    holder(root, record).is_ok_and(|holder| holder.is_some())
        || Forwarder::default().check(root, None, true)
}

/// Remembers whether the machine's first other server forwards to djdns. That can be asked only while the daemon answers.
#[derive(Default)]
pub(crate) struct Forwarder {
    server: String,
    probes: u32,
    forwards: bool,
}

impl Forwarder {
    pub(crate) fn check(&mut self, root: &Root, holder: Option<&str>, is_answering: bool) -> bool {
        // Debian's resolvconf lists a VPN's server after djdns.
        let text = root.text(RESOLV_CONF);
        let relay = CONTAINER_NAMESERVER.to_string();
        let is_other = |server: &&str| !server.starts_with("127.") && *server != relay;
        let listed = nameservers(&text).into_iter().find(is_other);
        let server = holder.or(listed).unwrap_or_default();
        if server != self.server {
            *self = Forwarder { server: server.to_owned(), ..Forwarder::default() };
        }

        if is_answering && !self.forwards && self.probes < FORWARDER_PROBES {
            self.probes += 1;
            let is_vpn = holder.is_some() || writer::is_of_vpn(root, server);
            self.forwards = is_vpn && probe::forwards_to_djdns(server);
        }
        self.forwards
    }
}

/// Overwrites another program's resolv.conf with the file of djdns. The saved original stays.
pub(crate) fn reclaim(root: &Root) -> Result<()> {
    let Some(held) = Record::load(root)? else { return Ok(()) };
    let Some(file) = own_file(&held) else { return Ok(()) };

    displace(root)?;
    root.put(RESOLV_CONF, &file)
}

/// The resolv.conf of a set-up in which that file names only djdns.
pub(crate) fn own_file(held: &Record) -> Option<Thing> {
    if held.manager != Governor::Openresolv.name() {
        return Some(held.resolv_conf()?.after.clone());
    }

    let mut text = format!("{OPENRESOLV_HEAD}\n");
    for server in held.desired.plain_addresses().ok()? {
        text += &format!("nameserver {server}\n");
    }
    Some(Thing::text(text))
}

/// Restores the original if a VPN has put the file of djdns back after the set-up was undone.
pub(crate) fn repair(root: &Root) -> Result<()> {
    if root.has(RECORD) {
        return Ok(());
    }
    match plain::original_of(&root.read(RESOLV_CONF)?.content()) {
        Some(original) => root.put(RESOLV_CONF, &Thing::text(original)),
        None => Ok(()),
    }
}

/// Prepares the fallback with this version's script, and with the original that the present resolv.conf shows.
///
/// Version 0.5 has saved a VPN's file as the original, and its script would overwrite the file of a running VPN.
pub(crate) fn renew_fallback(root: &Root) -> Result<()> {
    let Some(mut held) = Record::load(root)?.filter(|_| fallback::is_prepared(root)) else {
        return Ok(());
    };
    if matches!(writer::find(root, &held)?, Writer::Network(_)) {
        apply::adopt(root, false)?;
        held = Record::load(root)?.unwrap_or(held);
    }
    fallback::prepare(root, &held, fallback::is_allowed(root))
}

/// Undoes the set-up for good, while the daemon still answers. Returns true if a VPN keeps resolv.conf for now.
pub(crate) fn undo(root: &Root, record: Option<&ServiceRecord>) -> anyhow::Result<bool> {
    let has_own_file = matches!(Record::load(root), Ok(Some(held)) if own_file(&held).is_some());
    let holder = apply::other_writer(root).unwrap_or_default().filter(|_| has_own_file);
    let works_alone = holder
        .as_ref()
        .is_some_and(|server| !probe::forwards_to_djdns(server) && probe::has_other_names());

    let present = root.read(RESOLV_CONF)?;
    if holder.is_some() {
        reclaim(root)?;
    }
    fallback::run(root)?;
    repair(root)?;

    let original = root.read(RESOLV_CONF)?;
    if works_alone {
        root.put(RESOLV_CONF, &present)?;
    }

    let address = record.and_then(|record| record.address).filter(|_| root.has(DISPLACED));
    for copy in [HELD, DISPLACED] {
        root.put(copy, &Thing::Absent)?;
    }
    let Some(address) = address else { return Ok(works_alone) };

    // The VPN will put the file of djdns back when no daemon answers any more.
    root.put(units::ORIGINAL, &original)?;
    for (path, thing) in units::cleanup_files(address.ip()) {
        root.put(&path, &thing)?;
    }
    systemctl(&["daemon-reload"])?;
    systemctl(&["restart", units::CLEANUP])?;
    Ok(works_alone)
}
