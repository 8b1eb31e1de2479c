//! Finds the members who are away for long, and warns before a page can no longer change its members (G12, S2).
//!
//! A change of members needs votes and seats. A member who is away costs neither if both are lent to a delegate who is present.
//!
//! A lender is absent if she has not been seen for a week, and her loan has stopped working: the delegate's machine has not been seen for
//! a week either, or less than half of her vote reaches members who are present.
//!
//! All members get a notice at each of these stages, and again every 30 days:
//!
//! - Members with about 20 % of the power have been absent for 30 days, or a machine with lent seats has not been seen for 30 days.
//! - One more absent member can lock the page. The votes and seats that are lent to her count too.
//! - The page is locked, and needs a successor.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_api::{
    absence::{LockRemedy, LockRisk, LockWarning},
    limits::{ABSENCE_LONG_AFTER, ABSENT_REMOVED_MAX},
    problem::{InternalProblem, Problem, ProblemKind},
};
use djdns_base::{
    key::{PublicKey, RawKey},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance, Proposal,
    ballot::Choice,
    lent_seats::SeatRow,
    limits::{BASIS_POINTS, NODE_LOST_AFTER},
    operation::Track,
    seal::quorum,
    tally::voters_needed,
};

use super::{
    Api,
    quorum::{NodeAttendance, SeatAvailability},
    survey::NodeSurvey,
};

/// A member who is away, or whose seat does not sign.
#[derive(Clone, Copy, Debug)]
struct Absence {
    time: Duration,
    /// Whether she has neither been seen nor signed anything.
    is_away: bool,
    /// Whether no node signs for her.
    is_seat_out: bool,
    is_seat_lent: bool,
    /// Whether her silence is long and certain enough for the advice to go on without her.
    is_gone: bool,
}

impl Absence {
    /// Whether her seat has long been on a lost machine. Only she could move it, so it stays missing until she is removed.
    fn is_seat_stranded(&self) -> bool {
        self.is_seat_lent && self.is_seat_out && self.is_away && self.time >= ABSENCE_LONG_AFTER
    }
}

/// The absences on one page, as this node sees them.
#[derive(Default)]
pub(crate) struct Absences(BTreeMap<PublicKey, Absence>);

impl Absences {
    /// Empty until this node has listened for the nodes of the page.
    pub(crate) fn find(
        page: &Governance,
        attendance: &NodeAttendance<'_>,
        now: Timestamp,
    ) -> Absences {
        if page.seating().power() == 0 {
            return Absences::default();
        }
        let Some(listened) = attendance.listening_since(page) else { return Absences::default() };

        let last_seen =
            |key: &PublicKey| attendance.member_last_seen(page, key).unwrap_or_default();

        let found =
            Absences::from_last_seen(page, &attendance.lost_nodes(page), &last_seen, listened, now);
        if found.is_empty() {
            found
        } else {
            found.with_gone_threshold(attendance.gone_threshold(page))
        }
    }

    fn with_gone_threshold(mut self, silence: Option<Duration>) -> Absences {
        for absence in self.0.values_mut() {
            absence.is_gone =
                absence.is_away && silence.is_some_and(|threshold| absence.time >= threshold);
        }
        self
    }

    fn is_gone(&self, key: &PublicKey) -> bool {
        self.0.get(key).is_some_and(|absence| absence.is_gone)
    }

    /// `last_seen` is when a member was last heard.
    fn from_last_seen(
        page: &Governance,
        lost_nodes: &BTreeMap<PublicKey, Duration>,
        last_seen: &dyn Fn(&PublicKey) -> Timestamp,
        listened: Timestamp,
        now: Timestamp,
    ) -> Absences {
        let absence = |row: &SeatRow| {
            let key = &row.member;
            let Some((node, is_seat_lent)) = row.speaker else {
                // Without a node, only her votes show that a member is there.
                let time = now.since(last_seen(key).max(listened));
                let is_new = page.has_joined_since(key, (now - ABSENCE_LONG_AFTER).0);
                let is_long = time >= ABSENCE_LONG_AFTER && !is_new;
                return is_long.then_some(Absence {
                    time,
                    is_away: true,
                    is_seat_out: true,
                    is_seat_lent: false,
                    is_gone: false,
                });
            };

            let silence = lost_nodes.get(&node).copied();
            if is_seat_lent {
                let quiet = now.since(last_seen(key));
                let is_away = quiet >= NODE_LOST_AFTER;
                let is_seat_out = silence.is_some();

                // The page has missed her only since her delegate went.
                let time = silence.map_or(quiet, |silence| silence.min(quiet));
                let absence =
                    Absence { time, is_away, is_seat_out, is_seat_lent: true, is_gone: false };
                return (is_away || is_seat_out).then_some(absence);
            }

            let silence = silence?;
            let quiet = now.since(last_seen(key));
            let is_away = quiet >= NODE_LOST_AFTER;
            let time = if is_away { silence.min(quiet) } else { silence };
            Some(Absence { time, is_away, is_seat_out: true, is_seat_lent: false, is_gone: false })
        };

        let rows = page.seat_table().rows().iter();
        Absences(rows.filter_map(|row| Some((row.member, absence(row)?))).collect())
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// For how long a member has been away, if that is a week or more.
    pub(crate) fn absence_duration(&self, key: &PublicKey) -> Option<Duration> {
        self.0.get(key).filter(|absence| absence.is_away).map(|absence| absence.time)
    }

    /// Whether a member is asked to vote. Beyond [`Governance::should_ask_to_vote`], a lender is asked if a part of her vote ends with
    /// a member who is away, or if too few present members vote themselves.
    pub(crate) fn should_ask_to_vote(&self, page: &Governance, key: &PublicKey) -> bool {
        if page.should_ask_to_vote(key) {
            return true;
        }
        if self.0.is_empty() {
            return false;
        }

        let roster = page.page().roster();
        let voters = roster.iter().filter(|(key, _)| !page.is_away(key) && self.is_present(key));
        voters.count() < voters_needed(page.page().parameters(), roster.len())
            || page
                .trace_lent_vote(key, &|_| false)
                .ends
                .iter()
                .any(|(end, _)| !self.is_present(end))
    }

    pub(crate) fn is_present(&self, key: &PublicKey) -> bool {
        self.absence_duration(key).is_none()
    }

    /// The members who are gone, and whose seat or vote the page misses, also if no warning is due.
    pub(crate) fn list_gone_members(&self, page: &Governance) -> Vec<PublicKey> {
        if self.0.is_empty() {
            return Vec::new();
        }

        let (votes, _) = page.tally_choices(&|key| self.is_present(key).then_some(Choice::Approve));
        let has_votes = votes.approve >= votes.needed(Track::Two, page.page().parameters());
        let missed = self.list_unreachable_members(page, has_votes).into_iter().map(|(key, _)| key);
        missed.filter(|key| self.is_gone(key)).collect()
    }

    /// The members whose votes or seats are out of reach. `has_votes`: the present members can still change the members.
    fn list_unreachable_members(
        &self,
        page: &Governance,
        has_votes: bool,
    ) -> Vec<(PublicKey, Duration)> {
        // A present member's lent seat is missing because of her delegate, who is listed.
        let seatless = self.0.iter().filter(|(_, absence)| {
            absence.is_seat_out && (absence.is_away || !absence.is_seat_lent)
        });
        let mut missed: BTreeSet<PublicKey> = seatless.map(|(key, _)| *key).collect();

        // While the page has its votes, half of a lender's vote may abstain.
        let least_cast = if has_votes { BASIS_POINTS / 2 } else { BASIS_POINTS };
        missed.extend(self.find_uncast_absentees(page, &|key| self.is_present(key), least_cast));
        self.sort_by_longest_absence(missed)
    }

    /// How many lenders who are away have to return, so that a successor without `left_out` can seal. Loans do not carry over.
    fn count_lenders_needed(&self, page: &Governance, left_out: &[PublicKey]) -> usize {
        let left_out: BTreeSet<&PublicKey> = left_out.iter().collect();
        let mut total = 0;
        let mut lenders: Vec<u64> = Vec::new();
        for (key, power) in page.page().roster().iter().filter(|(key, _)| !left_out.contains(key)) {
            total += u64::from(power);
            if !self.is_present(key) {
                lenders.push(power.into());
            }
        }
        if lenders.is_empty() {
            return 0;
        }
        lenders.sort_compact();

        let needed = quorum(page.page().parameters().track2_bp, total);
        let mut signing = total - lenders.iter().sum::<u64>();
        let mut count = 0;
        while signing < needed
            && let Some(strongest) = lenders.pop()
        {
            signing += strongest;
            count += 1;
        }
        count
    }

    /// The members who are away without a ballot, if a proposal cannot pass with the approval of all present members who have
    /// not voted. The order is that of a warning.
    pub(crate) fn find_needed_absent_voters(
        &self,
        page: &Governance,
        proposal: &Proposal,
    ) -> Vec<(PublicKey, Duration)> {
        if self.0.is_empty() {
            return Vec::new();
        }

        let choice = |key: &PublicKey| match proposal.vote_by(key) {
            Some(cast) => Some(cast.choice),
            None => self.is_present(key).then_some(Choice::Approve),
        };
        let track = proposal.operation().change.track();
        let parameters = page.page().parameters();
        let members = page.page().roster().len();
        let (best, _) = page.tally_choices(&choice);
        if best.is_eligible(track, parameters, members) {
            return Vec::new();
        }

        // A lender whose vote is cast is needed only if the proposal lacks ballots.
        let needed: BTreeSet<PublicKey> =
            if (best.approvers as usize) < voters_needed(parameters, members) {
                self.0.keys().copied().filter(|key| choice(key).is_none()).collect()
            } else {
                self.find_uncast_absentees(page, &|key| choice(key).is_some(), BASIS_POINTS)
                    .into_iter()
                    .collect()
            };

        let (with_absent, _) = page.tally_choices(&|key| {
            choice(key).or_else(|| needed.contains(key).then_some(Choice::Approve))
        });
        if !with_absent.is_eligible(track, parameters, members) {
            return Vec::new();
        }
        self.sort_by_longest_absence(needed)
    }

    /// The members who are away and no voters, and of whose vote less than `share` reaches a voter.
    fn find_uncast_absentees(
        &self,
        page: &Governance,
        is_voter: &dyn Fn(&PublicKey) -> bool,
        share: u16,
    ) -> Vec<PublicKey> {
        let is_uncast = |key: &PublicKey| {
            // Most lenders need no search along the loans.
            if page.directly_lent_share(key, is_voter) >= share {
                return false;
            }

            let ends = page.trace_lent_vote(key, is_voter).ends;
            let cast =
                ends.iter().filter(|(end, _)| is_voter(end)).map(|(_, part)| usize::from(*part));
            // Each part is rounded down.
            cast.sum::<usize>() + ends.len() < usize::from(share)
        };

        self.0.keys().copied().filter(|key| !is_voter(key) && is_uncast(key)).collect()
    }

    /// The lenders of seats come last, after their delegates.
    fn sort_by_longest_absence(
        &self,
        members: impl IntoIterator<Item = PublicKey>,
    ) -> Vec<(PublicKey, Duration)> {
        let times = members.into_iter().filter_map(|key| Some((key, self.0.get(&key)?.time)));
        let mut times: Vec<(PublicKey, Duration)> = times.collect();

        let is_lender =
            |key: &PublicKey| self.0.get(key).is_some_and(|absence| absence.is_seat_lent);
        times.sort_compact_by_key(|(key, time)| (is_lender(key), Reverse(*time)));
        times
    }

    /// `None` unless absences endanger the page.
    pub(crate) fn lockout_warning(&self, page: &Governance) -> Option<LockWarning> {
        if self.0.is_empty() {
            return None;
        }
        let roster = page.page().roster();
        let parameters = page.page().parameters();
        let is_present = |key: &PublicKey| self.is_present(key);

        let needed = quorum(parameters.track2_bp, roster.total());
        let seats = self.sum_seat_power(page);
        let (votes, strongest_vote) =
            page.tally_choices(&|key| is_present(key).then_some(Choice::Approve));
        let needed_votes = votes.needed(Track::Two, parameters);
        let has_votes = votes.approve >= needed_votes;

        let absent = self.list_unreachable_members(page, has_votes);
        if absent.is_empty() {
            return None;
        }

        let long_absent = absent.iter().filter(|(_, time)| *time >= ABSENCE_LONG_AFTER);
        let long_absent: u64 =
            long_absent.filter_map(|(key, _)| roster.power(key)).map(u64::from).sum();
        let is_growing = 3 * long_absent >= 2 * (roster.total() - needed);
        let stranded_seats = self.0.values().filter(|absence| absence.is_seat_stranded()).count();
        let risk = if seats.signing < needed || !has_votes {
            LockRisk::Locked
        } else if seats.signing - seats.strongest < needed
            || votes.approve - u128::from(strongest_vote) < needed_votes
        {
            LockRisk::NextAbsence
        } else if is_growing {
            LockRisk::Growing
        } else if stranded_seats > 0 {
            LockRisk::StrandedSeats
        } else {
            return None;
        };

        let away: Vec<PublicKey> =
            absent.iter().map(|(key, _)| *key).filter(|key| !is_present(key)).collect();
        let can_recover = has_votes && seats.signing + seats.movable >= needed;
        let is_lost = risk == LockRisk::Locked && !can_recover;

        // A renewal has to leave out all absent members, and a removal can begin with the members who are gone.
        let gone: Vec<PublicKey> = away.iter().copied().filter(|key| self.is_gone(key)).collect();
        let needs_machines = away.is_empty() || risk == LockRisk::Locked && !is_lost;
        let is_early = !needs_machines && (gone.is_empty() || is_lost && gone != away);
        let lenders_needed =
            if is_lost && !is_early { self.count_lenders_needed(page, &away) } else { 0 };
        let step = if is_early {
            LockRemedy::Contact
        } else if needs_machines {
            LockRemedy::ReplaceMachines
        } else if lenders_needed > 0 {
            LockRemedy::Renew(self.0.keys().copied().filter(|key| !is_present(key)).collect())
        } else if is_lost {
            LockRemedy::Renew(away)
        } else {
            suggest_removal(page, gone)
        };

        let has_unlent_seats = absent
            .iter()
            .any(|(key, _)| page.is_away(key) && !has_lent_seat(page, key) && !is_present(key));
        Some(LockWarning { absent, risk, step, has_unlent_seats, lenders_needed, stranded_seats })
    }

    fn sum_seat_power(&self, page: &Governance) -> SeatPower {
        let mut count = SeatPower::default();
        // For each node the seats that are lent to it, and the strongest other seat.
        let mut nodes: BTreeMap<Option<PublicKey>, (u64, u64)> = BTreeMap::new();

        for row in page.seat_table().rows() {
            let power = u64::from(row.power);
            if let Some(absence) = self.0.get(&row.member).filter(|absence| absence.is_seat_out) {
                count.movable += if absence.is_away { 0 } else { power };
                continue;
            }

            count.signing += power;
            let (lent, own) = nodes.entry(row.speaker.map(|(node, _)| node)).or_default();
            if row.speaker.is_some_and(|(_, is_lent)| is_lent) {
                *lent += power;
            } else {
                *own = power.max(*own);
            }
        }

        count.strongest = nodes.values().map(|(lent, own)| lent + own).max().unwrap_or(0);
        count
    }
}

/// [`Absences::should_ask_to_vote`], which searches for absences only for a lender.
pub(crate) fn should_ask_to_vote(api: Api<'_>, page: &Governance, key: &PublicKey) -> bool {
    page.should_ask_to_vote(key)
        || Absences::find(page, &NodeAttendance::collect(api), api.node.timestamp())
            .should_ask_to_vote(page, key)
}

/// The power of a page's seats.
#[derive(Default)]
struct SeatPower {
    signing: u64,
    /// The most that stops signing with one member.
    strongest: u64,
    /// The seats without a node whose members are present, and can name another node.
    movable: u64,
}

/// Whether the node that signs for a member is her delegate's node.
fn has_lent_seat(page: &Governance, key: &PublicKey) -> bool {
    page.seat_table().row(key).and_then(|row| row.speaker).is_some_and(|(_, is_lent)| is_lent)
}

/// The step that removes these members, without the removals that are proposed.
fn suggest_removal(page: &Governance, mut members: Vec<PublicKey>) -> LockRemedy {
    let proposed: BTreeSet<RawKey> = page.pending_removals().map(|(key, _)| key).collect();

    members.retain(|key| !proposed.contains(&key.raw()));
    members.truncate(ABSENT_REMOVED_MAX);
    if members.is_empty() { LockRemedy::Vote } else { LockRemedy::Remove(members) }
}

/// The warnings of the pages in which this node is a member's machine.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let own_node = survey.node.key();
    let now = survey.node.timestamp();

    let mut problems = Vec::new();
    for page in survey.votable_pages().filter(|page| page.seating().includes_node(&own_node)) {
        let Some(presumed) = survey.attendance.assume_no_peer_news(page) else {
            let absences = Absences::find(page, &survey.attendance, now);
            problems.extend(
                absences.lockout_warning(page).map(|warning| warning_to_problem(page, warning)),
            );
            continue;
        };

        // It is too early to blame a member, and also too early for "all is well".
        let absences = Absences::find(page, &presumed, now);
        let is_doubtful = !absences.is_empty()
            && (absences.lockout_warning(page).is_some()
                || !SeatAvailability::new(page, &presumed).can_reach_quorum());
        if is_doubtful {
            problems
                .push(InternalProblem::AwaitingNews { page: page.page().name().clone() }.into());
        }
    }
    problems
}

/// The documented kind of problem, where that can express the warning.
fn warning_to_problem(page: &Governance, warning: LockWarning) -> Problem {
    let page = page.page().name().clone();
    let remedy = warning.remedy(&page);

    let has_margin = matches!(warning.risk, LockRisk::StrandedSeats | LockRisk::Growing);
    if remedy.is_none() || has_margin || warning.lenders_needed > 0 {
        return InternalProblem::Absences { page, warning }.into();
    }
    let is_stuck = warning.risk == LockRisk::Locked;
    Problem::new(ProblemKind::ParticipantsAway { page, away: warning.absent, is_stuck })
        .with_remedy(remedy)
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_governance::{
        presence::Presence,
        statement::{Body, Statement},
    };

    use super::*;
    use crate::quorum::tests::{NOW, key, page};

    const DAY: u64 = 86_400;

    /// The absences while the nodes of `lost` have been silent for so many days. `active` have just signed something.
    fn absences(page: &Governance, lost: &[u8], days: u64, active: &[u8]) -> Absences {
        let silence = Duration::from_secs(days * DAY);
        let lost = lost.iter().map(|n| (key(100 + n).public(), silence)).collect();
        let last_seen = |member: &PublicKey| {
            let is_active = active.iter().any(|n| key(*n).public() == *member);
            Timestamp(if is_active { NOW } else { NOW - days * DAY })
        };

        Absences::from_last_seen(page, &lost, &last_seen, Timestamp::EPOCH, Timestamp(NOW))
            .with_gone_threshold(Some(NODE_LOST_AFTER))
    }

    fn warning(page: &Governance, lost: &[u8], days: u64, active: &[u8]) -> Option<LockWarning> {
        absences(page, lost, days, active).lockout_warning(page)
    }

    fn risk(page: &Governance, lost: &[u8], days: u64) -> Option<LockRisk> {
        warning(page, lost, days, &[]).map(|warning| warning.risk)
    }

    /// Member `lender`, who has named no node, lends her vote to `delegate` and her seat to the node of `signer`.
    fn lend(page: &mut Governance, lender: u8, delegate: u8, signer: u8) {
        let mut presence = Presence::new(key(lender).public().raw(), 2);
        presence.away = vec![(key(delegate).public().raw(), 10_000)];
        presence.node = vec![key(100 + signer).public().raw()];
        presence.set_seat_lent_to(Some(key(delegate).public().raw()));

        let statement = Statement::sign(&page.page().id(), Body::Presence(presence), &key(lender));
        page.admit(&statement.unwrap()).unwrap();
    }

    #[test]
    fn a_holiday_gets_no_advice_to_remove() {
        let club = page(5, &[]);
        let is_early = |days, gone_after| {
            absences(&club, &[4, 5], days, &[])
                .with_gone_threshold(gone_after)
                .lockout_warning(&club)
                .unwrap()
                .step
                == LockRemedy::Contact
        };
        assert!(is_early(29, Some(ABSENCE_LONG_AFTER)) && is_early(90, None));
        assert!(!is_early(30, Some(ABSENCE_LONG_AFTER)));
    }

    #[test]
    fn a_club_of_twelve_is_warned_in_steps() {
        let club = page(12, &[]);
        assert_eq!(risk(&club, &[1], 60), None);
        assert_eq!(risk(&club, &[1, 2], 8), None);
        assert_eq!(risk(&club, &[1, 2], 30), Some(LockRisk::Growing));
        assert_eq!(risk(&club, &[1, 2, 3], 8), Some(LockRisk::NextAbsence));
        assert_eq!(risk(&club, &[1, 2, 3, 4], 8), Some(LockRisk::Locked));
    }

    #[test]
    fn a_member_who_still_signs_is_not_removed() {
        let step =
            |lost: &[u8], active: &[u8]| warning(&page(4, &[]), lost, 8, active).unwrap().step;
        assert_eq!(step(&[3], &[]), LockRemedy::Remove(vec![key(3).public()]));
        assert_eq!(step(&[3], &[3]), LockRemedy::ReplaceMachines);
        assert_eq!(step(&[2, 3], &[2]), LockRemedy::ReplaceMachines);
        assert_matches!(step(&[2, 3], &[]), LockRemedy::Renew(without) if without.len() == 2);
    }

    #[test]
    fn a_lender_is_absent_only_with_her_delegate() {
        let mut club = page(10, &[8, 9]);
        lend(&mut club, 8, 1, 1);
        lend(&mut club, 9, 1, 1);
        assert_eq!(risk(&club, &[], 365), None);

        let warning = warning(&club, &[1], 8, &[]).unwrap();
        assert_eq!((warning.risk, warning.absent.len()), (LockRisk::NextAbsence, 3));
        assert_eq!(risk(&club, &[2], 8), Some(LockRisk::NextAbsence));
    }

    #[test]
    fn a_lender_is_missed_since_her_delegate_went() {
        let mut club = page(10, &[9]);
        lend(&mut club, 9, 1, 1);
        let [delegate, lender] = [1, 9].map(|n| key(n).public());
        assert!(!absences(&club, &[2], 8, &[]).should_ask_to_vote(&club, &lender));

        let week = Duration::from_secs(7 * DAY);
        let lost = BTreeMap::from([(key(101).public(), week)]);
        let last_seen = |_: &PublicKey| Timestamp(NOW - 300 * DAY);
        let found =
            Absences::from_last_seen(&club, &lost, &last_seen, Timestamp::EPOCH, Timestamp(NOW))
                .with_gone_threshold(Some(NODE_LOST_AFTER));
        assert_eq!(found.absence_duration(&lender), Some(week));
        assert_eq!(found.list_gone_members(&club), [delegate, lender]);
        assert!(found.should_ask_to_vote(&club, &lender));
    }

    #[test]
    fn a_renewal_counts_the_lenders_who_have_to_return() {
        let mut club = page(6, &[4, 5]);
        lend(&mut club, 4, 0, 0);
        lend(&mut club, 5, 0, 0);

        // The successor has four members, and needs three.
        let warning = warning(&club, &[2, 3], 8, &[]).unwrap();
        assert_eq!(warning.lenders_needed, 1);
        assert_matches!(warning.step, LockRemedy::Renew(without) if without.len() == 4);
    }

    #[test]
    fn a_dead_machine_with_lent_seats_is_a_notice() {
        let mut club = page(40, &[38, 39]);
        lend(&mut club, 38, 1, 1);
        lend(&mut club, 39, 1, 1);
        assert_eq!(risk(&club, &[1], 29), None);
        assert_eq!(risk(&club, &[2], 30), None);

        let warning = warning(&club, &[1], 30, &[]).unwrap();
        assert_eq!((warning.stranded_seats, warning.risk), (2, LockRisk::StrandedSeats));
        assert_matches!(warning.step, LockRemedy::Remove(members) if members.len() == 3);
    }

    #[test]
    fn a_delegate_who_has_moved_is_not_removed() {
        let mut club = page(40, &[39]);
        lend(&mut club, 39, 1, 99);

        let warning = warning(&club, &[99], 30, &[]).unwrap();
        assert_eq!(warning.step, LockRemedy::Remove(vec![key(39).public()]));
    }

    #[test]
    fn a_circle_locks_a_page_whose_seats_sign() {
        let mut club = page(4, &[2, 3]);
        lend(&mut club, 2, 3, 0);
        lend(&mut club, 3, 2, 1);
        assert_eq!(risk(&club, &[], 6), None);
        assert_eq!(risk(&club, &[], 7), Some(LockRisk::Locked));
    }

    #[test]
    fn a_member_without_a_node_has_a_month() {
        let club = page(4, &[3]);
        assert_eq!(risk(&club, &[], 29), None);
        assert_eq!(risk(&club, &[], 30), Some(LockRisk::NextAbsence));
    }
}
