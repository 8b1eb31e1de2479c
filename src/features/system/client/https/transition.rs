//! Plans and applies the change from one https setup to another; safe to interrupt and repeat at any point.
//!
//! The order is that of [`apply`](crate::features::system::client::apply): sync a record of the old and the new files, change the
//! files, run the commands, mark the record as done.

use std::path::Path;

use serde::{Deserialize, Serialize};
use zeroize::Zeroizing;

use super::{
    ports::{self, Running, UNIT_FILE},
    redirect::{self, KEEPER_FILE, TABLE},
    trust,
};
use crate::{
    client::{ClientError, Result},
    features::{
        gateway::daemon::https::settings::{SETTINGS_FILE, Settings, key_file},
        system::{
            api::{Advice, FileState},
            client::{
                apply::{Done, Run, refuse_differences},
                files::{Content, Root, Thing},
                firefox::{self, policies::FIREFOX_POLICIES},
                plan::Plan,
                record::{self, Change, Phase, RECORD_DIR, put_public},
            },
        },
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
    pub phase: Phase,
    pub settings: Settings,
    pub changes: Vec<Change>,
    /// Directories that were made, the innermost first.
    directories: Vec<String>,
}

impl HttpsRecord {
    pub(crate) fn load(root: &Root) -> Result<Option<HttpsRecord>> {
        record::load(root, HTTPS_RECORD, |record: &HttpsRecord| record.version)
    }

    /// The state of each changed file, and its difference from what djdns wrote.
    pub(crate) fn states(&self, root: &Root) -> Result<Vec<(&Change, FileState, Vec<String>)>> {
        let mut states = Vec::new();
        for change in &self.changes {
            let now = present(root, change)?;
            let state = change.standing(&now);
            let difference = match state {
                FileState::Edited => record::difference(&change.after.lines(), &now.lines()),
                _ => Vec::new(),
            };
            states.push((change, state, difference));
        }
        Ok(states)
    }

    fn change(&self, path: &str) -> Option<&Change> {
        self.changes.iter().find(|change| change.path == path)
    }

    /// Fails if a file of djdns was edited. Edits of the policies of Firefox are merged instead.
    fn refuse_edits(&self, root: &Root, force: bool) -> Result<()> {
        let mut edits = Vec::new();
        for change in self.changes.iter().filter(|change| change.path != FIREFOX_POLICIES) {
            let now = present(root, change)?;
            if change.standing(&now) == FileState::Edited {
                edits.extend(change.difference(&now));
            }
        }
        // After an interruption a file may still have an earlier version of djdns.
        refuse_differences(&edits, force || self.phase != Phase::Enabled)
    }
}

fn is_key(path: &str) -> bool {
    path.ends_with(".key")
}

/// The present contents of a changed file. A key is never read.
fn present(root: &Root, change: &Change) -> Result<Thing> {
    match (is_key(&change.path), root.has(&change.path)) {
        (true, true) => Ok(change.after.clone()),
        (true, false) => Ok(Thing::Absent),
        (false, _) if change.path == FIREFOX_POLICIES => firefox::read_without_names(root),
        (false, _) => root.read(&change.path),
    }
}

/// The machine, and the options of the command.
pub(crate) struct Machine<'a> {
    pub root: &'a Root,
    pub held: Option<HttpsRecord>,
    pub running: Running,
    pub program: &'a Path,
    pub force: bool,
}

/// A planned change.
pub(crate) struct Transition {
    /// Commands to run before the files change.
    pub stop: Vec<Vec<String>>,
    /// The files that differ, and the commands to run afterwards.
    pub plan: Plan,
    /// The record during the change, with the old and the new files.
    during: HttpsRecord,
    /// The files that stay changed afterwards. Empty if https is turned off.
    kept: Vec<String>,
    /// New keys in PEM, by their paths.
    keys: Vec<(String, Zeroizing<String>)>,
    is_needed: bool,
}

impl Machine<'_> {
    /// Plans the change to these settings. Settings without an authority turn https off.
    pub(crate) fn plan(
        &self,
        settings: Settings,
        keys: Vec<(String, Zeroizing<String>)>,
    ) -> Result<Transition> {
        let root = self.root;
        let held = self.held.as_ref();
        held.map_or(Ok(()), |held| held.refuse_edits(root, self.force))?;
        let previous = |path: &str| held.and_then(|held| held.change(path));
        let firefox_base = trust::firefox_base(root, previous(FIREFOX_POLICIES))?;
        let before = |path: &str| match previous(path) {
            _ if path == FIREFOX_POLICIES => Ok(firefox_base.clone()),
            _ if is_key(path) => Ok(Thing::Absent),
            Some(change) => Ok(change.before.clone()),
            None => root.read(path),
        };
        let is_on = !settings.authorities.is_empty();
        let wanted = if is_on { self.files(&settings, &firefox_base)? } else { Plan::default() };
        let kept: Vec<String> = wanted.files.iter().map(|(path, _)| path.clone()).collect();
        let mut plan = Plan { notes: wanted.notes, ..Plan::default() };
        let mut changes = Vec::new();
        // Removals come first, and keys first among them: without its key, a root that stays somewhere is harmless.
        for old in
            held.iter().flat_map(|held| &held.changes).filter(|old| !kept.contains(&old.path))
        {
            let change = Change { before: before(&old.path)?, ..old.clone() };
            if !present(root, &change)?.says_as(&change.before) {
                plan.files.push((change.path.clone(), change.before.clone()));
            }
            changes.push(change);
        }
        for (path, after) in wanted.files {
            let change = Change { before: before(&path)?, path, after };
            if !present(root, &change)?.says_as(&change.after) {
                plan.files.push((change.path.clone(), change.after.clone()));
            }
            changes.push(change);
        }
        let mut directories = held.map_or(Vec::new(), |held| held.directories.clone());
        directories.extend(kept.iter().flat_map(|path| root.missing_above(path)));
        directories.retain(|directory| directory != RECORD_DIR);
        directories.sort_by(|a, b| (b.len(), b).cmp(&(a.len(), a)));
        directories.dedup();
        let stop = self.commands(&settings, &changes, &kept, &mut plan);
        let is_needed = !(plan.files.is_empty() && plan.commands.is_empty() && stop.is_empty())
            || held.is_none_or(|held| held.phase != Phase::Enabled || held.settings != settings);
        let phase = if is_on { Phase::Enabling } else { Phase::Undoing };
        let during = HttpsRecord { version: 1, phase, settings, changes, directories };
        Ok(Transition { stop, plan, during, kept, keys, is_needed })
    }

    /// All files of a setup.
    fn files(&self, settings: &Settings, firefox_base: &Thing) -> Result<Plan> {
        let mut plan = Plan::default();
        for authority in &settings.authorities {
            let content = Content::Text(KEY_PLACEHOLDER.to_owned());
            let key = Thing::File { content, mode: 0o600, owner: Some(settings.owner) };
            plan.files.push((key_file(&authority.name()), key));
        }
        plan.files.push((SETTINGS_FILE.to_owned(), record::json(settings)?));
        trust::system_store(self.root, &settings.authorities, &mut plan);
        trust::chromium(self.root, &settings.authorities, &mut plan);
        trust::firefox(self.root, firefox_base, &settings.authorities, &mut plan)?;
        if settings.is_redirected {
            plan.put(TABLE.file, redirect::text(settings.address));
        }
        match self.running.systemd {
            true => ports::unit(settings, self.program, &mut plan)?,
            false => plan.note(Advice::HttpsEndsWithReboot.to_string()),
        }
        Ok(plan)
    }

    /// Adds the commands that follow the files of the plan. Returns the commands that precede them.
    fn commands(
        &self,
        settings: &Settings,
        changes: &[Change],
        kept: &[String],
        plan: &mut Plan,
    ) -> Vec<Vec<String>> {
        // An interrupted change may have written a file without running its command.
        let is_unfinished = self.held.as_ref().is_some_and(|held| held.phase != Phase::Enabled);
        let touched: Vec<&String> = changes
            .iter()
            .map(|change| &change.path)
            .filter(|path| is_unfinished || plan.files.iter().any(|(other, _)| other == *path))
            .collect();
        let has_new_unit =
            touched.iter().any(|path| [UNIT_FILE, KEEPER_FILE].contains(&path.as_str()));
        // The helper keeps the address and ports with which it started, also if the address was removed from `lo`.
        let has_moved = self.running.address.is_some_and(|old| old != settings.address)
            || self
                .held
                .as_ref()
                .is_some_and(|held| held.settings.endpoint() != settings.endpoint());
        // A keeper ends when its file is gone.
        let has_new_table = touched.iter().any(|path| *path == TABLE.file);
        let mut running = self.running;
        let mut stop = Vec::new();
        if kept.is_empty() || has_new_unit || has_moved || has_new_table {
            stop = ports::stop_commands(self.root, running, self.program);
            running = Running { helper: false, table: false, address: None, ..running };
        }
        if has_new_unit && running.systemd {
            plan.run("systemctl daemon-reload");
        }
        if !kept.is_empty() {
            ports::start_commands(settings.endpoint(), running, self.program, plan);
        }
        // Removed files come first, and their command also applies additions.
        if let Some(command) =
            touched.iter().find_map(|path| trust::store_command(path, !kept.contains(path)))
        {
            plan.run(command);
        }
        stop
    }
}

impl Transition {
    /// Makes the change. If a command fails, the record stays unfinished, so that a second run repeats the command.
    pub(crate) fn apply(self, root: &Root, run: Run) -> Result<Done> {
        let Transition { stop, plan, during: mut record, kept, keys, is_needed } = self;
        if !is_needed {
            return Ok(Done { already: true, notes: plan.notes, failed: Vec::new() });
        }
        put_public(root, HTTPS_RECORD, &record::json(&record)?)?;
        let mut failed = run(&stop);
        record.changes.iter().try_for_each(|change| root.sweep(&change.path))?;
        for (path, thing) in &plan.files {
            match (keys.iter().find(|(of, _)| of == path), thing) {
                (Some((_, key)), Thing::File { mode, owner, .. }) => {
                    let content = Content::Text(key.to_string());
                    put_public(root, path, &Thing::File { content, mode: *mode, owner: *owner })?;
                }
                // A key that is missing stays missing, and the daemon reports it.
                (None, Thing::File { .. }) if is_key(path) => {}
                _ if path == FIREFOX_POLICIES => {
                    firefox::write_with_names(root, thing, &record.directories)?;
                }
                _ => put_public(root, path, thing)?,
            }
        }
        record.directories.iter().try_for_each(|directory| root.remove_empty(directory))?;
        root.step().map_err(ClientError::refused)?;
        failed.extend(run(&plan.commands));
        if failed.is_empty() && kept.is_empty() {
            root.put(HTTPS_RECORD, &Thing::Absent)?;
            root.remove_empty(RECORD_DIR)?;
        } else if failed.is_empty() {
            record.phase = Phase::Enabled;
            record.changes.retain(|change| kept.contains(&change.path));
            root.put(HTTPS_RECORD, &record::json(&record)?)?;
        }
        Ok(Done { already: false, notes: plan.notes, failed })
    }
}
