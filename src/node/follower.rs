//! Sets the A and AAAA records of followed names to this machine's addresses (U1).
//!
//! An unknown address changes nothing, and neither does a machine without any address. The record of a missing address
//! family is removed after [`FOLLOW_REMOVAL_DELAY`].
//!
//! A followed name may be a wildcard. For IPv6 it gets the most stable global address of the interfaces. In the local scope it gets the
//! IPv4 address of the interface with the default route, and a unique local IPv6 address if there is one. A name that follows one
//! interface gets the most stable address of each family that this interface has.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use djdns_api::{names::AddressSource, problem::NameProblem};
use djdns_base::{
    time::Tick,
    util::{mutex::lock, octets},
};
use djdns_page::{change::RecordUpdate, entry::RecordSets, name::Name, record::RecordType};
use tokio::sync::Notify;

use super::{
    Node, addresses,
    addresses::{ADDRESS_TYPES, AddressEvidence, AddressReading},
    name_keys::NameKey,
};
use crate::limits::{FOLLOW_REMOVAL_DELAY, FOLLOW_RETRY_DELAY, FOLLOW_TTL_SECONDS};

/// The state of following.
#[derive(Default)]
pub struct AddressFollower {
    /// Notified when this machine's addresses may have changed.
    pub due: Notify,
    /// Whether the last pass found neither a followed name nor a lost address.
    is_idle: AtomicBool,
    /// For each source of addresses. Locked during a whole pass, so that an older reading cannot overwrite a newer one.
    absences: Mutex<BTreeMap<AddressSource, MissingAddressTimer>>,
    /// Lock nothing else while this is locked.
    troubles: Mutex<BTreeMap<Name, NameProblem>>,
}

impl AddressFollower {
    /// Whether another pass would do nothing unless an address has changed.
    pub fn is_idle(&self) -> bool {
        self.is_idle.load(Ordering::Relaxed)
    }
}

/// Since when the IPv4 and the IPv6 address of a source are missing while the other address is not.
#[derive(Default)]
struct MissingAddressTimer([Option<Tick>; 2]);

impl MissingAddressTimer {
    /// Returns the addresses to publish, in which a short absence counts as unknown, and the time until that changes.
    fn debounce_readings(
        &mut self,
        mut readings: [AddressReading; 2],
        now: Tick,
    ) -> ([AddressReading; 2], Option<Duration>) {
        let has_address = readings.iter().any(|reading| reading.known_ip().is_some());
        let mut left = None;
        for (reading, since) in readings.iter_mut().zip(&mut self.0) {
            let is_absent = *reading == AddressReading::Absent;
            *since = (is_absent && has_address).then(|| since.unwrap_or(now));
            let end = since.map(|since| since + FOLLOW_REMOVAL_DELAY);
            if is_absent && end.is_none_or(|end| now < end) {
                *reading = AddressReading::Unknown;
                left = end.map(|end| end.since(now));
            }
        }
        (readings, left)
    }
}

/// Records this machine's addresses, and changes the followed names that differ from them. Waits for the disk.
///
/// Returns the time after which it has to be called again, even if no address changes.
pub fn update_followed_names(
    node: &Node,
    gather: &dyn Fn() -> AddressEvidence,
) -> Option<Duration> {
    let mut absences = lock(&node.follower.absences);
    let evidence = gather();
    let now = node.tick();
    let present = evidence.best_addresses();
    let has_lost = addresses::record_addresses(node, &present, &evidence.interfaces);
    let read = |source: &AddressSource| match source.interface() {
        Some(interface) => evidence.interface_addresses(interface),
        None => present.for_scope(source.scope()),
    };
    // The timer of a source that no name follows any more is dropped.
    let mut earlier = std::mem::take(&mut *absences);
    let mut troubles = BTreeMap::new();
    let mut timers = Vec::new();
    let keys = node.name_keys();
    let mut is_idle = keys.is_ok() && !has_lost;
    for key in keys.unwrap_or_default() {
        for (name, source) in key.followed_names() {
            is_idle = false;
            let timer = absences
                .entry(source.clone())
                .or_insert_with(|| earlier.remove(source).unwrap_or_default());
            let (readings, absence_left) = timer.debounce_readings(read(source), now);
            timers.extend(absence_left);
            let trouble = match publish_addresses(node, &key, name, readings) {
                Err(why) => {
                    timers.push(FOLLOW_RETRY_DELAY);
                    Some(why)
                }
                Ok(()) => unknown_address_problem(source, read(source)),
            };
            troubles.extend(trouble.map(|trouble| (name.clone(), trouble)));
        }
    }
    *lock(&node.follower.troubles) = troubles;
    node.follower.is_idle.store(is_idle, Ordering::Relaxed);
    timers.into_iter().min()
}

/// Waits until a running call of [`update_followed_names`] has ended.
pub fn wait_for_running_update(node: &Node) {
    drop(lock(&node.follower.absences));
}

/// Why a followed name may not have this machine's addresses.
pub fn find_name_problem(node: &Node, name: &Name) -> Option<NameProblem> {
    lock(&node.follower.troubles).get(name).cloned()
}

fn unknown_address_problem(
    source: &AddressSource,
    readings: [AddressReading; 2],
) -> Option<NameProblem> {
    match readings {
        [AddressReading::Unknown, _] => Some(NameProblem::AddressUnknown),
        [AddressReading::Absent, AddressReading::Absent] => Some(match source {
            AddressSource::Public => NameProblem::NoInternet,
            AddressSource::Lan => NameProblem::NoNetwork,
            AddressSource::Interface(interface) => {
                NameProblem::NoInterfaceAddress { interface: interface.clone() }
            }
        }),
        _ => None,
    }
}

fn publish_addresses(
    node: &Node,
    key: &NameKey,
    name: &Name,
    readings: [AddressReading; 2],
) -> Result<(), NameProblem> {
    let page = node.require_hosted_name_page(key)?;
    let owner = name
        .relative_to(key.name())
        .map_err(|refusal| NameProblem::Refused { cause: refusal.to_string() })?;
    let present = page.ratified(&owner).0;
    // An update may have made the name an alias. Added addresses would be skipped without an error.
    if present.get(RecordType::CNAME).is_some() {
        return Err(NameProblem::Alias);
    }
    let changes = address_changes(name, &present, readings);
    if changes.is_empty() {
        return Ok(());
    }
    node.apply_own_changes(&key.page(), &changes)
        .map_err(|cause| NameProblem::Refused { cause })?;
    let addresses: Vec<IpAddr> =
        readings.into_iter().filter_map(AddressReading::known_ip).collect();
    tracing::info!(%name, ?addresses, "a followed name has new addresses");
    Ok(())
}

/// The changes that give an entry these addresses. Empty if it has them.
fn address_changes(
    name: &Name,
    present: &RecordSets,
    readings: [AddressReading; 2],
) -> Vec<RecordUpdate> {
    let mut changes = Vec::new();
    for (rtype, reading) in ADDRESS_TYPES.into_iter().zip(readings) {
        let rdata = match reading {
            AddressReading::Unknown => continue,
            AddressReading::Absent => None,
            AddressReading::Known(ip) => Some(octets::from_ip(ip)),
        };
        let is_right = match (present.get(rtype), &rdata) {
            (Some(set), Some(rdata)) => {
                set.ttl == FOLLOW_TTL_SECONDS
                    && matches!(&set.rdata[..], [only] if *only.0 == **rdata)
            }
            (set, rdata) => set.is_none() && rdata.is_none(),
        };
        if !is_right {
            changes.push(RecordUpdate::DeleteSet(name.clone(), rtype));
            let add = |rdata| RecordUpdate::Add {
                name: name.clone(),
                rtype,
                ttl: FOLLOW_TTL_SECONDS,
                rdata,
            };
            changes.extend(rdata.map(add));
        }
    }
    changes
}
