//! Finds what a voter should know besides the changed records: likely mistakes, and the votes on a replaced proposal.
//!
//! The voter's node derives the mistakes from the records, because the author of a zone file may be a job whose log no one reads.

use std::collections::HashMap;

use djdns_api::{
    change::{EntryChange, VoterWarning},
    limits::{REVIEW_PARTS_MAX, REVIEW_PEOPLE_MAX},
};
use djdns_base::util::sort::CompactSort;
use djdns_governance::{Governance, Proposal, ballot::Choice};
use djdns_page::{
    entry::RecordSets,
    icann,
    name::{Name, Owner},
    record::RecordType,
    relations::{NameReference, find_references, find_targets_in_page, loses_addresses},
};

use super::{ChangeDescriber, KnownOperation};

/// A page with the changes of one proposal.
struct PagePreview<'a> {
    page: &'a Governance,
    entries: HashMap<&'a Owner, &'a EntryChange>,
}

pub(super) fn find_likely_mistakes(
    reviewer: &ChangeDescriber<'_>,
    found: &[KnownOperation],
) -> Vec<VoterWarning> {
    let changed = PagePreview::new(reviewer.page, found);

    let mut remarks = Vec::new();
    for found in found {
        let KnownOperation::Entry(entry) = found else { continue };
        remarks.extend(changed.check_missing_trailing_dot(entry));
        remarks.extend(changed.check_lost_glue(reviewer, entry));

        if remarks.len() >= REVIEW_PARTS_MAX {
            break;
        }
    }
    remarks
}

/// The aliases and other records that these changes leave without a target. Delegations are in [`find_likely_mistakes`].
pub(super) fn find_dangling_references(
    reviewer: &ChangeDescriber<'_>,
    found: &[KnownOperation],
) -> Vec<NameReference> {
    let changed = PagePreview::new(reviewer.page, found);
    let origin = reviewer.page.page().name();

    let mut dead = Vec::new();
    for found in found {
        let KnownOperation::Entry(entry) = found else { continue };
        if !loses_addresses(entry.known_before().as_slice(), entry.after.as_slice()) {
            continue;
        }

        for reference in reviewer.references().find_by_target(&entry.owner) {
            let sets = changed.records_at(&reference.source);
            let stays =
                find_references(origin, &reference.source, sets.as_slice()).contains(reference);
            if stays && reference.rtype != RecordType::NS {
                dead.push(reference.clone());
            }
        }
    }

    dead.sort_compact();
    dead.truncate(REVIEW_PARTS_MAX);
    dead
}

impl<'a> PagePreview<'a> {
    fn new(page: &'a Governance, found: &'a [KnownOperation]) -> PagePreview<'a> {
        let mut changed = PagePreview { page, entries: HashMap::new() };
        for found in found {
            if let KnownOperation::Entry(entry) = found {
                changed.entries.insert(&entry.owner, entry);
            }
        }
        changed
    }

    fn records_at(&self, owner: &Owner) -> RecordSets {
        match self.entries.get(owner) {
            Some(entry) => entry.after.clone(),
            None => self.page.ratified(owner).0,
        }
    }

    /// A new name or target that looks like a whole name with the page's name appended.
    fn check_missing_trailing_dot(&self, entry: &EntryChange) -> Option<VoterWarning> {
        let origin = self.page.page().name();
        if origin.is_root() || entry.after.is_empty() {
            return None;
        }

        let repeats_origin =
            |owner: &Owner| owner.at(&Name::root()).is_ok_and(|name| name.is_at_or_below(origin));
        if entry.known_before().is_empty() && repeats_origin(&entry.owner) {
            return Some(VoterWarning::MissingDot(entry.owner.clone()));
        }

        let known = find_targets_in_page(origin, entry.known_before().as_slice());
        for target in find_targets_in_page(origin, entry.after.as_slice()) {
            let is_public = target.labels().skip(1).last().is_some_and(icann::is_delegated);
            if (is_public || repeats_origin(&target))
                && !known.contains(&target)
                && self.records_at(&target).is_empty()
            {
                return Some(VoterWarning::MissingDot(target));
            }
        }
        None
    }

    /// The deletion of the last address of a nameserver to which a name is still delegated.
    fn check_lost_glue(
        &self,
        reviewer: &ChangeDescriber<'_>,
        entry: &EntryChange,
    ) -> Option<VoterWarning> {
        let has_address =
            |sets: &RecordSets| sets.get(RecordType::A).or(sets.get(RecordType::AAAA)).is_some();
        if !has_address(entry.known_before()) || has_address(&entry.after) {
            return None;
        }

        let server = &entry.owner;
        let mut candidates: Vec<Owner> =
            std::iter::successors(Some(server.clone()), Owner::parent).collect();
        for reference in reviewer.references().find_by_target(server) {
            candidates.push(reference.source.clone());
        }

        let delegation = candidates
            .into_iter()
            .find(|name| nameservers(self.page, &self.records_at(name)).contains(server))?;
        Some(VoterWarning::LostGlue(server.clone(), delegation))
    }
}

fn nameservers(page: &Governance, sets: &RecordSets) -> Vec<Owner> {
    let Some(set) = sets.get(RecordType::NS) else { return Vec::new() };
    find_targets_in_page(page.page().name(), std::slice::from_ref(set))
}

/// The votes on the operations that these operations replace, by people who have not voted again. Rejections come first.
pub(super) fn remark_on_earlier_votes(page: &Governance, open: &[&Proposal]) -> Vec<VoterWarning> {
    let mut remarks = Vec::new();
    for choice in [Choice::Reject, Choice::Approve] {
        // Only a change of records can be replaced.
        let of_records = open.iter().filter(|proposal| proposal.roster_change().is_none());
        for proposal in of_records.filter(|proposal| !proposal.is_replaced()) {
            for earlier in page.proposals_on(&proposal.register()) {
                if !earlier.is_replaced()
                    || earlier.statement().author() != proposal.statement().author()
                {
                    continue;
                }

                for (voter, cast) in earlier.cast() {
                    let remark = VoterWarning::EarlierVote(*voter, choice);
                    if cast.choice == choice
                        && proposal.vote_by(voter).is_none()
                        && !remarks.contains(&remark)
                    {
                        remarks.push(remark);
                    }
                    if remarks.len() == REVIEW_PEOPLE_MAX {
                        return remarks;
                    }
                }
            }
        }
    }
    remarks
}
