//! Portal mode: the network's own resolvers replace the default upstreams and validation, so that a login page can open.
//!
//! It is a [`ForwardingState`] of its own, so new rules end it. Its answers lose AD and get a TTL of zero: neither djdns nor a client
//! caches them. Nothing that arrives from the network calls this module.

use std::sync::{
    Arc, MutexGuard,
    atomic::{AtomicBool, Ordering},
};

use djdns_base::{time::Tick, util::mutex::lock};

use super::ForwardingState;
use crate::{
    Upstream, Upstreams,
    forward::{Forward, Rules, reply::KeptResponse},
};

/// What a network in portal mode remembers.
pub(super) struct PortalModeState {
    /// The settings that apply again afterwards.
    suspended: Upstreams,
    /// On the clock of the caller, which ends portal mode.
    until: Tick,
}

/// Why portal mode would change nothing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortalUnavailable {
    NoResolver,
    /// The network's resolvers are the upstreams, and nothing is validated.
    NotNeeded,
}

impl Forward {
    /// Turns portal mode on, or moves its deadline.
    pub fn start_portal_mode(&self, until: Tick) -> Result<(), PortalUnavailable> {
        let current = lock(&self.0.network);
        let suspended =
            current.portal.as_ref().map_or(&current.upstreams, |portal| &portal.suspended).clone();

        let mut network = current.with_upstreams(portal_upstreams(&suspended)?);
        network.portal = Some(PortalModeState { suspended, until });
        self.replace_network(current, network);
        Ok(())
    }

    /// Ends portal mode if `is_due` accepts its deadline. Returns whether it has ended.
    pub fn end_portal_mode_if(&self, is_due: impl FnOnce(Tick) -> bool) -> bool {
        let current = lock(&self.0.network);
        let Some(portal) = current.portal.as_ref().filter(|portal| is_due(portal.until)) else {
            return false;
        };

        let network = current.with_upstreams(portal.suspended.clone());
        self.replace_network(current, network);
        true
    }

    /// The resolvers and the deadline of portal mode, if it is on.
    pub fn portal_mode_status(&self) -> Option<(Vec<Upstream>, Tick)> {
        let network = self.current_network();
        let until = network.portal.as_ref()?.until;
        Some((network.upstreams.usual().to_vec(), until))
    }

    /// Whether portal mode is off, and would change where names go or how they are checked.
    pub fn can_start_portal(&self) -> bool {
        let network = self.current_network();
        network.portal.is_none() && portal_upstreams(&network.upstreams).is_ok()
    }

    /// A flag that is set while portal mode is on.
    pub fn portal_flag(&self) -> Arc<AtomicBool> {
        self.0.is_portal_on.clone()
    }

    /// Replaces the network without handing on its cache. A caller that has read it holds the lock, so no new rules are lost.
    pub(in crate::forward) fn replace_network(
        &self,
        mut current: MutexGuard<'_, Arc<ForwardingState>>,
        network: ForwardingState,
    ) {
        self.0.is_portal_on.store(network.portal.is_some(), Ordering::Relaxed);
        let old = std::mem::replace(&mut *current, Arc::new(network));
        drop(current);

        self.0.changes.fetch_add(1, Ordering::Relaxed);
        old.cancel_running_queries();
    }
}

impl ForwardingState {
    fn with_upstreams(&self, upstreams: Upstreams) -> ForwardingState {
        ForwardingState::new(Rules { upstreams, roots: self.roots.clone() }, self.ambient)
    }
}

/// The settings of portal mode. Rules stay, so that their domains never reach the network's resolver.
fn portal_upstreams(configured: &Upstreams) -> Result<Upstreams, PortalUnavailable> {
    let resolvers = &configured.home.resolvers;
    if resolvers.is_empty() {
        return Err(PortalUnavailable::NoResolver);
    }
    if configured.validation.is_none() && configured.usual() == resolvers.as_slice() {
        return Err(PortalUnavailable::NotNeeded);
    }

    let mut upstreams = configured.clone().with_default(resolvers.clone());
    upstreams.validation = None;
    Ok(upstreams)
}

/// An answer in portal mode.
pub(super) fn mark_untrusted(mut kept: KeptResponse) -> KeptResponse {
    for record in kept.answer.iter_mut().chain(&mut kept.authority) {
        record.ttl = 0;
    }
    KeptResponse { authentic: false, ..kept }
}

#[cfg(test)]
mod tests {
    use djdns_page::name::Name;

    use super::*;
    use crate::{Resolver, forward::Ambient};

    fn upstream(text: &str) -> Upstream {
        text.parse().unwrap()
    }

    fn rules(default: &str, announced: &[&str]) -> Rules {
        let rule = (Name::parse("corp.example").unwrap(), vec![upstream("10.0.0.1")]);
        let mut upstreams = Upstreams::new(vec![upstream(default)], vec![rule]);
        upstreams.home.resolvers = announced.iter().copied().map(upstream).collect();
        Rules { upstreams, ..Rules::default() }
    }

    fn forwarder(default: &str, announced: &[&str]) -> Forward {
        Forward::new(rules(default, announced), Ambient { now: || 0, random: || [0; 5] })
    }

    fn upstream_of(forward: &Forward, name: &str) -> String {
        forward.current_network().upstreams.for_name(Name::parse(name).unwrap().wire())[0]
            .to_string()
    }

    #[test]
    fn portal_mode_replaces_only_default_upstreams() {
        let forward = forwarder("192.0.2.53", &["192.168.1.1"]);
        forward.start_portal_mode(Tick(5)).unwrap();
        assert_eq!(upstream_of(&forward, "www.example"), "192.168.1.1");
        assert_eq!(upstream_of(&forward, "www.corp.example"), "10.0.0.1");

        // A second start keeps the suspended settings, and the first deadline no longer ends it.
        forward.start_portal_mode(Tick(9)).unwrap();
        assert!(!forward.end_portal_mode_if(|until| until == Tick(5)));

        let epoch = forward.epoch();
        assert!(forward.end_portal_mode_if(|until| until == Tick(9)));
        assert_eq!(upstream_of(&forward, "www.example"), "192.0.2.53");
        assert_ne!(forward.epoch(), epoch);
    }

    #[test]
    fn new_rules_end_portal_mode() {
        let forward = forwarder("192.0.2.53", &["192.168.1.1"]);
        forward.start_portal_mode(Tick(5)).unwrap();
        forward.set_rules(rules("192.0.2.54", &["192.168.1.1"]));

        assert_eq!(forward.portal_mode_status(), None);
        assert!(!forward.end_portal_mode_if(|_| true));
        assert_eq!(upstream_of(&forward, "www.example"), "192.0.2.54");
    }

    #[test]
    fn portal_mode_needs_another_resolver() {
        let start =
            |announced: &[&str]| forwarder("192.168.1.1", announced).start_portal_mode(Tick(5));
        assert_eq!(start(&[]), Err(PortalUnavailable::NoResolver));
        assert_eq!(start(&["192.168.1.1"]), Err(PortalUnavailable::NotNeeded));
    }
}
