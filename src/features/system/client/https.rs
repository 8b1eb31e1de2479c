//! Makes `https://` work for the web names below a top-level label, and undoes it (W3).
//!
//! This file has the actions. Its submodules find the daemon, and plan and apply the changes on Linux. For Windows and
//! macOS, [`service::https`] does that.

use std::{net::Ipv4Addr, path::Path};

use zeroize::Zeroizing;

mod daemon;
pub(crate) mod ports;
mod redirect;
mod transition;
mod trust;

pub(super) use daemon::top_label;
use ports::{DEFAULT_ADDRESS, Running};
use transition::{HTTPS_RECORD, HttpsRecord, Machine, Transition};

use super::{
    SystemChange, SystemOptions, SystemPlan,
    apply::Done,
    files::Root,
    finish,
    firefox::{self, policies::FIREFOX_POLICIES},
    other_server, probe,
    record::{Phase, RECORD_DIR},
    runner, service, show,
    systemd::is_service_behind,
};
use crate::{
    client::{Client, ClientError, QuestionKind, Result},
    clock,
    features::{
        gateway::{
            self,
            daemon::https::{
                authority::{Authority, check_label},
                settings::{self, Settings, key_file},
            },
            limits::https::HTTPS_LABELS_MAX,
        },
        system::api::{
            Advice, ChangedFile, FileState, HttpsStatus, NoRedirect, SystemError, SystemStatus,
        },
    },
    os::{platform::Platform, privileges},
    page::name::Name,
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

/// New keys in PEM, by [`Authority::name`].
pub(super) type Keys = Vec<(String, Zeroizing<String>)>;

/// The setup that a command asks for.
pub(super) struct Wanted {
    pub settings: Settings,
    pub keys: Keys,
    /// Why it would fail on this machine now.
    pub obstacle: Option<String>,
    /// Why the gateway would take ports 80 and 443 from web servers, unless it has these ports already.
    pub takes_ports: Option<NoRedirect>,
}

impl Wanted {
    pub(crate) fn without_obstacle(self) -> Result<Wanted> {
        match &self.obstacle {
            Some(why) => Err(ClientError::refused(format!("{why}\nNothing was changed"))),
            None => Ok(self),
        }
    }
}

impl Client {
    /// Makes this machine trust a new root for each label, and makes the daemon serve the label's web names on ports 80
    /// and 443. A root can sign nothing outside its label. Also repairs an earlier setup. On Windows and macOS it needs the
    /// service of [`Client::system_enable`].
    ///
    /// On Linux an nftables rule leaves the two ports to a web server on all addresses. Without that rule the user gets a
    /// warning, or a question if the user interface can ask.
    ///
    /// # Errors
    /// [`ClientError::RootRequired`]; for a label of the public DNS or a label without a page; if a port is in use; or if
    /// a file was edited or cannot be written.
    pub fn system_https(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<SystemChange> {
        self.system_https_with(https, options, true)
    }

    /// [`Client::system_https`], which asks no question unless `asks` is set.
    pub(crate) fn system_https_with(
        &self,
        https: &HttpsOptions,
        options: &SystemOptions,
        asks: bool,
    ) -> Result<SystemChange> {
        let labels = labels(&https.labels)?;
        labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
        if let Some(machine) = options.writable_machine()? {
            return service::https::enable(self, &machine, https, options);
        }
        let root = options.writable_root()?;
        let (wanted, transition) = self.enabling(&root, https, options)?;
        let Wanted { settings, takes_ports, .. } = wanted.without_obstacle()?;
        if let Some(cause) = takes_ports {
            let warning = Advice::HttpsTakesPorts(cause);
            if !asks || !self.may_ask(QuestionKind::Consent) {
                self.warn(warning);
            } else if !self.ui().confirm(&format!("{warning}\nTake the ports anyway?"))? {
                return Err(ClientError::refused("nothing was changed"));
            }
        }

        let has_new_root = transition.plan.files.iter().any(|(path, _)| path.ends_with(".crt"));
        let mut done = self.apply_https(&root, &settings, transition)?;
        if has_new_root {
            done.notes.push(Advice::FirefoxNeedsRestart.to_string());
        }
        if settings.keeps_addresses {
            done.notes.push(Advice::HttpsKeepsAddresses.to_string());
        }
        done.notes.extend(root.is_real().then(|| nameserver_advice(&root, &settings)).flatten());
        finish(self, &done)?;
        let labels = settings.labels();
        let address = settings.address;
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
        if let Some(machine) = options.machine()? {
            return service::https::plan_enable(self, &machine, https, options);
        }
        let root = options.root();
        let (Wanted { obstacle, takes_ports, .. }, mut transition) =
            self.enabling(&root, https, options)?;
        if let Some(cause) = takes_ports.filter(|_| obstacle.is_none()) {
            transition.plan.note(Advice::HttpsTakesPorts(cause).to_string());
        }
        Ok(SystemPlan { obstacle, ..shown(&root, with_names(&root, transition)) })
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
        let labels = match options.writable_machine()? {
            Some(machine) => {
                service::https::disable(self, &machine, &self::labels(labels)?, options.force)?
            }
            None => self.turn_https_off(&options.writable_root()?, labels, options)?,
        };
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
        if let Some(machine) = options.machine()? {
            return service::https::plan_disable(&machine, &self::labels(labels)?, options.force);
        }
        let root = options.root();
        let planned = disabling(&root, labels, options)?;
        Ok(planned.map(|(_, transition, _)| shown(&root, with_names(&root, transition))))
    }

    /// Returns the labels of the running daemon's pages for which https can be enabled and is not enabled yet. The public
    /// demonstration is left out.
    pub fn system_https_candidates(&self, options: &SystemOptions) -> Vec<Name> {
        let root = options.root();
        let machine = options.machine().ok().flatten();
        let daemon = || match machine.as_ref().and_then(|machine| machine.record().ok()?) {
            Some(record) => probe::daemon_at(record.daemon.data_dir.as_ref()),
            None => root.is_real().then(|| probe::daemon(self))?,
        };
        let Some((status, mut domains)) = daemon() else {
            return Vec::new();
        };
        if status.demonstration {
            domains = status.anchors.into_iter().map(|anchor| anchor.name).collect();
        }
        let held = || HttpsRecord::load(&root).ok().flatten();
        let enabled = match &machine {
            Some(machine) => machine.https_labels(),
            None => held().map_or(Vec::new(), |held| held.settings.labels()),
        };
        let mut labels: Vec<String> = domains.iter().map(|domain| top_label(domain)).collect();
        labels.retain(|label| check_label(label).is_ok() && !enabled.contains(label));
        labels.sort();
        labels.dedup();
        labels.iter().filter_map(|label| Name::parse(label).ok()).collect()
    }

    /// The https URL of a web name, if the system's resolver leads this name to the daemon's gateway.
    pub(crate) fn https_url(&mut self, name: &Name) -> Result<Option<String>> {
        let Some(report) = self.https_report()? else { return Ok(None) };
        let host = name.to_host();

        let gateway = report.address.filter(|_| report.labels.contains(&top_label(&host)));
        let gateway = gateway.filter(|ip| {
            probe::system_addresses(&host).unwrap_or_default().contains(&(*ip).into())
        });
        Ok(gateway.map(|_| format!("https://{host}/")))
    }

    /// Plans [`Client::system_https`] on Linux.
    fn enabling(
        &self,
        root: &Root,
        https: &HttpsOptions,
        options: &SystemOptions,
    ) -> Result<(Wanted, Transition)> {
        let machine = machine(root, options)?;
        let old = machine.held.as_ref().map(|held| &held.settings);
        let wanted =
            self.wanted_https(root, https, old, None, &|name| root.has(&key_file(name)))?;
        let keys = wanted.keys.iter().map(|(name, key)| (key_file(name), key.clone())).collect();
        let transition = machine.plan(wanted.settings.clone(), keys)?;
        Ok((wanted, transition))
    }

    /// Adds the labels of a command to the `old` settings. `data_dir` is the directory of the service, if there is one.
    pub(super) fn wanted_https(
        &self,
        root: &Root,
        https: &HttpsOptions,
        old: Option<&Settings>,
        data_dir: Option<&Path>,
        has_key: &dyn Fn(&str) -> bool,
    ) -> Result<Wanted> {
        let labels = labels(&https.labels)?;
        labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
        let old = old.filter(|old| !old.authorities.is_empty());
        if labels.is_empty() && old.is_none() {
            return Err(SystemError::HttpsWithoutLabel.into());
        }
        let address = https.address.or(old.map(|old| old.address)).unwrap_or(DEFAULT_ADDRESS);
        ports::check_address(address)?;
        let daemon = daemon::find(self, data_dir.or(old.map(|old| &*old.data_dir)), &labels)?;
        if let Some(old) =
            old.filter(|old| (&old.data_dir, old.owner) != (&daemon.data_dir, daemon.owner))
        {
            return Err(SystemError::HttpsOfOtherDaemon { data_dir: old.data_dir.clone() }.into());
        }
        let mut authorities = old.map_or(Vec::new(), |old| old.authorities.clone());
        let is_new = |label: &&String| !authorities.iter().any(|authority| authority.label == **label);
        if let Some(served) = &daemon.labels
            && let Some(label) = labels.iter().filter(is_new).find(|label| !served.contains(label))
        {
            return Err(ClientError::not_found(format!(
                "no page has names below `{label}`, so nothing was changed\n\
                 The daemon of {} was asked. Check the spelling, or join the page first",
                daemon.data_dir.display()
            )));
        }
        let now = clock::timestamp();
        let mut keys = Vec::new();
        for label in &labels {
            let is_usable = |authority: &Authority| !authority.needs_renewal(now) && has_key(&authority.name());
            if !authorities.iter().any(|authority| authority.label == *label && is_usable(authority)) {
                let (authority, key) =
                    Authority::create(label, now).map_err(ClientError::refused)?;
                keys.push((authority.name(), key));
                authorities.retain(|authority| authority.label != *label);
                authorities.push(authority);
            }
        }
        if authorities.len() > HTTPS_LABELS_MAX {
            return Err(SystemError::TooManyLabels { max: HTTPS_LABELS_MAX }.into());
        }
        authorities.sort_by(|a, b| a.label.cmp(&b.label));

        // Only Linux keeps a server on all addresses and the gateway from sharing a port.
        let is_linux = root.platform() == Platform::Linux;
        let no_redirect = match is_linux {
            true if daemon.predates_redirect => Some(NoRedirect::OlderDaemon),
            true => redirect::check(root, address).err(),
            false => None,
        };
        let keeps_addresses = match daemon.labels {
            _ if !is_linux || !root.is_real() => false,
            // Nothing is forwarded to a stopped daemon.
            None => old.is_some_and(|old| old.keeps_addresses),
            Some(_) => {
                other_server::shares_answers(root, &daemon.data_dir, is_service_behind(root))
            }
        };
        let settings = Settings {
            address,
            is_redirected: is_linux && no_redirect.is_none(),
            keeps_addresses,
            data_dir: daemon.data_dir,
            owner: daemon.owner,
            authorities,
        };

        // The daemon may have the present ports.
        let endpoint = settings.endpoint();
        let is_to_check = root.is_real() && old.is_none_or(|old| old.endpoint() != endpoint);
        let obstacle =
            is_to_check.then(|| ports::obstacle(endpoint, no_redirect.as_ref())).flatten();
        let takes_ports =
            no_redirect.filter(|_| root.is_real() && old.is_none_or(|old| old.is_redirected));
        Ok(Wanted { settings, keys, obstacle, takes_ports })
    }

    /// Applies a change, and makes the daemon follow it.
    fn apply_https(
        &self,
        root: &Root,
        settings: &Settings,
        transition: Transition,
    ) -> Result<Done> {
        let mut done = transition.apply(root, &mut runner(self, root))?;
        if root.is_real() {
            reload_daemon(&settings.data_dir, &settings.labels(), &mut done);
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
            ports::start_commands(held.settings.endpoint(), running, options.program(), &mut plan);
        }
        if plan.commands.is_empty() {
            return Ok(None);
        }
        let failed = runner(self, root)(&plan.commands);
        daemon::call(&held.settings.data_dir, gateway::calls::reload_https());
        finish(self, &Done { failed, ..Done::default() })?;
        let labels = held.settings.labels();
        let address = held.settings.address;
        Ok(Some(SystemChange::HttpsEnabled { labels, address, already: false }))
    }
}

/// Makes a daemon read the settings, and checks that it then serves the `wanted` labels.
pub(super) fn reload_daemon(data_dir: &Path, wanted: &[String], done: &mut Done) {
    match daemon::call(data_dir, gateway::calls::reload_https()) {
        Some(Ok(report)) if report.labels == wanted => done.notes.extend(report.problems),
        Some(Ok(report)) if report.problems.is_empty() => {
            let dir = settings::dir().unwrap_or_default();
            let dir = dir.parent().unwrap_or(&dir).display();
            done.failed.push(format!("the daemon cannot read the files in {dir}"));
        }
        Some(Ok(report)) => done.failed.extend(report.problems),
        _ if wanted.is_empty() => {}
        Some(Err(why)) => done.notes.push(why),
        None => done.notes.push(format!(
            "the daemon of {} is not running. It serves https when it starts",
            data_dir.display()
        )),
    }
}

/// Why a daemon does not serve https.
pub(super) fn daemon_problems(data_dir: &Path) -> Vec<String> {
    match daemon::call(data_dir, gateway::calls::https()) {
        Some(Ok(report)) => report.problems,
        Some(Err(why)) => vec![why],
        // Other users may not be able to reach the daemon.
        None if privileges::is_root() => {
            vec!["https does not work now, because its daemon is not running".to_owned()]
        }
        None => Vec::new(),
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
                top_label(&text)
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
    let machine = machine(root, options)?;
    let labels = labels(names)?;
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

/// Returns what `system disable` would change for https. The entries for page names leave Firefox's policies too.
pub(super) fn plan_disable(root: &Root, options: &SystemOptions) -> Result<Option<SystemPlan>> {
    Ok(disabling(root, &[], options)?.map(|(_, transition, _)| shown(root, transition)))
}

/// Adds the entries for page names to the planned policies of Firefox, for showing them as they would be written.
fn with_names(root: &Root, mut transition: Transition) -> Transition {
    for (path, thing) in &mut transition.plan.files {
        if path.as_str() == FIREFOX_POLICIES {
            *thing = firefox::with_names(root, thing.clone());
        }
    }
    transition
}

fn shown(root: &Root, transition: Transition) -> SystemPlan {
    let Transition { stop, mut plan, .. } = transition;
    plan.commands.splice(0..0, stop);
    SystemPlan::of(root, "", &plan)
}

/// Advice if this machine does not send the labels' names to djdns.
fn nameserver_advice(root: &Root, settings: &Settings) -> Option<String> {
    // The names then come through another server, which `status` checks.
    if is_service_behind(root) {
        return None;
    }

    let status = show::status(root, clock::now()).ok()?;
    let is_sent = |label: &String| status.sends_label(label);
    let dns = probe::status_at(&settings.data_dir).map_or(Vec::new(), |daemon| daemon.dns);
    let is_used = status.asks(&dns) == Some(true) && settings.labels().iter().all(is_sent);
    (!is_used).then(|| Advice::HttpsNeedsNameserver.to_string())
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
    let labels = held.settings.labels();
    let Settings { address, data_dir, .. } = &held.settings;
    let running = Running::of(root, Some(&held.settings));
    let mut advice = Vec::new();
    if held.phase != Phase::Enabled {
        advice.push(Advice::HttpsInterrupted { labels: labels.clone() }.to_string());
    } else if changes.iter().any(|change| change.state == FileState::AsBefore) {
        advice.push(Advice::HttpsFilesRemoved { labels: labels.clone() }.to_string());
    } else if !running.helper || running.address != Some(*address) {
        advice.push(Advice::HttpsPortsMissing { labels: labels.clone() }.to_string());
    } else if root.is_real() {
        advice.extend(daemon_problems(data_dir));
        if held.settings.keeps_addresses {
            advice.push(Advice::HttpsKeepsAddresses.to_string());
        }
        if !held.settings.is_redirected {
            advice.push(Advice::HttpsHoldsPorts { labels: labels.clone() }.to_string());
        }
    }
    let address = *address;
    let data_dir = data_dir.clone();
    Ok(Some((HttpsStatus { labels, address, data_dir, changes }, advice)))
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests;

/// Adds the https setup and its advice.
pub(crate) fn add_https(report: &mut SystemStatus, root: &Root) -> Result<()> {
    if let Some((https, advice)) = status(root)? {
        report.https = Some(https);
        report.advice.extend(advice);
    }
    Ok(())
}
