//! Makes page names work in Firefox on Linux: its address bar opens them, and its secure DNS leaves them to the machine.
//!
//! Firefox has one policy file for the administrator's policies, the roots of `system https` and these entries. The entries are
//! the top layer: `system https` reads and writes the file without them, so each part can be undone alone.

use serde::{Deserialize, Serialize};
use serde_json::json;

mod entries;
pub(crate) mod policies;

use entries::Entries;
use policies::{FIREFOX_POLICIES, has_firefox, in_effect, replacement};

use super::{
    files::{Root, Thing},
    record::{self, RECORD_DIR},
};
use crate::{
    client::{Client, Result},
    features::system::{
        api::Advice,
        daemon::{COMMON_SUFFIX, is_suffix},
        limits::ROUTES_REPAIR_INTERVALS,
    },
};

/// Only `system enable` creates the record, so an update of djdns changes no policy.
const FIREFOX_RECORD: &str = "/var/lib/djdns-system/firefox.json";

/// What djdns has done to the policy file for the pages' names.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Layer {
    version: u32,
    domains: Vec<String>,
    added: Entries,
    /// The file without and with the entries.
    before: Thing,
    after: Thing,
    /// Directories that were made for the file.
    directories: Vec<String>,
}

impl Layer {
    fn load(root: &Root) -> Result<Option<Layer>> {
        record::load(root, FIREFOX_RECORD, |layer: &Layer| layer.version)
    }

    fn empty() -> Layer {
        Layer {
            version: 1,
            domains: Vec::new(),
            added: Entries::default(),
            before: Thing::Absent,
            after: Thing::Absent,
            directories: Vec::new(),
        }
    }

    fn save(&self, root: &Root) -> Result<()> {
        record::put_public(root, FIREFOX_RECORD, &record::json(self)?)
    }

    /// The present file without the entries. This is the earlier file, byte for byte, unless it was edited. Then the edits stay.
    fn base(&self, root: &Root) -> Result<Thing> {
        let now = root.read(FIREFOX_POLICIES)?;
        if now.says_as(&self.after) {
            return Ok(self.before.clone());
        }
        let Some(present) = in_effect(root, &now).filter(|_| matches!(now, Thing::File { .. }))
        else {
            return Ok(now);
        };

        let rest = self.added.remove_from(present.clone());
        let tidied = |file| Entries::default().remove_from(file);
        if rest == tidied(present) {
            return Ok(now);
        }

        // An interrupted change, or an editor that has only reformatted the file.
        let mut earlier = in_effect(root, &self.before).map(tidied);
        if earlier == Some(json!({})) {
            earlier = Some(json!({ "policies": {} }));
        }
        Ok(if earlier.as_ref() == Some(&rest) {
            self.before.clone()
        } else {
            replacement(&now, &rest)
        })
    }

    /// The layer for these domains on top of a file. It adds nothing without Firefox, or to a file of another form.
    fn over(&self, root: &Root, base: Thing, domains: Vec<String>) -> Layer {
        let (after, added) = match with_entries(root, &base, &domains) {
            Some(changed) if has_firefox(root) => changed,
            _ => (base.clone(), Entries::default()),
        };
        Layer { domains, added, before: base, after, ..self.clone() }
    }

    /// Changes the machine from this layer to the next. Returns whether the policy file has changed.
    fn change_to(&self, root: &Root, mut next: Layer) -> Result<bool> {
        let is_changed = !root.read(FIREFOX_POLICIES)?.says_as(&next.after);
        if is_changed {
            next.directories.extend(root.missing_above(FIREFOX_POLICIES));
            next.directories.sort();
            next.directories.dedup();

            // After an interruption the file may have the old entries or the new entries.
            Layer { added: self.added.union(&next.added), ..next.clone() }.save(root)?;
            record::put_public(root, FIREFOX_POLICIES, &next.after)?;
        }

        if is_changed || next != *self {
            next.save(root)?;
        }
        Ok(is_changed)
    }

    fn for_domains(&self, root: &Root, domains: &[String]) -> Result<Layer> {
        // Firefox asks for no reverse names.
        let is_typed =
            |domain: &&String| is_suffix(domain) && domain.rsplit('.').next() != Some("arpa");
        let mut domains: Vec<String> = domains.iter().filter(is_typed).cloned().collect();
        domains.push(COMMON_SUFFIX.to_owned());
        domains.sort();
        domains.dedup();

        Ok(self.over(root, self.base(root)?, domains))
    }
}

fn with_entries(root: &Root, base: &Thing, domains: &[String]) -> Option<(Thing, Entries)> {
    let mut file = in_effect(root, base)?;
    let added = Entries::add(&mut file, domains)?;
    Some((replacement(base, &file), added))
}

/// [`enable`] as the last step of `system enable`, which works without it.
pub(crate) fn enable_and_report(client: &Client, root: &Root, domains: &[String], has_guard: bool) {
    match enable(root, domains, has_guard) {
        Ok(Some(advice)) => client.show_hint(advice),
        Ok(None) => {}
        Err(error) => client.warn(format!("the policies of Firefox were not changed\n{error}")),
    }
}

/// Adds the entries for the pages' domains, and returns advice for the user.
///
/// With `has_guard` it also prepares for a Firefox that is installed later.
pub(crate) fn enable(root: &Root, domains: &[String], has_guard: bool) -> Result<Option<Advice>> {
    if !has_guard && !has_firefox(root) {
        return Ok(None);
    }

    let layer = Layer::load(root)?.unwrap_or_else(Layer::empty);
    let is_changed = layer.change_to(root, layer.for_domains(root, domains)?)?;
    Ok(if is_changed { Some(Advice::FirefoxLearnsNames { has_guard }) } else { problem(root) })
}

/// The policy file that [`enable`] would write, if it would write it.
pub(crate) fn plan_enable(root: &Root, domains: &[String]) -> Option<(String, Thing)> {
    let layer = Layer::load(root).ok()?.unwrap_or_else(Layer::empty);
    difference(root, layer.for_domains(root, domains).ok()?.after)
}

/// Removes the entries and the record.
pub(crate) fn disable(root: &Root) -> Result<()> {
    root.sweep(FIREFOX_RECORD)?;
    let Some(layer) = Layer::load(root)? else { return Ok(()) };

    root.sweep(FIREFOX_POLICIES)?;
    if let Some((path, base)) = difference(root, layer.base(root)?) {
        root.put(&path, &base)?;
    }

    // A directory sorts before the directories in it.
    for directory in layer.directories.iter().rev() {
        root.remove_empty(directory)?;
    }
    root.put(FIREFOX_RECORD, &Thing::Absent)?;
    root.remove_empty(RECORD_DIR)
}

/// The policy file that [`disable`] would write, if it would write it.
pub(crate) fn plan_disable(root: &Root) -> Option<(String, Thing)> {
    difference(root, Layer::load(root).ok()??.base(root).ok()?)
}

fn difference(root: &Root, wanted: Thing) -> Option<(String, Thing)> {
    let is_there = root.read(FIREFOX_POLICIES).is_ok_and(|now| now.says_as(&wanted));
    (!is_there).then(|| (FIREFOX_POLICIES.to_owned(), wanted))
}

/// Advice if the policy file cannot take the entries.
pub(crate) fn problem(root: &Root) -> Option<Advice> {
    let layer = Layer::load(root).ok()??;
    let base = layer.base(root).ok()?;

    let is_unusable = has_firefox(root) && with_entries(root, &base, &layer.domains).is_none();
    is_unusable.then_some(Advice::FirefoxPoliciesUnusable { file: FIREFOX_POLICIES })
}

/// The policy file as `system https` sees it. With a damaged record the entries count as the administrator's.
pub(crate) fn read_without_names(root: &Root) -> Result<Thing> {
    match Layer::load(root) {
        Ok(Some(layer)) => layer.base(root),
        _ => root.read(FIREFOX_POLICIES),
    }
}

/// The file that [`write_with_names`] would write.
pub(crate) fn with_names(root: &Root, base: Thing) -> Thing {
    match Layer::load(root) {
        Ok(Some(layer)) => layer.over(root, base, layer.domains.clone()).after,
        _ => base,
    }
}

/// Writes the policy file of `system https`, with the entries on top.
///
/// `directories` were made for `system https`. The entries may keep the file in them for longer, so [`disable`] removes them.
pub(crate) fn write_with_names(root: &Root, base: &Thing, directories: &[String]) -> Result<()> {
    let Ok(Some(layer)) = Layer::load(root) else {
        return record::put_public(root, FIREFOX_POLICIES, base);
    };

    let mut next = layer.over(root, base.clone(), layer.domains.clone());
    let is_above = |directory: &&String| FIREFOX_POLICIES.starts_with(&format!("{directory}/"));
    next.directories.extend(directories.iter().filter(is_above).cloned());
    layer.change_to(root, next).map(drop)
}

/// Keeps the entries equal to the pages' domains, for the guard.
#[derive(Default)]
pub(crate) struct Follower {
    domains: Vec<String>,
    /// The checks since the last update.
    checks: u32,
}

impl Follower {
    /// Updates the policy file after a change of the domains, and now and then for a new Firefox or a replaced file.
    pub(crate) fn check(&mut self, root: &Root, domains: Vec<String>) {
        self.checks += 1;
        if domains == self.domains && self.checks < ROUTES_REPAIR_INTERVALS {
            return;
        }
        *self = Follower { domains, checks: 0 };

        if let Err(error) = self.update(root) {
            tracing::warn!("cannot update the policies of Firefox: {error}");
        }
    }

    fn update(&self, root: &Root) -> Result<()> {
        let Some(layer) = Layer::load(root)? else { return Ok(()) };
        let next = layer.for_domains(root, &self.domains)?;

        // `system https` may be between its two writes, and its record has to stay then.
        if next.domains != layer.domains || difference(root, next.after.clone()).is_some() {
            layer.change_to(root, next)?;
        }
        Ok(())
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
