//! The signed envelope in which every statement is sent and stored (P1, P3).
//!
//! It keeps the body exactly as it was signed. Each kind of statement reads its own body.

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey, Signature, WrongSignature},
};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Serialize};

/// An encoded statement: `[kind, page id, body, signature]`.
#[derive(Serialize, Deserialize)]
pub struct Envelope {
    pub kind: u8,
    pub page: Id,
    pub body: Rdata,
    pub signature: Signature,
}

/// Signs an encoded body for one page and puts it into its envelope.
pub fn sign(kind: Kind, page: &Id, body: Vec<u8>, key: &SecretKey) -> Vec<u8> {
    let signature = key.sign(kind, page, &body);
    let body = Rdata(body.into());
    codec::encode(&Envelope { kind: kind as u8, page: *page, body, signature })
}

/// Stands for the signature, which ends an envelope. It is valid under no key: its point has a small order (P3).
pub(super) const NO_SIGNATURE: [u8; 64] = [0; 64];

/// Whether these bytes claim to be a covered operation. The replay of its seal checks the claim.
pub fn is_covered(bytes: &[u8]) -> bool {
    bytes.starts_with(&[0x94, Kind::Operation as u8]) && bytes.ends_with(&NO_SIGNATURE)
}

impl Envelope {
    /// Reads an envelope of at most `max` bytes. The module of its kind reads the body.
    ///
    /// # Errors
    /// Any [`CodecRefusal`].
    pub fn decode(bytes: &[u8], max: usize) -> Result<Envelope, CodecRefusal> {
        codec::decode(bytes, max)
    }

    /// The id of the statement inside, read as this kind. The id of a presence covers its
    /// signature, because the sealed state contains it whole: one body can have several valid
    /// signatures, and copies with different ones would reach different states (P3).
    pub fn id(&self, kind: Kind) -> Id {
        match kind {
            Kind::Presence => Id::of(kind, &[&self.body.0[..], &self.signature.0].concat()),
            _ => Id::of(kind, &self.body.0),
        }
    }

    /// Checks that `author` signed this body as this kind, for this page (P3).
    ///
    /// # Errors
    /// [`WrongSignature`].
    pub fn verify(&self, kind: Kind, author: &PublicKey) -> Result<(), WrongSignature> {
        author.verify(kind, &self.page, &self.body.0, &self.signature)
    }
}
