//! Reads what the daemon and the guard report in their runtime directories.

use std::time::{SystemTime, UNIX_EPOCH};

use djdns_api::{features::system::OutageCause, text::plain_text::sanitize};
use djdns_config::file;

use super::{
    relay,
    units::{DAEMON_DIR, GUARD_DIR},
};
use crate::{
    client::{files::FilesystemRoot, probe},
    daemon::{ENDED_FILE, ERROR_FILE, SUFFIX_LIST_FILE, SuffixList},
    limits::{GUARD_PROBE_TIMEOUT, SERVICE_REPORT_BYTES_MAX, SUFFIX_LIST_BYTES_MAX},
};

/// The daemon's list, and the time at which the daemon has last renewed it.
pub(crate) type Heartbeat = (SuffixList, SystemTime);

/// `None` if the daemon does not run, or this user cannot read its directory.
pub(crate) fn read_heartbeat(root: &FilesystemRoot) -> Option<Heartbeat> {
    let path = root.real_path(DAEMON_DIR).join(SUFFIX_LIST_FILE);
    let mut list =
        SuffixList::parse(&file::read_refusing_symlink(&path, SUFFIX_LIST_BYTES_MAX).ok()?)?;

    // A dead address would leave the containers of the default bridge without any nameserver.
    list.with_relay &= relay::is_running(root);
    Some((list, path.metadata().ok()?.modified().ok()?))
}

/// The daemon's list, if the daemon answers now.
pub(crate) fn suffix_list_if_responding(root: &FilesystemRoot) -> Option<SuffixList> {
    let (list, _) = read_heartbeat(root)?;
    probe::responds_within(list.address, GUARD_PROBE_TIMEOUT).then_some(list)
}

/// A short file of the daemon or the guard.
fn read_report_file(root: &FilesystemRoot, dir: &str, name: &str) -> Option<String> {
    let path = root.real_path(dir).join(name);
    let bytes = file::read_refusing_symlink(&path, SERVICE_REPORT_BYTES_MAX).ok()?;
    Some(sanitize(String::from_utf8_lossy(&bytes).trim()))
}

/// Why the daemon has failed or waits.
pub(crate) fn daemon_error(root: &FilesystemRoot) -> Option<String> {
    read_report_file(root, DAEMON_DIR, ERROR_FILE)
}

/// Whether the daemon has failed, waits or has ended since the boot.
pub(crate) fn has_daemon_ended(root: &FilesystemRoot) -> bool {
    daemon_error(root).is_some() || read_last_outage(root).is_some()
}

/// Why the guard cannot change the machine's nameserver.
pub(crate) fn guard_error(root: &FilesystemRoot) -> Option<String> {
    read_report_file(root, GUARD_DIR, ERROR_FILE)
}

/// How the daemon has last ended, and when.
pub(crate) fn read_last_outage(root: &FilesystemRoot) -> Option<(OutageCause, u64)> {
    let text = read_report_file(root, DAEMON_DIR, ENDED_FILE)?;
    let modified = root.real_path(DAEMON_DIR).join(ENDED_FILE).metadata().ok()?.modified().ok()?;

    // $SERVICE_RESULT and $EXIT_STATUS of systemd.exec(5).
    let outage = match text.split_once(' ').unwrap_or((&text, "")) {
        ("success", _) => OutageCause::Stopped,
        ("watchdog" | "timeout", _) => OutageCause::Hung,
        ("signal" | "core-dump", signal) => OutageCause::Killed { signal: signal.to_owned() },
        _ => OutageCause::Failed { cause: format!("systemd reports `{text}`") },
    };
    Some((outage, modified.duration_since(UNIX_EPOCH).ok()?.as_secs()))
}
