//! Reports about the owners of names (G15).

use djdns_base::key::PublicKey;
use djdns_governance::{owners::OwnerRegistry, petition::edit::Edit};
use djdns_page::entry::Rdata;
use serde::{Deserialize, Serialize};

/// The undecided requests to a page whose authors are recorded as owners.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct UndecidedOwnerPetitions {
    /// The signed petitions, each with the edit that the node finds for it.
    pub petitions: Vec<(Rdata, Edit)>,
    /// Covers the names of these petitions.
    pub registry: OwnerRegistry,
    /// The participants who have a machine.
    pub moderators: Vec<PublicKey>,
    /// Whether requests from other machines arrive at this node.
    pub receives_requests: bool,
}
