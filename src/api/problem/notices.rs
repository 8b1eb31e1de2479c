//! The ways in which the notices of the login can fail.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeProblem {
    /// The watcher that sends notices should start at login, but is not running.
    ///
    /// Remedy: Run `djdns autostart`.
    WatcherStopped,
    /// The watcher runs an older version. `version` is `None` for a version that does not report its state.
    ///
    /// Remedy: Run `djdns autostart`.
    WatcherOutdated { version: Option<String> },
    /// The watcher cannot read the news.
    ///
    /// Remedy: Fix the error in the message. Notices then continue.
    WatcherFails { cause: String },
    /// The last notice did not reach the desktop, a server or a command.
    ///
    /// Remedy: Fix the error in the message, or choose another way with `djdns autostart`.
    NotSent { target: NoticeTarget, cause: String },
}

/// A channel for notices, without its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeTarget {
    Desktop,
    Server { host: String },
    Command,
}
