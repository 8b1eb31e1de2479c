//! The gateway's interface to the daemon: lookups in the pages, the files of sites, and connections to services.

use std::{net::Ipv6Addr, ops::Range, sync::Arc};

use async_trait::async_trait;
use bytes::Bytes;
use djdns_base::id::Id;
use djdns_page::{
    name::Name,
    rdata::{ServiceRecord, SiteRecord},
};
use djdns_sites::{
    SiteFile, SiteIndex, SitePart,
    representation::{FileFormat, Representation},
    rules::SiteRules,
};
use djdns_web::{
    WebLookupResult, WebName,
    http::{AsyncStream, body::Body},
};
use hyper::{Response, StatusCode};

use super::{owners::HostOwners, visitor::Visitor};

/// The daemon, as the gateway sees it. Only the methods that say so may block.
#[async_trait]
pub(crate) trait GatewayBackend: Send + Sync + 'static {
    /// Where a name leads now.
    fn look_up_name(&self, name: &Name) -> WebLookupResult;

    /// Why a name does not exist.
    fn explain_absence(&self, name: &Name) -> NameAbsence;

    /// Fetches a missing page, as a DNS query does (N2). Returns whether it has arrived.
    async fn fetch_page(&self, page: Id, name: Name) -> bool;

    /// Whether a name is below a label that `djdns system https` has enabled.
    fn is_https_enabled(&self, name: &Name) -> bool;

    /// The web names of the stored pages. May block.
    fn list_web_names(&self) -> Vec<WebName>;

    /// The version of a site whose preview has this label.
    fn find_previewed_site(&self, label: &str) -> Option<SiteRecord>;

    /// Whether this machine's user lets sites load from other hosts.
    fn allows_other_hosts(&self) -> bool;

    /// Opens a version of a site, and fetches its index if necessary.
    async fn open_site(&self, record: &SiteRecord) -> Result<Arc<dyn SiteFiles>, SiteFailure>;

    /// Opens a stream to the service of a name, with the rights of this visitor (W4). The error is a page for the visitor.
    async fn open_service(
        &self,
        record: &ServiceRecord,
        name: &WebName,
        visitor: &Visitor,
    ) -> Result<Box<dyn AsyncStream>, Box<Response<Body>>>;

    /// The names that a service allows as origins. Empty if its machine does not tell this visitor.
    async fn allowed_origins(
        &self,
        record: &ServiceRecord,
        name: &WebName,
        visitor: &Visitor,
    ) -> Vec<Name>;

    /// The same list, as the public gateway gets it for a member with a pass.
    async fn allowed_origins_for_members(
        &self,
        record: &ServiceRecord,
        name: &WebName,
    ) -> Vec<Name>;

    /// The address by which services know a visitor.
    fn visitor_address(&self, visitor: &Visitor) -> Ipv6Addr;

    /// Whether the user has changed from a page to this successor. Browsers then keep their data.
    fn is_successor(&self, old: &Id, new: &Id) -> bool;

    /// Stores the pages of the visited hosts. May block.
    fn save_host_owners(&self, owners: &HostOwners);
}

/// Keeps a part on its way, until it is dropped.
pub(crate) type ReadAheadGuard = Box<dyn Send + Sync>;

/// One version of a site.
#[async_trait]
pub(crate) trait SiteFiles: Send + Sync {
    fn index(&self) -> &SiteIndex;

    /// The rules of `_redirects` and `_headers`, if they have been read.
    fn cached_rules(&self) -> Option<&SiteRules>;

    /// Reads the rules, and fetches their files if necessary.
    async fn load_rules(&self) -> Result<&SiteRules, SiteFailure>;

    /// The format of a file, which is fetched if necessary. `None` for a compressed copy that must not be sent in place of its original.
    async fn inspect(&self, stored: Representation) -> Result<Option<FileFormat>, SiteFailure>;

    /// The verified file of a part, if it is on disk.
    async fn open_stored_part(&self, part: SitePart) -> Option<std::fs::File>;

    /// At most `max` verified bytes of a file, up to the end of the part that has `offset`. `None` if that part has to be fetched.
    async fn read_stored(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
    ) -> Result<Option<Bytes>, SiteFailure>;

    /// The same from peers. Of a large file it returns the first bytes that arrive. `has_begun`: the visitor has got earlier bytes.
    async fn fetch(
        &self,
        file: &SiteFile,
        offset: u64,
        max: usize,
        has_begun: bool,
    ) -> Result<Bytes, SiteFailure>;

    /// Fetches a range of a part until the result is dropped. `None` if the part is here.
    fn read_ahead(&self, part: SitePart, range: &Range<usize>) -> Option<ReadAheadGuard>;
}

/// Why a site or a file cannot be served.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct SiteFailure {
    pub status: StatusCode,
    pub reason: String,
    pub advice: String,
}

/// Why a name does not exist.
#[derive(Clone, Copy, Debug)]
pub(crate) enum NameAbsence {
    NoPage,
    /// Its page is here.
    NotInPage,
    /// Its page is here, and the members vote on the name.
    Proposed,
}
