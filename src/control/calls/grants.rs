//! The calls for the list of grants.

use crate::{
    api::{
        grants::{
            GrantFilter, GrantList, MemberGrants, MemberGrantsAnswer, MemberGrantsRequest,
            RemovedMemberGrants,
        },
        internal::{InternalAnswer, InternalRequest},
    },
    control::calls::declare_calls,
    id::Id,
    key::PublicKey,
};

declare_calls! {
    internal;
    list(of: GrantFilter) -> GrantList = InternalRequest::Grants(of), InternalAnswer::Grants(grants) => grants;
    holdings(page: &str, member: PublicKey) -> MemberGrants
        = InternalRequest::MemberGrants(MemberGrantsRequest::Holdings { page: page.into(), member }),
        InternalAnswer::MemberGrants(MemberGrantsAnswer::Holdings(holdings)) => holdings;
    left(page: &str) -> Vec<RemovedMemberGrants> = InternalRequest::MemberGrants(MemberGrantsRequest::Left { page: page.into() }),
        InternalAnswer::MemberGrants(MemberGrantsAnswer::Left(left)) => left;
    ended_proposals(page: Id, proposals: Vec<Id>) -> Vec<Id> = InternalRequest::MemberGrants(MemberGrantsRequest::Ended { page, proposals }),
        InternalAnswer::MemberGrants(MemberGrantsAnswer::Ended(ended)) => ended;
}
