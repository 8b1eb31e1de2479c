//! Proposes to add or remove many people as one batch, so that one vote approves them all (G4, G5b).
//!
//! A seal applies one change of the roster, so each operation builds on the operation before it.
//!
//! Removals begin with the members who are offline, so that enough machines remain to sign the following seals. A removal that lacks its
//! votes holds up the removals behind it. Once it is rejected, `people prune` proposes the rest again.
//!
//! If any name, key or code in a list is wrong, nothing is proposed. In a file, lines that begin with `#` are skipped.

use std::collections::{BTreeMap, BTreeSet, HashSet};

use djdns_api::{
    control::calls, draft::Draft, error::action::SlotIncreaseProposal, report::effect::fingerprint,
    text::display_domain,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::{message::message, sort::CompactSort},
};
use djdns_governance::{
    ballot::Choice,
    limits::{BALLOT_ROWS_MAX, ROSTER_BATCH_MAX},
    operation::{Change, NewParticipant, RosterChange, SetRoster, Track},
    reason::Reason,
    statement::Statement,
};
use djdns_page::name::Name;

use super::proposer::Proposer;
use crate::{Client, ClientError, ProposeOptions, Result, grants::ends, participant, signing};

/// One person's change.
pub(crate) struct MemberChange {
    pub change: RosterChange,
    /// The name in the person's request to join, which the voters read with the proposer's vote (G13).
    pub requested_name: Option<String>,
}

/// The result of proposing changes of several people.
pub struct ProposedMembers {
    pub page: Name,
    /// `None` if at most one operation is new, and the operations are not an open batch.
    pub batch: Option<Id>,
    /// The operation for each person, in the order of the call.
    pub proposals: Vec<Id>,
    /// The ids that the other members vote on: the batch, and the operations outside it.
    pub vote_on: Vec<Id>,
    /// The operations that were open already.
    pub approved: HashSet<Id>,
}

impl From<RosterChange> for MemberChange {
    fn from(change: RosterChange) -> MemberChange {
        MemberChange { change, requested_name: None }
    }
}

impl Client {
    /// Proposes to remove these members, who have to be distinct.
    pub fn remove_members(
        &mut self,
        page: &str,
        members: &[PublicKey],
        options: &ProposeOptions,
    ) -> Result<ProposedMembers> {
        check_batch_size(members.len())?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let info = self.page_info(page)?;
        let name = display_domain(&info.summary.name);

        // The page has to keep its quorum at each step. A proposer's operations end with her removal (G10).
        let seats: BTreeMap<PublicKey, _> =
            info.roster.iter().map(|seat| (seat.key, seat)).collect();
        let mut ranked = Vec::new();
        for member in members {
            let seat = seats.get(member).ok_or_else(|| {
                ClientError::not_found(format!("{} is not a member of {name}", member.stub()))
            })?;
            let rank =
                (*member == key.public(), seat.node.is_some(), seat.is_node_present != Some(false));
            ranked.push((rank, *member));
        }
        ranked.sort_compact_by_key(|(rank, _)| *rank);

        if members.len() >= info.roster.len() {
            return Err(ClientError::refused(
                message!("this would remove every member of {name}")
                    .step("Leave out at least one member"),
            ));
        }

        let changes = ranked.iter().map(|(_, member)| RosterChange::Remove(member.raw()).into());
        let changes: Vec<MemberChange> = changes.collect();
        let proposer = Proposer::new(self, page, key.clone(), options.approval_reason())?;
        let proposer = ends::prepare_removals(self, proposer, members, options.keep_grants)?;
        let proposed = proposer.change_members(self, &changes)?;

        let ids: BTreeMap<PublicKey, Id> =
            ranked.iter().map(|(_, member)| *member).zip(proposed.proposals).collect();
        let removals: Vec<_> = ids.iter().map(|(member, id)| (*member, *id)).collect();
        self.record_removals(
            info.summary.page_id,
            &proposer,
            &removals,
            &proposed.approved,
            options.keep_grants,
        )?;

        let proposals = members.iter().filter_map(|member| ids.get(member).copied()).collect();
        Ok(ProposedMembers { proposals, ..proposed })
    }

    /// Proposes to add these people, who have agreed with their acceptance codes.
    pub fn add_members(
        &mut self,
        page: &str,
        people: Vec<NewParticipant>,
        options: &ProposeOptions,
    ) -> Result<ProposedMembers> {
        check_batch_size(people.len())?;
        let key = participant::unlock_participant_key(self, page, options.key.as_deref())?;
        let id = signing::fetch_participant_draft(self, page, &key.public(), Vec::new(), 0)?.page;
        let info = self.page_info(page)?;

        let members: BTreeSet<PublicKey> = info.roster.iter().map(|seat| seat.key).collect();

        // An impossible operation would hold up all operations after it.
        let mut seen = BTreeSet::new();
        let mut changes = Vec::new();
        for new in people {
            let person = PublicKey::admit(new.key).map_err(ClientError::invalid)?;
            let change = RosterChange::Add(new);

            let fault = if !seen.insert(person) {
                "is listed twice"
            } else if members.contains(&person) {
                "is already a member"
            } else if change.check_acceptance(&id).is_err() {
                "has an acceptance code of another key or page"
            } else {
                changes.push(change.into());
                continue;
            };
            return Err(ClientError::refused(format!(
                "{} {fault}, so nothing was proposed",
                person.stub()
            )));
        }

        self.propose_members(page, changes, &key, options.approval_reason())
    }

    /// Proposes the changes in this order. An equal open operation is approved in place of a new operation.
    ///
    /// `approval` is the reason of the proposer's vote. Without it, the proposer does not vote.
    pub(crate) fn propose_members(
        &mut self,
        page: &str,
        changes: Vec<MemberChange>,
        key: &SecretKey,
        approval: Option<Reason>,
    ) -> Result<ProposedMembers> {
        let proposer = Proposer::new(self, page, key.clone(), approval)?;
        proposer.change_members(self, &changes)
    }
}

impl Proposer {
    pub(super) fn change_members(
        &self,
        client: &mut Client,
        changes: &[MemberChange],
    ) -> Result<ProposedMembers> {
        check_batch_size(changes.len())?;

        let fingerprints = changes.iter().map(|member| roster_fingerprint(member.change.clone()));
        let mut open = client.call(calls::FindEqualOperations {
            page: self.page.clone(),
            changes: fingerprints.collect(),
        })?;
        if self.is_independent {
            open.operations.fill(None);
            open.batch = None;
        }

        // The new operations build on the open operations that the proposer approves.
        let mut vote_on: Vec<Id> = match open.batch {
            Some(batch) => vec![batch],
            None => open.operations.iter().flatten().copied().collect(),
        };
        if let Some(reason) = self.approval.as_ref().filter(|_| !vote_on.is_empty()) {
            client.approve_by_ids(&self.page, &vote_on, reason, &self.key)?;
        }

        let new = changes.iter().zip(&open.operations).filter(|(_, id)| id.is_none());
        let new: Vec<&MemberChange> = new.map(|(member, _)| member).collect();
        let mut made = Vec::new();
        if !new.is_empty() {
            self.seal_first_if_needed(client, new.len(), Track::Two)?;
            made = signing::build_and_submit(client, &mut |client| {
                self.sign_member_changes(client, &new)
            })?;
        }

        let batch = made.iter().find(|statement| statement.as_batch().is_some()).map(Statement::id);
        vote_on.extend(batch.or_else(|| made.first().map(Statement::id)));

        let mut new_ids = made.iter().map(Statement::id);
        let proposals = open.operations.iter().filter_map(|id| id.or_else(|| new_ids.next()));
        Ok(ProposedMembers {
            page: self.name.clone(),
            batch: batch.or(open.batch),
            proposals: proposals.collect(),
            vote_on,
            approved: open.operations.iter().flatten().copied().collect(),
        })
    }

    /// Signs the operations in order, then their batch, and then the proposer's ballots.
    fn sign_member_changes(
        &self,
        client: &mut Client,
        changes: &[&MemberChange],
    ) -> Result<Vec<Statement>> {
        let Some(first) = changes.first() else { return Ok(Vec::new()) };
        let author = self.key.public();

        let draft = signing::fetch_participant_draft(
            client,
            &self.page,
            &author,
            Vec::new(),
            changes.len(),
        )?;
        if draft.slots.len() < changes.len() {
            let more = slots_for_batch(&self.page, &draft, changes.len());
            return Err(ClientError::refused(
                message!(
                    "you can open only {} more proposals, and each of the {} people takes one",
                    draft.slots.len(),
                    changes.len()
                )
                .step("Name fewer people, or wait until your other proposals are final")
                .step(more.step("You can then propose more slots: "))
                .joined(". "),
            ));
        }

        let mut parent = client.call(calls::people::ChooseRosterParent {
            page: draft.page,
            author: author.raw(),
            change: first.change.clone(),
            is_independent: self.is_independent,
        })?;
        let mut statements = Vec::new();
        for (member, slot) in changes.iter().zip(&draft.slots) {
            let change = Change::SetRoster(SetRoster { parent, change: member.change.clone() });
            let operation = signing::sign_operation(&draft, &self.key, *slot, change)?;
            parent = operation.id();
            statements.push(operation);
        }

        let ids: Vec<Id> = statements.iter().map(Statement::id).collect();
        if ids.len() > 1 {
            statements.extend(signing::sign_batches(&draft, &self.key, ids.clone())?);
        }

        let Some(reason) = &self.approval else { return Ok(statements) };
        let mut ballots: BTreeMap<&str, Vec<Id>> = BTreeMap::new();
        for (member, id) in changes.iter().zip(ids) {
            let name = member.requested_name.as_deref().unwrap_or_default();
            ballots.entry(name).or_default().push(id);
        }

        let ballots = ballots.iter().flat_map(|(name, ids)| {
            ids.chunks(BALLOT_ROWS_MAX)
                .map(move |part| (part.to_vec(), reason.clone().with_newcomer(name)))
        });
        statements.extend(signing::sign_ballot_sequence(
            &draft,
            &self.key,
            Choice::Approve,
            ballots,
        )?);
        Ok(statements)
    }
}

/// The proposal of enough slots for a batch of so many people, and for the slot that stays free.
pub(super) fn slots_for_batch(page: &str, draft: &Draft, people: usize) -> SlotIncreaseProposal {
    let needed = (people.min(ROSTER_BATCH_MAX) as u32 + 1).next_power_of_two();
    let doubled = draft.parameters.open_operations_max.saturating_mul(2);
    signing::suggest_slot_increase(page, draft, needed.max(doubled))
}

/// The [`fingerprint`] of every operation that makes this change.
pub(super) fn roster_fingerprint(change: RosterChange) -> Id {
    fingerprint(&Change::SetRoster(SetRoster { parent: Id::ZERO, change }))
}

fn check_batch_size(people: usize) -> Result<()> {
    match people {
        0 => Err(ClientError::invalid("no person is named")),
        1..=ROSTER_BATCH_MAX => Ok(()),
        _ => Err(ClientError::invalid(
            message!("{people} people are named, but one vote covers at most {ROSTER_BATCH_MAX}")
                .step(format!(
                    "Propose the first {ROSTER_BATCH_MAX} now, and the rest when that is final"
                )),
        )),
    }
}
