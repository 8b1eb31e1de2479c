//! Makes `https://` work for the web names below a top-level label, and undoes it (W3).
//!
//! This file has the actions. Its submodules find the daemon, and plan and apply the changes on Linux. For Windows and
//! macOS, [`service::https`] does that.
//!
//! A root is made only while the daemon runs, and has a page whose name ends in the label. The keys are in
//! `/var/lib/djdns-system/https/` on Linux, and in `https` in the service's folder elsewhere. No backup has them.
//!
//! `--off`, `system disable` and removing the Debian package undo the setup, but `system pause` does not. Undoing closes all
//! connections other than WebSockets over HTTP/1.1. It keeps the administrator's edits of Firefox's `policies.json`, and needs
//! `--force` if another file was edited.

use std::{net::Ipv4Addr, path::Path};

use djdns_base::util::{
    message::{Message, message},
    sort::CompactSort,
};
use zeroize::Zeroizing;

pub(crate) mod daemon;
pub(crate) mod ports;
mod redirect;
mod transition;
mod trust;

pub(super) use daemon::top_label;
use djdns_client::{
    Client, ClientError, Result, Risk, options::SystemOptions, session::call_daemon_at,
};
use djdns_gateway::{
    client::https_report,
    daemon::https::{
        authority::{LabelAuthority, check_label},
        settings,
        settings::{HttpsSettings, key_file},
    },
    limits::https::HTTPS_LABELS_MAX,
};
use djdns_os::{clock, platform::Platform, privileges};
use djdns_page::name::Name;
use ports::{DEFAULT_ADDRESS, PortSetupState};
use transition::{HTTPS_RECORD, HttpsPlanner, HttpsRecord, HttpsTransition};

use super::{
    SystemChange, SystemPlan,
    apply::ApplyOutcome,
    files::FilesystemRoot,
    firefox,
    firefox::policies::FIREFOX_POLICIES,
    make_command_runner, other_server, probe,
    probe::RunningDaemon,
    record::{ChangePhase, RECORD_DIR},
    report_outcome, service, show,
    systemd::is_service_behind_other_server,
};
use crate::{
    api::{
        ChangedFile, FileState, HttpsStatus, PortRedirectBlocker, SystemAdvice, SystemError,
        SystemStatus,
    },
    client::{
        filesystem_root, program_or_default, windows_or_macos_machine, writable_machine,
        writable_root,
    },
};

/// The options of [`system_https`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct HttpsOptions {
    /// Top-level labels to add to the enabled labels.
    pub labels: Vec<Name>,
    /// The gateway's address on the loopback interface. Default: the present address, or 198.18.0.53.
    pub address: Option<Ipv4Addr>,
}

/// New keys in PEM, by [`LabelAuthority::file_stem`].
pub(super) type NewPemKeys = Vec<(String, Zeroizing<String>)>;

/// The setup that a command asks for.
pub(super) struct DesiredHttps {
    pub settings: HttpsSettings,
    pub keys: NewPemKeys,
    /// Why it would fail on this machine now.
    pub obstacle: Option<Message>,
    /// Why the gateway would take ports 80 and 443 from web servers, unless it has these ports already.
    pub takes_ports: Option<PortRedirectBlocker>,
}

impl DesiredHttps {
    pub(crate) fn fail_if_blocked(self) -> Result<DesiredHttps> {
        match &self.obstacle {
            Some(why) => Err(ClientError::refused(why.clone().cause("Nothing was changed"))),
            None => Ok(self),
        }
    }
}

/// Makes this machine trust a new root for each label, and makes the daemon serve the label's web names on ports 80
/// and 443. A root can sign nothing outside its label. Also repairs an earlier setup. On Windows and macOS it needs the
/// service of `system_enable`.
pub fn system_https(
    client: &Client,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    enable_https(client, https, options, false)
}

/// [`system_https`], which asks no question unless `asks` is set.
pub(crate) fn enable_https(
    client: &Client,
    https: &HttpsOptions,
    options: &SystemOptions,
    yes: bool,
) -> Result<SystemChange> {
    let labels = to_top_level_labels(&https.labels)?;
    labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
    if let Some(machine) = writable_machine(options)? {
        return service::https::enable(client, &machine, https, options);
    }
    let root = writable_root(options)?;
    let (wanted, transition) = plan_https_enable(client, &root, https, options)?;
    let DesiredHttps { settings, takes_ports, .. } = wanted.fail_if_blocked()?;
    if let Some(cause) = takes_ports {
        let risk = Risk::new(SystemAdvice::HttpsTakesPorts(cause), "Take the ports anyway?");
        client.require_consent(&risk, yes)?;
    }

    let has_new_root = transition.plan.files.iter().any(|(path, _)| path.ends_with(".crt"));
    let mut done = apply_https_transition(client, &root, &settings, transition)?;
    if has_new_root {
        done.notes.push(SystemAdvice::FirefoxNeedsRestart.message());
    }
    if settings.keeps_addresses {
        done.notes.push(SystemAdvice::HttpsKeepsAddresses.message());
    }
    done.notes
        .extend(root.is_real_machine().then(|| nameserver_advice(&root, &settings)).flatten());
    report_outcome(client, &done)?;
    let labels = settings.labels();
    let address = settings.address;
    Ok(SystemChange::HttpsEnabled { labels, address, already: done.already })
}

/// Returns what [`system_https`] would change. The certificates in it are examples.
pub fn plan_system_https(
    client: &Client,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::https::plan_enable(client, &machine, https, options);
    }
    let root = filesystem_root(options);
    let (DesiredHttps { obstacle, takes_ports, .. }, mut transition) =
        plan_https_enable(client, &root, https, options)?;
    if let Some(cause) = takes_ports.filter(|_| obstacle.is_none()) {
        transition.plan.add_note(SystemAdvice::HttpsTakesPorts(cause));
    }
    Ok(SystemPlan {
        obstacle: obstacle.as_ref().map(Message::to_text),
        ..to_system_plan(&root, add_firefox_page_entries(&root, transition))
    })
}

/// Removes the roots and keys of these labels, or of all labels if none is given. With the last label the gateway's
/// address and ports are removed.
pub fn system_https_off(
    client: &Client,
    labels: &[Name],
    options: &SystemOptions,
) -> Result<SystemChange> {
    let labels = match writable_machine(options)? {
        Some(machine) => {
            service::https::disable(client, &machine, &to_top_level_labels(labels)?, options.force)?
        }
        None => turn_https_off(client, &writable_root(options)?, labels, options)?,
    };
    Ok(SystemChange::HttpsDisabled { labels })
}

/// Returns what [`system_https_off`] would change. `None` if https is off for these labels.
pub fn plan_system_https_off(
    labels: &[Name],
    options: &SystemOptions,
) -> Result<Option<SystemPlan>> {
    if let Some(machine) = windows_or_macos_machine(options)? {
        return service::https::plan_disable(
            &machine,
            &to_top_level_labels(labels)?,
            options.force,
        );
    }
    let root = filesystem_root(options);
    let planned = plan_https_off(&root, labels, options)?;
    Ok(planned.map(|(_, transition, _)| {
        to_system_plan(&root, add_firefox_page_entries(&root, transition))
    }))
}

/// Returns the labels of the running daemon's pages for which https can be enabled and is not enabled yet. The public
/// demonstration is left out.
pub fn system_https_candidates(client: &Client, options: &SystemOptions) -> Vec<Name> {
    let root = filesystem_root(options);
    let machine = windows_or_macos_machine(options).ok().flatten();
    let daemon = match machine.as_ref().and_then(|machine| machine.load_record().ok()?) {
        Some(record) => RunningDaemon::at(record.daemon.data_dir.as_ref()),
        None if root.is_real_machine() => RunningDaemon::find(client),
        None => None,
    };
    let Some(daemon) = daemon else { return Vec::new() };
    let domains = match daemon.read_status() {
        Ok(status) if status.is_demonstration => {
            status.anchors.iter().map(|(name, _)| name.to_string()).collect()
        }
        _ => daemon.list_domains().unwrap_or_default(),
    };
    let held = || HttpsRecord::load(&root).ok().flatten();
    let enabled = match &machine {
        Some(machine) => machine.https_labels(),
        None => held().map_or(Vec::new(), |held| held.settings.labels()),
    };
    let mut labels: Vec<String> = domains.iter().map(|domain| top_label(domain)).collect();
    labels.retain(|label| check_label(label).is_ok() && !enabled.contains(label));
    labels.sort_compact();
    labels.dedup();
    labels.iter().filter_map(|label| Name::parse(label).ok()).collect()
}

/// The https URL of a web name, if the system's resolver leads this name to the daemon's gateway.
pub fn https_url(client: &mut Client, name: &Name) -> Result<Option<String>> {
    let Some(report) = https_report(client)? else { return Ok(None) };
    let host = name.to_host();

    let gateway = report.address.filter(|_| report.labels.contains(&top_label(&host)));
    let gateway = gateway
        .filter(|ip| probe::resolve_via_system(&host).unwrap_or_default().contains(&(*ip).into()));
    Ok(gateway.map(|_| format!("https://{host}/")))
}

/// Plans [`system_https`] on Linux.
fn plan_https_enable(
    client: &Client,
    root: &FilesystemRoot,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<(DesiredHttps, HttpsTransition)> {
    let machine = inspect_machine(root, options)?;
    let old = machine.held.as_ref().map(|held| &held.settings);
    let wanted =
        build_desired_https(client, root, https, old, None, &|name| root.exists(&key_file(name)))?;
    let keys = wanted.keys.iter().map(|(name, key)| (key_file(name), key.clone())).collect();
    let transition = machine.plan_transition(wanted.settings.clone(), keys)?;
    Ok((wanted, transition))
}

/// Adds the labels of a command to the `old` settings. `data_dir` is the directory of the service, if there is one.
pub(super) fn build_desired_https(
    client: &Client,
    root: &FilesystemRoot,
    https: &HttpsOptions,
    old: Option<&HttpsSettings>,
    data_dir: Option<&Path>,
    has_key: &dyn Fn(&str) -> bool,
) -> Result<DesiredHttps> {
    let labels = to_top_level_labels(&https.labels)?;
    labels.iter().try_for_each(|label| check_label(label)).map_err(ClientError::invalid)?;
    let old = old.filter(|old| !old.authorities.is_empty());
    if labels.is_empty() && old.is_none() {
        return Err(SystemError::HttpsWithoutLabel.into());
    }
    let address = https.address.or(old.map(|old| old.address)).unwrap_or(DEFAULT_ADDRESS);
    ports::check_address(address)?;
    let daemon = daemon::find_daemon(client, data_dir.or(old.map(|old| &*old.data_dir)), &labels)?;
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
        return Err(ClientError::not_found(
            message!("no page has names below `{label}`, so nothing was changed")
                .cause(format!("The daemon of {} was asked", daemon.data_dir.display()))
                .step("Check the spelling, or join the page first")
                .joined(". "),
        ));
    }
    let now = clock::wall_clock_now();
    let mut keys = Vec::new();
    for label in &labels {
        let is_usable = |authority: &LabelAuthority| {
            !authority.needs_renewal(now) && has_key(&authority.file_stem())
        };
        if !authorities.iter().any(|authority| authority.label == *label && is_usable(authority)) {
            let (authority, key) =
                LabelAuthority::create(label, now).map_err(ClientError::refused)?;
            keys.push((authority.file_stem(), key));
            authorities.retain(|authority| authority.label != *label);
            authorities.push(authority);
        }
    }
    if authorities.len() > HTTPS_LABELS_MAX {
        return Err(SystemError::TooManyLabels { max: HTTPS_LABELS_MAX }.into());
    }
    authorities.sort_compact_by(|a, b| a.label.cmp(&b.label));

    // Only Linux keeps a server on all addresses and the gateway from sharing a port.
    let is_linux = root.platform() == Platform::Linux;
    let no_redirect = match is_linux {
        true => redirect::check_nft_supported(root, address).err(),
        false => None,
    };
    let keeps_addresses = match daemon.labels {
        _ if !is_linux || !root.is_real_machine() => false,
        // Nothing is forwarded to a stopped daemon.
        None => old.is_some_and(|old| old.keeps_addresses),
        Some(_) => other_server::leaks_local_answers(
            root,
            &daemon.data_dir,
            is_service_behind_other_server(root),
        ),
    };
    let settings = HttpsSettings {
        address,
        is_redirected: is_linux && no_redirect.is_none(),
        keeps_addresses,
        data_dir: daemon.data_dir,
        owner: daemon.owner,
        authorities,
    };

    // The daemon may have the present ports.
    let endpoint = settings.endpoint();
    let is_to_check = root.is_real_machine() && old.is_none_or(|old| old.endpoint() != endpoint);
    let obstacle =
        is_to_check.then(|| ports::find_blocker(endpoint, no_redirect.as_ref())).flatten();
    let takes_ports =
        no_redirect.filter(|_| root.is_real_machine() && old.is_none_or(|old| old.is_redirected));
    Ok(DesiredHttps { settings, keys, obstacle, takes_ports })
}

/// Applies a change, and makes the daemon follow it.
fn apply_https_transition(
    client: &Client,
    root: &FilesystemRoot,
    settings: &HttpsSettings,
    transition: HttpsTransition,
) -> Result<ApplyOutcome> {
    let mut done = transition.apply(root, &mut make_command_runner(client, root))?;
    if root.is_real_machine() {
        reload_daemon(&settings.data_dir, &settings.labels(), &mut done);
    }
    Ok(done)
}

/// Turns https off for these labels, or for all. Returns the labels that were enabled.
pub(super) fn turn_https_off(
    client: &Client,
    root: &FilesystemRoot,
    labels: &[Name],
    options: &SystemOptions,
) -> Result<Vec<String>> {
    let Some((settings, transition, removed)) = plan_https_off(root, labels, options)? else {
        // An interrupted change can leave a partial record or its empty directory.
        root.remove_temp_file(HTTPS_RECORD)?;
        return root.remove_dir_if_empty(RECORD_DIR).map(|()| Vec::new());
    };
    report_outcome(client, &apply_https_transition(client, root, &settings, transition)?)
        .map(|()| removed)
}

/// Restores the gateway's address and the port helper after a reboot without systemd. `None` if nothing was missing.
pub(super) fn resume_https(
    client: &Client,
    root: &FilesystemRoot,
    options: &SystemOptions,
) -> Result<Option<SystemChange>> {
    let HttpsPlanner { held: Some(held), running, .. } = inspect_machine(root, options)? else {
        return Ok(None);
    };
    let mut plan = super::plan::SetupPlan::default();
    if held.phase == ChangePhase::Enabled && !running.systemd {
        ports::plan_start_commands(
            held.settings.endpoint(),
            running,
            program_or_default(options),
            &mut plan,
        );
    }
    if plan.commands.is_empty() {
        return Ok(None);
    }
    let failed = make_command_runner(client, root)(&plan.commands);
    call_daemon_at(&held.settings.data_dir, djdns_gateway::calls::ReloadHttps);
    report_outcome(client, &ApplyOutcome { failed, ..ApplyOutcome::default() })?;
    let labels = held.settings.labels();
    let address = held.settings.address;
    Ok(Some(SystemChange::HttpsEnabled { labels, address, already: false }))
}

/// Makes a daemon read the settings, and checks that it then serves the `wanted` labels.
pub(super) fn reload_daemon(data_dir: &Path, wanted: &[String], done: &mut ApplyOutcome) {
    match call_daemon_at(data_dir, djdns_gateway::calls::ReloadHttps) {
        Some(Ok(report)) if report.labels == wanted => {
            done.notes.extend(report.problems.into_iter().map(Message::new));
        }
        Some(Ok(report)) if report.problems.is_empty() => {
            let dir = settings::settings_dir().unwrap_or_default();
            let dir = dir.parent().unwrap_or(&dir).display();
            done.failed.push(format!("the daemon cannot read the files in {dir}"));
        }
        Some(Ok(report)) => done.failed.extend(report.problems),
        _ if wanted.is_empty() => {}
        Some(Err(error)) => done.notes.push(error.message()),
        None => done.notes.push(message!(
            "the daemon of {} is not running. It serves https when it starts",
            data_dir.display()
        )),
    }
}

/// Why a daemon does not serve https.
pub(super) fn daemon_problems(data_dir: &Path) -> Vec<String> {
    match call_daemon_at(data_dir, djdns_gateway::calls::ReadHttps) {
        Some(Ok(report)) => report.problems,
        Some(Err(error)) => vec![error.to_string()],
        // Other users may not be able to reach the daemon.
        None if privileges::is_root() => {
            vec!["https does not work now, because its daemon is not running".to_owned()]
        }
        None => Vec::new(),
    }
}

fn inspect_machine<'a>(
    root: &'a FilesystemRoot,
    options: &'a SystemOptions,
) -> Result<HttpsPlanner<'a>> {
    let held = HttpsRecord::load(root)?;
    let running = PortSetupState::detect(root, held.as_ref().map(|held| &held.settings));
    Ok(HttpsPlanner {
        root,
        held,
        running,
        program: program_or_default(options),
        force: options.force,
    })
}

/// The names as top-level labels in lower case.
fn to_top_level_labels(names: &[Name]) -> Result<Vec<String>> {
    let label = |name: &Name| {
        let text = name.to_string().trim_end_matches('.').to_ascii_lowercase();
        match name.labels().count() {
            1 => Ok(text),
            0 => Err(ClientError::invalid(
                message!("https cannot be enabled for all names")
                    .step("Name one label")
                    .joined(". "),
            )),
            _ => Err(ClientError::invalid(message!("`{text}` is not a top-level label").cause(
                format!(
                    "https is enabled for all names below a label: give `{}`",
                    top_label(&text)
                ),
            ))),
        }
    };
    names.iter().map(label).collect()
}

/// Plans [`system_https_off`]. Also returns the labels that it removes.
fn plan_https_off(
    root: &FilesystemRoot,
    names: &[Name],
    options: &SystemOptions,
) -> Result<Option<(HttpsSettings, HttpsTransition, Vec<String>)>> {
    let machine = inspect_machine(root, options)?;
    let labels = to_top_level_labels(names)?;
    let Some(held) = &machine.held else { return Ok(None) };
    let is_removed = |label: &String| labels.is_empty() || labels.contains(label);
    let removed: Vec<String> = held.settings.labels().into_iter().filter(is_removed).collect();
    if removed.is_empty() && held.phase == ChangePhase::Enabled {
        return Ok(None);
    }
    let mut settings = held.settings.clone();
    settings.authorities.retain(|authority| !is_removed(&authority.label));
    Ok(Some((settings.clone(), machine.plan_transition(settings, Vec::new())?, removed)))
}

/// Returns what `system disable` would change for https. The entries for page names leave Firefox's policies too.
pub(super) fn plan_disable(
    root: &FilesystemRoot,
    options: &SystemOptions,
) -> Result<Option<SystemPlan>> {
    Ok(plan_https_off(root, &[], options)?
        .map(|(_, transition, _)| to_system_plan(root, transition)))
}

/// Adds the entries for page names to the planned policies of Firefox, for showing them as they would be written.
fn add_firefox_page_entries(
    root: &FilesystemRoot,
    mut transition: HttpsTransition,
) -> HttpsTransition {
    for (path, thing) in &mut transition.plan.files {
        if path.as_str() == FIREFOX_POLICIES {
            *thing = firefox::add_page_entries(root, thing.clone());
        }
    }
    transition
}

fn to_system_plan(root: &FilesystemRoot, transition: HttpsTransition) -> SystemPlan {
    let HttpsTransition { stop, mut plan, .. } = transition;
    plan.commands.splice(0..0, stop);
    SystemPlan::from_plan(root, "", &plan)
}

/// Advice if this machine does not send the labels' names to djdns.
fn nameserver_advice(root: &FilesystemRoot, settings: &HttpsSettings) -> Option<Message> {
    // The names then come through another server, which `status` checks.
    if is_service_behind_other_server(root) {
        return None;
    }

    let status = show::collect_status(root, clock::now()).ok()?;
    let is_sent = |label: &String| status.routes_label_to_djdns(label);
    let dns = probe::daemon_dns_addresses(&settings.data_dir);
    let is_used =
        status.uses_nameserver_at(&dns) == Some(true) && settings.labels().iter().all(is_sent);
    (!is_used).then(|| SystemAdvice::HttpsNeedsNameserver.message())
}

/// The https setup, if there is one, with advice.
pub(super) fn read_https_status(
    root: &FilesystemRoot,
) -> Result<Option<(HttpsStatus, Vec<String>)>> {
    let Some(held) = HttpsRecord::load(root)? else { return Ok(None) };
    let states = held.file_states(root)?.into_iter();
    let changes: Vec<ChangedFile> = states
        .map(|(change, state, difference)| ChangedFile {
            path: change.path.clone(),
            state,
            difference,
        })
        .collect();
    let labels = held.settings.labels();
    let HttpsSettings { address, data_dir, .. } = &held.settings;
    let running = PortSetupState::detect(root, Some(&held.settings));
    let mut advice = Vec::new();
    if held.phase != ChangePhase::Enabled {
        advice.push(SystemAdvice::HttpsInterrupted { labels: labels.clone() }.to_text());
    } else if changes.iter().any(|change| change.state == FileState::AsBefore) {
        advice.push(SystemAdvice::HttpsFilesRemoved { labels: labels.clone() }.to_text());
    } else if !running.helper || running.address != Some(*address) {
        advice.push(SystemAdvice::HttpsPortsMissing { labels: labels.clone() }.to_text());
    } else if root.is_real_machine() {
        advice.extend(daemon_problems(data_dir));
        if held.settings.keeps_addresses {
            advice.push(SystemAdvice::HttpsKeepsAddresses.to_text());
        }
        if !held.settings.is_redirected {
            advice.push(SystemAdvice::HttpsHoldsPorts { labels: labels.clone() }.to_text());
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
pub(crate) fn add_https_status(report: &mut SystemStatus, root: &FilesystemRoot) -> Result<()> {
    if let Some((https, advice)) = read_https_status(root)? {
        report.https = Some(https);
        report.advice.extend(advice);
    }
    Ok(())
}
