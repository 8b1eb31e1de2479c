//! The marks by which moderators sort waiting requests (G15).

use serde::{Deserialize, Serialize};

use super::Petition;
use crate::{api::links::SealChange, governance::owners::AuthorRelation, id::Id, key::PublicKey};

/// The kind of decision that a waiting request needs. Each request has one mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mark {
    New,
    FromOwner,
    /// For a free name that another key has requested too.
    Contested,
    NoOwner,
    NotFromOwner,
    /// From the owner, but not newer than the owner's last applied request. Also a known seal that another request brings.
    Outdated,
    /// Not from the owner, but it only moves a link's known seal forward in the history that this machine follows.
    ProvedSeal,
    /// It removes a link's known seal, or names a seal that this machine cannot prove.
    UnprovedSeal,
    /// To become a participant, or to replace a lost key.
    Join,
}

/// What the history of a linked page says about a request for its name (T9). It counts before the name's owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum LinkStanding {
    /// The request changes only the known seal, to a later seal of the history that this machine follows.
    FollowedSeal,
    /// This other request, or this open proposal, changes only the known seal too, to the same or a later seal.
    Covered(Id),
    /// The request is from the name's owner, who is no longer a member of the linked page.
    OwnerLeft,
    /// The request is from the name's owner, and replaces a known seal. This machine cannot tell whether she is still a member,
    /// because it has two histories of the linked page, or no whole copy.
    OwnerUnchecked,
}

/// Another waiting request for the same name, or for a name above or below it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Related {
    pub id: Id,
    pub author: PublicKey,
}

impl Mark {
    pub(crate) const ALL: [Mark; 9] = [
        Mark::New,
        Mark::FromOwner,
        Mark::Contested,
        Mark::NoOwner,
        Mark::NotFromOwner,
        Mark::Outdated,
        Mark::ProvedSeal,
        Mark::UnprovedSeal,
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
            Mark::ProvedSeal => "proved-seal",
            Mark::UnprovedSeal => "unproved-seal",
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

        let by_owner = self.mark_by_owner()?;
        let mut seals = self.checked_links.iter().filter_map(|link| link.seal);
        if seals.any(SealChange::is_risky) {
            return Some(Mark::UnprovedSeal);
        }

        Some(match self.link_standing {
            Some(LinkStanding::FollowedSeal) if by_owner != Mark::FromOwner => Mark::ProvedSeal,
            Some(LinkStanding::Covered(_)) => Mark::Outdated,
            Some(LinkStanding::OwnerLeft) => Mark::NotFromOwner,
            Some(LinkStanding::OwnerUnchecked) => Mark::UnprovedSeal,
            _ => by_owner,
        })
    }

    /// Whether the decision on another request settles this one.
    pub(crate) fn is_covered(&self) -> bool {
        matches!(self.link_standing, Some(LinkStanding::Covered(_)))
    }

    fn mark_by_owner(&self) -> Option<Mark> {
        Some(match self.standing? {
            AuthorRelation::Free if self.related.iter().any(|related| related.author != self.author) => {
                Mark::Contested
            }
            AuthorRelation::Free => Mark::New,
            AuthorRelation::FromOwner | AuthorRelation::HandsOver(_) | AuthorRelation::GivesUp => Mark::FromOwner,
            AuthorRelation::Outdated => Mark::Outdated,
            AuthorRelation::Unowned | AuthorRelation::CannotBeOwned => Mark::NoOwner,
            AuthorRelation::NotFromOwner(_) | AuthorRelation::WritesOwner => Mark::NotFromOwner,
        })
    }
}
