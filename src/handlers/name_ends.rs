//! Finds the changes that end a member's names, and the open operations that make them once she is removed (G5).
//!
//! Each voter's node derives the changes itself. So a removal's author cannot get other changes approved by marking them.

use std::collections::{BTreeMap, BTreeSet};

use djdns_api::{
    control::calls::grants as calls,
    grants::{AccessGrant, EndsDraft, GrantedRight, WaitingEnds},
    report::effect::fingerprint,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal,
    ballot::Choice,
    operation::{Change, Register, RosterChange, SetEntry, SetLink, SetRoster},
    owners::{nearest_owner_key, owned_name_for_record},
    removals::removed_member,
    statement::Statement,
};
use djdns_node::{
    Node,
    submit::held_ballots::{self, HeldBallot},
};
use djdns_page::{entry::RecordSet, name::Owner};

use super::{Api, batch, member_grants, open_already, registry::Handlers, statements};

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::DraftEnds { page, author, members }| {
        Ok(draft_ends(cx.api, &cx.node.select(&page)?, author, members))
    });
    handlers.add(|cx, calls::ListWaitingEnds { page, voter, removals }| {
        Ok(list_waiting_ends(cx.api, &cx.node.select(&page.to_string())?, voter, &removals))
    });
    handlers.add(|cx, calls::HoldBallots { ends, ballots }| {
        let WaitingEnds { removal_page: page, removal, member, .. } = ends;
        let ballots = statements::verify_statements(cx.node, &ballots)?;
        let held = ballots.into_iter().map(|ballot| HeldBallot { page, removal, member, ballot });
        held_ballots::hold(cx.node, held.collect())?;

        // The voter's own approval may have made the removal final.
        held_ballots::release_due(cx.node);
        Ok(())
    });
}

/// The changes that end one member's names in one page.
struct PlannedEnds {
    page: Governance,
    member: PublicKey,
    changes: Vec<Change>,
}

impl PlannedEnds {
    /// The open operations of an author that make this change.
    fn find_operations(
        &self,
        change: &Change,
        author: PublicKey,
    ) -> impl Iterator<Item = &Proposal> {
        self.page.proposals_on(&change.register()).filter(move |proposal| {
            proposal.statement().author() == author && proposal.operation().change == *change
        })
    }
}

fn draft_ends(
    api: Api<'_>,
    page: &Governance,
    author: PublicKey,
    members: Vec<PublicKey>,
) -> Vec<EndsDraft> {
    // For a removal that is open already, the choice stays with its author. A member who leaves keeps her names.
    let removal = |member: &PublicKey| {
        let change = RosterChange::Remove(member.raw());
        fingerprint(&Change::SetRoster(SetRoster { parent: Id::ZERO, change }))
    };
    let removals: Vec<Id> = members.iter().map(removal).collect();
    let open = open_already::find_equal_open_operations(page, &removals).operations;
    let is_own = |open: &Option<Id>| {
        let open = open.and_then(|id| page.proposal(&id));
        open.is_none_or(|open| open.statement().author() == author)
    };
    let members: Vec<PublicKey> = (members.into_iter().zip(open))
        .filter(|(member, open)| *member != author && is_own(open))
        .filter(|(member, _)| page.page().roster().power(member).is_some())
        .map(|(member, _)| member)
        .collect();

    let mut drafts = Vec::new();
    for ends in plan_ends(api, page, &members, &author) {
        let mut missing = Vec::new();
        let mut waiting = Vec::new();
        for change in &ends.changes {
            let mut operations = ends.find_operations(change, author);
            match operations.find(|end| end.waits_for_removal(&ends.member)) {
                Some(end) => waiting.push(end.statement().id()),
                None => missing.push(change.clone()),
            }
        }
        drafts.push(EndsDraft {
            page: ends.page.page().id(),
            member: ends.member,
            missing,
            waiting,
        });
    }
    drafts
}

/// [`list_waiting_ends`] for the removals that these ballots of one voter approve.
pub(crate) fn list_ends_for_ballots(api: Api<'_>, ballots: &[Statement]) -> Vec<WaitingEnds> {
    let Some(first) = ballots.first() else { return Vec::new() };
    let Some(page) = api.node.page(&first.page()) else { return Vec::new() };

    let ballots = ballots.iter().filter(|ballot| !ballot.reason().marks.keeps_grants);
    let rows = ballots.filter_map(Statement::as_ballot).flat_map(|ballot| &ballot.rows);
    let mut approved = Vec::new();
    for (target, _) in rows.filter(|(_, choice)| *choice == Choice::Approve) {
        if page.proposal(target).is_some() {
            approved.push(*target);
            continue;
        }
        // The vote may have closed a batch.
        let batch = batch::find_statement(api.node, &page, target);
        match batch.as_ref().and_then(Statement::as_batch) {
            Some(batch) => approved.extend(&batch.operations),
            None => approved.push(*target),
        }
    }
    list_waiting_ends(api, &page, first.author(), &approved)
}

/// What a voter approves together with the removals among these operations. One of them may have just been sealed.
fn list_waiting_ends(
    api: Api<'_>,
    page: &Governance,
    voter: PublicKey,
    operations: &[Id],
) -> Vec<WaitingEnds> {
    let removal_page = page.page().id();
    let find_removal = |id: &Id| {
        let statement = match page.proposal(id) {
            Some(proposal) => proposal.statement().clone(),
            None if *id == page.page().roster_version() => {
                api.node.stored_statement(&removal_page, id)?
            }
            None => return None,
        };
        let member = removed_member(&statement.as_operation()?.change)?;
        (member != voter).then(|| (member, *id, statement.author()))
    };
    let removals: BTreeSet<_> = operations.iter().filter_map(find_removal).collect();
    let members: Vec<PublicKey> = removals.iter().map(|(member, ..)| *member).collect();

    let mut found = Vec::new();
    for ends in plan_ends(api, page, &members, &voter) {
        for &(member, removal, author) in removals.iter().filter(|row| row.0 == ends.member) {
            let own = ends.changes.iter().flat_map(|change| ends.find_operations(change, author));
            // The author's node may have published her approval already.
            let wanted = own.filter(|end| {
                end.waits_for_removal(&member) || !ends.page.is_withdrawn_by_author(end)
            });
            let operations: Vec<Id> = wanted.map(|end| end.statement().id()).collect();
            if !operations.is_empty() {
                let page = ends.page.page().id();
                found.push(WaitingEnds { removal_page, removal, member, page, operations });
            }
        }
    }
    found
}

/// The ends of the names that are surely these members', in the page and below it, as far as `signer` has a vote there.
fn plan_ends(
    api: Api<'_>,
    page: &Governance,
    members: &[PublicKey],
    signer: &PublicKey,
) -> Vec<PlannedEnds> {
    let mut planned = Vec::new();
    for (member, grants) in member_grants::list_all_lasting_grants(api, page, members) {
        let Ok(member) = PublicKey::admit(member) else { continue };
        let mut by_page: BTreeMap<Id, Vec<(Owner, &AccessGrant)>> = BTreeMap::new();
        for grant in grants.iter().filter(|grant| grant.is_sure) {
            if let Some((page, owner)) = grant.entry() {
                by_page.entry(page).or_default().push((owner, grant));
            }
        }

        for (id, grants) in by_page {
            if let Some(page) = api.node.page(&id)
                && page.page().roster().power(signer).is_some()
            {
                let changes = build_changes(&page, member, &grants);
                planned.push(PlannedEnds { page, member, changes });
            }
        }
    }
    planned
}

/// One change for each entry.
fn build_changes(
    page: &Governance,
    member: PublicKey,
    grants: &[(Owner, &AccessGrant)],
) -> Vec<Change> {
    let parent = |owner: &Owner| page.version(&Register::Entry(owner.clone()));
    let mut changes = Vec::new();
    let mut remaining: BTreeMap<Owner, Vec<RecordSet>> = BTreeMap::new();
    let mut owned = BTreeSet::new();
    for (owner, grant) in grants {
        match grant.right {
            GrantedRight::ClaimedName { .. } => {
                let link =
                    SetLink { owner: owner.clone(), parent: parent(owner), page: Vec::new() };
                changes.push(Change::SetLink(link));
            }
            GrantedRight::OwnedName { .. } => owned.extend([owner.clone()]),
            _ => {
                let served = || page.ratified(owner).0.into_vec();
                grant.remove_records(remaining.entry(owner.clone()).or_insert_with(served));
            }
        }
    }
    for owner in list_owned_entries(page, member, &owned) {
        remaining.insert(owner, Vec::new());
    }

    let set = |(owner, sets)| Change::SetEntry(SetEntry { parent: parent(&owner), owner, sets });
    changes.extend(remaining.into_iter().map(set));
    changes
}

/// The entries at and below a member's owned names, with their owner's records. Links and other people's names stay.
fn list_owned_entries(page: &Governance, member: PublicKey, owned: &BTreeSet<Owner>) -> Vec<Owner> {
    if owned.is_empty() {
        return Vec::new();
    }

    let is_hers = |owner: &Owner| {
        let name = owned_name_for_record(owner).unwrap_or_else(|| owner.clone());
        std::iter::successors(Some(name), Owner::parent).any(|above| owned.contains(&above))
            && nearest_owner_key(page, owner) == Some(member)
    };
    let has_records = |owner: &Owner| {
        let (sets, _) = page.ratified(owner);
        !sets.is_empty() && sets.page_link().is_none()
    };
    let all = page.page().entries().map(|entry| entry.owner).chain(page.soft_owners().cloned());
    all.filter(is_hers).filter(has_records).collect()
}

/// Takes the grants out of `lasting` that end with an open removal of their member.
pub(crate) fn take_ending_grants(
    node: &Node,
    page: &Governance,
    member: &RawKey,
    lasting: &mut Vec<AccessGrant>,
) -> Vec<AccessGrant> {
    let Ok(member) = PublicKey::admit(*member) else { return Vec::new() };
    let has_proposed_removal = |author: PublicKey| {
        page.proposals_on(&Register::Roster).any(|removal| {
            removal.statement().author() == author
                && removed_member(&removal.operation().change) == Some(member)
        })
    };
    let waits = |_: &Governance, end: &Proposal| {
        end.waits_for_removal(&member) && has_proposed_removal(end.statement().author())
    };
    lasting
        .extract_if(.., |grant| grant.is_sure && member_grants::has_proposal(node, grant, waits))
        .collect()
}
