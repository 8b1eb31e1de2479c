//! Sends and reads the messages of agents.

use djdns_base::util::pasted;
use djdns_client::{Client, ClientError, Result};
use djdns_os::clock;

use super::POLL_INTERVAL;
pub use crate::api::{AgentMessage, Delivery, DeliveryState, Mailbox};
use crate::{calls, client::permissions::look_up_sender_names, limits::MAIL_DELIVERY_TIMEOUT};

/// Sends a message to an agent, given by name or key, and waits a few seconds for its delivery.
pub fn send_message(
    client: &mut Client,
    to: &str,
    text: &str,
    from: Option<&str>,
) -> Result<Delivery> {
    if text.trim().is_empty() {
        return Err(ClientError::invalid("the message is empty"));
    }
    let to = pasted::key(to);
    let from = from.map(str::to_owned);
    let mut sent =
        client.call(calls::SendMessage { from, to: to.clone(), text: text.to_owned() })?;

    // Other nodes take copies while the recipient's node is still being called.
    let deadline = clock::monotonic_now() + MAIL_DELIVERY_TIMEOUT;
    while sent.state != DeliveryState::Delivered
        && clock::monotonic_now() < deadline
        && client.daemon_runs()?
    {
        clock::pause(POLL_INTERVAL);
        sent = client.call(calls::ReadDelivery { id: sent.id })?;
    }
    // The node forgets the recipient of a delivered message.
    Ok(if sent.to.is_empty() { Delivery { to, ..sent } } else { sent })
}

/// Returns the unread messages of one agent or of all agents, and marks them as read.
pub fn list_messages(
    client: &mut Client,
    agent: Option<&str>,
    include_read: bool,
) -> Result<Mailbox> {
    let mailbox = client.call(calls::ReadMessages {
        agent: agent.map(str::to_owned),
        all: include_read,
        bytes_max: usize::MAX,
    })?;
    name_senders(client, mailbox)
}

/// [`messages`] up to about `bytes_max`. The other messages stay unread.
pub(crate) fn read_messages_up_to(
    client: &mut Client,
    agent: Option<&str>,
    include_read: bool,
    bytes_max: usize,
) -> Result<Mailbox> {
    let mailbox = client.call(calls::ReadMessages {
        agent: agent.map(str::to_owned),
        all: include_read,
        bytes_max,
    })?;
    name_senders(client, mailbox)
}

/// Names the senders that no page lists.
fn name_senders(client: &mut Client, mut mailbox: Mailbox) -> Result<Mailbox> {
    let unlisted = mailbox.messages.iter_mut().filter(|message| message.from_name.is_none());
    let (senders, unlisted): (Vec<_>, Vec<_>) =
        unlisted.map(|message| (message.from, message)).unzip();
    for (message, name) in unlisted.into_iter().zip(look_up_sender_names(client, &senders)?) {
        message.sender_name = name;
    }
    Ok(mailbox)
}

/// Deletes the read messages of one agent or of all agents, and returns their number.
pub fn clear_messages(client: &mut Client, agent: Option<&str>) -> Result<usize> {
    client.call(calls::ClearMessages { agent: agent.map(str::to_owned) })
}
