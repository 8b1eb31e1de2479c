//! The answer for a name, the pages that lead to it, and why it is answered so.

use djdns_base::id::Id;
use djdns_page::{
    name::{Name, Owner},
    record::RecordType,
};
use serde::{Deserialize, Serialize};

use super::problem::{Problem, StaleReason};
use crate::proposal::Proposal;

/// The response to a query.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LookupResult {
    pub name: Name,
    pub rtype: RecordType,
    pub code: ResponseCode,
    pub records: Vec<AnswerRecord>,
    pub status: AnswerStatus,
    /// `None` if a page answers, or djdns itself.
    pub forwarded: Option<ForwardTrace>,
    pub is_fresh: bool,
    /// The pages from the anchor down to the name.
    pub pages: Vec<LookupPathPage>,
    /// The name servers of a delegation.
    pub referral: Vec<String>,
    pub notes: Vec<AnswerNote>,
}

/// A DNS response code.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum ResponseCode {
    /// The name exists. It may have no record of the requested type.
    NoError,
    /// The name does not exist.
    NxDomain,
    /// The name cannot be resolved now.
    ServFail,
    /// Another code, by its mnemonic.
    Other(String),
}

/// A record in an answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnswerRecord {
    /// The owner name.
    pub name: Name,
    /// The record type.
    pub rtype: RecordType,
    /// The time to live, in seconds.
    pub ttl: u32,
    /// The data as in a zone file, such as `192.0.2.1`.
    pub data: String,
}

/// Where an answer comes from, and whether it can still change without a new vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AnswerStatus {
    /// A seal has made the entry final.
    Final,
    /// The entry has enough votes, but a competing change can still replace it.
    NotFinal,
    /// Several changes of the name compete.
    Contested,
    /// No page has the name.
    NotFound,
    /// The name is outside the pages, so upstream resolvers answer it.
    OutsidePages,
    /// This version reports no such status.
    Unknown,
}

/// How a name outside the pages was answered.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ForwardTrace {
    pub origin: AnswerOrigin,
    /// The upstream resolver that answered, and the age of its answer in seconds.
    pub by: Option<(String, u32)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AnswerOrigin {
    /// The configuration or the hosts file.
    Override,
    /// The user or a list blocks the name, or a name behind its aliases.
    Blocked,
    Cache,
    /// An expired answer in the cache.
    Expired,
    Upstream,
    /// No upstream resolver answered.
    Failed,
}

/// A remark about an answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AnswerNote {
    /// The text of an extended DNS error in the response (RFC 8914).
    Extended(String),
    NoPage,
    /// No upstream resolver was queried, as was requested.
    Offline,
    /// No upstream resolver was queried, because no daemon runs.
    NoDaemon,
    /// A light copy has no entry for the name, but cannot see whether names are below it.
    MayBeAbsent,
    /// A light copy has applied a wildcard that other names between it and this name would hide.
    FarWildcard,
}

/// A page on the path from the anchor to a name.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct LookupPathPage {
    pub name: Name,
    pub page: Id,
    pub is_light: bool,
    pub height: u64,
    pub seal: Id,
    pub strength_bp: u16,
    pub coherence_bp: u16,
    pub stale: Option<StaleReason>,
    /// The lowest height at which two of its seals contradict each other (T4).
    pub forked: Option<u64>,
    pub proof: LinkProofResult,
    /// The operation that set the linking or answering entry, if that entry is not final.
    pub operation: Option<Id>,
}

/// The result of verifying the link from the page above (T2, P9).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LinkProofResult {
    /// The page is trusted, and needs no link.
    Anchor,
    /// The link is in a verified bucket of the light copy above.
    InBucket {
        parent: Name,
    },
    NotFinal {
        parent: Name,
    },
    Final {
        parent: Name,
        state_root: Id,
    },
    NoParent {
        parent: Name,
    },
    OtherPage {
        parent: Name,
    },
    /// The proof against the parent's state root is refused.
    Refused {
        cause: String,
    },
}

impl LinkProofResult {
    pub fn is_valid(&self) -> bool {
        !matches!(
            self,
            LinkProofResult::NoParent { .. }
                | LinkProofResult::OtherPage { .. }
                | LinkProofResult::Refused { .. }
        )
    }
}

/// Why a name is answered as it is.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NameExplanation {
    pub name: Name,
    /// The page that answers for the name, and its entry that does.
    pub page: Option<LookupPathPage>,
    pub owner: Option<Owner>,
    pub status: AnswerStatus,
    /// `None` if upstream resolvers are asked.
    pub code: Option<ResponseCode>,
    pub reasons: Vec<AnswerReason>,
    /// Operations on the entry, and operations that change who may decide about the page.
    pub operations: Vec<Proposal>,
}

/// One step of an explanation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AnswerReason {
    /// A stored page would answer the name if a link led to it.
    Unlinked {
        page: Name,
        id: Id,
    },
    /// These resolvers are asked. `from` is the file or option that names them.
    Upstreams {
        upstreams: Vec<String>,
        from: String,
    },
    LightCopy {
        page: Name,
        has_records: bool,
    },
    /// As [`AnswerNote::FarWildcard`].
    FarWildcard,
    /// The text of an extended DNS error in the response (RFC 8914).
    Extended(String),
    /// A wildcard, delegation or DNAME provides the answer.
    Inherited {
        page: Name,
        owner: Owner,
    },
    /// A wildcard does not answer, because `existing` is the name or lies between them. `used` is at or below `existing`, and has records.
    BlockedWildcard {
        wildcard: Name,
        existing: Name,
        used: Name,
    },
    /// The entry is final. `set_by` is `None` if the page was founded with it.
    Final {
        page: Name,
        owner: Owner,
        set_by: Option<Id>,
    },
    NotFinal {
        page: Name,
        owner: Owner,
        ttl_max: u32,
    },
    Contested {
        page: Name,
        owner: Owner,
    },
    NoEntry {
        page: Name,
        owner: Owner,
    },
    /// The operation with this index changes the entry, or the participants of the page `roster_of`.
    Operation {
        index: usize,
        roster_of: Option<Name>,
    },
    Stale {
        page: Name,
        reason: StaleReason,
    },
    /// The link from this page to the next is not final.
    LinkNotFinal {
        page: Name,
    },
    Problem(Problem),
    /// The result of validating the address of a name outside the pages.
    Dnssec {
        verdict: DnssecVerdict,
        /// The verified zones from the trust anchor down, each with the tags of its keys. A zone without keys is proved to be unsigned.
        zones: Vec<(Name, Vec<u16>)>,
    },
    /// A page delegates the name. `response` is the server that answered a query for its address, and the code.
    Delegated {
        zone: Name,
        servers: Vec<Name>,
        response: Option<(String, ResponseCode)>,
    },
    /// A delegated server has answered for this name, which is outside its zone.
    ForeignRecords {
        server: String,
        name: Name,
    },
    /// The answering page, or a link on the way to it, is part of the demonstration.
    Demonstration {
        is_only_link: bool,
    },
}

/// The result of DNSSEC validation.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum DnssecVerdict {
    Secure,
    /// The answer is given without AD.
    Insecure,
    /// A rule names the upstream resolvers, so the answer is not validated.
    Ruled,
    /// `dnssec-exempt` has the name's domain.
    Exempt,
    /// The name belongs to a private network, so the answer needs no signature.
    Private,
    /// `cause` is the validator's error, as it prints.
    Bogus {
        cause: String,
    },
    Unanswered,
}

impl NameExplanation {
    /// Whether a page of the demonstration answers.
    pub fn is_made_up(&self) -> bool {
        let is_demonstration = |reason: &AnswerReason| {
            matches!(reason, AnswerReason::Demonstration { is_only_link: false })
        };
        self.reasons.iter().any(is_demonstration)
    }

    /// The operation that set the name's records, if they are final.
    pub fn set_by(&self) -> Option<Id> {
        self.reasons.iter().find_map(|reason| match reason {
            AnswerReason::Final { set_by, .. } if self.status == AnswerStatus::Final => *set_by,
            _ => None,
        })
    }
}
