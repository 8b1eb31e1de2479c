//! An album as a page lists it: read from TRACK, ALBUM and TAGS records (C1, C4).

use std::collections::BTreeMap;

use super::details::{self, Details, Tags};
use crate::{
    id::Id,
    page::{
        entry::RecordSet,
        name::Owner,
        rdata::{Album, TagsRecord, Track},
        record::RecordType,
    },
};

/// The types of records that list music.
pub(crate) const MUSIC_TYPES: [RecordType; 3] =
    [RecordType::TRACK, RecordType::ALBUM, RecordType::TAGS];

/// The key that names the first entry of an album that has several entries.
pub(super) const FIRST_ENTRY: &str = "first";
/// The key of a title that differs from the title in the TRACK record.
pub(super) const TITLE: &str = "title";

/// A track in an album.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Item {
    pub track: Track,
    /// `None` if the track was listed without a TAGS record.
    pub details: Option<Details>,
}

/// An album, joined from all of its entries.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct ListedAlbum {
    /// The entries that list it, in order.
    pub owners: Vec<Owner>,
    pub title: String,
    pub artist: String,
    pub date: String,
    pub cover: Option<Track>,
    pub items: Vec<Item>,
    /// The title that its id is made of.
    pub id_title: String,
}

/// The data of the records of one type.
pub(crate) fn data(sets: &[RecordSet], rtype: RecordType) -> impl Iterator<Item = &[u8]> {
    let sets = sets.iter().filter(move |set| set.rtype == rtype);
    sets.flat_map(|set| set.rdata.iter().map(|data| &*data.0))
}

/// Reads the albums of one page. `elsewhere` finds a track whose record is not in its album's entry.
pub(crate) fn read<'e>(
    entries: impl Iterator<Item = (&'e Owner, &'e [RecordSet])>,
    elsewhere: &dyn Fn(&Id) -> Option<Track>,
) -> Vec<ListedAlbum> {
    let mut albums = Vec::new();
    // By the first entry, artist and title; then by the number of the part.
    let mut long: BTreeMap<[String; 3], Vec<(u32, ListedAlbum)>> = BTreeMap::new();
    for (owner, sets) in entries {
        let tracks = data(sets, RecordType::TRACK).filter_map(Track::from_rdata);
        let tracks: BTreeMap<Id, Track> = tracks.map(|track| (track.content, track)).collect();
        let find = |content: &Id| tracks.get(content).cloned().or_else(|| elsewhere(content));
        let records = data(sets, RecordType::TAGS).filter_map(TagsRecord::read);
        let tags: BTreeMap<String, Tags> =
            records.map(|record| (record.subject.clone(), details::tags_of(record))).collect();
        let first = tags.get("").and_then(|shared| shared.get(FIRST_ENTRY)?.first());
        for record in data(sets, RecordType::ALBUM).filter_map(Album::from_rdata) {
            let mut album = ListedAlbum {
                owners: vec![owner.clone()],
                items: items(&record, &tags, &find),
                cover: record.cover.as_ref().and_then(find),
                id_title: record.title.clone(),
                title: record.title.clone(),
                artist: record.artist,
                date: record.date,
            };
            // With TAGS records, only an entry that names a first entry is a part.
            let has_details = album.items.iter().any(|item| item.details.is_some());
            let Some((title, number)) =
                part(&record.title).filter(|_| first.is_some() || !has_details)
            else {
                albums.push(album);
                continue;
            };
            title.clone_into(&mut album.title);
            if first.is_some() {
                title.clone_into(&mut album.id_title);
            }
            let key = [first.cloned().unwrap_or_default(), album.artist.clone(), title.to_owned()];
            long.entry(key).or_default().push((number, album));
        }
    }
    albums.extend(long.into_values().filter_map(join));
    albums
}

fn items(
    album: &Album,
    tags: &BTreeMap<String, Tags>,
    find: &dyn Fn(&Id) -> Option<Track>,
) -> Vec<Item> {
    let item = |(content, subject): (&Id, String)| {
        let mut track = find(content)?;
        let Some(own) = tags.get(&subject) else { return Some(Item { track, details: None }) };
        if let Some(title) = own.get(TITLE).and_then(|titles| titles.first()) {
            track.title.clone_from(title);
        }
        Some(Item { track, details: Some(Details::read(own, tags.get(""))) })
    };
    album.tracks.iter().zip(details::subjects(&album.tracks)).filter_map(item).collect()
}

fn join(mut parts: Vec<(u32, ListedAlbum)>) -> Option<ListedAlbum> {
    parts.sort_by_key(|(number, _)| *number);
    parts.into_iter().map(|(_, part)| part).reduce(|mut album, next| {
        album.items.extend(next.items);
        album.owners.extend(next.owners);
        album
    })
}

/// The title and the number of `Title (2 of 3)`.
pub(super) fn part(title: &str) -> Option<(&str, u32)> {
    let (title, part) = title.strip_suffix(')')?.rsplit_once(" (")?;
    let (number, count) = part.split_once(" of ")?;
    count.parse::<u32>().ok()?;
    Some((title, number.parse().ok()?))
}
