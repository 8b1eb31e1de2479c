//! Questions to peers: in which of their pages do certain keys participate (N10)?
//!
//! A question has salted hashes in place of the keys, so a peer that does not know a key learns nothing about it.

use std::{collections::BTreeSet, iter};

use serde::{Deserialize, Serialize};

use super::peer_rates::PeerRateLimiter;
use crate::{
    id::Id,
    key::PublicKey,
    limits::*,
    page::{
        Page,
        codec::{self, tagged},
        entry::Rdata,
        name::Name,
    },
    util::{collect::CollectTree as _, rate_limiter::Rate, sort::CompactSort as _},
};

/// A question about at most [`MEMBERSHIP_KEYS_MAX`] keys.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct MembershipQuery {
    salt: [u8; MEMBERSHIP_SALT_BYTES],
    /// A mark of each key.
    marks: Vec<Id>,
}

/// A page in which one of the keys participates.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Membership {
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

tagged! {
    pub(crate) enum RawRequest {
        20 => Membership(RawMembershipQuery),
    }
}

/// Limits how often peers may ask.
pub(crate) fn new_rate_limiter() -> PeerRateLimiter {
    let per_peer =
        Rate::one_per(MEMBERSHIP_QUESTIONS_PER_PEER, MEMBERSHIP_QUESTIONS_PER_PEER_EVERY);
    let all = Rate::one_per(MEMBERSHIP_QUESTIONS_ALL, MEMBERSHIP_QUESTIONS_ALL_EVERY);
    PeerRateLimiter::new(per_peer, all)
}

impl MembershipQuery {
    /// Asks for these keys. Those beyond [`MEMBERSHIP_KEYS_MAX`] are left out.
    pub(crate) fn new(keys: &[PublicKey], salt: [u8; MEMBERSHIP_SALT_BYTES]) -> MembershipQuery {
        let keys = keys.iter().take(MEMBERSHIP_KEYS_MAX);
        MembershipQuery { salt, marks: keys.map(|key| salted_key_hash(&salt, key)).collect() }
    }

    /// Encodes the message.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let salt = Rdata(self.salt.into());
        let marks = self.marks.clone();
        codec::encode(&RawRequest::Membership(RawMembershipQuery { salt, marks }))
    }

    /// Reads a question. `None` if it is malformed, or names no key or too many.
    pub(crate) fn decode(bytes: &[u8]) -> Option<MembershipQuery> {
        let RawRequest::Membership(raw) = codec::decode(bytes, REQUEST_BYTES_MAX).ok()?;
        let salt = (*raw.salt.0).try_into().ok()?;
        let is_valid = (1..=MEMBERSHIP_KEYS_MAX).contains(&raw.marks.len());
        is_valid.then_some(MembershipQuery { salt, marks: raw.marks })
    }

    /// The memberships on these pages, as far as [`MEMBERSHIP_COMPARED_MAX`] participants reach. Small pages come first.
    pub(crate) fn find_memberships<'p>(
        &self,
        pages: impl IntoIterator<Item = &'p Page>,
    ) -> Vec<Membership> {
        self.find_within_budget(MEMBERSHIP_COMPARED_MAX, pages.into_iter().collect())
    }

    fn find_within_budget<'p>(
        &self,
        mut budget: usize,
        mut pages: Vec<&'p Page>,
    ) -> Vec<Membership> {
        pages.order_by_key(|page| (page.roster().len(), page.id()));
        let compared = pages.into_iter().map_while(|page| {
            budget = budget.checked_sub(page.roster().len())?;
            Some(page)
        });
        let of_page = |page: &'p Page| {
            let marks = page.roster().iter().map(|(key, _)| salted_key_hash(&self.salt, key));
            let places =
                marks.filter_map(|mark| self.marks.iter().position(|asked| *asked == mark));
            let places: BTreeSet<usize> = places.collect_tree();
            places.into_iter().zip(iter::repeat(page))
        };
        let found = compared.flat_map(of_page).take(MEMBERSHIPS_MAX);
        found
            .map(|(key, page)| Membership {
                key: key as u8,
                page: page.id(),
                name: page.name().clone(),
            })
            .collect()
    }

    /// Reads an answer. `None` if it is malformed, too long, or about other keys.
    pub(crate) fn decode_response(&self, answer: &[u8]) -> Option<Vec<Membership>> {
        let found: Vec<Membership> = codec::decode(answer, MEMBERSHIP_ANSWER_BYTES_MAX).ok()?;
        let is_asked = |membership: &Membership| usize::from(membership.key) < self.marks.len();
        (found.len() <= MEMBERSHIPS_MAX && found.iter().all(is_asked)).then_some(found)
    }
}

/// Encodes an answer.
pub(crate) fn encode_response(found: &[Membership]) -> Vec<u8> {
    codec::encode(found)
}

/// `SHA-256("djdns/1/takes-part/" salt key)`.
fn salted_key_hash(salt: &[u8; MEMBERSHIP_SALT_BYTES], key: &PublicKey) -> Id {
    Id::hash(&[b"djdns/1/takes-part/", salt, key.as_bytes()])
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        key::SecretKey,
        page::{
            genesis::{Parameters, RawGenesis},
            roster_rows,
        },
        sync::request_kind::RequestKind,
    };

    const SALT: [u8; MEMBERSHIP_SALT_BYTES] = [7; MEMBERSHIP_SALT_BYTES];

    fn key(n: u32) -> PublicKey {
        let seed = Id::hash(&[&n.to_be_bytes()]);
        SecretKey::from_seed(seed.as_bytes()).public()
    }

    /// A page of these participants.
    fn page(name: &str, keys: impl IntoIterator<Item = u32>) -> Page {
        let roster = roster_rows(keys.into_iter().map(|n| (key(n), 1)));
        let name = Name::parse(name).unwrap();
        let raw = RawGenesis::new(name, roster, Parameters::default(), 0, Id::ZERO);
        Page::found(raw, []).unwrap().0
    }

    fn names(question: &MembershipQuery, pages: &[Page]) -> Vec<(u8, String)> {
        let answer = encode_response(&question.find_memberships(pages));
        assert!(answer.len() <= MEMBERSHIP_ANSWER_BYTES_MAX);
        let found = question.decode_response(&answer).unwrap();
        found.into_iter().map(|membership| (membership.key, membership.name.to_string())).collect()
    }

    /// N10 accepts: a question for two keys, which finds the pages of each.
    #[test]
    fn pages_are_found_by_the_marks_of_keys() {
        let question = MembershipQuery::new(&[key(1), key(2)], SALT);
        let bytes = question.encode();
        assert!(RequestKind::Membership.matches(&bytes));
        assert_eq!(MembershipQuery::decode(&bytes), Some(question.clone()));
        assert!(crate::sync::message::Request::decode(&bytes).is_err());
        assert!(!bytes.windows(32).any(|part| part == key(1).as_bytes()), "it tells no key");
        let pages = [page("both", [1, 2, 3]), page("ben", [2, 4]), page("others", [5])];
        let expect = [(1, "ben."), (0, "both."), (1, "both.")];
        assert_eq!(names(&question, &pages), expect.map(|(key, name)| (key, name.to_owned())));
        assert_eq!(names(&MembershipQuery::new(&[key(9)], SALT), &pages), []);
        assert_eq!(names(&question, &[]), []);
    }

    /// N10 refuses: questions without a key, with too many, or with another salt; and answers about other keys.
    #[test]
    fn malformed_questions_and_answers_are_refused() {
        let question = |salt: usize, marks: usize| {
            let salt = Rdata(vec![7; salt].into());
            let marks = vec![Id::ZERO; marks];
            let raw = RawRequest::Membership(RawMembershipQuery { salt, marks });
            MembershipQuery::decode(&codec::encode(&raw))
        };
        assert!(question(MEMBERSHIP_SALT_BYTES, MEMBERSHIP_KEYS_MAX).is_some());
        for (salt, marks) in [(16, 0), (16, MEMBERSHIP_KEYS_MAX + 1), (15, 1), (0, 1)] {
            assert_eq!(question(salt, marks), None, "{salt} octets, {marks} marks");
        }
        assert_eq!(MembershipQuery::decode(b"\x92\x14nonsense"), None);
        let asked = MembershipQuery::new(&[key(1)], SALT);
        let one = |key| Membership { key, page: Id::ZERO, name: Name::parse("a").unwrap() };
        assert_eq!(asked.decode_response(&encode_response(&[one(0)])), Some(vec![one(0)]));
        assert_eq!(asked.decode_response(&encode_response(&[one(1)])), None, "another key");
        let many = vec![one(0); MEMBERSHIPS_MAX + 1];
        assert_eq!(asked.decode_response(&encode_response(&many)), None);
        assert_eq!(asked.decode_response(b"nonsense"), None);
    }

    #[test]
    fn answers_have_bounds() {
        let keys: Vec<PublicKey> = (0..20).map(key).collect();
        assert_eq!(MembershipQuery::new(&keys, SALT).marks.len(), MEMBERSHIP_KEYS_MAX);
        let long = [&*"a".repeat(63); 3].join(".");
        let pages: Vec<Page> = (0..40).map(|n| page(&format!("{n}.{long}"), [1])).collect();
        let question = MembershipQuery::new(&[key(1)], SALT);
        assert_eq!(names(&question, &pages).len(), MEMBERSHIPS_MAX);
        let large = page("large", 0..9);
        let small = page("small", [1, 2]);
        for (budget, expect) in [(11, 2), (10, 1), (9, 1), (1, 0)] {
            let found = question.find_within_budget(budget, vec![&large, &small]);
            assert_eq!(found.len(), expect, "{budget} participants");
            assert!(found.iter().all(|membership| expect == 2 || membership.page == small.id()));
        }
    }
}
