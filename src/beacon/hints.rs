//! The second word of an invitation: addresses that help to reach the inviting node (D8).
//!
//! ```text
//! VIA:<Base32 of 2 octets of SHA-256 of the rest, and for each address its kind, its 4 or 16 octets and 2 of its port>
//! ```
//! They prove nothing, and an invitation works without them. A [`InvitationTicket`] may follow them. Older versions ignore the
//! word, or the ticket.

use std::{
    fmt,
    net::{SocketAddr, SocketAddrV4},
};

use data_encoding::BASE32_NOPAD;
use djdns_base::{
    id::Id,
    util::{octets, pasted},
};

use super::{is_reachable, ticket::InvitationTicket};
use crate::limits::{INTRODUCERS_WANTED, INVITATION_BYTES_MAX, INVITATION_DHT_NODES};

const HINTS_PREFIX: &str = "VIA:";

/// The kinds of rows.
const DHT_NODE_TAG: u8 = 1;
const INTRODUCER_V4_TAG: u8 = 2;
const INTRODUCER_V6_TAG: u8 = 3;
const TICKET_TAG: u8 = 4;

/// Addresses that help to reach a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ConnectionHints {
    /// Reachable peers of the node, which can introduce it.
    pub introducers: Vec<SocketAddr>,
    pub dht_nodes: Vec<SocketAddrV4>,
    pub ticket: Option<InvitationTicket>,
}

impl ConnectionHints {
    pub fn is_empty(&self) -> bool {
        self.introducers.is_empty() && self.dht_nodes.is_empty() && self.ticket.is_none()
    }

    pub fn encode(&self) -> Vec<u8> {
        let kind = |address: &SocketAddr| {
            if address.is_ipv4() { INTRODUCER_V4_TAG } else { INTRODUCER_V6_TAG }
        };
        let introducers = self.introducers.iter().map(|address| (kind(address), *address));
        let rows =
            introducers.chain(self.dht_nodes.iter().map(|node| (DHT_NODE_TAG, (*node).into())));
        let ticket = self.ticket.iter().flat_map(|ticket| [&[TICKET_TAG], &ticket.0[..]].concat());
        rows.flat_map(|(kind, address)| [&[kind], &octets::from_socket(address)[..]].concat())
            .chain(ticket)
            .collect()
    }

    /// Parses rows up to the first unknown kind, and keeps as many as a node writes.
    pub fn decode(mut bytes: &[u8]) -> ConnectionHints {
        let mut hints = ConnectionHints::default();
        while let Some((kind @ DHT_NODE_TAG..=INTRODUCER_V6_TAG, rest)) = bytes.split_first() {
            let length = if *kind == INTRODUCER_V6_TAG { 18 } else { 6 };
            let Some((octets, rest)) = rest.split_at_checked(length) else { break };
            bytes = rest;
            match octets::to_socket(octets).filter(is_reachable) {
                Some(SocketAddr::V4(node)) if *kind == DHT_NODE_TAG => hints.dht_nodes.push(node),
                address => hints.introducers.extend(address),
            }
        }
        if let [TICKET_TAG, rest @ ..] = bytes {
            hints.ticket = rest.first_chunk().copied().map(InvitationTicket);
        }
        // Each introducer may have an address of each family.
        hints.introducers.truncate(2 * INTRODUCERS_WANTED);
        hints.dht_nodes.truncate(INVITATION_DHT_NODES);
        hints
    }

    /// Finds the hints in a text with an invitation. They are empty if the word is missing or damaged.
    pub fn find_in_text(text: &str) -> ConnectionHints {
        // The checksum tells where the word ends.
        for mut code in pasted::candidates(text, HINTS_PREFIX, INVITATION_BYTES_MAX) {
            code.retain(|letter| letter.is_ascii_alphanumeric());
            code.make_ascii_uppercase();
            let bytes = BASE32_NOPAD.decode(code.as_bytes()).unwrap_or_default();
            if let Some((sum, rest)) = bytes.split_first_chunk()
                && *sum == checksum(rest)
            {
                return ConnectionHints::decode(rest);
            }
        }
        ConnectionHints::default()
    }
}

impl fmt::Display for ConnectionHints {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let bytes = self.encode();
        write!(
            f,
            "{HINTS_PREFIX}{}",
            BASE32_NOPAD.encode(&[&checksum(&bytes)[..], &bytes].concat())
        )
    }
}

fn checksum(bytes: &[u8]) -> [u8; 2] {
    let hash = Id::hash(&[bytes]);
    std::array::from_fn(|n| hash.as_bytes()[n])
}

#[cfg(test)]
mod tests {
    use djdns_base::{key::SecretKey, limits::PRESENCE_BEACON_BYTES_MAX};
    use djdns_page::name::Name;

    use super::*;
    use crate::{Beacon, Invitation};

    fn hints() -> ConnectionHints {
        let introducers = (1..=3)
            .flat_map(|n| [format!("192.0.{n}.1:31415"), format!("[2001:db8:{n}::1]:31415")]);
        ConnectionHints {
            introducers: introducers.map(|text| text.parse().unwrap()).collect(),
            dht_nodes: ["192.0.2.2:6881", "192.0.2.3:1"].map(|text| text.parse().unwrap()).into(),
            ticket: Some(InvitationTicket([7; 18])),
        }
    }

    #[test]
    fn the_longest_line_is_read_and_fits_a_qr_code() {
        let addresses: Vec<SocketAddr> =
            (1..=8).map(|n| format!("[2001:db8::{n}]:31415").parse().unwrap()).collect();
        let key = SecretKey::from_seed(&[1; 32]);
        let beacon = Beacon::sign_within(&key, &addresses, 1000, PRESENCE_BEACON_BYTES_MAX).ok();
        let invitation = Invitation { name: Name::parse("via").unwrap(), page: Id::ZERO, beacon };
        let line = format!("{invitation} {}", hints());
        let folded = format!("> {}\n> {}. Bye", &line[..line.len() - 20], &line[line.len() - 20..]);
        for text in [&line, &folded.to_lowercase()] {
            assert_eq!(
                (text.parse().as_ref(), ConnectionHints::find_in_text(text)),
                (Ok(&invitation), hints())
            );
        }
        let code = qrcode::QrCode::with_error_correction_level(&line, qrcode::EcLevel::L).unwrap();
        assert!(line.len() < 640 && code.width() <= 77, "{} {}", line.len(), code.width());
    }

    #[test]
    fn damaged_hints_are_ignored() {
        let word = hints().to_string();
        (0..word.len()).for_each(|end| {
            assert!(ConnectionHints::find_in_text(&word[..end]).is_empty(), "{end}");
        });
        let addresses = ConnectionHints { ticket: None, ..hints() };
        assert_eq!(ConnectionHints::decode(&addresses.encode().repeat(50)), addresses);
        assert!(ConnectionHints::decode(&[INTRODUCER_V4_TAG, 224, 0, 0, 1, 0, 1, 9, 9]).is_empty());
    }
}
