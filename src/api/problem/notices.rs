//! The ways in which the notices of the login can fail.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeProblem {
    /// The watcher that sends notices should start at login, but is not running.
    WatcherStopped,
    /// The watcher runs an older version. `version` is `None` for a version that does not report its state.
    WatcherOutdated { version: Option<String> },
    /// The watcher cannot read the news.
    WatcherFails { cause: String },
    /// The last notice did not reach the desktop, a server or a command.
    NotSent { target: NoticeTarget, cause: String },
}

/// A channel for notices, without its secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum NoticeTarget {
    Desktop,
    Server { host: String },
    Command,
}
