//! `djdns system https` on Windows and macOS (W3). The service serves the gateway, so it has to be installed first.
//!
//! [`plan`] decides on the steps. This file reads the present state and carries them out, with a [`HttpsPlatform`] for each system.

use std::{
    io::Write as _,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use rustls::pki_types::{CertificateDer, pem::PemObject as _};

mod macos;
pub(crate) mod plan;
mod windows;

use djdns_base::util::message::{Message, message};
use djdns_client::{Client, ClientError, Result, options::SystemOptions};
use djdns_gateway::daemon::https::{
    authority::LabelAuthority,
    settings,
    settings::{HttpsSettings, SETTINGS_NAME},
};
use djdns_os::{pending_file::PendingFile, permissions, platform::Platform};
pub(crate) use macos::add_loopback_alias;
use plan::{CurrentHttpsState, HttpsSetupStep};

use super::{
    apply, load_completed_record, machine::ServiceMachineState, plan::DaemonRunConfig, setup,
};
use crate::{
    api::{HttpsStatus, SystemAdvice, SystemError},
    client::{
        SystemChange, SystemPlan,
        apply::ApplyOutcome,
        https,
        https::{DesiredHttps, HttpsOptions, NewPemKeys, build_desired_https},
        report_outcome,
    },
};

/// What differs between the systems. Every change can be repeated.
pub(crate) trait HttpsPlatform {
    /// Makes all users of the machine trust a root.
    fn trust_root(
        &self,
        machine: &ServiceMachineState,
        root: &RootCertificate,
    ) -> anyhow::Result<()>;
    /// Succeeds if the root is not installed.
    fn distrust_root(
        &self,
        machine: &ServiceMachineState,
        root: &RootCertificate,
    ) -> anyhow::Result<()>;
    /// Needs no privileges.
    fn is_trusted(&self, machine: &ServiceMachineState, root: &RootCertificate) -> bool;
    /// Lets the daemon read a private file.
    fn grant_key_access(
        &self,
        machine: &ServiceMachineState,
        file: &Path,
        daemon: &DaemonRunConfig,
    ) -> anyhow::Result<()>;
    /// Lets the daemon listen on ports 80 and 443 of an address of the loopback interface, also after a restart.
    fn open_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()>;
    fn close_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()>;
    /// Needs no privileges.
    fn has_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> bool;
    /// Remarks for a user who has installed a root.
    fn post_install_advice(&self) -> Vec<SystemAdvice>;
}

fn https_platform(machine: &ServiceMachineState) -> &'static dyn HttpsPlatform {
    match machine.platform() {
        Platform::Windows => &windows::WindowsHttps,
        _ => &macos::MacOsHttps,
    }
}

/// Adds the gateway's address again, if a restart of Windows has lost it. On macOS a job of launchd does that.
pub(crate) fn restore_address(machine: &ServiceMachineState) -> anyhow::Result<()> {
    match HttpsSettings::load(&machine.https_dir().join(SETTINGS_NAME))? {
        Some(settings) if machine.platform() == Platform::Windows => {
            https_platform(machine).open_ports(machine, settings.address)
        }
        _ => Ok(()),
    }
}

/// A root that djdns has made on this machine.
pub(crate) struct RootCertificate {
    /// `LABEL-ID`.
    pub name: String,
    /// Its file, in PEM.
    pub file: PathBuf,
    pub der: Vec<u8>,
}

impl RootCertificate {
    fn read(machine: &ServiceMachineState, name: &str) -> anyhow::Result<RootCertificate> {
        let file = machine.https_dir().join(format!("{name}.crt"));
        let der = CertificateDer::from_pem_file(&file)
            .with_context(|| format!("cannot read {}", file.display()))?;
        Ok(RootCertificate { name: name.to_owned(), der: der.to_vec(), file })
    }

    /// The SHA-1 hash by which both systems name a certificate.
    pub(crate) fn thumbprint(&self) -> String {
        sha1_smol::Sha1::from(&self.der).digest().to_string().to_uppercase()
    }
}

/// `None` if https has left nothing. With `force`, damaged settings count as empty.
fn read_current_state(
    machine: &ServiceMachineState,
    force: bool,
) -> Result<Option<CurrentHttpsState>> {
    let dir = machine.https_dir();
    let names = machine.root.list_dir(&machine.layout.file_path(settings::DIR_NAME));
    if !dir.exists() {
        return Ok(None);
    }
    let host = https_platform(machine);
    let path = dir.join(SETTINGS_NAME);
    let (settings, address) = match HttpsSettings::load(&path) {
        Ok(settings) => (settings.clone(), settings.map(|settings| settings.address)),
        Err(_) if force => (None, Some(https::ports::DEFAULT_ADDRESS)),
        Err(error) => {
            return Err(SystemError::HttpsDamaged { path, cause: error.to_string() }.into());
        }
    };
    let with = |extension: &str| -> Vec<String> {
        names.iter().filter_map(|name| name.strip_suffix(extension)).map(str::to_owned).collect()
    };
    let is_trusted = |name: &String| {
        RootCertificate::read(machine, name).is_ok_and(|root| host.is_trusted(machine, &root))
    };
    Ok(Some(CurrentHttpsState {
        has_ports: address.is_some_and(|address| host.has_ports(machine, address)),
        address,
        settings,
        keys: with(".key"),
        roots: with(".crt"),
        trusted: with(".crt").into_iter().filter(is_trusted).collect(),
    }))
}

/// The present state, the wanted state, and the daemon of the service.
fn prepare_enable(
    client: &Client,
    machine: &ServiceMachineState,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<(CurrentHttpsState, DesiredHttps, DaemonRunConfig)> {
    let platform = machine.platform();
    // The service's copy opens and serves the ports, and an older copy cannot do that.
    let is_current =
        options.program.as_deref().is_none_or(|program| machine.runs_copy_of_program(program));
    let Some(record) = load_completed_record(machine)?.filter(|_| is_current) else {
        return Err(SystemError::HttpsNeedsService(platform).into());
    };
    let present = read_current_state(machine, options.force)?.unwrap_or_default();
    let has_key = |name: &str| present.keys.iter().any(|key| key == name);
    let old = present.settings.as_ref();
    let data_dir = Path::new(&record.daemon.data_dir);
    let mut wanted =
        build_desired_https(client, &machine.root, https, old, Some(data_dir), &has_key)?;
    if !setup::is_same_path(&wanted.settings.data_dir, data_dir) {
        let DaemonRunConfig { data_dir, config, .. } = record.daemon;
        return Err(SystemError::OtherSetup { platform, data_dir, config }.into());
    }
    // Damaged settings no longer name the address that the gateway already has.
    if present.has_ports && present.address == Some(wanted.settings.address) {
        wanted.obstacle = None;
    }
    Ok((present, wanted, record.daemon))
}

pub(crate) fn enable(
    client: &Client,
    machine: &ServiceMachineState,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (before, wanted, daemon) = prepare_enable(client, machine, https, options)?;
    let DesiredHttps { settings, keys, .. } = wanted.fail_if_blocked()?;
    let steps = plan::plan_steps(&before, Some(&settings));
    let run =
        HttpsStepRunner { client, machine, keys: Some((&keys, &daemon)), force: options.force };
    if let Err(error) = run.run_steps(&steps) {
        // A root that the user has refused must not wait for the next command.
        let undo = |now| run.run_steps(&plan::plan_cleanup(&now));
        let _ = read_current_state(machine, true).map(|now| now.map(undo));
        return Err(error);
    }
    let mut done = ApplyOutcome { already: steps.is_empty(), ..ApplyOutcome::default() };
    if steps.iter().any(|step| matches!(step, HttpsSetupStep::Trust(_))) {
        done.notes.extend(
            https_platform(machine).post_install_advice().iter().map(SystemAdvice::message),
        );
    }
    if machine.root.is_real_machine() {
        https::reload_daemon(&settings.data_dir, &settings.labels(), &mut done);
        // The resolver remembers that the web names had no address.
        machine.flush_caches();
    }
    done.notes.extend(missing_route_advice(machine, &settings)?.map(|advice| advice.message()));
    done.notes
        .extend(super::check::check_resolution_with_retry(machine)?.map(|advice| advice.message()));
    report_outcome(client, &done)?;
    let labels = settings.labels();
    let address = settings.address;
    Ok(SystemChange::HttpsEnabled { labels, address, already: done.already })
}

pub(crate) fn plan_enable(
    client: &Client,
    machine: &ServiceMachineState,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (present, wanted, _) = prepare_enable(client, machine, https, options)?;
    let steps = plan::plan_steps(&present, Some(&wanted.settings));
    Ok(SystemPlan {
        obstacle: wanted.obstacle.as_ref().map(Message::to_text),
        ..to_system_plan(machine, &steps)
    })
}

/// Turns https off for these labels, or for all. Returns the labels that had a root.
pub(crate) fn disable(
    client: &Client,
    machine: &ServiceMachineState,
    labels: &[String],
    force: bool,
) -> Result<Vec<String>> {
    let Some(present) = read_current_state(machine, force)? else { return Ok(Vec::new()) };
    let (kept, removed) = present.settings_without_labels(labels);
    let result = HttpsStepRunner { client, machine, keys: None, force }
        .run_steps(&plan::plan_removal(&present, kept.as_ref()));
    let mut done = ApplyOutcome::default();
    // Also after a failure, the daemon has to forget the keys.
    if let Some(old) = present.settings.filter(|_| machine.root.is_real_machine()) {
        let kept = kept.map_or(Vec::new(), |kept| kept.labels());
        https::reload_daemon(&old.data_dir, &kept, &mut done);
        machine.flush_caches();
    }
    result.and_then(|()| report_outcome(client, &done)).map(|()| removed)
}

/// `None` if there is nothing to undo.
pub(crate) fn plan_disable(
    machine: &ServiceMachineState,
    labels: &[String],
    force: bool,
) -> Result<Option<SystemPlan>> {
    let steps = read_current_state(machine, force)?.map_or(Vec::new(), |present| {
        plan::plan_removal(&present, present.settings_without_labels(labels).0.as_ref())
    });
    Ok((!steps.is_empty()).then(|| to_system_plan(machine, &steps)))
}

fn to_system_plan(machine: &ServiceMachineState, steps: &[HttpsSetupStep]) -> SystemPlan {
    let steps = steps.iter().map(|step| step.describe(&machine.layout)).collect();
    SystemPlan { steps, ..SystemPlan::default() }
}

/// The https setup, if there is one, and advice.
pub(crate) fn read_https_status(
    machine: &ServiceMachineState,
) -> (Option<HttpsStatus>, Vec<String>) {
    let present = match read_current_state(machine, false) {
        Ok(Some(present)) => present,
        Ok(None) => return (None, Vec::new()),
        Err(error) => return (None, vec![error.to_string()]),
    };
    let fault = present.diagnose_incomplete_setup().map(|advice| advice.to_text());
    let Some(settings) = present.settings else { return (None, Vec::from_iter(fault)) };
    let advice = match fault {
        None if machine.root.is_real_machine() => https::daemon_problems(&settings.data_dir),
        fault => Vec::from_iter(fault),
    };
    let labels = settings.labels();
    let HttpsSettings { address, data_dir, .. } = settings;
    (Some(HttpsStatus { labels, address, data_dir, changes: Vec::new() }), advice)
}

/// Advice if no route leads to the names of a label.
fn missing_route_advice(
    machine: &ServiceMachineState,
    settings: &HttpsSettings,
) -> Result<Option<SystemAdvice>> {
    let routed: Vec<String> = machine
        .read_route_table()?
        .suffixes()
        .iter()
        .map(|suffix| https::top_label(suffix))
        .collect();
    let mut labels = settings.labels();
    labels.retain(|label| !routed.contains(label));
    Ok((!labels.is_empty()).then_some(SystemAdvice::HttpsNotRouted { labels }))
}

/// Carries out steps.
struct HttpsStepRunner<'a> {
    client: &'a Client,
    machine: &'a ServiceMachineState,
    /// The new keys, and the daemon that reads them.
    keys: Option<(&'a NewPemKeys, &'a DaemonRunConfig)>,
    force: bool,
}

impl HttpsStepRunner<'_> {
    /// Stops at the first step that fails.
    fn run_steps(&self, steps: &[HttpsSetupStep]) -> Result<()> {
        let host = https_platform(self.machine);
        steps.iter().try_for_each(|step| {
            self.run_step(host, step).map_err(|error| {
                let cause = format!("{error:#}");
                let step_text = step.describe(&self.machine.layout);
                match step {
                    HttpsSetupStep::Distrust(_) => {
                        SystemError::RootStays { step: step_text, cause }.into()
                    }
                    _ => ClientError::refused(message!("cannot {step_text}").cause(cause)),
                }
            })
        })
    }

    fn run_step(&self, host: &dyn HttpsPlatform, step: &HttpsSetupStep) -> anyhow::Result<()> {
        let machine = self.machine;
        let dir = self.machine.https_dir();
        let write = |name: &str, text: &str| {
            apply::create_public_dir(&dir)?;
            apply::write_public(&dir.join(name), text)
        };
        let write_root = |authority: &LabelAuthority| {
            write(&format!("{}.crt", authority.file_stem()), &authority.root_pem())
        };
        machine.root.check_injected_failure()?;
        match step {
            HttpsSetupStep::Trust(authority) => {
                write_root(authority)?;
                host.trust_root(machine, &RootCertificate::read(machine, &authority.file_stem())?)
            }
            HttpsSetupStep::WriteRoot(authority) => write_root(authority),
            HttpsSetupStep::WriteKey(name) => {
                let (keys, daemon) = self.keys.context("no key was made")?;
                let (_, key) = keys.iter().find(|(of, _)| of == name).context("no key was made")?;
                let path = dir.join(format!("{name}.key"));
                let mut pending = PendingFile::begin(&path, permissions::create_private)?;
                pending.write_all(key.as_bytes())?;
                host.grant_key_access(machine, pending.partial_path(), daemon)?;
                Ok(pending.finish_replacing()?)
            }
            HttpsSetupStep::Save(settings) => {
                write(SETTINGS_NAME, &(serde_json::to_string_pretty(settings)? + "\n"))
            }
            HttpsSetupStep::OpenPorts(address) => host.open_ports(machine, *address),
            HttpsSetupStep::ClosePorts(address) => host.close_ports(machine, *address),
            HttpsSetupStep::RemoveKey(name) => apply::remove_file(&dir.join(format!("{name}.key"))),
            HttpsSetupStep::RemoveSettings => apply::remove_file(&dir.join(SETTINGS_NAME)),
            HttpsSetupStep::Distrust(name) => {
                let root = RootCertificate::read(machine, name);
                match root.and_then(|root| host.distrust_root(machine, &root)) {
                    Err(error) if self.force => {
                        let name = name.clone();
                        let cause = format!("{error:#}");
                        self.client.show_hint(SystemAdvice::RootLeft { name, cause });
                    }
                    result => result?,
                }
                apply::remove_file(&dir.join(format!("{name}.crt")))
            }
            HttpsSetupStep::RemoveDir => apply::remove_dir(&dir),
        }
    }
}
