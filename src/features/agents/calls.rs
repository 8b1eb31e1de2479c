//! The calls about agents, their messages and their tasks.

use super::{api::*, policy::PolicyChange};
use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        request::{Answer, Request},
    },
    control::calls::declare_calls,
    features::agents::api::internal::{InternalAgentAnswer, InternalAgentRequest},
    id::Id,
    key::RawKey,
};

declare_calls! {
    within Request::Agent, Answer::Agent;
    create(new: NewAgent, policy: PolicyChange) -> AgentReport = AgentRequest::New(new, policy), AgentAnswer::Agent(agent) => *agent;
    policy(name: String, change: Option<PolicyChange>) -> PolicyReport
        = AgentRequest::Policy { name, change }, AgentAnswer::Policy(report) => report;
    mark_closings_reported() -> () = AgentRequest::ClosingsReported, AgentAnswer::Done => ();
    list() -> Vec<AgentReport> = AgentRequest::List, AgentAnswer::Agents(agents) => agents;
    remove(name: &str) -> () = AgentRequest::Remove { name: name.into() }, AgentAnswer::Done => ();
    find(capability: Option<&str>) -> Vec<Offer>
        = AgentRequest::Find { capability: capability.map(str::to_owned) }, AgentAnswer::Offers(offers) => offers;
    senders(keys: Vec<RawKey>) -> Vec<SenderReport> = AgentRequest::Senders(keys), AgentAnswer::Senders(senders) => senders;
    send(from: Option<String>, to: &str, text: &str) -> Delivery
        = AgentRequest::Send { from, to: to.into(), text: text.into() }, AgentAnswer::Delivery(delivery) => delivery;
    delivery(id: Id) -> Delivery = AgentRequest::Delivery { id }, AgentAnswer::Delivery(delivery) => delivery;
    messages(agent: Option<&str>, all: bool) -> AgentInbox
        = AgentRequest::Inbox { agent: agent.map(str::to_owned), all }, AgentAnswer::Inbox(inbox) => inbox;
    clear_messages(agent: Option<&str>) -> usize
        = AgentRequest::Clear { agent: agent.map(str::to_owned) }, AgentAnswer::Cleared(count) => count;
    input_limit(to: Option<&str>, capability: &str) -> u64
        = AgentRequest::InputLimit { to: to.map(str::to_owned), capability: capability.into() },
        AgentAnswer::InputLimit(bytes) => bytes;
    start_task(new: NewTask) -> TaskReport = AgentRequest::Ask(new), AgentAnswer::Task(task) => *task;
    task(prefix: &str) -> TaskReport = AgentRequest::Task { prefix: prefix.into() }, AgentAnswer::Task(task) => *task;
    cancel_task(prefix: &str) -> TaskReport = AgentRequest::Cancel { prefix: prefix.into() }, AgentAnswer::Task(task) => *task;
    tasks() -> Vec<TaskReport> = AgentRequest::Tasks, AgentAnswer::Tasks(tasks) => tasks;
    clear_tasks() -> usize = AgentRequest::ClearTasks, AgentAnswer::Cleared(count) => count;
}

declare_calls! {
    internal;
    settings(name: String, new: Option<Box<NewAgent>>) -> Box<NewAgent> = InternalRequest::Agents(InternalAgentRequest::Settings { name, new }),
        InternalAnswer::Agents(InternalAgentAnswer::Settings(settings)) => settings;
    messages_within(agent: Option<String>, all: bool, bytes_max: usize) -> AgentInbox
        = InternalRequest::Agents(InternalAgentRequest::Inbox { agent, all, bytes_max }),
        InternalAnswer::Agents(InternalAgentAnswer::Inbox(inbox)) => inbox;
}
