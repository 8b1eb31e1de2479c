//! https on macOS: the roots in the System keychain (security(1)), and a job of launchd that opens the gateway's ports.
//!
//! Only root may bind a port below 1024 of a single address, and an alias of `lo0` ends with a restart. So the job adds the alias
//! when it starts, and is the port helper. It runs the service's copy of the program, which only root can replace.

use std::{net::Ipv4Addr, path::Path, process::Command, time::Duration};

use anyhow::{Context as _, ensure};
use djdns_os::{launchd, launchd::LAUNCHCTL, permissions, process};

use super::{HttpsPlatform, RootCertificate};
use crate::{
    api::SystemAdvice,
    client::{
        files::PathEntry,
        service::{apply::wait_until, machine::ServiceMachineState, plan::DaemonRunConfig},
    },
    limits::{PASSWORD_DIALOG_TIMEOUT, SERVICE_SETTLE_TIMEOUT},
};

const SECURITY_PROGRAM: &str = "/usr/bin/security";
const IFCONFIG: &str = "/sbin/ifconfig";
const KEYCHAIN: &str = "/Library/Keychains/System.keychain";

const JOB_LABEL: &str = "djdns-https";
const JOB_TARGET: &str = "system/djdns-https";

pub(crate) struct MacOsHttps;

impl HttpsPlatform for MacOsHttps {
    fn trust_root(
        &self,
        machine: &ServiceMachineState,
        root: &RootCertificate,
    ) -> anyhow::Result<()> {
        let add = ["add-trusted-cert", "-d", "-r", "trustRoot", "-p", "ssl", "-k", KEYCHAIN];
        change_trust(machine, &add, root)
    }

    fn distrust_root(
        &self,
        machine: &ServiceMachineState,
        root: &RootCertificate,
    ) -> anyhow::Result<()> {
        if self.is_trusted(machine, root) {
            change_trust(machine, &["remove-trusted-cert", "-d"], root)?;
        }
        // A cancelled dialog leaves the certificate in the keychain, without trust.
        let thumbprint = root.thumbprint();
        if run_program(machine, SECURITY_PROGRAM, &["find-certificate", "-a", "-Z", KEYCHAIN])?
            .contains(&thumbprint)
        {
            run_program(
                machine,
                SECURITY_PROGRAM,
                &["delete-certificate", "-Z", &thumbprint, KEYCHAIN],
            )?;
        }
        Ok(())
    }

    fn is_trusted(&self, machine: &ServiceMachineState, root: &RootCertificate) -> bool {
        // The command fails if an administrator has set no trust at all.
        run_program(machine, SECURITY_PROGRAM, &["dump-trust-settings", "-d"])
            .is_ok_and(|text| trust_dump_contains(&text, &root.name))
    }

    fn grant_key_access(
        &self,
        machine: &ServiceMachineState,
        file: &Path,
        daemon: &DaemonRunConfig,
    ) -> anyhow::Result<()> {
        let user = daemon.user.as_ref().filter(|_| machine.root.is_real_machine());
        Ok(user.map_or(Ok(()), |user| permissions::set_owner(file, (user.id, user.group)))?)
    }

    fn open_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()> {
        self.close_ports(machine, address)?;
        let program = machine.layout.program_path();
        let file = launchd::daemon_file(JOB_LABEL);
        let command = [&program, "system", "https", "--ports", "serve"].map(str::to_owned);
        machine.root.replace_atomically(
            &file,
            &PathEntry::from_text(launchd::daemon_plist(JOB_LABEL, &command, None)),
        )?;
        // A job stays disabled even after its file is removed.
        let _ = run_program(machine, LAUNCHCTL, &["enable", JOB_TARGET]);
        run_program(machine, LAUNCHCTL, &["bootstrap", "system", &file])?;
        ensure!(
            wait_until(SERVICE_SETTLE_TIMEOUT, || Ok(self.has_ports(machine, address)))?,
            "The job {JOB_LABEL} has not started. `launchctl print {JOB_TARGET}` shows its state"
        );
        Ok(())
    }

    fn close_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()> {
        if query_job_state(machine).is_some() {
            // It reports an error while the process is still ending.
            let _ = run_program(machine, LAUNCHCTL, &["bootout", JOB_TARGET]);
            let has_ended =
                wait_until(SERVICE_SETTLE_TIMEOUT, || Ok(query_job_state(machine).is_none()))?;
            ensure!(has_ended, "The job {JOB_LABEL} still runs");
        }
        machine.root.replace_atomically(&launchd::daemon_file(JOB_LABEL), &PathEntry::Absent)?;
        if has_loopback_alias(machine, address) {
            run_program(machine, IFCONFIG, &["lo0", "-alias", &address.to_string()])?;
        }
        Ok(())
    }

    fn has_ports(&self, machine: &ServiceMachineState, address: Ipv4Addr) -> bool {
        query_job_state(machine).is_some_and(|state| launchd::has_process(&state))
            && has_loopback_alias(machine, address)
    }

    fn post_install_advice(&self) -> Vec<SystemAdvice> {
        vec![SystemAdvice::FirefoxNeedsRestart]
    }
}

/// Gives the loopback interface the gateway's address.
pub(crate) fn add_loopback_alias(
    machine: &ServiceMachineState,
    address: Ipv4Addr,
) -> anyhow::Result<()> {
    let alias = ["lo0", "alias", &address.to_string(), "netmask", "255.255.255.255"];
    run_program(machine, IFCONFIG, &alias).map(drop)
}

fn has_loopback_alias(machine: &ServiceMachineState, address: Ipv4Addr) -> bool {
    run_program(machine, IFCONFIG, &["lo0"])
        .is_ok_and(|text| text.contains(&format!("inet {address} ")))
}

/// The state of the job. `None` if it is not loaded.
fn query_job_state(machine: &ServiceMachineState) -> Option<String> {
    run_program(machine, LAUNCHCTL, &["print", JOB_TARGET]).ok()
}

/// Whether the output of `dump-trust-settings` has a root. It has a line `Cert 0: COMMON NAME` for each certificate.
fn trust_dump_contains(text: &str, name: &str) -> bool {
    let id = name.rsplit('-').next();
    text.lines().any(|line| line.contains(": djdns root for ") && line.rsplit(' ').next() == id)
}

/// Since macOS 11, even root has to confirm a change of trust with a password.
fn change_trust(
    machine: &ServiceMachineState,
    words: &[&str],
    root: &RootCertificate,
) -> anyhow::Result<()> {
    let file = root.file.to_string_lossy();
    let changed = run_program_with_timeout(
        machine,
        SECURITY_PROGRAM,
        &[words, &[&file]].concat(),
        PASSWORD_DIALOG_TIMEOUT,
    );
    changed.map(drop).map_err(|error| {
        anyhow::anyhow!(
            "{error:#}\nmacOS asks for an administrator's password in a dialog, so this does not work over SSH"
        )
    })
}

fn run_program(
    machine: &ServiceMachineState,
    program: &str,
    arguments: &[&str],
) -> anyhow::Result<String> {
    run_program_with_timeout(machine, program, arguments, SERVICE_SETTLE_TIMEOUT)
}

/// Returns the output of a program of the system. The directory of a test has programs of its own.
fn run_program_with_timeout(
    machine: &ServiceMachineState,
    program: &str,
    arguments: &[&str],
    timeout: Duration,
) -> anyhow::Result<String> {
    process::output_within(Command::new(machine.root.real_path(program)).args(arguments), timeout)
        .with_context(|| format!("`{program} {}` failed", arguments.first().unwrap_or(&"")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_root_is_recognized_by_its_id() {
        let text = "Number of trusted certs = 2\nCert 0: Corp 0a1b2c3d\n   Number of trust settings : 0\n\
                    Cert 1: djdns root for our-club 99aabbcc\n   Number of trust settings : 1\n";
        assert!(trust_dump_contains(text, "our-club-99aabbcc"));
        assert!(!trust_dump_contains(text, "our-club-0a1b2c3d"));
    }
}
