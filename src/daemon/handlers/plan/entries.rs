//! Drafts an entry: its ratified records, with the open changes that their author still approves.

use std::collections::{BTreeSet, HashSet};

use crate::{
    api::plan::{EntryDraft, RetainedOperation},
    daemon::handlers::{entry_version::find_records_at_version, superseded::read_last_votes},
    governance::{
        BlockingOperation, Governance, Proposal, State,
        agenda::{self, AgendaItem},
        ballot::Choice,
        corrections::{added_types, is_import},
        operation::Register,
        owners::owned_name_for_record,
        petition::citation::RequestCitation,
        statement::Statement,
    },
    id::Id,
    key::PublicKey,
    node::Node,
    page::{codec, delta::EntryDelta, entry::RecordSets, name::Owner, record::RecordType},
    util::sort::CompactSort as _,
};

pub(super) fn names_with_open_changes(page: &Governance, author: &PublicKey) -> Vec<Owner> {
    let mut names = Vec::new();
    for proposal in page.proposals() {
        if author_approval_sequence(page, proposal, author).is_some()
            && let Register::Entry(owner) = proposal.register()
        {
            names.push(owner);
        }
    }
    names.order();
    names.dedup();
    names
}

/// `stranded` has the operations of the batches that can no longer take effect as a whole.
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

    // An author has several open changes of one entry if two of her machines, or a released version, made them.
    let mut own: Vec<&Proposal> = page.proposals_on(&register).collect();
    own.retain(|proposal| author_approval_sequence(page, proposal, &author).is_some());
    own.order_by_key(|proposal| author_approval_sequence(page, proposal, &author));

    for proposal in own {
        let Some(after) = proposal.sets() else { continue };
        let id = proposal.statement().id();
        let parent = proposal.operation().change.parent();
        let delta = EntryDelta::new(
            find_records_at_version(page, owner, parent).as_slice(),
            after.as_slice(),
        );

        draft.is_imported |= is_import(author_vote_reason(proposal, &author));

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
        draft.added_types.extend(added_types(author_vote_reason(proposal, &author)));
    }
    draft
}

/// The types that an author's approval of an operation or a batch marks as added. Only the log has the votes on ended proposals.
pub(super) fn find_types_added_by(
    node: &Node,
    page: &Id,
    author: &PublicKey,
    id: Id,
) -> Vec<RecordType> {
    let statement = node.stored_statement(page, &id);
    let operations = match statement.as_ref().and_then(Statement::as_batch) {
        Some(batch) => BTreeSet::from_iter(batch.operations.iter().copied()),
        None => BTreeSet::from([id]),
    };

    let votes =
        read_last_votes(node, page, author, &operations, |ballot, _| added_types(&ballot.reason));
    let mut types: Vec<RecordType> = votes.into_values().flatten().collect();
    types.order();
    types.dedup();
    types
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

    let mut halves = HashSet::new();
    for operation in replaced.iter().filter_map(|id| page.proposal(id)) {
        halves.extend(RenameHalf::candidates_for(page, operation));
    }

    let mut seen = BTreeSet::from_iter(replaced.iter().copied());
    let mut rest = Vec::new();
    for item in batches.iter().filter_map(|batch| AgendaItem::find(page, batch)) {
        for operation in &item.operations {
            let id = operation.statement().id();
            let is_wanted = operation.statement().author() == *author
                && author_approval_sequence(page, operation, author).is_some()
                && can_take_effect(page, operation)
                && !item.is_operation_stranded(operation);
            if is_wanted && seen.insert(id) {
                let mut own_halves = RenameHalf::candidates_for(page, operation).into_iter();
                rest.push(RetainedOperation {
                    id,
                    removal: find_removed_name(page, operation),
                    is_imported: is_import(author_vote_reason(operation, author)),
                    is_independent: !own_halves.any(|half| halves.contains(&half.counterpart())),
                });
            }
        }
    }
    rest
}

/// Records that leave a name or arrive at a name. The two halves of a rename have the same records.
#[derive(PartialEq, Eq, Hash)]
struct RenameHalf {
    is_removal: bool,
    records: Vec<u8>,
}

impl RenameHalf {
    /// The halves that an operation may be.
    fn candidates_for(page: &Governance, operation: &Proposal) -> Vec<RenameHalf> {
        let register = operation.register();
        let (Register::Entry(owner), Some(sets)) = (&register, operation.sets()) else {
            return Vec::new();
        };
        // The record of an owner only follows its name.
        if owned_name_for_record(owner).is_some() {
            return Vec::new();
        }

        let is_removal = sets.is_empty();
        let half = |sets: &RecordSets| RenameHalf { is_removal, records: codec::encode(sets) };

        let mut halves = Vec::new();
        if is_removal {
            halves.push(half(&page.ratified(owner).0));
        }

        // A rename takes her open changes along, and she may have corrected the new name since.
        let author = operation.statement().author();
        for own in page.proposals_on(&register).filter(|own| own.statement().author() == author) {
            halves.extend(own.sets().filter(|sets| !sets.is_empty()).map(half));
        }
        halves
    }

    fn counterpart(self) -> RenameHalf {
        RenameHalf { is_removal: !self.is_removal, ..self }
    }
}

/// The name that an operation removes, with its version. `None` if it has rejections, which a new operation would lose.
fn find_removed_name(page: &Governance, operation: &Proposal) -> Option<(Owner, Id)> {
    let register = operation.register();
    let version = page.version(&register);
    let Register::Entry(owner) = register else { return None };

    let is_removal =
        operation.sets()?.is_empty() && operation.operation().change.parent() == version;
    (is_removal && !operation.is_rejected_by_others()).then_some((owner, version))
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
    let is_own = RequestCitation::parse_ballot_reason(&ballot.reason).is_none();
    (is_own && page.state(proposal) != State::Ratified).then_some(ballot.sequence)
}

/// The reason of an author's vote, with its marks.
fn author_vote_reason<'p>(proposal: &'p Proposal, author: &PublicKey) -> &'p str {
    let ballot = proposal.vote_by(author).and_then(|cast| cast.ballot.as_ballot());
    ballot.map_or("", |ballot| &ballot.reason)
}

fn can_take_effect(page: &Governance, proposal: &Proposal) -> bool {
    matches!(
        (page.state(proposal), page.find_blocking_operation(proposal)),
        (State::Open, None)
            | (State::Open | State::Waiting, Some(BlockingOperation::OpenParent(_)))
    )
}
