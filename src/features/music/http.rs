//! Serves music to players: audio files, M3U playlists and the Subsonic API.

pub(crate) mod access;
pub mod gateway;
mod playlist;
pub(crate) mod server;
pub mod subsonic;
