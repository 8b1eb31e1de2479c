//! The web gateway: serves the sites and services that pages name to the browsers of this machine (W2).
//!
//! It has listeners of its own, without any route of the daemon's HTTP server. [`gateway`] accepts connections, [`router`]
//! looks up each request's host, [`files`] serves sites, [`proxy`] passes requests to servers, and [`isolation`] keeps
//! origins apart. [`public`] serves the same to the internet (W6).

mod backend;
mod batches;
mod cache;
mod connection;
mod encodings;
pub(crate) mod files;
pub(crate) mod gateway;
mod http2;
mod introduction;
mod isolation;
pub(crate) mod origin;
mod owners;
mod pages;
mod proxy;
pub(crate) mod public;
mod public_site;
mod read_ahead;
mod rewritten_page;
mod router;
mod send_file;
mod shared_cookies;
pub(crate) mod visitor;

pub(crate) use backend::{GatewayBackend, NameAbsence, ReadAheadGuard, SiteFailure, SiteFiles};
pub(crate) use djdns_web::http::{AsyncStream, body::Body};
pub(crate) use gateway::{Gateway, bind};
pub(crate) use isolation::is_cross_origin;
pub(crate) use owners::HostOwners;
pub(crate) use pages::{error_page, format_as_sentence, render_paragraph};
pub(crate) use public::PublicBackend;
pub(crate) use visitor::{PassHolder, RequestRoute, Scheme, Visitor};
