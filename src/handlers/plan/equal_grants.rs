//! Finds the requests that two participants have proposed separately, so that neither proposal has both votes (G13).

use djdns_api::plan::DuplicateProposal;
use djdns_base::{id::Id, key::PublicKey, util::sort::CompactSort};
use djdns_governance::{Governance, Proposal, State, ballot::Choice};
use djdns_node::{Node, petitions::inbox::objections};

use crate::operations::min_votes_needed;

/// The open operations by which one participant grants a request.
struct ProposedGrant<'p> {
    request: Id,
    /// The author's own reason for her vote.
    reason: String,
    /// In the order of their names.
    operations: Vec<&'p Proposal>,
}

/// The votes that these participants owe to equal proposals, on all pages.
pub(super) fn list_owed_votes(node: &Node, voters: &[PublicKey]) -> Vec<DuplicateProposal> {
    let mut found = Vec::new();
    for page in node.pages() {
        for voter in voters {
            for grant in contested_grants(&page, voter) {
                found.extend(owed_vote(node, &page, *voter, &grant));
            }
        }
    }
    found
}

/// The grants that a participant has approved in person. Empty unless an operation of hers has a rival.
fn contested_grants<'p>(page: &'p Governance, author: &PublicKey) -> Vec<ProposedGrant<'p>> {
    let mut own: Vec<&Proposal> =
        page.proposals().filter(|proposal| proposal.statement().author() == *author).collect();
    if own.iter().all(|proposal| page.proposals_on(&proposal.register()).nth(1).is_none()) {
        return Vec::new();
    }
    own.sort_compact_by_cached_key(|proposal| proposal.register());

    let mut grants: Vec<ProposedGrant<'p>> = Vec::new();
    for proposal in own {
        let Some(citation) = proposal.author_citation() else { continue };
        if citation.by_rule || proposal.sets().is_none() || page.state(proposal) == State::Ratified
        {
            continue;
        }

        match grants.iter_mut().find(|grant| grant.request == citation.request) {
            Some(grant) => grant.operations.push(proposal),
            None => grants.push(ProposedGrant {
                request: citation.request,
                reason: proposal.author_reason().words,
                operations: vec![proposal],
            }),
        }
    }
    grants
}

fn owed_vote(
    node: &Node,
    page: &Governance,
    voter: PublicKey,
    grant: &ProposedGrant<'_>,
) -> Option<DuplicateProposal> {
    let ids = |operations: &[&Proposal]| -> Vec<Id> {
        operations.iter().map(|proposal| proposal.statement().id()).collect()
    };
    let equal = equal_operations(page, voter, grant)?;
    let own_ids = ids(&grant.operations);
    let equal_ids = ids(&equal);

    // A person decides once a participant has rejected either proposal, or the request is refused or withdrawn.
    let is_undisputed =
        |proposal: &&Proposal| page.state(proposal) == State::Open && !proposal.is_rejected();
    if !grant.operations.iter().chain(&equal).all(is_undisputed)
        || equal.iter().any(|proposal| proposal.last_vote(&voter).is_some())
    {
        return None;
    }
    for objection in objections::list_open(node, page, node.timestamp()) {
        if own_ids.contains(&objection.operation) || equal_ids.contains(&objection.operation) {
            return None;
        }
    }

    // If more votes are needed, the proposal with the smaller id collects them, and the other proposal leaves the inboxes.
    let decides = equal.iter().all(|proposal| min_votes_needed(page, proposal) == Some(1));
    if !decides && own_ids < equal_ids {
        return None;
    }

    // A proposal that is ahead stays, because the votes of other members would be lost with it.
    let missing = |operations: &[&Proposal]| -> Option<usize> {
        operations.iter().filter_map(|proposal| min_votes_needed(page, proposal)).max()
    };
    if !decides && missing(&grant.operations) < missing(&equal) {
        return None;
    }

    Some(DuplicateProposal {
        page: page.page().id(),
        voter,
        request: grant.request,
        operations: equal_ids,
        replaces: if decides { Vec::new() } else { own_ids },
        reason: grant.reason.clone(),
    })
}

/// Another participant's operations that make the changes of a grant, for the same request. The smallest id decides among authors.
fn equal_operations<'p>(
    page: &'p Governance,
    voter: PublicKey,
    grant: &ProposedGrant<'_>,
) -> Option<Vec<&'p Proposal>> {
    let equal_to = |own: &Proposal| -> Vec<&'p Proposal> {
        let register = own.register();
        let mut equal = Vec::new();
        for other in page.proposals_on(&register) {
            let is_approved =
                other.author_vote().is_some_and(|cast| cast.choice == Choice::Approve);
            if is_approved
                && other.statement().author() != voter
                && other.operation().change == own.operation().change
                && other.author_citation().is_some_and(|cited| cited.request == grant.request)
            {
                equal.push(other);
            }
        }
        equal.sort_compact_by_cached_key(|other| other.statement().id());
        equal
    };

    for first in equal_to(grant.operations.first()?) {
        let author = first.statement().author();
        let of_author = |own: &&Proposal| {
            equal_to(own).into_iter().find(|other| other.statement().author() == author)
        };
        if let Some(all) = grant.operations.iter().map(of_author).collect::<Option<Vec<_>>>() {
            return Some(all);
        }
    }
    None
}
