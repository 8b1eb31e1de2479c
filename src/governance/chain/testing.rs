//! Chains of seals with changing participants, for the tests of proofs and of their transfer.

#![expect(clippy::unwrap_used, reason = "a panic is the report of a test")]

use djdns_base::key::SecretKey;
use djdns_page::{
    Changes,
    entry::Rdata,
    genesis::{Parameters, RawGenesis, Roster},
    name::Name,
    roster_rows,
};

use super::{certificate_chain::CertificateChain, compact::CompactProof, *};
use crate::{
    presence::Presence,
    seal::{Commit, Contents, Step},
    statement::Body,
};

/// A person's key; the node that seals for its seat has a key of its own.
pub(super) fn key(n: u16) -> SecretKey {
    let mut seed = [7; 32];
    seed[..2].copy_from_slice(&n.to_be_bytes());
    SecretKey::from_seed(&seed)
}

pub(super) fn node(n: u16) -> SecretKey {
    key(n + 30_000)
}

/// A page under each of its seals, with these seals.
#[derive(Clone)]
pub(super) struct Story {
    pub pages: Vec<Page>,
    pub records: Vec<SealRecord>,
    /// The participants, each with one power.
    pub people: Vec<u16>,
}

pub(super) fn roster(people: &[u16]) -> Roster {
    let rows = roster_rows(people.iter().map(|n| (key(*n).public(), 1)));
    Roster::admit(&rows).unwrap()
}

pub(super) fn presence(page: &Page, n: u16, sequence: u64, node: &SecretKey) -> Statement {
    let joined_by = page.seat(&key(n).public()).and_then(|seat| seat.joined_by);
    let joined_by = joined_by.into_iter().collect();
    let mut presence = Presence { joined_by, ..Presence::new(key(n).public().raw(), sequence) };
    presence.node = vec![node.public().raw()];
    Statement::sign(&page.id(), Body::Presence(presence), &key(n)).unwrap()
}

impl Story {
    /// Founds a page; its first seal contains the presences of all participants.
    pub(super) fn with_people(people: u16) -> Story {
        let people: Vec<u16> = (0..people).collect();
        let name = Name::parse("ff.ct").unwrap();
        let rows = roster(&people).rows();
        let raw = RawGenesis::new(name, rows, Parameters::default(), 1000, Id::ZERO);
        let page = Page::found(raw, []).unwrap().0;
        Story { pages: vec![page], records: vec![], people }
    }

    pub(super) fn newest(&self) -> &Page {
        &self.pages[self.pages.len() - 1]
    }

    /// The record of the seal at this height.
    pub(super) fn record(&self, height: u64) -> &SealRecord {
        &self.records[height as usize - 1]
    }

    pub(super) fn known(&self, height: u64) -> TrustedSeal {
        match height {
            0 => TrustedSeal::genesis(self.pages[0].genesis()),
            height => TrustedSeal::seal(&self.record(height).seal),
        }
    }

    /// Seals these changes with the seats of `signers`. Presences that are not sealed are enclosed.
    pub(super) fn seal(&mut self, changes: &Changes, signers: &[u16]) {
        let below = self.newest().clone();
        let page = below.changed(changes);
        let seal = Seal {
            page: below.id(),
            height: below.height() + 1,
            previous: below.seal(),
            time: below.head().time + 60,
            state_root: page.state_root(),
            contents: Contents::default().root(),
        };
        let certificate = certificate(&below, &seal, signers);
        self.pages.push(page.sealed(seal.head()));
        self.records.push(SealRecord { seal, contents: Contents::default(), certificate });
    }

    /// The certificate chain at each height.
    pub(super) fn ladders(&self) -> Vec<CertificateChain> {
        let mut ladders = vec![CertificateChain::new(&self.pages[0])];
        for (n, record) in self.records.iter().enumerate() {
            ladders.push(ladders[n].climbed(record, &self.pages[n], &self.pages[n + 1]));
        }
        ladders
    }

    /// Replaces so many of the oldest participants by new ones.
    pub(super) fn turn_over(&mut self, count: usize) {
        let signers = self.people.clone();
        let next = self.people.iter().max().unwrap() + 1;
        self.people.drain(..count);
        self.people.extend((next..).take(count));
        let version = Id::hash(&[&next.to_be_bytes()]);
        let order = (version, roster(&self.people), Parameters::default());
        let sealed = |n: &&u16| self.newest().presence(&key(**n).public()).is_none();
        let presences = signers.iter().filter(sealed).map(|n| {
            let presence = presence(self.newest(), *n, 1, &node(*n));
            (key(*n).public(), presence.bytes().into())
        });
        let changes =
            Changes { presences: presences.collect(), roster: Some(order), ..Changes::default() };
        self.seal(&changes, &signers);
    }
}

pub(super) fn certificate(below: &Page, seal: &Seal, signers: &[u16]) -> Certificate {
    let commit = |n: &u16| Commit {
        node: node(*n).public().raw(),
        seats: vec![key(*n).public().raw()],
        signature: seal.sign(&node(*n), 0, Step::Precommit),
    };
    let mut commits: Vec<Commit> = signers.iter().map(commit).collect();
    commits.sort_by_key(|commit| commit.node);
    let is_new = |n: &&u16| below.presence(&key(**n).public()).is_none();
    let enclosed = signers.iter().filter(is_new);
    let mut presences: Vec<Rdata> =
        enclosed.map(|n| Rdata(presence(below, *n, 1, &node(*n)).bytes().into())).collect();
    presences.sort_unstable();
    Certificate { round: 0, commits, presences }
}

/// The genesis of a page in which a fifth of the participants is replaced at each seal, and its ladder at each height.
pub fn ladders_with_churn(people: u16, seals: usize) -> (TrustedSeal, Vec<Vec<CompactProof>>) {
    let mut story = Story::with_people(people);
    for _ in 0..seals {
        story.turn_over(usize::from(people) / 5);
    }

    let ladders = story.ladders().iter().map(|ladder| ladder.compact_proofs_above(0)).collect();
    (story.known(0), ladders)
}

impl CertificateChain {
    /// The rungs above a height, as a peer decodes them.
    pub fn above(&self, height: u64) -> Vec<ChainProof> {
        self.compact_proofs_above(height).iter().map(CompactProof::to_signers_only_proof).collect()
    }
}
