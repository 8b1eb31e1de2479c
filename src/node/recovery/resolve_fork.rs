//! Resolves a fork: the operator chooses one of two seals (T4).
//!
//! If the chosen seal is held here, only the decision is written. Otherwise the held seals from
//! that height on are removed, an exception to T3: the log is rewritten up to there, with the
//! later statements that still count, and the page goes on with the history of its peers. The
//! lowest removed seal stays as evidence, so that another decision can bring it back.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use djdns_api::{
    draft::PageSelector, error::page::PageError, failure::Failure, report::history::Cause,
};
use djdns_base::{
    id::{Id, Kind},
    util::plural::join_displayed,
};
use djdns_governance::{
    Governance,
    attestations::Attestations,
    covered::is_covered,
    forks::{Decision, Forks},
    seal::SealRecord,
    snapshot::Window,
    statement::Statement,
};
use djdns_page::bundle;
use djdns_store::{Cursor, Record, page_files::PageFile};

use super::PageRecoveryState;
use crate::{
    Node, NodeState, known_seals,
    log::{
        append::PendingAppend,
        replay,
        replay::{Note, ReopenedPage, WholeRefusal},
        rewrite::{
            decode_seal_record, drop_unfinished_snapshot, height_after_record, replay_records,
        },
    },
    publish::{built, with_page},
    sentence,
    state::PageState,
};

/// Result of resolving a fork.
pub struct ForkResolution {
    pub page: Governance,
    pub decision: Decision,
    /// Number of removed seals.
    pub gone: u64,
}

/// Chooses the seal whose id starts with `digits`, durably.
///
/// # Errors
/// [`Failure`], with nothing changed: the page is not forked, no seal or several start with
/// `digits`, or the disk fails.
pub fn resolve_fork(
    node: &Node,
    page: &PageSelector,
    digits: &str,
) -> Result<ForkResolution, Failure> {
    let id = node.select(page)?.page().id();
    // Locked to the end, since statements admitted meanwhile could be lost. A large page takes
    // seconds.
    let mut state = node.lock_state();
    let Some(governance) = state.page(&id).cloned() else {
        return Err(Failure::not_found(format!("the page {id} was forgotten meanwhile")));
    };
    let log = read_all_records(node, &id)?;
    let forks = state.forks_of(&id);
    let window = state.pages.get(&id).and_then(|page| page.window.clone()).unwrap_or_default();
    let (decision, is_held) =
        find_seal(&governance, &forks, &stored_seals_by_height(&log, &window), digits)?;
    let note = Note::new(node.now(), Cause::Decided);
    let is_said = forks.decided(decision.height) == Some(&decision.seal);
    if is_said {
        tracing::debug!(page = %id, seal = %decision.seal, "decided before");
    } else if is_held {
        keep_stored_history(node, &mut state, &governance, (note, decision))?;
    } else {
        let rewritten = RewrittenLog::new(&log, &forks, note, decision)
            .map_err(|refusal| rollback_error(&governance, decision.height, &refusal))?;
        known_seals::forget_seals_from_height(node, &mut state, &id, decision.height)?;
        node.store.set_page_file(&id, PageFile::Rivals, None).map_err(sentence)?;
        node.store.set_page_file(&id, PageFile::FalseSeal, None).map_err(sentence)?;
        node.roll_back_fork(&mut state, &id, rewritten)?;
    }
    drop(state);
    node.continue_repair(&id);
    let page = node
        .page(&id)
        .ok_or_else(|| Failure::not_found(format!("the page {id} was forgotten meanwhile")))?;
    let below = page.page().height().min(decision.height - 1);
    let went = governance.page().height().saturating_sub(below);
    let gone = if is_held || is_said { 0 } else { went };
    tracing::info!(page = %id, seal = %decision.seal, height = decision.height, gone, "decided");
    Ok(ForkResolution { page, decision, gone })
}

/// The message about a page that cannot be put back, with the commands that help.
fn rollback_error(page: &Governance, height: u64, refusal: &WholeRefusal) -> Failure {
    let name = page.page().name().clone();
    match refusal {
        WholeRefusal::Unfinished => PageError::NoHistoryToRollBack { name, height }.into(),
        refusal => Failure::refused(format!("the page cannot be rolled back: {refusal}")),
    }
}

/// All records of a page's log.
fn read_all_records(node: &Node, id: &Id) -> Result<Vec<Record>, Failure> {
    let mut log = Vec::new();
    node.store.read(id, Cursor::START, &mut |record| log.push(record)).map_err(sentence)?;
    Ok(log)
}

/// The held seals by height: those in the log, and those of the snapshot that it begins with.
fn stored_seals_by_height(log: &[Record], window: &Window) -> BTreeMap<u64, Id> {
    let logged = log.iter().filter_map(decode_seal_record).map(|record| record.seal);
    let shown = window.seals.iter().map(|(seal, _)| seal.clone());
    logged.chain(shown).map(|seal| (seal.height, seal.id())).collect()
}

/// Finds the seal that `digits` name among the known ones of forked heights, and whether it is
/// held.
fn find_seal(
    page: &Governance,
    forks: &Forks,
    held: &BTreeMap<u64, Id>,
    digits: &str,
) -> Result<(Decision, bool), Failure> {
    let name = page.page().name();
    let evidence = forks.all_rivals().map(|fork| (fork.seal.height, fork.seal.id()));
    let left = forks
        .decisions()
        .flat_map(|earlier| [earlier.seal, earlier.against].map(|seal| (earlier.height, seal)));
    let others = evidence.chain(left.filter(|(_, seal)| *seal != Id::ZERO));
    let others: BTreeSet<(u64, Id)> =
        others.filter(|(height, seal)| held.get(height) != Some(seal)).collect();
    let heights: BTreeSet<u64> = others.iter().map(|(height, _)| *height).collect();
    let stood = forks.decisions().map(|earlier| earlier.stood).max().unwrap_or(0);
    let decision = |height: u64, seal: Id, against: Id| {
        let stands = if against == Id::ZERO { 0 } else { page.page().height() };
        Decision { height, seal, against, stood: stood.max(stands) }
    };
    let ours = heights.iter().filter_map(|height| Some((*height, *held.get(height)?)));
    let ours = ours.map(|(height, seal)| (decision(height, seal, Id::ZERO), true));
    let others = others.iter().map(|(height, seal)| {
        let against = held.get(height).copied().unwrap_or(Id::ZERO);
        (decision(*height, *seal, against), false)
    });
    let known: Vec<(Decision, bool)> = ours.chain(others).collect();
    if known.is_empty() {
        return Err(Failure::refused(format!(
            "{name} is not forked, as far as this node knows: there is nothing to decide"
        )));
    }
    let mut fitting = known.iter().filter(|(decision, _)| decision.seal.has_hex_prefix(digits));
    match (fitting.next(), fitting.next()) {
        (Some(one), None) => Ok(*one),
        (Some(_), Some(_)) => Err(Failure::refused(format!(
            "several seals of {name} begin with {digits}: give more digits"
        ))),
        (None, _) => {
            let line = |(decision, is_held): &(Decision, bool)| {
                let which = if *is_held { ", held here" } else { "" };
                format!("{} (height {}{which})", decision.seal.short(), decision.height)
            };
            Err(Failure::not_found(format!(
                "no seal of the fork of {name} begins with {digits}. Give the first digits of one of these seals: \
                 {}",
                join_displayed(known.iter().map(line), ", ")
            )))
        }
    }
}

/// Writes the decision for the held history, and goes on with it.
fn keep_stored_history(
    node: &Node,
    state: &mut NodeState,
    page: &Governance,
    (note, decision): (Note, Decision),
) -> Result<(), Failure> {
    let id = page.page().id();
    let mut forks = state.forks_of(&id);
    node.store.append(&id, &[note.record(), replay::decision(&decision)]).map_err(sentence)?;
    Arc::make_mut(&mut forks).decide(decision);
    state.entry_or_default(&id).recovery.forks = Some(forks);
    node.resume_after_fork_decision(state, page);
    Ok(())
}

/// A log that ends below a removed seal, with the decision for another.
struct RewrittenLog {
    records: Vec<Record>,
    forks: Forks,
    reopened: ReopenedPage,
    attestations: Attestations,
}

impl RewrittenLog {
    /// Removes the held seal at the height of a decision, and those above it, from a log.
    ///
    /// # Errors
    /// [`WholeRefusal::Unfinished`] if the log has no state below that height.
    fn new(
        log: &[Record],
        forks: &Forks,
        note: Note,
        decision: Decision,
    ) -> Result<RewrittenLog, WholeRefusal> {
        let gone =
            log.iter().position(|record| height_after_record(record) >= Some(decision.height));
        let gone = gone.unwrap_or(log.len());
        let base = log[..gone].iter().rposition(is_state_record).map_or(0, |last| last + 1);
        let (base, since) = log.split_at(base);
        let mut records: Vec<Record> =
            base.iter().filter(|record| survives_rollback(record, &decision)).cloned().collect();
        drop_unfinished_snapshot(&mut records);
        let chosen = forks.record(&decision.seal);
        let ReopenedPage { page, ladder, .. } = replay_records(&records)?.0;
        let below = PendingAppend::new(page, ladder);
        records.extend(readmit_later_statements(&below, since, chosen, &decision));
        records.extend([note.record(), replay::decision(&decision)]);
        let is_new = |seal: &Id| forks.record(seal).is_none();
        let held = log.get(gone).filter(|record| {
            decode_seal_record(record).is_some_and(|record| is_new(&record.seal.id()))
        });
        records.extend(held.map(|seal| Record::unnamed(replay::FORK, seal.bytes.clone())));
        let (reopened, forks, attestations) = replay_records(&records)?;
        Ok(RewrittenLog { records, forks, reopened, attestations })
    }
}

/// Whether a record is part of the state that later statements build on: genesis, entries, seals
/// and jumps.
fn is_state_record(record: &Record) -> bool {
    matches!(record.kind, bundle::ENTRIES | bundle::JUMP)
        || matches!(Kind::from_tag(record.kind), Some(Kind::Genesis | Kind::Seal))
}

/// Whether a record is a note about the origin of the whole page.
fn is_origin_note(record: &Record) -> bool {
    record.kind == replay::NOTE
        && Note::read(&record.bytes)
            .is_some_and(|note| matches!(note.cause(), Some(Cause::Fetched | Cause::Carried)))
}

/// Whether a record stays when the seals from the height of a decision on are removed.
fn survives_rollback(record: &Record, decision: &Decision) -> bool {
    match record.kind {
        replay::FORK => {
            SealRecord::decode(&record.bytes).is_ok_and(|fork| fork.seal.height <= decision.height)
        }
        replay::DECISION => {
            Decision::decode(&record.bytes).is_ok_and(|earlier| earlier.height < decision.height)
        }
        // The decision replaces the history that a repair was to regain.
        replay::REPAIR_RECORD_KIND => false,
        _ => true,
    }
}

/// The later statements that count below the removed seals. The chosen seal follows them if all its
/// statements are there.
fn readmit_later_statements(
    below: &PendingAppend,
    since: &[Record],
    chosen: Option<&SealRecord>,
    decision: &Decision,
) -> Vec<Record> {
    let with_seal =
        chosen.and_then(|seal| replay_up_to_chosen_seal(below, since, Some(seal), decision));
    with_seal.or_else(|| replay_up_to_chosen_seal(below, since, None, decision)).unwrap_or_default()
}

/// [`readmit_later_statements`], with this seal at its end; none if the seal does not fit.
fn replay_up_to_chosen_seal(
    below: &PendingAppend,
    since: &[Record],
    seal: Option<&SealRecord>,
    decision: &Decision,
) -> Option<Vec<Record>> {
    let PendingAppend { page, certificates, .. } = below;
    let mut pending = PendingAppend::new(page.clone(), certificates.clone());
    let mut records = Vec::new();
    let mut note = None;
    let mut said: HashMap<Id, Statement> = HashMap::new();
    let listed: HashSet<&Id> = seal.iter().flat_map(|seal| seal.contents.ids()).collect();
    for record in since {
        match (record.kind, Kind::from_tag(record.kind)) {
            (replay::NOTE, _) if is_origin_note(record) => records.push(record.clone()),
            (replay::NOTE, _) => note = Some(record),
            (replay::FORK | replay::DECISION, _) if survives_rollback(record, decision) => {
                records.extend(note.take().cloned());
                records.push(record.clone());
            }
            (_, Some(Kind::Seal) | None) => {}
            // It counted only in its seal. Nodes that have its signature offer it again (S1).
            _ if is_covered(&record.bytes) => {}
            _ => {
                let Ok(statement) = Statement::reopen(&record.bytes) else { continue };
                // A statement that counts only under a removed seal is dropped.
                let _ = pending.add_statement(&statement, listed.contains(&statement.id()));
                said.insert(statement.id(), statement);
                if !pending.records.is_empty() {
                    records.extend(note.take().cloned());
                    records.append(&mut pending.records);
                }
            }
        }
    }
    if let Some(seal) = seal {
        pending.add_seal(seal, &|id| said.get(id).cloned()).ok()?;
        records.append(&mut pending.records);
    }
    Some(records)
}

impl Node {
    /// Puts a page back to below the rejected seal, on disk and in memory.
    fn roll_back_fork(
        &self,
        state: &mut NodeState,
        id: &Id,
        rewritten: RewrittenLog,
    ) -> Result<(), Failure> {
        let RewrittenLog { records, forks, reopened, attestations } = rewritten;
        self.store.replace(id, self.new_log_nonce(), records).map_err(sentence)?;
        let before = state.pages.remove(id).unwrap_or_default();
        let ReopenedPage { page, ladder, window } = reopened;
        *state.entry_or_default(id) = PageState {
            recovery: PageRecoveryState {
                forks: Some(Arc::new(forks)),
                gaps: before.recovery.gaps,
                ..PageRecoveryState::default()
            },
            certificates: Some(ladder),
            window: window.map(Arc::new),
            attestations,
            is_fetched: before.is_fetched,
            is_used: before.is_used,
            ..PageState::default()
        };
        if state.is_shown {
            self.view.store(Arc::new(with_page(&self.view.load(), built(&page), &page)));
        }
        self.resume_after_fork_decision(state, &page);
        Ok(())
    }

    /// Serves, seals and follows a page again, unless another fork stops it.
    fn resume_after_fork_decision(&self, state: &mut NodeState, page: &Governance) {
        let id = page.page().id();
        if state.is_shown {
            self.view.store(Arc::new(self.view.load().without_trouble(&id)));
        }
        self.publish_changed_page(state, page.clone(), &[]);
        self.mark_stale_if_unhealthy(state, &id);
        self.maintain_freshness(state, &id, self.timestamp());
    }
}
