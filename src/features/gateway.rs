//! The web gateway, and web names: names that lead a browser to a site, to a service at home, or to a server with a TLSA record.
//!
//! `dns` finds them in the pages, and `http` serves them.

pub(crate) mod api;
pub(crate) mod calls;
pub(crate) mod cli;
#[warn(missing_docs)]
pub(crate) mod client;
pub(crate) mod config;
pub(crate) mod console;
pub(crate) mod console_server;
pub(crate) mod daemon;
pub(crate) mod dns;
pub(crate) mod handlers;
pub(crate) mod host;
pub(crate) mod http;
pub(crate) mod limits;
pub(crate) mod node;
mod notice;
pub(crate) mod origin;
pub(crate) mod pass;
pub(crate) mod public;
pub(crate) mod store;
pub(crate) mod text;

pub(crate) use origin::Origin;

use crate::{
    id::Id,
    page::{
        name::Name,
        rdata::{ServiceRecord, SiteRecord},
    },
};

/// Where a web name leads. A name with several kinds of record gets the first kind in this list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Destination {
    Site(SiteRecord),
    Service(ServiceRecord),
    Origin(Origin),
}

/// A name that the gateway serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct WebName {
    /// The name that has the record: after aliases, and without the suffix `djdns.alt.`. For an origin it is the name
    /// whose TLSA records count.
    pub name: Name,
    /// The page that is authoritative for `name`.
    pub page: Id,
    pub destination: Destination,
}

/// The result of looking up a name for the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Lookup {
    Found(WebName),
    /// No page has the name.
    NoSuchName,
    /// The name exists, but has no SITE record, no SERVICE record, and no addresses with a TLSA record.
    NotAWebName,
    /// This page is on the way to the name, and is not stored here or is damaged.
    PageMissing {
        page: Id,
        name: Name,
    },
}
