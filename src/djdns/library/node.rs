//! The documented methods for the node.

use std::{
    io::{Read, Write},
    path::{Path, PathBuf},
};

use super::Client;
#[cfg(doc)]
use crate::client::ErrorKind;
use crate::client::{
    BackupContents, BackupOptions, Beacon, ClientError, ConfigCheck, Connected, EffectiveConfig,
    Id, Identity, JoinRequest, Log, MemberMachines, Name, Options, PageSelector, Peers, Proposal,
    ProposeOptions, PublicKey, RestoreOptions, Restored, Result, StartedDaemon, Stats, Status,
};

impl Client {
    /// Starts `program serve` for this client's data directory, now and at each login, and waits until it runs.
    ///
    /// `program` is the path of the `djdns` executable. On Linux this installs a systemd user service or, without systemd,
    /// an autostart entry of the desktop. macOS gets a launch agent, and Windows a value in the user's `Run` key.
    ///
    /// # Errors
    /// If another daemon is already set up to start in this way, or this client means the system's service, or the
    /// daemon does not start. The error then has the daemon's own message.
    pub fn start_daemon(&mut self, program: &Path) -> Result<StartedDaemon> {
        self.0.start_daemon(program).map_err(ClientError::into_variant)
    }

    /// The files that start this client's daemon and `djdns watch` at login. On Windows, values in the registry.
    ///
    /// # Errors
    /// If the configuration is invalid, or the user has no home directory.
    pub fn login_entries(&self) -> Result<Vec<PathBuf>> {
        self.0.login_entries().map_err(ClientError::into_variant)
    }

    /// Removes the [`Client::login_entries`], and returns them.
    ///
    /// A running daemon continues to run. The `djdns watch` of the login ends with the daemon, or within a minute.
    ///
    /// # Errors
    /// If an entry cannot be removed.
    pub fn remove_login_entries(&self) -> Result<Vec<PathBuf>> {
        self.0.remove_login_entries().map_err(ClientError::into_variant)
    }

    /// Writes a backup to a new file that only the user can read. The file appears when it is complete.
    ///
    /// # Errors
    /// If the data directory is empty or unreadable, or the file exists or cannot be written. A backup of damaged data is
    /// written, but is an error too. Neither it nor one that lacks an identity key of the earlier backup replaces a file: it is written
    /// to `FILE.incomplete`.
    pub fn backup(&mut self, file: &Path, options: &BackupOptions) -> Result<BackupContents> {
        self.0.backup(file, options).map_err(ClientError::into_variant)
    }

    /// Writes a backup to a stream. `name` stands for the stream in errors.
    ///
    /// # Errors
    /// If the data directory is empty or unreadable, or `out` fails. A backup of damaged data is written, but is an error too.
    pub fn backup_to(
        &mut self,
        name: &Path,
        out: &mut dyn Write,
        options: &BackupOptions,
    ) -> Result<BackupContents> {
        self.0.backup_to(name, out, options).map_err(ClientError::into_variant)
    }

    /// Proposes a BEACON record for this node at a name of a page, in place of this node's older beacon there.
    ///
    /// # Errors
    /// If no address of this node is known, or as [`Client::propose`].
    pub fn publish_beacon(
        &mut self,
        page: &str,
        name: &str,
        options: &ProposeOptions,
    ) -> Result<Proposal> {
        self.0.publish_beacon(page, name, options).map_err(ClientError::into_variant)
    }

    /// Returns this node's beacon. Without a daemon it has only the short form.
    ///
    /// # Errors
    /// If the node cannot be reached, or has no usable key.
    pub fn beacon(&mut self) -> Result<Beacon> {
        self.0.beacon().map_err(ClientError::into_variant)
    }

    /// Returns this node's beacon, and requires its long form.
    ///
    /// # Errors
    /// As [`Client::beacon`], and with the cause if no address of this node is known.
    pub fn long_beacon(&mut self) -> Result<Beacon> {
        self.0.long_beacon().map_err(ClientError::into_variant)
    }

    /// Checks a configuration file and the files that it names. `None` checks the file that this client reads.
    ///
    /// # Errors
    /// The first error in the file, or the settings that would have no effect.
    pub fn check_config(&self, file: Option<&Path>) -> Result<ConfigCheck> {
        self.0.check_config(file).map_err(ClientError::into_variant)
    }

    /// Returns all settings with their values and sources.
    ///
    /// # Errors
    /// If the configuration is invalid.
    pub fn effective_config(&self) -> Result<EffectiveConfig> {
        self.0.effective_config().map_err(ClientError::into_variant)
    }

    /// Removes all answers of upstream resolvers from the daemon's cache, and returns their number.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if the daemon cannot be reached.
    pub fn flush_cache(&mut self) -> Result<u64> {
        self.0.flush_cache().map_err(ClientError::into_variant)
    }

    /// Removes the answers for one name from the daemon's cache, and those whose aliases pass it. Returns their number.
    ///
    /// # Errors
    /// As [`Client::flush_cache`].
    pub fn flush_cached_name(&mut self, name: &Name) -> Result<u64> {
        self.0.flush_cached_name(name).map_err(ClientError::into_variant)
    }

    /// Stops the daemon of this client's data directory, and waits until it has ended.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if this user may not stop the daemon, or it has not ended after half a minute.
    pub fn stop_daemon(&mut self) -> Result<()> {
        self.0.stop_daemon().map_err(ClientError::into_variant)
    }

    /// Asks the daemon to read its configuration again, and does not wait for it. The daemon logs the result.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if this user may not ask the daemon.
    pub fn reload_config(&mut self) -> Result<()> {
        self.0.reload_config().map_err(ClientError::into_variant)
    }

    /// Confirms this machine's clock after it jumped ahead by more than a day, so that seals are dated by it.
    ///
    /// Returns the confirmed time in seconds since 1970 (UTC).
    ///
    /// # Errors
    /// If the node cannot be reached.
    pub fn confirm_clock(&mut self) -> Result<u64> {
        self.0.confirm_clock().map_err(ClientError::into_variant)
    }

    /// Returns the counters of the running daemon.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if the daemon cannot be reached.
    pub fn stats(&mut self) -> Result<Stats> {
        self.0.stats().map_err(ClientError::into_variant)
    }

    /// Returns the newest log lines, of which the daemon keeps a thousand.
    ///
    /// # Errors
    /// As [`Client::stats`].
    pub fn logs(&mut self) -> Result<Log> {
        self.0.logs().map_err(ClientError::into_variant)
    }

    /// Waits for log lines after the position [`Log::next`]. Returns no lines if none is logged for a while.
    ///
    /// # Errors
    /// Of kind [`ErrorKind::Unreachable`] if the daemon has stopped.
    pub fn wait_for_logs(&mut self, next: u64) -> Result<Log> {
        self.0.wait_for_logs(next).map_err(ClientError::into_variant)
    }

    /// Returns the peers of the running daemon.
    ///
    /// # Errors
    /// [`ClientError::NoDaemon`], or if the daemon cannot be reached.
    pub fn peers(&mut self) -> Result<Peers> {
        self.0.peers().map_err(ClientError::into_variant)
    }

    /// Connects the running daemon to another node, and remembers that node.
    ///
    /// `to` is a beacon, an address, a host name, the name of a BEACON record, or the key or key prefix of a known node.
    ///
    /// # Errors
    /// If `to` is malformed, no daemon runs, or the node cannot be reached.
    pub fn connect(&mut self, to: &str) -> Result<Connected> {
        self.0.connect(to).map_err(ClientError::into_variant)
    }

    /// Confirms that no other node has later changes of a page that this node seals alone. After a restore the node then
    /// seals the page without waiting for a peer, and a copied data directory signs it without an answer about the old machine.
    /// Returns whether it had been waiting.
    ///
    /// # Errors
    /// If other nodes seal the page too, this node knows of seals that it lacks, or the disk fails.
    pub fn confirm_page(&mut self, page: &PageSelector) -> Result<bool> {
        self.0.confirm_page(page).map_err(ClientError::into_variant)
    }

    /// Lets this node sign the seals of a page without the machines that it waits for, after it has replaced a lost machine with
    /// many seats. Returns whether it had been waiting.
    ///
    /// The page forks if the lost machine has signed a seal that this node lacks.
    ///
    /// # Errors
    /// If the page is not here, or the disk fails.
    pub fn accept_fork_risk(&mut self, page: &PageSelector) -> Result<bool> {
        self.0.accept_fork_risk(page).map_err(ClientError::into_variant)
    }

    /// Restores a backup file. Existing keys and settings are never replaced.
    ///
    /// # Errors
    /// If the backup is damaged, or the data directory has more than the demonstration. Then nothing changes.
    pub fn restore(&mut self, file: &Path, options: &RestoreOptions) -> Result<Restored> {
        self.0.restore(file, options).map_err(ClientError::into_variant)
    }

    /// Restores a backup from a stream. `name` stands for the stream in messages.
    ///
    /// # Errors
    /// As [`Client::restore`].
    pub fn restore_from(
        &mut self,
        name: &Path,
        from: &mut dyn Read,
        options: &RestoreOptions,
    ) -> Result<Restored> {
        self.0.restore_from(name, from, options).map_err(ClientError::into_variant)
    }

    /// Stores the key of a [recovery code](Client::recovery_code), for a page that this machine trusts. The key has no
    /// passphrase. [`Client::restore_member`] is the next step.
    ///
    /// # Errors
    /// If the text is no recovery code, or if the page is here and the key is not a member. No key is stored then.
    pub fn recover_key(&mut self, page: Id, recovery_code: &str) -> Result<Identity> {
        self.0.recover_key(page, recovery_code).map_err(ClientError::into_variant)
    }

    /// Makes this machine a machine of a member whose key is here. This needs no vote.
    ///
    /// `lost` are the member's [machines](Client::machines) that are gone for good. This machine takes over the sealing only
    /// from a lost machine, or if no machine seals for the member. If a lost machine still runs, the page can fork.
    /// The answer also holds for the member's other pages. The call waits up to 10 s for the subpages of this page.
    ///
    /// # Errors
    /// If no peer confirms that this machine has the newest state of the page. Otherwise as [`Client::add_this_machine`].
    pub fn restore_member(
        &mut self,
        page: Id,
        member: PublicKey,
        lost: &[PublicKey],
    ) -> Result<MemberMachines> {
        self.0.restore_member(page, member, lost).map_err(ClientError::into_variant)
    }

    /// The members of a page who have this name. Empty if the page has not arrived.
    pub fn namesakes(&mut self, page: Id, name: &str) -> Vec<PublicKey> {
        self.0.namesakes(page, name)
    }

    /// Asks the members to replace the lost key of a member with the key named `key`. Default: the user's only key, or a new key.
    ///
    /// [`Client::wait_for_admission`] waits for the decision.
    ///
    /// # Errors
    /// If `lost` is not a member, or the vote cannot succeed without that key. Otherwise as [`Client::request_to_join`].
    pub fn request_new_key(
        &mut self,
        page: Id,
        lost: PublicKey,
        key: Option<&str>,
    ) -> Result<JoinRequest> {
        self.0.request_new_key(page, lost, key).map_err(ClientError::into_variant)
    }

    /// The options that the client was created with.
    pub fn options(&self) -> &Options {
        self.0.options()
    }

    /// The data directory: the named directory, or else the user's own if it has a node, or else that of the system's service on
    /// Linux if there is one, or else the user's own.
    ///
    /// # Errors
    /// If the configuration is invalid, or the user has no home directory.
    pub fn data_dir(&self) -> Result<PathBuf> {
        self.0.data_dir().map_err(ClientError::into_variant)
    }

    /// Whether a daemon runs. Connects to it, but neither creates nor opens a data directory.
    ///
    /// # Errors
    /// When a daemon listens, but cannot be reached.
    pub fn daemon_runs(&mut self) -> Result<bool> {
        self.0.daemon_runs().map_err(ClientError::into_variant)
    }

    /// Closes the connection, so that other commands can use the data directory. The next request
    /// connects again.
    pub fn disconnect(&mut self) {
        self.0.disconnect();
    }

    /// Returns the state of the node. Works without a daemon.
    ///
    /// # Errors
    /// If there is no data directory, or the daemon cannot be reached or has another version.
    pub fn status(&mut self) -> Result<Status> {
        self.0.status().map_err(ClientError::into_variant)
    }
}
