//! The calls about the rights that people and machines hold.

use djdns_base::{id::Id, key::PublicKey};
use djdns_page::entry::Rdata;

use crate::{
    control::call::declare_calls,
    grants::{
        AccessGrant, EndsDraft, GrantFilter, GrantList, MemberGrants, RemovedMemberGrants,
        WaitingEnds,
    },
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
    /// What a removed member surely holds, without the names whose end `signer` has approved.
    ListUnendedGrants { page: Id, member: PublicKey, signer: PublicKey } -> Vec<AccessGrant>;
    /// What `author` proposes before she proposes to remove these members.
    DraftEnds { page: String, author: PublicKey, members: Vec<PublicKey> } -> Vec<EndsDraft>;
    /// What `voter` approves together with these removals.
    ListWaitingEnds { page: Id, voter: PublicKey, removals: Vec<Id> } -> Vec<WaitingEnds>;
    /// Keeps signed approvals of the ends until the removal is sealed.
    HoldBallots { ends: WaitingEnds, ballots: Vec<Rdata> } -> ();
}
