//! The HTTP server of `djdns open`: shows the pages of [`crate::console`], and performs the actions of their forms.
//!
//! It runs as the user and calls [`crate::client::Client`], so the daemon never sees a key. The only process that it starts is the daemon.
//! The daemon serves the same pages at its own address through `read_only`.

pub(crate) mod actions;
mod command_line;
mod dismissed;
mod form_ui;
mod gate;
pub(crate) mod hooks;
mod joins;
pub(crate) mod limits;
pub(crate) mod outcome;
pub(crate) mod read_only;
mod site;
pub(crate) mod submission;
mod uploads;

pub(crate) use site::ConsoleSite;
