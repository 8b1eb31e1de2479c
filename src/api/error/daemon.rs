//! Failures of the daemon and its files.

use std::time::Duration;

use djdns_base::util::people::DisplayNames;

use crate::{failure::Failure, problem::Problem};

/// Why the daemon cannot handle a request.
#[derive(Clone, Debug)]
pub enum DaemonError {
    /// The request needs a daemon.
    NotRunning,
    /// The connection ended before the reply.
    ConnectionLost { cause: String },
    /// The daemon has a later minor version than this program.
    NewerDaemon { version: String },
    /// The daemon cannot read a client's message.
    UnknownRequest,
    /// The arguments or the reply of a call cannot be read.
    UnreadableMessage { cause: String },
    /// A response does not fit its request.
    UnexpectedResponse,
    /// A call to the disk has not returned for this long.
    DiskHangs { waited: Duration },
    /// A file belongs to another user, and root has dropped its privileges.
    DeniedAsRoot,
    /// The setting `query-log` is off.
    QueryLogOff,
    /// The client is neither the daemon's account nor root.
    QueryLogPrivate,
    /// A file to reset is not lost.
    FileNotLost { name: String },
}

impl From<DaemonError> for Failure {
    fn from(error: DaemonError) -> Failure {
        use DaemonError::*;
        match error {
            DeniedAsRoot
            | NewerDaemon { .. }
            | QueryLogOff
            | QueryLogPrivate
            | UnknownRequest
            | UnreadableMessage { .. }
            | UnexpectedResponse => Failure::refused(error),
            FileNotLost { .. } => Failure::not_found(error),
            NotRunning | ConnectionLost { .. } | DiskHangs { .. } => Failure::unreachable(error),
        }
    }
}

/// A request that a problem stands in the way of.
impl From<Problem> for Failure {
    fn from(problem: Problem) -> Failure {
        Failure::refused(problem.message(&DisplayNames::unnamed()))
    }
}
