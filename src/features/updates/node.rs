//! Applies dynamic updates to the pages of name keys (U2).
//!
//! Updates that arrive together are evaluated in order, and are written with one ballot and one sync. The node stays
//! locked from the first prerequisite to the new view, so no other change comes between them.
//!
//! One name takes 64 changes per seal, and a seal may be dated ahead by a limited time. So about 19,000 changes of one name pass at
//! full speed, and then 64 a second. In the first 30 s after the daemon's start, the 65th change of a name can get SERVFAIL, and has to
//! be sent again.

use std::{sync::Arc, time::Duration};

use djdns_api::report::history::Cause;
use djdns_base::{
    id::{Id, Kind},
    time::Timestamp,
    util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    ballot::{Ballot, Batch, Choice},
    limits::{BALLOT_ROWS_MAX, BATCH_ROWS_MAX, BATCH_SLOTS, SOFT_CHAIN_MAX},
    operation,
    operation::{Operation, Register, SetEntry},
    statement::{Body, Statement},
};
use djdns_node::{
    Node,
    log::{append::PendingAppend, replay::Note},
    name_keys::{NameKey, sealing_node},
    name_path::pages_towards,
    sealing::Sealer,
    sentence,
    side_effects::AnswerComparer,
    state::NodeState,
    submit::check_not_forked,
};
use djdns_os::clock;
use djdns_page::{
    Changes, Page,
    change::RecordUpdate,
    credential::Credential,
    entry::RecordSets,
    name::{Name, Owner},
};
use djdns_store::Record;

use super::{
    DnsUpdate, UpdateOutcome, UpdateRefusal,
    evaluate::{PendingPageEdits, UpdatedRecordSets},
    limits::{
        UPDATE_BATCH_NAMES_MAX, UPDATE_SEAL_LEAD_MAX, UPDATE_SEAL_WAIT_SECONDS_MAX,
        UPDATE_STARTUP_PEER_TIMEOUT, UPDATE_UNSEALED_MAX, UPDATE_UNSEALED_TARGET,
    },
};
use crate::node::credentials::find_credential;

pub(crate) mod credentials;
pub(crate) mod queue;
#[cfg(test)]
mod tests;

/// An update, with the credential of its sender. The daemon's own updates have none.
struct UpdateJob {
    update: DnsUpdate,
    credential: Option<Arc<Credential>>,
}

type UpdateResult = Result<UpdateOutcome, UpdateRefusal>;

/// Why a group of updates was not written.
enum UpdateWriteError {
    /// The page needs a seal, which may be possible in the next second.
    TooEarly,
    Refused(UpdateRefusal),
}

impl From<String> for UpdateWriteError {
    fn from(why: String) -> UpdateWriteError {
        UpdateWriteError::Refused(UpdateRefusal::Failed(why))
    }
}

/// Applies changes of the daemon itself, also before the page is linked. Waits for the disk.
///
/// # Errors
/// [`UpdateRefusal`], with nothing changed.
pub(crate) fn apply_updates(node: &Node, page: &Id, changes: Vec<RecordUpdate>) -> UpdateResult {
    let key = node.name_key(page).ok_or(UpdateRefusal::Revoked)?;
    let update = DnsUpdate { zone: key.name().clone(), prerequisites: Vec::new(), changes };
    commit_update_batch(node, page, &[UpdateJob { update, credential: None }]).remove(0)
}

/// The page with its unsealed changes, for the holder of a credential for all of it.
fn current_update_page(
    node: &Node,
    credential: &Credential,
    zone: &Name,
) -> Result<Page, UpdateRefusal> {
    let state = node.lock_state();
    check_credential(node, &state, credential, zone)?;
    if credential.name != *zone {
        let name = zone.clone();
        let granted = credential.name.clone();
        return Err(UpdateRefusal::OutsideGrant { name, granted });
    }
    let page = state.page(&credential.page).cloned();
    drop(state);
    let page = page.ok_or_else(|| UpdateRefusal::NoSuchZone(zone.clone()))?;
    let entries = page.soft_owners().map(|owner| {
        let version = page.version(&Register::Entry(owner.clone()));
        (owner.clone(), version, page.ratified(owner).0)
    });
    let changes = Changes { entries: entries.collect(), ..Changes::default() };
    Ok(page.page().changed(&changes))
}

/// The unsealed entries at and above a name, and the wildcards that may match it.
fn unsealed_entries(node: &Node, page: &Id, name: &Name) -> Option<Vec<(Owner, RecordSets)>> {
    let page = node.page(page)?;
    let path = std::iter::successors(name.relative_to(page.page().name()).ok(), Owner::parent);
    let owners = path.flat_map(|owner| {
        let wildcard = Owner::from_wire(&[b"\x01*", owner.wire()].concat());
        wildcard.into_iter().chain([owner])
    });
    let unsealed = |owner: Owner| {
        let (sets, is_soft) = page.ratified(&owner);
        is_soft.then_some((owner, sets))
    };
    Some(owners.filter_map(unsealed).collect())
}

/// Applies as many of the first jobs as one write takes, and returns their results: at least one.
fn commit_update_batch(node: &Node, page: &Id, jobs: &[UpdateJob]) -> Vec<UpdateResult> {
    let mut waits = 0;
    let refusal = loop {
        match try_commit_update_batch(node, page, jobs) {
            Ok(results) => return results,
            Err(UpdateWriteError::Refused(refusal)) => break refusal,
            Err(UpdateWriteError::TooEarly) if waits == UPDATE_SEAL_WAIT_SECONDS_MAX => {
                break UpdateRefusal::Busy;
            }
            Err(UpdateWriteError::TooEarly) => {
                waits += 1;
                clock::pause(Duration::from_millis(1000 - node.milliseconds() % 1000));
            }
        }
    };
    vec![Err(refusal); jobs.len()]
}

fn try_commit_update_batch(
    node: &Node,
    id: &Id,
    jobs: &[UpdateJob],
) -> Result<Vec<UpdateResult>, UpdateWriteError> {
    let key = node.name_key(id);
    let key = key.ok_or(UpdateWriteError::Refused(UpdateRefusal::Revoked))?;
    // The first call builds the view, and locks the state for that.
    let view = node.view();
    let mut state = node.lock_state();
    let page = updatable_page(node, &state, &key)?;
    let slots = page.page().parameters().open_operations_max as usize;
    let max = slots.min(BATCH_ROWS_MAX);
    let mut edits = PendingPageEdits::new(page);
    let mut results = Vec::with_capacity(jobs.len());
    for UpdateJob { update, credential } in jobs {
        let credential = credential.as_deref();
        let evaluated = credential
            .map_or(Ok(()), |held| {
                check_credential(node, &state, held, update.target_page_name(held)?)
            })
            .and_then(|()| edits.evaluate_update(update, credential))
            .and_then(|entries| {
                if credential.is_some() {
                    edits.check_followed_names(&entries, key.followed_names().keys())?;
                }
                Ok(entries)
            });
        results.push(match evaluated {
            Err(refusal) => Err(refusal),
            Ok(entries) if entries.is_empty() => Ok(UpdateOutcome::Unchanged),
            Ok(entries) if entries.len() > max => {
                Err(UpdateRefusal::TooManyNames { names: entries.len(), max })
            }
            Ok(entries) => {
                let earlier = edits.name_count();
                if earlier > 0 && earlier + entries.len() > max.min(UPDATE_BATCH_NAMES_MAX) {
                    break;
                }
                edits.accept_entries(entries);
                Ok(UpdateOutcome::Changed)
            }
        });
    }
    let entries = edits.into_changed_entries();
    if results.iter().any(Result::is_ok)
        && let Some(message) = node.behind_refusal(&state, page).map(|refusal| refusal.to_string())
    {
        // A peer that is on is in step within moments of the start.
        let uptime = node.uptime();
        return Err(if uptime < UPDATE_STARTUP_PEER_TIMEOUT {
            UpdateWriteError::TooEarly
        } else {
            message.into()
        });
    }
    if !entries.is_empty() {
        seal_if_needed(node, &mut state, &key, &entries)?;
        let comparer = AnswerComparer::new(view.load_full(), *id);
        let changes = Vec::from_iter(entries.clone());
        write_update(node, &mut state, &key, entries)?;
        drop(state);
        log_lost_answers(&comparer, &changes);
    }
    Ok(results)
}

/// The response to an update has no place for a warning, so the log has it.
fn log_lost_answers(comparer: &AnswerComparer, changes: &[(Owner, RecordSets)]) {
    for effect in comparer.find_side_effects(changes) {
        if effect.kind.is_loss() {
            tracing::warn!("after an update, {}", effect.to_text());
        }
    }
}

/// The page of a name key, if the key can change it now and alone.
fn updatable_page<'s>(
    node: &Node,
    state: &'s NodeState,
    key: &NameKey,
) -> Result<&'s Governance, UpdateWriteError> {
    let id = key.page();
    let name = key.name();
    check_not_forked(state, &id).map_err(|failure| failure.to_string())?;
    if let Some(refusal) = state.repair_refusal(&id) {
        return Err(refusal.to_string().into());
    }
    let Some(page) = state.page(&id) else {
        return Err(match state.pages.contains_key(&id) {
            true => format!("{name} is still loading, or its log is damaged").into(),
            false => UpdateWriteError::Refused(UpdateRefusal::NoSuchZone(name.clone())),
        });
    };
    let roster = page.page().roster();
    if roster.len() != 1 || roster.power(&key.public_key()).is_none() {
        return Err(UpdateWriteError::Refused(UpdateRefusal::ChangesByVote(name.clone())));
    }
    // After a restore two machines may have the key, and would sign conflicting statements (G11).
    match sealing_node(page, key) == Some(node.key()) {
        true => Ok(page),
        false => Err(UpdateWriteError::Refused(UpdateRefusal::SealedElsewhere(name.clone()))),
    }
}

/// Checks that a credential is still valid, and is for the page that this node serves as `zone`.
fn check_credential(
    node: &Node,
    state: &NodeState,
    credential: &Credential,
    zone: &Name,
) -> Result<(), UpdateRefusal> {
    if find_credential(node, &credential.id).is_none() {
        return Err(UpdateRefusal::Revoked);
    }
    let served = pages_towards(state, zone).pop();
    let served = served.filter(|id| state.page_name(id) == Some(zone));
    match served {
        Some(id) if id == credential.page => Ok(()),
        _ if *zone == credential.zone => Err(UpdateRefusal::NotServed(zone.clone())),
        None => Err(UpdateRefusal::NoSuchZone(zone.clone())),
        Some(id) if node.name_key(&id).is_none() => Err(UpdateRefusal::ChangesByVote(zone.clone())),
        Some(_) => {
            let name = zone.clone();
            let granted = credential.name.clone();
            Err(UpdateRefusal::OutsideGrant { name, granted })
        }
    }
}

/// Seals the page before its interval has passed, when slots or a chain of unsealed changes run out (P5).
///
/// Each seal is at least a second after the last. Seals are dated ahead of the clock only at a limit. Otherwise
/// they are made at half of it, which leaves capacity for the time after a start, when sealing is delayed (S5).
fn seal_if_needed(
    node: &Node,
    state: &mut NodeState,
    key: &NameKey,
    entries: &UpdatedRecordSets,
) -> Result<(), UpdateWriteError> {
    let id = key.page();
    let now = node.now();
    let page = updatable_page(node, state, key)?;
    let chains = entries.keys().map(|owner| page.chain(&Register::Entry(owner.clone())).len());
    let chain = chains.max().unwrap_or_default();
    let slots = page.page().parameters().open_operations_max as usize;
    let open = page.operation_count();
    let sealed_at = page.page().head().time;
    let is_full = chain >= SOFT_CHAIN_MAX
        || open >= UPDATE_UNSEALED_MAX
        || open + entries.len() > slots
        || entries.len() > BALLOT_ROWS_MAX && page.batches().count() >= BATCH_SLOTS as usize;
    let is_filling =
        chain >= SOFT_CHAIN_MAX / 2 || open >= UPDATE_UNSEALED_TARGET.min(slots.div_ceil(2));
    if !is_full && (!is_filling || sealed_at >= now) {
        return Ok(());
    }
    if sealed_at >= now + UPDATE_SEAL_LEAD_MAX.as_secs() || node.must_wait_to_seal(&id) {
        return if is_full { Err(UpdateWriteError::TooEarly) } else { Ok(()) };
    }
    match Sealer::new(node, state, id).seal_early(Timestamp(now)) {
        Err(why) if is_full => {
            Err(format!("{} takes no more changes until it is sealed: {why}", key.name()).into())
        }
        _ => Ok(()),
    }
}

/// Signs the entries, appends them to the log as one change, and serves them.
fn write_update(
    node: &Node,
    state: &mut NodeState,
    key: &NameKey,
    entries: UpdatedRecordSets,
) -> Result<(), UpdateWriteError> {
    let id = key.page();
    let count = entries.len();
    let page = updatable_page(node, state, key)?;
    let mut pending = PendingAppend::new(page.clone(), state.certificates(page));
    for statement in sign_update(node, page, key, entries)? {
        pending.add_statement(&statement, false).map_err(|refusal| refusal.to_string())?;
    }
    let PendingAppend { page, changed, records, .. } = pending;
    if changed.len() != count {
        return Err(format!("the name key's vote does not ratify changes of {}", key.name()).into());
    }
    let note = Note::new(node.now(), Cause::Submitted);
    let records: Vec<Record> = std::iter::once(note.record()).chain(records).collect();
    let fits = node.check_memory_for_change(state, page.page(), &records);
    fits.map_err(|refusal| refusal.to_string())?;
    node.store.append(&id, &records).map_err(|error| sentence(error).to_string())?;
    state.entry_or_default(&id).is_used = true;
    node.publish_changed_page(state, page, &changed);
    Ok(())
}

/// An operation for each entry, a batch if there are several, and the ballot that ratifies all of them.
fn sign_update(
    node: &Node,
    page: &Governance,
    key: &NameKey,
    entries: UpdatedRecordSets,
) -> Result<Vec<Statement>, String> {
    let sign = |body: Body| key.sign(body).map_err(|refusal| refusal.to_string());
    let author = key.public_key();
    let base = page.base(&key.public_key(), node.now());
    // From a random slot on, the search seldom passes a taken one.
    let [a, b, c, d, ..] = node.random();
    let free = |kind| page.free_slots_from(&author, kind, &base, u32::from_le_bytes([a, b, c, d]));
    let mut slots = free(Kind::Operation);
    let mut statements = Vec::with_capacity(entries.len() + 2);
    for (owner, sets) in entries {
        let slot = slots.next().ok_or("the name key has no free slot for an operation")?;
        let parent = page.version(&Register::Entry(owner.clone()));
        let change = operation::Change::SetEntry(SetEntry { owner, parent, sets: sets.into_vec() });
        statements.push(sign(Body::Operation(Operation {
            author: author.raw(),
            slot,
            base,
            change,
        }))?);
    }
    let mut targets: Vec<Id> = statements.iter().map(Statement::id).collect();
    targets.sort_compact();
    // When all batch slots are taken, the ballot names the operations itself.
    if targets.len() > 1
        && let Some(slot) = free(Kind::Batch).next()
    {
        let batch =
            sign(Body::Batch(Batch { author: author.raw(), slot, base, operations: targets }))?;
        targets = vec![batch.id()];
        statements.push(batch);
    }
    statements.push(sign(Body::Ballot(Ballot {
        voter: author.raw(),
        sequence: page.next_sequence(&author).max(node.milliseconds()),
        rows: targets.into_iter().map(|id| (id, Choice::Approve)).collect(),
        reason: String::new(),
    }))?);
    Ok(statements)
}
