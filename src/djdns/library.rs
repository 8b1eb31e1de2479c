//! The documented [`Client`]. It has the list of features, and forwards each method to the core's client or to a feature.

mod agents;
mod block;
mod clubs;
mod gateway;
mod keys;
mod music;
mod names;
mod node;
mod pages;
mod queries;
mod services;
mod sites;
mod system;
mod updates;
mod votes;

use crate::{
    FEATURES,
    client::{Options, Ui},
};

/// A handle to the node of one data directory, and to the user's identity keys.
///
/// The client connects with its first request: to the daemon if one runs, or else by opening the data directory in this
/// process. In that case it holds the directory's lock until it is dropped or [`Client::disconnect`] is called. If the daemon
/// has closed the connection during a pause, the next request connects again. No request is sent twice. All methods block.
pub struct Client(djdns_client::Client);

impl Client {
    /// Creates a client with the [`Silent`](crate::client::Silent) user interface. Opens nothing yet.
    ///
    /// ```
    /// use djdns::client::{Client, Options};
    ///
    /// let client = Client::new(Options::default().data_dir("/srv/djdns"));
    /// assert_eq!(client.data_dir()?, std::path::Path::new("/srv/djdns"));
    /// # Ok::<(), djdns::client::ClientError>(())
    /// ```
    pub fn new(options: Options) -> Client {
        Client(djdns_client::Client::new(FEATURES, options))
    }

    /// Sets the user interface for passphrases, confirmations, notes and progress.
    ///
    /// ```
    /// use djdns::client::{Client, Options, Ui};
    ///
    /// struct Log;
    ///
    /// impl Ui for Log {
    ///     fn note(&self, message: &str) {
    ///         eprintln!("{message}");
    ///     }
    /// }
    ///
    /// let client = Client::new(Options::default()).with_ui(Log);
    /// ```
    #[must_use]
    pub fn with_ui(self, ui: impl Ui + 'static) -> Client {
        Client(self.0.with_ui(ui))
    }
}
