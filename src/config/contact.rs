//! A peer that the user names: by its address, its host name or a beacon code.

use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

use djdns_base::{limits::PEERS_PORT, util::pasted};
use djdns_beacon::{Code, CodeRefusal};
use djdns_page::{name, name::Name};

/// A peer that the user names.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Contact {
    /// The node at an address, with any key.
    Address(SocketAddr),
    /// A host name and port. BEACON records of the name have priority.
    Host(Name, u16),
    /// A beacon code (D1).
    Code(Code),
}

impl FromStr for Contact {
    type Err = String;

    fn from_str(text: &str) -> Result<Contact, String> {
        match Code::find_in_text(text) {
            Ok(code) if pasted::code(text).parse::<Code>().is_ok() => {
                return Ok(Contact::Code(code));
            }
            Ok(_) => {
                return Err(format!(
                    "`{text}` is more than one beacon. Write each node separately"
                ));
            }
            Err(CodeRefusal::Foreign) => {}
            // A host name may end in the same letters: `node.dmct:31415`.
            Err(_) if text.matches(':').count() == 1 && !text.starts_with("DMCT:") => {}
            Err(refusal) => return Err(refusal.to_string()),
        }
        if let Ok(address) = text.parse() {
            return check_unicast_address(address, text).map(Contact::Address);
        }
        if let Ok(ip) = text.trim_matches(['[', ']']).parse::<IpAddr>() {
            return check_unicast_address(SocketAddr::new(ip, PEERS_PORT), text)
                .map(Contact::Address);
        }
        let refused = || {
            format!(
                "`{text}` does not name a node\n\
                 Write an address (192.0.2.7:{PEERS_PORT}, [2001:db8::7]:{PEERS_PORT}), a name (node.example) or a \
                 beacon (DMCT:…)"
            )
        };
        let (host, port) = match text.rsplit_once(':') {
            Some((host, port)) => (host, port.parse().map_err(|_| refused())?),
            None => (text, PEERS_PORT),
        };
        let is_name =
            !host.contains([':', '/', '@', '[', ']']) && !host.contains(char::is_whitespace);
        let name = name::to_ascii(host).and_then(|ascii| Name::parse(&ascii));
        match name {
            Ok(name) if is_name && !name.is_root() && port > 0 => Ok(Contact::Host(name, port)),
            _ => Err(refused()),
        }
    }
}

/// Refuses addresses that cannot belong to one node.
fn check_unicast_address(address: SocketAddr, text: &str) -> Result<SocketAddr, String> {
    let is_group = match address.ip().to_canonical() {
        IpAddr::V4(ip) => ip.is_multicast() || ip.is_broadcast(),
        IpAddr::V6(ip) => ip.is_multicast(),
    };
    match is_group || address.ip().is_unspecified() || address.port() == 0 {
        true => Err(format!("`{text}` is not the address of one machine")),
        false => Ok(address),
    }
}

impl fmt::Display for Contact {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Contact::Address(address) => address.fmt(f),
            Contact::Host(name, PEERS_PORT) => name.fmt(f),
            Contact::Host(name, port) => write!(f, "{name}:{port}"),
            Contact::Code(code) => code.fmt(f),
        }
    }
}
