//! Links between pages, and the results of their checks.

use djdns_base::id::Id;
use djdns_page::{
    entry::{RecordSet, rdata_for_type},
    name::{Name, Owner},
    record::{PageLink, RecordType},
};
use serde::{Deserialize, Serialize};

/// The trusted page directly above a name. The demonstration does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ParentPage {
    None,
    /// A page on the way to the name has not arrived.
    Unavailable,
    /// `linked` is the page that it links for the name.
    Stored {
        page: Id,
        linked: Option<Id>,
    },
}

/// A link that is proposed or requested.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct NewLink {
    pub name: Name,
    pub page: Id,
    pub beacons: Vec<String>,
}

impl NewLink {
    /// The link among the records of one name in the page `parent`.
    pub fn in_records(parent: &Name, owner: &Owner, sets: &[RecordSet]) -> Option<NewLink> {
        let PageLink { page, beacons } =
            PageLink::from_rdata(rdata_for_type(sets, RecordType::PAGE).next()?)?;

        Some(NewLink { name: owner.at(parent).ok()?, page, beacons })
    }
}

impl From<NewLink> for PageLink {
    fn from(link: NewLink) -> PageLink {
        PageLink { page: link.page, beacons: link.beacons }
    }
}

/// A link, and what this machine knows about its page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CheckedLink {
    pub name: Name,
    pub page: Id,
    pub check: LinkCheck,
    /// For voters: the page that is linked now, with its endorsements.
    pub replaces: Option<Box<super::reader_news::ReplacedPage>>,
    /// For voters: what a link to the same page does with the known seal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub seal: Option<KnownSealChange>,
}

/// A change of the known seal in a link (T9).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum KnownSealChange {
    /// The new seal is proved from the previous seal.
    Proved,
    /// The link had no seal, and the stored copy of the page has the new seal.
    First,
    Unproved,
    Removed,
}

impl KnownSealChange {
    pub fn is_risky(self) -> bool {
        matches!(self, KnownSealChange::Unproved | KnownSealChange::Removed)
    }
}

/// The result of comparing a link with the genesis of its page (P6).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkCheck {
    Passed,
    /// The page is not stored here, and no peer has sent its genesis.
    Unchecked,
    Failed(LinkDefect),
}

/// Why a link can never work.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LinkDefect {
    /// The page was founded with this other name.
    OtherName(Name),
    /// A real page would link a page of the demonstration.
    Demonstration,
}
