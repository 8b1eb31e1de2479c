//! The signature by which a node confirms that an agent is its own (A8).
//!
//! An agent signs its card itself, so the card alone could name any node. A card has no field for the signature, and older
//! nodes refuse further fields. So its two halves travel as capabilities, which no node shows or acts on.
//!
//! An agent with more than 14 capabilities has no space for them. `--only-from` then admits it only by its own key, and it gets
//! tasks of other machines only with `--to`.

use data_encoding::BASE64URL_NOPAD;
use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey, Signature},
};

use super::card::{Capability, Card};

const CAPABILITY_PREFIXES: [&str; 2] = ["node-signature.1:", "node-signature.2:"];
const SIGNED_BODY: &[u8] = b"djdns/1/agent-home";

/// The agent's key takes the place of the page id, which is zero for every card.
fn signature_subject(agent: &PublicKey) -> Id {
    Id::from_bytes(*agent.as_bytes())
}

pub(super) fn sign_agent_key(node: &SecretKey, agent: &PublicKey) -> Signature {
    node.sign(Kind::Card, &signature_subject(agent), SIGNED_BODY)
}

pub(super) fn to_capabilities(signature: &Signature) -> Vec<Capability> {
    let half = |(prefix, bytes): (&&str, &[u8])| Capability {
        name: format!("{prefix}{}", BASE64URL_NOPAD.encode(bytes)),
        words: String::new(),
    };
    CAPABILITY_PREFIXES.iter().zip(signature.0.chunks(32)).map(half).collect()
}

/// The signature in a card, not checked.
pub(super) fn extract_signature(card: &Card) -> Option<Signature> {
    let half = |prefix: &str| {
        let mut names = card.body().capabilities.iter().map(|capability| &capability.name);
        BASE64URL_NOPAD.decode(names.find_map(|name| name.strip_prefix(prefix))?.as_bytes()).ok()
    };
    [half(CAPABILITY_PREFIXES[0])?, half(CAPABILITY_PREFIXES[1])?]
        .concat()
        .try_into()
        .ok()
        .map(Signature)
}

/// The agent's node, if that node has confirmed it.
pub(super) fn verified_home_node(card: &Card) -> Option<PublicKey> {
    let node = card.home().key;
    node.verify(
        Kind::Card,
        &signature_subject(&card.agent()),
        SIGNED_BODY,
        &extract_signature(card)?,
    )
    .ok()?;
    Some(node)
}
