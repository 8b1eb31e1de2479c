//! Port mapping on the router by PCP, NAT-PMP or UPnP: created, renewed, and deleted at shutdown (D7).
//!
//! The node works without it. A router that is absent, slow or hostile costs a few attempts per hour, each with a
//! timeout and an answer of limited length. The external address is only a hint for peers, which authenticate the node
//! by its key.

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    time::Duration,
};

use djdns_beacon::scope::{is_carrier_grade_nat, is_global};
use djdns_os::runtime;
use tokio::{
    sync::{oneshot, watch},
    task::JoinHandle,
    time::timeout,
};

use crate::limits::{MAPPING_FAREWELL, MAPPING_RENEWED_AFTER, MAPPING_RETRY, MAPPING_STEP_TIME};

mod announcements;
mod igd;
mod keeper;
pub mod pcp;
mod pinhole;

pub use pcp::SERVER_PORT;

/// The settings of the search for a router.
#[derive(Clone, Debug)]
pub struct Routers {
    /// The destination of the SSDP search: the multicast group, except in tests.
    pub search_at: SocketAddr,
    /// Addresses that the router may have besides the one from which it answers.
    pub trusted: Vec<IpAddr>,
    /// Timeout of each request.
    pub step_time: Duration,
    /// The longest time from a success to the renewal.
    pub renewed_after: Duration,
    /// The longest time from a failure to the next attempt.
    pub retry: Duration,
}

impl Default for Routers {
    fn default() -> Routers {
        Routers {
            search_at: SocketAddr::from((SSDP_GROUP, SSDP_PORT)),
            trusted: Vec::new(),
            step_time: MAPPING_STEP_TIME,
            renewed_after: MAPPING_RENEWED_AFTER,
            retry: MAPPING_RETRY,
        }
    }
}

/// The group and port of SSDP (UPnP Device Architecture 2.0 section 1.2).
const SSDP_GROUP: Ipv4Addr = Ipv4Addr::new(239, 255, 255, 250);
const SSDP_PORT: u16 = 1900;

/// The settings that stay the same while a [`Mapping`] runs.
pub struct MappingSettings {
    pub routers: Routers,
    /// The external port of an earlier run. It is requested first.
    pub port: Option<u16>,
    /// The secret from which PCP's nonces are derived. It has to be the same in each run, or the server refuses to renew
    /// a mapping that a crash left behind.
    pub secret: [u8; 32],
    /// A monotonic clock, in milliseconds.
    pub ticks: fn() -> u64,
}

/// The addresses to map in the machine's current network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MappingTargets {
    pub v4: Option<MappingTarget>,
    /// A public address that needs a pinhole in the router's firewall.
    pub v6: Option<MappingTarget>,
}

/// A socket of this machine, and its router.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MappingTarget {
    /// The address may be unspecified if there is no `router`.
    pub inside: SocketAddr,
    /// The default gateway, with [`SERVER_PORT`]. Without it only UPnP is tried.
    pub router: Option<SocketAddr>,
}

impl MappingTarget {
    fn is_pinhole(&self) -> bool {
        self.router.is_some_and(|router| router.is_ipv6())
    }
}

/// The state of the mapping.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum State {
    /// The first attempt in this network is under way, or the router has stopped responding.
    Asking,
    /// The external address of this node, as reported by the router.
    At(SocketAddr),
    /// The last attempt failed.
    None(NoMapping),
}

/// Why there is no mapping.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NoMapping {
    #[error("no router responds to UPnP, NAT-PMP or PCP")]
    NoRouter,
    /// The address is unspecified if the router names none.
    #[error("{}", describe_non_public_address(.0))]
    NotOutside(IpAddr),
    #[error("the router refuses: {0}")]
    Refused(String),
    #[error("the router did not respond in time")]
    Slow,
    #[error("this machine has no address on the router's network")]
    NoAddress,
}

impl NoMapping {
    fn no_external_address() -> NoMapping {
        NoMapping::NotOutside(Ipv4Addr::UNSPECIFIED.into())
    }

    fn forbidden() -> NoMapping {
        NoMapping::Refused("its settings do not let this machine open ports".to_owned())
    }

    fn no_free_port() -> NoMapping {
        NoMapping::Refused("it has no free port for this machine".to_owned())
    }

    fn malformed_response() -> NoMapping {
        NoMapping::Refused("its response cannot be read".to_owned())
    }
}

fn describe_non_public_address(ip: &IpAddr) -> String {
    match ip {
        ip if ip.is_unspecified() => "the router has no public address. It is offline, or behind \
                                      the provider's NAT or another router"
            .to_owned(),
        IpAddr::V4(ip) if is_carrier_grade_nat(*ip) => format!(
            "the router has the address {ip}, so it is behind the provider's NAT and shares a public address"
        ),
        ip => format!(
            "the router has the private address {ip}, so it is behind another router or the \
             provider's NAT"
        ),
    }
}

/// Keeps a port mapping alive until it is given back or dropped.
pub struct Mapping {
    state: watch::Receiver<State>,
    pinhole: watch::Receiver<State>,
    targets: watch::Sender<MappingTargets>,
    enough: Option<oneshot::Sender<()>>,
    task: JoinHandle<()>,
}

impl Mapping {
    /// Maps the targets by any protocol, in a task of the current tokio runtime.
    pub fn start(settings: MappingSettings, targets: MappingTargets) -> Mapping {
        let [(v4, state), (v6, pinhole)] = [(); 2].map(|()| watch::channel(State::Asking));
        let (targets, current) = watch::channel(targets);
        let (enough, stop) = oneshot::channel();
        let task = runtime::spawn(keeper::maintain_mappings(settings, current, [v4, v6], stop));
        Mapping { state, pinhole, targets, enough: Some(enough), task }
    }

    /// Asks the router again immediately, for these targets.
    pub fn set_targets(&self, targets: MappingTargets) {
        self.targets.send_replace(targets);
    }

    /// The address for which the router's IPv6 firewall is open.
    pub fn pinhole_address(&self) -> Option<SocketAddr> {
        match *self.pinhole.borrow() {
            State::At(address) => Some(address),
            State::Asking | State::None(_) => None,
        }
    }

    pub fn state(&self) -> State {
        self.state.borrow().clone()
    }

    /// A receiver that is notified of changes of the state.
    pub fn watch(&self) -> watch::Receiver<State> {
        self.state.clone()
    }

    /// Waits for the next change of the state.
    #[cfg(test)]
    pub async fn changed(&mut self) -> State {
        if self.state.changed().await.is_err() {
            // The task has ended, so there will be no change.
            std::future::pending::<()>().await;
        }
        self.state.borrow_and_update().clone()
    }

    /// Deletes the mapping on the router, waiting for it up to [`MAPPING_FAREWELL`].
    pub async fn give_back(mut self) {
        drop(self.enough.take());
        // If this takes longer, the mapping expires by its lease.
        let _ = timeout(MAPPING_FAREWELL, &mut self.task).await;
    }
}

impl Drop for Mapping {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// Checks the external address that a router names.
fn check_external_address(ip: IpAddr) -> Result<(), NoMapping> {
    if is_global(ip) { Ok(()) } else { Err(NoMapping::NotOutside(ip)) }
}

pub mod testing;
#[cfg(test)]
mod tests;
