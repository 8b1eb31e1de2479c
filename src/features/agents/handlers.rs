//! Answers requests about agents.

use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

use djdns_api::failure::Failure;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::{
        message::{message, step},
        sort::CompactSort,
    },
};
use djdns_governance::Governance;
use djdns_handlers::{Api, registry::Handlers};
use djdns_node::Node;
use djdns_os::{control_socket, permissions, users};
use djdns_page::name::{Name, Owner, to_ascii};
use djdns_store::content::Pin;

use super::{
    Agents, Attempt, Body, Capability, Job, OutgoingMessage, OwnAgent, ReceivedText, Recipient,
    RequestedTask, TaskState,
    api::{
        Agent, AgentError, AgentMessage, AgentOffer, Delivery, DeliveryState, Mailbox, NewAgent,
        NewProgram, NewTask, Task, TaskStatus,
    },
    attachment::PLAIN_BYTES_MAX,
    calls,
    limits::{JOB_BYTES_MIN, JOB_OUTPUT},
    node::{
        ListedAgent,
        recipients::{AgentOwner, Recipients},
    },
    own::Program,
    policy::{Policy, PolicyChange, Sender},
};
use crate::{
    node::{advance_tasks, agent_state, agents_in_pages, recipient, refresh_agents, with_agents},
    peers::fetch_cards,
};

pub(crate) mod grants;
pub(crate) mod policy;
mod settings;

/// The name of the agent that is made for a user without one.
const DEFAULT_AGENT_NAME: &str = "me";

/// The id of the requesting user.
#[derive(Clone, Copy)]
struct RequestingUser(u32);

impl RequestingUser {
    /// Whether the user acts for the daemon: its own user, and root.
    fn is_operator(self) -> bool {
        control_socket::is_operator(self.0)
    }

    fn owns(self, agent: &OwnAgent) -> bool {
        agent.owner == self.0 || self.is_operator()
    }

    /// Whether commands that name no agent mean the agents of this owner.
    ///
    /// A data directory from another machine has that machine's user numbers. Their agents go to the daemon's own user.
    fn acts_for_owner(self, owner: u32) -> bool {
        let is_known =
            || users::find(|user| control_socket::user_number(user.id) == owner).is_some();
        owner == self.0 || self.0 != 0 && self.is_operator() && !is_known()
    }
}

impl From<AgentError> for Failure {
    fn from(error: AgentError) -> Failure {
        use AgentError::*;
        match error {
            NotListed { .. } | NotOffered { .. } | UnknownTask { .. } => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::CreateAgent { new, policy }| {
        if let Some(page) = &new.page {
            cx.api.fetch_linked_pages(page)?;
        }
        create_agent(cx.node, RequestingUser(cx.session.user), new, policy)
    });
    handlers.add(|cx, calls::ChangeAgentPolicy { name, change }| {
        get_or_change_policy(cx.node, RequestingUser(cx.session.user), &name, change)
    });
    handlers.add(|cx, calls::MarkClosingsReported| {
        with_agents(cx.node, Agents::mark_closings_reported)
    });
    handlers.add(|cx, calls::ListAgents| list_own_agents(cx.node, RequestingUser(cx.session.user)));
    handlers.add(|cx, calls::RemoveAgent { name }| {
        let now = cx.node.now();
        update_agents(cx.node, |agents| {
            find_owned_agent(agents, RequestingUser(cx.session.user), &name)?;
            agents.remove(&name, now).map_err(Failure::refused)
        })?;
        Ok(())
    });
    handlers.add(|cx, calls::FindAgents { capability }| {
        let mut offers = find_offers(cx.node, capability.as_deref())?;
        add_descriptions(cx.api, &mut offers);
        Ok(offers)
    });
    handlers.add(|cx, calls::DescribeSenders { keys }| policy::report_senders(cx.node, &keys));

    settings::register(handlers);
    register_message_calls(handlers);
    register_task_calls(handlers);
}

fn register_message_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::SendMessage { from, to, text }| {
        fetch_pages_of_recipient(cx.api, Some(&to))?;
        let from =
            find_or_create_sender(cx.node, RequestingUser(cx.session.user), from.as_deref())?;
        let to = resolve_recipient(cx.node, &to)?;

        let id = Id::hash(&[&cx.node.random()]);
        let now = cx.node.now();
        update_agents(cx.node, |agents| {
            agents.send(&from, to, Body::Text(text), None, id, now).map_err(Failure::refused)
        })?;
        look_up_delivery(cx.node, &id)
    });
    handlers.add(|cx, calls::ReadDelivery { id }| look_up_delivery(cx.node, &id));
    handlers.add(|cx, calls::ReadMessages { agent, all, bytes_max }| {
        read_inbox(cx.node, RequestingUser(cx.session.user), agent.as_deref(), all, bytes_max)
    });
    handlers.add(|cx, calls::ClearMessages { agent }| {
        let own = select_own_agents(cx.node, RequestingUser(cx.session.user), agent.as_deref())?;
        with_agents(cx.node, |agents| own.iter().map(|agent| agents.clear_read(agent)).sum())
    });
}

fn register_task_calls(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ReadInputLimit { to, capability }| {
        fetch_pages_of_recipient(cx.api, to.as_deref())?;
        input_bytes_max(cx.node, to.as_deref(), &capability)
    });
    handlers.add(|cx, calls::StartTask { task }| {
        fetch_pages_of_recipient(cx.api, task.to.as_deref())?;
        start_task(cx.node, RequestingUser(cx.session.user), task)
    });
    handlers.add(|cx, calls::FindTask { prefix }| {
        find_task_by_id_prefix(cx.node, RequestingUser(cx.session.user), &prefix)
    });
    handlers.add(|cx, calls::CancelTask { prefix }| {
        cancel_task(cx.node, RequestingUser(cx.session.user), &prefix)
    });
    handlers.add(|cx, calls::ListTasks| list_tasks(cx.node, RequestingUser(cx.session.user)));
    handlers
        .add(|cx, calls::ClearTasks| clear_ended_tasks(cx.node, RequestingUser(cx.session.user)));
}

/// Changes the agents, unless `call` fails.
fn update_agents<T>(
    node: &Node,
    call: impl FnOnce(&mut Agents) -> Result<T, Failure>,
) -> Result<T, Failure> {
    with_agents(node, call)?
}

/// An agent of this user.
fn find_owned_agent<'a>(
    agents: &'a Agents,
    user: RequestingUser,
    name: &str,
) -> Result<&'a OwnAgent, Failure> {
    let agent = agents.named(name).map_err(Failure::not_found)?;
    match user.owns(agent) {
        true => Ok(agent),
        false => Err(Failure::refused(format!("the agent `{name}` belongs to another user"))),
    }
}

/// Asks the nodes of the found agents for their descriptions. A page lists none, and a stored card may be old.
fn add_descriptions(api: Api<'_>, offers: &mut [AgentOffer]) {
    let Some(peers) = api.peers() else { return };
    let found: std::collections::BTreeSet<PublicKey> =
        offers.iter().filter(|offer| !offer.is_own).map(|offer| offer.key).collect();
    let listed = agents_in_pages(api.node);
    let wanted = listed.iter().filter(|agent| found.contains(&agent.entry.agent));

    for card in fetch_cards(peers, &mut wanted.map(|agent| recipient(api.node, agent))) {
        let mut texts = card.body().capabilities.iter().map(|capability| &capability.words);
        let description = texts.find(|text| !text.is_empty()).cloned().unwrap_or_default();
        for offer in offers.iter_mut().filter(|offer| offer.key == card.agent()) {
            offer.description.clone_from(&description);
        }
    }
}

/// Fetches the linked pages on the way to the agent that a call names.
fn fetch_pages_of_recipient(api: Api<'_>, name: Option<&str>) -> Result<(), Failure> {
    // A name without a dot is a key, or an agent of this node.
    name.filter(|name| name.contains('.')).map_or(Ok(()), |name| api.fetch_linked_pages(name))
}

fn create_agent(
    node: &Node,
    user: RequestingUser,
    new: NewAgent,
    change: PolicyChange,
) -> Result<Agent, Failure> {
    let NewAgent { name, page, capabilities, words, program } = new;
    let name = name.to_lowercase();
    let page = page.map(|page| node.select(&page)).transpose()?;
    if let Some(page) = &page {
        check_name_is_free(node, user, page, &name)?;
    }
    let page = page.map(|page| page.page().id());
    let program = program.map(|program| authorize_program(user, program)).transpose()?;
    let has_page = page.is_some();
    let has_program = program.is_some();
    policy::check_change(node, &change, has_page)?;
    let mut agent = OwnAgent::new(name.clone(), user.0, node.random(), node.now());
    agent.page = page;
    let capability = |name: String| Capability { name, words: words.clone() };
    agent.capabilities = capabilities.into_iter().map(capability).collect();
    agent.program = program;
    update_agents(node, |agents| {
        // An agent that no page lists yet keeps its key, and what its owner has chosen.
        let key = agents.named(&name).map_or(agent.public(), OwnAgent::public);
        let mut policy = agents.policy(&key);
        if policy.only_from == [Sender::default_for(false)] {
            policy.only_from.clear();
        }
        let policy = policy.with_change(change, has_page);
        if has_program {
            policy::check_confinement(&policy)?;
        }

        agents.add(agent).map_err(Failure::refused)?;
        if has_program {
            agents.set_policy(&key, policy);
        }
        Ok(())
    })?;
    refresh_agents(node)?;
    let all = list_own_agents(node, user)?;
    all.into_iter()
        .find(|agent| agent.name == name)
        .ok_or_else(|| Failure::refused("it was removed"))
}

/// Reports the policy of an agent, after a change.
fn get_or_change_policy(
    node: &Node,
    user: RequestingUser,
    name: &str,
    change: Option<PolicyChange>,
) -> Result<Policy, Failure> {
    let name = find_local_name(node, name)?;
    let agent = update_agents(node, |agents| find_owned_agent(agents, user, &name).cloned())?;
    if agent.program.is_none() {
        return Err(Failure::refused(format!(
            "the agent `{name}` has no program, so it takes no tasks"
        )));
    }
    if let Some(change) = change {
        check_system_supported()?;
        if !user.is_operator() {
            return Err(Failure::refused(
                message!(
                    "only root and the daemon's user may change what an agent's program can do"
                )
                .step("Run this with `sudo`")
                .joined(". "),
            ));
        }
        policy::check_change(node, &change, agent.page.is_some())?;
        with_agents(node, |agents| agents.change_policy(&agent, change))?;
    }

    with_agents(node, |agents| agents.policy(&agent.public()))
}

/// A page lists one agent at a name.
fn check_name_is_free(
    node: &Node,
    user: RequestingUser,
    page: &Governance,
    name: &str,
) -> Result<(), Failure> {
    let page = page.page().name();
    let name = name.to_lowercase();
    let whole = Owner::parse(&name, page).ok().and_then(|owner| owner.at(page).ok());
    let whole =
        whole.ok_or_else(|| Failure::refused(format!("`{name}` is not a name in {page}")))?;
    let whole = whole.to_string().trim_end_matches('.').to_owned();
    let listed = agents_in_pages(node).into_iter().find(|agent| agent.name == whole);
    let Some(listed) = listed else { return Ok(()) };
    let is_same = with_agents(node, |agents| {
        agents.named(&name).is_ok_and(|own| user.owns(own) && own.public() == listed.entry.agent)
    })?;
    if is_same {
        return Ok(());
    }
    Err(AgentError::NameTaken { listed_as: whole, page: page.clone(), name }.into())
}

/// Fails on a system that cannot confine programs.
fn check_system_supported() -> Result<(), Failure> {
    djdns_sandbox::refusal().map_or(Ok(()), |refusal| Err(Failure::refused(refusal)))
}

/// Only the daemon's own user and root may choose programs, because they run with the daemon's rights.
fn authorize_program(user: RequestingUser, new: NewProgram) -> Result<Program, Failure> {
    let NewProgram { path, time, memory, files } = new;
    check_system_supported()?;
    if !user.is_operator() {
        return Err(AgentError::ProgramNeedsOperator { path }.into());
    }
    let file = PathBuf::from(&path);
    if !file.is_absolute() || !file.is_file() || !permissions::is_executable(&file) {
        return Err(Failure::refused(
            message!("{path} is not a program that the daemon can run")
                .step(step!("Check the path, and that the daemon's user may execute the file (" ["chmod +x"] ")")),
        ));
    }
    if permissions::is_world_writable(&file) {
        return Err(Failure::refused(
            message!("{path} is world-writable")
                .step(step!("Run " ["chmod o-w"] " on it first"))
                .joined(". "),
        ));
    }
    if memory < JOB_BYTES_MIN || files < JOB_BYTES_MIN {
        return Err(Failure::refused("a program needs at least 1M of memory, and 1M for files"));
    }
    Ok(Program { path: file, time: Duration::from_secs(time), memory, output: files })
}

/// The names that pages here give to agents.
fn listed_names_by_agent(listed: &[ListedAgent]) -> BTreeMap<RawKey, Vec<String>> {
    let mut names: BTreeMap<RawKey, Vec<String>> = BTreeMap::new();
    for agent in listed {
        names.entry(agent.entry.agent.raw()).or_default().push(agent.name.clone());
    }
    names
}

fn list_own_agents(node: &Node, user: RequestingUser) -> Result<Vec<Agent>, Failure> {
    let names = listed_names_by_agent(&agents_in_pages(node));
    let report = |agents: &Agents, agent: &OwnAgent| Agent {
        name: agent.name.clone(),
        key: agent.public(),
        listed_as: names.get(&agent.public().raw()).cloned().unwrap_or_default(),
        capabilities: agent.capabilities.iter().map(|capability| capability.name.clone()).collect(),
        program: agent.program.as_ref().map(|program| program.path.clone()),
        unread: agents.inbox(&agent.public(), false).len(),
        on_the_way: agents.on_the_way(&agent.public()),

        stored_at: agents.kept_at(&agent.public()),
    };
    with_agents(node, |agents| {
        let own = agents.own().filter(|agent| user.owns(agent));
        let mut all: Vec<Agent> = own.map(|agent| report(agents, agent)).collect();
        all.sort_compact_by(|left, other| left.name.cmp(&other.name));
        all
    })
}

fn find_offers(node: &Node, capability: Option<&str>) -> Result<Vec<AgentOffer>, Failure> {
    let recipients = Recipients::load(node);
    with_agents(node, |agents| {
        let offer = |agent: &ListedAgent| {
            let key = agent.entry.agent;
            let card = agents.card_of(&key);
            let words = card.into_iter().flat_map(|card| &card.body().capabilities);
            let words =
                words.map(|capability| capability.words.clone()).find(|words| !words.is_empty());
            AgentOffer {
                name: agent.name.clone(),
                key,
                page: agent.page.page().name().to_string(),
                capabilities: agent.entry.capabilities.clone(),
                description: words.unwrap_or_default(),
                is_own: agents.own_agent(&key).is_some(),
                is_trusted: recipients.find_owner(agents, agent) == AgentOwner::Trusted,
            }
        };
        let mut offers = Vec::from_iter(recipients.offering(capability).into_iter().map(offer));
        offers.sort_compact_by(|left, other| left.name.cmp(&other.name));
        offers
    })
}

/// The name on this node of an agent that a page lists as `name`.
fn find_local_name(node: &Node, name: &str) -> Result<String, Failure> {
    let listed = agents_in_pages(node).into_iter().find(|agent| agent.name == name);
    let own = with_agents(node, |agents| {
        listed.and_then(|listed| Some(agents.own_agent(&listed.entry.agent)?.name.clone()))
    })?;
    Ok(own.unwrap_or_else(|| name.to_owned()))
}

/// The agents of this user: the named one, or all.
fn select_own_agents(
    node: &Node,
    user: RequestingUser,
    name: Option<&str>,
) -> Result<Vec<PublicKey>, Failure> {
    let name = name.map(|name| find_local_name(node, name)).transpose()?;
    update_agents(node, |agents| match &name {
        Some(name) => find_owned_agent(agents, user, name).map(|agent| vec![agent.public()]),
        None => {
            let own = agents.own().filter(|agent| user.acts_for_owner(agent.owner));
            Ok(own.map(OwnAgent::public).collect())
        }
    })
}

/// The agent that a user sends from: the named one, or the only one without a program, which is made if there is none.
fn find_or_create_sender(
    node: &Node,
    user: RequestingUser,
    name: Option<&str>,
) -> Result<PublicKey, Failure> {
    let name = name.map(|name| find_local_name(node, name)).transpose()?;
    let seed = node.random();
    let now = node.timestamp();
    let (key, has_card) = update_agents(node, |agents| {
        let key = choose_sender(agents, user, name.as_deref(), seed, now)?;
        Ok((key, agents.card_of(&key).is_some()))
    })?;
    if !has_card {
        refresh_agents(node)?;
    }
    Ok(key)
}

fn choose_sender(
    agents: &mut Agents,
    user: RequestingUser,
    name: Option<&str>,
    seed: [u8; 32],
    now: Timestamp,
) -> Result<PublicKey, Failure> {
    if let Some(name) = name {
        return find_owned_agent(agents, user, name).map(OwnAgent::public);
    }
    let is_person = |agent: &&OwnAgent| agent.program.is_none() && user.acts_for_owner(agent.owner);
    let own: Vec<&OwnAgent> = agents.own().filter(is_person).collect();
    match (&own[..], own.iter().find(|agent| agent.name == DEFAULT_AGENT_NAME)) {
        ([], _) => {}
        ([agent], _) | (_, Some(agent)) => return Ok(agent.public()),
        (several, None) => {
            let mut names: Vec<&str> = several.iter().map(|agent| &*agent.name).collect();
            names.sort_compact();
            return Err(Failure::refused(
                message!("you have several agents: {}", names.join(", "))
                    .step(step!("Choose one with " {"--from"}))
                    .joined(". "),
            ));
        }
    }
    let is_taken = agents.named(DEFAULT_AGENT_NAME).is_ok();
    let name = if is_taken {
        format!("{DEFAULT_AGENT_NAME}-{}", user.0)
    } else {
        DEFAULT_AGENT_NAME.to_owned()
    };
    let agent = OwnAgent::new(name, user.0, seed, now.0);
    let key = agent.public();
    agents.add(agent).map_err(Failure::refused)?;
    Ok(key)
}

/// The agent with this key, with this name in a page, or with this name on this node.
fn resolve_recipient(node: &Node, to: &str) -> Result<Recipient, Failure> {
    let listed = agents_in_pages(node);
    if let Ok(key) = PublicKey::parse(to) {
        if let Some(agent) = listed.iter().find(|agent| agent.entry.agent == key) {
            return Ok(recipient(node, agent));
        }
        let hints =
            with_agents(node, |agents| agents.card_of(&key).map(|card| card.body().nodes.clone()))?;
        let hints = hints.ok_or_else(|| {
            Failure::not_found(
                message!("the location of {} is unknown", key.short_form()).cause(
                    "No page here lists the agent, and it has not sent a message to this node",
                ),
            )
        })?;
        return Ok(Recipient { agent: key.raw(), name: key.stub(), hints });
    }
    // First, because a stranger's page can have the name of an agent of this node.
    if let Ok(key) = with_agents(node, |agents| agents.named(to).map(OwnAgent::public))? {
        return Ok(Recipient { agent: key.raw(), name: to.to_owned(), hints: Vec::new() });
    }
    let name = to_ascii(to).and_then(|ascii| Name::parse(&ascii)).map(|name| name.to_string());
    let name =
        name.map_err(|error| Failure::refused(format!("`{to}` is not a valid name: {error}")))?;
    let agent = listed.iter().find(|agent| agent.name == name.trim_end_matches('.'));
    Ok(recipient(node, agent.ok_or_else(|| AgentError::NotListed { name: to.to_owned() })?))
}

/// How many other nodes keep a message. If only this node has it, it has not been sent yet.
fn count_storing_nodes(node: &Node, row: &OutgoingMessage) -> usize {
    row.kept_by.iter().filter(|keeper| **keeper != node.key().raw()).count()
}

fn report_delivery(node: &Node, row: &OutgoingMessage) -> Delivery {
    let stored_by = count_storing_nodes(node, row);
    Delivery {
        id: row.id,
        to: row.to.name.clone(),
        state: if stored_by == 0 { DeliveryState::Pending } else { DeliveryState::Stored },
        stored_by,
        refusal: Some(row.refusal.clone()).filter(|refusal| !refusal.is_empty()),
    }
}

fn look_up_delivery(node: &Node, id: &Id) -> Result<Delivery, Failure> {
    let row =
        with_agents(node, |agents| agents.outgoing(id).map(|row| report_delivery(node, row)))?;
    Ok(row.unwrap_or(Delivery {
        id: *id,
        to: String::new(),
        state: DeliveryState::Delivered,
        stored_by: 0,
        refusal: None,
    }))
}

fn read_inbox(
    node: &Node,
    user: RequestingUser,
    agent: Option<&str>,
    all: bool,
    bytes_max: usize,
) -> Result<Mailbox, Failure> {
    let own = select_own_agents(node, user, agent)?;
    let names = listed_names_by_agent(&agents_in_pages(node));
    let listed_name =
        |row: &ReceivedText| names.get(&row.from).and_then(|names| names.first().cloned());
    let message = |agents: &Agents, row: &ReceivedText| AgentMessage {
        id: row.id,
        agent: own_agent_name(agents, &row.to),
        from: PublicKey::from_prevalidated(row.from),
        from_name: listed_name(row),
        sender_name: listed_name(row),
        created: row.created,
        received: Timestamp(row.received),
        text: row.text.clone(),
        is_read: row.is_read,
        is_returned: row.is_returned,
    };
    with_agents(node, |agents| {
        agents.hurry();
        // The task that fetches messages waits for this lock, and so sees the new times.
        agent_state(node).mail.notify_one();
        let mut rows: Vec<Arc<ReceivedText>> =
            own.iter().flat_map(|agent| agents.inbox(agent, all)).collect();
        rows.sort_compact_by_key(|row| row.order());
        // The oldest that were not read, or the newest of all.
        let mut sizes: Vec<usize> =
            rows.iter().map(|row| row.text.len() + MESSAGE_OVERHEAD_BYTES).collect();
        if all {
            sizes.reverse();
        }
        let fitting = sizes
            .iter()
            .scan(bytes_max, |left, size| left.checked_sub(*size).inspect(|rest| *left = *rest));
        let count = fitting.count().clamp(1, INBOX_MESSAGES_MAX).min(rows.len());
        let rows = if all { &rows[rows.len() - count..] } else { &rows[..count] };
        agents.note_read(rows);
        let undelivered = own.iter().flat_map(|agent| agents.undelivered(agent));
        Mailbox {
            messages: rows.iter().map(|row| message(agents, row)).collect(),
            undelivered: undelivered
                .take(INBOX_MESSAGES_MAX)
                .map(|row| report_delivery(node, &row))
                .collect(),
        }
    })
}

/// The name of an agent of this node.
fn own_agent_name(agents: &Agents, agent: &RawKey) -> String {
    let own = agents.own_agent(&PublicKey::from_prevalidated(*agent));
    own.map_or_default(|own| own.name.clone())
}

/// Texts in one response (choice: with the longest texts a quarter of the largest message).
const INBOX_MESSAGES_MAX: usize = 200;
/// The bytes of the names and the date of a message in a report (estimate).
const MESSAGE_OVERHEAD_BYTES: usize = 250;

fn start_task(node: &Node, user: RequestingUser, new: NewTask) -> Result<Task, Failure> {
    let NewTask { from, to, capability, input, within } = new;
    if !input.is_valid() {
        return Err(Failure::refused("the input is too long"));
    }
    let only = to.map(|to| resolve_recipient(node, &to)).transpose()?;
    list_candidates(node, only.as_ref(), &capability)?;
    let from = find_or_create_sender(node, user, from.as_deref())?;
    if let Some(content) = input.content() {
        // Until now it counts as added by a person.
        let pinned = node.content()?.pin(&content.content, Pin::Task);
        pinned.map_err(Failure::refused)?;
    }
    let id = Id::hash(&[&node.random()]);
    let now = node.now();
    let task = super::asked::Task { capability, input, deadline: now.saturating_add(within), only };
    update_agents(node, |agents| agents.ask(&from, task, id, now).map_err(Failure::refused))?;
    advance_tasks(node)?;
    find_task_by_id_prefix(node, user, &id.to_string())
}

/// The agents that may get a new task. Fails if there is none.
fn list_candidates(
    node: &Node,
    named: Option<&Recipient>,
    capability: &str,
) -> Result<Vec<RawKey>, Failure> {
    let recipients = Recipients::load(node);
    Ok(with_agents(node, |agents| recipients.list_candidates(agents, named, capability))??)
}

/// The longest input that any agent for a task may take. A card does not state the agent's limit, so an agent of another
/// node may take all that the protocol allows.
fn input_bytes_max(node: &Node, to: Option<&str>, capability: &str) -> Result<u64, Failure> {
    let named = to.map(|to| resolve_recipient(node, to)).transpose()?;
    let candidates = list_candidates(node, named.as_ref(), capability)?;
    let longest = with_agents(node, |agents| {
        let limit = |key: &RawKey| match agents.own_agent(&PublicKey::from_prevalidated(*key)) {
            Some(own) => own.program.as_ref().map_or(JOB_OUTPUT, |program| program.output),
            None => PLAIN_BYTES_MAX,
        };
        candidates.iter().map(limit).max()
    })?;
    Ok(longest.unwrap_or_default().min(PLAIN_BYTES_MAX))
}

fn report_sent_task(node: &Node, agents: &Agents, asked: &RequestedTask) -> Task {
    let last = asked.attempts.last().map(|last| last.task);
    let attempt = |past: &Attempt| match past.state {
        _ if last == Some(past.task) => past.to.name.clone(),
        Some(state) => format!("{} ({state})", past.to.name),
        None => format!("{} (late)", past.to.name),
    };
    let is_arriving = asked.state == TaskState::Completed && !asked.is_here;
    let ended = asked.ended.filter(|_| !is_arriving);
    let on_its_way = last.and_then(|last| agents.outgoing(&last));
    Task {
        id: asked.id,
        agent: own_agent_name(agents, &asked.from),
        is_outgoing: true,
        capability: asked.capability.clone(),
        sender_name: None,
        unlisted_sender: None,
        other_agents: asked.attempts.iter().map(attempt).collect(),
        created: asked.created,
        deadline: Timestamp(asked.deadline),
        state: asked.state,
        status: TaskStatus::new(asked.state, ended.is_some()),
        stored_by: on_its_way.map_or(0, |row| count_storing_nodes(node, row)),
        reason: asked.words.clone(),
        ended,
        result: asked.result.clone().filter(|_| asked.is_here),
    }
}

fn report_received_task(agents: &Agents, job: &Job, names: &BTreeMap<RawKey, Vec<String>>) -> Task {
    let sender = PublicKey::from_prevalidated(job.from);
    let sender_name = names.get(&job.from).and_then(|names| names.first().cloned());
    Task {
        id: job.order.id,
        agent: own_agent_name(agents, &job.agent),
        is_outgoing: false,
        capability: job.order.capability.clone(),
        other_agents: vec![sender_name.clone().unwrap_or_else(|| sender.to_string())],
        unlisted_sender: sender_name.is_none().then_some(sender),
        sender_name,
        created: job.received,
        deadline: Timestamp(job.order.deadline),
        state: job.state,
        status: TaskStatus::new(job.state, job.ended.is_some()),
        stored_by: 0,
        reason: job.words.clone(),
        ended: job.ended,
        result: None,
    }
}

/// Whether an agent runs on this node and belongs to the user.
fn is_owned(agents: &Agents, user: RequestingUser, agent: &RawKey) -> bool {
    agents.own_agent(&PublicKey::from_prevalidated(*agent)).is_some_and(|own| user.owns(own))
}

fn list_tasks(node: &Node, user: RequestingUser) -> Result<Vec<Task>, Failure> {
    let names = listed_names_by_agent(&agents_in_pages(node));
    with_agents(node, |agents| {
        let is_owned = |agent: &RawKey| is_owned(agents, user, agent);
        let asked = agents.asked().into_iter().filter(|asked| is_owned(&asked.from));
        let jobs = agents.jobs().into_iter().filter(|(_, job)| is_owned(&job.agent));
        let jobs = jobs.map(|(_, job)| report_received_task(agents, &job, &names));
        let asked =
            asked.map(|asked| Task { result: None, ..report_sent_task(node, agents, &asked) });
        let mut all: Vec<Task> = asked.chain(jobs).collect();
        all.sort_compact_by_key(|task| (task.created, task.id));
        all
    })
}

/// The task that this user assigned to an agent and whose id begins with these digits.
fn find_task_by_id_prefix(
    node: &Node,
    user: RequestingUser,
    prefix: &str,
) -> Result<Task, Failure> {
    with_agents(node, |agents| {
        let is_meant = |asked: &Arc<RequestedTask>| {
            asked.id.has_hex_prefix(prefix) && is_owned(agents, user, &asked.from)
        };
        let found: Vec<Arc<RequestedTask>> = agents.asked().into_iter().filter(is_meant).collect();
        match &found[..] {
            [asked] => Ok(report_sent_task(node, agents, asked)),
            [] => Err(AgentError::UnknownTask { prefix: prefix.to_owned() }.into()),
            several => Err(Failure::refused(
                message!("{} tasks begin with {prefix}", several.len())
                    .step("Use more digits")
                    .joined(". "),
            )),
        }
    })?
}

/// Ends a task that this user assigned, or that one of the user's agents received.
fn cancel_task(node: &Node, user: RequestingUser, prefix: &str) -> Result<Task, Failure> {
    let now = node.now();
    let given = find_task_by_id_prefix(node, user, prefix);
    if let Ok(Task { id, .. }) = &given {
        update_agents(node, |agents| agents.cancel_asked(id, now).map_err(Failure::refused))?;
        return find_task_by_id_prefix(node, user, prefix);
    }
    let names = listed_names_by_agent(&agents_in_pages(node));
    let ended = with_agents(node, |agents| {
        let is_meant = |(id, job): &(Id, Arc<Job>)| {
            let is_its = job.order.id.has_hex_prefix(prefix) && agents.is_wanted(id);
            is_its && is_owned(agents, user, &job.agent)
        };
        let (id, _) = agents.jobs().into_iter().find(is_meant)?;
        agents.reject_job(&id, "the agent's owner ended the task", now);
        let job = agents.jobs().into_iter().find(|(other, _)| *other == id)?.1;
        Some(report_received_task(agents, &job, &names))
    })?;
    ended.map_or(given, Ok)
}

/// Removes the tasks of this user that have ended, with their files.
fn clear_ended_tasks(node: &Node, user: RequestingUser) -> Result<usize, Failure> {
    with_agents(node, |agents| {
        let is_owned = |agent: &RawKey| is_owned(agents, user, agent);
        let asked = agents.asked().into_iter();
        let asked = asked.filter(|asked| !asked.is_open() && is_owned(&asked.from));
        let asked: Vec<Id> = asked.map(|asked| asked.id).collect();
        let jobs = agents.jobs().into_iter();
        let jobs = jobs.filter(|(_, job)| job.state.is_final() && is_owned(&job.agent));
        let jobs: Vec<Id> = jobs.map(|(id, _)| id).collect();
        asked.iter().for_each(|id| agents.drop_asked(id));
        jobs.iter().for_each(|id| agents.drop_job(id));
        asked.len() + jobs.len()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_daemons_user_inherits_moved_agents() {
        let own = control_socket::user_number(users::real_id());
        let moved = 1_999_999_999;
        assert!(RequestingUser(own).acts_for_owner(own));
        assert_eq!(RequestingUser(own).acts_for_owner(moved), own != 0);
        assert!(!RequestingUser(moved - 1).acts_for_owner(moved));
    }
}
