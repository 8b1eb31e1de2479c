//! An album as a page lists it: read from TRACK, ALBUM and TAGS records (C1, C4).

use std::collections::BTreeMap;

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_page::{
    entry::{RecordSet, rdata_for_type},
    name::Owner,
    rdata::{Album, TagsRecord, Track},
    record::RecordType,
};

use super::{
    details::{self, TagPair, TrackDetails},
    limits::MUSIC_ENTRY_COPIES_BYTES_MAX,
};

/// The key that names the first entry of an album that has several entries.
pub(super) const FIRST_ENTRY_TAG: &str = "first";
/// The key of a title that differs from the title in the TRACK record.
pub(super) const TITLE_TAG: &str = "title";

/// A track in an album.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct AlbumTrack {
    pub track: Track,
    /// `None` if the track was listed without a TAGS record.
    pub details: Option<TrackDetails>,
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
    pub items: Vec<AlbumTrack>,
    /// The title that its id is made of.
    pub id_title: String,
}

impl ListedAlbum {
    /// The title that its files have, if the album's title was corrected since.
    pub(crate) fn original_title(&self) -> Option<&str> {
        let mut tags = self.items.iter().filter_map(|item| item.details.as_ref());
        tags.find_map(|tags| tags.id_title.strip_prefix('='))
    }

    /// The titles by which added files may name it.
    pub(crate) fn titles(&self) -> impl Iterator<Item = &str> {
        [self.title.as_str()].into_iter().chain(self.original_title())
    }
}

/// The tracks that an entry records.
pub(super) fn decode_tracks(sets: &[RecordSet]) -> Vec<Track> {
    rdata_for_type(sets, RecordType::TRACK).filter_map(Track::from_rdata).collect()
}

/// An entry with its records, and its [`decode_tracks`].
pub(super) type DecodedEntry<'e> = (&'e Owner, &'e [RecordSet], Vec<Track>);

/// Reads the albums of one page. `elsewhere` finds a track whose record is not in its album's entry.
pub(super) fn read_albums<'e, 's>(
    entries: impl Iterator<Item = DecodedEntry<'e>>,
    elsewhere: &dyn Fn(&Id) -> Option<&'s Track>,
) -> Vec<ListedAlbum> {
    let mut albums = Vec::new();
    // By the first entry, artist and title; then by the number of the part.
    let mut long: BTreeMap<[String; 3], Vec<(u32, ListedAlbum)>> = BTreeMap::new();
    for (owner, sets, tracks) in entries {
        let tracks: BTreeMap<Id, &Track> =
            tracks.iter().map(|track| (track.content, track)).collect();
        let find = |content: &Id| tracks.get(content).copied().or_else(|| elsewhere(content));
        let mut reader = AlbumEntryReader::new(sets);
        let first = reader.first_entry();
        for record in rdata_for_type(sets, RecordType::ALBUM).filter_map(Album::from_rdata) {
            let mut items = Vec::with_capacity(record.tracks.len());
            for (content, subject) in
                record.tracks.iter().zip(details::track_subjects(&record.tracks))
            {
                if let Some(track) = find(content) {
                    items.push(reader.read_album_track(track, &subject));
                }
            }
            let mut album = ListedAlbum {
                owners: vec![owner.clone()],
                items,
                cover: record
                    .cover
                    .as_ref()
                    .and_then(find)
                    .map(|cover| reader.copy_track_within_budget(cover)),
                id_title: record.title.clone(),
                title: record.title.clone(),
                artist: record.artist,
                date: record.date,
            };
            // With TAGS records, only an entry that names a first entry is a part.
            let has_details = album.items.iter().any(|item| item.details.is_some());
            let Some((title, number)) =
                parse_part_title(&record.title).filter(|_| first.is_some() || !has_details)
            else {
                albums.push(album);
                continue;
            };
            title.clone_into(&mut album.title);
            if first.is_some() {
                title.clone_into(&mut album.id_title);
            }
            let key = [first.clone().unwrap_or_default(), album.artist.clone(), title.to_owned()];
            long.entry(key).or_default().push((number, album));
        }
    }
    albums.extend(long.into_values().filter_map(join_album_parts));

    for album in &mut albums {
        if let Some(title) = album.original_title().map(str::to_owned) {
            album.id_title = title;
        }
    }
    albums
}

/// Copies tracks and tags into the albums of one entry. An ALBUM record can name one large TRACK record a thousand times, and
/// every track gets the shared tags, so the copies have a budget.
struct AlbumEntryReader<'e> {
    /// The length and the tags of each TAGS record, by subject.
    records: BTreeMap<&'e str, (usize, Vec<TagPair<'e>>)>,
    /// Bytes that have been asked for.
    spent: usize,
}

impl<'e> AlbumEntryReader<'e> {
    fn new(sets: &'e [RecordSet]) -> AlbumEntryReader<'e> {
        let mut records = BTreeMap::new();
        for rdata in rdata_for_type(sets, RecordType::TAGS) {
            if let Some(TagsRecord { subject, tags }) = TagsRecord::from_rdata(rdata) {
                records.insert(subject, (rdata.len(), tags));
            }
        }
        AlbumEntryReader { records, spent: 0 }
    }

    fn first_entry(&self) -> Option<String> {
        let (_, shared) = self.records.get("")?;
        details::tag_values(shared, FIRST_ENTRY_TAG).next().map(str::to_owned)
    }

    /// Beyond the budget, the texts are cut to what `track add` writes.
    fn copy_track_within_budget(&mut self, track: &Track) -> Track {
        let texts = [&track.title, &track.artist, &track.album, &track.media_type];
        self.spent = self.spent.saturating_add(texts.iter().map(|text| text.len()).sum::<usize>());
        if self.spent <= MUSIC_ENTRY_COPIES_BYTES_MAX {
            return track.clone();
        }
        let [title, artist, album, media_type] =
            texts.map(|text| text[..text.floor_char_boundary(usize::from(u8::MAX))].to_owned());
        Track { title, artist, album, media_type, ..*track }
    }

    /// Beyond the budget, a track has no tags.
    fn read_album_track(&mut self, track: &Track, subject: &str) -> AlbumTrack {
        let mut item = AlbumTrack { track: self.copy_track_within_budget(track), details: None };
        let Some((own_bytes, own)) = self.records.get(subject) else { return item };
        let (shared_bytes, shared) = match self.records.get("") {
            Some((bytes, tags)) => (*bytes, tags.as_slice()),
            None => (0, &[][..]),
        };
        self.spent = self.spent.saturating_add(*own_bytes + shared_bytes);
        if self.spent <= MUSIC_ENTRY_COPIES_BYTES_MAX {
            if let Some(title) = details::tag_values(own, TITLE_TAG).next() {
                title.clone_into(&mut item.track.title);
            }
            item.details = Some(TrackDetails::from_tags(own, shared));
        }
        item
    }
}

fn join_album_parts(mut parts: Vec<(u32, ListedAlbum)>) -> Option<ListedAlbum> {
    parts.sort_compact_by_key(|(number, _)| *number);
    parts.into_iter().map(|(_, part)| part).reduce(|mut album, next| {
        album.items.extend(next.items);
        album.owners.extend(next.owners);
        album
    })
}

/// The title and the number of `Title (2 of 3)`.
pub(super) fn parse_part_title(title: &str) -> Option<(&str, u32)> {
    let (title, part) = title.strip_suffix(')')?.rsplit_once(" (")?;
    let (number, count) = part.split_once(" of ")?;
    count.parse::<u32>().ok()?;
    Some((title, number.parse().ok()?))
}
