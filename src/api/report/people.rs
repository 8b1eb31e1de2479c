//! Notifies people of their removal.

use serde::{Deserialize, Serialize};

/// A page in which a key no longer takes part.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Removed {
    pub page: String,
    /// The operation, its author, and when it became final.
    pub id: String,
    pub by: String,
    pub time: u64,
    /// The reason that the author gave; may be empty.
    pub reason: String,
    /// The key that took its place, if the operation replaced it.
    #[serde(default)]
    pub replaced_by: Option<String>,
}
