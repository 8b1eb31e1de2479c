//! Transaction signatures (TSIG, RFC 8945), which authenticate messages with a shared secret.
//!
//! hickory reads and writes TSIG records, encodes the variables that a MAC covers, and computes and verifies the MAC.
//! This module adds what hickory leaves to a server: the order of the checks, the error responses, and the chain of
//! signatures in a zone transfer. It does no I/O: bytes and the time (seconds since 1970) are arguments.

use std::{fmt, str::FromStr, sync::Arc};

use djdns_page::name::Name;
use hickory_proto::{
    rr::{
        self, DNSClass, RecordData,
        rdata::tsig::{TSIG, TsigAlgorithm, TsigError, make_tsig_record},
    },
    serialize::binary::{BinDecodable, BinDecoder, BinEncoder},
};
use zeroize::Zeroizing;

use crate::{
    convert,
    limits::{TSIG_FUDGE, TSIG_SECRET_BYTES_MAX, TSIG_SECRET_BYTES_MIN},
    wire,
};

/// MAC algorithms (RFC 8945 section 6). MD5 and SHA-1 are not supported, because they are considered weak.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Algorithm {
    #[default]
    Sha256,
    Sha384,
    Sha512,
}

impl Algorithm {
    /// All algorithms with their names in text and wire form.
    const ALL: [(Algorithm, &str, &[u8]); 3] = [
        (Algorithm::Sha256, "hmac-sha256", b"\x0bhmac-sha256\0"),
        (Algorithm::Sha384, "hmac-sha384", b"\x0bhmac-sha384\0"),
        (Algorithm::Sha512, "hmac-sha512", b"\x0bhmac-sha512\0"),
    ];

    fn text_and_wire_name(self) -> (&'static str, &'static [u8]) {
        let row = Algorithm::ALL.iter().find(|(algorithm, ..)| *algorithm == self);
        row.map_or(("", &[]), |(_, text, wire)| (text, wire))
    }

    fn to_hickory(self) -> TsigAlgorithm {
        match self {
            Algorithm::Sha256 => TsigAlgorithm::HmacSha256,
            Algorithm::Sha384 => TsigAlgorithm::HmacSha384,
            Algorithm::Sha512 => TsigAlgorithm::HmacSha512,
        }
    }

    /// Octets of an untruncated MAC.
    fn mac_len(self) -> usize {
        match self {
            Algorithm::Sha256 => 32,
            Algorithm::Sha384 => 48,
            Algorithm::Sha512 => 64,
        }
    }
}

impl fmt::Display for Algorithm {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.text_and_wire_name().0)
    }
}

impl FromStr for Algorithm {
    type Err = String;

    fn from_str(text: &str) -> Result<Algorithm, String> {
        let row = Algorithm::ALL.iter().find(|(_, name, _)| name.eq_ignore_ascii_case(text));
        row.map(|(algorithm, ..)| *algorithm).ok_or_else(|| {
            format!("unknown TSIG algorithm `{text}`. Use hmac-sha256, hmac-sha384 or hmac-sha512")
        })
    }
}

/// A named secret that this node shares with its secondaries, or with a client that sends updates.
#[derive(Clone, PartialEq, Eq)]
pub struct Key {
    name: Name,
    algorithm: Algorithm,
    secret: Zeroizing<Vec<u8>>,
}

/// Reports a secret of unsuitable length.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "the TSIG secret has {0} octets. It needs {TSIG_SECRET_BYTES_MIN} to {TSIG_SECRET_BYTES_MAX}"
)]
pub struct SecretRefusal(usize);

impl Key {
    /// Creates a key.
    ///
    /// # Errors
    /// [`SecretRefusal`] if the secret is too short to be safe, or longer than useful.
    pub fn new(name: Name, algorithm: Algorithm, secret: &[u8]) -> Result<Key, SecretRefusal> {
        match (TSIG_SECRET_BYTES_MIN..=TSIG_SECRET_BYTES_MAX).contains(&secret.len()) {
            true => Ok(Key { name, algorithm, secret: secret.to_vec().into() }),
            false => Err(SecretRefusal(secret.len())),
        }
    }

    /// The name that both sides use for the key.
    pub fn name(&self) -> &Name {
        &self.name
    }

    /// The name without the final dot, as in configuration files.
    pub fn display_name(&self) -> String {
        format_key_name(&self.name)
    }

    pub fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    fn compute_mac(&self, covered: &[u8]) -> Vec<u8> {
        // hickory supports every `Algorithm`.
        self.algorithm.to_hickory().mac_data(&self.secret, covered).unwrap_or_default()
    }

    /// Whether `mac` is the MAC of these octets, or the start of it. Takes constant time.
    fn verify_mac(&self, covered: &[u8], mac: &[u8]) -> bool {
        // hickory verifies only whole MACs, so a truncated MAC is completed with the right octets.
        let mut whole = mac.to_vec();
        if mac.len() < self.algorithm.mac_len() {
            whole.extend(self.compute_mac(covered).iter().skip(mac.len()));
        }
        self.algorithm.to_hickory().verify_mac(&self.secret, covered, &whole).is_ok()
    }
}

/// Omits the secret.
impl fmt::Debug for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Key({}, {})", self.name, self.algorithm)
    }
}

/// The content of a TSIG record (RFC 8945 section 4.2).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    key: Name,
    algorithm: Name,
    /// Seconds since 1970. The wire format has 48 bits.
    time: u64,
    /// Seconds.
    fudge: u16,
    mac: Vec<u8>,
    /// The message id at the time of signing.
    id: u16,
    pub error: u16,
    pub other: Vec<u8>,
}

/// A message without its TSIG record, and that record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TsigMessage {
    /// The message as it was before signing.
    pub message: Vec<u8>,
    pub record: Record,
}

/// The message is malformed, or its TSIG record is not the last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the message is malformed, or its TSIG record is not the last record")]
pub struct MalformedTsig;

/// A TSIG error with its code (RFC 8945 section 3).
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("the TSIG signature (MAC) has an invalid length")]
    Form,
    #[error("the signature is invalid: the secrets differ, or the message was changed")]
    BadSignature = 16,
    #[error("no TSIG key with this name and algorithm is configured")]
    BadKey = 17,
    #[error("the signature's time is out of range: the client's or the server's clock is wrong")]
    BadTime = 18,
    #[error("the TSIG signature (MAC) is truncated too far")]
    BadTruncation = 22,
}

const HEADER_BYTES: usize = 12;
/// Octets of a TSIG record without names, MAC and other data.
const TSIG_FIXED_BYTES: usize = 10 + 16;

/// Removes the TSIG record from a message. Returns `None` if it has none.
///
/// # Errors
/// [`MalformedTsig`].
pub fn take(message: &[u8]) -> Result<Option<TsigMessage>, MalformedTsig> {
    let Some(start) = wire::find_tsig_offset(message).ok_or(MalformedTsig)? else {
        return Ok(None);
    };
    let mut decoder = BinDecoder::new(message).clone(start.try_into().map_err(|_| MalformedTsig)?);
    let record = rr::Record::read(&mut decoder).map_err(|_| MalformedTsig)?;
    let record = record.map(|data| TSIG::try_borrow(&data).cloned()).ok_or(MalformedTsig)?;
    split_off_tsig_at(message, start, &record).map(Some)
}

/// Does the same as [`take`], with the TSIG record that hickory has parsed already.
pub(crate) fn split_off_parsed_tsig(
    message: &[u8],
    record: &rr::Record<TSIG>,
) -> Result<TsigMessage, MalformedTsig> {
    split_off_tsig_at(
        message,
        wire::find_tsig_offset(message).flatten().ok_or(MalformedTsig)?,
        record,
    )
}

fn split_off_tsig_at(
    message: &[u8],
    start: usize,
    record: &rr::Record<TSIG>,
) -> Result<TsigMessage, MalformedTsig> {
    let record = Record::from_hickory(record).ok_or(MalformedTsig)?;
    let mut message = message[..start].to_vec();
    wire::adjust_additional_count(&mut message, -1);
    Ok(TsigMessage { message, record })
}

/// Formats the name of a key or an algorithm without the final dot.
fn format_key_name(name: &Name) -> String {
    let name = name.to_string();
    name.strip_suffix('.').unwrap_or(&name).to_owned()
}

/// The id of a message.
fn message_id(message: &[u8]) -> u16 {
    message.first_chunk().map_or(0, |id| u16::from_be_bytes(*id))
}

/// The bytes that a MAC covers: the previous MAC of the exchange if there is one, the message with its original id, and the
/// variables (RFC 8945 section 4.3).
fn build_mac_input(previous: &[u8], id: u16, message: &[u8], variables: &[u8]) -> Vec<u8> {
    let length = (previous.len() as u16).to_be_bytes();
    let length = if previous.is_empty() { &[][..] } else { &length };
    [length, previous, &id.to_be_bytes(), message.get(2..).unwrap_or_default(), variables].concat()
}

impl Record {
    fn from_hickory(record: &rr::Record<TSIG>) -> Option<Record> {
        let data = &record.data;
        (record.dns_class == DNSClass::ANY).then_some(Record {
            key: convert::from_hickory_name(&record.name)?,
            algorithm: convert::from_hickory_name(&data.algorithm.to_name())?,
            time: data.time,
            fudge: data.fudge,
            mac: data.mac.clone(),
            id: data.oid,
            error: data.error.map_or(0, u16::from),
            other: data.other.clone(),
        })
    }

    fn to_hickory(&self) -> rr::Record<TSIG> {
        // Both names are valid.
        let name = |name: &Name| convert::read_name(name.wire()).unwrap_or_default();
        let algorithm = TsigAlgorithm::Unknown(name(&self.algorithm));
        let error = (self.error != 0).then(|| TsigError::from(self.error));
        let mac = self.mac.clone();
        let other = self.other.clone();
        let data = TSIG::new(algorithm, self.time, self.fudge, mac, self.id, error, other);
        make_tsig_record(name(&self.key), data)
    }

    /// Whether name and algorithm match the key.
    fn matches_key(&self, key: &Key) -> bool {
        self.key == key.name && self.algorithm.wire() == key.algorithm.text_and_wire_name().1
    }

    /// The TSIG variables that a MAC covers (RFC 8945 section 4.3.3).
    fn encode_variables(&self) -> Vec<u8> {
        let record = self.to_hickory();
        let mut bytes = Vec::new();
        // The variables are shorter than the record, which fits into a message.
        let _ = record.data.emit_tsig_for_mac(&mut BinEncoder::new(&mut bytes), &record.name);
        bytes
    }

    /// The timers, which the MAC of later messages of an answer covers (RFC 8945 section 5.3.1).
    fn encode_timers(&self) -> Vec<u8> {
        [&self.time.to_be_bytes()[2..], &self.fudge.to_be_bytes()].concat()
    }

    /// Appends the record to a message.
    fn append_to_message(&self, message: &mut Vec<u8>) {
        if message.len() >= HEADER_BYTES
            && let Some(record) = convert::encode_uncompressed(&self.to_hickory())
        {
            message.extend_from_slice(&record);
            wire::adjust_additional_count(message, 1);
        }
    }
}

impl TsigMessage {
    /// Checks the signature with a key. `asked` is the MAC of the request that this message answers, and
    /// empty if it is a request.
    ///
    /// # Errors
    /// The first [`Fault`], in the order of RFC 8945 section 5.2.
    pub fn check(&self, key: &Key, asked: &[u8], now: u64) -> Result<(), Fault> {
        let Record { mac, time, fudge, id, .. } = &self.record;
        if !self.record.matches_key(key) {
            return Err(Fault::BadKey);
        }
        let whole = key.algorithm.mac_len();
        if mac.len() > whole || mac.len() < (whole / 2).max(10) {
            return Err(Fault::Form);
        }
        // A forwarder may have changed the id.
        if !key.verify_mac(
            &build_mac_input(asked, *id, &self.message, &self.record.encode_variables()),
            mac,
        ) {
            return Err(Fault::BadSignature);
        }
        if time.abs_diff(now) > u64::from(*fudge) {
            return Err(Fault::BadTime);
        }
        if mac.len() < whole {
            return Err(Fault::BadTruncation);
        }
        Ok(())
    }

    /// Whether the record names this key, whatever its algorithm.
    pub fn names(&self, key: &Key) -> bool {
        self.record.key == key.name
    }

    /// The name of the key that the record claims.
    pub fn key_name(&self) -> &Name {
        &self.record.key
    }

    /// The algorithm of the record, if it is supported.
    pub fn supported_algorithm(&self) -> Option<Algorithm> {
        let row = Algorithm::ALL.iter().find(|(.., wire)| *wire == self.record.algorithm.wire());
        row.map(|(algorithm, ..)| *algorithm)
    }

    /// The time of signing, in seconds since 1970.
    pub fn time_signed(&self) -> u64 {
        self.record.time
    }

    pub fn mac(&self) -> &[u8] {
        &self.record.mac
    }

    /// The key's name in the record.
    pub fn key(&self) -> String {
        format_key_name(&self.record.key)
    }

    /// The algorithm's name in the record.
    pub fn algorithm(&self) -> String {
        format_key_name(&self.record.algorithm)
    }

    /// Seconds by which the signer's clock is ahead of this one.
    pub fn ahead(&self, now: u64) -> i64 {
        self.record.time.cast_signed().saturating_sub(now.cast_signed())
    }

    /// Upper bound of the octets that the TSIG error adds to an answer.
    pub fn octets(&self) -> usize {
        let Record { key, algorithm, mac, .. } = &self.record;
        key.wire().len() + algorithm.wire().len() + TSIG_FIXED_BYTES + mac.len().max(64) + 6
    }

    /// Creates the signer of the answer.
    pub fn signer(&self, key: Arc<Key>) -> Signer {
        Signer { key, before: self.record.mac.clone(), is_first: true }
    }

    /// Adds the TSIG error for the request's signature to the answer. The answer is signed if both sides have
    /// the key (RFC 8945 section 5.3.2). `key` is `None` if this server does not have the key.
    pub(crate) fn append_tsig_error(
        &self,
        fault: Fault,
        key: Option<&Key>,
        now: u64,
        message: &mut Vec<u8>,
    ) {
        let error = fault as u16;
        let id = message_id(message);
        let (mac, other) = Default::default();
        let mut record = Record { error, id, mac, other, ..self.record.clone() };
        match fault {
            Fault::Form => return,
            Fault::BadKey | Fault::BadSignature => return record.append_to_message(message),
            // The client can check this response although its clock differs (RFC 8945 section 5.2.3).
            Fault::BadTime => record.other = now.to_be_bytes()[2..].to_vec(),
            Fault::BadTruncation => record.time = now,
        }
        if let Some(key) = key {
            record.mac = key.compute_mac(&build_mac_input(
                &self.record.mac,
                id,
                message,
                &record.encode_variables(),
            ));
        }
        record.append_to_message(message);
    }
}

/// Signs the messages of one exchange in order.
#[derive(Clone, Debug)]
pub struct Signer {
    key: Arc<Key>,
    /// The MAC of the previous message, or of the request at first.
    before: Vec<u8>,
    is_first: bool,
}

impl Signer {
    /// Creates the signer of a request.
    pub fn of_request(key: Arc<Key>) -> Signer {
        Signer { key, before: Vec::new(), is_first: true }
    }

    /// Octets that a signature adds to a message.
    pub fn octets(&self) -> usize {
        let Key { name, algorithm, .. } = &*self.key;
        name.wire().len()
            + algorithm.text_and_wire_name().1.len()
            + TSIG_FIXED_BYTES
            + algorithm.mac_len()
    }

    /// Signs the next message and returns its MAC.
    pub fn sign(&mut self, message: &mut Vec<u8>, now: u64) -> &[u8] {
        let mut record = Record {
            key: self.key.name.clone(),
            algorithm: Name::from_wire(self.key.algorithm.text_and_wire_name().1)
                .unwrap_or_else(|_| Name::root()),
            time: now,
            fudge: TSIG_FUDGE.as_secs() as u16,
            mac: Vec::new(),
            id: message_id(message),
            error: 0,
            other: Vec::new(),
        };
        let variables =
            if self.is_first { record.encode_variables() } else { record.encode_timers() };
        record.mac =
            self.key.compute_mac(&build_mac_input(&self.before, record.id, message, &variables));
        record.append_to_message(message);
        (self.before, self.is_first) = (record.mac, false);
        &self.before
    }
}

/// How a response is signed.
#[derive(Clone)]
pub enum ResponseSigner {
    None,
    Signer(Signer),
    /// The request's signature was invalid. The response carries a TSIG error.
    Fault(Box<TsigMessage>, Fault, Option<Arc<Key>>),
}

impl ResponseSigner {
    /// Upper bound of the octets that signing adds to a response.
    pub(crate) fn max_overhead_bytes(&self) -> usize {
        match self {
            ResponseSigner::None => 0,
            ResponseSigner::Signer(signer) => signer.octets(),
            ResponseSigner::Fault(signed, ..) => signed.octets(),
        }
    }

    /// Signs a response, or adds the TSIG error for the request's signature.
    pub(crate) fn sign_response(&self, response: &mut Vec<u8>, now: u64) {
        match self {
            ResponseSigner::None => {}
            ResponseSigner::Signer(signer) => {
                signer.clone().sign(response, now);
            }
            ResponseSigner::Fault(signed, fault, key) => {
                signed.append_tsig_error(*fault, key.as_deref(), now, response);
            }
        }
    }
}

#[cfg(test)]
mod tests;
