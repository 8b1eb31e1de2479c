//! The messages of [`DaemonError`].

use std::path::Path;

use djdns_base::{
    time::lasted,
    util::message::{Message, message, step, to_message},
};

use crate::{error::daemon::DaemonError, text::steps};

const USE_SAME_PROGRAM: &str =
    "Use the djdns program that the daemon was started with, or update this program";

to_message!(DaemonError);

impl DaemonError {
    pub fn message(&self) -> Message {
        use DaemonError::*;
        let own_version = env!("CARGO_PKG_VERSION");
        match self {
            NotRunning => message!("no daemon is running")
                .step(steps::start_daemon())
                .joined(". ")
                .with_code("no-daemon"),
            ConnectionLost { cause } => {
                message!("the daemon stopped responding ({cause})"; "The request may or may not have been executed")
                    .step(step!("Check with " ["djdns status"]))
                    .joined(". ")
                    .with_code("connection-lost")
            }
            NewerDaemon { version } => {
                message!("the daemon runs djdns {version}, which is newer than this program ({own_version})")
                    .step(USE_SAME_PROGRAM)
                    .with_code("newer-daemon")
            }
            UnknownRequest => {
                message!("the daemon runs djdns {own_version}, and does not understand this program"; "Nothing was changed")
                    .step(USE_SAME_PROGRAM)
                    .joined(". ")
            }
            UnreadableMessage { cause } => {
                message!("this program and the daemon do not understand each other"; "Cause: {cause}")
                    .cause("They may be different builds of djdns")
                    .step(steps::restart_daemon("Restart the daemon: "))
                    .joined(". ")
            }
            UnexpectedResponse => {
                message!("the daemon sent an unexpected response"; "It may be a different version of djdns")
                    .step("Restart it")
                    .joined(". ")
            }
            DiskHangs { waited } => message!("the daemon's disk has not responded for {}", lasted(waited.as_secs()))
                .cause(
                    "It hangs, or is very slow. Until it responds, this machine stores and signs nothing. \
                     A change that you requested may be made later",
                )
                .step("Check the disk or network share of the data directory, and look for errors in the system's log")
                .with_code("disk-hangs"),
            DeniedAsRoot => message!("djdns drops root's privileges, so it can only use files that root owns")
                .step(step!(
                    "Run djdns as the owner of the data directory, or choose another directory with " {"--data-dir"}
                )),
            QueryLogOff => message!("the query log is off, so djdns does not know who asked what")
                .step(step!("Turn it on with " ["djdns config set query-log true"]))
                .step(step!(["djdns stats"] " has the counts without it"))
                .joined(". ")
                .with_code("query-log-off"),
            QueryLogPrivate => {
                message!("only the daemon's account and root can read the query log"; "It shows what people look at")
                    .step("Run the command as that account, or with administrator rights")
                    .joined(". ")
            }
            FileNotLost { name } => message!("no file named `{name}` is lost")
                .step(step!(["djdns repair"] " lists the lost files")),
        }
    }
}

/// The warning at the start of a daemon whose root page is the demonstration.
pub const DEMO_ROOT_WARNING: &str = "\
    The root page is the public demonstration. Its keys are public and everyone can vote,\n\
    so do not rely on its names. It stops with your first real page.";

/// Why a daemon stops by itself.
pub fn describe_replaced_data_dir(dir: &Path) -> Message {
    message!(
        "the daemon has stopped, because its data directory is gone";
        "{} is missing or another directory now, as when a disk is mounted or unmounted there\n\
         djdns has changed nothing there",
        dir.display()
    )
    .step(steps::start_daemon_with("Check that the right disk is mounted, and run "))
    .joined(". ")
}
