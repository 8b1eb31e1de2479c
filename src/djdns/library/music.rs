//! The documented methods for music.

use std::path::PathBuf;

use super::Client;
use crate::client::{
    ClientError, ProposeOptions, ProposedBatch, Result,
    music::{AddOptions, Catalog, Download, PlayerLogin, Selection, Track, Verification},
};

impl Client {
    /// Downloads a track from the peers that have it, unless it is on this machine. An interrupted download resumes.
    ///
    /// # Errors
    /// If no peer delivers it, or it does not fit.
    pub fn fetch_track(&mut self, track: &Track) -> Result<Download> {
        djdns_music::client::fetch_track(&mut self.0, track).map_err(ClientError::into_variant)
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
        djdns_music::client::read_track(&mut self.0, track, download, write)
            .map_err(ClientError::into_variant)
    }

    /// Compares the stored tracks of an album or track with their hashes. Without a name, compares all stored tracks.
    ///
    /// # Errors
    /// As `find_music`, or if the named music is not on this machine.
    pub fn verify_music(&mut self, name: Option<&str>) -> Result<Verification> {
        djdns_music::client::verify_music(&mut self.0, name).map_err(ClientError::into_variant)
    }

    /// Pins or unpins an album or track. Pinned tracks are kept when disk space is needed. Returns the affected tracks.
    ///
    /// # Errors
    /// As `find_music`, or if it is not on this machine.
    pub fn pin_music(&mut self, name: &str, pin: bool) -> Result<Vec<Track>> {
        djdns_music::client::pin_music(&mut self.0, name, pin).map_err(ClientError::into_variant)
    }

    /// Returns how a music player signs in.
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn music_player(&mut self) -> Result<PlayerLogin> {
        djdns_music::client::music_player(&mut self.0).map_err(ClientError::into_variant)
    }

    /// Stores music files, and proposes to list them in a page. Folders are searched, and notes name the tracks.
    ///
    /// Files join the album that the page lists, or that an open proposal would list. A file replaces the track at its disc
    /// and number. That needs consent, by [`AddOptions::yes`] or from the [`Ui`](crate::client::Ui).
    ///
    /// Returns `None` if there is nothing to propose or vote on. Albums without a free slot are stored but not proposed:
    /// see [`ProposedBatch::left_out`].
    ///
    /// # Errors
    /// If a file cannot be read or is not music. Otherwise as [`Client::propose`].
    pub fn add_music(
        &mut self,
        page: &str,
        paths: &[PathBuf],
        options: &AddOptions,
    ) -> Result<Option<ProposedBatch>> {
        djdns_music::client::add::add_music(&mut self.0, page, paths, options)
            .map_err(ClientError::into_variant)
    }

    /// Stores and serves music files without proposing them. Returns their records as lines of a zone file.
    ///
    /// # Errors
    /// If a file cannot be read or is not music.
    pub fn store_music(&mut self, paths: &[PathBuf]) -> Result<Vec<String>> {
        djdns_music::client::add::store_music(&mut self.0, paths).map_err(ClientError::into_variant)
    }

    /// Lists the music of one page, or of all pages.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn music(&mut self, page: Option<&str>) -> Result<Catalog> {
        djdns_music::client::catalog::music(&mut self.0, page).map_err(ClientError::into_variant)
    }

    /// Finds an album or track by its title, or by the first six or more digits of its id or hash.
    ///
    /// Case, accents and punctuation are ignored unless they tell titles apart. Words of the artist or album may be added
    /// to the title, in any order.
    ///
    /// # Errors
    /// If nothing matches, or more than one album or track.
    pub fn find_music(&mut self, name: &str) -> Result<Selection> {
        djdns_music::client::catalog::find_music(&mut self.0, name)
            .map_err(ClientError::into_variant)
    }

    /// Deletes an album or track from this machine, also if it is the last copy. Returns the deleted tracks.
    ///
    /// A machine that keeps the page's music takes no copy of these tracks, until `fetch_track` fetches them.
    ///
    /// # Errors
    /// As `find_music`, or if it is not on this machine.
    pub fn forget_music(&mut self, name: &str) -> Result<Vec<Track>> {
        djdns_music::client::copies::forget_music(&mut self.0, name)
            .map_err(ClientError::into_variant)
    }

    /// Makes this node help to keep `copies` copies of a page's music among the connected nodes. 0 copies ends that.
    ///
    /// `max_size` limits the bytes that this node stores for it; 0 means no limit, and `None` the limit that was chosen before. Copies
    /// beyond the limit are deleted if a peer has them too. Returns the limit that applies.
    ///
    /// # Errors
    /// If the page is not on this machine.
    pub fn keep_music(&mut self, page: &str, copies: usize, max_size: Option<u64>) -> Result<u64> {
        djdns_music::client::copies::keep_music(&mut self.0, page, copies, max_size)
            .map_err(ClientError::into_variant)
    }

    /// Proposes to delete the TRACK, ALBUM and TAGS records of an album. Other records at its names stay, and so do the
    /// files.
    ///
    /// # Errors
    /// As `find_music` and [`Client::propose`], or if the name is a track's.
    pub fn unlist_album(&mut self, name: &str, options: &ProposeOptions) -> Result<ProposedBatch> {
        djdns_music::client::unlist::unlist_album(&mut self.0, name, options)
            .map_err(ClientError::into_variant)
    }
}
