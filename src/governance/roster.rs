//! Applies a Track 2 operation to a roster and its parameters (G4).
//!
//! Pure arithmetic: no accepted sequence of changes can lock a page (T = 0) or break G1.

use djdns_base::key::{KeyRefusal, PublicKey, RawKey};
use djdns_page::genesis::{ParameterRefusal, Parameters, Roster, RosterEdit, RosterRefusal};

use super::operation::RosterChange;

/// Why a change of the roster is refused.
#[derive(Clone, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error)]
pub enum RosterChangeRefusal {
    TakesPart(PublicKey),
    TakesNoPart(PublicKey),
    Key(KeyRefusal),
    Roster(#[from] RosterRefusal),
    Parameters(#[from] ParameterRefusal),
}

impl From<KeyRefusal> for RosterChangeRefusal {
    fn from(cause: KeyRefusal) -> RosterChangeRefusal {
        RosterChangeRefusal::Key(cause)
    }
}

/// The roster and parameters after a change.
///
/// # Errors
/// Any [`RosterChangeRefusal`].
pub(crate) fn apply_change(
    roster: &Roster,
    parameters: &Parameters,
    change: &RosterChange,
) -> Result<(Roster, Parameters), RosterChangeRefusal> {
    let (edit, parameters) = plan_roster_edit(roster, parameters, change)?;
    Ok((roster.with_edit(edit)?, parameters.clone()))
}

/// Refuses what [`apply_change`] refuses. Its cost does not grow with the roster.
pub(super) fn check_change(
    roster: &Roster,
    parameters: &Parameters,
    change: &RosterChange,
) -> Result<(), RosterChangeRefusal> {
    let (edit, _) = plan_roster_edit(roster, parameters, change)?;
    roster.total_power_after(edit)?;
    Ok(())
}

/// The rows that a change edits, and the parameters after it.
fn plan_roster_edit<'a>(
    roster: &Roster,
    mut parameters: &'a Parameters,
    change: &'a RosterChange,
) -> Result<(RosterEdit, &'a Parameters), RosterChangeRefusal> {
    let mut edit = RosterEdit::default();
    match change {
        RosterChange::Add(new) => {
            edit.added = Some((require_non_participant(roster, new.key)?, new.power));
        }
        RosterChange::Remove(key) => edit.removed = Some(require_participant(roster, *key)?.0),
        RosterChange::SetPower(set) => {
            let (key, _) = require_participant(roster, set.key)?;
            edit = RosterEdit { removed: Some(key), added: Some((key, set.power)) };
        }
        RosterChange::Replace(keys) => {
            let (old, power) = require_participant(roster, keys.old)?;
            let new = require_non_participant(roster, keys.new)?;
            edit = RosterEdit { removed: Some(old), added: Some((new, power)) };
        }
        RosterChange::SetParameters(new) => parameters = new,
    }

    parameters.check()?;
    Ok((edit, parameters))
}

/// A key of the roster, with its power.
fn require_participant(
    roster: &Roster,
    key: RawKey,
) -> Result<(PublicKey, u32), RosterChangeRefusal> {
    let key = PublicKey::admit(key)?;
    let power = roster.power(&key).ok_or(RosterChangeRefusal::TakesNoPart(key))?;
    Ok((key, power))
}

/// A valid key that is not in the roster.
fn require_non_participant(roster: &Roster, key: RawKey) -> Result<PublicKey, RosterChangeRefusal> {
    let key = PublicKey::admit(key)?;
    match roster.power(&key) {
        Some(_) => Err(RosterChangeRefusal::TakesPart(key)),
        None => Ok(key),
    }
}
