//! Finds out whose machine shares a service, and whether that machine is away (W4).

use std::time::Duration;

use super::shares;
use crate::{
    api::trace::{MachineState, ServiceMachine},
    daemon::handlers::{Api, quorum::Attendance},
    features::services::{
        Target,
        limits::{SERVICE_AWAY_AFTER, SERVICE_JUST_PARTED},
        node::only_member,
    },
    governance::{Governance, operation::Register},
    key::PublicKey,
    node::Node,
};

/// The machine of a service. `None` if its page is not stored here, or its key is invalid. May block.
pub(crate) fn of(api: Api<'_>, target: &Target) -> Option<ServiceMachine> {
    let node = api.node;
    let (page, key) = (node.page(&target.page)?, PublicKey::admit(target.node).ok()?);
    let member = member(node, &page, target);
    let owner = member.and_then(|it| Some(page.presence(&it)?.as_presence()?.name()?.to_owned()));
    if key == node.key() {
        let share = node.services().get(&target.name);
        let is_shared = share.is_some();
        let is_listening = share.is_some_and(|share| shares::report(node, share).is_listening);
        return Some(ServiceMachine {
            owner,
            state: MachineState::Here { is_shared, is_listening },
        });
    }
    let Some(peers) = api.peers() else {
        return Some(ServiceMachine { owner, state: MachineState::Unknown });
    };
    let (attendance, now) = (Attendance::of(api), node.timestamp());
    let sighting = Sighting {
        is_connected: peers.is_connected(&key),
        is_there: attendance.is_there(&page, &key) == Some(true),
        parted: peers.parted_at(&key).map(|time| now.since(time)),
        seen: attendance.last_met(&page, &key).map(|time| now.since(time)),
        has_listened: node.has_listened(&target.page),
        is_host: node.is_hosted(&page),
    };
    Some(ServiceMachine { owner, state: sighting.state() })
}

/// The only member who has named the machine. Otherwise the member who set the service's name.
fn member(node: &Node, page: &Governance, target: &Target) -> Option<PublicKey> {
    if let Some(only) = only_member(page, &target.node) {
        return Some(only.author());
    }
    let owner = target.name.relative_to(page.page().name()).ok()?;
    Some(node.stored_statement(&target.page, &page.version(&Register::Entry(owner)))?.author())
}

/// This node's knowledge of another machine. Times are seconds ago.
#[derive(Clone, Copy, Default)]
struct Sighting {
    is_connected: bool,
    /// Whether it was connected a moment ago, or its signatures arrive through other peers.
    is_there: bool,
    /// The end of its last connection since this daemon started.
    parted: Option<Duration>,
    seen: Option<Duration>,
    /// Whether this node has had the time to find it.
    has_listened: bool,
    /// Whether this node hosts the page, and so stays connected with the members' machines.
    is_host: bool,
}

impl Sighting {
    fn state(self) -> MachineState {
        let has_just_parted = self.parted.is_some_and(|ago| ago < SERVICE_JUST_PARTED);
        let is_overdue = |ago: Duration| self.is_host || ago >= SERVICE_AWAY_AFTER;
        if self.is_connected || self.is_there && !has_just_parted {
            MachineState::On
        } else if self.parted.is_some() || self.has_listened && self.seen.is_some_and(is_overdue) {
            MachineState::Away { seconds: self.seen.map(|ago| ago.as_secs()) }
        } else {
            MachineState::Unknown
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_machine_is_away_only_with_evidence() {
        let (unseen, away) = (Sighting::default(), MachineState::Away { seconds: Some(5) });
        let seen = Sighting { seen: Some(Duration::from_secs(5)), ..unseen };
        let parted = Sighting { parted: Some(Duration::from_secs(5)), is_there: true, ..seen };
        for (sighting, state) in [
            (parted, away),
            (Sighting { is_connected: true, ..parted }, MachineState::On),
            (Sighting { parted: Some(Duration::from_secs(500)), ..parted }, MachineState::On),
            (Sighting { has_listened: true, is_host: true, ..seen }, away),
            (Sighting { is_host: true, ..seen }, MachineState::Unknown),
            (Sighting { has_listened: true, ..seen }, MachineState::Unknown),
            (Sighting { has_listened: true, is_host: true, ..unseen }, MachineState::Unknown),
        ] {
            assert_eq!(sighting.state(), state);
        }
    }
}
