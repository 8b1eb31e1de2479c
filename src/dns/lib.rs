//! The DNS server: listeners, answers from a view of the pages, forwarding, DNSSEC and zone transfers.
//!
//! It does not know governance, or how pages are stored and signed.
//!
//! A query passes these parts:
//!
//! - [`Listeners`] receive it over UDP or TCP, [`EncryptedListeners`] over TLS, HTTPS or QUIC.
//! - [`fast_path`] answers common queries by copying prebuilt records, without allocating.
//! - [`Service`] gets every other message, which hickory parses. It checks that the client may ask ([`Access`]) and
//!   picks the source of the answer: [`Answer::of`] looks in the [`View`]. [`Face`] is its request handler for hickory-server.
//! - [`local`] decides whether a local name, a block or a page answers a name.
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
//! The daemon builds a new view after each
//! change and swaps it in, so that no query waits for an update.

#![warn(clippy::unwrap_used, unreachable_pub)]

pub mod access;
mod additional;
pub mod answer;
pub(crate) mod batch;
mod batch_context;
pub mod bind;
pub mod block;
mod connection_limit;
pub mod convert;
pub mod cookie;
pub mod counters;
pub mod encrypted;
pub mod face;
pub mod fast_path;
pub mod fetch;
pub mod follow;
pub mod forward;
pub(crate) mod hooks;
mod layout;
pub mod limits;
mod rcode;
mod wanted;
pub use djdns_page::icann;
pub mod listeners;
pub mod local;
pub mod lookup;
pub(crate) mod port_owner;
pub mod shutdown;

mod names;
pub mod options;
pub mod packed_name;
pub mod query;
pub mod query_log;
pub mod query_name;
pub mod query_observer;
pub mod referral;
mod resolver;
pub mod respond;
mod response;
mod response_cache;
pub mod service;
pub mod source;
pub mod special;
mod stream;
pub mod suffix;
mod table;
pub mod transfer;
pub mod upstream;
pub mod view;
pub mod wire;
mod workers;
mod zone_resolver;

pub use access::Access;
pub use answer::{Answer, Rcode};
pub use bind::is_present;
pub use cookie::Cookies;
pub(crate) use counters::Counters;
pub use encrypted::{EncryptedListeners, Places, Tls};
pub use face::Face;
pub use fetch::{Fetch, MissingPage};
pub use forward::Forward;
pub use listeners::{ListenError, Listeners};
pub use options::Client;
pub use query::Query;
pub use query_observer::QueryObserver;
pub use respond::respond;
pub use service::Service;
pub use service::{OutsideQuery, Resolver};
pub use source::Source;
pub use special::Special;
pub use transfer::Transfers;
pub use upstream::{Upstream, Upstreams};
pub use view::{PageMeta, PageView, Trouble, View};
pub use wire::Transport;

/// Seconds that the addresses of `localhost.` may be cached (choice: they never change).
const LOCALHOST_TTL: u32 = 86_400;
