//! Reports the votes on a proposal as people: who agreed, who is missing, and how many more are needed (G7, G8).

use std::{cmp::Reverse, time::Duration};

use djdns_api::{
    change::WithdrawalKind,
    limits::REVIEW_PEOPLE_MAX,
    review::{MissingApprovals, VoteSummary, Voter, VoterGroup},
};
use djdns_base::{key::PublicKey, util::sort::CompactSort};
use djdns_governance::{
    Cast, Governance, Proposal, State,
    ballot::Choice,
    limits::{BASIS_POINTS, LARGE_PAGE_MEMBERS},
    operation::Track,
    reason::{Purpose, Reason},
    statement::Statement,
    tally::Tally,
};

use super::{ChangeDescriber, lent};
use crate::limits::REVIEW_COMBINED_VOTERS_MAX;

/// All that the missing votes of a proposal depend on.
pub(super) type VoteStateKey = (Track, Vec<(PublicKey, Choice)>);

/// The votes that a proposal lacks. See the fields of [`VoteSummary`].
#[derive(Clone)]
pub(super) struct VoteShortfall {
    needed: MissingApprovals,
    deciders: Vec<PublicKey>,
    absent: Vec<(PublicKey, Duration)>,
}

/// The votes on an operation, or on the operations of a batch. `None` without open operations.
pub(super) fn report_votes(
    reviewer: &ChangeDescriber<'_>,
    open: &[&Proposal],
    viewers: &[PublicKey],
) -> Option<VoteSummary> {
    let page = reviewer.page;
    let needs_votes =
        |proposal: &Proposal| matches!(page.state(proposal), State::Open | State::Defeated);
    let required = |proposal: &Proposal| {
        proposal.tally().needed(proposal.operation().change.track(), page.page().parameters())
    };
    let weakest = open.iter().copied().max_by_key(|proposal| {
        (
            needs_votes(proposal),
            required(proposal).saturating_sub(proposal.tally().approve),
            proposal.tally().reject,
        )
    })?;
    let tally = weakest.tally();
    let choice_on = |proposal: &Proposal, key| proposal.vote_by(key).map(|cast| cast.choice);
    let own = viewers.iter().filter_map(|key| {
        let choice = choice_on(weakest, key)?;
        let is_on_all = open.iter().all(|proposal| choice_on(proposal, key) == Some(choice));
        is_on_all.then_some((*key, choice))
    });
    let mut votes = VoteSummary {
        agreed: list_voters_with_choice(page, weakest, Choice::Approve, viewers),
        against: list_voters_with_choice(page, weakest, Choice::Reject, viewers),
        percent: (tally.approve * 100 / required(weakest).max(1)).min(100) as u8,
        is_accepted: open
            .iter()
            .all(|proposal| matches!(page.state(proposal), State::Ratified | State::Passed)),
        own: own.collect(),
        is_uneven: open.iter().any(|proposal| proposal.tally() != tally),
        ..VoteSummary::default()
    };
    if !page.is_abandoned(weakest) {
        votes.lent =
            lent::report_lent_votes(page, viewers, &|key| Some(weakest.vote_by(key)?.choice), None);
    }
    if needs_votes(weakest) {
        let missing = list_missing_voters(page, weakest);
        let named: Vec<Voter> = missing
            .iter()
            .take(REVIEW_PEOPLE_MAX)
            .map(|key| describe_missing_voter(page, key))
            .collect();
        let count =
            page.page().roster().len().saturating_sub(votes.agreed.len() + votes.against.len());
        votes.missing = VoterGroup { more: count.saturating_sub(named.len()), named };
        let VoteShortfall { needed, deciders, absent: away } =
            compute_shortfall(reviewer, weakest, &missing);
        votes.deciders = deciders;
        if page.page().roster().len() > LARGE_PAGE_MEMBERS {
            let lacking = required(weakest).saturating_sub(tally.approve);
            votes.lacking_bp = (lacking * u128::from(BASIS_POINTS)).div_ceil(tally.total) as u16;
        }
        votes.viewer_decides = lent::has_viewer_deciding_vote(page, open, viewers);
        votes.more_absent = away.len().saturating_sub(REVIEW_PEOPLE_MAX);
        votes.absent = away.into_iter().take(REVIEW_PEOPLE_MAX).collect();

        // The power can be enough while too few people have agreed.
        if let MissingApprovals::Between { least, .. } | MissingApprovals::About { least, .. } =
            needed
        {
            let agreed = votes.agreed.len();
            votes.percent = votes.percent.min((agreed * 100 / (agreed + least).max(1)) as u8);
        }
        votes.needed = Some(needed);
    }
    Some(votes)
}

/// Orders the voters of a [`list_voters_with_choice`].
type VoterSortKey = (bool, bool, bool, Reverse<u64>);

/// The voters with one choice: the author, the viewers, objectors who give a reason, and then the voters who carry the most power.
fn list_voters_with_choice(
    page: &Governance,
    proposal: &Proposal,
    choice: Choice,
    viewers: &[PublicKey],
) -> VoterGroup {
    let author = proposal.statement().author();
    // Only the first few are kept in order, because a proposal can have many thousand voters.
    let mut first: Vec<(VoterSortKey, &PublicKey, &Cast)> = Vec::new();
    let mut count = 0;
    for (key, cast) in proposal.cast().filter(|(_, cast)| cast.choice == choice) {
        count += 1;
        let has_reason =
            choice == Choice::Reject && !reason_without_citation(&cast.ballot).is_empty();
        let power = page.absorbed(proposal, key).map_or(0, |power| power.own + power.lent);
        let rank = (*key != author, !viewers.contains(key), !has_reason, Reverse(power));
        let at = first.partition_point(|(other, ..)| *other <= rank);
        first.insert(at, (rank, key, cast));
        first.truncate(REVIEW_PEOPLE_MAX);
    }
    let voter = |(_, key, cast): &(VoterSortKey, &PublicKey, &Cast)| Voter {
        key: **key,
        reason: reason_without_citation(&cast.ballot),
        has_lent_power: page.absorbed(proposal, key).is_some_and(|power| power.lent > 0),
        lends_to: Vec::new(),
    };
    VoterGroup { named: first.iter().map(voter).collect(), more: count - first.len() }
}

/// The reason of a ballot, without the citation of a request.
pub(super) fn reason_without_citation(ballot: &Statement) -> String {
    ballot.reason().quote()
}

/// What an author means by the reason with which she withdraws or rejects her proposal.
pub(super) fn classify_withdrawal(reason: &Reason) -> WithdrawalKind {
    if reason.has_purpose(Purpose::Replacement) {
        WithdrawalKind::Replaced
    } else {
        WithdrawalKind::TakenBack
    }
}

/// The participants without a vote, the strongest first. Empty on a large page.
fn list_missing_voters(page: &Governance, proposal: &Proposal) -> Vec<PublicKey> {
    let roster = page.page().roster();
    if roster.len() > LARGE_PAGE_MEMBERS {
        return Vec::new();
    }
    let mut missing: Vec<(&PublicKey, u32)> =
        roster.iter().filter(|(key, _)| proposal.vote_by(key).is_none()).collect();
    missing.sort_compact_by_key(|(_, power)| Reverse(*power));
    missing.into_iter().map(|(key, _)| *key).collect()
}

fn describe_missing_voter(page: &Governance, key: &PublicKey) -> Voter {
    let presence =
        page.presence(key).and_then(Statement::as_presence).filter(|_| page.is_away(key));
    let delegates = presence.iter().flat_map(|presence| &presence.away);
    let lends_to = delegates.filter_map(|(to, _)| PublicKey::admit(*to).ok());
    Voter { lends_to: lends_to.collect(), ..Voter::new(*key) }
}

fn compute_shortfall(
    reviewer: &ChangeDescriber<'_>,
    proposal: &Proposal,
    missing: &[PublicKey],
) -> VoteShortfall {
    let page = reviewer.page;
    let count = || {
        let needed = count_needed_approvals(reviewer, proposal, missing);

        let mut deciders = Vec::new();
        if matches!(needed, MissingApprovals::About { least: 1, .. }) {
            let strongest = page.waiting_delegates(proposal).into_iter().take(REVIEW_PEOPLE_MAX);
            let deciding = strongest
                .filter(|key| !page.is_away(key) && lent::is_deciding_vote(page, proposal, key));
            deciders.extend(deciding);
        }

        let absent = match needed {
            MissingApprovals::Blocked => Vec::new(),
            _ => reviewer.absences().find_needed_absent_voters(page, proposal),
        };
        VoteShortfall { needed, deciders, absent }
    };

    if !page.has_non_voting_lender(proposal) && reviewer.absences().is_empty() {
        return count();
    }
    let choices = proposal.cast().map(|(key, cast)| (*key, cast.choice)).collect();
    let ballots = (proposal.operation().change.track(), choices);
    reviewer.needed.borrow_mut().entry(ballots).or_insert_with(count).clone()
}

fn count_needed_approvals(
    reviewer: &ChangeDescriber<'_>,
    proposal: &Proposal,
    missing: &[PublicKey],
) -> MissingApprovals {
    let page = reviewer.page;
    let track = proposal.operation().change.track();
    let roster = page.page().roster();
    let parameters = page.page().parameters();
    let is_enough = |tally: &Tally| tally.is_eligible(track, parameters, roster.len());
    let is_lent = page.has_non_voting_lender(proposal);
    if is_lent && (1..=REVIEW_COMBINED_VOTERS_MAX).contains(&missing.len()) {
        return search_voter_combinations(page, proposal, missing, &is_enough);
    }
    let mut powers = reviewer.powers().clone();
    let voters = proposal.cast().filter(|(_, cast)| cast.choice != Choice::Withdraw);
    voters.filter_map(|(key, _)| roster.power(key)).for_each(|power| powers.remove(power));
    match powers.approvals_needed_range(proposal.tally(), &is_enough) {
        None => MissingApprovals::Blocked,
        Some((least, most)) if is_lent => {
            // The strongest delegates vote first.
            let delegates = page.waiting_delegates(proposal);
            let mut tallies = page.tallies_after_each_approval(proposal, &delegates);
            let fewest = tallies.position(|tally| is_enough(&tally)).map_or(least, |at| at + 1);
            MissingApprovals::About { least: least.min(fewest), most }
        }
        Some((least, most)) => {
            let enough = missing.get(..least).filter(|_| least <= REVIEW_PEOPLE_MAX);
            let enough = enough.unwrap_or_default().to_vec();
            MissingApprovals::Between { least, most, enough }
        }
    }
}

/// Tries every set of missing voters, because a vote also moves the power that is lent to or by the voter.
fn search_voter_combinations(
    page: &Governance,
    proposal: &Proposal,
    missing: &[PublicKey],
    is_enough: &dyn Fn(&Tally) -> bool,
) -> MissingApprovals {
    let members = |set: u32| {
        missing.iter().enumerate().filter(move |(n, _)| set >> n & 1 == 1).map(|(_, key)| key)
    };
    let (enough, too_few): (Vec<u32>, Vec<u32>) = (0..1u32 << missing.len())
        .partition(|set| is_enough(&page.tally_with_approvals(proposal, &mut members(*set))));
    let has_lender = |set: u32| members(set).any(|key| page.is_away(key));
    let Some(smallest) = enough.into_iter().min_by_key(|set| (set.count_ones(), has_lender(*set)))
    else {
        return MissingApprovals::Blocked;
    };
    MissingApprovals::Between {
        least: smallest.count_ones() as usize,
        most: too_few.iter().map(|set| set.count_ones() as usize + 1).max().unwrap_or(0),
        enough: if has_lender(smallest) {
            Vec::new()
        } else {
            members(smallest).copied().collect()
        },
    }
}
