//! People run a `vote`, `retry` or `undo` command long after it was printed.

use serde_json::Value;

use super::story::{Story, is_partly_approved};
use crate::changes::club::{items, text};

/// A command that a person has read, and may have passed on.
#[derive(Clone, PartialEq)]
pub enum OldCommand {
    /// Any member can run it.
    Vote(String),
    /// Any member can run `propose ourclub revert` for a proposal, which the inbox prints once the proposal is final.
    Revert(String),
    Retry {
        author: usize,
        id: String,
    },
    Undo {
        author: usize,
    },
}

/// The old and the new name of a rename.
pub type Rename = (&'static str, &'static str);

impl Story {
    pub fn remember(&mut self, command: OldCommand) {
        if !self.old_commands.contains(&command) {
            self.old_commands.push(command);
        }
    }

    /// Runs any command that was ever printed. The newest commands are the most likely.
    pub fn run_old_command(&mut self) {
        let count = self.old_commands.len();
        if count == 0 {
            return;
        }
        let among = if self.random.percent(50) { count.min(6) } else { count };
        let command = self.old_commands[count - 1 - self.random.below(among)].clone();

        let member = match command {
            OldCommand::Retry { author, .. } | OldCommand::Undo { author } => author,
            OldCommand::Vote(_) | OldCommand::Revert(_) => self.random.below(self.members),
        };
        if self.people[member].is_offline && !self.allows_crossing {
            self.come_back(member);
        }

        match command {
            OldCommand::Vote(id) => self.run_old_vote(member, &id),
            OldCommand::Revert(id) => self.run_old_revert(member, &id),
            OldCommand::Retry { id, .. } => {
                self.read_inbox(member);
                self.retry_proposal(member, &id);
            }
            OldCommand::Undo { .. } => self.run_undo(member),
        }
    }

    pub fn run_old_vote(&mut self, member: usize, id: &str) {
        let before = self.records(member);
        self.model.expose();
        let result = self.act(member, &format!("vote ourclub {id} --yes"));
        if result.is_err_and(|said| !is_partly_approved(&said)) {
            return;
        }

        // The vote may reopen what an author has taken back, and may pass it against a request.
        self.may_requests_fail = true;
        for author in 0..self.members {
            for printed in self.parts_of(author, id) {
                for name in &printed.names {
                    self.model.reopen(author, printed.step, name);
                }
            }
        }
        for taken_back in self.taken_back.extract_if(.., |it| it.id == id) {
            self.model.allow(&taken_back.name);
        }

        let Some((old, new)) = self.renames.get(id).copied() else { return };
        let after = self.records(member);
        let is_gone = |name: &str| after.iter().all(|[owner, ..]| owner != name);
        let has_left = before.iter().any(|[owner, ..]| owner == old) && is_gone(old);
        let has_arrived = after.iter().any(|[owner, rtype, value]| {
            let is_new = !before.contains(&[owner, rtype, value].map(String::clone));
            owner == new && (is_new || before.contains(&[old, rtype, value].map(String::from)))
        });
        assert!(
            !has_left || has_arrived || self.model.have_votes_crossed,
            "an old vote has applied half of the rename from {old} to {new}"
        );
    }

    fn run_old_revert(&mut self, member: usize, id: &str) {
        let Ok(result) = self.act(member, &format!("propose ourclub revert {id}")) else { return };
        let owners = items(&result["changes"]).iter().chain([&result]);
        let names: Vec<String> =
            owners.filter_map(|it| it["owner"].as_str()).map(String::from).collect();
        self.note_revert(member, &names);
    }

    fn run_undo(&mut self, member: usize) {
        let Ok(result) = self.act(member, "undo --yes") else { return };
        self.may_requests_fail = true;

        let id = text(&result["proposal"]);
        if result["step"] == "revert" {
            let proposed = items(&result["proposed"]).iter().map(text).chain([id]);
            let names: Vec<String> = proposed.flat_map(|id| self.names_of(member, &id)).collect();
            return self.note_revert(member, &names);
        }

        // If she has proposed a request, its author reads the result in `request status`.
        if !self.parts_of(member, &id).is_empty() || self.printed[&id].is_empty() {
            for name in self.names_of(member, &id) {
                self.model.withdraw(member, &name);
            }
        }
    }

    /// The model knows no history, so it cannot say what a revert has to restore.
    fn note_revert(&mut self, member: usize, names: &[String]) {
        self.may_requests_fail = true;
        self.people[member].last.clear();
        self.taken_back.retain(|it| !names.contains(&it.name));
        for name in names {
            self.model.stop_judging(name);
        }
    }

    /// The names that an operation or a batch changes.
    fn names_of(&mut self, member: usize, id: &str) -> Vec<String> {
        let mut list = |options: &str| -> Value {
            let line = format!("proposals ourclub {options} --json");
            serde_json::from_slice(&self.machines.attempt(member, &line).stdout).unwrap_or_default()
        };

        let batch = list(&format!("--batch {id}"));
        let all = list("--all");
        let single = items(&all["operations"]).iter().filter(|it| it["id"] == id);
        items(&batch["operations"]).iter().chain(single).map(|it| text(&it["owner"])).collect()
    }
}
