//! A change of music records, as voters see it.

use djdns_base::id::Id;
use djdns_page::name::Owner;
use serde::{Deserialize, Serialize};

use crate::totals::ChangeCounts;

/// Changes of music records, as albums.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct MusicChange {
    /// The number of names whose music records change.
    pub names: usize,
    /// The first albums: removed, then changed, then added.
    pub albums: Vec<AlbumChange>,
    /// The numbers of all albums.
    pub totals: ChangeCounts,
    /// The number of songs in added albums.
    pub added_songs: usize,
    /// The first changed name that belongs to none of the albums, and the number of further names.
    pub other_names: Option<(Owner, usize)>,
    /// The number of new files that no album shows.
    pub stray_files: usize,
    /// The number of songs that new albums refer to and that the change does not contain.
    pub missing_songs: usize,
    /// The first changed and added albums, with their songs.
    pub playable: Vec<ProposedAlbum>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AlbumChange {
    pub title: String,
    pub artist: String,
    pub action: AlbumAction,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum AlbumAction {
    Add { songs: usize },
    Remove { songs: usize },
    Edit(Box<AlbumEdit>),
}

/// The changes of an album that stays.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct AlbumEdit {
    /// The numbers of songs. A changed song is a renamed song.
    pub songs: ChangeCounts,
    /// The titles of the first added and removed songs.
    pub added: Vec<String>,
    pub removed: Vec<String>,
    /// The first renamed songs, before and after. They have the artist if that changes.
    pub renamed: Vec<(String, String)>,
    pub is_cover_new: bool,
    /// The earlier title and artist, if they change.
    pub old_title: Option<String>,
    pub old_artist: Option<String>,
}

/// An album in a proposal.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedAlbum {
    pub title: String,
    pub artist: String,
    /// The content of its cover.
    pub cover: Option<Id>,
    pub songs: Vec<ProposedSong>,
    /// The number of songs that are not listed.
    pub more: usize,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ProposedSong {
    pub content: Id,
    pub title: String,
    pub artist: String,
    pub seconds: u32,
}
