//! The calls that move this machine's settings to a page's successor.

use djdns_base::{id::Id, key::PublicKey};

use crate::{
    carry_over::{CarryOverReport, PredecessorAndSuccessor, PredecessorPresence},
    control::call::declare_calls,
};

declare_calls! {
    /// Moves what this machine has.
    CarryOver { old: String, new: String } -> CarryOverReport;
    /// Does the same only if participants of the old page have founded the new page.
    CarryOverIfRenewed { old: Id, new: Id } -> Option<CarryOverReport>;
    /// The pages before and after a page on this machine.
    FindNeighbors { page: Id } -> PredecessorAndSuccessor;
    /// A member's settings on the page before a page.
    FindEarlierPresence { page: Id, member: PublicKey } -> Option<PredecessorPresence>;
}
