//! Sealed nodes: which node each participant had named, at every seal of a log that is read in order.
//!
//! Certificates of large pages leave out whose seats they are for (S1), which presences show.

use std::collections::{BTreeMap, HashMap};

use djdns_base::{
    id::Id,
    key::{PublicKey, RawKey},
    util::sort::CompactSort,
};
use djdns_governance::{
    operation::{Change, RosterChange},
    seal::{Certificate, Contents},
    statement::{Body, Statement},
};
use djdns_page::Page;

/// The participants' nodes under the last seal.
#[derive(Default)]
pub(super) struct SealedNodeTracker {
    nodes: BTreeMap<RawKey, RawKey>,
    /// The changes that statements make once a seal lists them: a participant, and its node if it has one then.
    changes: HashMap<Id, (RawKey, Option<RawKey>)>,
}

impl SealedNodeTracker {
    /// Takes a statement of the log.
    pub(super) fn on_statement(&mut self, statement: &Statement) {
        let change = match statement.body() {
            Body::Presence(presence) => (statement.author().raw(), presence.node.first().copied()),
            Body::Operation(operation) => match &operation.change {
                Change::SetRoster(set) => match &set.change {
                    RosterChange::Remove(key) => (*key, None),
                    RosterChange::Replace(replacement) => (replacement.old, None),
                    _ => return,
                },
                _ => return,
            },
            _ => return,
        };
        self.changes.insert(statement.id(), change);
    }

    /// Takes a part of the state from a snapshot.
    pub(super) fn on_snapshot_leaf(&mut self, value: &[u8]) {
        let presence = Page::presence_in(value).and_then(|bytes| Statement::reopen(&bytes).ok());
        if let Some(presence) = presence {
            self.on_statement(&presence);
            self.apply_statement(&presence.id());
        }
    }

    fn apply_statement(&mut self, id: &Id) {
        match self.changes.remove(id) {
            Some((participant, Some(node))) => drop(self.nodes.insert(participant, node)),
            Some((participant, None)) => drop(self.nodes.remove(&participant)),
            None => {}
        }
    }

    /// Takes what the next seal applies.
    pub(super) fn on_seal(&mut self, contents: &Contents) {
        contents
            .presences
            .iter()
            .chain(&contents.operations)
            .for_each(|id| self.apply_statement(id));
    }

    /// The participants whose seats signed the next seal, sorted.
    pub(super) fn signers(&self, certificate: &Certificate) -> Vec<PublicKey> {
        let mut signers = certificate.seats();
        if !certificate.is_short() {
            return signers;
        }
        let mut nodes = self.nodes.clone();
        for presence in certificate.presences.iter().filter_map(|p| Statement::reopen(&p.0).ok()) {
            let node = presence.as_presence().and_then(|presence| presence.node.first().copied());
            nodes.extend(node.map(|node| (presence.author().raw(), node)));
        }
        let is_short = |node: &RawKey| {
            let found = certificate.commits.iter().find(|commit| commit.node == *node);
            found.is_some_and(|commit| commit.seats.is_empty())
        };
        let short = nodes.iter().filter(|(_, node)| is_short(node));
        signers.extend(short.filter_map(|(participant, _)| PublicKey::admit(*participant).ok()));
        signers.sort_compact();
        signers
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::{presence::Presence, seal::Commit};

    use super::*;

    #[test]
    fn short_certificates_are_for_the_sealed_seats() {
        let key = |n| SecretKey::from_seed(&[n; 32]);
        let node = key(8);
        let other = key(9);
        let mut nodes = SealedNodeTracker::default();
        let presence = |who: u8, node: &SecretKey| {
            let node = vec![node.public().raw()];
            let presence = Presence { node, ..Presence::new(key(who).public().raw(), 1) };
            Statement::sign(&Id::ZERO, Body::Presence(presence), &key(who)).unwrap()
        };
        let said = [presence(1, &node), presence(2, &other), presence(3, &node)];
        said.iter().for_each(|statement| nodes.on_statement(statement));
        let signature = node.sign(djdns_base::id::Kind::Vote, &Id::ZERO, b"vote");
        let commits = vec![Commit { node: node.public().raw(), seats: Vec::new(), signature }];
        let certificate = Certificate { commits, ..Certificate::default() };
        assert_eq!(nodes.signers(&certificate), []);
        let mut presences: Vec<Id> = said.iter().map(Statement::id).collect();
        presences.sort_unstable();
        nodes.on_seal(&Contents { presences, ..Contents::default() });
        let mut expect = [key(1).public(), key(3).public()];
        expect.sort_unstable();
        assert_eq!(nodes.signers(&certificate), expect);
    }
}
