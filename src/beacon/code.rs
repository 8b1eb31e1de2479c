//! Codes of beacons: short texts for people to read out, print, scan and type (D1).

use std::{fmt, str::FromStr};

use data_encoding::{BASE32_NOPAD, DecodeKind, HEXLOWER_PERMISSIVE};
use djdns_base::{id::Id, key::PublicKey, limits::PRESENCE_BEACON_BYTES_MAX, util::pasted};

use super::{Beacon, BeaconRefusal};
use crate::limits::BEACON_PHASES;

/// The short form: `DMCT:0.5428:31415:a3f2c8b9`. It finds a node, and authenticates none.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Short {
    /// Ten-thousandths.
    phase: u16,
    port: u16,
    id: [u8; 4],
}

/// The code of a beacon, in either form.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Code {
    Short(Short),
    /// Enough to connect to the node.
    Long(Beacon),
}

/// Why a text is not a beacon.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CodeRefusal {
    #[error("not a beacon: a beacon begins with `{CODE_PREFIX}`, as in DMCT:0.5428:31415:a3f2c8b9")]
    Foreign,
    #[error("the text has {0} characters, but a beacon has at most {PRESENCE_BEACON_BYTES_MAX}")]
    TooLong(usize),
    #[error(
        "the beacon is cut off or damaged\n\
         Expected DMCT:<phase>:<port>:<id>, optionally followed by `/` and a signed part"
    )]
    Parts,
    #[error("`{0}` is not a phase: expected `0.` and four digits")]
    Phase(String),
    #[error("`{0}` is not a port: expected a number from 1 to 65535")]
    Port(String),
    #[error("`{0}` is not a node id: expected eight digits 0-9 a-f")]
    Node(String),
    #[error("character {0} after the `/` is not one of A to Z and 2 to 7")]
    Letter(usize),
    #[error("the part after the `/` is cut off or damaged: {0} characters is not a valid length")]
    Length(usize),
    #[error(transparent)]
    Beacon(#[from] BeaconRefusal),
    #[error(
        "the beacon was modified: the parts before and after the `/` name different nodes or ports"
    )]
    Apart,
    #[error(
        "this is a long beacon, but a short one is expected: leave out the `/` and what follows it"
    )]
    NotShort,
}

/// The beginning of every code.
const CODE_PREFIX: &str = "DMCT:";

impl Short {
    /// The short form for a node at a UDP port: the id is the first four octets of SHA-256 over its
    /// key, the phase the next two as a part of 65536, cut to four decimals.
    pub fn of(key: &PublicKey, port: u16) -> Short {
        let hash = Id::hash(&[key.as_bytes()]);
        let [a, b, c, d, high, low, ..] = *hash.as_bytes();
        let phase = (u32::from(u16::from_be_bytes([high, low])) * BEACON_PHASES) >> 16;
        Short { phase: phase as u16, port, id: [a, b, c, d] }
    }

    /// Whether the code fits this key. Other keys can be computed that fit as well.
    pub fn matches(&self, key: &PublicKey) -> bool {
        *self == Short::of(key, self.port)
    }

    /// The UDP port.
    pub fn port(&self) -> u16 {
        self.port
    }

    /// The phase, in ten-thousandths of a slot (D4).
    pub fn phase(&self) -> u16 {
        self.phase
    }

    /// The four octets that identify the node.
    pub fn id(&self) -> [u8; 4] {
        self.id
    }
}

impl Code {
    /// Finds a code in a text that a user pasted.
    ///
    /// # Errors
    /// Why the longest candidate is no code; [`CodeRefusal::Foreign`] if there is none.
    pub fn find_in_text(text: &str) -> Result<Code, CodeRefusal> {
        let mut short = None;
        let mut damaged = None;
        let mut refusal = CodeRefusal::Foreign;
        for rest in pasted::candidates(text, CODE_PREFIX, PRESENCE_BEACON_BYTES_MAX) {
            let line = format!("{CODE_PREFIX}{rest}");
            match line.parse() {
                Ok(long @ Code::Long(_)) => return Ok(long),
                Ok(code) => short = short.or(Some(code)),
                // A damaged long code must not pass for the short code at its start, which proves no key.
                Err(why) if has_signed_part(&line) => damaged = Some(why),
                Err(why) => refusal = why,
            }
        }
        damaged.map_or_else(|| short.ok_or(refusal), Err)
    }
}

/// Whether a slash follows a short code, with at most punctuation between them.
fn has_signed_part(line: &str) -> bool {
    let before = line.split_once('/').map(|(before, _)| before);
    before.is_some_and(|short| {
        split_code(short.trim_end_matches(|c: char| !c.is_ascii_alphanumeric())).is_ok()
    })
}

impl fmt::Display for Short {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Short { phase, port, id } = self;
        write!(f, "{CODE_PREFIX}0.{phase:04}:{port}:{:08x}", u32::from_be_bytes(*id))
    }
}

impl fmt::Display for Beacon {
    /// The long code.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.short(), BASE32_NOPAD.encode(self.bytes()))
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Code::Short(short) => short.fmt(f),
            Code::Long(beacon) => beacon.fmt(f),
        }
    }
}

impl FromStr for Short {
    type Err = CodeRefusal;

    /// Reads a short code, in capitals or not.
    fn from_str(text: &str) -> Result<Short, CodeRefusal> {
        match split_code(text)? {
            (short, None) => Ok(short),
            (_, Some(_)) => Err(CodeRefusal::NotShort),
        }
    }
}

impl FromStr for Code {
    type Err = CodeRefusal;

    /// Reads a code of either form, in capitals or not.
    fn from_str(text: &str) -> Result<Code, CodeRefusal> {
        let (short, signed) = split_code(text)?;
        let Some(signed) = signed else { return Ok(Code::Short(short)) };
        let beacon = Beacon::admit(&decode_bytes(signed)?)?;
        if beacon.short() == short { Ok(Code::Long(beacon)) } else { Err(CodeRefusal::Apart) }
    }
}

/// The short form, and the text after the `/`.
fn split_code(text: &str) -> Result<(Short, Option<&str>), CodeRefusal> {
    let text = text.trim();
    let head = text.get(..CODE_PREFIX.len()).filter(|head| head.eq_ignore_ascii_case(CODE_PREFIX));
    head.ok_or(CodeRefusal::Foreign)?;
    if text.len() > PRESENCE_BEACON_BYTES_MAX {
        return Err(CodeRefusal::TooLong(text.len()));
    }
    let (short, signed) = match text[CODE_PREFIX.len()..].split_once('/') {
        Some((short, signed)) => (short, Some(signed)),
        None => (&text[CODE_PREFIX.len()..], None),
    };
    let fields: Vec<&str> = short.split(':').collect();
    let [phase, port, id] = fields[..] else { return Err(CodeRefusal::Parts) };
    let phase = read_phase(phase).ok_or_else(|| CodeRefusal::Phase(phase.to_owned()))?;
    let port = read_port(port).ok_or_else(|| CodeRefusal::Port(port.to_owned()))?;
    let id = read_id(id).ok_or_else(|| CodeRefusal::Node(id.to_owned()))?;
    Ok((Short { phase, port, id }, signed))
}

fn read_phase(text: &str) -> Option<u16> {
    let digits = text.strip_prefix("0.").filter(|digits| digits.len() == 4)?;
    digits.bytes().all(|byte| byte.is_ascii_digit()).then(|| digits.parse().ok())?
}

fn read_port(text: &str) -> Option<u16> {
    // One spelling each: no sign, no leading zero, and no port 0.
    let is_plain = text.bytes().all(|byte| byte.is_ascii_digit()) && !text.starts_with('0');
    is_plain.then(|| text.parse().ok())?
}

fn read_id(text: &str) -> Option<[u8; 4]> {
    HEXLOWER_PERMISSIVE.decode(text.as_bytes()).ok()?.try_into().ok()
}

fn decode_bytes(text: &str) -> Result<Vec<u8>, CodeRefusal> {
    let upper = text.to_ascii_uppercase();
    BASE32_NOPAD.decode(upper.as_bytes()).map_err(|error| match error.kind {
        DecodeKind::Symbol => CodeRefusal::Letter(error.position + 1),
        // Bits are left over, or too few.
        _ => CodeRefusal::Length(text.len()),
    })
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_base::key::SecretKey;

    use super::*;

    #[test]
    fn a_code_is_found_in_pasted_text() {
        let at = ["192.0.2.7:31415".parse().unwrap()];
        let beacon = Beacon::sign(&SecretKey::from_seed(&[1; 32]), &at, 1000).unwrap();
        let short = beacon.short();
        let long = beacon.to_string();
        for code in [Code::Short(short), Code::Long(beacon)] {
            let sentence = format!("run djdns connect {code}, and/or call me");
            for text in
                crate::pasted_forms::list_forms(&code.to_string()).into_iter().chain([sentence])
            {
                assert_eq!(Code::find_in_text(&text).as_ref(), Ok(&code), "{text}");
            }
        }
        let cut = long[..long.len() - 8].replace('/', "\n/");
        assert_matches!(Code::find_in_text(&format!("{short} or {long}")), Ok(Code::Long(_)));
        let both = format!("{cut} or {short}");
        let broken = long.replace('/', "=\n/");
        let other_digit = short.to_string().replace("31415", "314\u{ff11}5");
        for damaged in [cut, both, broken, other_digit, format!("{short}/"), "192.0.2.7".to_owned()]
        {
            assert!(Code::find_in_text(&damaged).is_err(), "{damaged}");
        }
    }
}
