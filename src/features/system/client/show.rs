//! `djdns system status`: the machine's nameservers, changed files and advice.

use std::net::SocketAddr;

use super::{
    apply,
    detect::{Governor, RESOLV_CONF, Sight, detect, nameservers},
    files::{Root, Thing},
    record::{Phase, Record},
};
use crate::{
    client::Result,
    features::system::api::{Advice, ChangedFile, FileState, SystemState, SystemStatus},
    os::platform::Platform,
};

/// Finds the status of a machine.
pub(crate) fn status(root: &Root, now: u64) -> Result<SystemStatus> {
    let held = Record::load(root)?;
    let found = detect(root, &Sight::new(root, held.as_ref()))?;
    let today = Sight::new(root, None);
    let text = today.text(RESOLV_CONF)?;
    let nameservers: Vec<String> = nameservers(&text).into_iter().map(str::to_owned).collect();
    let changes = changed(root, held.as_ref())?;
    let state = match held.as_ref().map(|held| held.phase) {
        None => SystemState::Off,
        Some(Phase::Enabled) => SystemState::Enabled,
        Some(Phase::Paused) => SystemState::Paused,
        Some(Phase::Enabling | Phase::Undoing) => SystemState::Interrupted,
    };
    let written = changes.iter().all(|change| change.state == FileState::AsWritten);
    let desired = held.as_ref().map(|held| &held.desired);
    let asks_first = |address: &SocketAddr| {
        nameservers.first().is_some_and(|first| *first == address.ip().to_string())
    };
    let points = desired.is_some_and(|desired| match found.manager {
        Governor::Resolved => true,
        _ => desired.addresses.iter().any(asks_first),
    });
    let mut status = SystemStatus {
        state,
        manager: found.manager.name(),
        resolv_conf: match today.read(RESOLV_CONF)? {
            Thing::Absent => "absent".to_owned(),
            Thing::Symlink { target } => format!("symbolic link to {target}"),
            Thing::File { .. } => "file".to_owned(),
        },
        nameservers,
        points_to_djdns: state == SystemState::Enabled && written && points,
        split: desired.is_some_and(|desired| desired.split),
        domains: desired.map_or(Vec::new(), |desired| desired.domains.clone()),
        addresses: desired.map_or(Vec::new(), |desired| desired.addresses.clone()),
        paused_until: held.as_ref().and_then(|held| held.paused_until),
        changes,
        advice: Vec::new(),
        https: None,
        service: None,
    };
    let rewritten = held.is_some()
        && (apply::due(root, now)? != apply::Due::Nothing || apply::other_writer(root)?.is_some());
    status.advice = advice(&status, rewritten, now);
    Ok(status)
}

/// Adds a line of advice if djdns does not answer. `silence` queries an address and returns the reason.
pub(crate) fn add_silence(status: &mut SystemStatus, silence: impl Fn(SocketAddr) -> Option<String>) {
    if !status.points_to_djdns {
        return;
    }
    let asked = status.addresses.iter().copied();
    let silent: Vec<_> = asked.filter_map(|address| Some((address, silence(address)?))).collect();
    if !silent.is_empty() {
        let is_partly = silent.len() < status.addresses.len();
        let domains = status.split.then(|| status.domains.clone());
        status.advice.insert(0, Advice::Silent { silent, is_partly, domains }.to_string());
    }
}

fn changed(root: &Root, held: Option<&Record>) -> Result<Vec<ChangedFile>> {
    let Some(held) = held else { return Ok(Vec::new()) };
    let edits = |change: &super::record::Change, now: &Thing| {
        super::record::difference(&change.after.lines(), &now.lines())
    };
    let standings = held.standings(root)?.into_iter().map(|(change, now, state)| ChangedFile {
        path: change.path.clone(),
        state,
        difference: if state == FileState::Edited { edits(change, &now) } else { Vec::new() },
    });
    Ok(standings.collect())
}

fn advice(status: &SystemStatus, rewritten: bool, now: u64) -> Vec<String> {
    let about_state = match (status.state, status.paused_until) {
        (SystemState::Interrupted, _) => Some(Advice::Interrupted(Platform::Linux)),
        (SystemState::Paused, Some(until)) if until <= now => Some(Advice::PauseOver),
        (SystemState::Paused, _) => Some(Advice::Paused(Platform::Linux)),
        (SystemState::Off, _) => Some(Advice::Off(Platform::Linux)),
        (SystemState::Enabled, _) => None,
    };
    let has = |state| status.changes.iter().any(|change| change.state == state);
    let about_files = if has(FileState::Edited) {
        Some(if rewritten { Advice::ResolvConfReplaced } else { Advice::FilesEdited })
    } else if status.state != SystemState::Enabled {
        None
    } else if has(FileState::AsBefore) {
        Some(Advice::RestoredByHand)
    } else {
        (!status.points_to_djdns).then_some(Advice::NotFirst { manager: status.manager })
    };
    about_state.iter().chain(&about_files).map(Advice::to_string).collect()
}
