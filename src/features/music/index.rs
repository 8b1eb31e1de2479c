//! The library as players browse it: by artist, genre and page, and by id.
//!
//! An index is built once for each [`Shelf`]. Albums, songs and artists are named by their positions in it.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, HashMap},
    ops::Range,
    sync::{Arc, OnceLock},
};

use djdns_base::{
    id::Id,
    util::{folding::fold, sort::CompactSort},
};
use unicode_normalization::UnicodeNormalization;

use super::library::{AlbumRelease, Shelf, Song};

/// The item that an id names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum LibraryItem {
    Artist(usize),
    Album(usize),
    Song(usize),
}

/// An artist of albums or songs. Names that differ only in case or Unicode form are one artist.
pub(crate) struct Artist {
    pub id: Id,
    pub name: String,
    pub folded: String,
    /// The artist's own albums. If there are none, the albums on which the artist appears.
    pub albums: Vec<usize>,
    pub is_album_artist: bool,
    pub songs: Vec<usize>,
}

/// The data that the index adds to a [`AlbumRelease`].
pub(crate) struct AlbumEntry {
    /// At least one.
    pub artists: Vec<usize>,
    pub songs: Range<usize>,
}

/// The data that the index adds to a [`Song`].
pub(crate) struct SongEntry {
    /// The id that players see. Earlier versions gave them the content hash, and players keep their downloads under it. So
    /// the hash remains the id of a song until its album gains TAGS records.
    pub id: Id,
    pub album: usize,
    /// At least one.
    pub artists: Vec<usize>,
}

pub(crate) struct Genre {
    pub name: String,
    pub albums: Vec<usize>,
    pub songs: Vec<usize>,
}

/// The albums of one page, which players see as a playlist.
pub(crate) struct PagePlaylist {
    pub id: Id,
    pub name: String,
    pub albums: Vec<usize>,
}

/// The folded title and artist of each album and song.
pub(crate) struct SearchTexts {
    pub albums: Vec<[String; 2]>,
    pub songs: Vec<[String; 2]>,
}

#[derive(Default)]
pub(crate) struct LibraryIndex {
    pub shelf: Arc<Shelf>,
    /// When this shelf was first seen, in milliseconds since 1970. Each new index has a higher value.
    pub modified: u64,
    /// In the order of the shelf.
    pub albums: Vec<AlbumEntry>,
    pub songs: Vec<SongEntry>,
    pub artists: Vec<Artist>,
    /// By folded name.
    pub genres: BTreeMap<String, Genre>,
    pub pages: Vec<PagePlaylist>,
    pub artists_by_name: Vec<usize>,
    pub albums_by_title: Vec<usize>,
    pub newest_albums: Vec<usize>,
    items: HashMap<Id, LibraryItem>,
    /// By [`normalize_artist_name`].
    artist_at: HashMap<String, usize>,
    /// Built at the first search.
    texts: OnceLock<SearchTexts>,
}

impl LibraryIndex {
    pub(crate) fn new(shelf: Arc<Shelf>, modified: u64) -> LibraryIndex {
        let releases = shelf.releases();
        let mut index = LibraryIndex {
            shelf: shelf.clone(),
            modified,
            albums: Vec::with_capacity(releases.len()),
            pages: build_page_playlists(releases),
            albums_by_title: (0..releases.len()).collect(),
            newest_albums: (0..releases.len()).collect(),
            ..LibraryIndex::default()
        };
        // Album artists come first: their spelling of a name is shown, and their albums are not mixed with appearances.
        let mut spellings = HashMap::new();
        for release in releases {
            index.add_album(release, &mut spellings);
        }
        for (album, release) in releases.iter().enumerate() {
            for song in &release.songs {
                index.add_song(album, song, &mut spellings);
            }
        }
        // Earlier versions made an artist's id of the whole text in the ALBUM record.
        for (release, album) in releases.iter().zip(&index.albums) {
            let id = artist_id(&release.listed_artist);
            index.items.entry(id).or_insert(LibraryItem::Artist(album.artists[0]));
        }
        index.artists_by_name = (0..index.artists.len()).collect();
        index.artists_by_name.sort_compact_by_key(|at| &index.artists[*at].folded);
        index.albums_by_title.sort_compact_by_cached_key(|at| fold(&releases[*at].title));
        index.newest_albums.sort_compact_by_key(|at| Reverse(releases[*at].added));
        index
    }

    fn add_album<'s>(
        &mut self,
        release: &'s AlbumRelease,
        spellings: &mut HashMap<&'s str, usize>,
    ) {
        let at = self.albums.len();
        let artists = self.add_artists(&release.artists, spellings);
        for artist in &artists {
            self.artists[*artist].is_album_artist = true;
            self.artists[*artist].albums.push(at);
        }
        let first = self.albums.last().map_or(0, |album| album.songs.end);
        self.albums.push(AlbumEntry { artists, songs: first..first + release.songs.len() });
        self.items.entry(release.id).or_insert(LibraryItem::Album(at));
    }

    fn add_song<'s>(
        &mut self,
        album: usize,
        song: &'s Song,
        spellings: &mut HashMap<&'s str, usize>,
    ) {
        let at = self.songs.len();
        let artists = match song.artists.is_empty() {
            true => self.albums[album].artists.clone(),
            false => self.add_artists(&song.artists, spellings),
        };
        for artist in &artists {
            let artist = &mut self.artists[*artist];
            artist.songs.push(at);
            if !artist.is_album_artist {
                push_if_absent(&mut artist.albums, album);
            }
        }
        for name in &song.genres {
            let new = || Genre { name: name.clone(), albums: Vec::new(), songs: Vec::new() };
            let genre = self.genres.entry(fold(name)).or_insert_with(new);
            push_if_absent(&mut genre.albums, album);
            push_if_absent(&mut genre.songs, at);
        }
        let content = song.track.content;
        let keeps_hash = song.id == song.id_without_position()
            && self.shelf.find_song(&content).is_some_and(|(_, first)| first.id == song.id);
        self.songs.push(SongEntry {
            id: if keeps_hash { content } else { song.id },
            album,
            artists,
        });
        self.items.entry(song.id).or_insert(LibraryItem::Song(at));
    }

    /// The artists with these names, each once. No names stand for the unknown artist.
    fn add_artists<'s>(
        &mut self,
        names: &'s [String],
        spellings: &mut HashMap<&'s str, usize>,
    ) -> Vec<usize> {
        let mut artists = Vec::new();
        for name in names.iter().map(String::as_str).chain(names.is_empty().then_some("")) {
            let at = *spellings.entry(name).or_insert_with(|| self.find_or_add_artist(name));
            if !artists.contains(&at) {
                artists.push(at);
            }
        }
        artists
    }

    fn find_or_add_artist(&mut self, name: &str) -> usize {
        let id = artist_id(name);
        let next = self.artists.len();
        let at = *self.artist_at.entry(normalize_artist_name(name)).or_insert(next);
        if at == next {
            let name = if name.is_empty() { "Unknown artist" } else { name }.to_owned();
            let folded = fold(&name);
            let albums = Vec::new();
            let songs = Vec::new();
            self.artists.push(Artist { id, name, folded, albums, is_album_artist: false, songs });
        }
        self.items.insert(id, LibraryItem::Artist(at));
        at
    }

    /// The item that an id names. Ids that earlier versions or earlier listings gave out are accepted too.
    pub(crate) fn find(&self, id: &Id) -> Option<LibraryItem> {
        self.items.get(id).or_else(|| self.items.get(&self.shelf.find_song(id)?.1.id)).copied()
    }

    pub(crate) fn find_song(&self, id: &Id) -> Option<usize> {
        match self.find(id)? {
            LibraryItem::Song(song) => Some(song),
            _ => None,
        }
    }

    pub(crate) fn find_artist(&self, name: &str) -> Option<usize> {
        match self.find(&artist_id(name)) {
            Some(LibraryItem::Artist(artist)) => Some(artist),
            _ => self.artist_at.get(&normalize_artist_name(name)).copied(),
        }
    }

    pub(crate) fn find_genre(&self, name: &str) -> Option<&Genre> {
        self.genres.get(&fold(name))
    }

    /// The id under which stars and playlists store an item.
    pub(crate) fn storage_key(&self, item: LibraryItem) -> Id {
        match item {
            LibraryItem::Artist(artist) => self.artists[artist].id,
            LibraryItem::Album(album) => self.release(album).id,
            LibraryItem::Song(song) => self.song(song).id,
        }
    }

    pub(crate) fn release(&self, album: usize) -> &AlbumRelease {
        &self.shelf.releases()[album]
    }

    pub(crate) fn song(&self, song: usize) -> &Song {
        let album = self.songs[song].album;
        &self.release(album).songs[song - self.albums[album].songs.start]
    }

    /// The album that a song or album id leads to.
    pub(crate) fn album_of(&self, item: LibraryItem) -> Option<usize> {
        match item {
            LibraryItem::Artist(_) => None,
            LibraryItem::Album(album) => Some(album),
            LibraryItem::Song(song) => Some(self.songs[song].album),
        }
    }

    /// The content of an item's picture. An artist has the cover of an album.
    pub(crate) fn cover(&self, item: LibraryItem) -> Option<Id> {
        match item {
            LibraryItem::Artist(artist) => self.first_cover(&self.artists[artist].albums),
            _ => self.release(self.album_of(item)?).cover,
        }
    }

    pub(crate) fn first_cover(&self, albums: &[usize]) -> Option<Id> {
        albums.iter().find_map(|album| self.release(*album).cover)
    }

    /// The songs of these albums, in order.
    pub(crate) fn songs_of_albums(&self, albums: &[usize]) -> Vec<usize> {
        albums.iter().flat_map(|album| self.albums[*album].songs.clone()).collect()
    }

    pub(crate) fn search_texts(&self) -> &SearchTexts {
        self.texts.get_or_init(|| {
            let albums = self.shelf.releases().iter();
            let tracks = self.shelf.songs().map(|(_, song)| &song.track);
            SearchTexts {
                albums: albums.map(|album| [fold(&album.title), fold(&album.artist)]).collect(),
                songs: tracks.map(|track| [fold(&track.title), fold(&track.artist)]).collect(),
            }
        })
    }
}

fn artist_id(name: &str) -> Id {
    Id::hash(&[b"artist", name.as_bytes()])
}

/// Accents and punctuation are kept: `MØ` and `M.O` are different artists.
fn normalize_artist_name(name: &str) -> String {
    name.trim().to_lowercase().nfc().collect()
}

/// Appends to an ascending list, unless it already has the value.
fn push_if_absent(list: &mut Vec<usize>, value: usize) {
    if list.last() != Some(&value) {
        list.push(value);
    }
}

fn build_page_playlists(releases: &[AlbumRelease]) -> Vec<PagePlaylist> {
    let mut pages: BTreeMap<String, Vec<usize>> = BTreeMap::new();
    for (at, release) in releases.iter().enumerate() {
        let name = if release.page.is_root() { ".".to_owned() } else { release.page.to_host() };
        pages.entry(name).or_default().push(at);
    }
    let list = |(name, albums): (String, Vec<usize>)| PagePlaylist {
        id: Id::hash(&[b"page", name.as_bytes()]),
        name,
        albums,
    };
    pages.into_iter().map(list).collect()
}
