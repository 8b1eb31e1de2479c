//! Applies and undoes changes of the nameserver; safe to interrupt and repeat at any point.
//!
//! The order: write and sync the record of old files, change the files, run the commands, mark the
//! record as done. Undoing follows the same order, and removes the record last.

use super::{
    detect::{RESOLV_CONF, Sight, detect},
    files::Root,
    managers::plan,
    plan::{DesiredSetup, Plan},
    record::{Change, Phase, RECORD, RECORD_DIR, Record},
    writer::{self, Writer},
};
use crate::{
    client::{ClientError, Result},
    features::system::api::FileState,
};

/// Runs commands and returns a sentence for each that failed.
pub(crate) type Run<'a> = &'a mut dyn FnMut(&[Vec<String>]) -> Vec<String>;

/// The result of a change.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct Done {
    /// Nothing had to be changed.
    pub already: bool,
    pub notes: Vec<String>,
    /// Commands that failed after the files were changed.
    pub failed: Vec<String>,
}

/// Loads the record.
///
/// During a pause the files are not those of djdns. So their present state replaces the saved one, for
/// example when NetworkManager has written a new resolv.conf on another network.
fn held(root: &Root) -> Result<Option<Record>> {
    let Some(mut held) = Record::load(root)? else { return Ok(None) };
    if held.phase == Phase::Paused {
        let standings = held.standings(root)?.into_iter();
        let before: Vec<_> = standings
            .map(|(change, now, standing)| match standing {
                FileState::Edited => now,
                FileState::AsWritten | FileState::AsBefore => change.before.clone(),
            })
            .collect();
        for (change, before) in held.changes.iter_mut().zip(before) {
            change.before = before;
        }
    }
    Ok(Some(held))
}

/// Plans the changes for [`enable`], from the machine's state without djdns.
pub(crate) fn planned(root: &Root, desired: &DesiredSetup) -> Result<(Record, Plan)> {
    let held = held(root)?;
    let sight = Sight::new(root, held.as_ref());
    let found = detect(root, &sight)?;
    let plan = plan(&found, &sight, desired)?;
    let mut record = Record {
        version: 1,
        phase: Phase::Enabling,
        manager: found.manager.name().to_owned(),
        desired: desired.clone(),
        paused_until: None,
        changes: Vec::new(),
        directories: held.as_ref().map_or(Vec::new(), |held| held.directories.clone()),
        commands: plan.commands.clone(),
    };
    for (path, after) in &plan.files {
        for directory in root.missing_above(path) {
            if !record.directories.contains(&directory) {
                record.directories.push(directory);
            }
        }
        let before = sight.read(path)?;
        record.changes.push(Change { path: path.clone(), before, after: after.clone() });
    }
    // The innermost directories first, since they are removed in this order.
    record.directories.sort_by_key(|directory| std::cmp::Reverse(directory.len()));
    Ok((record, plan))
}

/// Makes djdns the machine's nameserver.
///
/// # Errors
/// When a file was edited since, with the difference; or when a file cannot be read or written.
pub(crate) fn enable(root: &Root, desired: &DesiredSetup, force: bool, run: Run) -> Result<Done> {
    let (mut record, plan) = planned(root, desired)?;
    if let Some(mut held) = held(root)? {
        refuse_edits(root, &held, force)?;
        let same = (held.phase, &held.desired, &held.changes)
            == (Phase::Enabled, desired, &record.changes);
        if same
            && held.paused_until.is_none()
            && held.edits(root)?.is_empty()
            && is_in_place(root, &held)?
        {
            return Ok(Done { already: true, notes: plan.notes, failed: Vec::new() });
        }
        put_back(root, &mut held)?;
    }
    record.save(root)?;
    for change in &record.changes {
        root.put(&change.path, &change.after)?;
    }
    let failed = ran(root, &record, run)?;
    let overwritten = record.edits(root)?;
    record.phase = Phase::Enabled;
    record.save(root)?;
    Ok(Done { already: false, notes: plan.notes, failed: [failed, overwritten].concat() })
}

/// Restores the files from before djdns, byte for byte.
///
/// # Errors
/// As [`enable`].
pub(crate) fn disable(root: &Root, force: bool, run: Run) -> Result<Done> {
    let Some(mut held) = held(root)? else {
        // An interrupted change can leave a partial record or its empty directory.
        root.sweep(RECORD)?;
        root.remove_empty(RECORD_DIR)?;
        return Ok(Done { already: true, ..Done::default() });
    };
    refuse_edits(root, &held, force)?;
    held.paused_until = None;
    put_back(root, &mut held)?;
    let failed = ran(root, &held, run)?;
    Record::remove(root)?;
    root.remove_empty(RECORD_DIR)?;
    Ok(Done { failed, ..Done::default() })
}

/// Plans the changes for [`disable`]; `None` if there is nothing to undo.
///
/// # Errors
/// As [`disable`].
pub(crate) fn undone(root: &Root, force: bool) -> Result<Option<(Record, Plan)>> {
    let Some(held) = held(root)? else { return Ok(None) };
    refuse_edits(root, &held, force)?;
    let mut plan = Plan { commands: held.commands.clone(), ..Plan::default() };
    for change in held.changes.iter().rev() {
        if root.read(&change.path)? != change.before {
            plan.files.push((change.path.clone(), change.before.clone()));
        }
    }
    Ok(Some((held, plan)))
}

/// Restores the files from before djdns until a time. Calls `schedule` first, which arranges the return.
///
/// # Errors
/// As [`enable`]; when the machine does not use djdns; or when the return cannot be scheduled.
pub(crate) fn pause(
    root: &Root,
    until: u64,
    force: bool,
    run: Run,
    schedule: &mut dyn FnMut() -> Result<()>,
) -> Result<Done> {
    let Some(mut held) = held(root)? else {
        return Err(ClientError::refused(
            "this machine does not use djdns, so there is nothing to pause",
        ));
    };
    refuse_edits(root, &held, force)?;
    // From here on `djdns system resume` finds the end of the pause, also after an interruption.
    let before = held.paused_until.replace(until);
    held.save(root)?;
    if let Err(error) = schedule() {
        held.paused_until = before;
        held.save(root)?;
        return Err(error);
    }
    if held.phase == Phase::Paused {
        return Ok(Done { already: true, ..Done::default() });
    }
    put_back(root, &mut held)?;
    let failed = ran(root, &held, run)?;
    held.phase = Phase::Paused;
    held.save(root)?;
    Ok(Done { failed, ..Done::default() })
}

/// The next step of `djdns system resume`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Due {
    Nothing,
    /// A pause ends at this time, in seconds since 1970 (UTC).
    Later(u64),
    /// Call [`enable`]: a pause is over, a change was interrupted, or `/etc/resolv.conf` is
    /// outdated.
    Enable(DesiredSetup),
}

/// Finds the next step in the record.
pub(crate) fn due(root: &Root, now: u64) -> Result<Due> {
    let Some(held) = Record::load(root)? else { return Ok(Due::Nothing) };
    Ok(match (held.phase, held.paused_until) {
        (_, Some(until)) if until > now => Due::Later(until),
        (_, Some(_)) | (Phase::Enabling, None) => Due::Enable(held.desired),
        _ if matches!(writer::find(root, &held)?, Writer::Network(_)) => Due::Enable(held.desired),
        _ => Due::Nothing,
    })
}

/// Saves the `/etc/resolv.conf` of a DHCP client as the original, or with `any_writer` the file of any program.
///
/// The next [`enable`] then replaces it, djdns uses its servers, and [`disable`] restores it.
pub(crate) fn adopt(root: &Root, any_writer: bool) -> Result<()> {
    let Some(mut held) = Record::load(root)? else { return Ok(()) };
    let present = root.read(RESOLV_CONF)?;
    let original = match writer::find(root, &held)? {
        Writer::Network(original) => original,
        Writer::Other(_) if any_writer => present.clone(),
        _ => return Ok(()),
    };

    let Some(change) = held.changes.iter_mut().find(|change| change.path == RESOLV_CONF) else {
        return Ok(());
    };
    // The present file is no edit, so it may be overwritten.
    if !present.says_as(&original) {
        change.after = present;
    }
    change.before = original;
    held.save(root)
}

/// The first server of a program that has replaced `/etc/resolv.conf`, and is no DHCP client.
pub(crate) fn other_writer(root: &Root) -> Result<Option<String>> {
    let Some(held) = Record::load(root)? else { return Ok(None) };
    Ok(match writer::find(root, &held)? {
        Writer::Other(server) => Some(server),
        _ => None,
    })
}

fn refuse_edits(root: &Root, held: &Record, force: bool) -> Result<()> {
    refuse_differences(&held.edits(root)?, force)
}

/// Fails with these lines about edited files, unless there are none or the edits are to be overwritten.
pub(crate) fn refuse_differences(edits: &[String], force: bool) -> Result<()> {
    if edits.is_empty() || force {
        return Ok(());
    }
    Err(ClientError::refused(format!(
        "nothing was changed, because these files were edited since djdns wrote them (- written, + now):\n{}\n\
         To overwrite the edits, give --force",
        edits.join("\n")
    )))
}

fn is_in_place(root: &Root, record: &Record) -> Result<bool> {
    let standings = record.standings(root)?;
    Ok(standings.iter().all(|(change, now, _)| now.says_as(&change.after)))
}

/// Restores files and directories. The record stays, in the phase `Undoing`.
fn put_back(root: &Root, held: &mut Record) -> Result<()> {
    held.phase = Phase::Undoing;
    held.save(root)?;
    for change in held.changes.iter().rev() {
        root.sweep(&change.path)?;
        if root.read(&change.path)? != change.before {
            root.put(&change.path, &change.before)?;
        }
    }
    remove_directories(root, held)
}

/// Removes directories that were made for the files of djdns, if they are empty.
fn remove_directories(root: &Root, held: &Record) -> Result<()> {
    held.directories.iter().try_for_each(|directory| root.remove_empty(directory))
}

fn ran(root: &Root, record: &Record, run: Run) -> Result<Vec<String>> {
    root.step().map_err(ClientError::refused)?;
    Ok(run(&record.commands))
}
