//! Sets the A and AAAA records of followed names to this machine's addresses (U1).
//!
//! An unknown address changes nothing, and neither does a machine without any address. The record of a missing address
//! family is removed after [`FOLLOW_ABSENCE`].

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::sync::Notify;

use super::{
    Node,
    addresses::{self, ADDRESS_TYPES, Evidence, Reading},
    hooks::NodeHooks,
    name_keys::NameKey,
};
use crate::{
    api::{names::Scope, problem::NameProblem},
    hooks::Features,
    limits::{FOLLOW_ABSENCE, FOLLOW_RETRY, FOLLOW_TTL_SECONDS},
    page::{change::Change, entry::RecordSets, name::Name, record::RecordType},
    time::Tick,
    util::{mutex::lock, octets},
};

/// The state of following.
#[derive(Default)]
pub(crate) struct Follower {
    /// Notified when this machine's addresses may have changed.
    pub due: Notify,
    /// Whether the last pass found neither a followed name nor a lost address.
    is_idle: AtomicBool,
    /// For the public and the local addresses. Locked during a whole pass, so that an older reading cannot overwrite a newer one.
    absences: Mutex<[Absence; 2]>,
    /// Lock nothing else while this is locked.
    troubles: Mutex<BTreeMap<Name, NameProblem>>,
}

impl Follower {
    /// Whether another pass would do nothing unless an address has changed.
    pub(crate) fn is_idle(&self) -> bool {
        self.is_idle.load(Ordering::Relaxed)
    }
}

/// Since when the IPv4 and the IPv6 address of a scope are missing while the other address is not.
#[derive(Default)]
struct Absence([Option<Tick>; 2]);

impl Absence {
    /// Returns the addresses to publish, in which a short absence counts as unknown, and the time until that changes.
    fn settle(
        &mut self,
        mut readings: [Reading; 2],
        now: Tick,
    ) -> ([Reading; 2], Option<Duration>) {
        let has_address = readings.iter().any(|reading| reading.known().is_some());
        let mut left = None;
        for (reading, since) in readings.iter_mut().zip(&mut self.0) {
            let is_absent = *reading == Reading::Absent;
            *since = (is_absent && has_address).then(|| since.unwrap_or(now));
            let end = since.map(|since| since + FOLLOW_ABSENCE);
            if is_absent && end.is_none_or(|end| now < end) {
                *reading = Reading::Unknown;
                left = end.map(|end| end.since(now));
            }
        }
        (readings, left)
    }
}

/// Records this machine's addresses, and changes the followed names that differ from them. Waits for the disk.
///
/// Returns the time after which it has to be called again, even if no address changes.
pub(crate) fn follow(node: &Node, gather: &dyn Fn() -> Evidence) -> Option<Duration> {
    let mut absences = lock(&node.follower.absences);
    let evidence = gather();
    let now = node.tick();
    let present = evidence.addresses();
    let has_lost = addresses::note(node, &present, &evidence.interfaces);
    let public = absences[0].settle(present.public, now);
    let lan = absences[1].settle(present.lan, now);
    let mut troubles = BTreeMap::new();
    let mut timers = Vec::new();
    let keys = node.name_keys();
    let mut is_idle = keys.is_ok() && !has_lost;
    for key in keys.unwrap_or_default() {
        for (name, scope) in key.followed() {
            is_idle = false;
            let (readings, absence_left) = if *scope == Scope::Lan { lan } else { public };
            timers.extend(absence_left);
            let trouble = match publish(node, &key, name, readings) {
                Err(why) => {
                    timers.push(FOLLOW_RETRY);
                    Some(why)
                }
                Ok(()) => unknown_address(*scope, present.of(*scope)),
            };
            troubles.extend(trouble.map(|trouble| (name.clone(), trouble)));
        }
    }
    *lock(&node.follower.troubles) = troubles;
    node.follower.is_idle.store(is_idle, Ordering::Relaxed);
    timers.into_iter().min()
}

/// Waits until a running call of [`follow`] has ended.
pub(crate) fn wait_for_pass(node: &Node) {
    drop(lock(&node.follower.absences));
}

/// Why a followed name may not have this machine's addresses.
pub(crate) fn trouble(node: &Node, name: &Name) -> Option<NameProblem> {
    lock(&node.follower.troubles).get(name).cloned()
}

fn unknown_address(scope: Scope, readings: [Reading; 2]) -> Option<NameProblem> {
    match (readings, scope) {
        ([Reading::Unknown, _], _) => Some(NameProblem::AddressUnknown),
        ([Reading::Absent, Reading::Absent], Scope::Public) => Some(NameProblem::NoInternet),
        ([Reading::Absent, Reading::Absent], Scope::Lan) => Some(NameProblem::NoNetwork),
        _ => None,
    }
}

fn publish(
    node: &Node,
    key: &NameKey,
    name: &Name,
    readings: [Reading; 2],
) -> Result<(), NameProblem> {
    let page = node.own_name_page(key)?;
    let owner = name
        .relative_to(key.name())
        .map_err(|refusal| NameProblem::Refused { cause: refusal.to_string() })?;
    let present = page.ratified(&owner).0;
    // An update may have made the name an alias. Added addresses would be skipped without an error.
    if present.get(RecordType::CNAME).is_some() {
        return Err(NameProblem::Alias);
    }
    let changes = changes(name, &present, readings);
    if changes.is_empty() {
        return Ok(());
    }
    Features::apply_own_changes(node, &key.page(), changes)
        .map_err(|cause| NameProblem::Refused { cause })?;
    let addresses: Vec<IpAddr> = readings.into_iter().filter_map(Reading::known).collect();
    tracing::info!(%name, ?addresses, "a followed name has new addresses");
    Ok(())
}

/// The changes that give an entry these addresses. Empty if it has them.
fn changes(name: &Name, present: &RecordSets, readings: [Reading; 2]) -> Vec<Change> {
    let mut changes = Vec::new();
    for (rtype, reading) in ADDRESS_TYPES.into_iter().zip(readings) {
        let rdata = match reading {
            Reading::Unknown => continue,
            Reading::Absent => None,
            Reading::Known(ip) => Some(octets::of_ip(ip)),
        };
        let is_right = match (present.get(rtype), &rdata) {
            (Some(set), Some(rdata)) => {
                set.ttl == FOLLOW_TTL_SECONDS
                    && matches!(&set.rdata[..], [only] if *only.0 == **rdata)
            }
            (set, rdata) => set.is_none() && rdata.is_none(),
        };
        if !is_right {
            changes.push(Change::DeleteSet(name.clone(), rtype));
            let add =
                |rdata| Change::Add { name: name.clone(), rtype, ttl: FOLLOW_TTL_SECONDS, rdata };
            changes.extend(rdata.map(add));
        }
    }
    changes
}
