//! Messages that have arrived for the agents of this node (A2).

use std::sync::Arc;

use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{
        quota::{SenderQuotas, Source},
        sort::CompactSort,
    },
};
use djdns_page::entry::Rdata;

use super::{
    Agents,
    exchange::Verdict,
    limits::{MAIL_PLACES_MAX, MESSAGE_AHEAD_MAX, MESSAGE_LIFE, SEEN_MESSAGES_MAX},
    message::{Body, Message, SealedMessage},
    rows::{Change, OutgoingMessage, ReceivedText, Row, bytes_to_quota_units},
};

/// The reason that the sender of a message to a removed agent gets.
const AGENT_REMOVED_REASON: &str = "the agent was removed";

/// The name of a message here: two senders may choose the same id.
pub(super) fn local_message_id(from: &PublicKey, id: &Id) -> Id {
    Id::hash(&[b"djdns/1/received/", from.as_bytes(), id.as_bytes()])
}

impl Agents {
    /// Opens a sealed message for an own agent, and accepts it.
    pub(super) fn decrypt_and_accept(
        &mut self,
        agent: &PublicKey,
        sealed: &SealedMessage,
        source: Source,
        now: Timestamp,
    ) -> Verdict {
        let Some(own) = self.own.get(agent) else { return Verdict::Later };
        match sealed.open(agent, own.mail_seeds()) {
            Ok(message) => self.accept_message(message, source, now),
            Err(refusal) => Verdict::Refused(refusal.to_string()),
        }
    }

    /// Accepts a message for an own agent. A repeated one changes nothing.
    pub(super) fn accept_message(
        &mut self,
        message: Message,
        source: Source,
        now: Timestamp,
    ) -> Verdict {
        let from = message.from;
        let created = Timestamp(message.created);
        let until = created + MESSAGE_LIFE;
        if now >= until || created > now + MESSAGE_AHEAD_MAX {
            return Verdict::Refused(
                "the message is too old, or the sender's or the receiver's clock is wrong"
                    .to_owned(),
            );
        }
        if self.own.get(&message.to).is_none_or(|own| own.removed.is_some()) {
            return Verdict::Refused(AGENT_REMOVED_REASON.to_owned());
        }
        let known = local_message_id(&from, &message.id);
        if self.seen.contains_key(&known) {
            return Verdict::Taken;
        }
        self.learn_card(&message.card, now);
        let verdict = match &message.body {
            Body::Text(text) => self.add_to_inbox(known, &message, text, source, now),
            Body::Task(order) => self.accept_or_reject_job(known, &message, order, now),
            Body::Report(report) => {
                self.on_task_report(&from, report, now);
                Verdict::Taken
            }
            Body::Cancel(task) => {
                let task = local_message_id(&from, task);
                // The task may still be on its way.
                self.record_seen_message(task, until);
                self.cancel_job(&task, now);
                Verdict::Taken
            }
        };
        if verdict == Verdict::Taken {
            self.record_seen_message(known, until);
            if matches!(message.body, Body::Text(_) | Body::Task(_)) {
                self.record_home_node(&message.card);
            }
        }
        verdict
    }

    fn record_seen_message(&mut self, known: Id, until: Timestamp) {
        if self.seen.len() >= SEEN_MESSAGES_MAX {
            // A text that comes again is shown again. Tasks are known by their own rows.
            let mut oldest: Vec<(Timestamp, Id)> =
                self.seen.iter().map(|(id, until)| (*until, *id)).collect();
            oldest.sort_compact();
            for (_, id) in oldest.into_iter().take(SEEN_MESSAGES_MAX / 16) {
                self.seen.remove(&id);
                self.changes.push(Change::Remove(Row::Seen, id));
            }
        }
        self.store_row(Row::Seen, known, &until);
        self.seen.insert(known, until);
    }

    fn add_to_inbox(
        &mut self,
        known: Id,
        message: &Message,
        text: &str,
        source: Source,
        now: Timestamp,
    ) -> Verdict {
        let row = ReceivedText {
            id: message.id,
            from: message.from.raw(),
            to: message.to.raw(),
            created: message.created,
            number: message.number,
            received: now.0,
            answers: message.answers,
            text: text.to_owned(),
            is_read: false,
            is_returned: false,
            source: Rdata(source.octets().into()),
        };
        let wanted = bytes_to_quota_units(row.text.len());
        if self.inbox_places + wanted > MAIL_PLACES_MAX {
            self.drop_oldest_read_messages(MAIL_PLACES_MAX / 16);
        }
        let free = MAIL_PLACES_MAX.saturating_sub(self.inbox_places);
        let shares = SenderQuotas::from_free_slots(free);
        if wanted > free || self.inbox_from.check(shares, &message.from, source).is_err() {
            return Verdict::Later;
        }
        self.store_row(Row::Received, known, &row);
        self.store_received_message(known, row);
        Verdict::Taken
    }

    /// Puts a text that could not be delivered into the inbox of its sender.
    pub(super) fn return_to_sender(&mut self, row: &OutgoingMessage, now: Timestamp) {
        let Body::Text(text) = &row.body else { return };
        let from = row.to.agent;
        let to = row.from;
        let text = text.clone();
        let source = Rdata(Box::default());
        let OutgoingMessage { id, created, number, answers, .. } = *row;
        let is_read = false;
        let is_returned = true;
        let known = local_message_id(&PublicKey::from_prevalidated(from), &id);
        let row = ReceivedText {
            id,
            from,
            to,
            created,
            number,
            received: now.0,
            answers,
            text,
            is_read,
            is_returned,
            source,
        };
        self.store_row(Row::Received, known, &row);
        self.store_received_message(known, row);
    }

    /// Drops the oldest messages that were read.
    fn drop_oldest_read_messages(&mut self, count: usize) {
        let read = self.inbox.iter().filter(|(_, row)| row.is_read);
        let mut read: Vec<(u64, Id)> = read.map(|(id, row)| (row.received, *id)).collect();
        read.sort_compact();
        read.iter().take(count).for_each(|(_, id)| self.drop_received_message(id));
    }

    pub(super) fn store_received_message(&mut self, known: Id, row: ReceivedText) {
        self.inbox_places += bytes_to_quota_units(row.text.len());
        let source = Source::read(&row.source.0).unwrap_or(Source::Local);
        let taken = bytes_to_quota_units(row.text.len());
        self.inbox_from.add(&PublicKey::from_prevalidated(row.from), source, taken);
        self.inbox.insert(known, Arc::new(row));
    }

    pub(super) fn drop_received_message(&mut self, known: &Id) {
        let Some(row) = self.inbox.remove(known) else { return };
        self.inbox_places -= bytes_to_quota_units(row.text.len());
        let source = Source::read(&row.source.0).unwrap_or(Source::Local);
        let taken = bytes_to_quota_units(row.text.len());
        self.inbox_from.remove(&PublicKey::from_prevalidated(row.from), source, taken);
        self.changes.push(Change::Remove(Row::Received, *known));
    }

    /// The messages of an agent, oldest first: those that were not read, or `all`.
    pub(crate) fn inbox(&self, agent: &PublicKey, all: bool) -> Vec<Arc<ReceivedText>> {
        let raw = agent.raw();
        let mut rows: Vec<Arc<ReceivedText>> = self
            .inbox
            .values()
            .filter(|row| row.to == raw && (all || !row.is_read))
            .cloned()
            .collect();
        rows.sort_compact_by_cached_key(|row| row.order());
        rows
    }

    /// Notes that these messages were read.
    pub(crate) fn note_read(&mut self, rows: &[Arc<ReceivedText>]) {
        for row in rows.iter().filter(|row| !row.is_read) {
            let known = local_message_id(&PublicKey::from_prevalidated(row.from), &row.id);
            let row = ReceivedText { is_read: true, ..ReceivedText::clone(row) };
            self.store_row(Row::Received, known, &row);
            self.inbox.insert(known, Arc::new(row));
        }
    }

    /// Removes messages of an agent that were read, and returns how many.
    pub(crate) fn clear_read(&mut self, agent: &PublicKey) -> usize {
        let raw = agent.raw();
        let read = self.inbox.iter().filter(|(_, row)| row.to == raw && row.is_read);
        let read: Vec<Id> = read.map(|(id, _)| *id).collect();
        read.iter().for_each(|id| self.drop_received_message(id));
        self.changes.push(Change::Erase);
        read.len()
    }
}

impl ReceivedText {
    /// The order in which people read messages: as they arrived, and those of one second as they were written.
    pub(crate) fn order(&self) -> (u64, u64, u64, Id) {
        (self.received, self.created, self.number, self.id)
    }
}
