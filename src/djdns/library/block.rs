//! The documented methods for blocking.

use std::time::Duration;

use super::Client;
use crate::client::{BlockChange, BlockList, Blocking, ClientError, Name, Result, Timestamp};

impl Client {
    /// Returns what the daemon blocks, and the state of its lists. Without a daemon, it returns what is stored.
    ///
    /// # Errors
    /// If the daemon cannot be reached, or the configuration is invalid.
    pub fn blocking(&mut self) -> Result<Blocking> {
        self.0.blocking().map_err(ClientError::into_variant)
    }

    /// Blocks a name and the names below it, in place of an exception for that name.
    ///
    /// Like the other changes, it is saved in the configuration, and a running daemon has applied it when the method returns.
    ///
    /// ```
    /// use djdns::client::{Client, Name, Options};
    ///
    /// # let dir = tempfile::tempdir()?;
    /// # let (data, settings) = (dir.path().join("data"), dir.path().join("djdns.toml"));
    /// # std::fs::write(&settings, "")?;
    /// let mut client = Client::new(Options::default().data_dir(data).config_file(settings));
    /// let name = Name::parse("ads.example")?;
    /// client.block_name(&name)?;
    /// assert_eq!(client.blocking()?.names, [name]);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// If the configuration cannot be written, or the daemon refuses it.
    pub fn block_name(&mut self, name: &Name) -> Result<BlockChange> {
        self.0.block_name(name).map_err(ClientError::into_variant)
    }

    /// Allows a name and the names below it, whatever the lists say. It replaces a block of that name.
    ///
    /// # Errors
    /// As [`Client::block_name`].
    pub fn allow_name(&mut self, name: &Name) -> Result<BlockChange> {
        self.0.allow_name(name).map_err(ClientError::into_variant)
    }

    /// Adds the blocklist of a URL or a path. The daemon fetches it first, which may take minutes.
    ///
    /// Without a daemon, a file is checked here, and a URL is fetched at the next start.
    ///
    /// # Errors
    /// If the list cannot be used. Nothing is saved then. Otherwise as [`Client::block_name`].
    pub fn add_block_list(&mut self, source: &str) -> Result<BlockChange> {
        self.0.add_block_list(source).map_err(ClientError::into_variant)
    }

    /// Removes a blocklist by its source or its id, or else the block or the exception of a name.
    ///
    /// # Errors
    /// If the configuration has no such entry, or as [`Client::block_name`].
    pub fn remove_block(&mut self, entry: &str) -> Result<BlockChange> {
        self.0.remove_block(entry).map_err(ClientError::into_variant)
    }

    /// Updates all blocklists now. A list that fails has a [`BlockList::fault`], and keeps its earlier version.
    ///
    /// # Errors
    /// If no daemon runs.
    pub fn update_block_lists(&mut self) -> Result<Vec<BlockList>> {
        self.0.update_block_lists().map_err(ClientError::into_variant)
    }

    /// Suspends all blocks for this long from now, and returns the end of the pause.
    ///
    /// # Errors
    /// If no daemon runs, or the duration is below a second or above seven days.
    pub fn pause_blocking(&mut self, duration: Duration) -> Result<Timestamp> {
        self.0.pause_blocking(duration).map_err(ClientError::into_variant)
    }

    /// Ends a pause. Returns whether there was one.
    ///
    /// # Errors
    /// If no daemon runs.
    pub fn resume_blocking(&mut self) -> Result<bool> {
        self.0.resume_blocking().map_err(ClientError::into_variant)
    }
}
