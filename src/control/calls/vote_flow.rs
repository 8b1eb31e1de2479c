//! The calls about lent votes and long absences.

use crate::{
    api::{
        internal::{InternalAnswer, InternalRequest},
        vote_flow::{LoanSummary, VoteDistribution, VoteFlowAnswer, VoteFlowRequest},
    },
    control::calls::declare_calls,
    key::PublicKey,
};

declare_calls! {
    internal;
    standings(keys: Vec<PublicKey>) -> Vec<LoanSummary>
        = InternalRequest::VoteFlow(VoteFlowRequest::Standings(keys)), InternalAnswer::VoteFlow(VoteFlowAnswer::Standings(all)) => all;
    carriers(page: &str) -> VoteDistribution
        = InternalRequest::VoteFlow(VoteFlowRequest::Carriers(page.to_owned())),
        InternalAnswer::VoteFlow(VoteFlowAnswer::Carriers(carriers)) => *carriers;
}
