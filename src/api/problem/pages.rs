//! Why a page is not sealed, is stale or is missing, and why a claimed name is not kept current.

use std::time::Duration;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::attestations::Stale;
use djdns_page::name::Name;
use djdns_sync::light_copy::Staleness;
use serde::{Deserialize, Serialize};

/// Why this node does not sign a seal that it could sign (S5, S6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum HeldBack {
    /// Another node has the same key, and votes with it.
    KeyUsedTwice,
    /// The node was restored from a backup, and may have voted since.
    Restored,
    /// The newest seal is so old that the clock may be wrong, and the next seal would end something.
    LongPause { days: u64 },
    /// This machine's clock is ahead of the clocks of most peers.
    ClockAhead,
    /// The node has signed a seal at `signed`, but the page is at `height` here.
    SignedAlready { signed: u64, height: u64 },
    /// The node has voted at `voted`, but the page is at `height` here.
    VotedAlready { voted: u64, height: u64 },
    /// The journal of the node's votes is malformed.
    JournalDamaged { cause: String },
    /// The journal cannot be read.
    JournalUnreadable { cause: String },
}

/// Why the answers of a page may be out of date (T6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum StaleReason {
    /// Two seals of this height contradict each other.
    Forked { height: u64 },
    /// Its log is being repaired up to this height.
    InRepair { fault: String, height: u64 },
    /// The seal that the user chose at a fork has not arrived.
    AwaitsChosenSeal { seal: Id, height: u64 },
    /// Its newest seal is dated in the future.
    Ahead { height: u64, sealed: Timestamp },
    /// Too few nodes confirm its newest seal. `last_seen` is a node that has a newer seal, if no such node is connected.
    Unconfirmed { reason: Stale, last_seen: Option<(PublicKey, Duration)> },
    /// It is a light copy.
    Light(Staleness),
}

/// How far a missing page is.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum FetchProgress {
    /// The last attempt failed. `is_retried` means that another follows.
    Failed { cause: String, is_retried: bool },
    /// It is arriving.
    Running { bytes: u64, thousandths: u32 },
    /// None of the connected peers has it.
    NoSource { connected: u64, is_in_dht: bool },
    /// This machine has only IPv6, and has found no peer.
    NoIpv4,
    /// This machine's system refuses to send to other nodes.
    SendsRefused,
    /// The way to a node drops large packets.
    PacketsTooLarge,
}

/// Why this machine cannot change the page of a claimed name, or a name in it (U1).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum NameProblem {
    /// The file of name keys cannot be read.
    KeysUnreadable { cause: String },
    /// The page of the name is missing or damaged.
    PageMissing { name: Name, page: Id },
    /// Another node seals the page. `is_trusted` means that no parent page links it.
    SealedElsewhere { name: Name, is_trusted: bool },
    /// This machine's public IPv4 address is not known yet.
    AddressUnknown,
    /// This machine has no public address.
    NoInternet,
    /// This machine has no local address.
    NoNetwork,
    /// The followed interface is absent or down, or has no address.
    NoInterfaceAddress { interface: String },
    /// The name has a CNAME record.
    Alias,
    /// The page refuses the change.
    Refused { cause: String },
}
