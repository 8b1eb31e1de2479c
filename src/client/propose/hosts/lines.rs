//! Reads the lines of a hosts file, and of the configurations of Pi-hole, dnsmasq and Unbound.
//!
//! Pi-hole 5 has its names in `custom.list` and as `cname=` lines for dnsmasq. Pi-hole 6 has the same lines in `pihole.toml`.

use std::{collections::BTreeSet, net::IpAddr};

use djdns_base::util::text_file;
use djdns_page::{name::Name, rdata, record::RecordType};

use crate::{
    pages::file_format::{
        LineKind, NameListFormat, parse_address, parse_dnsmasq_option, strip_comment,
    },
    propose::typed,
};

/// The options that give names too, or that refer to further files.
const UNSUPPORTED_OPTIONS: [&str; 17] = [
    "dhcp-host",
    "mx-host",
    "srv-host",
    "txt-record",
    "ptr-record",
    "caa-record",
    "naptr-record",
    "dns-rr",
    "interface-name",
    "synth-domain",
    "addn-hosts",
    "hostsdir",
    "conf-file",
    "conf-dir",
    "include",
    "include-toplevel",
    "zonefile",
];

/// A record, with its names as the file has them.
#[derive(Clone)]
pub(super) struct NameListRecord {
    pub line: usize,
    pub name: Name,
    pub ttl: Option<u32>,
    pub rtype: RecordType,
    pub data: Vec<RdataField>,
}

#[derive(Clone)]
pub(super) enum RdataField {
    /// As in a zone file.
    Text(String),
    Name(Name),
}

/// Why a line was refused.
#[derive(Debug, thiserror::Error)]
pub(super) enum LineFault {
    #[error("expected an IP address and its names, such as `192.168.1.20 nas`")]
    Host,
    #[error(
        "this is a record of a zone file, but the other lines are a hosts file\nImport them as two files"
    )]
    Record,
    #[error("expected an alias and its target, such as `cname=films,nas`")]
    Alias,
    #[error("expected names and an IP address, such as `address=/nas.lan/192.168.1.20`")]
    Address,
    #[error("expected names and IP addresses, such as `host-record=nas,192.168.1.20`")]
    HostRecord,
    #[error("expected a record in quotes, such as `local-data: \"nas.lan A 192.168.1.20\"`")]
    LocalData,
    #[error("`{0}` is not an IP address")]
    NoAddress(String),
    #[error("the TOML is invalid: {0}")]
    Toml(String),
    #[error("{0}")]
    LookAlike(text_file::LookAlike),
    #[error("{0}")]
    Name(String),
}

#[derive(Debug, thiserror::Error)]
#[error("line {line}: {fault}")]
pub(super) struct LineError {
    line: usize,
    fault: LineFault,
}

/// The records of a list.
#[derive(Default)]
pub(super) struct ParsedNameList {
    pub rows: Vec<NameListRecord>,
    /// The [`UNSUPPORTED_OPTIONS`] that the file has.
    pub unread: Vec<&'static str>,
    /// The zones in which Unbound gives every name the records of the zone's own name.
    redirected: BTreeSet<Name>,
    /// The number of the current line.
    line: usize,
}

impl ParsedNameList {
    pub(crate) fn read(text: &str, format: NameListFormat) -> Result<ParsedNameList, LineError> {
        let mut lines = ParsedNameList::default();
        let result = match format {
            NameListFormat::Pihole => lines.read_pihole(text),
            NameListFormat::Hosts => lines.read_each_line(text, ParsedNameList::read_host),
            NameListFormat::Dnsmasq => lines.read_each_line(text, ParsedNameList::read_dnsmasq),
            NameListFormat::Unbound => lines.read_each_line(text, ParsedNameList::read_unbound),
        };
        result.map_err(|fault| LineError { line: lines.line, fault })?;

        let mut wildcards = Vec::new();
        for row in lines.rows.iter().filter(|row| lines.redirected.contains(&row.name)) {
            if let Ok(name) = Name::parse(&format!("*.{}", row.name)) {
                wildcards.push(NameListRecord { name, ..row.clone() });
            }
        }
        lines.rows.extend(wildcards);
        Ok(lines)
    }

    fn read_each_line(
        &mut self,
        text: &str,
        read: fn(&mut ParsedNameList, &str) -> Result<(), LineFault>,
    ) -> Result<(), LineFault> {
        for line in text.lines() {
            self.line += 1;
            read(self, line)?;
        }
        Ok(())
    }

    fn read_pihole(&mut self, text: &str) -> Result<(), LineFault> {
        let line_at =
            |offset: usize| text.bytes().take(offset).filter(|byte| *byte == b'\n').count() + 1;
        let settings: toml::Table = match toml::from_str(text) {
            Ok(settings) => settings,
            Err(error) => {
                self.line = line_at(error.span().map_or(0, |span| span.start));
                return Err(LineFault::Toml(error.message().to_owned()));
            }
        };

        for key in ["hosts", "cnameRecords"] {
            // The parser keeps no positions, so each value is searched after the previous value.
            let mut source = text.lines().enumerate().peekable();
            let values = settings.get("dns").and_then(|dns| dns.get(key)?.as_array());
            for value in values.into_iter().flatten().filter_map(toml::Value::as_str) {
                while source.next_if(|(_, line)| !strip_comment(line).contains(value)).is_some() {}
                self.line = source.peek().map_or(1, |(index, _)| index + 1);
                match key {
                    "hosts" => self.read_host(value)?,
                    _ => self.read_aliases(value)?,
                }
            }
        }
        Ok(())
    }

    fn read_host(&mut self, line: &str) -> Result<(), LineFault> {
        let line = strip_comment(line);
        if line.contains('=') && parse_dnsmasq_option(line).is_some() {
            return self.read_dnsmasq(line);
        }
        if LineKind::classify(line) == LineKind::Record {
            return Err(LineFault::Record);
        }

        let words: Vec<&str> = line.split_whitespace().collect();
        let [first, names @ ..] = &words[..] else { return Ok(()) };
        let address = parse_address(first).filter(|_| !names.is_empty()).ok_or(LineFault::Host)?;
        self.add_address(names, None, address)
    }

    fn read_dnsmasq(&mut self, line: &str) -> Result<(), LineFault> {
        // `#` is also a value, as in `address=/#/10.0.0.1`. A comment begins after a blank.
        let end = [" #", "\t#"].iter().filter_map(|start| line.find(start)).min();
        let line = line[..end.unwrap_or(line.len())].trim();
        if line.is_empty() || line.starts_with('#') {
            return Ok(());
        }

        match parse_dnsmasq_option(line) {
            Some(("address", value)) => self.read_domains(value),
            Some(("host-record", value)) => self.read_host_record(value),
            Some(("cname", value)) => self.read_aliases(strip_comment(value)),
            Some((option, _)) => {
                self.record_unsupported_option(option);
                Ok(())
            }
            None => self.read_host(line),
        }
    }

    /// Reads `/DOMAIN[/DOMAIN…]/ADDRESS`, which also holds for all names below each domain.
    fn read_domains(&mut self, value: &str) -> Result<(), LineFault> {
        let parts =
            value.trim_matches('"').strip_prefix('/').and_then(|rest| rest.rsplit_once('/'));
        let (domains, target) = parts.ok_or(LineFault::Address)?;
        // Without an address, the domains are blocked.
        if target.is_empty() || target == "#" {
            return Ok(());
        }
        let address =
            parse_address(target).ok_or_else(|| LineFault::NoAddress(target.to_owned()))?;

        // `#` stands for all domains of the world.
        for domain in domains.split('/').filter(|domain| !["#", ""].contains(domain)) {
            let domain = domain.trim_start_matches('.');
            self.add_address(&[domain], None, address)?;
            if !domain.starts_with('*') {
                self.add_address(&[&format!("*.{domain}")], None, address)?;
            }
        }
        Ok(())
    }

    /// Reads `NAME[,NAME…],[IPV4],[IPV6][,TTL]`.
    fn read_host_record(&mut self, value: &str) -> Result<(), LineFault> {
        let (mut names, ttl) = split_list_and_ttl(value);
        let addresses: Vec<IpAddr> = names.iter().filter_map(|word| parse_address(word)).collect();
        names.retain(|word| parse_address(word).is_none());

        // A mistyped address would become a name.
        let is_numeric =
            |word: &str| word.bytes().all(|byte| byte.is_ascii_digit() || byte == b'.');
        if let Some(typo) = names.iter().find(|word| is_numeric(word) || word.contains(':')) {
            return Err(LineFault::NoAddress((*typo).to_owned()));
        }
        if names.is_empty() || addresses.is_empty() {
            return Err(LineFault::HostRecord);
        }

        for address in addresses {
            self.add_address(&names, ttl, address)?;
        }
        Ok(())
    }

    /// Reads `ALIAS[,ALIAS…],TARGET[,TTL]`.
    fn read_aliases(&mut self, value: &str) -> Result<(), LineFault> {
        let (mut names, ttl) = split_list_and_ttl(value);
        let target = names.pop().filter(|_| !names.is_empty()).ok_or(LineFault::Alias)?;
        self.add_record(&names, ttl, RecordType::CNAME, &[RdataField::Name(parse_name(target)?)])
    }

    fn read_unbound(&mut self, line: &str) -> Result<(), LineFault> {
        let line = line.trim();
        let line = line.strip_prefix("server:").unwrap_or(line).trim_start();
        let Some((option, value)) = line.split_once(':') else { return Ok(()) };

        match option {
            "local-data" => return self.read_local_data(value.trim()),
            "local-zone" => {
                let words = strip_comment(value).split_whitespace();
                let words: Vec<&str> = words.map(|word| word.trim_matches(['"', '\''])).collect();
                if let [zone, "redirect" | "inform_redirect"] = words[..] {
                    self.redirected.extend(parse_name(zone).ok());
                }
            }
            _ => self.record_unsupported_option(option),
        }
        Ok(())
    }

    /// Reads `"NAME [TTL] [IN] TYPE DATA"`. A record with a text has single quotes around it.
    fn read_local_data(&mut self, value: &str) -> Result<(), LineFault> {
        let Some(quote) = value.chars().next().filter(|letter| ['"', '\''].contains(letter)) else {
            let look_alike = text_file::in_line(value);
            return Err(look_alike.map_or(LineFault::LocalData, LineFault::LookAlike));
        };
        let (record, after) = value[1..].split_once(quote).ok_or(LineFault::LocalData)?;
        if !strip_comment(after).is_empty() {
            return Err(LineFault::LocalData);
        }

        let mut words = Vec::new();
        for token in rdata::tokenize_fields(record).ok_or(LineFault::LocalData)? {
            let word = String::from_utf8_lossy(token.raw);
            words.push(if token.quoted { format!("\"{word}\"") } else { word.into_owned() });
        }
        let (owner, rest) = words.split_first().ok_or(LineFault::LocalData)?;
        let mut rest = rest.iter();
        let mut ttl = None;
        let rtype: RecordType = loop {
            let word = rest.next().ok_or(LineFault::LocalData)?;
            if word.starts_with(|letter: char| letter.is_ascii_digit()) {
                ttl = Some(rdata::seconds(word.as_bytes()).ok_or(LineFault::LocalData)?);
            } else if !word.eq_ignore_ascii_case("IN") {
                break word.parse().map_err(|_| LineFault::LocalData)?;
            }
        };
        let data: Vec<&String> = rest.collect();

        // These records describe Unbound's own zone.
        if [RecordType::SOA, RecordType::NS].contains(&rtype) {
            return Ok(());
        }
        if let [only] = data[..]
            && [RecordType::A, RecordType::AAAA].contains(&rtype)
            && parse_address(only).is_some_and(|address| !is_shareable_address(address))
        {
            return Ok(());
        }

        let mut fields = Vec::new();
        for (position, word) in data.into_iter().enumerate() {
            fields.push(match rdata::is_name_field(rtype, position) && word != "." {
                true => RdataField::Name(parse_name(word)?),
                false => RdataField::Text(word.clone()),
            });
        }
        self.add_record(&[owner], ttl, rtype, &fields)
    }

    fn record_unsupported_option(&mut self, option: &str) {
        if let Some(option) = UNSUPPORTED_OPTIONS.iter().find(|unread| **unread == option)
            && !self.unread.contains(option)
        {
            self.unread.push(option);
        }
    }

    fn add_address(
        &mut self,
        names: &[&str],
        ttl: Option<u32>,
        address: IpAddr,
    ) -> Result<(), LineFault> {
        if !is_shareable_address(address) {
            return Ok(());
        }
        let rtype = if address.is_ipv4() { RecordType::A } else { RecordType::AAAA };
        self.add_record(names, ttl, rtype, &[RdataField::Text(address.to_string())])
    }

    fn add_record(
        &mut self,
        names: &[&str],
        ttl: Option<u32>,
        rtype: RecordType,
        data: &[RdataField],
    ) -> Result<(), LineFault> {
        for text in names {
            let name = parse_name(text)?;
            self.rows.push(NameListRecord {
                line: self.line,
                name,
                ttl,
                rtype,
                data: data.to_vec(),
            });
        }
        Ok(())
    }
}

/// The items of a list of dnsmasq, and the TTL at its end.
fn split_list_and_ttl(value: &str) -> (Vec<&str>, Option<u32>) {
    let items = value.split(',').map(|item| item.trim().trim_matches('"'));
    let mut items: Vec<&str> = items.filter(|item| !item.is_empty()).collect();
    let ttl = items.pop_if(|last| last.parse::<u32>().is_ok()).and_then(|ttl| ttl.parse().ok());
    (items, ttl)
}

fn parse_name(text: &str) -> Result<Name, LineFault> {
    let ascii = typed::to_ascii_host_name(text, text.starts_with("*.")).map_err(LineFault::Name)?;
    Name::parse(&ascii).map_err(|refusal| LineFault::Name(typed::explain_name_error(refusal)))
}

/// Whether an address means the same machine for every reader. The system's own lines and blocked names have other addresses.
fn is_shareable_address(address: IpAddr) -> bool {
    let is_special = match address {
        IpAddr::V4(address) => address.is_broadcast(),
        IpAddr::V6(address) => address.segments()[0] >= 0xfe00,
    };
    !(is_special || address.is_loopback() || address.is_unspecified())
}
