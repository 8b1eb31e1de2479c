//! Reports where lent votes go: to lenders, to delegates, and for a whole page (G7).

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_api::{
    control::calls::vote_flow as calls,
    limits::LOAN_NAMES_MAX,
    vote_flow::{
        DelegatedVotes, IncomingLoan, LoanFault, LoanSummary, OutgoingLoan, VoteDistribution,
        VoteHolder,
    },
};
use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance, Proposal,
    limits::{BASIS_POINTS, POWER_UNITS},
};

use super::{
    Api, absences::Absences, problems::proposals_awaiting_votes, quorum::NodeAttendance,
    registry::Handlers, silent_voters, survey,
};
use crate::limits::{CARRIERS_SHOWN_MAX, DELEGATE_SILENT_AFTER, LOAN_NEWS_MAX};

/// The pages that are searched (choice: a person is in a few clubs).
const PAGES_MAX: usize = 32;

pub(crate) fn register(handlers: &mut Handlers) {
    handlers.add(|cx, calls::ListLoanSummaries { keys }| Ok(list_loan_summaries(cx.api, &keys)));
    handlers.add(|cx, calls::ListDelegates { page }| {
        let page = cx.node.select(&page)?;
        let flows = PageFlows::new(&page, &NodeAttendance::collect(cx.api), cx.node.timestamp());
        Ok(flows.list_delegates())
    });
}

/// The pages with a loan by or to one of the keys, or with a warning.
fn list_loan_summaries(api: Api<'_>, keys: &[PublicKey]) -> Vec<LoanSummary> {
    let node = api.node;
    let attendance = NodeAttendance::collect(api);
    let mut pages = survey::in_order(node);
    pages.retain(|page| {
        (keys.is_empty() || keys.iter().any(|key| page.page().roster().power(key).is_some()))
            && !page.page().is_demonstration()
            && survey::concerns_user(node, page)
            && node.page_role(page.page()).is_current()
            && node.name_key(&page.page().id()).is_none()
    });

    let mut standings = Vec::new();
    for page in pages.iter().take(PAGES_MAX) {
        let flows = PageFlows::new(page, &attendance, node.timestamp());
        let own = keys.iter().filter(|key| page.page().roster().power(key).is_some());
        let loans: Vec<OutgoingLoan> =
            own.clone().filter_map(|key| flows.report_loan(key)).collect();
        let carried: Vec<DelegatedVotes> =
            own.clone().filter_map(|key| flows.report_borrowed_votes(key)).collect();
        let lock = flows.absences.lockout_warning(page);
        let silent = silent_voters::warning(node, page, &flows.absences);
        if loans.is_empty() && carried.is_empty() && lock.is_none() && silent.is_none() {
            continue;
        }

        standings.push(LoanSummary {
            page: page.page().name().clone(),
            page_id: page.page().id(),
            selector: node.name_selector(page.page()),
            is_asked: keys.is_empty()
                || own.clone().any(|key| flows.absences.should_ask_to_vote(page, key)),
            loans,
            carried,
            lock,
            silent,
        });
    }
    standings
}

/// A page, with the data that tells which delegates are silent.
struct PageFlows<'p> {
    page: &'p Governance,
    absences: Absences,
    /// The proposals that have long waited for votes, the longest wait first.
    overdue: Vec<(&'p Proposal, Duration)>,
}

impl<'p> PageFlows<'p> {
    fn new(page: &'p Governance, attendance: &NodeAttendance<'_>, now: Timestamp) -> PageFlows<'p> {
        // The seal that a proposal is based on can be much older than the proposal, so its author's ballot dates it.
        let waited = |proposal: &'p Proposal| {
            let ballot = proposal.vote_by(&proposal.statement().author())?.ballot.as_ballot()?;
            let proposed = Timestamp((ballot.sequence / 1000).max(proposal.base_time()));
            Some((proposal, now.since(proposed))).filter(|(_, time)| *time >= DELEGATE_SILENT_AFTER)
        };

        let mut overdue = Vec::new();
        if page.lenders().next().is_some() {
            for item in proposals_awaiting_votes(page) {
                overdue.extend(item.votable_operations().filter_map(waited));
            }
            overdue.sort_compact_by_key(|(_, time)| Reverse(*time));
        }
        PageFlows { page, absences: Absences::find(page, attendance, now), overdue }
    }

    /// Units of power as a share of all votes.
    fn share_of_votes(&self, units: u64) -> u16 {
        let total = u128::from(self.page.page().roster().total()) * POWER_UNITS;
        (u128::from(units) * u128::from(BASIS_POINTS) / total) as u16
    }

    fn check_silent_delegate(&self, delegate: &PublicKey) -> Option<LoanFault> {
        if let Some(time) = self.absences.absence_duration(delegate) {
            return Some(LoanFault::Unseen(*delegate, time));
        }

        let (_, time) =
            self.overdue.iter().find(|(proposal, _)| proposal.vote_by(delegate).is_none())?;
        Some(LoanFault::NotVoting(*delegate, *time))
    }

    /// The first faults of each kind: circles, the departed delegates of `lenders`, and the silent among `voters`.
    fn list_loan_faults(
        &self,
        circles: Vec<Vec<PublicKey>>,
        lenders: &[PublicKey],
        voters: &[PublicKey],
    ) -> Vec<LoanFault> {
        let circles = circles.into_iter().map(|mut members| {
            let more = members.len().saturating_sub(LOAN_NAMES_MAX);
            members.truncate(LOAN_NAMES_MAX);
            LoanFault::Circle { members, more }
        });

        // A presence is admitted only if its delegates are members, or are no keys at all.
        let loans = lenders.iter().filter_map(|lender| self.page.lending_presence(lender));
        let delegates: BTreeSet<RawKey> =
            loans.flat_map(|loan| &loan.away).map(|(delegate, _)| *delegate).collect();
        let roster = self.page.page().roster();
        let departed = delegates
            .into_iter()
            .filter(|raw| roster.power(&PublicKey::from_prevalidated(*raw)).is_none())
            .filter_map(|raw| PublicKey::admit(raw).ok());
        let departed = departed.take(LOAN_NAMES_MAX).map(LoanFault::Departed);

        let silent = voters
            .iter()
            .filter_map(|voter| self.check_silent_delegate(voter))
            .take(LOAN_NAMES_MAX);
        circles.chain(departed).chain(silent).collect()
    }

    fn report_loan(&self, lender: &PublicKey) -> Option<OutgoingLoan> {
        let until = self.page.lending_presence(lender)?.until;
        let path = self.page.trace_lent_vote(lender, &|_| false);

        let circles = self.page.find_loan_cycles(Some(lender), 1);
        let is_too_long = path.is_stranded && circles.is_empty();
        let voters: Vec<PublicKey> = path.ends.iter().map(|(voter, _)| *voter).collect();
        let mut faults = self.list_loan_faults(circles, &path.passed, &voters);
        faults.extend(is_too_long.then_some(LoanFault::TooManyHops));

        let arriving: u16 = path.ends.iter().map(|(_, share)| share).sum();
        let through = path.passed.iter().filter(|member| *member != lender);
        Some(OutgoingLoan {
            lender: *lender,
            id: self.page.presence(lender)?.id(),
            until: (until > 0).then_some(Timestamp(until)),
            ends: path.ends.iter().take(LOAN_NAMES_MAX).copied().collect(),
            more_ends: path.ends.len().saturating_sub(LOAN_NAMES_MAX),
            through: through.take(LOAN_NAMES_MAX).copied().collect(),
            abstains: leftover_share(arriving, path.ends.len()),
            faults,
        })
    }

    fn report_borrowed_votes(&self, delegate: &PublicKey) -> Option<DelegatedVotes> {
        let received = |lender: PublicKey| {
            let loan = self.page.lending_presence(&lender)?;
            let (_, share) = loan.away.iter().find(|(to, _)| *to == delegate.raw())?;
            let id = self.page.presence(&lender)?.id();
            Some((loan.sequence, IncomingLoan { lender, id, share: *share }))
        };
        let mut loans: Vec<(u64, IncomingLoan)> =
            self.page.lenders_to(delegate).filter_map(received).collect();
        if loans.is_empty() {
            return None;
        }
        loans.sort_compact_by_key(|(sequence, _)| Reverse(*sequence));

        let power = self.page.power_as_sole_voter(delegate)?;
        Some(DelegatedVotes {
            delegate: *delegate,
            share: self.share_of_votes(power.own + power.lent),
            loans: loans.iter().take(LOAN_NEWS_MAX).map(|(_, loan)| *loan).collect(),
            lenders: loans.len(),
            passes_on: self.page.is_away(delegate),
        })
    }

    fn list_delegates(&self) -> VoteDistribution {
        let page = self.page;
        let lenders: Vec<PublicKey> = page.lenders().collect();
        let mut lenders_of: BTreeMap<RawKey, usize> = BTreeMap::new();
        for (delegate, _) in lenders
            .iter()
            .filter_map(|lender| page.lending_presence(lender))
            .flat_map(|loan| &loan.away)
        {
            *lenders_of.entry(*delegate).or_default() += 1;
        }

        // Each voter with her own power, and with all power that she carries.
        let mut voters: Vec<(PublicKey, u64, u64)> = Vec::new();
        for (key, power) in page.page().roster().iter().filter(|(key, _)| !page.is_away(key)) {
            let own = u64::from(power) * POWER_UNITS as u64;
            let carried = lenders_of.get(&key.raw()).and_then(|_| page.power_as_sole_voter(key));
            voters.push((*key, own, own + carried.map_or(0, |power| power.lent)));
        }
        voters.sort_compact_by_key(|(_, _, all)| Reverse(*all));

        let delegates = voters.iter().filter(|(_, own, all)| all > own);
        let delegates: Vec<PublicKey> = delegates.map(|(key, ..)| *key).collect();
        let carrier = |(key, own, all): &(PublicKey, u64, u64)| VoteHolder {
            key: *key,
            own: self.share_of_votes(*own),
            share: self.share_of_votes(*all),
            lenders: lenders_of.get(&key.raw()).copied().unwrap_or(0),
            is_silent: all > own && self.check_silent_delegate(key).is_some(),
        };

        let sum =
            |voters: &[(PublicKey, u64, u64)]| voters.iter().map(|(.., all)| all).sum::<u64>();
        // Of many equal members without lent votes, a few would be a random sample.
        let first_omitted = voters.get(CARRIERS_SHOWN_MAX).map_or(0, |(.., all)| *all);
        let shown = voters.iter().take(CARRIERS_SHOWN_MAX);
        let shown = shown.take_while(|(_, own, all)| *all > first_omitted || all > own).count();
        let (strongest, others) = voters.split_at(shown);
        let total = page.page().roster().total() * POWER_UNITS as u64;
        VoteDistribution {
            members: page.page().roster().len(),
            lenders: lenders.len(),
            strongest: strongest.iter().map(carrier).collect(),
            others: others.len(),
            others_share: self.share_of_votes(sum(others)),
            abstains: self.share_of_votes(total.saturating_sub(sum(&voters))),
            names_need: page.page().parameters().track1_bp,
            members_need: page.page().parameters().track2_bp,
            faults: self.list_loan_faults(
                page.find_loan_cycles(None, LOAN_NAMES_MAX),
                &lenders,
                &delegates,
            ),
        }
    }
}

/// The share that `parts` shares with this sum leave over. Zero if their rounding explains it.
pub(crate) fn leftover_share(sum: u16, parts: usize) -> u16 {
    let rest = BASIS_POINTS.saturating_sub(sum);
    if usize::from(rest) < parts { 0 } else { rest }
}
