//! The addresses of the setting `public-address`. A host name is resolved regularly, for dynamic DNS (D7).
//!
//! A name is also resolved when the network changes, and is looked up in this machine's pages first. If a lookup fails, the last
//! addresses stay. Without a port, the setting stands for the port that the router has mapped, or else the listening port.

use std::{
    net::{IpAddr, SocketAddr},
    sync::{Arc, Mutex},
    time::Duration,
};

use djdns_api::problem::PeerProblem;
use djdns_base::{limits::PEERS_PORT, util::backoff::Backoff};
use djdns_beacon::Beacon;
use djdns_config::public_address::{PublicAddress, PublicAddressHost, is_usable_by_others};
use djdns_governance::presence::host_address;
use djdns_page::name::Name;
use tokio::{sync::Notify, time::timeout};

use super::{PeersContext, PeersService, lock};
use crate::limits::{CONTACTS_NAMED_EVERY, PUBLIC_ADDRESS_RETRY_DELAY_MAX};

/// The setting, and what it resolves to.
#[derive(Default)]
pub(super) struct ConfiguredAddress {
    state: Mutex<PublicAddressState>,
    /// Notified when the host name should be resolved now.
    pub due: Notify,
}

#[derive(Default)]
struct PublicAddressState {
    setting: Option<PublicAddress>,
    /// The result of the last lookup that succeeded.
    ips: Vec<IpAddr>,
    /// Why the last lookup failed.
    failure: Option<PeerProblem>,
}

impl PeersService {
    /// The entries that `djdns host` writes into a presence (D6). A presence is public for good, so they come only from settings.
    pub fn addresses_for_presence(&self) -> Vec<String> {
        let web = super::web::own_web_address(&self.shared).map(String::from);
        self.shared.public_address_entry().into_iter().chain(web).collect()
    }

    /// Replaces the setting `public-address`.
    pub fn set_public_address(&self, setting: Option<PublicAddress>) {
        let shared = &self.shared;
        let configured = &self.shared.public_address;
        let mut state = lock(&configured.state);
        if state.setting == setting {
            return;
        }
        let ips = match &setting {
            Some(PublicAddress { host: PublicAddressHost::Ip(ip), .. }) => vec![*ip],
            _ => Vec::new(),
        };
        *state = PublicAddressState { setting, ips, failure: None };
        drop(state);
        configured.due.notify_one();
        shared.beacon_due.notify_one();
    }
}

impl PeersContext {
    fn public_address_entry(&self) -> Option<String> {
        let setting = lock(&self.public_address.state).setting.clone()?;
        let addresses = self.configured_addresses();

        // The address behind a name is often that of a home, and changes.
        if let PublicAddressHost::Name(name) = &setting.host {
            let port = setting
                .port
                .or_else(|| Some(addresses.first().or(self.listen_addresses().first())?.port()))?;
            return Some(host_address(name, port));
        }

        // Peers keep the beacon with the latest expiry, and the node's own beacon also has its other addresses.
        let expires = self.own_beacon()?.expires() - 1;
        Beacon::sign(&self.node.key, &addresses, expires).ok().map(|beacon| beacon.to_string())
    }

    /// The addresses of `public-address`, at most one of each family.
    ///
    /// The default port is the one that the router forwards, or else the one on which this node listens.
    pub(crate) fn configured_addresses(&self) -> Vec<SocketAddr> {
        let listening = self.listen_addresses();
        let mapped = self.mapped_address();
        let state = lock(&self.public_address.state);
        let with_port = |ip: &IpAddr| {
            let mut sockets = mapped.iter().chain(&listening);
            let socket = sockets.find(|socket| socket.is_ipv4() == ip.is_ipv4());
            let default = socket.or(listening.first()).map(SocketAddr::port);
            Some(SocketAddr::new(*ip, state.setting.as_ref()?.port.or(default)?))
        };
        state.ips.iter().filter_map(with_port).collect()
    }

    /// The setting `public-address`, if it is an IP address.
    pub(super) fn configured_ip(&self) -> Option<IpAddr> {
        match lock(&self.public_address.state).setting {
            Some(PublicAddress { host: PublicAddressHost::Ip(ip), .. }) => Some(ip),
            _ => None,
        }
    }

    /// Why the host name of `public-address` has no current address.
    pub(super) fn public_address_failure(&self) -> Option<PeerProblem> {
        lock(&self.public_address.state).failure.clone()
    }

    /// Resolves the host name at intervals, and when the setting or the network changes.
    pub(super) async fn resolve_public_address(self: Arc<Self>) {
        let mut retry = Duration::from_secs(1);
        loop {
            let setting = lock(&self.public_address.state).setting.clone();
            let mut pause = CONTACTS_NAMED_EVERY;
            if let Some(PublicAddress { host: PublicAddressHost::Name(name), .. }) = &setting {
                let found = self.resolve_host_addresses(name, PEERS_PORT).await.unwrap_or_default();
                let mut state = lock(&self.public_address.state);
                if state.setting == setting && !state.record_lookup_result(name, &found) {
                    // The resolver may be this daemon, which starts to answer a moment later.
                    pause = retry;
                    retry = Backoff::new(Duration::from_secs(1), PUBLIC_ADDRESS_RETRY_DELAY_MAX)
                        .next_delay(retry);
                }
                self.beacon_due.notify_one();
            }
            if timeout(pause, self.public_address.due.notified()).await.is_ok() {
                retry = Duration::from_secs(1);
            }
        }
    }
}

impl PublicAddressState {
    /// Records the result of a lookup. Returns whether it has a usable address.
    fn record_lookup_result(&mut self, name: &Name, found: &[SocketAddr]) -> bool {
        let usable = || {
            found
                .iter()
                .map(|found| found.ip().to_canonical())
                .filter(|ip| is_usable_by_others(*ip))
        };
        // The lowest address, since resolvers rotate the records.
        let lowest =
            [usable().filter(IpAddr::is_ipv4).min(), usable().filter(IpAddr::is_ipv6).min()];
        let ips: Vec<IpAddr> = lowest.into_iter().flatten().collect();
        if !ips.is_empty() {
            (self.ips, self.failure) = (ips, None);
            return true;
        }
        let failure = PeerProblem::PublicAddressUnresolved { name: name.clone() };
        if self.failure.replace(failure.clone()).is_none() {
            tracing::warn!("{failure}");
        }
        false
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_failed_lookup_keeps_the_last_addresses() {
        let mut state = PublicAddressState::default();
        let name = Name::parse("home.example").unwrap();
        let mut check = |found: &[&str], expect: &str, is_usable: bool| {
            let found = found.iter().map(|ip| SocketAddr::new(ip.parse().unwrap(), 1));
            assert_eq!(state.record_lookup_result(&name, &found.collect::<Vec<_>>()), is_usable);
            assert_eq!(state.failure.is_none(), is_usable);
            assert_eq!(format!("{:?}", state.ips), expect);
        };
        check(&["127.0.1.1"], "[]", false);
        check(&["2001:db8::1", "192.0.2.9", "192.0.2.7"], "[192.0.2.7, 2001:db8::1]", true);
        check(&[], "[192.0.2.7, 2001:db8::1]", false);
        check(&["192.0.2.8"], "[192.0.2.8]", true);
    }
}
