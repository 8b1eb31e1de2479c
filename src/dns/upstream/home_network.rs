//! The resolvers and search domains of the current network. `forward::home` decides what they are used for.

use djdns_page::name::Name;

use super::Upstream;

/// What the current network announces.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HomeNetwork {
    /// Its resolvers, whether or not they are upstreams or may be asked. None has a loopback address.
    pub resolvers: Vec<Upstream>,
    /// The resolvers and default upstreams that are part of this network, and so may know its names.
    pub nearby: Vec<Upstream>,
    /// The search domains whose names belong to the home.
    pub domains: Vec<Name>,
    /// All other search domains.
    pub public_domains: Vec<Name>,
    /// The setting `network-resolver`.
    pub consent: Option<bool>,
}
