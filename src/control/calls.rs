//! The table of calls: each row pairs a request with its answer, and gives the reply a type.
//!
//! `calls::page("club")` is a [`Call`] whose reply is a [`PageReport`]. `Client::call` sends it.
//! The calls of a feature are in that feature's module. `daemon::handlers::session` handles the requests.

pub(crate) mod links;
pub(crate) mod owners;
pub(crate) mod people;
pub(crate) mod tree;

use crate::{
    api::{
        admissions::Admissions,
        decisions::{ProposalAnswer, ProposalRequest},
        effect::Effect,
        error::submit::SubmitError,
        excerpt::{Excerpt, ExcerptOf, HistoryOf, HistoryPart, Subject},
        files::{FilesReport, FilesRequest},
        history::Rows,
        inbox::Inbox,
        light::{LightAnswer, LightReport, LightRequest},
        lookup::{Explained, Lookup},
        names::{ClaimReport, NameRequest, Scope},
        page::PageRow,
        peers::PeerList,
        petition::{Petition, PetitionList, RequestDraft},
        proposal::{ProposalList, Voted},
        report::{
            connections::Connections,
            day::HourReport,
            effect::OpenAlready,
            history::{AuditRow, Event},
            machines::{Machines, MachinesOf},
            peers::{Connected, Joining, OfferedPage},
            replacement::Comparison,
            running::{LogPart, Stats},
            *,
        },
        request::{Answer, Draft, Request, UnexpectedAnswer, WishChange},
        review::{ReviewAnswer, ReviewRequest, Timeline},
        sentence::Review,
        status::NodeStatus,
    },
    governance::petition::edit::Edit,
    id::Id,
    key::RawKey,
    page::{
        entry::{Rdata, RecordSet},
        name::{Name, Owner},
        record::RecordType,
    },
};

/// A request whose reply has the type `T`.
#[must_use = "a call does nothing until it is sent"]
pub struct Call<T> {
    request: Request,
    reply: fn(Answer) -> Option<T>,
}

impl<T> Call<T> {
    /// Pairs a request with the function that takes the reply out of its answer. Only [`declare_calls`] uses this.
    pub fn new(request: Request, reply: fn(Answer) -> Option<T>) -> Call<T> {
        Call { request, reply }
    }

    /// Sends the request with `send`, and returns the reply.
    pub fn send<E: From<UnexpectedAnswer>>(
        self,
        send: impl FnOnce(Request) -> Result<Answer, E>,
    ) -> Result<T, E> {
        (self.reply)(send(self.request)?.described()).ok_or_else(|| UnexpectedAnswer.into())
    }
}

/// Declares one function for each row `name(arguments) -> Reply = request, answer => reply;`.
///
/// A row may list several answers. After `within Request::X, Answer::Y;` the rows name the nested requests and answers.
macro_rules! declare_calls {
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
        pub fn $name $arguments -> $crate::control::calls::Call<$type> {
            $crate::control::calls::Call::new($request, |answer| match answer {
                $($answer => Some($reply),)+
                _ => None,
            })
        }
    )*};
}
pub(crate) use declare_calls;

/// Asks for data in place of the sentences of the released answer. [`Call::send`] makes that answer from the data.
pub(crate) fn as_data(request: Request) -> Request {
    Request::AsData(Box::new(request))
}

/// [`as_data`] for a request about light copies.
fn light_data(request: LightRequest) -> Request {
    as_data(Request::Light(request))
}

/// Some of a page's entries, in canonical order.
pub struct ContentsPart {
    pub name: Name,
    pub serial: u64,
    pub entries: Vec<(Owner, Vec<RecordSet>)>,
    /// Records that only other entries make useless: number of the entry, type, and number of the record.
    pub refused: Vec<(usize, RecordType, usize)>,
}

// The node and its peers.
declare_calls! {
    /// The released report, which daemons of all versions send.
    status() -> Status = Request::Status, Answer::Status(status) => status;
    /// A daemon of version 0.3 or older does not know this call.
    problems() -> NodeStatus = as_data(Request::Problems), Answer::Problems(report) => *report;
    confirm_clock() -> () = Request::ConfirmClock, Answer::Status(_) => ();
    stats() -> Box<Stats> = Request::Stats, Answer::Stats(stats) => stats;
    day() -> Vec<HourReport> = Request::Day, Answer::Day(hours) => hours;
    log(from: u64, wait: bool) -> LogPart = Request::Log { from, wait }, Answer::Log(part) => part;
    flush_cache() -> u64 = Request::FlushCache, Answer::CacheFlushed { removed } => removed;
    resolve(name: Name, rtype: RecordType, offline: bool) -> Lookup
        = Request::Lookup { name, rtype, offline }, Answer::Lookup(lookup) => *lookup;
    explain(name: Name) -> Explained = as_data(Request::Reasons { name }), Answer::Reasons(explained) => *explained;
    web_of(name: Name) -> Option<crate::api::trace::Web> = Request::Trace { name }, Answer::Trace(web) => web;
    peers() -> PeerList = Request::PeerList, Answer::PeerList(list) => *list;
    connect(to: String) -> Connected = Request::Connect { to }, Answer::Connected(connected) => connected;
    connections() -> Connections = Request::Connections, Answer::Connections(connections) => connections;
    machines(of: MachinesOf) -> Machines = as_data(Request::Machines(of)), Answer::Machines(machines) => machines;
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
    pages() -> Vec<PageSummary> = as_data(Request::Pages),
        Answer::PageRows(rows) => rows.into_iter().map(PageRow::into_summary).collect(),
        Answer::Pages(pages) => pages;
    /// The rows of an older daemon have only their summaries.
    page_rows() -> Vec<PageRow> = as_data(Request::Pages),
        Answer::PageRows(rows) => rows.into_iter().map(PageRow::described).collect(),
        Answer::Pages(pages) => pages.into_iter().map(|summary| PageRow { summary, ..PageRow::default() }).collect();
    page(page: &str) -> PageReport = as_data(Request::Page { page: page.into() }), Answer::Page(report) => report;
    excerpt(of: ExcerptOf) -> Box<Excerpt> = as_data(Request::Excerpt(of)), Answer::Excerpt(excerpt) => excerpt;
    offered_pages(keys: Vec<RawKey>) -> Vec<OfferedPage> = Request::OfferedPages { keys }, Answer::OfferedPages(pages) => pages;
    /// Replies with `None` if the daemon is too old to send parts.
    history_part(page: &str, of: HistoryOf) -> Option<Rows> = as_data(Request::Excerpt(ExcerptOf::only(page, Subject::History(of)))),
        Answer::HistoryRows(rows) => Some(rows),
        Answer::Excerpt(excerpt) => excerpt.history.and_then(HistoryPart::into_rows);
    history(page: &str) -> Vec<Event> = Request::History { page: page.into() }, Answer::History(events) => events;
    history_diff(page: &str, after: usize) -> (Vec<Event>, bool)
        = Request::HistoryDiff { page: page.into(), after }, Answer::HistoryDiff { events, more } => (events, more);
    audit(page: &str, after: u64) -> (Vec<AuditRow>, bool)
        = Request::Audit { page: page.into(), after }, Answer::Audit { rows, more } => (rows, more);
    verify(page: &str, full: bool) -> Verified = as_data(Request::Verify { page: page.into(), full }), Answer::Verified(report) => report;
    attestations(page: &str) -> FieldReport = as_data(Request::Field { page: page.into() }), Answer::Field(report) => report;
    /// Without a height, reads the ratified content.
    contents(page: &str, height: Option<u64>, after: Option<Owner>) -> (ContentsPart, bool)
        = match height {
            None => Request::Contents { page: page.into(), after },
            Some(height) => Request::ContentsAt { page: page.into(), height, after },
        },
        Answer::Contents { name, serial, entries, refused, more } => (ContentsPart { name, serial, entries, refused }, more);
    /// Replies with log records, and the start of the next part.
    bundle(page: &str, from: u64) -> (Vec<(u8, Rdata)>, Option<u64>)
        = Request::Bundle { page: page.into(), from }, Answer::Bundle { records, next } => (records, next);
    /// Replies like [`bundle`].
    snapshot(page: &str, from: u64) -> (Vec<(u8, Rdata)>, Option<u64>)
        = Request::Snapshot { page: page.into(), from }, Answer::Bundle { records, next } => (records, next);
}

// Adding, following and removing pages.
declare_calls! {
    /// Asks for data, so that an older daemon closes the connection before a part is staged.
    stage(genesis: Option<Rdata>, entries: Vec<Rdata>, said: Vec<(u8, Rdata)>) -> ()
        = as_data(Request::Stage { genesis, entries, said }), Answer::Staged => ();
    import_staged() -> Carried = as_data(Request::Carry), Answer::Carried(carried) => carried;
    found_staged() -> PageSummary = as_data(Request::Found), Answer::Committed { page } => page;
    /// Replies with `None` if the page is stored here.
    trust(name: Name, page: Id) -> Option<Joining>
        = as_data(Request::Join { name, page }), Answer::Joined => None, Answer::Joining(joining) => Some(joining);
    compare(name: Name, page: Id) -> Option<Comparison>
        = as_data(Request::Compare { name, page }), Answer::Compared(comparison) => comparison;
    replace(name: Name, page: Id, current: Id) -> () = Request::Replace { name, page, current }, Answer::Joined => ();
    follow(page: &str, change: WishChange) -> Following
        = Request::Follow { page: page.into(), change }, Answer::Following(following) => following;
    keep_history(page: &str, is_whole: Option<bool>) -> bool
        = Request::KeepHistory { page: page.into(), is_whole }, Answer::KeepsHistory(is_whole) => is_whole;
    choose_seal(page: &str, seal: &str) -> Chosen
        = as_data(Request::Choose { page: page.into(), seal: seal.into() }), Answer::Chosen(chosen) => chosen;
    /// Replies whether the node had been waiting.
    confirm_page(page: &str) -> bool = Request::Confirm { page: page.into() }, Answer::Confirmed(waited) => waited;
    forget(page: &str, untrust: bool) -> Forgotten
        = Request::Forget { page: page.into(), untrust }, Answer::Forgotten(forgotten) => forgotten;
}

// Proposals and petitions.
declare_calls! {
    draft(page: &str, author: RawKey, owners: Vec<Owner>, slots: usize) -> Draft
        = Request::Draft { page: page.into(), author, owners, slots }, Answer::Draft(draft) => draft;
    submit(statements: Vec<Rdata>) -> Result<(), Box<SubmitError>> = as_data(Request::Submit { statements }),
        Answer::Submitted { .. } => Ok(()), Answer::NotSubmitted(error) => Err(error);
    take_up(petition: Id, statements: Vec<Rdata>) -> Result<(), Box<SubmitError>> = as_data(Request::TakeUp { petition, statements }),
        Answer::Submitted { .. } => Ok(()), Answer::NotSubmitted(error) => Err(error);
    effect(page: &str, prefix: &str, after: usize) -> Effect
        = as_data(Request::Effect { page: page.into(), prefix: prefix.into(), after }), Answer::EffectData(effect) => *effect;
    /// Replies with `None` if these keys have no proposal to undo.
    undo(page: Option<String>, authors: Vec<RawKey>) -> Option<Box<crate::api::undo::Undo>>
        = Request::Undo { page, authors }, Answer::Undo(undo) => undo;
    open_already(page: &str, changes: Vec<Id>) -> OpenAlready
        = Request::OpenAlready { page: page.into(), changes }, Answer::OpenAlready(open) => open;
    admissions(page: &str) -> Admissions = Request::Admissions { page: page.into() }, Answer::Admissions(open) => open;
    send_petition_on_arrival(petition: Rdata) -> () = Request::AskOnArrival { petition }, Answer::Staged => ();
}

declare_calls! {
    within Request::Decisions, Answer::Decisions;
    proposals(page: &str, all: bool, after: usize) -> ProposalList
        = ProposalRequest::List { page: page.into(), all, after }, ProposalAnswer::List(list) => list.described();
    proposal(page: &str, prefix: &str) -> ProposalList
        = ProposalRequest::Find { page: page.into(), prefix: prefix.into() }, ProposalAnswer::Found(list) => list.described();
    batch(page: &str, prefix: &str) -> ProposalList
        = ProposalRequest::Batch { page: page.into(), prefix: prefix.into() }, ProposalAnswer::Found(list) => list.described();
    inbox(key: RawKey) -> Inbox = ProposalRequest::Inbox { key }, ProposalAnswer::Inbox(inbox) => inbox.described();
    send_petition(petition: Rdata) -> Petition = ProposalRequest::Ask { petition }, ProposalAnswer::Petition(one, _) => one.described();
    refuse_petition(refusal: Rdata) -> Petition = ProposalRequest::Refuse { refusal }, ProposalAnswer::Petition(one, _) => one.described();
    /// Replies with the petition, and the statement of its author.
    petition(prefix: &str) -> (Petition, Rdata)
        = ProposalRequest::Petition { prefix: prefix.into() }, ProposalAnswer::Petition(one, signed) => (one.described(), signed);
    petitions(page: &str, all: bool) -> PetitionList
        = ProposalRequest::Petitions { page: page.into(), all }, ProposalAnswer::Petitions(list) => list.described();
    draft_request(page: &str, author: RawKey, owners: Vec<Owner>) -> RequestDraft
        = ProposalRequest::DraftRequest { page: page.into(), author, owners }, ProposalAnswer::RequestDraft(draft) => draft;
    fetch_for_request(name: Name, page: Id) -> Option<crate::api::page::JoinProgress> = ProposalRequest::FetchForRequest { name, page }, ProposalAnswer::Fetched(joining) => joining;
    own_petitions() -> Vec<Petition> = ProposalRequest::OwnPetitions, ProposalAnswer::Petitions(list) => list.described().petitions;
}

// News for members. Version 0.3 does not know these calls.
declare_calls! {
    /// Replies with the node's count of changes, once it differs from `known` or the time is over.
    await_change(known: Option<u64>, milliseconds: u64) -> u64
        = Request::AwaitChange { known, milliseconds }, Answer::ChangeCount(count) => count;
    news(keys: Vec<crate::key::PublicKey>) -> Vec<crate::api::news::ClubNews> = Request::News { keys }, Answer::News(clubs) => clubs;
}

// Version 0.3 responds with sentences in place of data.
declare_calls! {
    reviews(page: &str, ids: Vec<Id>, viewers: Vec<RawKey>) -> Vec<Review>
        = Request::Review(ReviewRequest::Describe { page: page.into(), ids, viewers, accepts_data: true }),
        Answer::Changes(ReviewAnswer::Reviews(changes)) => Review::all(changes),
        Answer::Review(ReviewAnswer::Reviews(reviews)) => reviews;
    /// As [`reviews`], without sentences.
    changes(page: &str, ids: Vec<Id>) -> Vec<crate::api::change::Change>
        = Request::Review(ReviewRequest::Describe { page: page.into(), ids, viewers: Vec::new(), accepts_data: true }),
        Answer::Changes(ReviewAnswer::Reviews(changes)) => changes,
        Answer::Review(ReviewAnswer::Reviews(_)) => Vec::new();
    /// Replies with the reviews, and the number of operations in the batch.
    batch_members(page: &str, batch: Id, from: usize, count: usize) -> (Vec<Review>, usize)
        = Request::Review(ReviewRequest::Members { page: page.into(), batch, from, count, accepts_data: true }),
        Answer::Changes(ReviewAnswer::Members { reviews, total }) => (Review::all(reviews), total),
        Answer::Review(ReviewAnswer::Members { reviews, total }) => (reviews, total);
    voted(viewers: Vec<RawKey>) -> Vec<Voted> = Request::Review(ReviewRequest::Voted { viewers, accepts_data: true }),
        Answer::Changes(ReviewAnswer::Voted(pages)) => pages,
        Answer::Review(ReviewAnswer::Voted(_)) => Vec::new();
    timeline(page: &str, below: Option<u64>, count: usize, is_recent: bool) -> Timeline<Review>
        = Request::Review(ReviewRequest::Timeline { page: page.into(), below, count, is_recent, accepts_data: true }),
        Answer::Changes(ReviewAnswer::Timeline(timeline)) => timeline.described(),
        Answer::Review(ReviewAnswer::Timeline(timeline)) => timeline;
}

declare_calls! {
    within Request::Review, Answer::Review;
    count_waiting(viewers: Vec<RawKey>) -> usize = ReviewRequest::Waiting { viewers }, ReviewAnswer::Waiting(count) => count;
    requested_edit(page: Id, petition: Id) -> Result<Edit, String>
        = ReviewRequest::Requested { page, petition }, ReviewAnswer::Requested(edit) => edit;
}

declare_calls! {
    within light_data, Answer::Light;
    light_copies(page: Option<&str>) -> Vec<LightReport>
        = LightRequest::Report { page: page.map(str::to_owned) }, LightAnswer::Copies(copies) => copies;
    report_own_keys(keys: Vec<RawKey>) -> () = LightRequest::OwnKeys { keys }, LightAnswer::KeysStored => ();
    /// Replies with the earlier choice, and a note for the user.
    choose_light_copy(name: Name, page: Id) -> (Option<bool>, String)
        = LightRequest::BeforeJoin { name, page }, LightAnswer::Chosen { before, words } => (before, words);
    restore_copy_choice(page: Id, is_light: Option<bool>) -> ()
        = LightRequest::Restore { page, is_light }, LightAnswer::Chosen { .. } => ();
    /// Replies with a note for the user.
    change_copy(page: &str, is_light: bool) -> String
        = LightRequest::Follow { page: page.into(), is_light }, LightAnswer::Chosen { words, .. } => words;
}

declare_calls! {
    within Request::Files, Answer::Files;
    check_files() -> FilesReport = FilesRequest::Check, report => report;
    reset_file(name: String) -> FilesReport = FilesRequest::Reset { name }, report => report;
    record_restore(machine: String) -> FilesReport = FilesRequest::Restored { machine }, report => report;
    dismiss_restore() -> FilesReport = FilesRequest::Dismiss, report => report;
}

declare_calls! {
    within Request::Name, Answer::Claims;
    claim_name(name: Name, parent: Option<String>) -> ClaimReport = NameRequest::Claim { name, parent }, mut claims => claims.pop()?;
    claims() -> Vec<ClaimReport> = NameRequest::List, claims => claims;
    release_name(name: Name) -> ClaimReport = NameRequest::Release { name }, mut claims => claims.pop()?;
    follow_name(name: Name, scope: Option<Scope>) -> ClaimReport = NameRequest::Follow { name, scope }, mut claims => claims.pop()?;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::api::request::Failure;

    #[test]
    fn a_call_takes_only_its_own_answer() {
        let reply = |answer| flush_cache().send(|_| Ok::<_, Failure>(answer));
        assert_eq!(reply(Answer::CacheFlushed { removed: 3 }), Ok(3));
        assert_eq!(reply(Answer::Staged), Err(UnexpectedAnswer.into()));
        let nested = count_waiting(Vec::new());
        let other = Answer::Review(ReviewAnswer::Voted(Vec::new()));
        assert_eq!(nested.send(|_| Ok::<_, Failure>(other)), Err(UnexpectedAnswer.into()));
    }
}
