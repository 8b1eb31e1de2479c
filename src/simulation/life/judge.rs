//! Checks that a club can go on: a quorum stays connected, follows the program's advice, and makes a new change final.

use std::{net::Ipv4Addr, time::Duration};

use djdns_api::problem::{InternalProblem, Problem, ProblemKind, Remedy, stop::PageStall};
use djdns_base::{key::PublicKey, time::to_millis};
use djdns_governance::{ballot::Choice, seal::quorum};
use djdns_page::genesis::Parameters;

use super::{ClubSimulation, RunFailure};
use crate::people;

/// The time in which the new change has to become final.
const FINALITY_DEADLINE: Duration = Duration::from_secs(3600);
/// How often people look at their machines meanwhile (choice).
const STATUS_CHECK_INTERVAL: Duration = Duration::from_secs(10);
/// The time in which the machines finish their last seals and syncs (choice: two intervals between seals, and retries).
const SETTLE_TIME: Duration = Duration::from_secs(150);
/// How long people wait for an absent member before they accept the risk of a fork (choice: machines that are on have synced by then).
const WITNESS_TIMEOUT: Duration = Duration::from_secs(120);
/// How long the lines may be down during a seal (choice: longer than the pause between two requests).
const OUTAGE_TIME: Duration = Duration::from_secs(5);

const LAST_CHANGE_NAME: &str = "last";
const LAST_CHANGE_ADDRESS: Ipv4Addr = Ipv4Addr::new(198, 51, 100, 1);

impl ClubSimulation<'_> {
    pub(super) fn check_progress(&mut self) -> Result<(), RunFailure> {
        let quorum = self.switch_on_quorum()?;

        let mut has_outage = self.happens_with_percent(30);

        let patient_until = self.world.now() + to_millis(WITNESS_TIMEOUT);
        let end = self.world.now() + to_millis(FINALITY_DEADLINE);
        while !quorum.iter().all(|person| self.is_final_for(*person)) {
            if self.world.now() >= end {
                return Err(
                    "a quorum is connected, but a new change is not final after an hour".into()
                );
            }

            let before = self.newest_votes();
            if self.run_until(STATUS_CHECK_INTERVAL, &|life| {
                has_outage && life.newest_votes() != before
            })? {
                self.drop_messages_briefly()?;
                has_outage = false;
            }

            for person in &quorum {
                self.follow_advice(*person)?;
                if self.world.now() >= patient_until {
                    self.end_wait_for_absent(*person, &quorum)?;
                }
                self.vote_on_open_proposals(*person, Choice::Approve)?;
            }
            self.propose_last_change(&quorum)?;
        }

        self.run_for(SETTLE_TIME)?;
        for person in &quorum {
            self.check_not_stopped(*person)?;
        }
        self.world.check_final_state()
    }

    /// Accepts the risk of a fork, if a person's machine says that it waits only for members who never return (S5).
    fn end_wait_for_absent(&mut self, person: usize, quorum: &[usize]) -> Result<(), RunFailure> {
        let Some(node) = self.node_of(person) else { return Ok(()) };
        let is_present = |member: &PublicKey| {
            quorum.iter().any(|other| {
                people::participant_secret_key(self.people[*other].name).public() == *member
            })
        };
        let problems = (self.find_problems)(&node);
        if awaited_members(&problems).is_none_or(|members| members.iter().any(is_present)) {
            return Ok(());
        }

        // Seals that only the absent machines have are what the club has given up.
        let pages = quorum.iter().filter_map(|other| self.page_of(*other));
        let kept = pages.map(|page| page.page().height()).max().unwrap_or_default();
        self.world.seals.retain(|(_, height), _| *height <= kept);

        node.accept_fork_risk(&self.page).map_err(|failure| failure.to_string())?;
        self.world.report_changes_and_check(self.people[person].machine);
        self.log_story_line(format!("{} accepts the risk of a fork", self.people[person].name));
        Ok(())
    }

    /// Loses all messages for a moment. The connections stay, so only repeated requests can make up for that.
    fn drop_messages_briefly(&mut self) -> Result<(), RunFailure> {
        self.log_story_line("the lines are down for a moment".to_owned());
        let machines = self.world.members.len();

        self.world.connectivity.group = (0..machines).collect();
        self.run_for(OUTAGE_TIME)?;
        self.world.connectivity.group = vec![0; machines];
        Ok(())
    }

    /// Switches on the machines of a quorum, often of the smallest quorum, and switches off all other machines.
    fn switch_on_quorum(&mut self) -> Result<Vec<usize>, RunFailure> {
        let mut absent: Vec<usize> = Vec::new();
        let mut quorum: Vec<usize> = Vec::new();
        for person in self.shuffled_people() {
            absent.push(person);
            if self.happens_with_percent(25) || !self.keeps_quorum_without(&absent) {
                quorum.extend(absent.pop());
            }
        }
        self.log_story_line(format!("{} stay connected", self.format_names(&quorum)));

        self.switch_on_only(&quorum)?;
        Ok(quorum)
    }

    /// Whether the other machines hold a quorum, whichever admissions, removals and loans are sealed.
    pub(super) fn keeps_quorum_without(&self, absent: &[usize]) -> bool {
        let is_on = |machine: usize| {
            let owner = self.people.iter().position(|person| person.machine == machine);
            owner.is_some_and(|owner| !absent.contains(&owner))
        };

        // In the worst case, only absent people among the changing members have a seat.
        let mut seats = 0;
        let mut signing = 0;
        for person in &self.people {
            let can_sign = is_on(person.machine) && person.lent_to.is_none_or(is_on);
            seats += u64::from(!person.is_changing || !can_sign);
            signing += u64::from(!person.is_changing && can_sign);
        }
        signing >= quorum(Parameters::default().track2_bp, seats)
    }

    /// Proposes the last change, unless a machine has it already.
    fn propose_last_change(&mut self, quorum: &[usize]) -> Result<(), RunFailure> {
        let has_change = |person: &usize| {
            let Some(page) = self.page_of(*person) else { return false };
            let mut open = page.proposals().filter_map(|proposal| proposal.sets());
            self.is_final_for(*person)
                || open.any(|sets| people::has_address(sets, LAST_CHANGE_ADDRESS))
        };

        if !quorum.iter().any(has_change) {
            let author = quorum[self.random_index(quorum.len())];
            self.run_set_command(author, LAST_CHANGE_NAME, LAST_CHANGE_ADDRESS)?;
        }
        Ok(())
    }

    fn is_final_for(&self, person: usize) -> bool {
        let Some(page) = self.page_of(person) else { return false };
        let entry = people::parse_owner(&page, LAST_CHANGE_NAME)
            .ok()
            .and_then(|owner| page.page().entry(&owner));
        entry.is_some_and(|entry| people::has_address(&entry.sets, LAST_CHANGE_ADDRESS))
    }

    /// A page that makes progress must not be reported as stopped.
    fn check_not_stopped(&self, person: usize) -> Result<(), RunFailure> {
        let member = &self.world.members[self.people[person].machine];
        let is_overdue = member.node.iter().any(|node| node.seal_overdue_for(&self.page).is_some());

        if is_overdue || !member.machine.stalled_pages().is_empty() {
            return Err(format!("{} reports that the page has stopped", member.name));
        }
        Ok(())
    }

    /// Runs the remedy of each problem on a person's machine.
    pub(super) fn follow_advice(&mut self, person: usize) -> Result<(), RunFailure> {
        let Some((node, page)) = self.node_of(person).zip(self.page_of(person)) else {
            return Ok(());
        };
        let name = self.people[person].name;

        // After `djdns join`, a newcomer's machine hosts as soon as she is admitted.
        let key = people::participant_secret_key(name).public();
        if page.presence(&key).is_none() {
            let is_replacement = self.people[person].faulty_since.is_some();
            self.run_host_command(person, is_replacement)?;
        }

        for Problem { kind, remedy, .. } in (self.find_problems)(&node) {
            match (kind, remedy) {
                (ProblemKind::AfterRestore { .. }, Some(Remedy::Host { .. })) => {
                    self.run_host_command(person, true)?;
                    self.log_story_line(format!("{name} runs `host --old-node-lost`"));
                }
                (ProblemKind::DiskFull, _) => {
                    self.world.members[self.people[person].machine].disk.set_space(None);
                }
                (_, Some(Remedy::RenewPage { .. })) => {
                    return Err(format!("{name} is told to renew the page"));
                }
                // She leaves the clock to her peers, and cannot know that no other node has later changes.
                _ => {}
            }
        }
        Ok(())
    }

    /// A failure with the story of the run, and the state of each machine that is on.
    pub(super) fn build_failure_report(&self, failure: &str) -> RunFailure {
        let mut lines = vec![failure.to_owned()];
        lines.extend(self.story.iter().cloned());

        for member in &self.world.members {
            let Some(node) = &member.node else { continue };
            let Some(page) = node.page(&self.page) else { continue };
            let height = page.page().height();
            lines.push(format!("{} ({}) is at height {height}", member.name, member.key.stub()));

            let state = node.lock_state().entry_or_default(&self.page).sealing.describe_next_seal();
            lines.extend(state.map(|state| format!("  {state}")));
            lines.extend((self.find_problems)(node).iter().map(|problem| format!("  {problem}")));
        }
        lines.join("\n") + "\nThe run has failed"
    }
}

/// The members whom the replacement of a lost node waits for, as `djdns status` reports them.
fn awaited_members(problems: &[Problem]) -> Option<Vec<PublicKey>> {
    for problem in problems {
        if let Some(InternalProblem::Stop(stop)) = problem.as_internal()
            && let PageStall::AwaitsWitnesses { members, .. } = &**stop
        {
            return Some(members.clone());
        }
    }
    None
}
