//! Plans and applies the change from one https setup to another; safe to interrupt and repeat at any point.
//!
//! The order is that of [`apply`](crate::client::apply): sync a record of the old and the new files, change the
//! files, run the commands, mark the record as done.

use std::path::Path;

use djdns_base::util::sort::CompactSort;
use djdns_client::{ClientError, Result};
use djdns_gateway::daemon::https::settings::{HttpsSettings, SETTINGS_FILE, key_file};
use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{
    ports::{self, PortSetupState, UNIT_FILE},
    redirect::{self, KEEPER_UNIT_FILE, NFT_TABLE},
    trust,
};
use crate::{
    api::{FileState, SystemAdvice},
    client::{
        apply::{ApplyOutcome, RunCommandsFn, fail_on_differences},
        files::{FileContent, FilesystemRoot, PathEntry},
        firefox,
        firefox::policies::FIREFOX_POLICIES,
        plan::SetupPlan,
        record,
        record::{ChangePhase, RECORD_DIR, RecordedFileChange, write_public_file},
    },
};

/// The file of the [`HttpsRecord`].
pub(crate) const HTTPS_RECORD: &str = "/var/lib/djdns-system/https.json";

/// The placeholder for a key in the record and in a dry run. Every user can read the record.
const KEY_PLACEHOLDER: &str = "(the intermediate's private key, for the daemon's user only)\n";

/// The record of the files that `djdns system https` has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct HttpsRecord {
    version: u32,
    pub phase: ChangePhase,
    pub settings: HttpsSettings,
    pub changes: Vec<RecordedFileChange>,
    /// Directories that were made, the innermost first.
    directories: Vec<String>,
}

impl HttpsRecord {
    pub(crate) fn load(root: &FilesystemRoot) -> Result<Option<HttpsRecord>> {
        record::load_versioned_record(root, HTTPS_RECORD, |record: &HttpsRecord| record.version)
    }

    /// The state of each changed file, and its difference from what djdns wrote.
    pub(crate) fn file_states(
        &self,
        root: &FilesystemRoot,
    ) -> Result<Vec<(&RecordedFileChange, FileState, Vec<String>)>> {
        let mut states = Vec::new();
        for change in &self.changes {
            let now = read_current_file(root, change)?;
            let state = change.classify_file_state(&now);
            let difference = match state {
                FileState::Edited => record::diff_lines(&change.after.lines(), &now.lines()),
                _ => Vec::new(),
            };
            states.push((change, state, difference));
        }
        Ok(states)
    }

    fn find_change(&self, path: &str) -> Option<&RecordedFileChange> {
        self.changes.iter().find(|change| change.path == path)
    }

    /// Fails if a file of djdns was edited. Edits of the policies of Firefox are merged instead.
    fn check_no_edits(&self, root: &FilesystemRoot, force: bool) -> Result<()> {
        let mut edits = Vec::new();
        for change in self.changes.iter().filter(|change| change.path != FIREFOX_POLICIES) {
            let now = read_current_file(root, change)?;
            if change.classify_file_state(&now) == FileState::Edited {
                edits.extend(change.diff_with_current(&now));
            }
        }
        // After an interruption a file may still have an earlier version of djdns.
        fail_on_differences(&edits, force || self.phase != ChangePhase::Enabled)
    }
}

fn is_key_file(path: &str) -> bool {
    path.ends_with(".key")
}

/// The present contents of a changed file. A key is never read.
fn read_current_file(root: &FilesystemRoot, change: &RecordedFileChange) -> Result<PathEntry> {
    match (is_key_file(&change.path), root.exists(&change.path)) {
        (true, true) => Ok(change.after.clone()),
        (true, false) => Ok(PathEntry::Absent),
        (false, _) if change.path == FIREFOX_POLICIES => firefox::read_without_page_entries(root),
        (false, _) => root.read(&change.path),
    }
}

/// The machine, and the options of the command.
pub(crate) struct HttpsPlanner<'a> {
    pub root: &'a FilesystemRoot,
    pub held: Option<HttpsRecord>,
    pub running: PortSetupState,
    pub program: &'a Path,
    pub force: bool,
}

/// A planned change.
pub(crate) struct HttpsTransition {
    /// Commands to run before the files change.
    pub stop: Vec<Vec<String>>,
    /// The files that differ, and the commands to run afterwards.
    pub plan: SetupPlan,
    /// The record during the change, with the old and the new files.
    during: HttpsRecord,
    /// The files that stay changed afterwards. Empty if https is turned off.
    kept: Vec<String>,
    /// New keys in PEM, by their paths.
    keys: Vec<(String, Zeroizing<String>)>,
    is_needed: bool,
}

impl HttpsPlanner<'_> {
    /// Plans the change to these settings. Settings without an authority turn https off.
    pub(crate) fn plan_transition(
        &self,
        settings: HttpsSettings,
        keys: Vec<(String, Zeroizing<String>)>,
    ) -> Result<HttpsTransition> {
        let root = self.root;
        let held = self.held.as_ref();
        held.map_or(Ok(()), |held| held.check_no_edits(root, self.force))?;
        let previous = |path: &str| held.and_then(|held| held.find_change(path));
        let firefox_base = trust::firefox_policies_without_djdns(root, previous(FIREFOX_POLICIES))?;
        let before = |path: &str| match previous(path) {
            _ if path == FIREFOX_POLICIES => Ok(firefox_base.clone()),
            _ if is_key_file(path) => Ok(PathEntry::Absent),
            Some(change) => Ok(change.before.clone()),
            None => root.read(path),
        };
        let is_on = !settings.authorities.is_empty();
        let wanted =
            if is_on { self.plan_files(&settings, &firefox_base)? } else { SetupPlan::default() };
        let kept: Vec<String> = wanted.files.iter().map(|(path, _)| path.clone()).collect();
        let mut plan = SetupPlan { notes: wanted.notes, ..SetupPlan::default() };
        let mut changes = Vec::new();
        // Removals come first, and keys first among them: without its key, a root that stays somewhere is harmless.
        for old in
            held.iter().flat_map(|held| &held.changes).filter(|old| !kept.contains(&old.path))
        {
            let change = RecordedFileChange { before: before(&old.path)?, ..old.clone() };
            if !read_current_file(root, &change)?.has_same_content(&change.before) {
                plan.files.push((change.path.clone(), change.before.clone()));
            }
            changes.push(change);
        }
        for (path, after) in wanted.files {
            let change = RecordedFileChange { before: before(&path)?, path, after };
            if !read_current_file(root, &change)?.has_same_content(&change.after) {
                plan.files.push((change.path.clone(), change.after.clone()));
            }
            changes.push(change);
        }
        let mut directories = held.map_or(Vec::new(), |held| held.directories.clone());
        directories.extend(kept.iter().flat_map(|path| root.missing_parent_dirs(path)));
        directories.retain(|directory| directory != RECORD_DIR);
        directories.sort_compact_by(|a, b| (b.len(), b).cmp(&(a.len(), a)));
        directories.dedup();
        let stop = self.plan_commands(&settings, &changes, &kept, &mut plan);
        let is_needed = !(plan.files.is_empty() && plan.commands.is_empty() && stop.is_empty())
            || held
                .is_none_or(|held| held.phase != ChangePhase::Enabled || held.settings != settings);
        let phase = if is_on { ChangePhase::Enabling } else { ChangePhase::Undoing };
        let during = HttpsRecord { version: 1, phase, settings, changes, directories };
        Ok(HttpsTransition { stop, plan, during, kept, keys, is_needed })
    }

    /// All files of a setup.
    fn plan_files(&self, settings: &HttpsSettings, firefox_base: &PathEntry) -> Result<SetupPlan> {
        let mut plan = SetupPlan::default();
        for authority in &settings.authorities {
            let content = FileContent::Text(KEY_PLACEHOLDER.to_owned());
            let key = PathEntry::File { content, mode: 0o600, owner: Some(settings.owner) };
            plan.files.push((key_file(&authority.file_stem()), key));
        }
        plan.files.push((SETTINGS_FILE.to_owned(), record::to_json_file(settings)?));
        trust::plan_system_store(self.root, &settings.authorities, &mut plan);
        trust::plan_chromium_policies(self.root, &settings.authorities, &mut plan);
        trust::plan_firefox_policies(self.root, firefox_base, &settings.authorities, &mut plan)?;
        if settings.is_redirected {
            plan.add_file(NFT_TABLE.file, redirect::format_nft_table(settings.address));
        }
        match self.running.systemd {
            true => ports::plan_systemd_unit(settings, self.program, &mut plan)?,
            false => plan.add_note(SystemAdvice::HttpsEndsWithReboot),
        }
        Ok(plan)
    }

    /// Adds the commands that follow the files of the plan. Returns the commands that precede them.
    fn plan_commands(
        &self,
        settings: &HttpsSettings,
        changes: &[RecordedFileChange],
        kept: &[String],
        plan: &mut SetupPlan,
    ) -> Vec<Vec<String>> {
        // An interrupted change may have written a file without running its command.
        let is_unfinished =
            self.held.as_ref().is_some_and(|held| held.phase != ChangePhase::Enabled);
        let touched: Vec<&String> = changes
            .iter()
            .map(|change| &change.path)
            .filter(|path| is_unfinished || plan.files.iter().any(|(other, _)| other == *path))
            .collect();
        let has_new_unit =
            touched.iter().any(|path| [UNIT_FILE, KEEPER_UNIT_FILE].contains(&path.as_str()));
        // The helper keeps the address and ports with which it started, also if the address was removed from `lo`.
        let has_moved = self.running.address.is_some_and(|old| old != settings.address)
            || self
                .held
                .as_ref()
                .is_some_and(|held| held.settings.endpoint() != settings.endpoint());
        // A keeper ends when its file is gone.
        let has_new_table = touched.iter().any(|path| *path == NFT_TABLE.file);
        let mut running = self.running;
        let mut stop = Vec::new();
        if kept.is_empty() || has_new_unit || has_moved || has_new_table {
            stop = ports::stop_commands(self.root, running, self.program);
            running = PortSetupState { helper: false, table: false, address: None, ..running };
        }
        if has_new_unit && running.systemd {
            plan.add_command("systemctl daemon-reload");
        }
        if !kept.is_empty() {
            ports::plan_start_commands(settings.endpoint(), running, self.program, plan);
        }
        // Removed files come first, and their command also applies additions.
        if let Some(command) =
            touched.iter().find_map(|path| trust::store_refresh_command(path, !kept.contains(path)))
        {
            plan.add_command(command);
        }
        stop
    }
}

impl HttpsTransition {
    /// Makes the change. If a command fails, the record stays unfinished, so that a second run repeats the command.
    pub(crate) fn apply(self, root: &FilesystemRoot, run: RunCommandsFn) -> Result<ApplyOutcome> {
        let HttpsTransition { stop, plan, during: mut record, kept, keys, is_needed } = self;
        if !is_needed {
            return Ok(ApplyOutcome { already: true, notes: plan.notes, failed: Vec::new() });
        }
        write_public_file(root, HTTPS_RECORD, &record::to_json_file(&record)?)?;
        let mut failed = run(&stop);
        record.changes.iter().try_for_each(|change| root.remove_temp_file(&change.path))?;
        for (path, thing) in &plan.files {
            match (keys.iter().find(|(of, _)| of == path), thing) {
                (Some((_, key)), PathEntry::File { mode, owner, .. }) => {
                    let content = FileContent::Text(key.to_string());
                    write_public_file(
                        root,
                        path,
                        &PathEntry::File { content, mode: *mode, owner: *owner },
                    )?;
                }
                // A key that is missing stays missing, and the daemon reports it.
                (None, PathEntry::File { .. }) if is_key_file(path) => {}
                _ if path == FIREFOX_POLICIES => {
                    firefox::write_with_page_entries(root, thing, &record.directories)?;
                }
                _ => write_public_file(root, path, thing)?,
            }
        }
        record.directories.iter().try_for_each(|directory| root.remove_dir_if_empty(directory))?;
        root.check_injected_failure().map_err(ClientError::refused)?;
        failed.extend(run(&plan.commands));
        if failed.is_empty() && kept.is_empty() {
            root.replace_atomically(HTTPS_RECORD, &PathEntry::Absent)?;
            root.remove_dir_if_empty(RECORD_DIR)?;
        } else if failed.is_empty() {
            record.phase = ChangePhase::Enabled;
            record.changes.retain(|change| kept.contains(&change.path));
            root.replace_atomically(HTTPS_RECORD, &record::to_json_file(&record)?)?;
        }
        Ok(ApplyOutcome { already: false, notes: plan.notes, failed })
    }
}
