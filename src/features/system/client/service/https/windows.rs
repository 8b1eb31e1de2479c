//! https on Windows: the roots in the machine's store, and an address on the loopback interface.
//!
//! Every user may bind ports 80 and 443, so the daemon opens them itself.

use std::{net::Ipv4Addr, path::Path};

use anyhow::ensure;
use djdns_os::{root_store, windows_services, windows_services::ServicePathAccess};

use super::{HttpsPlatform, RootCertificate};
use crate::{
    api::SystemAdvice,
    client::service::{
        apply::wait_until,
        machine::{ServiceMachineState, run_windows_program},
        plan::{DaemonRunConfig, ServiceKind},
    },
    limits::SERVICE_SETTLE_TIMEOUT,
};

/// The index of "Loopback Pseudo-Interface 1". Its name may be translated.
const LOOPBACK_INTERFACE_INDEX: u32 = 1;

pub(crate) struct WindowsHttps;

impl HttpsPlatform for WindowsHttps {
    fn trust_root(&self, _: &ServiceMachineState, root: &RootCertificate) -> anyhow::Result<()> {
        Ok(root_store::add(&root.der)?)
    }

    fn distrust_root(&self, _: &ServiceMachineState, root: &RootCertificate) -> anyhow::Result<()> {
        Ok(root_store::remove(&root.der)?)
    }

    fn is_trusted(&self, _: &ServiceMachineState, root: &RootCertificate) -> bool {
        root_store::has(&root.der)
    }

    fn grant_key_access(
        &self,
        _: &ServiceMachineState,
        file: &Path,
        _: &DaemonRunConfig,
    ) -> anyhow::Result<()> {
        Ok(windows_services::set_access(
            ServiceKind::Daemon.name(),
            file,
            Some(ServicePathAccess::Full),
        )?)
    }

    fn open_ports(&self, _: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()> {
        add_or_remove_address(address, true)
    }

    fn close_ports(&self, _: &ServiceMachineState, address: Ipv4Addr) -> anyhow::Result<()> {
        add_or_remove_address(address, false)
    }

    fn has_ports(&self, _: &ServiceMachineState, address: Ipv4Addr) -> bool {
        has_address(address)
    }

    fn post_install_advice(&self) -> Vec<SystemAdvice> {
        vec![SystemAdvice::FirefoxNeedsRestart, SystemAdvice::CurlWantsRevocationList]
    }
}

fn has_address(address: Ipv4Addr) -> bool {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.iter().any(|interface| {
        interface.index == Some(LOOPBACK_INTERFACE_INDEX) && interface.ip() == address
    })
}

/// Adds or removes the address. The result is checked, because netsh also fails if only its stored setting needed no change.
fn add_or_remove_address(address: Ipv4Addr, is_wanted: bool) -> anyhow::Result<()> {
    if has_address(address) == is_wanted {
        return Ok(());
    }
    let (verb, mask) = if is_wanted { ("add", " 255.255.255.255") } else { ("delete", "") };
    let line = format!("interface ipv4 {verb} address {LOOPBACK_INTERFACE_INDEX} {address}{mask}");
    let ran = run_windows_program("netsh", &line.split(' ').collect::<Vec<_>>());
    let is_done = wait_until(SERVICE_SETTLE_TIMEOUT, || Ok(has_address(address) == is_wanted))?;
    let result = ran.map_or_else(|error| error.to_string(), |()| "it had no effect".to_owned());
    ensure!(is_done, "`netsh {line}` has failed: {result}");
    Ok(())
}
