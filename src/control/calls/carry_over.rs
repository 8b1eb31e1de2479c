//! The calls that move this machine's settings to a page's successor.

use crate::{
    api::{
        carry_over::{
            CarryOverAnswer, CarryOverReport, CarryOverRequest, PredecessorAndSuccessor,
            PredecessorPresence,
        },
        internal::{InternalAnswer, InternalRequest},
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
};

declare_calls! {
    internal;
    carry(old: &str, new: &str) -> CarryOverReport
        = InternalRequest::CarryOver(CarryOverRequest::Carry { old: old.into(), new: new.into() }),
        InternalAnswer::CarryOver(CarryOverAnswer::Carried(Some(carried))) => *carried;
    carry_if_renewed(old: Id, new: Id) -> Option<CarryOverReport>
        = InternalRequest::CarryOver(CarryOverRequest::CarryIfRenewed { old, new }),
        InternalAnswer::CarryOver(CarryOverAnswer::Carried(carried)) => carried.map(|carried| *carried);
    neighbors(page: Id) -> PredecessorAndSuccessor = InternalRequest::CarryOver(CarryOverRequest::Neighbors { page }),
        InternalAnswer::CarryOver(CarryOverAnswer::Neighbors(neighbors)) => neighbors;
    earlier_presence(page: Id, member: PublicKey) -> Option<PredecessorPresence>
        = InternalRequest::CarryOver(CarryOverRequest::EarlierPresence { page, member }),
        InternalAnswer::CarryOver(CarryOverAnswer::EarlierPresence(earlier)) => earlier.map(|earlier| *earlier);
}
