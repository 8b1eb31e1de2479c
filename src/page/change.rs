//! Changes of single records, as a node is asked to make them or as a comparison finds them.

use serde::{Deserialize, Serialize};

use super::{name::Name, record::RecordType};

/// How a file or a record differs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ChangeKind {
    Added,
    Changed,
    Removed,
}

/// One change of a name's records (RFC 2136 section 2.5).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RecordUpdate {
    Add { name: Name, rtype: RecordType, ttl: u32, rdata: Vec<u8> },
    DeleteSet(Name, RecordType),
    DeleteName(Name),
    DeleteRecord(Name, RecordType, Vec<u8>),
}

impl RecordUpdate {
    /// The name that it changes.
    pub fn name(&self) -> &Name {
        match self {
            RecordUpdate::Add { name, .. }
            | RecordUpdate::DeleteSet(name, _)
            | RecordUpdate::DeleteName(name)
            | RecordUpdate::DeleteRecord(name, ..) => name,
        }
    }

    /// The type that it changes. None if it deletes all types.
    pub fn rtype(&self) -> Option<RecordType> {
        match self {
            RecordUpdate::Add { rtype, .. }
            | RecordUpdate::DeleteSet(_, rtype)
            | RecordUpdate::DeleteRecord(_, rtype, _) => Some(*rtype),
            RecordUpdate::DeleteName(_) => None,
        }
    }
}
