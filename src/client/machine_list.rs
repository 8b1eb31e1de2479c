//! Edits the list of machines in a participant's presence (G6).

use djdns_api::{draft::Draft, error::action::ActionError, machines::default_name};
use djdns_base::key::{PublicKey, RawKey};
use djdns_governance::{
    machines::{ListedMachine, MachineLane, MachineList},
    presence::Presence,
};

use super::{Result, signing};

/// The key of this node.
pub(super) fn own_node_key(draft: &Draft) -> Result<RawKey> {
    Ok(draft.node.ok_or(ActionError::NoNodeKey)?)
}

/// Lists this machine, if the list has space. A demonstration key is public, and has no machines of its own.
pub(super) fn add_this_machine(draft: &Draft, presence: &mut Presence) {
    let is_demonstration =
        PublicKey::admit(presence.participant).is_ok_and(|key| signing::is_demo_key(&key));
    if let Some(node) = draft.node.as_ref().filter(|_| !is_demonstration) {
        let stamp = presence.sequence;
        add_machine(draft, presence, node, default_name(), stamp);
    }
}

/// Lists a machine that is not listed yet. Returns `false` if the list is full.
pub(super) fn add_machine(
    draft: &Draft,
    presence: &mut Presence,
    node: &RawKey,
    name: &str,
    stamp: u64,
) -> bool {
    let mut list = MachineList::from_presence(presence);
    if list.get(node).is_some() {
        return true;
    }
    let mut lane = MachineLane::for_unlisted_machine(&draft.page, &presence.participant, node);
    // The sealing machine has been using its derived lane.
    if !presence.node.contains(node) {
        let others = list.machines.iter().map(|machine| &machine.node).chain(&presence.node);
        let taken: Vec<MachineLane> =
            others.map(|other| MachineLane::for_machine(&draft.page, presence, other)).collect();
        lane = lane.pick_in_widest_gap(&taken);
    }
    let is_inserted = list.insert(ListedMachine {
        node: *node,
        lane,
        added: stamp,
        named: stamp,
        name: name.to_owned(),
    });
    list.write_to_presence(presence);
    is_inserted
}

/// Removes a machine for good.
pub(super) fn remove_machine(presence: &mut Presence, node: &RawKey) {
    let mut list = MachineList::from_presence(presence);
    list.remove(node, presence.sequence);
    list.write_to_presence(presence);
}
