//! Music: the albums and tracks that pages list (C1).
//!
//! | part | module |
//! |---|---|
//! | the library of all pages | [`library`] |
//! | media types and file suffixes | `formats` |
//! | finding text as people type it | `search` |
//! | TRACK and ALBUM records | `page::rdata::track`, `page::rdata::album` |
//! | the server for players, playlists, the Subsonic API | `http::music` |
//! | transfer and storage of the audio files | `content`, `store::content` |

pub(crate) mod formats;
pub mod library;
pub(crate) mod search;
