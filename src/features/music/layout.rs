//! Writes an album as TRACK, ALBUM and TAGS records, in as many entries as it needs (C4).
//!
//! An entry holds about 150 tracks, and takes one of the author's slots until it is final. The ALBUM and TAGS records are rewritten,
//! without the TAGS keys that this version does not know. Other records stay.

use std::collections::BTreeMap;

use djdns_base::{
    id::Id,
    util::{folding::fold, sort::CompactSort},
};
use djdns_page::{
    entry::{Rdata, RecordSet},
    limits::ENTRY_BYTES_MAX,
    name::Owner,
    rdata::{Album, Track},
    record::RecordType,
    zonefile::TTL_DEFAULT,
};

use super::{
    album::{AlbumTrack, FIRST_ENTRY_TAG, ListedAlbum, TITLE_TAG},
    details::{self, TagMap},
};

/// Bytes of the tracks in one entry (choice: other records fit in the same entry).
const TRACKS_BYTES_MAX: usize = ENTRY_BYTES_MAX * 3 / 4;
/// Bytes that a track takes apart from its TRACK record and its tags: its hash in the ALBUM record, its subject, and lengths.
const TRACK_OVERHEAD_BYTES: usize = 65 + 24 + 8;
/// Bytes of a title before ` (2 of 3)`, so that both fit in a string.
const PART_TITLE_BYTES_MAX: usize = 235;
/// Bytes of a name that is made of artist and title (choice: a year or a part number still fits in a label).
const LABEL_BYTES_MAX: usize = 40;

/// Divides the tracks, so that each part fits in an entry.
pub(crate) fn split_into_parts(album: &ListedAlbum) -> Vec<&[AlbumTrack]> {
    let mut parts = Vec::new();
    let mut start = 0;
    let mut bytes = 0;
    for (at, item) in album.items.iter().enumerate() {
        let tags = item
            .details
            .as_ref()
            .map_or(0, |tags| details::encode_tags_record("", &tags.to_tags()).len());
        let length = item.track.to_rdata().len() + tags + TRACK_OVERHEAD_BYTES;
        if bytes + length > TRACKS_BYTES_MAX && at > start {
            parts.push(&album.items[start..at]);
            (start, bytes) = (at, 0);
        }
        bytes += length;
    }
    parts.push(&album.items[start..]);
    parts
}

/// The part of its title that the ALBUM records of an album with several entries keep.
pub(super) fn truncate_part_title(title: &str) -> &str {
    &title[..title.floor_char_boundary(PART_TITLE_BYTES_MAX)]
}

/// The records of each part. `first` is the entry of the first part.
pub(crate) fn encode_album_records(
    album: &ListedAlbum,
    first: &Owner,
) -> Vec<Vec<(RecordType, Vec<u8>)>> {
    let parts = split_into_parts(album);
    let count = parts.len();
    let part = |(items, number): (&[AlbumTrack], usize)| {
        let cut = truncate_part_title(&album.title);
        let record = Album {
            title: match count {
                1 => album.title.clone(),
                _ => format!("{cut} ({number} of {count})"),
            },
            artist: album.artist.clone(),
            date: album.date.clone(),
            cover: album.cover.as_ref().map(|cover| cover.content),
            tracks: items.iter().map(|item| item.track.content).collect(),
        };
        // A file that is in the album twice has one TRACK record.
        let mut seen: BTreeMap<Id, &Track> = BTreeMap::new();
        let mut tracks: Vec<&Track> = items.iter().map(|item| &item.track).collect();
        tracks.retain(|track| std::ptr::eq(*seen.entry(track.content).or_insert(*track), *track));
        let tracks = tracks.into_iter().chain(&album.cover);
        let mut records: Vec<_> =
            tracks.map(|track| (RecordType::TRACK, track.to_rdata())).collect();
        records.push((RecordType::ALBUM, record.to_rdata()));
        let tags = encode_tags_records(items, &record.tracks, &seen, (count > 1).then_some(first));
        records.extend(tags.into_iter().map(|data| (RecordType::TAGS, data)));
        records
    };
    parts.into_iter().zip(1..).map(part).collect()
}

/// The TAGS records of an entry: one with the tags that all tracks share, and one for each track.
fn encode_tags_records(
    items: &[AlbumTrack],
    contents: &[Id],
    recorded: &BTreeMap<Id, &Track>,
    first: Option<&Owner>,
) -> Vec<Vec<u8>> {
    let of_track = |(item, subject): (&AlbumTrack, String)| {
        Some((subject, item.details.as_ref()?.to_tags(), item.track.clone()))
    };
    let each: Vec<(String, TagMap, Track)> =
        items.iter().zip(details::track_subjects(contents)).filter_map(of_track).collect();
    let mut shared = match &each[..] {
        [(_, tags, _), _, ..] => tags.clone(),
        _ => TagMap::new(),
    };
    shared.retain(|key, values| each.iter().all(|(_, tags, _)| tags.get(key) == Some(&*values)));
    shared.extend(first.map(|first| (FIRST_ENTRY_TAG.to_owned(), vec![first.to_string()])));
    let mut records =
        Vec::from_iter((!shared.is_empty()).then(|| details::encode_tags_record("", &shared)));
    for (subject, mut tags, track) in each {
        tags.retain(|key, _| !shared.contains_key(key));
        if recorded.get(&track.content).is_some_and(|other| other.title != track.title) {
            tags.insert(TITLE_TAG.to_owned(), vec![track.title]);
        }
        records.push(details::encode_tags_record(&subject, &tags));
    }
    records
}

/// An entry with these records in place of its music. Its other records and its TTLs stay.
pub(crate) fn replace_music_records(
    before: &[RecordSet],
    records: Vec<(RecordType, Vec<u8>)>,
) -> Vec<RecordSet> {
    let mut sets: Vec<RecordSet> =
        before.iter().filter(|set| !set.rtype.is_music()).cloned().collect();
    let mut by_type: BTreeMap<RecordType, Vec<Rdata>> = BTreeMap::new();
    for (rtype, data) in records {
        by_type.entry(rtype).or_default().push(Rdata(data.into()));
    }
    for (rtype, mut rdata) in by_type {
        rdata.sort_compact();
        rdata.dedup();
        let ttl = before.iter().find(|set| set.rtype == rtype).map_or(TTL_DEFAULT, |set| set.ttl);
        sets.push(RecordSet { rtype, ttl, rdata });
    }
    sets.sort_compact_by_key(|set| set.rtype);
    sets
}

/// The name of an album in its page, if that name is free: `john-coltrane-blue-train`.
pub(crate) fn album_dns_label(artist: &str, title: &str) -> String {
    let text = format!("{artist} {title}");
    let words = text.split(|c: char| !c.is_alphanumeric()).map(fold);
    let words = words.map(|word| word.replace(|c: char| !c.is_ascii_alphanumeric(), ""));
    let mut label = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join("-");
    label.truncate(LABEL_BYTES_MAX);
    let label = label.trim_matches('-');
    // Other scripts leave nothing readable.
    match label.len() {
        0..3 => format!("album-{}", &Id::hash(&[text.as_bytes()]).to_string()[..8]),
        _ => label.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn albums_get_readable_labels() {
        assert_eq!(album_dns_label("John Coltrane", "Blue Train!"), "john-coltrane-blue-train");
        assert_eq!(album_dns_label("Björk", "Post"), "bjork-post");
        assert_eq!(album_dns_label("", "Song"), "song");
        assert!(album_dns_label("", "東京").starts_with("album-"));
        assert!(album_dns_label(&"a b".repeat(100), "").len() <= 40);
    }
}
