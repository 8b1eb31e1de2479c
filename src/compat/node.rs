//! Released methods of [`Node`] that have been renamed.

use crate::{content::replicas::Keep, control::request::Failure, id::Id, node::Node};

#[doc(hidden)]
impl Node {
    #[deprecated(note = "internal to the node; use `djdns::client`")]
    pub fn keep(&self, page: &Id, keep: Option<Keep>) -> Result<(), Failure> {
        self.set_keep(page, keep)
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
