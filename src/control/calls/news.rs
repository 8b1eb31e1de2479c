//! The calls about news for members.

use crate::{api::news::ClubNews, control::call::declare_calls, key::PublicKey};

declare_calls! {
    /// Replies with the node's count of changes, once it differs from `known` or the time is over. It waits at most a minute.
    AwaitChange { known: Option<u64>, milliseconds: u64 } -> u64;
    /// The news of the clubs of these keys. Without keys, the news for all members.
    ListNews { keys: Vec<PublicKey> } -> Vec<ClubNews>;
    /// The recent admissions and removals of these keys.
    ListMembershipNews { keys: Vec<PublicKey> } -> Vec<ClubNews>;
    /// The rejections of the proposals that these keys have open.
    ListObjections { keys: Vec<PublicKey> } -> Vec<ClubNews>;
    /// The rejections of these keys' recent proposals that have passed nevertheless.
    ListOutvotedObjections { keys: Vec<PublicKey> } -> Vec<ClubNews>;
    /// The recent changes that became final by an approval that one of these keys had taken back.
    ListOverriddenVotes { keys: Vec<PublicKey> } -> Vec<ClubNews>;
}
