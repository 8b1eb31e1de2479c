//! The HTTP server of `djdns open`: shows the pages of [`crate`], and performs the actions of their forms.
//!
//! It runs as the user and calls [`djdns_client::Client`], so the daemon never sees a key. The only process that it starts is the daemon.
//! The daemon serves the same pages at its own address through `read_only`.

pub mod actions;
mod command_line;
mod dismissed;
mod form_ui;
mod gate;
mod joins;
pub mod limits;
pub mod outcome;
pub mod read_only;
mod site;
pub mod submission;
mod uploads;

pub use site::ConsoleSite;
