//! Ids: the SHA-256 names of statements, pages and seals (P2, P3).
//!
//! An id covers the content of a thing, byte for byte, but not its signature. Hashing is
//! domain-separated by the statement's kind, so that no body can be read as two things.

use std::{cmp::Ordering, fmt, ops::RangeInclusive};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

pub mod sha256;

/// The kind of a statement. The tag is sent, the word goes into hashes and signatures.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Kind {
    /// The first, immutable statement of a page (P6).
    Genesis = 1,
    /// A proposed change, Track 1 or Track 2 (G3, G4).
    Operation = 2,
    /// A participant's signed approve or reject (G5).
    Ballot = 3,
    /// An author's list of its own operations (G5b).
    Batch = 4,
    /// A new participant's agreement to join a roster (G4).
    Acceptance = 5,
    /// The node that seals for a participant, and its delegates while it is away (G6).
    Presence = 6,
    /// The numbered record of a page's state (S1).
    Seal = 7,
    /// A node's vote on a seal, for the seats that it signs for (S2).
    Vote = 8,
    /// A request for an entry by a person who takes no part (G13). It is no part of a page.
    Petition = 9,
    /// A participant's refusal of a petition (G13).
    Refusal = 10,
    /// A node's signed statement that a seal is the newest it knows (T6).
    Attestation = 11,
    /// A node's signed addresses (D1). It belongs to no page.
    Beacon = 12,
    /// The seal that a node proposes in its round (S3).
    Proposal = 13,
    /// The registers that a node would change otherwise than a proposed seal (S4).
    Objection = 14,
    /// An agent's current key, nodes and capabilities (A1). It belongs to no page.
    Card = 15,
    /// A message of an agent to another one, sealed on its way (A2). It belongs to no page.
    Message = 16,
    /// A petition that is one of more than 16 in a request (G13).
    LargePart = 17,
}

impl Kind {
    /// All kinds, in the order of their tags.
    #[doc(hidden)]
    pub const ALL: [Kind; 17] = [
        Kind::Genesis,
        Kind::Operation,
        Kind::Ballot,
        Kind::Batch,
        Kind::Acceptance,
        Kind::Presence,
        Kind::Seal,
        Kind::Vote,
        Kind::Petition,
        Kind::Refusal,
        Kind::Attestation,
        Kind::Beacon,
        Kind::Proposal,
        Kind::Objection,
        Kind::Card,
        Kind::Message,
        Kind::LargePart,
    ];

    /// The kind with this wire tag, or `None`.
    #[doc(hidden)]
    pub fn from_tag(tag: u8) -> Option<Kind> {
        Self::ALL.into_iter().find(|kind| *kind as u8 == tag)
    }

    /// Whether records of this kind are statements or seals, which follow the founding.
    #[doc(hidden)]
    pub fn is_said(self) -> bool {
        matches!(self, Kind::Operation | Kind::Ballot | Kind::Batch | Kind::Presence | Kind::Seal)
    }

    /// The word that separates this kind's hashes and signatures from all others (P3).
    #[doc(hidden)]
    pub fn word(self) -> &'static str {
        match self {
            Kind::Genesis => "genesis",
            Kind::Operation => "operation",
            Kind::Ballot => "ballot",
            Kind::Batch => "batch",
            Kind::Acceptance => "acceptance",
            Kind::Presence => "presence",
            Kind::Seal => "seal",
            Kind::Vote => "vote",
            Kind::Petition => "petition",
            Kind::Refusal => "refusal",
            Kind::Attestation => "attestation",
            Kind::Beacon => "beacon",
            Kind::Proposal => "proposal",
            Kind::Objection => "objection",
            Kind::Card => "card",
            Kind::Message => "message",
            Kind::LargePart => "large-part",
        }
    }
}

/// A SHA-256 hash that names something: a page, a statement, a seal, a version, a state root.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, schemars::JsonSchema)]
#[schemars(with = "String", description = "64 hexadecimal digits.")]
pub struct Id([u8; 32]);

impl Ord for Id {
    #[inline]
    fn cmp(&self, other: &Id) -> Ordering {
        compare(&self.0, &other.0)
    }
}

impl PartialOrd for Id {
    #[inline]
    fn partial_cmp(&self, other: &Id) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Compares hashes or keys by their octets. The first eight almost always decide.
#[inline]
pub fn compare(one: &[u8; 32], other: &[u8; 32]) -> Ordering {
    let head = |octets: &[u8; 32]| octets.first_chunk().map(|head| u64::from_be_bytes(*head));
    head(one).cmp(&head(other)).then_with(|| one.cmp(other))
}

impl Id {
    /// All zeroes: the stored version of an entry that no operation has written (P9).
    pub const ZERO: Id = Id([0; 32]);

    /// `SHA-256("djdns/1/id/" kind 0x00 body)` (P3).
    pub fn of(kind: Kind, body: &[u8]) -> Id {
        Id::hash(&[b"djdns/1/id/", kind.word().as_bytes(), &[0], body])
    }

    /// The id made of exactly these 32 bytes.
    pub const fn from_bytes(bytes: [u8; 32]) -> Id {
        Id(bytes)
    }

    /// The 32 bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// The first eight hexadecimal digits, as in tables.
    pub fn short(&self) -> String {
        data_encoding::HEXLOWER.encode(&self.0[..4])
    }

    /// Reads 64 hexadecimal digits. `None` for anything else.
    pub fn from_hex(text: &str) -> Option<Id> {
        let bytes = data_encoding::HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?;
        Some(Id(bytes.try_into().ok()?))
    }

    /// Whether the hexadecimal form of this id starts with `prefix` (any case).
    pub fn has_hex_prefix(&self, prefix: &str) -> bool {
        Id::range_for_hex_prefix(prefix).is_some_and(|range| range.contains(self))
    }

    /// The ids whose hexadecimal form starts with `prefix` (any case). `None` if there are no such ids.
    #[doc(hidden)]
    pub fn range_for_hex_prefix(prefix: &str) -> Option<RangeInclusive<Id>> {
        let mut first = [0; 32];
        let mut last = [0xff; 32];
        for (n, digit) in prefix.chars().enumerate() {
            let shift = if n % 2 == 0 { 4 } else { 0 };
            let digit = digit.to_digit(16)? as u8;
            *first.get_mut(n / 2)? |= digit << shift;
            last[n / 2] ^= (0xf ^ digit) << shift;
        }
        Some(Id(first)..=Id(last))
    }
}

impl fmt::Display for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&data_encoding::HEXLOWER.encode(&self.0))
    }
}

impl fmt::Debug for Id {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Id({})", self.short())
    }
}

/// Bytes in MessagePack, and hexadecimal in JSON.
impl Serialize for Id {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(self);
        }
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Id {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(ByteArrayVisitor::<32>).map(Id)
    }
}

/// Reads a MessagePack `bin` of exactly `N` bytes; shared by every fixed-size field.
pub(crate) struct ByteArrayVisitor<const N: usize>;

impl<'de, const N: usize> de::Visitor<'de> for ByteArrayVisitor<N> {
    type Value = [u8; N];

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{N} bytes of binary")
    }

    fn visit_bytes<E: de::Error>(self, bytes: &[u8]) -> Result<[u8; N], E> {
        bytes.try_into().map_err(|_| E::invalid_length(bytes.len(), &self))
    }
}

#[cfg(test)]
mod tests {
    use sha2::{Digest, Sha256};

    use super::*;

    #[test]
    fn a_hex_prefix_matches_as_in_the_text_form() {
        let id = Id::hash(&[b"x"]);
        let text = id.to_string();
        for length in 0..=64 {
            assert!(id.has_hex_prefix(&text[..length].to_uppercase()), "{length}");
            for last in "0123456789abcdefg\u{e4}".chars() {
                let prefix = format!("{}{last}", &text[..length]);
                assert_eq!(id.has_hex_prefix(&prefix), text.starts_with(&prefix), "{prefix}");
            }
        }
    }

    #[test]
    fn the_kind_separates_ids_of_the_same_body() {
        let ids: std::collections::BTreeSet<Id> =
            Kind::ALL.iter().map(|kind| Id::of(*kind, b"body")).collect();
        assert_eq!(ids.len(), Kind::ALL.len());
    }

    /// P2 accepts: SHA-256 (the one-block example of FIPS 180-2), however the text is divided.
    #[test]
    fn hashes_are_sha_256() {
        let expect = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
        assert_eq!(Id::hash(&[b"abc"]).to_string(), expect);
        assert_eq!(Id::hash(&[b"a", b"", b"bc"]).to_string(), expect);
        let text: Vec<u8> = (0..700).map(|n| n as u8).collect();
        for len in 0..text.len() {
            let expect = Sha256::digest(&text[..len]);
            let text = &text[..len];
            assert_eq!(Id::hash(&[&text[..len / 3], &text[len / 3..]]).as_bytes()[..], expect[..]);
        }
    }

    /// P2 refuses: anything shorter than a SHA-256 hash.
    #[test]
    fn an_id_is_read_only_from_64_hexadecimal_digits() {
        let id = Id::hash(&[b"x"]);
        assert_eq!(Id::from_hex(&id.to_string()), Some(id));
        assert_eq!(Id::from_hex(&id.to_string()[1..]), None);
        assert_eq!(Id::from_hex("zz"), None);
    }
}
