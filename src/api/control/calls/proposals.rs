//! The calls about proposals and petitions. Statements arrive signed, because a node never sees an identity key (P4).

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
};
use djdns_page::{
    entry::Rdata,
    name::{Name, Owner},
};

use crate::{
    admissions::OpenAdmissions,
    control::call::declare_calls,
    draft::Draft,
    effect::AppliedChanges,
    error::submit::SubmitError,
    failure::Failure,
    inbox::Inbox,
    page::JoinProgress,
    petition::{Petition, PetitionList, RequestDraft, SignedRequest},
    proposal::ProposalList,
    report::effect::OpenAlready,
    undo::UndoCandidate,
};

declare_calls! {
    /// The data that a signer needs to create operations or ballots.
    PrepareDraft { page: String, author: RawKey, owners: Vec<Owner>, slots: usize } -> Draft;
    /// A draft without names and slots for each page and author.
    PrepareDrafts { authors: Vec<(String, RawKey)> } -> Vec<Result<Draft, Failure>>;
    /// Submits signed statements for one page. All of them are accepted and durable, or none.
    SubmitStatements { statements: Vec<Rdata> } -> Result<(), Box<SubmitError>>;
    /// The same for statements whose only operation proposes what a petition asks for.
    TakeUpPetition { petition: Id, statements: Vec<Rdata> } -> Result<(), Box<SubmitError>>;

    /// A part of a page's open proposals, after the first `after`. A batch counts as one. `all` includes ended proposals.
    ListProposals { page: String, all: bool, after: usize } -> ProposalList, ProposalList::with_text_fields;
    /// A proposal, or a batch with its first proposals, by the first digits of its id.
    FindProposal { page: String, prefix: String } -> ProposalList, ProposalList::with_text_fields;
    /// A batch with all its proposals, by the first digits of its id.
    FindBatch { page: String, prefix: String } -> ProposalList, ProposalList::with_text_fields;
    /// The proposals and petitions that wait for a key.
    ReadInbox { key: RawKey } -> Inbox, Inbox::with_text_fields;
    /// The changes that an operation or a batch has made: a part, after its first `after` operations.
    ReadEffect { page: String, prefix: String, after: usize } -> AppliedChanges;
    /// The effect of undoing the latest proposal of these keys, on one page or on any. Changes nothing.
    PlanLatestUndo { page: Option<String>, authors: Vec<RawKey> } -> Option<Box<UndoCandidate>>;
    /// The effect of undoing one proposal. Changes nothing.
    PlanUndo { page: Id, id: Id } -> Option<Box<UndoCandidate>>;
    /// Open operations that propose the same as new operations would. Changes are named by their
    /// [`fingerprint`](crate::report::effect::fingerprint).
    FindEqualOperations { page: String, changes: Vec<Id> } -> OpenAlready;
    /// The open operations that admit participants or end the founding of a page (G14).
    ListAdmissions { page: String } -> OpenAdmissions;
    /// The batch of additions that a newcomer approves (G4).
    FindBatchToApprove { page: String, newcomer: PublicKey } -> Option<Id>;

    /// The present records of the names that a request is to change. The page may be a light copy.
    PrepareRequestDraft { page: String, author: RawKey, owners: Vec<Owner> } -> RequestDraft;
    /// Whether a page has no other hosts, or is in sync with a peer that responds now.
    IsPageCurrent { page: Id } -> bool;
    /// Fetches a page for a request, without trusting it. Replies with `None` if the page was here before.
    FetchForRequest { name: Name, page: Id } -> Option<JoinProgress>;
    /// Submits the signed petitions of a request from this machine (G13).
    SendRequest { parts: Vec<Rdata> } -> Petition, Petition::with_text_fields;
    /// The same for a request to join a page that has not arrived yet.
    SendPetitionOnArrival { petition: Rdata } -> ();
    /// Submits a participant's signed refusal of each part of a request. Fails if no part takes its refusal.
    RefuseRequest { refusals: Vec<Rdata> } -> Petition, Petition::with_text_fields;
    /// Submits a signed withdrawal for each part of a request (G13).
    WithdrawRequest { withdrawals: Vec<Rdata> } -> Petition, Petition::with_text_fields;
    /// A request to any stored page, by the first digits of the id of any part.
    FindPetition { prefix: String } -> SignedRequest, |(petition, signed)| (petition.with_text_fields(), signed);
    /// The waiting petitions to a page. `all` includes decided and expired petitions.
    ListPetitions { page: String, all: bool } -> PetitionList, PetitionList::with_text_fields;
    /// The petitions to any page that were made on this machine.
    ListOwnPetitions -> Vec<Petition>, |all| all.into_iter().map(Petition::with_text_fields).collect();
}
