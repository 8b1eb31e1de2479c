//! The request with which a light copy learns of its page's successors (G17, N12).
//!
//! A light copy has neither the roster nor open statements. The response has both, as far as they concern successors, and the
//! requester verifies every part against its own seal.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use djdns_base::{
    id::Id, key::PublicKey, limits::REQUEST_BYTES_MAX, time::Timestamp, util::sort::CompactSort,
};
use djdns_governance::{
    Governance,
    attest::Attestation,
    light_seal::LightSealState,
    presence::Presence,
    statement::Statement,
    successors::{
        EndorsedPage,
        readers::{LastPageSignatures, SeatSignatures, borrowers_successor},
    },
};
use djdns_page::{
    Roll, codec,
    codec::tagged,
    entry::Rdata,
    genesis::{Genesis, Parameters},
    trie::Excerpt,
};
use serde::{Deserialize, Serialize};

/// The most seats in a response (choice: as many as the nodes whose last attestation is stored).
const SEATS_MAX: usize = 1024;
/// The longest response (choice: that many seats with usual presences, and the founders of a few successors).
pub const RESPONSE_BYTES_MAX: usize = 4 << 20;
/// The largest genesis in a response (choice: about 6,000 founders).
const GENESIS_BYTES_MAX: usize = 256 * 1024;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EndorsementsRequest {
    pub page: Id,
    /// Whether the response is wanted even if no successor has enough support to tell a reader.
    pub is_unconditional: bool,
}

tagged! {
    pub(crate) enum RawRequest {
        34 => Endorsements(EndorsementsRequest),
    }
}

impl EndorsementsRequest {
    pub fn encode(self) -> Vec<u8> {
        codec::encode(&RawRequest::Endorsements(self))
    }

    /// `None` if the bytes are another request, or malformed.
    pub fn decode(bytes: &[u8]) -> Option<EndorsementsRequest> {
        let RawRequest::Endorsements(request) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        Some(request)
    }
}

/// The response is a list with at most one of these.
#[derive(Serialize, Deserialize)]
struct EndorsementsResponse {
    /// Seats and parameters under the newest seal.
    roll: Excerpt,
    /// The presences of these seats that are not sealed.
    presences: Vec<Rdata>,
    /// The last attestations of their nodes.
    attestations: Vec<Rdata>,
    /// The genesis of each endorsed page that the peer has.
    successors: Vec<Rdata>,
}

/// The response if there is nothing to report.
pub fn empty_response() -> Vec<u8> {
    codec::encode(&Vec::<EndorsementsResponse>::new())
}

/// The response for a whole page. It has the endorsers' seats first, then the seats that they have borrowed, and then the strongest seats.
pub fn build_response(
    page: &Governance,
    attestations: &BTreeMap<PublicKey, Attestation>,
    successors: &[&Genesis],
) -> Vec<u8> {
    let mut seats: Vec<(&PublicKey, u32)> = page.page().roster().iter().collect();
    let presence_of = |key: &PublicKey| page.presence(key)?.as_presence();
    seats.sort_compact_by_cached_key(|(key, power)| {
        let borrowers =
            presence_of(key).and_then(|lender| borrowers_successor(lender, presence_of));
        (page.successor_endorsed_by(key).is_none(), borrowers.is_none(), Reverse(*power))
    });
    let mut keys: Vec<&PublicKey> = seats.into_iter().take(SEATS_MAX).map(|(key, _)| key).collect();

    let successors = successors.iter().map(|genesis| Rdata(genesis.encode().into()));
    let successors: Vec<Rdata> =
        successors.filter(|genesis| genesis.0.len() <= GENESIS_BYTES_MAX).collect();

    loop {
        let mut presences = Vec::new();
        let mut nodes = BTreeSet::new();
        for key in &keys {
            let sealed = page.sealed_presence(key);
            let newer = page.presence(key).filter(|newest| Some(*newest) != sealed);

            presences.extend(newer.map(|newer| Rdata(newer.bytes().into())));
            nodes.extend(
                sealed
                    .into_iter()
                    .chain(newer)
                    .filter_map(|statement| statement.as_presence()?.node()),
            );
        }
        let attested = nodes.iter().filter_map(|node| attestations.get(node));

        let bytes = codec::encode(&vec![EndorsementsResponse {
            roll: page.page().roll(keys.iter().copied()),
            presences,
            attestations: attested.map(|attestation| Rdata(attestation.bytes().into())).collect(),
            successors: successors.clone(),
        }]);
        if bytes.len() <= RESPONSE_BYTES_MAX || keys.is_empty() {
            return bytes;
        }
        keys.truncate(keys.len() / 2);
    }
}

/// A participant of a light copy's page.
#[derive(Clone)]
struct ReportedMember {
    power: u32,
    joined_by: Option<Id>,
    sealed: Option<Presence>,
    /// A presence that is newer than the sealed presence.
    newer: Option<Presence>,
}

impl ReportedMember {
    fn presences(&self) -> impl Iterator<Item = &Presence> {
        self.sealed.iter().chain(&self.newer)
    }

    fn newest_presence(&self) -> Option<&Presence> {
        self.newer.as_ref().or(self.sealed.as_ref())
    }

    /// Keeps a presence if it counts (G6).
    fn admit_presence(&mut self, presence: &Presence) {
        let is_newer =
            self.newest_presence().is_none_or(|known| known.sequence < presence.sequence);
        if is_newer && presence.joined_by.first().copied() == self.joined_by {
            self.newer = Some(presence.clone());
        }
    }
}

/// What peers have reported about the successors of a light copy's page.
///
/// Reports add up, so a peer that withholds a signature cannot undo the report of another peer.
#[derive(Clone)]
pub struct EndorsementReport {
    /// Its seats are in `members`.
    roll: Roll,
    state_root: Id,
    members: BTreeMap<PublicKey, ReportedMember>,
    /// The time of each node's last attestation.
    attested: BTreeMap<PublicKey, Timestamp>,
    successors: BTreeMap<Id, Genesis>,
    /// When the last response arrived.
    pub received: Timestamp,
    /// When the last search ended, in which the page's peers were asked unconditionally.
    pub searched: Option<Timestamp>,
}

impl EndorsementReport {
    /// Verifies a response. `None` if it is empty, malformed, or for another seal.
    pub fn from_response(
        bytes: &[u8],
        seal: &LightSealState,
        now: Timestamp,
    ) -> Option<EndorsementReport> {
        let mut responses: Vec<EndorsementsResponse> =
            codec::decode(bytes, RESPONSE_BYTES_MAX).ok()?;
        let response = responses.pop()?;
        let state_root = seal.newest.state_root;
        let mut roll = Roll::read(&response.roll, &state_root).ok()?;

        let seats = std::mem::take(&mut roll.seats).into_iter().take(SEATS_MAX);
        let members = seats.map(|(key, seat)| {
            let statement = seat.presence.and_then(|bytes| Statement::reopen(&bytes).ok());
            let sealed = statement.as_ref().and_then(Statement::as_presence).cloned();
            (
                key,
                ReportedMember {
                    power: seat.power,
                    joined_by: seat.joined_by,
                    sealed,
                    newer: None,
                },
            )
        });
        let mut members: BTreeMap<PublicKey, ReportedMember> = members.collect();

        for bytes in response.presences.iter().take(SEATS_MAX) {
            let statement = Statement::admit(&bytes.0)
                .ok()
                .filter(|statement| statement.page() == seal.page())?;
            members.get_mut(&statement.author())?.admit_presence(statement.as_presence()?);
        }

        let mut attested = BTreeMap::new();
        for bytes in response.attestations.iter().take(2 * SEATS_MAX) {
            let attestation = Attestation::admit(&bytes.0).ok()?;
            if attestation.page() == seal.page() {
                attested.insert(attestation.node(), Timestamp(attestation.time()).min(now));
            }
        }

        let successors =
            response.successors.iter().filter(|genesis| genesis.0.len() <= GENESIS_BYTES_MAX);
        let successors = successors.filter_map(|bytes| Genesis::decode(&bytes.0).ok());
        let successors = successors.filter(|genesis| !genesis.raw().demonstration);
        let successors = successors.map(|genesis| (genesis.id(), genesis)).collect();

        Some(EndorsementReport {
            roll,
            state_root,
            members,
            attested,
            successors,
            received: now,
            searched: None,
        })
    }

    /// Adds what an earlier report has, and drops what concerns no seat or none of the strongest successors.
    pub fn merge(&mut self, earlier: Option<&EndorsementReport>, page: &Id, successors_max: usize) {
        if let Some(earlier) = earlier {
            for (key, known) in &earlier.members {
                let has_room = self.members.len() < 2 * SEATS_MAX;
                match self.members.get_mut(key) {
                    Some(member) => {
                        known.newer.iter().for_each(|newer| member.admit_presence(newer));
                    }
                    None if has_room && earlier.state_root == self.state_root => {
                        self.members.insert(*key, known.clone());
                    }
                    None => {}
                }
            }
            for (node, time) in &earlier.attested {
                let newest = self.attested.entry(*node).or_default();
                *newest = (*newest).max(*time);
            }
            self.successors.extend(earlier.successors.clone());
            self.searched = earlier.searched;
        }

        let presences = self.members.values().flat_map(ReportedMember::presences);
        let nodes: BTreeSet<PublicKey> = presences.filter_map(Presence::node).collect();
        self.attested.retain(|node, _| nodes.contains(node));

        let mut endorsed = self.endorsed_successors(page);
        endorsed.truncate(successors_max);
        self.successors.retain(|id, _| endorsed.iter().any(|successor| successor.page == *id));
    }

    /// Whether a search has ended less than `age` before the last response.
    pub fn was_searched_within(&self, age: Duration) -> bool {
        self.searched.is_some_and(|ended| self.received.since(ended) < age)
    }

    /// The endorsed successors of the page, the most power first.
    pub fn endorsed_successors(&self, page: &Id) -> Vec<EndorsedPage> {
        let mut by_page: BTreeMap<Id, EndorsedPage> = BTreeMap::new();
        for (key, member) in &self.members {
            let successor = member.newest_presence().and_then(Presence::successor);
            let Some(successor) = successor.filter(|id| id != page) else { continue };

            let empty = EndorsedPage { page: successor, endorsers: Vec::new(), power: 0 };
            let endorsed = by_page.entry(successor).or_insert(empty);
            endorsed.endorsers.push(*key);
            endorsed.power += u64::from(member.power);
        }

        let mut all: Vec<EndorsedPage> = by_page.into_values().collect();
        all.sort_compact_by_key(|endorsed| (Reverse(endorsed.power), endorsed.page));
        all
    }

    /// The last signatures on the page, whose newest seal is `seal`.
    pub fn last_signatures(&self, seal: &LightSealState) -> LastPageSignatures {
        let sealed = Timestamp(seal.newest.time);
        let signers: BTreeSet<PublicKey> = seal.signing_nodes().collect();
        let last_signed = |node: &PublicKey| {
            let commit = signers.contains(node).then_some(sealed);
            self.attested.get(node).copied().max(commit).unwrap_or_default()
        };
        let presence_of = |key: &PublicKey| self.members.get(key)?.newest_presence();
        let seats = self.members.values().map(|member| {
            SeatSignatures::new(member.power, member.presences(), last_signed, presence_of)
        });

        LastPageSignatures {
            seats: seats.collect(),
            total_power: self.roll.total,
            parameters: self.roll.parameters.clone(),
            sealed,
        }
    }

    /// When a node of a participant last attested the page.
    pub fn last_attested(&self, participant: &PublicKey) -> Option<Timestamp> {
        let nodes = self.members.get(participant)?.presences().filter_map(Presence::node);
        nodes.filter_map(|node| self.attested.get(&node).copied()).max()
    }

    pub fn total_power(&self) -> u64 {
        self.roll.total
    }

    pub fn parameters(&self) -> &Parameters {
        &self.roll.parameters
    }

    /// The participants with their power. `None` unless peers have shown all of them.
    pub fn all_members(&self) -> Option<BTreeMap<PublicKey, u32>> {
        let shown: u64 = self.members.values().map(|member| u64::from(member.power)).sum();
        let members = self.members.iter().map(|(key, member)| (*key, member.power));

        (shown == self.roll.total).then(|| members.collect())
    }

    /// The genesis of an endorsed page, if a peer has sent it.
    pub fn successor_genesis(&self, successor: &Id) -> Option<&Genesis> {
        self.successors.get(successor)
    }
}

#[cfg(test)]
mod tests {
    use djdns_base::key::SecretKey;
    use djdns_governance::statement::Body;
    use djdns_page::{Page, genesis::RawGenesis, name::Name, roster_rows};

    use super::*;

    fn key(seed: u8) -> SecretKey {
        SecretKey::from_seed(&[seed; 32])
    }

    fn page(created: u64) -> Page {
        let roster = roster_rows((1..=3).map(|seed| (key(seed).public(), 1)));
        let name = Name::parse("club").unwrap();
        let genesis = RawGenesis::new(name, roster, Parameters::default(), created, Id::ZERO);
        Page::found(genesis, []).unwrap().0
    }

    fn endorsement(page: &Page, seed: u8, sequence: u64, successor: Option<Id>) -> Rdata {
        let mut presence = Presence::new(key(seed).public().raw(), sequence);
        presence.set_successor(successor);

        let signed = Statement::sign(&page.id(), Body::Presence(presence), &key(seed)).unwrap();
        Rdata(signed.bytes().into())
    }

    /// Reads a response with the seats of `shown`, on a light copy of `held`.
    fn read(held: &Page, shown: &Page, presences: Vec<Rdata>) -> Option<EndorsementReport> {
        let roll = shown.roll(shown.roster().iter().map(|(key, _)| key));
        let response = EndorsementsResponse {
            roll,
            presences,
            attestations: Vec::new(),
            successors: Vec::new(),
        };

        let seal = LightSealState::genesis(held.genesis());
        EndorsementReport::from_response(&codec::encode(&vec![response]), &seal, Timestamp(9))
    }

    /// G17 refuses: a stranger's endorsement, an endorsement on another page, and a forged endorsement.
    #[test]
    fn only_the_signatures_of_participants_count() {
        let [old, other] = [1, 2].map(page);
        let successor = Some(other.id());
        let valid = endorsement(&old, 1, 5, successor);
        let mut forged = valid.0.to_vec();
        *forged.last_mut().unwrap() ^= 1;

        let report = read(&old, &old, vec![valid]).unwrap();
        assert_eq!(report.endorsed_successors(&old.id())[0].power, 1);

        assert!(read(&old, &old, vec![endorsement(&old, 4, 5, successor)]).is_none());
        assert!(read(&old, &old, vec![endorsement(&other, 1, 5, successor)]).is_none());
        assert!(read(&old, &old, vec![Rdata(forged.into())]).is_none());
    }

    /// G17 refuses: an endorsement that another peer has shown to be withdrawn.
    #[test]
    fn an_old_presence_does_not_undo_a_withdrawal() {
        let old = page(1);
        let withdrawn = read(&old, &old, vec![endorsement(&old, 1, 6, None)]);
        let mut replayed = read(&old, &old, vec![endorsement(&old, 1, 5, Some(Id::ZERO))]).unwrap();

        replayed.merge(withdrawn.as_ref(), &old.id(), 4);
        assert_eq!(replayed.endorsed_successors(&old.id()), []);
    }

    #[test]
    fn an_empty_response_is_no_report() {
        let seal = LightSealState::genesis(page(1).genesis());
        assert!(EndorsementReport::from_response(&empty_response(), &seal, Timestamp(9)).is_none());
    }
}
