//! Imports bundles of pages that may be held already (N8).
//!
//! New statements and seals are added, older ones change nothing (T3), and a seal that contradicts
//! one held here is kept as evidence (T4). A bundle is trusted as little as a peer: it is first
//! replayed in full by itself.

use std::{
    collections::{HashMap, HashSet},
    sync::Arc,
};

use djdns_api::{
    error::page::PageError, failure::Failure, page::ImportOutcome, report::history::Cause,
    text::display_domain,
};
use djdns_base::{
    id::{Id, Kind},
    time::date,
    util::message::message,
};
use djdns_governance::{
    Governance,
    chain::certificate_chain::CertificateChain,
    covered::is_covered,
    forks::Forks,
    limits::SEAL_AHEAD,
    seal::{Seal, SealRecord},
    snapshot::{Snapshot, Window},
    statement::Statement,
};
use djdns_page::{genesis::Genesis, name::Name, trie::Trie};
use djdns_store::{Cursor, Record};

use super::{
    Node, NodeState, Progress, ReopenError, check_no_demonstration,
    history::backfill::Backfill,
    log::{
        append::PendingAppend,
        replay::{self, Check, Note, PageLog, Step},
        snapshot::SnapshotRecord,
    },
    recovery::forks::{fork_refusal, store_fork_evidence},
    sentence,
};

/// The contents of a bundle that was replayed without a fault.
struct VerifiedBundle {
    page: Governance,
    page_log: PageLog,
    seals: Vec<SealRecord>,
    /// The snapshots at which it jumps over seals, in order.
    jumps: Vec<Snapshot>,
    /// The state with which it begins.
    first: Trie,
}

/// Result of importing a bundle.
pub struct BundleImportResult {
    pub page: Governance,
    pub outcome: ImportOutcome,
    /// New statements and seals.
    pub statements: usize,
    pub seals: usize,
    /// Height of the page in the bundle.
    pub bundle_height: u64,
}

/// Seals and statements in the log of the held page.
#[derive(Default)]
struct StoredLogContents {
    seals: Vec<SealRecord>,
    statements: HashSet<Id>,
}

/// Imports everything new of a bundle, durably, or nothing.
///
/// # Errors
/// [`Failure`], with nothing changed: the first fault of the bundle, or that the page is forked.
pub fn import_bundle(
    node: &Node,
    page_log: PageLog,
    progress: Progress,
) -> Result<BundleImportResult, Failure> {
    check_no_demonstration(&page_log)?;
    let id = Genesis::decode(&page_log.raw.genesis)
        .map_err(|refusal| Failure::refused(format!("the page is refused: {refusal}")))?
        .id();
    check_no_future_seals(&page_log, node.now())?;
    if node.page(&id).is_none() {
        let statements = page_log.said.len() - page_log.seals();
        let seals = page_log.seals();
        let page = node.admit_page(page_log, progress)?;
        node.on_seat_arrived(&mut node.lock_state(), &id);
        node.on_source_exhausted(&id);
        let bundle_height = page.page().height();
        return Ok(BundleImportResult {
            page,
            outcome: ImportOutcome::New,
            statements,
            seals,
            bundle_height,
        });
    }
    let was_named = node.page(&id).is_some_and(|page| page.is_named(&node.key()));
    let bundle = verify_bundle(page_log, progress)?;
    let said = bundle.page_log.said.iter().map(|(_, bytes)| bytes.as_slice());
    node.accept_missing_statements(&id, said.filter(|bytes| !is_covered(bytes)));
    let is_installed = install_snapshots(node, &id, &bundle)?;
    // Read before the lock, since a log may be long. The rest is read under the lock.
    let mut held = StoredLogContents::default();
    let mut end = Cursor::START;
    held.read_new_records(node, &id, &mut end)?;
    let mut state = node.lock_state();
    held.read_new_records(node, &id, &mut end)?;
    let Some(page) = state.page(&id).cloned() else {
        return Err(Failure::not_found(format!("the page {id} was forgotten meanwhile")));
    };
    let ours = held.seal_ids_by_height(state.pages.get(&id).and_then(|page| page.window.as_ref()));
    let outcome = match find_conflicting_seal(&ours, &bundle.seals) {
        // Only seats of the common history can sign evidence. A later seal would pass for a recent fork (T4).
        Some(SealRecord { seal, .. }) if ours.get(&(seal.height - 1)) != Some(&seal.previous) => {
            return Err(other_history_error(&bundle, seal));
        }
        Some(fork) => {
            store_fork_evidence(node, &mut state, &id, fork)?;
            check_fork_decisions(&state.forks_of(&id), page.page().name(), [&fork.seal])?;
            (ImportOutcome::Fork, 0, 0)
        }
        None => merge_into_stored_page(node, &mut state, page, &held, &bundle)?,
    };
    if !was_named {
        node.on_seat_arrived(&mut state, &id);
    }
    if outcome.0 == ImportOutcome::Nothing {
        check_same_history(&ours, &bundle)?;
    }
    node.record_page_imported(&mut state, &id)?;
    drop(state);
    node.on_source_exhausted(&id);
    let has_news = is_installed || outcome.0 != ImportOutcome::Nothing;
    // Counts the seal of a snapshot too.
    let more_seals = fill_holes(node, &id, &bundle, has_news)?.max(usize::from(is_installed));
    let page = node.page(&id).unwrap_or(bundle.page.clone());
    let (outcome, statements, seals) = match (outcome, more_seals) {
        ((ImportOutcome::Nothing | ImportOutcome::Newer, statements, seals), 1..) => {
            (ImportOutcome::Newer, statements, seals + more_seals)
        }
        (outcome, _) => outcome,
    };
    let bundle_height = bundle.page.page().height();
    Ok(BundleImportResult { page, outcome, statements, seals, bundle_height })
}

/// Replaces snapshots of the held page by the bundle's seals (N18). Returns the number of these seals.
///
/// # Errors
/// If the disk has no space for them, unless the import `has_news` besides. `status` reports the holes in both cases.
fn fill_holes(
    node: &Node,
    id: &Id,
    bundle: &VerifiedBundle,
    has_news: bool,
) -> Result<usize, Failure> {
    let Some(page) = node.page(id).filter(|_| node.keeps_full_history(id)) else { return Ok(0) };

    let mut backfill = Backfill::new(node, page)?;
    if backfill.needs_source() {
        backfill.fill_from_bundle(&bundle.page_log, &bundle.first);
    }

    let seals = backfill.seals;
    if backfill.lacks_space() {
        backfill.record_remaining_holes(true);
        if seals == 0 && !has_news {
            return Err(Failure::refused(message!("the bundle's earlier seals were not stored"; "The disk of {} is too full for them", node.data_dir().display()).step("Free up some space, and import the bundle again").joined(". ").with_code("disk-full")));
        }
    }
    Ok(seals)
}

/// Refuses seals dated in the future (T7): they would expire open operations, and outrank every
/// seal to come.
fn check_no_future_seals(page_log: &PageLog, now: u64) -> Result<(), Failure> {
    let seals = page_log.said.iter().filter(|(kind, _)| *kind == Kind::Seal);
    let times = seals.filter_map(|(_, bytes)| SealRecord::decode(bytes).ok());
    let jumps = page_log.jumps.iter().filter_map(SnapshotRecord::newest);
    let Some(seal) = times.map(|record| record.seal).chain(jumps).max_by_key(|seal| seal.time)
    else {
        return Ok(());
    };
    match describe_future_seal(&seal, now) {
        Some(why) => Err(Failure::refused(
            message!("{why}")
                .step("Set the clock, or import the bundle again when the seal is due")
                .joined(". "),
        )),
        None => Ok(()),
    }
}

/// Says that a seal is not due yet, or none if it is.
pub(crate) fn describe_future_seal(seal: &Seal, now: u64) -> Option<String> {
    let is_due = seal.time <= now.saturating_add(SEAL_AHEAD.as_secs());
    (!is_due).then(|| {
        format!(
            "the seal at height {} is dated {}, but this machine's clock says {}",
            seal.height,
            date(seal.time),
            date(now)
        )
    })
}

/// Replays a bundle in full, by itself.
fn verify_bundle(page_log: PageLog, progress: Progress) -> Result<VerifiedBundle, Failure> {
    let refused = |refusal: &dyn std::fmt::Display| {
        Failure::refused(format!("the page is refused: {refusal}"))
    };
    let mut seals = Vec::new();
    let mut jumps = Vec::new();
    let replayed = replay::reopen_watched(&page_log, Check::Full, progress, &mut |step| {
        match step {
            Step::Sealed(_, record, _) => seals.push(record.clone()),
            Step::Jumped(_, snapshot, _) => jumps.push(snapshot.clone()),
        }
        Ok(())
    });
    let replayed = replayed.map_err(|refusal| refused(&refusal))?;
    let start =
        page_log.start(Check::Trusted, &mut |_, _, _| {}).map_err(|refusal| refused(&refusal))?;
    jumps.splice(..0, start.snapshot);
    let first = start.page.page().state().clone();
    Ok(VerifiedBundle { page: replayed.page, page_log, seals, jumps, first })
}

/// Installs the bundle's snapshots that lie above the held page, where the bundle lacks the seals
/// between.
fn install_snapshots(node: &Node, id: &Id, bundle: &VerifiedBundle) -> Result<bool, Failure> {
    let mut is_installed = false;
    for snapshot in &bundle.jumps {
        let Some(page) = node.page(id) else { break };
        let held = page.page().height();
        let to = snapshot.proofs.last().map_or(0, |proof| proof.seal.height);
        let has_next = bundle.seals.iter().any(|record| record.seal.height == held + 1);
        if to <= held || has_next {
            continue;
        }
        let adopted = node.adopt(snapshot);
        adopted.map_err(|refusal| Failure::refused(format!("the page is refused: {refusal}")))?;
        is_installed = true;
    }
    Ok(is_installed)
}

impl StoredLogContents {
    /// The held seals by height, including those that came with a snapshot.
    fn seal_ids_by_height(&self, window: Option<&Arc<Window>>) -> HashMap<u64, Id> {
        let window = window.iter().flat_map(|window| &window.seals).map(|(seal, _)| seal);
        let logged = self.seals.iter().map(|record| &record.seal);
        let with_previous =
            |seal: &Seal| [(seal.height - 1, seal.previous), (seal.height, seal.id())];
        logged.chain(window).flat_map(with_previous).collect()
    }

    /// Reads the log on from `end`.
    fn read_new_records(
        &mut self,
        node: &Node,
        page: &Id,
        end: &mut Cursor,
    ) -> Result<(), Failure> {
        let mut fault = None;
        let read = node.store.read(page, *end, &mut |record| match Kind::from_tag(record.kind) {
            Some(Kind::Seal) => match SealRecord::decode(&record.bytes) {
                Ok(seal) => self.seals.push(seal),
                Err(refusal) => drop(fault.get_or_insert(refusal)),
            },
            Some(kind) if kind.is_said() => drop(self.statements.insert(record.id)),
            _ => {}
        });
        *end = read.map_err(sentence)?;
        match fault {
            None => Ok(()),
            Some(refusal) => Err(Failure::refused(ReopenError::from(
                replay::WholeRefusal::Record(Kind::Seal as u8, refusal),
            ))),
        }
    }
}

/// The first seal of the bundle that differs from the held one of its height.
fn find_conflicting_seal<'b>(
    held: &HashMap<u64, Id>,
    seals: &'b [SealRecord],
) -> Option<&'b SealRecord> {
    seals.iter().find(|record| conflicts_with_stored_seal(held, &record.seal))
}

fn conflicts_with_stored_seal(held: &HashMap<u64, Id>, seal: &Seal) -> bool {
    held.get(&seal.height).is_some_and(|held| *held != seal.id())
}

/// Refuses a snapshot of another history: the bundle has no record of the first seal that differs,
/// which could be kept as evidence.
fn check_same_history(held: &HashMap<u64, Id>, bundle: &VerifiedBundle) -> Result<(), Failure> {
    let shown = bundle.jumps.iter().flat_map(|jump| jump.window.shown(&jump.proofs));
    let lowest =
        shown.filter(|seal| conflicts_with_stored_seal(held, seal)).min_by_key(|seal| seal.height);
    lowest.map_or(Ok(()), |other| Err(other_history_error(bundle, other)))
}

fn other_history_error(bundle: &VerifiedBundle, other: &Seal) -> Failure {
    Failure::refused(message!(
        "nothing of the bundle is imported";
        "The bundle contains another history of {}, with the seal {} at height {}, and does not show where the two diverge",
        display_domain(bundle.page.page().name()),
        other.id().short(),
        other.height
    ))
}

/// Adds the new statements and seals of a bundle to a held page. Returns the outcome, and how many
/// of each were new.
fn merge_into_stored_page(
    node: &Node,
    state: &mut NodeState,
    page: Governance,
    held: &StoredLogContents,
    bundle: &VerifiedBundle,
) -> Result<(ImportOutcome, usize, usize), Failure> {
    let id = page.page().id();
    let certificates = state.certificates(&page);
    let seals = bundle.seals.iter().map(|record| &record.seal);
    check_fork_decisions(&state.forks_of(&id), page.page().name(), seals)?;
    let pending = collect_new_records(page, certificates, held, bundle)?;
    let operations = bundle.page_log.said.iter().filter(|(kind, _)| *kind == Kind::Operation);
    let operations = operations.map(|(_, bytes)| &bytes[..]);
    if pending.records.is_empty() {
        node.admit_late_operations(state, &id, operations);
        return Ok((ImportOutcome::Nothing, 0, 0));
    }
    if let Some(refusal) = fork_refusal(pending.page.page().name(), &id, &state.forks_of(&id)) {
        return Err(refusal);
    }
    let seals = pending.seals;
    let statements = pending.records.len() - pending.seals;
    store_new_records(node, state, pending)?;
    node.admit_late_operations(state, &id, operations);
    Ok((ImportOutcome::Newer, statements, seals))
}

/// Appends what a bundle has brought to the page's log, and shows the page.
pub(super) fn store_new_records(
    node: &Node,
    state: &mut NodeState,
    pending: PendingAppend,
) -> Result<(), Failure> {
    let id = pending.page.page().id();
    let note = Note::new(node.now(), Cause::Carried);
    let records: Vec<Record> =
        [note.record()].into_iter().chain(pending.records.iter().cloned()).collect();
    node.check_memory_for_change(state, pending.page.page(), &records)?;
    node.store.append(&id, &records).map_err(sentence)?;
    let held_page = state.entry_or_default(&id);
    held_page.is_fetched = false;
    held_page.certificates = Some(pending.certificates);
    match pending.newest {
        None => node.publish_changed_page(state, pending.page, &pending.changed),
        Some(SealRecord { seal, certificate, .. }) => {
            node.publish_sealed_page(state, pending.page, (&seal, &certificate), &pending.changed);
        }
    }
    Ok(())
}

/// Refuses seals at heights where the operator chose another (T4).
fn check_fork_decisions<'s>(
    forks: &Forks,
    name: &Name,
    seals: impl IntoIterator<Item = &'s Seal>,
) -> Result<(), Failure> {
    for seal in seals {
        let height = seal.height;
        let id = seal.id();
        if let Some(decided) = forks.decided(height).filter(|decided| **decided != id) {
            let name = name.clone();
            return Err(
                PageError::BundleRejected { name, height, seal: id, chosen: *decided }.into()
            );
        }
    }
    Ok(())
}

/// The page with everything new of a bundle of the same history, in the bundle's order.
fn collect_new_records(
    page: Governance,
    certificates: CertificateChain,
    held: &StoredLogContents,
    bundle: &VerifiedBundle,
) -> Result<PendingAppend, Failure> {
    let height = page.page().height();
    let new = |record: &&SealRecord| record.seal.height > height;
    let listed: HashSet<Id> =
        bundle.seals.iter().filter(new).flat_map(|seal| seal.contents.ids().copied()).collect();
    let others = bundle.page_log.said.iter().filter(|(kind, _)| *kind != Kind::Ballot);
    let others = others.filter_map(|(_, bytes)| Statement::reopen(bytes).ok());
    let mut to_come: HashSet<Id> = others.map(|said| said.id()).collect();
    let mut said: HashMap<Id, Statement> = HashMap::new();
    let mut seals = bundle.seals.iter();
    let mut pending = PendingAppend::new(page, certificates);
    for (kind, bytes) in &bundle.page_log.said {
        if *kind == Kind::Seal {
            let Some(seal) = seals.next().filter(new) else { continue };
            pending.add_seal(seal, &|id| said.get(id).cloned()).map_err(|refusal| {
                Failure::refused(format!(
                    "the seal at height {} does not continue the page stored here: {refusal}",
                    seal.seal.height
                ))
            })?;
            continue;
        }
        let statement = Statement::reopen(bytes).map_err(Failure::refused)?;
        let id = statement.id();
        to_come.remove(&id);
        if !held.statements.contains(&id) {
            let is_listed = listed.contains(&id);
            let page = pending.page.clone();
            let records = pending.records.len();
            // A statement that does not count here is left out, unless a seal lists it.
            let _ = pending.add_statement(&statement, is_listed);
            if !is_listed && is_irrelevant_ballot(&pending.page, &statement, &to_come) {
                pending.page = page;
                pending.records.truncate(records);
            }
        }
        said.insert(id, statement);
    }
    Ok(pending)
}

/// Whether a ballot is on nothing that is open here or `to_come`, and is no evidence either. Synced
/// peers need not have such a ballot, as one on an operation that lost its slot (N3).
pub(super) fn is_irrelevant_ballot(
    page: &Governance,
    statement: &Statement,
    to_come: &HashSet<Id>,
) -> bool {
    let Some(ballot) = statement.as_ballot() else { return false };
    let is_open = |id: &Id| page.proposal(id).is_some() || page.batch(id).is_some();
    let is_proof =
        |(first, other): &(Statement, Statement)| first == statement || other == statement;
    !ballot.rows.iter().any(|(id, _)| is_open(id) || to_come.contains(id))
        && !page.evidence().any(|(_, pair)| is_proof(pair))
}
