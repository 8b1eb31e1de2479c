//! Limits of the daemon as a service of the operating system.

/// Size of a service's log file. One older file is kept (choice: about ten thousand lines each).
pub(crate) const SERVICE_LOG_BYTES_MAX: u64 = 1 << 20;
