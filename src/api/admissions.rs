//! How far the admission of new participants has come (G4, G14).

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

/// The open operations that admit participants or end the founding of a page.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct OpenAdmissions {
    /// While the page is being founded, only the additions that the founder has approved.
    pub additions: Vec<OpenAddition>,
    /// The operation that lowers the founder's power to 1.
    pub handover: Option<Id>,
    /// The participants that have voted on the handover.
    pub handover_voters: Vec<RawKey>,
}

/// An open operation that adds a participant with power 1.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OpenAddition {
    pub operation: Id,
    pub key: RawKey,
    /// The participants that have approved it.
    pub approved_by: Vec<RawKey>,
}

/// A page whose next addition has its votes, and waits for the nodes of earlier newcomers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DelayedAdmissions {
    pub page: Name,
    pub selector: String,
    /// The first newcomers without a node, and the number of the rest.
    pub newcomers: Vec<PublicKey>,
    pub more: usize,
}
