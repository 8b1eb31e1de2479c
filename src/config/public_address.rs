//! The setting `public-address` of the section `[peers]`: where peers on the internet reach this node (D7).

use std::{
    fmt,
    net::{IpAddr, SocketAddr},
    str::FromStr,
};

use djdns_page::name::Name;
use serde::Deserialize;

use super::contact::Contact;

/// An address or a host name, with an optional port.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub struct PublicAddress {
    pub host: PublicAddressHost,
    pub port: Option<u16>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PublicAddressHost {
    Ip(IpAddr),
    Name(Name),
}

/// Whether other machines can use an address.
pub fn is_usable_by_others(ip: IpAddr) -> bool {
    let is_link_local = match ip {
        IpAddr::V4(ip) => ip.is_link_local(),
        IpAddr::V6(ip) => ip.is_unicast_link_local(),
    };
    !(is_link_local || ip.is_loopback() || ip.is_unspecified() || ip.is_multicast())
}

impl FromStr for PublicAddress {
    type Err = String;

    fn from_str(text: &str) -> Result<PublicAddress, String> {
        let refused = || {
            format!(
                "`{text}` is not a public address\n\
                 Write an address or host name with an optional port: 192.0.2.7, [2001:db8::7]:31415, home.example"
            )
        };
        // A mistyped address, such as 192.0.2.300, is a valid name.
        let is_mistyped = |name: &Name| {
            name.to_string().bytes().all(|byte| byte == b'.' || byte.is_ascii_digit())
        };
        let (host, port, has_port) = match text.parse().map_err(|_| refused())? {
            Contact::Address(address) if is_usable_by_others(address.ip().to_canonical()) => {
                let has_port = text.parse::<SocketAddr>().is_ok();
                (PublicAddressHost::Ip(address.ip().to_canonical()), address.port(), has_port)
            }
            Contact::Host(name, port) if !is_mistyped(&name) => {
                (PublicAddressHost::Name(name), port, text.contains(':'))
            }
            _ => return Err(refused()),
        };
        Ok(PublicAddress { host, port: has_port.then_some(port) })
    }
}

impl TryFrom<String> for PublicAddress {
    type Error = String;

    fn try_from(text: String) -> Result<PublicAddress, String> {
        text.parse()
    }
}

impl fmt::Display for PublicAddress {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (&self.host, self.port) {
            (PublicAddressHost::Ip(ip), None) => ip.fmt(f),
            (PublicAddressHost::Ip(ip), Some(port)) => SocketAddr::new(*ip, port).fmt(f),
            (PublicAddressHost::Name(name), None) => name.fmt(f),
            (PublicAddressHost::Name(name), Some(port)) => write!(f, "{name}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn it_is_an_address_or_a_name_with_optional_port() {
        for (text, shown) in [
            ("192.0.2.7", "192.0.2.7"),
            ("192.0.2.7:31415", "192.0.2.7:31415"),
            ("::ffff:192.0.2.7", "192.0.2.7"),
            ("[2001:db8::7]", "2001:db8::7"),
            ("[2001:db8::7]:1", "[2001:db8::7]:1"),
            ("Home.example", "home.example."),
            ("home.example:1", "home.example.:1"),
        ] {
            let file = format!("[peers]\nlan = false\npublic-address = \"{text}\"");
            let peers = Config::parse(&file).unwrap().peers;
            assert!(peers.lan.is_some());
            assert_eq!(peers.public_address.unwrap().to_string(), shown);
        }
    }

    /// D7 refuses: a configured address that no other machine can use.
    #[test]
    fn an_unusable_address_is_refused_with_its_line() {
        let refusal = |setting: &str| {
            let (line, message) = Config::parse(&format!("[peers]\n\n{setting}\n")).unwrap_err();
            assert_eq!(line, 3, "{setting}");
            message
        };
        let local = ["0.0.0.0", "127.0.0.1", "fe80::1", "224.0.0.1", "192.0.2.7:0"];
        let malformed =
            ["", "192.0.2.300", "a b", "https://x", "x:99999", "DMCT:0.5428:1:a3f2c8b9"];
        for text in local.into_iter().chain(malformed) {
            let message = refusal(&format!("public-address = \"{text}\""));
            assert!(message.contains("is not a public address"), "{text}: {message}");
        }
        assert!(refusal("public-address = 5").contains("expected a quoted string"));
        assert!(refusal("public-adress = \"x\"").contains("Did you mean `public-address`?"));
    }
}
