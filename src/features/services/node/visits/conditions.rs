//! Notices that the result of a trial no longer holds, because another program listens on the share's port (W4).

use std::net::{IpAddr, Ipv4Addr};

use djdns_api::features::services::share::Share;
use djdns_os::{port_helper, tcp_owner::ListenerId};

use crate::api::local_listeners;

/// The state of this machine when a trial began.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct TrialConditions {
    /// The socket that gets the visitors. `None` if the share leads to another machine, or if nothing listens.
    pub listener: Option<ListenerId>,
    /// Whether the machine had no network yet, so that the trial could come only from loopback.
    lacks_address: bool,
}

impl TrialConditions {
    /// May block.
    pub(crate) fn observe(share: &Share) -> TrialConditions {
        let listener = local_listeners(share).next();
        TrialConditions { listener, lacks_address: listener.is_some() && !has_network_address() }
    }

    /// Whether a trial would still meet the same program, and could learn no more about it. May block.
    pub(crate) fn still_hold(self, share: &Share) -> bool {
        self.listener == local_listeners(share).next()
            && !(self.lacks_address && has_network_address())
    }
}

/// An address of this machine that is not loopback, in the family of `like`.
pub(crate) fn find_network_address(like: IpAddr) -> Option<IpAddr> {
    let interfaces = if_addrs::get_if_addrs().ok()?;
    let addresses = interfaces
        .iter()
        .filter(|interface| !interface.is_loopback() && !interface.is_link_local());
    // Ports of the https gateway's address are redirected to djdns.
    addresses
        .map(if_addrs::Interface::ip)
        .find(|address| address.is_ipv4() == like.is_ipv4() && !port_helper::is_gateway(*address))
}

fn has_network_address() -> bool {
    find_network_address(Ipv4Addr::LOCALHOST.into()).is_some()
}

#[cfg(test)]
mod tests {
    use std::net::TcpListener;

    use djdns_page::name::Name;

    use super::*;

    #[test]
    fn a_trial_holds_only_for_the_listener_that_it_met() {
        let first = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = first.local_addr().unwrap();
        let share = Share::of_port(Name::parse("a.club").unwrap(), address.port());
        let conditions = TrialConditions::observe(&share);
        assert!(conditions.still_hold(&share));

        drop(first);
        assert!(!conditions.still_hold(&share));
    }
}
