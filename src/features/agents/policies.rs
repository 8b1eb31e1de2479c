//! Keeps the policies of the own agents, and rejects the tasks of other senders (A8).

use std::{path::PathBuf, sync::Arc};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::Timestamp,
};
use djdns_governance::Governance;

use super::{
    Agents,
    own::OwnAgent,
    policy::{Policy, PolicyChange, Sender, find_node_owners},
    rows::{Change, Job, SenderRefusal},
};

impl Agents {
    /// The policy of an own agent. Without a program, it admits no sender.
    pub(crate) fn policy(&self, agent: &PublicKey) -> Policy {
        self.policies.get(&agent.raw()).map_or_default(|policy| Policy::clone(policy))
    }

    /// The own agents that have a program, each with its policy.
    pub(crate) fn workers(&self) -> impl Iterator<Item = (&OwnAgent, Policy)> {
        let workers = self.own().filter(|agent| agent.program.is_some());
        workers.map(|agent| (agent, self.policy(&agent.public())))
    }

    /// Notes that `status` has named the agents that a migration has closed or restricted.
    pub(crate) fn mark_closings_reported(&mut self) {
        for policy in self.policies.values_mut() {
            if policy.is_closing_unreported || policy.is_restriction_unreported {
                let policy = Arc::make_mut(policy);
                policy.is_closing_unreported = false;
                policy.is_restriction_unreported = false;
                self.changes.push(Change::Own);
            }
        }
    }

    pub(crate) fn set_policy(&mut self, agent: &PublicKey, policy: Policy) {
        self.policies.insert(agent.raw(), Arc::new(policy));
        self.changes.push(Change::Own);
    }

    /// Applies a choice of the owner to an existing agent.
    pub(crate) fn change_policy(&mut self, agent: &OwnAgent, change: PolicyChange) {
        let key = agent.public();
        self.set_policy(&key, self.policy(&key).with_change(change, agent.page.is_some()));
        self.changes.push(Change::Restriction);
    }

    /// Lets the own agents of a page belong to its successor, whose participants then count (A8).
    pub(crate) fn move_to_successor_page(&mut self, old: &Id, new: Id) {
        for (key, agent) in
            self.own.clone().into_iter().filter(|(_, agent)| agent.page == Some(*old))
        {
            let mut moved = OwnAgent::clone(&agent);
            moved.page = Some(new);
            self.own.insert(key, Arc::new(moved));
            self.changes.push(Change::Own);
        }
    }

    /// The key directories of all owners.
    pub(crate) fn key_dirs(&self) -> Vec<PathBuf> {
        self.policies.values().filter_map(|policy| policy.key_dir.clone()).collect()
    }

    /// Rejects the open tasks whose senders may not give them. `pages` returns the stored pages. `is_former` says whether a
    /// machine belongs to a person who has left a page.
    pub(crate) fn reject_unauthorized_tasks(
        &mut self,
        pages: &dyn Fn() -> Vec<Governance>,
        is_former: &dyn Fn(&Governance, &PublicKey) -> bool,
        now: Timestamp,
    ) {
        let mut stored: Option<Vec<Governance>> = None;
        let mut refusal = |job: &Job| {
            let agent = self.own_agent(&PublicKey::from_prevalidated(job.agent))?;
            let policy = self.policy(&agent.public());
            let pages = &*stored.get_or_insert_with(pages);
            let from = PublicKey::from_prevalidated(job.from);
            let has_left = || {
                let page = pages.iter().find(|page| Some(page.page().id()) == agent.page);
                let home = self.sender_home_node(&from).filter(|_| self.own_agent(&from).is_none());
                page.zip(home).is_some_and(|(page, home)| is_former(page, &home))
            };
            let admits = |sender: &Sender| {
                // A key that was chosen for a member ends with her membership.
                self.is_sender_allowed(agent, *sender, job.from, pages)
                    && !(matches!(sender, Sender::Key(_)) && has_left())
            };
            match (policy.only_from.iter().any(admits), &policy.only_from[..]) {
                (true, _) => policy.is_paused.then_some(SenderRefusal::Paused),
                (false, [Sender::Participants]) => Some(SenderRefusal::NotParticipant),
                (false, [Sender::ThisMachine]) => Some(SenderRefusal::OtherMachine),
                (false, _) => Some(SenderRefusal::NotChosen),
            }
        };
        let open = self.jobs.iter().filter(|(_, job)| !job.state.is_final());
        let refused: Vec<(Id, SenderRefusal)> =
            open.filter_map(|(id, job)| Some((*id, refusal(job)?))).collect();
        for (id, why) in refused {
            self.reject_unauthorized_job(&id, &why.to_string(), now);
        }
    }

    fn is_sender_allowed(
        &self,
        agent: &OwnAgent,
        sender: Sender,
        from: RawKey,
        pages: &[Governance],
    ) -> bool {
        let from = PublicKey::from_prevalidated(from);
        let home = self.sender_home_node(&from);
        match sender {
            Sender::Anyone => true,
            Sender::ThisMachine => self.own_agent(&from).is_some(),
            Sender::Participants => {
                let page = pages.iter().find(|page| Some(page.page().id()) == agent.page);
                let page = page.filter(|page| !page.page().is_demonstration());
                self.own_agent(&from).is_some()
                    || page.zip(home).is_some_and(|(page, home)| page.is_members_machine(&home))
            }
            Sender::Key(key) => {
                let key = PublicKey::from_prevalidated(key);
                from == key
                    || home.is_some_and(|home| {
                        home == key || find_node_owners(&home, pages).contains(&key)
                    })
            }
        }
    }
}
