//! Failures and notes for the author of a request (G13).

use djdns_base::id::Id;
use djdns_page::name::Owner;

use super::client::ClientError;

pub enum RequestError {
    /// So many names would change.
    TooManyNames(usize),
    /// The same for a whole zone file.
    TooManyZoneChanges(usize),
    /// The copy of this page could not be compared with a peer.
    CopyUnconfirmed { page: String, has_daemon: bool },
    /// A zone file has a change that an open proposal makes too, and that proposal is defeated.
    Rejected { page: String, name: Owner, proposal: Id, objectors: Vec<Objector> },
    /// No host takes this request for a zone file. `reason` is in the words of one of them.
    NotTaken { request: Id, reason: String },
    /// A participant has refused this request for the same zone file.
    Refused { request: Id, objector: Objector },
}

/// A participant who is against a request.
pub struct Objector {
    pub name: String,
    /// May be empty.
    pub reason: String,
}

pub enum RequestNote {
    /// This undecided request has the change already.
    Repeated(Id),
    /// So many new requests take the place of these requests.
    Replaced { withdrawn: Vec<Id>, sent: usize },
    /// These requests are withdrawn, but their correction could not be sent.
    OnlyWithdrawn(Vec<Id>),
    /// The user's approval of this request now counts for another participant's equal proposal.
    ApprovalAdded { request: Id, proposal: Id },
}

impl From<RequestError> for ClientError {
    fn from(error: RequestError) -> ClientError {
        ClientError::refused(error)
    }
}
