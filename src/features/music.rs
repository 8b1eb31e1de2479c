//! Music: the albums and tracks that pages list (C1).
//!
//! | part | module |
//! |---|---|
//! | the library of all pages | [`library`] |
//! | media types and file suffixes | `formats` |
//! | an album as a page lists it, and the tags of its tracks | `album`, `details` |
//! | the library by artist, genre and id, for players | `index` |
//! | stars, play counts, playlists and the play queue | `listening` |
//! | adding files: albums in folders, merging with listed albums, records and names | `discs`, `grouping`, `merge`, `layout`, `entries` |
//! | finding text as people type it | `search` |
//! | TRACK, ALBUM and TAGS records | `page::rdata::track`, `page::rdata::album`, `page::rdata::tags` |
//! | the server for players, playlists, the Subsonic API | `http` |
//! | transfer and storage of the audio files | `content`, `store::content` |

pub(crate) mod album;
pub(crate) mod api;
pub(crate) mod calls;
pub(crate) mod cli;
#[warn(missing_docs)]
pub mod client;
pub(crate) mod console;
pub(crate) mod correction;
pub(crate) mod daemon;
pub(crate) mod details;
pub(crate) mod discs;
pub(crate) mod entries;
pub(crate) mod formats;
pub(crate) mod grouping;
pub(crate) mod handlers;
pub(crate) mod http;
pub(crate) mod identity;
pub(crate) mod index;
pub(crate) mod layout;
pub(crate) mod library;
pub(crate) mod limits;
pub(crate) mod listening;
pub(crate) mod merge;
pub(crate) mod node;
mod peers;
pub(crate) mod search;
pub(crate) mod text;
