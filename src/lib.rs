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
//! The other public modules are hidden from this documentation. Their released items keep working, but new programs need only
//! [`client`].

// Here and not in Cargo.toml: the helpers of integration tests may unwrap.
#![warn(clippy::unwrap_used)]
// `pub` shows what is promised to other crates.
#![warn(unreachable_pub)]

pub(crate) mod api;
#[doc(hidden)]
pub mod beacon;
#[doc(hidden)]
pub mod cli;
pub mod client;
pub(crate) mod clock;
pub(crate) mod compat;
#[doc(hidden)]
pub mod config;
pub(crate) mod console;
#[doc(hidden)]
pub mod content;
#[doc(hidden)]
pub mod control;
#[doc(hidden)]
pub mod daemon;
#[doc(hidden)]
pub mod demo;
#[doc(hidden)]
pub mod discovery;
#[doc(hidden)]
pub mod dns;
pub(crate) mod features;
mod hooks;
pub(crate) mod random;
mod wiring;

#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
#[doc(hidden)]
pub mod governance;
#[doc(hidden)]
pub mod http;
#[doc(hidden)]
pub mod id;
#[doc(hidden)]
pub mod key;
#[doc(hidden)]
pub mod limits;
pub(crate) mod mcp;
#[doc(hidden)]
pub mod network;
#[doc(hidden)]
pub mod node;
pub(crate) mod os;
#[doc(hidden)]
pub mod page;
pub(crate) mod peers;
pub(crate) mod runtime;
#[doc(hidden)]
pub mod simulation;
#[doc(hidden)]
pub mod store;
#[doc(hidden)]
pub mod sync;
#[doc(hidden)]
pub mod testing;
pub(crate) mod text;
#[doc(hidden)]
pub mod time;
mod util;
#[doc(hidden)]
pub use compat::paths::root::*;

#[doc = include_str!("protocol.md")]
pub mod protocol {}
