//! Reports the daemon's state to systemd.

pub mod notify;
