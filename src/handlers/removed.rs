//! Notifies removed participants, for a few days, that they were removed from a page and why.

use djdns_api::{failure::Failure, report::RemovalReport};
use djdns_base::{key::PublicKey, time::Timestamp};
use djdns_governance::{
    Governance,
    history::Outcome,
    operation::{Change, RosterChange},
};
use djdns_node::{Node, limits::SUPERSEDED_TOLD};

/// The newest operation that removed a key in the last days. The key is no member of the page.
pub(crate) fn find_recent_removal(
    node: &Node,
    page: &Governance,
    key: &PublicKey,
    now: Timestamp,
) -> Result<Option<RemovalReport>, Failure> {
    let records = node.records(&page.page().id())?;
    for record in records.about_member(key) {
        let record = record?;
        let (Some(Outcome::Sealed(height)), Some(Change::SetRoster(set))) =
            (record.outcome, record.change())
        else {
            continue;
        };
        let Some(replaced_by) = match_key_removal(&set.change, key) else { continue };

        let seal = records.seal(height)?.filter(|seal| now <= seal.time + SUPERSEDED_TOLD);
        return Ok(seal.map(|seal| RemovalReport {
            page: page.page().name().clone(),
            id: record.id(),
            by: record.author(),
            time: seal.time,
            reason: record.author_vote.as_ref().map_or_default(|vote| vote.reason.words.clone()),
            replaced_by,
        }));
    }
    Ok(None)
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
