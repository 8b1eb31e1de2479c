//! Makes page names work in Firefox on Linux: its address bar opens them, and its secure DNS leaves them to the machine.
//!
//! Firefox has one policy file for the administrator's policies, the roots of `system https` and these entries. The entries are
//! the top layer: `system https` reads and writes the file without them, so each part can be undone alone.
//!
//! A new file begins with a copy of the distribution's policies. If the administrator has set one of the preferences, that value wins.

use djdns_base::util::{message::message, sort::CompactSort};
use serde::{Deserialize, Serialize};
use serde_json::json;

mod entries;
pub(crate) mod policies;

use djdns_client::{Client, Result};
use entries::AddedPolicyEntries;
use policies::{FIREFOX_POLICIES, build_replacement_file, effective_policies, has_firefox};

use super::{
    files::{FilesystemRoot, PathEntry},
    record::{self, RECORD_DIR},
};
use crate::{
    api::SystemAdvice,
    daemon::{COMMON_SUFFIX, is_valid_suffix},
    limits::ROUTES_REPAIR_INTERVALS,
};

/// Only `system enable` creates the record, so an update of djdns changes no policy.
const FIREFOX_RECORD: &str = "/var/lib/djdns-system/firefox.json";

/// What djdns has done to the policy file for the pages' names.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct FirefoxPolicyLayer {
    version: u32,
    domains: Vec<String>,
    added: AddedPolicyEntries,
    /// The file without and with the entries.
    before: PathEntry,
    after: PathEntry,
    /// Directories that were made for the file.
    directories: Vec<String>,
}

impl FirefoxPolicyLayer {
    fn load(root: &FilesystemRoot) -> Result<Option<FirefoxPolicyLayer>> {
        record::load_versioned_record(root, FIREFOX_RECORD, |layer: &FirefoxPolicyLayer| {
            layer.version
        })
    }

    fn empty() -> FirefoxPolicyLayer {
        FirefoxPolicyLayer {
            version: 1,
            domains: Vec::new(),
            added: AddedPolicyEntries::default(),
            before: PathEntry::Absent,
            after: PathEntry::Absent,
            directories: Vec::new(),
        }
    }

    fn save(&self, root: &FilesystemRoot) -> Result<()> {
        record::write_public_file(root, FIREFOX_RECORD, &record::to_json_file(self)?)
    }

    /// The present file without the entries. This is the earlier file, byte for byte, unless it was edited. Then the edits stay.
    fn file_without_entries(&self, root: &FilesystemRoot) -> Result<PathEntry> {
        let now = root.read(FIREFOX_POLICIES)?;
        if now.has_same_content(&self.after) {
            return Ok(self.before.clone());
        }
        let Some(present) =
            effective_policies(root, &now).filter(|_| matches!(now, PathEntry::File { .. }))
        else {
            return Ok(now);
        };

        let rest = self.added.remove_from(present.clone());
        let tidied = |file| AddedPolicyEntries::default().remove_from(file);
        if rest == tidied(present) {
            return Ok(now);
        }

        // An interrupted change, or an editor that has only reformatted the file.
        let mut earlier = effective_policies(root, &self.before).map(tidied);
        if earlier == Some(json!({})) {
            earlier = Some(json!({ "policies": {} }));
        }
        Ok(if earlier.as_ref() == Some(&rest) {
            self.before.clone()
        } else {
            build_replacement_file(&now, &rest)
        })
    }

    /// The layer for these domains on top of a file. It adds nothing without Firefox, or to a file of another form.
    fn for_base_file(
        &self,
        root: &FilesystemRoot,
        base: PathEntry,
        domains: Vec<String>,
    ) -> FirefoxPolicyLayer {
        let (after, added) = match add_entries_to_file(root, &base, &domains) {
            Some(changed) if has_firefox(root) => changed,
            _ => (base.clone(), AddedPolicyEntries::default()),
        };
        FirefoxPolicyLayer { domains, added, before: base, after, ..self.clone() }
    }

    /// Changes the machine from this layer to the next. Returns whether the policy file has changed.
    fn apply_transition(
        &self,
        root: &FilesystemRoot,
        mut next: FirefoxPolicyLayer,
    ) -> Result<bool> {
        let is_changed = !root.read(FIREFOX_POLICIES)?.has_same_content(&next.after);
        if is_changed {
            next.directories.extend(root.missing_parent_dirs(FIREFOX_POLICIES));
            next.directories.sort_compact();
            next.directories.dedup();

            // After an interruption the file may have the old entries or the new entries.
            FirefoxPolicyLayer { added: self.added.union(&next.added), ..next.clone() }
                .save(root)?;
            record::write_public_file(root, FIREFOX_POLICIES, &next.after)?;
        }

        if is_changed || next != *self {
            next.save(root)?;
        }
        Ok(is_changed)
    }

    fn for_domains(&self, root: &FilesystemRoot, domains: &[String]) -> Result<FirefoxPolicyLayer> {
        // Firefox asks for no reverse names.
        let is_typed =
            |domain: &&String| is_valid_suffix(domain) && domain.rsplit('.').next() != Some("arpa");
        let mut domains: Vec<String> = domains.iter().filter(is_typed).cloned().collect();
        domains.push(COMMON_SUFFIX.to_owned());
        domains.sort_compact();
        domains.dedup();

        Ok(self.for_base_file(root, self.file_without_entries(root)?, domains))
    }
}

fn add_entries_to_file(
    root: &FilesystemRoot,
    base: &PathEntry,
    domains: &[String],
) -> Option<(PathEntry, AddedPolicyEntries)> {
    let mut file = effective_policies(root, base)?;
    let added = AddedPolicyEntries::add_missing(&mut file, domains)?;
    Some((build_replacement_file(base, &file), added))
}

/// [`enable`] as the last step of `system enable`, which works without it.
pub(crate) fn enable_and_report(
    client: &Client,
    root: &FilesystemRoot,
    domains: &[String],
    has_guard: bool,
) {
    match enable(root, domains, has_guard) {
        Ok(Some(advice)) => client.show_hint(advice),
        Ok(None) => {}
        Err(error) => {
            client.warn(message!("the policies of Firefox were not changed").then(error.message()));
        }
    }
}

/// Adds the entries for the pages' domains, and returns advice for the user.
///
/// With `has_guard` it also prepares for a Firefox that is installed later.
pub(crate) fn enable(
    root: &FilesystemRoot,
    domains: &[String],
    has_guard: bool,
) -> Result<Option<SystemAdvice>> {
    if !has_guard && !has_firefox(root) {
        return Ok(None);
    }

    let layer = FirefoxPolicyLayer::load(root)?.unwrap_or_else(FirefoxPolicyLayer::empty);
    let is_changed = layer.apply_transition(root, layer.for_domains(root, domains)?)?;
    Ok(if is_changed {
        Some(SystemAdvice::FirefoxLearnsNames { has_guard })
    } else {
        diagnose_policy_file(root)
    })
}

/// The policy file that [`enable`] would write, if it would write it.
pub(crate) fn plan_enable(
    root: &FilesystemRoot,
    domains: &[String],
) -> Option<(String, PathEntry)> {
    let layer = FirefoxPolicyLayer::load(root).ok()?.unwrap_or_else(FirefoxPolicyLayer::empty);
    planned_file_change(root, layer.for_domains(root, domains).ok()?.after)
}

/// Removes the entries and the record.
pub(crate) fn disable(root: &FilesystemRoot) -> Result<()> {
    root.remove_temp_file(FIREFOX_RECORD)?;
    let Some(layer) = FirefoxPolicyLayer::load(root)? else { return Ok(()) };

    root.remove_temp_file(FIREFOX_POLICIES)?;
    if let Some((path, base)) = planned_file_change(root, layer.file_without_entries(root)?) {
        root.replace_atomically(&path, &base)?;
    }

    // A directory sorts before the directories in it.
    for directory in layer.directories.iter().rev() {
        root.remove_dir_if_empty(directory)?;
    }
    root.replace_atomically(FIREFOX_RECORD, &PathEntry::Absent)?;
    root.remove_dir_if_empty(RECORD_DIR)
}

/// The policy file that [`disable`] would write, if it would write it.
pub(crate) fn plan_disable(root: &FilesystemRoot) -> Option<(String, PathEntry)> {
    planned_file_change(
        root,
        FirefoxPolicyLayer::load(root).ok()??.file_without_entries(root).ok()?,
    )
}

fn planned_file_change(root: &FilesystemRoot, wanted: PathEntry) -> Option<(String, PathEntry)> {
    let is_there = root.read(FIREFOX_POLICIES).is_ok_and(|now| now.has_same_content(&wanted));
    (!is_there).then(|| (FIREFOX_POLICIES.to_owned(), wanted))
}

/// Advice if the policy file cannot take the entries.
pub(crate) fn diagnose_policy_file(root: &FilesystemRoot) -> Option<SystemAdvice> {
    let layer = FirefoxPolicyLayer::load(root).ok()??;
    let base = layer.file_without_entries(root).ok()?;

    let is_unusable =
        has_firefox(root) && add_entries_to_file(root, &base, &layer.domains).is_none();
    is_unusable.then_some(SystemAdvice::FirefoxPoliciesUnusable { file: FIREFOX_POLICIES })
}

/// The policy file as `system https` sees it. With a damaged record the entries count as the administrator's.
pub(crate) fn read_without_page_entries(root: &FilesystemRoot) -> Result<PathEntry> {
    match FirefoxPolicyLayer::load(root) {
        Ok(Some(layer)) => layer.file_without_entries(root),
        _ => root.read(FIREFOX_POLICIES),
    }
}

/// The file that [`write_with_page_entries`] would write.
pub(crate) fn add_page_entries(root: &FilesystemRoot, base: PathEntry) -> PathEntry {
    match FirefoxPolicyLayer::load(root) {
        Ok(Some(layer)) => layer.for_base_file(root, base, layer.domains.clone()).after,
        _ => base,
    }
}

/// Writes the policy file of `system https`, with the entries on top.
///
/// `directories` were made for `system https`. The entries may keep the file in them for longer, so [`disable`] removes them.
pub(crate) fn write_with_page_entries(
    root: &FilesystemRoot,
    base: &PathEntry,
    directories: &[String],
) -> Result<()> {
    let Ok(Some(layer)) = FirefoxPolicyLayer::load(root) else {
        return record::write_public_file(root, FIREFOX_POLICIES, base);
    };

    let mut next = layer.for_base_file(root, base.clone(), layer.domains.clone());
    let is_above = |directory: &&String| FIREFOX_POLICIES.starts_with(&format!("{directory}/"));
    next.directories.extend(directories.iter().filter(is_above).cloned());
    layer.apply_transition(root, next).map(drop)
}

/// Keeps the entries equal to the pages' domains, for the guard.
#[derive(Default)]
pub(crate) struct FirefoxPolicyUpdater {
    domains: Vec<String>,
    /// The checks since the last update.
    checks: u32,
}

impl FirefoxPolicyUpdater {
    /// Updates the policy file after a change of the domains, and now and then for a new Firefox or a replaced file.
    pub(crate) fn update_if_needed(&mut self, root: &FilesystemRoot, domains: Vec<String>) {
        self.checks += 1;
        if domains == self.domains && self.checks < ROUTES_REPAIR_INTERVALS {
            return;
        }
        *self = FirefoxPolicyUpdater { domains, checks: 0 };

        if let Err(error) = self.update(root) {
            tracing::warn!("cannot update the policies of Firefox: {error}");
        }
    }

    fn update(&self, root: &FilesystemRoot) -> Result<()> {
        let Some(layer) = FirefoxPolicyLayer::load(root)? else { return Ok(()) };
        let next = layer.for_domains(root, &self.domains)?;

        // `system https` may be between its two writes, and its record has to stay then.
        if next.domains != layer.domains || planned_file_change(root, next.after.clone()).is_some()
        {
            layer.apply_transition(root, next)?;
        }
        Ok(())
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
