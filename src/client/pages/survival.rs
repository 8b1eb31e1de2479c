//! Counts the lost keys and dishonest participants that a page tolerates, and warns of pages that lock easily (G12).
//!
//! Computed from the participants' powers and the thresholds, before a page is founded.

use djdns_api::text::founding::explain_too_many_founders;
use djdns_base::util::{
    message::{Message, message, step},
    plural::{format_count, format_percent},
    sort::CompactSort,
};
use djdns_governance::{
    certify::fits_record, limits::SEAL_IDS_MAX, seal::quorum, tally::voters_needed,
};
use djdns_page::genesis::{Parameters, reaches};

use crate::{ClientError, Result};

/// The losses that a page survives in the worst case, when the most powerful participants fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Survival {
    /// For changes of names.
    pub track1: Tolerance,
    /// For changes of participants and parameters, and for seals.
    pub track2: Tolerance,
}

/// The losses that decisions of one track survive.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Tolerance {
    /// Participants who may lose their keys: the others can still decide.
    pub absent: usize,
    /// Dishonest participants who may collude. On Track 1 they cannot decide alone; on Track 2 they cannot
    /// get two seals of one height committed (S2).
    pub dishonest: usize,
}

impl Survival {
    pub(crate) fn from_powers(mut powers: Vec<u32>, parameters: &Parameters) -> Survival {
        powers.sort_compact_by(|a, b| b.cmp(a));
        let absent = |bp| count_tolerated_losses(&powers, bp, parameters);

        // Whether so many participants with this power together can ratify a change of a name (G8).
        let total = total_power(&powers);
        let voters = voters_needed(parameters, powers.len());
        let decides = |together: u64, count: usize| {
            reaches(together.into(), parameters.track1_bp, total.into()) && count >= voters
        };

        // The least power that two quorums of seats have in common.
        let overlap = (2 * quorum(parameters.track2_bp, total)).saturating_sub(total);

        Survival {
            track1: Tolerance {
                absent: absent(parameters.track1_bp),
                dishonest: count_tolerated_dishonest(&powers, |together, count| {
                    !decides(together, count)
                }),
            },
            track2: Tolerance {
                absent: absent(parameters.track2_bp),
                dishonest: count_tolerated_dishonest(&powers, |together, _| together < overlap),
            },
        }
    }

    /// The lines that `page create` prints.
    #[doc(hidden)]
    pub fn describe(self) -> String {
        let Survival { track1, track2 } = self;
        [
            format!("Name changes {}.", track1.describe_key_loss()),
            format!("Participant changes and seals {}.", track2.describe_key_loss()),
            format!("{} can change names without further votes.", track1.describe_harmful_group()),
            format!("{} can fork the page", track2.describe_harmful_group()),
        ]
        .join("\n")
    }
}

impl Tolerance {
    fn describe_key_loss(self) -> String {
        match self.absent {
            0 => "can stop if one key is lost".to_owned(),
            lost => format!("still work with {}", format_count(lost, "lost key")),
        }
    }

    /// The smallest group that the page does not tolerate.
    fn describe_harmful_group(self) -> String {
        format_count(self.dishonest + 1, "dishonest participant")
    }
}

/// A warning for a page that one lost key locks, with remedies; `None` for other pages.
pub(crate) fn check_lock_risk(powers: &[u32], parameters: &Parameters) -> Option<Message> {
    let total = total_power(powers);
    let needed = quorum(parameters.track2_bp, total);
    let mut locking: Vec<u32> =
        powers.iter().copied().filter(|power| total - u64::from(*power) < needed).collect();
    locking.sort_compact_by(|a, b| b.cmp(a));
    let greatest = *locking.first()?;
    let equal = powers.iter().all(|power| *power == powers[0]);
    let whose = match locking.len() {
        all if all == powers.len() => "if one key is lost,".to_owned(),
        1 => format!("if the key with power {greatest} is lost,"),
        some => format!("if one of the {some} most powerful keys is lost,"),
    };
    let warning = message!("{whose} the participants can never be changed again").cause(format!(
        "Such a change needs {} of the power.",
        format_percent(parameters.track2_bp)
    ));
    let lower_quorum =
        |lead: &str| step!("{lead}" ["--param track1_bp=3335 --param track2_bp=6666"] ".");
    let fork_risk =
        "With these parameters 2 of 3 decide, but one dishonest participant can fork the page";
    Some(match powers.len() {
        1 => warning.step(
            "Keep a copy of the key, or add participants: four with equal power can lose one key",
        ),
        2 if equal => warning
            .step(lower_quorum("Add two participants with equal power, or add one and use "))
            .cause(fork_risk),
        3 if equal => warning
            .step(lower_quorum("Add one participant with equal power, or use "))
            .cause(fork_risk),
        _ => warning
            .cause("A page of four participants with equal power still works if one key is lost.")
            .cause(format!(
                "With unequal power, no participant should have more than {} of the total",
                format_percent(10_000 - u32::from(parameters.track2_bp))
            )),
    })
}

/// The bytes of a presence with a name, a machine, and a lent vote and seat.
const PRESENCE_BYTES: usize = 581;

/// Refuses a page whose first seal could not hold the presences of a quorum (P5).
pub(crate) fn check_first_seal_size(powers: &[u32], parameters: &Parameters) -> Result<()> {
    let mut powers = powers.to_vec();
    powers.sort_compact_by(|a, b| b.cmp(a));

    let mut lacking = quorum(parameters.track2_bp, total_power(&powers));
    let mut signers = 0;
    for power in &powers {
        signers += usize::from(lacking > 0);
        lacking = lacking.saturating_sub(u64::from(*power));
    }

    let listed = powers.len().min(SEAL_IDS_MAX);
    if fits_record(listed, signers, signers * PRESENCE_BYTES) {
        return Ok(());
    }
    Err(ClientError::refused(explain_too_many_founders(powers.len(), signers)))
}

fn total_power(powers: &[u32]) -> u64 {
    powers.iter().map(|power| u64::from(*power)).sum()
}

/// The number of the greatest powers that can be lost while the rest still reaches `bp`.
fn count_tolerated_losses(powers: &[u32], bp: u16, parameters: &Parameters) -> usize {
    let total = total_power(powers);
    let voters = voters_needed(parameters, powers.len());
    let mut left = total;
    let mut lost = 0;
    for power in powers {
        left -= u64::from(*power);
        if !reaches(left.into(), bp, total.into()) || powers.len() - lost - 1 < voters {
            break;
        }
        lost += 1;
    }
    lost
}

/// The number of the greatest powers that are harmless together, by their sum and number.
fn count_tolerated_dishonest(powers: &[u32], is_harmless: impl Fn(u64, usize) -> bool) -> usize {
    let mut together = 0;
    let mut sums = powers.iter().enumerate().map(|(n, power)| {
        together += u64::from(*power);
        (together, n + 1)
    });
    // If some are harmful together, more of them are, too.
    let harmful = sums.position(|(together, count)| !is_harmless(together, count));
    harmful.unwrap_or(powers.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn two_thirds() -> Parameters {
        Parameters { track1_bp: 3335, track2_bp: 6666, ..Parameters::default() }
    }

    #[test]
    fn too_many_founders_are_refused() {
        let is_too_large =
            |powers: &[u32]| check_first_seal_size(powers, &Parameters::default()).is_err();
        assert!(!is_too_large(&vec![1; 125_000]));

        let mut powers = vec![1; 140_000];
        assert!(is_too_large(&powers));

        // Fewer members are a quorum if they have more power.
        powers[..100].fill(1000);
        assert!(!is_too_large(&powers));
    }

    #[test]
    fn survival_is_counted_for_the_worst_case() {
        let check = |powers: &[u32], parameters: Parameters, expect: [(usize, usize); 2]| {
            let Survival { track1, track2 } = Survival::from_powers(powers.to_vec(), &parameters);
            let found = [track1, track2].map(|track| (track.absent, track.dishonest));
            assert_eq!(found, expect, "{powers:?}");
        };
        let default = Parameters::default;
        // Lost keys and dishonest participants, first for changes of names, then for all others and seals.
        check(&[1], default(), [(0, 0), (0, 0)]);
        check(&[1; 2], default(), [(0, 1), (0, 1)]);
        check(&[1; 3], default(), [(1, 1), (0, 2)]);
        check(&[1; 3], two_thirds(), [(1, 1), (1, 0)]);
        check(&[1; 4], default(), [(2, 1), (1, 1)]);
        check(&[1; 4], two_thirds(), [(2, 1), (1, 1)]);
        check(&[1; 5], default(), [(3, 1), (1, 2)]);
        check(&[1; 6], default(), [(4, 1), (1, 3)]);
        check(&[1; 6], two_thirds(), [(3, 2), (2, 1)]);
        check(&[1; 10], default(), [(6, 3), (3, 3)]);
        check(&[10, 1, 1], default(), [(0, 1), (0, 0)]);
        check(&[3, 1, 1], default(), [(1, 1), (0, 0)]);
    }

    /// A sum of all powers for each founder would take hours.
    #[test]
    fn a_million_founders_are_counted() {
        let powers = vec![1; 1_000_000];
        assert_eq!(check_lock_risk(&powers, &Parameters::default()), None);

        let Tolerance { absent, dishonest } =
            Survival::from_powers(powers, &Parameters::default()).track2;
        assert_eq!((absent, dishonest), (300_000, 399_999));
    }

    #[test]
    fn survival_is_described_in_words() {
        let said = |n: usize, parameters: Parameters| {
            Survival::from_powers(vec![1; n], &parameters).describe()
        };
        let four = "Name changes still work with 2 lost keys.\n\
             Participant changes and seals still work with 1 lost key.\n\
             2 dishonest participants can change names without further votes.\n\
             2 dishonest participants can fork the page";
        assert_eq!(said(4, Parameters::default()), four);
        let three = "Name changes still work with 1 lost key.\n\
             Participant changes and seals still work with 1 lost key.\n\
             2 dishonest participants can change names without further votes.\n\
             1 dishonest participant can fork the page";
        assert_eq!(said(3, two_thirds()), three);
    }

    /// G12 accepts: a page that one lost key does not lock, without a warning.
    #[test]
    fn a_page_that_survives_a_loss_gives_no_warning() {
        assert_eq!(check_lock_risk(&[1; 4], &Parameters::default()), None);
        assert_eq!(check_lock_risk(&[1; 3], &two_thirds()), None);
    }

    /// G12 refuses: to found a tiny page without a warning and the ways out.
    #[test]
    fn a_tiny_page_gives_a_warning_with_remedies() {
        let check = |powers: &[u32], expect: &[&str]| {
            let said = check_lock_risk(powers, &Parameters::default()).unwrap().to_text();
            assert!(expect.iter().all(|words| said.contains(words)), "{said}");
        };
        check(&[1], &["70 %", "add participants"]);
        check(&[1; 2], &["Add two participants", "can fork the page"]);
        check(&[1; 3], &["track1_bp=3335", "track2_bp=6666", "Add one participant"]);
        check(&[3, 1, 1], &["the key with power 3 is lost", "more than 30 % of the total"]);
        check(&[2, 2, 1, 1], &["one of the 2 most powerful keys", "more than 30 % of the total"]);
        check(&[9, 1, 1, 1], &["the key with power 9", "more than 30 % of the total"]);
    }
}
