//! https on Windows: the roots in the machine's store, and an address on the loopback interface.
//!
//! Every user may bind ports 80 and 443, so the daemon opens them itself.

use std::{net::Ipv4Addr, path::Path};

use anyhow::ensure;

use super::{Host, RootCertificate};
use crate::{
    features::system::{
        api::Advice,
        client::service::{
            apply::wait_until,
            machine::{Machine, run_windows_program},
            plan::{Daemon, Service},
        },
        limits::SERVICE_SETTLE_TIMEOUT,
    },
    os::{
        root_store,
        windows_services::{self, Access},
    },
};

/// The index of "Loopback Pseudo-Interface 1". Its name may be translated.
const LOOPBACK: u32 = 1;

pub(crate) struct Windows;

impl Host for Windows {
    fn trust(&self, _: &Machine, root: &RootCertificate) -> anyhow::Result<()> {
        Ok(root_store::add(&root.der)?)
    }

    fn distrust(&self, _: &Machine, root: &RootCertificate) -> anyhow::Result<()> {
        Ok(root_store::remove(&root.der)?)
    }

    fn is_trusted(&self, _: &Machine, root: &RootCertificate) -> bool {
        root_store::has(&root.der)
    }

    fn share_key(&self, _: &Machine, file: &Path, _: &Daemon) -> anyhow::Result<()> {
        Ok(windows_services::set_access(Service::Daemon.name(), file, Some(Access::Full))?)
    }

    fn open_ports(&self, _: &Machine, address: Ipv4Addr) -> anyhow::Result<()> {
        set_address(address, true)
    }

    fn close_ports(&self, _: &Machine, address: Ipv4Addr) -> anyhow::Result<()> {
        set_address(address, false)
    }

    fn has_ports(&self, _: &Machine, address: Ipv4Addr) -> bool {
        has_address(address)
    }

    fn notes(&self) -> Vec<Advice> {
        vec![Advice::FirefoxNeedsRestart, Advice::CurlWantsRevocationList]
    }
}

fn has_address(address: Ipv4Addr) -> bool {
    let interfaces = if_addrs::get_if_addrs().unwrap_or_default();
    interfaces.iter().any(|interface| interface.index == Some(LOOPBACK) && interface.ip() == address)
}

/// Adds or removes the address. The result is checked, because netsh also fails if only its stored setting needed no change.
fn set_address(address: Ipv4Addr, is_wanted: bool) -> anyhow::Result<()> {
    if has_address(address) == is_wanted {
        return Ok(());
    }
    let (verb, mask) = if is_wanted { ("add", " 255.255.255.255") } else { ("delete", "") };
    let line = format!("interface ipv4 {verb} address {LOOPBACK} {address}{mask}");
    let ran = run_windows_program("netsh", &line.split(' ').collect::<Vec<_>>());
    let is_done = wait_until(SERVICE_SETTLE_TIMEOUT, || Ok(has_address(address) == is_wanted))?;
    let result = ran.map_or_else(|error| error.to_string(), |()| "it had no effect".to_owned());
    ensure!(is_done, "`netsh {line}` has failed: {result}");
    Ok(())
}
