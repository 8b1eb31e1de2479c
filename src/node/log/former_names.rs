//! Decides whether a name that leads to a former member's machine still counts (W4).
//!
//! It counts if she has left by herself, if her removal's author has left her the grants, or if the members have changed the name since.

use std::{collections::BTreeMap, sync::Mutex};

use djdns_base::{
    id::{Id, Kind},
    key::PublicKey,
    util::mutex::lock,
};
use djdns_governance::{
    Governance, operation::RosterChange, seal::SealRecord, statement::Statement,
};
use djdns_page::name::Owner;
use djdns_store::Cursor;

use crate::Node;

/// The most results that are remembered (choice: such names are rare). A full cache is emptied.
const CACHED_MAX: usize = 1024;

/// For a roster version, an entry's version and a former member: whether the entry counts. A visit must not read a whole log.
#[derive(Default)]
struct KeptNames(Mutex<BTreeMap<(Id, Id, PublicKey), bool>>);

/// Whether the name at `owner` is closed, because it leads to the machine of a former member. May read the log.
pub fn is_closed(node: &Node, page: &Governance, owner: &Owner, machine: &PublicKey) -> bool {
    if page.is_members_machine(machine) {
        return false;
    }

    let mut former = node.former_members(page);
    former.retain(|member| member.machines.contains(machine));
    let version = page.page().entry(owner).map_or(Id::ZERO, |entry| entry.version);
    let cache = &node.extensions.get_or_default::<KeptNames>().0;
    let is_kept = |member: PublicKey| {
        let key = (page.page().roster_version(), version, member);
        let mut cache = lock(cache);
        if cache.len() >= CACHED_MAX {
            cache.clear();
        }
        *cache.entry(key).or_insert_with(|| read_is_kept(node, page, version, member))
    };
    !former.into_iter().all(|member| is_kept(member.key))
}

fn read_is_kept(node: &Node, page: &Governance, version: Id, member: PublicKey) -> bool {
    let id = page.page().id();
    // A member who was left out of a renewal has no removal.
    let removal = node
        .roster_changes(page)
        .find(|sealed| sealed.change == RosterChange::Remove(member.raw()))
        .map(|sealed| sealed.id);
    let author = removal.and_then(|removal| Some(node.stored_statement(&id, &removal)?.author()));
    if author == Some(member) {
        return true;
    }

    let mut is_changed_since = false;
    let mut kept = Vec::new();
    // What cannot be read leaves the name closed.
    let _ = node.store.read(&id, Cursor::START, &mut |record| match Kind::from_tag(record.kind) {
        Some(Kind::Seal) => {
            let Ok(seal) = SealRecord::decode(&record.bytes) else { return };
            if seal.contents.ids().any(|listed| Some(*listed) == removal) {
                is_changed_since = false;
            } else if seal.contents.ids().any(|listed| *listed == version) {
                is_changed_since = true;
            }
        }
        Some(Kind::Ballot) => {
            if let Ok(statement) = Statement::reopen(&record.bytes)
                && Some(statement.author()) == author
                && let Some(ballot) = statement.as_ballot()
                && statement.reason().marks.keeps_grants
            {
                kept.extend(ballot.rows.iter().map(|(target, _)| *target));
            }
        }
        _ => {}
    });

    let covers = |target: &Id, removal: Id| {
        let lists = |batch: Statement| {
            batch.as_batch().is_some_and(|batch| batch.operations.contains(&removal))
        };
        *target == removal || node.stored_statement(&id, target).is_some_and(lists)
    };
    is_changed_since
        || removal.is_some_and(|removal| kept.iter().any(|target| covers(target, removal)))
}
