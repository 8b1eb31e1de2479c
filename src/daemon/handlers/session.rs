//! Handles the requests of one client of the control socket.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use super::{
    Api, attestations, effect, excerpt, explain, forget, history,
    hooks::{FeatureSession, HandlerHooks},
    invitations, keys, open_already, operations, proposals, quorum,
    reading::Reading,
    resolve, stats, trust,
};
use crate::{
    api::{
        decisions::ProposalRequest,
        error::daemon::DaemonError,
        page::{ChosenPage, Condition, PageAnswer, PageRow},
        report::{
            Carried,
            peers::{ARE_OFF, OfferedPage},
        },
        request::{Answer, Draft, Failure, PageSelector, Request},
    },
    compat,
    config::peers::Contact,
    control::server::{Session, Takeover},
    daemon::handle::DaemonHandle,
    governance::{
        Governance, Refusal, operation::Register, presence::Presence, statement::Statement,
    },
    hooks::Features,
    id::{Id, Kind},
    key::{PublicKey, RawKey},
    limits::{
        BATCH_ROWS_MAX, CONTROL_PART_BYTES, FOUNDING_ENTRIES_MAX, LOG_WAIT, OPEN_OPERATIONS_MAX,
    },
    node::{
        Node, Progress,
        export_snapshot::Records,
        follow_policy,
        import::{self, Imported},
        log::{
            replay::{self, PageLog},
            snapshot::bundled,
            verify_parallel::admit_all,
        },
        memory,
        petitions::inbox,
        resolve_fork::{self, Resolved},
        sentence,
        submit::Submitted,
        verify,
    },
    os::{control_socket, users},
    page::{entry::Rdata, name::Owner},
    peers::Peers,
    store::Cursor,
};

/// A client's session, with a page that is being uploaded or read in parts.
pub struct NodeSession {
    node: Arc<Node>,
    daemon: Option<Arc<DaemonHandle>>,
    staged: PageLog,
    reading: Option<Reading>,
    /// The rest of a snapshot that is being exported.
    exporting: Option<Records>,
    /// The log that is being exported as a bundle, by its id.
    bundled_log: Option<u64>,
    features: FeatureSession,
}

impl Session for NodeSession {
    fn set_user(&mut self, user: u32) {
        self.features.user = user;
    }

    fn takeover(&mut self) -> Option<Takeover> {
        self.features.takeover.take()
    }

    fn handle(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        if let Request::AsData(request) = request {
            return self.respond(*request, progress);
        }
        compat::answers::released(self.respond(request, progress)?)
    }
}

impl NodeSession {
    /// Responds with data wherever the released answer about a page has sentences.
    fn respond(&mut self, request: Request, progress: Progress) -> Result<Answer, Failure> {
        let (node, daemon) = (self.node.clone(), self.daemon.clone());
        let api = Api { node: &node, daemon: daemon.as_deref() };
        // Answers must cover whole pages, so the session waits for their logs.
        node.wait_until_loaded();
        if let Some(page) = super::linked_page::needed_by(&request) {
            api.fetch_linked(page)?;
        }
        let released = |request| proposals::handle(api, request).map(compat::proposals::answer);
        Ok(match request {
            Request::Status => {
                node.check_files();
                Answer::Status(compat::status::report(api.node_status()))
            }
            Request::Problems => {
                node.check_files();
                Answer::Problems(Box::new(api.node_status()))
            }
            Request::Files(request) => Answer::Files(super::files::handle(api, request)?),
            Request::KeepHistory { page, is_whole } => {
                Answer::KeepsHistory(node.set_history(&page, is_whole)?)
            }
            Request::Confirm { page } => {
                Answer::Confirmed(node.confirm_not_behind(&node.select(&page)?)?)
            }
            Request::ConfirmClock => {
                node.confirm_clock()?;
                Answer::Status(compat::status::report(api.node_status()))
            }
            Request::Stats => Answer::Stats(Box::new(stats::stats(&node, running(api)?))),
            Request::Day => Answer::Day(crate::daemon::hours::day(running(api)?, node.now())),
            Request::Peers => Answer::Peers(Box::new(compat::peers::list(peers(api)?.peers()?))),
            Request::PeerList => Answer::PeerList(Box::new(peers(api)?.peers()?)),
            Request::Connections => {
                let peers = peers(api)?;
                Answer::Connections(compat::peers::connections(
                    &peers.network_state(),
                    peers.routes(),
                ))
            }
            Request::Connect { to } => {
                let peers = peers(api)?;
                Answer::Connected(match PublicKey::parse(&to) {
                    Ok(key) => peers.connect_known(&key)?,
                    Err(_) => {
                        let to: Contact = to.parse().map_err(Failure::refused)?;
                        peers.connect(&to)?
                    }
                })
            }
            Request::Log { from, wait } => {
                let patience = if wait { LOG_WAIT } else { Duration::ZERO };
                Answer::Log(running(api)?.recent.read(from, patience))
            }
            Request::FlushCache => {
                Answer::CacheFlushed { removed: running(api)?.forward().flush() as u64 }
            }
            Request::Pages => Answer::PageRows(api.page_rows()),
            Request::Page { page } => {
                PageAnswer::Details(Box::new(api.page_details(&node.select(&page)?, usize::MAX)))
                    .into()
            }
            Request::Excerpt(of) => excerpt::excerpt(api, &node.select(&of.page)?, &of)?,
            Request::History { page } => Answer::History(history::of(&node, &node.select(&page)?)?),
            Request::HistoryDiff { page, after } => {
                history::with_diff(&node, &node.select(&page)?, after)?
            }
            Request::Audit { page, after } => history::audit(&node, &node.select(&page)?, after)?,
            Request::Verify { page, full } => {
                let page = node.select(&page)?;
                let report = Box::new(verify::verify(&node, &page, full, progress)?);
                let id = page.page().id();
                let (cut, fork) = (node.torn_end(&id), node.fork_problem(&id).map(Box::new));
                PageAnswer::Verified { report, cut, fork }.into()
            }
            Request::Contents { page, after } => self.contents(&page, None, after, progress)?,
            Request::ContentsAt { page, height, after } => {
                self.contents(&page, Some(height), after, progress)?
            }
            Request::Bundle { page, from } => self.bundle(&node.select(&page)?, from)?,
            Request::Snapshot { page, from } => self.snapshot(&page, from)?,
            Request::Draft { page, author, owners, slots } => {
                Answer::Draft(draft(&node, &node.select(&page)?, author, &owners, slots)?)
            }
            Request::Decisions(request) => Answer::Decisions(proposals::handle(api, request)?),
            Request::Proposals { page, all, after } => {
                released(ProposalRequest::List { page, all, after })?
            }
            Request::Proposal { page, prefix } => released(ProposalRequest::Find { page, prefix })?,
            Request::Batch { page, prefix } => released(ProposalRequest::Batch { page, prefix })?,
            Request::Inbox { key } => released(ProposalRequest::Inbox { key })?,
            Request::Ask { petition } => released(ProposalRequest::Ask { petition })?,
            Request::Refuse { refusal } => released(ProposalRequest::Refuse { refusal })?,
            Request::Petition { prefix } => released(ProposalRequest::Petition { prefix })?,
            Request::Petitions { page, all } => released(ProposalRequest::Petitions { page, all })?,
            Request::OwnPetitions => released(ProposalRequest::OwnPetitions)?,
            Request::Effect { page, prefix, after } => {
                let effect = effect::of(&node, &node.select(&page)?, &prefix, after, progress)?;
                Answer::EffectData(Box::new(effect))
            }
            Request::OpenAlready { page, changes } => {
                Answer::OpenAlready(open_already::of(&node.select(&page)?, &changes))
            }
            Request::Submit { statements } => {
                let statements = admitted(&node, &statements)?;
                submitted(&statements, node.try_submit(&statements)?)
            }
            Request::TakeUp { petition, statements } => {
                let statements = admitted(&node, &statements)?;
                submitted(
                    &statements,
                    inbox::try_take_up(&node, &petition, &statements, node.now())?,
                )
            }
            Request::Beacon { port, letters } => Answer::Beacon(api.beacon_report(port, letters)?),
            Request::Keys { prefix } => Answer::Keys(keys::with_prefix(api, &prefix)),
            Request::Names => Answer::Names(keys::names(&node)),
            Request::Admissions { page } => {
                Answer::Admissions(super::admissions::of(&node.select(&page)?))
            }
            Request::AskOnArrival { petition } => {
                crate::node::petitions::early::put(&node, &petition.0)?;
                Answer::Staged
            }
            Request::Name(request) => super::names::handle(api, request)?,
            Request::Review(request) => {
                let accepts_data = request.accepts_data();
                compat::review::answer(super::review::handle(api, request)?, accepts_data)
            }
            Request::Machines(of) => Answer::Machines(super::machines::report(api, &of)?),
            Request::Light(request) => super::light::handle(api, request, progress)?,
            Request::Trace { name } => Answer::Trace(Features::destination(api, &name)),
            Request::Undo { page, authors } => {
                Answer::Undo(super::undo::latest(api, page.as_deref(), &authors, progress)?)
            }
            Request::AwaitChange { known, milliseconds } => {
                Answer::ChangeCount(super::news::await_change(&node, known, milliseconds))
            }
            Request::News { keys } => Answer::News(super::news::of(api, &keys)?),
            Request::Owners(request) => Answer::Owners(super::owners::handle(&node, request)?),
            Request::Links(request) => Answer::Links(super::links::handle(api, request, progress)?),
            Request::People(request) => Answer::People(super::people::handle(api, request)?),
            Request::OfferedPages { keys } => Answer::OfferedPages(offered_pages(api, keys)?),
            Request::Stage { genesis, entries, said } => self.stage(genesis, entries, said)?,
            Request::Commit => {
                let page = node.admit_page(std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Committed(Box::new(api.page_row(&page))).into()
            }
            Request::Carry => {
                let (carried, condition) = carry(api, std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Carried(Box::new(carried), condition).into()
            }
            Request::Follow { page, change } => {
                Answer::Following(follow_policy::follow(&node, &page, &change)?)
            }
            Request::Tree(request) => Answer::Tree(super::tree::handle(api, request)?),
            Request::Choose { page, seal } => {
                PageAnswer::Chosen(Box::new(choose(api, &page, &seal)?)).into()
            }
            Request::Forget { page, untrust } => {
                Answer::Forgotten(forget::forget(api, &page, untrust)?)
            }
            Request::Found => {
                let page = node.found_page(std::mem::take(&mut self.staged), progress)?;
                PageAnswer::Committed(Box::new(api.page_row(&page))).into()
            }
            Request::Join { name, page } => trust::join(api, name, page, progress)?,
            Request::Compare { name, page } => trust::compare(api, &name, page, progress)?,
            Request::Replace { name, page, current } => {
                trust::replace(api, &name, page, current)?;
                Answer::Joined
            }
            Request::EnterDht { page, is_shared } => invitations::enter_dht(api, page, is_shared)?,
            Request::Invite { page } => invitations::invite(api, &page)?,
            Request::Accept { line } => invitations::accept(api, &line)?,
            Request::Resolve { name, rtype, offline } => Answer::Resolved(
                compat::lookup::resolution(resolve::resolve(api, &name, rtype, offline)),
            ),
            Request::Lookup { name, rtype, offline } => {
                Answer::Lookup(Box::new(resolve::resolve(api, &name, rtype, offline)))
            }
            Request::Explain { name } => {
                Answer::Explained(compat::lookup::explanation(explain::explain(api, &name)))
            }
            Request::Reasons { name } => Answer::Reasons(Box::new(explain::explain(api, &name))),
            Request::Field { page } => {
                let (report, freshness) = attestations::report(api, &node.select(&page)?);
                PageAnswer::Attestations(Box::new(report), freshness).into()
            }
            request => Features::handle(api, &mut self.features, request, progress)?,
        })
    }
}

/// Imports a bundle, and reports what changed (N8).
pub(crate) fn carry(
    api: Api<'_>,
    whole: PageLog,
    progress: Progress,
) -> Result<(Carried, Condition), Failure> {
    let imported = import::import_bundle(api.node, whole, progress)?;
    let Imported { page, outcome, statements, seals, bundle_height: brought } = imported;
    let PageRow { summary: page, condition } = api.page_row(&page);
    Ok((Carried { page, outcome: outcome.into(), statements, seals, brought }, condition))
}

/// Decides a fork, and reports the resulting page (T4).
pub(crate) fn choose(
    api: Api<'_>,
    page: &PageSelector,
    digits: &str,
) -> Result<ChosenPage, Failure> {
    let Resolved { page, decision, gone } = resolve_fork::resolve_fork(api.node, page, digits)?;
    Ok(ChosenPage { page: api.page_row(&page), at: history::decided(&decision), gone })
}

impl NodeSession {
    /// A part of a bundle. All parts have to come from one log.
    fn bundle(&mut self, page: &Governance, from: u64) -> Result<Answer, Failure> {
        let log_id = || self.node.store.log_id(&page.page().id()).map_err(sentence);
        let first = self.bundled_log.filter(|_| from > 0).map_or_else(log_id, Ok)?;
        let part = bundle(&self.node, page, from);
        if log_id()? != first {
            return Err(Failure::refused(
                "the page's log was rewritten while it was exported\nRun the command again",
            ));
        }
        self.bundled_log = Some(first);
        part
    }

    pub fn new(node: Arc<Node>, daemon: Option<Arc<DaemonHandle>>) -> NodeSession {
        let user = control_socket::user_number(users::real_id());
        NodeSession {
            node,
            daemon,
            staged: PageLog::default(),
            reading: None,
            exporting: None,
            bundled_log: None,
            features: FeatureSession::new(user),
        }
    }

    fn stage(
        &mut self,
        genesis: Option<Rdata>,
        entries: Vec<Rdata>,
        said: Vec<(u8, Rdata)>,
    ) -> Result<Answer, Failure> {
        if let Some(genesis) = genesis {
            self.staged = PageLog::default();
            self.staged.raw.genesis = genesis.0.into();
        }
        let staged = &mut self.staged;
        staged.raw.entries.extend(entries.into_iter().map(|entry| entry.0));
        for (kind, bytes) in said {
            let is_said = Kind::from_tag(kind).is_some_and(replay::is_said);
            if !is_said && !crate::page::bundle::is_of_jump(kind) {
                return Err(Failure::refused(
                    "the page cannot be imported: its data has a kind of log record that pages do not use",
                ));
            }
            staged.take(kind, bytes.0.into()).map_err(Failure::refused)?;
        }
        if staged.raw.entries.len() > FOUNDING_ENTRIES_MAX {
            self.staged = PageLog::default();
            return Err(Failure::refused(format!(
                "a page is founded with at most {FOUNDING_ENTRIES_MAX} entries"
            )));
        }
        if let Err(refusal) = memory::check_staged(&self.node, staged) {
            self.staged = PageLog::default();
            return Err(refusal.into());
        }
        Ok(Answer::Staged)
    }

    /// The next part of a bundle without history. All parts come from the same state.
    fn snapshot(&mut self, selector: &PageSelector, from: u64) -> Result<Answer, Failure> {
        let page = self.node.select(selector)?;
        let mut rest = match self.exporting.take() {
            Some(rest) if from > 0 => rest,
            // A page without a seal has no history to leave out.
            _ if page.page().height() == 0 => return bundle(&self.node, &page, from),
            _ if from == 0 => self.node.export_snapshot(&page)?,
            _ => return Err(Failure::refused("the page changed during its export: try again")),
        };
        let (mut records, mut bytes) = (Vec::new(), 0);
        while bytes < CONTROL_PART_BYTES {
            let Some(record) = rest.next() else {
                return Ok(Answer::Bundle { records, next: None });
            };
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
        }
        self.exporting = Some(rest);
        Ok(Answer::Bundle { records, next: from.checked_add(1) })
    }

    /// The next part of a page's contents. All parts come from the same state.
    fn contents(
        &mut self,
        selector: &String,
        height: Option<u64>,
        after: Option<Owner>,
        progress: Progress,
    ) -> Result<Answer, Failure> {
        // A client that reads a part again gets it from the page as it is now.
        let goes_on = |reading: &Reading| reading.goes_on(selector, height, after.as_ref());
        let mut reading = match self.reading.take().filter(goes_on) {
            Some(reading) => reading,
            None => {
                let mut page = self.node.select(selector)?;
                if let Some(height) = height {
                    page = self.node.page_at(&page, height, progress)?;
                }
                Reading::new(selector.clone(), height, &page, after.as_ref())
            }
        };
        let part = reading.part();
        self.reading = (!reading.is_done()).then_some(reading);
        Ok(part)
    }
}

/// Pages that peers have but this node does not. None without a daemon or peers.
fn offered_pages(api: Api<'_>, keys: Vec<RawKey>) -> Result<Vec<OfferedPage>, Failure> {
    let keys: Result<Vec<PublicKey>, _> = keys.into_iter().map(PublicKey::admit).collect();
    let keys = keys.map_err(Failure::refused)?;
    let peers = api.peers();
    Ok(peers.map(|peers| peers.offered_pages(&keys)).unwrap_or_default())
}

/// The peers of the daemon.
fn peers(api: Api<'_>) -> Result<&Peers, Failure> {
    let peers = running(api)?.peers();
    peers.ok_or_else(|| Failure::unreachable(ARE_OFF))
}

/// The running daemon.
pub(crate) fn running(api: Api<'_>) -> Result<&DaemonHandle, Failure> {
    api.daemon.ok_or_else(|| DaemonError::NotRunning.into())
}

/// Bits of a log position that number the records of one change.
const RECORD_BITS: u32 = 24;

/// The next part of a page's log. `from` is 0, or the place that the last answer named.
fn bundle(node: &Node, page: &Governance, from: u64) -> Result<Answer, Failure> {
    let (id, mut records, mut bytes) = (page.page().id(), Vec::new(), 0);
    let mut change = Cursor::at(from >> RECORD_BITS);
    let mut skipped = (from & ((1 << RECORD_BITS) - 1)) as usize;
    while let Some((found, after)) = node.store.read_change(&id, change).map_err(sentence)? {
        for (n, record) in found.into_iter().enumerate().skip(skipped) {
            if replay::is_local(record.kind) {
                continue;
            }
            if bytes >= CONTROL_PART_BYTES {
                let next = Some(change.offset() << RECORD_BITS | n as u64);
                return Ok(Answer::Bundle { records, next });
            }
            let record = bundled(record);
            bytes += record.bytes.len();
            records.push((record.kind, Rdata(record.bytes.into())));
        }
        (change, skipped) = (after, 0);
    }
    Ok(Answer::Bundle { records, next: None })
}

fn draft(
    node: &Node,
    page: &Governance,
    author: RawKey,
    owners: &[Owner],
    slots: usize,
) -> Result<Draft, Failure> {
    let author = PublicKey::admit(author).map_err(Failure::refused)?;
    let entry = |owner: &Owner| {
        let version = page.version(&Register::Entry(owner.clone()));
        (version, page.ratified(owner).0.into_vec())
    };

    let parameters = page.page().parameters().rows();
    let joined_by = page.joined_by(&author).into_iter().collect();
    let blank = Presence { joined_by, ..Presence::new(author.raw(), 0) };
    let presence = page.presence(&author).and_then(Statement::as_presence).cloned();
    let presence = Some(presence.unwrap_or(blank));

    let takes_part = |key: &RawKey| {
        PublicKey::admit(*key).is_ok_and(|key| page.page().roster().power(&key).is_some())
    };
    let away = presence.iter().flat_map(|presence| &presence.away).map(|(delegate, _)| *delegate);
    let delegates_gone = away.filter(|delegate| !takes_part(delegate)).collect();

    let base = page.base(&author, node.now());
    let wanted = [slots.min(OPEN_OPERATIONS_MAX as usize), slots.div_ceil(BATCH_ROWS_MAX)];
    let [free, batch_slots] = page.free_slots_at(&node.key(), &author, &base, wanted);

    // Sequences are times, so that the later statement counts if one key is used on two machines
    // (G5, G6). A time far ahead would beat all later statements from the other machine (S6).
    let time =
        node.milliseconds().saturating_sub(node.clock_lag(page).as_secs().saturating_mul(1000));

    let sealed_node = page.sealed_presence(&author).and_then(Statement::as_presence);
    Ok(Draft {
        page: page.page().id(),
        name: page.page().name().clone(),
        seal: base,
        takes_part: page.page().roster().power(&author).is_some(),
        occupied: if free.len() < slots { occupied(page, &author) } else { Vec::new() },
        slots: free,
        batch_slots,
        sequence: page.next_sequence(&author).max(time),
        presence,
        presence_sequence: page.next_presence(&author).max(time),
        delegates_gone,
        sealed_node: sealed_node.and_then(Presence::node).map(|node| node.raw()),
        unsealed_node: quorum::unsealed_node(node, page, &author).map(|node| node.raw()),
        node: node.nameable_key().map(|key| key.raw()),
        seal_time: page.page().head().time,
        roster_version: page.version(&Register::Roster),
        newcomer_version: Some(page.version_for_newcomer()),
        entries: owners.iter().map(entry).collect(),
        parameters: parameters.map(|(name, value)| (name.to_owned(), value)).to_vec(),
    })
}

/// The number of an author's operations in each state. Each occupies a slot.
fn occupied(page: &Governance, author: &PublicKey) -> Vec<(String, usize)> {
    let mut states: BTreeMap<&str, usize> = BTreeMap::new();
    for proposal in page.proposals().filter(|one| one.statement().author() == *author) {
        *states.entry(page.state(proposal).word()).or_default() += 1;
    }
    states.into_iter().map(|(word, count)| (word.to_owned(), count)).collect()
}

/// Verifies submitted statements.
fn admitted(node: &Node, statements: &[Rdata]) -> Result<Vec<Statement>, Failure> {
    let bytes: Vec<&[u8]> = statements.iter().map(|bytes| &*bytes.0).collect();
    let statements = admit_all(&node.known_keys(), &bytes).map_err(|(_, refusal)| {
        Failure::refused(format!(
            "the daemon refused the proposal, vote or other signed statement: {refusal}"
        ))
    })?;
    check_ballots(node, &statements)?;
    Ok(statements)
}

fn submitted(statements: &[Statement], result: Submitted) -> Answer {
    match result {
        Ok(()) => Answer::Submitted { ids: statements.iter().map(Statement::id).collect() },
        Err(error) => Answer::NotSubmitted(Box::new(error)),
    }
}

/// Rejects ballots for unknown operations. From a peer they may arrive early, from a user they are
/// a mistake.
fn check_ballots(node: &Node, statements: &[Statement]) -> Result<(), Failure> {
    let same_page = statements.iter().all(|statement| statement.page() == statements[0].page());
    if !same_page {
        return Err(Failure::refused(
            "proposals and votes that are submitted together must be for the same page",
        ));
    }

    let new: Vec<Id> = statements
        .iter()
        .filter(|statement| statement.kind() != Kind::Ballot)
        .map(Statement::id)
        .collect();
    for ballot in statements.iter().filter_map(Statement::as_ballot) {
        let page = node.page(&statements[0].page());
        let is_known = |id: &Id| {
            new.contains(id)
                || page.as_ref().is_some_and(|p| p.proposal(id).is_some() || p.batch(id).is_some())
        };
        if let Some((unknown, _)) = ballot.rows.iter().find(|(id, _)| !is_known(id)) {
            return Err(match page.as_ref().and_then(|page| page.outcome(unknown)) {
                Some(outcome)
                    if operations::read_statement(node, unknown)
                        .is_some_and(|s| s.as_batch().is_some()) =>
                {
                    Failure::refused(format!("the batch {unknown} is closed: {outcome}"))
                }
                Some(outcome) => Failure::refused(Refusal::Closed(*unknown, outcome)),
                None => Failure::not_found(format!("there is no operation {unknown} here")),
            });
        }
    }
    Ok(())
}
