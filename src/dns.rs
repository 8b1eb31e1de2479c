//! The DNS server: answers queries from an immutable view of the pages.
//!
//! A query passes these parts:
//!
//! - [`Listeners`] receive it over UDP or TCP, [`EncryptedListeners`] over TLS, HTTPS or QUIC.
//! - [`fast_path`] answers common queries by copying prebuilt records, without allocating.
//! - [`Service`] gets every other message, which hickory parses. It checks that the client may ask ([`Access`]) and
//!   picks the source of the answer: [`Answer::of`] looks in the [`View`]. [`Face`] is its request handler for hickory-server.
//! - [`transfer`] serves zone transfers, and `updates` takes dynamic updates. Both need TSIG signatures.
//! - [`Forward`] asks upstream resolvers for names outside the pages, and [`Fetch`] waits a short while for a
//!   page that is being downloaded.
//! - `follow::recursion` follows the NS delegations of pages, and sends its queries through [`Forward`].
//!
//! [`respond()`] is the whole path from query to response without clock, lock or socket. It never forwards, so
//! its responses have RA = 0.
//!
//! Special names ([`Special`]) are answered at once. Names below [`suffix::SUFFIX`] are always answered from
//! pages. A page whose name also exists in the public DNS is hidden there ([`View::collides`]).
//!
//! This module does not know governance, or how pages are stored and signed. The daemon builds a new view after each
//! change and swaps it in, so that no query waits for an update.

pub(crate) mod access;
mod additional;
mod address_table;
pub(crate) mod answer;
pub(crate) mod batch;
mod batch_context;
pub(crate) mod bind;
mod connection_limit;
pub(crate) mod convert;
pub(crate) mod cookie;
pub(crate) mod counters;
pub(crate) mod encrypted;
pub(crate) mod face;
pub(crate) mod fast_path;
pub(crate) mod fetch;
pub(crate) mod follow;
pub(crate) mod forward;
pub(crate) mod hooks;
mod layout;
mod rcode;
mod wanted;
pub(crate) use crate::page::icann;
pub(crate) mod listeners;
pub(crate) mod lookup;
pub(crate) mod port_owner;
mod shutdown;

mod names;
pub(crate) mod options;
pub(crate) mod packed_name;
pub(crate) mod query;
pub(crate) mod query_name;
pub(crate) mod query_observer;
pub(crate) mod referral;
mod resolver;
pub(crate) mod respond;
mod response;
mod response_cache;
pub(crate) mod service;
pub(crate) mod source;
pub(crate) mod special;
mod stream;
pub(crate) mod suffix;
mod table;
pub(crate) mod transfer;
pub(crate) mod upstream;
pub(crate) mod view;
pub(crate) mod wire;
mod workers;
mod zone_resolver;

pub(crate) use access::Access;
pub(crate) use answer::{Answer, Rcode};
pub(crate) use bind::is_present;
pub(crate) use cookie::Cookies;
pub(crate) use counters::Counters;
pub(crate) use encrypted::{EncryptedListeners, Places, Tls};
pub use face::Face;
pub(crate) use fetch::{Fetch, MissingPage};
pub(crate) use forward::Forward;
pub(crate) use listeners::{ListenError, Listeners};
pub(crate) use options::Client;
pub(crate) use query::Query;
pub(crate) use query_observer::QueryObserver;
pub(crate) use respond::respond;
pub use service::Service;
pub(crate) use service::{OutsideQuery, Resolver};
pub(crate) use source::Source;
pub(crate) use special::Special;
pub(crate) use transfer::Transfers;
pub(crate) use upstream::{Overrides, Upstream, Upstreams};
pub(crate) use view::{PageMeta, PageView, Trouble, View};
pub(crate) use wire::Transport;

/// Seconds that the addresses of `localhost.` may be cached (choice: they never change).
const LOCALHOST_TTL: u32 = 86_400;
