//! Finds what changes of participants and rules do to the number of votes that changes need (G4).

use std::collections::BTreeMap;

use djdns_api::change::{
    OperationEffect, RosterEffect, RosterForecast, ThresholdChanges, VoteThreshold,
};
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    founding,
    limits::ROSTER_CHAIN_MAX,
    operation::{Change, RosterChange, SetRoster, Track},
    statement::Statement,
};
use djdns_node::limits::REVIEW_ROSTER_STEPS_MAX;
use djdns_page::{genesis::Parameters, origin_roster_version};

use super::{ChangeDescriber, power::PowerHistogram};
use crate::{
    member_grants::{self, LastingGrants},
    name_ends, seats,
};

/// The effect of an operation on track 2.
pub(super) fn describe_roster_effect(
    reviewer: &ChangeDescriber<'_>,
    statement: &Statement,
) -> Option<OperationEffect> {
    let set = match &statement.as_operation()?.change {
        Change::SetRoster(set) => set,
        Change::SetLink(link) => return Some(OperationEffect::Link(link.clone())),
        Change::SetEntry(_) => return None,
    };
    let before = reviewer
        .page
        .proposal(&statement.id())
        .map(|_| RosterSnapshot::at_version(reviewer, set.parent));
    let mut effect = RosterEffect {
        change: set.change.clone(),
        ends_founding: false,
        old_power: None,
        old_parameters: None,
        outlook: before.as_ref().map(|before| forecast_change(reviewer, before, &set.change)),
    };
    match &set.change {
        RosterChange::SetPower(new) => {
            effect.ends_founding = is_founder_handover(reviewer, statement, set);
            effect.old_power = before.and_then(|club| club.power(reviewer, new.key));
        }
        RosterChange::SetParameters(_) => {
            let open = before.map(|club| club.parameters);
            effect.old_parameters = open.or_else(|| past_parameters(reviewer, set.parent));
        }
        _ => {}
    }
    Some(OperationEffect::Roster(Box::new(effect)))
}

/// The thresholds before and after admitting a key. `None` if the key takes part already.
pub(super) fn thresholds_with_newcomer(
    reviewer: &ChangeDescriber<'_>,
    key: &PublicKey,
) -> Option<ThresholdChanges> {
    if reviewer.page.page().roster().power(key).is_some() {
        return None;
    }
    if reviewer.page.founder().is_some() {
        return Some(ThresholdChanges::default());
    }

    let count_votes = || {
        let before = RosterSnapshot::at_version(reviewer, reviewer.page.version_for_newcomer());
        let mut after = before.clone();
        after.powers.add(1);
        compare_thresholds(&before, &after)
    };
    Some(*reviewer.newcomer_thresholds.get_or_init(count_votes))
}

/// The participants and rules at a version of the roster.
#[derive(Clone)]
struct RosterSnapshot {
    powers: PowerHistogram,
    parameters: Parameters,
    /// The powers that differ from the sealed roster. `None`: the key is removed.
    changed: BTreeMap<RawKey, Option<u32>>,
    /// The number of open operations that lead to this version.
    earlier: usize,
}

impl RosterSnapshot {
    fn at_version(reviewer: &ChangeDescriber<'_>, mut version: Id) -> RosterSnapshot {
        let page = reviewer.page;
        let mut changes = Vec::new();
        while let Some(Change::SetRoster(set)) =
            page.proposal(&version).map(|proposal| &proposal.operation().change)
            && changes.len() < ROSTER_CHAIN_MAX
        {
            changes.push(&set.change);
            version = set.parent;
        }
        let powers = reviewer.powers().clone();
        let parameters = page.page().parameters().clone();
        let mut club =
            RosterSnapshot { powers, parameters, changed: BTreeMap::new(), earlier: changes.len() };
        changes.iter().rev().for_each(|change| club.apply_change(reviewer, change));
        club
    }

    fn power(&self, reviewer: &ChangeDescriber<'_>, key: RawKey) -> Option<u32> {
        match self.changed.get(&key) {
            Some(power) => *power,
            // The key is only looked up, so it needs no check. A long chain has thousands.
            None => reviewer.page.page().roster().power(&PublicKey::from_prevalidated(key)),
        }
    }

    fn set_power(&mut self, reviewer: &ChangeDescriber<'_>, key: RawKey, power: Option<u32>) {
        if let Some(old) = self.power(reviewer, key) {
            self.powers.remove(old);
        }
        if let Some(power) = power {
            self.powers.add(power);
        }
        self.changed.insert(key, power);
    }

    fn apply_change(&mut self, reviewer: &ChangeDescriber<'_>, change: &RosterChange) {
        match change {
            RosterChange::Add(new) => self.set_power(reviewer, new.key, Some(new.power)),
            RosterChange::Remove(key) => self.set_power(reviewer, *key, None),
            RosterChange::SetPower(new) => self.set_power(reviewer, new.key, Some(new.power)),
            RosterChange::Replace(keys) => {
                let power = self.power(reviewer, keys.old);
                self.set_power(reviewer, keys.old, None);
                self.set_power(reviewer, keys.new, power);
            }
            RosterChange::SetParameters(new) => self.parameters = new.clone(),
        }
    }

    fn threshold(&self, track: Track) -> Option<VoteThreshold> {
        let (least, most) = self.powers.new_proposal_threshold(track, &self.parameters)?;
        Some(VoteThreshold { least, most, participants: self.powers.participant_count() })
    }
}

fn forecast_change(
    reviewer: &ChangeDescriber<'_>,
    before: &RosterSnapshot,
    change: &RosterChange,
) -> RosterForecast {
    let earlier = before.earlier;
    if let (Some((founder, _)), RosterChange::Add(new)) = (reviewer.page.founder(), change)
        && new.power == 1
    {
        return RosterForecast {
            earlier,
            founder: Some(founder.raw()),
            ..RosterForecast::default()
        };
    }
    let mut after = before.clone();
    after.apply_change(reviewer, change);
    let empowered = match change {
        RosterChange::Add(new) => Some((new.key, new.power)),
        RosterChange::SetPower(new) => Some((new.key, new.power)),
        _ => None,
    };
    let share = empowered.filter(|_| !after.powers.are_all_equal()).map(|(key, power)| {
        let thousandths = u128::from(power) * 1000 / after.powers.total_power().max(1);
        (key, thousandths as u16 * 10)
    });
    let lasting = match change {
        RosterChange::Remove(key) => {
            member_grants::list_grants_after_removal(reviewer.api, reviewer.page, &[*key])
        }
        _ => LastingGrants::default(),
    };
    let has_skipped_page = lasting.is_incomplete;
    let mut lasting = lasting.by_member.into_values().flatten().collect();
    let ending = match change {
        RosterChange::Remove(key) => {
            name_ends::take_ending_grants(reviewer.api.node, reviewer.page, key, &mut lasting)
        }
        _ => Vec::new(),
    };
    RosterForecast {
        earlier,
        founder: None,
        share,
        thresholds: compare_thresholds(before, &after),
        has_skipped_page,
        lasting,
        ending,
        departure: seats::departure::preview_roster_changes(reviewer.api, reviewer.page, &[change]),
        is_held_back: is_held_back(reviewer, change),
        ..RosterForecast::default()
    }
}

/// The consequences of a chain of changes that begins at a version of the roster.
pub(super) fn forecast_change_chain(
    reviewer: &ChangeDescriber<'_>,
    version: Id,
    changes: &[&RosterChange],
) -> RosterForecast {
    let before = RosterSnapshot::at_version(reviewer, version);
    let mut after = before.clone();
    for change in changes {
        after.apply_change(reviewer, change);
    }

    RosterForecast {
        earlier: before.earlier,
        thresholds: compare_thresholds(&before, &after),
        seal_interval: before.parameters.seal_interval,
        is_held_back: changes.first().is_some_and(|first| is_held_back(reviewer, first)),
        departure: seats::departure::preview_roster_changes(reviewer.api, reviewer.page, changes),
        ..RosterForecast::default()
    }
}

fn is_held_back(reviewer: &ChangeDescriber<'_>, change: &RosterChange) -> bool {
    matches!(change, RosterChange::Add(_)) && reviewer.page.holds_back_addition()
}

fn compare_thresholds(before: &RosterSnapshot, after: &RosterSnapshot) -> ThresholdChanges {
    [Track::One, Track::Two].map(|track| before.threshold(track).zip(after.threshold(track)))
}

/// The changes that led to a version of the roster, newest first, and whether they reach back to the founding.
fn changes_before(reviewer: &ChangeDescriber<'_>, mut version: Id) -> (Vec<RosterChange>, bool) {
    let mut changes = Vec::new();
    while changes.len() < REVIEW_ROSTER_STEPS_MAX
        && let Some(statement) = reviewer.find_statement(&version)
        && let Some(Change::SetRoster(set)) =
            statement.as_operation().map(|operation| &operation.change)
    {
        changes.push(set.change.clone());
        version = set.parent;
    }
    (changes, version == origin_roster_version(&reviewer.page.page().id()))
}

/// The rules at a sealed version of the roster. `None` if the log does not reach back so far.
fn past_parameters(reviewer: &ChangeDescriber<'_>, version: Id) -> Option<Parameters> {
    let (changes, is_whole) = changes_before(reviewer, version);
    let set = changes.into_iter().find_map(|change| match change {
        RosterChange::SetParameters(parameters) => Some(parameters),
        _ => None,
    });
    set.or_else(|| is_whole.then(|| reviewer.page.page().genesis().raw().parameters.clone()))
}

/// Whether the founder gives up deciding alone by this operation, or did so (G14).
fn is_founder_handover(
    reviewer: &ChangeDescriber<'_>,
    statement: &Statement,
    set: &SetRoster,
) -> bool {
    if let Some(proposal) = reviewer.page.proposal(&statement.id()) {
        return reviewer.page.is_founder_handover(proposal);
    }
    let RosterChange::SetPower(new) = &set.change else { return false };
    let founder = founding::find_founder(reviewer.page.page().genesis().roster().iter());
    let is_of_founder =
        |change: &RosterChange| matches!(change, RosterChange::SetPower(old) if old.key == new.key);
    new.power == 1
        && new.key == statement.author().raw()
        && founder.is_some_and(|(founder, _)| founder.raw() == new.key)
        && !changes_before(reviewer, set.parent).0.iter().any(is_of_founder)
}
