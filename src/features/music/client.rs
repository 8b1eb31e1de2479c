//! Music that pages list: albums and tracks, their files on this machine, and players.
//!
//! The actions are methods of [`Client`], beginning with `music` and `add_music`.

pub mod add;
pub mod catalog;
pub mod copies;
mod file_name;
pub(crate) mod files;
mod folders;
pub(crate) mod import;
mod listing;
pub(crate) mod lookup;
pub(crate) mod retry;
mod storing;
pub mod tags;
pub mod unlist;
mod walk;

use std::collections::BTreeSet;

pub use add::AddOptions;
pub use catalog::Selection;
use djdns_api::control::calls::content::ReadContent;
use djdns_client::{Client, ClientError, Result};

pub use super::api::{Album, Catalog, Download, PlayerLogin, Track, TrackState};
use crate::client::catalog::{find_music, music};

/// The result of comparing stored tracks with their hashes.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Verification {
    /// The tracks that match.
    pub correct: Vec<Track>,
    /// The tracks that are damaged on disk. [`fetch_track`] repairs them.
    pub damaged: Vec<Track>,
}

/// Downloads a track from the peers that have it, unless it is on this machine. An interrupted download resumes.
pub fn fetch_track(client: &mut Client, track: &Track) -> Result<Download> {
    client.call(super::calls::FetchContent { content: track.hash })
}

/// Passes the bytes of a downloaded track to `write`, in order. Pieces that are damaged on disk are downloaded
/// again.
pub fn read_track(
    client: &mut Client,
    track: &Track,
    download: &Download,
    write: &mut dyn FnMut(&[u8]) -> Result<()>,
) -> Result<()> {
    let mut at = 0;
    let mut was_damaged = false;
    while at < download.size {
        let bytes = client.call(ReadContent { content: track.hash, at })?;
        if bytes.0.is_empty() {
            if was_damaged {
                let title = &track.title;
                return Err(ClientError::refused(format!(
                    "{title} is damaged on disk again after a new download"
                )));
            }
            was_damaged = true;
            fetch_track(client, track)?;
        }
        write(&bytes.0)?;
        at += bytes.0.len() as u64;
    }
    Ok(())
}

/// Compares the stored tracks of an album or track with their hashes. Without a name, compares all stored tracks.
pub fn verify_music(client: &mut Client, name: Option<&str>) -> Result<Verification> {
    let mut tracks = match name {
        Some(name) => find_music(client, name)?.tracks,
        None => {
            let Catalog { albums, unlisted, .. } = music(client, None)?;
            albums.into_iter().flat_map(|album| album.tracks).chain(unlisted).collect()
        }
    };
    tracks.retain(Track::is_stored);
    if let Some(name) = name.filter(|_| tracks.is_empty()) {
        return Err(not_stored_error(name));
    }
    let mut verification = Verification::default();
    let mut damaged = BTreeSet::new();
    for track in tracks {
        // A damaged file is set aside, and another album may list it too.
        if !damaged.contains(&track.hash)
            && client.call(super::calls::VerifyContent { content: track.hash })?
        {
            verification.correct.push(track);
        } else {
            damaged.insert(track.hash);
            verification.damaged.push(track);
        }
    }
    Ok(verification)
}

/// Pins or unpins an album or track. Pinned tracks are kept when disk space is needed. Returns the affected tracks.
pub fn pin_music(client: &mut Client, name: &str, pin: bool) -> Result<Vec<Track>> {
    let mut tracks = find_music(client, name)?.tracks;
    tracks.retain(|track| track.state != TrackState::Absent);
    if tracks.is_empty() {
        return Err(not_stored_error(name));
    }
    tracks
        .iter()
        .try_for_each(|track| client.call(super::calls::PinContent { content: track.hash, pin }))?;
    Ok(tracks)
}

/// Returns how a music player signs in.
pub fn music_player(client: &mut Client) -> Result<PlayerLogin> {
    client.call(super::calls::ReadPlayerLogin)
}

fn not_stored_error(name: &str) -> ClientError {
    ClientError::not_found(format!("`{name}` is not on this machine"))
}
