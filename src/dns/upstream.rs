//! Upstream resolvers, and forwarding rules for parts of the name space.
//!
//! These are plain data types with their text format. `forward` sends the queries.

use std::{
    collections::{HashMap, HashSet},
    fmt,
    net::{IpAddr, Ipv4Addr, SocketAddr},
    str::FromStr,
};

use djdns_page::name::Name;
use foldhash::quality::RandomState;
use serde::Deserialize;

use super::forward::dnssec::ValidationSettings;

pub mod home_network;

use home_network::HomeNetwork;

/// An upstream resolver.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Deserialize)]
#[serde(try_from = "String")]
pub struct Upstream {
    /// The resolver's address. If an encrypted resolver is written with only a host name, this is 0.0.0.0 with its port.
    pub address: SocketAddr,
    pub transport: Transport,
}

/// Protocol of an upstream resolver.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Transport {
    /// UDP, and TCP for truncated responses (RFC 1035 section 4.2, RFC 7766).
    Plain,
    /// DNS over TLS (RFC 7858). The certificate must be valid for `name`: a host name, or an IP address as
    /// text.
    Tls { name: String },
    /// DNS over HTTPS (RFC 8484) at `https://host/path`, on the port of the address. The certificate must be
    /// valid for `host`: a host name, or an IP address without brackets.
    Https { host: String, path: String },
}

/// The port of plain DNS (RFC 1035 section 4.2).
const PLAIN_PORT: u16 = 53;
/// The port of DNS over TLS (RFC 7858 section 3.1).
const TLS_PORT: u16 = 853;
/// The port of https (RFC 9110 section 4.2.2).
const HTTPS_PORT: u16 = 443;
/// Default path of a URL (RFC 8484 names none, but public resolvers use this one).
const DEFAULT_DOH_PATH: &str = "/dns-query";

/// Why a text is not an upstream resolver.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "`{text}` is not an upstream resolver: {why}\n\
     For plain DNS write \"192.0.2.53\", \"192.0.2.53:5353\" or \"[2001:db8::53]:5353\"\n\
     For encrypted DNS write \"tls://dns.example\", \"tls://192.0.2.1#dns.example\" or \"https://dns.example/dns-query\""
)]
pub struct UpstreamRefusal {
    text: String,
    why: &'static str,
}

impl Upstream {
    /// Plain DNS on port 53 of this address.
    pub fn plain(ip: IpAddr) -> Upstream {
        Upstream { address: SocketAddr::new(ip, PLAIN_PORT), transport: Transport::Plain }
    }

    /// Whether it gets datagrams that do not cross the internet.
    pub(crate) fn is_plain_and_nearby(&self) -> bool {
        self.transport == Transport::Plain && super::special::is_nearby_address(self.address.ip())
    }

    /// The host name of an encrypted resolver that is written without an address.
    pub(crate) fn host_to_look_up(&self) -> Option<Name> {
        match &self.transport {
            Transport::Tls { name: host } | Transport::Https { host, .. }
                if self.address.ip().is_unspecified() =>
            {
                Name::parse(host).ok()
            }
            _ => None,
        }
    }

    fn parse_spec(text: &str) -> Result<Upstream, &'static str> {
        if let Some(rest) = text.strip_prefix("tls://") {
            return parse_dot_upstream(rest);
        }
        if let Some(rest) = text.strip_prefix("https://") {
            return parse_doh_upstream(rest);
        }
        if text.contains("://") {
            return Err("the scheme must be tls:// or https://");
        }

        let address = match text.split_once('#') {
            // dnsmasq and Pi-hole write the port so.
            Some((ip, port)) => SocketAddr::new(parse_ip_without_port(ip)?, parse_port(port)?),
            None => parse_socket_address(text, PLAIN_PORT)?,
        };
        Ok(Upstream { address, transport: Transport::Plain })
    }
}

/// Reads `address[:port][#name]` or `host[:port][#address]`.
fn parse_dot_upstream(rest: &str) -> Result<Upstream, &'static str> {
    let (authority, fragment) = split_fragment(rest);
    let authority = authority.strip_suffix('/').unwrap_or(authority);
    if let Ok(address) = parse_socket_address(authority, TLS_PORT) {
        let name = fragment.map_or_else(|| Ok(address.ip().to_string()), parse_host_name)?;
        return Ok(Upstream { address, transport: Transport::Tls { name } });
    }

    let (name, address) = parse_host_and_port(authority, fragment, TLS_PORT)?;
    Ok(Upstream { address, transport: Transport::Tls { name } })
}

fn split_fragment(text: &str) -> (&str, Option<&str>) {
    text.split_once('#').map_or((text, None), |(before, fragment)| (before, Some(fragment)))
}

/// Reads `host[:port]`, and the host's address if it is given.
fn parse_host_and_port(
    authority: &str,
    address: Option<&str>,
    default_port: u16,
) -> Result<(String, SocketAddr), &'static str> {
    let (name, port) = match authority.split_once(':') {
        Some((name, port)) => (name, parse_port(port)?),
        None => (authority, default_port),
    };
    let name = parse_host_name(name)?;

    let top_label = name.rsplit('.').next().unwrap_or_default();
    let ip = match address {
        Some(address) => parse_ip_without_port(address)?,
        // A mistyped address is not looked up.
        None if top_label.bytes().all(|byte| byte.is_ascii_digit()) => {
            return Err("a host name or a server's IP address is expected");
        }
        None => Ipv4Addr::UNSPECIFIED.into(),
    };
    Ok((name, SocketAddr::new(ip, port)))
}

/// Reads `host[:port][/path][#address]`.
///
/// The crate `url` would refuse an IPv6 address without brackets or with a zone, accept `127.1`, and rewrite the path.
fn parse_doh_upstream(rest: &str) -> Result<Upstream, &'static str> {
    let (url, bootstrap) = split_fragment(rest);
    // Providers publish a template (RFC 8484 section 4.1), whose variable is only for GET.
    let url = url.strip_suffix("{?dns}").unwrap_or(url);
    let (authority, path) = match url.find('/') {
        Some(at) => url.split_at(at),
        None => (url, DEFAULT_DOH_PATH),
    };
    if !path.bytes().all(|byte| byte.is_ascii_graphic()) || path.contains('{') {
        return Err("the path of the URL is not plain ASCII");
    }
    if path.parse::<http::uri::PathAndQuery>().is_err() {
        return Err("the path of the URL is invalid");
    }
    let path = path.to_owned();
    if let Ok(address) = parse_socket_address(authority, HTTPS_PORT) {
        let ip = match bootstrap {
            Some(text) => parse_ip_without_port(text)?,
            None => address.ip(),
        };
        let host = address.ip().to_string();
        let address = SocketAddr::new(ip, address.port());
        return Ok(Upstream { address, transport: Transport::Https { host, path } });
    }
    let (host, address) = parse_host_and_port(authority, bootstrap, HTTPS_PORT)?;
    Ok(Upstream { address, transport: Transport::Https { host, path } })
}

/// Parses an address with an optional port. An IPv6 address without a port may have brackets.
fn parse_socket_address(text: &str, port: u16) -> Result<SocketAddr, &'static str> {
    let address = match text.parse::<SocketAddr>() {
        Ok(address) => address,
        Err(_) => SocketAddr::new(parse_ip_without_port(text)?, port),
    };
    if address.port() == 0 {
        return Err("port 0 is invalid");
    }
    if is_invalid_server_address(address.ip()) {
        return Err("a server cannot have this address");
    }
    Ok(address)
}

fn parse_ip_without_port(text: &str) -> Result<IpAddr, &'static str> {
    let inside = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    let ip: IpAddr = match inside {
        Some(text) => text.parse().map(IpAddr::V6),
        None => text.parse(),
    }
    .map_err(|_| "an IP address is expected")?;
    if is_invalid_server_address(ip) {
        return Err("a server cannot have this address");
    }
    Ok(ip)
}

/// Whether no server can have this address.
pub(super) fn is_invalid_server_address(ip: IpAddr) -> bool {
    let broadcast = IpAddr::V4(Ipv4Addr::BROADCAST);
    ip.is_unspecified() || ip.is_multicast() || ip.to_canonical() == broadcast
}

fn parse_port(text: &str) -> Result<u16, &'static str> {
    text.parse().ok().filter(|port| *port > 0).ok_or("the port is not a number from 1 to 65535")
}

/// Parses a host name, and returns it as certificates have it: lower case, without the final dot.
fn parse_host_name(text: &str) -> Result<String, &'static str> {
    let text = text.strip_suffix('.').unwrap_or(text);
    let plain = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    if text.parse::<IpAddr>().is_ok() {
        return Ok(text.to_owned());
    }
    if text.is_empty() || !text.bytes().all(plain) || Name::parse(text).is_err() {
        return Err("the server's name is not a valid host name");
    }
    Ok(text.to_ascii_lowercase())
}

impl FromStr for Upstream {
    type Err = UpstreamRefusal;

    fn from_str(text: &str) -> Result<Upstream, UpstreamRefusal> {
        Upstream::parse_spec(text).map_err(|why| UpstreamRefusal { text: text.to_owned(), why })
    }
}

impl TryFrom<String> for Upstream {
    type Error = UpstreamRefusal;

    fn try_from(text: String) -> Result<Upstream, UpstreamRefusal> {
        text.parse()
    }
}

/// The format of the configuration, which can be parsed again. The scope of a link-local address is left out,
/// because it is valid only on this machine.
impl fmt::Display for Upstream {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ip = self.address.ip();
        let port = self.address.port();
        let at = |default_port: u16| match port == default_port {
            true => ip.to_string(),
            false => SocketAddr::new(ip, port).to_string(),
        };
        let port_suffix = |default_port: u16| match port == default_port {
            true => String::new(),
            false => format!(":{port}"),
        };

        match &self.transport {
            Transport::Plain => f.write_str(&at(PLAIN_PORT)),
            Transport::Tls { name } if ip.is_unspecified() => {
                write!(f, "tls://{name}{}", port_suffix(TLS_PORT))
            }
            Transport::Tls { name } => write!(f, "tls://{}#{name}", at(TLS_PORT)),
            Transport::Https { host, path } => {
                let host = if host.contains(':') { format!("[{host}]") } else { host.clone() };
                write!(f, "https://{host}{}{path}", port_suffix(HTTPS_PORT))?;
                if ip.is_unspecified() { Ok(()) } else { write!(f, "#{ip}") }
            }
        }
    }
}

/// Which resolver of a list gets a query first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum UpstreamOrder {
    #[default]
    Fastest,
    /// The first one. The others only take over.
    Listed,
}

impl UpstreamOrder {
    /// The value in the configuration.
    pub fn config_value(self) -> &'static str {
        match self {
            UpstreamOrder::Fastest => "fastest",
            UpstreamOrder::Listed => "listed",
        }
    }
}

impl TryFrom<String> for UpstreamOrder {
    type Error = String;

    fn try_from(text: String) -> Result<UpstreamOrder, String> {
        let all = [UpstreamOrder::Fastest, UpstreamOrder::Listed];
        all.into_iter().find(|order| order.config_value() == text).ok_or_else(|| {
            format!("`{text}` is not an order of upstreams. Write \"fastest\" or \"listed\"")
        })
    }
}

/// The upstream resolvers, by name.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Upstreams {
    default: Vec<Upstream>,
    /// Rules by suffix, in lower-case wire form.
    rules: HashMap<Box<[u8]>, Vec<Upstream>, RandomState>,
    /// Whether AD is believed on every path.
    trusts_ad: bool,
    /// Whether and how the answers of the default resolvers are validated.
    pub validation: Option<ValidationSettings>,
    /// The order within the default resolvers, and within each rule.
    pub order: UpstreamOrder,
    /// The addresses that this machine's own entries give to the host names of encrypted resolvers.
    pub(super) host_addresses: Vec<(Name, IpAddr)>,
    /// The current network's own resolvers, also if other upstreams are chosen.
    pub home: HomeNetwork,
}

impl Upstreams {
    /// Uses `default` for names that are neither one of the names of `rules` nor below one.
    pub fn new(default: Vec<Upstream>, rules: Vec<(Name, Vec<Upstream>)>) -> Upstreams {
        let rules = rules.into_iter().map(|(suffix, to)| (suffix.wire().into(), to)).collect();
        Upstreams {
            default,
            rules,
            trusts_ad: false,
            validation: None,
            order: UpstreamOrder::default(),
            host_addresses: Vec::new(),
            home: HomeNetwork::default(),
        }
    }

    /// Replaces the resolvers for names without a rule.
    pub(super) fn with_default(self, default: Vec<Upstream>) -> Upstreams {
        Upstreams { default, ..self }
    }

    /// Sets whether the AD bit of every resolver is passed on, as with `options trust-ad` in resolv.conf(5).
    pub fn set_trust_ad(&mut self, trusts_ad: bool) {
        self.trusts_ad = trusts_ad;
    }

    /// The host names of all encrypted resolvers.
    pub fn host_names(&self) -> Vec<Name> {
        let host = |upstream: &Upstream| match &upstream.transport {
            Transport::Tls { name: host } | Transport::Https { host, .. } => Name::parse(host).ok(),
            Transport::Plain => None,
        };
        self.all_resolvers().into_iter().filter_map(host).collect()
    }

    /// Takes the addresses for the host names of encrypted resolvers from the local names.
    pub fn set_host_addresses(&mut self, local_addresses: &dyn Fn(&Name) -> Vec<IpAddr>) {
        let mut found = Vec::new();
        for host in self.all_resolvers().into_iter().filter_map(Upstream::host_to_look_up) {
            let addresses = local_addresses(&host);
            let usable = addresses.iter().filter(|ip| !is_invalid_server_address(**ip));
            found.extend(usable.map(|ip| (host.clone(), *ip)));
        }

        // Rules have no fixed order, and equal settings must compare equal.
        found.sort();
        self.host_addresses = found;
    }

    /// Whether any resolver is asked with encryption, or answers are validated.
    pub fn uses_encryption_or_dnssec(&self) -> bool {
        let is_encrypted = |upstream: &Upstream| upstream.transport != Transport::Plain;
        self.validation.is_some() || self.all_resolvers().into_iter().any(is_encrypted)
    }

    /// Whether the path to a resolver is secure, so that its AD bit means something (RFC 6840 section 5.8, RFC 4035
    /// section 4.9.3).
    pub(super) fn trusts_ad_from(&self, upstream: &Upstream) -> bool {
        let is_plain = upstream.transport == Transport::Plain;
        self.trusts_ad || !is_plain || upstream.address.ip().to_canonical().is_loopback()
    }

    /// The resolvers for a name in lower-case wire form: those of the longest matching rule. May be empty.
    pub fn for_name(&self, wire_lowercase_name: &[u8]) -> &[Upstream] {
        if self.rules.is_empty() {
            return &self.default;
        }
        name_suffixes(wire_lowercase_name)
            .find_map(|suffix| self.rules.get(suffix))
            .unwrap_or(&self.default)
    }

    /// Whether a rule names the resolvers for a name in lower-case wire form.
    pub(super) fn has_rule(&self, wire_lowercase_name: &[u8]) -> bool {
        !std::ptr::eq(self.for_name(wire_lowercase_name), self.usual())
    }

    /// The default resolvers.
    pub fn usual(&self) -> &[Upstream] {
        &self.default
    }

    /// Every resolver once, including those of rules.
    pub fn all_resolvers(&self) -> Vec<&Upstream> {
        let mut seen = HashSet::new();
        self.default
            .iter()
            .chain(self.rule_resolvers())
            .filter(|upstream| seen.insert(*upstream))
            .collect()
    }

    /// The resolvers of all rules.
    pub(super) fn rule_resolvers(&self) -> impl Iterator<Item = &Upstream> {
        self.rules.values().flatten()
    }
}

/// The name and every name above it, the root last; empty for an invalid name.
fn name_suffixes(wire: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(wire).filter(|wire| !wire.is_empty());
    std::iter::from_fn(move || {
        let now = rest?;
        let len = usize::from(now[0]);
        rest = now.get(1 + len..).filter(|above| len > 0 && !above.is_empty());
        Some(now)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(text: &str) -> Name {
        Name::parse(text).unwrap()
    }

    fn upstream(text: &str) -> Upstream {
        text.parse().unwrap()
    }

    #[test]
    fn an_upstream_has_five_text_formats() {
        let check = |text: &str, address: &str, shown: &str| {
            let read = upstream(text);
            assert_eq!(read.address, address.parse().unwrap(), "{text}");
            assert_eq!(read.to_string(), shown, "{text}");
            assert_eq!(upstream(shown), read, "{text}");
        };
        check("192.0.2.53", "192.0.2.53:53", "192.0.2.53");
        check("192.0.2.53:5353", "192.0.2.53:5353", "192.0.2.53:5353");
        check("2001:db8::53", "[2001:db8::53]:53", "2001:db8::53");
        check("[2001:db8::53]", "[2001:db8::53]:53", "2001:db8::53");
        check("[2001:db8::53]:54", "[2001:db8::53]:54", "[2001:db8::53]:54");
        check("tls://192.0.2.1#DNS.example.", "192.0.2.1:853", "tls://192.0.2.1#dns.example");
        check("tls://192.0.2.1", "192.0.2.1:853", "tls://192.0.2.1#192.0.2.1");
        let v6 = "tls://[2001:db8::1]:8853#dns.example";
        check(v6, "[2001:db8::1]:8853", v6);
        let https = "https://dns.example/dns-query#192.0.2.1";
        check(https, "192.0.2.1:443", https);
        check("https://dns.example#192.0.2.1", "192.0.2.1:443", https);
        let other_port = "https://dns.example:8443/q#2001:db8::1";
        check(other_port, "[2001:db8::1]:8443", other_port);
        let address = "https://192.0.2.1/dns-query";
        check(address, "192.0.2.1:443", "https://192.0.2.1/dns-query#192.0.2.1");
        let v6 = "https://[2001:db8::1]/dns-query#2001:db8::1";
        check(v6, "[2001:db8::1]:443", v6);
        check("https://2001:db8::1/dns-query", "[2001:db8::1]:443", v6);
    }

    #[test]
    fn upstreams_are_read_as_providers_publish_them() {
        let check = |text: &str, shown: &str, host: Option<&str>| {
            let read = upstream(text);
            assert_eq!(read.to_string(), shown, "{text}");
            assert_eq!(read.host_to_look_up(), host.map(name), "{text}");
            assert_eq!(upstream(shown), read, "{text}");
        };
        let host = Some("dns.example");
        let https = "https://dns.example/dns-query";
        check("127.0.0.1#5335", "127.0.0.1:5335", None);
        check("::1#5335", "[::1]:5335", None);
        check("tls://DNS.example.", "tls://dns.example", host);
        check("tls://dns.example:8853/", "tls://dns.example:8853", host);
        check("tls://dns.example#192.0.2.1", "tls://192.0.2.1#dns.example", None);
        check(https, https, host);
        check("https://dns.example/dns-query{?dns}", https, host);
        check("https://dns.example:8443/a1", "https://dns.example:8443/a1", host);
    }

    #[test]
    fn an_invalid_upstream_is_refused_with_a_reason() {
        let check = |text: &str, expect: &str| {
            let refusal = text.parse::<Upstream>().unwrap_err().to_string();
            assert!(refusal.contains(expect), "{refusal}");
            assert!(refusal.contains("tls://192.0.2.1#dns.example"), "{refusal}");
        };
        check("", "not an upstream resolver");
        check("dns.example", "IP address");
        check("192.0.2.53:0", "port 0");
        check("192.0.2.53:99999", "IP address");
        check("0.0.0.0", "a server cannot have this address");
        check("255.255.255.255", "a server cannot have this address");
        check("[::ffff:255.255.255.255]:53", "a server cannot have this address");
        check("0.0.0.0:53", "a server cannot have this address");
        check("udp://192.0.2.1", "scheme must be");
        check("192.0.2.1#dns.example", "port");
        check("tls://192.0.2.300", "IP address");
        check("tls://192.0.2.1:0", "port");
        check("tls://192.0.2.1#", "host name");
        check("tls://192.0.2.1#a b", "host name");
        check("https://0.0.0.0/dns-query", "IP address");
        check("https://dns.example/dns-query#dns.example", "IP address");
        check("https://dns.example:x/#192.0.2.1", "port");
        check("https://dns.example/dns-query{?name}#192.0.2.1", "path");
        check("https://dns.example/dns<query#192.0.2.1", "path");
    }

    #[test]
    fn the_longest_rule_wins_and_matches_whole_labels() {
        let of = |text: &str| vec![upstream(text)];
        let upstreams = Upstreams::new(
            of("192.0.2.1"),
            vec![
                (name("corp.example"), of("10.0.0.1")),
                (name("lab.corp.example"), of("10.0.0.2")),
            ],
        );
        let check = |asked: &str, expect: &str| {
            assert_eq!(upstreams.for_name(name(asked).wire()), of(expect), "{asked}");
        };
        check("example", "192.0.2.1");
        check(".", "192.0.2.1");
        check("corp.example", "10.0.0.1");
        check("a.b.corp.example", "10.0.0.1");
        check("uncorp.example", "192.0.2.1");
        check("lab.corp.example", "10.0.0.2");
        check("x.lab.corp.example", "10.0.0.2");
        assert_eq!(upstreams.all_resolvers().len(), 3);
        let root = Upstreams::new(of("192.0.2.1"), vec![(Name::root(), of("10.0.0.1"))]);
        assert_eq!(root.for_name(name("a.b").wire()), of("10.0.0.1"));
        assert!(Upstreams::default().for_name(name("a").wire()).is_empty());
        // Invalid names use the default resolvers.
        assert_eq!(upstreams.for_name(&[63, 1]), of("192.0.2.1"));
        assert_eq!(upstreams.for_name(&[]), of("192.0.2.1"));
    }
}
