//! The web gateway, which serves web names to browsers, on this machine and at a public domain.

pub(crate) mod api;
pub(crate) mod calls;
pub(crate) mod cli;
#[warn(missing_docs)]
pub(crate) mod client;
pub(crate) mod config;
pub(crate) mod console;
pub(crate) mod daemon;
pub(crate) mod dns;
pub(crate) mod handlers;
pub(crate) mod http;
pub(crate) mod limits;
pub(crate) mod node;
mod notice;
pub(crate) mod pass;
pub(crate) mod public;
pub(crate) mod text;
