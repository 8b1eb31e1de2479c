//! Finds the album folder and the disc of each file, and the other files of these folders.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_client::Client;
use djdns_page::rdata::Track;

use super::{
    files::{self, TaggedFile},
    tags::{self, FileTags},
};
use crate::{
    details,
    details::{TrackDetails, TrackPosition},
    discs, grouping,
    grouping::{AlbumFile, normalize_title},
    limits::MUSIC_FOLDER_FILES_MAX,
};

/// The files that are being added, and the other files of their albums.
#[derive(Default)]
pub(crate) struct GroupedFiles {
    /// Indexed by [`AlbumFile::source`].
    pub sources: Vec<LocalMusicFile>,
    /// The files of each album. Their content hashes are provisional until the files have been read.
    pub groups: Vec<Vec<AlbumFile>>,
}

/// A file on disk.
pub(crate) struct LocalMusicFile {
    pub path: PathBuf,
    pub location: FolderLocation,
    pub has_picture: bool,
}

/// The facts about a file that follow from the folders around it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FolderLocation {
    /// The folder of the album. For `Box CD1` and `Box CD2` it is `Box`, which does not exist.
    pub album: PathBuf,
    disc: u32,
    side: u32,
    disc_title: String,
}

impl FolderLocation {
    fn from_path(folder: &Path) -> FolderLocation {
        let mut location = FolderLocation { album: folder.to_owned(), ..FolderLocation::default() };
        // Twice, for `LP 2/Side A`.
        for _ in 0..2 {
            let name = base_name(&location.album);
            let Some(disc) = discs::parse_folder_name(&name).filter(|_| location.disc == 0) else {
                break;
            };
            location.album.pop();
            if !disc.album.is_empty() {
                location.album.push(disc.album);
            }
            location.disc = disc.disc;
            location.side = location.side.max(disc.side);
            if disc.side == 0 {
                location.disc_title = tags::sanitize_text(disc.title);
            }
        }
        location
    }

    fn is_disc(&self) -> bool {
        self.disc > 0 || self.side > 0
    }
}

fn base_name(path: &Path) -> String {
    path.file_name().unwrap_or_default().to_string_lossy().into_owned()
}

/// The folder of a file, without links. The file itself may be a link into a store of files.
fn canonical_parent(file: &Path) -> PathBuf {
    let folder = file.parent().filter(|folder| !folder.as_os_str().is_empty());
    let folder = folder.unwrap_or(Path::new("."));
    folder.canonicalize().unwrap_or_else(|_| folder.to_owned())
}

/// The files of one album folder.
#[derive(Default)]
struct AlbumFolder {
    /// Each file with its location, and whether it is added.
    files: Vec<(TaggedFile, FolderLocation, bool)>,
    /// The paths of the added files.
    added: BTreeSet<PathBuf>,
    /// Whether a file was found by searching, and not named by itself.
    is_searched: bool,
}

/// Sorts the files that were found at `paths` into albums. `listed` has the [`normalize_title`] of each album of the page.
pub(crate) fn group_into_albums(
    client: &Client,
    paths: &[PathBuf],
    files: Vec<TaggedFile>,
    listed: &BTreeSet<String>,
    now: u64,
) -> GroupedFiles {
    let named: BTreeSet<&PathBuf> = paths.iter().collect();
    let mut folders: BTreeMap<PathBuf, AlbumFolder> = BTreeMap::new();
    for file in files {
        let parent = canonical_parent(&file.path);
        let location = FolderLocation::from_path(&parent);
        let folder = folders.entry(location.album.clone()).or_default();
        folder.is_searched |= !named.contains(&file.path);
        folder.added.insert(parent.join(file.path.file_name().unwrap_or_default()));
        folder.files.push((file, location, true));
    }
    let mut found = GroupedFiles::default();
    let mut progress = client.start_progress();
    let count = folders.len();
    for (n, (path, mut folder)) in folders.into_iter().enumerate() {
        progress.update("finding albums", n as u64, count as u64);
        folder.read_other_files(&path);
        let name = tags::sanitize_text(&base_name(&path));
        let is_album = folder.is_searched
            || folder.has_numbered_files()
            || listed.contains(&normalize_title(&name));
        let mut files = Vec::new();
        for (TaggedFile { path, mut tags }, location, is_added) in folder.files {
            if tags.album.is_empty() && is_album {
                tags.album.clone_from(&name);
            }
            if is_added || !tags.album.is_empty() {
                let source = found.sources.len();
                let has_picture = tags.has_picture;
                let (track, details) = build_track_records(&path, tags, &location, now);
                files.push(AlbumFile { source, track, details, is_added });
                found.sources.push(LocalMusicFile { path, location, has_picture });
            }
        }
        found.groups.extend(grouping::group_into_albums(files));
    }
    found.groups.sort_compact_by_cached_key(|files| {
        files.first().map(|file| (file.details.album_artist.clone(), file.track.album.clone()))
    });
    found
}

impl AlbumFolder {
    /// Reads the files of the album folder that are not added. What cannot be read says nothing about the album.
    fn read_other_files(&mut self, album: &Path) {
        // The discs `Box CD1` and `Box CD2` lie next to each other.
        let is_next_to = |path: &PathBuf| !path.starts_with(album);
        let top = album.parent().filter(|_| self.added.iter().any(is_next_to)).unwrap_or(album);
        let mut waiting = vec![top.to_owned()];
        let mut others = Vec::new();
        while let Some(folder) = waiting.pop() {
            let location = FolderLocation::from_path(&folder);
            for entry in folder.read_dir().into_iter().flatten().flatten() {
                let path = entry.path();
                if entry.file_type().is_ok_and(|kind| kind.is_dir()) {
                    waiting
                        .extend((FolderLocation::from_path(&path).album == album).then_some(path));
                } else if location.album == album && !self.added.contains(&path) {
                    others.push((path, location.clone()));
                }
            }
        }
        if others.len() <= MUSIC_FOLDER_FILES_MAX {
            others.sort_compact_by(|a, b| a.0.cmp(&b.0));
            let read = |(path, location): (PathBuf, FolderLocation)| {
                Some((files::read_quietly(&path)?, location, false))
            };
            self.files.extend(others.into_iter().filter_map(read));
        }
    }

    /// Whether the files without an album in their tags look like an album: they have discs or numbers.
    fn has_numbered_files(&self) -> bool {
        let untitled = || self.files.iter().filter(|(file, _, _)| file.tags.album.is_empty());
        let numbered = untitled().filter(|(file, _, _)| file.tags.number > 0).count();
        untitled().any(|(_, location, _)| location.is_disc())
            || numbered > 1 && numbered * 2 > untitled().count()
    }
}

/// The records of a file. Its content hash is made of its path until the file has been read.
fn build_track_records(
    path: &Path,
    tags: FileTags,
    location: &FolderLocation,
    now: u64,
) -> (Track, TrackDetails) {
    let in_title = discs::parse_album_title(&tags.album);
    let (named_disc, named_title) = match &in_title {
        Some(name) => (name.disc, name.title),
        None => (location.disc, location.disc_title.as_str()),
    };
    // Programs that rip one disc at a time call every disc the first.
    let disc = if tags.disc > 1 { tags.disc } else { named_disc.max(tags.disc) };
    let side = if tags.side > 0 { tags.side } else { location.side };
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    let several = |names: Vec<String>, text: &str| if names == [text] { Vec::new() } else { names };
    let details = TrackDetails {
        place: TrackPosition { disc, side, number: tags.number },
        file: if tags.number == 0 { tags::sanitize_text(&stem) } else { String::new() },
        disc_title: if tags.disc_title.is_empty() { named_title.into() } else { tags.disc_title },
        artists: several(tags.artists, &tags.artist),
        album_artists: several(tags.album_artists, &tags.album_artist),
        album_artist: details::normalize_album_artist(&tags.album_artist).to_owned(),
        genres: tags.genres,
        date: tags.date,
        is_compilation: tags.is_compilation,
        release: tags.release_id,
        ..TrackDetails::default()
    };
    let track = Track {
        album: discs::strip_disc_name(&tags.album).to_owned(),
        title: tags.title,
        artist: tags.artist,
        duration: tags.duration,
        content: Id::hash(&[path.as_os_str().as_encoded_bytes()]),
        size: tags.size,
        media_type: tags.media_type.to_owned(),
        created: now,
        root: Id::ZERO,
    };
    (track, details.truncate_as_stored())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn discs_and_sides_belong_to_one_album() {
        for (folder, album, disc, side, title) in [
            ("/m/A", "/m/A", 0, 0, ""),
            ("/m/A/cdr", "/m/A/cdr", 0, 0, ""),
            ("/m/A/CD 1", "/m/A", 1, 0, ""),
            ("/m/A/Disc 02 (Live)", "/m/A", 2, 0, "Live"),
            ("/m/Box (Disc 3)", "/m/Box", 3, 0, ""),
            ("/m/A/LP 2/Side C", "/m/A", 2, 3, ""),
            ("/m/CD 1/CD 2", "/m/CD 1", 2, 0, ""),
        ] {
            let expect =
                FolderLocation { album: album.into(), disc, side, disc_title: title.into() };
            assert_eq!(FolderLocation::from_path(Path::new(folder)), expect, "{folder}");
        }
    }

    #[test]
    fn the_disc_comes_from_tag_title_or_folder() {
        let check = |folder: &str, album: &str, disc: u32, expect: u32| {
            let tags = FileTags { album: album.to_owned(), disc, number: 1, ..FileTags::default() };
            let location = FolderLocation::from_path(Path::new(folder));
            let (track, details) = build_track_records(Path::new("x.mp3"), tags, &location, 0);
            assert_eq!((track.album.as_str(), details.place.disc), ("Wall", expect), "{folder}");
        };
        check("/A", "Wall", 0, 0);
        check("/A/CD2", "Wall", 0, 2);
        check("/A/CD2", "Wall", 1, 2);
        check("/A/CD2", "Wall", 3, 3);
        check("/A", "Wall [Disc 2]", 0, 2);
    }
}
