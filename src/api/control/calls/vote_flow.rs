//! The calls about lent votes and long absences.

use djdns_base::key::PublicKey;

use crate::{
    control::call::declare_calls,
    vote_flow::{LoanSummary, VoteDistribution},
};

declare_calls! {
    /// What these keys have to know about their pages. Without keys, the warnings for all members.
    ListLoanSummaries { keys: Vec<PublicKey> } -> Vec<LoanSummary>;
    /// Who carries the votes of a page.
    ListDelegates { page: String } -> VoteDistribution;
}
