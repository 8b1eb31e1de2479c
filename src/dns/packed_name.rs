//! One name of a page with its records, prebuilt in wire form and in one piece.
//!
//! A page may have a million names, so `table` packs many of them into one allocation. Layout,
//! numbers in network order:
//!
//! ```text
//! flags u8, owner length u8, children u32, owner,
//! then per record set: type u16, records u16, length u32, records
//! record: 0xc00c (the question's name), type, class IN, TTL, data length, data
//! ```
//!
//! A record whose owner is the queried name can thereby be copied into a response unchanged.

use djdns_base::id::Id;
use djdns_page::{
    entry::{RecordSets, Records},
    record::{PageLink, RecordType},
};

/// A name that exists in a page: with record sets, or an empty non-terminal (RFC 8020).
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct PackedName<'v>(pub(super) &'v [u8]);

/// A record set in prebuilt form.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Prebuilt<'v> {
    pub rtype: RecordType,
    /// How many records follow.
    pub count: u16,
    /// The records, each as [`push_record`] writes it.
    pub records: &'v [u8],
}

/// One record of a prebuilt set.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Record<'v> {
    pub rtype: RecordType,
    /// Seconds.
    pub ttl: u32,
    pub rdata: &'v [u8],
}

/// The target of a PAGE record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    pub page: Id,
    /// Upper limit for the TTLs of everything found through a soft link, in seconds (G9).
    pub soft_ttl: u32,
}

const HEADER_BYTES: usize = 6;
const SET_HEADER_BYTES: usize = 8;
/// Octets of a prebuilt record before its data.
pub(crate) const RECORD_HEAD: usize = 12;

const FLAG_DELEGATION: u8 = 1;
const FLAG_ALIAS: u8 = 2;
const FLAG_SUBTREE_ALIAS: u8 = 4;
const FLAG_LINK: u8 = 8;
/// Flag: the link is ratified but not sealed yet, so its TTL is capped.
const FLAG_SOFT_LINK: u8 = 16;
const ALL_FLAGS: u8 =
    FLAG_DELEGATION | FLAG_ALIAS | FLAG_SUBTREE_ALIAS | FLAG_LINK | FLAG_SOFT_LINK;

impl<'v> PackedName<'v> {
    /// Packs the records of `owner`. TTLs are capped at `ttl_cap` seconds.
    pub(super) fn build(owner: &[u8], children: u32, sets: &RecordSets, ttl_cap: u32) -> Vec<u8> {
        let mut bytes = Vec::new();
        PackedName::build_into(&mut bytes, owner, children, sets, ttl_cap);
        bytes
    }

    /// Does the same as [`PackedName::build`], and appends to a buffer.
    pub(super) fn build_into(
        bytes: &mut Vec<u8>,
        owner: &[u8],
        children: u32,
        sets: &dyn Records,
        ttl_cap: u32,
    ) {
        let start = bytes.len();
        let [c0, c1, c2, c3] = children.to_be_bytes();
        bytes.extend_from_slice(&[0, owner.len() as u8, c0, c1, c2, c3]);
        bytes.extend_from_slice(owner);
        let mut flags = 0;
        sets.visit(&mut |rtype, ttl, records| {
            let head = bytes.len();
            bytes.extend_from_slice(&[0; SET_HEADER_BYTES]);
            let mut count = 0u16;
            for data in records {
                flags |= if count == 0 { flag_for_record_set(rtype, data) } else { 0 };
                count += 1;
                push_record(bytes, rtype, ttl.min(ttl_cap), data);
            }
            let len = (bytes.len() - head - SET_HEADER_BYTES) as u32;
            bytes[head..head + 2].copy_from_slice(&rtype.0.to_be_bytes());
            bytes[head + 2..head + 4].copy_from_slice(&count.to_be_bytes());
            bytes[head + 4..head + SET_HEADER_BYTES].copy_from_slice(&len.to_be_bytes());
        });
        let soft = if ttl_cap < u32::MAX && flags & FLAG_LINK != 0 { FLAG_SOFT_LINK } else { 0 };
        bytes[start] = flags | soft;
    }

    /// Checks untrusted octets. `None` when [`PackedName::build`] would not write them.
    pub(super) fn parse(octets: &'v [u8]) -> Option<PackedName<'v>> {
        let owner = octets.get(HEADER_BYTES..HEADER_BYTES + usize::from(*octets.get(1)?))?;
        let mut rest = octets.get(HEADER_BYTES + owner.len()..)?;
        while !rest.is_empty() {
            let (head, after) = rest.split_at_checked(SET_HEADER_BYTES)?;
            let len = u32::from_be_bytes([head[4], head[5], head[6], head[7]]) as usize;
            let (records, after) = after.split_at_checked(len)?;
            is_valid_record_set(&head[..2], read_be16(head, 2), records).then_some(())?;
            rest = after;
        }
        (octets[0] & !ALL_FLAGS == 0 && is_valid_owner(owner)).then_some(PackedName(octets))
    }

    /// Overwrites the number of children.
    pub(super) fn set_child_count(bytes: &mut [u8], children: u32) {
        bytes[2..HEADER_BYTES].copy_from_slice(&children.to_be_bytes());
    }

    /// The owner name relative to the page, lower-case wire form.
    #[inline]
    pub fn owner(self) -> &'v [u8] {
        &self.0[HEADER_BYTES..HEADER_BYTES + usize::from(self.0[1])]
    }

    /// All octets of this name.
    pub(super) fn octets(self) -> &'v [u8] {
        self.0
    }

    /// Number of existing names exactly one label below this one.
    pub fn children(self) -> u32 {
        u32::from_be_bytes([self.0[2], self.0[3], self.0[4], self.0[5]])
    }

    /// The record sets, sorted by type.
    #[inline]
    pub fn sets(self) -> impl Iterator<Item = Prebuilt<'v>> + use<'v> {
        let mut rest = &self.0[HEADER_BYTES + usize::from(self.0[1])..];
        std::iter::from_fn(move || {
            let (head, after) = rest.split_at_checked(SET_HEADER_BYTES)?;
            let len = u32::from_be_bytes([head[4], head[5], head[6], head[7]]) as usize;
            let (records, after) = after.split_at_checked(len)?;
            rest = after;
            Some(Prebuilt {
                rtype: RecordType(read_be16(head, 0)),
                count: read_be16(head, 2),
                records,
            })
        })
    }

    /// The record set of this type.
    #[inline]
    pub fn get(self, rtype: RecordType) -> Option<Prebuilt<'v>> {
        self.sets().find(|set| set.rtype == rtype)
    }

    /// Whether this is an empty non-terminal, which exists only because of names below it.
    pub fn is_empty(self) -> bool {
        self.0.len() == HEADER_BYTES + usize::from(self.0[1])
    }

    /// Whether there is an NS record set: a delegation, because the apex NS is not stored.
    #[inline]
    pub fn is_delegation(self) -> bool {
        self.0[0] & FLAG_DELEGATION != 0
    }

    /// Whether there is a CNAME.
    pub(crate) fn is_alias(self) -> bool {
        self.0[0] & FLAG_ALIAS != 0
    }

    /// Whether there is a DNAME.
    #[inline]
    pub fn is_subtree_alias(self) -> bool {
        self.0[0] & FLAG_SUBTREE_ALIAS != 0
    }

    /// The page that this name is delegated to, if there is a PAGE record.
    #[inline]
    pub fn link(self) -> Option<Link> {
        let page = (self.0[0] & FLAG_LINK != 0).then(|| self.get(RecordType::PAGE))??;
        let record = page.iter().next()?;
        let id = record.rdata.first_chunk::<32>()?;
        let soft_ttl = if self.0[0] & FLAG_SOFT_LINK != 0 { record.ttl } else { u32::MAX };
        Some(Link { page: Id::from_bytes(*id), soft_ttl })
    }
}

impl<'v> Prebuilt<'v> {
    /// Splits the set into its records.
    #[inline]
    pub fn iter(&self) -> impl Iterator<Item = Record<'v>> + use<'v> {
        records(self.records)
    }
}

/// Splits prebuilt records.
#[inline]
pub(crate) fn records(mut rest: &[u8]) -> impl Iterator<Item = Record<'_>> {
    std::iter::from_fn(move || {
        let (head, after) = rest.split_at_checked(RECORD_HEAD)?;
        let (rdata, after) = after.split_at_checked(usize::from(read_be16(head, 10)))?;
        rest = after;
        let ttl = u32::from_be_bytes([head[6], head[7], head[8], head[9]]);
        Some(Record { rtype: RecordType(read_be16(head, 2)), ttl, rdata })
    })
}

/// Appends one record in prebuilt form. The data has at most 65535 octets.
pub(crate) fn push_record(out: &mut Vec<u8>, rtype: RecordType, ttl: u32, rdata: &[u8]) {
    let [t0, t1] = rtype.0.to_be_bytes();
    let [s0, s1, s2, s3] = ttl.to_be_bytes();
    let [l0, l1] = (rdata.len() as u16).to_be_bytes();
    out.extend_from_slice(&[0xc0, 0x0c, t0, t1, 0, 1, s0, s1, s2, s3, l0, l1]);
    out.extend_from_slice(rdata);
}

/// The flag of a record set by its type and its first record.
fn flag_for_record_set(rtype: RecordType, data: &[u8]) -> u8 {
    match rtype {
        RecordType::NS => FLAG_DELEGATION,
        RecordType::CNAME => FLAG_ALIAS,
        RecordType::DNAME => FLAG_SUBTREE_ALIAS,
        RecordType::PAGE if PageLink::from_rdata(data).is_some() => FLAG_LINK,
        _ => 0,
    }
}

/// Whether the octets are labels in lower-case wire form, without the root's zero octet.
fn is_valid_owner(mut owner: &[u8]) -> bool {
    while let Some((len, rest)) = owner.split_first() {
        let Some((label, rest)) = rest.split_at_checked(usize::from(*len)) else { return false };
        if label.is_empty() || *len > 63 || label.iter().any(u8::is_ascii_uppercase) {
            return false;
        }
        owner = rest;
    }
    true
}

/// Whether the octets are `count` prebuilt records of this type, at least one.
fn is_valid_record_set(rtype: &[u8], count: u16, mut records: &[u8]) -> bool {
    for _ in 0..count {
        let Some((head, rest)) = records.split_at_checked(RECORD_HEAD) else { return false };
        let is_head = head[..2] == [0xc0, 0x0c] && head[2..4] == *rtype && head[4..6] == [0, 1];
        match rest.split_at_checked(usize::from(read_be16(head, 10))) {
            Some((_, rest)) if is_head => records = rest,
            _ => return false,
        }
    }
    count > 0 && records.is_empty()
}

#[inline]
fn read_be16(bytes: &[u8], at: usize) -> u16 {
    u16::from_be_bytes([bytes[at], bytes[at + 1]])
}

impl PackedName<'_> {
    /// Whether both have the same owner and records. The number of children may differ.
    pub(super) fn has_same_records(self, other: PackedName<'_>) -> bool {
        self.0[..2] == other.0[..2] && self.0[HEADER_BYTES..] == other.0[HEADER_BYTES..]
    }
}
