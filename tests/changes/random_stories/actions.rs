//! What the people of a story can do.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    machines::{JOB, ZOE},
    model::{FollowPolicy, TYPES},
    story::{SHOP, Story, TakenBack, diff_lines, is_partly_approved, name_in},
};
use crate::changes::club::{Record, text, zone_text};

const NAMES: [&str; 3] = ["nas", "www", "git"];
/// Renames move a record between these names.
const RENAMED: [&str; 2] = ["cam", "door"];
const STEPS: usize = 12;

/// The number is a member.
type Action = fn(&mut Story, usize);

/// Each action, and how often it is chosen.
const ACTIONS: [(Action, usize); 19] = [
    (Story::set, 5),
    (Story::add, 3),
    (Story::delete, 2),
    (Story::import, 2),
    (Story::import_with_rival, 1),
    (Story::rename, 3),
    (Story::publish, 1),
    (Story::withdraw, 1),
    (Story::retry, 3),
    (Story::request, 3),
    (Story::run_job, 2),
    (Story::approve, 7),
    (Story::reject, 1),
    (Story::take_vote_back, 1),
    (Story::pass_and_take_back, 2),
    (Story::leave_or_return, 3),
    (Story::seal, 2),
    (Story::let_weeks_pass, 1),
    (Story::compete, 1),
];

impl Story {
    pub fn play(&mut self) {
        let actions: Vec<Action> =
            ACTIONS.iter().flat_map(|(action, weight)| vec![*action; *weight]).collect();

        // A member often stays at one name, and so corrects herself.
        let mut member = 0;
        for step in 1..=STEPS {
            if self.random.percent(50) {
                member = self.random.below(self.members);
            }
            if self.random.percent(25) {
                self.name = *self.random.pick(&NAMES);
            }

            if self.people[member].is_offline && !self.allows_crossing {
                self.come_back(member);
            }
            self.random.pick(&actions)(self, member);

            if self.random.percent(40) {
                self.run_old_command();
            }
            if step % 3 == 0 {
                self.compare_programs();
            }
        }
    }

    /// Another member who is online.
    pub fn other(&mut self, member: usize) -> usize {
        let mut others = self.online();
        others.retain(|other| *other != member);
        *self.random.pick(&others)
    }
}

/// Changes by members.
impl Story {
    /// Returns the result of the command.
    pub fn set_record(&mut self, member: usize, name: &str, rtype: &str) -> Value {
        let seen = self.records(member);
        let value = self.new_value(rtype);
        let result =
            self.propose_new(member, &format!("set --page ourclub {name} {rtype} {value}"));

        self.note_proposal(member, &result);
        self.model.wish(member, name, rtype, FollowPolicy::Set([value].into()), &seen);
        result
    }

    fn set(&mut self, member: usize) {
        let rtype = *self.random.pick(&TYPES);
        self.set_record(member, self.name, rtype);
    }

    fn add(&mut self, member: usize) {
        let seen = self.records(member);
        let rtype = *self.random.pick(&TYPES);
        let value = self.new_value(rtype);
        let line = format!("add --page ourclub {} {rtype} {value}", self.name);
        let result = self.propose_new(member, &line);

        self.note_proposal(member, &result);
        self.model.wish(member, self.name, rtype, FollowPolicy::Add(value), &seen);
    }

    fn delete(&mut self, member: usize) {
        let seen = self.records(member);
        let only = *self.random.pick(&["", "A", "TXT"]);
        let result = match self.act(member, &format!("delete --page ourclub {} {only}", self.name))
        {
            Ok(result) => result,
            Err(said) => return assert!(said.contains("record to delete"), "{said}"),
        };

        self.note_proposal(member, &result);
        for rtype in TYPES.into_iter().chain(["SITE"]) {
            if only.is_empty() || rtype == only {
                self.model.delete(member, self.name, rtype, &seen);
            }
        }
        if self.people[member].last.is_empty() {
            self.model.take_rename_back(member, self.name);
        }
    }

    /// Edits a person's last zone file, or the served records, and writes the result. Returns it with the served records
    /// that a file speaks for.
    fn edit_file(&mut self, person: usize) -> (BTreeSet<Record>, BTreeSet<Record>) {
        let mut seen = self.records(person);
        seen.retain(|[name, rtype, _]| rtype != "SITE" && name != SHOP);

        let last = self.people[person].file.take().filter(|_| self.random.percent(70));
        let mut file = last.unwrap_or_else(|| seen.clone());
        file.retain(|[name, ..]| !NAMES.contains(&name.as_str()) || self.random.percent(75));
        for _ in 0..self.random.below(4) {
            let name = *self.random.pick(&NAMES);
            let rtype = *self.random.pick(&TYPES);
            file.insert([name.into(), rtype.into(), self.new_value(rtype)]);
        }

        self.machines.write("zone", &zone_text(&file));
        self.people[person].file = Some(file.clone());
        (file, seen)
    }

    fn import(&mut self, member: usize) {
        let (file, seen) = self.edit_file(member);
        let result = self.act(member, "names ourclub import zone --yes").unwrap();

        self.note_proposal(member, &result);
        self.model.import(member, &file, &seen);
    }

    fn import_with_rival(&mut self, member: usize) {
        self.import(member);
        let rival = self.other(member);
        self.import(rival);
    }

    /// Two members change one name. The second change passes, and the first author tries again.
    fn compete(&mut self, member: usize) {
        self.set(member);
        self.pass_rival(member);
        self.retry(member);
    }

    /// Another member changes the present name, and gets the votes of all but this member.
    fn pass_rival(&mut self, member: usize) {
        let rival = self.other(member);
        let id = text(&self.set_record(rival, self.name, "A")["id"]);

        let mut voters = self.online();
        voters.retain(|voter| ![member, rival].contains(voter));
        for voter in voters.into_iter().take(self.voters - 1) {
            self.vote(voter, std::slice::from_ref(&id), "--approve");
        }
    }

    fn rename(&mut self, member: usize) {
        let seen = self.records(member);
        let has_records = |name: &str| seen.iter().any(|[owner, ..]| owner == name);
        let [first, second] = RENAMED;
        let (old, new) = match self.random.percent(25) {
            true => (self.name, *self.random.pick(&NAMES)),
            false if has_records(first) => (first, second),
            false => (second, first),
        };

        // The model cannot read a site from the differences.
        if self.sites.contains(old) {
            return;
        }
        let Ok(result) = self.act(member, &format!("names rename {old}.ourclub {new}")) else {
            return;
        };

        self.note_proposal(member, &result);
        self.model.link(old, new);
        self.model.rename(member, old, &records_in(&result, "+"), &seen);

        let batch = result["batches"][0].as_str().map(String::from);
        self.renames.extend(batch.clone().map(|batch| (batch, (old, new))));

        // The next changes correct the rename, or compete with it.
        self.name = new;
        if self.random.percent(40) {
            self.pass_rival(member);
        } else if let Some(batch) = batch.filter(|_| self.random.percent(50)) {
            self.object(member, batch);
        }
    }

    /// Another member rejects a proposal, and its author corrects it.
    fn object(&mut self, author: usize, id: String) {
        if self.people[author].is_offline {
            return;
        }

        let objector = self.other(author);
        self.vote(objector, &[id], "--reject");
        self.set_record(author, self.name, "A");
    }

    fn publish(&mut self, member: usize) {
        let seen = self.records(member);
        let page = self.new_value("TXT");
        self.machines.write("site/index.html", &page);
        let site =
            self.propose_new(member, &format!("site publish site {}.ourclub --yes", self.name));

        self.note_proposal(member, &site);
        self.sites.insert(self.name);
        let wish = FollowPolicy::Set([text(&site["version"])].into());
        self.model.wish(member, self.name, "SITE", wish, &seen);
    }

    fn withdraw(&mut self, member: usize) {
        let Some(id) = std::mem::take(&mut self.people[member].last).into_iter().next() else {
            return;
        };

        if self.act(member, &format!("vote ourclub {id} --withdraw")).is_ok() {
            for name in &self.printed[&id][0].names {
                self.model.withdraw(member, name);
            }
        }
    }

    fn retry(&mut self, member: usize) {
        let Some(id) = self.read_inbox(member).failed.pop() else { return };
        self.retry_proposal(member, &id);
    }

    pub fn retry_proposal(&mut self, member: usize, id: &str) {
        let seen = self.records(member);
        let Ok(result) = self.act(member, &format!("retry {id} --yes")) else { return };
        self.note_proposal(member, &result);

        let mut names: Vec<String> = diff_lines(&result).map(|line| name_in(&line)).collect();
        names.extend(self.parts_of(member, id).into_iter().flat_map(|printed| printed.names));
        let differences = ["+", "-"].map(|sign| records_in(&result, sign));
        self.model.retry(member, &names, differences, &seen).unwrap();
    }
}

/// Requests by people without a vote.
impl Story {
    /// The requester changes her name up to three times in a row.
    fn request(&mut self, _: usize) {
        for _ in 0..=self.random.below(3) {
            let seen = self.records(ZOE);
            let rtype = *self.random.pick(&["A", "AAAA"]);
            let value = self.new_value(rtype);
            let (verb, wish) = match self.random.percent(60) {
                true => ("set", FollowPolicy::Set([value.clone()].into())),
                false => ("add", FollowPolicy::Add(value.clone())),
            };

            let result = self.propose_new(ZOE, &format!("{verb} {SHOP}.ourclub {value}"));
            self.note_request(ZOE, &result);
            self.model.wish(ZOE, SHOP, rtype, wish, &seen);
        }
    }

    fn run_job(&mut self, _: usize) {
        let (file, seen) = self.edit_file(JOB);
        match self.act(JOB, "request ourclub apply zone --whole") {
            Ok(result) if self.note_request(JOB, &result) => {
                self.model.request_file(JOB, &file, &seen);
            }
            Ok(_) => {}
            Err(said) => assert!(said.contains("rejected") || said.contains("refused"), "{said}"),
        }
    }

    /// Proposes a request, or refuses it if that is not possible.
    fn grant(&mut self, member: usize, id: &str) {
        let job_step = match self.printed.get(id).map(Vec::as_slice) {
            Some([printed]) if printed.person == JOB => Some(printed.step),
            _ => None,
        };
        let served = job_step.map(|_| self.records(member));

        self.model.expose();
        if self.act(member, &format!("propose ourclub --from-request {id}")).is_err() {
            return self.refuse(member, id);
        }

        if let Some((step, served)) = job_step.zip(served) {
            self.model.take_up(step, &served);
        }
    }

    /// The request may have been withdrawn meanwhile.
    fn refuse(&mut self, member: usize, id: &str) {
        let _ = self.act(member, &format!("requests ourclub {id} --refuse --yes --reason no"));
    }
}

/// Votes.
impl Story {
    /// Returns false if a proposal has ended meanwhile.
    fn vote(&mut self, member: usize, ids: &[String], choice: &str) -> bool {
        self.model.expose();
        match self.act(member, &format!("vote ourclub {} {choice} --yes", ids.join(" "))) {
            Ok(_) if choice == "--approve" => self.people[member].approved.extend_from_slice(ids),
            Ok(_) => self.take_own_parts_back(member, ids),
            Err(said) if is_partly_approved(&said) => {
                self.people[member].approved.extend_from_slice(ids);
            }
            Err(said) => {
                assert!(said.contains("is closed"), "{said}");
                return false;
            }
        }
        true
    }

    /// A member who rejects a proposal, or withdraws her vote, may have proposed the same herself.
    fn take_own_parts_back(&mut self, member: usize, ids: &[String]) {
        for id in ids {
            if !self.printed.contains_key(id) {
                continue;
            }
            for name in self.parts_of(member, id).into_iter().flat_map(|printed| printed.names) {
                self.model.withdraw(member, &name);
            }
        }
    }

    /// Approves so many percent of a member's inbox. Returns whether anything was there.
    pub fn decide(&mut self, member: usize, percent: usize) -> bool {
        let mut inbox = self.read_inbox(member);
        let is_empty = inbox.offered.is_empty() && inbox.requests.is_empty();

        inbox.offered.retain(|_| self.random.percent(percent));
        if !inbox.offered.is_empty() {
            self.vote(member, &inbox.offered, "--approve");
        }

        inbox.requests.retain(|_| self.random.percent(percent));
        for id in &inbox.requests {
            self.grant(member, id);
        }

        // With these votes, a change is no longer one that lacks them.
        for taken_back in self.taken_back.extract_if(.., |it| inbox.offered.contains(&it.id)) {
            self.model.allow(&taken_back.name);
        }
        !is_empty
    }

    fn approve(&mut self, member: usize) {
        self.decide(member, 70);
    }

    fn reject(&mut self, member: usize) {
        let mut inbox = self.read_inbox(member);
        self.may_requests_fail = true;

        inbox.offered.retain(|_| self.random.percent(70));
        if !inbox.offered.is_empty() {
            self.vote(member, &inbox.offered, "--reject");
        }
        if let Some(id) = inbox.requests.first().filter(|_| self.random.percent(50)) {
            self.refuse(member, id);
        }
    }

    fn take_vote_back(&mut self, member: usize) {
        let Some(id) = self.people[member].approved.pop() else { return };
        self.may_requests_fail = true;
        self.vote(member, &[id], "--withdraw");
    }

    /// A mistake gets just enough votes, often while a machine is off. Then its voters take their votes back.
    fn pass_and_take_back(&mut self, member: usize) {
        if self.online().len() == self.members && self.random.percent(70) {
            let absent = self.other(member);
            self.leave(absent);
        }

        let mut voters = self.online();
        voters.retain(|voter| *voter != member);
        voters.truncate(self.voters - 1);
        if self.people[member].is_offline || voters.len() + 1 < self.voters {
            return;
        }

        let name = format!("oops{}", self.model.step);
        let id = text(&self.set_record(member, &name, "A")["id"]);
        self.people[member].last.clear();
        for voter in &voters {
            self.act(*voter, &format!("vote ourclub {id}")).unwrap();
        }
        self.machines.begin_seal();

        // A withdrawal on a machine that is offline can be too late for the seal.
        let late = voters[0];
        let is_late = self.allows_crossing && self.online().len() > 2 && self.random.percent(40);
        if is_late {
            self.leave(late);
            self.seal(member);
        }

        voters.push(member);
        let all = voters.len();
        voters.retain(|voter| self.act(*voter, &format!("vote ourclub {id} --withdraw")).is_ok());
        if voters.len() == all {
            self.model.forbid(&name);
        } else {
            self.model.allow(&name);
        }

        if !voters.is_empty() {
            self.taken_back.push(TakenBack { id, name, voters });
        }
        if is_late {
            self.come_back(late);
        }
    }
}

/// Machines and time.
impl Story {
    fn leave(&mut self, member: usize) {
        // Votes on the present changes can cross their withdrawal.
        self.model.expose();
        self.machines.leave(member);
        self.people[member].is_offline = true;
    }

    fn leave_or_return(&mut self, member: usize) {
        if self.people[member].is_offline {
            self.come_back(member);
        } else if self.online().len() > 2 {
            self.leave(member);
        }
    }

    fn seal(&mut self, _: usize) {
        self.machines.seal();
        self.forget_records();
    }

    fn let_weeks_pass(&mut self, member: usize) {
        let days = 7 * (2 + self.random.below(3) as i64);
        if !self.machines.has_clock() {
            return;
        }

        // A machine reports a failure for eight days from the first look of any of its users.
        self.read_inboxes();
        self.may_requests_fail = true;
        self.machines.let_days_pass(days);
        self.seal(member);
    }
}

/// The records that the result of a command adds or removes.
fn records_in(result: &Value, sign: &str) -> Vec<Record> {
    let mut records = Vec::new();
    for line in diff_lines(result) {
        if let [first, name, _, rtype, value] = line.split(' ').collect::<Vec<_>>()[..]
            && first == sign
            && TYPES.contains(&rtype)
        {
            records.push([name, rtype, value].map(String::from));
        }
    }
    records
}
