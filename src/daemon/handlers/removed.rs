//! Notifies removed participants, for a few days, that they were removed from a page and why.

use std::collections::BTreeMap;

use djdns_api::report::RemovalReport;
use djdns_base::{id::Kind, key::PublicKey, time::Timestamp};
use djdns_governance::{Governance, operation::RosterChange, reason::Reason, statement::Statement};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};
use djdns_store::Cursor;

use super::operations::read_statement;

/// The newest operation that removed this key from a page in the last days. `now` is in seconds since 1970.
pub(crate) fn find_recent_removal(
    node: &Node,
    page: &Governance,
    key: &PublicKey,
    now: u64,
) -> Option<RemovalReport> {
    if page.page().roster().power(key).is_some() {
        return None;
    }
    let begin = now.saturating_sub(SUPERSEDED_TOLD.as_secs());
    let seals = page.known_seals().filter(|head| head.time >= begin);
    let times: BTreeMap<u64, u64> = seals.map(|head| (head.height, head.time)).collect();
    let mut recent =
        node.roster_changes(page).map_while(|sealed| Some((*times.get(&sealed.height?)?, sealed)));
    let (time, id, successor) = recent.find_map(|(time, sealed)| {
        Some((time, sealed.id, match_key_removal(&sealed.change, key)?))
    })?;
    let operation = read_statement(node, &id)?;
    Some(RemovalReport {
        page: page.page().name().clone(),
        id,
        by: operation.author(),
        time: Timestamp(time),
        reason: find_author_reason(node, page, &operation),
        replaced_by: successor,
    })
}

/// The successor of a removed key, if it has one. `None` if the change does not remove this key.
fn match_key_removal(change: &RosterChange, key: &PublicKey) -> Option<Option<PublicKey>> {
    match change {
        RosterChange::Remove(gone) if *gone == key.raw() => Some(None),
        RosterChange::Replace(change) if change.old == key.raw() => {
            Some(PublicKey::admit(change.new).ok())
        }
        _ => None,
    }
}

/// The reason that the author of an operation gave with their vote.
fn find_author_reason(node: &Node, page: &Governance, operation: &Statement) -> String {
    let mut found = String::new();
    let id = operation.id();
    // Without a readable log there is no reason, and the removal is still reported.
    let _ = node.store.read(&page.page().id(), Cursor::START, &mut |record| {
        let is_ballot = Kind::from_tag(record.kind) == Some(Kind::Ballot);
        let said = is_ballot.then(|| Statement::reopen(&record.bytes).ok()).flatten();
        let said = said.filter(|said| said.author() == operation.author());
        let ballot = said.as_ref().and_then(Statement::as_ballot);
        if let Some(ballot) = ballot.filter(|ballot| ballot.rows.iter().any(|(on, _)| *on == id)) {
            found = Reason::read(&ballot.reason).words;
        }
    });
    found
}

#[cfg(test)]
mod tests {
    use djdns_base::{id::Id, key::SecretKey};
    use djdns_governance::operation::{Replacement, accept};

    use super::*;

    #[test]
    fn a_replaced_key_is_removed_by_its_successor() {
        let [ann, old, new] = [1, 2, 3].map(|n| SecretKey::from_seed(&[n; 32]));
        let found =
            |change: RosterChange, key: &SecretKey| match_key_removal(&change, &key.public());
        let acceptance = accept(&Id::ZERO, &new);
        let from = old.public().raw();
        let to = new.public().raw();
        let replaced = RosterChange::Replace(Replacement { old: from, new: to, acceptance });
        assert_eq!(found(replaced.clone(), &old), Some(Some(new.public())));
        assert_eq!(found(replaced, &ann), None);
        assert_eq!(found(RosterChange::Remove(from), &old), Some(None));
        assert_eq!(found(RosterChange::Remove(from), &new), None);
    }
}
