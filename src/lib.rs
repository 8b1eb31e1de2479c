//! djdns is a DNS server that answers names from *pages*: signed zones that their members change by vote. This crate is the
//! `djdns` program, and the library with which other programs do the same jobs.
//!
//! # Example
//!
//! Ann creates a page for herself, gives a name two addresses, and lists the page's names.
//!
//! ```
//! use djdns::client::{Client, Name, NamesOptions, NewPage, Options, SetOptions};
//!
//! # let dir = tempfile::tempdir()?;
//! # let (data, keys) = (dir.path().join("data"), dir.path().join("keys"));
//! let mut client = Client::new(Options::default().data_dir(data).key_dir(keys));
//! let ann = client.new_key("ann", None)?;
//! let mylab = Name::parse("mylab")?;
//! let created = client.create_page(&NewPage::new(mylab.clone()).participant(ann.key, 1))?;
//! client.trust_page(&mylab, created.page.id, false)?;
//!
//! // Ann is the only member, so her own vote is enough.
//! let nas = Name::parse("nas.mylab")?;
//! client.set(&nas, &["192.168.1.20"], &SetOptions::default())?;
//! client.add(&nas, &["2001:db8::20"], &SetOptions::default())?;
//!
//! let list = client.names("mylab", &NamesOptions::default())?;
//! assert_eq!(list.names[0].name, nas);
//! assert_eq!(list.names[0].records[0].data, "192.168.1.20");
//! assert_eq!(list.names[0].records[1].data, "2001:db8::20");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! With `Options::default()` alone, the client uses the same daemon, pages and keys as the user's `djdns` command.
//!
//! # Where to read on
//!
//! - [`client`] is the library: names, votes, clubs, services and the state of the node.
//! - [`protocol`] defines pages, votes and seals.
//! - For contributors, `docs/internals` in the repository describes the source.
//!
//! The other public modules are hidden from this documentation. `dns` and `node` have what `examples/hickory_server.rs` uses, and the
//! rest serves only the `djdns` program and its tests.

// Here and not in Cargo.toml: the helpers of integration tests may unwrap.
#![warn(clippy::unwrap_used, clippy::missing_panics_doc)]
// `pub` shows what is promised to other crates.
#![warn(unreachable_pub, rustdoc::private_intra_doc_links)]

mod api;
#[doc(hidden)]
pub mod cli;
pub mod client;
mod clock;
mod config;
mod console;
mod control;
mod daemon;
mod demo;
#[doc(hidden)]
pub mod dns {
    pub use djdns_dns::{Face, Service};
}
mod features;
mod hooks;
mod random;
mod wiring;

#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
mod limits;
mod mcp;
#[doc(hidden)]
pub mod node;
mod peers;
mod simulation;
#[doc(hidden)]
pub mod testing;
mod text;

#[doc = include_str!("protocol.md")]
pub mod protocol {}
