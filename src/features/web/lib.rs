//! What sites, services and the gateway share: web names, their hosts, and helpers for HTTP and TLS.
//!
//! It is no feature by itself, and has no call, command or state on disk.
//!
//! A web name leads a browser to a site, to a service at home, or to a server with a TLSA record.

#![warn(clippy::unwrap_used, unreachable_pub)]

use djdns_base::id::Id;
use djdns_page::{
    name::Name,
    rdata::{ServiceRecord, SiteRecord},
};

use self::origin::TlsaOrigin;

pub mod dns;
pub mod host;
pub mod http;
pub mod limits;
pub mod origin;

/// Where a web name leads. A name with several kinds of record gets the first kind in this list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WebDestination {
    Site(SiteRecord),
    Service(ServiceRecord),
    Origin(TlsaOrigin),
}

/// A name that the gateway serves.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WebName {
    /// The name that has the record: after aliases, and without the suffix `djdns.alt.`. For an origin it is the name
    /// whose TLSA records count.
    pub name: Name,
    /// The page that is authoritative for `name`.
    pub page: Id,
    pub destination: WebDestination,
}

/// The result of looking up a name for the gateway.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WebLookupResult {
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
