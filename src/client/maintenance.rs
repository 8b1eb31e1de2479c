//! Small corrections that an operator makes to a node.

use std::io;

use djdns_api::{
    control::{calls, client::Client as Connection},
    error::action::ActionError,
};
use djdns_base::util::message::{message, step};
use djdns_os::{clock, signals};
use djdns_page::name::Name;

use super::{
    error::{ClientError, Result},
    session::Client,
};

impl Client {
    /// Removes all answers of upstream resolvers from the daemon's cache, and returns their number.
    pub fn flush_cache(&mut self) -> Result<u64> {
        self.call_daemon(calls::FlushCache)
    }

    /// Removes one name from the daemon's cache, and returns the number of removed answers.
    pub fn flush_cached_name(&mut self, name: &Name) -> Result<u64> {
        self.call_daemon(calls::FlushName { name: name.clone() })
    }

    /// Stops the daemon of this client's data directory, and waits until it has ended.
    pub fn stop_daemon(&mut self) -> Result<()> {
        match self.signal_daemon(signals::SignalRequest::Stop, "stop")?.wait_for_daemon_exit() {
            true => Ok(()),
            false => Err(ActionError::DaemonNotEnded.into()),
        }
    }

    /// Asks the daemon to read its configuration again, and does not wait for it. The daemon logs the result.
    pub fn reload_config(&mut self) -> Result<()> {
        self.signal_daemon(signals::SignalRequest::Reload, "reload").map(drop)
    }

    /// Makes a running daemon read its configuration again, and waits until it is applied. Returns false if no daemon runs.
    pub fn apply_settings(&mut self) -> Result<bool> {
        if !self.daemon_runs()? {
            return Ok(false);
        }
        self.call(calls::ReloadConfig).map(|()| true)
    }

    fn signal_daemon(&mut self, request: signals::SignalRequest, verb: &str) -> Result<Connection> {
        let data_dir = self.data_dir()?;
        self.require_daemon()?;
        let daemon = self.take_daemon_connection().ok_or(ClientError::UnexpectedResponse)?;
        daemon.send_signal(&data_dir, request).map_err(|error| {
            let is_denied = error.kind() == io::ErrorKind::PermissionDenied;
            let remedy = is_denied.then(|| {
                step!("Run the command as the daemon's user, or with administrator rights")
            });
            ClientError::refused(message!("cannot {verb} the daemon: {error}").step(remedy))
        })?;
        Ok(daemon)
    }

    /// Confirms this machine's clock after it jumped ahead by more than a day, so that seals are dated by it.
    pub fn confirm_clock(&mut self) -> Result<u64> {
        self.call(calls::ConfirmClock)?;
        Ok(clock::now())
    }
}
