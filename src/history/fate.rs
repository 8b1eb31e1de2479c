//! The one answer to the question what has become of a proposal.

use djdns_governance::{Governance, Proposal, State, history::Outcome};
use serde::{Deserialize, Serialize};

/// What has become of a proposal, and why. The states of all reports are views of it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Fate {
    /// It is still in the page.
    Pending(State),
    /// It could still get its votes, but its author has taken it back or replaced it.
    Withdrawn,
    /// A seal has applied it, or has ended it.
    Ended(Outcome),
    /// It has left the page without an outcome. Its author may have put two other operations into its slot (P5).
    Unknown,
}

impl Fate {
    pub fn of_open(page: &Governance, proposal: &Proposal) -> Fate {
        match page.state(proposal) {
            State::Open if proposal.is_taken_back() || proposal.is_replaced() => Fate::Withdrawn,
            state => Fate::Pending(state),
        }
    }
}
