//! Local names, and the steps by which this machine decides who answers a name, as plain data.

use djdns_page::{name::Name, record::RecordType};

/// A name with records in the settings or in the hosts file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalEntry {
    /// A name, or a wildcard.
    pub owner: Name,
    /// Whether it is in `[overrides]`. Otherwise it is in the hosts file.
    pub is_configured: bool,
    pub wins_over_pages: bool,
    /// Whether it has the address 0.0.0.0 or `::`.
    pub is_block: bool,
    pub records: Vec<LocalRecord>,
}

/// One record of a [`LocalEntry`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LocalRecord {
    pub rtype: RecordType,
    /// In seconds.
    pub ttl: u32,
    pub rdata: Vec<u8>,
}

/// Something of this machine that covers a name, and what became of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DecisionStep {
    pub cause: StepCause,
    pub outcome: StepOutcome,
}

/// What covers a name. A domain covers itself and all names below it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StepCause {
    Entry(LocalEntry),
    /// The user's exception for this domain.
    Exception(Name),
    /// The user's block of this domain.
    Block(Name),
    /// The forwarding rule for this domain.
    Rule(Name),
    /// The name is the host of an upstream or of a list.
    NeededHost,
    /// A list has the name, or this domain above it.
    List {
        source: String,
        listed: Name,
        is_exception: bool,
    },
}

/// What became of a [`StepCause`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StepOutcome {
    Decides,
    /// An earlier step has decided.
    Overruled,
    LosesToPage,
    /// It is a block, and blocking is paused.
    Paused,
    /// It is not meant for the one who asks.
    NotForAsker,
}
