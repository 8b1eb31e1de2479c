//! Sends and reads the messages of agents.

use super::POLL_INTERVAL;
use crate::{
    client::{Client, ClientError, Result, report_fields as field},
    clock,
    features::agents::{
        api::{self, AgentInbox, DELIVERY_STATE_DELIVERED, DELIVERY_STATE_STORED, Letter},
        calls,
        limits::MAIL_DELIVERY_TIMEOUT,
    },
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::pasted,
};

/// The progress of a sent message. The node retries for 14 days.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Delivery {
    /// The message id.
    pub id: Id,
    /// The recipient's name or key.
    pub to: String,
    /// How far the message has come.
    pub state: DeliveryState,
    /// The number of nodes that store it for an offline recipient.
    pub stored_by: usize,
    /// Why the recipient's node refused it.
    pub refusal: Option<String>,
}

/// How far a message has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub enum DeliveryState {
    /// The recipient's node has it.
    Delivered,
    /// The recipient is offline, and other nodes store the message.
    Stored,
    /// No other node has it yet.
    Pending,
}

/// The messages of the user's agents.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Mailbox {
    /// Received messages.
    pub messages: Vec<AgentMessage>,
    /// Sent messages that have not been delivered yet.
    pub undelivered: Vec<Delivery>,
}

/// A message that an agent of this node received.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct AgentMessage {
    /// The name of the receiving agent.
    pub agent: String,
    /// The sender's key.
    pub from: PublicKey,
    /// The sender's name in a stored page.
    pub from_name: Option<String>,
    /// The sender for people: `from_name`, its name on this node, or the participant whose node it is on.
    pub sender_name: Option<String>,
    /// When it was written, in seconds since 1970 (UTC).
    pub created: u64,
    /// The text, which may contain control characters.
    pub text: String,
    /// Whether it is the agent's own message, returned because it could not be delivered to `from`.
    pub is_returned: bool,
    pub(crate) id: Id,
    pub(crate) received: Timestamp,
    /// Whether it was read before this call.
    pub(crate) is_read: bool,
}

impl Client {
    /// Sends a message to an agent, given by name or key, and waits a few seconds for its delivery.
    ///
    /// `from` is the sending agent. The default is the user's only agent without a program, which is created if needed.
    ///
    /// # Errors
    /// If the text is empty or too long, or an agent is unknown.
    pub fn send_message(&mut self, to: &str, text: &str, from: Option<&str>) -> Result<Delivery> {
        if text.trim().is_empty() {
            return Err(ClientError::invalid("the message is empty"));
        }
        let to = pasted::key(to);
        let from = from.map(str::to_owned);
        let mut sent = Delivery::from_report(self.call(calls::SendMessage {
            from,
            to: to.clone(),
            text: text.to_owned(),
        })?)?;

        // Other nodes take copies while the recipient's node is still being called.
        let deadline = clock::monotonic_now() + MAIL_DELIVERY_TIMEOUT;
        while sent.state != DeliveryState::Delivered
            && clock::monotonic_now() < deadline
            && self.daemon_runs()?
        {
            clock::pause(POLL_INTERVAL);
            sent = Delivery::from_report(self.call(calls::ReadDelivery { id: sent.id })?)?;
        }
        // The node forgets the recipient of a delivered message.
        Ok(if sent.to.is_empty() { Delivery { to, ..sent } } else { sent })
    }

    /// Returns the unread messages of one agent or of all agents, and marks them as read.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn messages(&mut self, agent: Option<&str>, include_read: bool) -> Result<Mailbox> {
        let report = self.call(calls::ReadMessages {
            agent: agent.map(str::to_owned),
            all: include_read,
            bytes_max: usize::MAX,
        })?;
        self.mailbox_from_report(report)
    }

    /// [`Client::messages`] up to about `bytes_max`. The other messages stay unread.
    pub(crate) fn read_messages_up_to(
        &mut self,
        agent: Option<&str>,
        include_read: bool,
        bytes_max: usize,
    ) -> Result<Mailbox> {
        let report = self.call(calls::ReadMessages {
            agent: agent.map(str::to_owned),
            all: include_read,
            bytes_max,
        })?;
        self.mailbox_from_report(report)
    }

    fn mailbox_from_report(&mut self, report: AgentInbox) -> Result<Mailbox> {
        let mut messages =
            report.messages.into_iter().map(message_from_report).collect::<Result<Vec<_>>>()?;
        let unnamed: Vec<&mut AgentMessage> =
            messages.iter_mut().filter(|message| message.from_name.is_none()).collect();
        let names = self.look_up_sender_names(
            &unnamed.iter().map(|message| message.from).collect::<Vec<_>>(),
        )?;
        unnamed.into_iter().zip(names).for_each(|(message, name)| message.sender_name = name);
        let undelivered =
            report.undelivered.into_iter().map(Delivery::from_report).collect::<Result<_>>()?;
        Ok(Mailbox { messages, undelivered })
    }

    /// Deletes the read messages of one agent or of all agents, and returns their number.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn clear_messages(&mut self, agent: Option<&str>) -> Result<usize> {
        self.call(calls::ClearMessages { agent: agent.map(str::to_owned) })
    }
}

impl Delivery {
    fn from_report(report: api::Delivery) -> Result<Delivery> {
        Ok(Delivery {
            id: field::parse_id(&report.id)?,
            to: report.to,
            state: match report.state.as_str() {
                DELIVERY_STATE_DELIVERED => DeliveryState::Delivered,
                DELIVERY_STATE_STORED => DeliveryState::Stored,
                _ => DeliveryState::Pending,
            },
            stored_by: report.kept_by,
            refusal: Some(report.words).filter(|words| !words.is_empty()),
        })
    }
}

fn message_from_report(letter: Letter) -> Result<AgentMessage> {
    Ok(AgentMessage {
        agent: letter.agent,
        from: field::parse_key(&letter.from)?,
        from_name: letter.name.clone(),
        sender_name: letter.name,
        created: letter.created,
        text: letter.text,
        is_returned: letter.is_returned,
        id: field::parse_id(&letter.id)?,
        received: Timestamp(letter.received),
        is_read: letter.is_read,
    })
}
