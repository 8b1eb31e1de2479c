//! The comparison of a new page with the page whose name it would take (T2).

use djdns_base::{id::Id, key::PublicKey};
use serde::{Deserialize, Serialize};

use crate::page::JoinProgress;

/// The page that a name comes from now, compared with a new page.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplacementComparison {
    /// The page in use.
    pub current: Id,
    pub source: NameSource,
    /// False if only demonstration pages would be replaced.
    pub needs_consent: bool,
    /// The result of fetching the new page. `None` if no fetch was started.
    pub fetch: Option<JoinProgress>,
    /// Whether the new page is stored only for this comparison.
    pub is_temporary: bool,
    /// `None` unless both pages are stored and undamaged.
    pub rosters: Option<RosterComparison>,
}

/// How a name comes from a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NameSource {
    /// The page is trusted for the name.
    Anchor,
    /// The parent page links the page under the name.
    Link,
    /// The page is above the name, and has records for it.
    Records,
    /// The page is above the name, and is missing or damaged. It may have records or a link for the name.
    Unknown,
}

/// The participants of the page in use, and what they have to do with the new page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RosterComparison {
    /// Participants of the page in use with a verified signature on the new page, and without one.
    pub signed: KeySample,
    pub unsigned: KeySample,
    /// The number of participants of the new page, and how many of them take part in the page in use.
    pub listed: usize,
    pub shared: usize,
    /// Whether the new page has an earlier founding date than the page in use.
    pub is_older: bool,
}

/// A number of keys, and the first few of them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct KeySample {
    pub count: usize,
    pub first: Vec<PublicKey>,
}
