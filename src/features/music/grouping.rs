//! Sorts the files of folders into albums, and derives an album's title, artist and date from its tracks.
//!
//! | the files have | the page lists |
//! |---|---|
//! | track numbers `A1`, `B2`, or folders `Side A`, `Side B` | the sides in order, numbered through for players |
//! | no album artist | the artist who leads every track, or else `Various Artists` |
//! | the artist `Various`, `VA` or `V.A.` | `Various Artists` |
//! | no track numbers | the order of the file names |
//! | no album title | the folder's name, or a single track for a file that the user names by itself |

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use djdns_base::util::{folding::fold, sort::CompactSort};
use djdns_page::rdata::Track;

use super::{
    album::AlbumTrack,
    details::{self, TrackDetails, TrackPosition, VARIOUS_ARTISTS},
    discs,
};

/// A file in the folder of an album.
#[derive(Clone, Debug)]
pub(crate) struct AlbumFile {
    /// The caller's number of the file.
    pub source: usize,
    pub track: Track,
    pub details: TrackDetails,
    /// `false` for a file that only lies in the same folder. It shows which album is meant, and is not listed.
    pub is_added: bool,
}

impl AlbumFile {
    pub(crate) fn to_album_track(&self) -> AlbumTrack {
        AlbumTrack { track: self.track.clone(), details: Some(self.details.clone()) }
    }
}

/// The key that distinguishes two tracks of an album: the place, and the file's name if there is no number.
pub(super) type TrackSlotKey<'d> = (TrackPosition, &'d str);

pub(super) fn track_slot_key(details: &TrackDetails) -> TrackSlotKey<'_> {
    (details.place.normalize(), &details.file)
}

/// The order of tracks. It depends on nothing but the tracks themselves.
pub(super) fn track_sort_key(
    track: &Track,
    details: &TrackDetails,
) -> (TrackPosition, String, String, [u8; 32]) {
    let content = *track.content.as_bytes();
    (details.place.normalize(), natural_sort_key(&details.file), track.title.clone(), content)
}

/// A sort key in which `part 2` comes before `part 10`.
fn natural_sort_key(name: &str) -> String {
    let mut key = String::new();
    let mut digits = String::new();
    for c in name.to_lowercase().chars().chain(['\0']) {
        if c.is_ascii_digit() {
            digits.push(c);
            continue;
        }
        if !digits.is_empty() {
            key += &format!("{:0>20}", std::mem::take(&mut digits));
        }
        key.push(c);
    }
    key + name
}

/// The form in which the titles of albums are compared.
pub(crate) fn normalize_title(title: &str) -> String {
    fold(discs::strip_disc_name(title))
}

/// Sorts the files of one album folder into albums, each in the order of its tracks.
pub(crate) fn group_into_albums(files: Vec<AlbumFile>) -> Vec<Vec<AlbumFile>> {
    let by_title = split_by_key(files, &|file| normalize_title(&file.track.album));
    let by_artist = by_title.into_iter().flat_map(split_by_album_artist);
    let mut albums: Vec<Vec<AlbumFile>> = by_artist.flat_map(split_by_release).collect();
    for files in &mut albums {
        files.sort_compact_by_cached_key(|file| track_sort_key(&file.track, &file.details));
    }
    albums
}

fn split_by_key(files: Vec<AlbumFile>, key: &dyn Fn(&AlbumFile) -> String) -> Vec<Vec<AlbumFile>> {
    let mut parts: BTreeMap<String, Vec<AlbumFile>> = BTreeMap::new();
    for file in files {
        parts.entry(key(&file)).or_default().push(file);
    }
    parts.into_values().collect()
}

/// Separates the albums of different album artists. A file without an album artist joins the album of its own artist,
/// or else the only album.
fn split_by_album_artist(files: Vec<AlbumFile>) -> Vec<Vec<AlbumFile>> {
    let named = files.iter().map(|file| fold(&file.details.album_artist));
    let named: BTreeSet<String> = named.filter(|name| !name.is_empty()).collect();
    if named.len() < 2 {
        return vec![files];
    }
    split_by_key(files, &|file| match file.details.album_artist.is_empty() {
        true => named.get(&fold(&file.track.artist)).cloned().unwrap_or_default(),
        false => fold(&file.details.album_artist),
    })
}

/// Separates namesakes: files that claim the same places, and form whole albums by release, date, artist or format.
fn split_by_release(files: Vec<AlbumFile>) -> Vec<Vec<AlbumFile>> {
    if has_unique_slots(files.iter()) {
        return vec![files];
    }
    let keys: [&dyn Fn(&AlbumFile) -> String; 5] = [
        &|file| file.details.release.clone(),
        &|file| file.details.date.clone(),
        &|file| fold(&file.track.artist),
        &|file| file.track.media_type.clone(),
        &|file| format!("{} {}", file.details.date, fold(&file.track.artist)),
    ];
    let separates = |key: &&dyn Fn(&AlbumFile) -> String| {
        let mut parts: BTreeMap<String, Vec<&AlbumFile>> = BTreeMap::new();
        files.iter().for_each(|file| parts.entry(key(file)).or_default().push(file));
        parts.values().all(|part| {
            let has_start = part.iter().any(|file| file.details.place.number <= 1);
            has_start && has_unique_slots(part.iter().copied())
        })
    };
    match keys.into_iter().find(separates) {
        Some(key) => split_by_key(files, key),
        None => vec![files],
    }
}

fn has_unique_slots<'f>(mut files: impl Iterator<Item = &'f AlbumFile>) -> bool {
    let mut taken = BTreeSet::new();
    files.all(|file| taken.insert(track_slot_key(&file.details)))
}

/// The facts about an album that follow from its tracks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct AlbumSummary {
    pub title: String,
    pub artist: String,
    /// Whether a track names the album's artist.
    pub is_artist_tagged: bool,
    pub date: String,
}

impl AlbumSummary {
    pub(crate) fn from_files(files: &[AlbumFile]) -> AlbumSummary {
        let tracks: Vec<_> = files.iter().map(|file| (&file.track, &file.details)).collect();
        AlbumSummary::from_tracks(&tracks)
    }

    /// The order of the tracks does not matter.
    pub(super) fn from_tracks(tracks: &[(&Track, &TrackDetails)]) -> AlbumSummary {
        let tagged = most_frequent(tracks.iter().map(|(_, tags)| tags.album_artist.as_str()));
        let artist = if tagged.is_empty() { find_common_artist(tracks) } else { tagged };
        AlbumSummary {
            title: most_frequent(tracks.iter().map(|(track, _)| track.album.as_str())).to_owned(),
            artist: details::normalize_album_artist(artist).to_owned(),
            is_artist_tagged: !tagged.is_empty(),
            date: most_frequent(tracks.iter().map(|(_, tags)| tags.date.as_str())).to_owned(),
        }
    }
}

/// The most frequent text that is not empty; the last in the alphabet among equals, which is the later or fuller date.
fn most_frequent<'t>(texts: impl Iterator<Item = &'t str>) -> &'t str {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    texts.filter(|text| !text.is_empty()).for_each(|text| *counts.entry(text).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(text, _)| text)
}

/// The artist of an album without an album artist: the artist who leads every track, alone or with guests.
fn find_common_artist<'t>(tracks: &[(&'t Track, &'t TrackDetails)]) -> &'t str {
    let named = || tracks.iter().filter(|(track, _)| !track.artist.is_empty());
    let whole: BTreeSet<String> = named().map(|(track, _)| fold(&track.artist)).collect();
    if whole.len() < 2 {
        return most_frequent(named().map(|(track, _)| track.artist.as_str()));
    }
    let leads: BTreeSet<&str> = named().map(|(track, tags)| lead_artist(track, tags)).collect();
    let is_one = leads.iter().map(|name| fold(name)).collect::<BTreeSet<_>>().len() == 1;
    match leads.into_iter().max_by_key(|name| Reverse(*name)) {
        Some(lead) if is_one && !tracks.iter().any(|(_, tags)| tags.is_compilation) => lead,
        _ => VARIOUS_ARTISTS,
    }
}

/// The first artist of a track: `Alice` of `Alice feat. Bob`.
pub(super) fn lead_artist<'t>(track: &'t Track, details: &'t TrackDetails) -> &'t str {
    let name = details.artists.first().unwrap_or(&track.artist);
    let lower = name.to_ascii_lowercase();
    let guests = [" feat. ", " feat ", " (feat", " ft. ", " featuring "];
    &name[..guests.iter().filter_map(|word| lower.find(word)).min().unwrap_or(name.len())]
}
