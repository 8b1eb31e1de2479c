//! Attestations of a page: the newest seal by the nodes of its participants, and their agreement
//! (T6, T7).
//!
//! A node speaks for the participants that name it, with their power, and only once, however often
//! it attests. Equal attestations add up, conflicting ones cancel each other. A commit in the
//! newest certificate counts as an attestation too, so a page that is sealed often needs no others.
//! Callers pass the time.

use std::cmp::Reverse;

use djdns_base::{
    id::Id,
    key::{PublicKey, SecretKey},
    util::sort::CompactSort,
};
use djdns_page::{Head, genesis::reaches};
use imbl::{OrdMap, OrdSet};

use super::{
    Governance,
    attest::Attestation,
    seal::{Certificate, Seal, quorum},
};
use crate::limits::{
    ATTESTATION_AHEAD_MAX, ATTESTATION_LIFE, ATTESTATION_RENEWED_AFTER, BASIS_POINTS, SEAL_AHEAD,
};

mod count;
mod picture;

pub use count::Count;
pub use picture::{Candidate, Freshness, Picture, Stale, Voice};

/// The last attestations of a page's nodes, at most two of each, and the signers of the newest
/// seal. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub struct Attestations {
    heard: OrdMap<PublicKey, NodeAttestations>,
    certified: Option<NewestCertificate>,
    evidence: OrdMap<PublicKey, (Attestation, Attestation)>,
    /// All of these attestations by their ids.
    said: OrdMap<Id, Attestation>,
}

/// The attestations of one node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct NodeAttestations {
    /// The newest one that is due.
    newest: Option<Attestation>,
    /// The earliest one that is not due yet (T7). So a node whose clock is ahead and that attests
    /// each minute still counts, only later.
    ahead: Option<Attestation>,
}

/// The newest certificate: its seal, and the nodes that committed to it.
#[derive(Clone, Debug)]
struct NewestCertificate {
    head: Head,
    nodes: OrdSet<PublicKey>,
}

/// The newest seal by one node's attestation or commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct SealClaim {
    height: u64,
    seal: Id,
    time: u64,
    is_commit: bool,
}

/// Why an attestation is refused. The sender is not at fault: its copy of the page may differ.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FieldRefusal {
    #[error("the attestation is for page {0}, not this one")]
    OtherPage(Id),
    #[error("the attestation is dated {time}, over an hour ahead of this machine's clock, {clock}")]
    Ahead { time: u64, clock: u64 },
    #[error("the attestation is dated {time}, over a day behind this machine's clock, {clock}")]
    Expired { time: u64, clock: u64 },
    #[error("no participant of this page has named node {0} as their sealing node")]
    NoSeat(PublicKey),
}

impl Attestations {
    /// Adds an attestation, at `now` in seconds since 1970. Returns whether it changed anything: it
    /// may be known, older than its node's newest, or not due and later than another such one.
    ///
    /// # Errors
    /// [`FieldRefusal`]; nothing has changed then.
    pub fn take(
        &mut self,
        page: &Governance,
        attestation: &Attestation,
        now: u64,
    ) -> Result<bool, FieldRefusal> {
        let node = attestation.node();
        let time = attestation.time();
        if attestation.page() != page.page().id() {
            return Err(FieldRefusal::OtherPage(attestation.page()));
        }
        if time > now.saturating_add(ATTESTATION_AHEAD_MAX.as_secs()) {
            return Err(FieldRefusal::Ahead { time, clock: now });
        }
        if has_expired(time, now) {
            return Err(FieldRefusal::Expired { time, clock: now });
        }
        let mut heard = match self.heard.get(&node) {
            Some(heard) => heard.clone(),
            None if page.is_named(&node) => NodeAttestations::default(),
            None => return Err(FieldRefusal::NoSeat(node)),
        };
        heard.promote_due(now);
        let contradicted = heard.find_contradiction(attestation);
        // Between two seals a participant can name many nodes, one after the other; this bounds
        // their number.
        if self.heard.len() > 2 * page.page().roster().len() {
            self.drop_unlisted_nodes(page);
        }
        let is_new = heard.insert_if_newer(attestation, now);
        self.update_node(&node, |field| drop(field.heard.insert(node, heard)));
        let is_evidence = contradicted.is_some_and(|other| self.keep_evidence(&other, attestation));
        Ok(is_new || is_evidence)
    }

    /// Adds two attestations that contradict each other as evidence, even when their node has
    /// attested again since. Returns whether they are new.
    pub fn take_contradiction(
        &mut self,
        page: &Governance,
        one: &Attestation,
        other: &Attestation,
    ) -> bool {
        let is_of_page = one.page() == page.page().id() && one.contradicts(other);
        is_of_page && page.is_named(&one.node()) && self.keep_evidence(one, other)
    }

    /// Of several pairs of one node the one with the smallest ids is kept, so that all copies keep
    /// the same.
    fn keep_evidence(&mut self, one: &Attestation, other: &Attestation) -> bool {
        let mut pair = [one.clone(), other.clone()];
        pair.sort_compact_by_key(Attestation::id);
        let [one, other] = pair;
        let ids = |pair: &(Attestation, Attestation)| (pair.0.id(), pair.1.id());
        let pair = (one, other);
        let is_kept = |kept: &(Attestation, Attestation)| ids(kept) <= ids(&pair);
        if self.evidence.get(&pair.0.node()).is_some_and(is_kept) {
            return false;
        }
        let node = pair.0.node();
        self.update_node(&node, |field| drop(field.evidence.insert(node, pair)));
        true
    }

    /// Adds the commits to the page's newest seal, and forgets the attestations of nodes that no
    /// participant names any more. `page` is the page under that seal, and the certificate was
    /// checked.
    pub fn sealed(&mut self, page: &Governance, seal: &Seal, certificate: &Certificate) {
        let nodes = certificate.commits.iter();
        let nodes = nodes.filter_map(|commit| PublicKey::admit(commit.node).ok()).collect();
        self.certified = Some(NewestCertificate { head: seal.head(), nodes });
        self.drop_unlisted_nodes(page);
    }

    fn drop_unlisted_nodes(&mut self, page: &Governance) {
        let nodes = self.heard.keys().chain(self.evidence.keys());
        let unnamed: Vec<PublicKey> = nodes.filter(|node| !page.is_named(node)).copied().collect();
        for node in unnamed {
            self.update_node(&node, |field| {
                field.heard.remove(&node);
                field.evidence.remove(&node);
            });
        }
    }

    /// Changes the attestations of a node, and updates the index by id.
    fn update_node(&mut self, node: &PublicKey, change: impl FnOnce(&mut Attestations)) {
        let ids = |field: &Attestations| -> Vec<Attestation> {
            field.all_for_node(node).cloned().collect()
        };
        ids(self).iter().for_each(|said| drop(self.said.remove(&said.id())));
        change(self);
        self.said.extend(ids(self).into_iter().map(|said| (said.id(), said)));
    }

    /// All attestations of a node, some of them twice.
    fn all_for_node(&self, node: &PublicKey) -> impl Iterator<Item = &Attestation> {
        let evidence =
            self.evidence.get(node).into_iter().flat_map(|(first, other)| [first, other]);
        self.latest_for_node(node).chain(evidence)
    }

    /// The newest attestation of a node, and one that is not due yet.
    fn latest_for_node(&self, node: &PublicKey) -> impl Iterator<Item = &Attestation> {
        let heard = self.heard.get(node).into_iter();
        heard.flat_map(|heard| heard.newest.iter().chain(&heard.ahead))
    }

    /// Whether `node` should attest the page's newest seal at `now`: a participant names it, and it
    /// has not attested this seal within six hours.
    pub fn is_due(&self, page: &Governance, node: &PublicKey, now: u64) -> bool {
        let head = page.page().head();
        let is_said = self.newest_claim(node).is_some_and(|word| {
            let renewed = word.time.saturating_add(ATTESTATION_RENEWED_AFTER.as_secs());
            (word.height, word.seal) == (head.height, head.seal) && now < renewed
        });
        !is_said && page.is_named(node)
    }

    /// The attestation of the page's newest seal that `node` signs at `now`. Its time is later than
    /// in all earlier ones, so that the node never contradicts itself.
    pub fn attest(&self, page: &Governance, node: &SecretKey, now: u64) -> Attestation {
        let public = node.public();
        let before = self.latest_for_node(&public);
        let after = before.map(|said| said.time().saturating_add(1)).max();
        let time = now.max(after.unwrap_or(0));
        Attestation::sign(node, &page.page().id(), &page.page().head(), time)
    }

    /// This node's newest attestation or commit, due or not.
    fn newest_claim(&self, node: &PublicKey) -> Option<SealClaim> {
        let heard = self.latest_for_node(node).map(SealClaim::from_attestation);
        heard.chain(self.commit_claim(node)).max_by_key(SealClaim::priority_key)
    }

    /// This node's newest attestation or commit that is valid at `now`.
    fn valid_claim_at(&self, node: &PublicKey, now: u64) -> Option<SealClaim> {
        let heard = self.latest_for_node(node).map(SealClaim::from_attestation);
        let due = heard.filter(|word| word.time <= now);
        // A seal was due on arrival, by the tolerance for seals (S4).
        let until = now.saturating_add(SEAL_AHEAD.as_secs());
        let commit = self.commit_claim(node).filter(|word| word.time <= until);
        let valid = due.chain(commit).filter(|word| !has_expired(word.time, now));
        valid.max_by_key(SealClaim::priority_key)
    }

    /// The time and height of a node's latest attestation or commit that is not dated after `now`.
    pub fn last_signed(&self, node: &PublicKey, now: u64) -> Option<(u64, u64)> {
        let words = self
            .latest_for_node(node)
            .map(SealClaim::from_attestation)
            .chain(self.commit_claim(node));
        words.map(|word| (word.time, word.height)).filter(|(time, _)| *time <= now).max()
    }

    /// The nodes with an attestation or a commit that is dated `time` or later. A node may be listed twice.
    pub fn nodes_signed_since(&self, time: u64) -> impl Iterator<Item = &PublicKey> {
        self.recent_signers(time, time)
    }

    /// The nodes that have shown since `time` that they are online (S3). A seal of that same second may be older.
    pub fn nodes_online_since(&self, time: u64) -> impl Iterator<Item = &PublicKey> {
        self.recent_signers(time, time.saturating_add(1))
    }

    /// The nodes with an attestation that is dated `time` or later, or a commit that is dated `sealed` or later.
    fn recent_signers(&self, time: u64, sealed: u64) -> impl Iterator<Item = &PublicKey> {
        let attested = self.heard.keys();
        let attested = attested.filter(move |node| {
            self.latest_for_node(node).any(|attestation| attestation.time() >= time)
        });
        let certified =
            self.certified.iter().filter(move |certified| certified.head.time >= sealed);
        attested.chain(certified.flat_map(|certified| &certified.nodes))
    }

    /// The commit of a node to the newest seal.
    fn commit_claim(&self, node: &PublicKey) -> Option<SealClaim> {
        let certified = self.certified.as_ref()?;
        let Head { height, seal, time } = certified.head;
        let word = SealClaim { height, seal, time, is_commit: true };
        certified.nodes.contains(node).then_some(word)
    }

    /// The attestations that are kept: the newest of each node, and one that is not due yet.
    pub fn attestations(&self) -> impl Iterator<Item = &Attestation> {
        self.heard.values().flat_map(|heard| heard.newest.iter().chain(&heard.ahead))
    }

    /// Two attestations that contradict each other, for each node that signed such (G11).
    pub fn evidence(&self) -> impl Iterator<Item = &(Attestation, Attestation)> {
        self.evidence.values()
    }

    /// All attestations to send to peers: those that are kept and those of the evidence, each once.
    pub fn statements(&self) -> &OrdMap<Id, Attestation> {
        &self.said
    }

    /// Removes expired attestations, evidence included. Returns whether any were removed.
    ///
    /// After the clock was set back, attestations that are too far ahead are removed too (T7). They
    /// would displace all newer ones of their nodes.
    pub fn expire(&mut self, now: u64) -> bool {
        let latest = now.saturating_add(ATTESTATION_AHEAD_MAX.as_secs());
        let is_over = |said: &Attestation| has_expired(said.time(), now) || said.time() > latest;
        let silent = self.heard.iter().filter(|(_, heard)| {
            let mut all = heard.newest.iter().chain(&heard.ahead);
            all.all(is_over)
        });
        let silent: Vec<PublicKey> = silent.map(|(node, _)| *node).collect();
        let past = self.evidence.iter().filter(|(_, (first, _))| is_over(first));
        let past: Vec<PublicKey> = past.map(|(node, _)| *node).collect();
        for node in &silent {
            self.update_node(node, |field| drop(field.heard.remove(node)));
        }
        for node in &past {
            self.update_node(node, |field| drop(field.evidence.remove(node)));
        }
        !silent.is_empty() || !past.is_empty()
    }
}

impl NodeAttestations {
    /// Makes an attestation that has become due the newest one.
    fn promote_due(&mut self, now: u64) {
        if let Some(due) = self.ahead.take_if(|ahead| ahead.time() <= now) {
            self.insert_if_newer(&due, now);
        }
    }

    /// Keeps an attestation if it counts before the kept one; returns whether it does.
    fn insert_if_newer(&mut self, said: &Attestation, now: u64) -> bool {
        let rank = |said: &Attestation| (said.time(), Reverse(said.id()));
        let (place, is_better) = if said.time() <= now {
            let is_newer = self.newest.as_ref().is_none_or(|held| rank(held) < rank(said));
            (&mut self.newest, is_newer)
        } else {
            let rank = |said: &Attestation| (said.time(), said.id());
            let is_earlier = self.ahead.as_ref().is_none_or(|held| rank(said) < rank(held));
            (&mut self.ahead, is_earlier)
        };
        if is_better {
            *place = Some(said.clone());
        }
        is_better
    }

    /// A kept attestation that contradicts this one.
    fn find_contradiction(&self, said: &Attestation) -> Option<Attestation> {
        self.newest.iter().chain(&self.ahead).find(|held| held.contradicts(said)).cloned()
    }
}

impl SealClaim {
    fn from_attestation(said: &Attestation) -> SealClaim {
        let height = said.height();
        let seal = said.seal();
        let time = said.time();
        SealClaim { height, seal, time, is_commit: false }
    }

    /// Of two nodes for one seat the newer attestation counts; at one time, that of the smaller
    /// node.
    fn seat_priority_key(
        (word, node): &(SealClaim, PublicKey),
    ) -> (impl Ord + use<>, Reverse<PublicKey>) {
        (word.priority_key(), Reverse(*node))
    }

    /// The newer counts; at one time the commit, whose seal is held here, then the smaller id.
    fn priority_key(&self) -> (u64, bool, Reverse<Id>) {
        (self.time, self.is_commit, Reverse(self.seal))
    }
}

fn has_expired(time: u64, now: u64) -> bool {
    time.saturating_add(ATTESTATION_LIFE.as_secs()) <= now
}

#[cfg(test)]
mod tests;
