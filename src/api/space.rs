//! What uses the disk, and which files have too few copies.

use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SpaceReport {
    /// Measured on request, or if the disk is small.
    pub disk: Option<DiskUse>,
    pub copies: Vec<ReplicationWarning>,
}

/// Bytes on the disk of the data directory.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct DiskUse {
    /// With the index.
    pub pages: u64,
    /// With the files of tasks.
    pub music: u64,
    pub sites: u64,
    pub free: u64,
    /// The free space that downloads leave.
    pub reserve: u64,
}

impl DiskUse {
    pub fn is_free_space_low(&self) -> bool {
        self.free < 2 * self.reserve
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ReplicationWarning {
    /// Tracks that exactly one running machine is known to keep.
    SingleCopies { page: Name, tracks: usize },
    /// This machine has no space for its share.
    Full { page: Name },
    /// This machine hosts the page, and its user has not agreed to keep music.
    NotAgreed { page: Name },
}
