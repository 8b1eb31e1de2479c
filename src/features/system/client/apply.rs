//! Applies and undoes changes of the nameserver; safe to interrupt and repeat at any point.
//!
//! The order: write and sync the record of old files, change the files, run the commands, mark the
//! record as done. Undoing follows the same order, and removes the record last.

use djdns_base::util::{
    message::{Message, message, step},
    sort::CompactSort,
};
use djdns_client::{ClientError, Result};

use super::{
    detect::{OriginalFiles, RESOLV_CONF, detect_resolver_setup},
    files::FilesystemRoot,
    managers::plan_for_manager,
    plan::{DesiredSetup, SetupPlan},
    record::{ChangePhase, ChangeRecord, RECORD_DIR, RECORD_FILE, RecordedFileChange},
    writer::{self, ResolvConfWriter},
};
use crate::api::FileState;

/// Runs commands and returns a sentence for each that failed.
pub(crate) type RunCommandsFn<'a> = &'a mut dyn FnMut(&[Vec<String>]) -> Vec<String>;

/// The result of a change.
#[derive(Debug, Default, PartialEq, Eq)]
pub(crate) struct ApplyOutcome {
    /// Nothing had to be changed.
    pub already: bool,
    pub notes: Vec<Message>,
    /// Commands that failed after the files were changed.
    pub failed: Vec<String>,
}

/// Loads the record.
///
/// During a pause the files are not those of djdns. So their present state replaces the saved one, for
/// example when NetworkManager has written a new resolv.conf on another network.
fn load_record(root: &FilesystemRoot) -> Result<Option<ChangeRecord>> {
    let Some(mut held) = ChangeRecord::load(root)? else { return Ok(None) };
    if held.phase == ChangePhase::Paused {
        let standings = held.file_states(root)?.into_iter();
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
pub(crate) fn plan_enable(
    root: &FilesystemRoot,
    desired: &DesiredSetup,
) -> Result<(ChangeRecord, SetupPlan)> {
    let held = load_record(root)?;
    let sight = OriginalFiles::new(root, held.as_ref());
    let found = detect_resolver_setup(root, &sight)?;
    let plan = plan_for_manager(&found, &sight, desired)?;
    let mut record = ChangeRecord {
        version: 1,
        phase: ChangePhase::Enabling,
        manager: found.manager.name().to_owned(),
        desired: desired.clone(),
        paused_until: None,
        changes: Vec::new(),
        directories: held.as_ref().map_or(Vec::new(), |held| held.directories.clone()),
        commands: plan.commands.clone(),
    };
    for (path, after) in &plan.files {
        for directory in root.missing_parent_dirs(path) {
            if !record.directories.contains(&directory) {
                record.directories.push(directory);
            }
        }
        let before = sight.read(path)?;
        record.changes.push(RecordedFileChange {
            path: path.clone(),
            before,
            after: after.clone(),
        });
    }
    // The innermost directories first, since they are removed in this order.
    record.directories.sort_compact_by_key(|directory| std::cmp::Reverse(directory.len()));
    Ok((record, plan))
}

/// Makes djdns the machine's nameserver.
///
/// # Errors
/// When a file was edited since, with the difference; or when a file cannot be read or written.
pub(crate) fn enable(
    root: &FilesystemRoot,
    desired: &DesiredSetup,
    force: bool,
    run: RunCommandsFn,
) -> Result<ApplyOutcome> {
    let (mut record, plan) = plan_enable(root, desired)?;
    if let Some(mut held) = load_record(root)? {
        check_no_edits(root, &held, force)?;
        let same = (held.phase, &held.desired, &held.changes)
            == (ChangePhase::Enabled, desired, &record.changes);
        if same
            && held.paused_until.is_none()
            && held.diff_edited_files(root)?.is_empty()
            && is_applied(root, &held)?
        {
            return Ok(ApplyOutcome { already: true, notes: plan.notes, failed: Vec::new() });
        }
        restore_files(root, &mut held)?;
    }
    record.save(root)?;
    for change in &record.changes {
        root.replace_atomically(&change.path, &change.after)?;
    }
    let failed = run_recorded_commands(root, &record, run)?;
    let overwritten = record.diff_edited_files(root)?;
    record.phase = ChangePhase::Enabled;
    record.save(root)?;
    Ok(ApplyOutcome { already: false, notes: plan.notes, failed: [failed, overwritten].concat() })
}

/// Restores the files from before djdns, byte for byte.
///
/// # Errors
/// As [`enable`].
pub(crate) fn disable(
    root: &FilesystemRoot,
    force: bool,
    run: RunCommandsFn,
) -> Result<ApplyOutcome> {
    let Some(mut held) = load_record(root)? else {
        // An interrupted change can leave a partial record or its empty directory.
        root.remove_temp_file(RECORD_FILE)?;
        root.remove_dir_if_empty(RECORD_DIR)?;
        return Ok(ApplyOutcome { already: true, ..ApplyOutcome::default() });
    };
    check_no_edits(root, &held, force)?;
    held.paused_until = None;
    restore_files(root, &mut held)?;
    let failed = run_recorded_commands(root, &held, run)?;
    ChangeRecord::remove(root)?;
    root.remove_dir_if_empty(RECORD_DIR)?;
    Ok(ApplyOutcome { failed, ..ApplyOutcome::default() })
}

/// Plans the changes for [`disable`]; `None` if there is nothing to undo.
///
/// # Errors
/// As [`disable`].
pub(crate) fn plan_disable(
    root: &FilesystemRoot,
    force: bool,
) -> Result<Option<(ChangeRecord, SetupPlan)>> {
    let Some(held) = load_record(root)? else { return Ok(None) };
    check_no_edits(root, &held, force)?;
    let mut plan = SetupPlan { commands: held.commands.clone(), ..SetupPlan::default() };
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
    root: &FilesystemRoot,
    until: u64,
    force: bool,
    run: RunCommandsFn,
    schedule: &mut dyn FnMut() -> Result<()>,
) -> Result<ApplyOutcome> {
    let Some(mut held) = load_record(root)? else {
        return Err(ClientError::refused(
            "this machine does not use djdns, so there is nothing to pause",
        ));
    };
    check_no_edits(root, &held, force)?;
    // From here on `djdns system resume` finds the end of the pause, also after an interruption.
    let before = held.paused_until.replace(until);
    held.save(root)?;
    if let Err(error) = schedule() {
        held.paused_until = before;
        held.save(root)?;
        return Err(error);
    }
    if held.phase == ChangePhase::Paused {
        return Ok(ApplyOutcome { already: true, ..ApplyOutcome::default() });
    }
    restore_files(root, &mut held)?;
    let failed = run_recorded_commands(root, &held, run)?;
    held.phase = ChangePhase::Paused;
    held.save(root)?;
    Ok(ApplyOutcome { failed, ..ApplyOutcome::default() })
}

/// The next step of `djdns system resume`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum ResumeAction {
    Nothing,
    /// A pause ends at this time, in seconds since 1970 (UTC).
    Later(u64),
    /// Call [`enable`]: a pause is over, a change was interrupted, or `/etc/resolv.conf` is
    /// outdated.
    Enable(DesiredSetup),
}

/// Finds the next step in the record.
pub(crate) fn next_resume_action(root: &FilesystemRoot, now: u64) -> Result<ResumeAction> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(ResumeAction::Nothing) };
    Ok(match (held.phase, held.paused_until) {
        (_, Some(until)) if until > now => ResumeAction::Later(until),
        (_, Some(_)) | (ChangePhase::Enabling, None) => ResumeAction::Enable(held.desired),
        _ if matches!(writer::detect_writer(root, &held)?, ResolvConfWriter::Network(_)) => {
            ResumeAction::Enable(held.desired)
        }
        _ => ResumeAction::Nothing,
    })
}

/// Saves the `/etc/resolv.conf` of a DHCP client as the original, or with `any_writer` the file of any program.
///
/// The next [`enable`] then replaces it, djdns uses its servers, and [`disable`] restores it.
pub(crate) fn adopt_resolv_conf(root: &FilesystemRoot, any_writer: bool) -> Result<()> {
    let Some(mut held) = ChangeRecord::load(root)? else { return Ok(()) };
    let present = root.read(RESOLV_CONF)?;
    let original = match writer::detect_writer(root, &held)? {
        ResolvConfWriter::Network(original) => original,
        ResolvConfWriter::Other(_) if any_writer => present.clone(),
        _ => return Ok(()),
    };

    let Some(change) = held.changes.iter_mut().find(|change| change.path == RESOLV_CONF) else {
        return Ok(());
    };
    // The present file is no edit, so it may be overwritten.
    if !present.has_same_content(&original) {
        change.after = present;
    }
    change.before = original;
    held.save(root)
}

/// The first server of a program that has replaced `/etc/resolv.conf`, and is no DHCP client.
pub(crate) fn find_foreign_nameserver(root: &FilesystemRoot) -> Result<Option<String>> {
    let Some(held) = ChangeRecord::load(root)? else { return Ok(None) };
    Ok(match writer::detect_writer(root, &held)? {
        ResolvConfWriter::Other(server) => Some(server),
        _ => None,
    })
}

fn check_no_edits(root: &FilesystemRoot, held: &ChangeRecord, force: bool) -> Result<()> {
    fail_on_differences(&held.diff_edited_files(root)?, force)
}

/// Fails with these lines about edited files, unless there are none or the edits are to be overwritten.
pub(crate) fn fail_on_differences(edits: &[String], force: bool) -> Result<()> {
    if edits.is_empty() || force {
        return Ok(());
    }
    Err(ClientError::refused(
        message!("nothing was changed, because these files were edited since djdns wrote them (- written, + now):")
            .cause(edits.join("\n"))
            .step(step!("To overwrite the edits, give " {"--force"})),
    ))
}

fn is_applied(root: &FilesystemRoot, record: &ChangeRecord) -> Result<bool> {
    let standings = record.file_states(root)?;
    Ok(standings.iter().all(|(change, now, _)| now.has_same_content(&change.after)))
}

/// Restores files and directories. The record stays, in the phase `Undoing`.
fn restore_files(root: &FilesystemRoot, held: &mut ChangeRecord) -> Result<()> {
    held.phase = ChangePhase::Undoing;
    held.save(root)?;
    for change in held.changes.iter().rev() {
        root.remove_temp_file(&change.path)?;
        if root.read(&change.path)? != change.before {
            root.replace_atomically(&change.path, &change.before)?;
        }
    }
    remove_created_directories(root, held)
}

/// Removes directories that were made for the files of djdns, if they are empty.
fn remove_created_directories(root: &FilesystemRoot, held: &ChangeRecord) -> Result<()> {
    held.directories.iter().try_for_each(|directory| root.remove_dir_if_empty(directory))
}

fn run_recorded_commands(
    root: &FilesystemRoot,
    record: &ChangeRecord,
    run: RunCommandsFn,
) -> Result<Vec<String>> {
    root.check_injected_failure().map_err(ClientError::refused)?;
    Ok(run(&record.commands))
}
