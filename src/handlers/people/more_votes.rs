//! Finds out whether an open proposal lacks more votes than it would with the participants and rules that it was made under.

use std::collections::BTreeSet;

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_governance::{
    Governance, Proposal,
    ballot::Choice,
    limits::POWER_UNITS,
    operation::{RosterChange, Track},
    tally::{Tally, voters_needed},
};
use djdns_history::Records;
use djdns_node::log::roster_changes::SealedRosterChange;
use djdns_page::genesis::Parameters;

/// The newest change of the roster, if the changes since the proposal have left it further from being accepted.
///
/// `changes` are the sealed changes of the roster, newest first.
pub(super) fn find_causing_roster_change(
    records: &Records<'_>,
    page: &Governance,
    changes: &[SealedRosterChange],
    proposal: &Proposal,
) -> Option<Id> {
    let base = page.known_seal(&proposal.operation().base)?.height;
    let (since, earlier) =
        changes.split_at(changes.iter().take_while(|sealed| sealed.height > Some(base)).count());
    let newest = since.first()?.id;
    let sealed = page.page();
    let id = proposal.statement().id();
    let genesis = sealed.genesis();
    let power_then = |key: RawKey| {
        let founding = || genesis.roster().power(&PublicKey::admit(key).ok()?);
        power_after(earlier, key, &founding)
    };
    let mut then = proposal.tally();
    let mut participants = sealed.roster().len();
    let changed: BTreeSet<RawKey> =
        since.iter().flat_map(|sealed| affected_keys(&sealed.change)).flatten().collect();
    for raw in changed {
        let key = PublicKey::admit(raw).ok()?;
        let old = power_then(raw);
        let new = sealed.roster().power(&key);
        // The page has forgotten the ballots of a key that has left.
        let choice = match new {
            Some(_) => proposal.vote_by(&key).map(|cast| cast.choice),
            None if old.is_some() => records.vote(&id, &key).ok()?.map(|vote| vote.choice),
            None => None,
        };
        let [old_units, new_units] =
            [old, new].map(|power| u128::from(power.unwrap_or(0)) * POWER_UNITS);
        then.total = (then.total + old_units).saturating_sub(new_units);
        participants =
            (participants + usize::from(old.is_some())).saturating_sub(usize::from(new.is_some()));
        if choice == Some(Choice::Approve) {
            then.approve = (then.approve + old_units).saturating_sub(new_units);
            then.approvers = (then.approvers + u32::from(old.is_some()))
                .saturating_sub(u32::from(new.is_some()));
        }
    }
    let rules = match rules_after(since) {
        Some(_) => rules_after(earlier).unwrap_or(&genesis.raw().parameters),
        None => sealed.parameters(),
    };
    let track = proposal.operation().change.track();
    let now =
        count_missing_votes(&proposal.tally(), track, sealed.parameters(), sealed.roster().len());
    (now > count_missing_votes(&then, track, rules, participants)).then_some(newest)
}

/// The keys whose power a change sets.
fn affected_keys(change: &RosterChange) -> [Option<RawKey>; 2] {
    match change {
        RosterChange::Add(new) => [Some(new.key), None],
        RosterChange::Remove(key) => [Some(*key), None],
        RosterChange::SetPower(new) => [Some(new.key), None],
        RosterChange::Replace(keys) => [Some(keys.old), Some(keys.new)],
        RosterChange::SetParameters(_) => [None, None],
    }
}

/// The power of a key after these changes. A key that has replaced another key counts as one vote.
fn power_after(
    changes: &[SealedRosterChange],
    key: RawKey,
    founding: &dyn Fn() -> Option<u32>,
) -> Option<u32> {
    match changes
        .iter()
        .map(|sealed| &sealed.change)
        .find(|change| affected_keys(change).contains(&Some(key)))
    {
        Some(RosterChange::Add(new)) => Some(new.power),
        Some(RosterChange::SetPower(new)) => Some(new.power),
        Some(RosterChange::Replace(keys)) if keys.new == key => Some(1),
        Some(_) => None,
        None => founding(),
    }
}

fn rules_after(changes: &[SealedRosterChange]) -> Option<&Parameters> {
    changes.iter().find_map(|sealed| match &sealed.change {
        RosterChange::SetParameters(rules) => Some(rules),
        _ => None,
    })
}

/// The missing approval, in votes of power 1.
fn count_missing_votes(
    tally: &Tally,
    track: Track,
    rules: &Parameters,
    participants: usize,
) -> u128 {
    let power = tally.needed(track, rules).saturating_sub(tally.approve).div_ceil(POWER_UNITS);
    power.max(voters_needed(rules, participants).saturating_sub(tally.approvers as usize) as u128)
}
