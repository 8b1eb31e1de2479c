//! Finds the pages in which this host's addresses differ from its settings (D6).

use djdns_api::problem::{PeerProblem, Problem};
use djdns_governance::{machines::MachineList, presence::Presence, statement::Statement};
use djdns_node::Node;
use djdns_peers::PeersService;

use super::survey::NodeSurvey;

/// The daemon has no participant's key, so it cannot write the addresses itself.
pub(crate) fn find_problems(survey: &NodeSurvey<'_>) -> Vec<Problem> {
    let Some(configured) = survey.api.peers().map(PeersService::addresses_for_presence) else {
        return Vec::new();
    };
    let node = survey.node;
    let key = node.key();

    let mut problems = Vec::new();
    for page in
        survey.own.iter().filter(|page| page.is_named(&key) && !page.page().is_demonstration())
    {
        // A presence lists the machines on which the participant's key was used.
        let members = page.members_with_machine(&key);
        let presences = members
            .iter()
            .filter_map(|member| page.presence(member))
            .filter_map(Statement::as_presence);
        let own = presences.filter(|presence| {
            presence.own_node() == Some(key)
                && MachineList::from_presence(presence).get(&key.raw()).is_some()
        });
        let is_current =
            own.map(|presence| are_addresses_current(node, presence, &configured)).max();

        if is_current == Some(false) {
            let page = page.page().name().clone();
            problems.push(PeerProblem::HostAddressOutdated { page }.into());
        }
    }
    problems
}

/// Whether `djdns host` would write the same addresses. The expiry of a beacon does not count.
fn are_addresses_current(node: &Node, presence: &Presence, configured: &[String]) -> bool {
    let mut updated = presence.clone();
    updated.set_addresses(configured);

    let meaning = |entry: String| {
        node.verified_beacons().read(&entry).map(|beacon| beacon.addresses().to_vec()).ok_or(entry)
    };
    presence.addresses().into_iter().map(meaning).eq(updated.addresses().into_iter().map(meaning))
}
