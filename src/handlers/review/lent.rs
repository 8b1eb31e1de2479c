//! Adds lent votes to the votes on a proposal: whose vote is enough, and how a lender's vote was cast (G7).

use djdns_api::{
    limits::REVIEW_PEOPLE_MAX,
    review::{LentVote, Voter, VoterGroup},
};
use djdns_base::key::PublicKey;
use djdns_governance::{Governance, Proposal, State, ballot::Choice};

use crate::vote_flow::leftover_share;

/// Whether one more approval, by `voter`, makes a proposal eligible.
pub(super) fn is_deciding_vote(page: &Governance, proposal: &Proposal, voter: &PublicKey) -> bool {
    let tally = page.tally_with_approvals(proposal, &mut std::iter::once(voter));
    let track = proposal.operation().change.track();

    tally.is_eligible(track, page.page().parameters(), page.page().roster().len())
}

/// Whether a viewer carries lent votes, and her approval is all that these operations lack.
pub(super) fn has_viewer_deciding_vote(
    page: &Governance,
    open: &[&Proposal],
    viewers: &[PublicKey],
) -> bool {
    let lacking = || {
        open.iter().filter(|proposal| matches!(page.state(proposal), State::Open | State::Defeated))
    };

    viewers.iter().any(|viewer| {
        page.power_as_sole_voter(viewer).is_some_and(|power| power.lent > 0)
            && lacking().all(|proposal| {
                proposal.vote_by(viewer).is_none() && is_deciding_vote(page, proposal, viewer)
            })
    })
}

/// How the votes of the viewers who lend, and have cast no ballot, count.
///
/// `ended` is the sequence of the last ballot on a proposal that has ended. A loan that was changed since may not have counted.
pub(super) fn report_lent_votes(
    page: &Governance,
    viewers: &[PublicKey],
    choice_of: &dyn Fn(&PublicKey) -> Option<Choice>,
    ended: Option<u64>,
) -> Vec<LentVote> {
    let is_newer = |key: &PublicKey| {
        let loan = page.lending_presence(key);
        loan.zip(ended).is_some_and(|(loan, ended)| loan.sequence > ended)
    };

    let of_lender = |lender: &PublicKey| {
        let path = page.trace_lent_vote(lender, &|key| choice_of(key).is_some());
        if path.passed.iter().any(is_newer) {
            return None;
        }

        let part = |choice: Choice| {
            let ends = path.ends.iter().filter(|(voter, _)| choice_of(voter) == Some(choice));
            let named = ends.clone().take(REVIEW_PEOPLE_MAX);
            let named = named.map(|(key, _)| Voter::new(*key));
            let more = ends.clone().count().saturating_sub(REVIEW_PEOPLE_MAX);
            (ends.map(|(_, share)| share).sum::<u16>(), VoterGroup { named: named.collect(), more })
        };
        let agreed = part(Choice::Approve);
        let against = part(Choice::Reject);
        let uncast = leftover_share(agreed.0 + against.0, path.ends.len());
        Some(LentVote { lender: *lender, agreed, against, uncast })
    };

    let lenders = viewers.iter().filter(|key| page.is_away(key) && choice_of(key).is_none());
    lenders.filter_map(of_lender).collect()
}
