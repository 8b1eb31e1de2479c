//! What a reader, or a voter of the parent page, is told about the successors of a page (G17).

use djdns_base::id::Id;
use djdns_governance::successors::comparison::SuccessorComparison;
pub(crate) use djdns_governance::successors::readers::NotOfferedReason;
pub use djdns_governance::successors::readers::{MemberActivity, SuccessorSupport};
use djdns_page::name::Name;
use serde::{Deserialize, Serialize};

use super::shares::PowerShares;

/// A page and its endorsed successors, in brief.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuccessorNews {
    pub page: Id,
    pub name: Name,
    /// The page's name, or the first digits of its id where the name leads to another page.
    pub selector: String,
    pub shares: PowerShares,
    pub hearing: MemberActivity,
    /// The most power first.
    pub successors: Vec<SuccessorCandidate>,
}

/// One endorsed page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SuccessorCandidate {
    pub page: Id,
    /// The endorsers' power on the old page.
    pub power: u64,
    /// Its name and its differences from the old page. `None` until it has arrived.
    pub compared: Option<(Name, DifferenceCounts)>,
}

/// The numbers of a [`SuccessorComparison`].
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DifferenceCounts {
    /// The names with other records. `None` for a light copy, which cannot compare them.
    pub records: Option<usize>,
    pub added: usize,
    pub changed_power: usize,
    pub parameters: usize,
    /// Whether it was founded with other members, power or parameters than it has now.
    pub has_other_founding: bool,
}

/// The page that a new link would replace.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplacedPage {
    pub page: Id,
    /// `None` if this machine has not got the page.
    pub endorsements: Option<SuccessorNews>,
}

/// The user has switched to a successor, and its parent still links the old page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OutdatedLink {
    pub name: Name,
    /// Whether a proposal or a request of this machine for the new link is open.
    pub is_asked: bool,
}

impl SuccessorNews {
    pub fn support_for(&self, candidate: &SuccessorCandidate) -> SuccessorSupport {
        self.hearing.classify_support(candidate.page, candidate.power)
    }

    /// Whether the strongest successor can be followed in one step.
    pub(crate) fn is_successor_offered(&self) -> bool {
        self.successors.first().is_some_and(|strongest| self.support_for(strongest).is_offered())
    }
}

impl From<&SuccessorComparison> for DifferenceCounts {
    fn from(comparison: &SuccessorComparison) -> DifferenceCounts {
        DifferenceCounts {
            records: Some(comparison.records.count),
            added: comparison.added.count,
            changed_power: comparison.changed_power.count,
            parameters: comparison.parameters.len(),
            has_other_founding: comparison.founding.is_some(),
        }
    }
}

impl DifferenceCounts {
    /// Whether the successor differs in more than its name and the members that it leaves out.
    pub fn has_changes(&self) -> bool {
        self.records.unwrap_or(0) + self.added + self.changed_power + self.parameters > 0
            || self.has_other_founding
    }
}
