//! Follows lent power for reports: where it ends, which circles it runs in, and who carries it. No tally depends on this.

use std::collections::{BTreeMap, BTreeSet};

use super::{CasterPower, Flow, Lending};
use crate::limits::LENDING_HOPS_MAX;

/// The way of one lender's own power. Amounts are in units.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct LentPowerTrace {
    /// The participants who keep a part, because they have cast a ballot or do not lend.
    pub ends: BTreeMap<u32, u64>,
    /// The lender, and the delegates who pass a part on.
    pub passed: BTreeSet<u32>,
    /// The part that is still being passed on after the last hop.
    pub stranded: u64,
}

impl Lending {
    fn delegates(&self, who: u32) -> impl Iterator<Item = u32> + use<'_> {
        self.rows.get(&who).into_iter().flat_map(|rows| rows.rows.iter().filter_map(|row| row.to))
    }

    /// Follows the own power of `who`. Rounding can differ from a tally by a few units.
    pub(crate) fn trace_power(&self, who: u32, has_cast: impl Fn(u32) -> bool) -> LentPowerTrace {
        let mut trace = LentPowerTrace::default();
        let mut moving = BTreeMap::from([(who, self.own_power(who))]);

        for _ in 0..LENDING_HOPS_MAX {
            for (from, balance) in std::mem::take(&mut moving) {
                let Some(rows) = self.rows.get(&from) else { continue };
                trace.passed.insert(from);

                for (to, share) in
                    rows.split_among_delegates(balance).filter(|(_, share)| *share > 0)
                {
                    let keeps = has_cast(to) || !self.rows.contains_key(&to);
                    let place = if keeps { &mut trace.ends } else { &mut moving };
                    *place.entry(to).or_default() += share;
                }
            }
        }

        trace.stranded = moving.values().sum();
        trace
    }

    /// At most `most` circles that can be reached from `starts`, each in the order in which its members lend.
    pub(crate) fn find_cycles(
        &self,
        starts: impl Iterator<Item = u32>,
        most: usize,
    ) -> Vec<Vec<u32>> {
        let mut circles = Vec::new();
        // The place of each visited participant on the path. `None` once the search has left it.
        let mut places: BTreeMap<u32, Option<usize>> = BTreeMap::new();

        for start in starts {
            if places.contains_key(&start) {
                continue;
            }
            places.insert(start, Some(0));
            let mut path = vec![(start, self.delegates(start))];

            while let Some((who, delegates)) = path.last_mut() {
                let Some(next) = delegates.next() else {
                    places.insert(*who, None);
                    path.pop();
                    continue;
                };

                match places.get(&next).copied() {
                    None => {
                        places.insert(next, Some(path.len()));
                        path.push((next, self.delegates(next)));
                    }
                    Some(Some(place)) => {
                        circles.push(path[place..].iter().map(|(who, _)| *who).collect());
                        if circles.len() >= most {
                            return circles;
                        }
                    }
                    Some(None) => {}
                }
            }
        }
        circles
    }

    /// The number of lenders.
    pub(crate) fn lender_count(&self) -> usize {
        self.rows.len()
    }
}

impl Flow {
    /// The participants without a ballot whom lent power reaches.
    pub fn waiting_delegates(&self, lending: &Lending) -> Vec<(u32, CasterPower)> {
        let waiting = lending.arrivals.keys().filter(|who| !self.casters.contains_key(*who));
        let powers = waiting.map(|who| {
            let lent = self.incoming_power(lending, *who).iter().sum();
            (*who, CasterPower { own: lending.own_power(*who), lent })
        });
        powers.filter(|(_, power)| power.lent > 0).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::lending::{Row, Rows};

    /// Participants of power 1, who lend by these rows.
    fn lending(participants: usize, loans: &[(u32, &[(u32, u16)])]) -> Lending {
        let rows = |rows: &[(u32, u16)]| {
            Rows::new(rows.iter().map(|(to, bp)| Row { to: Some(*to), bp: *bp })).unwrap()
        };
        let loans = loans.iter().map(|(who, loan)| (*who, rows(loan)));
        Lending::from_rows(vec![1; participants].into(), loans)
    }

    #[test]
    fn power_ends_with_the_first_who_keeps_it() {
        let lending = lending(4, &[(0, &[(1, 6000), (2, 3000)]), (1, &[(3, 10_000)])]);

        let trace = lending.trace_power(0, |_| false);
        assert_eq!(trace.ends, BTreeMap::from([(2, 300_000), (3, 600_000)]));
        assert_eq!(trace.passed, BTreeSet::from([0, 1]));
        assert_eq!(trace.stranded, 0);

        let trace = lending.trace_power(0, |who| who == 1);
        assert_eq!(trace.ends, BTreeMap::from([(1, 600_000), (2, 300_000)]));
    }

    #[test]
    fn a_circle_strands_power_and_is_found_once() {
        let all = 10_000;
        let lending = lending(4, &[(0, &[(1, all)]), (1, &[(2, all)]), (2, &[(1, all)])]);

        let trace = lending.trace_power(0, |_| false);
        assert!(trace.ends.is_empty());
        assert_eq!(trace.stranded, 1_000_000);
        assert_eq!(lending.find_cycles(0..4, 5), [[1, 2]]);
    }

    #[test]
    fn power_reaches_a_voter_within_eight_hops() {
        let rows: Vec<[(u32, u16); 1]> = (1..10).map(|to| [(to, 10_000)]).collect();
        let loans: Vec<(u32, &[(u32, u16)])> = (0..).zip(rows.iter().map(|row| &row[..])).collect();
        let lending = lending(10, &loans);

        for who in 0..9 {
            let arrives = !lending.trace_power(who, |_| false).ends.is_empty();
            assert_eq!(arrives, who > 0);
        }
        assert!(lending.find_cycles(0..10, 5).is_empty());
    }
}
