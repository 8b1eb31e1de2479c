//! Portal mode, and what keeps names outside the pages from resolving safely.

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A change of portal mode, in which the network's resolver replaces the chosen upstreams and validation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PortalChange {
    /// Turns it on for this long from now, also if it is on already.
    Start(Duration),
    End,
}

/// Portal mode while it is on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PortalMode {
    pub resolvers: Vec<String>,
    pub time_left: Duration,
}

/// Why portal mode does not start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PortalError {
    /// The duration is zero or too long.
    Duration,
    /// The network announces no resolver.
    NoResolver,
    /// The network's resolvers are the upstreams, and nothing is validated.
    NotNeeded,
    /// The daemon that is the machine's nameserver does not admit this user.
    Denied,
}

/// A problem with names outside the pages.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PublicNamesProblem {
    /// No public name resolves, and the network may have a login page.
    MayBePortal,
    /// Portal mode is on, so public names are not protected.
    PortalMode(PortalMode),
    /// Upstreams respond, but none with answers that can be validated.
    NoValidAnswers,
    /// All upstreams respond with SERVFAIL, for different domains.
    OnlyServfail { upstreams: Vec<String> },
    /// The last signed addresses from an upstream were all forged.
    Forging { upstream: String },
    /// An upstream answers queries for names, but not for the root's keys.
    KeysWithheld { upstream: String },
    /// Responses had wrong or missing signatures in this network. A broken domain causes that too, so it is no warning.
    AnswersRefused { count: u64, ago: Duration },
}

impl PublicNamesProblem {
    /// Whether it means that no public name resolves.
    pub fn is_outage(&self) -> bool {
        use PublicNamesProblem::*;
        matches!(self, MayBePortal | NoValidAnswers | OnlyServfail { .. })
    }

    /// Whether it is only a fact, which needs no attention.
    pub fn is_harmless(&self) -> bool {
        matches!(self, PublicNamesProblem::AnswersRefused { .. })
    }
}
