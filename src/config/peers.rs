//! The section `[peers]`: addresses for peers, and peers to connect to.
//!
//! Each value is checked while it is parsed, so that errors have a line.

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr, SocketAddr},
    str::FromStr,
};

use djdns_base::{limits::PEERS_PORT, util::plural::join_displayed};
use djdns_http::proxy_url::ProxyUrl;
use serde::{Deserialize, Deserializer, de};

pub use super::contact::Contact;
use super::{
    connections::{ConnectionSettings, InboundLimit},
    dht::{DhtArguments, DhtListen, DhtNode},
    errors,
    public_address::PublicAddress,
    size::Size,
    streams::{ContactSetting, StreamEndpointSetting, StreamSettings},
};

/// The section `[peers]`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
pub struct Peers {
    /// The addresses for peers.
    pub listen: Option<PeerListen>,
    /// Peers to connect to, besides those that are found.
    pub contact: Vec<ContactSetting>,
    /// How peers on the same network are found.
    pub lan: Option<Lan>,
    /// Whether the router is asked to forward the port. The default is yes.
    pub port_mapping: Option<bool>,
    /// The address for the DHT; [`dht::USUAL`](super::dht::USUAL) if it is not set.
    pub dht: Option<DhtListen>,
    /// Nodes of the DHT that are asked first.
    pub dht_bootstrap: Vec<DhtNode>,
    /// Where peers on the internet reach this node (D7).
    pub public_address: Option<PublicAddress>,
    /// Whether light copies are allowed (N12). The default is yes.
    pub light_copies: Option<bool>,
    /// Whether this node relays for other nodes (N11), and how much. The default is yes.
    pub relay: Option<bool>,
    pub relay_rate: Option<Size>,
    pub relay_pair_rate: Option<Size>,
    pub relay_stranger_rate: Option<Size>,
    pub relay_stranger_pair_rate: Option<Size>,
    pub relay_stranger_daily: Option<Size>,
    /// The proxy for streams to other nodes (N17).
    pub proxy: Option<ProxyUrl>,
    /// Where this node accepts streams, and the address to which a web server passes them.
    pub web_address: StreamEndpointSetting,
    pub web_listen: Option<SocketAddr>,
    /// Whether UDP is used. The default is yes.
    pub udp: Option<bool>,
    pub max_inbound: Option<InboundLimit>,
    /// The DHT options of the command line.
    #[serde(skip)]
    pub dht_arguments: DhtArguments,
}

/// The addresses at which peers reach this node over QUIC, or `off`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PeerListen {
    /// No connections to peers, in either direction.
    Off,
    /// One or more addresses.
    At(Vec<SocketAddr>),
}

/// One value of `--listen`: an address, or `off`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listen {
    Off,
    At(SocketAddr),
}

/// Why a list of addresses is refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum DoorRefusal {
    #[error("`off` cannot be combined with an address. Remove either `off` or the addresses")]
    OffAndOn,
    #[error("the list is empty. Write \"off\" for no connections to peers")]
    Nothing,
    #[error("{0} is listed twice. Remove the duplicate")]
    Twice(SocketAddr),
}

/// How peers on the same network find each other (D2).
///
/// Written as `true` for both ways, `"dns-sd"`, `"broadcast"` or `false`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Lan {
    #[default]
    Both,
    DnsSd,
    Broadcast,
    Off,
}

impl Peers {
    /// The contacts that are no web addresses.
    pub fn node_contacts(&self) -> impl Iterator<Item = &Contact> {
        self.contact.iter().filter_map(|contact| match contact {
            ContactSetting::Node(contact) => Some(contact),
            ContactSetting::Web(_) => None,
        })
    }

    pub fn connections(&self) -> ConnectionSettings {
        ConnectionSettings { udp: self.udp, max_inbound: self.max_inbound }
    }

    pub fn streams(&self) -> StreamSettings {
        let contacts = self.contact.iter().filter_map(|contact| match contact {
            ContactSetting::Web(address) => Some(address.clone()),
            ContactSetting::Node(_) => None,
        });
        StreamSettings {
            proxy: self.proxy.clone(),
            web_address: self.web_address.clone(),
            web_listen: self.web_listen,
            contacts: contacts.collect(),
        }
    }

    pub fn allows_light_copies(&self) -> bool {
        self.light_copies.unwrap_or(true)
    }

    /// The address for the DHT, if one is set.
    pub fn dht_door(&self) -> Option<DhtListen> {
        self.dht_arguments.door.or(self.dht)
    }

    /// The nodes of the DHT that are asked first.
    pub fn dht_nodes(&self) -> Vec<DhtNode> {
        self.dht_arguments.nodes.iter().chain(&self.dht_bootstrap).cloned().collect()
    }
}

impl PeerListen {
    /// The addresses; empty for `off`.
    pub fn addresses(&self) -> &[SocketAddr] {
        match self {
            PeerListen::Off => &[],
            PeerListen::At(addresses) => addresses,
        }
    }

    /// Combines the values of several `--listen` options.
    ///
    /// # Errors
    /// [`DoorRefusal`].
    pub fn of(said: &[Listen]) -> Result<PeerListen, DoorRefusal> {
        let addresses: Vec<SocketAddr> =
            said.iter().filter_map(|listen| listen.address()).collect();
        match (said.len(), addresses.len()) {
            (0, _) => return Err(DoorRefusal::Nothing),
            (_, 0) => return Ok(PeerListen::Off),
            (all, some) if some < all => return Err(DoorRefusal::OffAndOn),
            _ => {}
        }
        // For port 0 the system chooses a free port each time.
        let twice = |(n, address): &(usize, &SocketAddr)| {
            address.port() != 0 && addresses[..*n].contains(address)
        };
        match addresses.iter().enumerate().find(twice) {
            Some((_, address)) => Err(DoorRefusal::Twice(*address)),
            None => Ok(PeerListen::At(addresses)),
        }
    }
}

impl Lan {
    pub fn has_dns_sd(self) -> bool {
        matches!(self, Lan::Both | Lan::DnsSd)
    }

    pub fn has_broadcast(self) -> bool {
        matches!(self, Lan::Both | Lan::Broadcast)
    }
}

/// All addresses of this machine, of both families.
impl Default for PeerListen {
    fn default() -> PeerListen {
        PeerListen::At(vec![SocketAddr::new(IpAddr::V6(Ipv6Addr::UNSPECIFIED), PEERS_PORT)])
    }
}

impl Listen {
    fn address(self) -> Option<SocketAddr> {
        match self {
            Listen::Off => None,
            Listen::At(address) => Some(address),
        }
    }
}

impl FromStr for Listen {
    type Err = String;

    fn from_str(text: &str) -> Result<Listen, String> {
        match text {
            "off" => Ok(Listen::Off),
            _ => errors::address_with(text, PEERS_PORT).map(Listen::At),
        }
    }
}

impl fmt::Display for PeerListen {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.addresses() {
            [] => f.write_str("off"),
            addresses => f.write_str(&join_displayed(addresses, ", ")),
        }
    }
}

impl<'de> Deserialize<'de> for PeerListen {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<PeerListen, D::Error> {
        reader.deserialize_any(AddressListVisitor)
    }
}

impl fmt::Display for Lan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Lan::Both => "true",
            Lan::DnsSd => "dns-sd",
            Lan::Broadcast => "broadcast",
            Lan::Off => "false",
        })
    }
}

impl<'de> Deserialize<'de> for Lan {
    fn deserialize<D: Deserializer<'de>>(reader: D) -> Result<Lan, D::Error> {
        reader.deserialize_any(LanSettingVisitor)
    }
}

/// Deserializes a list of addresses, or one text.
struct AddressListVisitor;

impl<'de> de::Visitor<'de> for AddressListVisitor {
    type Value = PeerListen;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "a list of addresses, such as [\"[::]:{PEERS_PORT}\"], or \"off\"")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<PeerListen, E> {
        let one = text.parse().map_err(E::custom)?;
        PeerListen::of(&[one]).map_err(E::custom)
    }

    fn visit_seq<A: de::SeqAccess<'de>>(self, mut list: A) -> Result<PeerListen, A::Error> {
        let mut said = Vec::new();
        while let Some(text) = list.next_element::<String>()? {
            said.push(text.parse().map_err(de::Error::custom)?);
        }
        PeerListen::of(&said).map_err(de::Error::custom)
    }
}

/// Deserializes `true`, `false`, `"dns-sd"` or `"broadcast"`.
struct LanSettingVisitor;

impl de::Visitor<'_> for LanSettingVisitor {
    type Value = Lan;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("true, false, \"dns-sd\" or \"broadcast\"")
    }

    fn visit_bool<E: de::Error>(self, yes: bool) -> Result<Lan, E> {
        Ok(if yes { Lan::Both } else { Lan::Off })
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Lan, E> {
        match text {
            "dns-sd" => Ok(Lan::DnsSd),
            "broadcast" => Ok(Lan::Broadcast),
            _ => Err(E::custom(format!(
                "`{text}` is not a way to find peers on this network\nWrite true, false, \"dns-sd\" or \"broadcast\""
            ))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Config;

    #[test]
    fn listen_is_a_list_of_addresses_or_off() {
        let check = |text: &str, expect: Result<&str, &str>| {
            let read = Config::parse(&format!("[peers]\nlisten = {text}\n"));
            match (read, expect) {
                (Ok(config), Ok(shown)) => {
                    assert_eq!(config.peers.listen.unwrap().to_string(), shown, "{text}");
                }
                (Err((line, message)), Err(words)) => {
                    assert_eq!(line, 2, "{text}: {message}");
                    assert!(message.contains(words), "{text}: {message}");
                }
                (read, _) => panic!("{text}: {read:?}"),
            }
        };
        check("\"off\"", Ok("off"));
        check("[\"off\"]", Ok("off"));
        check("\"127.0.0.1:1\"", Ok("127.0.0.1:1"));
        check("[\"127.0.0.1:0\", \"127.0.0.1:0\"]", Ok("127.0.0.1:0, 127.0.0.1:0"));
        check("[\"127.0.0.1:1\", \"off\"]", Err("cannot be combined"));
        check("[\"127.0.0.1:1\", \"127.0.0.1:1\"]", Err("listed twice"));
        check("[]", Err("Write \"off\""));
        check("[\"127.0.0.1\"]", Err("write 127.0.0.1:31415"));
        check("5", Err("[\"[::]:31415\"], or \"off\""));
        assert_eq!(PeerListen::default().to_string(), "[::]:31415");
    }

    #[test]
    fn lan_is_one_way_both_or_off() {
        let check = |text: &str, expect: Result<&str, &str>| {
            let read = Config::parse(&format!("[peers]\nlan = {text}\n"));
            let shown = read.map(|config| config.peers.lan.unwrap().to_string());
            match expect {
                Ok(expect) => assert_eq!(shown.as_deref(), Ok(expect)),
                Err(words) => assert!(shown.unwrap_err().1.contains(words), "{text}"),
            }
        };
        check("true", Ok("true"));
        check("false", Ok("false"));
        check("\"dns-sd\"", Ok("dns-sd"));
        check("\"broadcast\"", Ok("broadcast"));
        check("\"mdns\"", Err("`mdns` is not a way"));
        check("5", Err("expected true, false"));
    }

    #[test]
    fn a_peer_is_an_address_a_name_or_a_beacon() {
        let check = |text: &str, expect: Result<&str, &str>| {
            let read = text.parse::<Contact>();
            let shown = read.as_ref().map(ToString::to_string);
            match expect {
                Ok(expect) => assert_eq!(shown.as_deref(), Ok(expect), "{text}"),
                Err(words) => assert!(read.unwrap_err().contains(words), "{text}"),
            }
        };
        check("192.0.2.7", Ok("192.0.2.7:31415"));
        check("192.0.2.7:1", Ok("192.0.2.7:1"));
        check("2001:db8::7", Ok("[2001:db8::7]:31415"));
        check("[2001:db8::7]:1", Ok("[2001:db8::7]:1"));
        check("Node.example", Ok("node.example."));
        check("node.example:1", Ok("node.example.:1"));
        check("dmct:0.5428:31415:A3f2c8b9", Ok("DMCT:0.5428:31415:a3f2c8b9"));
        check("“DMCT:0.5428:\n31415:a3f2c8b9”.", Ok("DMCT:0.5428:31415:a3f2c8b9"));
        check("node.dmct:1", Ok("node.dmct.:1"));
        check("DMCT:0.5428:31415", Err("cut off or damaged"));
        for text in ["", ".", "a..b", "node.example:x", "node.example:0", "https://node", "a b"] {
            check(text, Err("Write an address"));
        }
        check("0.0.0.0:1", Err("not the address of one machine"));
        check("192.0.2.7:0", Err("not the address of one machine"));
        for many in ["224.0.0.251:5353", "255.255.255.255", "[ff02::fb]:1", "::ffff:224.0.0.1"] {
            check(many, Err("not the address of one machine"));
        }
    }
}
