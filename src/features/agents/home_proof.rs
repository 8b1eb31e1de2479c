//! The signature by which a node confirms that an agent is its own (A8).
//!
//! An agent signs its card itself, so the card alone could name any node. A card has no field for the signature, and older
//! nodes refuse further fields. So its two halves travel as capabilities, which no node shows or acts on.

use data_encoding::BASE64URL_NOPAD;

use super::card::{Capability, Card};
use crate::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey, Signature},
};

const PREFIXES: [&str; 2] = ["node-signature.1:", "node-signature.2:"];
const BODY: &[u8] = b"djdns/1/agent-home";

/// The agent's key takes the place of the page id, which is zero for every card.
fn subject(agent: &PublicKey) -> Id {
    Id::from_bytes(*agent.as_bytes())
}

pub(super) fn sign(node: &SecretKey, agent: &PublicKey) -> Signature {
    node.sign(Kind::Card, &subject(agent), BODY)
}

pub(super) fn to_capabilities(signature: &Signature) -> Vec<Capability> {
    let half = |(prefix, bytes): (&&str, &[u8])| Capability {
        name: format!("{prefix}{}", BASE64URL_NOPAD.encode(bytes)),
        words: String::new(),
    };
    PREFIXES.iter().zip(signature.0.chunks(32)).map(half).collect()
}

/// The signature in a card, not checked.
pub(super) fn signature_in(card: &Card) -> Option<Signature> {
    let half = |prefix: &str| {
        let mut names = card.body().capabilities.iter().map(|capability| &capability.name);
        BASE64URL_NOPAD.decode(names.find_map(|name| name.strip_prefix(prefix))?.as_bytes()).ok()
    };
    [half(PREFIXES[0])?, half(PREFIXES[1])?].concat().try_into().ok().map(Signature)
}

/// The agent's node, if that node has confirmed it.
pub(super) fn proven_home(card: &Card) -> Option<PublicKey> {
    let node = card.home().key;
    node.verify(Kind::Card, &subject(&card.agent()), BODY, &signature_in(card)?).ok()?;
    Some(node)
}
