//! Keeps the agents of this node, and messages for other nodes' agents, on disk (A1 to A6).
//!
//! [`super::Agents`] decides. This module reads the files when agents are first needed, and stores every change before it
//! counts. A node without agents has no files for them.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use djdns_api::{carry_over::PageBoundItem, failure::Failure, problem::StorageProblem};
use djdns_base::{
    id::Id,
    key::PublicKey,
    time::Timestamp,
    util::{message::message, mutex::lock},
};
use djdns_beacon::{Beacon, Code, beacons_of};
use djdns_governance::Governance;
use djdns_node::{
    Node,
    page_index::{PageEntryIndex, update_page_indexes},
    petitions::hosts,
    select::is_shadowed,
    sentence,
};
use djdns_page::{name::Owner, rdata::AgentEntry, record::RecordType};
use djdns_peers::limits::IDLE_POLL_INTERVAL;
use djdns_store::{
    Record, StoreError,
    content::Pin,
    files::{AGENTS, MAIL},
    mail::MailLog,
};
use tokio::sync::Notify;

use self::recipients::Recipients;
use super::{
    Agents, Change, NodeContact, Recipient, Row,
    exchange::Request,
    holding::Client,
    limits::{CARDS_LOOKED_EVERY, MAIL_HOSTS_PER_PAGE, MAIL_LOOKED_EVERY, MAIL_LOOKED_SELDOM},
    outgoing::Errand,
};

pub(crate) mod recipients;
pub(crate) mod seal;
#[cfg(test)]
mod tests;
pub(crate) mod unconfirmed;

/// How long the file of a task stays without a task (choice: far longer than any request takes).
const ORPHAN_FILE_RETENTION: Duration = Duration::from_secs(3600);

/// The agents of a node.
#[derive(Default)]
pub(crate) struct AgentState {
    opened: Mutex<Option<AgentStore>>,
    /// The entries with AGENT records, by page. Lock it before the node's state.
    listings: Mutex<BTreeMap<Id, PageEntryIndex>>,
    /// This node's own beacon, if it has one.
    home: Mutex<Option<Beacon>>,
    /// When keys and cards were renewed last, in seconds since 1970; 0 makes that due.
    refreshed: AtomicU64,
    /// Notified when something may have to be sent.
    pub mail: Notify,
    /// Notified when there may be a task to work on.
    pub work: Notify,
}

impl AgentState {
    /// Makes the work on messages and on tasks look for what is due.
    pub(crate) fn wake_workers(&self) {
        self.mail.notify_one();
        self.work.notify_one();
    }
}

struct AgentStore {
    agents: Agents,
    log: MailLog,
}

/// An agent that a page lists.
#[derive(Clone)]
pub(crate) struct ListedAgent {
    pub page: Governance,
    pub owner: Owner,
    /// Its whole name, without the final dot.
    pub name: String,
    pub entry: AgentEntry,
}

/// The node to which an agent's record leads.
pub(crate) fn recorded_node(entry: &AgentEntry) -> Option<PublicKey> {
    match entry.beacon.parse() {
        Ok(Code::Long(beacon)) => Some(beacon.key()),
        _ => None,
    }
}

/// Calls `call` with the agents, and stores what it changes. If that fails, nothing has changed.
///
/// # Errors
/// When the files cannot be read or written.
pub(crate) fn with_agents<T>(
    node: &Node,
    call: impl FnOnce(&mut Agents) -> T,
) -> Result<T, Failure> {
    let mut answer = None;
    change_agents(node, Box::new(|agents| answer = Some(call(agents))))?;
    Ok(answer.expect("the call has run"))
}

/// The work of [`with_agents`], which is compiled once for its many callers.
fn change_agents(node: &Node, change: Box<dyn FnOnce(&mut Agents) + '_>) -> Result<(), Failure> {
    let mut opened = lock(&agent_state(node).opened);
    if opened.is_none() {
        *opened = Some(open_agent_store(node)?);
    }
    let Some(AgentStore { agents, log }) = &mut *opened else {
        return Err(Failure::refused("the agents cannot be read"));
    };
    let mut after = agents.clone();
    change(&mut after);
    let changes = after.take_changes();
    if !changes.is_empty() {
        store_agents(node, &after, log, &changes)?;
        agent_state(node).wake_workers();
    }
    *agents = after;
    if log.is_mostly_old() || changes.contains(&Change::Erase) {
        let records = agents.rows().map(|(row, id, bytes)| row_to_log_record(row, id, bytes));
        match node.store.rewrite_mail(node.new_log_nonce(), records) {
            Ok(new) => *log = new,
            Err(error) => tracing::warn!(%error, "the message log could not be compacted"),
        }
    }
    Ok(())
}

/// Whether this node has agents of its own, or messages for others.
pub(crate) fn has_agents(node: &Node) -> bool {
    lock(&agent_state(node).opened).is_some()
        || node.store.has_mail().unwrap_or(true)
        || node.store.load_secret(AGENTS).map_or(true, |agents| !agents.is_empty())
}

fn open_agent_store(node: &Node) -> Result<AgentStore, Failure> {
    let mut agents = Agents::default();
    let own = node.store.load_secret(AGENTS).map_err(|lost| Failure::refused(lost.message()))?;
    if !own.is_empty() {
        agents.restore_own(&own).map_err(|why| {
            Failure::refused(message!("the file `agents` cannot be read: {why}").step(
                "If an older djdns wrote it, delete the file `format` beside it, and restart djdns",
            ))
        })?;
    }
    let log = match load_mail_log(node, &mut agents) {
        Err(error @ StoreError::Damaged(_)) => {
            tracing::warn!("{error}");
            node.store.quarantine_file(MAIL).map_err(sentence)?;
            let own = agents.encode_own();
            agents = Agents::default();
            agents.restore_own(&own).map_err(Failure::refused)?;
            load_mail_log(node, &mut agents).map_err(sentence)?
        }
        read => read.map_err(sentence)?,
    };
    Ok(AgentStore { agents, log })
}

fn load_mail_log(node: &Node, agents: &mut Agents) -> Result<MailLog, StoreError> {
    // The last record with an id counts.
    let mut rows: BTreeMap<(Row, Id), Vec<u8>> = BTreeMap::new();
    let log = node.store.open_mail(node.new_log_nonce(), &mut |record| {
        let Some(row) = Row::from_tag(record.kind & !ROW_REMOVED_MARKER) else { return };
        match record.kind & ROW_REMOVED_MARKER {
            0 => _ = rows.insert((row, record.id), record.bytes),
            _ => _ = rows.remove(&(row, record.id)),
        }
    })?;
    for ((row, id), bytes) in rows {
        if let Err(why) = agents.restore(row, id, &bytes) {
            node.add_problem(StorageProblem::MailUnreadable { cause: why.to_string() });
        }
    }
    Ok(log)
}

fn store_agents(
    node: &Node,
    after: &Agents,
    log: &mut MailLog,
    changes: &[Change],
) -> Result<(), Failure> {
    if changes.contains(&Change::Restriction) || changes.contains(&Change::Own) {
        node.store.save_restriction(AGENTS, &after.encode_own()).map_err(sentence)?;
    }
    let records = changes.iter().filter_map(|change| match change {
        Change::Put(row, id, bytes) => Some(row_to_log_record(*row, *id, bytes.clone())),
        Change::Remove(row, id) => {
            Some(Record { kind: *row as u8 | ROW_REMOVED_MARKER, id: *id, bytes: Vec::new() })
        }
        Change::Own | Change::Restriction | Change::Forget(_) | Change::Erase => None,
    });
    let records: Vec<Record> = records.collect();
    if !records.is_empty() {
        node.store.append_mail(log, &records).map_err(sentence)?;
    }
    for change in changes {
        if let Change::Forget(content) = change
                && let Ok(store) = node.content()
                // Another agent chooses the hash, and may name a song.
                && store.get(content).is_some_and(|held| held.pin == Pin::Task)
                && let Err(error) = store.forget(content)
        {
            tracing::warn!(%error, "the file of a task could not be removed");
        }
    }
    Ok(())
}

/// Notes this node's beacon, which the cards of its agents name.
pub(crate) fn set_home(node: &Node, beacon: Option<Beacon>) {
    let mut home = lock(&agent_state(node).home);
    if *home != beacon {
        *home = beacon;
        agent_state(node).refreshed.store(0, Ordering::Relaxed);
        agent_state(node).work.notify_one();
    }
}

/// This node as the cards of its agents name it.
pub(crate) fn home(node: &Node) -> NodeContact {
    NodeContact { key: node.key(), beacon: lock(&agent_state(node).home).clone() }
}

/// Looks after keys, cards and tasks, where that is due.
///
/// # Errors
/// When the files cannot be read or written.
pub(crate) fn look_after_agents(node: &Node) -> Result<(), Failure> {
    let refreshed = agent_state(node).refreshed.load(Ordering::Relaxed);
    if node.now().abs_diff(refreshed) >= CARDS_LOOKED_EVERY.as_secs() {
        refresh_agents(node)?;
        remove_stray_task_files(node)?;
    }
    match with_agents(node, |agents| agents.has_open_tasks())? {
        true => advance_tasks(node),
        false => Ok(()),
    }
}

/// Removes the files of tasks that no task names, as a crash can leave them. Nothing else frees their space.
fn remove_stray_task_files(node: &Node) -> Result<(), Failure> {
    let Ok(store) = node.content() else { return Ok(()) };
    let named = with_agents(node, |agents| agents.task_files())?;
    let now = node.time_for_expiry();
    for (content, stored) in store.all() {
        // A file is stored a moment before its task names it.
        let is_old = now.since(Timestamp(stored.used)) > ORPHAN_FILE_RETENTION;
        if stored.pin == Pin::Task
            && is_old
            && !named.contains(&content)
            && let Err(error) = store.forget(&content)
        {
            tracing::warn!(%error, "the file of a task could not be removed");
        }
    }
    Ok(())
}

/// The time until [`look_after_agents`] or a task is due, unless `work` is notified before.
pub(crate) fn time_until_task_due(node: &Node) -> Duration {
    let opened = lock(&agent_state(node).opened);
    if opened.as_ref().is_none_or(|opened| opened.agents.has_unfinished_tasks()) {
        return MAIL_LOOKED_EVERY;
    }
    let passed = node.now().abs_diff(agent_state(node).refreshed.load(Ordering::Relaxed));
    CARDS_LOOKED_EVERY.saturating_sub(Duration::from_secs(passed)).max(MAIL_LOOKED_EVERY)
}

/// The time until a request may be due that was not due at `checked`, unless `mail` is notified before.
pub(crate) fn time_until_mail_due(node: &Node, checked: Timestamp) -> Duration {
    if !has_agents(node) {
        return IDLE_POLL_INTERVAL;
    }
    let opened = lock(&agent_state(node).opened);
    let next =
        opened.as_ref().map_or(Some(checked), |store| store.agents.next_request_time(checked));
    let pause = next.map_or(Duration::MAX, |next| next.since(node.timestamp()));
    pause.clamp(MAIL_LOOKED_EVERY, MAIL_LOOKED_SELDOM)
}

/// Renews the keys and cards of the node's agents.
///
/// # Errors
/// When the files cannot be read or written.
pub(crate) fn refresh_agents(node: &Node) -> Result<(), Failure> {
    let home = home(node);
    let pages = node.pages();
    let nodes = |page: Option<&Id>| {
        let page = pages.iter().find(|stored_page| Some(stored_page.page().id()) == page.copied());
        let hosts = page.map_or_default(|page| page_hosts_by_power(node, page));
        let others = hosts.into_iter().filter(|place| place.key != home.key);
        [home.clone()].into_iter().chain(others).take(1 + MAIL_HOSTS_PER_PAGE).collect()
    };
    let mut random = || (node.env.random)();
    let now = node.now();
    let refreshed = with_agents(node, |agents| {
        agents.refresh(&nodes, &mut random, now)?;
        agents.add_home_proofs_to_cards(&node.key, Timestamp(now))
    })?;
    agent_state(node).refreshed.store(now, Ordering::Relaxed);
    update_agent_hosts(node)?;
    refreshed.map_err(Failure::refused)
}

/// The own agents of a page. A file that cannot be read is a problem of its own.
pub(crate) fn agent_bindings(node: &Node, page: &Id) -> Vec<PageBoundItem> {
    if !has_agents(node) {
        return Vec::new();
    }

    let found = with_agents(node, |agents| {
        let own = agents.own().filter(|agent| agent.page == Some(*page));
        own.map(|agent| PageBoundItem::Agent { name: agent.name.clone() }).collect::<Vec<_>>()
    });
    found.unwrap_or_default()
}

/// Moves the own agents of a page to its successor. Their next cards name the successor's hosts.
pub(crate) fn move_agents_to_successor(node: &Node, old: &Id, new: Id) -> Result<(), Failure> {
    if agent_bindings(node, old).is_empty() {
        return Ok(());
    }

    with_agents(node, |agents| agents.move_to_successor_page(old, new))?;
    refresh_agents(node)
}

/// Records which nodes now host the pages of the other agents that they know (A6).
fn update_agent_hosts(node: &Node) -> Result<(), Failure> {
    let mut listed = agents_listed_in_pages(node);
    let followed = with_agents(node, |agents| agents.tracked_remote_agents())?;
    listed.retain(|(.., entry)| followed.contains(&entry.agent));
    let mut of_page = BTreeMap::new();
    let mut hosts = BTreeMap::new();
    for (page, _, entry) in listed {
        let of_page = of_page.entry(page.page().id()).or_insert_with(|| {
            let mut hosts = page_hosts_by_power(node, &page);
            let is_hosted = node.is_hosted(&page);
            hosts.retain(|host| is_hosted || host.key != node.key());
            hosts
        });
        hosts
            .entry(entry.agent)
            .or_insert_with(|| of_page.iter().take(CARD_LOOKUP_NODES_MAX).cloned().collect());
    }
    let has_hosts = !hosts.is_empty();
    with_agents(node, |agents| agents.set_page_hosts(&node.key(), hosts))?;
    // A new host gets cards and messages, although no stored row has changed.
    if has_hosts {
        agent_state(node).mail.notify_one();
    }
    Ok(())
}

/// The nodes that host a page, those with the most power first. The demonstration never leaves a machine.
fn page_hosts_by_power(node: &Node, page: &Governance) -> Vec<NodeContact> {
    if page.page().is_demonstration() {
        return Vec::new();
    }
    let beacons = beacons_of(page, &mut node.verified_beacons());
    let place = |key: PublicKey| {
        let beacon = beacons.iter().find(|beacon| beacon.key() == key).cloned();
        NodeContact { key, beacon }
    };
    hosts::hosts(page).into_iter().map(place).collect()
}

/// The agents that pages list, with the page and the name of each. `is_meant` chooses the pages.
fn listed_agents(
    node: &Node,
    is_meant: impl Fn(&Governance) -> bool,
) -> Vec<(Governance, Owner, AgentEntry)> {
    let pages = node.pages();
    let mut listings = lock(&agent_state(node).listings);
    update_page_indexes(node, &mut listings, &[RecordType::AGENT]);
    let mut agents = Vec::new();
    for page in pages.into_iter().filter(is_meant) {
        let Some(listing) = listings.get(&page.page().id()) else { continue };
        for (_, owner, sets) in listing.entries() {
            let sets = sets.iter().filter(|set| set.rtype == RecordType::AGENT);
            let entries = sets.flat_map(|set| &set.rdata);
            let entries = entries.filter_map(|data| AgentEntry::from_rdata(&data.0));
            agents.extend(entries.map(|entry| (page.clone(), owner.clone(), entry)));
        }
    }
    agents
}

/// The agents that pages here list. A page that only has the name of a trusted page cannot give names to agents.
pub(super) fn agents_listed_in_pages(node: &Node) -> Vec<(Governance, Owner, AgentEntry)> {
    let is_real = |page: &Governance| !page.page().is_demonstration();
    let mut listed = listed_agents(node, is_real);
    let mut shadowed = BTreeMap::new();
    listed.retain(|(page, ..)| {
        let page = page.page();
        !*shadowed.entry(page.id()).or_insert_with(|| is_shadowed(node, page))
    });
    listed
}

/// The agents that pages here list, with their names.
pub(crate) fn agents_in_pages(node: &Node) -> Vec<ListedAgent> {
    let listed = agents_listed_in_pages(node);
    let named = |(page, owner, entry): (Governance, Owner, AgentEntry)| {
        let name = owner.at(page.page().name()).ok()?.to_string();
        Some(ListedAgent { page, owner, name: name.trim_end_matches('.').to_owned(), entry })
    };
    listed.into_iter().filter_map(named).collect()
}

/// An agent of a page, as something is sent to it.
pub(crate) fn recipient(node: &Node, agent: &ListedAgent) -> Recipient {
    let mut hints = page_hosts_by_power(node, &agent.page);
    if let Ok(Code::Long(beacon)) = agent.entry.beacon.parse()
        && hints.iter().all(|place| place.key != beacon.key())
    {
        hints.insert(0, NodeContact { key: beacon.key(), beacon: Some(beacon) });
    }
    hints.truncate(CARD_LOOKUP_NODES_MAX);
    Recipient { agent: agent.entry.agent.raw(), name: agent.name.clone(), hints }
}

/// Answers a request of a peer about cards or messages. `None` if it is malformed.
pub(crate) fn serve_agents(
    local_node: &Node,
    peer: PublicKey,
    address: IpAddr,
    request: &[u8],
) -> Option<Vec<u8>> {
    let request = Request::decode(request)?;
    if !request.brings() && !has_agents(local_node) {
        return Some(request.decline());
    }
    let node = local_node.key();
    let client = Client { peer, address };
    let is_listed = |agent: &PublicKey| {
        let listed = listed_agents(local_node, |page| hosts::is_host(local_node, page));
        listed.iter().any(|(.., entry)| entry.agent == *agent)
    };
    let now = local_node.now();
    let served =
        with_agents(local_node, |agents| agents.serve(&request, client, &node, &is_listed, now));
    Some(served.unwrap_or_else(|failure| {
        tracing::warn!(%failure, "a message cannot be stored");
        request.decline()
    }))
}

/// The requests about cards and messages that are due. Nodes that are `busy` with earlier ones get none.
///
/// # Errors
/// When the files cannot be read or written.
pub(crate) fn mail_due(local_node: &Node, busy: &[PublicKey]) -> Result<Vec<Errand>, Failure> {
    let node = local_node.key();
    let now = local_node.now();
    let mut seal = |key: &[u8; 32], associated: &[u8], plain: &[u8]| {
        seal::encrypt_to_key(key, associated, plain, (local_node.env.random)())
    };
    with_agents(local_node, |agents| {
        // In the same step, so that no input is encrypted for a card that has not been checked.
        if agents.has_open_tasks() {
            withdraw_tasks(agents, &Recipients::load(local_node), Timestamp(now));
        }
        agents.due(&node, busy, &mut seal, now)
    })
}

fn withdraw_tasks(agents: &mut Agents, recipients: &Recipients<'_>, now: Timestamp) {
    agents.withdraw_tasks(&|agents, task, to| recipients.find_withdrawal(agents, task, to), now);
}

/// Gives open tasks to agents of the pages here.
///
/// # Errors
/// When the files cannot be read or written.
pub(crate) fn advance_tasks(node: &Node) -> Result<(), Failure> {
    let recipients = Recipients::load(node);
    let mut random = || (node.env.random)();
    let now = node.now();
    with_agents(node, |agents| {
        withdraw_tasks(agents, &recipients, Timestamp(now));
        let offers =
            |agents: &Agents, capability: &str| recipients.list_trusted(agents, capability);
        agents.advance(&offers, &mut random, now);
    })
}

/// Marks the removal of a row.
const ROW_REMOVED_MARKER: u8 = 0x80;
/// Nodes that are asked for a card (choice).
const CARD_LOOKUP_NODES_MAX: usize = 8;

fn row_to_log_record(row: Row, id: Id, bytes: Vec<u8>) -> Record {
    Record { kind: row as u8, id, bytes }
}

pub(crate) fn agent_state(node: &Node) -> &AgentState {
    node.extensions.get_or_default()
}
