//! The calls of a vote.

use crate::{
    api::{
        error::submit::SubmitError,
        internal::{InternalAnswer, InternalRequest},
        vote::{BallotDraft, NotVotableReason, TallyReport, TallyRequest, VoteAnswer, VoteRequest},
    },
    control::calls::declare_calls,
    key::RawKey,
    page::entry::Rdata,
};

declare_calls! {
    internal;
    prepare(page: &str, voter: RawKey, prefixes: Vec<String>) -> Result<Box<BallotDraft>, NotVotableReason>
        = InternalRequest::Vote(VoteRequest::Prepare { page: page.into(), voter, prefixes }),
        InternalAnswer::Vote(VoteAnswer::Prepared(draft)) => draft;
    cast(ballots: Vec<Rdata>, report: TallyRequest) -> Result<Box<TallyReport>, Box<SubmitError>>
        = InternalRequest::Vote(VoteRequest::Cast { ballots, report }), InternalAnswer::Vote(VoteAnswer::Cast(report)) => report;
    tally(request: TallyRequest) -> Box<TallyReport>
        = InternalRequest::Vote(VoteRequest::Tally(request)), InternalAnswer::Vote(VoteAnswer::Tally(report)) => report;
    count_awaited(page: &str) -> usize
        = InternalRequest::Vote(VoteRequest::CountAwaited(page.into())), InternalAnswer::Vote(VoteAnswer::Awaited(count)) => count;
    count_open(page: Option<String>) -> usize
        = InternalRequest::Vote(VoteRequest::CountOpen(page)), InternalAnswer::Vote(VoteAnswer::Awaited(count)) => count;
}
