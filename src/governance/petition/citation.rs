//! The citation of a request in the reason of a ballot: who asked, her words, and whether a rule voted (G13).
//!
//! Petitions are no part of a page, so this is how every voter and the history learn of them. A citation is the voter's claim.

use djdns_base::{id::Id, key::PublicKey};
use serde::{Deserialize, Serialize};

use super::Petition;

/// A voter's statement that the operations of a ballot carry out a request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestCitation {
    /// The id of the request's first petition.
    pub request: Id,
    pub requester: PublicKey,
    /// Whether the requester owns the name. `None` if the name has no owner.
    pub from_owner: Option<bool>,
    /// Whether the voter's machine cast the ballot without a person.
    pub by_rule: bool,
    /// Whether the request brings the page in line with a zone file.
    pub is_zone_file: bool,
    /// The requester's words. A ballot quotes them on one line, as far as they fit.
    pub words: String,
}

impl RequestCitation {
    /// Cites a request for a name without an owner, for a person's ballot.
    pub fn from_petition(petition: &Petition) -> RequestCitation {
        let message = petition.message();
        RequestCitation {
            request: petition.id(),
            requester: petition.author(),
            from_owner: None,
            by_rule: false,
            is_zone_file: message.is_zone_file,
            words: message.words,
        }
    }
}
