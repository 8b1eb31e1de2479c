//! Node ids and the routing table of the DHT (BEP 5, 42; D3).

use std::net::{Ipv4Addr, SocketAddr};

use djdns_base::{time::Tick, util::sort::CompactSort};

use crate::limits::{DHT_BUCKET_SIZE, DHT_NODES_PER_IP};

/// A node id, or a key under which something is stored.
pub type DhtKey = [u8; 20];

/// A node of the DHT.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DhtContact {
    pub id: DhtKey,
    pub address: SocketAddr,
}

/// Nodes that have responded, at most [`DHT_BUCKET_SIZE`] for each length of the prefix that they share with this node.
pub(crate) struct RoutingTable {
    own: DhtKey,
    rows: Vec<RoutingEntry>,
}

struct RoutingEntry {
    contact: DhtContact,
    /// The last response or check.
    checked_at: Tick,
    /// Whether the last query timed out. The node stays until it is replaced, since this machine may be offline.
    has_failed: bool,
}

/// The XOR metric.
pub(crate) fn xor_distance(a: &DhtKey, b: &DhtKey) -> DhtKey {
    std::array::from_fn(|n| a[n] ^ b[n])
}

/// Changes the first 21 bits of an id to the bits that BEP 42 requires of a node at this address.
pub(crate) fn derive_bep42_id(ip: Ipv4Addr, mut id: DhtKey) -> DhtKey {
    let masked = ip.to_bits() & 0x030f_3fff | u32::from(id[19]) << 29;
    let crc = crc::Crc::<u32>::new(&crc::CRC_32_ISCSI).checksum(&masked.to_be_bytes());
    let [first, second, third, _] = crc.to_be_bytes();
    (id[0], id[1], id[2]) = (first, second, third & 0xf8 | id[2] & 7);
    id
}

impl RoutingTable {
    pub(crate) fn new(own: DhtKey) -> RoutingTable {
        RoutingTable { own, rows: Vec::new() }
    }

    pub(crate) fn own_id(&self) -> DhtKey {
        self.own
    }

    /// Changes this node's id, and keeps the known nodes that fit the new buckets.
    pub(crate) fn set_own_id(&mut self, own: DhtKey) {
        self.own = own;
        for row in std::mem::take(&mut self.rows).into_iter().filter(|row| !row.has_failed) {
            self.record_response(row.contact, row.checked_at);
        }
    }

    /// Whether a node is unknown, and would be added if it responded.
    pub(crate) fn would_add(&self, contact: &DhtContact) -> bool {
        let bucket = self.bucket_index(&contact.id);
        // A node that has changed its id replaces its own row.
        let rest = || self.responsive_nodes().filter(|known| known.address != contact.address);
        let in_bucket = rest().filter(|known| self.bucket_index(&known.id) == bucket);
        let at_ip = rest().filter(|known| known.address.ip() == contact.address.ip());
        contact.id != self.own
            && in_bucket.count() < DHT_BUCKET_SIZE
            && (at_ip.count() < DHT_NODES_PER_IP || contact.address.ip().is_loopback())
            && self.responsive_nodes().all(|known| known != contact)
    }

    /// Records a response.
    pub(crate) fn record_response(&mut self, contact: DhtContact, now: Tick) {
        self.rows.retain(|row| row.contact.address != contact.address);
        if !self.would_add(&contact) {
            return;
        }
        let bucket = self.bucket_index(&contact.id);
        let is_in_bucket = |row: &RoutingEntry| self.bucket_index(&row.contact.id) == bucket;
        if self.rows.iter().filter(|row| is_in_bucket(row)).count() >= DHT_BUCKET_SIZE
            && let Some(at) = self.rows.iter().position(|row| row.has_failed && is_in_bucket(row))
        {
            self.rows.remove(at);
        }
        self.rows.push(RoutingEntry { contact, checked_at: now, has_failed: false });
    }

    /// Records a timeout.
    pub(crate) fn record_timeout(&mut self, address: SocketAddr) {
        let rows = self.rows.iter_mut().filter(|row| row.contact.address == address);
        rows.for_each(|row| row.has_failed = true);
    }

    /// The nodes whose last query was answered, least recently heard first.
    pub(crate) fn responsive_nodes(&self) -> impl DoubleEndedIterator<Item = &DhtContact> {
        self.rows.iter().filter(|row| !row.has_failed).map(|row| &row.contact)
    }

    /// The [`DHT_BUCKET_SIZE`] nodes closest to a key. Failed nodes fill up the list if `with_failed` is set.
    pub(crate) fn closest_nodes(&self, key: &DhtKey, with_failed: bool) -> Vec<DhtContact> {
        let mut rows: Vec<&RoutingEntry> =
            self.rows.iter().filter(|row| with_failed || !row.has_failed).collect();
        rows.sort_compact_by_cached_key(|row| (row.has_failed, xor_distance(&row.contact.id, key)));
        rows.iter().take(DHT_BUCKET_SIZE).map(|row| row.contact).collect()
    }

    /// A working node that was last checked before this time. It counts as checked now.
    pub(crate) fn take_stale_node(&mut self, before: Tick, now: Tick) -> Option<SocketAddr> {
        let row = self.rows.iter_mut().find(|row| !row.has_failed && row.checked_at < before)?;
        row.checked_at = now;
        Some(row.contact.address)
    }

    fn bucket_index(&self, id: &DhtKey) -> u32 {
        let [a, b, c, d, ..] = xor_distance(&self.own, id);
        u32::from_be_bytes([a, b, c, d]).leading_zeros()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn contact(n: u8) -> DhtContact {
        DhtContact { id: [n; 20], address: SocketAddr::new([192, 0, 2, n].into(), 6881) }
    }

    /// The examples of BEP 42.
    #[test]
    fn ids_follow_from_the_address() {
        for (ip, last, expect) in [
            ([124, 31, 75, 21], 1, [0x5f, 0xbf, 0xb8]),
            ([21, 75, 31, 124], 86, [0x5a, 0x3c, 0xe8]),
        ] {
            let mut id = [0; 20];
            id[19] = last;
            assert_eq!(derive_bep42_id(ip.into(), id)[..3], expect);
        }
    }

    #[test]
    fn a_full_bucket_replaces_only_failed_nodes() {
        let mut table = RoutingTable::new([0; 20]);
        (128..140).for_each(|n| table.record_response(contact(n), Tick(0)));
        assert_eq!(table.responsive_nodes().count(), DHT_BUCKET_SIZE);
        table.record_timeout(contact(128).address);
        assert_eq!(table.closest_nodes(&[128; 20], true).last(), Some(&contact(128)));
        table.record_response(contact(200), Tick(0));
        assert!(!table.closest_nodes(&[128; 20], true).contains(&contact(128)));
        assert!(table.responsive_nodes().any(|known| *known == contact(200)));
    }

    #[test]
    fn a_new_id_keeps_the_known_nodes() {
        let mut table = RoutingTable::new([0; 20]);
        (1..=6).for_each(|n| table.record_response(contact(n * 40), Tick(0)));
        table.set_own_id([255; 20]);
        assert_eq!(table.responsive_nodes().count(), 6);
    }
}
