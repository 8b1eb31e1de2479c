//! The calls about proposals as people read them. `viewers` are the reader's keys.

use djdns_base::{id::Id, key::RawKey, util::message::Message};
use djdns_governance::petition::edit::Edit;

use crate::{
    control::call::declare_calls,
    proposal::VotedProposals,
    sentence::{ReviewPayload, TimelinePayload},
};

declare_calls! {
    /// Describes operations, batches, ballots and petitions. Unknown ids are left out.
    ReviewChanges { page: String, ids: Vec<Id>, viewers: Vec<RawKey> } -> ReviewPayload;
    /// Describes `count` operations of a batch, after skipping `from`. Also replies with the number of all its operations.
    ReviewBatch { page: String, batch: Id, from: usize, count: usize } -> (ReviewPayload, usize);
    /// The open and the recently ended proposals that these keys have voted on.
    ListVotedProposals { viewers: Vec<RawKey> } -> Vec<VotedProposals>;
    /// About `count` final changes below a height, newest first.
    ReadTimeline { page: String, below: Option<u64>, count: usize } -> TimelinePayload;
    /// Counts the proposals, batches and petitions that wait for these keys.
    CountWaiting { viewers: Vec<RawKey> } -> usize;
    /// The change that a petition in a page's inbox requests, or why it is unknown (G13).
    FindRequestedEdit { page: Id, petition: Id } -> Result<Edit, Message>;
}
