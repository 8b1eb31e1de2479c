//! Messages of this node's agents on their way to other agents (A3).
//!
//! A message goes to the receiver's own node. While that does not answer, the other nodes of the receiver's card get copies. They
//! are never believed to have delivered it: the receiver's node is tried until the message expires.
//!
//! A sent message stays on the disk for a day after its delivery.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    limits::*,
    time::Timestamp,
    util::{backoff::Backoff, quota::Source, sort::CompactSort},
};
use djdns_page::{codec, entry::Rdata};
use serde::{Serialize, de::DeserializeOwned};

use super::{
    Agents, OwnAgent,
    card::{Card, NodeContact},
    exchange::{FetchOf, Messages, Request, Verdict},
    limits::{
        AGENTS_MAX, MAIL_FETCH_ATTEMPTS, MAIL_FETCHED_EVERY, MAIL_FETCHED_EVERY_WAITING,
        MAIL_FETCHED_FULL, MAIL_FORMER_HOSTS_MAX, MAIL_FULL_PAUSE, MAIL_PLACES_MAX, MAIL_RETRY,
        MAIL_RETRY_MAX, MAIL_SLOW_FETCH_INTERVAL, MAIL_URGENT_PERIOD, MESSAGE_LIFE,
        REPORT_WORDS_BYTES_MAX,
    },
    message::{Body, Message, MessageRefusal, SealedMessage},
    rows::{
        AgentRefusal, Change, EncryptedCopy, OutgoingMessage, Recipient, RelayState, Row,
        bytes_to_quota_units,
    },
};

mod handover;

use handover::select_mail_hosts;

/// The pauses between requests to a node that does not answer.
const RETRY_DELAYS: Backoff = Backoff { first: MAIL_RETRY, max: MAIL_RETRY_MAX };

/// The time of the last fetch that makes the next fetch due.
const NEVER_FETCHED: Timestamp = Timestamp(0);

/// Seals bytes to an X25519 key: that key, associated data, plain text. `None` if the key is invalid.
pub(crate) type Seal<'s> = dyn FnMut(&[u8; 32], &[u8], &[u8]) -> Option<Vec<u8>> + 's;

/// A request to another node.
#[derive(Clone, Debug)]
pub(crate) struct Errand {
    pub host: NodeContact,
    pub request: Request,
    /// The messages in it.
    rows: Vec<Id>,
}

/// Requests for one round. A node gets one of each kind at most.
struct RequestRound<'a> {
    node: &'a PublicKey,
    busy: &'a [PublicKey],
    now: Timestamp,
    errands: Vec<Errand>,
    /// Requests with messages, by node, and their bytes.
    deliveries: BTreeMap<PublicKey, (usize, usize)>,
    /// Nodes whose request has no space for another message.
    full: BTreeSet<PublicKey>,
    asked_for_cards: BTreeSet<(PublicKey, RawKey)>,
    /// The hosts that are sent the card of another node's agent.
    introduced: BTreeSet<(PublicKey, PublicKey)>,
}

impl Body {
    fn quota_units(&self) -> usize {
        bytes_to_quota_units(codec::encode(self).len())
    }
}

impl OutgoingMessage {
    fn is_urgent(&self, now: Timestamp) -> bool {
        now < Timestamp(self.created) + MAIL_URGENT_PERIOD
    }
}

impl Agents {
    /// Sends a message of an own agent. One to an agent of this node has arrived immediately.
    ///
    /// # Errors
    /// [`AgentRefusal`]. Nothing has changed then.
    pub(crate) fn send(
        &mut self,
        from: &PublicKey,
        to: Recipient,
        body: Body,
        answers: Option<Id>,
        id: Id,
        now: u64,
    ) -> Result<(), AgentRefusal> {
        if !body.is_valid() {
            return Err(AgentRefusal::TooLong);
        }
        let receiver = PublicKey::admit(to.agent);
        let receiver = receiver.map_err(|_| AgentRefusal::Unknown(to.name.clone()))?;
        let local = Some(receiver).filter(|agent| self.own.contains_key(agent));
        let sender = self.own.get(from).cloned();
        self.sent += 1;
        let sender = sender.ok_or_else(|| AgentRefusal::Unknown(from.to_string()))?;
        if let (Some(agent), Some(card)) = (local, sender.card()) {
            let from = *from;
            let card = card.clone();
            let created = now;
            let number = self.sent;
            let message = Message { id, from, to: agent, created, number, answers, card, body };
            return match self.accept_message(message, Source::Local, Timestamp(now)) {
                Verdict::Taken => Ok(()),
                Verdict::Later => Err(AgentRefusal::NoRoom),
                Verdict::Refused(why) => Err(AgentRefusal::Refused(why)),
            };
        }
        if self.outgoing_places + body.quota_units() > MAIL_PLACES_MAX {
            return Err(AgentRefusal::OutgoingFull(self.outgoing.len()));
        }
        let sealed = Default::default();
        let kept_by = Default::default();
        let refusal = Default::default();
        let from = from.raw();
        let created = now;
        let number = self.sent;
        let row = OutgoingMessage {
            id,
            from,
            to,
            created,
            number,
            answers,
            body,
            sealed,
            kept_by,
            refusal,
        };
        self.store_row(Row::Outgoing, id, &row);
        self.store_outgoing(id, row);
        Ok(())
    }

    pub(super) fn store_outgoing(&mut self, id: Id, row: OutgoingMessage) {
        self.outgoing_places += row.body.quota_units();
        if let Some(before) = self.outgoing.insert(id, Arc::new(row)) {
            self.outgoing_places -= before.body.quota_units();
        }
    }

    pub(super) fn drop_outgoing(&mut self, id: &Id) {
        let Some(row) = self.outgoing.remove(id) else { return };
        self.outgoing_places -= row.body.quota_units();
        self.changes.push(Change::Remove(Row::Outgoing, *id));
    }

    /// A message that has not been delivered yet.
    pub(crate) fn outgoing(&self, id: &Id) -> Option<&OutgoingMessage> {
        self.outgoing.get(id).map(|row| &**row)
    }

    /// Texts of an agent that have not been delivered yet, oldest first.
    pub(crate) fn undelivered(&self, agent: &PublicKey) -> Vec<Arc<OutgoingMessage>> {
        let raw = agent.raw();
        let is_text =
            |row: &&Arc<OutgoingMessage>| row.from == raw && matches!(row.body, Body::Text(_));
        let mut rows: Vec<Arc<OutgoingMessage>> =
            self.outgoing.values().filter(is_text).cloned().collect();
        rows.sort_compact_by_key(|row| (row.created, row.number));
        rows
    }

    /// How many messages of an agent have neither arrived nor reached all nodes that keep them for the receiver.
    pub(crate) fn on_the_way(&self, agent: &PublicKey) -> usize {
        let raw = agent.raw();
        let is_everywhere = |row: &OutgoingMessage| {
            let card = self.cards.get(&PublicKey::from_prevalidated(row.to.agent));
            card.is_some_and(|known| {
                let mut others = known.card.body().nodes.iter().skip(1).peekable();
                others.peek().is_some()
                    && others.all(|place| row.is_stored_by(&place.key, &known.card))
            })
        };
        self.outgoing.values().filter(|row| row.from == raw && !is_everywhere(row)).count()
    }

    /// The nodes that keep the messages of an own agent while this one is away.
    pub(crate) fn kept_at(&self, agent: &PublicKey) -> Vec<PublicKey> {
        let card = self.own.get(agent).and_then(|own| own.card());
        let newest = card.map(|card| (Timestamp(card.body().issued), true));
        let has_card =
            |relay: &RelayState| newest.is_some() && relay.cards.get(agent).copied() == newest;
        self.relays.iter().filter(|(_, relay)| has_card(relay)).map(|(key, _)| *key).collect()
    }

    /// Whether a message waits, or an own agent waits for an answer.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.outgoing.is_empty() || self.asked.values().any(|asked| asked.is_open())
    }

    /// Whether an answer may arrive soon, so that messages are fetched often.
    fn expects_answer(&self, now: Timestamp) -> bool {
        self.outgoing.values().any(|row| row.is_urgent(now))
            || self.asked.values().any(|asked| asked.is_open())
    }

    /// The requests that are due now. Nodes that are `busy` with earlier ones get none. `node`: the key of this one.
    pub(crate) fn due(
        &mut self,
        node: &PublicKey,
        busy: &[PublicKey],
        seal: &mut Seal,
        now: u64,
    ) -> Vec<Errand> {
        let now = Timestamp(now);
        self.expire_rows(now);
        let errands = Default::default();
        let deliveries = Default::default();
        let full = Default::default();
        let asked_for_cards = Default::default();
        let introduced = Default::default();
        let mut round = RequestRound {
            node,
            busy,
            now,
            errands,
            deliveries,
            full,
            asked_for_cards,
            introduced,
        };
        let rows: Vec<Arc<OutgoingMessage>> = self.outgoing.values().cloned().collect();
        for row in rows {
            self.add_delivery_requests(&row, seal, &mut round);
        }
        self.add_handover_requests(&mut round);
        self.add_relay_requests(&mut round);
        let asked: BTreeSet<PublicKey> =
            round.errands.iter().map(|errand| errand.host.key).collect();
        asked.iter().for_each(|host| self.retries.asked(host, RETRY_DELAYS, now));
        round.errands
    }

    /// The first time after `now` at which [`Agents::due`] may return another request although nothing has changed.
    pub(crate) fn next_request_time(&self, now: Timestamp) -> Option<Timestamp> {
        let soon = self.is_waiting().then(|| now + Duration::from_secs(1));
        let pauses = self.pauses.values().chain(self.card_pauses.values()).copied();
        let fetches = self.relays.values().flat_map(|relay| {
            [MAIL_FETCHED_EVERY, MAIL_FETCHED_FULL, MAIL_SLOW_FETCH_INTERVAL]
                .map(|pause| relay.fetched + pause)
        });
        let retries = self.retries.times();
        retries.chain(soon).chain(pauses).chain(fetches).filter(|time| *time > now).min()
    }

    /// Whether a node can get a request now.
    fn can_send_to_node(&self, host: &PublicKey, round: &RequestRound) -> bool {
        host != round.node && !round.busy.contains(host) && self.retries.is_due(host, round.now)
    }

    fn is_backing_off(&self, host: &PublicKey, agent: &PublicKey, now: Timestamp) -> bool {
        self.pauses.get(&(*host, *agent)).is_some_and(|until| now < *until)
    }

    /// Adds the requests for one message.
    fn add_delivery_requests(
        &mut self,
        row: &OutgoingMessage,
        seal: &mut Seal,
        round: &mut RequestRound,
    ) {
        let agent = PublicKey::from_prevalidated(row.to.agent);
        let card = self.cards.get(&agent).map(|known| known.card.clone());
        let hosts = self.recipient_hosts(&row.to);
        let Some(card) = card.filter(|card| card.is_usable(round.now)) else {
            self.request_card(&agent, &hosts, round);
            return self.request_card(&agent, &row.to.hints, round);
        };
        let home = card.home().key;
        let is_away =
            self.retries.is_unanswered(&home) || self.is_backing_off(&home, &agent, round.now);
        if is_away {
            // It may have moved. During a long absence, that is checked only as often as its node is called.
            if row.is_urgent(round.now) || self.retries.is_due(&home, round.now) {
                self.request_card(&agent, &hosts, round);
                self.request_card(&agent, &row.to.hints, round);
            }
        } else if card.is_likely_superseded(round.now)
            && !self.card_pauses.contains_key(&(home, agent))
        {
            // The agent may have deleted the key of this card.
            return self.request_card(&agent, &card.body().nodes, round);
        }
        let mut places = vec![card.home()];
        if is_away {
            places.extend(&card.body().nodes[1..]);
            places.extend(
                select_mail_hosts(&hosts, &card)
                    .into_iter()
                    .filter(|host| !card.lists_node(&host.key)),
            );
        }
        for place in places {
            let host = &place.key;
            let is_here = host == round.node;
            let may_go = is_here || self.can_send_to_node(host, round) && !round.is_full(host);
            if !may_go
                || self.is_backing_off(host, &agent, round.now)
                || row.is_stored_by(host, &card)
            {
                continue;
            }
            if !is_here && !self.ensure_host_has_card(place, &card, round) {
                continue;
            }
            let Some(sealed) = self.encrypt_or_reuse_message(&row.id, &card, seal, round.now)
            else {
                return;
            };
            if !is_here {
                round.add_message(place, row.id, sealed);
                continue;
            }
            // This node stores messages for the receiver.
            if let Ok(message) = SealedMessage::decode(&sealed.0, round.now.0)
                && self.hold_message(message, round.node, Source::Local) == Verdict::Taken
            {
                self.record_storing_node(&row.id, round.node);
            }
        }
    }

    /// The message in its sealed form, which changes only with the receiver's key.
    fn encrypt_or_reuse_message(
        &mut self,
        id: &Id,
        card: &Card,
        seal: &mut Seal,
        now: Timestamp,
    ) -> Option<Rdata> {
        let row = self.outgoing.get(id).cloned()?;
        let to = card.agent();
        let mail_key = card.body().mail_key;
        if let Some(sealed) = row.sealed.as_ref().filter(|sealed| *sealed.mail_key.0 == mail_key) {
            return Some(sealed.message.clone());
        }
        let from = PublicKey::from_prevalidated(row.from);
        let mut own = OwnAgent::clone(self.own.get(&from)?);
        // The receiver's nodes keep the answer while this one is away.
        if own.write_to(card, now.0).ok()? {
            self.own.insert(from, Arc::new(own.clone()));
            self.changes.push(Change::Own);
        }
        // The clock may have been ahead when the message was written.
        let created = row.created.min(now.0);
        let message = Message {
            id: row.id,
            from,
            to,
            created,
            number: row.number,
            answers: row.answers,
            card: own.card()?.clone(),
            body: row.body.clone(),
        };
        let until = created + MESSAGE_LIFE.as_secs();
        let associated = SealedMessage::associated_data(&to, now.0, until);
        let sealed = seal(&mail_key, &associated, &message.sign(&own.key()))?;
        let sealed =
            SealedMessage { to: to.raw(), created: now.0, until, sealed: Rdata(sealed.into()) };
        let message = Rdata(codec::encode(&sealed).into());
        let sealed =
            Some(EncryptedCopy { mail_key: Rdata(mail_key.into()), message: message.clone() });
        let row = OutgoingMessage { sealed, kept_by: Vec::new(), ..OutgoingMessage::clone(&row) };
        self.store_row(Row::Outgoing, row.id, &row);
        self.store_outgoing(row.id, row);
        Some(message)
    }

    fn request_card(&mut self, agent: &PublicKey, hints: &[NodeContact], round: &mut RequestRound) {
        for place in hints {
            let question = (place.key, agent.raw());
            if self.can_send_to_node(&place.key, round)
                && self
                    .card_pauses
                    .get(&(place.key, *agent))
                    .is_none_or(|until| round.now >= *until)
                && round.asked_for_cards.insert(question)
            {
                let request = Request::CardOf(agent.raw());
                round.errands.push(Errand { host: place.clone(), request, rows: Vec::new() });
            }
        }
    }

    /// Shows the cards of own agents to the nodes that they name, and fetches their messages there.
    fn add_relay_requests(&mut self, round: &mut RequestRound) {
        let mut named: BTreeMap<PublicKey, (NodeContact, Vec<Card>)> = BTreeMap::new();
        for card in self.own().filter_map(OwnAgent::card) {
            for place in card.body().nodes.iter().skip(1) {
                let row = named.entry(place.key).or_insert_with(|| (place.clone(), Vec::new()));
                row.1.push(card.clone());
            }
        }
        for (key, (place, _)) in &named {
            self.relays.entry(*key).or_default().named = Some((place.clone(), round.now));
        }
        self.add_former_relay_requests(&named, round);

        let expects_answer = self.expects_answer(round.now);
        for (key, (place, cards)) in named {
            if !self.can_send_to_node(&key, round) {
                continue;
            }
            let is_host = self.own().any(|agent| agent.is_hosted_by(&key));
            let relay = self.relays.entry(key).or_default();
            let is_new = |card: &&Card| {
                relay.cards.get(&card.agent()).map(|last| last.0)
                    != Some(Timestamp(card.body().issued))
            };
            let new_cards: Vec<&Card> = cards.iter().filter(is_new).collect();

            let pause = if relay.is_full {
                MAIL_FETCHED_FULL
            } else if expects_answer {
                MAIL_FETCHED_EVERY_WAITING
            } else if is_host {
                MAIL_FETCHED_EVERY
            } else {
                MAIL_SLOW_FETCH_INTERVAL
            };
            // A correspondent's node may be gone for good. Its new cards go with a fetch, whose attempts are limited.
            let has_news = !is_host && !new_cards.is_empty() && relay.unanswered == 0;
            let fetches = has_news || relay.is_fetch_due(pause, round.now);
            if !is_host && !fetches {
                continue;
            }

            let mut add = |request| {
                round.errands.push(Errand { host: place.clone(), request, rows: Vec::new() });
            };
            for card in new_cards {
                add(Request::Card(Rdata(card.bytes().into())));
            }
            if fetches {
                let agents = cards.iter().map(|card| card.agent().raw()).collect();
                add(relay.start_fetch(agents, round.now));
            }
        }
    }

    /// Fetches messages from the nodes that earlier cards named, for as long as a message can wait there.
    fn add_former_relay_requests(
        &mut self,
        named: &BTreeMap<PublicKey, (NodeContact, Vec<Card>)>,
        round: &mut RequestRound,
    ) {
        let now = round.now;
        self.relays.retain(|key, relay| {
            let is_recent = |(_, at): &(NodeContact, Timestamp)| now < *at + MESSAGE_LIFE;
            named.contains_key(key)
                || !relay.cards.is_empty() && relay.named.as_ref().is_some_and(is_recent)
        });
        let former = self.relays.iter().filter(|(key, _)| !named.contains_key(*key));
        let mut former: Vec<(NodeContact, Timestamp)> =
            former.filter_map(|(_, relay)| relay.named.clone()).collect();
        former.sort_compact_by_key(|(_, at)| Reverse(*at));
        for (host, _) in former.split_off(former.len().min(MAIL_FORMER_HOSTS_MAX)) {
            self.relays.remove(&host.key);
        }
        for (host, _) in former {
            let is_free = self.can_send_to_node(&host.key, round);
            let Some(relay) = self.relays.get_mut(&host.key) else { continue };
            if is_free && relay.is_fetch_due(MAIL_SLOW_FETCH_INTERVAL, now) {
                let request =
                    relay.start_fetch(relay.cards.keys().map(PublicKey::raw).collect(), now);
                round.errands.push(Errand { host, request, rows: Vec::new() });
            }
        }
    }

    /// Takes the answer of a node; `None`: it was not reached, or gave none.
    ///
    /// # Errors
    /// The defect of the answer, which is the fault of that node.
    pub(crate) fn answered(
        &mut self,
        errand: &Errand,
        answer: Option<&[u8]>,
        now: u64,
    ) -> Result<(), String> {
        let host = errand.host.key;
        let now = Timestamp(now);
        let Some(answer) = answer else { return Ok(()) };
        self.retries.reset_host(&host);
        match &errand.request {
            Request::Card(card) => {
                let verdict: Verdict = decode_response(answer, &errand.request)?;
                let Ok(card) = Card::admit(&card.0) else { return Ok(()) };
                if !self.own.contains_key(&card.agent()) {
                    self.on_card_verdict(host, &card, &verdict, now);
                } else if verdict != Verdict::Later {
                    // A node that refuses it is asked again with the next card.
                    let relay = self.relays.entry(host).or_default();
                    let is_kept = verdict == Verdict::Taken;
                    relay.cards.insert(card.agent(), (Timestamp(card.body().issued), is_kept));
                }
            }
            Request::CardOf(agent) => {
                let cards: Vec<Rdata> = decode_response(answer, &errand.request)?;
                let agent = PublicKey::admit(*agent).map_err(|refusal| refusal.to_string())?;
                self.card_pauses.insert((host, agent), now + MAIL_FULL_PAUSE);
                if let Some(card) = cards.first() {
                    let card = Card::admit(&card.0).map_err(|refusal| refusal.to_string())?;
                    if card.agent() != agent {
                        return Err(
                            "the peer sent the keys and addresses of the wrong agent".to_owned()
                        );
                    }
                    self.learn_card(&card, now);
                }
            }
            Request::Deliver(_) => {
                let verdicts: Vec<Verdict> = decode_response(answer, &errand.request)?;
                if verdicts.len() != errand.rows.len() {
                    return Err(
                        "the peer's response covers the wrong number of messages".to_owned()
                    );
                }
                for (id, verdict) in errand.rows.iter().zip(verdicts) {
                    self.on_delivery_verdict(id, &host, verdict, now);
                }
            }
            Request::Fetch(FetchOf { done, .. }) => {
                let Messages { unknown, messages, more } =
                    decode_response(answer, &errand.request)?;
                self.accept_fetched_messages(&host, done, &unknown, &messages, more, now);
            }
        }
        Ok(())
    }

    fn on_delivery_verdict(&mut self, id: &Id, host: &PublicKey, verdict: Verdict, now: Timestamp) {
        let Some(row) = self.outgoing.get(id).cloned() else {
            return self.on_handover_verdict(id, *host, &verdict, now);
        };
        let agent = PublicKey::from_prevalidated(row.to.agent);
        let is_home = self.cards.get(&agent).is_some_and(|known| known.card.home().key == *host);
        match verdict {
            Verdict::Taken if is_home => self.drop_outgoing(id),
            Verdict::Taken => self.record_storing_node(id, host),
            Verdict::Later => {
                self.pauses.insert((*host, agent), now + MAIL_FULL_PAUSE);
            }
            Verdict::Refused(why) => {
                self.on_card_lost(*host, agent);
                self.pauses.insert((*host, agent), now + MAIL_FULL_PAUSE);
                // With a newer card the agent may be able to read it. The protocol has no code for this reason, only its text.
                let is_final = why != MessageRefusal::Sealed.to_string() || !row.refusal.is_empty();
                if is_home && is_final && matches!(row.body, Body::Task(_)) {
                    // Another agent may do it.
                    self.drop_outgoing(id);
                    self.on_task_refused(id, &why);
                } else if is_home {
                    // It may have a new key, of which this node does not know yet.
                    let end = why.floor_char_boundary(REPORT_WORDS_BYTES_MAX);
                    let refusal = why[..end].to_owned();
                    let row =
                        OutgoingMessage { sealed: None, refusal, ..OutgoingMessage::clone(&row) };
                    self.store_row(Row::Outgoing, *id, &row);
                    self.store_outgoing(*id, row);
                }
            }
        }
    }

    fn record_storing_node(&mut self, id: &Id, host: &PublicKey) {
        let Some(row) = self.outgoing.get(id) else { return };
        let mut row = OutgoingMessage::clone(row);
        row.kept_by.push(host.raw());
        self.store_row(Row::Outgoing, *id, &row);
        self.store_outgoing(*id, row);
    }

    /// Accepts messages that a node has kept, and remembers which messages it can delete.
    fn accept_fetched_messages(
        &mut self,
        host: &PublicKey,
        done: &[Id],
        unknown: &[RawKey],
        messages: &[Rdata],
        more: bool,
        now: Timestamp,
    ) {
        let mut arrived = Vec::new();
        let mut last = Id::ZERO;
        let mut is_full = false;
        for bytes in messages {
            // An unreadable message is of no use there either.
            let Ok(sealed) = SealedMessage::decode(&bytes.0, now.0) else { continue };
            let Some(agent) = PublicKey::admit(sealed.to).ok() else { continue };
            last = sealed.id();
            match self.decrypt_and_accept(&agent, &sealed, Source::Local, now) {
                Verdict::Later => is_full = true,
                _ => arrived.push(last),
            }
        }
        let relay = self.relays.entry(*host).or_default();
        relay.unanswered = 0;
        relay.done.retain(|id| !done.contains(id));
        relay.cards.retain(|agent, _| !unknown.contains(&agent.raw()));
        relay.after = if more { last } else { Id::ZERO };
        relay.is_full |= is_full;
        // A node that repeats messages is not asked again immediately.
        arrived.retain(|id| !done.contains(id));
        // Soon again, for the remaining messages, and so that the node can delete these.
        if more && !messages.is_empty() || !arrived.is_empty() {
            (relay.fetched, relay.is_full) = (NEVER_FETCHED, relay.is_full && !more);
        }
        relay.done.extend(arrived);
    }

    /// Makes all requests to a node due, because it has connected. Returns whether there may be any.
    pub(crate) fn met(&mut self, host: &PublicKey) -> bool {
        let is_relay =
            self.relays.get_mut(host).map(|relay| relay.fetched = NEVER_FETCHED).is_some();
        self.retries.reset_host(host) || is_relay
    }

    /// Fetches messages soon, because their owner is looking, or this node was offline.
    pub(crate) fn hurry(&mut self) {
        for relay in self.relays.values_mut() {
            relay.fetched = NEVER_FETCHED;
            relay.unanswered = 0;
            relay.is_full = false;
        }

        // A call to an absent receiver can take half a minute. Its other nodes must not wait for the next one.
        self.retries.make_all_due();
    }

    /// Notifies the owners of messages that were not delivered in their time.
    pub(super) fn expire_outgoing(&mut self, now: Timestamp) {
        let is_over = |row: &OutgoingMessage| now >= Timestamp(row.created) + MESSAGE_LIFE;
        let over = self.outgoing.values().filter(|row| is_over(row)).cloned();
        for row in over.collect::<Vec<_>>() {
            self.drop_outgoing(&row.id);
            self.return_to_sender(&row, now);
        }
    }
}

/// Ids of arrived messages in one request: as many as fit next to the agents.
const ACKNOWLEDGED_IDS_MAX: usize = (REQUEST_BYTES_MAX - AGENTS_MAX * 40 - 64) / 34;

fn decode_response<T: Serialize + DeserializeOwned>(
    answer: &[u8],
    request: &Request,
) -> Result<T, String> {
    codec::decode(answer, request.answer_bytes_max()).map_err(|refusal| refusal.to_string())
}

impl RelayState {
    /// Whether the pause since the last fetch is over, or that fetch has to be repeated.
    fn is_fetch_due(&self, pause: Duration, now: Timestamp) -> bool {
        now >= self.fetched + pause || (1..MAIL_FETCH_ATTEMPTS).contains(&self.unanswered)
    }

    /// The request for the messages of these agents.
    fn start_fetch(&mut self, agents: Vec<RawKey>, now: Timestamp) -> Request {
        self.fetched = now;
        self.unanswered = self.unanswered.saturating_add(1);
        let done = self.done.iter().take(ACKNOWLEDGED_IDS_MAX).copied().collect();
        Request::Fetch(FetchOf { agents, done, after: self.after })
    }
}

impl RequestRound<'_> {
    /// Adds a message to the request for this node, while it fits.
    fn add_message(&mut self, host: &NodeContact, id: Id, message: Rdata) {
        let bytes = message.0.len() + 8;
        let Some((at, total)) = self.deliveries.get_mut(&host.key) else {
            self.deliveries.insert(host.key, (self.errands.len(), bytes));
            let request = Request::Deliver(vec![message]);
            return self.errands.push(Errand { host: host.clone(), request, rows: vec![id] });
        };
        if *total + bytes <= REQUEST_BYTES_MAX - 64
            && let Some(Errand { request: Request::Deliver(messages), rows, .. }) =
                self.errands.get_mut(*at)
        {
            *total += bytes;
            messages.push(message);
            rows.push(id);
        } else {
            self.full.insert(host.key);
        }
    }

    /// Adds a request that passes a card on to this node, once.
    fn add_card(&mut self, host: &NodeContact, card: &Card) {
        if self.introduced.insert((host.key, card.agent())) {
            let request = Request::Card(Rdata(card.bytes().into()));
            self.errands.push(Errand { host: host.clone(), request, rows: Vec::new() });
        }
    }

    fn is_full(&self, host: &PublicKey) -> bool {
        self.full.contains(host)
    }
}
