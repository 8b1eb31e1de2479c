//! The limit of open files (getrlimit(2)). Windows has none that a process could reach.
//!
//! Each query that waits for an upstream resolver needs a socket, and so does each TCP connection. The default soft limit
//! (1024 on Linux, 256 on macOS) exists for programs that use select(2). This one does not.

/// How many files this process may open. `None` if there is no limit.
pub fn limit() -> Option<u64> {
    #[cfg(unix)]
    return rustix::process::getrlimit(rustix::process::Resource::Nofile).current;
    #[cfg(windows)]
    None
}

/// Raises the soft limit to the hard limit, up to [`crate::limits::OPEN_FILES_MAX`]. If the system refuses, the limit stays.
#[cfg(unix)]
pub fn allow_enough() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

    use crate::limits::OPEN_FILES_MAX;

    let Rlimit { current: Some(current), maximum } = getrlimit(Resource::Nofile) else { return };
    let mut enough = maximum.unwrap_or(OPEN_FILES_MAX).min(OPEN_FILES_MAX);
    // macOS reports no hard limit, but may refuse more than `kern.maxfilesperproc`.
    while enough > current
        && let Err(error) = setrlimit(Resource::Nofile, Rlimit { current: Some(enough), maximum })
    {
        enough /= 2;
        if enough <= current {
            tracing::warn!(%error, "cannot raise the limit of open files");
        }
    }
}

/// There is no limit to raise.
#[cfg(windows)]
pub fn allow_enough() {}
