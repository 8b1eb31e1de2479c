//! The marks by which moderators sort waiting requests (G15).

use djdns_base::{id::Id, key::PublicKey};
use djdns_governance::owners::AuthorRelation;
use serde::{Deserialize, Serialize};

use super::Petition;
use crate::links::KnownSealChange;

/// The kind of decision that a waiting request needs. Each request has one mark.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TriageMark {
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
pub enum LinkRequestStatus {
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
pub struct RelatedRequest {
    pub id: Id,
    pub author: PublicKey,
}

impl TriageMark {
    pub const ALL: [TriageMark; 9] = [
        TriageMark::New,
        TriageMark::FromOwner,
        TriageMark::Contested,
        TriageMark::NoOwner,
        TriageMark::NotFromOwner,
        TriageMark::Outdated,
        TriageMark::ProvedSeal,
        TriageMark::UnprovedSeal,
        TriageMark::Join,
    ];

    /// The mark in options, addresses and JSON.
    pub fn as_str(self) -> &'static str {
        match self {
            TriageMark::New => "new",
            TriageMark::FromOwner => "from-owner",
            TriageMark::Contested => "contested",
            TriageMark::NoOwner => "no-owner",
            TriageMark::NotFromOwner => "not-from-owner",
            TriageMark::Outdated => "outdated",
            TriageMark::ProvedSeal => "proved-seal",
            TriageMark::UnprovedSeal => "unproved-seal",
            TriageMark::Join => "join",
        }
    }

    pub fn parse(word: &str) -> Option<TriageMark> {
        TriageMark::ALL.into_iter().find(|mark| mark.as_str() == word)
    }
}

impl Petition {
    /// `None` if it is decided, or waits only on other nodes.
    #[doc(hidden)]
    pub fn triage_mark(&self) -> Option<TriageMark> {
        if self.joins_as.is_some() {
            return self.is_pending().then_some(TriageMark::Join);
        }

        let by_owner = self.mark_by_owner()?;
        let mut seals = self.checked_links.iter().filter_map(|link| link.seal);
        if seals.any(KnownSealChange::is_risky) {
            return Some(TriageMark::UnprovedSeal);
        }

        Some(match self.link_standing {
            Some(LinkRequestStatus::FollowedSeal) if by_owner != TriageMark::FromOwner => {
                TriageMark::ProvedSeal
            }
            Some(LinkRequestStatus::Covered(_)) => TriageMark::Outdated,
            Some(LinkRequestStatus::OwnerLeft) => TriageMark::NotFromOwner,
            Some(LinkRequestStatus::OwnerUnchecked) => TriageMark::UnprovedSeal,
            _ => by_owner,
        })
    }

    /// Whether the decision on another request settles this one.
    #[doc(hidden)]
    pub fn is_settled_by_other(&self) -> bool {
        matches!(self.link_standing, Some(LinkRequestStatus::Covered(_)))
    }

    fn mark_by_owner(&self) -> Option<TriageMark> {
        Some(match self.standing? {
            AuthorRelation::Free
                if self.related.iter().any(|related| related.author != self.author) =>
            {
                TriageMark::Contested
            }
            AuthorRelation::Free => TriageMark::New,
            AuthorRelation::FromOwner | AuthorRelation::HandsOver(_) | AuthorRelation::GivesUp => {
                TriageMark::FromOwner
            }
            AuthorRelation::Outdated => TriageMark::Outdated,
            AuthorRelation::Unowned | AuthorRelation::CannotBeOwned => TriageMark::NoOwner,
            AuthorRelation::NotFromOwner(_) | AuthorRelation::WritesOwner => {
                TriageMark::NotFromOwner
            }
        })
    }
}
