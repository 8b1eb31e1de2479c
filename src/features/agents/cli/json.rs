//! The output of `--json`, which has the fields of the released reports.

use serde::Serialize;

use crate::features::agents::{
    api::{self, AgentReport, Letter, Offer, TaskReport},
    client::{
        Agent, AgentOffer,
        messages::{AgentMessage, Delivery, DeliveryState, Mailbox},
        tasks::Task,
    },
};

/// A message or a task, with its sender's name for people.
#[derive(Serialize)]
struct ReportWithSender<T> {
    #[serde(flatten)]
    report: T,
    sender_name: Option<String>,
}

#[derive(Serialize)]
struct InboxJson {
    messages: Vec<ReportWithSender<Letter>>,
    undelivered: Vec<api::Delivery>,
}

pub(super) fn agent_to_json(agent: Agent) -> AgentReport {
    AgentReport {
        name: agent.name,
        agent: agent.key.to_string(),
        listed: agent.listed_as,
        capabilities: agent.capabilities,
        program: agent.program.map(|path| path.display().to_string()),
        unread: agent.unread,
        on_the_way: agent.on_the_way,
        nodes: agent.stored_at.iter().map(ToString::to_string).collect(),
    }
}

pub(super) fn offer_to_json(offer: AgentOffer) -> Offer {
    let AgentOffer { name, key, page, capabilities, description: words, is_own } = offer;
    Offer { name, agent: key.to_string(), page, capabilities, words, is_own }
}

pub(super) fn delivery_to_json(
    Delivery { id, to, state, stored_by, refusal }: Delivery,
) -> api::Delivery {
    let state = match state {
        DeliveryState::Delivered => api::DELIVERY_STATE_DELIVERED,
        DeliveryState::Stored => api::DELIVERY_STATE_STORED,
        DeliveryState::Pending => api::DELIVERY_STATE_PENDING,
    };
    let id = id.to_string();
    let words = refusal.unwrap_or_default();
    api::Delivery { id, to, state: state.to_owned(), kept_by: stored_by, words }
}

pub(super) fn inbox_to_json(mailbox: Mailbox) -> impl Serialize {
    InboxJson {
        messages: mailbox.messages.into_iter().map(message_to_json).collect(),
        undelivered: mailbox.undelivered.into_iter().map(delivery_to_json).collect(),
    }
}

fn message_to_json(message: AgentMessage) -> ReportWithSender<Letter> {
    let report = Letter {
        id: message.id.to_string(),
        agent: message.agent,
        from: message.from.to_string(),
        name: message.from_name,
        created: message.created,
        received: message.received.0,
        text: message.text,
        is_read: message.is_read,
        is_returned: message.is_returned,
    };
    ReportWithSender { report, sender_name: message.sender_name }
}

/// A task without its result.
pub(super) fn task_to_json(task: &Task) -> TaskReport {
    TaskReport {
        id: task.id.to_string(),
        agent: task.agent.clone(),
        is_given: task.is_outgoing,
        capability: task.capability.clone(),
        others: task.other_agents.clone(),
        created: task.created,
        deadline: task.deadline.0,
        state: task.state_name().to_owned(),
        kept_by: task.stored_by,
        words: task.reason.clone(),
        ended: task.ended,
        result: None,
    }
}

pub(super) fn tasks_to_json(tasks: &[Task]) -> impl Serialize {
    let named = |listed_task: &Task| ReportWithSender {
        report: task_to_json(listed_task),
        sender_name: listed_task.sender_name.clone(),
    };
    tasks.iter().map(named).collect::<Vec<_>>()
}
