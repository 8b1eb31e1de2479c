//! Encoded entries, read in place and written from borrowed parts.
//!
//! A page may have millions of entries. [`Entry`](super::Entry) copies each record out of one, this copies nothing.
//! Only the one encoding of P1 is read.

use djdns_base::id::Id;

use crate::{
    limits::{ENTRY_BYTES_MAX, NAME_BYTES_MAX, TTL_SECONDS_MAX},
    name::Name,
    rdata,
    record::RecordType,
};

/// A reader of MessagePack that stops at anything but the shortest encoding.
#[derive(Clone, Copy)]
pub(crate) struct StrictCursor<'b>(pub(crate) &'b [u8]);

impl<'b> StrictCursor<'b> {
    #[inline]
    fn take_bytes(&mut self, count: usize) -> Option<&'b [u8]> {
        let (taken, rest) = self.0.split_at_checked(count)?;
        self.0 = rest;
        Some(taken)
    }

    #[inline]
    fn read_byte(&mut self) -> Option<u8> {
        let (first, rest) = self.0.split_first()?;
        self.0 = rest;
        Some(*first)
    }

    /// A number of `width` octets, which must be at least `least`.
    #[inline]
    fn read_fixed_width(&mut self, width: usize, least: usize) -> Option<usize> {
        let number =
            self.take_bytes(width)?.iter().fold(0, |n, octet| n << 8 | usize::from(*octet));
        (number >= least).then_some(number)
    }

    /// A number below 2^32.
    #[inline]
    pub(crate) fn read_number(&mut self) -> Option<usize> {
        match self.read_byte()? {
            small @ 0..=0x7f => Some(small.into()),
            0xcc => self.read_fixed_width(1, 0x80),
            0xcd => self.read_fixed_width(2, 0x100),
            0xce => self.read_fixed_width(4, 0x1_0000),
            _ => None,
        }
    }

    /// The number of elements that follow.
    #[inline]
    pub(crate) fn read_list_len(&mut self) -> Option<usize> {
        match self.read_byte()? {
            head @ 0x90..=0x9f => Some(usize::from(head & 15)),
            0xdc => self.read_fixed_width(2, 0x10),
            0xdd => self.read_fixed_width(4, 0x1_0000),
            _ => None,
        }
    }

    #[inline]
    pub(crate) fn read_bytes(&mut self) -> Option<&'b [u8]> {
        let length = match self.read_byte()? {
            0xc4 => self.read_fixed_width(1, 0),
            0xc5 => self.read_fixed_width(2, 0x100),
            0xc6 => self.read_fixed_width(4, 0x1_0000),
            _ => None,
        };
        self.take_bytes(length?)
    }

    #[inline]
    pub(crate) fn read_id(&mut self) -> Option<&'b [u8; 32]> {
        self.read_bytes()?.try_into().ok()
    }
}

/// Writes the number of elements that follow.
pub(crate) fn write_list_len(count: usize, out: &mut Vec<u8>) {
    match count {
        0..=15 => out.push(0x90 | count as u8),
        16..=0xffff => out.extend([&[0xdc], &(count as u16).to_be_bytes()[..]].concat()),
        _ => out.extend([&[0xdd], &(count as u32).to_be_bytes()[..]].concat()),
    }
}

/// Writes octets after their length.
#[inline]
pub(crate) fn write_octets(octets: &[u8], out: &mut Vec<u8>) {
    match octets.len() {
        length @ 0..=0xff => out.extend_from_slice(&[0xc4, length as u8]),
        length @ 0x100..=0xffff => {
            let [high, low] = (length as u16).to_be_bytes();
            out.extend_from_slice(&[0xc5, high, low]);
        }
        length => {
            out.push(0xc6);
            out.extend_from_slice(&(length as u32).to_be_bytes());
        }
    }
    out.extend_from_slice(octets);
}

fn write_number(number: u32, out: &mut Vec<u8>) {
    match number.to_be_bytes() {
        [0, 0, 0, small @ 0..=0x7f] => out.push(small),
        [0, 0, 0, low] => out.extend([0xcc, low]),
        [0, 0, high, low] => out.extend([0xcd, high, low]),
        [a, b, c, d] => out.extend([0xce, a, b, c, d]),
    }
}

/// Begins an initial entry, whose record sets follow from [`write_set`].
pub(crate) fn write_initial_entry_header(owner: &[u8], sets: usize, out: &mut Vec<u8>) {
    write_list_len(3, out);
    write_octets(owner, out);
    write_octets(Id::ZERO.as_bytes(), out);
    write_list_len(sets, out);
}

/// Writes a record set with the data of its records.
pub(crate) fn write_set<'d>(
    rtype: RecordType,
    ttl: u32,
    data: impl Iterator<Item = &'d [u8]> + Clone,
    out: &mut Vec<u8>,
) {
    write_list_len(3, out);
    write_number(rtype.0.into(), out);
    write_number(ttl, out);
    write_list_len(data.clone().count(), out);
    data.for_each(|data| write_octets(data, out));
}

/// An entry that is not decoded.
#[derive(Clone, Copy)]
pub struct EntryRef<'e> {
    /// The owner in wire form.
    pub owner: &'e [u8],
    /// The operation that wrote it; zeroes for the origin version.
    version: &'e [u8; 32],
    sets: RecordSetIter<'e>,
}

/// The record sets of an entry that are still to be read.
#[derive(Clone, Copy)]
pub struct RecordSetIter<'e> {
    left: usize,
    rest: StrictCursor<'e>,
}

/// One record set.
#[derive(Clone, Copy)]
pub struct RecordSetRef<'e> {
    pub rtype: RecordType,
    /// Seconds.
    pub ttl: u32,
    records: RdataIter<'e>,
}

/// The data of records that are still to be read.
#[derive(Clone, Copy)]
pub struct RdataIter<'e> {
    left: usize,
    rest: StrictCursor<'e>,
}

impl<'e> EntryRef<'e> {
    /// Reads the head of an entry.
    #[inline]
    pub fn read(bytes: &'e [u8]) -> Option<EntryRef<'e>> {
        let mut rest = StrictCursor(bytes);
        (rest.read_list_len()? == 3).then_some(())?;
        let owner = rest.read_bytes()?;
        let version = rest.read_id()?;
        let left = rest.read_list_len()?;
        Some(EntryRef { owner, version, sets: RecordSetIter { left, rest } })
    }

    /// The operation that wrote it; [`Id::ZERO`] stands for the origin version.
    pub fn version(&self) -> Id {
        Id::from_bytes(*self.version)
    }

    /// Whether it has no records, as a deleted entry.
    pub fn is_empty(&self) -> bool {
        self.sets.left == 0
    }

    /// The record sets, up to one that cannot be read.
    pub fn sets(&self) -> RecordSetIter<'e> {
        self.sets
    }

    /// Whether this is an ordinary entry that [`Entry::decode`](super::Entry::decode) accepts. It may accept others too.
    pub(crate) fn is_plain(bytes: &[u8], page: &Name) -> bool {
        let Some(entry) = EntryRef::read(bytes) else { return false };
        let mut sets = entry.sets;
        let mut last = None;
        for set in sets.by_ref() {
            if !set.is_trivially_valid() || last.replace(set.rtype) >= Some(set.rtype) {
                return false;
            }
        }
        let is_all = sets.left == 0 && sets.rest.0.is_empty();
        is_all
            && last.is_some()
            && bytes.len() <= ENTRY_BYTES_MAX
            && entry.owner.len() + page.wire().len() <= NAME_BYTES_MAX
            && is_plain_owner(entry.owner)
    }
}

/// Whether these are labels in lower case, without a wildcard.
fn is_plain_owner(mut owner: &[u8]) -> bool {
    while let Some((length @ 1..=63, rest)) = owner.split_first() {
        let Some((label, rest)) = rest.split_at_checked(usize::from(*length)) else { return false };
        if label == b"*" || label.iter().any(u8::is_ascii_uppercase) {
            return false;
        }
        owner = rest;
    }
    owner.is_empty()
}

impl RecordSetRef<'_> {
    /// Whether it is sorted, its data is valid, and no other rule concerns its type.
    fn is_trivially_valid(&self) -> bool {
        let is_special = matches!(
            self.rtype,
            RecordType::NS
                | RecordType::CNAME
                | RecordType::SOA
                | RecordType::DNAME
                | RecordType::PAGE
        );
        let mut last: Option<&[u8]> = None;
        let is_valid = self.data().all(|data| {
            let is_later = last.replace(data).is_none_or(|last| last < data);
            is_later && rdata::check(self.rtype, data).is_ok()
        });
        is_valid
            && last.is_some()
            && self.ttl <= TTL_SECONDS_MAX
            && self.rtype.is_data()
            && !is_special
    }
}

impl<'e> RecordSetRef<'e> {
    /// The data of each record in wire form.
    pub fn data(&self) -> RdataIter<'e> {
        self.records
    }
}

impl<'e> Iterator for RecordSetIter<'e> {
    type Item = RecordSetRef<'e>;

    #[inline]
    fn next(&mut self) -> Option<RecordSetRef<'e>> {
        let left = self.left.checked_sub(1)?;
        let mut rest = self.rest;
        (rest.read_list_len()? == 3).then_some(())?;
        let rtype = RecordType(rest.read_number()?.try_into().ok()?);
        let ttl = rest.read_number()?.try_into().ok()?;
        let records = RdataIter { left: rest.read_list_len()?, rest };
        let mut all = records;
        all.by_ref().for_each(drop);
        (all.left == 0).then_some(())?;
        (self.left, self.rest) = (left, all.rest);
        Some(RecordSetRef { rtype, ttl, records })
    }
}

impl<'e> Iterator for RdataIter<'e> {
    type Item = &'e [u8];

    #[inline]
    fn next(&mut self) -> Option<&'e [u8]> {
        let left = self.left.checked_sub(1)?;
        let mut rest = self.rest;
        let data = rest.read_bytes()?;
        (self.left, self.rest) = (left, rest);
        Some(data)
    }
}

/// Receives the type of a record set, its TTL and the data of its records.
pub(crate) type Visit<'v> = dyn FnMut(RecordType, u32, &mut dyn Iterator<Item = &[u8]>) + 'v;

/// Record sets, decoded or not.
pub trait Records {
    /// Calls `visit` for each set.
    fn visit(&self, visit: &mut Visit);
}

impl Records for EntryRef<'_> {
    fn visit(&self, visit: &mut Visit) {
        self.sets().for_each(|set| visit(set.rtype, set.ttl, &mut set.data()));
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::{
        entry::{Entry, Rdata, RecordSet, RecordSets},
        name::Owner,
    };

    fn page() -> Name {
        Name::parse("ff.ct").unwrap()
    }

    fn sets() -> impl Strategy<Value = Vec<RecordSet>> {
        let rtype = prop::sample::select(vec![0u16, 1, 1, 1, 2, 5, 6, 15, 16, 28, 39, 41, 65_280]);
        let data = prop_oneof![
            prop::collection::vec(any::<u8>(), 4),
            prop::collection::vec(any::<u8>(), 0..20),
            Just(vec![0, 10, 1, b'm', 0]),
            Just(vec![2, b'h', b'i']),
        ];
        let ttl = prop_oneof![0u32..300, 0u32..9000, 65_534u32..65_538, Just(u32::MAX)];
        let set = (rtype, ttl, prop::collection::vec(data, 0..3)).prop_map(|(rtype, ttl, data)| {
            let mut rdata: Vec<Rdata> = data.into_iter().map(|data| Rdata(data.into())).collect();
            rdata.sort_unstable();
            RecordSet { rtype: RecordType(rtype), ttl, rdata }
        });
        prop::collection::vec(set, 0..3)
    }

    fn owner() -> impl Strategy<Value = Owner> {
        prop::sample::select(vec!["@", "a", "b.a", "*.a", "a.*", "*"])
            .prop_map(|owner| Owner::parse(owner, &page()).unwrap())
    }

    proptest! {
        #[test]
        fn parts_are_written_as_the_codec_does(owner in owner(), sets in sets()) {
            let mut bytes = Vec::new();
            write_initial_entry_header(owner.wire(), sets.len(), &mut bytes);
            for set in &sets {
                write_set(set.rtype, set.ttl, set.rdata.iter().map(|data| &*data.0), &mut bytes);
            }
            let entry = Entry { owner, version: Id::ZERO, sets: RecordSets(sets) };
            prop_assert_eq!(&bytes, &entry.encode());
            prop_assert_eq!(Entry::decode_validated(&bytes), entry);
        }

        #[test]
        fn plain_entries_are_valid(owner in owner(), sets in sets(), cut in any::<prop::sample::Index>(), octet in any::<u8>()) {
            let entry = Entry { owner, version: Id::ZERO, sets: RecordSets(sets) };
            let bytes = entry.encode();
            let mut changed = bytes.clone();
            changed[cut.index(bytes.len())] = octet;
            for bytes in [&bytes[..], &changed, &bytes[..cut.index(bytes.len())]] {
                let decoded = Entry::decode(bytes, &page());
                prop_assert!(!EntryRef::is_plain(bytes, &page()) || decoded.is_ok(), "{:?}", decoded);
                let Ok(decoded) = decoded else { continue };
                let read = EntryRef::read(bytes).unwrap();
                prop_assert_eq!(read.owner, decoded.owner.wire());
                prop_assert_eq!(read.version(), decoded.version);
                let seen = |records: &dyn Records| {
                    let mut seen = Vec::new();
                    records.visit(&mut |rtype, ttl, data| {
                        seen.push((rtype, ttl, data.map(<[u8]>::to_vec).collect::<Vec<_>>()));
                    });
                    seen
                };
                prop_assert_eq!(seen(&read), seen(&decoded.sets));
            }
        }
    }

    #[test]
    fn an_address_is_plain() {
        let owner = Owner::parse("brick", &page()).unwrap();
        let record = (RecordType::A, 60, vec![192, 0, 2, 1]);
        let sets = RecordSets::gather([record], &owner, &page()).unwrap();
        assert!(EntryRef::is_plain(&Entry::initial(owner, sets), &page()));
    }
}
