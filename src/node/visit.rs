//! Reads and writes incremental bundles, and lets such a file stand in for a meeting with a peer (S10).
//!
//! A visit adds the file's seals and statements, and then takes the same step as after a peer's messages. So the journal and the
//! rules of the rounds alone decide what this node signs. The node stays locked from the first change to the last signature,
//! so no timer fires before the whole file is read.

mod seals;

use std::collections::HashSet;

use djdns_api::{
    error::increment::IncrementError,
    failure::Failure,
    increment::{IncrementAdditions, IncrementReport, NotSigningReason, OwnSealVote, PendingSeal},
    problem::Problem,
    report::history::Cause,
};
use djdns_base::{id::Id, time::Timestamp, util::message::message};
use djdns_governance::{
    Governance,
    height::OpenHeight,
    increment::{IncrementalBundle, VerifiedIncrement, has_other_seal},
    rounds::{messages::RoundMessages, progress::AwaitedEvent},
    route::BundleVisitLog,
    seal::SealRecord,
    sealing::Unready,
    statement::Statement,
};
use djdns_os::platform::Platform;
use djdns_page::entry::Rdata;
use djdns_store::page_files::PageFile;
use djdns_sync::Verdict;

use super::{
    Node, NodeState,
    append_seal::{AppendError, SealOrigin},
    flow,
    import::{describe_future_seal, store_new_records},
    log::{append::PendingAppend, replay::Note},
    sealing::{Sealer, wait_problem},
    sentence,
    submit::check_not_forked,
};

/// How often the messages of a file are offered to the rounds (choice: a node keeps only messages near its own round, and
/// gets there in one or two steps).
const PASSES_MAX: usize = 8;

/// Takes an incremental bundle, and signs what this node can.
///
/// # Errors
/// If the file is invalid or does not fit the page, or the disk fails. Valid seals before an invalid seal are kept.
pub fn import_increment(node: &Node, file: &[u8]) -> Result<IncrementReport, Failure> {
    let increment = IncrementalBundle::decode(file).map_err(IncrementError::from)?;
    let id = increment.page();
    let page = node.page(&id).ok_or(IncrementError::NoPage { page: id })?;
    let verified = increment.verify(&node.known_keys()).map_err(IncrementError::from)?;
    check_continues_page(node, &page, &increment, &verified)?;

    // Other nodes have the page, so a restored node that seals alone has to wait for them (S5).
    node.record_has_had_peer();
    let is_own = increment.writer == node.key().raw();
    if !is_own {
        // A machine that was off for days would find every new proposal dated ahead of its seal clock (S6).
        node.seal_clock().record_peer_time(increment.time.0);
    }

    let mut state = node.lock_state();
    let mut visit = BundleVisitSession::begin(node, &mut state, id)?;
    let seals = visit.add_seals(&verified.seals);
    let added = seals.and_then(|seals| Ok((seals, visit.add_open_statements(&verified.open)?)));

    // A refused file may also have left valid seals that name this node.
    if !page.is_named(&node.key()) {
        node.on_seat_arrived(visit.state, &id);
    }
    let (seals, statements) = added?;

    // Only another node's view of the open height can show votes that this node has forgotten.
    let is_meeting = !is_own && increment.height() == visit.page()?.page().height();

    // A proposed seal may list a statement that is open for the writer, and replaced here.
    let brought = [verified.open, verified.listed].concat();
    let signatures =
        visit.run_consensus_steps(is_meeting, Some((&increment.messages, &brought[..])))?;

    let page = visit.page()?;
    visit.visits.merge_and_record_visit(&increment.visits, &page, &node.key(), visit.now);
    if is_meeting {
        visit.visits.record_file_read(&page, visit.now);
    }
    let stored = visit.visits.encode();
    node.store.set_page_file(&id, PageFile::Visits, Some(&stored[..])).map_err(sentence)?;

    let received = IncrementAdditions { height: increment.height(), seals, statements, signatures };
    tracing::debug!(page = %id, is_meeting, ?received, "read an incremental bundle");
    let report = visit.build_report(increment.since, Some(received))?;
    let start_height = visit.start_height;
    drop(state);

    node.continue_repair(&id);
    complete_report(node, &page, start_height, report)
}

/// Writes what follows the height `since`. During a visit, the node first signs what new votes of its members have made possible.
///
/// # Errors
/// If the node lacks these seals, the file would be too large, or the disk fails.
pub fn export_increment(
    node: &Node,
    id: Id,
    since: u64,
) -> Result<(Vec<u8>, IncrementReport), Failure> {
    let page = node.page(&id).ok_or(IncrementError::NoPage { page: id })?;
    let name = page.page().name().clone();
    if since > page.page().height() {
        return Err(IncrementError::NoSuchHeight { name, height: page.page().height() }.into());
    }
    node.record_has_had_peer();

    let mut state = node.lock_state();
    let mut visit = BundleVisitSession::begin(node, &mut state, id)?;
    let is_meeting = visit.visits.is_visit_ongoing(&page, visit.now);
    visit.run_consensus_steps(is_meeting, None)?;

    let page = visit.page()?;
    visit.visits.merge_and_record_visit(&[], &page, &node.key(), visit.now);
    let mut increment = visit.build_bundle_without_seals(&page, since);
    let report = visit.build_report(since, None)?;
    let start_height = visit.start_height;
    drop(state);

    // The log may be long, so it is read without the lock.
    for (record, listed) in seals::read_seals_above(node, &page, since)? {
        increment
            .seals
            .push((Rdata(record.encode().into()), listed.iter().map(statement_bytes).collect()));
    }
    let file = increment.encode().ok_or(IncrementError::TooLarge { name })?;

    tracing::debug!(page = %id, is_meeting, since, bytes = file.len(), "wrote an incremental bundle");
    Ok((file, complete_report(node, &page, start_height, report)?))
}

/// Refuses a file that does not continue the page.
fn check_continues_page(
    node: &Node,
    page: &Governance,
    increment: &IncrementalBundle,
    verified: &VerifiedIncrement,
) -> Result<(), Failure> {
    let name = page.page().name().clone();
    let height = page.page().height();
    if page.page().is_demonstration() {
        return Err(IncrementError::Demonstration.into());
    }
    if increment.since > height {
        return Err(IncrementError::TooHigh { name, since: increment.since, height }.into());
    }

    for (record, _) in &verified.seals {
        let seal = &record.seal;
        if has_other_seal(page, seal.height - 1, seal.previous) {
            return Err(IncrementError::OtherHistory { name }.into());
        }
        if has_other_seal(page, seal.height, seal.id()) {
            // With a valid certificate the seal proves a fork, and is kept (T4).
            return Err(match node.accept_fork_evidence(&seal.page, record) {
                Verdict::Fault(cause) => IncrementError::Forged { cause }.into(),
                _ => IncrementError::OtherHistory { name }.into(),
            });
        }
        if let Some(why) = describe_future_seal(seal, node.now()) {
            return Err(Failure::refused(
                message!("{why}")
                    .step("Set the clock, or import the file again when the seal is due"),
            ));
        }
    }

    if has_other_seal(page, increment.height(), increment.messages.place.previous) {
        return Err(IncrementError::OtherHistory { name }.into());
    }
    Ok(())
}

/// Adds the parts of a report that need the node unlocked.
fn complete_report(
    node: &Node,
    page: &Governance,
    start_height: u64,
    mut report: IncrementReport,
) -> Result<IncrementReport, Failure> {
    let named = node.select(&report.name.to_string());
    report.is_named = named.is_ok_and(|named| named.page().id() == report.page);

    if page.page().height() > start_height {
        report.sealed = Some(seals::summarize_changes(
            page,
            &seals::read_seals_above(node, page, start_height)?,
        ));
    }
    Ok(report)
}

fn statement_bytes(statement: &Statement) -> Rdata {
    Rdata(statement.bytes().into())
}

/// The visit of a file at one page of a locked node.
struct BundleVisitSession<'a> {
    node: &'a Node,
    state: &'a mut NodeState,
    id: Id,
    now: Timestamp,
    start_height: u64,
    visits: BundleVisitLog,
    /// The newest vote that this node has cast during the visit, at the open height.
    signed: Option<OwnSealVote>,
}

impl<'a> BundleVisitSession<'a> {
    fn begin(
        node: &'a Node,
        state: &'a mut NodeState,
        id: Id,
    ) -> Result<BundleVisitSession<'a>, Failure> {
        check_not_forked(state, &id)?;
        let page = state.page(&id).ok_or(IncrementError::NoPage { page: id })?;
        let start_height = page.page().height();

        let stored = node.store.read_page_file(&id, PageFile::Visits);
        let visits = stored.as_deref().map_or_default(BundleVisitLog::decode);
        Ok(BundleVisitSession {
            node,
            state,
            id,
            now: node.timestamp(),
            start_height,
            visits,
            signed: None,
        })
    }

    fn page(&self) -> Result<Governance, Failure> {
        let page = self.state.page(&self.id).cloned();
        page.ok_or_else(|| IncrementError::NoPage { page: self.id }.into())
    }

    /// Appends the seals above the page's height, and returns their number.
    fn add_seals(&mut self, seals: &[(SealRecord, Vec<Statement>)]) -> Result<usize, Failure> {
        let note = Note::new(self.now.0, Cause::Carried);

        let mut count = 0;
        for (record, listed) in seals {
            if record.seal.height <= self.start_height {
                continue;
            }

            let origin = SealOrigin::Received(listed.clone());
            match self.node.append_seal(self.state, &self.id, record, origin, &note) {
                Ok(()) => count += 1,
                Err(AppendError::Refused(refusal)) => {
                    return Err(IncrementError::Forged { cause: refusal.to_string() }.into());
                }
                Err(error) => return Err(Failure::refused(error)),
            }
        }
        Ok(count)
    }

    /// Stores the open statements that count here, and returns their number.
    fn add_open_statements(&mut self, open: &[Statement]) -> Result<usize, Failure> {
        let page = self.page()?;
        let certificates = self.state.certificates(&page);
        let mut pending = PendingAppend::new(page, certificates);

        let mut stored = Vec::new();
        let mut refused = Vec::new();
        for statement in open {
            match pending.add_statement(statement, false) {
                Ok(()) => stored.push(statement.clone()),
                Err(_) => refused.push(statement.bytes()),
            }
        }

        if !pending.records.is_empty() {
            store_new_records(self.node, self.state, pending)?;
            flow::log_stored_statements(&self.id, &stored);
        }
        self.node.admit_late_operations(self.state, &self.id, refused.into_iter());
        Ok(stored.len())
    }

    /// Records the messages of a file, and takes every step that is possible then. Returns the number of new messages.
    ///
    /// `is_meeting`: the file counts as a peer that has responded and is in sync.
    fn run_consensus_steps(
        &mut self,
        is_meeting: bool,
        file: Option<(&RoundMessages, &[Statement])>,
    ) -> Result<usize, Failure> {
        let node = self.node;
        let id = self.id;
        let now = self.now;

        let mut signatures = 0;
        let mut must_step = true;
        for _ in 0..PASSES_MAX {
            let page = self.page()?;
            let Some(taken) = self.sealer().import_bundle_messages(&page, file, is_meeting) else {
                break;
            };

            let vote_before = self.open_height().and_then(OpenHeight::last_own_vote);
            signatures += taken;
            if taken == 0 && !must_step {
                break;
            }

            let is_sealed = self.sealer().advance_after_bundle(&page, is_meeting, now);

            // The seal above a new seal may be due at once.
            must_step = is_sealed;
            match self.open_height().map(OpenHeight::last_own_vote) {
                _ if is_sealed => self.signed = None,
                None => {
                    let is_disk_full = node.store.is_full() || node.store.has_no_free_space();
                    return Err(IncrementError::NotStored { is_disk_full }.into());
                }
                Some(Some(vote)) if Some(vote) != vote_before => {
                    let is_for_seal = vote.seal.is_some();
                    self.signed =
                        Some(if is_for_seal { OwnSealVote::Seal } else { OwnSealVote::NextRound });
                }
                Some(_) => {}
            }
        }

        // A command ends before the daemon's next tick would store these.
        self.sealer().store_round_messages();
        node.save_clock(self.state);
        node.notify_change(&id);
        Ok(signatures)
    }

    fn sealer(&mut self) -> Sealer<'_> {
        Sealer::new(self.node, self.state, self.id)
    }

    fn open_height(&self) -> Option<&OpenHeight> {
        self.state.open_height(&self.id)
    }

    /// A file with everything but its seals.
    fn build_bundle_without_seals(&self, page: &Governance, since: u64) -> IncrementalBundle {
        let me = self.node.key();
        let messages = match self.open_height() {
            Some(height) => height.all_messages(),
            None => OpenHeight::new(page, &me).all_messages(),
        };

        let mut written = HashSet::new();
        let open = page.open_set().into_iter().filter(|statement| written.insert(statement.id()));
        let open = open.map(statement_bytes).collect();

        // A proposed seal may list a ballot that a newer ballot has replaced since (S4).
        let logged = self.node.statement_lookup(page);
        let mut listed = Vec::new();
        for wanted in messages.values.iter().flat_map(|value| value.contents.ids()) {
            if written.insert(*wanted) {
                let statement = self
                    .state
                    .find_in_memory_statement(&self.id, wanted)
                    .or_else(|| logged(wanted));
                listed.extend(statement.as_ref().map(statement_bytes));
            }
        }

        let visits = self.visits.rows().to_vec();
        let writer = me.raw();
        IncrementalBundle {
            since,
            writer,
            time: self.now,
            visits,
            seals: Vec::new(),
            open,
            messages,
            listed,
        }
    }

    /// The report, without the parts that [`complete_report`] adds.
    fn build_report(
        &mut self,
        since: u64,
        received: Option<IncrementAdditions>,
    ) -> Result<IncrementReport, Failure> {
        let witness_problem = self.sealer().witness_problem();

        let page = self.page()?;
        let me = self.node.key();
        let lag = self.node.clock_lag(&page);
        let ready = page.check_ready((self.now - lag).0);

        // A node that must not vote has no open height, and knows of no votes.
        let unopened = OpenHeight::new(&page, &me);
        let height = self.open_height().unwrap_or(&unopened);
        let progress = height.progress();
        let has_begun = height.is_open() && height.has_messages();
        let is_wanted = has_begun || page.has_changes_to_seal((self.now - lag).0);

        let next_seal = is_wanted.then(|| PendingSeal {
            percent: Some(progress.percent).filter(|percent| *percent > 0),
            due: match ready {
                Err(Unready::TooEarly(due)) => Some(Timestamp(due) + lag),
                _ => None,
            },
            turn_ends: match &progress.awaited {
                AwaitedEvent::Proposal { until, .. } => until.map(|until| until + lag),
                AwaitedEvent::Votes(_) => None,
            },
        });

        // The last vote may be cast before the next file is written. That file then has to begin the seal.
        let mut route =
            self.visits.plan_route(&page, &me, since, is_wanted.then_some(&progress.awaited));
        if received.is_some() && route.lacks_own_vote && !is_wanted {
            route.append(self.visits.plan_route(&page, &me, since, Some(&progress.awaited)));
        }

        Ok(IncrementReport {
            page: self.id,
            name: page.page().name().clone(),
            is_named: false,
            height: page.page().height(),
            received,
            sealed: None,
            signed: self.signed,
            next_seal,
            silence: self.reason_for_not_signing(height, witness_problem),
            route,
        })
    }

    fn reason_for_not_signing(
        &self,
        height: &OpenHeight,
        witness_problem: Option<Problem>,
    ) -> Option<NotSigningReason> {
        if let Some(problem) = self.node.copy_problem(self.state, self.state.page(&self.id)?) {
            return Some(NotSigningReason::HeldBack(Box::new(problem)));
        }

        let has_seat = height.electorate().power.contains_key(&self.node.key().raw());
        if has_seat && !height.may_vote() && self.state.doubts.is_page_doubted(&self.id) {
            let is_assumed = Platform::CURRENT == Platform::Windows
                && !self.state.doubts.is_restored(&self.id)
                && !self.state.doubts.is_log_doubted(&self.id);
            return Some(if is_assumed {
                NotSigningReason::MayBeCopy
            } else {
                NotSigningReason::Restored
            });
        }

        let problem = wait_problem(self.node, self.state, &self.id).or(witness_problem)?;
        Some(NotSigningReason::HeldBack(Box::new(problem)))
    }
}
