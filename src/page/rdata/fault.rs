//! Faults in one field of a record's data.

use djdns_base::key::KeyRefusal;

use crate::{
    codec::CodecRefusal, limits::PAGE_BEACONS_MAX, name::NameRefusal, record::UnknownType,
};

/// Why octets or text do not fit a field of their record type.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    #[error("missing")]
    Missing,
    #[error("the data ends too early")]
    Truncated,
    #[error("must not be empty")]
    Empty,
    #[error("`{text}` is not a number from 0 to {max}")]
    Number { text: String, max: u64 },
    #[error("`{0}` is not an IPv4 address")]
    Ipv4(String),
    #[error("`{0}` is not an IPv6 address")]
    Ipv6(String),
    #[error("{0}")]
    Name(#[from] NameRefusal),
    #[error("a string of {0} octets is longer than 255: split it into several quoted strings")]
    StringTooLong(usize),
    #[error("{have} strings, but at least {least} are needed")]
    TooFewStrings { have: usize, least: usize },
    #[error("more than {PAGE_BEACONS_MAX} strings")]
    TooManyStrings,
    #[error("this type has no text form: write `\\# length hexadecimal` (RFC 3597)")]
    NoText,
    #[error("not valid UTF-8")]
    NotUtf8,
    #[error("`\\` must be followed by a character or by three digits up to 255")]
    BadEscape,
    #[error("a quote is inside a string: put the whole string in quotes, or write `\\\"`")]
    QuoteInside,
    #[error("`{0}` is not pairs of hexadecimal digits")]
    NotHex(String),
    #[error("`{0}` is not {1} octets in hexadecimal")]
    NotHexOf(String, usize),
    #[error("not padded base64 (RFC 4648 section 4)")]
    NotBase64,
    #[error("`{0}` is not unpadded base32hex (RFC 4648 section 7)")]
    NotBase32(String),
    #[error("`{0}` is not {1} pairs of hexadecimal digits with `-` between them")]
    NotEui(String, usize),
    #[error("{have} octets, but a digest of this kind has {expect}")]
    DigestLength { have: usize, expect: usize },
    #[error("a digest of {have} octets is shorter than {least}")]
    DigestTooShort { have: usize, least: usize },
    #[error("must be empty or `!expression!replacement!` (RFC 3402 section 3.2)")]
    Substitution,
    #[error("the type bitmap is not in canonical form (RFC 4034 section 4.1.2)")]
    TypeBitmap,
    #[error("{0}")]
    NotAType(#[from] UnknownType),
    #[error("`{0}` is not a time: expected YYYYMMDDHHmmSS in UTC, or seconds since 1970")]
    NotATime(String),
    #[error("must be 1 to 255 letters and digits (RFC 8659 section 4.1)")]
    Tag,
    #[error("`{0}` is not a gateway type from 0 to 3, or the gateway does not match it")]
    Gateway(u8),
    #[error("the lengths given inside the record do not match its data")]
    InnerLength,
    #[error("expected `degrees [minutes [seconds]] N|S … E|W altitude` (RFC 1876 section 3)")]
    Location,
    #[error("LOC version {0} is not supported, only 0 is")]
    LocationVersion(u8),
    #[error("a size or precision must be 0, or a digit times a power of ten up to 9 (RFC 1876)")]
    LocationSize,
    #[error("the latitude or longitude is out of range")]
    LocationRange,
    #[error("expected `[!]family:address/length` without set bits past the length (RFC 3123)")]
    AddressPrefix,
    #[error("`{0}` is neither a parameter name (RFC 9460 section 14.3.2) nor `key` with a number")]
    ParamName(String),
    #[error("parameter {0} appears twice")]
    ParamTwice(String),
    #[error("not in ascending order of their numbers (RFC 9460 section 2.2)")]
    ParamOrder,
    #[error("the value of parameter {0} is malformed (RFC 9460 section 7)")]
    ParamValue(String),
    #[error("parameter {0} is listed in `mandatory`, but is missing (RFC 9460 section 8)")]
    ParamMandatory(String),
    #[error("no-default-alpn requires alpn (RFC 9460 section 7.1.1)")]
    ParamNoAlpn,
    #[error("{0}")]
    Key(#[from] KeyRefusal),
    #[error("{0}")]
    Track(#[from] CodecRefusal),
}
