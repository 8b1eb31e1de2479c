//! Words for the power of participants who have to act together.

use serde::{Deserialize, Serialize};

/// The power of all participants of a page. They are counted if each has the same.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PowerShares {
    total: u64,
    /// The power that each of them has.
    equal: Option<u64>,
}

impl PowerShares {
    /// Adds up the power of each participant.
    pub fn of(powers: impl IntoIterator<Item = u32>) -> PowerShares {
        let mut powers = powers.into_iter().map(u64::from);
        let Some(first) = powers.next() else { return PowerShares { total: 0, equal: None } };
        let all = PowerShares { total: first, equal: Some(first) };
        powers.fold(all, |all, power| PowerShares {
            total: all.total + power,
            equal: all.equal.filter(|equal| *equal == power),
        })
    }

    /// Participants whose own power is not known.
    pub fn from_total_power(total: u64) -> PowerShares {
        PowerShares { total, equal: None }
    }

    /// The participants who reach this power together, as the subject of a sentence.
    pub fn reaching(&self, power: u64) -> String {
        match self.equal {
            Some(one) => format!("{} of {} participants", power.div_ceil(one), self.total / one),
            None => format!("participants with {power} of {} power", self.total),
        }
    }

    /// [`PowerShares::reaching`] in everyday words, with a percentage in place of unequal power.
    pub(crate) fn describe_as_members(&self, power: u64) -> String {
        match self.equal {
            Some(one) => format!("{} of {} members", power.div_ceil(one), self.total / one),
            None => {
                let percent = (100.0 * power as f64 / self.total as f64).round();
                format!("members with {percent} % of the votes")
            }
        }
    }

    /// The number that compares with that of [`PowerShares::reaching`].
    pub fn number(&self, power: u64) -> u64 {
        power / self.equal.unwrap_or(1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn participants_with_equal_power_are_counted() {
        let check = |powers: &[u32], power, reaching: &str, number| {
            let shares = PowerShares::of(powers.iter().copied());
            assert_eq!((&*shares.reaching(power), shares.number(power)), (reaching, number));
        };
        check(&[1; 5], 4, "4 of 5 participants", 4);
        check(&[3; 4], 9, "3 of 4 participants", 3);
        check(&[3; 4], 8, "3 of 4 participants", 2);
        check(&[7], 5, "1 of 1 participants", 0);
        check(&[1, 1, 3], 4, "participants with 4 of 5 power", 4);
        check(&[], 0, "participants with 0 of 0 power", 0);
    }
}
