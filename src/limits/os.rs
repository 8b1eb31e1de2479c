//! Limits of the daemon as a service of the operating system.

use std::time::Duration;

/// Size of a service's log file. One older file is kept (choice: about ten thousand lines each).
pub(crate) const SERVICE_LOG_BYTES_MAX: u64 = 1 << 20;
/// Time for a service to start or stop (choice: the start reads all pages, perhaps while a virus scanner does too).
pub(crate) const SERVICE_CHANGE_TIMEOUT: Duration = Duration::from_secs(120);
/// Timeout of a request to the port helper (choice: it only binds two sockets).
pub(crate) const HTTPS_HELPER_TIMEOUT: Duration = Duration::from_secs(5);
