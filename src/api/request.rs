//! Requests of the command line to a node, and the answers.
//!
//! Statements arrive signed, because a node never sees an identity key (P4). The enums are released, and get no further variants:
//! new calls are in [`super::internal`]. Only released clients send the requests whose answers are sentences, and `compat::session`
//! translates these requests.

use serde::{Deserialize, Serialize};

use super::{
    admissions::OpenAdmissions,
    excerpt::{ExcerptQuery, PageExcerpt},
    internal::{InternalAnswer, InternalRequest},
    report::{
        connections::ConnectionsReport,
        effect::{Effect, OpenAlready},
        history::{AuditRow, Event},
        peers::{Connected, Joining, OfferedPage, Peers},
        replacement::ReplacementComparison,
        running::{LogPart, Stats},
        *,
    },
    review::{ReviewAnswer, VotedPage},
    sentence::ChangeReview,
};
pub use super::{
    draft::{Draft, PageSelector},
    failure::{Failure, FailureKind},
};
use crate::{
    api::{
        lookup::{LookupResult, NameExplanation},
        page::{PageAnswer, PageRow},
        peers::PeerList,
        status::NodeStatus,
    },
    features::{
        agents::api::{AgentAnswer, AgentRequest},
        gateway::api::{
            GatewayReport, WebLink,
            https::{HttpsReport, HttpsRequest},
            public::PublicGatewayReport,
        },
        music::api::{ContentAnswer, ContentRequest},
        services::api::{ServiceRequest, ShareReport},
        sites::api::{SiteAnswer, SiteRequest},
        updates::api::{SecretAnswer, SecretRequest},
    },
    id::Id,
    key::{RawKey, Signature},
    page::{
        entry::{Rdata, RecordSet},
        name::{Name, Owner},
        record::RecordType,
    },
    sync::Pace,
};

/// The response to a request for reviews, as data.
pub(crate) type ChangeReviewAnswer =
    ReviewAnswer<crate::api::change::ChangeDetails, crate::api::proposal::VotedProposals>;

/// A request. Long ones report progress (see [`crate::control::Reply::Progress`]).
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Request {
    /// The health of the node.
    Status,
    /// Counters of the daemon.
    Stats,
    /// Peers of the daemon.
    Peers,
    /// Connects to a peer by address, name or beacon.
    Connect { to: String },
    /// Log lines of the daemon from number `from` on. With `wait`, waits a while for the first one.
    Log { from: u64, wait: bool },
    /// All stored pages.
    Pages,
    /// One page and its participants.
    Page { page: PageSelector },
    /// A part of one page: of its participants and names, or of its history.
    Excerpt(ExcerptQuery),
    /// The events of a page, newest first.
    History { page: PageSelector },
    /// A part of the events of a page, oldest first: those after the first `after`, with the records that each
    /// operation removes and adds.
    HistoryDiff { page: PageSelector, after: usize },
    /// A part of the audit log of a page, oldest first: the rows after number `after`.
    Audit { page: PageSelector, after: u64 },
    /// Checks a page from its log: checksums and state root. With `full` also every entry and signature.
    Verify { page: PageSelector, full: bool },
    /// A part of a page's ratified content, in canonical DNS order (RFC 4034 section 6.1), after `after`.
    Contents { page: PageSelector, after: Option<Owner> },
    /// The same of the page under its seal of this height.
    ContentsAt { page: PageSelector, height: u64, after: Option<Owner> },
    /// A part of the page's bundle: from 0, or from the place that the last answer named.
    Bundle { page: PageSelector, from: u64 },
    /// The data that a signer needs to create operations or ballots.
    Draft { page: PageSelector, author: RawKey, owners: Vec<Owner>, slots: usize },
    /// A part of a page's open operations, after the first `after`. A batch counts as one. `all` includes
    /// ended operations.
    Proposals { page: PageSelector, all: bool, after: usize },
    /// An operation, or a batch with its first operations, by id prefix.
    Proposal { page: PageSelector, prefix: String },
    /// All operations of a batch, by id prefix.
    Batch { page: PageSelector, prefix: String },
    /// The changes that an operation or a batch has made, by id prefix: a part, after its first `after` operations.
    Effect { page: PageSelector, prefix: String, after: usize },
    /// Open operations that propose the same as new ones would. Changes are named by their
    /// [`fingerprint`](super::report::effect::fingerprint).
    OpenAlready { page: PageSelector, changes: Vec<Id> },
    /// Signed statements for one page. All of them are accepted and durable, or none.
    Submit { statements: Vec<Rdata> },
    /// The next part of a page to create or import on this connection. `said` has statements and seals with
    /// their kinds.
    Stage { genesis: Option<Rdata>, entries: Vec<Rdata>, said: Vec<(u8, Rdata)> },
    /// Accepts the staged page.
    Commit,
    /// Imports the staged bundle: a new page, or an extension of a stored one (N8).
    Carry,
    /// Creates the staged page. Its genesis has no state root yet.
    Found,
    /// The beacon of this node in at most `letters` letters. `port` is used in the short form if no address
    /// is known (D1).
    Beacon { port: u16, letters: usize },
    /// Known keys whose short form starts with `prefix`.
    Keys { prefix: String },
    /// The names that participants of stored pages give themselves.
    Names,
    /// A signed petition to a page from this machine (G13).
    Ask { petition: Rdata },
    /// A petition to any stored page, by id prefix.
    Petition { prefix: String },
    /// Waiting petitions to a page. `all` includes decided and expired ones.
    Petitions { page: PageSelector, all: bool },
    /// Petitions to any page that were made on this machine.
    OwnPetitions,
    /// Like [`Request::Submit`]. The only operation among the statements proposes what the petition asks for.
    TakeUp { petition: Id, statements: Vec<Rdata> },
    /// A participant's signed refusal of a petition.
    Refuse { refusal: Rdata },
    /// Operations and petitions that wait for this key.
    Inbox { key: RawKey },
    /// Pages that connected peers have and this node lacks, in which these keys take part. Each key has its mandate (N10).
    OfferedPages { keys: Vec<(RawKey, Signature)> },
    /// Changes how a page is followed, and returns the result (N8).
    Follow { page: PageSelector, change: WishChange },
    /// Chooses a seal of a forked page by id prefix (T4).
    Choose { page: PageSelector, seal: String },
    /// Removes a page.
    Forget { page: PageSelector, untrust: bool },
    /// Trusts a page for a name and all names below it (T2).
    Join { name: Name, page: Id },
    /// Resolves a name like the DNS server, with the sources. `offline` excludes upstream resolvers and
    /// peers.
    Resolve { name: Name, rtype: RecordType, offline: bool },
    /// Explains the answer for a name.
    Explain { name: Name },
    /// Which newest seal the nodes of a page attest (T6).
    Field { page: PageSelector },
    /// A request about content.
    Content(ContentRequest),
    /// A request about agents.
    Agent(AgentRequest),
    /// [`Request::Bundle`] without the history below the newest seal. All parts are read on one connection.
    Snapshot { page: PageSelector, from: u64 },
    /// Confirms this machine's clock (S6). The answer is the status.
    ConfirmClock,
    /// Compares a page with the page that a name comes from now. Fetches it if necessary, but does not trust it (T2).
    Compare { name: Name, page: Id },
    /// [`Request::Join`] after a comparison with `current`. Fails if the name comes from a third page by now.
    Replace { name: Name, page: Id, current: Id },
    /// Permits entering the public DHT, unless the page is a demonstration. With `is_shared` the page is announced (D3).
    EnterDht { page: Option<Id>, is_shared: bool },
    /// The line that invites to a page.
    Invite { page: PageSelector },
    /// Begins to meet the node that made an invitation (D8).
    Accept { line: String },
    /// Whose node each peer is, whether it is relayed, and whether this node can be reached.
    Connections,
    /// Empties the cache of forwarded answers.
    FlushCache,
    /// The open operations that admit participants or end the founding of a page (G14).
    Admissions { page: PageSelector },
    /// [`Request::Ask`] for a request to join a page that has not arrived yet. The response is [`Answer::Staged`].
    AskOnArrival { petition: Rdata },
    /// Creates, lists or revokes secrets for dynamic updates (U2).
    Secret(SecretRequest),
    /// The address of the web gateway. Fails if it has nothing to show for `name`.
    Gateway { name: Option<Name> },
    /// A request about claimed names. The response is [`Answer::Claims`].
    Name(super::names::ClaimedNameRequest),
    /// A request about the gateway's ports 80 and 443 (W3).
    Https(HttpsRequest),
    /// A request about shared services.
    Service(ServiceRequest),
    /// Publishes or lists sites.
    Site(SiteRequest),
    /// Proposals as sentences, with their votes.
    Review(super::review::released::ReleasedReviewRequest),
    /// The people of pages with their machines, and the progress of seals.
    Machines(machines::MachinesQuery),
    /// The sites and services of the stored pages.
    WebNames,
    /// The settings and the state of the public gateway (W6).
    PublicGateway,
    /// The domain and the pages of the public gateway.
    GatewayScope,
    /// The counts of each hour of the last day.
    Day,
    /// Reports light copies, or chooses between a light and a whole copy (N12).
    Light(super::light::LightCopyRequest),
    /// A request about the stored files.
    Files(super::files::FilesRequest),
    /// Confirms that no other node has later changes of a page (S5). The response is [`Answer::Confirmed`].
    Confirm { page: PageSelector },
    /// Sets whether a page keeps its whole history, or returns to the default (N13).
    KeepHistory { page: PageSelector, is_whole: Option<bool> },
    /// The site or service of a name.
    Trace { name: Name },
    /// The effect of undoing the latest proposal of these keys, on one page or on any. Changes nothing.
    Undo { page: Option<PageSelector>, authors: Vec<RawKey> },
    /// [`Request::Status`] as data.
    Problems,
    /// [`Request::Peers`] as data.
    PeerList,
    /// [`Request::Resolve`] as data.
    Lookup { name: Name, rtype: RecordType, offline: bool },
    /// [`Request::Explain`] as data.
    Reasons { name: Name },
    /// Waits until the node's count of changes differs from `known`, for at most a minute.
    AwaitChange { known: Option<u64>, milliseconds: u64 },
    /// The news of the clubs of these keys. Without keys, the news for all members.
    News { keys: Vec<crate::key::PublicKey> },
    /// A request about changes of people, or about the proposals of some keys.
    People(crate::api::people::PeopleRequest),
    /// Proposals, petitions and the inbox as data.
    Decisions(super::decisions::ProposalRequest),
    /// A request about the owners of names (G15).
    Owners(crate::api::owners::OwnersRequest),
    /// A request of version 0.4, whose response may have data in place of sentences.
    AsData(Box<Request>),
    /// Every request that is newer than version 0.4. Programs cannot build these requests.
    Internal(InternalRequest),
}

/// The answer to a request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Answer {
    Status(Status),
    Stats(Box<Stats>),
    Log(LogPart),
    Peers(Box<Peers>),
    Connected(Connected),
    Pages(Vec<PageSummary>),
    Page(PageReport),
    Excerpt(Box<PageExcerpt>),
    History(Vec<Event>),
    /// `more` means that another part follows.
    HistoryDiff {
        events: Vec<Event>,
        more: bool,
    },
    /// `more` means that another part follows.
    Audit {
        rows: Vec<AuditRow>,
        more: bool,
    },
    Verified(Verified),
    /// Entries in canonical order. `refused` has the records that only other entries make useless: number of the
    /// entry, type, and number of the record. `more` means that another part follows.
    Contents {
        name: Name,
        serial: u64,
        entries: Vec<(Owner, Vec<RecordSet>)>,
        refused: Vec<(usize, RecordType, usize)>,
        more: bool,
    },
    /// Records of a bundle with kind and bytes. `next` is the start of the following part.
    Bundle {
        records: Vec<(u8, Rdata)>,
        next: Option<u64>,
    },
    Draft(Draft),
    /// `more` operations are left out, because messages are limited. Operations in `batches` are not repeated
    /// in `operations`. `batch` is set if the requested id was that of a batch.
    Proposals {
        page: String,
        batches: Vec<BatchReport>,
        operations: Vec<OperationReport>,
        more: usize,
        batch: Option<BatchReport>,
    },
    Effect(Effect),
    OpenAlready(OpenAlready),
    /// The ids of the accepted statements.
    Submitted {
        ids: Vec<Id>,
    },
    /// A petition and its outcome. `signed` is the statement of its author.
    Petition {
        petition: PetitionReport,
        signed: Rdata,
    },
    /// Petitions to one page, or to several if `page` is empty.
    Petitions {
        page: String,
        petitions: Vec<PetitionReport>,
    },
    Beacon(BeaconReport),
    /// Keys as text. Long lists are cut.
    Keys(Vec<String>),
    /// Keys and names. Long lists are cut.
    Names(Vec<(String, String)>),
    Inbox(InboxReport),
    OfferedPages(Vec<OfferedPage>),
    Staged,
    /// The accepted page.
    Committed {
        page: PageSummary,
    },
    Carried(Carried),
    Chosen(Chosen),
    Forgotten(Forgotten),
    Following(Following),
    Joined,
    /// The page is trusted, but was not stored here at the time of the request.
    Joining(Joining),
    Resolved(Resolution),
    Explained(Explanation),
    Field(FieldReport),
    Content(ContentAnswer),
    Agent(AgentAnswer),
    /// `None` if the page would replace no other page.
    Compared(Option<ReplacementComparison>),
    EnteredDht {
        /// A notice that the user has to see once.
        notice: Option<String>,
        is_joined: bool,
    },
    Invitation {
        line: String,
        /// Whether it has an address of this node.
        has_address: bool,
    },
    Accepted {
        /// False if the DHT is off or out of reach.
        is_searching: bool,
    },
    Connections(ConnectionsReport),
    CacheFlushed {
        /// The number of answers that the cache had.
        removed: u64,
    },
    Admissions(OpenAdmissions),
    Secret(SecretAnswer),
    Gateway(GatewayReport),
    Claims(Vec<super::names::ClaimReport>),
    Https(HttpsReport),
    Services(Vec<ShareReport>),
    Site(SiteAnswer),
    Review(ReviewAnswer<ChangeReview, VotedPage<ChangeReview>>),
    Machines(machines::MachinesReport),
    WebNames(Vec<WebLink>),
    PublicGateway(Option<Box<PublicGatewayReport>>),
    GatewayScope(Option<crate::features::gateway::pass::GatewayScope>),
    Day(Vec<day::HourReport>),
    Light(super::light::LightCopyAnswer),
    Files(super::files::FilesReport),
    /// Whether the node had been waiting.
    Confirmed(bool),
    /// Whether the page keeps its whole history.
    KeepsHistory(bool),
    Trace(Option<crate::api::trace::WebTarget>),
    Undo(Option<Box<crate::api::undo::UndoCandidate>>),
    Problems(Box<NodeStatus>),
    PeerList(Box<PeerList>),
    Lookup(Box<LookupResult>),
    Reasons(Box<NameExplanation>),
    /// The response to a request for reviews, as data.
    Changes(ChangeReviewAnswer),
    ChangeCount(u64),
    News(Vec<crate::api::news::ClubNews>),
    People(crate::api::people::PeopleAnswer),
    Decisions(super::decisions::ProposalAnswer),
    Owners(crate::api::owners::OwnersAnswer),
    PageRows(Vec<PageRow>),
    PageData(Box<PageAnswer>),
    HistoryRows(crate::api::history::HistoryRows),
    EffectData(Box<crate::api::effect::AppliedChanges>),
    NotSubmitted(Box<crate::api::error::submit::SubmitError>),
    Internal(InternalAnswer),
}

impl From<PageAnswer> for Answer {
    fn from(answer: PageAnswer) -> Answer {
        Answer::PageData(Box::new(answer))
    }
}

/// The settings to change (see [`Request::Follow`]). `None` keeps a setting.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WishChange {
    pub pace: Option<Pace>,
    /// In bytes. 0 removes the limit.
    pub bytes_max: Option<u64>,
    pub bytes_per_second_max: Option<u64>,
    /// Whether the page is announced in the DHT.
    #[serde(default)]
    pub announce: Option<bool>,
}

/// The answer does not belong to the request.
#[derive(Debug, thiserror::Error)]
#[error(
    "the daemon sent an unexpected response\nIt may be a different version of djdns. Restart it"
)]
pub(crate) struct UnexpectedAnswer;

impl From<UnexpectedAnswer> for Failure {
    fn from(error: UnexpectedAnswer) -> Failure {
        Failure::refused(error)
    }
}
