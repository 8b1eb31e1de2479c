//! Members change names at random, each on her own machine. In the end the records have to agree with the model.

use std::collections::{BTreeSet, HashMap};

use serde_json::Value;

use super::{
    club::{Club, DAY, PEOPLE, Record, items, text, zone_text},
    model::{Model, Wish, values},
};
use crate::support::random::Random;

const NAMES: [&str; 3] = ["nas", "www", "git"];
const TYPES: [&str; 3] = ["A", "AAAA", "TXT"];
/// No action changes `fixed`, so a zone file is never empty.
const ZONE: &str = "fixed A 192.0.2.1\nwww A 192.0.2.2\nwww TXT first\n";
const STEPS: usize = 20;

type Action = fn(&mut Story, usize);

/// What a member can do, and how often.
const ACTIONS: [(Action, usize); 11] = [
    (Story::set, 5),
    (Story::add, 3),
    (Story::delete, 2),
    (Story::apply, 3),
    (Story::publish, 1),
    (Story::withdraw, 1),
    (Story::approve, 4),
    (Story::reject, 1),
    (Story::leave_or_return, 2),
    (Story::seal, 2),
    (Story::let_weeks_pass, 1),
];

#[derive(Clone, Default)]
struct Member {
    is_offline: bool,
    /// Whether the host has news for her machine.
    is_behind: bool,
    /// Her last zone file.
    file: Option<BTreeSet<Record>>,
    /// The ids that her last command printed.
    last: Vec<String>,
}

/// A member's command has printed this proposal or batch.
#[derive(Clone)]
struct Printed {
    member: usize,
    step: usize,
    names: Vec<String>,
}

struct Story {
    club: Club,
    model: Model,
    random: Random,
    members: Vec<Member>,
    printed: HashMap<String, Vec<Printed>>,
    /// The proposals that were printed with each batch. A later batch may have the same proposals.
    batches: HashMap<String, Vec<String>>,
    /// The name that the members are busy with.
    name: &'static str,
    values: usize,
}

impl Story {
    fn new(seed: u64) -> Story {
        let mut random = Random::new(seed);
        let size = 3 + random.below(3);

        // With three voters, a proposal can have another member's approval and still be open.
        let voters = if size > 3 && random.percent(40) { 3 } else { 2 };
        let mut club = Club::new(size, ZONE, &format!("--param min_voters={voters}"));
        for person in &PEOPLE[..size] {
            club.add_machine(person);
        }

        let model = Model::new(club.records("host"));
        Story {
            club,
            model,
            random,
            members: vec![Member::default(); size],
            printed: HashMap::new(),
            batches: HashMap::new(),
            name: NAMES[0],
            values: 0,
        }
    }

    fn play(&mut self) {
        let actions: Vec<Action> =
            ACTIONS.iter().flat_map(|(action, weight)| vec![*action; *weight]).collect();

        // A member often stays at one name, and so corrects herself.
        let mut member = 0;
        for _ in 0..STEPS {
            if self.random.percent(50) {
                member = self.random.below(self.members.len());
            }
            if self.random.percent(30) {
                self.name = *self.random.pick(&NAMES);
            }

            self.receive(member);
            self.random.pick(&actions)(self, member);
        }
    }

    /// All members meet, and approve what they are offered.
    fn finish(mut self) {
        let everyone = 0..self.members.len();
        for member in everyone.clone() {
            if self.members[member].is_offline {
                self.leave_or_return(member);
            }
        }

        self.model.expose();
        while everyone
            .clone()
            .map(|member| self.club.approve_all("host", PEOPLE[member]))
            .sum::<usize>()
            > 0
        {}
        self.seal(0);
        self.read_inboxes();

        let served = self.club.records("host");
        for member in everyone {
            assert_eq!(self.club.records(PEOPLE[member]), served, "at {}'s", PEOPLE[member]);
        }
        let faults = self.model.faults(&served);
        assert!(faults.is_empty(), "{}\nserved:\n{}", faults.join("\n"), zone_text(&served));
    }

    fn receive(&mut self, member: usize) {
        let state = &mut self.members[member];
        if state.is_behind && !state.is_offline {
            state.is_behind = false;
            self.club.carry("host", PEOPLE[member]);
        }
    }

    fn send(&mut self, member: usize) {
        if !self.members[member].is_offline {
            self.club.carry(PEOPLE[member], "host");
            for (other, state) in self.members.iter_mut().enumerate() {
                state.is_behind |= other != member;
            }
        }
    }

    fn read_inboxes(&mut self) {
        for member in 0..self.members.len() {
            self.receive(member);
            self.read_inbox(member);
        }
    }

    /// Notes the failures that a member reads, and returns what waits for her vote.
    fn read_inbox(&mut self, member: usize) -> Vec<String> {
        let (offered, failed) = self.club.inbox(PEOPLE[member], PEOPLE[member]);
        self.club.remark(&format!("failed: {failed:?}"));

        for id in offered.iter().chain(&failed) {
            self.note_batch(member, id);
        }

        let batched = failed.iter().filter_map(|id| self.batches.get(id)).flatten();
        for printed in failed.iter().chain(batched).flat_map(|id| &self.printed[id]) {
            for name in printed.names.iter().filter(|_| printed.member == member) {
                self.model.tell(printed.member, printed.step, name);
            }
        }
        offered
    }

    /// Looks up a batch that no command has printed, because it takes a correction along with the rest of an earlier batch.
    fn note_batch(&mut self, member: usize, id: &str) {
        if self.printed.contains_key(id) {
            return;
        }

        let list = self.club.json_on(PEOPLE[member], &format!("proposals ourclub --batch {id}"));
        let mut printed = Vec::new();
        for operation in items(&list["operations"]) {
            let owner = text(&operation["owner"]);
            let mut all: Vec<Printed> = self.printed.values().flatten().cloned().collect();
            all.retain(|it| it.names.contains(&owner));
            all.sort_by_key(|it| it.step);
            printed.extend(self.printed.get(&text(&operation["id"])).cloned().unwrap_or(all));
        }
        self.printed.insert(id.to_owned(), printed);
    }

    /// A value that no record has had.
    fn new_value(&mut self, rtype: &str) -> String {
        self.values += 1;
        match rtype {
            "A" => format!("10.0.0.{}", self.values),
            "AAAA" => format!("2001:db8::{}", self.values),
            _ => format!("\"text{}\"", self.values),
        }
    }

    /// Runs a command that changes names. Returns the records that the member saw before, and the command's result.
    fn change(&mut self, member: usize, line: &str) -> Option<(BTreeSet<Record>, Value)> {
        let person = PEOPLE[member];
        let seen = self.club.records(person);
        let output = self.club.attempt_on(person, &format!("{line} --as {person} --json"));
        if !output.status.success() {
            let said = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
            assert!(said.contains("record to delete"), "{said}");
            return None;
        }

        self.model.step += 1;
        let result: Value = serde_json::from_slice(&output.stdout).unwrap();
        self.note_ids(member, result.get("operation").unwrap_or(&result));
        self.send(member);
        Some((seen, result))
    }

    fn note_ids(&mut self, member: usize, result: &Value) {
        for batch in items(&result["batches"]) {
            self.batches
                .insert(text(batch), items(&result["operations"]).iter().map(text).collect());
        }

        let mut ids = Vec::new();
        if result.get("id").is_some() && result["state"] != "withdrawn" {
            ids.push((text(&result["id"]), vec![text(&result["owner"])]));
        }

        let names: Vec<String> =
            items(&result["changes"]).iter().map(|change| text(&change["owner"])).collect();
        ids.extend(items(&result["batches"]).iter().map(|id| (text(id), names.clone())));
        ids.extend(
            items(&result["operations"]).iter().zip(names).map(|(id, name)| (text(id), vec![name])),
        );

        self.members[member].last = ids.iter().map(|(id, _)| id.clone()).collect();
        self.club.remark(&format!(
            "step {}: {}",
            self.model.step,
            self.members[member].last.join(" ")
        ));
        for (id, names) in ids {
            let printed = self.printed.entry(id).or_default();
            if printed.iter().any(|other| other.member != member) {
                self.model.expose();
            }
            printed.push(Printed { member, step: self.model.step, names });
        }
    }

    fn set_record(&mut self, member: usize, rtype: &str) {
        let value = self.new_value(rtype);
        let (seen, _) = self
            .change(member, &format!("propose ourclub set {} {rtype} {value}", self.name))
            .unwrap();
        self.model.wish(member, self.name, rtype, Wish::Set([value].into()), &seen);
    }

    fn set(&mut self, member: usize) {
        let rtype = *self.random.pick(&TYPES);
        self.set_record(member, rtype);
    }

    fn add(&mut self, member: usize) {
        let rtype = *self.random.pick(&TYPES);
        let value = self.new_value(rtype);
        let (seen, _) = self
            .change(member, &format!("propose ourclub add {} {rtype} {value}", self.name))
            .unwrap();
        self.model.wish(member, self.name, rtype, Wish::Add(value), &seen);
    }

    fn delete(&mut self, member: usize) {
        let only = *self.random.pick(&["", "A", "TXT"]);
        let Some((seen, _)) =
            self.change(member, &format!("propose ourclub delete {} {only}", self.name))
        else {
            return;
        };

        for rtype in
            TYPES.into_iter().chain(["SITE"]).filter(|rtype| only.is_empty() || *rtype == only)
        {
            self.model.wish(member, self.name, rtype, Wish::Set([].into()), &seen);
        }
    }

    /// Edits her last zone file or the served records, and applies the result.
    fn apply(&mut self, member: usize) {
        let last = self.members[member].file.take().filter(|_| self.random.percent(70));
        let mut file = last.unwrap_or_else(|| self.club.records(PEOPLE[member]));
        file.retain(|[name, rtype, _]| {
            rtype != "SITE" && (name == "fixed" || self.random.percent(75))
        });
        for _ in 0..self.random.below(4) {
            let name = *self.random.pick(&NAMES);
            let rtype = *self.random.pick(&TYPES);
            file.insert([name.into(), rtype.into(), self.new_value(rtype)]);
        }

        self.club.write("zone", &zone_text(&file));
        let (seen, _) = self.change(member, "propose ourclub apply zone").unwrap();
        for name in NAMES {
            for rtype in TYPES {
                self.model.wish(member, name, rtype, Wish::Set(values(&file, name, rtype)), &seen);
            }
        }
        self.members[member].file = Some(file);
    }

    fn publish(&mut self, member: usize) {
        let page = self.new_value("TXT");
        self.club.write("site/index.html", &page);

        let (seen, site) =
            self.change(member, &format!("site publish site {}.ourclub", self.name)).unwrap();
        self.model.wish(
            member,
            self.name,
            "SITE",
            Wish::Set([text(&site["version"])].into()),
            &seen,
        );
    }

    fn withdraw(&mut self, member: usize) {
        let person = PEOPLE[member];
        for id in std::mem::take(&mut self.members[member].last) {
            if self
                .club
                .attempt_on(person, &format!("vote ourclub {id} --withdraw --as {person}"))
                .status
                .success()
            {
                for name in &self.printed[&id][0].names {
                    self.model.withdraw(member, name);
                }
            }
        }
        self.send(member);
    }

    fn vote(&mut self, member: usize, option: &str) {
        let person = PEOPLE[member];
        let mut offered = self.read_inbox(member);

        // Ids differ from run to run, and steps do not.
        offered.sort_by_key(|id| self.printed[id][0].step);
        offered.retain(|_| self.random.percent(70));
        if !offered.is_empty() {
            self.model.expose();
            self.club.run_on(
                person,
                &format!("vote ourclub {} {option} --as {person}", offered.join(" ")),
            );
            self.send(member);
        }
    }

    fn approve(&mut self, member: usize) {
        self.vote(member, "");
    }

    fn reject(&mut self, member: usize) {
        self.vote(member, "--reject");
    }

    fn leave_or_return(&mut self, member: usize) {
        // Votes on the present changes can cross their withdrawal.
        self.model.expose();
        self.members[member].is_offline ^= true;
        self.receive(member);
        self.send(member);
    }

    fn seal(&mut self, _: usize) {
        self.club.seal();
        for state in &mut self.members {
            state.is_behind = true;
        }
    }

    fn let_weeks_pass(&mut self, member: usize) {
        let days = 7 * (2 + self.random.below(3) as i64);
        self.club.wait(days * DAY, &[&["host"], &PEOPLE[..self.members.len()]].concat());
        self.seal(member);
        self.read_inboxes();
    }
}

#[test]
fn an_a_and_then_an_aaaa_record_both_arrive() {
    let mut story = Story::new(0);
    story.set_record(0, "A");
    story.set_record(0, "AAAA");
    story.finish();
}

#[test]
fn every_change_is_served_replaced_or_reported() {
    let first = Random::seed(1);
    let count = std::env::var("DJDNS_SEEDS").map_or(3, |count| count.parse().unwrap());

    let fails = |seed: &u64| {
        println!("# DJDNS_SEED={seed} DJDNS_SEEDS=1");
        let play = || {
            let mut story = Story::new(*seed);
            story.play();
            story.finish();
        };
        std::panic::catch_unwind(play).is_err()
    };
    let failed: Vec<u64> = (first..first + count).filter(fails).collect();
    assert!(failed.is_empty(), "these seeds failed: {failed:?}");
}
