//! Cards and messages that a node keeps for agents of other nodes (A3).

use std::{net::IpAddr, ops::Bound, sync::Arc};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::quota::{SenderQuotas, Source},
};
use djdns_page::{codec, entry::Rdata};

use super::{
    Agents,
    card::Card,
    exchange::{FetchOf, Messages, Request, Verdict},
    limits::{
        CARDS_MAX, CARDS_PER_ADDRESS_MAX, MAIL_KEY_LIFE, MAIL_PLACES_MAX, MESSAGE_LIFE,
        MESSAGES_ANSWER_BYTES,
    },
    message::SealedMessage,
    rows::{Change, HeldMessage, RemoteAgentCard, Row, agent_row_id, bytes_to_quota_units},
};

/// The node that asks, and where.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Client {
    pub peer: PublicKey,
    pub address: IpAddr,
}

impl Agents {
    /// Answers a request of another node. `node`: the key of this one. `is_listed`: whether a page that this node hosts lists
    /// an agent.
    pub(crate) fn serve(
        &mut self,
        request: &Request,
        client: Client,
        node: &PublicKey,
        is_listed: &dyn Fn(&PublicKey) -> bool,
        now: u64,
    ) -> Vec<u8> {
        let now = Timestamp(now);
        self.expire_rows(now);
        match request {
            Request::Card(card) => {
                codec::encode(&self.accept_hosted_card(&card.0, client, node, is_listed, now))
            }
            Request::CardOf(agent) => {
                let card = PublicKey::admit(*agent).ok().and_then(|agent| self.card_of(&agent));
                let card = card.map(|card| Rdata(card.bytes().into()));
                codec::encode(&card.into_iter().collect::<Vec<Rdata>>())
            }
            Request::Deliver(messages) => {
                let verdict =
                    |message: &Rdata| self.accept_or_hold_message(&message.0, client, now);
                codec::encode(&messages.iter().map(verdict).collect::<Vec<Verdict>>())
            }
            Request::Fetch(wanted) => codec::encode(&self.serve_held_messages(wanted, client)),
        }
    }

    /// The newest card of an agent, of this node or another one.
    pub(crate) fn card_of(&self, agent: &PublicKey) -> Option<&Card> {
        let own = self.own.get(agent).and_then(|own| own.card());
        own.or_else(|| self.cards.get(agent).map(|known| &known.card))
    }

    /// Keeps the card of an agent that names this node, or whose page this node hosts, and from then on its messages.
    fn accept_hosted_card(
        &mut self,
        bytes: &[u8],
        client: Client,
        node: &PublicKey,
        is_listed: &dyn Fn(&PublicKey) -> bool,
        now: Timestamp,
    ) -> Verdict {
        let refused = |why: &str| Verdict::Refused(why.to_owned());
        let card = match Card::admit(bytes) {
            Ok(card) => card,
            Err(refusal) => return Verdict::Refused(refusal.to_string()),
        };
        let agent = card.agent();
        let body = card.body();
        let is_listed = is_listed(&agent);
        if !card.is_usable(now) || !is_listed && !card.is_current(now.0) {
            return refused(
                "the agent's card (its signed keys and addresses) is expired or dated in the future\n\
                 The sender's or the receiver's clock is wrong",
            );
        }
        if !is_listed && !card.lists_node(node) {
            return refused("the agent has not listed this node as one that stores its messages");
        }
        if self.own.contains_key(&agent) {
            return refused(
                "this node need not store messages for the agent: the agent runs on this node",
            );
        }
        let known = self.cards.get(&agent).cloned();
        let newer = known.as_ref().filter(|known| {
            !known.card.is_future_dated(now) && known.card.body().issued >= body.issued
        });
        if let Some(known) = newer.filter(|known| known.is_kept) {
            // Another node passes on the card that it has, to learn whether messages may follow (A6).
            return match known.card == card || client.peer != card.home().key {
                true => Verdict::Taken,
                false => refused(
                    "this node already has a newer card (signed keys and addresses) of the agent",
                ),
            };
        }
        let card = newer.map_or(card, |known| known.card.clone());
        let is_new = known.as_ref().is_none_or(|known| !known.is_kept);
        let source = Source::Address(client.address);
        if is_new && !is_listed && !self.has_capacity_for_guest(source, now) {
            return Verdict::Later;
        }
        if known.is_none() && !self.evict_for_card(now) {
            return Verdict::Later;
        }
        let source = Rdata(source.octets().into());
        self.store_card(RemoteAgentCard { card, is_kept: true, is_listed, source });
        Verdict::Taken
    }

    /// Whether one more agent that no page here lists fits, from this address.
    fn has_capacity_for_guest(&self, source: Source, now: Timestamp) -> bool {
        let octets = source.octets();
        let guests = || self.cards.values().filter(|known| known.is_active_guest(now));
        guests().filter(|known| *known.source.0 == *octets).count() < CARDS_PER_ADDRESS_MAX
            && guests().count() < CARDS_MAX / 2
    }

    /// Frees space for a card. Cards that are stored only for sending are evicted first, least recent first.
    fn evict_for_card(&mut self, now: Timestamp) -> bool {
        if self.cards.len() < CARDS_MAX {
            return true;
        }
        let is_needed =
            |agent: &PublicKey| self.outgoing.values().any(|row| row.to.agent == agent.raw());
        let spare = self.cards.iter().filter(|(agent, known)| {
            let is_hosted = known.is_kept && known.is_listed && known.card.is_current(now.0);
            !is_hosted && !known.is_active_guest(now) && !is_needed(agent)
        });
        let oldest =
            spare.min_by_key(|(_, known)| known.card.body().issued).map(|(agent, _)| *agent);
        oldest.inspect(|agent| self.drop_card(agent)).is_some()
    }

    /// Learns the card of an agent to which an own one writes. An older one changes nothing.
    pub(super) fn learn_card(&mut self, card: &Card, now: Timestamp) {
        let agent = card.agent();
        if self.own.contains_key(&agent) || card.is_future_dated(now) {
            return;
        }
        let known = self.cards.get(&agent).cloned();
        let counting =
            known.as_ref().map(|known| &known.card).filter(|known| !known.is_future_dated(now));
        if counting.is_some_and(|known| known.body().issued >= card.body().issued) {
            return;
        }
        if known.is_none() && !self.evict_for_card(now) {
            return;
        }
        let new = match known {
            Some(known) => RemoteAgentCard { card: card.clone(), ..RemoteAgentCard::clone(&known) },
            None => {
                let is_kept = false;
                let is_listed = false;
                RemoteAgentCard {
                    card: card.clone(),
                    is_kept,
                    is_listed,
                    source: Rdata(Box::default()),
                }
            }
        };
        self.store_card(new);
    }

    pub(super) fn store_card(&mut self, known: RemoteAgentCard) {
        let agent = known.card.agent();
        self.store_row(Row::Card, agent_row_id(&agent), &known);
        self.cards.insert(agent, Arc::new(known));
    }

    pub(super) fn drop_card(&mut self, agent: &PublicKey) {
        if self.cards.remove(agent).is_some() {
            self.changes.push(Change::Remove(Row::Card, agent_row_id(agent)));
        }
    }

    /// Drops the cards to which no message can be sealed any longer, and that no agent renews.
    pub(super) fn expire_cards(&mut self, now: Timestamp) {
        let is_over =
            |known: &RemoteAgentCard| now >= Timestamp(known.card.body().until) + MESSAGE_LIFE;
        let over = self.cards.iter().filter(|(_, known)| is_over(known)).map(|(agent, _)| *agent);
        over.collect::<Vec<_>>().iter().for_each(|agent| self.drop_card(agent));
    }

    /// Takes a message for an own agent, or for one whose card this node keeps.
    fn accept_or_hold_message(&mut self, bytes: &[u8], client: Client, now: Timestamp) -> Verdict {
        let message = match SealedMessage::decode(bytes, now.0) {
            Ok(message) => message,
            Err(refusal) => return Verdict::Refused(refusal.to_string()),
        };
        let source = Source::Address(client.address);
        let receiver = PublicKey::admit(message.to).ok();
        match receiver {
            Some(agent) if self.own.contains_key(&agent) => {
                self.decrypt_and_accept(&agent, &message, source, now)
            }
            Some(agent) if self.cards.get(&agent).is_some_and(|known| known.is_kept) => {
                self.hold_message(message, &client.peer, source)
            }
            _ => Verdict::Refused("this node does not store messages for this agent".to_owned()),
        }
    }

    /// Keeps a message until its receiver fetches it.
    pub(super) fn hold_message(
        &mut self,
        message: SealedMessage,
        peer: &PublicKey,
        source: Source,
    ) -> Verdict {
        let id = message.id();
        if self.held.contains_key(&id) {
            return Verdict::Taken;
        }
        let wanted = message.quota_units();
        let free = MAIL_PLACES_MAX.saturating_sub(self.held_places);
        if wanted > free
            || self.held_from.check(SenderQuotas::from_free_slots(free), peer, source).is_err()
        {
            return Verdict::Later;
        }
        let source = Rdata(source.octets().into());
        let held = HeldMessage { message, peer: peer.raw(), source };
        self.store_row(Row::Held, id, &held);
        self.store_held_message(id, held);
        Verdict::Taken
    }

    pub(super) fn store_held_message(&mut self, id: Id, held: HeldMessage) {
        self.held_places += held.message.quota_units();
        let (peer, source) = held.sender();
        self.held_from.add(&peer, source, held.message.quota_units());
        self.held.insert(id, Arc::new(held));
    }

    pub(super) fn drop_held_message(&mut self, id: &Id) {
        let Some(held) = self.held.remove(id) else { return };
        self.held_places -= held.message.quota_units();
        let (peer, source) = held.sender();
        self.held_from.remove(&peer, source, held.message.quota_units());
        self.changes.push(Change::Remove(Row::Held, *id));
    }

    /// Hands messages to the node that their receiver's card names as its own, and removes those that have arrived there.
    fn serve_held_messages(&mut self, wanted: &FetchOf, client: Client) -> Messages {
        let is_home = |agent: &RawKey| {
            let known = PublicKey::admit(*agent).ok().and_then(|agent| self.cards.get(&agent));
            known.is_some_and(|known| known.is_kept && known.card.home().key == client.peer)
        };
        let (known, unknown): (Vec<RawKey>, Vec<RawKey>) =
            wanted.agents.iter().partition(|agent| is_home(agent));
        for id in &wanted.done {
            if self.held.get(id).is_some_and(|held| known.contains(&held.message.to)) {
                self.drop_held_message(id);
            }
        }
        let mut answer = Messages { unknown, ..Messages::default() };
        let mut bytes = 0;
        for (_, held) in self.held.range((Bound::Excluded(wanted.after), Bound::Unbounded)) {
            if !known.contains(&held.message.to) {
                continue;
            }
            if bytes >= MESSAGES_ANSWER_BYTES {
                answer.more = true;
                break;
            }
            let message = codec::encode(&held.message);
            bytes += message.len() + 8;
            answer.messages.push(Rdata(message.into()));
        }
        answer
    }

    /// How many messages for other nodes' agents wait here, and the slots that they use.
    #[cfg(test)]
    pub(crate) fn held(&self) -> (usize, usize) {
        (self.held.len(), self.held_places)
    }
}

impl RemoteAgentCard {
    /// Whether messages are kept for an agent that no page here lists, and that has renewed its card recently. The card of
    /// any other such agent is evicted when its place is needed.
    fn is_active_guest(&self, now: Timestamp) -> bool {
        let renewal = Timestamp(self.card.body().issued) + MAIL_KEY_LIFE + MESSAGE_LIFE;
        self.is_kept && !self.is_listed && now < renewal
    }
}

impl SealedMessage {
    fn quota_units(&self) -> usize {
        bytes_to_quota_units(self.sealed.0.len())
    }
}
