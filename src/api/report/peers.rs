//! Reports on peers: which are connected, how each was found, and how far their pages are.
//!
//! Their field names are those of `--json`.

use std::net::SocketAddr;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp, util::serde_text};
use djdns_beacon::{PeerSource, web_address::WebAddress};
use djdns_page::name::Name;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize, Serializer};

/// A connected peer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Peer {
    pub key: PublicKey,
    #[serde(with = "serde_text::address")]
    #[schemars(with = "String")]
    pub address: SocketAddr,
    /// Whether this node opened the connection.
    pub outbound: bool,
    /// How it was first found. `None` until the sync engine knows the peer.
    #[serde(serialize_with = "serialize_discovery")]
    #[schemars(with = "String")]
    pub found: Option<PeerSource>,
    /// Program and version that the peer reports.
    pub program: String,
    pub round_trip_seconds: f64,
    /// Seconds without a message or an owed answer, if longer than normal.
    pub silent_seconds: Option<u64>,
    pub connected_seconds: u64,
    pub bytes_in: u64,
    pub bytes_out: u64,
    /// Pages that both nodes follow.
    pub pages: Vec<SharedPage>,
    /// Score from 0 to 100. Peers with a higher score are asked first.
    pub credit: u32,
    /// Protocol violations and their number.
    pub faults: Vec<(String, u32)>,
    /// Its clock minus this machine's, in seconds, as it reported last.
    pub clock_off_seconds: Option<i64>,
}

/// JSON has an empty string for `None`.
fn serialize_discovery<S: Serializer>(
    found: &Option<PeerSource>,
    serializer: S,
) -> Result<S::Ok, S::Error> {
    match found {
        None if serializer.is_human_readable() => serializer.serialize_str(""),
        found => found.serialize(serializer),
    }
}

/// A page that the peer follows as well.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SharedPage {
    pub page: Name,
    pub page_id: Id,
}

/// A peer that lied provably, and is not contacted again (T5).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Liar {
    pub key: PublicKey,
    pub what: String,
    pub when: Timestamp,
}

/// The answer to `djdns connect`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct ConnectReport {
    pub key: PublicKey,
    #[serde(serialize_with = "serde_text::one")]
    #[schemars(with = "String")]
    pub address: DialledAddress,
    /// Whether the peer was connected before.
    pub before: bool,
}

/// Where a peer was reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DialledAddress {
    Socket(#[serde(with = "serde_text::address")] SocketAddr),
    Web(WebAddress),
}

/// A page that peers have and this node lacks, and in which a key takes part (N10).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct OfferedPage {
    pub page: Name,
    pub page_id: Id,
    /// The key that takes part.
    pub key: PublicKey,
    /// Number of connected peers that have the page.
    pub peers: usize,
    /// The id of another page, which this name comes from now and which would lose it.
    pub replaces: Option<Id>,
}

/// The state of a page compared with that of connected peers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Alongside {
    /// Connected peers that follow the page.
    pub peers: usize,
    /// Peers among these that have not answered for long. Their state is unknown.
    pub silent: usize,
    /// Peers among these that answer, but have another history of the page.
    pub elsewhere: usize,
    /// Whether the page is in sync with all other peers among these.
    pub in_step: bool,
    /// The highest seal that one of these peers reports.
    pub best_height: Option<u64>,
    /// Announced statements that are missing here.
    pub lacking: usize,
    /// Progress of a running state transfer, in thousandths.
    pub fetched_thousandths: Option<u32>,
    /// A seal that is held back until it is due.
    pub postponed: Option<PostponedSeal>,
}

/// A seal that is held back until it is due (T7).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct PostponedSeal {
    pub height: u64,
    /// The time in the seal.
    pub time: Timestamp,
    /// True if it is the newest seal here and peers hold it back. False if this node holds it back.
    pub here: bool,
}
