//! Finds out whose machine shares a service, and whether that machine is away (W4).
//!
//! If it is away, a visitor is told after 2 s, without the usual long search. The members' machines stay connected, so they know when one
//! of them is off. A reader's machine knows that only for a minute after a call to that machine has failed.

use std::time::Duration;

use djdns_api::trace::{MachineState, ServiceMachine};
use djdns_base::key::PublicKey;
use djdns_governance::{Governance, operation::Register};
use djdns_handlers::{Api, quorum::NodeAttendance};
use djdns_node::Node;

use super::shares;
use crate::{
    ServiceTarget,
    limits::SERVICE_RECENT_DISCONNECT_WINDOW,
    node::{shared_services, sole_owner_presence},
    probe::ProgramState,
};

/// The machine of a service. `None` if its page is not stored here, or its key is invalid. May block.
pub fn find_service_machine(api: Api<'_>, target: &ServiceTarget) -> Option<ServiceMachine> {
    let node = api.node;
    let page = node.page(&target.page)?;
    let key = PublicKey::admit(target.node).ok()?;
    let member = find_machine_owner(node, &page, target);
    let owner =
        member.and_then(|member| Some(page.presence(&member)?.as_presence()?.name()?.to_owned()));
    if key == node.key() {
        let share = shared_services(node).get(&target.name);
        let is_shared = share.is_some();
        let is_listening =
            share.is_some_and(|share| shares::report_share(node, share).is_listening);
        return Some(ServiceMachine {
            owner,
            state: MachineState::Here { is_shared, is_listening },
        });
    }
    let Some(peers) = api.peers() else {
        return Some(ServiceMachine { owner, state: MachineState::Unknown });
    };
    let attendance = NodeAttendance::collect(api);
    let now = node.timestamp();
    let sighting = MachineLiveness {
        is_connected: peers.is_connected(&key),
        is_there: attendance.is_there(&page, &key) == Some(true),
        parted: peers.disconnected_at(&key).map(|time| now.since(time)),
        seen: attendance.last_met(&page, &key).map(|time| now.since(time)),
        has_listened: node.has_listened_long_enough(&target.page),
        call_failed: peers.dial_failed_at(&key).map(|time| now.since(time)),
        are_members: node.is_hosted(&page) && page.seating().includes_node(&key),
    };
    let program = api
        .daemon
        .filter(|_| sighting.is_connected)
        .and_then(|daemon| super::program_state::last_known_state(daemon, target));
    let state = match program {
        Some(ProgramState::NotListening) => MachineState::Closed { is_shared: true },
        Some(ProgramState::NotShared) => MachineState::Closed { is_shared: false },
        Some(ProgramState::Running) | None => sighting.state(),
    };
    Some(ServiceMachine { owner, state })
}

/// The only member who has named the machine. Otherwise the member who set the service's name.
fn find_machine_owner(node: &Node, page: &Governance, target: &ServiceTarget) -> Option<PublicKey> {
    if let Some(only) = sole_owner_presence(page, &target.node) {
        return Some(only.author());
    }
    let owner = target.name.relative_to(page.page().name()).ok()?;
    Some(node.stored_statement(&target.page, &page.version(&Register::Entry(owner)))?.author())
}

/// This node's knowledge of another machine. Times are seconds ago.
#[derive(Clone, Copy, Default)]
struct MachineLiveness {
    is_connected: bool,
    /// Whether it was connected a moment ago, or its signatures arrive through other peers.
    is_there: bool,
    /// The end of its last connection since this daemon started.
    parted: Option<Duration>,
    seen: Option<Duration>,
    /// Whether this node has had the time to find it.
    has_listened: bool,
    /// The last call that did not reach it.
    call_failed: Option<Duration>,
    /// Whether both machines belong to members of the page, and so stay connected. Other machines close spare connections.
    are_members: bool,
}

impl MachineLiveness {
    fn state(self) -> MachineState {
        let is_recent = |ago: Duration| ago < SERVICE_RECENT_DISCONNECT_WINDOW;
        let is_newest = |ago: &Duration| self.parted.is_none_or(|parted| *ago <= parted);
        let has_just_failed = self.call_failed.filter(is_newest).is_some_and(is_recent);
        let has_just_parted = self.are_members && self.parted.is_some_and(is_recent);
        let is_missed = self.parted.is_some() || self.has_listened && self.seen.is_some();

        if self.is_connected || self.is_there && !has_just_parted && !has_just_failed {
            MachineState::On
        } else if has_just_failed || self.are_members && is_missed {
            MachineState::Away { seconds: self.seen.map(|ago| ago.as_secs()) }
        } else {
            MachineState::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ago(seconds: u64) -> Option<Duration> {
        Some(Duration::from_secs(seconds))
    }

    #[test]
    fn a_member_is_away_only_with_evidence() {
        let away = MachineState::Away { seconds: Some(5) };
        let unseen = MachineLiveness { are_members: true, ..MachineLiveness::default() };
        let seen = MachineLiveness { seen: ago(5), ..unseen };
        let parted = MachineLiveness { parted: ago(5), is_there: true, ..seen };
        for (sighting, state) in [
            (parted, away),
            (MachineLiveness { is_connected: true, ..parted }, MachineState::On),
            (MachineLiveness { parted: ago(500), ..parted }, MachineState::On),
            (MachineLiveness { has_listened: true, ..seen }, away),
            (seen, MachineState::Unknown),
            (MachineLiveness { has_listened: true, ..unseen }, MachineState::Unknown),
        ] {
            assert_eq!(sighting.state(), state);
        }
    }

    #[test]
    fn a_closed_spare_connection_is_no_absence() {
        let closed = MachineLiveness {
            parted: ago(30),
            seen: ago(30),
            has_listened: true,
            ..MachineLiveness::default()
        };
        for (sighting, state) in [
            (closed, MachineState::Unknown),
            (
                MachineLiveness { parted: ago(9000), seen: ago(9000), ..closed },
                MachineState::Unknown,
            ),
            (
                MachineLiveness { call_failed: ago(5), ..closed },
                MachineState::Away { seconds: Some(30) },
            ),
            (MachineLiveness { call_failed: ago(40), ..closed }, MachineState::Unknown),
            (
                MachineLiveness { call_failed: ago(90), parted: None, ..closed },
                MachineState::Unknown,
            ),
        ] {
            assert_eq!(sighting.state(), state);
        }
    }
}
