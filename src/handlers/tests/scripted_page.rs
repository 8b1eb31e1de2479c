//! A page in virtual time without a disk: founded, changed, voted on and sealed by one node.
//!
//! Its statements, in order, make a bundle or the log of a node.

use djdns_base::{
    id::{Id, Kind},
    key::SecretKey,
};
use djdns_governance::{
    Governance,
    ballot::{Ballot, Choice},
    operation::{Change, Operation, SetEntry},
    presence::Presence,
    seal::SealRecord,
    statement::{Body, Statement},
};
use djdns_page::{RawPage, bundle, entry::Rdata};

use super::home::{found, key, owner, sets};

/// A page and all its statements.
#[derive(Clone)]
pub(super) struct ScriptedPage {
    pub(super) page: Governance,
    raw: RawPage,
    pub(super) said: Vec<(u8, Vec<u8>)>,
    /// The node that seals for all participants.
    node: SecretKey,
}

impl ScriptedPage {
    /// A page of five participants with equal power that all name this node.
    pub(super) fn of(name: &str, node: &SecretKey) -> ScriptedPage {
        let (page, raw) = found(name, "@ 60 A 192.0.2.1\n", "a scripted");
        let page = Governance::new(page);
        let mut scripted = ScriptedPage { page, raw, said: Vec::new(), node: node.clone() };
        (1..=5).for_each(|who| scripted.host(who));
        scripted
    }

    pub(super) fn id(&self) -> Id {
        self.page.page().id()
    }

    /// Adds a statement to the page.
    pub(super) fn say(&mut self, statement: &Statement) {
        self.page.admit(statement).unwrap();
        self.said.push((statement.kind() as u8, statement.bytes().to_vec()));
    }

    fn host(&mut self, who: u8) {
        let author = key(who).public();
        let mut presence = Presence::new(author.raw(), self.page.next_presence(&author));
        presence.node = vec![self.node.public().raw()];
        let said = Statement::sign(&self.id(), Body::Presence(presence), &key(who)).unwrap();
        self.say(&said);
    }

    /// A change of one address that two participants approve.
    pub(super) fn pass(&mut self, at: &str, last: u8) -> Id {
        let id = self.propose(1, at, last);
        [1, 2].iter().for_each(|who| self.vote(*who, id, Choice::Approve));
        id
    }

    /// A change of one address by this participant, without a vote.
    pub(super) fn propose(&mut self, who: u8, at: &str, last: u8) -> Id {
        let page = self.page.page();
        let name = page.name().to_string();
        let owner = owner(at, &name);
        let sets = sets(at, &name, &[&format!("60 A 192.0.2.{last}")]).into_vec();
        let parent = page.version(&owner);
        let change = Change::SetEntry(SetEntry { owner, parent, sets });
        let author = key(who).public();
        let slot =
            self.page.free_slots_at(&author, &author, &self.page.page().seal(), [1, 0])[0][0];
        let operation = Operation { author: author.raw(), slot, base: page.seal(), change };
        let said = Statement::sign(&page.id(), Body::Operation(operation), &key(who)).unwrap();
        let id = said.id();
        self.say(&said);
        id
    }

    /// Three changes of one address by one author in one slot, which is evidence against it (G11). Only the
    /// evidence has the last one.
    pub(super) fn three_in_one_slot(&mut self, at: &str) -> [Id; 3] {
        let page = self.page.page().clone();
        let name = page.name().to_string();
        let author = key(2).public();
        let slot = self.page.free_slots_at(&author, &author, &page.seal(), [1, 0])[0][0];
        let mut all = [1, 2, 3].map(|last| {
            let owner = owner(at, &name);
            let sets = sets(at, &name, &[&format!("60 A 192.0.2.{last}")]).into_vec();
            let change = SetEntry { parent: page.version(&owner), owner, sets };
            let (author, base) = (author.raw(), page.seal());
            let operation = Operation { author, slot, base, change: Change::SetEntry(change) };
            Statement::sign(&page.id(), Body::Operation(operation), &key(2)).unwrap()
        });
        // Of all pairs the one with the smallest ids is kept.
        all.sort_by_key(|said| std::cmp::Reverse(said.id()));
        all.iter().for_each(|said| self.say(said));
        all.map(|said| said.id())
    }

    pub(super) fn vote(&mut self, who: u8, on: Id, choice: Choice) {
        let voter = key(who).public();
        let sequence = self.page.next_sequence(&voter);
        let rows = vec![(on, choice)];
        let ballot = Ballot { voter: voter.raw(), sequence, rows, reason: String::new() };
        self.say(&Statement::sign(&self.id(), Body::Ballot(ballot), &key(who)).unwrap());
    }

    /// The next seal, an hour later.
    pub(super) fn seal(&mut self) -> SealRecord {
        self.seal_at(self.page.page().head().time + 3600)
    }

    /// The next seal, at this time.
    pub(super) fn seal_at(&mut self, clock: u64) -> SealRecord {
        let (record, _) = self.page.seal_alone(&self.node, clock).unwrap();
        let said = self.page.said();
        let sealed = self.page.admit_seal(&record, &|id| said.get(id).cloned()).unwrap();
        self.page = sealed.0;
        self.said.push((Kind::Seal as u8, record.encode()));
        record
    }

    /// The id of the seal at this height.
    pub(super) fn said_seal(&self, height: u64) -> Id {
        let seals = self.said.iter().filter(|(kind, _)| *kind == Kind::Seal as u8);
        let mut seals = seals.map(|(_, bytes)| SealRecord::decode(bytes).unwrap().seal);
        seals.find(|seal| seal.height == height).unwrap().id()
    }

    /// The records of a bundle, in order.
    pub(super) fn records(&self) -> Vec<(u8, Vec<u8>)> {
        let entries: Vec<Rdata> = self.raw.entries.iter().cloned().map(Rdata).collect();
        let founded = [
            (Kind::Genesis as u8, self.raw.genesis.clone()),
            (bundle::ENTRIES, bundle::write_entries(&entries)),
        ];
        founded.into_iter().chain(self.said.iter().cloned()).collect()
    }

    pub(super) fn bundle(&self) -> Vec<u8> {
        write(&self.records())
    }
}

/// A bundle file of these records.
pub(super) fn write(records: &[(u8, Vec<u8>)]) -> Vec<u8> {
    bundle::write(records.iter().map(|(kind, bytes)| (*kind, &bytes[..]))).unwrap()
}
