//! Byzantine nodes, whose replica reports false data.
//!
//! They run the same sync engine as honest nodes, which makes their lies as convincing as possible.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    sync::Arc,
};

use djdns_base::{
    id::{Id, Kind},
    key::{PublicKey, SecretKey},
};
use djdns_beacon::Beacon;
use djdns_governance::{
    ballot::Choice,
    height::{News, OpenRounds},
    rounds::messages::{RoundMessages, SignedVote},
    seal::SealRecord,
    snapshot::{Snapshot, Window},
};
use djdns_page::{codec, entry::Rdata, trie::Trie};
use djdns_sync::{
    FetchedSeal, HistoryRefusal, LocalPage, Replica, StashedParts, Verdict,
    decode_underlying_request, delta_codec,
    delta_codec::Common,
    message::{Notice, PetitionAnswer, Request},
};

use super::{people, rng::SeededRng, scenario::Lie};

/// Pieces out of ten thousand that a withholding node keeps back (choice).
const WITHHELD_PIECES_PER_10000: u64 = 7_500;

/// The false data of a node.
#[derive(Clone, Default)]
pub(crate) struct ByzantineBehaviour {
    pub lies: Vec<Lie>,
    /// The node's key, for votes that contradict each other.
    pub key: Option<Arc<SecretKey>>,
    /// Statements by page and id that the node's own page rejects.
    pub more: BTreeMap<Id, BTreeMap<Id, Vec<u8>>>,
    /// The nodes from which ballots are withheld, if any.
    pub kept: Option<WithholdingTargets>,
    /// The first reported state of each page.
    first: RefCell<BTreeMap<Id, LocalPage>>,
    /// The last reported open sets, with the roots of the true ones.
    open_sets: RefCell<BTreeMap<(Id, bool), FalsifiedOpenSet>>,
}

/// The nodes from which ballots are withheld.
#[derive(Clone)]
pub(crate) enum WithholdingTargets {
    All,
    These(BTreeSet<PublicKey>),
}

/// A falsified open set: the root of the true one, the number of added statements, and the set.
type FalsifiedOpenSet = (Id, usize, Arc<Trie>);

/// A node's replica with its false data.
pub(crate) struct LyingReplica<'a> {
    pub node: &'a dyn Replica,
    pub deception: &'a ByzantineBehaviour,
    /// The receiver of the data, or `None` for all.
    pub to: Option<&'a PublicKey>,
}

impl ByzantineBehaviour {
    /// A node with this key that does not lie.
    pub(crate) fn new_honest(key: Arc<SecretKey>) -> ByzantineBehaviour {
        ByzantineBehaviour { key: Some(key), ..ByzantineBehaviour::default() }
    }

    /// Adds statements to an open set, and removes ballots if they are withheld.
    fn falsify_open_set(
        &self,
        page: &Id,
        open: &Arc<Trie>,
        kept: Option<&dyn Replica>,
    ) -> Arc<Trie> {
        let more = self.more.get(page);
        let root = open.root();
        let count = more.map_or(0, BTreeMap::len);
        let mut open_sets = self.open_sets.borrow_mut();
        let at = (*page, kept.is_some());
        if let Some((of, with, open)) = open_sets.get(&at)
            && (*of, *with) == (root, count)
        {
            return open.clone();
        }
        let mut all = Trie::clone(open);
        more.into_iter().flat_map(BTreeMap::keys).for_each(|id| all.insert(*id, Vec::new()));
        if let Some(ledger) = kept {
            let is_ballot =
                |id: &Id| ledger.stored(page, id).is_some_and(|bytes| is_ballot(&bytes));
            let rest = all.iter().map(|(id, _)| *id).filter(|id| !is_ballot(id));
            all = Trie::from_pairs(rest.map(|id| (id, Box::default())));
        }
        let all = Arc::new(all);
        open_sets.insert(at, (root, count, all.clone()));
        all
    }

    /// Whether ballots are withheld from this node, or from all nodes if `from` is `None`.
    fn withholds_ballots(&self, from: Option<&PublicKey>) -> bool {
        match (&self.kept, from) {
            (None, _) | (Some(WithholdingTargets::These(_)), None) => false,
            (Some(WithholdingTargets::All), _) => true,
            (Some(WithholdingTargets::These(these)), Some(key)) => these.contains(key),
        }
    }

    /// Whether a notice is withheld from this node.
    pub(crate) fn withholds_notice(&self, notice: &[u8], to: &PublicKey) -> bool {
        let is_of_some = matches!(self.kept, Some(WithholdingTargets::These(_)));
        is_of_some
            && self.withholds_ballots(Some(to))
            && matches!(Notice::decode(notice), Ok(Notice::News(_)))
    }

    fn tells_lie(&self, lie: Lie) -> bool {
        self.lies.contains(&lie)
    }

    /// Changes an answer in transit. Returns whether every receiver can prove that it is false.
    pub(crate) fn tamper_with_response(
        &self,
        request: &[u8],
        answer: &mut Vec<u8>,
        chance: &mut SeededRng,
    ) -> bool {
        let is_false = self.tamper_with_items(request, answer, chance).unwrap_or(false);
        if self.tells_lie(Lie::Garbled) && !answer.is_empty() {
            garble(answer, chance);
            return false;
        }
        is_false
    }

    /// Changes the items of an answer.
    fn tamper_with_items(
        &self,
        request: &[u8],
        answer: &mut Vec<u8>,
        chance: &mut SeededRng,
    ) -> Option<bool> {
        let asked = decode_underlying_request(request)?;
        let packed = match &asked {
            Request::Statements(named) => Some(named.page),
            _ => None,
        };
        let mut items = match &packed {
            Some(page) => asked.read_packed(answer, |_| Some(Common::page(page))).ok()?,
            None => asked.read_items(answer).ok()?,
        };
        let is_piece = matches!(asked, Request::Subtrees(_));
        let is_spoiled =
            [Lie::Corrupt, Lie::Forged, Lie::OtherPage].iter().any(|l| self.tells_lie(*l));
        if self.tells_lie(Lie::Withholds) {
            match asked {
                Request::Subtrees(_) => {
                    let kept = items
                        .iter_mut()
                        .filter(|_| chance.happens_with_basis_points(WITHHELD_PIECES_PER_10000));
                    kept.for_each(|item| *item = Rdata(Box::default()));
                }
                Request::Statements(_) | Request::Window(_) | Request::Chain(_) => {
                    items.retain(|_| !chance.happens_with_basis_points(WITHHELD_PIECES_PER_10000));
                }
                _ => {}
            }
        }
        if is_piece && self.tells_lie(Lie::Corrupt) {
            for last in items.iter_mut().filter_map(|item| item.0.last_mut()) {
                *last ^= 1;
            }
        }
        *answer = match &packed {
            Some(page) => {
                delta_codec::pack(items.iter().map(|item| &item.0[..]), Common::page(page))
            }
            None => codec::encode(&items),
        };
        let is_shown = items.iter().any(|item| !item.0.is_empty());
        let is_read = match asked {
            Request::Subtrees(_) => self.tells_lie(Lie::Corrupt),
            Request::Statements(_) => is_spoiled,
            _ => false,
        };
        Some(is_shown && is_read)
    }

    /// Whether all notices are sent twice.
    pub(crate) fn duplicates_notices(&self) -> bool {
        self.tells_lie(Lie::Repeats)
    }

    /// Sends half of the nodes the contrary of its votes.
    fn equivocate_votes(&self, messages: &mut RoundMessages, to: &PublicKey) {
        let key =
            self.key.as_ref().filter(|_| self.tells_lie(Lie::TwoFaced) && to.raw().0[0] & 1 == 1);
        let Some(key) = key else { return };
        let place = messages.place;
        let me = key.public().raw();
        let proposed = messages.proposals.first().map(|proposal| proposal.seal);
        for vote in messages.votes.iter_mut().filter(|vote| vote.node == me) {
            let Some(mut other) = vote.vote() else { continue };
            other.seal = if other.seal.is_some() { None } else { proposed };
            *vote = SignedVote::sign(&place, &other, key);
        }
    }

    fn corrupt_data(&self, page: &Id, mut bytes: Vec<u8>) -> Vec<u8> {
        let middle = bytes.len() / 2;
        if self.tells_lie(Lie::Corrupt)
            && let Some(last) = bytes.last_mut()
        {
            *last ^= 1;
        }
        if self.tells_lie(Lie::Forged)
            && let Some(byte) = bytes.get_mut(middle)
        {
            *byte ^= 0x10;
        }
        if self.tells_lie(Lie::OtherPage) {
            let key = people::participant_secret_key("stranger");
            let other = Id::hash(&[b"another page than", page.as_bytes()]);
            let ballot = people::build_ballot(&key, 1, vec![(*page, Choice::Approve)]);
            bytes = people::sign_unchecked(&other, &ballot, &key).1;
        }
        bytes
    }
}

impl Replica for LyingReplica<'_> {
    fn me(&self) -> PublicKey {
        self.node.me()
    }

    fn pages(&self) -> Vec<Id> {
        self.node.pages()
    }

    fn held(&self, page: &Id) -> Option<LocalPage> {
        let mut held = self.node.held(page)?;
        if self.deception.tells_lie(Lie::Old) {
            let mut first = self.deception.first.borrow_mut();
            held = first.entry(*page).or_insert(held).clone();
        }
        let is_kept = self.deception.withholds_ballots(self.to);
        if is_kept || self.deception.more.contains_key(page) {
            held.open =
                self.deception.falsify_open_set(page, &held.open, is_kept.then_some(self.node));
        }
        Some(held)
    }

    fn beacons(&self, page: &Id) -> Vec<Beacon> {
        self.node.beacons(page)
    }

    fn stored(&self, page: &Id, id: &Id) -> Option<Vec<u8>> {
        if let Some(bytes) = self.deception.more.get(page).and_then(|more| more.get(id)) {
            return Some(bytes.clone());
        }
        let bytes = self.node.stored(page, id)?;
        if self.to.is_some() && self.deception.withholds_ballots(self.to) && is_ballot(&bytes) {
            return None;
        }
        Some(self.deception.corrupt_data(page, bytes))
    }

    fn window(&self, page: &Id) -> Option<Window> {
        Replica::window(self.node, page)
    }

    fn admit(&self, page: &Id, from: &PublicKey, statements: Vec<Vec<u8>>) -> Vec<Verdict> {
        self.node.admit(page, from, statements)
    }

    fn follow(
        &self,
        page: &Id,
        from: &PublicKey,
        seals: Vec<FetchedSeal>,
    ) -> Result<usize, HistoryRefusal> {
        self.node.follow(page, from, seals)
    }

    fn adopt(&self, snapshot: Snapshot) -> Result<(), HistoryRefusal> {
        Replica::adopt(self.node, snapshot)
    }

    fn stash(
        &self,
        page: &Id,
        genesis: Option<&[u8]>,
        leaves: &[(Id, Vec<u8>)],
    ) -> Result<(), String> {
        Replica::stash(self.node, page, genesis, leaves)
    }

    fn stashed(&self, page: &Id) -> StashedParts {
        Replica::stashed(self.node, page)
    }

    fn forks(&self, page: &Id, from: &PublicKey, evidence: Vec<SealRecord>) -> Vec<Verdict> {
        self.node.forks(page, from, evidence)
    }

    fn petition(&self, from: SocketAddr, bytes: &[u8]) -> PetitionAnswer {
        self.node.petition(from, bytes)
    }

    fn fate(&self, page: &Id, petition: &Id) -> PetitionAnswer {
        self.node.fate(page, petition)
    }

    fn run_rounds(&self, page: &Id) -> Option<OpenRounds> {
        self.node.run_rounds(page)
    }

    fn note_page_peers(&self, page: &Id, peers: &[PublicKey]) {
        self.node.note_page_peers(page, peers);
    }

    fn note_synced_peers(&self, page: &Id, peers: &[(PublicKey, bool)]) -> bool {
        self.node.note_synced_peers(page, peers)
    }

    fn round_news(&self, page: &Id, peer: &PublicKey) -> News {
        self.node.round_news(page, peer)
    }

    fn round_request(&self, page: &Id, peer: &PublicKey) -> Option<RoundMessages> {
        let mut messages = self.node.round_request(page, peer)?;
        self.deception.equivocate_votes(&mut messages, peer);
        Some(messages)
    }

    fn rounds_untold(&self, page: &Id, peer: &PublicKey) {
        self.node.rounds_untold(page, peer);
    }

    fn round_lacking(&self, page: &Id) -> Vec<Id> {
        self.node.round_lacking(page)
    }

    fn take_round_messages(
        &self,
        page: &Id,
        peer: &PublicKey,
        messages: &RoundMessages,
        is_answer: bool,
    ) -> Result<Option<RoundMessages>, String> {
        let mut messages = messages.clone();
        // Its own node must not notice that it contradicts itself.
        messages.votes.retain(|vote| {
            !self.deception.tells_lie(Lie::TwoFaced) || vote.node != self.me().raw()
        });
        let mut answer = self.node.take_round_messages(page, peer, &messages, is_answer)?;
        answer.iter_mut().for_each(|answer| self.deception.equivocate_votes(answer, peer));
        Ok(answer)
    }
}

/// Whether a statement is a ballot, by the tag of its envelope.
fn is_ballot(bytes: &[u8]) -> bool {
    bytes.get(1) == Some(&(Kind::Ballot as u8))
}

/// Truncates an answer, flips a bit, or repeats a part.
fn garble(answer: &mut Vec<u8>, chance: &mut SeededRng) {
    let at = chance.next_below(answer.len() as u64) as usize;
    match chance.next_below(3) {
        0 => answer.truncate(at),
        1 => answer[at] ^= 1 << chance.next_below(8),
        _ => answer.extend_from_within(at..),
    }
}
