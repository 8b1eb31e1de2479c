//! Whether a zone file comes from the page's usual job.

use djdns_base::key::PublicKey;
use serde::{Deserialize, Serialize};

/// How the author of a zone file stands to the zone files that a page has granted, as far as one host knows them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ZoneSenderStatus {
    /// She has sent the last granted zone file.
    Usual,
    /// This other key has sent the last granted zone file.
    InsteadOf(PublicKey),
    /// No zone file was granted.
    First,
}
