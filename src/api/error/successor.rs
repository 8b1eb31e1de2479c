//! Failures of a switch to a successor.

use djdns_base::{id::Id, key::PublicKey, util::message::Message};
use djdns_page::name::{Name, Owner};

/// Why a user cannot switch to a successor, or back.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SuccessorError {
    /// No participant endorses any page.
    NoSuccessor {
        name: Name,
    },
    /// Several pages are endorsed, and the user has named none.
    Rivals {
        selector: String,
        successors: Vec<Id>,
    },
    /// No participant endorses the page that begins with these digits.
    NotEndorsed {
        page: Id,
        successor: String,
    },
    NotArrived {
        successor: Id,
        has_daemon: bool,
    },
    /// A reader is not offered this successor (G17).
    NotOffered {
        selector: String,
        successor: Id,
        power: u64,
        shares: crate::shares::PowerShares,
        hearing: crate::reader_news::MemberActivity,
    },
    NoLinkToChange {
        name: Name,
    },
    ParentMissing,
    ParentNotAsked {
        name: Name,
        cause: Message,
    },
    NotMemberOfBoth {
        key: PublicKey,
    },
    /// All entries of the user's presence are taken.
    NoPlace {
        page: Id,
    },
    /// A renewal was founded, but no key of the user could sign for it.
    NotSigned {
        page: Id,
        cause: Message,
    },
    /// A renewal was founded although members endorse this many other pages.
    HasRivals {
        page: Id,
        count: usize,
    },
    NoMissedChanges {
        name: Name,
    },
    /// The old page has changed or removed a link.
    LinkChanged {
        successor: Id,
        owner: Owner,
    },
    NotSwitched {
        name: Name,
    },
}
