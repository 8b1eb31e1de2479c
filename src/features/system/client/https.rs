//! Makes `https://` work for the web names below a top-level label, and undoes it (W3).
//!
//! This file has the actions. Its submodules find the daemon, and plan and apply the changes.

use std::net::Ipv4Addr;

mod daemon;
pub(crate) mod ports;
mod transition;
mod trust;

use ports::{DEFAULT_ADDRESS, Running};
use transition::{HTTPS_RECORD, HttpsRecord, Machine, Transition};

use super::{
    SystemChange, SystemOptions, SystemPlan,
    apply::Done,
    files::Root,
    finish, probe,
    record::{Phase, RECORD_DIR},
    runner, show,
};
use crate::{
    client::{Client, ClientError, Result},
    features::{
        gateway::{
            self,
            daemon::https::{
                authority::{Authority, check_label},
                settings::{Settings, key_file},
            },
            limits::https::HTTPS_LABELS_MAX,
        },
        system::api::{Advice, ChangedFile, FileState, HttpsStatus, SystemError},
    },
    os::privileges,
    page::name::Name,
    system,
};

/// The options of [`Client::system_https`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct HttpsOptions {
    /// Top-level labels to add to the enabled labels.
    pub labels: Vec<Name>,
    /// The gateway's address on the loopback interface. Default: the present address, or 198.18.0.53.
    pub address: Option<Ipv4Addr>,
}

impl Client {
    /// Makes this machine trust a new root for each label, and makes the daemon serve the label's web names on ports 80
    /// and 443. A root can sign nothing outside its label. Also repairs an earlier setup.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`]; for a label of the public DNS or a label without a page; if a port is in use; or if
    /// a file was edited or cannot be written.
    pub fn system_https(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        options.require_https()?;
        let labels = labels(&https.labels)?;
        labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
        let root = options.writable_root()?;
        let (settings, transition, obstacle) = self.enabling(&root, https, options)?;
        if let Some(why) = obstacle {
            return Err(ClientError::refused(format!("{why}\nNothing was changed")));
        }
        let has_new_root = transition.plan.files.iter().any(|(path, _)| path.ends_with(".crt"));
        let mut done = self.apply_https(&root, &settings, transition)?;
        if has_new_root {
            done.notes.push("Firefox trusts the new root after its next start".to_owned());
        }
        done.notes.extend(root.is_real().then(|| nameserver_advice(&root, &settings)).flatten());
        finish(self, &done)?;
        let (labels, address) = (settings.labels(), settings.address);
        Ok(SystemChange::HttpsEnabled { labels, address, already: done.already })
    }

    /// Returns what [`Client::system_https`] would change. The certificates in it are examples.
    ///
    /// # Errors
    /// As [`Client::system_https`], but it needs no root.
    pub fn plan_system_https(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<SystemPlan> {
        options.require_https()?;
        let root = options.root();
        let (_, transition, obstacle) = self.enabling(&root, https, options)?;
        Ok(SystemPlan { obstacle, ..shown(&root, transition) })
    }

    /// Removes the roots and keys of these labels, or of all labels if none is given. With the last label the gateway's
    /// address and ports are removed.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`], or if a file was edited or cannot be written.
    pub fn system_https_off(
        &self,
        labels: &[Name],
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        options.require_https()?;
        let labels = self.turn_https_off(&options.writable_root()?, labels, options)?;
        Ok(SystemChange::HttpsDisabled { labels })
    }

    /// Returns what [`Client::system_https_off`] would change. `None` if https is off for these labels.
    ///
    /// # Errors
    /// If a file was edited or cannot be read.
    pub fn plan_system_https_off(
        &self,
        labels: &[Name],
        options: &SystemOptions,
    ) -> Result<Option<SystemPlan>> {
        options.require_https()?;
        let root = options.root();
        Ok(disabling(&root, labels, options)?.map(|(_, transition, _)| shown(&root, transition)))
    }

    /// Returns the labels of the running daemon's pages for which https can be enabled and is not enabled yet. The public
    /// demonstration is left out.
    pub fn system_https_candidates(&self, options: &SystemOptions) -> Vec<Name> {
        let root = options.root();
        let is_offered = root.is_real() && options.require_https().is_ok();
        let Some((status, mut domains)) = is_offered.then(|| probe::daemon(self)).flatten() else {
            return Vec::new();
        };
        if status.demonstration {
            domains = status.anchors.into_iter().map(|anchor| anchor.name).collect();
        }
        let held = HttpsRecord::load(&root).ok().flatten();
        let enabled = held.map_or(Vec::new(), |held| held.settings.labels());
        let mut labels: Vec<String> = domains.iter().map(|one| daemon::top_label(one)).collect();
        labels.retain(|label| check_label(label).is_ok() && !enabled.contains(label));
        labels.sort();
        labels.dedup();
        labels.iter().filter_map(|label| Name::parse(label).ok()).collect()
    }

    /// Plans [`Client::system_https`]. Also returns why it would fail on this machine now.
    fn enabling(
        &self,
        root: &Root,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<(Settings, Transition, Option<String>)> {
        let (machine, labels) = (machine(root, options)?, labels(&https.labels)?);
        labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
        let old = machine.held.as_ref().map(|held| &held.settings);
        let old = old.filter(|old| !old.authorities.is_empty());
        if labels.is_empty() && old.is_none() {
            return Err(SystemError::HttpsWithoutLabel.into());
        }
        let address = https.address.or(old.map(|old| old.address)).unwrap_or(DEFAULT_ADDRESS);
        ports::check_address(address)?;
        let daemon = daemon::find(self, old.map(|old| &*old.data_dir), &labels)?;
        if let Some(old) =
            old.filter(|old| (&old.data_dir, old.owner) != (&daemon.data_dir, daemon.owner))
        {
            return Err(SystemError::HttpsOfOtherDaemon { data_dir: old.data_dir.clone() }.into());
        }
        let mut authorities = old.map_or(Vec::new(), |old| old.authorities.clone());
        let is_new = |label: &&String| !authorities.iter().any(|one| one.label == **label);
        if let Some(served) = &daemon.labels
            && let Some(label) = labels.iter().filter(is_new).find(|label| !served.contains(label))
        {
            return Err(ClientError::not_found(format!(
                "no page has names below `{label}`, so nothing was changed\n\
                 The daemon of {} was asked. Check the spelling, or join the page first",
                daemon.data_dir.display()
            )));
        }
        let (now, mut keys) = (system::now(), Vec::new());
        for label in &labels {
            let is_usable = |one: &Authority| !one.needs_renewal(now) && root.has(&key_file(one));
            if !authorities.iter().any(|one| one.label == *label && is_usable(one)) {
                let (authority, key) =
                    Authority::create(label, now).map_err(ClientError::refused)?;
                keys.push((key_file(&authority), key));
                authorities.retain(|one| one.label != *label);
                authorities.push(authority);
            }
        }
        if authorities.len() > HTTPS_LABELS_MAX {
            return Err(SystemError::TooManyLabels { max: HTTPS_LABELS_MAX }.into());
        }
        authorities.sort_by(|a, b| a.label.cmp(&b.label));
        // The daemon may have the ports of the present address.
        let is_to_check = root.is_real() && old.is_none_or(|old| old.address != address);
        let obstacle = is_to_check.then(|| ports::obstacle(address)).flatten();
        let settings =
            Settings { address, data_dir: daemon.data_dir, owner: daemon.owner, authorities };
        Ok((settings.clone(), machine.plan(settings, keys)?, obstacle))
    }

    /// Applies a change, and makes the daemon follow it.
    fn apply_https(
        &self,
        root: &Root,
        settings: &Settings,
        transition: Transition,
    ) -> Result<Done> {
        let mut done = transition.apply(root, &mut runner(self, root))?;
        if !root.is_real() {
            return Ok(done);
        }
        let wanted = settings.labels();
        match daemon::call(&settings.data_dir, gateway::calls::reload_https()) {
            Some(Ok(report)) if report.labels == wanted => done.notes.extend(report.problems),
            Some(Ok(report)) if report.problems.is_empty() => {
                done.failed.push(format!("the daemon cannot read the files in {RECORD_DIR}"));
            }
            Some(Ok(report)) => done.failed.extend(report.problems),
            _ if wanted.is_empty() => {}
            Some(Err(why)) => done.notes.push(why),
            None => done.notes.push(format!(
                "the daemon of {} is not running. It serves https when it starts",
                settings.data_dir.display()
            )),
        }
        Ok(done)
    }

    /// Turns https off for these labels, or for all. Returns the labels that were enabled.
    pub(super) fn turn_https_off(
        &self,
        root: &Root,
        labels: &[Name],
        options: &SystemOptions,
    ) -> Result<Vec<String>> {
        let Some((settings, transition, removed)) = disabling(root, labels, options)? else {
            // An interrupted change can leave a partial record or its empty directory.
            root.sweep(HTTPS_RECORD)?;
            return root.remove_empty(RECORD_DIR).map(|()| Vec::new());
        };
        finish(self, &self.apply_https(root, &settings, transition)?).map(|()| removed)
    }

    /// Restores the gateway's address and the port helper after a reboot without systemd. `None` if nothing was missing.
    pub(super) fn resume_https(
        &self,
        root: &Root,
        options: &SystemOptions,
    ) -> Result<Option<SystemChange>> {
        let Machine { held: Some(held), running, .. } = machine(root, options)? else {
            return Ok(None);
        };
        let mut plan = super::plan::Plan::default();
        if held.phase == Phase::Enabled && !running.systemd {
            ports::start_commands(held.settings.address, running, options.program(), &mut plan);
        }
        if plan.commands.is_empty() {
            return Ok(None);
        }
        let failed = runner(self, root)(&plan.commands);
        daemon::call(&held.settings.data_dir, gateway::calls::reload_https());
        finish(self, &Done { failed, ..Done::default() })?;
        let (labels, address) = (held.settings.labels(), held.settings.address);
        Ok(Some(SystemChange::HttpsEnabled { labels, address, already: false }))
    }
}

fn machine<'a>(root: &'a Root, options: &'a SystemOptions) -> Result<Machine<'a>> {
    let held = HttpsRecord::load(root)?;
    let running = Running::of(root, held.as_ref().map(|held| &held.settings));
    Ok(Machine { root, held, running, program: options.program(), force: options.force })
}

/// The names as top-level labels in lower case.
fn labels(names: &[Name]) -> Result<Vec<String>> {
    let label = |name: &Name| {
        let text = name.to_string().trim_end_matches('.').to_ascii_lowercase();
        match name.labels().count() {
            1 => Ok(text),
            0 => Err(ClientError::invalid("https cannot be enabled for all names. Name one label")),
            _ => Err(ClientError::invalid(format!(
                "`{text}` is not a top-level label\nhttps is enabled for all names below a label: give `{}`",
                daemon::top_label(&text)
            ))),
        }
    };
    names.iter().map(label).collect()
}

/// Plans [`Client::system_https_off`]. Also returns the labels that it removes.
fn disabling(
    root: &Root,
    names: &[Name],
    options: &SystemOptions,
) -> Result<Option<(Settings, Transition, Vec<String>)>> {
    let (machine, labels) = (machine(root, options)?, labels(names)?);
    let Some(held) = &machine.held else { return Ok(None) };
    let is_removed = |label: &String| labels.is_empty() || labels.contains(label);
    let removed: Vec<String> = held.settings.labels().into_iter().filter(is_removed).collect();
    if removed.is_empty() && held.phase == Phase::Enabled {
        return Ok(None);
    }
    let mut settings = held.settings.clone();
    settings.authorities.retain(|authority| !is_removed(&authority.label));
    Ok(Some((settings.clone(), machine.plan(settings, Vec::new())?, removed)))
}

fn shown(root: &Root, transition: Transition) -> SystemPlan {
    let Transition { stop, mut plan, .. } = transition;
    plan.commands.splice(0..0, stop);
    SystemPlan::of(root, "", &plan)
}

/// Advice if this machine does not send the labels' names to djdns.
fn nameserver_advice(root: &Root, settings: &Settings) -> Option<String> {
    let status = show::status(root, system::now()).ok()?;
    let is_sent = |label: &String| {
        !status.split || status.domains.iter().any(|domain| daemon::top_label(domain) == *label)
    };
    let dns = probe::status_at(&settings.data_dir).map_or(Vec::new(), |daemon| daemon.dns);
    let is_used = super::asks(&dns) == Some(true) && settings.labels().iter().all(is_sent);
    let other_port = dns.first().filter(|_| !dns.iter().any(|one| one.ends_with(":53"))).cloned();
    let has_resolved = status.has_resolved;
    (!is_used).then(|| Advice::HttpsNeedsNameserver { other_port, has_resolved }.to_string())
}

/// The https setup, if there is one, with advice.
pub(super) fn status(root: &Root) -> Result<Option<(HttpsStatus, Vec<String>)>> {
    let Some(held) = HttpsRecord::load(root)? else { return Ok(None) };
    let states = held.states(root)?.into_iter();
    let changes: Vec<ChangedFile> = states
        .map(|(change, state, difference)| ChangedFile {
            path: change.path.clone(),
            state,
            difference,
        })
        .collect();
    let (labels, Settings { address, data_dir, .. }) = (held.settings.labels(), &held.settings);
    let running = Running::of(root, Some(&held.settings));
    let mut advice = Vec::new();
    if held.phase != Phase::Enabled {
        advice.push(Advice::HttpsInterrupted { labels: labels.clone() }.to_string());
    } else if changes.iter().any(|change| change.state == FileState::AsBefore) {
        advice.push(Advice::HttpsFilesRemoved { labels: labels.clone() }.to_string());
    } else if !running.helper || running.address != Some(*address) {
        advice.push(Advice::HttpsPortsMissing { labels: labels.clone() }.to_string());
    } else if root.is_real() {
        match daemon::call(data_dir, gateway::calls::https()) {
            Some(Ok(report)) => advice.extend(report.problems),
            Some(Err(why)) => advice.push(why),
            // Other users may not be able to reach the daemon.
            None if privileges::is_root() => {
                advice
                    .push("https does not work now, because its daemon is not running".to_owned());
            }
            None => {}
        }
    }
    let (address, data_dir) = (*address, data_dir.clone());
    Ok(Some((HttpsStatus { labels, address, data_dir, changes }, advice)))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;
