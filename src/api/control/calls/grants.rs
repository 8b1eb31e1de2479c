//! The calls about the rights that people and machines hold.

use djdns_base::{id::Id, key::PublicKey};

use crate::{
    control::call::declare_calls,
    grants::{GrantFilter, GrantList, MemberGrants, RemovedMemberGrants},
};

declare_calls! {
    /// What people and machines hold.
    ListGrants { filter: GrantFilter } -> GrantList;
    /// What a present or former member holds in the page and below it, and the other members' listings of her machines.
    ListMemberGrants { page: String, member: PublicKey } -> MemberGrants;
    /// What the members who were removed lately still hold.
    ListRemovedMemberGrants { page: String } -> Vec<RemovedMemberGrants>;
    /// Which of these proposals are no longer open.
    SelectEndedProposals { page: Id, proposals: Vec<Id> } -> Vec<Id>;
}
