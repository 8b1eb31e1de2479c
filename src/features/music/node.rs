//! The content that pages list, and the part of it that this node has (C1, C2).

pub(crate) mod copies;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write},
    sync::{Arc, Mutex, MutexGuard},
};

use data_encoding::BASE32_NOPAD;
use djdns_api::{failure::Failure, grants::StoredAccess};
use djdns_base::{id::Id, util::mutex::lock};
use djdns_governance::{Governance, operation::Register};
use djdns_node::{Node, hooks::AccessFile};
use djdns_os::{file_system, permissions};
use djdns_page::{
    Page,
    entry::RecordSets,
    name::{Name, Owner},
    rdata::{AgentEntry, Track},
    record::RecordType,
    trie::Trie,
};
use djdns_store::{
    StoreError,
    files::{FileSpec, PLAYER_PASSWORD},
};

use super::{
    library::{ListedTrack, Shelf},
    listening::PlayerFile,
};
use crate::{album, library::is_audio, node::copies::hosts_page};

/// The types of records that are found in all pages at once.
const INDEXED_RECORD_TYPES: [RecordType; 4] =
    [RecordType::TRACK, RecordType::ALBUM, RecordType::TAGS, RecordType::AGENT];

/// The music of a node: the records that pages list.
#[derive(Default)]
pub(crate) struct Library {
    /// Lock it before the node's state.
    listings: Mutex<MusicListings>,
}

/// The records that the pages list, and the shelf made of these records.
#[derive(Default)]
struct MusicListings {
    pages: BTreeMap<Id, PageEntryIndex>,
    shelf: Arc<Shelf>,
    /// The last result of [`shelf_for_pages`], with its pages.
    selection: Option<(Vec<Id>, Arc<Shelf>)>,
}

/// The entries of a page that have records of some types.
pub struct PageEntryIndex {
    name: Name,
    types: &'static [RecordType],
    /// The sealed state to which [`PageEntryIndex::sealed`] belongs.
    state: Trie,
    sealed: BTreeMap<Owner, RecordSets>,
    /// Ratified entries that are not sealed yet.
    soft: BTreeMap<Owner, RecordSets>,
}

impl PageEntryIndex {
    pub fn new(name: &Name, types: &'static [RecordType]) -> PageEntryIndex {
        let state = Default::default();
        let sealed = Default::default();
        let soft = Default::default();
        PageEntryIndex { name: name.clone(), types, state, sealed, soft }
    }

    /// Whether the page listed nothing at the last update, and has not changed since.
    fn is_still_empty(&self, page: &Governance) -> bool {
        self.sealed.is_empty()
            && self.soft.is_empty()
            && self.state.root() == page.page().state().root()
            && page.soft_owners().next().is_none()
    }

    /// Follows the page to its present state. Returns whether its entries have changed.
    pub fn update(&mut self, page: &Governance) -> bool {
        let state = page.page().state();
        // The records that were sealed before, at each name that the new state changes.
        let mut replaced: BTreeMap<Owner, Option<RecordSets>> = BTreeMap::new();
        if state.root() != self.state.root() {
            let sealed = &mut self.sealed;
            let types = self.types;
            self.state.diff(state, &mut |difference| {
                let listed = |value| Page::entry_with(value, types);
                if let Some((owner, _)) = difference.left.and_then(listed) {
                    let before = sealed.remove(&owner);
                    replaced.entry(owner).or_insert(before);
                }
                if let Some((owner, sets)) = difference.right.and_then(listed) {
                    let before = sealed.insert(owner.clone(), sets);
                    replaced.entry(owner).or_insert(before);
                }
            });
            self.state = state.clone();
        }
        // A change of any other name must not rebuild a large library.
        let matters = |(owner, sets): &(Owner, RecordSets)| {
            self.sealed.contains_key(owner)
                || sets.iter().any(|set| self.types.contains(&set.rtype))
        };
        let soft = page.soft_owners().map(|owner| (owner.clone(), page.ratified(owner).0));
        let soft: BTreeMap<Owner, RecordSets> = soft.filter(matters).collect();
        let earlier = std::mem::replace(&mut self.soft, soft);
        // The seal of a ratified entry changes nothing either.
        let differs = |owner: &Owner| {
            let sealed = self.sealed.get(owner);
            let was_sealed = replaced.get(owner).map_or(sealed, Option::as_ref);
            earlier.get(owner).or(was_sealed) != self.soft.get(owner).or(sealed)
        };
        replaced.keys().chain(earlier.keys()).chain(self.soft.keys()).any(differs)
    }

    pub fn entries(&self) -> impl Iterator<Item = (&Name, &Owner, &RecordSets)> {
        let sealed = self.sealed.iter().filter(|(owner, _)| !self.soft.contains_key(owner));
        sealed.chain(&self.soft).map(|(owner, sets)| (&self.name, owner, sets))
    }
}

/// Albums and tracks of all pages, as they are now.
pub(crate) fn load_shelf(node: &Node) -> Arc<Shelf> {
    music_listings(node).shelf.clone()
}

/// Albums and tracks of only these pages. The same shelf is returned until their music changes.
pub fn shelf_for_pages(node: &Node, pages: &[Id]) -> Arc<Shelf> {
    let mut listings = music_listings(node);
    if let Some((_, shelf)) = listings.selection.as_ref().filter(|(known, _)| known == pages) {
        return shelf.clone();
    }
    let selected = listings.pages.iter().filter(|(id, _)| pages.contains(id));
    let shelf = Arc::new(Shelf::new(selected.flat_map(|(_, listing)| listing.entries())));
    listings.selection = Some((pages.to_vec(), shelf.clone()));
    shelf
}

/// The names of the pages that list a file, or in which it is proposed.
pub(crate) fn pages_listing_file(node: &Node, content: &Id) -> BTreeSet<Name> {
    let shelf = load_shelf(node);
    let proposed = find_proposed_file(node, content);
    let listed = shelf.all().iter().filter(|listed| listed.track.content == *content);
    listed.chain(&proposed).map(|listed| listed.page.clone()).collect()
}

/// A file that an open proposal would list.
pub(crate) fn find_proposed_file(node: &Node, content: &Id) -> Option<ListedTrack> {
    let pages = node.pages_for_features(|page| page.proposals().next().is_some());
    pages.iter().find_map(|page| {
        page.proposals().filter(|proposal| !proposal.is_taken_back()).find_map(|proposal| {
            let records = proposal.sets()?.get(RecordType::TRACK)?.rdata.iter();
            let mut tracks = records.filter_map(|data| Track::from_rdata(&data.0));
            let track = tracks.find(|track| track.content == *content)?;
            let Register::Entry(owner) = proposal.register() else { return None };
            Some(ListedTrack { page: page.page().name().clone(), owner, track })
        })
    })
}

/// The agents that pages list, with the page and the name of each. `is_meant` chooses the pages.
pub fn listed_agents(
    node: &Node,
    is_meant: impl Fn(&Governance) -> bool,
) -> Vec<(Governance, Owner, AgentEntry)> {
    let pages = node.pages();
    let listings = music_listings(node);
    let mut agents = Vec::new();
    for page in pages.into_iter().filter(is_meant) {
        let Some(listing) = listings.pages.get(&page.page().id()) else { continue };
        for (_, owner, sets) in listing.entries() {
            let sets = sets.iter().filter(|set| set.rtype == RecordType::AGENT);
            let entries = sets.flat_map(|set| &set.rdata);
            let entries = entries.filter_map(|data| AgentEntry::from_rdata(&data.0));
            agents.extend(entries.map(|entry| (page.clone(), owner.clone(), entry)));
        }
    }
    agents
}

/// The current listings of the pages.
fn music_listings(node: &Node) -> MutexGuard<'_, MusicListings> {
    let mut listings = lock(&music_state(node).listings);
    let MusicListings { pages: known, shelf, selection } = &mut *listings;
    let mut skipped = Vec::new();
    let pages = node.pages_for_features(|page| {
        let id = page.page().id();
        let stays_empty = known.get(&id).is_some_and(|listing| listing.is_still_empty(page));
        skipped.extend(stays_empty.then_some(id));
        !stays_empty
    });
    let before = known.len();
    known.retain(|id, _| {
        skipped.binary_search(id).is_ok()
            || pages.binary_search_by_key(id, |page| page.page().id()).is_ok()
    });
    let mut has_changed = known.len() < before;
    for page in &pages {
        let new = || PageEntryIndex::new(page.page().name(), &INDEXED_RECORD_TYPES);
        has_changed |= known.entry(page.page().id()).or_insert_with(new).update(page);
    }
    if has_changed {
        *shelf = Arc::new(Shelf::new(known.values().flat_map(PageEntryIndex::entries)));
        *selection = None;
    }
    listings
}

/// The password of players, which is made at the first use. It opens nothing else.
///
/// # Errors
/// When its file cannot be read or written.
pub(crate) fn player_password(node: &Node) -> Result<String, Failure> {
    let path = node.data_dir.join("player-password");
    let failed = |error: io::Error| Failure::refused(format!("{}: {error}", path.display()));
    match djdns_config::file::read_text(&path) {
        Ok(text) if !text.trim().is_empty() => return Ok(text.trim().to_owned()),
        Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(failed(error)),
        _ => {}
    }
    let password = BASE32_NOPAD.encode(&(node.env.random)()[..15]).to_lowercase();
    let file = permissions::private_options().write(true).create(true).truncate(true).open(&path);
    let written = file.and_then(|mut file| {
        writeln!(file, "{password}")?;
        file_system::sync(&file)
    });
    written.and_then(|()| file_system::sync_dir(&node.data_dir)).map_err(failed)?;

    // No earlier player knows a new password.
    if is_player_password_unconfirmed(node) {
        node.confirm_access(&[StoredAccess::PlayerPassword])?;
    }
    Ok(password)
}

pub(crate) fn list_player_access(node: &Node) -> AccessFile {
    let exists = node.data_dir.join(PLAYER_PASSWORD.name).exists();
    let entries = Vec::from_iter(exists.then_some(StoredAccess::PlayerPassword));
    AccessFile { file: PLAYER_PASSWORD, entries: Some(entries) }
}

pub(crate) fn is_player_password_unconfirmed(node: &Node) -> bool {
    node.is_unconfirmed(PLAYER_PASSWORD, &StoredAccess::PlayerPassword)
}

/// The data that players have saved in a file. It is empty if the file does not exist, or was set aside.
pub(crate) fn read_player_file(node: &Node, file: PlayerFile) -> Vec<u8> {
    node.store.load(player_file_declaration(file))
}

pub(crate) fn write_player_file(
    node: &Node,
    file: PlayerFile,
    content: &[u8],
) -> Result<(), StoreError> {
    node.store.save(player_file_declaration(file), content)
}

/// The hosted pages that list files.
pub(crate) fn hosted_pages_with_music(node: &Node) -> Vec<Id> {
    let mut pages = Vec::new();
    for (page, listing) in &music_listings(node).pages {
        let has_files = listing.entries().any(|(_, _, sets)| sets.get(RecordType::TRACK).is_some());
        if has_files && hosts_page(node, page) {
            pages.push(*page);
        }
    }
    pages
}

/// The ratified files of each page that lists any, with the covers first.
fn files_by_page(node: &Node) -> BTreeMap<Id, Vec<Track>> {
    let mut pages = BTreeMap::new();
    for (page, listing) in &music_listings(node).pages {
        let mut files: Vec<Track> = listing
            .entries()
            .flat_map(|(_, _, sets)| album::decode_tracks(sets.as_slice()))
            .collect();
        let mut seen = BTreeSet::new();
        files.retain(|file| seen.insert(file.content));
        files.sort_by_key(|file| is_audio(&file.media_type));
        if !files.is_empty() {
            pages.insert(*page, files);
        }
    }
    pages
}

fn player_file_declaration(file: PlayerFile) -> &'static FileSpec {
    FileSpec::for_path(file.name()).expect("the table has every file of players")
}

pub(crate) fn music_state(node: &Node) -> &Library {
    node.extensions.get_or_default()
}
