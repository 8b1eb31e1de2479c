//! Lent vote power (G7): computes how much power counts with each ballot on an operation.
//!
//! A participant that is away lends its power by [`Rows`]. On one operation, each participant that
//! cast a ballot keeps its power and absorbs the power that reaches it. All other lenders pass on,
//! in synchronous hops, the power that reached them at the hop before. So the result follows from
//! the *arrivals* `a_k(y)`, the power that reaches y at hop k = 1 ..= 8, where `a_0` is y's own
//! power: `a_k(y)` is the sum, over those x that lend and did not cast, of the share of
//! `a_{k-1}(x)` that x gives to y.
//!
//! [`Lending`] is the graph of a page with the arrivals when no ballot is cast. A [`Flow`] is one
//! operation on top of it: its casters, the arrivals that differ because of them, and the sums. A
//! changed ballot or presence is carried forward hop by hop through the arrivals that it changes,
//! and costs nothing elsewhere; the result equals a count from scratch to the unit. Both are values
//! with structural sharing, cheap to clone.
//!
//! Everything is counted in units of a millionth of power ([`POWER_UNITS`]): T < 2^31, so any
//! balance fits 51 bits. Participants are positions in the roster. Keys, presences, time, and the
//! choice of the ballot that counts belong to the callers.

mod trace;

use std::{collections::BTreeMap, sync::Arc};

use imbl::OrdMap;

use super::{ballot::Choice, tally::Tally};
use crate::limits::*;

/// The power that reaches a participant, in units, by hop; index 0 is hop 1.
type IncomingPower = [u64; LENDING_HOPS_MAX];

/// One row of lending.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Row {
    /// The delegate. `None` when it has left the roster: its share then abstains.
    pub to: Option<u32>,
    /// Basis points of the lender's balance at a hop.
    pub bp: u16,
}

/// How one participant lends, in the signed order (the last row matters, G7).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rows {
    rows: Arc<[Row]>,
    /// Whether the rows give everything away, so that the last one takes the remainder.
    whole: bool,
}

impl Rows {
    /// Rows as in a presence. `None` when there are more than [`LENDING_ROWS_MAX`], or when they
    /// give more than everything; presence (G6) refuses both before.
    pub fn new(rows: impl IntoIterator<Item = Row>) -> Option<Rows> {
        let rows: Arc<[Row]> = rows.into_iter().collect();
        let sum: u64 = rows.iter().map(|row| u64::from(row.bp)).sum();
        let fits = rows.len() <= LENDING_ROWS_MAX && sum <= FULL_BASIS_POINTS;
        fits.then_some(Rows { rows, whole: sum == FULL_BASIS_POINTS })
    }

    /// The part of `balance` that each delegate gets. The rest of `balance` abstains.
    pub(super) fn split_among_delegates(&self, balance: u64) -> impl Iterator<Item = (u32, u64)> {
        let last = self.rows.len().wrapping_sub(1);
        let mut left = balance;
        let share = move |(n, row): (usize, &Row)| {
            let takes_remainder = self.whole && n == last;
            let share = if takes_remainder { left } else { apply_basis_points(balance, row.bp) };
            left -= share;
            row.to.map(|to| (to, share))
        };
        self.rows.iter().enumerate().filter_map(share)
    }
}

/// `floor(balance * bp / 10000)` in two steps, exact because `balance = 10000 q + r`: a product
/// in u128 would need a division in u128, which is ten times as slow.
fn apply_basis_points(balance: u64, bp: u16) -> u64 {
    let bp = u64::from(bp);
    balance / FULL_BASIS_POINTS * bp + balance % FULL_BASIS_POINTS * bp / FULL_BASIS_POINTS
}

/// Basis points of everything.
const FULL_BASIS_POINTS: u64 = 10_000;

/// The lending on a page, and the power that reaches each participant while no ballot is cast.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lending {
    powers: Arc<[u32]>,
    /// T, in units.
    total: u64,
    rows: OrdMap<u32, Rows>,
    /// Only of participants that some power reaches.
    arrivals: OrdMap<u32, IncomingPower>,
}

/// A change of the [`Lending`], as every [`Flow`] on it needs it to follow.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LendingUpdate {
    who: u32,
    rows_before: Option<Rows>,
    /// The earlier arrivals of participants for which they changed; sorted by position.
    arrivals_before: Vec<(u32, IncomingPower)>,
}

impl Lending {
    /// A page without lending. `powers` are those of the participants, by position; their sum is at
    /// most `TOTAL_POWER_MAX`.
    pub fn new(powers: Arc<[u32]>) -> Lending {
        let total = powers.iter().map(|power| power_to_units(*power)).sum();
        Lending { powers, total, rows: OrdMap::new(), arrivals: OrdMap::new() }
    }

    /// All lending of a page at once, in time linear in participants + rows x hops. Each
    /// participant appears at most once in `rows`.
    ///
    /// # Panics
    /// When a position is past the roster.
    pub fn from_rows(powers: Arc<[u32]>, rows: impl IntoIterator<Item = (u32, Rows)>) -> Lending {
        let mut lending = Lending::new(powers);
        lending.rows = rows.into_iter().collect();
        lending
            .rows
            .iter()
            .for_each(|(who, rows)| lending.assert_valid_positions(*who, Some(rows)));
        let all = lending.compute_incoming_power(|_| false);
        lending.arrivals =
            (0u32..).zip(all).filter(|(_, arrivals)| *arrivals != NO_INCOMING_POWER).collect();
        lending
    }

    /// Makes `who` lend by these rows, or not at all. Every [`Flow`] on this lending must then
    /// [`follow`](Flow::follow) the returned change, before the next one. The cost grows with the
    /// number of participants that the change reaches within 8 hops.
    ///
    /// # Panics
    /// When a position is past the roster.
    #[must_use = "the flows on this lending must follow"]
    pub fn set_rows(&mut self, who: u32, rows: Option<Rows>) -> LendingUpdate {
        self.assert_valid_positions(who, rows.as_ref());
        let turn = LendingChange { who, before: self.rows.get(&who), after: rows.as_ref() };
        let changes = turn.propagate(
            self.own_power(who),
            |who| self.incoming_power(who),
            |x| self.rows.get(&x),
        );
        let mut arrivals_before = Vec::with_capacity(changes.len());
        for IncomingPowerChange { who, before, after } in changes {
            arrivals_before.push((who, before));
            set_or_remove(
                &mut self.arrivals,
                who,
                Some(after).filter(|after| *after != NO_INCOMING_POWER),
            );
        }
        let rows_before = self.rows.get(&who).cloned();
        set_or_remove(&mut self.rows, who, rows);
        LendingUpdate { who, rows_before, arrivals_before }
    }

    /// The rows by which `who` lends; none while it does not.
    pub fn rows(&self, who: u32) -> Option<&Rows> {
        self.rows.get(&who)
    }

    /// All lenders, by position.
    pub fn lenders(&self) -> impl Iterator<Item = (u32, &Rows)> {
        self.rows.iter().map(|(who, rows)| (*who, rows))
    }

    /// The own power of a participant and the power that reaches her while no ballot is cast, in units.
    pub(super) fn own_plus_borrowed_power(&self, who: u32) -> u128 {
        self.ballot_weight(who, &self.incoming_power(who))
    }

    /// The own power of a participant, in units.
    fn own_power(&self, who: u32) -> u64 {
        power_to_units(self.powers[who as usize])
    }

    /// The power of the ballot that `who` casts, given its arrivals.
    fn ballot_weight(&self, who: u32, arrivals: &IncomingPower) -> u128 {
        u128::from(self.own_power(who) + arrivals.iter().sum::<u64>())
    }

    fn incoming_power(&self, who: u32) -> IncomingPower {
        self.arrivals.get(&who).copied().unwrap_or(NO_INCOMING_POWER)
    }

    /// Counts all arrivals from scratch. Participants for which `casts` is true do not pass power
    /// on.
    fn compute_incoming_power(&self, casts: impl Fn(u32) -> bool) -> Vec<IncomingPower> {
        let mut all = vec![NO_INCOMING_POWER; self.powers.len()];
        let passing: Vec<(u32, &Rows)> = self.lenders().filter(|(who, _)| !casts(*who)).collect();
        for hop in 0..LENDING_HOPS_MAX {
            for (who, rows) in &passing {
                let balance = balance_at_hop(hop, self.own_power(*who), &all[*who as usize]);
                for (to, share) in rows.split_among_delegates(balance) {
                    all[to as usize][hop] += share;
                }
            }
        }
        all
    }

    fn assert_valid_positions(&self, who: u32, rows: Option<&Rows>) {
        let targets = rows.into_iter().flat_map(|rows| rows.rows.iter().filter_map(|row| row.to));
        let largest = targets.chain([who]).max().unwrap_or(who);
        assert!((largest as usize) < self.powers.len(), "no participant is at {largest}");
    }
}

/// The power of one caster's ballot, in units.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CasterPower {
    pub own: u64,
    /// Lent power that reached it.
    pub lent: u64,
}

/// One operation: its casters, and the power that counts with each.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Flow {
    /// The participants that approve or reject.
    casters: OrdMap<u32, Choice>,
    /// Arrivals that differ from those of the lending, because casters do not pass power on.
    overrides: OrdMap<u32, IncomingPower>,
    tally: Tally,
}

impl Flow {
    /// An operation without ballots.
    pub fn new(lending: &Lending) -> Flow {
        let total = u128::from(lending.total);
        let tally = Tally { approve: 0, reject: 0, total, approvers: 0 };
        Flow { casters: OrdMap::new(), overrides: OrdMap::new(), tally }
    }

    /// Counts all ballots at once, in time linear in participants + rows x hops: faster when many
    /// lenders have cast. Each participant has one ballot at most.
    ///
    /// # Panics
    /// When a position is past the roster.
    pub fn count(lending: &Lending, casts: impl IntoIterator<Item = (u32, Choice)>) -> Flow {
        let mut flow = Flow::new(lending);
        let casts = casts.into_iter().filter(|(_, choice)| *choice != Choice::Withdraw);
        flow.casters = casts.collect();
        flow.casters.keys().for_each(|who| lending.assert_valid_positions(*who, None));
        let all = lending.compute_incoming_power(|who| flow.casters.contains_key(&who));
        for (who, choice) in flow.casters.clone() {
            flow.add_to_tally(choice, lending.ballot_weight(who, &all[who as usize]));
        }
        let mut bases = lending.arrivals.iter().peekable();
        let differs = |(who, arrivals): &(u32, IncomingPower)| {
            let base = bases.next_if(|(other, _)| *other == who);
            *arrivals != base.map_or(NO_INCOMING_POWER, |(_, base)| *base)
        };
        flow.overrides = (0u32..).zip(all).filter(differs).collect();
        flow
    }

    /// The sums: approving + rejecting + abstaining = T, to the unit.
    pub fn tally(&self) -> Tally {
        self.tally
    }

    /// The power of the ballot of `who`; none while it neither approves nor rejects.
    pub fn absorbed(&self, lending: &Lending, who: u32) -> Option<CasterPower> {
        let lent = || self.incoming_power(lending, who).iter().sum();
        self.casters.get(&who).map(|_| CasterPower { own: lending.own_power(who), lent: lent() })
    }

    /// Sets the ballot of `who`; a withdrawn one is none. Returns whether the tally changed. The
    /// cost grows with the number of participants that the change reaches; the ballot of a
    /// participant that does not lend changes nothing elsewhere.
    ///
    /// # Panics
    /// When `who` is past the roster.
    pub fn cast(&mut self, lending: &Lending, who: u32, choice: Option<Choice>) -> bool {
        lending.assert_valid_positions(who, None);
        let tally = self.tally;
        let choice = choice.filter(|choice| *choice != Choice::Withdraw);
        let before = self.casters.get(&who).copied();
        if before == choice {
            return false;
        }
        if let Some(before) = before {
            self.remove_from_tally(
                before,
                lending.ballot_weight(who, &self.incoming_power(lending, who)),
            );
            self.casters.remove(&who);
        }
        if before.is_some() != choice.is_some() {
            let rows = lending.rows.get(&who);
            let passes = |casts: bool| rows.filter(|_| !casts);
            let before = passes(before.is_some());
            let after = passes(choice.is_some());
            let changes =
                self.propagate_change(lending, &LendingChange { who, before, after }, |y| {
                    self.incoming_power(lending, y)
                });
            self.apply_power_changes(lending, &changes);
        }
        if let Some(choice) = choice {
            self.casters.insert(who, choice);
            self.add_to_tally(
                choice,
                lending.ballot_weight(who, &self.incoming_power(lending, who)),
            );
        }
        self.tally != tally
    }

    /// Whether a change of lending reaches a caster, or a participant whose arrivals differ here.
    /// If not, there is nothing to follow.
    pub fn is_reached(&self, change: &LendingUpdate) -> bool {
        let touched = change.arrivals_before.iter().map(|(who, _)| who);
        let differs =
            |who: &u32| self.casters.contains_key(who) || self.overrides.contains_key(who);
        touched.chain([&change.who]).any(differs)
    }

    /// Follows a change of lending, to `lending` as it is right after it. Returns whether the tally
    /// changed. Cheap unless the change reaches a caster or a participant whose arrivals differ
    /// here.
    pub fn follow(&mut self, lending: &Lending, change: &LendingUpdate) -> bool {
        if !self.is_reached(change) {
            return false;
        }
        let who = change.who;
        let tally = self.tally;
        let arrivals_before = |y: u32| {
            let touched = &change.arrivals_before;
            let found = touched.binary_search_by_key(&y, |(who, _)| *who);
            let base = || found.map_or_else(|_| lending.incoming_power(y), |at| touched[at].1);
            self.overrides.get(&y).copied().unwrap_or_else(base)
        };
        let unchanged = |y| IncomingPowerChange {
            who: y,
            before: arrivals_before(y),
            after: arrivals_before(y),
        };
        let mut changes: BTreeMap<u32, IncomingPowerChange> =
            change.arrivals_before.iter().map(|(who, _)| (*who, unchanged(*who))).collect();
        if !self.casters.contains_key(&who) {
            let turn = LendingChange {
                who,
                before: change.rows_before.as_ref(),
                after: lending.rows.get(&who),
            };
            let carried = self.propagate_change(lending, &turn, arrivals_before);
            changes.extend(carried.into_iter().map(|change| (change.who, change)));
        }
        self.apply_power_changes(lending, changes.values());
        self.tally != tally
    }

    /// The arrivals of `who` on this operation.
    fn incoming_power(&self, lending: &Lending, who: u32) -> IncomingPower {
        self.overrides.get(&who).copied().unwrap_or_else(|| lending.incoming_power(who))
    }

    fn propagate_change(
        &self,
        lending: &Lending,
        turn: &LendingChange<'_>,
        arrivals: impl Fn(u32) -> IncomingPower,
    ) -> Vec<IncomingPowerChange> {
        let passes = |x: u32| lending.rows.get(&x).filter(|_| !self.casters.contains_key(&x));
        turn.propagate(lending.own_power(turn.who), arrivals, passes)
    }

    /// Keeps new arrivals that differ from those of the lending, and counts those of casters.
    fn apply_power_changes<'a>(
        &mut self,
        lending: &Lending,
        changes: impl IntoIterator<Item = &'a IncomingPowerChange>,
    ) {
        for IncomingPowerChange { who, before, after } in changes {
            if let Some(sum) = self.casters.get(who).copied().and_then(|c| self.total_mut(c)) {
                *sum -= u128::from(before.iter().sum::<u64>());
                *sum += u128::from(after.iter().sum::<u64>());
            }
            let differs = *after != lending.incoming_power(*who);
            set_or_remove(&mut self.overrides, *who, differs.then_some(*after));
        }
    }

    fn add_to_tally(&mut self, choice: Choice, weight: u128) {
        self.tally.approvers += u32::from(choice == Choice::Approve);
        if let Some(sum) = self.total_mut(choice) {
            *sum += weight;
        }
    }

    fn remove_from_tally(&mut self, choice: Choice, weight: u128) {
        self.tally.approvers -= u32::from(choice == Choice::Approve);
        if let Some(sum) = self.total_mut(choice) {
            *sum -= weight;
        }
    }

    fn total_mut(&mut self, choice: Choice) -> Option<&mut u128> {
        match choice {
            Choice::Approve => Some(&mut self.tally.approve),
            Choice::Reject => Some(&mut self.tally.reject),
            Choice::Withdraw => None,
        }
    }
}

/// A change of how one participant passes power on; `None` passes nothing.
struct LendingChange<'a> {
    who: u32,
    before: Option<&'a Rows>,
    after: Option<&'a Rows>,
}

/// New arrivals of one participant.
#[derive(Clone, Debug)]
struct IncomingPowerChange {
    who: u32,
    before: IncomingPower,
    after: IncomingPower,
}

impl LendingChange<'_> {
    /// Carries a change forward, hop by hop: wherever a balance changes, the shares of the old one
    /// are taken back and those of the new one given. `own` is the power of the participant whose
    /// rows change, `arrivals` are those before the change, `passes` gives the rows of all others.
    /// Returns the changed arrivals, sorted by position.
    fn propagate<'r>(
        &self,
        own: u64,
        arrivals: impl Fn(u32) -> IncomingPower,
        passes: impl Fn(u32) -> Option<&'r Rows>,
    ) -> Vec<IncomingPowerChange> {
        if self.before == self.after {
            return Vec::new();
        }
        let mut changes: Vec<(u32, usize, i64)> = Vec::new();
        // The balances that differ at this hop, and by how much; sorted by position.
        let mut moved: Vec<(u32, i64)> = Vec::new();
        for hop in 0..LENDING_HOPS_MAX {
            let mut next = Vec::new();
            let mine = moved.binary_search_by_key(&self.who, |(who, _)| *who);
            let mine = mine.map_or(0, |at| moved[at].1);
            let old = balance_at_hop(hop, own, &arrivals(self.who));
            add_share_deltas(&mut next, self.before, old, -1);
            add_share_deltas(&mut next, self.after, old.strict_add_signed(mine), 1);
            for (who, delta) in moved.into_iter().filter(|(who, _)| *who != self.who) {
                let Some(rows) = passes(who) else { continue };
                // At hop 0 only the changed participant differs, so `own` is not needed here.
                let old = balance_at_hop(hop, own, &arrivals(who));
                add_share_differences(&mut next, rows, old, old.strict_add_signed(delta));
            }
            moved = merge_deltas(next);
            changes.extend(moved.iter().map(|(who, delta)| (*who, hop, *delta)));
        }
        changes.sort_unstable_by_key(|(who, hop, _)| (*who, *hop));
        let changed = |of_one: &[(u32, usize, i64)]| {
            let who = of_one[0].0;
            let before = arrivals(who);
            let mut after = before;
            for (_, hop, delta) in of_one {
                after[*hop] = after[*hop].strict_add_signed(*delta);
            }
            IncomingPowerChange { who, before, after }
        };
        changes.chunk_by(|first, other| first.0 == other.0).map(changed).collect()
    }
}

/// Adds to `deltas` the shares that these rows give of a balance, or takes them back.
fn add_share_deltas(deltas: &mut Vec<(u32, i64)>, rows: Option<&Rows>, balance: u64, sign: i64) {
    let shares = rows.into_iter().flat_map(|rows| rows.split_among_delegates(balance));
    // Units of power fit 51 bits.
    deltas.extend(shares.map(|(to, share)| (to, sign * share as i64)));
}

/// Adds to `deltas` the difference when these rows give shares of `new` instead of `old`.
fn add_share_differences(deltas: &mut Vec<(u32, i64)>, rows: &Rows, old: u64, new: u64) {
    let shares = rows.split_among_delegates(old).zip(rows.split_among_delegates(new));
    let delta = |((to, old), (_, new)): ((u32, u64), (u32, u64))| (to, new as i64 - old as i64);
    deltas.extend(shares.map(delta).filter(|(_, delta)| *delta != 0));
}

/// One sum for each participant, sorted by position, without those that are zero.
fn merge_deltas(mut deltas: Vec<(u32, i64)>) -> Vec<(u32, i64)> {
    deltas.sort_unstable_by_key(|(who, _)| *who);
    deltas.dedup_by(|later, first| {
        let same = later.0 == first.0;
        first.1 += if same { later.1 } else { 0 };
        same
    });
    deltas.retain(|(_, delta)| *delta != 0);
    deltas
}

/// The power that a participant passes on at `hop`, counted from 0: first its own, then what
/// reached it at the hop before.
fn balance_at_hop(hop: usize, own: u64, arrivals: &IncomingPower) -> u64 {
    hop.checked_sub(1).map_or(own, |before| arrivals[before])
}

fn power_to_units(power: u32) -> u64 {
    u64::from(power) * POWER_UNITS as u64
}

fn set_or_remove<V: Clone>(map: &mut OrdMap<u32, V>, key: u32, value: Option<V>) {
    match value {
        Some(value) => map.insert(key, value),
        None => map.remove(&key),
    };
}

const NO_INCOMING_POWER: IncomingPower = [0; LENDING_HOPS_MAX];

#[cfg(test)]
mod tests;
