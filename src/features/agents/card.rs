//! Cards: what is current of an agent (A1).

use std::sync::Arc;

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, RawKey, SecretKey},
    time::Timestamp,
};
use djdns_beacon::Beacon;
use djdns_governance::{envelope, envelope::Envelope, limits::*};
use djdns_page::{codec, codec::CodecRefusal, entry::Rdata};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

use super::limits::{
    CAPABILITIES_MAX, CAPABILITY_BYTES_MAX, CAPABILITY_WORDS_BYTES_MAX, CARD_BYTES_MAX,
    CARD_NODES_MAX, MAIL_KEY_LIFE, MESSAGE_AHEAD_MAX, MESSAGE_LIFE,
};

/// A node, and its addresses if they are known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodeContact {
    pub key: PublicKey,
    pub beacon: Option<Beacon>,
}

/// Something that an agent can do.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Capability {
    /// The name by which other agents request it.
    pub name: String,
    /// A description; may be empty.
    pub words: String,
}

/// The content of a card.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct CardBody {
    pub agent: PublicKey,
    /// The X25519 key to which messages are sealed.
    pub mail_key: [u8; 32],
    /// When it was signed, in seconds since 1970 (UTC). The newest card counts.
    pub issued: u64,
    /// Until when messages may be sealed to its key.
    pub until: u64,
    /// The agent's node, then the nodes that store its messages while that node is offline.
    pub nodes: Vec<NodeContact>,
    pub capabilities: Vec<Capability>,
}

/// A well-formed card with a valid signature. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Card(Arc<(CardBody, Vec<u8>)>);

#[derive(Serialize, Deserialize)]
struct RawCard {
    agent: RawKey,
    mail_key: Rdata,
    issued: u64,
    until: u64,
    /// Each with its beacon, or none.
    nodes: Vec<(RawKey, Vec<Rdata>)>,
    capabilities: Vec<Capability>,
}

/// Why bytes are not a card.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum CardRefusal {
    #[error("invalid encoding: {0}")]
    Codec(#[from] CodecRefusal),
    #[error("the data is not an agent's card (its signed keys and addresses)")]
    OtherKind,
    #[error("invalid key or signature: {0}")]
    Key(String),
    #[error(
        "the agent's card lists {0} nodes, but needs 1 to {CARD_NODES_MAX} different ones, each with its beacon"
    )]
    Nodes(usize),
    #[error(
        "the capability `{0}` is invalid, or its description is too long\n\
         A capability name has 1 to {CAPABILITY_BYTES_MAX} bytes, without spaces"
    )]
    Capability(String),
    #[error("the agent offers {0} capabilities. The limit is {CAPABILITIES_MAX}")]
    Capabilities(usize),
}

impl Capability {
    /// Checks the name and the length of the description.
    ///
    /// # Errors
    /// [`CardRefusal::Capability`].
    pub(crate) fn check(&self) -> Result<(), CardRefusal> {
        let name = &self.name;
        let is_name = (1..=CAPABILITY_BYTES_MAX).contains(&name.len())
            && !name.chars().any(|c| c.is_whitespace() || c.is_control());
        match is_name && self.words.len() <= CAPABILITY_WORDS_BYTES_MAX {
            true => Ok(()),
            false => Err(CardRefusal::Capability(name.clone())),
        }
    }
}

impl Card {
    /// Signs a card.
    ///
    /// # Errors
    /// The errors that [`Card::admit`] would return for the result.
    pub(crate) fn sign(body: &CardBody, key: &SecretKey) -> Result<Card, CardRefusal> {
        let node = |place: &NodeContact| {
            let beacon = place.beacon.iter().map(|beacon| Rdata(beacon.bytes().into()));
            (place.key.raw(), beacon.collect())
        };
        let raw = RawCard {
            agent: body.agent.raw(),
            mail_key: Rdata(body.mail_key.into()),
            issued: body.issued,
            until: body.until,
            nodes: body.nodes.iter().map(node).collect(),
            capabilities: body.capabilities.clone(),
        };
        Card::admit(&envelope::sign(Kind::Card, &Id::ZERO, codec::encode(&raw), key))
    }

    /// Reads a card: one strict encoding, within limits, signed by the agent.
    ///
    /// # Errors
    /// The first [`CardRefusal`] found.
    pub(crate) fn admit(bytes: &[u8]) -> Result<Card, CardRefusal> {
        let envelope = Envelope::decode(bytes, CARD_BYTES_MAX + ENVELOPE_BYTES)?;
        if envelope.kind != Kind::Card as u8 || envelope.page != Id::ZERO {
            return Err(CardRefusal::OtherKind);
        }
        let raw: RawCard = codec::decode(&envelope.body.0, CARD_BYTES_MAX)?;
        let invalid = |refusal: &dyn std::fmt::Display| CardRefusal::Key(refusal.to_string());
        let agent = PublicKey::admit(raw.agent).map_err(|refusal| invalid(&refusal))?;
        envelope.verify(Kind::Card, &agent).map_err(|refusal| invalid(&refusal))?;
        let mail_key = <[u8; 32]>::try_from(&*raw.mail_key.0)
            .map_err(|_| CardRefusal::Key("the key is not 32 bytes long".to_owned()))?;
        let count = raw.nodes.len();
        let nodes: Option<Vec<NodeContact>> =
            raw.nodes.into_iter().map(parse_node_contact).collect();
        let nodes = nodes.filter(|nodes| {
            let is_twice = |at: usize| nodes[..at].iter().any(|other| other.key == nodes[at].key);
            (1..=CARD_NODES_MAX).contains(&count) && !(0..count).any(is_twice)
        });
        let nodes = nodes.ok_or(CardRefusal::Nodes(count))?;
        if raw.capabilities.len() > CAPABILITIES_MAX {
            return Err(CardRefusal::Capabilities(raw.capabilities.len()));
        }
        raw.capabilities.iter().try_for_each(Capability::check)?;
        let RawCard { issued, until, capabilities, .. } = raw;
        let body = CardBody { agent, mail_key, issued, until, nodes, capabilities };
        Ok(Card(Arc::new((body, bytes.to_vec()))))
    }

    /// The content.
    pub(crate) fn body(&self) -> &CardBody {
        &self.0.0
    }

    /// The bytes as received and sent.
    pub(crate) fn bytes(&self) -> &[u8] {
        &self.0.1
    }

    /// The key of the agent.
    pub(crate) fn agent(&self) -> PublicKey {
        self.body().agent
    }

    /// The agent's own node.
    pub(crate) fn home(&self) -> &NodeContact {
        &self.body().nodes[0]
    }

    /// Whether a message may still be sealed to its key.
    pub(crate) fn is_current(&self, now: u64) -> bool {
        now < self.body().until
    }

    /// Whether the agent may still have its key. Earlier versions sign cards that expire after a week, two weeks before the
    /// key is deleted.
    pub(crate) fn is_usable(&self, now: Timestamp) -> bool {
        now < Timestamp(self.body().until) + MESSAGE_LIFE && !self.is_future_dated(now)
    }

    /// Whether the agent has signed a newer card by now, unless its node is off.
    pub(crate) fn is_likely_superseded(&self, now: Timestamp) -> bool {
        !self.is_current(now.0) || now >= Timestamp(self.body().issued) + MAIL_KEY_LIFE
    }

    /// Whether a node is the agent's own node, or keeps its messages.
    pub(crate) fn lists_node(&self, node: &PublicKey) -> bool {
        self.body().nodes.iter().any(|place| place.key == *node)
    }

    /// Whether it is dated too far ahead to count.
    pub(crate) fn is_future_dated(&self, now: Timestamp) -> bool {
        Timestamp(self.body().issued) > now + MESSAGE_AHEAD_MAX
    }
}

/// Reads a node. `None` if its key is invalid, or the beacon that of another one.
fn parse_node_contact((key, beacons): (RawKey, Vec<Rdata>)) -> Option<NodeContact> {
    let key = PublicKey::admit(key).ok()?;
    let beacon = match &beacons[..] {
        [] => None,
        [beacon] => Some(Beacon::admit(&beacon.0).ok().filter(|beacon| beacon.key() == key)?),
        _ => return None,
    };
    Some(NodeContact { key, beacon })
}

impl Serialize for Card {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Rdata(self.bytes().into()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Card {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Card, D::Error> {
        Card::admit(&Rdata::deserialize(deserializer)?.0).map_err(de::Error::custom)
    }
}

impl Serialize for NodeContact {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let beacon = self.beacon.iter().map(|beacon| Rdata(beacon.bytes().into()));
        (self.key.raw(), beacon.collect::<Vec<Rdata>>()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for NodeContact {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<NodeContact, D::Error> {
        let raw = Deserialize::deserialize(deserializer)?;
        parse_node_contact(raw).ok_or_else(|| {
            de::Error::custom("a node's key or address in an agent's data is invalid")
        })
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use super::*;

    fn key(n: u8) -> SecretKey {
        SecretKey::from_seed(&[n; 32])
    }

    fn body() -> CardBody {
        let place = |n| NodeContact { key: key(n).public(), beacon: None };
        let capability = Capability { name: "cad.model".to_owned(), words: String::new() };
        CardBody {
            agent: key(1).public(),
            mail_key: [7; 32],
            issued: 100,
            until: 200,
            nodes: vec![place(2), place(3)],
            capabilities: vec![capability],
        }
    }

    /// A1 accepts: a card that the agent signed, with its nodes and capabilities.
    #[test]
    fn a_card_is_read_as_it_was_signed() {
        let address = "192.0.2.1:31415".parse().unwrap();
        let beacon = Beacon::sign(&key(2), &[address], 1000).unwrap();
        let mut named = body();
        named.nodes[0].beacon = Some(beacon);
        let card = Card::sign(&named, &key(1)).unwrap();
        assert_eq!(card.body(), &named);
        assert!(card.is_current(199) && !card.is_current(200));
        let stored = rmp_serde::to_vec(&card).unwrap();
        assert_eq!(rmp_serde::from_slice::<Card>(&stored).unwrap(), card);
    }

    /// A1 refuses: a card of another signer, of no node, of one node twice, or with a beacon of another node.
    #[test]
    fn false_cards_are_refused() {
        assert_matches!(Card::sign(&body(), &key(2)), Err(CardRefusal::Key(_)));
        let with_nodes = |change: &dyn Fn(&mut Vec<NodeContact>)| {
            let mut body = body();
            change(&mut body.nodes);
            Card::sign(&body, &key(1)).map(drop)
        };
        assert_eq!(with_nodes(&Vec::clear), Err(CardRefusal::Nodes(0)));
        assert_eq!(with_nodes(&|nodes| nodes.push(nodes[0].clone())), Err(CardRefusal::Nodes(3)));
        let address = "192.0.2.1:31415".parse().unwrap();
        let beacon = Beacon::sign(&key(4), &[address], 1000).unwrap();
        let with_beacon = |nodes: &mut Vec<NodeContact>| nodes[0].beacon = Some(beacon.clone());
        assert_eq!(with_nodes(&with_beacon), Err(CardRefusal::Nodes(2)));
        let named = |name: &str| {
            let capability = Capability { name: name.to_owned(), words: String::new() };
            Card::sign(&CardBody { capabilities: vec![capability], ..body() }, &key(1)).map(drop)
        };
        assert_eq!(named(&"x".repeat(CAPABILITY_BYTES_MAX)), Ok(()));
        for wrong in ["", "two words", "line\n", &"x".repeat(CAPABILITY_BYTES_MAX + 1)] {
            assert_eq!(named(wrong), Err(CardRefusal::Capability(wrong.to_owned())));
        }
    }
}
