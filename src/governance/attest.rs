//! Attestations: a node's signed statement that a seal is the newest it knows (T6).
//!
//! An attestation here is well formed and has a valid signature. [`super::attestations`] checks
//! that a seat names the node, and combines all attestations.

use std::sync::Arc;

use djdns_base::{
    id::{Id, Kind},
    key::{KeyRefusal, PublicKey, RawKey, SecretKey, WrongSignature},
};
use djdns_page::{Head, codec, codec::CodecRefusal};
use serde::{Deserialize, Serialize};

use super::envelope::{self, Envelope};
use crate::limits::{ATTESTATION_BYTES_MAX, ENVELOPE_BYTES};

/// The part that a node signs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct AttestationBody {
    node: RawKey,
    height: u64,
    /// The id of the seal at this height; at height 0 the page id.
    seal: Id,
    /// Seconds since 1970 (UTC), by the node's clock.
    time: u64,
}

/// A well-formed attestation with a valid signature. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Attestation(Arc<AttestationData>);

#[derive(Debug, PartialEq, Eq)]
struct AttestationData {
    id: Id,
    page: Id,
    node: PublicKey,
    said: AttestationBody,
    bytes: Vec<u8>,
}

/// Why bytes are not an attestation.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AttestationRefusal {
    #[error("invalid attestation encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("expected an attestation (a node's confirmation of a seal), but got data of kind {0}")]
    OtherKind(u8),
    #[error("invalid node key: {0}")]
    Key(#[from] KeyRefusal),
    #[error(transparent)]
    Signature(#[from] WrongSignature),
}

impl Attestation {
    /// Signs that `head` is the newest seal of the page that this node knows at `time`, in seconds
    /// since 1970.
    pub fn sign(key: &SecretKey, page: &Id, head: &Head, time: u64) -> Attestation {
        let node = key.public();
        let said = AttestationBody { node: node.raw(), height: head.height, seal: head.seal, time };
        let body = codec::encode(&said);
        let id = Id::of(Kind::Attestation, &body);
        let bytes = envelope::sign(Kind::Attestation, page, body, key);
        Attestation(Arc::new(AttestationData { id, page: *page, node, said, bytes }))
    }

    /// Reads an attestation: one strict encoding, within limits, signed by the node that it names.
    ///
    /// # Errors
    /// The first [`AttestationRefusal`] found.
    pub fn admit(bytes: &[u8]) -> Result<Attestation, AttestationRefusal> {
        let (attestation, envelope) = Attestation::parse_unverified(bytes)?;
        envelope.verify(Kind::Attestation, &attestation.node())?;
        Ok(attestation)
    }

    /// Reads and checks everything but the signature.
    fn parse_unverified(bytes: &[u8]) -> Result<(Attestation, Envelope), AttestationRefusal> {
        let envelope = Envelope::decode(bytes, ATTESTATION_BYTES_MAX + ENVELOPE_BYTES)?;
        if envelope.kind != Kind::Attestation as u8 {
            return Err(AttestationRefusal::OtherKind(envelope.kind));
        }
        let said: AttestationBody = codec::decode(&envelope.body.0, ATTESTATION_BYTES_MAX)?;
        let node = PublicKey::admit(said.node)?;
        let id = envelope.id(Kind::Attestation);
        let inner = AttestationData { id, page: envelope.page, node, said, bytes: bytes.to_vec() };
        Ok((Attestation(Arc::new(inner)), envelope))
    }

    /// Its id (P3).
    pub fn id(&self) -> Id {
        self.0.id
    }

    /// The page that it belongs to.
    pub fn page(&self) -> Id {
        self.0.page
    }

    /// The node that signed it.
    pub fn node(&self) -> PublicKey {
        self.0.node
    }

    /// The height of the seal that it names.
    pub fn height(&self) -> u64 {
        self.0.said.height
    }

    /// The seal that it names.
    pub fn seal(&self) -> Id {
        self.0.said.seal
    }

    /// When it was signed: seconds since 1970, by the node's clock.
    pub fn time(&self) -> u64 {
        self.0.said.time
    }

    /// The bytes as received and sent.
    pub fn bytes(&self) -> &[u8] {
        &self.0.bytes
    }

    /// Whether both cannot be true: one node names two seals at one time.
    pub fn contradicts(&self, other: &Attestation) -> bool {
        let place = |a: &Attestation| (a.node(), a.page(), a.time());
        place(self) == place(other) && self.id() != other.id()
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn key() -> SecretKey {
        SecretKey::from_seed(&[7; 32])
    }

    fn head() -> Head {
        Head { height: 3, seal: Id::hash(&[b"seal"]), time: 50 }
    }

    fn page() -> Id {
        Id::hash(&[b"page"])
    }

    #[test]
    fn what_is_signed_is_read_back_as_it_was_said() {
        let said = Attestation::sign(&key(), &page(), &head(), 100);
        let read = Attestation::admit(said.bytes()).unwrap();
        assert_eq!(read, said);
        assert_eq!((read.page(), read.node()), (page(), key().public()));
        assert_eq!((read.height(), read.seal(), read.time()), (3, head().seal, 100));
    }

    #[test]
    fn attestations_of_others_or_for_others_are_refused() {
        use AttestationRefusal::*;
        let said = Attestation::sign(&key(), &page(), &head(), 100);
        let check = |bytes: &[u8], expect| {
            assert_eq!(Attestation::admit(bytes).err(), Some(expect));
        };
        let body = |node: RawKey| {
            codec::encode(&AttestationBody { node, height: 3, seal: head().seal, time: 100 })
        };
        let other = SecretKey::from_seed(&[8; 32]);
        let raw = key().public().raw();
        check(
            &envelope::sign(Kind::Attestation, &page(), body(raw), &other),
            Signature(WrongSignature),
        );
        check(&envelope::sign(Kind::Petition, &page(), body(raw), &key()), OtherKind(9));
        let weak = RawKey([0; 32]);
        check(
            &envelope::sign(Kind::Attestation, &page(), body(weak), &key()),
            Key(KeyRefusal::Weak),
        );
        let mut moved = said.bytes().to_vec();
        let at = moved.windows(32).position(|part| part == page().as_bytes()).unwrap();
        moved[at] ^= 1;
        check(&moved, Signature(WrongSignature));
        let longer = [said.bytes(), &[0]].concat();
        assert_matches!(Attestation::admit(&longer), Err(Codec(_)));
    }

    #[test]
    fn only_two_seals_at_one_time_contradict_each_other() {
        let say = |height: u64, time| {
            let seal = Id::hash(&[&height.to_be_bytes()]);
            Attestation::sign(&key(), &page(), &Head { height, seal, time: 0 }, time)
        };
        assert!(say(1, 5).contradicts(&say(2, 5)));
        assert!(!say(1, 5).contradicts(&say(1, 5)));
        assert!(!say(1, 5).contradicts(&say(2, 6)));
    }
}
