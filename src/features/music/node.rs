//! The content that pages list, and the part of it that this node has (C1, C2).

pub(crate) mod copies;

use std::{
    collections::{BTreeMap, BTreeSet},
    io::{self, Write},
    sync::{Arc, Mutex, MutexGuard},
};

use data_encoding::BASE32_NOPAD;
use djdns_api::{failure::Failure, grants::StoredAccess};
use djdns_base::{
    id::Id,
    util::{mutex::lock, sort::CompactSort},
};
use djdns_governance::operation::Register;
use djdns_node::{
    Node,
    hooks::AccessFile,
    page_index::{PageEntryIndex, update_page_indexes},
};
use djdns_os::{file_system, permissions};
use djdns_page::{name::Name, rdata::Track, record::RecordType};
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
const INDEXED_RECORD_TYPES: [RecordType; 3] =
    [RecordType::TRACK, RecordType::ALBUM, RecordType::TAGS];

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

/// The current listings of the pages.
fn music_listings(node: &Node) -> MutexGuard<'_, MusicListings> {
    let mut listings = lock(&music_state(node).listings);
    let MusicListings { pages: known, shelf, selection } = &mut *listings;
    if update_page_indexes(node, known, &INDEXED_RECORD_TYPES) {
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
        files.sort_compact_by_key(|file| is_audio(&file.media_type));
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
