//! The DNS server: answers queries from an immutable view of the pages.
//!
//! A query passes these parts:
//!
//! - [`Listeners`] receive it over UDP or TCP, [`Encrypted`] over TLS, HTTPS or QUIC.
//! - [`fast_path`] answers common queries by copying prebuilt records, without allocating.
//! - [`Service`] gets every other message, which hickory parses. It checks that the client may ask ([`Access`]) and
//!   picks the source of the answer: [`Answer::of`] looks in the [`View`]. [`Face`] is its request handler for hickory-server.
//! - [`transfer`] serves zone transfers, and `updates` takes dynamic updates. Both need TSIG signatures.
//! - [`Forward`] asks upstream resolvers for names outside the pages, and [`Fetch`] waits a short while for a
//!   page that is being downloaded.
//! - `follow::recursion` follows the NS delegations of pages, and sends its queries through [`Forward`].
//!
//! [`respond`] is the whole path from query to response without clock, lock or socket. It never forwards, so
//! its responses have RA = 0.
//!
//! Special names ([`Special`]) are answered at once. Names below [`suffix::SUFFIX`] are always answered from
//! pages. A page whose name also exists in the public DNS is hidden there ([`View::collides`]).
//!
//! This module does not know governance, or how pages are stored and signed. The daemon builds a new view after each
//! change and swaps it in, so that no query waits for an update.

pub mod access;
mod additional;
mod address_table;
pub mod answer;
pub mod batch;
mod batch_context;
mod bind;
mod connection_limit;
pub(crate) mod convert;
pub mod cookie;
pub mod counters;
pub mod encrypted;
pub mod face;
pub mod fast_path;
pub mod fetch;
pub(crate) mod follow;
pub mod forward;
pub(crate) mod hooks;
mod layout;
mod rcode;
mod wanted;
pub use crate::page::icann;
pub mod listeners;
pub(crate) mod lookup;
pub mod port_owner;
mod shutdown;

mod names;
pub mod options;
pub mod packed_name;
pub mod query;
pub mod query_name;
pub mod query_observer;
pub(crate) mod referral;
mod resolver;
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
pub use counters::Counters;
pub use encrypted::{Encrypted, Places, Tls};
pub use face::Face;
pub use fetch::{Fetch, Lacking};
pub use forward::Forward;
pub use listeners::{ListenError, Listeners, Serving};
pub use options::Client;
pub use port_owner::Holder;
pub use query::Query;
pub use query_observer::QueryObserver;
pub use service::{Reply, Resolver, Seeking, Service, Wanted};
pub use source::{Source, Told};
pub use special::Special;
pub use transfer::Transfers;
pub use upstream::{Overrides, Upstream, Upstreams};
pub use view::{ImageFault, PageMeta, PageView, Trouble, View};
pub use wire::Transport;

use crate::limits::UDP_ANSWER_BYTES_MAX;

/// Seconds that the addresses of `localhost.` may be cached (choice: they never change).
const LOCALHOST_TTL: u32 = 86_400;

/// Answers one DNS message.
///
/// Returns `None` for a message that must stay without a response: one shorter than a header, or itself a
/// response. Every other message gets a response, at least FORMERR. No input makes this panic.
pub fn respond(view: &View, query: &[u8], transport: Transport) -> Option<Vec<u8>> {
    let wants_ad = wire::has_ad_flag(query);
    let query = Query::read(query)?;
    let answer = Answer::of(view, &query);
    let response = response::DnsResponse::new(&query, &answer, transport, &[]);
    Some(response.with_ad_flag(answer.has_ad_flag(&query, wants_ad)).to_wire(&query))
}

/// Answers a common UDP query as [`respond`] does, by [`fast_path`]. `None`: the query is not a common one.
pub fn respond_at_once(view: &View, query: &[u8]) -> Option<Vec<u8>> {
    let mut path = query_name::QueryName::ROOT;
    let mut buffer = [0; UDP_ANSWER_BYTES_MAX as usize];
    let written = fast_path::answer(view, query, false, &mut path, &mut buffer)?;
    Some(buffer[..written.len].to_vec())
}
