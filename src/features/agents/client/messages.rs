//! Sends and reads the messages of agents.

use djdns_base::util::pasted;

use super::POLL_INTERVAL;
pub use crate::features::agents::api::{AgentMessage, Delivery, DeliveryState, Mailbox};
use crate::{
    client::{Client, ClientError, Result},
    clock,
    features::agents::{calls, limits::MAIL_DELIVERY_TIMEOUT},
};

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
        let mut sent =
            self.call(calls::SendMessage { from, to: to.clone(), text: text.to_owned() })?;

        // Other nodes take copies while the recipient's node is still being called.
        let deadline = clock::monotonic_now() + MAIL_DELIVERY_TIMEOUT;
        while sent.state != DeliveryState::Delivered
            && clock::monotonic_now() < deadline
            && self.daemon_runs()?
        {
            clock::pause(POLL_INTERVAL);
            sent = self.call(calls::ReadDelivery { id: sent.id })?;
        }
        // The node forgets the recipient of a delivered message.
        Ok(if sent.to.is_empty() { Delivery { to, ..sent } } else { sent })
    }

    /// Returns the unread messages of one agent or of all agents, and marks them as read.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn messages(&mut self, agent: Option<&str>, include_read: bool) -> Result<Mailbox> {
        let mailbox = self.call(calls::ReadMessages {
            agent: agent.map(str::to_owned),
            all: include_read,
            bytes_max: usize::MAX,
        })?;
        self.name_senders(mailbox)
    }

    /// [`Client::messages`] up to about `bytes_max`. The other messages stay unread.
    pub(crate) fn read_messages_up_to(
        &mut self,
        agent: Option<&str>,
        include_read: bool,
        bytes_max: usize,
    ) -> Result<Mailbox> {
        let mailbox = self.call(calls::ReadMessages {
            agent: agent.map(str::to_owned),
            all: include_read,
            bytes_max,
        })?;
        self.name_senders(mailbox)
    }

    /// Names the senders that no page lists.
    fn name_senders(&mut self, mut mailbox: Mailbox) -> Result<Mailbox> {
        let unlisted = mailbox.messages.iter_mut().filter(|message| message.from_name.is_none());
        let (senders, unlisted): (Vec<_>, Vec<_>) =
            unlisted.map(|message| (message.from, message)).unzip();
        for (message, name) in unlisted.into_iter().zip(self.look_up_sender_names(&senders)?) {
            message.sender_name = name;
        }
        Ok(mailbox)
    }

    /// Deletes the read messages of one agent or of all agents, and returns their number.
    ///
    /// # Errors
    /// If there is no such agent.
    pub fn clear_messages(&mut self, agent: Option<&str>) -> Result<usize> {
        self.call(calls::ClearMessages { agent: agent.map(str::to_owned) })
    }
}
