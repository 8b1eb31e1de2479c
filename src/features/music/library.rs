//! The music library: albums and tracks of all pages, in order (C1, C4).

mod release;

use std::{
    collections::{BTreeMap, BTreeSet, HashMap},
    sync::OnceLock,
};

use djdns_base::{id::Id, util::sort::CompactSort};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata::Track,
};
pub(crate) use release::{AlbumRelease, Song};

use super::album::{self, AlbumTrack, DecodedEntry, ListedAlbum};

/// A track, and where a page lists it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ListedTrack {
    pub page: Name,
    pub owner: Owner,
    pub track: Track,
}

/// All albums, sorted by artist, date and title.
#[derive(Debug, Default)]
pub struct Shelf {
    releases: Vec<AlbumRelease>,
    tracks: Vec<ListedTrack>,
    by_content: HashMap<Id, usize>,
    album_at: HashMap<Id, usize>,
    /// The album and the position in it, by a song's id and by the hash of its file. Built at the first use.
    song_at: OnceLock<HashMap<Id, (usize, usize)>>,
}

impl Shelf {
    /// Arranges what entries list. Tracks of an album without an ALBUM record are sorted by title.
    pub fn new<'e>(entries: impl Iterator<Item = (&'e Name, &'e Owner, &'e RecordSets)>) -> Shelf {
        let mut shelf = Shelf::default();
        let mut pages: BTreeMap<&Name, Vec<DecodedEntry<'e>>> = BTreeMap::new();
        for (page, owner, sets) in entries {
            let tracks = album::decode_tracks(sets.as_slice());
            for track in &tracks {
                shelf.add_content(ListedTrack {
                    page: page.clone(),
                    owner: owner.clone(),
                    track: track.clone(),
                });
            }
            pages.entry(page).or_default().push((owner, sets.as_slice(), tracks));
        }
        let mut releases = Vec::new();
        let elsewhere = |content: &Id| shelf.track(content).map(|listed| &listed.track);
        for (page, entries) in pages {
            for album in album::read_albums(entries.into_iter(), &elsewhere) {
                let Some(owner) = album.owners.first() else { continue };
                let title = album.id_title.as_bytes();
                let id = Id::hash(&[page.wire(), &[0], owner.wire(), &[0], title]);
                releases.extend(AlbumRelease::new(id, page, album));
            }
        }
        let others = shelf.group_loose_tracks(&releases);
        releases.extend(others);
        releases.sort_compact_by_cached_key(|album| {
            let of = |text: &str| text.to_lowercase();
            (of(&album.artist), album.date.clone(), of(&album.title), album.id)
        });
        for (at, release) in releases.iter().enumerate() {
            shelf.album_at.entry(release.id).or_insert(at);
        }
        shelf.releases = releases;
        shelf
    }

    /// The albums, with all that is known about them and their songs.
    pub fn releases(&self) -> &[AlbumRelease] {
        &self.releases
    }

    /// The album with this id.
    pub(crate) fn find_release(&self, id: &Id) -> Option<&AlbumRelease> {
        self.releases.get(*self.album_at.get(id)?)
    }

    /// Every song with its album, in the order of the albums.
    pub(crate) fn songs(&self) -> impl Iterator<Item = (&AlbumRelease, &Song)> {
        self.releases.iter().flat_map(|album| album.songs.iter().map(move |song| (album, song)))
    }

    /// The song with this id, or the first song whose file has this hash.
    pub(crate) fn find_song(&self, id: &Id) -> Option<(&AlbumRelease, &Song)> {
        let (album, position) =
            *self.song_at.get_or_init(|| index_song_positions(&self.releases)).get(id)?;
        let album = self.releases.get(album)?;
        Some((album, album.songs.get(position)?))
    }

    /// Every content that a page lists, pictures included, once.
    pub fn all(&self) -> &[ListedTrack] {
        &self.tracks
    }

    /// The record of a content.
    pub fn track(&self, content: &Id) -> Option<&ListedTrack> {
        self.by_content.get(content).map(|at| &self.tracks[*at])
    }

    fn add_content(&mut self, listed: ListedTrack) {
        let next = self.tracks.len();
        if *self.by_content.entry(listed.track.content).or_insert(next) == next {
            self.tracks.push(listed);
        }
    }

    /// Makes albums of tracks that no ALBUM record has.
    fn group_loose_tracks(&self, releases: &[AlbumRelease]) -> Vec<AlbumRelease> {
        let mut is_in_album = vec![false; self.tracks.len()];
        for song in releases.iter().flat_map(|release| &release.songs) {
            if let Some(at) = self.by_content.get(&song.track.content) {
                is_in_album[*at] = true;
            }
        }
        let mut albums: BTreeMap<(&Name, &str, &str), Vec<&ListedTrack>> = BTreeMap::new();
        for (listed, is_in_album) in self.tracks.iter().zip(is_in_album) {
            let ListedTrack { page, track, .. } = listed;
            if is_audio(&track.media_type) && !is_in_album {
                albums.entry((page, &track.artist, &track.album)).or_default().push(listed);
            }
        }
        let mut found = Vec::new();
        for ((page, artist, title), mut tracks) in albums {
            tracks.sort_compact_by(|a, b| a.track.title.cmp(&b.track.title));
            let id = Id::hash(&[page.wire(), &[1], artist.as_bytes(), &[0], title.as_bytes()]);
            let owners: BTreeSet<&Owner> = tracks.iter().map(|listed| &listed.owner).collect();
            let item =
                |listed: &&ListedTrack| AlbumTrack { track: listed.track.clone(), details: None };
            let album = ListedAlbum {
                owners: owners.into_iter().cloned().collect(),
                title: title.to_owned(),
                artist: artist.to_owned(),
                items: tracks.iter().map(item).collect(),
                ..ListedAlbum::default()
            };
            found.extend(AlbumRelease::new(id, page, album));
        }
        found
    }
}

fn index_song_positions(releases: &[AlbumRelease]) -> HashMap<Id, (usize, usize)> {
    let mut positions = HashMap::new();
    for (at, release) in releases.iter().enumerate() {
        for (position, song) in release.songs.iter().enumerate() {
            positions.insert(song.id, (at, position));
            for key in
                [song.id_without_position(), song.track.content].into_iter().chain(song.older_id)
            {
                positions.entry(key).or_insert((at, position));
            }
        }
    }
    positions
}

/// Whether a media type is one of sound.
pub(crate) fn is_audio(media_type: &str) -> bool {
    media_type.starts_with("audio/")
}

#[cfg(test)]
mod tests {
    use djdns_page::{
        entry::{Rdata, RecordSet},
        rdata::{Album, TagsRecord},
        record::RecordType,
    };

    use super::*;
    use crate::details;

    fn track(title: &str, album: &str, media_type: &str) -> Track {
        Track {
            title: title.to_owned(),
            artist: "A".to_owned(),
            album: album.to_owned(),
            duration: 60,
            content: Id::hash(&[title.as_bytes()]),
            size: 5,
            media_type: media_type.to_owned(),
            created: 0,
            root: Id::ZERO,
        }
    }

    fn sets(page: &Name, owner: &Owner, tracks: &[Track], albums: &[Album]) -> RecordSets {
        let mut sets = Vec::new();
        let mut add = |rtype, mut rdata: Vec<Rdata>| {
            rdata.sort();
            sets.push(RecordSet { rtype, ttl: 60, rdata });
        };
        add(RecordType::TRACK, tracks.iter().map(|t| Rdata(t.to_rdata().into())).collect());
        if !albums.is_empty() {
            add(RecordType::ALBUM, albums.iter().map(|a| Rdata(a.to_rdata().into())).collect());
        }
        RecordSets::admit(sets, owner, page).unwrap()
    }

    #[test]
    fn albums_keep_their_order_and_the_rest_is_sorted() {
        let page = Name::parse("music.ct").unwrap();
        let [one, two] = ["one", "two"].map(|name| Owner::parse(name, &page).unwrap());
        let ours = [
            track("z", "Best", "audio/ogg"),
            track("a", "Best", "audio/ogg"),
            track("pic", "", "image/png"),
        ];
        let album = Album {
            title: "Best".to_owned(),
            artist: "A".to_owned(),
            date: "1999".to_owned(),
            cover: Some(ours[2].content),
            tracks: vec![ours[0].content, Id::ZERO, ours[1].content],
        };
        let first = sets(&page, &one, &ours, &[album]);
        let others =
            [track("y", "Live", "audio/ogg"), track("b", "Live", "audio/ogg"), ours[0].clone()];
        let second = sets(&page, &two, &others, &[]);
        let shelf = Shelf::new([(&page, &one, &first), (&page, &two, &second)].into_iter());
        let shown: Vec<(&str, Vec<&str>)> = shelf
            .releases()
            .iter()
            .map(|album| {
                let titles = album.songs.iter().map(|song| song.track.title.as_str());
                (album.title.as_str(), titles.collect())
            })
            .collect();
        assert_eq!(shown, [("Live", vec!["b", "y"]), ("Best", vec!["z", "a"])]);
        assert_eq!(shelf.releases()[1].cover, Some(ours[2].content));
        assert_eq!(shelf.all().len(), 5);
        assert_eq!(shelf.find_release(&shelf.releases()[1].id).unwrap().title, "Best");
    }

    #[test]
    fn repeats_do_not_multiply_large_records() {
        let page = Name::parse("music.ct").unwrap();
        let owner = Owner::parse("loop", &page).unwrap();
        let long = track(&"x".repeat(10_000), "Loop", "audio/ogg");
        let title = Default::default();
        let artist = Default::default();
        let date = Default::default();
        let cover = Default::default();
        let album = Album { title, artist, date, cover, tracks: vec![long.content; 200] };
        let genre = "g".repeat(200);
        let shared = TagsRecord { subject: "", tags: vec![("genre", genre.as_str()); 32] };
        let mut records = vec![
            (RecordType::TRACK, 60, long.to_rdata()),
            (RecordType::ALBUM, 60, album.to_rdata()),
            (RecordType::TAGS, 60, shared.to_rdata()),
        ];
        for subject in details::track_subjects(&album.tracks) {
            let own = TagsRecord { subject: &subject, tags: Vec::new() };
            records.push((RecordType::TAGS, 60, own.to_rdata()));
        }
        let sets = RecordSets::gather(records, &owner, &page).unwrap();
        let shelf = Shelf::new([(&page, &owner, &sets)].into_iter());
        let songs = &shelf.releases()[0].songs;
        let size = |at: usize| (songs[at].track.title.len(), songs[at].genres.len());
        assert_eq!(
            (songs.len(), size(0), size(10), size(199)),
            (200, (10_000, 32), (255, 0), (255, 0))
        );
    }

    #[test]
    fn parts_of_a_long_album_are_joined() {
        let page = Name::parse("music.ct").unwrap();
        let entries: Vec<(Owner, RecordSets)> = [2, 1]
            .map(|n| {
                let owner = Owner::parse(&format!("book-{n}"), &page).unwrap();
                let track = track(&format!("chapter {n}"), "Book", "audio/mpeg");
                let title = format!("Book ({n} of 2)");
                let artist = Default::default();
                let date = Default::default();
                let cover = Default::default();
                let album = Album { title, artist, date, cover, tracks: vec![track.content] };
                (owner.clone(), sets(&page, &owner, &[track], &[album]))
            })
            .into();
        let shelf = Shelf::new(entries.iter().map(|(owner, sets)| (&page, owner, sets)));
        let [album] = shelf.releases() else { panic!("{:?}", shelf.releases()) };
        let titles: Vec<&str> = album.songs.iter().map(|song| &*song.track.title).collect();
        assert_eq!((&*album.title, titles), ("Book", vec!["chapter 1", "chapter 2"]));
        assert_eq!(album::parse_part_title("Best (of)"), None);
    }
}
