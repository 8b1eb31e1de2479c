//! The result of changing many names together (G5b).

use djdns_api::{change::DiffLine, error::action::SlotIncreaseProposal, side_effect::SideEffect};
use djdns_base::{id::Id, util::plural::to_strings};
use djdns_page::name::Name;

use super::diff::EntryDiff;

/// Names that are listed in a message (choice: two lines).
const LISTED_NAMES_MAX: usize = 10;

/// The result of proposing many changes of names together.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct ProposedBatch {
    /// The page's name.
    pub page: Name,
    /// All changes. The changes that have a free slot come first.
    pub changes: Vec<NameChange>,
    /// The number of changes at the end of `changes` that have no free slot, and are not proposed.
    pub left_out: usize,
    /// The ids of the batches.
    pub batches: Vec<Id>,
    /// The ids of the proposals, including equal proposals that were already open.
    pub proposals: Vec<Id>,
    /// The ids that the other participants vote on. Empty if nothing was proposed.
    pub vote_on: Vec<Id>,
    /// Links to subpages that are missing from the zone file. They stay in the page.
    pub kept_links: Vec<String>,
    /// The command that gives a slot to each change, if some have none.
    #[doc(hidden)]
    pub raise: Option<SlotIncreaseProposal>,
    #[doc(hidden)]
    pub has_voted: bool,
    /// The changes that belong together, such as the entries of a long album, counted once: all, and the left out.
    #[doc(hidden)]
    pub groups: usize,
    #[doc(hidden)]
    pub groups_left_out: usize,
    /// What the proposed changes do to other answers.
    #[doc(hidden)]
    pub side_effects: Vec<SideEffect>,
    /// The author's earlier operations that these changes replace.
    pub(crate) withdrawn: Vec<Id>,
}

impl ProposedBatch {
    pub(crate) fn empty(page: Name, has_voted: bool) -> ProposedBatch {
        ProposedBatch {
            page,
            changes: Vec::new(),
            left_out: 0,
            batches: Vec::new(),
            proposals: Vec::new(),
            vote_on: Vec::new(),
            kept_links: Vec::new(),
            raise: None,
            has_voted,
            groups: 0,
            groups_left_out: 0,
            side_effects: Vec::new(),
            withdrawn: Vec::new(),
        }
    }
}

/// The changed records of one name.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct NameChange {
    /// The name, relative to the page. A local name is whole.
    pub name: String,
    /// Removed records with `-`, then added records with `+`.
    pub diff: Vec<String>,
    #[doc(hidden)]
    pub lines: Vec<DiffLine>,
}

impl NameChange {
    pub(crate) fn from_diff(entry: &EntryDiff) -> NameChange {
        let lines = entry.to_diff_lines();
        NameChange { name: entry.owner.to_string(), diff: to_strings(&lines), lines }
    }
}

/// The first of these names, and how many more there are.
pub fn format_first_names<'n>(mut names: impl ExactSizeIterator<Item = &'n str>) -> String {
    let mut first: Vec<&str> = names.by_ref().take(LISTED_NAMES_MAX).collect();
    let more = format!("{} more", names.len());
    if names.len() > 0 {
        first.push(&more);
    }
    first.join(", ")
}
