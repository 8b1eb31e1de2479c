//! Released methods of [`Node`] that have been renamed, or that return sentences.

use crate::{
    api::{page::PageCondition, request::Failure},
    content::replicas::Keep,
    governance::Governance,
    id::Id,
    node::Node,
};

#[doc(hidden)]
impl Node {
    pub fn awaited_words(&self, page: &Governance) -> Option<String> {
        PageCondition { damage: None, awaited_seal: self.awaited_seal(page) }
            .describe_awaited_seal()
    }

    pub fn forked_words(&self, id: &Id) -> Option<String> {
        self.fork_problem(id).map(|problem| problem.to_string())
    }

    pub fn cut(&self, id: &Id) -> Option<String> {
        self.torn_log_notice(id).map(|notice| notice.to_string())
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn keep(&self, page: &Id, keep: Option<Keep>) -> Result<(), Failure> {
        self.set_keep_policy(page, keep)
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn save_asked(&self, at_once: bool) {
        self.save_query_times(at_once);
    }

    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn hidden(&self) -> Vec<String> {
        self.view_problems().iter().map(ToString::to_string).collect()
    }

    #[deprecated(note = "the daemon does this itself")]
    pub fn hear_first(&self) {
        self.start_seal_delay();
    }
}
