//! Music that pages list: albums and tracks, their files on this machine, and players.
//!
//! The actions are methods of [`Client`], beginning with [`Client::music`] and [`Client::add_music`].

mod add;
pub(crate) mod catalog;
mod copies;
mod file_name;
mod files;
mod folders;
mod import;
mod listing;
mod lookup;
mod storing;
pub(crate) mod tags;
mod unlist;
mod walk;

use std::collections::BTreeSet;

pub use add::AddOptions;
pub use catalog::Selection;

pub use super::api::{Album, Catalog, Download, PlayerLogin, Track, TrackState};

use crate::client::{Client, ClientError, Result};

/// The result of comparing stored tracks with their hashes.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Verification {
    /// The tracks that match.
    pub correct: Vec<Track>,
    /// The tracks that are damaged on disk. [`Client::fetch_track`] repairs them.
    pub damaged: Vec<Track>,
}

impl Client {
    /// Downloads a track from the peers that have it, unless it is on this machine. An interrupted download resumes.
    ///
    /// # Errors
    /// If no peer delivers it, or it does not fit.
    pub fn fetch_track(&mut self, track: &Track) -> Result<Download> {
        self.call(super::calls::FetchContent { content: track.hash })
    }

    /// Passes the bytes of a downloaded track to `write`, in order. Pieces that are damaged on disk are downloaded
    /// again.
    ///
    /// # Errors
    /// The error of `write`, or if the disk damages the track repeatedly.
    pub fn read_track(
        &mut self,
        track: &Track,
        download: &Download,
        write: &mut dyn FnMut(&[u8]) -> Result<()>,
    ) -> Result<()> {
        let mut at = 0;
        let mut was_damaged = false;
        while at < download.size {
            let bytes = self.call(super::calls::ReadContent { content: track.hash, at })?;
            if bytes.0.is_empty() {
                if was_damaged {
                    let title = &track.title;
                    return Err(ClientError::refused(format!(
                        "{title} is damaged on disk again after a new download"
                    )));
                }
                was_damaged = true;
                self.fetch_track(track)?;
            }
            write(&bytes.0)?;
            at += bytes.0.len() as u64;
        }
        Ok(())
    }

    /// Compares the stored tracks of an album or track with their hashes. Without a name, compares all stored tracks.
    ///
    /// # Errors
    /// As [`Client::find_music`], or if the named music is not on this machine.
    pub fn verify_music(&mut self, name: Option<&str>) -> Result<Verification> {
        let mut tracks = match name {
            Some(name) => self.find_music(name)?.tracks,
            None => {
                let Catalog { albums, unlisted, .. } = self.music(None)?;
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
                && self.call(super::calls::VerifyContent { content: track.hash })?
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
    ///
    /// # Errors
    /// As [`Client::find_music`], or if it is not on this machine.
    pub fn pin_music(&mut self, name: &str, pin: bool) -> Result<Vec<Track>> {
        let mut tracks = self.find_music(name)?.tracks;
        tracks.retain(|track| track.state != TrackState::Absent);
        if tracks.is_empty() {
            return Err(not_stored_error(name));
        }
        tracks.iter().try_for_each(|track| {
            self.call(super::calls::PinContent { content: track.hash, pin })
        })?;
        Ok(tracks)
    }

    /// Returns how a music player signs in.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn music_player(&mut self) -> Result<PlayerLogin> {
        self.call(super::calls::ReadPlayerLogin)
    }
}

fn not_stored_error(name: &str) -> ClientError {
    ClientError::not_found(format!("`{name}` is not on this machine"))
}
