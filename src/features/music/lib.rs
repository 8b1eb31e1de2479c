//! Music that pages list: albums, tags, copies on other machines, and the server for players (C1).
//!
//! It does not know how pieces travel between nodes, nor sites or the gateway.
//!
//! | part | module |
//! |---|---|
//! | the library of all pages | [`library`] |
//! | media types and file suffixes | `formats` |
//! | an album as a page lists it, and the tags of its tracks | `album`, `details` |
//! | the library by artist, genre and id, for players | `index` |
//! | stars, play counts, playlists and the play queue | `listening` |
//! | adding files: albums in folders, merging with listed albums, records and names | `discs`, `grouping`, `merge`, `layout`, `entries` |
//! | repeating a failed change of an album | `intent` |
//! | finding text as people type it | `search` |
//! | TRACK, ALBUM and TAGS records | `page::rdata::track`, `page::rdata::album`, `page::rdata::tags` |
//! | the server for players, playlists, the Subsonic API | `http` |
//! | transfer and storage of the audio files | `content`, `store::content` |

#![warn(clippy::unwrap_used, unreachable_pub)]

mod album;
pub mod api;
pub mod calls;
pub mod cli;
pub mod client;
mod console;
mod correction;
pub mod daemon;
mod details;
mod discs;
mod entries;
mod formats;
mod grouping;
mod handlers;
mod hooks;
pub mod http;
mod identity;
mod index;
mod intent;
mod layout;
mod library;
mod limits;
mod listening;
mod merge;
pub mod node;
mod peers;
mod search;
mod text;

pub use self::hooks::FEATURE;
