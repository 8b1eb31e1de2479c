//! Problems of sites.

use serde::{Deserialize, Serialize};

/// Why a part of a site is not on this machine.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum MissingPart {
    /// The daemon is stopping.
    Stopping,
    /// Peers are off.
    PeersOff,
    /// None of the connected peers has it.
    NoSource { connected: usize },
    /// It is still being fetched.
    Late,
    /// The disk space for sites is used up.
    NoSpace,
}
