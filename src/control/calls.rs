//! The table of calls: each row pairs a request with its answer, and gives the reply a type.
//!
//! `calls::page("club")` is a [`TypedCall`] whose reply is a [`PageReport`]. `Client::call` sends it.
//! The calls of a feature are in that feature's module. `daemon::handlers::session` handles the requests.

pub(crate) mod any_version;
pub(crate) mod carry_over;
pub(crate) mod copied_home;
pub(crate) mod grants;
pub(crate) mod links;
pub(crate) mod newcomers;
pub(crate) mod owners;
pub(crate) mod people;
pub(crate) mod plan;
pub(crate) mod portal;
pub(crate) mod seats;
pub(crate) mod space;
pub(crate) mod successors;
pub(crate) mod timeline;
pub(crate) mod transfer;
pub(crate) mod tree;
pub(crate) mod trust;
pub(crate) mod vote;
pub(crate) mod vote_flow;

use crate::{
    api::{
        admissions::OpenAdmissions,
        decisions::{ProposalAnswer, ProposalRequest},
        effect::AppliedChanges,
        error::submit::SubmitError,
        excerpt::{ExcerptQuery, ExcerptSubject, HistoryQuery, PageExcerpt},
        files::{FilesReport, FilesRequest},
        grants::StoredAccess,
        history::HistoryRows,
        inbox::Inbox,
        internal::{InternalAnswer, InternalRequest},
        light::{LightCopyAnswer, LightCopyReport, LightCopyRequest},
        lookup::{LookupResult, NameExplanation},
        names::{ClaimReport, ClaimedNameRequest, Scope},
        page::PageRow,
        peers::PeerList,
        petition::{Petition, PetitionList, RequestDraft},
        proposal::{ProposalList, VotedProposals},
        report::{
            connections::ConnectionsReport,
            day::HourReport,
            effect::OpenAlready,
            history::AuditRow,
            machines::{MachinesQuery, MachinesReport},
            peers::{Connected, Joining, OfferedPage},
            replacement::ReplacementComparison,
            running::{LogPart, Stats},
            *,
        },
        request::{Answer, Draft, Failure, Request, UnexpectedAnswer, WishChange},
        review::{ReviewAnswer, ReviewRequest, Timeline},
        sentence::ChangeReview,
        status::NodeStatus,
    },
    governance::petition::edit::Edit,
    id::Id,
    key::{RawKey, Signature},
    page::{
        entry::{Rdata, RecordSet},
        name::{Name, Owner},
        record::RecordType,
    },
};

/// A request whose reply has the type `T`.
#[must_use = "a call does nothing until it is sent"]
pub(crate) struct TypedCall<T> {
    request: Request,
    reply: fn(Answer) -> Option<T>,
}

impl<T> TypedCall<T> {
    /// Pairs a request with the function that takes the reply out of its answer. Only [`declare_calls`] uses this.
    pub(crate) fn new(request: Request, reply: fn(Answer) -> Option<T>) -> TypedCall<T> {
        TypedCall { request, reply }
    }

    /// Sends the request with `send`, and returns the reply.
    pub(crate) fn send<E: From<UnexpectedAnswer>>(
        self,
        send: impl FnOnce(Request) -> Result<Answer, E>,
    ) -> Result<T, E> {
        (self.reply)(send(self.request)?).ok_or_else(|| UnexpectedAnswer.into())
    }
}

/// Declares one function for each row `name(arguments) -> Reply = request, answer => reply;`.
///
/// A row may list several answers. After `within Request::X, Answer::Y;` the rows name the nested requests and answers. After
/// `internal;` they name an [`InternalRequest`] and an [`InternalAnswer`].
macro_rules! declare_calls {
    (internal; $($rows:tt)*) => {
        $crate::control::calls::declare_calls! {
            within $crate::api::request::Request::Internal, $crate::api::request::Answer::Internal; $($rows)*
        }
    };
    (within $outer_request:path, $outer_answer:path; $(
        $(#[$doc:meta])* $name:ident $arguments:tt -> $type:ty = $request:expr, $($answer:pat => $reply:expr),+;
    )*) => {
        $crate::control::calls::declare_calls! {$(
            $(#[$doc])* $name $arguments -> $type = $outer_request($request), $($outer_answer($answer) => $reply),+;
        )*}
    };
    ($(
        $(#[$doc:meta])* $name:ident $arguments:tt -> $type:ty = $request:expr, $($answer:pat => $reply:expr),+;
    )*) => {$(
        $(#[$doc])*
        pub(crate) fn $name $arguments -> $crate::control::calls::TypedCall<$type> {
            $crate::control::calls::TypedCall::new($request, |answer| match answer {
                $($answer => Some($reply),)+
                _ => None,
            })
        }
    )*};
}
pub(crate) use declare_calls;

/// A request for reviews.
fn review_request(request: ReviewRequest) -> Request {
    Request::Internal(InternalRequest::Review(request))
}

/// Some of a page's entries, in canonical order.
pub(crate) struct PageEntriesChunk {
    pub name: Name,
    pub serial: u64,
    pub entries: Vec<(Owner, Vec<RecordSet>)>,
    /// Records that only other entries make useless: number of the entry, type, and number of the record.
    pub refused: Vec<(usize, RecordType, usize)>,
}

// The node and its peers.
declare_calls! {
    status() -> NodeStatus = Request::Problems, Answer::Problems(report) => *report;
    confirm_clock() -> () = Request::ConfirmClock, Answer::Problems(_) => ();
    stats() -> Box<Stats> = Request::Stats, Answer::Stats(stats) => stats;
    day() -> Vec<HourReport> = Request::Day, Answer::Day(hours) => hours;
    log(from: u64, wait: bool) -> LogPart = Request::Log { from, wait }, Answer::Log(part) => part;
    flush_cache() -> u64 = Request::FlushCache, Answer::CacheFlushed { removed } => removed;
    resolve(name: Name, rtype: RecordType, offline: bool) -> LookupResult
        = Request::Lookup { name, rtype, offline }, Answer::Lookup(lookup) => *lookup;
    explain(name: Name) -> NameExplanation = Request::Reasons { name }, Answer::Reasons(explained) => *explained;
    web_of(name: Name) -> Option<crate::api::trace::WebTarget> = Request::Trace { name }, Answer::Trace(web) => web;
    peers() -> PeerList = Request::PeerList, Answer::PeerList(list) => *list;
    connect(to: String) -> Connected = Request::Connect { to }, Answer::Connected(connected) => connected;
    /// Replies with `None` without a daemon, or if peers are off.
    connections() -> Option<ConnectionsReport>
        = Request::Internal(InternalRequest::Connections), Answer::Internal(InternalAnswer::Connections(all)) => all;
    validates() -> bool
        = Request::Internal(InternalRequest::Validates), Answer::Internal(InternalAnswer::Validates(is_on)) => is_on;
    machines(of: MachinesQuery) -> MachinesReport = Request::Machines(of), Answer::Machines(machines) => machines;
    beacon(port: u16, letters: usize) -> BeaconReport = Request::Beacon { port, letters }, Answer::Beacon(beacon) => beacon;
    keys(prefix: &str) -> Vec<String> = Request::Keys { prefix: prefix.into() }, Answer::Keys(keys) => keys;
    /// Replies with keys and their names.
    names() -> Vec<(String, String)> = Request::Names, Answer::Names(names) => names;
    /// Replies with a notice for the user, and whether the node is in the DHT.
    enter_dht(page: Option<Id>, is_shared: bool) -> (Option<String>, bool)
        = Request::EnterDht { page, is_shared }, Answer::EnteredDht { notice, is_joined } => (notice, is_joined);
    /// Replies with the line, and whether it has an address of this node.
    invite(page: &str) -> (String, bool)
        = Request::Invite { page: page.into() }, Answer::Invitation { line, has_address } => (line, has_address);
    /// Replies whether the node searches the DHT.
    accept_invitation(line: String) -> bool = Request::Accept { line }, Answer::Accepted { is_searching } => is_searching;
}

// Reading pages. The `bool` in a reply says whether another part follows.
declare_calls! {
    pages() -> Vec<PageSummary> = Request::Pages, Answer::PageRows(rows) => rows.into_iter().map(PageRow::into_summary).collect();
    page_rows() -> Vec<PageRow> = Request::Pages, Answer::PageRows(rows) => rows.into_iter().map(PageRow::described).collect();
    page(page: &str) -> PageReport = Request::Page { page: page.into() }, Answer::PageData(data) => data.into_page()?;
    excerpt(of: ExcerptQuery) -> Box<PageExcerpt> = Request::Excerpt(of), Answer::PageData(data) => data.into_excerpt()?;
    offered_pages(keys: Vec<(RawKey, Signature)>) -> Vec<OfferedPage> = Request::OfferedPages { keys }, Answer::OfferedPages(pages) => pages;
    history_part(page: &str, of: HistoryQuery) -> HistoryRows
        = Request::Excerpt(ExcerptQuery::only(page, ExcerptSubject::History(of))), Answer::HistoryRows(rows) => rows;
    audit(page: &str, after: u64) -> (Vec<AuditRow>, bool)
        = Request::Audit { page: page.into(), after }, Answer::Audit { rows, more } => (rows, more);
    verify(page: &str, full: bool) -> Verified = Request::Verify { page: page.into(), full }, Answer::PageData(data) => data.into_verified()?;
    attestations(page: &str) -> FieldReport = Request::Field { page: page.into() }, Answer::PageData(data) => data.into_attestations()?;
    /// Without a height, reads the ratified content.
    contents(page: &str, height: Option<u64>, after: Option<Owner>) -> (PageEntriesChunk, bool)
        = match height {
            None => Request::Contents { page: page.into(), after },
            Some(height) => Request::ContentsAt { page: page.into(), height, after },
        },
        Answer::Contents { name, serial, entries, refused, more } => (PageEntriesChunk { name, serial, entries, refused }, more);
    /// Replies with log records, and the start of the next part.
    bundle(page: &str, from: u64) -> (Vec<(u8, Rdata)>, Option<u64>)
        = Request::Bundle { page: page.into(), from }, Answer::Bundle { records, next } => (records, next);
    /// Replies like [`bundle`].
    snapshot(page: &str, from: u64) -> (Vec<(u8, Rdata)>, Option<u64>)
        = Request::Snapshot { page: page.into(), from }, Answer::Bundle { records, next } => (records, next);
}

// Adding, following and removing pages.
declare_calls! {
    stage(genesis: Option<Rdata>, entries: Vec<Rdata>, said: Vec<(u8, Rdata)>) -> ()
        = Request::Stage { genesis, entries, said }, Answer::Staged => ();
    import_staged() -> Carried = Request::Carry, Answer::PageData(data) => data.into_import_report()?;
    found_staged() -> PageSummary = Request::Found, Answer::PageData(data) => data.into_committed()?;
    /// Replies with `None` if the page is stored here.
    trust(name: Name, page: Id) -> Option<Joining>
        = Request::Join { name, page }, Answer::Joined => None, Answer::PageData(data) => Some(data.into_joining()?);
    compare(name: Name, page: Id) -> Option<ReplacementComparison>
        = Request::Compare { name, page }, Answer::Compared(comparison) => comparison, Answer::PageData(data) => Some(data.into_comparison()?);
    replace(name: Name, page: Id, current: Id) -> () = Request::Replace { name, page, current }, Answer::Joined => ();
    follow(page: &str, change: WishChange) -> Following
        = Request::Follow { page: page.into(), change }, Answer::Following(following) => following;
    keep_history(page: &str, is_whole: Option<bool>) -> bool
        = Request::KeepHistory { page: page.into(), is_whole }, Answer::KeepsHistory(is_whole) => is_whole;
    choose_seal(page: &str, seal: &str) -> Chosen
        = Request::Choose { page: page.into(), seal: seal.into() }, Answer::PageData(data) => data.into_fork_choice()?;
    /// Replies whether the node had been waiting.
    confirm_page(page: &str) -> bool = Request::Confirm { page: page.into() }, Answer::Confirmed(waited) => waited;
    forget(page: &str, untrust: bool) -> Forgotten
        = Request::Forget { page: page.into(), untrust }, Answer::Forgotten(forgotten) => forgotten;
}

// Proposals and petitions.
declare_calls! {
    draft(page: &str, author: RawKey, owners: Vec<Owner>, slots: usize) -> Draft
        = Request::Draft { page: page.into(), author, owners, slots }, Answer::Draft(draft) => draft;
    /// Replies with a draft without names and slots for each page and author.
    drafts(authors: Vec<(String, RawKey)>) -> Vec<Result<Draft, Failure>>
        = Request::Internal(InternalRequest::Drafts(authors)), Answer::Internal(InternalAnswer::Drafts(drafts)) => drafts;
    submit(statements: Vec<Rdata>) -> Result<(), Box<SubmitError>> = Request::Submit { statements },
        Answer::Submitted { .. } => Ok(()), Answer::NotSubmitted(error) => Err(error);
    take_up(petition: Id, statements: Vec<Rdata>) -> Result<(), Box<SubmitError>> = Request::TakeUp { petition, statements },
        Answer::Submitted { .. } => Ok(()), Answer::NotSubmitted(error) => Err(error);
    effect(page: &str, prefix: &str, after: usize) -> AppliedChanges
        = Request::Effect { page: page.into(), prefix: prefix.into(), after }, Answer::EffectData(effect) => *effect;
    /// Replies with `None` if these keys have no proposal to undo.
    undo(page: Option<String>, authors: Vec<RawKey>) -> Option<Box<crate::api::undo::UndoCandidate>>
        = Request::Undo { page, authors }, Answer::Undo(undo) => undo;
    undo_proposal(page: Id, id: Id) -> Option<Box<crate::api::undo::UndoCandidate>>
        = Request::Internal(InternalRequest::UndoProposal { page, id }), Answer::Undo(undo) => undo;
    open_already(page: &str, changes: Vec<Id>) -> OpenAlready
        = Request::OpenAlready { page: page.into(), changes }, Answer::OpenAlready(open) => open;
    admissions(page: &str) -> OpenAdmissions = Request::Admissions { page: page.into() }, Answer::Admissions(open) => open;
    withdraw_request(withdrawals: Vec<Rdata>) -> Petition
        = Request::Internal(InternalRequest::Withdraw(withdrawals)), Answer::Decisions(ProposalAnswer::Petition(one, _)) => one.with_text_fields();
    send_petition_on_arrival(petition: Rdata) -> () = Request::AskOnArrival { petition }, Answer::Staged => ();
}

declare_calls! {
    within Request::Decisions, Answer::Decisions;
    proposals(page: &str, all: bool, after: usize) -> ProposalList
        = ProposalRequest::List { page: page.into(), all, after }, ProposalAnswer::List(list) => list.with_text_fields();
    proposal(page: &str, prefix: &str) -> ProposalList
        = ProposalRequest::Find { page: page.into(), prefix: prefix.into() }, ProposalAnswer::Found(list) => list.with_text_fields();
    batch(page: &str, prefix: &str) -> ProposalList
        = ProposalRequest::Batch { page: page.into(), prefix: prefix.into() }, ProposalAnswer::Found(list) => list.with_text_fields();
    inbox(key: RawKey) -> Inbox = ProposalRequest::Inbox { key }, ProposalAnswer::Inbox(inbox) => inbox.with_text_fields();
    send_petition(petition: Rdata) -> Petition = ProposalRequest::Ask { petition }, ProposalAnswer::Petition(one, _) => one.with_text_fields();
    refuse_petition(refusal: Rdata) -> Petition = ProposalRequest::Refuse { refusal }, ProposalAnswer::Petition(one, _) => one.with_text_fields();
    /// Replies with the petition, and the statement of its author.
    petition(prefix: &str) -> (Petition, Rdata)
        = ProposalRequest::Petition { prefix: prefix.into() }, ProposalAnswer::Petition(one, signed) => (one.with_text_fields(), signed);
    petitions(page: &str, all: bool) -> PetitionList
        = ProposalRequest::Petitions { page: page.into(), all }, ProposalAnswer::Petitions(list) => list.with_text_fields();
    draft_request(page: &str, author: RawKey, owners: Vec<Owner>) -> RequestDraft
        = ProposalRequest::DraftRequest { page: page.into(), author, owners }, ProposalAnswer::RequestDraft(draft) => draft;
    fetch_for_request(name: Name, page: Id) -> Option<crate::api::page::JoinProgress> = ProposalRequest::FetchForRequest { name, page }, ProposalAnswer::Fetched(joining) => joining;
    own_petitions() -> Vec<Petition> = ProposalRequest::OwnPetitions, ProposalAnswer::Petitions(list) => list.with_text_fields().petitions;
}

// News for members.
declare_calls! {
    /// Replies with the node's count of changes, once it differs from `known` or the time is over.
    await_change(known: Option<u64>, milliseconds: u64) -> u64
        = Request::AwaitChange { known, milliseconds }, Answer::ChangeCount(count) => count;
    news(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews> = Request::News { keys }, Answer::News(clubs) => clubs;
    membership_news(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews>
        = Request::Internal(InternalRequest::MembershipNews(keys)), Answer::News(clubs) => clubs;
    objections(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews>
        = Request::Internal(InternalRequest::Objections(keys)), Answer::News(clubs) => clubs;
    outvoted_objections(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews>
        = Request::Internal(InternalRequest::OutvotedObjections(keys)), Answer::News(clubs) => clubs;
    overridden_votes(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews>
        = Request::Internal(InternalRequest::OverriddenVotes(keys)), Answer::News(clubs) => clubs;
}

// Reviews. The daemon responds with sentences if the data is too large for a message.
declare_calls! {
    reviews(page: &str, ids: Vec<Id>, viewers: Vec<RawKey>) -> Vec<ChangeReview>
        = review_request(ReviewRequest::Describe { page: page.into(), ids, viewers }),
        Answer::Changes(ReviewAnswer::Reviews(changes)) => ChangeReview::all(changes),
        Answer::Review(ReviewAnswer::Reviews(reviews)) => reviews;
    /// As [`reviews`], without sentences.
    changes(page: &str, ids: Vec<Id>) -> Vec<crate::api::change::ChangeDetails>
        = review_request(ReviewRequest::Describe { page: page.into(), ids, viewers: Vec::new() }),
        Answer::Changes(ReviewAnswer::Reviews(changes)) => changes,
        Answer::Review(ReviewAnswer::Reviews(_)) => Vec::new();
    /// Replies with the reviews, and the number of operations in the batch.
    batch_members(page: &str, batch: Id, from: usize, count: usize) -> (Vec<ChangeReview>, usize)
        = review_request(ReviewRequest::Members { page: page.into(), batch, from, count }),
        Answer::Changes(ReviewAnswer::Members { reviews, total }) => (ChangeReview::all(reviews), total),
        Answer::Review(ReviewAnswer::Members { reviews, total }) => (reviews, total);
    voted(viewers: Vec<RawKey>) -> Vec<VotedProposals> = review_request(ReviewRequest::Voted { viewers }),
        Answer::Changes(ReviewAnswer::Voted(pages)) => pages;
    timeline(page: &str, below: Option<u64>, count: usize, is_recent: bool) -> Timeline<ChangeReview>
        = review_request(ReviewRequest::Timeline { page: page.into(), below, count, is_recent }),
        Answer::Changes(ReviewAnswer::Timeline(timeline)) => timeline.described(),
        Answer::Review(ReviewAnswer::Timeline(timeline)) => timeline;
    count_waiting(viewers: Vec<RawKey>) -> usize
        = review_request(ReviewRequest::Waiting { viewers }), Answer::Changes(ReviewAnswer::Waiting(count)) => count;
    requested_edit(page: Id, petition: Id) -> Result<Edit, String>
        = review_request(ReviewRequest::Requested { page, petition }), Answer::Changes(ReviewAnswer::Requested(edit)) => edit;
}

// Light copies.
declare_calls! {
    light_copies(page: Option<&str>) -> Vec<LightCopyReport>
        = Request::Light(LightCopyRequest::Report { page: page.map(str::to_owned) }), Answer::PageData(data) => data.into_light_copies()?;
    report_own_keys(keys: Vec<RawKey>) -> () = Request::Light(LightCopyRequest::OwnKeys { keys }), Answer::Light(LightCopyAnswer::KeysStored) => ();
    /// Replies with the earlier choice, and a note for the user.
    choose_light_copy(name: Name, page: Id) -> (Option<bool>, String)
        = Request::Light(LightCopyRequest::BeforeJoin { name, page }), Answer::PageData(data) => data.into_copy_choice()?;
    restore_copy_choice(page: Id, is_light: Option<bool>) -> ()
        = Request::Light(LightCopyRequest::Restore { page, is_light }), Answer::PageData(_) => ();
    /// Replies with a note for the user.
    change_copy(page: &str, is_light: bool) -> String
        = Request::Light(LightCopyRequest::Follow { page: page.into(), is_light }), Answer::PageData(data) => data.into_copy_choice()?.1;
}

declare_calls! {
    within Request::Files, Answer::Files;
    check_files() -> FilesReport = FilesRequest::Check, report => report;
    reset_file(name: String) -> FilesReport = FilesRequest::Reset { name }, report => report;
    mark_unconfirmed(names: Vec<String>) -> () = FilesRequest::MarkUnconfirmed { names }, _ => ();
    list_unconfirmed() -> Vec<StoredAccess> = FilesRequest::ListUnconfirmed, report => report.unconfirmed;
    reopen(confirmed: Vec<StoredAccess>) -> () = FilesRequest::Reopen(confirmed), _ => ();
    dismiss_restore() -> FilesReport = FilesRequest::Dismiss, report => report;
}

declare_calls! {
    within Request::Name, Answer::Claims;
    claim_name(name: Name, parent: Option<String>) -> ClaimReport = ClaimedNameRequest::Claim { name, parent }, mut claims => claims.pop()?;
    claims() -> Vec<ClaimReport> = ClaimedNameRequest::List, claims => claims;
    release_name(name: Name) -> ClaimReport = ClaimedNameRequest::Release { name }, mut claims => claims.pop()?;
    follow_name(name: Name, scope: Option<Scope>) -> ClaimReport = ClaimedNameRequest::Follow { name, scope }, mut claims => claims.pop()?;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_takes_only_its_own_answer() {
        let reply = |answer| flush_cache().send(|_| Ok::<_, Failure>(answer));
        assert_eq!(reply(Answer::CacheFlushed { removed: 3 }), Ok(3));
        assert_eq!(reply(Answer::Staged), Err(UnexpectedAnswer.into()));
        let nested = count_waiting(Vec::new());
        let other = Answer::Changes(ReviewAnswer::Voted(Vec::new()));
        assert_eq!(nested.send(|_| Ok::<_, Failure>(other)), Err(UnexpectedAnswer.into()));
    }
}
