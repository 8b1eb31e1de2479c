//! What a change does to answers that its own records do not show.

use djdns_page::{name::Name, record::RecordType};
use serde::{Deserialize, Serialize};

/// Names whose answers a change alters in the same way.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SideEffect {
    pub kind: SideEffectKind,
    /// The first names, and the number of the rest.
    pub names: Vec<Name>,
    pub more: usize,
}

/// What happens to the names of a [`SideEffect`], in the order in which a voter should read it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum SideEffectKind {
    /// As [`SideEffectKind::WildcardEnds`], and the names get no records in place of these types.
    WildcardLost { wildcard: Name, types: Vec<RecordType> },
    /// A new NS, DNAME or PAGE record hides their records. A linked page has other records for them, or none.
    Hidden { at: Name, by: RecordType },
    /// A new link hides their records, and the linked page is not on this machine.
    Unchecked { at: Name },
    /// They point to a name that loses its records in one of these ways.
    DeadTarget { target: Name },
    /// Their records answer again, because the NS, DNAME or PAGE record above them goes.
    Revealed { at: Name, by: RecordType },
    /// They no longer exist, so a wildcard answers at and below them.
    WildcardGained { wildcard: Name },
    /// They begin to exist, so a wildcard no longer answers at or below them (RFC 4592 section 2.2).
    WildcardEnds { wildcard: Name },
    /// A new link hides their records, and the linked page has the same records.
    Moved { at: Name },
    /// The rest, if a change has more kinds of effects than are listed.
    Other { has_loss: bool },
}

impl SideEffectKind {
    /// Whether the names lose records that they are answered with now.
    pub fn is_loss(&self) -> bool {
        use SideEffectKind::*;
        match self {
            WildcardLost { .. } | Hidden { .. } | Unchecked { .. } | DeadTarget { .. } => true,
            Revealed { .. } | WildcardGained { .. } | WildcardEnds { .. } | Moved { .. } => false,
            Other { has_loss } => *has_loss,
        }
    }
}
