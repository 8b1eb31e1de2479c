//! Serves music to players: audio files, M3U playlists and the Subsonic API.

pub mod gateway;
mod playlist;
mod server;
pub mod subsonic;
