//! A light copy: the newest seal of a page, and the buckets that queries needed (N12).

use std::sync::Arc;

use djdns_base::{id::Id, key::PublicKey, time::Timestamp};
use djdns_governance::{
    chain::ChainProof,
    light_seal::{LightProofError, LightSealState, deciding_excerpt},
};
use djdns_page::{
    Page, codec,
    entry::{Entry, Rdata, RecordSets},
    entry_key,
    genesis::Genesis,
    name::{Name, Owner},
    trie::partial::{KeyPrefix, StoredBuckets},
};
use serde::{Deserialize, Serialize};

use crate::limits::{ASKED_IDLE, LIGHT_STALE_AFTER};

mod seats;

pub use seats::LightSeats;

/// The wildcard right below a page's apex, in wire form. Every absent name needs its bucket.
pub const APEX_WILDCARD: &[u8] = b"\x01*";

/// A light copy of a page. Cheap to clone.
#[derive(Clone)]
pub struct LightCopy {
    pub name: Name,
    pub seal: Arc<LightSealState>,
    pub buckets: Arc<StoredBuckets>,
    pub seats: LightSeats,
    /// The number of the page's leaves by a sample. None until a page that was never sealed has been sampled.
    pub sampled: Option<u64>,
    /// Decides which peer is asked for which buckets.
    pub salt: u64,
    /// Until when the seal is fresh (T6).
    pub attested_until: Timestamp,
    /// Since when buckets are outdated, if any are.
    pub outdated_since: Timestamp,
    /// The height at which the page has two valid seals. The copy then follows no seal (T4).
    pub forked: Option<u64>,
}

/// Why the answers of a light copy may be out of date.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize, thiserror::Error,
)]
pub enum Staleness {
    #[error("no confirmation of its newest seal has arrived for 24 hours")]
    Unattested,
    #[error("the changes of its newest seal have not arrived")]
    Outdated,
    #[error("the page is forked at height {0}, so no further seal is followed")]
    Forked(u64),
}

/// Which copy of a page a node fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyPolicy {
    Whole,
    Light,
    /// A light copy if the page is large and only a query wants it.
    BySize,
}

/// The stored light copies, as the engine needs them. Every call may block on the disk.
pub trait LightStore {
    fn light_pages(&self) -> Vec<Id>;

    fn light_copy(&self, page: &Id) -> Option<LightCopy>;

    fn copy_policy(&self, page: &Id) -> CopyPolicy;

    /// The public identity keys of this machine's users.
    fn own_keys(&self) -> Vec<PublicKey>;

    /// Stores and serves a new light copy, and deletes an unfinished download of the page. False if the page has
    /// arrived whole in the meantime, or light copies were forbidden.
    fn add_light_copy(&self, copy: LightCopy) -> bool;

    /// Stores and serves the next version of a light copy, unless the copy was removed.
    fn replace_light_copy(&self, copy: LightCopy);

    /// Marks the answers of light copies as fresh or stale, by the present time.
    fn update_light_freshness(&self);
}

/// A light copy without its leaves, as it is stored.
#[derive(Serialize, Deserialize)]
struct StoredCopy {
    name: Name,
    seal: LightSealState,
    sampled: Vec<u64>,
    salt: u64,
    attested_until: Timestamp,
    outdated_since: Timestamp,
    forked: Vec<u64>,
    /// Prefix, digest, time of the last use, and whether it is current.
    buckets: Vec<(KeyPrefix, Id, Timestamp, bool)>,
}

impl LightCopy {
    /// A copy without buckets, at the seal that these proofs show from the genesis.
    ///
    /// # Errors
    /// A [`LightProofError`], which is the fault of the proofs.
    pub fn new(
        genesis: &Genesis,
        proofs: &[ChainProof],
        salt: u64,
        now: Timestamp,
    ) -> Result<LightCopy, LightProofError> {
        let mut copy = LightCopy {
            name: genesis.raw().name.clone(),
            seal: Arc::new(LightSealState::genesis(genesis)),
            buckets: Arc::default(),
            seats: LightSeats::default(),
            sampled: None,
            salt,
            attested_until: Timestamp::NEVER,
            outdated_since: Timestamp::EPOCH,
            forked: None,
        };
        if let Some(seal) = copy.seal.follow(proofs)? {
            copy.move_to(seal, proofs, now);
        }
        Ok(copy)
    }

    pub fn id(&self) -> Id {
        self.seal.page()
    }

    /// Moves to the seal of the last proof. Buckets that no query has used for 30 days are removed.
    pub fn move_to(&mut self, seal: LightSealState, proofs: &[ChainProof], now: Timestamp) {
        let buckets = Arc::make_mut(&mut self.buckets);
        if buckets.outdated().next().is_none() {
            self.outdated_since = now;
        }
        if seal.newest.state_root != self.seal.newest.state_root {
            buckets.outdate_all();
        }
        buckets.date_uses(now);
        // The seal's time protects the buckets from a clock that is far ahead.
        let oldest = now.min(Timestamp(seal.newest.time)) - ASKED_IDLE;
        let idle = buckets.iter().filter(|(_, bucket)| bucket.used < oldest);
        for prefix in idle.map(|(prefix, _)| *prefix).collect::<Vec<_>>() {
            buckets.remove(prefix);
        }
        self.sampled = proofs.last().map(|proof| deciding_excerpt(proof).sample_paths().leaves());
        self.seats = proofs.last().map_or_default(LightSeats::of);
        self.attested_until = seal.attested_until(&[], now);
        self.seal = Arc::new(seal);
    }

    /// The estimated number of the page's leaves, nearly all of which are names.
    pub fn names(&self) -> Option<u64> {
        self.buckets.estimate().or(self.sampled)
    }

    /// When the answers become stale, and why.
    pub(crate) fn stale_at(&self) -> (Timestamp, Staleness) {
        if let Some(height) = self.forked {
            return (Timestamp::EPOCH, Staleness::Forked(height));
        }
        let outdated = self.outdated_since + LIGHT_STALE_AFTER;
        match self.buckets.outdated().next() {
            Some(_) if outdated < self.attested_until => (outdated, Staleness::Outdated),
            _ => (self.attested_until, Staleness::Unattested),
        }
    }

    /// Why the answers may be out of date; none if they are fresh.
    pub fn staleness(&self, now: Timestamp) -> Option<Staleness> {
        let (at, why) = self.stale_at();
        (at <= now).then_some(why)
    }

    /// The records at an owner, which are empty if it has no entry. None if its bucket is not stored.
    pub fn sets(&self, owner: &Owner) -> Option<RecordSets> {
        let key = entry_key(owner);
        let entry = self.buckets.leaves().get(&key).and_then(|value| self.entry(&key, value));
        self.buckets.covers(&key).then(|| entry.map_or(RecordSets::NONE, |entry| entry.sets))
    }

    /// The entry in a leaf. None for other leaves, and for an entry that a whole page would refuse (P8).
    pub fn entry(&self, key: &Id, value: &[u8]) -> Option<Entry> {
        let entry = Entry::decode(Page::entry_of(value)?, &self.name).ok()?;
        (entry_key(&entry.owner) == *key).then_some(entry)
    }

    /// Everything but the leaves and the seats, for the disk.
    pub fn encode(&self) -> Vec<u8> {
        let buckets = self.buckets.iter();
        codec::encode(&StoredCopy {
            name: self.name.clone(),
            seal: LightSealState::clone(&self.seal),
            sampled: self.sampled.into_iter().collect(),
            salt: self.salt,
            attested_until: self.attested_until,
            outdated_since: self.outdated_since,
            forked: self.forked.into_iter().collect(),
            buckets: buckets
                .map(|(at, bucket)| (*at, bucket.digest, bucket.used, bucket.is_current))
                .collect(),
        })
    }

    /// The leaves of a bucket, for the disk.
    pub fn encode_bucket(&self, prefix: KeyPrefix) -> Vec<u8> {
        let leaves = self.buckets.leaves_of(prefix).into_iter();
        codec::encode(&leaves.map(|(key, value)| (key, Rdata(value))).collect::<Vec<_>>())
    }

    /// Reads a copy that this node has written. A bucket that is missing is left out. A bucket that was written before
    /// or after the rest, around a crash, is compared with a peer again.
    pub fn decode(bytes: &[u8], read: &dyn Fn(KeyPrefix) -> Option<Vec<u8>>) -> Option<LightCopy> {
        let stored: StoredCopy = codec::decode(bytes, bytes.len()).ok()?;
        let mut buckets = StoredBuckets::default();
        for (prefix, digest, used, is_current) in stored.buckets {
            let leaves: Option<Vec<(Id, Rdata)>> =
                read(prefix).and_then(|bytes| codec::decode(&bytes, bytes.len()).ok());
            let Some(leaves) = leaves else { continue };
            let leaves = leaves.into_iter().map(|(key, value)| (key, value.0)).collect();
            let bucket = buckets.insert(prefix, leaves, used);
            bucket.is_current = is_current && bucket.digest == digest;
        }
        Some(LightCopy {
            name: stored.name,
            seal: Arc::new(stored.seal),
            buckets: Arc::new(buckets),
            seats: LightSeats::default(),
            sampled: stored.sampled.first().copied(),
            salt: stored.salt,
            attested_until: stored.attested_until,
            outdated_since: stored.outdated_since,
            forked: stored.forked.first().copied(),
        })
    }
}
