//! The part of invitations that concerns the network: hints for a new invitation, and meeting the node that invited (D8).

use djdns_api::limits::JOIN_LOOKED_EVERY;
use djdns_base::{id::Id, time::Timestamp};
use djdns_beacon::{
    Beacon, Invitation, PeerSource, hints::ConnectionHints, ticket::InvitationTicket,
};
use djdns_discovery::limits::MEETINGS_MAX;
use djdns_node::dht_memory::AcceptedInvitation;
use djdns_os::clock;
use djdns_sync::Input;

use super::{PeersService, doorbell::DialTarget};
use crate::limits::{INVITATION_ADDRESS_TIMEOUT, INVITATION_INTRODUCER_TIMEOUT};

impl PeersService {
    /// The hints for an invitation. Waits a few seconds for the public address if the node is just entering the DHT.
    pub fn invitation_hints(&self, page: &Id) -> ConnectionHints {
        let shared = &self.shared;
        let is_reachable = || shared.reachability().is_reachable == Some(true);
        // Introducers are found a moment after the DHT is joined, if there are any.
        let time_limit = || {
            if shared.dht.is_joined() {
                INVITATION_INTRODUCER_TIMEOUT
            } else {
                INVITATION_ADDRESS_TIMEOUT
            }
        };
        let is_waiting =
            || shared.dht.is_bootstrapping(time_limit()) || shared.is_bootstrapping_ipv6();
        while is_waiting() && !is_reachable() && shared.introducers().is_empty() {
            shared.wait_for_change(JOIN_LOOKED_EVERY);
        }
        let introducers = if is_reachable() { Vec::new() } else { shared.introducer_addresses() };
        // Even a reachable node may be behind another router when the invitation is used.
        let issue = || InvitationTicket::issue(&shared.node.key, page, Timestamp(clock::now()));
        let ticket = shared.dht.is_usable().then(issue);
        ConnectionHints { introducers, dht_nodes: shared.dht_nodes_for_invitation(), ticket }
    }

    /// Polls the doorbell more often for a while, because an invitation was handed out.
    pub fn expect_callers(&self) {
        self.shared.doorbell.expect_callers();
        self.shared.dht.wake();
    }

    /// Begins to meet the node that invited, in the background. False: the DHT cannot help with that.
    pub fn accept_invitation(&self, invitation: &Invitation, hints: ConnectionHints) -> bool {
        let shared = self.shared.clone();
        let beacon = invitation.beacon.clone().filter(|beacon| beacon.key() != shared.node.key());
        let inviter = beacon.as_ref().map(Beacon::key);
        shared.dht.record_invitation(invitation.page, inviter, hints.dht_nodes);
        if let Some((inviter, ticket)) = inviter.zip(hints.ticket) {
            let page = invitation.page;
            shared.update_stored_dht_state(|memory| {
                memory.invitations.retain(|known| (known.page, known.inviter) != (page, inviter));
                memory.invitations.insert(0, AcceptedInvitation { page, inviter, ticket });
                memory.invitations.truncate(MEETINGS_MAX);
            });
            // The inviter rings back if a port search is needed (D10).
            shared.doorbell.expect_callers();
        }
        let is_usable = shared.dht.is_usable();
        // An expired beacon still names the key by which the DHT finds the present addresses.
        let Some(beacon) = beacon else { return is_usable };
        let callee = DialTarget::from_beacon(&beacon);
        shared.queue.push_input(Input::Found { beacon, how: PeerSource::Told });
        if is_usable {
            shared.start_rendezvous(callee.clone(), true);
        }
        let meet = async move { shared.connect_via_introducers(&hints.introducers, &callee).await };
        self.shared.runtime.spawn(meet);
        is_usable
    }

    /// Whether the DHT is joined or about to be, so that waiting for a page may be of use.
    pub fn is_in_dht(&self) -> bool {
        self.shared.dht.is_usable()
            || self.shared.has_only_ipv6() && !self.shared.introducers().is_empty()
    }
}
