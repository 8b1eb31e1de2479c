//! A service that a machine shares under one name, and the file that stores it (W4).
//!
//! [`Share`] is the only declaration of a share. Requests, the file, remedies and the client all carry it. A new option is a
//! field with `#[serde(default)]`, because stored shares lack it.
//!
//! A change of the URL, of its pin or of the options for its headers ends the open connections.

use std::collections::BTreeMap;

use data_encoding::BASE64;
use djdns_api::features::services::share::Share;
use djdns_base::key::PublicKey;
use djdns_page::{codec::reader::from_named_slice, name::Name};

/// The sharing node's facts about the visitor of a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct VisitorIdentity {
    /// The key that the handshake has proved.
    pub node: PublicKey,
    /// Whether the visitor lacks the rights of that node.
    pub is_guest: bool,
    /// Whether the visitor comes from the internet, through that node's public gateway.
    pub is_gateway: bool,
    /// The only participant who has the node.
    pub member: Option<PublicKey>,
    /// The name that this participant has chosen.
    pub name: Option<String>,
}

/// The first word of a line that has a whole [`Share`].
const ENCODED_LINE_PREFIX: &str = "share ";

/// The line of a share in the file.
pub(super) fn encode_share(share: &Share) -> String {
    let bytes = rmp_serde::to_vec_named(share).expect("a share has only plain data");
    format!("{ENCODED_LINE_PREFIX}{}\n", BASE64.encode(&bytes))
}

pub(crate) fn encode_shares(shares: &BTreeMap<Name, Share>) -> Vec<u8> {
    shares.values().map(encode_share).collect::<String>().into_bytes()
}

pub(crate) fn parse_shares(text: &[u8]) -> BTreeMap<Name, Share> {
    let line = |line: &str| -> Option<Share> {
        let encoded = line.strip_prefix(ENCODED_LINE_PREFIX)?;
        from_named_slice(&BASE64.decode(encoded.as_bytes()).ok()?).ok()
    };
    let text = String::from_utf8_lossy(text);
    text.lines().filter_map(line).map(|share| (share.name.clone(), share)).collect()
}

/// For the name of a share and the node of a gateway, the member whose machine it was when it was admitted.
pub(crate) type GatewayOwners = BTreeMap<(Name, PublicKey), PublicKey>;

/// The first word of a line that has a gateway's node, its member, and the name of the share.
const OWNER_LINE_PREFIX: &str = "gateway-owner ";

pub(crate) fn encode_gateway_owners(owners: &GatewayOwners) -> Vec<u8> {
    let lines = owners
        .iter()
        .map(|((name, node), member)| format!("{OWNER_LINE_PREFIX}{node} {member} {name}\n"));
    lines.collect::<String>().into_bytes()
}

pub(crate) fn parse_gateway_owners(text: &[u8]) -> GatewayOwners {
    let line = |line: &str| {
        let mut words = line.strip_prefix(OWNER_LINE_PREFIX)?.splitn(3, ' ');
        let node = PublicKey::parse(words.next()?).ok()?;
        let member = PublicKey::parse(words.next()?).ok()?;
        Some(((Name::parse(words.next()?).ok()?, node), member))
    };
    String::from_utf8_lossy(text).lines().filter_map(line).collect()
}

#[cfg(test)]
mod tests {
    use djdns_api::features::services::share::Proxy;
    use djdns_base::id::Id;

    use super::*;

    const PAGE: Id = Id::from_bytes([1; 32]);

    #[test]
    fn shares_round_trip() {
        let proxy =
            Proxy::to("https://10.0.0.5:8443".parse().unwrap()).with_header_options(true, true);
        let proxy = Proxy { pin: Some("ab".repeat(32)), ..proxy };
        let port = Share::of_port(Name::parse("films.club").unwrap(), 8096);
        let url = Share::of_url(Name::parse("zebra.club").unwrap(), proxy);
        let shares = BTreeMap::from(
            [port, url].map(|share| (share.name.clone(), Share { page: PAGE, ..share })),
        );
        assert_eq!(parse_shares(&encode_shares(&shares)), shares);
    }
}
