//! How many things a change adds, removes and replaces.

use serde::{Deserialize, Serialize};

/// Numbers of albums or files.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ChangeCounts {
    pub added: usize,
    pub changed: usize,
    pub removed: usize,
}

impl ChangeCounts {
    pub fn sum(self) -> usize {
        self.added + self.changed + self.removed
    }
}
