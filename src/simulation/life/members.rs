//! The commands of a club's members. Each acts on the member's own machine, and does nothing if that machine is off or refuses.

use std::net::Ipv4Addr;

use djdns_base::{id::Id, key::SecretKey};
use djdns_beacon::Beacon;
use djdns_governance::{
    Governance,
    ballot::Choice,
    operation::{Change, Operation, Register, RosterChange, SetRoster},
    presence::Presence,
    statement::{Body, Statement},
};
use djdns_node::Node;

use super::{ClubSimulation, RunFailure};
use crate::{
    actions::{build_proposal, clean_shutdown_disk_state, sign},
    people,
};

/// A member at her running machine.
struct SigningMember<'a> {
    node: &'a Node,
    page: &'a Governance,
    key: &'a SecretKey,
    /// The sequence of her next ballot.
    sequence: u64,
}

impl ClubSimulation<'_> {
    /// Submits what a member signs. Returns whether her machine has accepted anything.
    fn sign_and_submit(
        &mut self,
        person: usize,
        draft: &dyn Fn(SigningMember<'_>) -> Result<Vec<Statement>, RunFailure>,
    ) -> Result<bool, RunFailure> {
        let Some((node, page)) = self.node_of(person).zip(self.page_of(person)) else {
            return Ok(false);
        };
        let key = people::participant_secret_key(self.people[person].name);
        if page.page().roster().power(&key.public()).is_none() {
            return Ok(false);
        }

        // As in a real draft, the seal clock dates the ballot (S6).
        let time = node.milliseconds() - djdns_base::time::to_millis(node.clock_lag(&page));
        let sequence = time.max(page.next_sequence(&key.public()));
        let statements = draft(SigningMember { node: &node, page: &page, key: &key, sequence })?;

        let machine = self.people[person].machine;
        let is_accepted =
            !statements.is_empty() && self.world.submit_statements(machine, &node, &statements);
        self.world.report_changes_and_check(machine);
        Ok(is_accepted)
    }

    /// `djdns set`.
    pub(super) fn run_set_command(
        &mut self,
        person: usize,
        name: &str,
        address: Ipv4Addr,
    ) -> Result<bool, RunFailure> {
        self.sign_and_submit(person, &|SigningMember { node, page, key, sequence }| {
            let owner = people::parse_owner(page, name)?;
            let proposed = build_proposal(
                page,
                (node, key),
                sequence,
                &owner,
                people::address_record_sets(address),
            );
            Ok(proposed?.unwrap_or_default())
        })
    }

    /// `djdns people add` or `djdns people remove`.
    pub(super) fn change_members(
        &mut self,
        person: usize,
        change: &RosterChange,
    ) -> Result<bool, RunFailure> {
        self.sign_and_submit(person, &|SigningMember { node, page, key, sequence }| {
            let base = page.base(&key.public(), node.now());
            let [slots, _] = page.free_slots_at(&node.key(), &key.public(), &base, [1, 0]);
            let Some(slot) = slots.first().copied() else { return Ok(Vec::new()) };

            let parent = page.version(&Register::Roster);
            let change = Change::SetRoster(SetRoster { parent, change: change.clone() });
            let operation = Operation { author: key.public().raw(), slot, base, change };
            let operation = sign(page, Body::Operation(operation), key)?;

            let approval =
                people::build_ballot(key, sequence, vec![(operation.id(), Choice::Approve)]);
            Ok(vec![operation, sign(page, approval, key)?])
        })
    }

    /// `djdns vote`, on each open proposal on which she has not made this choice.
    pub(super) fn vote_on_open_proposals(
        &mut self,
        person: usize,
        choice: Choice,
    ) -> Result<bool, RunFailure> {
        self.sign_and_submit(person, &|SigningMember { page, key, sequence, .. }| {
            let mut rows: Vec<(Id, Choice)> = Vec::new();
            for proposal in page.proposals() {
                let own = proposal.cast().find(|(voter, _)| **voter == key.public());
                if own.is_none_or(|(_, cast)| cast.choice != choice) {
                    rows.push((proposal.statement().id(), choice));
                }
            }

            if rows.is_empty() {
                return Ok(Vec::new());
            }
            Ok(vec![sign(page, people::build_ballot(key, sequence, rows), key)?])
        })
    }

    /// `djdns host`, with or without `--old-node-lost`.
    pub(super) fn run_host_command(
        &mut self,
        person: usize,
        is_old_lost: bool,
    ) -> Result<bool, RunFailure> {
        let machine = &self.world.members[self.people[person].machine];
        let node = machine.key.raw();
        let beacons: Vec<String> = machine.beacon().iter().map(Beacon::to_string).collect();

        self.change_presence(person, &|presence| {
            presence.node = vec![node];
            presence.beacons.clone_from(&beacons);
            presence.set_old_node_lost(is_old_lost);
        })
    }

    /// `djdns delegate --seat`.
    pub(super) fn lend_seat(&mut self, lender: usize, delegate: usize) -> Result<bool, RunFailure> {
        let node = self.world.members[self.people[delegate].machine].key.raw();
        let delegate = people::participant_secret_key(self.people[delegate].name);

        self.change_presence(lender, &|presence| {
            people::lend_all(presence, &delegate);
            presence.node = vec![node];
            presence.beacons.clear();
            presence.set_seat_lent_to(Some(delegate.public().raw()));
        })
    }

    fn change_presence(
        &mut self,
        person: usize,
        change: &dyn Fn(&mut Presence),
    ) -> Result<bool, RunFailure> {
        self.sign_and_submit(person, &|SigningMember { page, key, sequence, .. }| {
            let change = |presence: &mut Presence| {
                presence.joined_by = page.joined_by(&key.public()).into_iter().collect();
                change(presence);
            };
            Ok(vec![sign(page, people::build_presence(page, key, change, sequence), key)?])
        })
    }

    /// `djdns backup --keys`.
    pub(super) fn back_up(&mut self, person: usize) {
        let disk = &self.world.members[self.people[person].machine].disk;
        self.people[person].backup = disk.reboot(clean_shutdown_disk_state());
    }
}
