//! Stores the files and covers of albums, and reports the progress.

use std::collections::{BTreeSet, HashMap};

use djdns_api::content::AddedFile;
use djdns_base::{id::Id, util::plural::format_count};
use djdns_client::{Client, Result};
use djdns_page::rdata::Track;

use super::{
    catalog::format_duration,
    folders::{GroupedFiles, LocalMusicFile},
    import::FileImporter,
    tags,
};
use crate::{
    album::ListedAlbum,
    grouping::{AlbumFile, AlbumSummary, normalize_title},
    merge::MergedAlbum,
};

/// Albums whose tracks are named while they are stored (choice: more would scroll past unread).
const NAMED_ALBUMS_MAX: usize = 50;
/// Notes about the progress of more albums (choice: one for every 5 %).
const PROGRESS_NOTES: usize = 20;

/// Title, artist and date of an album.
pub(crate) fn format_album_heading(title: &str, artist: &str, date: &str) -> String {
    let title = if title.is_empty() && artist.is_empty() { "Single tracks" } else { title };
    let parts: Vec<&str> =
        [title, artist, date].into_iter().filter(|part| !part.is_empty()).collect();
    parts.join(", ")
}

fn set_hashes(track: &mut Track, stored: AddedFile) {
    (track.content, track.size, track.root) = (stored.content, stored.size, stored.root);
}

/// Gives each file the hashes of the listed track that has its album, title and size. That is a guess for added files,
/// which are hashed when they are stored. The other files of their folders are hashed here, if they may be listed.
pub(crate) fn guess_hashes_from_listed(
    client: &mut Client,
    found: &mut GroupedFiles,
    listed: &[ListedAlbum],
) {
    let mut known: HashMap<(String, u64), Vec<&Track>> = HashMap::new();
    for album in listed {
        for key in album.titles().map(normalize_title) {
            for item in &album.items {
                known.entry((key.clone(), item.track.size)).or_default().push(&item.track);
            }
        }
    }
    let added = found.groups.iter().filter(|files| files.iter().any(|file| file.is_added));
    let titles: BTreeSet<String> =
        added.filter_map(|files| Some(normalize_title(&files.first()?.track.album))).collect();
    let mut hasher = FileImporter::new(true);
    let mut progress = client.start_progress();
    for file in found.groups.iter_mut().flatten() {
        let key = (normalize_title(&file.track.album), file.track.size);
        let Some(tracks) = known.get(&key).filter(|_| titles.contains(&key.0)) else { continue };
        if !file.is_added {
            progress.update("comparing files", file.source as u64, found.sources.len() as u64);
            if let Ok(stored) = hasher.import_file(client, &found.sources[file.source].path) {
                set_hashes(&mut file.track, stored);
            }
        } else if let Some(track) = tracks.iter().find(|track| track.title == file.track.title) {
            (file.track.content, file.track.root) = (track.content, track.root);
        }
    }
}

/// Stores the added files, or only hashes them.
pub(crate) fn store_files(
    client: &mut Client,
    found: &mut GroupedFiles,
    dry_run: bool,
) -> Result<()> {
    let mut albums: Vec<&mut Vec<AlbumFile>> =
        found.groups.iter_mut().filter(|files| files.iter().any(|file| file.is_added)).collect();
    let added = || albums.iter().flat_map(|files| files.iter()).filter(|file| file.is_added);
    let count = albums.len();
    let total = added().map(|file| file.track.size).sum::<u64>();
    let (task, past) = if dry_run { ("checking", "read") } else { ("storing", "stored") };
    let mut import = FileImporter::new(dry_run);
    let mut done = 0;
    // One bar until the next note, which would tear it.
    let mut progress = client.start_progress();
    for (files, number) in albums.iter_mut().zip(1usize..) {
        if count <= NAMED_ALBUMS_MAX {
            progress = client.start_progress();
            print_track_names(client, files, number, count);
        }
        for file in files.iter_mut().filter(|file| file.is_added) {
            progress.update(&format!("{task} albums"), done, total);
            let stored = import.import_file(client, &found.sources[file.source].path)?;
            done += stored.size;
            set_hashes(&mut file.track, stored);
        }
        if count > NAMED_ALBUMS_MAX && number.is_multiple_of(count.div_ceil(PROGRESS_NOTES)) {
            progress = client.start_progress();
            client.show_note(format!("{past} {number} of {}", format_count(count, "album")));
        }
    }
    drop(progress);
    import.finish(client)
}

fn print_track_names(client: &Client, files: &[AlbumFile], number: usize, count: usize) {
    let AlbumSummary { title, artist, date, .. } = AlbumSummary::from_files(files);
    let album = format_album_heading(&title, &artist, &date);
    client.show_note(if count > 1 { format!("{album} ({number} of {count})") } else { album });
    let has_discs = files.iter().any(|file| file.details.place.disc > 1);
    for (file, position) in files.iter().zip(1..).filter(|(file, _)| file.is_added) {
        let place = file.details.place.format_label(has_discs, position);
        client.show_note(format!(
            "  {place:>2} {} ({})",
            file.track.title,
            format_duration(file.track.duration)
        ));
    }
}

/// Stores the covers of the albums, or only hashes them. Returns their contents.
///
/// An album keeps its cover unless its first track is added, so the cover does not depend on the order of the discs.
pub(crate) fn store_covers(
    client: &mut Client,
    found: &GroupedFiles,
    albums: &mut [MergedAlbum],
    dry_run: bool,
    now: u64,
) -> Result<BTreeSet<Id>> {
    let mut import = FileImporter::new(dry_run);
    let mut covers = BTreeSet::new();
    let mut progress = client.start_progress();
    let count = albums.len() as u64;
    for (MergedAlbum { album, groups, has_first_track, .. }, n) in albums.iter_mut().zip(0..) {
        if album.cover.is_some() && !*has_first_track {
            continue;
        }
        progress.update("reading covers", n, count);
        let files = groups.iter().flat_map(|group| &found.groups[*group]);
        let sources = files.filter(|file| file.is_added).map(|file| &found.sources[file.source]);
        let Some(bytes) = find_album_cover(client, &sources.collect::<Vec<_>>()) else { continue };
        let stored = import.import_bytes(client, &bytes)?;
        let same = album.cover.as_ref().filter(|cover| cover.content == stored.content);
        let created = same.map_or(now, |cover| cover.created);
        covers.insert(stored.content);
        album.cover = Some(Track {
            title: tags::sanitize_text(&format!("Cover of {}", album.title)),
            content: stored.content,
            size: stored.size,
            media_type: tags::detect_picture_type(&bytes).unwrap_or("image/jpeg").to_owned(),
            created,
            root: stored.root,
            ..Track::default()
        });
    }
    import.finish(client)?;
    Ok(covers)
}

/// The picture of an album: from the tags of its files, from the folder of its first file, or from the album's folder.
fn find_album_cover(client: &Client, sources: &[&LocalMusicFile]) -> Option<Vec<u8>> {
    let mut embedded = sources.iter().filter(|source| source.has_picture);
    embedded.find_map(|source| tags::read_embedded_cover(&source.path)).or_else(|| {
        let first = sources.first()?;
        let folders =
            [first.path.parent()?.canonicalize().ok(), Some(first.location.album.clone())];
        let folders: BTreeSet<_> = folders.into_iter().flatten().collect();
        folders
            .iter()
            .rev()
            .find_map(|folder| tags::read_folder_cover(folder, &|why| client.show_hint(why)))
    })
}
