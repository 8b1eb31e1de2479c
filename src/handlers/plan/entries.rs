//! Drafts an entry: its ratified records, with the open changes that their author still approves.

use std::collections::BTreeSet;

use djdns_api::plan::{EntryDraft, RetainedOperation};
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    BlockingOperation, Governance, Proposal, State, agenda,
    agenda::AgendaItem,
    ballot::Choice,
    operation::{Change, Register, SetEntry},
    reason::Reason,
    statement::Statement,
};
use djdns_page::{delta::EntryDelta, entry::RecordSets, name::Owner};

use crate::entry_version::find_records_at_version;

pub(super) fn names_with_open_changes(page: &Governance, author: &PublicKey) -> Vec<Owner> {
    let mut names = Vec::new();
    for proposal in page.proposals() {
        if author_approval_sequence(page, proposal, author).is_some()
            && let Register::Entry(owner) = proposal.register()
        {
            names.push(owner);
        }
    }
    names.sort_compact();
    names.dedup();
    names
}

/// `stranded` has the operations of the batches that can no longer take effect as a whole, and of a proposal that is being retried.
pub(super) fn draft_entry(
    page: &Governance,
    stranded: &BTreeSet<Id>,
    author: Option<PublicKey>,
    owner: &Owner,
) -> EntryDraft {
    let register = Register::Entry(owner.clone());
    let mut draft =
        EntryDraft::unchanged(page.version(&register), page.ratified(owner).0.into_vec());
    let Some(author) = author else { return draft };

    let grant = page.proposals_on(&register).find(|proposal| {
        is_open_grant(page, proposal, &author) && !stranded.contains(&proposal.statement().id())
    });
    draft.grant =
        grant.and_then(|grant| Some((grant.statement().id(), grant.sets()?.as_slice().to_vec())));

    for proposal in find_open_operations(page, &author, owner) {
        let Some(after) = proposal.sets() else { continue };
        let id = proposal.statement().id();
        let parent = proposal.operation().change.parent();
        let delta = EntryDelta::new(
            find_records_at_version(page, owner, parent).as_slice(),
            after.as_slice(),
        );

        let reason = author_vote_reason(proposal, &author);
        draft.is_imported |= reason.marks.is_import;

        if !can_take_effect(page, proposal) || stranded.contains(&id) {
            draft.failed.push((id, delta));
            continue;
        }

        // Of two changes that exclude each other, such as an alias and an address, the later change stays.
        let mut merged = draft.records().to_vec();
        delta.apply(&mut merged);
        let merged =
            RecordSets::admit(merged, owner, page.page().name()).unwrap_or_else(|_| after.clone());

        // Only her own operations can move into her next batch (G5b).
        let is_own = proposal.statement().author() == author;
        draft.complete = (is_own && parent == draft.version && merged == *after).then_some(id);
        draft.pending = Some(merged.into_vec());
        draft.included.push(id);
        draft.added_types.extend(reason.marks.added_types);
        draft.reason = reason.words;
    }
    draft
}

/// The operations on a name that an author has proposed and still approves, oldest first.
///
/// She has several if two of her machines, or an earlier version of djdns, made them.
pub(super) fn find_open_operations<'p>(
    page: &'p Governance,
    author: &PublicKey,
    owner: &Owner,
) -> Vec<&'p Proposal> {
    let mut own: Vec<&Proposal> = page.proposals_on(&Register::Entry(owner.clone())).collect();
    own.retain(|proposal| author_approval_sequence(page, proposal, author).is_some());
    own.sort_compact_by_cached_key(|proposal| author_approval_sequence(page, proposal, author));
    own
}

/// Whether an author has made this operation for another person's request, and still approves it.
fn is_open_grant(page: &Governance, proposal: &Proposal, author: &PublicKey) -> bool {
    proposal.statement().author() == *author
        && proposal.author_citation().is_some()
        && can_take_effect(page, proposal)
}

/// Whether an operation of a batch is this author's own change, which she still wants, and which can take effect.
pub(super) fn is_wanted_part(
    page: &Governance,
    batch: &AgendaItem<'_>,
    operation: &Proposal,
    author: &PublicKey,
) -> bool {
    operation.statement().author() == *author
        && author_approval_sequence(page, operation, author).is_some()
        && can_take_effect(page, operation)
        && !batch.is_operation_stranded(operation)
}

/// The operations that an author still wants of the batches in which she replaces operations.
pub(super) fn find_remaining_batch_parts(
    page: &Governance,
    author: &PublicKey,
    replaced: &[Id],
) -> Vec<RetainedOperation> {
    let mut batches = BTreeSet::new();
    for operation in replaced.iter().filter_map(|id| page.proposal(id)) {
        let batch = agenda::batch_of(page, operation).filter(|batch| batch.author() == *author);
        batches.extend(batch.map(Statement::id));
    }

    let mut seen = BTreeSet::from_iter(replaced.iter().copied());
    let mut rest = Vec::new();
    for item in batches.iter().filter_map(|batch| AgendaItem::find(page, batch)) {
        for operation in &item.operations {
            let id = operation.statement().id();
            if is_wanted_part(page, &item, operation, author) && seen.insert(id) {
                rest.push(RetainedOperation {
                    id,
                    renewal: find_change_to_renew(page, operation),
                    is_imported: author_vote_reason(operation, author).marks.is_import,
                });
            }
        }
    }
    rest
}

/// The change of an operation that a correction signs again, because a correction is a new vote.
///
/// With its approvals a removal could pass without the rest, and a rejection would count against changes that its voter has not seen.
fn find_change_to_renew(page: &Governance, operation: &Proposal) -> Option<SetEntry> {
    let Change::SetEntry(set) = &operation.operation().change else { return None };
    let is_current = set.parent == page.version(&operation.register());
    (is_current && (set.sets.is_empty() || operation.is_rejected_by_others())).then(|| set.clone())
}

/// The sequence of the author's approval, if she has proposed this change of records, and it is not ratified.
fn author_approval_sequence(
    page: &Governance,
    proposal: &Proposal,
    author: &PublicKey,
) -> Option<u64> {
    if !proposal.is_proposed_by(author) || proposal.sets().is_none() {
        return None;
    }

    let cast = proposal.vote_by(author).filter(|cast| cast.choice == Choice::Approve)?;
    let ballot = cast.ballot.as_ballot()?;

    // An operation that takes up a request is the requester's change.
    let is_own = cast.ballot.reason().marks.citation.is_none();
    (is_own && page.state(proposal) != State::Ratified).then_some(ballot.sequence)
}

/// The reason of an author's vote, with its marks.
pub(super) fn author_vote_reason(proposal: &Proposal, author: &PublicKey) -> Reason {
    proposal.vote_by(author).map_or_default(|cast| cast.ballot.reason())
}

fn can_take_effect(page: &Governance, proposal: &Proposal) -> bool {
    matches!(
        (page.state(proposal), page.find_blocking_operation(proposal)),
        (State::Open, None)
            | (State::Open | State::Waiting, Some(BlockingOperation::OpenParent(_)))
    )
}
