//! This node's own beacon (D1), and the beacons at a name (D6).
//!
//! It also reminds of published beacons that expire. `djdns_peers` finds the addresses; this
//! module only signs them.

use djdns_api::{
    error::seal::SealError,
    failure::Failure,
    problem::{Problem, ProblemKind},
    report::BeaconReport,
};
use djdns_base::time::Timestamp;
use djdns_beacon::{Beacon, Short, beacons_of_node, limits::BEACON_LIFE};
use djdns_governance::Governance;
use djdns_node::Node;
use djdns_page::record::RecordType;

use super::Api;
use djdns_daemon::{handle::DaemonHandle, limits::BEACON_REMINDED};

impl Api<'_> {
    /// The answer to `djdns beacon`: a newly signed beacon of at most `letters` letters. `port` is used
    /// in the short form if no address is known.
    ///
    /// # Errors
    /// When this node has no usable key.
    pub fn beacon_report(self, port: u16, letters: usize) -> Result<BeaconReport, Failure> {
        let key = self.node.nameable_key().ok_or(SealError::NoKey)?;
        let beacon = self.sign_beacon(letters)?;
        let short = beacon.as_ref().map_or_else(|| Short::of(&key, port), Beacon::short);
        Ok(BeaconReport {
            key,
            short: short.to_string(),
            long: beacon.as_ref().map(ToString::to_string),
            addresses: beacon.as_ref().map_or_default(|beacon| beacon.addresses().to_vec()),
            expires: beacon.as_ref().map(|beacon| Timestamp(beacon.expires())),
            daemon: self.daemon.is_some(),
        })
    }

    /// A newly signed beacon of at most `letters` letters. `None` if no address is known.
    ///
    /// # Errors
    /// When this node has no usable key.
    pub(crate) fn sign_beacon(self, letters: usize) -> Result<Option<Beacon>, Failure> {
        self.node.nameable_key().ok_or(SealError::NoKey)?;
        let known = self.daemon.and_then(DaemonHandle::beacon);
        let addresses = known.as_ref().map_or(&[][..], Beacon::addresses);
        let expires = self.node.now() + BEACON_LIFE.as_secs();
        Ok(Beacon::sign_within(&self.node.key, addresses, expires, letters).ok())
    }
}

/// The published beacons of this node that have expired or will soon. The node has no
/// participant's key, so it cannot propose new ones itself.
pub(crate) fn find_problems(node: &Node) -> Vec<Problem> {
    let (Some(key), now) = (node.nameable_key(), node.now()) else { return Vec::new() };
    let mut problems = Vec::new();
    // Any page can copy a beacon.
    let is_chosen = |page: &Governance| node.who_chose_page(&page.page().id()).is_chosen();
    for page in node.pages().into_iter().filter(is_chosen) {
        let beacons = beacons_of_node(&page, &key, &mut node.verified_beacons());
        for (owner, beacon) in beacons {
            // The beacons of a link are only a first hint, and need no renewal.
            if page.ratified(&owner).0.get(RecordType::BEACON).is_none() {
                continue;
            }

            let is_misdated = beacon.is_too_far_ahead(now);
            if !is_misdated && beacon.expires().saturating_sub(now) > BEACON_REMINDED.as_secs() {
                continue;
            }
            let page = page.page().name().clone();
            let owner = owner.to_string();
            let expires = Timestamp(beacon.expires());
            let is_expired = beacon.is_expired(now);
            let kind =
                ProblemKind::BeaconExpiring { page, owner, expires, is_expired, is_misdated };
            problems.push(Problem::new(kind));
        }
    }
    problems
}
