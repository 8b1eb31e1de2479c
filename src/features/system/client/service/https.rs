//! `djdns system https` on Windows and macOS (W3). The service serves the gateway, so it has to be installed first.
//!
//! [`plan`] decides on the steps. This file reads the present state and carries them out, with a [`Host`] for each system.

use std::{
    fs,
    io::Write as _,
    net::Ipv4Addr,
    path::{Path, PathBuf},
};

use anyhow::Context as _;
use rustls::pki_types::{CertificateDer, pem::PemObject as _};

mod macos;
mod plan;
mod windows;

pub(crate) use macos::add_alias;
use plan::{Present, Step};

use super::{apply, complete_record, machine::Machine, plan::Daemon, setup};
use crate::{
    client::{Client, ClientError, Result},
    features::{
        gateway::daemon::https::{
            authority::Authority,
            settings::{self, SETTINGS_NAME, Settings},
        },
        system::{
            api::{Advice, HttpsStatus, SystemError},
            client::{
                SystemChange, SystemOptions, SystemPlan,
                apply::Done,
                finish,
                https::{self, HttpsOptions, Keys, Wanted},
            },
        },
    },
    os::{permissions, platform::Platform},
};

/// What differs between the systems. Every change can be repeated.
pub(crate) trait Host {
    /// Makes all users of the machine trust a root.
    fn trust(&self, machine: &Machine, root: &RootCertificate) -> anyhow::Result<()>;
    /// Succeeds if the root is not installed.
    fn distrust(&self, machine: &Machine, root: &RootCertificate) -> anyhow::Result<()>;
    /// Needs no privileges.
    fn is_trusted(&self, machine: &Machine, root: &RootCertificate) -> bool;
    /// Lets the daemon read a private file.
    fn share_key(&self, machine: &Machine, file: &Path, daemon: &Daemon) -> anyhow::Result<()>;
    /// Lets the daemon listen on ports 80 and 443 of an address of the loopback interface, also after a restart.
    fn open_ports(&self, machine: &Machine, address: Ipv4Addr) -> anyhow::Result<()>;
    fn close_ports(&self, machine: &Machine, address: Ipv4Addr) -> anyhow::Result<()>;
    /// Needs no privileges.
    fn has_ports(&self, machine: &Machine, address: Ipv4Addr) -> bool;
    /// Remarks for a user who has installed a root.
    fn notes(&self) -> Vec<Advice>;
}

fn host(machine: &Machine) -> &'static dyn Host {
    match machine.platform() {
        Platform::Windows => &windows::Windows,
        _ => &macos::MacOs,
    }
}

/// Adds the gateway's address again, if a restart of Windows has lost it. On macOS a job of launchd does that.
pub(crate) fn restore_address(machine: &Machine) -> anyhow::Result<()> {
    match Settings::load(&machine.https_dir().join(SETTINGS_NAME))? {
        Some(settings) if machine.platform() == Platform::Windows => {
            host(machine).open_ports(machine, settings.address)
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
    fn read(machine: &Machine, name: &str) -> anyhow::Result<RootCertificate> {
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
fn present(machine: &Machine, force: bool) -> Result<Option<Present>> {
    let dir = machine.https_dir();
    let names = machine.root.names(&machine.layout.file(settings::DIR_NAME));
    if !dir.exists() {
        return Ok(None);
    }
    let host = host(machine);
    let path = dir.join(SETTINGS_NAME);
    let (settings, address) = match Settings::load(&path) {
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
    Ok(Some(Present {
        has_ports: address.is_some_and(|address| host.has_ports(machine, address)),
        address,
        settings,
        keys: with(".key"),
        roots: with(".crt"),
        trusted: with(".crt").into_iter().filter(is_trusted).collect(),
    }))
}

/// The present state, the wanted state, and the daemon of the service.
fn enabling(
    client: &Client,
    machine: &Machine,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<(Present, Wanted, Daemon)> {
    let platform = machine.platform();
    // The service's copy opens and serves the ports, and an older copy cannot do that.
    let is_current = options.program.as_deref().is_none_or(|program| machine.has_copy_of(program));
    let Some(record) = complete_record(machine)?.filter(|_| is_current) else {
        return Err(SystemError::HttpsNeedsService(platform).into());
    };
    let present = present(machine, options.force)?.unwrap_or_default();
    let has_key = |name: &str| present.keys.iter().any(|key| key == name);
    let old = present.settings.as_ref();
    let data_dir = Path::new(&record.daemon.data_dir);
    let mut wanted = client.wanted_https(&machine.root, https, old, Some(data_dir), &has_key)?;
    if !setup::is_same_path(&wanted.settings.data_dir, data_dir) {
        let Daemon { data_dir, config, .. } = record.daemon;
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
    machine: &Machine,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemChange> {
    let (before, wanted, daemon) = enabling(client, machine, https, options)?;
    let Wanted { settings, keys, .. } = wanted.without_obstacle()?;
    let steps = plan::steps(&before, Some(&settings));
    let run = Run { client, machine, keys: Some((&keys, &daemon)), force: options.force };
    if let Err(error) = run.all(&steps) {
        // A root that the user has refused must not wait for the next command.
        let undo = |now| run.all(&plan::remove_unused(&now));
        let _ = present(machine, true).map(|now| now.map(undo));
        return Err(error);
    }
    let mut done = Done { already: steps.is_empty(), ..Done::default() };
    if steps.iter().any(|step| matches!(step, Step::Trust(_))) {
        done.notes.extend(host(machine).notes().iter().map(Advice::to_string));
    }
    if machine.root.is_real() {
        https::reload_daemon(&settings.data_dir, &settings.labels(), &mut done);
        // The resolver remembers that the web names had no address.
        machine.flush_caches();
    }
    done.notes.extend(unrouted(machine, &settings)?.map(|advice| advice.to_string()));
    done.notes.extend(super::check::after_change(machine)?.map(|advice| advice.to_string()));
    finish(client, &done)?;
    let labels = settings.labels();
    let address = settings.address;
    Ok(SystemChange::HttpsEnabled { labels, address, already: done.already })
}

pub(crate) fn plan_enable(
    client: &Client,
    machine: &Machine,
    https: &HttpsOptions,
    options: &SystemOptions,
) -> Result<SystemPlan> {
    let (present, wanted, _) = enabling(client, machine, https, options)?;
    let steps = plan::steps(&present, Some(&wanted.settings));
    Ok(SystemPlan { obstacle: wanted.obstacle, ..shown(machine, &steps) })
}

/// Turns https off for these labels, or for all. Returns the labels that had a root.
pub(crate) fn disable(
    client: &Client,
    machine: &Machine,
    labels: &[String],
    force: bool,
) -> Result<Vec<String>> {
    let Some(present) = present(machine, force)? else { return Ok(Vec::new()) };
    let (kept, removed) = present.without(labels);
    let result =
        Run { client, machine, keys: None, force }.all(&plan::removal(&present, kept.as_ref()));
    let mut done = Done::default();
    // Also after a failure, the daemon has to forget the keys.
    if let Some(old) = present.settings.filter(|_| machine.root.is_real()) {
        let kept = kept.map_or(Vec::new(), |kept| kept.labels());
        https::reload_daemon(&old.data_dir, &kept, &mut done);
        machine.flush_caches();
    }
    result.and_then(|()| finish(client, &done)).map(|()| removed)
}

/// `None` if there is nothing to undo.
pub(crate) fn plan_disable(
    machine: &Machine,
    labels: &[String],
    force: bool,
) -> Result<Option<SystemPlan>> {
    let steps = present(machine, force)?
        .map_or(Vec::new(), |present| plan::removal(&present, present.without(labels).0.as_ref()));
    Ok((!steps.is_empty()).then(|| shown(machine, &steps)))
}

fn shown(machine: &Machine, steps: &[Step]) -> SystemPlan {
    let steps = steps.iter().map(|step| step.describe(&machine.layout)).collect();
    SystemPlan { steps, ..SystemPlan::default() }
}

/// The https setup, if there is one, and advice.
pub(crate) fn status(machine: &Machine) -> (Option<HttpsStatus>, Vec<String>) {
    let present = match present(machine, false) {
        Ok(Some(present)) => present,
        Ok(None) => return (None, Vec::new()),
        Err(error) => return (None, vec![error.to_string()]),
    };
    let fault = present.fault().map(|advice| advice.to_string());
    let Some(settings) = present.settings else { return (None, Vec::from_iter(fault)) };
    let advice = match fault {
        None if machine.root.is_real() => https::daemon_problems(&settings.data_dir),
        fault => Vec::from_iter(fault),
    };
    let labels = settings.labels();
    let Settings { address, data_dir, .. } = settings;
    (Some(HttpsStatus { labels, address, data_dir, changes: Vec::new() }), advice)
}

/// Advice if no route leads to the names of a label.
fn unrouted(machine: &Machine, settings: &Settings) -> Result<Option<Advice>> {
    let routed: Vec<String> =
        machine.table()?.suffixes().iter().map(|suffix| https::top_label(suffix)).collect();
    let mut labels = settings.labels();
    labels.retain(|label| !routed.contains(label));
    Ok((!labels.is_empty()).then_some(Advice::HttpsNotRouted { labels }))
}

/// Carries out steps.
struct Run<'a> {
    client: &'a Client,
    machine: &'a Machine,
    /// The new keys, and the daemon that reads them.
    keys: Option<(&'a Keys, &'a Daemon)>,
    force: bool,
}

impl Run<'_> {
    /// Stops at the first step that fails.
    fn all(&self, steps: &[Step]) -> Result<()> {
        let host = host(self.machine);
        steps.iter().try_for_each(|step| {
            self.one(host, step).map_err(|error| {
                let cause = format!("{error:#}");
                let step_text = step.describe(&self.machine.layout);
                match step {
                    Step::Distrust(_) => SystemError::RootStays { step: step_text, cause }.into(),
                    _ => ClientError::refused(format!("cannot {step_text}\n{cause}")),
                }
            })
        })
    }

    fn one(&self, host: &dyn Host, step: &Step) -> anyhow::Result<()> {
        let machine = self.machine;
        let dir = self.machine.https_dir();
        let write = |name: &str, text: &str| {
            apply::create_public_dir(&dir)?;
            apply::write_public(&dir.join(name), text)
        };
        let write_root = |authority: &Authority| write(&format!("{}.crt", authority.name()), &authority.root_pem());
        machine.root.step()?;
        match step {
            Step::Trust(authority) => {
                write_root(authority)?;
                host.trust(machine, &RootCertificate::read(machine, &authority.name())?)
            }
            Step::WriteRoot(authority) => write_root(authority),
            Step::WriteKey(name) => {
                let (keys, daemon) = self.keys.context("no key was made")?;
                let (_, key) = keys.iter().find(|(of, _)| of == name).context("no key was made")?;
                let new = dir.join(format!("{name}.new"));
                apply::remove_file(&new)?;
                let mut file = permissions::create_private(&new)?;
                file.write_all(key.as_bytes())?;
                file.sync_all()?;
                drop(file);
                host.share_key(machine, &new, daemon)?;
                Ok(fs::rename(&new, dir.join(format!("{name}.key")))?)
            }
            Step::Save(settings) => {
                write(SETTINGS_NAME, &(serde_json::to_string_pretty(settings)? + "\n"))
            }
            Step::OpenPorts(address) => host.open_ports(machine, *address),
            Step::ClosePorts(address) => host.close_ports(machine, *address),
            Step::RemoveKey(name) => apply::remove_file(&dir.join(format!("{name}.key"))),
            Step::RemoveSettings => apply::remove_file(&dir.join(SETTINGS_NAME)),
            Step::Distrust(name) => {
                let root = RootCertificate::read(machine, name);
                match root.and_then(|root| host.distrust(machine, &root)) {
                    Err(error) if self.force => {
                        let name = name.clone();
                        let cause = format!("{error:#}");
                        self.client.show_hint(Advice::RootLeft { name, cause }.to_string());
                    }
                    result => result?,
                }
                apply::remove_file(&dir.join(format!("{name}.crt")))
            }
            Step::RemoveDir => apply::remove_dir(&dir),
        }
    }
}
