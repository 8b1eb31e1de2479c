//! The text entries of a presence: its node's addresses, the participant's name, and the marks that her program adds (G6).
//!
//! Only this module knows how the entries are spelt. Logs hold these spellings, so they must not change. Each entry has a prefix,
//! and a typed name ends its entry. So no name can pose as a mark, and none needs an escape.

use std::{collections::BTreeMap, fmt::Display};

use djdns_base::{id::Id, key::RawKey};

use crate::limits::{PERSON_NAME_CHARS_MAX, PRESENCE_BEACONS_MAX};

const NAME_PREFIX: &str = "name:";
const MACHINE_PREFIX: &str = "machine:";
const STAMPS_PREFIX: &str = "changed:";
const LENT_SEAT_PREFIX: &str = "lent-seat:";
const SUCCESSOR_PREFIX: &str = "successor:";
/// Stands for the id after an endorsement was withdrawn, so that no merge restores it.
const NO_SUCCESSOR: &str = "none";
const OLD_NODE_LOST: &str = "old-node-lost";
const HOST_PREFIX: &str = "host:";
/// Begin a beacon, a web address and a host name.
const ADDRESS_PREFIXES: [&str; 3] = ["DMCT:", "https://", HOST_PREFIX];

/// The entries of a presence, taken apart.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct PresenceMarks<'a> {
    /// As the participant has typed it, so it may be no valid name. Empty if she wants none.
    pub name: Option<&'a str>,
    /// Where the sealing node can be called (D6).
    pub addresses: Vec<&'a str>,
    pub machines: Vec<ListedMachine>,
    pub stamps: Option<ChangeStamps>,
    pub lent_seat: Option<LentSeat>,
    pub endorsement: Option<Endorsement>,
    /// The node that spoke for the seat is lost, and the new node votes at once. If the old node still runs, both may vote.
    pub is_old_node_lost: bool,
    /// The entries of other software, and of later releases.
    pub unknown: Vec<&'a str>,
}

/// A machine's position on a circle of 65536 points. It selects the machine's slots (P5) and sequences (G11).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MachineLane(pub(crate) u16);

/// A machine that a presence lists.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedMachine {
    pub node: RawKey,
    pub lane: MachineLane,
    /// The stamps of its addition and of its name.
    pub added: u64,
    pub named: u64,
    pub name: String,
}

/// When the parts of a presence were last changed. A *stamp* is the sequence of the presence that made a change.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ChangeStamps {
    pub sealing: u64,
    pub name: u64,
    pub lending: u64,
    /// The newest removal that is no longer listed.
    pub forgotten: u64,
    /// By the first 8 octets of the removed node's key.
    pub removals: BTreeMap<u64, u64>,
}

/// A node that signs for the seat only because it is a delegate's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LentSeat {
    pub node: RawKey,
    pub delegate: RawKey,
}

/// The page that the participant wants to succeed this page (G16).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Endorsement {
    /// `None` after she has withdrawn it.
    pub successor: Option<Id>,
    pub stamp: u64,
}

impl<'a> PresenceMarks<'a> {
    /// Of a mark that a presence has only once, the first counts. A malformed mark says nothing.
    pub(crate) fn read(entries: &'a [String]) -> PresenceMarks<'a> {
        let mut marks = PresenceMarks::default();
        let mut lent_seat = None;
        for entry in entries {
            if let Some(name) = entry.strip_prefix(NAME_PREFIX) {
                marks.name.get_or_insert(name);
            } else if let Some(text) = entry.strip_prefix(MACHINE_PREFIX) {
                marks.machines.extend(read_machine(text));
            } else if let Some(text) = entry.strip_prefix(STAMPS_PREFIX) {
                marks.stamps = marks.stamps.or_else(|| read_stamps(text));
            } else if let Some(text) = entry.strip_prefix(LENT_SEAT_PREFIX) {
                lent_seat.get_or_insert(text);
            } else if let Some(text) = entry.strip_prefix(SUCCESSOR_PREFIX) {
                marks.endorsement = marks.endorsement.or_else(|| read_endorsement(text));
            } else if entry == OLD_NODE_LOST {
                marks.is_old_node_lost = true;
            } else if ADDRESS_PREFIXES.iter().any(|prefix| entry.starts_with(prefix)) {
                marks.addresses.push(entry);
            } else {
                marks.unknown.push(entry);
            }
        }
        marks.lent_seat = lent_seat.and_then(read_lent_seat);
        marks
    }

    /// The entries to sign. Addresses get only the entries that are left, since a node can be found in other ways.
    pub(crate) fn write(&self) -> Vec<String> {
        let mut entries = Vec::from_iter(self.lent_seat.map(write_lent_seat));
        entries.extend(self.unknown.iter().map(|entry| (*entry).to_owned()));
        entries.extend(self.name.map(|name| format!("{NAME_PREFIX}{name}")));
        entries.extend(self.is_old_node_lost.then(|| OLD_NODE_LOST.to_owned()));
        entries.extend(self.endorsement.map(write_endorsement));
        entries.extend(self.stamps.as_ref().map(write_stamps));
        entries.extend(self.machines.iter().map(write_machine));

        let room = PRESENCE_BEACONS_MAX.saturating_sub(entries.len());
        entries.extend(self.addresses.iter().take(room).map(|entry| (*entry).to_owned()));
        entries
    }

    /// The first host name among the addresses, with its port.
    pub(crate) fn host(&self) -> Option<(&'a str, u16)> {
        let text =
            self.addresses.iter().copied().find_map(|text| text.strip_prefix(HOST_PREFIX))?;
        let (name, port) = text.rsplit_once(':')?;
        Some((name, port.parse().ok()?))
    }
}

/// The address of a node that has a host name, as [`Presence::set_addresses`](super::Presence::set_addresses) takes it.
pub fn host_address(name: &dyn Display, port: u16) -> String {
    format!("{HOST_PREFIX}{name}:{port}")
}

/// Whether a text can be a person's name. Controls, marks that change the direction of writing, and what looks like a key are
/// left out.
pub fn is_name(text: &str) -> bool {
    let is_plain = |c: char| c.is_alphanumeric() || " ._-'".contains(c);
    let is_key = text.starts_with("z6Mk") || text.starts_with("did:");
    let count = text.chars().count();
    (1..=PERSON_NAME_CHARS_MAX).contains(&count)
        && text.trim() == text
        && !is_key
        && text.chars().all(is_plain)
}

fn read_key(hex: &str) -> Option<RawKey> {
    Some(RawKey(*Id::from_hex(hex)?.as_bytes()))
}

fn write_key(key: RawKey) -> String {
    Id::from_bytes(key.0).to_string()
}

fn read_machine(text: &str) -> Option<ListedMachine> {
    let mut words = text.splitn(5, ' ');
    Some(ListedMachine {
        node: read_key(words.next()?)?,
        lane: MachineLane(words.next()?.parse().ok()?),
        added: words.next()?.parse().ok()?,
        named: words.next()?.parse().ok()?,
        name: words.next().filter(|name| is_name(name))?.to_owned(),
    })
}

fn write_machine(ListedMachine { node, lane, added, named, name }: &ListedMachine) -> String {
    format!("{MACHINE_PREFIX}{} {} {added} {named} {name}", write_key(*node), lane.0)
}

fn read_stamps(text: &str) -> Option<ChangeStamps> {
    let removal = |word: &str| {
        let (node, stamp) = word.split_once('=')?;
        Some((u64::from_str_radix(node, 16).ok()?, stamp.parse().ok()?))
    };
    let mut words = text.split(' ');
    Some(ChangeStamps {
        sealing: words.next()?.parse().ok()?,
        name: words.next()?.parse().ok()?,
        lending: words.next()?.parse().ok()?,
        forgotten: words.next()?.parse().ok()?,
        removals: words.filter_map(removal).collect(),
    })
}

fn write_stamps(
    ChangeStamps { sealing, name, lending, forgotten, removals }: &ChangeStamps,
) -> String {
    let mut entry = format!("{STAMPS_PREFIX}{sealing} {name} {lending} {forgotten}");
    for (node, stamp) in removals {
        entry += &format!(" {node:016x}={stamp}");
    }
    entry
}

fn read_lent_seat(text: &str) -> Option<LentSeat> {
    let (node, delegate) = text.split_once(' ')?;
    Some(LentSeat { node: read_key(node)?, delegate: read_key(delegate)? })
}

fn write_lent_seat(LentSeat { node, delegate }: LentSeat) -> String {
    format!("{LENT_SEAT_PREFIX}{} {}", write_key(node), write_key(delegate))
}

fn read_endorsement(text: &str) -> Option<Endorsement> {
    let mut words = text.split(' ');
    let successor = match words.next()? {
        NO_SUCCESSOR => None,
        id => Some(Id::from_hex(id)?),
    };
    let stamp = words.next().and_then(|stamp| stamp.parse().ok()).unwrap_or_default();
    Some(Endorsement { successor, stamp })
}

fn write_endorsement(Endorsement { successor, stamp }: Endorsement) -> String {
    match successor {
        Some(id) => format!("{SUCCESSOR_PREFIX}{id} {stamp}"),
        None => format!("{SUCCESSOR_PREFIX}{NO_SUCCESSOR} {stamp}"),
    }
}

#[cfg(test)]
mod tests {
    use proptest::{
        collection::{btree_map, vec},
        option,
        prelude::*,
        sample::{select, subsequence},
    };

    use super::*;
    use crate::words::any_words;

    fn any_machine() -> impl Strategy<Value = ListedMachine> {
        let name = select(vec!["mac", "Zoë's old laptop", "old-node-lost", "1 2 3"]);
        (any::<([u8; 32], u16, u64, u64)>(), name).prop_map(|((node, lane, added, named), name)| {
            let name = name.to_owned();
            ListedMachine { node: RawKey(node), lane: MachineLane(lane), added, named, name }
        })
    }

    fn any_stamps() -> impl Strategy<Value = ChangeStamps> {
        let parts = (any::<[u64; 4]>(), btree_map(any::<u64>(), any::<u64>(), 0..3));
        parts.prop_map(|([sealing, name, lending, forgotten], removals)| ChangeStamps {
            sealing,
            name,
            lending,
            forgotten,
            removals,
        })
    }

    proptest! {
        /// G6 accepts: any name with any marks.
        #[test]
        fn the_entries_are_read_as_they_were_written(
            name in option::of(any_words()),
            address in option::of(select(vec!["DMCT:0.5428:31415:a3f2c8b9", "https://a.example", "host:a.example:443"])),
            machines in vec(any_machine(), 0..2),
            stamps in option::of(any_stamps()),
            lent_seat in any::<Option<[[u8; 32]; 2]>>(),
            endorsement in any::<Option<(Option<[u8; 32]>, u64)>>(),
            is_old_node_lost in any::<bool>(),
            unknown in subsequence(vec!["later:1"], 0..=1),
        ) {
            let marks = PresenceMarks {
                name: name.as_deref(),
                addresses: Vec::from_iter(address),
                machines,
                stamps,
                lent_seat: lent_seat
                    .map(|[node, delegate]| LentSeat { node: RawKey(node), delegate: RawKey(delegate) }),
                endorsement: endorsement
                    .map(|(id, stamp)| Endorsement { successor: id.map(Id::from_bytes), stamp }),
                is_old_node_lost,
                unknown,
            };
            let entries = marks.write();
            prop_assert_eq!(PresenceMarks::read(&entries), marks);
        }
    }

    #[test]
    fn a_malformed_mark_says_nothing() {
        let entries = ["lent-seat:00 00", "successor:x", "changed:1", "machine:"].map(String::from);
        assert_eq!(PresenceMarks::read(&entries), PresenceMarks::default());
    }

    #[test]
    fn the_spellings_of_earlier_releases_stay() {
        let hex = "01".repeat(32);
        let entries = [
            format!("lent-seat:{hex} {hex}"),
            "name:Ann".to_owned(),
            "old-node-lost".to_owned(),
            "successor:none 5".to_owned(),
            "changed:1 2 3 4 00000000000000ab=6".to_owned(),
            format!("machine:{hex} 7 8 9 my mac"),
            "host:home.example:31415".to_owned(),
        ];
        let marks = PresenceMarks::read(&entries);

        assert_eq!(marks.unknown, [""; 0]);
        assert_eq!(marks.host(), Some(("home.example", 31415)));
        assert_eq!(marks.write(), entries);
    }
}
