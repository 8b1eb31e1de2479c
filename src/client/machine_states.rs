//! The machines of a club's members, as the terminal and the console list them: which are on, and at which address.

use std::net::IpAddr;

use djdns_base::key::PublicKey;
use djdns_daemon::certificate::machine_addresses;

use super::{Client, MemberMachine, MemberMachines, Peers, signing};

/// The members whose machines are listed (choice: each member costs a call).
pub const MEMBERS_LISTED_MAX: usize = 64;

pub struct MemberMachineStatus {
    pub member: PublicKey,
    pub machine: MemberMachine,
    /// `None` without peer connections.
    pub is_on: Option<bool>,
    /// The address at which this machine reaches it directly.
    pub address: Option<IpAddr>,
}

impl MemberMachineStatus {
    fn new(
        member: PublicKey,
        machine: MemberMachine,
        peers: Option<&Peers>,
    ) -> MemberMachineStatus {
        let peer =
            peers.and_then(|peers| peers.connected.iter().find(|peer| peer.key == machine.node));
        let address = match peers
            .and_then(|peers| peers.listening.first())
            .filter(|_| machine.is_this)
        {
            Some(listener) if listener.ip().is_unspecified() => {
                [IpAddr::from([0; 4]), listener.ip()].into_iter().flat_map(machine_addresses).next()
            }
            Some(listener) => Some(listener.ip()),
            None => peer.and_then(|peer| peer.address).map(|address| address.ip().to_canonical()),
        };
        MemberMachineStatus {
            member,
            is_on: peers.map(|_| machine.is_this || peer.is_some()),
            machine,
            address,
        }
    }

    /// Such as "on at 192.0.2.7".
    pub fn describe_state(&self) -> Option<String> {
        Some(match (self.is_on?, self.address) {
            (true, Some(address)) => format!("on at {address}"),
            (true, None) => "on".to_owned(),
            (false, _) => "not connected".to_owned(),
        })
    }
}

impl Client {
    pub fn machine_states(
        &mut self,
        page: &str,
        members: &[PublicKey],
    ) -> Vec<MemberMachineStatus> {
        let peers = self.peers().ok().filter(|peers| !peers.listening.is_empty());

        let mut states = Vec::new();
        for member in members.iter().take(MEMBERS_LISTED_MAX) {
            let Ok(draft) = signing::fetch_draft_unchecked(self, page, member, Vec::new(), 0)
            else {
                continue;
            };
            let machines = MemberMachines::from_draft(&draft, *member).machines;
            states.extend(
                machines
                    .into_iter()
                    .map(|machine| MemberMachineStatus::new(*member, machine, peers.as_ref())),
            );
        }
        states
    }
}
