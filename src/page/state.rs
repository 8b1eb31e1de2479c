//! Builds a page from its sealed state alone, without its history (N5, P8, P9).
//!
//! Every leaf gets the same checks as the contents of a new page. Callers check that the state
//! belongs to a certain seal.

use std::sync::Arc;

use djdns_base::{
    id::{Id, sha256::BatchHasher},
    key::{KeyRefusal, PublicKey},
};

use super::{
    Head, KEY_HASH_BATCH_SIZE, LeafKind, Page, RawParameters, RollRefusal, check_initial_entry,
    encode_parameters_leaf, encode_participant_leaf,
    entry::{Entry, EntryError, EntryRef},
    entry_key,
    genesis::{Genesis, ParameterRefusal, Roster, RosterRefusal},
    initial_state, owner_key, parameters_key, participant_key, push_owner_key, read_leaf,
    read_seat,
    trie::Trie,
};
use crate::limits::FOUNDING_ENTRIES_MAX;

/// Why a leaf does not belong to a page's state.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LeafRefusal {
    #[error(transparent)]
    Entry(#[from] EntryError),
    #[error("a name in the page's data has no records, but no change deleted them")]
    EmptyEntry,
    #[error("an item of the page's data is stored under the wrong key, {0}")]
    OtherKey(Id),
    #[error("invalid participant key: {0}")]
    Key(#[from] KeyRefusal),
    #[error("invalid parameters: {0}")]
    Parameters(#[from] ParameterRefusal),
    #[error("an item of the page's data does not match the page's initial contents")]
    NotOrigin,
    #[error("an item of the page's data is not a name's records, a participant or the parameters")]
    Foreign,
}

/// Why leaves are not the state of a page.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateRefusal {
    #[error("invalid leaf {0}: {1}")]
    Leaf(Id, Box<LeafRefusal>),
    #[error(
        "the page's data does not match its seal: the data has hash {found}, but the seal names {named}"
    )]
    OtherRoot { named: Id, found: Id },
    #[error("the page's voting parameters are missing")]
    NoParameters,
    #[error("invalid roster: {0}")]
    Roster(#[from] RosterRefusal),
    #[error("{0} entries are too many for a new page")]
    TooManyEntries(usize),
    #[error("the participants hold {found} power in total, but the page's parameters say {named}")]
    Total { named: u64, found: u64 },
}

/// The content of a leaf.
enum LeafContent {
    /// With `is_deleted`, an entry without record sets; with `is_origin`, one that is unchanged
    /// since the page was founded.
    Entry {
        is_deleted: bool,
        is_origin: bool,
    },
    Participant(PublicKey, u32),
    Parameters(Box<RawParameters>),
}

impl Page {
    /// Checks one leaf of the state of the page with this genesis, as [`Page::admit`] checks
    /// initial contents.
    #[cfg(test)]
    pub(crate) fn check_leaf(genesis: &Genesis, key: &Id, value: &[u8]) -> Result<(), LeafRefusal> {
        read_checked_leaf(genesis, key, value, &owner_key(leaf_owner(value))).map(drop)
    }

    /// The page as of a seal, after checking every leaf of its state.
    ///
    /// # Errors
    /// Any [`StateRefusal`].
    pub fn at_seal(
        genesis: Arc<Genesis>,
        head: Head,
        state_root: &Id,
        state: Trie,
    ) -> Result<Page, StateRefusal> {
        Page::from_leaves(genesis, head, state_root, state, Some(&read_checked_leaf))
    }

    /// The page as it was founded, from the state that its genesis names, after checking every leaf
    /// as [`Page::admit`] does.
    ///
    /// # Errors
    /// Any [`StateRefusal`].
    pub fn at_founding(genesis: Arc<Genesis>, state: Trie) -> Result<Page, StateRefusal> {
        let root = genesis.raw().state_root;
        let head = Head { height: 0, seal: genesis.id(), time: genesis.raw().created };
        let founders = initial_state(&genesis, &[]).unwrap_or_default();
        let check =
            |genesis: &Genesis, key: &Id, value: &[u8], owner_key: &Id| match read_checked_leaf(
                genesis, key, value, owner_key,
            )? {
                content @ LeafContent::Entry { is_deleted: false, is_origin: true } => Ok(content),
                LeafContent::Entry { .. } => Err(LeafRefusal::NotOrigin),
                content if founders.get(key) == Some(value) => Ok(content),
                _ => Err(LeafRefusal::NotOrigin),
            };
        let page = Page::from_leaves(genesis, head, &root, state, Some(&check))?;
        let entries = page.entry_count();
        if page.state.len() - entries != founders.len() {
            return Err(StateRefusal::NoParameters);
        }
        if entries > FOUNDING_ENTRIES_MAX {
            return Err(StateRefusal::TooManyEntries(entries));
        }
        Ok(page)
    }

    /// [`Page::at_seal`] with leaves that it checked before: the state root proves that they are
    /// the same.
    ///
    /// # Errors
    /// Any [`StateRefusal`].
    pub fn at_known_seal(
        genesis: Arc<Genesis>,
        head: Head,
        state_root: &Id,
        state: Trie,
    ) -> Result<Page, StateRefusal> {
        Page::from_leaves(genesis, head, state_root, state, None)
    }

    /// The genesis, to be shared.
    pub fn shared_genesis(&self) -> Arc<Genesis> {
        self.genesis.clone()
    }

    /// The encoded entry in a leaf; `None` for any other leaf.
    pub fn entry_of(value: &[u8]) -> Option<&[u8]> {
        value
            .split_first()
            .filter(|(tag, _)| **tag == LeafKind::Entry as u8)
            .map(|(_, entry)| entry)
    }

    /// The parts of an entry's leaf at this key: the owner in wire form, the version and the
    /// encoded sets.
    pub(crate) fn entry_parts<'v>(key: &Id, value: &'v [u8]) -> Option<(&'v [u8], Id, &'v [u8])> {
        Page::split_entry(value).filter(|(owner, ..)| owner_key(owner) == *key)
    }

    /// [`Page::entry_parts`] without a check of the key.
    pub(super) fn split_entry(value: &[u8]) -> Option<(&[u8], Id, &[u8])> {
        let entry = Page::entry_of(value)?;
        let owner = Entry::owner_wire(entry)?;
        let rest = entry.get(3 + owner.len()..)?.strip_prefix(&[0xc4, 32])?;
        let (version, sets) = rest.split_first_chunk::<32>()?;
        Some((owner, Id::from_bytes(*version), sets))
    }

    /// An entry's leaf from its parts, with its key; `None` when the owner is too long. Checks
    /// nothing.
    pub fn entry_leaf(owner: &[u8], version: &Id, sets: &[u8]) -> Option<(Id, Box<[u8]>)> {
        let mut value = Vec::new();
        let key = Page::write_entry_leaf(owner, version, sets, &mut value)?;
        Some((key, value.into()))
    }

    /// Appends the value of [`Page::entry_leaf`], and returns its key.
    pub(crate) fn write_entry_leaf(
        owner: &[u8],
        version: &Id,
        sets: &[u8],
        out: &mut Vec<u8>,
    ) -> Option<Id> {
        Page::write_entry_value(owner, version, sets, out)?;
        Some(owner_key(owner))
    }

    /// Appends the value of [`Page::entry_leaf`].
    pub(super) fn write_entry_value(
        owner: &[u8],
        version: &Id,
        sets: &[u8],
        out: &mut Vec<u8>,
    ) -> Option<()> {
        let head = [LeafKind::Entry as u8, 0x93, 0xc4, u8::try_from(owner.len()).ok()?];
        for part in [&head, owner, &[0xc4, 32], version.as_bytes(), sets] {
            out.extend_from_slice(part);
        }
        Some(())
    }

    /// The owner in an entry's leaf; `None` for any other leaf.
    pub fn owner_of(value: &[u8]) -> Option<super::Owner> {
        super::Owner::from_wire(Entry::owner_wire(Page::entry_of(value)?)?).ok()
    }

    fn from_leaves(
        genesis: Arc<Genesis>,
        head: Head,
        state_root: &Id,
        state: Trie,
        check: Option<LeafCheckFn>,
    ) -> Result<Page, StateRefusal> {
        let named = *state_root;
        let found = state.root();
        if named != found {
            return Err(StateRefusal::OtherRoot { named, found });
        }
        let mut rows = Vec::new();
        let mut deleted = 0;
        let mut parameters = None;
        read_all_leaves(&genesis, &state, check, |content| match content {
            LeafContent::Entry { is_deleted, .. } => deleted += usize::from(is_deleted),
            LeafContent::Participant(key, power) => rows.push((key.raw(), power)),
            LeafContent::Parameters(values) => parameters = Some(values),
        })?;
        rows.sort_unstable();
        let roster = Roster::admit(&rows)?;
        let RawParameters { values, total, version } =
            *parameters.ok_or(StateRefusal::NoParameters)?;
        if roster.total() != total {
            return Err(StateRefusal::Total { named: total, found: roster.total() });
        }
        Ok(Page {
            head,
            roster: Arc::new(roster),
            parameters: Arc::new(values),
            roster_version: version,
            genesis,
            state,
            deleted,
        })
    }
}

/// Reads and checks a leaf, with the arguments of [`read_checked_leaf`].
type LeafCheckFn<'c> = &'c dyn Fn(&Genesis, &Id, &[u8], &Id) -> Result<LeafContent, LeafRefusal>;

/// Passes the content of each leaf to `take`. For a check, the keys of the owners are hashed together.
fn read_all_leaves(
    genesis: &Genesis,
    state: &Trie,
    check: Option<LeafCheckFn>,
    mut take: impl FnMut(LeafContent),
) -> Result<(), StateRefusal> {
    let refusal = |key: &Id, why: LeafRefusal| StateRefusal::Leaf(*key, why.into());
    let mut leaves = state.iter();
    let Some(check) = check else {
        return leaves.try_for_each(|(key, value)| {
            read_leaf_unchecked(value).map(&mut take).map_err(|why| refusal(key, why))
        });
    };

    let mut batch = BatchHasher::default();
    let mut owner_keys = Vec::new();
    loop {
        let chunk: Vec<(&Id, &[u8])> = leaves.by_ref().take(KEY_HASH_BATCH_SIZE).collect();
        if chunk.is_empty() {
            return Ok(());
        }
        chunk.iter().for_each(|(_, value)| push_owner_key(&mut batch, leaf_owner(value)));
        batch.finish_into(&mut owner_keys);

        for ((key, value), owner_key) in chunk.into_iter().zip(&owner_keys) {
            take(check(genesis, key, value, owner_key).map_err(|why| refusal(key, why))?);
        }
    }
}

/// The owner in an entry's leaf, in wire form. Empty for any other leaf.
fn leaf_owner(value: &[u8]) -> &[u8] {
    Page::entry_of(value).and_then(Entry::owner_wire).unwrap_or_default()
}

/// Reads a leaf with all checks of a page. `owner_key` is the key of the [owner in it](owner_in).
fn read_checked_leaf(
    genesis: &Genesis,
    key: &Id,
    value: &[u8],
    owner_key: &Id,
) -> Result<LeafContent, LeafRefusal> {
    let content = read_leaf_unchecked(value)?;
    let (place, bytes) = match &content {
        LeafContent::Entry { .. } if EntryRef::is_plain(&value[1..], &genesis.raw().name) => {
            (*owner_key, None)
        }
        LeafContent::Entry { is_deleted, .. } => {
            let entry = Entry::decode(&value[1..], &genesis.raw().name)?;
            let place = entry_key(&entry.owner);
            // An entry that no operation has written must be as the page was founded with it.
            if *is_deleted && entry.version == Id::ZERO && check_initial_entry(entry).is_err() {
                return Err(LeafRefusal::EmptyEntry);
            }
            (place, None)
        }
        LeafContent::Participant(participant, _) => {
            let (_, seat) = read_seat(value).map_err(|_| LeafRefusal::Foreign)?;
            (participant_key(participant), Some(encode_participant_leaf(participant, &seat)))
        }
        LeafContent::Parameters(raw) => {
            raw.values.check()?;
            let RawParameters { values, total, version } = &**raw;
            (parameters_key(), Some(encode_parameters_leaf(values, *total, *version)))
        }
    };
    if place != *key {
        return Err(LeafRefusal::OtherKey(*key));
    }
    // A seat has at most one presence, which reading alone does not check.
    if bytes.is_some_and(|bytes| *bytes != *value) {
        return Err(LeafRefusal::Foreign);
    }
    Ok(content)
}

/// Reads the parts of a leaf that a page keeps in memory.
fn read_leaf_unchecked(value: &[u8]) -> Result<LeafContent, LeafRefusal> {
    let foreign = |_: RollRefusal| LeafRefusal::Foreign;
    match value.split_first() {
        Some((&tag, entry)) if tag == LeafKind::Entry as u8 => {
            let is_deleted = Entry::is_deleted(entry).ok_or(LeafRefusal::Foreign)?;
            Ok(LeafContent::Entry {
                is_deleted,
                is_origin: Entry::is_unchanged_since_genesis(entry),
            })
        }
        Some((&tag, _)) if tag == LeafKind::Parameters as u8 => {
            let raw = read_leaf(LeafKind::Parameters, value).map_err(foreign)?;
            Ok(LeafContent::Parameters(Box::new(raw)))
        }
        _ => {
            let (key, seat) = read_seat(value).map_err(foreign)?;
            Ok(LeafContent::Participant(PublicKey::admit(key)?, seat.power))
        }
    }
}

#[cfg(test)]
mod tests {
    use std::assert_matches;

    use djdns_base::key::SecretKey;

    use super::*;
    use crate::{
        Name, Owner, RawGenesis, RecordSets, Seat, encode_leaf, record::RecordType, roster_rows,
    };

    fn page() -> Page {
        let name = Name::parse("ff.ct").unwrap();
        let rows = roster_rows((1..4).map(|n| (SecretKey::from_seed(&[n; 32]).public(), 1)));
        let genesis = RawGenesis::new(name.clone(), rows, Default::default(), 1000, Id::ZERO);
        let owner = Owner::parse("brick", &name).unwrap();
        let record = (RecordType::A, 60, vec![192, 0, 2, 1]);
        let sets = RecordSets::gather([record], &owner, &name).unwrap();
        Page::found(genesis, [(owner, sets)]).unwrap().0
    }

    fn at_seal(page: &Page, state: Trie) -> Result<Page, StateRefusal> {
        let root = state.root();
        Page::at_seal(page.shared_genesis(), page.head(), &root, state)
    }

    /// N5 accepts: every leaf of a page's state.
    #[test]
    fn a_page_is_what_its_state_says() {
        let page = page();
        let genesis = page.genesis();
        for (key, value) in page.state().iter() {
            assert_eq!(Page::check_leaf(genesis, key, value), Ok(()));
        }
        let again = at_seal(&page, page.state().clone()).unwrap();
        assert_eq!((again.roster(), again.parameters()), (page.roster(), page.parameters()));
        assert!(again.entries().eq(page.entries()));
        assert_eq!(again.entry_count(), page.entry_count());
        let genesis = page.shared_genesis();
        let root = page.state_root();
        let known = Page::at_known_seal(genesis, page.head(), &root, page.state().clone());
        assert!(known.unwrap().entries().eq(page.entries()));
    }

    /// N5 refuses: a state with a leaf that no page can have, named by its key, and one with wrong
    /// sums.
    #[test]
    fn a_leaf_that_no_page_has_is_refused_by_its_name() {
        let page = page();
        let (owner, value) = {
            let entry = page.entries().next().unwrap();
            (entry.owner.clone(), encode_leaf(LeafKind::Entry, &entry.encode()))
        };
        let place = entry_key(&owner);
        let check =
            |what: &str, change: &dyn Fn(&mut Trie), expect: &dyn Fn(&StateRefusal) -> bool| {
                let mut state = page.state().clone();
                change(&mut state);
                let refusal = at_seal(&page, state).err();
                assert!(refusal.as_ref().is_some_and(expect), "{what}: {refusal:?}");
            };
        let is = |wanted: fn(&LeafRefusal) -> bool| move |refusal: &StateRefusal| matches!(refusal, StateRefusal::Leaf(_, found) if wanted(found));
        let moved = |state: &mut Trie| state.insert(Id::ZERO, value.clone());
        check("moved", &moved, &is(|found| *found == LeafRefusal::OtherKey(Id::ZERO)));
        let foreign = |state: &mut Trie| state.insert(Id::ZERO, [9, 0x90]);
        check("foreign", &foreign, &is(|found| *found == LeafRefusal::Foreign));
        let mut cut = value.to_vec();
        cut.pop();
        let cut = |state: &mut Trie| state.insert(place, cut.clone());
        check("cut", &cut, &is(|found| matches!(found, LeafRefusal::Entry(_))));
        let empty = Entry { owner: owner.clone(), version: Id::ZERO, sets: RecordSets::NONE };
        let empty =
            |state: &mut Trie| state.insert(place, encode_leaf(LeafKind::Entry, &empty.encode()));
        check("empty", &empty, &is(|found| *found == LeafRefusal::EmptyEntry));
        let gone = |state: &mut Trie| assert!(state.remove(&parameters_key()));
        check("no parameters", &gone, &|r| *r == StateRefusal::NoParameters);
        let key = *page.roster().iter().next().unwrap().0;
        let strong = Seat { power: 7, joined_by: None, presence: None };
        let strong = |state: &mut Trie| {
            state.insert(participant_key(&key), encode_participant_leaf(&key, &strong));
        };
        check("sums", &strong, &|r| *r == StateRefusal::Total { named: 3, found: 9 });
        let genesis = page.shared_genesis();
        let other = Page::at_seal(genesis, page.head(), &Id::ZERO, page.state().clone());
        assert_matches!(other.err(), Some(StateRefusal::OtherRoot { .. }));
    }
}
