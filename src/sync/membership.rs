//! Questions to peers: in which of their pages do certain keys participate (N10)?
//!
//! A question has salted hashes in place of the keys, so a peer that does not know a key learns nothing about it.
//! Public keys are no secret, so each hash comes with a mandate: the key's signature of the node that asks.

use std::collections::{BTreeMap, BTreeSet};

use djdns_base::{
    id::Id,
    key::{PublicKey, Signature},
    limits::*,
    util::{rate_limiter::Rate, sort::CompactSort},
};
use djdns_page::{Page, codec, codec::tagged, entry::Rdata, name::Name};
use serde::{Deserialize, Serialize};

use super::peer_rates::PeerRateLimiter;
use crate::limits::*;

/// A question about at most [`MEMBERSHIP_KEYS_MAX`] keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MembershipQuery {
    salt: [u8; MEMBERSHIP_SALT_BYTES],
    /// A mark of each key.
    marks: Vec<Id>,
    /// The mandate of each key.
    mandates: Vec<Signature>,
}

/// A page in which one of the keys participates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Membership {
    /// The place of the key in the question.
    pub key: u8,
    pub page: Id,
    pub name: Name,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RawMembershipQuery {
    salt: Rdata,
    marks: Vec<Id>,
}

#[derive(Serialize, Deserialize)]
pub(crate) struct RawSignedQuery {
    query: RawMembershipQuery,
    mandates: Vec<Signature>,
}

tagged! {
    pub(crate) enum RawRequest {
        47 => Membership(RawSignedQuery),
    }
}

/// Limits how often peers may ask.
pub fn new_rate_limiter() -> PeerRateLimiter {
    let per_peer =
        Rate::one_per(MEMBERSHIP_QUESTIONS_PER_PEER, MEMBERSHIP_QUESTIONS_PER_PEER_EVERY);
    let all = Rate::one_per(MEMBERSHIP_QUESTIONS_ALL, MEMBERSHIP_QUESTIONS_ALL_EVERY);
    PeerRateLimiter::new(per_peer, all)
}

impl MembershipQuery {
    /// Asks for these keys, each with its mandate. Those beyond [`MEMBERSHIP_KEYS_MAX`] are left out.
    pub fn new(
        keys: &[(PublicKey, Signature)],
        salt: [u8; MEMBERSHIP_SALT_BYTES],
    ) -> MembershipQuery {
        let keys = keys.iter().take(MEMBERSHIP_KEYS_MAX);
        let (marks, mandates) =
            keys.map(|(key, mandate)| (salted_key_hash(&salt, key), *mandate)).unzip();
        MembershipQuery { salt, marks, mandates }
    }

    /// Encodes the message.
    pub fn encode(&self) -> Vec<u8> {
        let query = RawMembershipQuery { salt: Rdata(self.salt.into()), marks: self.marks.clone() };
        let mandates = self.mandates.clone();
        codec::encode(&RawRequest::Membership(RawSignedQuery { query, mandates }))
    }

    /// Reads a question. `None` if it is malformed, or names no key or too many.
    pub fn decode(bytes: &[u8]) -> Option<MembershipQuery> {
        let RawRequest::Membership(RawSignedQuery { query, mandates }) =
            codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        let salt = (*query.salt.0).try_into().ok()?;
        let is_valid = (1..=MEMBERSHIP_KEYS_MAX).contains(&query.marks.len())
            && mandates.len() <= query.marks.len();
        is_valid.then_some(MembershipQuery { salt, marks: query.marks, mandates })
    }

    /// The memberships of the keys that have given `requester` a mandate, as far as [`MEMBERSHIP_COMPARED_MAX`] participants reach.
    /// Small pages come first.
    pub fn find_memberships<'p>(
        &self,
        requester: &PublicKey,
        pages: impl IntoIterator<Item = &'p Page>,
    ) -> Vec<Membership> {
        self.find_within_budget(requester, MEMBERSHIP_COMPARED_MAX, pages.into_iter().collect())
    }

    fn find_within_budget(
        &self,
        requester: &PublicKey,
        mut budget: usize,
        mut pages: Vec<&Page>,
    ) -> Vec<Membership> {
        pages.sort_compact_by_cached_key(|page| (page.roster().len(), page.id()));

        // A mandate is verified once, however many pages have its key.
        let mut verdicts: BTreeMap<usize, bool> = BTreeMap::new();
        let mut find_place = |key: &PublicKey| {
            let mark = salted_key_hash(&self.salt, key);
            let place = self.marks.iter().position(|asked| *asked == mark)?;
            let mandate = self.mandates.get(place)?;
            let verify = || key.verify_membership_mandate(requester, mandate).is_ok();
            verdicts.entry(place).or_insert_with(verify).then_some(place)
        };

        let mut found = Vec::new();
        for page in pages {
            let Some(rest) = budget.checked_sub(page.roster().len()) else { break };
            budget = rest;

            let places: BTreeSet<usize> =
                page.roster().iter().filter_map(|(key, _)| find_place(key)).collect();
            for place in places {
                let name = page.name().clone();
                found.push(Membership { key: place as u8, page: page.id(), name });
            }
        }
        found.truncate(MEMBERSHIPS_MAX);
        found
    }

    /// Reads an answer. `None` if it is malformed, too long, or about other keys.
    pub fn decode_response(&self, answer: &[u8]) -> Option<Vec<Membership>> {
        let found: Vec<Membership> = codec::decode(answer, MEMBERSHIP_ANSWER_BYTES_MAX).ok()?;
        let is_asked = |membership: &Membership| usize::from(membership.key) < self.marks.len();
        (found.len() <= MEMBERSHIPS_MAX && found.iter().all(is_asked)).then_some(found)
    }
}

/// Encodes an answer.
pub fn encode_response(found: &[Membership]) -> Vec<u8> {
    codec::encode(found)
}

/// `SHA-256("djdns/1/takes-part/" salt key)`.
fn salted_key_hash(salt: &[u8; MEMBERSHIP_SALT_BYTES], key: &PublicKey) -> Id {
    Id::hash(&[b"djdns/1/takes-part/", salt, key.as_bytes()])
}

#[cfg(test)]
mod tests {
    use djdns_base::{key::SecretKey, wire::request_kind::RequestKind};
    use djdns_page::{
        genesis::{Parameters, RawGenesis},
        roster_rows,
    };

    use super::*;

    const SALT: [u8; MEMBERSHIP_SALT_BYTES] = [7; MEMBERSHIP_SALT_BYTES];

    /// The number of the key of the node that asks.
    const NODE: u32 = 100;

    fn secret(n: u32) -> SecretKey {
        SecretKey::from_seed(Id::hash(&[&n.to_be_bytes()]).as_bytes())
    }

    fn key(n: u32) -> PublicKey {
        secret(n).public()
    }

    fn signed_question(people: &[u32]) -> MembershipQuery {
        let keys = people.iter().map(|n| (key(*n), secret(*n).sign_membership_mandate(&key(NODE))));
        MembershipQuery::new(&Vec::from_iter(keys), SALT)
    }

    /// A page of these participants.
    fn page(name: &str, keys: impl IntoIterator<Item = u32>) -> Page {
        let roster = roster_rows(keys.into_iter().map(|n| (key(n), 1)));
        let name = Name::parse(name).unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), 0, Id::ZERO);
        Page::found(raw, []).unwrap().0
    }

    fn names(question: &MembershipQuery, pages: &[Page]) -> Vec<(u8, String)> {
        let answer = encode_response(&question.find_memberships(&key(NODE), pages));
        assert!(answer.len() <= MEMBERSHIP_ANSWER_BYTES_MAX);
        let found = question.decode_response(&answer).unwrap();
        found.into_iter().map(|membership| (membership.key, membership.name.to_string())).collect()
    }

    /// N10 accepts: a question for two keys, which finds the pages of each.
    #[test]
    fn pages_are_found_by_the_marks_of_keys() {
        let question = signed_question(&[1, 2]);
        let bytes = question.encode();
        assert!(RequestKind::Membership.matches(&bytes));
        assert_eq!(MembershipQuery::decode(&bytes), Some(question.clone()));
        assert!(crate::message::Request::decode(&bytes).is_err());
        assert!(!bytes.windows(32).any(|part| part == key(1).as_bytes()), "it tells no key");
        let pages = [page("both", [1, 2, 3]), page("ben", [2, 4]), page("others", [5])];
        let expect = [(1, "ben."), (0, "both."), (1, "both.")];
        assert_eq!(names(&question, &pages), expect.map(|(key, name)| (key, name.to_owned())));
        assert_eq!(names(&signed_question(&[9]), &pages), []);
        assert_eq!(names(&question, &[]), []);
    }

    /// N10 refuses: a question without a mandate, with a mandate by another key, or with one for another node.
    #[test]
    fn a_public_key_alone_finds_no_page() {
        let pages = [page("club", [1, 2])];
        let unsigned = MembershipQuery { mandates: Vec::new(), ..signed_question(&[1]) };
        assert_eq!(MembershipQuery::decode(&unsigned.encode()), Some(unsigned.clone()));
        assert_eq!(names(&unsigned, &pages), []);

        for (person, node) in [(2, NODE), (1, NODE + 1)] {
            let mandate = secret(person).sign_membership_mandate(&key(node));
            assert_eq!(names(&MembershipQuery::new(&[(key(1), mandate)], SALT), &pages), []);
        }
    }

    /// N10 refuses: questions without a key, with too many, or with another salt; and answers about other keys.
    #[test]
    fn malformed_questions_and_answers_are_refused() {
        let question = |salt: usize, marks: usize| {
            let salt = Rdata(vec![7; salt].into());
            let marks = vec![Id::ZERO; marks];
            let query = RawMembershipQuery { salt, marks };
            let raw = RawRequest::Membership(RawSignedQuery { query, mandates: Vec::new() });
            MembershipQuery::decode(&codec::encode(&raw))
        };
        assert!(question(MEMBERSHIP_SALT_BYTES, MEMBERSHIP_KEYS_MAX).is_some());
        for (salt, marks) in [(16, 0), (16, MEMBERSHIP_KEYS_MAX + 1), (15, 1), (0, 1)] {
            assert_eq!(question(salt, marks), None, "{salt} octets, {marks} marks");
        }
        assert_eq!(MembershipQuery::decode(b"\x92\x2fnonsense"), None);
        let asked = signed_question(&[1]);
        let one = |key| Membership { key, page: Id::ZERO, name: Name::parse("a").unwrap() };
        assert_eq!(asked.decode_response(&encode_response(&[one(0)])), Some(vec![one(0)]));
        assert_eq!(asked.decode_response(&encode_response(&[one(1)])), None, "another key");
        let many = vec![one(0); MEMBERSHIPS_MAX + 1];
        assert_eq!(asked.decode_response(&encode_response(&many)), None);
        assert_eq!(asked.decode_response(b"nonsense"), None);
    }

    #[test]
    fn answers_have_bounds() {
        assert_eq!(signed_question(&Vec::from_iter(0..20)).marks.len(), MEMBERSHIP_KEYS_MAX);
        let long = [&*"a".repeat(63); 3].join(".");
        let pages: Vec<Page> = (0..40).map(|n| page(&format!("{n}.{long}"), [1])).collect();
        let question = signed_question(&[1]);
        assert_eq!(names(&question, &pages).len(), MEMBERSHIPS_MAX);
        let large = page("large", 0..9);
        let small = page("small", [1, 2]);
        for (budget, expect) in [(11, 2), (10, 1), (9, 1), (1, 0)] {
            let found = question.find_within_budget(&key(NODE), budget, vec![&large, &small]);
            assert_eq!(found.len(), expect, "{budget} participants");
            assert!(found.iter().all(|membership| expect == 2 || membership.page == small.id()));
        }
    }
}
