//! The state of one story: what was printed to whom, what each person has read, and the checks at its end.

use std::assert_matches;
use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    time::Duration,
};

use djdns_os::clock;
use serde_json::Value;

use super::{
    comparison,
    intents::HOST_ZONE,
    machines::{JOB, Machines, ZOE, key_name},
    model::Model,
    old_commands::{OldCommand, Rename},
};
use crate::{
    changes::club::{Record, items, parse_records, text, zone_text},
    support::random::Random,
};

/// No action changes `fixed`, so a zone file is never empty.
const ZONE: &str = "fixed A 192.0.2.1\nwww A 192.0.2.2\nwww TXT first\ncam A 192.0.2.3\n";
/// The requester's name. She becomes its owner, so no zone file deletes it.
pub const SHOP: &str = "shop";
/// More turns than the members need to approve everything at the end.
const TURNS_MAX: usize = 60;

/// Whether a failed `vote` may have cast some of its approvals all the same.
pub fn is_partly_approved(said: &str) -> bool {
    said.contains("for only a part of") || said.contains("got no vote")
}

#[derive(Clone, Default)]
pub struct Person {
    pub is_offline: bool,
    /// Her last zone file.
    pub file: Option<BTreeSet<Record>>,
    /// The ids that her last change printed.
    pub last: Vec<String>,
    /// The ids that she has approved.
    pub approved: Vec<String>,
}

/// A person's command has printed this proposal, batch or request.
#[derive(Clone)]
pub struct Printed {
    pub person: usize,
    pub step: usize,
    pub names: Vec<String>,
}

/// A proposal that had its votes, until some of them were taken back.
pub struct TakenBack {
    pub id: String,
    /// No other proposal adds records to this name.
    pub name: String,
    pub voters: Vec<usize>,
}

/// The ids in a member's inbox. They differ from run to run, so they are in the order of their changes.
pub struct Inbox {
    pub offered: Vec<String>,
    pub requests: Vec<String>,
    pub failed: Vec<String>,
}

pub struct Story {
    pub machines: Box<dyn Machines>,
    pub model: Model,
    pub random: Random,
    pub members: usize,
    /// How many members a change needs.
    pub voters: usize,
    pub people: Vec<Person>,
    /// Whether members use their machines while these are offline.
    pub allows_crossing: bool,
    /// The name that the members are busy with.
    pub name: &'static str,
    /// The names for which a site was proposed.
    pub sites: BTreeSet<&'static str>,
    pub printed: HashMap<String, Vec<Printed>>,
    pub taken_back: Vec<TakenBack>,
    /// Every command that was printed, oldest first.
    pub old_commands: Vec<OldCommand>,
    /// The batches that are renames.
    pub renames: HashMap<String, Rename>,
    /// Whether anything has happened by which a request for [`SHOP`] may fail.
    pub may_requests_fail: bool,
    /// The number of reports that the compared program has printed differently.
    pub differences: usize,
    /// The proposals that were printed with each batch. A later batch may have the same proposals.
    batches: HashMap<String, Vec<String>>,
    /// The records on the machines that are online, until a command may have changed them.
    served: Option<BTreeSet<Record>>,
    values: usize,
    /// Whether all members have voted, so that a proposal that still waits for votes has failed.
    is_over: bool,
}

impl Story {
    pub fn new<M: Machines + 'static>(seed: u64) -> Story {
        let mut random = Random::new(seed);
        let members = (*random.pick(&[3, 3, 3, 4, 4, 5])).min(M::members_max());

        // With three voters, a proposal can have another member's approval and still be open.
        let voters = if members > 3 && random.percent(40) { 3 } else { 2 };
        let allows_crossing = random.percent(50);

        let zone = format!("{ZONE}{HOST_ZONE}");
        let initial: BTreeSet<Record> = zone.lines().map(record_of).collect();
        Story {
            machines: Box::new(M::found(members, voters, &zone)),
            model: Model::new(initial.clone()),
            random,
            members,
            voters,
            people: vec![Person::default(); JOB + 1],
            allows_crossing,
            name: "www",
            sites: BTreeSet::new(),
            printed: HashMap::new(),
            taken_back: Vec::new(),
            old_commands: Vec::new(),
            renames: HashMap::new(),
            may_requests_fail: false,
            differences: 0,
            batches: HashMap::new(),
            served: Some(initial),
            values: 0,
            is_over: false,
        }
    }

    pub fn online(&self) -> Vec<usize> {
        (0..self.members).filter(|member| !self.people[*member].is_offline).collect()
    }

    /// A value that no record has had.
    pub fn new_value(&mut self, rtype: &str) -> String {
        self.values += 1;
        match rtype {
            "A" => format!("10.0.0.{}", self.values),
            "AAAA" => format!("2001:db8::{}", self.values),
            _ => format!("\"text{}\"", self.values),
        }
    }

    /// Runs a command with a person's key. A refusal is the command's message.
    pub fn ask(&mut self, person: usize, line: &str) -> Result<Value, String> {
        let line = format!("{line} --as {} --json", key_name(person));
        let output = self.machines.attempt(person, &line);
        if output.status.success() {
            return Ok(serde_json::from_slice(&output.stdout).unwrap_or_default());
        }

        let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_matches!(output.status.code(), Some(1 | 3..=5), "{line}: {}: {said}", output.status);
        self.machines.remark(said.trim());
        Err(said)
    }

    /// [`Story::ask`] for a command that may change the records.
    pub fn act(&mut self, person: usize, line: &str) -> Result<Value, String> {
        let result = self.ask(person, line);
        if self.people[person].is_offline {
            self.model.have_votes_crossed = true;
            self.may_requests_fail = true;
        } else {
            self.machines.sync();
            self.forget_records();
        }
        result
    }

    /// [`Story::act`] for a proposal or request with a new value. That changes no records by itself.
    pub fn propose_new(&mut self, person: usize, line: &str) -> Value {
        let served = self.served.clone();
        let result = self.act(person, line).unwrap();
        self.served = served;
        result
    }

    pub fn forget_records(&mut self) {
        self.served = None;
    }

    fn export(&mut self, person: usize) -> BTreeSet<Record> {
        let output = self.machines.attempt(person, "page export ourclub");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));

        let mut records = parse_records(str::from_utf8(&output.stdout).unwrap());
        records.retain(|[name, ..]| !name.ends_with("._owners"));
        records
    }

    /// The records that a person's machine serves.
    pub fn records(&mut self, person: usize) -> BTreeSet<Record> {
        if self.people[person].is_offline {
            return self.export(person);
        }

        let served = self.served.take().unwrap_or_else(|| self.export(person));
        self.served.insert(served).clone()
    }

    /// Begins a step of the model with the result of a member's change.
    pub fn note_proposal(&mut self, member: usize, result: &Value) {
        self.model.step += 1;
        let result = result.get("operation").unwrap_or(result);
        let operations: Vec<String> = items(&result["operations"]).iter().map(text).collect();
        let names: Vec<String> =
            items(&result["changes"]).iter().map(|change| text(&change["owner"])).collect();

        let mut ids = Vec::new();
        if result.get("id").is_some() && result["state"] != "withdrawn" {
            ids.push((text(&result["id"]), vec![text(&result["owner"])]));
        }
        for batch in items(&result["batches"]) {
            self.batches.insert(text(batch), operations.clone());
            ids.push((text(batch), names.clone()));
        }
        ids.extend(operations.into_iter().zip(names).map(|(id, name)| (id, vec![name])));

        if let Some((id, _)) = ids.first() {
            self.remember(OldCommand::Undo { author: member });
            self.remember(OldCommand::Revert(id.clone()));
            self.remember(OldCommand::Vote(id.clone()));
        }

        self.people[member].last = ids.iter().map(|(id, _)| id.clone()).collect();
        let last: Vec<&str> = self.people[member].last.iter().map(|id| &id[..8]).collect();
        self.machines.remark(&format!("step {}: {}", self.model.step, last.join(" ")));
        for (id, names) in ids {
            let printed = self.printed.entry(id).or_default();
            if printed.iter().any(|other| other.person != member) {
                self.model.expose();
            }
            printed.push(Printed { person: member, step: self.model.step, names });
        }

        // A batch may have the rest of a corrected rename, under new ids that no command prints.
        if let Some(batch) = result["batches"][0].as_str().filter(|_| !self.renames.is_empty()) {
            let line = format!("proposals ourclub --batch {batch} --json");
            let list = self.machines.attempt(member, &line).stdout;
            let list: Value = serde_json::from_slice(&list).unwrap_or_default();
            for operation in items(&list["operations"]) {
                let names = vec![text(&operation["owner"])];
                let part = Printed { person: member, step: self.model.step, names };
                self.printed.entry(text(&operation["id"])).or_insert_with(|| vec![part]);
            }
        }
    }

    /// Begins a step of the model with a request. Returns false if it only repeats an earlier request.
    pub fn note_request(&mut self, person: usize, result: &Value) -> bool {
        self.model.step += 1;
        let Some(id) = result["id"].as_str() else { return true };
        self.machines.remark(&format!("step {}: {}", self.model.step, &id[..8]));
        if self.printed.contains_key(id) {
            return false;
        }

        let mut names: Vec<String> = diff_lines(result).map(|line| name_in(&line)).collect();
        names.dedup();
        self.printed.insert(id.to_owned(), vec![Printed { person, step: self.model.step, names }]);
        self.machines.deliver(id);
        true
    }

    /// Notes the failures that a member reads.
    pub fn read_inbox(&mut self, member: usize) -> Inbox {
        let inbox = self.ask(member, "inbox").unwrap();

        let mut failed = BTreeMap::new();
        for setback in items(&inbox["setbacks"]) {
            let id = text(&setback["id"]);
            let can_retry = setback["can_retry"] == true;
            self.machines.remark(&format!("{} {}", &id[..8], setback["reason"]));
            if !can_retry && !self.is_over {
                continue;
            }

            // A batch also has the rest of an earlier batch that it has corrected.
            let mut parts = self.parts_of(member, &id);
            for operation in items(&setback["operations"]) {
                let printed = self.printed.get(&text(operation)).into_iter().flatten();
                parts.extend(printed.filter(|it| it.person == member).cloned());
            }

            for printed in parts {
                for name in &printed.names {
                    self.model.tell(member, printed.step, name);
                }
                if can_retry {
                    failed.insert(id.clone(), printed.step);
                }
            }
        }

        for notice in items(&inbox["notices"]).iter().filter(|it| it["kind"] == "overridden") {
            self.machines.remark(&text(&notice["text"]));
            for taken_back in self.taken_back.extract_if(.., |it| notice["id"] == it.id) {
                self.model.allow(&taken_back.name);
            }
        }

        let page = &inbox["pages"][0];
        let mut failed = Vec::from_iter(failed);
        failed.sort_by_key(|(_, step)| *step);
        let inbox = Inbox {
            offered: ids_in_order(&[&page["batches"], &page["operations"]]),
            requests: ids_in_order(&[&page["petitions"]]),
            failed: failed.into_iter().map(|(id, _)| id).collect(),
        };

        for id in &inbox.offered {
            self.remember(OldCommand::Vote(id.clone()));
        }
        for id in &inbox.failed {
            self.remember(OldCommand::Retry { author: member, id: id.clone() });
        }
        inbox
    }

    /// The commands of a member that a proposal or batch stands for.
    pub fn parts_of(&mut self, member: usize, id: &str) -> Vec<Printed> {
        if !self.printed.contains_key(id) {
            self.look_up_batch(member, id);
        }

        let operations = self.batches.get(id).into_iter().flatten().map(String::as_str);
        let printed = operations.chain([id]).filter_map(|id| self.printed.get(id)).flatten();
        printed.filter(|it| it.person == member).cloned().collect()
    }

    /// No command prints the batch that takes a correction along with the rest of an earlier batch.
    fn look_up_batch(&mut self, member: usize, id: &str) {
        let line = format!("proposals ourclub --batch {id} --json");
        let list = self.machines.attempt(member, &line).stdout;
        let list: Value = serde_json::from_slice(&list).unwrap_or_default();
        let operations = items(&list["operations"]);

        // The rest has new ids, so the correction gives the batch its step. A batch that grants a request has no correction.
        let known = operations.iter().filter_map(|it| self.printed.get(&text(&it["id"]))).flatten();
        let step = known.filter(|it| it.person == member).map(|it| it.step).max();
        let names = operations.iter().map(|it| text(&it["owner"])).collect();
        let printed = step.map(|step| Printed { person: member, step, names });
        self.printed.insert(id.to_owned(), Vec::from_iter(printed));
    }

    pub fn read_inboxes(&mut self) {
        for member in 0..self.members {
            self.read_inbox(member);
        }
    }

    /// Prints each report that differs with the compared program, on the shared machine and on the offline machines.
    pub fn compare_programs(&mut self) {
        if comparison::compared_program().is_none() {
            return;
        }

        let keys = Vec::from_iter((0..self.members).map(key_name));
        let mut ids = Vec::from_iter(self.printed.keys().map(String::as_str));
        ids.sort_unstable();
        let names = self.printed.values().flatten().flat_map(|printed| &printed.names);
        let lines = comparison::list_reports(&keys, &ids, &names.map(String::as_str).collect());

        let offline = (0..self.members).filter(|member| self.people[*member].is_offline);
        for person in [ZOE].into_iter().chain(offline) {
            for difference in self.machines.find_differences(person, &lines) {
                println!("# This differs after step {}: {difference}", self.model.step);
                self.differences += 1;
            }
        }
    }

    pub fn come_back(&mut self, member: usize) {
        self.machines.come_back(member);
        self.forget_records();

        // A seal that was waiting for her machine is decided before the next seal.
        if !self.taken_back.is_empty() && self.online().len() + 1 == self.members {
            self.machines.seal();
        }

        let own = self.export(member);
        self.read_inbox(member);
        self.machines.rejoin(member);
        self.people[member].is_offline = false;
        self.check_taken_back(&own);
    }

    /// A change that lacks votes is served only if a seal has overridden a withdrawal, and then its voter has to be told.
    pub fn check_taken_back(&mut self, served: &BTreeSet<Record>) {
        let is_due = |it: &&TakenBack| {
            served.iter().any(|[name, ..]| *name == it.name)
                && it.voters.iter().all(|voter| !self.people[*voter].is_offline)
        };
        let due: Vec<_> = self
            .taken_back
            .iter()
            .filter(is_due)
            .map(|it| (it.id.clone(), it.voters.clone()))
            .collect();

        for (id, voters) in due {
            for voter in voters {
                self.read_inbox(voter);
            }
            let is_told = self.taken_back.iter().all(|it| it.id != id);
            assert!(is_told, "{id} is final without its votes, and no voter is told");
        }
    }

    /// All members meet, and approve what they are offered. Then the records have to agree with the model.
    pub fn finish(&mut self) {
        for member in 0..self.members {
            if self.people[member].is_offline {
                self.come_back(member);
            }
        }

        let mut idle = 0;
        for turn in 0.. {
            assert!(turn < TURNS_MAX, "the inboxes never become empty");
            idle = if self.decide(turn % self.members, 100) { 0 } else { idle + 1 };
            if idle == self.members {
                break;
            }
        }

        self.machines.seal();
        self.forget_records();
        self.is_over = true;
        let served = self.records(0);
        self.check_taken_back(&served);

        // Most stories need no further reading.
        if !self.model.faults(&served).is_empty() {
            self.read_inboxes();
        }

        let begun = clock::ticks();
        loop {
            let faults = self.faults(&served);
            if faults.is_empty() {
                return;
            }

            let waited = Duration::from_millis(clock::ticks() - begun);
            let may_wait = waited < self.machines.news_delay();
            assert!(may_wait, "{}\nserved:\n{}", faults.join("\n"), zone_text(&served));
            clock::pause(Duration::from_secs(2));
        }
    }

    /// The model's faults, once the requester and the job have read the states of their requests.
    fn faults(&mut self, served: &BTreeSet<Record>) -> Vec<String> {
        if self.printed.values().flatten().all(|printed| printed.person < self.members) {
            return self.model.faults(served);
        }

        let output = self.machines.attempt(ZOE, "request status --json");
        let requests: Value = serde_json::from_slice(&output.stdout).unwrap();

        let mut model = self.model.clone();
        let mut faults = Vec::new();
        for request in items(&requests) {
            let id = text(&request["id"]);
            let state = (text(&request["state"]), request["operation_state"].as_str());
            self.machines.remark(&format!("{} {state:?}", &id[..8]));
            let Some([printed]) = self.printed.get(&id).map(Vec::as_slice) else { continue };

            match (state.0.as_str(), state.1) {
                ("taken up", Some("sealed" | "ratified")) => {}
                // No inbox shows a request while the page has what it asks for. The model checks that the page has that.
                ("waiting", _) => {}
                // The requester competes with no one, so she must not lose to herself.
                _ if printed.person == ZOE && !self.may_requests_fail => {}
                // Her later request has to include a request that it replaces.
                _ if printed.person == ZOE && request["reason"] == "replaced by a later change" => {
                }
                ("taken up", Some(_)) | ("refused" | "expired" | "withdrawn", _) => {
                    for name in &printed.names {
                        model.tell(printed.person, printed.step, name);
                    }
                }
                _ => faults.push(format!("the author of {id} does not learn its fate: {state:?}")),
            }
        }

        faults.extend(model.faults(served));
        faults
    }
}

/// Reads `NAME TYPE DATA`, as [`ZONE`] has it.
fn record_of(line: &str) -> Record {
    match line.split(' ').collect::<Vec<_>>()[..] {
        [name, "TXT", data] => [name.to_owned(), "TXT".to_owned(), format!("{data:?}")],
        [name, rtype, data] => [name, rtype, data].map(String::from),
        _ => panic!("{line} is no record"),
    }
}

/// The lines like `+ nas 3600 A 192.0.2.1` of a proposal, a batch or a request.
pub fn diff_lines(result: &Value) -> impl Iterator<Item = String> {
    let parts =
        [result].into_iter().chain(items(&result["changes"])).chain(items(&result["first"]));
    parts.flat_map(|part| items(&part["diff"])).map(text)
}

pub fn name_in(diff_line: &str) -> String {
    diff_line.split(' ').nth(1).unwrap_or_default().to_owned()
}

fn ids_in_order(lists: &[&Value]) -> Vec<String> {
    let mut all: Vec<&Value> = lists.iter().flat_map(|list| items(list)).collect();
    all.sort_by_cached_key(|item| {
        let lines = diff_lines(item).filter(|line| !line.contains("._owners"));
        lines.collect::<BTreeSet<String>>()
    });
    all.into_iter().map(|item| text(&item["id"])).collect()
}
