//! Sorts the files of folders into albums, and derives an album's title, artist and date from its tracks.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use super::{
    album::Item,
    details::{self, Details, Place, VARIOUS_ARTISTS},
    discs,
};
use crate::{
    page::rdata::Track,
    util::{collect::CollectTree as _, folding::fold},
};

/// A file in the folder of an album.
#[derive(Clone, Debug)]
pub(crate) struct File {
    /// The caller's number of the file.
    pub source: usize,
    pub track: Track,
    pub details: Details,
    /// `false` for a file that only lies in the same folder. It shows which album is meant, and is not listed.
    pub is_added: bool,
}

impl File {
    pub(crate) fn item(&self) -> Item {
        Item { track: self.track.clone(), details: Some(self.details.clone()) }
    }
}

/// The key that distinguishes two tracks of an album: the place, and the file's name if there is no number.
pub(super) type Slot<'d> = (Place, &'d str);

pub(super) fn slot(details: &Details) -> Slot<'_> {
    (details.place.normal(), &details.file)
}

/// The order of tracks. It depends on nothing but the tracks themselves.
pub(super) fn order(track: &Track, details: &Details) -> (Place, String, String, [u8; 32]) {
    let content = *track.content.as_bytes();
    (details.place.normal(), natural(&details.file), track.title.clone(), content)
}

/// A sort key in which `part 2` comes before `part 10`.
fn natural(name: &str) -> String {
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
pub(crate) fn title_key(title: &str) -> String {
    fold(discs::album_title(title))
}

/// Sorts the files of one album folder into albums, each in the order of its tracks.
pub(crate) fn albums(files: Vec<File>) -> Vec<Vec<File>> {
    let by_title = split(files, &|file| title_key(&file.track.album));
    let by_artist = by_title.into_iter().flat_map(by_album_artist);
    let mut albums: Vec<Vec<File>> = by_artist.flat_map(by_release).collect();
    for files in &mut albums {
        files.sort_by_cached_key(|file| order(&file.track, &file.details));
    }
    albums
}

fn split(files: Vec<File>, key: &dyn Fn(&File) -> String) -> Vec<Vec<File>> {
    let mut parts: BTreeMap<String, Vec<File>> = BTreeMap::new();
    for file in files {
        parts.entry(key(&file)).or_default().push(file);
    }
    parts.into_values().collect()
}

/// Separates the albums of different album artists. A file without an album artist joins the album of its own artist,
/// or else the only album.
fn by_album_artist(files: Vec<File>) -> Vec<Vec<File>> {
    let named = files.iter().map(|file| fold(&file.details.album_artist));
    let named: BTreeSet<String> = named.filter(|name| !name.is_empty()).collect_tree();
    if named.len() < 2 {
        return vec![files];
    }
    split(files, &|file| match file.details.album_artist.is_empty() {
        true => named.get(&fold(&file.track.artist)).cloned().unwrap_or_default(),
        false => fold(&file.details.album_artist),
    })
}

/// Separates namesakes: files that claim the same places, and form whole albums by release, date, artist or format.
fn by_release(files: Vec<File>) -> Vec<Vec<File>> {
    if is_without_rivals(files.iter()) {
        return vec![files];
    }
    let keys: [&dyn Fn(&File) -> String; 5] = [
        &|file| file.details.release.clone(),
        &|file| file.details.date.clone(),
        &|file| fold(&file.track.artist),
        &|file| file.track.media_type.clone(),
        &|file| format!("{} {}", file.details.date, fold(&file.track.artist)),
    ];
    let separates = |key: &&dyn Fn(&File) -> String| {
        let mut parts: BTreeMap<String, Vec<&File>> = BTreeMap::new();
        files.iter().for_each(|file| parts.entry(key(file)).or_default().push(file));
        parts.values().all(|part| {
            let has_start = part.iter().any(|file| file.details.place.number <= 1);
            has_start && is_without_rivals(part.iter().copied())
        })
    };
    match keys.into_iter().find(separates) {
        Some(key) => split(files, key),
        None => vec![files],
    }
}

fn is_without_rivals<'f>(mut files: impl Iterator<Item = &'f File>) -> bool {
    let mut taken = BTreeSet::new();
    files.all(|file| taken.insert(slot(&file.details)))
}

/// The facts about an album that follow from its tracks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Summary {
    pub title: String,
    pub artist: String,
    /// Whether a track names the album's artist.
    pub is_artist_tagged: bool,
    pub date: String,
}

impl Summary {
    pub(crate) fn of_files(files: &[File]) -> Summary {
        let tracks: Vec<_> = files.iter().map(|file| (&file.track, &file.details)).collect();
        Summary::of(&tracks)
    }

    /// The order of the tracks does not matter.
    pub(super) fn of(tracks: &[(&Track, &Details)]) -> Summary {
        let tagged = commonest(tracks.iter().map(|(_, tags)| tags.album_artist.as_str()));
        let artist = if tagged.is_empty() { shared_artist(tracks) } else { tagged };
        Summary {
            title: commonest(tracks.iter().map(|(track, _)| track.album.as_str())).to_owned(),
            artist: details::album_artist(artist).to_owned(),
            is_artist_tagged: !tagged.is_empty(),
            date: commonest(tracks.iter().map(|(_, tags)| tags.date.as_str())).to_owned(),
        }
    }
}

/// The most frequent text that is not empty; the last in the alphabet among equals, which is the later or fuller date.
fn commonest<'t>(texts: impl Iterator<Item = &'t str>) -> &'t str {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    texts.filter(|text| !text.is_empty()).for_each(|text| *counts.entry(text).or_default() += 1);
    counts.into_iter().max_by_key(|(_, count)| *count).map_or("", |(text, _)| text)
}

/// The artist of an album without an album artist: the artist who leads every track, alone or with guests.
fn shared_artist<'t>(tracks: &[(&'t Track, &'t Details)]) -> &'t str {
    let named = || tracks.iter().filter(|(track, _)| !track.artist.is_empty());
    let whole: BTreeSet<String> = named().map(|(track, _)| fold(&track.artist)).collect_tree();
    if whole.len() < 2 {
        return commonest(named().map(|(track, _)| track.artist.as_str()));
    }
    let leads: BTreeSet<&str> = named().map(|(track, tags)| lead(track, tags)).collect_tree();
    let is_one = leads.iter().map(|name| fold(name)).collect_tree::<BTreeSet<_>>().len() == 1;
    match leads.into_iter().max_by_key(|name| Reverse(*name)) {
        Some(lead) if is_one && !tracks.iter().any(|(_, tags)| tags.is_compilation) => lead,
        _ => VARIOUS_ARTISTS,
    }
}

/// The first artist of a track: `Alice` of `Alice feat. Bob`.
pub(super) fn lead<'t>(track: &'t Track, details: &'t Details) -> &'t str {
    let name = details.artists.first().unwrap_or(&track.artist);
    let lower = name.to_ascii_lowercase();
    let guests = [" feat. ", " feat ", " (feat", " ft. ", " featuring "];
    &name[..guests.iter().filter_map(|word| lower.find(word)).min().unwrap_or(name.len())]
}
