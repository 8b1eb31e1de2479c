//! The entries of a presence that say where its node can be called (D6).

use super::presence::Presence;
use crate::limits::PRESENCE_BEACONS_MAX;

/// Begins an entry with a host name and a port.
pub const HOST_ENTRY_PREFIX: &str = "host:";

/// A beacon, a web address or a host name.
fn is_address_entry(entry: &str) -> bool {
    ["DMCT:", "https://", HOST_ENTRY_PREFIX].iter().any(|head| entry.starts_with(head))
}

impl Presence {
    pub fn addresses(&self) -> Vec<String> {
        self.beacons.iter().filter(|entry| is_address_entry(entry)).cloned().collect()
    }

    pub fn set_addresses(&mut self, addresses: &[String]) {
        self.beacons.retain(|entry| !is_address_entry(entry));
        self.beacons.extend_from_slice(addresses);
        self.drop_surplus_addresses();
    }

    /// Drops addresses while the presence has too many entries. The node can be found in other ways.
    pub fn drop_surplus_addresses(&mut self) {
        while self.beacons.len() > PRESENCE_BEACONS_MAX
            && let Some(last) = self.beacons.iter().rposition(|entry| is_address_entry(entry))
        {
            self.beacons.remove(last);
        }
    }
}
