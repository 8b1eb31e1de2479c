//! The marks by which moderators sort waiting requests (G15).

use serde::{Deserialize, Serialize};

use super::Petition;
use crate::{governance::owners::Standing, id::Id, key::PublicKey};

/// The kind of decision that a waiting request needs. Each request has one mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    New,
    FromOwner,
    /// For a free name that another key has requested too.
    Contested,
    NoOwner,
    NotFromOwner,
    /// From the owner, but not newer than the owner's last applied request.
    Outdated,
    /// To become a participant, or to replace a lost key.
    Join,
}

/// Another waiting request for the same name, or for a name above or below it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Related {
    pub id: Id,
    pub author: PublicKey,
}

impl Mark {
    pub(crate) const ALL: [Mark; 7] = [
        Mark::New,
        Mark::FromOwner,
        Mark::Contested,
        Mark::NoOwner,
        Mark::NotFromOwner,
        Mark::Outdated,
        Mark::Join,
    ];

    /// The mark in options, addresses and JSON.
    pub(crate) fn word(self) -> &'static str {
        match self {
            Mark::New => "new",
            Mark::FromOwner => "from-owner",
            Mark::Contested => "contested",
            Mark::NoOwner => "no-owner",
            Mark::NotFromOwner => "not-from-owner",
            Mark::Outdated => "outdated",
            Mark::Join => "join",
        }
    }

    pub(crate) fn parse(word: &str) -> Option<Mark> {
        Mark::ALL.into_iter().find(|mark| mark.word() == word)
    }
}

impl Petition {
    /// `None` if it is decided, or waits only on other nodes.
    pub(crate) fn mark(&self) -> Option<Mark> {
        if self.joins_as.is_some() {
            return self.is_pending().then_some(Mark::Join);
        }
        Some(match self.standing? {
            Standing::Free if self.related.iter().any(|it| it.author != self.author) => {
                Mark::Contested
            }
            Standing::Free => Mark::New,
            Standing::FromOwner | Standing::HandsOver(_) | Standing::GivesUp => Mark::FromOwner,
            Standing::Outdated => Mark::Outdated,
            Standing::Unowned | Standing::CannotBeOwned => Mark::NoOwner,
            Standing::NotFromOwner(_) | Standing::WritesOwner => Mark::NotFromOwner,
        })
    }
}
