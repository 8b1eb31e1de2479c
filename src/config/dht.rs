//! The settings of the DHT in the section `[peers]` (D3).

use std::{
    fmt,
    net::{Ipv4Addr, SocketAddr, SocketAddrV4},
    str::FromStr,
};

use djdns_base::limits::DHT_PORT;
use djdns_page::name::Name;
use serde::{Deserialize, Deserializer, de};

use super::contact::Contact;

/// The address for the DHT, or `off`. In a file `false` means the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DhtListen {
    Off,
    At(SocketAddrV4),
}

/// A node of the DHT that is asked first.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub enum DhtNode {
    Address(SocketAddrV4),
    Host(Name, u16),
}

/// The settings from the command line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DhtArguments {
    /// Replaces the address of the configuration.
    pub door: Option<DhtListen>,
    /// Nodes besides those of the configuration.
    pub nodes: Vec<DhtNode>,
}

/// The address without a setting.
pub const USUAL: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, DHT_PORT);

impl FromStr for DhtListen {
    type Err = String;

    fn from_str(text: &str) -> Result<DhtListen, String> {
        match text {
            "off" => Ok(DhtListen::Off),
            _ => text.parse().map(DhtListen::At).map_err(|_| {
                format!(
                    "`{text}` cannot be used for the DHT\nWrite an IPv4 address with a port, such as {USUAL}, or off"
                )
            }),
        }
    }
}

impl FromStr for DhtNode {
    type Err = String;

    fn from_str(text: &str) -> Result<DhtNode, String> {
        let refused = || {
            format!(
                "`{text}` does not name a DHT node\n\
                 Write an IPv4 address or a name with a port, such as 192.0.2.7:{DHT_PORT} or router.example:6881"
            )
        };
        let has_port = text.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
        match text.parse::<Contact>().map_err(|_| refused())? {
            Contact::Address(SocketAddr::V4(address)) if has_port => Ok(DhtNode::Address(address)),
            Contact::Host(name, port) if has_port => Ok(DhtNode::Host(name, port)),
            _ => Err(refused()),
        }
    }
}

impl<'de> Deserialize<'de> for DhtListen {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<DhtListen, D::Error> {
        reader.deserialize_any(ListenVisitor)
    }
}

struct ListenVisitor;

impl de::Visitor<'_> for ListenVisitor {
    type Value = DhtListen;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an IPv4 address with a port, such as \"{USUAL}\", or \"off\"")
    }

    fn visit_bool<E: de::Error>(self, yes: bool) -> Result<DhtListen, E> {
        Ok(if yes { DhtListen::At(USUAL) } else { DhtListen::Off })
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<DhtListen, E> {
        text.parse().map_err(E::custom)
    }
}

impl TryFrom<String> for DhtNode {
    type Error = String;

    fn try_from(text: String) -> Result<DhtNode, String> {
        text.parse()
    }
}

impl fmt::Display for DhtListen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DhtListen::Off => f.write_str("off"),
            DhtListen::At(address) => address.fmt(f),
        }
    }
}

impl fmt::Display for DhtNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            DhtNode::Address(address) => address.fmt(f),
            DhtNode::Host(name, port) => write!(f, "{name}:{port}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn the_dht_has_an_ipv4_address_or_is_off() {
        for text in ["off", "0.0.0.0:31417", "192.0.2.7:1"] {
            assert_eq!(text.parse::<DhtListen>().unwrap().to_string(), text);
        }
        for text in ["", "on", "192.0.2.7", "[::]:1", "31417"] {
            assert!(
                text.parse::<DhtListen>().unwrap_err().contains("IPv4 address with a port"),
                "{text}"
            );
        }
        let read = |text: &str| Config::parse(&format!("[peers]\ndht = {text}"));
        let listen = |text: &str| read(text).map(|read| read.peers.dht);
        assert_eq!(listen("false"), Ok(Some(DhtListen::Off)));
        assert_eq!(listen("true"), Ok(Some(DhtListen::At(USUAL))));
        assert!(listen("5").unwrap_err().1.contains("\"off\""));
    }

    #[test]
    fn nodes_of_the_dht_have_a_port() {
        for (text, shown) in
            [("192.0.2.7:6881", "192.0.2.7:6881"), ("Router.example:6881", "router.example.:6881")]
        {
            assert_eq!(text.parse::<DhtNode>().unwrap().to_string(), shown);
        }
        for text in
            ["", "192.0.2.7", "router.example", "[2001:db8::7]:1", "DMCT:0.5428:31415:a3f2c8b9"]
        {
            assert!(text.parse::<DhtNode>().unwrap_err().contains("with a port"), "{text}");
        }
    }
}
