//! The findings of `dns`, `config` and `sandbox` that reports contain, as plain data with their sentences.
//!
//! It finds nothing itself, and uses no clock, files or sockets.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod confinement;
pub mod limits;
pub mod local_entry;
pub mod rcode;
pub mod secondary;
pub mod settings;
pub mod transfer_refusal;
pub mod upstream;

/// A name in a sentence: without its final dot. The root stays a dot.
pub fn format_host(name: &djdns_page::name::Name) -> String {
    if name.is_root() { name.to_string() } else { name.to_host() }
}
