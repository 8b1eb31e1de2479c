//! Merges added files into the albums of a page (C4).
//!
//! A track is known by its place and its bytes. So the order in which files are added, and how often, does not change the
//! album that results.

mod pairing;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, HashMap, HashSet};

use djdns_base::{id::Id, util::sort::CompactSort};

use self::pairing::TrackMatcher;
use super::{
    album::{AlbumTrack, ListedAlbum},
    discs,
    grouping::{self, AlbumFile, AlbumSummary, normalize_title},
};

/// An album that files were added to.
#[derive(Debug, Default)]
pub(crate) struct MergedAlbum {
    /// The album as it is to be listed. A new album has no entries yet.
    pub album: ListedAlbum,
    /// The groups of files that were added to it. The group with its first track comes first.
    pub groups: Vec<usize>,
    /// Whether its first track is among the added files, which then also decide its cover.
    pub has_first_track: bool,
    /// Each track that leaves the album, and the track that takes its place.
    pub replaced: Vec<(AlbumTrack, AlbumTrack)>,
    /// Whether it is new although the page has an album of the same title and artist.
    pub has_namesake: bool,
    /// The number of other listed albums that were parts of it, and are dissolved.
    pub joined: usize,
}

/// Adds groups of files (see [`grouping::group_into_albums`]) to the listed albums. Returns the albums that the files are in.
pub(crate) fn merge_into_albums(
    listed: Vec<ListedAlbum>,
    groups: &[Vec<AlbumFile>],
) -> Vec<MergedAlbum> {
    let mut page = AlbumMerger {
        on_disk: groups.iter().flatten().map(|file| file.track.content).collect(),
        ..AlbumMerger::default()
    };
    for album in listed {
        page.insert_album(album);
    }
    for (group, files) in groups.iter().enumerate() {
        if files.iter().any(|file| file.is_added) {
            page.add_files(group, files);
        }
    }
    let mut albums: Vec<MergedAlbum> = page.albums;
    albums.retain(|merged| !merged.groups.is_empty());
    albums.sort_compact_by_key(|merged| merged.groups[0]);
    for merged in &mut albums {
        let first = merged.album.items.first().map(|item| item.track.content);
        let has_first = |group: &usize| {
            groups[*group].iter().any(|file| file.is_added && Some(file.track.content) == first)
        };
        merged.has_first_track = merged.groups.iter().any(has_first);
        merged.groups.sort_compact_by_key(|group| !has_first(group));
    }
    albums
}

#[derive(Default)]
struct AlbumMerger {
    albums: Vec<MergedAlbum>,
    by_title: HashMap<String, Vec<usize>>,
    /// Listed tracks without an album, and albums that version 0.2 named after the folder of a disc.
    strays: Vec<usize>,
    /// The contents of all files in the folders.
    on_disk: HashSet<Id>,
}

impl AlbumMerger {
    fn insert_album(&mut self, album: ListedAlbum) -> usize {
        let at = self.albums.len();
        let is_disc =
            discs::parse_folder_name(&album.title).is_some_and(|name| name.album.is_empty());
        if !album.owners.is_empty() && (album.title.is_empty() || is_disc) {
            self.strays.push(at);
        }
        self.by_title.entry(normalize_title(&album.title)).or_default().push(at);
        // The files of a retitled album still have its first title.
        if let Some(first) = album.original_title().map(normalize_title)
            && first != normalize_title(&album.title)
        {
            self.by_title.entry(first).or_default().push(at);
        }
        self.albums.push(MergedAlbum { album, ..MergedAlbum::default() });
        at
    }

    fn add_files(&mut self, group: usize, files: &[AlbumFile]) {
        let title = AlbumSummary::from_files(files).title;
        let mut namesakes =
            self.by_title.get(&normalize_title(&title)).cloned().unwrap_or_default();
        namesakes.retain(|at| !self.albums[*at].album.items.is_empty());
        let mut best = None;
        let mut has_namesake = false;
        for at in &namesakes {
            let album = &self.albums[*at].album;
            let pairing = TrackMatcher::new(album, files, &self.on_disk);
            let rank =
                (pairing.shared, pairing.track_of.iter().flatten().count(), album.items.len());
            if pairing.is_same_album() && best.as_ref().is_none_or(|(other, _, _)| rank > *other) {
                best = Some((rank, *at, pairing.track_of));
            } else {
                has_namesake |= !title.is_empty() && pairing.has_same_artist();
            }
        }
        let (at, track_of) = match best {
            Some((_, at, track_of)) => (at, track_of),
            None => {
                let at = self.insert_album(ListedAlbum { title, ..ListedAlbum::default() });
                self.albums[at].has_namesake = has_namesake;
                (at, vec![None; files.len()])
            }
        };
        namesakes.extend(&self.strays);
        let absorbed = self.absorb_albums(at, &namesakes, files);
        let elsewhere = self.other_loose_tracks(at);
        let is_listed = |file: &AlbumFile| {
            let content = &file.track.content;
            (file.is_added || absorbed.contains(content)) && !elsewhere.contains(content)
        };
        let merged = &mut self.albums[at];
        merged.groups.push(group);
        let files = with_corrected_title(files, &merged.album);
        merged.apply_files(&files, &track_of, &is_listed);
    }

    /// If these are listed tracks without an album: the contents of all other such tracks, which are not listed twice.
    fn other_loose_tracks(&self, at: usize) -> BTreeSet<Id> {
        let album = &self.albums[at].album;
        let others = self.strays.iter().filter(|other| **other != at);
        let others = others.map(|other| &self.albums[*other].album);
        match album.title.is_empty() && !album.items.is_empty() {
            true => others.flat_map(|other| &other.items).map(|item| item.track.content).collect(),
            false => BTreeSet::new(),
        }
    }

    /// Dissolves the other albums that consist of these files, and gives their entries to the album `into`. Returns the
    /// contents of their tracks.
    fn absorb_albums(
        &mut self,
        into: usize,
        others: &[usize],
        files: &[AlbumFile],
    ) -> BTreeSet<Id> {
        let contents: BTreeSet<Id> = files.iter().map(|file| file.track.content).collect();
        let mut absorbed = BTreeSet::new();
        for other in others.iter().filter(|other| **other != into) {
            let MergedAlbum { album, groups, .. } = &mut self.albums[*other];
            let is_part = album.items.iter().all(|item| contents.contains(&item.track.content));
            if is_part && groups.is_empty() && !album.owners.is_empty() {
                let ListedAlbum { owners, items, cover, .. } = std::mem::take(album);
                absorbed.extend(items.iter().map(|item| item.track.content));
                let MergedAlbum { album, joined, .. } = &mut self.albums[into];
                *joined += 1;
                album.owners.extend(owners);
                album.cover = album.cover.take().or(cover);
            }
        }
        absorbed
    }
}

impl MergedAlbum {
    /// Puts each file in the place of its track, or adds it if it `is_listed`.
    fn apply_files(
        &mut self,
        files: &[AlbumFile],
        track_of: &[Option<usize>],
        is_listed: &dyn Fn(&AlbumFile) -> bool,
    ) {
        let items = &mut self.album.items;
        for (file, track) in files.iter().zip(track_of) {
            let mut new = file.to_album_track();
            let Some(old) = track.map(|at| &mut items[at]) else {
                if is_listed(file) {
                    items.push(new);
                }
                continue;
            };
            if old.track.content == new.track.content {
                new.track.created = old.track.created;
                if file.is_added || old.details.is_none() {
                    *old = new;
                }
            } else if file.is_added {
                self.replaced.push((std::mem::replace(old, new.clone()), new));
            }
        }
        // Version 0.2 listed some files twice.
        let placed = items.iter().filter(|item| item.details.is_some());
        let placed: BTreeSet<Id> = placed.map(|item| item.track.content).collect();
        items.retain(|item| item.details.is_some() || !placed.contains(&item.track.content));
        *items = sort_by_position(std::mem::take(items));
        self.update_summary();
    }

    /// Derives title, artist and date from the tracks. Tracks without details vouch for the album's present values.
    fn update_summary(&mut self) {
        let album = &mut self.album;
        let described = album.items.iter();
        let described: Vec<_> =
            described.filter_map(|item| Some((&item.track, item.details.as_ref()?))).collect();
        let is_complete = described.len() == album.items.len();
        let AlbumSummary { title, artist, is_artist_tagged, date } =
            AlbumSummary::from_tracks(&described);
        album.title = title;
        if is_complete || is_artist_tagged || album.artist.is_empty() {
            album.artist = artist;
        }
        if is_complete || album.date.is_empty() {
            album.date = date;
        }
    }
}

/// Gives the files the title to which their album was corrected, so that adding them does not undo the correction.
fn with_corrected_title(files: &[AlbumFile], album: &ListedAlbum) -> Vec<AlbumFile> {
    let mut files = files.to_vec();
    let first = album.original_title().map(normalize_title);
    for file in files.iter_mut().filter(|file| Some(normalize_title(&file.track.album)) == first) {
        file.track.album.clone_from(&album.title);
    }
    files
}

/// Sorts tracks by place. A track without details stays after the track that it followed.
pub(crate) fn sort_by_position(items: Vec<AlbumTrack>) -> Vec<AlbumTrack> {
    let mut last = None;
    let with_key = |item: AlbumTrack| {
        if let Some(details) = &item.details {
            last = Some(grouping::track_sort_key(&item.track, details));
        }
        (last.clone(), item)
    };
    let mut sorted: Vec<_> = items.into_iter().map(with_key).collect();
    sorted.sort_compact_by(|(a, _), (b, _)| a.cmp(b));
    sorted.into_iter().map(|(_, item)| item).collect()
}
