//! The calls about news for members.

use djdns_base::key::PublicKey;

use crate::{
    control::call::declare_calls,
    news::{ClubNews, NewsSection},
};

declare_calls! {
    /// Replies with the node's count of changes, once it differs from `known` or the time is over. It waits at most a minute.
    AwaitChange { known: Option<u64>, milliseconds: u64 } -> u64;
    /// These sections of the news for these keys, in the same order.
    ListNews { keys: Vec<PublicKey>, sections: Vec<NewsSection> } -> Vec<ClubNews>;
}
