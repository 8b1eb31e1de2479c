//! The web gateway, which serves sites and services to browsers: at `NAME.localhost`, by https, and at a public domain.
//!
//! It stores no site and shares no service, and does not change the system's settings.

#![warn(clippy::unwrap_used, unreachable_pub)]

mod api;
pub mod calls;
mod cli;
pub mod client;
mod console;
pub mod daemon;
mod dns;
mod handlers;
mod hooks;
mod http;
pub mod limits;
mod node;
mod notice;
pub mod pass;
mod public;
mod text;

pub use self::hooks::FEATURE;
