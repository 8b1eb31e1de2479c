//! Names, records, zone files, and the sealed state of one page as a hash trie (P6 to P9).
//!
//! It does not know how a change is decided, stored or sent, and uses no clock, files or sockets.
//!
//! [`Page::admit`] checks all bytes from outside, so no other code checks them again. A page is
//! immutable data with structural sharing, cheap to clone. `djdns_governance` decides on its
//! changes.

#![warn(clippy::unwrap_used, unreachable_pub)]

use std::{collections::BTreeMap, sync::Arc};

use djdns_base::{
    id::{Id, sha256::BatchHasher},
    key::{PublicKey, RawKey},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use crate::limits::{ENTRY_BYTES_MAX, FOUNDING_ENTRIES_MAX};

pub mod apex;
pub mod bundle;
pub mod change;
pub mod codec;
pub mod credential;
pub mod delta;
pub mod entry;
pub mod excerpt_parts;
pub mod genesis;
pub mod icann;
pub mod intent;
pub mod limits;
pub mod name;
pub mod outside_use;
pub mod rdata;
pub mod record;
pub mod relations;
pub mod renaming;
pub mod reverse_name;
mod state;
pub mod trie;
pub mod trie_codec;
pub mod web_host;
pub mod zonefile;

use entry::{Entry, EntryError, EntryRef, Rdata, RecordSets};
use genesis::{Genesis, GenesisRefusal, Parameters, RawGenesis, Roster};
use name::{Name, Owner};
use record::RecordType;
pub use state::StateRefusal;
use trie::{Excerpt, ProofRefusal, Trie};

/// Why bytes are not a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PageRefusal {
    #[error(transparent)]
    Genesis(#[from] GenesisRefusal),
    #[error(transparent)]
    Entry(#[from] EntryError),
    #[error(
        "the new page is malformed: its initial entry at `{0}` claims to come from a later change"
    )]
    NotOrigin(Owner),
    #[error("the initial entry at `{0}` is empty")]
    EmptyEntry(Owner),
    #[error("the name `{0}` appears twice in the initial contents")]
    OwnerTwice(Owner),
    #[error("initial entry {0} does not begin with an owner name")]
    NoEntry(usize),
    #[error("the page has {0} initial entries. The limit is {FOUNDING_ENTRIES_MAX}")]
    TooManyEntries(usize),
    #[error(
        "the page's initial contents do not match its founding record: their state root (hash) is {found}, not {named}"
    )]
    OtherStateRoot { named: Id, found: Id },
}

/// The bytes from which a page starts: its genesis and the initial entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RawPage {
    pub genesis: Vec<u8>,
    /// Encoded entries, in any order.
    pub entries: Vec<Box<[u8]>>,
}

/// A page as of its newest seal: at height 0 the genesis is its own seal (P6).
#[derive(Clone)]
pub struct Page {
    genesis: Arc<Genesis>,
    head: Head,
    roster: Arc<Roster>,
    parameters: Arc<Parameters>,
    /// The operation that wrote roster and parameters; [`Id::ZERO`] stands for the origin.
    roster_version: Id,
    state: Trie,
    /// Deleted entries: they keep their version, without record sets.
    deleted: usize,
}

/// A sealed entry that is not decoded yet.
pub struct EncodedEntry(trie::SharedValue);

impl EncodedEntry {
    /// The record sets.
    pub fn sets(&self) -> RecordSets {
        Page::entry_of(self.0.value())
            .map_or(RecordSets::NONE, |entry| Entry::decode_validated(entry).sets)
    }
}

/// The newest seal of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Head {
    pub height: u64,
    pub seal: Id,
    /// Seconds since 1970 (UTC): of the genesis, or of the seal.
    pub time: u64,
}

/// The changes that a seal makes to a page's state.
#[derive(Clone, Debug, Default)]
pub struct Changes {
    /// New signed presences, with their participants.
    pub presences: Vec<(PublicKey, Box<[u8]>)>,
    /// Entries with the operation that wrote them; empty sets delete. Of several for one owner the
    /// last counts.
    pub entries: Vec<(Owner, Id, RecordSets)>,
    /// The participants and parameters, with the operation that wrote them.
    pub roster: Option<(Id, Roster, Parameters)>,
}

/// Participants and parameters of a page, read from an excerpt of its state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Roll {
    /// The participants in the excerpt: there may be others.
    pub seats: BTreeMap<PublicKey, Seat>,
    pub parameters: Parameters,
    /// T, the power of all participants, in the excerpt or not.
    pub total: u64,
    /// The operation that wrote both; [`Id::ZERO`] stands for the origin.
    pub version: Id,
}

impl Roll {
    /// The power of these participants, as far as the excerpt shows them.
    pub fn sum_power<'k>(&self, keys: impl IntoIterator<Item = &'k PublicKey>) -> u64 {
        keys.into_iter()
            .filter_map(|key| self.seats.get(key))
            .map(|seat| u64::from(seat.power))
            .sum()
    }
}

/// A participant under some seal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Seat {
    pub power: u32,
    /// The operation that added it; none for a founder.
    pub joined_by: Option<Id>,
    /// Its sealed presence, as it was signed (G6).
    pub presence: Option<Box<[u8]>>,
}

/// Why an excerpt does not show the participants and parameters of a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RollRefusal {
    #[error(transparent)]
    Proof(#[from] ProofRefusal),
    #[error("the proof does not contain the page's voting parameters")]
    NoParameters,
    #[error("the proof contains more than participants and parameters")]
    OtherLeaf,
    #[error("the participants in the proof hold {shown} power, more than the total of {total}")]
    Total { shown: u64, total: u64 },
}

/// A founder as the state stores it.
#[derive(Serialize, Deserialize)]
struct RawFounder {
    key: RawKey,
    power: u32,
    presence: Vec<Rdata>,
}

/// A later participant as the state stores it: with the operation that added it.
#[derive(Serialize, Deserialize)]
struct RawJoinedParticipant {
    key: RawKey,
    power: u32,
    joined_by: Id,
    presence: Vec<Rdata>,
}

/// The parameters as the state stores them: with T, and the version of the roster.
#[derive(Serialize, Deserialize)]
struct RawParameters {
    values: Parameters,
    total: u64,
    version: Id,
}

/// The kind of a leaf in the state; its first byte.
#[derive(Clone, Copy)]
#[repr(u8)]
enum LeafKind {
    Entry = 0,
    Founder = 1,
    Parameters = 2,
    Joined = 3,
}

impl Page {
    /// Founds a page: computes its initial state and the genesis that commits to it. Writes no
    /// file.
    ///
    /// # Errors
    /// Any [`PageRefusal`].
    pub fn found(
        raw: RawGenesis,
        contents: impl IntoIterator<Item = (Owner, RecordSets)>,
    ) -> Result<(Page, RawPage), PageRefusal> {
        let entries = contents.into_iter().map(|(owner, sets)| Entry::initial(owner, sets));
        Page::found_from_checked_entries(raw, entries.collect())
    }

    /// [`Page::found`] from bytes: a genesis without a state root, and encoded entries. Calls
    /// `progress` with the number of entries checked so far.
    ///
    /// # Errors
    /// The first [`PageRefusal`] found.
    pub fn found_raw(
        raw: RawPage,
        progress: &mut dyn FnMut(usize),
    ) -> Result<(Page, RawPage), PageRefusal> {
        let genesis = Genesis::decode(&raw.genesis)?;
        check_entries(&genesis, &raw.entries, progress)?;
        Page::found_from_checked_entries(genesis.raw().clone(), raw.entries)
    }

    /// Founds a page from checked entries.
    fn found_from_checked_entries(
        mut raw: RawGenesis,
        entries: Vec<Box<[u8]>>,
    ) -> Result<(Page, RawPage), PageRefusal> {
        let state = initial_state(&Genesis::admit(raw.clone())?, &entries)?;
        raw.state_root = state.root();
        let genesis = Genesis::admit(raw)?;
        let bytes = genesis.encode();
        Ok((Page::from_genesis_unchecked(genesis, state), RawPage { genesis: bytes, entries }))
    }

    /// Checks the genesis, every entry, and that the page id proves them. Calls `progress` with the
    /// number of entries checked so far.
    ///
    /// # Errors
    /// The first [`PageRefusal`] found.
    pub fn admit(raw: &RawPage, progress: &mut dyn FnMut(usize)) -> Result<Page, PageRefusal> {
        let genesis = Genesis::decode(&raw.genesis)?;
        check_entries(&genesis, &raw.entries, progress)?;
        Page::from_genesis_and_entries(genesis, &raw.entries)
    }

    /// Reopens a page that [`Page::admit`] or [`Page::found`] checked before: the state root proves
    /// that the bytes are the same, so the entries need no second check.
    ///
    /// # Errors
    /// [`PageRefusal`] when the bytes are not those of the page.
    pub fn reopen(raw: &RawPage) -> Result<Page, PageRefusal> {
        Page::from_genesis_and_entries(Genesis::decode(&raw.genesis)?, &raw.entries)
    }

    /// [`Page::reopen`] from entries that were read one by one, so that a large page is never in memory twice.
    ///
    /// # Errors
    /// As for [`Page::reopen`].
    pub fn reopen_founding(genesis: &[u8], founding: FoundingEntries) -> Result<Page, PageRefusal> {
        let genesis = Genesis::decode(genesis)?;
        check_entry_count(founding.leaves.len())?;
        if let Some(n) = founding.broken {
            return Err(PageRefusal::NoEntry(n));
        }
        // An owner that appears twice was refused when the page was first checked (P8).
        let state = founding.into_state_trie(&genesis);
        Page::from_genesis_state(genesis, state)
    }

    fn from_genesis_and_entries(
        genesis: Genesis,
        entries: &[Box<[u8]>],
    ) -> Result<Page, PageRefusal> {
        let state = initial_state(&genesis, entries)?;
        Page::from_genesis_state(genesis, state)
    }

    fn from_genesis_state(genesis: Genesis, state: Trie) -> Result<Page, PageRefusal> {
        let named = genesis.raw().state_root;
        let found = state.root();
        if named != found {
            return Err(PageRefusal::OtherStateRoot { named, found });
        }
        Ok(Page::from_genesis_unchecked(genesis, state))
    }

    fn from_genesis_unchecked(genesis: Genesis, state: Trie) -> Page {
        let raw = genesis.raw();
        Page {
            head: Head { height: 0, seal: genesis.id(), time: raw.created },
            roster: Arc::new(genesis.roster().clone()),
            parameters: Arc::new(raw.parameters.clone()),
            roster_version: Id::ZERO,
            genesis: Arc::new(genesis),
            state,
            deleted: 0,
        }
    }

    /// The page with these changes of its state. [`Page::sealed`] must follow.
    #[must_use]
    pub fn changed(&self, changes: &Changes) -> Page {
        let mut page = self.clone();
        for (key, presence) in &changes.presences {
            if let Some(seat) = page.seat(key) {
                page.put_seat(key, &Seat { presence: Some(presence.clone()), ..seat });
            }
        }
        for (owner, version, sets) in &changes.entries {
            page.put_entry(owner, *version, sets);
        }
        if let Some((version, roster, parameters)) = &changes.roster {
            page.put_roster(*version, roster, parameters);
        }
        page
    }

    /// The page with this newest seal.
    #[must_use]
    pub fn sealed(self, head: Head) -> Page {
        Page { head, ..self }
    }

    /// A deleted entry keeps its version: if the origin version returned, an old operation on it
    /// would count once more, with its old ballots.
    fn put_entry(&mut self, owner: &Owner, version: Id, sets: &RecordSets) {
        let was_deleted =
            self.entry_including_deleted(owner).is_some_and(|entry| entry.sets.is_empty());
        self.deleted -= usize::from(was_deleted);
        self.deleted += usize::from(sets.is_empty());
        let entry = Entry { owner: owner.clone(), version, sets: sets.clone() };
        self.state.insert(entry_key(owner), encode_leaf(LeafKind::Entry, &entry.encode()));
    }

    fn put_seat(&mut self, key: &PublicKey, seat: &Seat) {
        self.state.insert(participant_key(key), encode_participant_leaf(key, seat));
    }

    fn put_roster(&mut self, version: Id, roster: &Roster, parameters: &Parameters) {
        for key in self.roster.differing_keys(roster) {
            let Some(power) = roster.power(&key) else {
                self.state.remove(&participant_key(&key));
                continue;
            };
            let new = Seat { power, joined_by: Some(version), presence: None };
            self.put_seat(&key, &Seat { power, ..self.seat(&key).unwrap_or(new) });
        }

        self.state
            .insert(parameters_key(), encode_parameters_leaf(parameters, roster.total(), version));
        self.roster = Arc::new(roster.clone());
        self.parameters = Arc::new(parameters.clone());
        self.roster_version = version;
    }

    /// The page id.
    pub fn id(&self) -> Id {
        self.genesis.id()
    }

    /// The page's name.
    pub fn name(&self) -> &Name {
        &self.genesis.raw().name
    }

    /// The genesis.
    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// Whether the page's keys are public (P6).
    pub fn is_demonstration(&self) -> bool {
        self.genesis.raw().demonstration
    }

    /// The participants and their power under the newest seal.
    pub fn roster(&self) -> &Roster {
        &self.roster
    }

    /// The parameters under the newest seal.
    pub fn parameters(&self) -> &Parameters {
        &self.parameters
    }

    /// The newest seal.
    pub fn head(&self) -> Head {
        self.head
    }

    /// The height of the newest seal.
    pub fn height(&self) -> u64 {
        self.head.height
    }

    /// The id of the newest seal; at height 0 the page id.
    pub fn seal(&self) -> Id {
        self.head.seal
    }

    /// A participant under the newest seal.
    pub fn seat(&self, key: &PublicKey) -> Option<Seat> {
        let value = self.state.get(&participant_key(key))?;
        // Every value under a participant's key was written by `encode_participant_leaf`.
        read_seat(value).ok().map(|(_, seat)| seat)
    }

    /// The signed presence in a participant's leaf of a state.
    pub fn presence_in(value: &[u8]) -> Option<Box<[u8]>> {
        read_seat(value).ok()?.1.presence
    }

    /// The sealed presence of a participant, as it was signed (G6).
    pub fn presence(&self, key: &PublicKey) -> Option<Box<[u8]>> {
        self.seat(key)?.presence
    }

    /// The root of the sealed state.
    pub fn state_root(&self) -> Id {
        self.state.root()
    }

    /// The sealed state itself, for proofs and comparison.
    pub fn state(&self) -> &Trie {
        &self.state
    }

    /// An excerpt with the parameters and those of `keys` that take part, for [`Roll::read`].
    pub fn roll<'k>(&self, keys: impl IntoIterator<Item = &'k PublicKey>) -> Excerpt {
        self.state.excerpt(keys.into_iter().map(participant_key).chain([parameters_key()]))
    }

    /// [`Page::roll`] of all participants. It shares its memory with `like`, which is a roll under any seal of the page.
    pub fn full_roll_excerpt(&self, like: &Excerpt) -> Excerpt {
        let mut batch = BatchHasher::default();
        for (key, _) in self.roster.iter() {
            batch.push(&[PARTICIPANT_KEY_PREFIX, key.as_bytes()]);
        }

        let mut keys = Vec::new();
        batch.finish_into(&mut keys);
        keys.push(parameters_key());
        self.state.excerpt_sharing_memory(keys, like)
    }

    /// The sealed entry at `owner`.
    pub fn entry(&self, owner: &Owner) -> Option<Entry> {
        self.entry_including_deleted(owner).filter(|entry| !entry.sets.is_empty())
    }

    /// The entry at `owner`, even if it was deleted.
    fn entry_including_deleted(&self, owner: &Owner) -> Option<Entry> {
        let bytes = self.state.get(&entry_key(owner))?;
        Some(Entry::decode_validated(&bytes[1..]))
    }

    /// All sealed entries, in no meaningful order.
    pub fn entries(&self) -> impl Iterator<Item = Entry> {
        let is_entry = |value: &&[u8]| value[0] == LeafKind::Entry as u8;
        self.state
            .iter()
            .map(|(_, value)| value)
            .filter(is_entry)
            .map(|v| Entry::decode_validated(&v[1..]))
            .filter(|entry| !entry.sets.is_empty())
    }

    /// All sealed entries as they are encoded, deleted ones included.
    pub fn encoded(&self) -> impl Iterator<Item = EntryRef<'_>> {
        self.state.iter().filter_map(|(_, value)| EntryRef::read(Page::entry_of(value)?))
    }

    /// All sealed entries, in no meaningful order: owner, record types, and the rest to be decoded later.
    pub fn outline(&self) -> impl Iterator<Item = (Owner, Vec<RecordType>, EncodedEntry)> {
        self.state.shared().filter_map(|value| {
            let (owner, types) = Entry::decode_owner_and_types(Page::entry_of(value.value())?);
            (!types.is_empty()).then_some((owner, types, EncodedEntry(value)))
        })
    }

    /// The entry in a leaf of a state, if it has a record of one of these types.
    pub fn entry_with(value: &[u8], types: &[RecordType]) -> Option<(Owner, RecordSets)> {
        let entry = Page::entry_of(value)?;
        EntryRef::read(entry)?.sets().any(|set| types.contains(&set.rtype)).then(|| {
            let Entry { owner, sets, .. } = Entry::decode_validated(entry);
            (owner, sets)
        })
    }

    /// How many sealed entries there are.
    pub fn entry_count(&self) -> usize {
        self.state.len() - self.deleted - self.roster.len() - 1
    }

    /// The version that a change of `owner` must name as its parent, when nothing is open (G3).
    pub fn version(&self, owner: &Owner) -> Id {
        match self.entry_including_deleted(owner) {
            Some(entry) if entry.version != Id::ZERO => entry.version,
            _ => origin_version(&self.id(), owner),
        }
    }

    /// The operation that wrote roster and parameters; [`Id::ZERO`] stands for the origin.
    pub fn stored_roster_version(&self) -> Id {
        self.roster_version
    }

    /// The version that a change of the roster must name as its parent (G4).
    pub fn roster_version(&self) -> Id {
        match self.roster_version {
            Id::ZERO => origin_roster_version(&self.id()),
            version => version,
        }
    }
}

impl Roll {
    /// The founders of a page.
    pub fn from_genesis(genesis: &Genesis) -> Roll {
        let mut seats = BTreeMap::new();
        for (key, power) in genesis.roster().iter() {
            seats.insert(*key, Seat { power, joined_by: None, presence: None });
        }

        let parameters = genesis.raw().parameters.clone();
        Roll { seats, parameters, total: genesis.roster().total(), version: Id::ZERO }
    }

    /// Reads participants and parameters from an excerpt, under the state root of a seal (P9).
    ///
    /// # Errors
    /// The first [`RollRefusal`] found.
    pub fn read(excerpt: &Excerpt, state_root: &Id) -> Result<Roll, RollRefusal> {
        Roll::from_leaves(excerpt.read(state_root)?)
    }

    /// Reads participants and parameters from verified leaves of a state.
    pub fn from_leaves(mut leaves: BTreeMap<Id, &[u8]>) -> Result<Roll, RollRefusal> {
        let parameters = leaves.remove(&parameters_key()).ok_or(RollRefusal::NoParameters)?;
        let RawParameters { values: parameters, total, version } =
            read_leaf(LeafKind::Parameters, parameters)?;
        let mut seats = BTreeMap::new();
        for (at, value) in leaves {
            let (key, seat) = read_seat(value)?;
            let key = PublicKey::admit(key).map_err(|_| RollRefusal::OtherLeaf)?;
            if participant_key(&key) != at {
                return Err(RollRefusal::OtherLeaf);
            }
            seats.insert(key, seat);
        }
        let shown = seats.values().map(|seat| u64::from(seat.power)).sum();
        if shown > total {
            return Err(RollRefusal::Total { shown, total });
        }
        Ok(Roll { seats, parameters, total, version })
    }
}

fn read_leaf<T: Serialize + DeserializeOwned>(
    kind: LeafKind,
    value: &[u8],
) -> Result<T, RollRefusal> {
    match value.split_first() {
        Some((tag, value)) if *tag == kind as u8 => {
            codec::decode(value, ENTRY_BYTES_MAX).map_err(|_| RollRefusal::OtherLeaf)
        }
        _ => Err(RollRefusal::OtherLeaf),
    }
}

/// `SHA-256("djdns/1/origin" page-id owner)`: the version of an entry that no operation has written
/// (G3).
pub fn origin_version(page: &Id, owner: &Owner) -> Id {
    Id::hash(&[b"djdns/1/origin", page.as_bytes(), owner.wire()])
}

/// The version of a roster that no operation has written (G4).
pub fn origin_roster_version(page: &Id) -> Id {
    Id::hash(&[b"djdns/1/origin-roster", page.as_bytes()])
}

/// The state's key for the entry at `owner` (P9).
pub fn entry_key(owner: &Owner) -> Id {
    owner_key(owner.wire())
}

/// [`entry_key`] of an owner in wire form.
pub fn owner_key(wire: &[u8]) -> Id {
    Id::hash(&[ENTRY_KEY_PREFIX, wire])
}

const ENTRY_KEY_PREFIX: &[u8] = b"djdns/1/state/entry/";

/// Keys that are computed together (choice: their entries stay in the processor's cache).
const KEY_HASH_BATCH_SIZE: usize = 256;

/// Adds the message whose hash is [`owner_key`].
fn push_owner_key(batch: &mut BatchHasher, wire: &[u8]) {
    batch.push(&[ENTRY_KEY_PREFIX, wire]);
}

/// The state's key for a participant (P9).
pub fn participant_key(key: &PublicKey) -> Id {
    Id::hash(&[PARTICIPANT_KEY_PREFIX, key.as_bytes()])
}

const PARTICIPANT_KEY_PREFIX: &[u8] = b"djdns/1/state/participant/";

/// The state's key for the parameters (P9).
pub fn parameters_key() -> Id {
    Id::hash(&[b"djdns/1/state/parameters/"])
}

/// Checks each initial entry by itself.
fn check_entries(
    genesis: &Genesis,
    entries: &[Box<[u8]>],
    progress: &mut dyn FnMut(usize),
) -> Result<(), PageRefusal> {
    check_entry_count(entries.len())?;
    let page = &genesis.raw().name;
    for (n, bytes) in entries.iter().enumerate() {
        if !(Entry::is_unchanged_since_genesis(bytes) && EntryRef::is_plain(bytes, page)) {
            check_initial_entry(Entry::decode(bytes, page)?)?;
        }
        progress(n + 1);
    }
    Ok(())
}

fn check_initial_entry(entry: Entry) -> Result<(), PageRefusal> {
    if entry.version != Id::ZERO {
        return Err(PageRefusal::NotOrigin(entry.owner));
    }
    if entry.sets.is_empty() {
        return Err(PageRefusal::EmptyEntry(entry.owner));
    }
    Ok(())
}

fn check_entry_count(entries: usize) -> Result<(), PageRefusal> {
    match entries {
        0..=FOUNDING_ENTRIES_MAX => Ok(()),
        many => Err(PageRefusal::TooManyEntries(many)),
    }
}

/// The state at height 0: entries, participants without presence, parameters with T (P9).
fn initial_state(genesis: &Genesis, entries: &[Box<[u8]>]) -> Result<Trie, PageRefusal> {
    check_entries_decode(entries)?;
    let state = build_state_trie(genesis, entries);
    if state.len() != entries.len() + genesis.roster().len() + 1 {
        return Err(PageRefusal::OwnerTwice(first_duplicate_owner(entries)));
    }
    Ok(state)
}

/// Refuses too many entries, and bytes that are not an entry.
fn check_entries_decode(entries: &[Box<[u8]>]) -> Result<(), PageRefusal> {
    check_entry_count(entries.len())?;
    match entries.iter().position(|bytes| Entry::owner_wire(bytes).is_none()) {
        Some(n) => Err(PageRefusal::NoEntry(n)),
        None => Ok(()),
    }
}

/// The state of a genesis and of entries with readable owners. Of two entries with one owner the
/// later counts.
fn build_state_trie(genesis: &Genesis, entries: &[Box<[u8]>]) -> Trie {
    let mut founding = FoundingEntries::default();
    founding.push_all(entries);
    founding.into_state_trie(genesis)
}

/// The initial entries of a page on their way into its state.
#[derive(Default)]
pub struct FoundingEntries {
    leaves: trie::Builder,
    /// The first one that does not begin with an owner.
    broken: Option<usize>,
}

impl FoundingEntries {
    /// Adds an encoded entry. Of two with one owner the later counts.
    pub fn push(&mut self, entry: &[u8]) {
        self.push_with_key(owner_key(Entry::owner_wire(entry).unwrap_or_default()), entry);
    }

    /// [`FoundingEntries::push`] for each entry. Their keys are hashed together.
    pub fn push_all(&mut self, entries: &[impl AsRef<[u8]>]) {
        let mut batch = BatchHasher::default();
        let mut keys = Vec::new();
        for entries in entries.chunks(KEY_HASH_BATCH_SIZE) {
            for entry in entries {
                push_owner_key(&mut batch, Entry::owner_wire(entry.as_ref()).unwrap_or_default());
            }
            batch.finish_into(&mut keys);

            for (key, entry) in keys.iter().zip(entries) {
                self.push_with_key(*key, entry.as_ref());
            }
        }
    }

    fn push_with_key(&mut self, key: Id, entry: &[u8]) {
        if Entry::owner_wire(entry).is_none() {
            self.broken.get_or_insert(self.leaves.len());
        }
        self.leaves.push(key, &[&[LeafKind::Entry as u8], entry]);
    }

    /// Whether there is no entry.
    pub fn is_empty(&self) -> bool {
        self.leaves.is_empty()
    }

    fn into_state_trie(self, genesis: &Genesis) -> Trie {
        let mut leaves = self.leaves;
        let roster = genesis.roster();
        for (key, power) in roster.iter() {
            let founder = Seat { power, joined_by: None, presence: None };
            leaves.push(participant_key(key), &[&encode_participant_leaf(key, &founder)]);
        }
        let parameters =
            encode_parameters_leaf(&genesis.raw().parameters, roster.total(), Id::ZERO);
        leaves.push(parameters_key(), &[&parameters]);
        leaves.finish()
    }
}

pub fn encode_participant_leaf(key: &PublicKey, seat: &Seat) -> Box<[u8]> {
    let key = key.raw();
    let power = seat.power;
    let presence: Vec<Rdata> = seat.presence.iter().map(|bytes| Rdata(bytes.clone())).collect();
    match seat.joined_by {
        None => {
            encode_leaf(LeafKind::Founder, &codec::encode(&RawFounder { key, power, presence }))
        }
        Some(joined_by) => encode_leaf(
            LeafKind::Joined,
            &codec::encode(&RawJoinedParticipant { key, power, joined_by, presence }),
        ),
    }
}

pub fn read_seat(value: &[u8]) -> Result<(RawKey, Seat), RollRefusal> {
    let one = |presence: Vec<Rdata>| presence.into_iter().next().map(|presence| presence.0);
    if value.first() == Some(&(LeafKind::Founder as u8)) {
        let RawFounder { key, power, presence } = read_leaf(LeafKind::Founder, value)?;
        return Ok((key, Seat { power, joined_by: None, presence: one(presence) }));
    }
    let RawJoinedParticipant { key, power, joined_by, presence } =
        read_leaf(LeafKind::Joined, value)?;
    Ok((key, Seat { power, joined_by: Some(joined_by), presence: one(presence) }))
}

fn encode_parameters_leaf(parameters: &Parameters, total: u64, version: Id) -> Box<[u8]> {
    let values = parameters.clone();
    encode_leaf(LeafKind::Parameters, &codec::encode(&RawParameters { values, total, version }))
}

fn encode_leaf(kind: LeafKind, value: &[u8]) -> Box<[u8]> {
    [&[kind as u8], value].concat().into()
}

fn first_duplicate_owner(entries: &[Box<[u8]>]) -> Owner {
    let mut seen = std::collections::HashSet::new();
    let mut owners = entries.iter().filter_map(|bytes| Entry::owner_wire(bytes));
    let twice = owners.find(|owner| !seen.insert(*owner)).unwrap_or_default();
    Owner::from_wire(twice).unwrap_or_default()
}

/// The participants of a roster, from user input in any order.
pub fn roster_rows(participants: impl IntoIterator<Item = (PublicKey, u32)>) -> Vec<(RawKey, u32)> {
    let mut rows: Vec<_> =
        participants.into_iter().map(|(key, power)| (key.raw(), power)).collect();
    rows.sort_unstable();
    rows
}

#[cfg(test)]
mod tests;
