//! The files in a node's content store, such as songs and the attachments of tasks.

use djdns_base::id::Id;
use serde::{Deserialize, Serialize};

/// A stored file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AddedFile {
    pub content: Id,
    pub size: u64,
    pub root: Id,
}
