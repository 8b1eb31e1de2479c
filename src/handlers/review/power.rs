//! Counts how many votes reach a threshold, in a time that depends only on the number of different powers (G8).

use std::collections::BTreeMap;

use djdns_governance::{limits::POWER_UNITS, operation::Track, tally::Tally};
use djdns_page::genesis::Parameters;

/// The number of participants with each power.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct PowerHistogram(BTreeMap<u32, usize>);

impl FromIterator<u32> for PowerHistogram {
    fn from_iter<I: IntoIterator<Item = u32>>(all: I) -> PowerHistogram {
        // Most neighbours have the same power, so a run costs one lookup.
        let all: Vec<u32> = all.into_iter().collect();
        let mut powers = PowerHistogram::default();
        for run in all.chunk_by(u32::eq) {
            *powers.0.entry(run[0]).or_default() += run.len();
        }
        powers
    }
}

impl PowerHistogram {
    pub(crate) fn add(&mut self, power: u32) {
        *self.0.entry(power).or_default() += 1;
    }

    pub(crate) fn remove(&mut self, power: u32) {
        match self.0.get_mut(&power) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = self.0.remove(&power),
        }
    }

    pub(crate) fn participant_count(&self) -> usize {
        self.0.values().sum()
    }

    pub(crate) fn total_power(&self) -> u128 {
        self.0.iter().map(|(power, count)| u128::from(*power) * *count as u128).sum()
    }

    pub(crate) fn are_all_equal(&self) -> bool {
        self.0.len() <= 1
    }

    /// The approvals that make a tally eligible if the strongest of these participants vote, and if the weakest do.
    /// `None` if all their approvals are not enough.
    pub(crate) fn approvals_needed_range(
        &self,
        tally: Tally,
        is_enough: &dyn Fn(&Tally) -> bool,
    ) -> Option<(usize, usize)> {
        let least = count_approvals_needed(&mut self.0.iter().rev(), tally, is_enough)?;
        Some((least, count_approvals_needed(&mut self.0.iter(), tally, is_enough)?))
    }

    /// [`PowerHistogram::approvals_needed_range`] for a new proposal among these participants.
    pub(crate) fn new_proposal_threshold(
        &self,
        track: Track,
        parameters: &Parameters,
    ) -> Option<(usize, usize)> {
        let tally =
            Tally { approve: 0, reject: 0, total: self.total_power() * POWER_UNITS, approvers: 0 };
        let count = self.participant_count();
        self.approvals_needed_range(tally, &|tally| tally.is_eligible(track, parameters, count))
    }
}

fn count_approvals_needed(
    groups: &mut dyn Iterator<Item = (&u32, &usize)>,
    mut tally: Tally,
    is_enough: &dyn Fn(&Tally) -> bool,
) -> Option<usize> {
    let mut votes = 0;
    for (power, count) in groups {
        let with = |n: usize| Tally {
            approve: tally.approve + u128::from(*power) * POWER_UNITS * n as u128,
            approvers: tally.approvers + n as u32,
            ..tally
        };
        if is_enough(&with(*count)) {
            let mut low = 0;
            let mut high = *count;
            while low < high {
                let middle = low.midpoint(high);
                if is_enough(&with(middle)) { high = middle } else { low = middle + 1 }
            }
            return Some(votes + low);
        }
        (tally, votes) = (with(*count), votes + count);
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn thresholds_are_counted_in_votes() {
        let check = |powers: &[u32], names, participants| {
            let powers: PowerHistogram = powers.iter().copied().collect();
            let found = [Track::One, Track::Two]
                .map(|track| powers.new_proposal_threshold(track, &Parameters::default()));
            assert_eq!(found, [Some(names), Some(participants)]);
        };
        check(&[1], (1, 1), (1, 1));
        check(&[1; 3], (2, 2), (3, 3));
        check(&[1; 5], (2, 2), (4, 4));
        check(&[6, 1, 1, 1, 1], (2, 4), (2, 5));
        check(&vec![1; 300_000], (90_030, 90_030), (210_000, 210_000));
    }
}
