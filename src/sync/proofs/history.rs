//! Collects the seals and statements that a snapshot has skipped (N18).
//!
//! The seals are fetched downwards from a seal that is already proved. Each seal names the seal below it and its statements by
//! their hashes, so a peer can withhold the history, but can neither change it nor extend it.

use std::collections::{BTreeMap, HashMap};

use djdns_base::{id::Id, key::KnownKeys, limits::RECORD_OVERHEAD_BYTES, util::sort::CompactSort};
use djdns_governance::{
    covered::BatchCoverage, known_seal::KnownSeal, limits::SEAL_BYTES_MAX, seal::SealRecord,
    statement::Statement,
};
use djdns_page::{Page, RawPage, codec, entry::Entry, entry_key, genesis::Genesis, trie::Trie};

use super::{GenesisEntriesChunk, PeerRequestFn, ProofRequest, SEALS_BYTES, SEALS_MAX};
use crate::{
    delta_codec,
    delta_codec::{Common, statement_id},
    limits::STATEMENTS_IDS_MAX,
    message::{Request, StatementsRequest},
};

/// Why a history was not collected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CollectError {
    /// The source lacks a part, withholds it, or has sent an invalid part.
    Missing,
    TooLarge,
    /// The verified parts alone would not fit on the disk.
    NoSpace,
}

/// Consecutive seals, lowest first, and their statements. The statements' signatures are verified, but no certificate is.
pub struct HistorySegment {
    pub seals: Vec<SealRecord>,
    pub statements: HashMap<Id, Statement>,
}

/// Collects history from this machine and from one peer.
pub struct HistoryCollector<'a> {
    pub genesis: &'a Genesis,
    /// Finds a seal or a statement that need not be requested.
    pub local: &'a dyn Fn(&Id) -> Option<Vec<u8>>,
    pub source: PeerRequestFn<'a>,
    /// The bytes that may still be received.
    pub free_bytes: u64,
    /// The disk space that the history may still take.
    pub free_space: u64,
}

/// The entry in a leaf, if it is unchanged since the founding.
pub fn founding_entry(leaf: &[u8]) -> Option<&[u8]> {
    Page::entry_of(leaf).filter(|entry| Entry::is_unchanged_since_genesis(entry))
}

impl HistoryCollector<'_> {
    /// The history above a height, up to the seal `top`.
    pub fn collect_segment(
        &mut self,
        above: u64,
        top: KnownSeal,
    ) -> Result<HistorySegment, CollectError> {
        let seals = self.collect_seals(above, top)?;
        let statements = self.collect_statements(&seals)?;

        // A peer that has removed a signature must not make an honest seal look false.
        for record in &seals {
            let listed = || record.contents.ids().filter_map(|id| statements.get(id));
            let cover = BatchCoverage::new(&record.contents, listed());
            if listed()
                .any(|statement| statement.is_covered() && !cover.covers_operation(statement))
            {
                return Err(CollectError::Missing);
            }
        }
        Ok(HistorySegment { seals, statements })
    }

    fn collect_seals(
        &mut self,
        above: u64,
        top: KnownSeal,
    ) -> Result<Vec<SealRecord>, CollectError> {
        let mut seals = Vec::new();
        let mut received: Vec<SealRecord> = Vec::new();
        let mut next = top;

        while next.height > above {
            if received.is_empty() {
                received = self.next_seals(above, next)?;
            }
            let record = received.pop().ok_or(CollectError::Missing)?;
            if KnownSeal::of(&record.seal) != next || record.contents.root() != record.seal.contents
            {
                return Err(CollectError::Missing);
            }

            // A seal shows how many records follow, so most histories that do not fit end before their statements are requested.
            let listed = record.contents.ids().count() as u64;
            self.reserve_disk_space(
                (listed + 1) * RECORD_OVERHEAD_BYTES + listed * size_of::<Id>() as u64,
            )?;

            next = KnownSeal { height: next.height - 1, id: record.seal.previous };
            seals.push(record);
        }

        seals.reverse();
        Ok(seals)
    }

    /// The seal `next` and some seals below it, lowest first.
    fn next_seals(&mut self, above: u64, next: KnownSeal) -> Result<Vec<SealRecord>, CollectError> {
        let items = match (self.local)(&next.id) {
            Some(record) => vec![record],
            None => self.request_seals(above, next)?,
        };

        let mut records: Vec<SealRecord> =
            items.iter().filter_map(|item| SealRecord::decode(item).ok()).collect();
        records.sort_compact_by_key(|record| record.seal.height);
        Ok(records)
    }

    fn request_seals(&mut self, above: u64, next: KnownSeal) -> Result<Vec<Vec<u8>>, CollectError> {
        let page = self.genesis.id();
        let bytes_max = SEAL_BYTES_MAX + 2 * SEALS_BYTES;
        let request = ProofRequest::Seals((page, next.id, above));
        let response = (self.source)(request.encode(), bytes_max).ok_or(CollectError::Missing)?;
        let items = delta_codec::unpack(&response, Common::page(&page), bytes_max, SEALS_MAX);
        self.charge_size_limit(items.map_err(|_| CollectError::Missing)?)
    }

    fn collect_statements(
        &mut self,
        seals: &[SealRecord],
    ) -> Result<HashMap<Id, Statement>, CollectError> {
        let page = self.genesis.id();
        let mut keys = KnownKeys::default();
        let mut verify = |bytes: &[u8]| {
            let statement = Statement::admit_listed(&keys, bytes).ok();
            let statement = statement
                .filter(|statement| statement.page() == page)
                .ok_or(CollectError::Missing)?;
            keys.learn(statement.author());
            Ok(statement)
        };

        let mut found: HashMap<Id, Statement> = HashMap::new();
        let mut missing = Vec::new();
        for id in seals.iter().flat_map(|record| record.contents.ids()) {
            match (self.local)(id) {
                Some(bytes) => _ = found.insert(*id, verify(&bytes)?),
                None => missing.push(*id),
            }
        }

        // One place of a request is for the id that allows covered operations (N4).
        for chunk in missing.chunks(STATEMENTS_IDS_MAX - 1) {
            let mut wanted = chunk.to_vec();
            while !wanted.is_empty() {
                for bytes in self.request_by_ids([&[Id::ZERO], &wanted[..]].concat())? {
                    if let Some(id) = statement_id(&bytes).filter(|id| !found.contains_key(id)) {
                        found.insert(id, verify(&bytes)?);
                    }
                }

                let arrived = wanted.iter().filter_map(|id| found.get(id));
                let bytes: usize = arrived.map(|statement| statement.bytes().len()).sum();
                self.reserve_disk_space(bytes as u64)?;

                let before = wanted.len();
                wanted.retain(|id| !found.contains_key(id));
                if wanted.len() == before {
                    return Err(CollectError::Missing);
                }
            }
        }
        Ok(found)
    }

    fn request_by_ids(&mut self, mut ids: Vec<Id>) -> Result<Vec<Vec<u8>>, CollectError> {
        let page = self.genesis.id();
        ids.sort_compact();
        ids.dedup();

        let request = Request::Statements(StatementsRequest { page, ids });
        let response = (self.source)(request.encode(), request.answer_bytes_max())
            .ok_or(CollectError::Missing)?;
        let items = request.read_packed(&response, |_| Some(Common::page(&page)));
        let items = items.map_err(|_| CollectError::Missing)?;
        self.charge_size_limit(items.into_iter().map(|item| item.0.into_vec()).collect())
    }

    /// Takes received items from the size limit.
    fn charge_size_limit(&mut self, items: Vec<Vec<u8>>) -> Result<Vec<Vec<u8>>, CollectError> {
        let bytes: usize = items.iter().map(Vec::len).sum();
        self.free_bytes =
            self.free_bytes.checked_sub(bytes as u64).ok_or(CollectError::TooLarge)?;
        Ok(items)
    }

    /// Takes data from the disk space. Only data that the seals prove counts, so that no peer can make the disk look too small.
    fn reserve_disk_space(&mut self, bytes: u64) -> Result<(), CollectError> {
        self.free_space = self.free_space.checked_sub(bytes).ok_or(CollectError::NoSpace)?;
        Ok(())
    }

    /// The page as it was founded. Nothing is requested if a later `state` still has all founding entries.
    pub fn collect_genesis_page(&mut self, state: &Trie) -> Result<RawPage, CollectError> {
        let mut entries: BTreeMap<Id, Box<[u8]>> = BTreeMap::new();
        for (key, value) in state.iter() {
            entries.extend(founding_entry(value).map(|entry| (*key, entry.into())));
        }
        if let Some(raw) = self.build_verified_genesis_page(&entries) {
            return Ok(raw);
        }

        let mut position = 0;
        loop {
            let (part, next) =
                self.request_genesis_entries(position).ok_or(CollectError::Missing)?;
            for bytes in self.charge_size_limit(part)? {
                let entry = Entry::decode(&bytes, &self.genesis.raw().name);
                let owner = entry.map_err(|_| CollectError::Missing)?.owner;
                entries.insert(entry_key(&owner), bytes.into());
            }

            if next <= position {
                return self.build_verified_genesis_page(&entries).ok_or(CollectError::Missing);
            }
            position = next;
        }
    }

    fn request_genesis_entries(&mut self, position: u64) -> Option<(Vec<Vec<u8>>, u64)> {
        let page = self.genesis.id();
        let request = ProofRequest::Founding((page, position));
        let response = (self.source)(request.encode(), SEAL_BYTES_MAX)?;
        let (entries, next): GenesisEntriesChunk = codec::decode(&response, SEAL_BYTES_MAX).ok()?;
        let next = if entries.is_empty() { 0 } else { next };
        Some((entries.into_iter().map(|entry| entry.0.into_vec()).collect(), next))
    }

    /// `None` unless these entries give the state root of the genesis.
    fn build_verified_genesis_page(&self, entries: &BTreeMap<Id, Box<[u8]>>) -> Option<RawPage> {
        let entries = entries.values().cloned().collect();
        let raw = RawPage { genesis: self.genesis.encode(), entries };
        Page::admit(&raw, &mut |_| {}).is_ok().then_some(raw)
    }
}
