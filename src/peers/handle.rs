//! A handle to the peers, which may start later than the daemon.
//!
//! Peers start after the logs of large pages are loaded. Until then a query for a missing page
//! waits.

use std::sync::{Arc, Mutex, OnceLock};

use djdns_dns::{Fetch, MissingPage, fetch::FetchFuture};
use tokio::sync::watch;

use super::{PeersService, dht::BootstrapResolver};

/// A handle to the peers, which is empty until they have started or are known to be off.
pub struct PeersHandle {
    peers: OnceLock<Option<Arc<PeersService>>>,
    is_set: watch::Sender<bool>,
    upstreams: Mutex<Option<BootstrapResolver>>,
}

impl Default for PeersHandle {
    fn default() -> PeersHandle {
        PeersHandle {
            peers: OnceLock::new(),
            is_set: watch::Sender::new(false),
            upstreams: Mutex::default(),
        }
    }
}

impl PeersHandle {
    /// Sets the peers, or `None` if there are none. Only the first call counts.
    pub fn set(&self, peers: Option<Arc<PeersService>>) {
        let _ = self.peers.set(peers);
        self.is_set.send_replace(true);
        self.apply_bootstrap_resolver();
    }

    /// Sets the upstream resolvers, before or after the peers have started.
    pub fn set_bootstrap_resolver(&self, upstreams: BootstrapResolver) {
        *super::lock(&self.upstreams) = Some(upstreams);
        self.apply_bootstrap_resolver();
    }

    fn apply_bootstrap_resolver(&self) {
        let upstreams = super::lock(&self.upstreams).clone();
        if let Some((peers, upstreams)) = self.get().zip(upstreams) {
            peers.set_bootstrap_resolver(upstreams);
        }
    }

    /// Whether it is not known yet if this node has peers.
    pub fn is_starting(&self) -> bool {
        self.peers.get().is_none()
    }

    /// The peers, once they have started.
    pub fn get(&self) -> Option<&PeersService> {
        self.peers.get()?.as_deref()
    }
}

impl Fetch for PeersHandle {
    fn is_worth_waiting(&self, lacking: &MissingPage) -> bool {
        match self.peers.get() {
            None => true,
            Some(peers) => peers.as_ref().is_some_and(|peers| peers.is_worth_waiting(lacking)),
        }
    }

    fn wait(&self, lacking: MissingPage) -> FetchFuture<'_> {
        Box::pin(async move {
            // The sender lives as long as `self`, so this cannot fail.
            let _ = self.is_set.subscribe().wait_for(|is_set| *is_set).await;
            match self.get() {
                Some(peers) if peers.is_worth_waiting(&lacking) => peers.wait(lacking).await,
                _ => false,
            }
        })
    }
}
