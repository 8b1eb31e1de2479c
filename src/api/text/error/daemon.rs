//! The sentences of [`DaemonError`].

use std::fmt::{self, Display, Formatter};

use djdns_base::time::lasted;

use crate::error::daemon::DaemonError;

impl Display for DaemonError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use DaemonError::*;
        match self {
            NotRunning => write!(f, "no daemon is running. Start it with `djdns serve`"),
            ConnectionLost { cause } => write!(
                f,
                "the daemon stopped responding ({cause})\n\
                 The request may or may not have been executed. Check with `djdns status`"
            ),
            NewerDaemon { version } => write!(
                f,
                "the daemon runs djdns {version}, which is newer than this program ({})\n\
                 Use the djdns program that the daemon was started with, or update this program",
                env!("CARGO_PKG_VERSION")
            ),
            UnknownRequest => write!(
                f,
                "the daemon runs djdns {}, and does not understand this program\n\
                 Nothing was changed. Use the djdns program that the daemon was started with, or update this program",
                env!("CARGO_PKG_VERSION")
            ),
            UnreadableMessage { cause } => write!(
                f,
                "this program and the daemon do not understand each other\n\
                 Cause: {cause}\n\
                 They may be different builds of djdns. Restart the daemon: `djdns serve --restart`"
            ),
            UnexpectedResponse => write!(
                f,
                "the daemon sent an unexpected response\nIt may be a different version of djdns. Restart it"
            ),
            DiskHangs { waited } => write!(
                f,
                "the daemon's disk has not responded for {}\n\
                 It hangs, or is very slow. Until it responds, this machine stores and signs nothing. A change that you requested may be made later\n\
                 Check the disk or network share of the data directory, and look for errors in the system's log",
                lasted(waited.as_secs())
            ),
            DeniedAsRoot => write!(
                f,
                "djdns drops root's privileges, so it can only use files that root owns\n\
                 Run djdns as the owner of the data directory, or choose another directory with --data-dir"
            ),
            QueryLogOff => write!(
                f,
                "the query log is off, so djdns does not know who asked what\n\
                 Turn it on with `djdns config set query-log true`. `djdns stats` has the counts without it"
            ),
            QueryLogPrivate => write!(
                f,
                "only the daemon's account and root can read the query log\n\
                 It shows what people look at. Run the command as that account, or with administrator rights"
            ),
            FileNotLost { name } => {
                write!(f, "no file named `{name}` is lost\n`djdns repair` lists the lost files")
            }
        }
    }
}

/// The warning at the start of a daemon whose root page is the demonstration.
pub const DEMO_ROOT_WARNING: &str = "\
    The root page is the public demonstration. Its keys are public and everyone can vote,\n\
    so do not rely on its names. It stops with your first real page.";

/// Why a daemon stops by itself.
pub fn describe_replaced_data_dir(dir: &std::path::Path) -> String {
    format!(
        "the daemon has stopped, because its data directory is gone\n\
         {} is missing or another directory now, as when a disk is mounted or unmounted there\n\
         djdns has changed nothing there. Check that the right disk is mounted, and run `djdns serve`",
        dir.display()
    )
}
