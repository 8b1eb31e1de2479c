//! Passes cards and messages on to the current hosts of an agent's page (A6).
//!
//! A card names the hosts of the day on which it was signed. While the agent's node is off, the page may change its hosts.
//! The new hosts then get the card, and the messages that wait for the agent, from the nodes that have them.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_page::{codec, entry::Rdata};

use super::RequestRound;
use crate::{
    Agents,
    card::{Card, NodeContact},
    exchange::Verdict,
    limits::{MAIL_FULL_PAUSE, MAIL_HOSTS_PER_PAGE},
    rows::{HostHandoverState, Recipient, RemoteAgentCard},
};

impl Agents {
    /// The agents of other nodes for which this node has a card or a message.
    pub(crate) fn tracked_remote_agents(&self) -> BTreeSet<PublicKey> {
        let recipients =
            self.outgoing.values().map(|outgoing| PublicKey::from_prevalidated(outgoing.to.agent));
        self.cards.keys().copied().chain(recipients).collect()
    }

    /// Sets the hosts of the pages that list agents. `node` is the key of this node.
    pub(crate) fn set_page_hosts(
        &mut self,
        node: &PublicKey,
        hosts: BTreeMap<PublicKey, Vec<NodeContact>>,
    ) {
        let is_host = |host: &PublicKey, agent: &PublicKey| {
            hosts.get(agent).is_some_and(|hosts| hosts.iter().any(|contact| contact.key == *host))
        };
        for (agent, known) in self.cards.clone() {
            // A host stores messages as soon as it has the card, also if it got the card as a sender.
            let is_kept = known.is_kept || is_host(node, &agent);
            let is_listed = is_host(node, &agent) || known.is_listed && hosts.contains_key(&agent);
            if (is_kept, is_listed) != (known.is_kept, known.is_listed) {
                self.store_card(RemoteAgentCard {
                    is_kept,
                    is_listed,
                    ..RemoteAgentCard::clone(&known)
                });
            }
        }
        let HostHandoverState { cards, messages, .. } = std::mem::take(&mut self.handover);
        self.handover = HostHandoverState {
            cards: cards.into_iter().filter(|(host, agent)| is_host(host, agent)).collect(),
            messages: messages.into_iter().filter(|(id, _)| self.held.contains_key(id)).collect(),
            hosts: Arc::new(hosts),
        };
    }

    /// The current hosts of a recipient's page or, until they are known, its hosts when the message was written.
    pub(super) fn recipient_hosts(&self, to: &Recipient) -> Vec<NodeContact> {
        let agent = PublicKey::from_prevalidated(to.agent);
        self.handover.hosts.get(&agent).unwrap_or(&to.hints).clone()
    }

    /// Whether a host stores messages for the agent of a card. If it does not yet, it is sent the card.
    pub(super) fn ensure_host_has_card(
        &mut self,
        host: &NodeContact,
        card: &Card,
        round: &mut RequestRound,
    ) -> bool {
        let agent = card.agent();
        if card.lists_node(&host.key) || self.handover.cards.contains(&(host.key, agent)) {
            return true;
        }
        if self.can_send_to_node(&host.key, round)
            && !self.is_backing_off(&host.key, &agent, round.now)
        {
            round.add_card(host, card);
        }
        false
    }

    /// Takes the verdict of a host about the card of another node's agent.
    pub(super) fn on_card_verdict(
        &mut self,
        host: PublicKey,
        card: &Card,
        verdict: &Verdict,
        now: Timestamp,
    ) {
        let at = (host, card.agent());
        match verdict {
            Verdict::Taken => _ = self.handover.cards.insert(at),
            // It may not know yet that it hosts the page.
            _ => _ = self.pauses.insert(at, now + MAIL_FULL_PAUSE),
        }
    }

    /// Notes that a host has refused a message, so it may have lost the card.
    pub(super) fn on_card_lost(&mut self, host: PublicKey, agent: PublicKey) {
        self.handover.cards.remove(&(host, agent));
    }

    /// Adds the requests that pass cards and held messages on to new hosts.
    pub(super) fn add_handover_requests(&mut self, round: &mut RequestRound) {
        let pages = self.handover.hosts.clone();
        let mut waiting: BTreeMap<RawKey, Vec<Id>> = BTreeMap::new();
        for (id, held) in &self.held {
            waiting.entry(held.message.to).or_default().push(*id);
        }
        for (agent, hosts) in pages.iter() {
            let known = self.cards.get(agent).filter(|known| known.is_kept);
            let Some(card) = known.map(|known| known.card.clone()) else { continue };
            for host in select_mail_hosts(hosts, &card) {
                // Senders deliver to all nodes of the card themselves.
                let are_named = card.lists_node(&host.key) && card.lists_node(round.node);
                if !are_named
                    && host.key != *round.node
                    && self.ensure_host_has_card(host, &card, round)
                {
                    let ids = waiting.get(&agent.raw()).map_or(&[][..], Vec::as_slice);
                    self.forward_held_messages(host, agent, ids, round);
                }
            }
        }
    }

    fn forward_held_messages(
        &self,
        host: &NodeContact,
        agent: &PublicKey,
        ids: &[Id],
        round: &mut RequestRound,
    ) {
        if !self.can_send_to_node(&host.key, round)
            || self.is_backing_off(&host.key, agent, round.now)
        {
            return;
        }
        for id in ids.iter().filter(|id| !self.handover.messages.contains(&(**id, host.key))) {
            if round.is_full(&host.key) {
                return;
            }
            if let Some(held) = self.held.get(id) {
                round.add_message(host, *id, Rdata(codec::encode(&held.message).into()));
            }
        }
    }

    /// Takes the verdict of a host about a held message. The message also stays here, because the host may lose it.
    pub(super) fn on_handover_verdict(
        &mut self,
        id: &Id,
        host: PublicKey,
        verdict: &Verdict,
        now: Timestamp,
    ) {
        let Some(held) = self.held.get(id) else { return };
        let agent = PublicKey::from_prevalidated(held.message.to);
        if *verdict == Verdict::Taken {
            self.handover.messages.insert((*id, host));
            return;
        }
        self.on_card_lost(host, agent);
        self.pauses.insert((host, agent), now + MAIL_FULL_PAUSE);
    }
}

/// The hosts of a page that the agent's next card will name.
pub(super) fn select_mail_hosts<'h>(hosts: &'h [NodeContact], card: &Card) -> Vec<&'h NodeContact> {
    hosts.iter().filter(|host| host.key != card.home().key).take(MAIL_HOSTS_PER_PAGE).collect()
}
