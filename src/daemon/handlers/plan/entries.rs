//! Drafts an entry: its ratified records, with the open changes that their author still approves.

use crate::{
    api::plan::EntryDraft,
    daemon::handlers::entry_version::at_version,
    governance::{
        Governance, Proposal, State, ballot::Choice, corrections::is_import, lineage::Hindrance,
        operation::Register, petition::citation::Citation,
    },
    key::PublicKey,
    page::{delta::Delta, entry::RecordSets, name::Owner},
    util::sort::Order as _,
};

pub(super) fn open_names(page: &Governance, author: &PublicKey) -> Vec<Owner> {
    let mut names = Vec::new();
    for proposal in page.proposals() {
        if approved_at(page, proposal, author).is_some()
            && let Register::Entry(owner) = proposal.register()
        {
            names.push(owner);
        }
    }
    names.order();
    names.dedup();
    names
}

pub(super) fn draft(page: &Governance, author: Option<PublicKey>, owner: &Owner) -> EntryDraft {
    let register = Register::Entry(owner.clone());
    let mut draft =
        EntryDraft::unchanged(page.version(&register), page.ratified(owner).0.into_vec());
    let Some(author) = author else { return draft };

    // An author has several open changes of one entry if two of her machines, or a released version, made them.
    let mut own: Vec<&Proposal> = page.proposals_on(&register).collect();
    own.retain(|proposal| approved_at(page, proposal, &author).is_some());
    own.order_by_key(|proposal| approved_at(page, proposal, &author));

    for proposal in own {
        let Some(after) = proposal.sets() else { continue };
        let id = proposal.statement().id();
        let parent = proposal.operation().change.parent();
        let delta = Delta::new(at_version(page, owner, parent).as_slice(), after.as_slice());

        let approval = proposal.cast_of(&author).and_then(|cast| cast.ballot.as_ballot());
        draft.is_imported |= approval.is_some_and(|ballot| is_import(&ballot.reason));

        if !can_take_effect(page, proposal) {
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
    }
    draft
}

/// The sequence of the author's approval, if she has proposed this change of records, and it is not ratified.
fn approved_at(page: &Governance, proposal: &Proposal, author: &PublicKey) -> Option<u64> {
    if !proposal.is_proposed_by(author) || proposal.sets().is_none() {
        return None;
    }

    let cast = proposal.cast_of(author).filter(|cast| cast.choice == Choice::Approve)?;
    let ballot = cast.ballot.as_ballot()?;

    // An operation that takes up a request is the requester's change.
    let is_own = Citation::read(&ballot.reason).is_none();
    (is_own && page.state(proposal) != State::Ratified).then_some(ballot.sequence)
}

fn can_take_effect(page: &Governance, proposal: &Proposal) -> bool {
    matches!(
        (page.state(proposal), page.hindrance(proposal)),
        (State::Open, None) | (State::Open | State::Waiting, Some(Hindrance::OpenParent(_)))
    )
}
