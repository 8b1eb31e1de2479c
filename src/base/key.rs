//! Keys and signatures (P3, P4): Ed25519, verified strictly, shown as `did:key`.
//!
//! Every [`PublicKey`] is a valid, strong point. Secret keys come from a seed that the caller
//! passes: this layer has no randomness. The command line keeps the key files.

use std::{cmp::Ordering, collections::HashMap, fmt};

use ed25519_dalek::{Signer, SigningKey, VerifyingKey};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::{
    id::{self, ByteArrayVisitor, Id, Kind},
    limits::KNOWN_KEYS_MAX,
    util::memo::PassedCheckCache,
};

/// Why 32 bytes, or a text, are not a valid key.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum KeyRefusal {
    #[error("these 32 bytes are not an Ed25519 public key")]
    NotAPoint,
    #[error("the key is weak: signatures for it can be forged")]
    Weak,
    #[error("`{0}` is not a key: expected did:key:z6Mk… or z6Mk…")]
    NotADidKey(String),
    #[error("`{0}` is a did:key, but not an Ed25519 key")]
    OtherKind(String),
}

/// The signature does not match the key, the page, the kind or the bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the signature is wrong")]
pub struct WrongSignature;

/// Why a signer is refused: its key or its signature is not valid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SignerRefusal {
    #[error(transparent)]
    Key(#[from] KeyRefusal),
    #[error(transparent)]
    Signature(#[from] WrongSignature),
}

/// An Ed25519 public key: a valid point that is not of small order.
#[derive(Clone, Copy, PartialEq, Eq, Hash, schemars::JsonSchema)]
#[schemars(with = "String", description = "A key, as `did:key:z6Mk…`.")]
pub struct PublicKey([u8; 32]);

impl Ord for PublicKey {
    #[inline]
    fn cmp(&self, other: &PublicKey) -> Ordering {
        id::compare(&self.0, &other.0)
    }
}

impl PartialOrd for PublicKey {
    #[inline]
    fn partial_cmp(&self, other: &PublicKey) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// The bytes of a key, not checked yet; see [`PublicKey::admit`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RawKey(#[doc(hidden)] pub [u8; 32]);

/// An Ed25519 signature, 64 bytes, not checked before [`PublicKey::verify`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Signature(#[doc(hidden)] pub [u8; 64]);

/// Checked keys, ready to verify signatures: decompressing a key takes a tenth of a verification.
/// At most [`KNOWN_KEYS_MAX`].
#[derive(Clone, Default)]
pub struct KnownKeys(HashMap<RawKey, VerifyingKey>);

/// A secret signing key. Its memory is wiped when it is dropped.
#[derive(Clone)]
pub struct SecretKey(SigningKey);

/// Multicodec prefix of an Ed25519 public key, as unsigned varint (did:key method 0.7).
const DID_PREFIX: [u8; 2] = [0xed, 0x01];

const BASE58_ALPHABET: &[u8; 58] = b"123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz";

/// The kind of a pass. It is no [`Kind`], because it has no tag and is never sent as a statement.
const GATEWAY_PASS_KIND: &str = "pass";
/// The kind of a note of a port search (D10), which has no tag either.
const PORT_SEARCH_NOTE_KIND: &str = "port-search";
/// The kind of the signature by which a person lets a node ask for her pages (N10).
const MEMBERSHIP_MANDATE_KIND: &str = "membership";

/// Characters shown of a shortened key (choice: the first four are the same for all keys, the other
/// eight are 46 bits of its own).
pub const STUB_CHARS: usize = 12;
/// The longest did:key that is decoded (choice: an RSA key of 8192 bits is still named as another kind of key).
const DID_CHARS_MAX: usize = 2048;

impl PublicKey {
    /// Checks a key (P3).
    ///
    /// # Errors
    /// [`KeyRefusal::NotAPoint`] or [`KeyRefusal::Weak`].
    pub fn admit(raw: RawKey) -> Result<PublicKey, KeyRefusal> {
        // A page's keys come again in each roster, certificate and proof, and each check takes microseconds.
        static VALID_KEYS: PassedCheckCache = PassedCheckCache::new();

        VALID_KEYS.check(raw.0, || decode_non_weak_key(raw).map(drop))?;
        Ok(PublicKey(raw.0))
    }

    /// [`PublicKey::admit`] and [`PublicKey::verify`] in one: the key is decompressed once, a tenth
    /// of the work, or not at all if it is known.
    ///
    /// # Errors
    /// [`SignerRefusal`].
    pub fn admit_signer(
        known: &KnownKeys,
        raw: RawKey,
        kind: Kind,
        page: &Id,
        body: &[u8],
        signature: &Signature,
    ) -> Result<PublicKey, SignerRefusal> {
        let point = match known.0.get(&raw) {
            Some(point) => *point,
            None => decode_non_weak_key(raw)?,
        };
        let signature = ed25519_dalek::Signature::from_bytes(&signature.0);
        let verified =
            point.verify_strict(&build_signing_input(kind.word(), page, body), &signature);
        verified.map_err(|_| WrongSignature)?;
        Ok(PublicKey(raw.0))
    }

    /// A key that was checked before, from bytes that are proved unchanged.
    #[doc(hidden)]
    pub fn from_prevalidated(raw: RawKey) -> PublicKey {
        PublicKey(raw.0)
    }

    /// The 32 bytes of the key.
    pub fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    /// The bytes as sent.
    pub fn raw(&self) -> RawKey {
        RawKey(self.0)
    }

    /// Reads `did:key:z6Mk…` or its short form `z6Mk…` (P4).
    ///
    /// # Errors
    /// Any [`KeyRefusal`].
    pub fn parse(text: &str) -> Result<PublicKey, KeyRefusal> {
        let wrong = || KeyRefusal::NotADidKey(text.to_owned());
        let base58 = text.strip_prefix("did:key:").unwrap_or(text).strip_prefix('z');
        // Decoding takes quadratic time.
        let base58 = base58.filter(|digits| digits.len() <= DID_CHARS_MAX);
        let bytes = bs58::decode(base58.ok_or_else(wrong)?).into_vec().map_err(|_| wrong())?;
        match bytes.split_first_chunk::<2>() {
            Some((&DID_PREFIX, key)) => {
                PublicKey::admit(RawKey(key.try_into().map_err(|_| wrong())?))
            }
            // Any other multicodec prefix, followed by at least as many bytes of key.
            Some((_, key)) if key.len() >= 32 => Err(KeyRefusal::OtherKind(text.to_owned())),
            _ => Err(wrong()),
        }
    }

    /// The short form, `z6Mk…`.
    pub fn short_form(&self) -> String {
        // `bs58` takes ten times as long, and a report on a large page has several hundred thousand keys.
        const FIVE_DIGITS: u64 = 58u64.pow(5);

        let mut number = [u32::from(u16::from_be_bytes(DID_PREFIX)); 9];
        for (limb, bytes) in number[1..].iter_mut().zip(self.0.as_chunks().0) {
            *limb = u32::from_be_bytes(*bytes);
        }

        // Each division gives the next five digits, the lowest first.
        let mut digits = [0; 50];
        for five in digits.rchunks_mut(5) {
            let mut rest = 0;
            for limb in &mut number {
                let part = rest << 32 | u64::from(*limb);
                *limb = (part / FIVE_DIGITS) as u32;
                rest = part % FIVE_DIGITS;
            }
            for digit in five.iter_mut().rev() {
                *digit = BASE58_ALPHABET[(rest % 58) as usize];
                rest /= 58;
            }
        }

        // The prefix gives every key 47 digits.
        digits[2] = b'z';
        String::from_utf8_lossy(&digits[2..]).into_owned()
    }

    /// The beginning of the short form, as in tables and messages; commands accept it as the key.
    pub fn stub(&self) -> String {
        format!("{}…", self.short_form().chars().take(STUB_CHARS).collect::<String>())
    }

    /// Verifies a statement's signature with `verify_strict` (P3).
    ///
    /// # Errors
    /// [`WrongSignature`], whatever the reason.
    pub fn verify(
        &self,
        kind: Kind,
        page: &Id,
        body: &[u8],
        signature: &Signature,
    ) -> Result<(), WrongSignature> {
        self.verify_bytes(&build_signing_input(kind.word(), page, body), signature)
    }

    /// Verifies the signature of [`SecretKey::sign_gateway_pass`].
    #[doc(hidden)]
    pub fn verify_gateway_pass(
        &self,
        body: &[u8],
        signature: &Signature,
    ) -> Result<(), WrongSignature> {
        self.verify_bytes(&build_signing_input(GATEWAY_PASS_KIND, &Id::ZERO, body), signature)
    }

    /// Verifies the signature of [`SecretKey::sign_port_search_note`].
    #[doc(hidden)]
    pub fn verify_port_search_note(
        &self,
        to: &PublicKey,
        body: &[u8],
        signature: &Signature,
    ) -> Result<(), WrongSignature> {
        self.verify_bytes(
            &build_signing_input(PORT_SEARCH_NOTE_KIND, &Id::from_bytes(to.0), body),
            signature,
        )
    }

    /// Verifies the signature of [`SecretKey::sign_membership_mandate`].
    #[doc(hidden)]
    pub fn verify_membership_mandate(
        &self,
        node: &PublicKey,
        signature: &Signature,
    ) -> Result<(), WrongSignature> {
        let input = build_signing_input(MEMBERSHIP_MANDATE_KIND, &Id::ZERO, node.as_bytes());
        self.verify_bytes(&input, signature)
    }

    fn verify_bytes(&self, bytes: &[u8], signature: &Signature) -> Result<(), WrongSignature> {
        // A checked key decompresses.
        let point = VerifyingKey::from_bytes(&self.0).map_err(|_| WrongSignature)?;
        let signature = ed25519_dalek::Signature::from_bytes(&signature.0);
        point.verify_strict(bytes, &signature).map_err(|_| WrongSignature)
    }
}

impl KnownKeys {
    /// Remembers a key. When there are too many, all others are forgotten.
    pub fn learn(&mut self, key: PublicKey) {
        if self.0.contains_key(&key.raw()) {
            return;
        }
        if self.0.len() >= KNOWN_KEYS_MAX {
            self.0.clear();
        }
        // A checked key has a point, and a strong one.
        self.0.extend(decode_non_weak_key(key.raw()).ok().map(|point| (key.raw(), point)));
    }
}

fn decode_non_weak_key(raw: RawKey) -> Result<VerifyingKey, KeyRefusal> {
    let point = VerifyingKey::from_bytes(&raw.0).map_err(|_| KeyRefusal::NotAPoint)?;
    if point.is_weak() { Err(KeyRefusal::Weak) } else { Ok(point) }
}

impl SecretKey {
    /// The key for this seed (RFC 8032 section 5.1.5).
    pub fn from_seed(seed: &[u8; 32]) -> SecretKey {
        SecretKey(SigningKey::from_bytes(seed))
    }

    /// The 32 secret bytes, for the owner's key file.
    pub fn seed(&self) -> [u8; 32] {
        self.0.to_bytes()
    }

    /// The public half.
    pub fn public(&self) -> PublicKey {
        PublicKey(self.0.verifying_key().to_bytes())
    }

    /// Signs a statement's body for one page (P3).
    pub fn sign(&self, kind: Kind, page: &Id, body: &[u8]) -> Signature {
        Signature(self.0.sign(&build_signing_input(kind.word(), page, body)).to_bytes())
    }

    /// Signs the body of a pass for a public gateway (P3).
    pub fn sign_gateway_pass(&self, body: &[u8]) -> Signature {
        Signature(self.0.sign(&build_signing_input(GATEWAY_PASS_KIND, &Id::ZERO, body)).to_bytes())
    }

    /// Lets a node ask its peers for the pages in which this key participates (N10).
    pub fn sign_membership_mandate(&self, node: &PublicKey) -> Signature {
        let input = build_signing_input(MEMBERSHIP_MANDATE_KIND, &Id::ZERO, node.as_bytes());
        Signature(self.0.sign(&input).to_bytes())
    }

    /// Signs the body of a note of a port search, for one recipient (P3).
    pub fn sign_port_search_note(&self, to: &PublicKey, body: &[u8]) -> Signature {
        Signature(
            self.0
                .sign(&build_signing_input(PORT_SEARCH_NOTE_KIND, &Id::from_bytes(to.0), body))
                .to_bytes(),
        )
    }

    /// Signs a mutable item of the DHT (BEP 44). The signed bytes begin with `4:salt`, so they are never a statement.
    pub fn sign_item(&self, salt: &[u8], sequence: i64, value: &[u8]) -> Signature {
        let head = format!("4:salt{}:", salt.len());
        let middle = format!("3:seqi{sequence}e1:v{}:", value.len());
        let bytes = [head.as_bytes(), salt, middle.as_bytes(), value].concat();
        Signature(self.0.sign(&bytes).to_bytes())
    }
}

/// `"djdns/1/sig/" kind 0x00 page-id SHA-256(body)` (P3).
fn build_signing_input(kind: &str, page: &Id, body: &[u8]) -> Vec<u8> {
    let digest = Id::hash(&[body]);
    [b"djdns/1/sig/", kind.as_bytes(), &[0], page.as_bytes(), digest.as_bytes()].concat()
}

impl fmt::Display for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("did:key:")?;
        f.write_str(&self.short_form())
    }
}

impl fmt::Debug for PublicKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.short_form())
    }
}

impl fmt::Debug for SecretKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SecretKey(of {:?})", self.public())
    }
}

impl fmt::Debug for Signature {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Signature({:02x}{:02x}…)", self.0[0], self.0[1])
    }
}

impl Serialize for RawKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for RawKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(ByteArrayVisitor::<32>).map(RawKey)
    }
}

/// Bytes in MessagePack, and `did:key:…` in JSON.
impl Serialize for PublicKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(self);
        }
        self.raw().serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for PublicKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        PublicKey::admit(RawKey::deserialize(deserializer)?).map_err(serde::de::Error::custom)
    }
}

impl Serialize for Signature {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Signature {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_bytes(ByteArrayVisitor::<64>).map(Signature)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    proptest::proptest! {
        #[test]
        fn the_short_form_is_base58(bytes: [u8; 32]) {
            for bytes in [bytes, [0; 32], [0xff; 32]] {
                let expected = bs58::encode([&DID_PREFIX[..], &bytes].concat()).into_string();
                proptest::prop_assert_eq!(PublicKey(bytes).short_form(), format!("z{expected}"));
            }
        }

    }

    #[test]
    fn keys_and_ids_are_text_only_in_json() {
        let values = (alice().public(), Id::ZERO);

        let text = serde_json::json!([values.0.to_string(), "0".repeat(64)]);
        assert_eq!(serde_json::to_value(values).unwrap(), text);

        let bytes = [&b"\x92\xc4\x20"[..], values.0.as_bytes(), b"\xc4\x20", &[0; 32]];
        assert_eq!(rmp_serde::to_vec(&values).unwrap(), bytes.concat());
    }

    fn alice() -> SecretKey {
        SecretKey::from_seed(&[1; 32])
    }

    /// P4 accepts: `did:key:z6Mk…` and `z6Mk…`.
    #[test]
    fn a_key_is_read_back_from_both_of_its_forms() {
        let key = alice().public();
        assert!(key.to_string().starts_with("did:key:z6Mk"));
        assert_eq!(PublicKey::parse(&key.to_string()), Ok(key));
        assert_eq!(PublicKey::parse(&key.short_form()), Ok(key));
    }

    /// P4 refuses: other texts and other kinds of keys.
    #[test]
    fn what_is_no_key_is_refused_by_name() {
        let check = |text: &str, expect: fn(String) -> KeyRefusal| {
            assert_eq!(PublicKey::parse(text), Err(expect(text.to_owned())));
        };
        check("alice", KeyRefusal::NotADidKey);
        check("did:key:z6Mk", KeyRefusal::NotADidKey);
        // A P-256 key of the did:key test vectors.
        check("did:key:zDnaerDaTF5BXEavCrfRZEk316dpbLsfPDZ3WJ5hRTPFU2169", KeyRefusal::OtherKind);
    }

    #[test]
    fn weak_and_impossible_keys_are_refused() {
        let mut identity_point = [0; 32];
        identity_point[0] = 1;
        assert_eq!(PublicKey::admit(RawKey(identity_point)), Err(KeyRefusal::Weak));
        assert_eq!(PublicKey::admit(RawKey([0; 32])), Err(KeyRefusal::Weak));
        let mut no_point = [0; 32];
        no_point[0] = 2;
        assert_eq!(PublicKey::admit(RawKey(no_point)), Err(KeyRefusal::NotAPoint));
    }

    /// P3 accepts: a signature over kind, page and body.
    /// P3 refuses: the same signature for another kind, page or body.
    #[test]
    fn a_signature_holds_for_its_kind_page_and_body_only() {
        let page = Id::hash(&[b"page"]);
        let other = Id::hash(&[b"other"]);
        let key = alice().public();
        let signature = alice().sign(Kind::Ballot, &page, b"body");
        assert_eq!(key.verify(Kind::Ballot, &page, b"body", &signature), Ok(()));
        let refused = [
            key.verify(Kind::Operation, &page, b"body", &signature),
            key.verify(Kind::Ballot, &other, b"body", &signature),
            key.verify(Kind::Ballot, &page, b"Body", &signature),
        ];
        assert_eq!(refused, [Err(WrongSignature); 3]);
    }
}
