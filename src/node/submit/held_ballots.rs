//! Keeps signed approvals of the end of a member's names, and publishes them once her removal is sealed (G5).
//!
//! The node has no identity key, so the voter signs these ballots when she approves the removal.
//!
//! | the removal | its held ballots |
//! |---|---|
//! | is open | wait, unless their voter has taken her approval back |
//! | is sealed | are published, unless the member has joined again, or the author has taken the ends back |
//! | has failed | are deleted |
//! | is unknown, as during a repair | wait as long as an operation lives |

use std::sync::{Mutex, MutexGuard};

use djdns_api::failure::Failure;
use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    time::to_millis,
    util::mutex::lock,
};
use djdns_governance::{
    Governance,
    ballot::Choice,
    history::Outcome,
    limits::{OPERATION_LIFE, ROSTER_BATCH_MAX},
    statement::Statement,
};
use djdns_page::{codec, entry::Rdata};
use djdns_store::{Store, files::HELD_BALLOTS};

use crate::{
    Node, NodeState,
    log::append::PendingAppend,
    sentence,
    submit::{check_draft_not_outdated, check_not_forked},
};

/// The most ballots that wait (choice: several of the largest batches of removals).
const HELD_BALLOTS_MAX: usize = 4 * ROSTER_BATCH_MAX;

/// A ballot that waits for a removal. It may belong to a page below that of the removal.
#[derive(Clone)]
pub struct HeldBallot {
    /// The page of the removal.
    pub page: Id,
    pub removal: Id,
    pub member: PublicKey,
    pub ballot: Statement,
}

/// A [`HeldBallot`] in the file.
type StoredRow = (Id, Id, RawKey, Rdata);

/// What happens to a held ballot now.
enum Verdict {
    Wait,
    Publish,
    Delete,
}

impl HeldBallot {
    /// The page of the ballot, and its voter.
    fn signer(&self) -> (Id, PublicKey) {
        (self.ballot.page(), self.ballot.author())
    }

    fn sequence(&self) -> u64 {
        self.ballot.as_ballot().map_or(0, |ballot| ballot.sequence)
    }

    fn decide(&self, state: &NodeState, now_millis: u64) -> Verdict {
        // A sequence is the time of the signature (G6).
        let is_old = now_millis.saturating_sub(self.sequence()) > to_millis(OPERATION_LIFE);
        let if_unknown = if is_old { Verdict::Delete } else { Verdict::Wait };
        let Some(page) = state.page(&self.page) else { return if_unknown };
        let Some(voted_page) = state.page(&self.ballot.page()) else { return if_unknown };

        if let Some(removal) = page.proposal(&self.removal) {
            let vote = removal.last_vote(&self.ballot.author());
            let is_taken_back = vote.is_some_and(|vote| vote.choice != Choice::Approve);
            return if is_taken_back { Verdict::Delete } else { Verdict::Wait };
        }

        let is_gone = page.page().roster().power(&self.member).is_none();
        match page.outcome(&self.removal) {
            Some(Outcome::Sealed(_)) if is_gone && !self.is_cancelled(voted_page) => {
                Verdict::Publish
            }
            Some(_) => Verdict::Delete,
            None => if_unknown,
        }
    }

    /// Whether the author has decided since to leave the member her names.
    fn is_cancelled(&self, page: &Governance) -> bool {
        let rows = self.ballot.as_ballot().into_iter().flat_map(|ballot| &ballot.rows);
        rows.filter_map(|(id, _)| page.proposal(id))
            .any(|end| page.is_withdrawn_by_author(end) && !end.waits_for_removal(&self.member))
    }
}

/// The content of the file. Lock it after the node's state, never before.
struct HeldBallots(Mutex<Vec<HeldBallot>>);

fn lock_rows(node: &Node) -> MutexGuard<'_, Vec<HeldBallot>> {
    let load = || HeldBallots(Mutex::new(load_rows(&node.store)));
    lock(&node.extensions.cell().get_or_init(load).0)
}

fn load_rows(store: &Store) -> Vec<HeldBallot> {
    let bytes = store.load(HELD_BALLOTS);
    let rows: Vec<StoredRow> = codec::reader::from_slice(&bytes).unwrap_or_default();
    let parse = |(page, removal, member, ballot): StoredRow| {
        let member = PublicKey::admit(member).ok()?;
        let ballot = Statement::reopen(&ballot.0).ok()?;
        Some(HeldBallot { page, removal, member, ballot })
    };
    rows.into_iter().filter_map(parse).collect()
}

fn encode_rows(rows: &[HeldBallot]) -> Vec<u8> {
    let encode = |row: &HeldBallot| -> StoredRow {
        (row.page, row.removal, row.member.raw(), Rdata(row.ballot.bytes().into()))
    };
    codec::encode(&rows.iter().map(encode).collect::<Vec<_>>())
}

/// The lowest sequence of a voter's next ballot. A ballot with the sequence of a held ballot would be evidence against her (G11).
pub fn next_sequence(node: &Node, page: &Governance, voter: &PublicKey) -> u64 {
    let rows = lock_rows(node);
    let own = rows.iter().filter(|row| row.signer() == (page.page().id(), *voter));
    own.map(|row| row.sequence().saturating_add(1)).fold(page.next_sequence(voter), u64::max)
}

/// Stores verified ballots of one page, durably. They replace their voter's earlier ballots for the same removals.
pub fn hold(node: &Node, new: Vec<HeldBallot>) -> Result<(), Failure> {
    let state = node.lock_state();
    for row in &new {
        let page = state.page(&row.ballot.page());
        let page = page.filter(|page| page.page().roster().power(&row.ballot.author()).is_some());
        let Some(page) = page.filter(|_| row.ballot.as_ballot().is_some()) else {
            return Err(Failure::refused("only a member's vote can wait for a removal"));
        };
        check_draft_not_outdated(node, page, std::slice::from_ref(&row.ballot))?;
    }

    let mut held = lock_rows(node);
    let mut rows = held.clone();
    rows.retain(|old| {
        !new.iter().any(|row| row.removal == old.removal && row.signer() == old.signer())
    });
    rows.extend(new);
    if rows.len() > HELD_BALLOTS_MAX {
        return Err(Failure::refused(format!(
            "at most {HELD_BALLOTS_MAX} votes can wait for removals on one machine"
        )));
    }

    node.store.save(HELD_BALLOTS, &encode_rows(&rows)).map_err(sentence)?;
    *held = rows;
    Ok(())
}

/// Publishes the ballots whose removals are sealed, and deletes those that are no longer wanted. Waits for the disk.
pub fn release_due(node: &Node) {
    if lock_rows(node).is_empty() {
        return;
    }

    // The lock keeps other writers of the list out. Publishing may read the list, so it is not locked meanwhile.
    let mut state = node.lock_state();
    let mut rows = lock_rows(node).clone();
    let count = rows.len();
    let now_millis = node.milliseconds();
    rows.retain(|row| match row.decide(&state, now_millis) {
        Verdict::Wait => true,
        Verdict::Delete => false,
        Verdict::Publish => publish(node, &mut state, &row.ballot)
            .inspect_err(|failure| tracing::debug!(%failure, "a held vote is not published yet"))
            .is_err(),
    });

    if rows.len() < count {
        // A ballot that stays in the file is refused as known at the next start.
        let content = encode_rows(&rows);
        if node.store.save(HELD_BALLOTS, &content).is_err() {
            node.store.save_later(HELD_BALLOTS, &content);
        }
        *lock_rows(node) = rows;
    }
}

/// Fails only if a later attempt can succeed.
fn publish(node: &Node, state: &mut NodeState, ballot: &Statement) -> Result<(), Failure> {
    let id = ballot.page();
    check_not_forked(state, &id)?;
    if let Some(refusal) = state.repair_refusal(&id) {
        return Err(refusal);
    }

    let Some(page) = state.page(&id) else { return Ok(()) };
    let mut pending = PendingAppend::new(page.clone(), state.certificates(page));
    // The ends are decided already, or the voter has voted on them since, or has left.
    if pending.add_statement(ballot, false).is_err() {
        return Ok(());
    }
    node.store_submitted(state, pending, std::slice::from_ref(ballot))
}
