//! Failures and notes about the owners of names.

use super::client::ClientError;
use crate::{
    governance::owners::{direct::Companion, plan::Obstacle, rule::Reason},
    id::Id,
    key::PublicKey,
    page::name::{Name, Owner},
};

pub(crate) enum OwnerError {
    /// A request is left out of a batch.
    LeftOut {
        page: String,
        request: Id,
        obstacle: Box<Obstacle>,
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

pub(crate) enum OwnerNote {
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
    VoteCovers(Companion),
    Approved {
        page: Name,
        request: Id,
        name: Owner,
    },
    NeedsPerson {
        page: Name,
        request: Id,
        reason: Reason,
    },
    NoRequestsArrive {
        page: Name,
    },
}

impl From<OwnerError> for ClientError {
    fn from(error: OwnerError) -> ClientError {
        if let OwnerError::LeftOut { obstacle, .. } = &error
            && let Obstacle::Unchanged(name) = &**obstacle
        {
            return ClientError::Unchanged { name: name.to_string() };
        }
        ClientError::refused(error)
    }
}
