//! What an operation is about.

use djdns_base::id::Id;
use djdns_governance::operation::RosterChange;
use djdns_page::{name::Owner, record::RecordType};
use serde::{Deserialize, Serialize};

/// The subject of an operation, without the data of records.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OperationSubject {
    /// The types that it sets and removes are empty if the previous records are not known.
    Entry {
        owner: Owner,
        is_deletion: bool,
        set: Vec<RecordType>,
        removed: Vec<RecordType>,
    },
    Link {
        owner: Owner,
        page: Option<Id>,
    },
    Roster(Box<RosterChange>),
}
