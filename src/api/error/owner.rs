//! Failures and notes about the owners of names.

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::owners::{
    direct::OwnerRecordChange, plan::RequestSkipReason, rule::ManualReviewReason,
};
use djdns_page::name::{Name, Owner};

use super::client::ClientError;

pub enum OwnerError {
    /// A request is left out of a batch.
    LeftOut {
        page: String,
        request: Id,
        obstacle: Box<RequestSkipReason>,
    },
    /// A request to join is proposed by itself.
    JoinInBatch {
        page: String,
        request: Id,
    },
    /// The removal of a name's owner needs a second slot.
    NoSlotForOwner {
        name: Owner,
    },
    /// The key cannot hand this name over, or give it up.
    NotOwner {
        name: Owner,
        owner: Option<PublicKey>,
    },
    AlreadyOwner {
        name: Owner,
    },
}

pub enum OwnerNote {
    /// A moderator grants a request that is not from this owner.
    NotFromOwner {
        request: Id,
        owner: PublicKey,
    },
    /// A moderator grants a request that is older than the last applied request.
    Outdated {
        request: Id,
    },
    OwnerRemoved {
        name: Owner,
    },
    VoteCovers(OwnerRecordChange),
    Approved {
        page: Name,
        request: Id,
        name: Owner,
    },
    NeedsPerson {
        page: Name,
        request: Id,
        reason: ManualReviewReason,
    },
    NoRequestsArrive {
        page: Name,
    },
}

impl From<OwnerError> for ClientError {
    fn from(error: OwnerError) -> ClientError {
        if let OwnerError::LeftOut { obstacle, .. } = &error
            && let RequestSkipReason::Unchanged(name) = &**obstacle
        {
            return ClientError::Unchanged { name: name.to_string() };
        }
        ClientError::refused(error)
    }
}
