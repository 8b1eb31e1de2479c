//! The calls of a vote.

use djdns_base::key::RawKey;
use djdns_page::entry::Rdata;

use crate::{
    control::call::declare_calls,
    error::submit::SubmitError,
    vote::{BallotDraft, NotVotableReason, TallyReport, TallyRequest},
};

declare_calls! {
    /// Finds the proposals and batches whose ids begin with these digits, and drafts the voter's ballot.
    PrepareBallot { page: String, voter: RawKey, prefixes: Vec<String> } -> Result<Box<BallotDraft>, NotVotableReason>;
    /// Submits signed ballots, and then reports.
    CastBallots { ballots: Vec<Rdata>, report: TallyRequest } -> Result<Box<TallyReport>, Box<SubmitError>>;
    /// Reports on further targets of a large vote.
    ReadTally { request: TallyRequest } -> Box<TallyReport>;
    /// Counts the proposals of a page that wait for votes. A batch counts once.
    CountAwaitedProposals { page: String } -> usize;
    /// Counts the open proposals of a page, or of the user's pages. A batch counts once.
    CountOpenProposals { page: Option<String> } -> usize;
}
