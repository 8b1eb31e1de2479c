//! The values of a name in `[overrides]`: bare addresses, the word `only`, and records as a zone file has them.
//!
//! Records are read and checked by the code that does so for pages.

use std::{fmt, net::IpAddr, str::FromStr};

use djdns_base::util::octets;
use djdns_dns::limits::OWN_NAME_TTL;
use djdns_page::{
    entry::{EntryRefusal, RecordSets},
    name::Name,
    rdata::{self, RdataRefusal, Style},
    record::RecordType,
};
use serde::Deserialize;

/// One value of a local name.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(try_from = "String")]
pub enum LocalValue {
    /// An address without a type, such as `192.168.1.9`.
    Address(IpAddr),
    /// The word `only`: the name has no records but its local ones.
    Only,
    /// A record such as `CNAME nas.lan.` or `300 TXT "hello"`, with its data in wire form.
    Record { rtype: RecordType, ttl: Option<u32>, rdata: Vec<u8> },
}

/// Why a local name cannot have a value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LocalValueError {
    #[error(
        "`{0}` is not an IP address or a record\n\
         Write \"192.168.1.9\", or a type with its data, such as \"CNAME nas.lan.\""
    )]
    Unknown(String),
    #[error("invalid {rtype} data: {refusal}")]
    Data { rtype: RecordType, refusal: RdataRefusal },
    #[error("a local name cannot have {0} records, because only a page can serve them")]
    PageType(RecordType),
    #[error(
        "a local name cannot have {0} records, because it is no zone\n\
         To send a domain to other servers, give it a rule"
    )]
    ZoneType(RecordType),
    #[error("a local name cannot have {0} records, because local names are not signed")]
    DnssecType(RecordType),
    #[error("the root cannot be a local name")]
    Root,
    #[error("{0} always has the addresses 127.0.0.1 and ::1. Choose another name")]
    Localhost(Name),
    #[error("an alias cannot point to itself")]
    AliasOfItself,
    #[error("a DNAME record cannot point to its own name, or to a name below it")]
    DnameLoop,
    #[error(transparent)]
    Entry(#[from] EntryRefusal),
}

impl LocalValue {
    /// The address of a bare address, or of an A or AAAA record.
    pub fn address(&self) -> Option<IpAddr> {
        match self {
            LocalValue::Address(address) => Some(*address),
            LocalValue::Record { rtype: RecordType::A | RecordType::AAAA, rdata, .. } => {
                octets::to_ip(rdata)
            }
            _ => None,
        }
    }

    /// Whether this is the address 0.0.0.0 or `::`, which blocks its name.
    pub fn is_block(&self) -> bool {
        self.address().is_some_and(|address| address.is_unspecified())
    }

    /// Whether this is written with a type.
    pub fn is_record(&self) -> bool {
        matches!(self, LocalValue::Record { .. })
    }

    /// The type, the TTL in force and the data. `None` for `only`.
    pub fn to_record(&self) -> Option<(RecordType, u32, Vec<u8>)> {
        match self {
            LocalValue::Address(address) => {
                let rtype = if address.is_ipv4() { RecordType::A } else { RecordType::AAAA };
                Some((rtype, OWN_NAME_TTL, octets::from_ip(*address)))
            }
            LocalValue::Only => None,
            LocalValue::Record { rtype, ttl, rdata } => {
                Some((*rtype, ttl.unwrap_or(OWN_NAME_TTL), rdata.clone()))
            }
        }
    }

    /// A record, which is written without a TTL if that is the default.
    pub fn from_record(rtype: RecordType, ttl: u32, rdata: Vec<u8>) -> LocalValue {
        LocalValue::Record { rtype, ttl: (ttl != OWN_NAME_TTL).then_some(ttl), rdata }
    }
}

impl FromStr for LocalValue {
    type Err = LocalValueError;

    fn from_str(text: &str) -> Result<LocalValue, LocalValueError> {
        // The address 100:: belongs to no machine (RFC 6666), and is another spelling of `only`.
        const DISCARD_ADDRESS: u128 = 0x100 << 112;
        match text.parse() {
            Ok(IpAddr::V6(address)) if address.to_bits() == DISCARD_ADDRESS => {
                return Ok(LocalValue::Only);
            }
            Ok(address) => return Ok(LocalValue::Address(address)),
            Err(_) if text == "only" => return Ok(LocalValue::Only),
            Err(_) => {}
        }

        // As in a zone file, a TTL and the class may stand before the type.
        let (mut word, mut rest) = split_first_word(text);
        let is_number = word.starts_with(|first: char| first.is_ascii_digit());
        let ttl = rdata::seconds(word.as_bytes()).filter(|_| is_number);
        if ttl.is_some() {
            (word, rest) = split_first_word(rest);
        }
        if word.eq_ignore_ascii_case("IN") {
            (word, rest) = split_first_word(rest);
        }

        let rtype = word.parse().map_err(|_| LocalValueError::Unknown(text.to_owned()))?;
        check_type(rtype)?;
        let rdata = rdata::parse_text(rtype, rest, &Name::root())
            .map_err(|refusal| LocalValueError::Data { rtype, refusal })?;
        Ok(LocalValue::Record { rtype, ttl, rdata })
    }
}

impl TryFrom<String> for LocalValue {
    type Error = LocalValueError;

    fn try_from(text: String) -> Result<LocalValue, LocalValueError> {
        text.parse()
    }
}

/// The format of the configuration.
impl fmt::Display for LocalValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LocalValue::Address(address) => write!(f, "{address}"),
            LocalValue::Only => f.write_str("only"),
            LocalValue::Record { rtype, ttl, rdata } => {
                let mut text = ttl.map_or_default(|ttl| format!("{ttl} ")) + &rtype.to_string();
                rdata::write_text(*rtype, rdata, Style::Mnemonic, &mut text);
                f.write_str(&text)
            }
        }
    }
}

fn split_first_word(text: &str) -> (&str, &str) {
    let text = text.trim_start();
    text.split_once([' ', '\t']).unwrap_or((text, ""))
}

/// Refuses the types that mean nothing without a page, a zone or a signature.
pub fn check_type(rtype: RecordType) -> Result<(), LocalValueError> {
    match rtype {
        RecordType::SOA | RecordType::NS => Err(LocalValueError::ZoneType(rtype)),
        RecordType::DS => Err(LocalValueError::DnssecType(rtype)),
        _ if rtype.is_dnssec_made() => Err(LocalValueError::DnssecType(rtype)),
        _ if rtype.is_private() => Err(LocalValueError::PageType(rtype)),
        _ if !rtype.is_data() => Err(EntryRefusal::NotData(rtype).into()),
        _ => Ok(()),
    }
}

/// Checks that a name can have these values together. Bare addresses alone are valid at every name.
pub fn check_values(name: &Name, values: &[LocalValue]) -> Result<(), LocalValueError> {
    if !values.iter().any(LocalValue::is_record) {
        return Ok(());
    }
    match name.labels().next_back() {
        None => return Err(LocalValueError::Root),
        Some(b"localhost") => return Err(LocalValueError::Localhost(name.clone())),
        Some(_) => {}
    }

    for value in values {
        let LocalValue::Record { rtype, rdata, .. } = value else { continue };
        check_type(*rtype)?;
        let target = || Name::from_wire(rdata);
        if *rtype == RecordType::CNAME && target().is_ok_and(|target| target == *name) {
            return Err(LocalValueError::AliasOfItself);
        }
        if *rtype == RecordType::DNAME && target().is_ok_and(|target| target.is_at_or_below(name)) {
            return Err(LocalValueError::DnameLoop);
        }
    }

    // The rules of an entry are those of a name in the root page.
    let root = Name::root();
    let owner = name.relative_to(&root).map_err(EntryRefusal::Name)?;
    RecordSets::gather(values.iter().filter_map(LocalValue::to_record), &owner, &root)?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn values_are_written_as_they_are_read() {
        for text in [
            "192.168.1.9",
            "fd00::9",
            "only",
            "A 192.168.1.9",
            "CNAME nas.lan.",
            "300 TXT \"a; b\" \"c\\\"d\"",
            "0 MX 10 mail.lan.",
            "TYPE4711 \\# 2 0a0b",
        ] {
            assert_eq!(text.parse::<LocalValue>().unwrap().to_string(), text);
        }
        for (text, expect) in [(" 1h  IN\tcname nas.lan", "3600 CNAME nas.lan."), ("100::", "only")]
        {
            assert_eq!(text.parse::<LocalValue>().unwrap().to_string(), expect);
        }
    }

    #[test]
    fn what_cannot_be_served_is_refused_with_its_line() {
        for (entry, expect) in [
            ("a = ['nas.lan']", "`nas.lan` is not an IP address or a record"),
            ("a = ['A 192.0.2']", "invalid A data"),
            ("a = ['NS ns.lan.']", "give it a rule"),
            ("a = ['DS 1 8 2 00']", "not signed"),
            ("a = ['SITE x']", "only a page"),
            ("a = ['ANY \\# 0']", "cannot be stored"),
            ("a = ['2w A 192.0.2.1']", "longer than"),
            ("a = ['CNAME b.', '192.0.2.1']", "the only record"),
            ("a = ['CNAME A.']", "point to itself"),
            ("a = ['DNAME b.a.']", "a name below it"),
            ("'+.a' = ['DNAME b.']", "a wildcard cannot hold DNAME"),
            ("'.' = ['A 192.0.2.1']", "the root"),
            ("'a.localhost' = ['A 192.0.2.1']", "always has the addresses"),
        ] {
            let (line, message) = Config::parse(&format!("[overrides]\n{entry}")).unwrap_err();
            assert!(line == 2 && message.contains(expect), "{entry}: line {line}: {message}");
        }
    }

    #[test]
    fn only_an_exact_name_with_records_wins_over_pages() {
        let text = "[overrides]\na = ['A 192.0.2.1']\nb = ['192.0.2.1']\n\
                    '*.c' = ['A 192.0.2.1']\n'+.d' = ['A 192.0.2.1']\n'e, f' = ['A 192.0.2.1']";
        let config = Config::parse(text).unwrap();

        let mut winners: Vec<&Name> = config.overrides.keys().map(|name| &name.0).collect();
        winners.retain(|name| config.override_wins_over_pages(name));
        assert_eq!(winners, [&Name::parse("a").unwrap()]);
    }
}
