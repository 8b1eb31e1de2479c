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
//!
//! This crate is the top of a workspace. It has the list of features and the documented names, and no logic. The crates below it
//! promise nothing to other programs.

// Here and not in Cargo.toml: the helpers of integration tests may unwrap.
#![warn(clippy::unwrap_used, missing_docs, unreachable_pub, rustdoc::private_intra_doc_links)]

pub mod client;
#[doc(hidden)]
pub mod dns {
    pub use djdns_dns::{Face, Service};
}
#[cfg(any(test, feature = "fuzzing"))]
#[doc(hidden)]
pub mod fuzzing;
mod library;
#[doc(hidden)]
pub mod node;
#[cfg(test)]
mod tests;

#[doc = include_str!("../protocol.md")]
pub mod protocol {}

use djdns_base::features::FeatureList;

/// The features of the program. Each may know those before it.
#[doc(hidden)]
pub const FEATURES: FeatureList = FeatureList(&[
    djdns_updates::FEATURE,
    djdns_music::FEATURE,
    djdns_agents::FEATURE,
    djdns_sites::FEATURE,
    djdns_services::FEATURE,
    djdns_gateway::FEATURE,
    djdns_system::FEATURE,
]);
