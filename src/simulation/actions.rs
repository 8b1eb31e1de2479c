//! Executes the actions of a scenario: those of participants, and faults of nodes.

use std::{collections::BTreeSet, net::Ipv4Addr, sync::Arc};

use djdns_base::{id::Id, key::SecretKey, util::sort::CompactSort};
use djdns_beacon::Beacon;
use djdns_governance::{
    Governance,
    ballot::{Batch, Choice},
    operation::{Operation, Register},
    statement::{Body, Statement},
};
use djdns_node::Node;
use djdns_page::{
    entry::{Rdata, RecordSet},
    name::Owner,
    record::RecordType,
};
use djdns_sync::{Input, LookupTerms};

use super::{
    ScenarioWorld, ScheduledEvent,
    byzantine::WithholdingTargets,
    member::SimulatedNode,
    network::Connectivity,
    people::{self, SIMULATION_START_TIME},
    scenario::{Deed, PagePlan},
};

/// How long a participant waits before trying again, in ms.
const RETRY_DELAY_MS: u64 = 1_000;
/// The disk crashes at one of this many next writes (choice).
const WRITES_BEFORE_CRASH_MAX: u64 = 24;
/// Maximum number of bytes that an interrupted write leaves (choice).
const TORN_WRITE_BYTES_MAX: u64 = 400;
/// Number of owners that take turns in consecutive rounds (choice: more rounds than fit between two seals).
const ROUND_OWNERS: u32 = 16;
/// Seconds between two seals of an ageing page: its interval and one second.
const AGEING_STEP_SECONDS: u64 = 61;

impl ScenarioWorld<'_> {
    pub(crate) fn execute_action(&mut self, deed: Deed) -> Result<(), String> {
        match &deed {
            Deed::Propose { by, page, owner, address } => {
                let Some(node) = self.running_node_of(by) else {
                    self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed));
                    return Ok(());
                };
                let proposed = |page: &Governance, key: &SecretKey, sequence| {
                    let at = people::parse_owner(page, owner)?;
                    build_proposal(
                        page,
                        (&node, key),
                        sequence,
                        &at,
                        people::address_record_sets(*address),
                    )
                };
                self.sign_and_submit(by, page, proposed, &deed)
            }
            Deed::Vote { by, page, owner, address, reject } => {
                let choice = if *reject { Choice::Reject } else { Choice::Approve };
                let voted = |page: &Governance, key: &SecretKey, sequence| {
                    let at = people::parse_owner(page, owner)?;
                    if people::has_address(&page.ratified(&at).0, *address) && !*reject {
                        return Ok(Some(Vec::new()));
                    }
                    let Some(target) = find_open_proposal(page, &at, *address) else {
                        return Ok(None);
                    };
                    let ballot = people::build_ballot(key, sequence, vec![(target, choice)]);
                    sign(page, ballot, key).map(|said| Some(vec![said]))
                };
                self.sign_and_submit(by, page, voted, &deed)
            }
            Deed::Host { by, page, node } => {
                let Some(host) = self.members.iter().find(|member| member.plan == *node) else {
                    return Ok(());
                };
                let host_key = host.key.raw();
                let beacon = host.beacon();
                let hosted = |page: &Governance, key: &SecretKey, sequence| {
                    let named = |presence: &mut djdns_governance::presence::Presence| {
                        presence.node = vec![host_key];
                        presence.beacons = beacon.iter().map(Beacon::to_string).collect();
                    };
                    let presence = people::build_presence(page, key, named, sequence);
                    sign(page, presence, key).map(|said| Some(vec![said]))
                };
                self.sign_and_submit(by, page, hosted, &deed)
            }
            Deed::Lend { by, page, to } => {
                let lent = |page: &Governance, key: &SecretKey, sequence| {
                    let to = people::participant_secret_key(to);
                    let lend = |presence: &mut _| people::lend_all(presence, &to);
                    let presence = people::build_presence(page, key, lend, sequence);
                    sign(page, presence, key).map(|said| Some(vec![said]))
                };
                self.sign_and_submit(by, page, lent, &deed)
            }
            Deed::Contradict { by, page, owner, address, node, keys } => {
                self.sign_contradictions(by, page, owner, *address, node, *keys)
            }
            Deed::Age { by, page, seals } => self.age_page_with_seals(by, page, *seals),
            Deed::Rounds { by, page, owner, count, seconds } => {
                self.schedule_consecutive_changes(by, page, owner, *count, *seconds);
                Ok(())
            }
            Deed::Found { by, page } => self.found_page(by, page, &deed),
            Deed::Link { by, page, to } => self.propose_link(by, page, to, &deed),
            Deed::Fetch { node, page } => {
                for n in self.nodes_of_plan(node) {
                    self.wanted.insert((n, page.clone()));
                    self.request_page(n, page, LookupTerms::for_chosen_page);
                }
                Ok(())
            }
            Deed::Part { groups } => {
                for (n, member) in self.members.iter().enumerate() {
                    let group = groups.iter().position(|group| group.contains(&member.plan));
                    self.connectivity.group[n] = group.unwrap_or(groups.len());
                }
                Ok(())
            }
            Deed::Mute { nodes, towards } => {
                let pairs = self.node_pairs(nodes, towards);
                self.connectivity.muted.extend(pairs);
                Ok(())
            }
            Deed::Shield { nodes, from } => {
                let pairs = self.node_pairs(from, nodes);
                self.connectivity.shielded.extend(pairs);
                Ok(())
            }
            Deed::Heal {} => {
                self.connectivity = Connectivity::new(self.members.len());
                self.lines.rates.clear();
                Ok(())
            }
            Deed::Clock { node, seconds } => {
                self.nodes_of_plan(node)
                    .into_iter()
                    .for_each(|n| self.members[n].shift_clock(*seconds));
                Ok(())
            }
            Deed::Withhold { node, from } => {
                let these = from.iter().flat_map(|plan| self.nodes_of_plan(plan));
                let these: BTreeSet<_> = these.map(|n| self.members[n].key).collect();
                let kept = if from.is_empty() {
                    WithholdingTargets::All
                } else {
                    WithholdingTargets::These(these)
                };
                self.set_ballot_withholding(node, Some(&kept));
                Ok(())
            }
            Deed::Reveal { node } => {
                self.set_ballot_withholding(node, None);
                Ok(())
            }
            Deed::Crash { node, again } => {
                for n in self.nodes_of_plan(node) {
                    let at = self.chance.next_below(WRITES_BEFORE_CRASH_MAX) as usize;
                    let bytes = self.chance.next_below(TORN_WRITE_BYTES_MAX) as usize;
                    self.members[n].disk.crash_at(at, bytes);
                    self.schedule_event(again * 1000, ScheduledEvent::Restart { node: n });
                }
                Ok(())
            }
            Deed::Stop { node, again } => {
                for n in self.nodes_of_plan(node) {
                    self.stop_node(n, Some(clean_shutdown_disk_state()));
                    self.schedule_event(again * 1000, ScheduledEvent::Restart { node: n });
                }
                Ok(())
            }
            Deed::Ask { page, owner } => self.query_all_honest_nodes(page, owner),
            Deed::Throttle { nodes, bytes_per_second } => {
                let nodes: Vec<usize> =
                    nodes.iter().flat_map(|plan| self.nodes_of_plan(plan)).collect();
                self.lines.rates.extend(nodes.into_iter().map(|n| (n, *bytes_per_second)));
                Ok(())
            }
            Deed::Import { by, page, owner, address, texts, text_bytes } => {
                let mut names = vec![(owner.clone(), people::address_record_sets(*address))];
                for number in 0..*texts {
                    names.push((
                        format!("{owner}-{number}"),
                        self.random_txt_record_set(*text_bytes),
                    ));
                }
                self.propose_name_batch(by, page, names, &deed)
            }
        }
    }

    /// Indices of the nodes of a plan.
    fn nodes_of_plan(&self, plan: &str) -> Vec<usize> {
        let members = self.members.iter().enumerate();
        members.filter(|(_, member)| member.plan == plan).map(|(n, _)| n).collect()
    }

    /// All pairs of nodes from two lists of plans.
    fn node_pairs(&self, these: &[String], those: &[String]) -> Vec<(usize, usize)> {
        let all = |plans: &[String]| -> Vec<usize> {
            plans.iter().flat_map(|plan| self.nodes_of_plan(plan)).collect()
        };
        let those = all(those);
        let pairs = all(these).into_iter().flat_map(|a| those.iter().map(move |b| (a, *b)));
        pairs.collect()
    }

    /// Makes a node withhold ballots from these nodes, or hand out all of them. Its reported state changes at
    /// once.
    fn set_ballot_withholding(&mut self, node: &str, from: Option<&WithholdingTargets>) {
        for n in self.nodes_of_plan(node) {
            self.members[n].deception.kept = from.cloned();
            self.members[n].is_honest = false;
            for page in self.pages.values().copied().collect::<Vec<_>>() {
                self.deliver_input(n, Input::Changed { page });
            }
        }
    }

    /// The node that a participant uses.
    fn node_of(&self, person: &str) -> Option<usize> {
        self.members.iter().position(|member| member.people.iter().any(|name| name == person))
    }

    /// The same node, if it is running.
    fn running_node_of(&self, person: &str) -> Option<Arc<Node>> {
        self.members[self.node_of(person)?].node.clone()
    }

    /// Submits the statements of a participant, and tries again later if that is not possible yet.
    fn sign_and_submit(
        &mut self,
        person: &str,
        page: &str,
        say: impl FnOnce(&Governance, &SecretKey, u64) -> Result<Option<Vec<Statement>>, String>,
        deed: &Deed,
    ) -> Result<(), String> {
        let Some(n) = self.node_of(person) else { return Ok(()) };
        let node = self.members[n].node.clone();
        let held = self.page_on_node(n, page);
        let said = match (&node, &held) {
            (Some(node), Some(held)) => {
                let key = people::participant_secret_key(person);
                let sequence = node.milliseconds().max(held.next_sequence(&key.public()));
                say(held, &key, sequence)?
            }
            _ => None,
        };
        let is_taken = match (&node, said) {
            (Some(node), Some(said)) => self.submit_statements(n, node, &said),
            _ => false,
        };
        if !is_taken {
            self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed.clone()));
        }
        self.report_changes_and_check(n);
        Ok(())
    }

    /// Submits statements. Accepted ones must never be lost.
    pub(super) fn submit_statements(&mut self, n: usize, node: &Node, said: &[Statement]) -> bool {
        if node.submit(said).is_err() {
            return false;
        }
        if let Some(first) = said.first() {
            let ids = said.iter().map(Statement::id);
            self.members[n].acknowledged.entry(first.page()).or_default().extend(ids);
        }
        true
    }

    /// Schedules consecutive changes. They take turns among enough owners that the previous change of an
    /// owner is sealed.
    fn schedule_consecutive_changes(
        &mut self,
        by: &[String],
        page: &str,
        owner: &str,
        count: u32,
        seconds: u64,
    ) {
        for n in 0..count {
            let wait = u64::from(n) * seconds * 1000;
            let owner = format!("{owner}{}", n % ROUND_OWNERS);
            let address = Ipv4Addr::from(0x0a03_0000 + n);
            let first = n as usize % by.len().max(1);
            for (at, person) in by.iter().enumerate() {
                let by = person.clone();
                let page = page.to_owned();
                let owner = owner.clone();
                let deed = match at == first {
                    true => Deed::Propose { by, page, owner, address },
                    false => Deed::Vote { by, page, owner, address, reject: false },
                };
                self.schedule_event(wait + u64::from(at != first), ScheduledEvent::Deed(deed));
            }
        }
    }

    /// A record set with a text that no compression shortens.
    fn random_txt_record_set(&mut self, bytes: u16) -> Vec<RecordSet> {
        let text: Vec<u8> = (0..bytes).map(|_| self.chance.next_below(256) as u8).collect();

        let mut rdata = Vec::new();
        for string in text.chunks(u8::MAX.into()) {
            rdata.push(string.len() as u8);
            rdata.extend(string);
        }
        vec![RecordSet { rtype: RecordType::TXT, ttl: 60, rdata: vec![Rdata(rdata.into())] }]
    }

    /// Proposes names as one batch of the first participant, with the approvals of all.
    fn propose_name_batch(
        &mut self,
        by: &[String],
        page: &str,
        names: Vec<(String, Vec<RecordSet>)>,
        deed: &Deed,
    ) -> Result<(), String> {
        let Some(author) = by.first() else { return Ok(()) };
        let Some(node) = self.running_node_of(author) else {
            self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed.clone()));
            return Ok(());
        };

        let imported = |page: &Governance, key: &SecretKey, sequence| {
            let base = page.base(&key.public(), node.now());
            let [slots, batch_slots] =
                page.free_slots_at(&node.key(), &key.public(), &base, [names.len(), 1]);
            let Some(&slot) = batch_slots.first().filter(|_| slots.len() == names.len()) else {
                return Ok(None);
            };

            let mut said = Vec::new();
            for ((name, sets), slot) in names.into_iter().zip(slots) {
                let owner = people::parse_owner(page, &name)?;
                let operation =
                    people::build_operation((page, node.now()), key, slot, &owner, sets);
                said.push(sign(page, operation, key)?);
            }

            let mut operations: Vec<Id> = said.iter().map(Statement::id).collect();
            operations.sort_compact();
            let batch = Batch { author: key.public().raw(), slot, base, operations };
            let batch = sign(page, Body::Batch(batch), key)?;
            let rows = vec![(batch.id(), Choice::Approve)];
            said.push(batch);

            for voter in by.iter().map(|person| people::participant_secret_key(person)) {
                said.push(sign(
                    page,
                    people::build_ballot(&voter, sequence, rows.clone()),
                    &voter,
                )?);
            }
            Ok(Some(said))
        };
        self.sign_and_submit(author, page, imported, deed)
    }

    /// Creates a page at a participant's node. Its participants then name the node that seals it.
    fn found_page(&mut self, by: &str, page: &str, deed: &Deed) -> Result<(), String> {
        let plan = &self.scenario.pages[page];
        let Some(n) = self.node_of(by) else { return Ok(()) };
        let begin = SIMULATION_START_TIME + self.now() / 1000;
        let (founded, whole) = people::found_page(plan, begin)?;
        let node = self.members[n].node.clone();
        if node.is_none_or(|node| node.admit_page(whole, &mut |_, _, _| {}).is_err()) {
            self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed.clone()));
        } else {
            self.pages.insert(page.to_owned(), founded.id());
            self.assign_sealing_node(page, plan);
        }
        self.report_changes_and_check(n);
        Ok(())
    }

    /// Makes the participants of a page name the node that seals it, as soon as possible.
    pub(crate) fn assign_sealing_node(&mut self, name: &str, plan: &PagePlan) {
        for (person, node) in plan.power.keys().zip(plan.sealed_by.iter().cycle()) {
            let by = person.clone();
            let page = name.to_owned();
            let node = node.clone();
            self.schedule_event(0, ScheduledEvent::Deed(Deed::Host { by, page, node }));
        }
        for person in plan.power.keys().filter(|_| plan.sealed_by_all) {
            let mut nodes = self.scenario.nodes.iter();
            let own = nodes.find(|(_, node)| node.people.contains(person));
            if let Some((node, _)) = own {
                let by = person.clone();
                let page = name.to_owned();
                let node = node.clone();
                self.schedule_event(0, ScheduledEvent::Deed(Deed::Host { by, page, node }));
            }
        }
    }

    /// Proposes a link to a page, with the beacon of one of its hosts.
    fn propose_link(&mut self, by: &str, page: &str, to: &str, deed: &Deed) -> Result<(), String> {
        let Some(id) = self.pages.get(to).copied() else {
            self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed.clone()));
            return Ok(());
        };
        let plan = &self.scenario.pages[to];
        let host = plan.sealed_by.as_ref();
        let name = plan.name.as_str();
        let host = host.and_then(|host| self.members.iter().find(|m| m.plan == *host));
        let beacon = host.and_then(SimulatedNode::beacon).map(|beacon| beacon.to_string());
        let Some(node) = self.running_node_of(by) else {
            self.schedule_event(RETRY_DELAY_MS, ScheduledEvent::Deed(deed.clone()));
            return Ok(());
        };
        let linked = |page: &Governance, key: &SecretKey, sequence| {
            let label = name.split('.').next().unwrap_or(name);
            let at = people::parse_owner(page, label)?;
            build_proposal(
                page,
                (&node, key),
                sequence,
                &at,
                people::link_record_sets(&id, beacon.clone()),
            )
        };
        self.sign_and_submit(by, page, linked, deed)
    }

    /// Signs contradicting statements: two operations in one slot, and ballots with the same sequence number.
    fn sign_contradictions(
        &mut self,
        person: &str,
        page: &str,
        owner: &str,
        address: Ipv4Addr,
        node: &str,
        keys: u32,
    ) -> Result<(), String> {
        for n in self.nodes_of_plan(node) {
            let Some(held) = self.page_on_node(n, page) else { continue };
            let id = held.page().id();
            let at = people::parse_owner(&held, owner)?;
            let key = people::participant_secret_key(person);
            let now = SIMULATION_START_TIME + self.now() / 1000;
            let other = Ipv4Addr::from(u32::from(address) + 1);
            let operations = [address, other].map(|address| {
                people::sign_unchecked(
                    &id,
                    &people::build_operation(
                        (&held, now),
                        &key,
                        0,
                        &at,
                        people::address_record_sets(address),
                    ),
                    &key,
                )
            });
            let honest: Vec<Id> =
                held.proposals().map(|proposal| proposal.statement().id()).collect();
            let [first, second] = [operations[0].0, operations[1].0];
            let rows = |mine: Choice, theirs: Choice| {
                let theirs = honest.iter().map(move |id| (*id, theirs));
                theirs.chain([(first, mine), (second, mine)]).collect::<Vec<_>>()
            };
            // The highest sequence number, so that no later ballot replaces these.
            let sequence = u64::from(u32::MAX) << 16;
            let ballots = [
                people::build_ballot(&key, sequence, rows(Choice::Approve, Choice::Reject)),
                people::build_ballot(&key, sequence, rows(Choice::Reject, Choice::Approve)),
                people::build_ballot(&key, sequence - 1, rows(Choice::Approve, Choice::Approve)),
            ];
            let ballots = ballots.map(|ballot| people::sign_unchecked(&id, &ballot, &key));
            let crowd = self.crowd.approvals(&id, person, keys, &first);
            let more = self.members[n].deception.more.entry(id).or_default();
            more.extend(operations.into_iter().chain(ballots).chain(crowd.iter().cloned()));
            // The node now hands out statements that its own page rejects.
            self.members[n].is_honest = false;
            self.deliver_input(n, Input::Changed { page: id });
        }
        Ok(())
    }

    /// Makes many seals, each with a change that all participants at the node approve. Virtual time advances
    /// with them.
    fn age_page_with_seals(&mut self, person: &str, page: &str, seals: u64) -> Result<(), String> {
        let Some(n) = self.node_of(person) else { return Ok(()) };
        for step in 0..seals {
            let moved = self.now() + AGEING_STEP_SECONDS * 1000;
            self.ticks.store(moved, std::sync::atomic::Ordering::Relaxed);
            let (Some(node), Some(held)) =
                (self.members[n].node.clone(), self.page_on_node(n, page))
            else {
                return Ok(());
            };
            let key = people::participant_secret_key(person);
            let at = people::parse_owner(&held, "aged")?;
            let address = Ipv4Addr::from(0x0a00_0000 + step as u32);
            let sequence = node.milliseconds().max(held.next_sequence(&key.public()));
            let speaker = (&*node, &key);
            let sets = people::address_record_sets(address);
            if let Some(mut said) = build_proposal(&held, speaker, sequence, &at, sets)? {
                let target = said[0].id();
                for other in self.members[n].people.iter().filter(|other| *other != person) {
                    let key = people::participant_secret_key(other);
                    let rows = vec![(target, Choice::Approve)];
                    said.push(sign(&held, people::build_ballot(&key, sequence, rows), &key)?);
                }
                self.submit_statements(n, &node, &said);
            }
            node.seal_due();
        }
        self.report_changes_and_check(n);
        Ok(())
    }
}

/// The state of a disk after an orderly stop.
pub(super) fn clean_shutdown_disk_state() -> djdns_store::fake::Survival {
    use djdns_store::fake::{Bytes, Names, Survival};
    Survival { bytes: Bytes::Kept, names: Names::Kept }
}

/// Creates an operation and its author's approval in a free slot of the node, if there is one.
pub(super) fn build_proposal(
    page: &Governance,
    (node, key): (&Node, &SecretKey),
    sequence: u64,
    owner: &Owner,
    sets: Vec<RecordSet>,
) -> Result<Option<Vec<Statement>>, String> {
    let base = page.base(&key.public(), node.now());
    let [slots, _] = page.free_slots_at(&node.key(), &key.public(), &base, [1, 0]);
    let Some(slot) = slots.first().copied() else { return Ok(None) };
    let operation =
        sign(page, people::build_operation((page, node.now()), key, slot, owner, sets), key)?;
    let rows = vec![(operation.id(), Choice::Approve)];
    let ballot = sign(page, people::build_ballot(key, sequence, rows), key)?;
    Ok(Some(vec![operation, ballot]))
}

/// The open operation that sets this address for an owner.
fn find_open_proposal(page: &Governance, owner: &Owner, address: Ipv4Addr) -> Option<Id> {
    let register = Register::Entry(owner.clone());
    let names = |operation: &Operation| operation.change.register() == register;
    let found = page.proposals().find(|proposal| {
        names(proposal.operation())
            && proposal.sets().is_some_and(|sets| people::has_address(sets, address))
    });
    found.map(|proposal| proposal.statement().id())
}

pub(super) fn sign(page: &Governance, body: Body, key: &SecretKey) -> Result<Statement, String> {
    Statement::sign(&page.page().id(), body, key).map_err(|refusal| refusal.to_string())
}
