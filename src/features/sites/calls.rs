//! The calls about sites.

use djdns_api::control::call::declare_calls;
use djdns_base::id::Id;
use djdns_page::{
    entry::Rdata,
    name::{Name, Owner},
};

use super::api::{SiteList, SiteVersion};

declare_calls! {
    /// The served and the proposed sites.
    ListSites -> SiteList;
    /// The kept versions of a name's site.
    ListSiteVersions { name: Name } -> Vec<SiteVersion>;
    /// The addresses at which the kept versions of a name's site can be previewed. Empty if the gateway is off.
    ListSitePreviews { name: Name } -> Vec<(Id, String)>;
    /// A part of the version `site`, or `None` if it is missing. With `fetch`, a missing part is requested from peers.
    ReadSitePart { site: Id, root: Id, size: u32, fetch: bool } -> Option<Rdata>;
    /// Bytes of a page's sites that this node fetches in advance.
    ReadSiteHostLimit -> u64;
    /// Begins to store a version for a name. `record` is the data of its SITE record. Replies with the roots of the parts that the
    /// node needs.
    BeginSiteVersion { page: Id, owner: Owner, record: Rdata, manifest: Rdata } -> Vec<Id>;
    /// Stores a part that the node needs.
    StoreSitePart { bytes: Rdata } -> ();
}
