//! Reports on peers: which are connected, how each was found, and how far their pages are.
//!
//! Plain data with stable field names, as in [`crate::api::report`]. Keys are `did:key:…`.

use serde::{Deserialize, Serialize};

/// Why a running daemon has no peers, and what to do. Every command that needs them says so.
pub(crate) const PEERS_OFF_MESSAGE: &str = "peer connections are off\n\
     Restart the daemon without `--listen off` or `listen = \"off\"` below [peers], or with a free port";

/// The answer to `djdns peers`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Peers {
    /// The key of this node, and the short form of its beacon (D1).
    pub node: String,
    pub beacon: Option<String>,
    /// Addresses for peers. Empty if peers are disabled or no port was available.
    pub listening: Vec<String>,
    /// Result of the port mapping on the router, as a sentence. `None` if none was requested.
    pub router: Option<String>,
    /// Whether nodes on this network find each other.
    #[serde(default)]
    pub finds_peers: bool,
    /// How the DHT is doing, as a clause. `None` if it is off.
    #[serde(default)]
    pub dht: Option<String>,
    pub peers: Vec<Peer>,
    /// Number of known peers that are not connected.
    pub known: usize,
    pub liars: Vec<Liar>,
    /// Hints for the operator, as sentences.
    pub remarks: Vec<String>,
}

/// A connected peer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Peer {
    pub key: String,
    pub address: String,
    /// Whether this node opened the connection.
    pub outbound: bool,
    /// How it was first found: `inbound`, `told`, `lan`, `broadcast`, `dht`, `page`, `exchange`,
    /// `remembered`.
    pub found: String,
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

impl Peer {
    /// The address for people. The port 0 marks the address of a relay, and the port 4 the other end of a stream.
    pub(crate) fn display_address(&self) -> String {
        match self.address.rsplit_once(':') {
            Some((relay, "0")) => format!("relay {relay}"),
            Some((end, "4")) => end.to_owned(),
            _ => self.address.clone(),
        }
    }
}

/// A page that the peer follows as well.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SharedPage {
    /// The page's name, or its id if it is not stored here.
    pub page: String,
    pub page_id: String,
}

/// A peer that lied provably, and is not contacted again (T5).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Liar {
    pub key: String,
    pub what: String,
    /// Seconds since 1970 (UTC).
    pub when: u64,
}

/// The answer to `djdns connect`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Connected {
    pub key: String,
    pub address: String,
    /// Whether the peer was connected before.
    pub before: bool,
}

/// The result of trusting a page that is not stored here.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Joining {
    /// `fetched`, `fetching`, or `wanted` if no reachable peer has the page.
    pub state: String,
    /// The state as a sentence.
    pub words: String,
}

super::states::states! {
    /// The state of a page that is being joined, in [`Joining::state`].
    JoinState {
        Fetched = "fetched",
        Fetching = "fetching",
        Wanted = "wanted",
    }
}

impl Joining {
    /// The state. A word of a newer version counts as wanted.
    pub(crate) fn state(&self) -> JoinState {
        JoinState::parse(&self.state).unwrap_or(JoinState::Wanted)
    }
}

/// A page that peers have and this node lacks, and in which a key takes part (N10).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OfferedPage {
    pub page: String,
    pub page_id: String,
    /// The key that takes part.
    pub key: String,
    /// Number of connected peers that have the page.
    pub peers: usize,
    /// The id of another page, which this name comes from now and which would lose it.
    pub replaces: Option<String>,
}

/// The section about peers in `djdns status`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Neighbourhood {
    pub listening: Vec<String>,
    /// Result of the port mapping on the router, as a sentence. `None` if none was requested.
    pub router: Option<String>,
    pub connected: usize,
    /// Pages that at least one connected peer follows, and how many of these pages are in sync with all of these
    /// peers.
    pub pages: usize,
    pub pages_in_step: usize,
    /// A summary sentence.
    pub words: String,
    /// Problems and what to do, as sentences.
    pub troubles: Vec<String>,
    /// How the DHT is doing, as a clause. `None` if it is off.
    #[serde(default)]
    pub dht: Option<String>,
    /// The facts that nodes that are no peers can learn about this node, as clauses.
    #[serde(default)]
    pub strangers: Vec<String>,
}

/// The state of a page compared with that of connected peers.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alongside {
    /// Connected peers that follow the page.
    pub peers: usize,
    /// Peers among these that have not answered for long. Their state is unknown.
    pub silent: usize,
    /// Peers among these that answer, but have another history of the page.
    #[serde(default)]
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
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostponedSeal {
    pub height: u64,
    /// The time in the seal, in seconds since 1970 (UTC).
    pub time: u64,
    /// True if it is the newest seal here and peers hold it back. False if this node holds it back.
    pub here: bool,
}
