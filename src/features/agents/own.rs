//! An agent of this node: its keys, its card, and the program that works for it (A1).

use std::{path::PathBuf, time::Duration};

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey, Signature},
    time::Timestamp,
};
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize, ZeroizeOnDrop};

use super::{
    card::{Capability, Card, CardBody, CardRefusal, NodeContact},
    home_proof,
    limits::{CAPABILITIES_MAX, CARD_LIFETIME, CARD_NODES_MAX, MAIL_KEY_LIFE, MESSAGE_LIFE},
    message::mail_key,
};

/// 32 random octets that keys are made of.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, Zeroize, ZeroizeOnDrop)]
pub(crate) struct Seed([u8; 32]);

/// The program that works on an agent's tasks, and what it may use.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Program {
    pub path: PathBuf,
    pub time: Duration,
    /// Bytes of memory of all its processes.
    pub memory: u64,
    /// Bytes of all files that it writes.
    pub output: u64,
}

/// An agent of this node.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct OwnAgent {
    /// Its name on this machine.
    pub name: String,
    /// The page that lists it.
    pub page: Option<Id>,
    /// The user who made it, by number. Others cannot read its messages.
    pub owner: u32,
    pub created: u64,
    pub capabilities: Vec<Capability>,
    /// None: a person answers its messages.
    pub program: Option<Program>,
    /// When it was removed. Its key stays until the givers of its tasks know.
    pub removed: Option<u64>,
    seed: Seed,
    /// The newest comes first.
    mail_keys: Vec<MailKey>,
    /// This node, and the other nodes that its page names.
    nodes: Vec<NodeContact>,
    /// Nodes of agents to which it wrote, the newest first. They keep the answers while this node is away.
    correspondents: Vec<NodeContact>,
    card: Option<Card>,
}

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct MailKey {
    seed: Seed,
    since: Timestamp,
}

impl OwnAgent {
    /// A new agent without a card.
    pub(crate) fn new(name: String, owner: u32, seed: [u8; 32], created: u64) -> OwnAgent {
        let page = Default::default();
        let program = Default::default();
        let removed = Default::default();
        let card = Default::default();
        let capabilities = Default::default();
        let mail_keys = Default::default();
        let nodes = Default::default();
        let correspondents = Default::default();
        let seed = Seed(seed);
        OwnAgent {
            name,
            page,
            owner,
            created,
            capabilities,
            program,
            removed,
            seed,
            mail_keys,
            nodes,
            correspondents,
            card,
        }
    }

    /// The key that signs its cards and messages.
    pub(crate) fn key(&self) -> SecretKey {
        SecretKey::from_seed(&self.seed.0)
    }

    /// The key by which other agents know it.
    pub(crate) fn public(&self) -> PublicKey {
        self.key().public()
    }

    /// Its current card, once its node has one.
    pub(crate) fn card(&self) -> Option<&Card> {
        self.card.as_ref()
    }

    /// The seeds of all keys to which a message may be sealed, the newest first.
    pub(crate) fn mail_seeds(&self) -> impl Iterator<Item = &[u8; 32]> {
        self.mail_keys.iter().map(|key| &key.seed.0)
    }

    /// Makes a new mail key when the newest has served its time, deletes those to which no message can wait, and signs a new
    /// card if anything in it has changed. `nodes`: this node and its page's nodes. Returns whether the agent has
    /// changed.
    ///
    /// # Errors
    /// [`CardRefusal`], if its capabilities or nodes make no valid card.
    pub(crate) fn refresh(
        &mut self,
        nodes: Vec<NodeContact>,
        random: &mut dyn FnMut() -> [u8; 32],
        now: u64,
    ) -> Result<bool, CardRefusal> {
        let now = Timestamp(now);
        let life = MAIL_KEY_LIFE;
        let before = self.mail_keys.len();
        // A key is in use until the next key replaces it, which takes longer while the node is off.
        let mut replaced = Timestamp(u64::MAX);
        self.mail_keys.retain(|key| {
            let used_until = replaced.clamp(key.since + life, key.since + CARD_LIFETIME);
            replaced = key.since;
            now < used_until + MESSAGE_LIFE
        });
        // Keys dated in the future stay for the life of one key: it may be the present clock that is wrong.
        if self.mail_keys.first().is_some_and(|key| now >= key.since + life) {
            self.mail_keys.retain(|key| key.since <= now);
        }
        let mut has_changed = self.mail_keys.len() != before || self.nodes != nodes;
        // A clock that was ahead must not keep a key for longer.
        if self.mail_keys.first().is_none_or(|key| now >= key.since + life || now < key.since) {
            self.mail_keys.insert(0, MailKey { seed: Seed(random()), since: now });
            has_changed = true;
        }
        self.nodes = nodes;
        has_changed |= self.issue_card(now)?;
        Ok(has_changed)
    }

    /// Whether a node is in its card as a host of its page, and not only as the node of a correspondent.
    pub(super) fn is_hosted_by(&self, node: &PublicKey) -> bool {
        self.nodes.iter().any(|place| place.key == *node)
    }

    /// Remembers the nodes of an agent to which it writes. Returns whether the card has changed.
    ///
    /// # Errors
    /// [`CardRefusal`].
    pub(crate) fn write_to(&mut self, card: &Card, now: u64) -> Result<bool, CardRefusal> {
        let new = &card.body().nodes;
        let is_other = |place: &NodeContact| new.iter().all(|new| new.key != place.key);
        let others = self.correspondents.iter().filter(|place| is_other(place));
        self.correspondents = new.iter().chain(others).take(CARD_NODES_MAX).cloned().collect();
        self.issue_card(Timestamp(now))
    }

    /// Signs a new card, if it would differ from the last one.
    pub(super) fn issue_card(&mut self, now: Timestamp) -> Result<bool, CardRefusal> {
        self.issue_card_with_home_proof(
            self.card.as_ref().and_then(home_proof::extract_signature),
            now,
        )
    }

    /// [`OwnAgent::issue_card`] with this signature of its node (A8), if the card has space for it.
    pub(super) fn issue_card_with_home_proof(
        &mut self,
        proof: Option<Signature>,
        now: Timestamp,
    ) -> Result<bool, CardRefusal> {
        let mut capabilities = self.capabilities.clone();
        let proof = proof.as_ref().map_or_default(home_proof::to_capabilities);
        if capabilities.len() + proof.len() <= CAPABILITIES_MAX {
            capabilities.extend(proof);
        }
        let Some(newest) = self.mail_keys.first() else { return Ok(false) };
        let mut nodes: Vec<NodeContact> = Vec::new();
        for place in self.nodes.iter().chain(&self.correspondents) {
            if nodes.len() < CARD_NODES_MAX && nodes.iter().all(|known| known.key != place.key) {
                nodes.push(place.clone());
            }
        }
        // A card of a clock that was ahead counts nowhere, so the next one need not be later.
        let last = self.card.as_ref().filter(|card| !card.is_future_dated(now)).map(Card::body);
        let body = CardBody {
            agent: self.public(),
            mail_key: mail_key(&newest.seed.0),
            issued: last.map_or(now.0, |last| now.0.max(last.issued + 1)),
            until: (newest.since + CARD_LIFETIME).0,
            nodes,
            capabilities,
        };
        if last.is_some_and(|last| CardBody { issued: last.issued, ..body.clone() } == *last) {
            return Ok(false);
        }
        self.card = Some(Card::sign(&body, &self.key())?);
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const DAY: u64 = 86_400;

    fn place(n: u8) -> NodeContact {
        NodeContact { key: SecretKey::from_seed(&[n; 32]).public(), beacon: None }
    }

    /// A2 accepts: a key for a week, and its two predecessors for messages that are on their way.
    #[test]
    fn keys_change_every_week_and_are_deleted() {
        let mut agent = OwnAgent::new("a".to_owned(), 0, [1; 32], 0);
        let mut number = 0;
        let mut random = || {
            number += 1;
            [number; 32]
        };
        let mut keys = Vec::new();
        for day in 0..40 {
            agent.refresh(vec![place(1)], &mut random, day * DAY).unwrap();
            assert!(agent.card().unwrap().is_current(day * DAY));
            let key = agent.card().unwrap().body().mail_key;
            if keys.last() != Some(&key) {
                keys.push(key);
            }
            let held: Vec<[u8; 32]> = agent.mail_seeds().map(mail_key).collect();
            let expect: Vec<[u8; 32]> = keys.iter().rev().take(3).copied().collect();
            assert_eq!(held, expect, "day {day}");
        }
        assert_eq!(keys.len(), 6);
    }

    #[test]
    fn cards_and_keys_of_a_wrong_date_are_replaced() {
        let now = 20_000 * DAY;
        let mut agent = OwnAgent::new("a".to_owned(), 0, [1; 32], 0);
        let mut refresh = |seed: u8, time: u64| {
            agent.refresh(vec![place(1)], &mut || [seed; 32], time).unwrap();
            let seeds: Vec<u8> = agent.mail_seeds().map(|seed| seed[0]).collect();
            (agent.card().unwrap().body().issued, seeds)
        };
        assert_eq!(refresh(1, 2 * now), (2 * now, vec![1]));
        assert_eq!(refresh(2, now), (now, vec![2, 1]));
        assert_eq!(refresh(3, now + 7 * DAY), (now + 7 * DAY, vec![3, 2]));
        // A start in 1970 loses no key.
        assert_eq!(refresh(4, 60), (60, vec![4, 3, 2]));
        assert_eq!(refresh(5, now + 8 * DAY), (now + 8 * DAY, vec![3, 2]));
    }

    #[test]
    fn a_card_changes_only_with_its_content() {
        let mut agent = OwnAgent::new("a".to_owned(), 0, [1; 32], 0);
        let mut random = || [9; 32];
        assert!(agent.refresh(vec![place(1)], &mut random, 5).unwrap());
        assert!(!agent.refresh(vec![place(1)], &mut random, 6).unwrap());
        let first = agent.card().unwrap().clone();
        let mut other = OwnAgent::new("b".to_owned(), 0, [2; 32], 0);
        other.refresh(vec![place(2), place(3)], &mut random, 5).unwrap();
        assert!(agent.write_to(other.card().unwrap(), 5).unwrap());
        assert!(!agent.write_to(other.card().unwrap(), 6).unwrap());
        let card = agent.card().unwrap();
        assert_eq!(card.body().nodes, [1, 2, 3].map(place));
        assert!(card.body().issued > first.body().issued);
    }
}
