//! Reasons why a page is not synced, with their messages, which [`super::Event`] carries.

use djdns_base::{
    id::Id,
    util::message::{Message, display_message, message, step},
};
use djdns_governance::light_seal::LightProofError;
use djdns_page::name::Name;

use crate::limits::WANTS_MAX;

/// Why a page is not synced.
pub enum SyncError<'a> {
    /// The state has more bytes than the user allows.
    OverLimit { max: u64 },
    /// The state has more bytes than a page that only a query asks for may have.
    OverLimitOnDemand { name: &'a Name, page: Id, max: u64 },
    /// A peer's seals do not continue this node's seals.
    OtherHistory { cause: &'a str },
    /// The user has decided against a peer's seal at this height.
    DecidedAgainst { height: u64 },
    /// A light copy cannot follow the newest seal.
    LightCopyStuck(LightProofError),
    /// The newest seal of a light copy is not due yet.
    SealAhead,
    /// A stored page has outgrown the user's limit.
    Outgrown { bytes: u64, max: u64 },
    /// No peer has the page.
    NoSource,
    /// Peers have the page, but do not send it.
    Withheld,
    /// The parts of a snapshot form no tree.
    MalformedSnapshot,
    /// Too many other pages are being looked up.
    TooManyLookups,
    /// The page has another name than its link.
    OtherName { name: &'a Name, linked_as: &'a Name },
    /// A demonstration page is never fetched.
    Demonstration,
}

display_message!(SyncError<'_>);

impl SyncError<'_> {
    pub fn message(&self) -> Message {
        use SyncError::*;
        match self {
            OverLimit { max } => message!("it is larger than its limit of {max} bytes"),
            OverLimitOnDemand { name, page, max } => {
                message!("it is larger than {max} bytes, the limit for a page that is fetched on demand")
                    .step(step!(["djdns page join {name} {page}"] " fetches it"))
                    .joined(". ")
            }
            OtherHistory { cause } => {
                message!("a peer follows another history of this page, which is ignored: {cause}")
                    .step(step!("If that history may be correct, ask a member for the known seal in her " ["djdns page show PAGE"]))
                    .step(step!(["djdns page choose PAGE HEIGHT:SEAL"] " keeps or fetches the history with that seal"))
            }
            DecidedAgainst { height } => {
                message!("this node's operator decided against the peer's seal at height {height}")
            }
            SealAhead => message!("its newest seal is dated ahead of this machine's clock"),
            Outgrown { bytes, max } => {
                message!("the page is too large: it has {bytes} bytes, and its size limit is {max}")
            }
            NoSource => message!("no peer has it"),
            Withheld => message!("peers report that they have the page, but none sends it"),
            MalformedSnapshot => {
                message!("the page's snapshot is malformed: its parts form no valid tree")
            }
            TooManyLookups => message!("this node is already searching for {WANTS_MAX} other pages")
                .step("Try again later")
                .joined(". "),
            OtherName { name, linked_as } => {
                message!("the page's name is `{name}`, but the link to it says `{linked_as}`")
            }
            Demonstration => message!(
                "it is a demonstration page. Its secret keys are public, so it is never fetched from peers"
            ),
            LightCopyStuck(cause) => message!("{cause}"; "The light copy stays at its seal")
                .step(step!(["djdns page forget"] " deletes it, so that it is fetched again"))
                .joined(". "),
        }
    }
}
