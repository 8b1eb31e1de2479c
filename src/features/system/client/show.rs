//! `djdns system status`: the machine's nameservers, changed files and advice.

use std::net::SocketAddr;

use djdns_client::Result;
use djdns_os::platform::Platform;

use super::{
    apply,
    detect::{
        OriginalFiles, RESOLV_CONF, ResolvConfManager, detect_resolver_setup, parse_nameservers,
    },
    files::{FilesystemRoot, PathEntry},
    record::{ChangePhase, ChangeRecord},
};
use crate::api::{ChangedFile, FileState, SystemAdvice, SystemState, SystemStatus};

/// Finds the status of a machine.
pub(crate) fn collect_status(root: &FilesystemRoot, now: u64) -> Result<SystemStatus> {
    let held = ChangeRecord::load(root)?;
    let found = detect_resolver_setup(root, &OriginalFiles::new(root, held.as_ref()))?;
    let today = OriginalFiles::new(root, None);
    let text = today.read_text(RESOLV_CONF)?;
    let nameservers: Vec<String> =
        parse_nameservers(&text).into_iter().map(str::to_owned).collect();
    let changes = list_changed_files(root, held.as_ref())?;
    let state = match held.as_ref().map(|held| held.phase) {
        None => SystemState::Off,
        Some(ChangePhase::Enabled) => SystemState::Enabled,
        Some(ChangePhase::Paused) => SystemState::Paused,
        Some(ChangePhase::Enabling | ChangePhase::Undoing) => SystemState::Interrupted,
    };
    let written = changes.iter().all(|change| change.state == FileState::AsWritten);
    let desired = held.as_ref().map(|held| &held.desired);
    let asks_first = |address: &SocketAddr| {
        nameservers.first().is_some_and(|first| *first == address.ip().to_string())
    };
    let points = desired.is_some_and(|desired| match found.manager {
        ResolvConfManager::Resolved => true,
        _ => desired.addresses.iter().any(asks_first),
    });
    let mut status = SystemStatus {
        state,
        manager: found.manager.name(),
        resolv_conf: match today.read(RESOLV_CONF)? {
            PathEntry::Absent => "absent".to_owned(),
            PathEntry::Symlink { target } => format!("symbolic link to {target}"),
            PathEntry::File { .. } => "file".to_owned(),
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
        && (apply::next_resume_action(root, now)? != apply::ResumeAction::Nothing
            || apply::find_foreign_nameserver(root)?.is_some());
    status.advice = collect_advice(&status, rewritten, now);
    Ok(status)
}

/// Adds a line of advice if djdns does not answer. `silence` queries an address and returns the reason.
pub(crate) fn add_no_response_advice(
    status: &mut SystemStatus,
    silence: impl Fn(SocketAddr) -> Option<String>,
) {
    if !status.points_to_djdns {
        return;
    }
    let asked = status.addresses.iter().copied();
    let silent: Vec<_> = asked.filter_map(|address| Some((address, silence(address)?))).collect();
    if !silent.is_empty() {
        let is_partly = silent.len() < status.addresses.len();
        let domains = status.split.then(|| status.domains.clone());
        status.advice.insert(0, SystemAdvice::Silent { silent, is_partly, domains }.to_text());
    }
}

fn list_changed_files(
    root: &FilesystemRoot,
    held: Option<&ChangeRecord>,
) -> Result<Vec<ChangedFile>> {
    let Some(held) = held else { return Ok(Vec::new()) };
    let edits = |change: &super::record::RecordedFileChange, now: &PathEntry| {
        super::record::diff_lines(&change.after.lines(), &now.lines())
    };
    let standings = held.file_states(root)?.into_iter().map(|(change, now, state)| ChangedFile {
        path: change.path.clone(),
        state,
        difference: if state == FileState::Edited { edits(change, &now) } else { Vec::new() },
    });
    Ok(standings.collect())
}

fn collect_advice(status: &SystemStatus, rewritten: bool, now: u64) -> Vec<String> {
    let about_state = match (status.state, status.paused_until) {
        (SystemState::Interrupted, _) => Some(SystemAdvice::Interrupted(Platform::Linux)),
        (SystemState::Paused, Some(until)) if until <= now => Some(SystemAdvice::PauseOver),
        (SystemState::Paused, _) => Some(SystemAdvice::Paused(Platform::Linux)),
        (SystemState::Off, _) => Some(SystemAdvice::Off(Platform::Linux)),
        (SystemState::Enabled, _) => None,
    };
    let has = |state| status.changes.iter().any(|change| change.state == state);
    let about_files = if has(FileState::Edited) {
        Some(if rewritten { SystemAdvice::ResolvConfReplaced } else { SystemAdvice::FilesEdited })
    } else if status.state != SystemState::Enabled {
        None
    } else if has(FileState::AsBefore) {
        Some(SystemAdvice::RestoredByHand)
    } else {
        (!status.points_to_djdns).then_some(SystemAdvice::NotFirst { manager: status.manager })
    };
    about_state.iter().chain(&about_files).map(SystemAdvice::to_text).collect()
}
