//! A hash table from names to IP addresses that holds blocklists of millions of names.
//!
//! All names lie in one buffer, and names with equal addresses share one list. A name takes some 25 octets besides
//! its own, and dropping the table frees only a few allocations, which a thread that answers queries may have to do.

use std::{collections::HashMap, hash::BuildHasher, net::IpAddr};

use foldhash::quality::RandomState;

use crate::limits::OVERRIDE_ADDRESSES_MAX;

/// Addresses by name in lower-case wire form.
#[derive(Clone, Debug, Default)]
pub(super) struct AddressTable {
    /// For each name: the index of its list in four octets, its length in one, and the name.
    entries: Vec<u8>,
    /// Open addressing with linear probing. The length is a power of two, and at most three quarters are used.
    slots: Vec<HashSlot>,
    len: usize,
    lists: Vec<Vec<IpAddr>>,
    /// The indexes of the lists of up to [`SHARED_LIST_LEN_MAX`] addresses. Each longer list belongs to one name.
    shared: HashMap<Vec<IpAddr>, u32, RandomState>,
    hasher: RandomState,
}

/// Blocklists give a name one address of each family.
const SHARED_LIST_LEN_MAX: usize = 2;
/// Octets of an entry before its name.
const ENTRY_HEADER_BYTES: usize = 5;

#[derive(Clone, Copy, Debug, Default)]
struct HashSlot {
    hash: u32,
    /// Offset of the name in `entries`; 0 for an empty slot.
    name: u32,
}

impl AddressTable {
    /// The addresses of a name.
    pub(crate) fn get(&self, name: &[u8]) -> Option<&[IpAddr]> {
        if self.len == 0 {
            return None;
        }
        let slot = self.slots[self.find_slot(name, self.hash(name))];
        (slot.name > 0).then(|| &self.lists[self.list_index_at(slot.name as usize)][..])
    }

    /// Adds a name, and these addresses to the ones it has, up to [`OVERRIDE_ADDRESSES_MAX`].
    pub(crate) fn add(&mut self, name: &[u8], addresses: &[IpAddr]) {
        let Some(at) = self.find_or_insert(name) else { return };
        for address in addresses {
            let index = self.list_index_at(at);
            let list = &mut self.lists[index];
            if list.len() >= OVERRIDE_ADDRESSES_MAX || list.contains(address) {
                continue;
            }
            match list[..] {
                [] => self.assign_addresses(at, &[*address]),
                _ if list.len() > SHARED_LIST_LEN_MAX => list.push(*address),
                _ => {
                    let longer = [&list[..], &[*address]].concat();
                    self.assign_addresses(at, &longer);
                }
            }
        }
    }

    /// Adds a name, or replaces its addresses.
    pub(crate) fn set(&mut self, name: &[u8], addresses: &[IpAddr]) {
        if let Some(at) = self.find_or_insert(name) {
            self.assign_addresses(at, addresses);
        }
    }

    /// All names with their addresses, in the order in which they were added.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (&[u8], &[IpAddr])> {
        let mut at = ENTRY_HEADER_BYTES;
        (0..self.len).map(move |_| {
            let name = self.name_at(at);
            let list = self.list_index_at(at);
            at += name.len() + ENTRY_HEADER_BYTES;
            (name, &self.lists[list][..])
        })
    }

    /// The number of names.
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// The offset of a name, which is added without addresses if it is new. `None` if the table is full.
    fn find_or_insert(&mut self, name: &[u8]) -> Option<usize> {
        if 4 * self.len >= 3 * self.slots.len() {
            self.grow();
        }
        let hash = self.hash(name);
        let index = self.find_slot(name, hash);
        if self.slots[index].name == 0 {
            let at = u32::try_from(self.entries.len() + ENTRY_HEADER_BYTES).ok()?;
            self.entries.extend_from_slice(&[0, 0, 0, 0, u8::try_from(name.len()).ok()?]);
            self.entries.extend_from_slice(name);
            self.assign_addresses(at as usize, &[]);
            self.slots[index] = HashSlot { hash, name: at };
            self.len += 1;
        }
        Some(self.slots[index].name as usize)
    }

    /// Gives the name at this offset a list.
    fn assign_addresses(&mut self, at: usize, addresses: &[IpAddr]) {
        let index = self.shared.get(addresses).copied().unwrap_or_else(|| {
            let index = self.lists.len() as u32;
            self.lists.push(addresses.to_vec());
            if addresses.len() <= SHARED_LIST_LEN_MAX {
                self.shared.insert(addresses.to_vec(), index);
            }
            index
        });
        self.entries[at - ENTRY_HEADER_BYTES..at - 1].copy_from_slice(&index.to_ne_bytes());
    }

    /// The index of the name's slot, or of the empty slot where it belongs.
    fn find_slot(&self, name: &[u8], hash: u32) -> usize {
        let mask = self.slots.len() - 1;
        let mut index = hash as usize & mask;
        loop {
            let slot = self.slots[index];
            if slot.name == 0 || slot.hash == hash && self.name_at(slot.name as usize) == name {
                return index;
            }
            index = (index + 1) & mask;
        }
    }

    fn grow(&mut self) {
        let mut slots = vec![HashSlot::default(); (2 * self.slots.len()).max(16)];
        let mask = slots.len() - 1;
        for slot in self.slots.iter().filter(|slot| slot.name > 0) {
            let mut index = slot.hash as usize & mask;
            while slots[index].name > 0 {
                index = (index + 1) & mask;
            }
            slots[index] = *slot;
        }
        self.slots = slots;
    }

    fn hash(&self, name: &[u8]) -> u32 {
        self.hasher.hash_one(name) as u32
    }

    fn name_at(&self, at: usize) -> &[u8] {
        &self.entries[at..at + usize::from(self.entries[at - 1])]
    }

    fn list_index_at(&self, at: usize) -> usize {
        u32::from_ne_bytes(std::array::from_fn(|n| self.entries[at - ENTRY_HEADER_BYTES + n]))
            as usize
    }
}

impl PartialEq for AddressTable {
    fn eq(&self, other: &AddressTable) -> bool {
        let has_same_order = || self.entries == other.entries && self.lists == other.lists;
        self.len == other.len
            && (has_same_order() || self.iter().all(|(name, list)| other.get(name) == Some(list)))
    }
}

impl Eq for AddressTable {}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::prelude::*;

    use super::*;

    fn ip(n: u32) -> IpAddr {
        IpAddr::from(n.to_be_bytes())
    }

    proptest! {
        #[test]
        fn a_table_behaves_like_a_map(
            steps in prop::collection::vec((0..40u8, 0..6u32, 0..8u8), 0..200),
        ) {
            let mut table = AddressTable::default();
            let mut map: BTreeMap<Vec<u8>, Vec<IpAddr>> = BTreeMap::new();
            for (name, address, kind) in steps {
                let name = vec![1, name, 0];
                let address = ip(address);
                let list = map.entry(name.clone()).or_default();
                if kind == 0 {
                    table.set(&name, &[address]);
                    list.clear();
                } else {
                    table.add(&name, &[address]);
                }
                if !list.contains(&address) {
                    list.push(address);
                }
            }
            let listed = table.iter().map(|(name, list)| (name.to_vec(), list.to_vec()));
            prop_assert_eq!(&listed.collect::<BTreeMap<_, _>>(), &map);
            prop_assert_eq!(table.get(&[1, 99, 0]), None);
            let mut sorted = AddressTable::default();
            map.iter().for_each(|(name, list)| sorted.add(name, list));
            prop_assert_eq!(&sorted, &table);
            sorted.set(&[1, 0, 0], &[ip(7)]);
            prop_assert_ne!(&sorted, &table);
        }
    }

    #[test]
    fn blocked_names_share_a_list_and_lists_are_limited() {
        let mut table = AddressTable::default();
        for n in 0..5000u32 {
            table.add(&n.to_be_bytes(), &[ip(0), ip(1)]);
        }
        assert_eq!((table.len(), table.lists.len()), (5000, 3));
        (0..1000).for_each(|n| table.add(b"many", &[ip(n)]));
        assert_eq!(table.get(b"many").map(<[IpAddr]>::len), Some(OVERRIDE_ADDRESSES_MAX));
    }
}
