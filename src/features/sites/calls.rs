//! The calls about sites.

use super::api::{SiteAnswer, SiteLocation, SiteRequest, SiteVersion, SitesReport};
use crate::{
    api::request::{Answer, Request},
    control::calls::declare_calls,
    id::Id,
    page::{
        entry::Rdata,
        name::{Name, Owner},
    },
};

declare_calls! {
    within Request::Site, Answer::Site;
    list() -> SitesReport = SiteRequest::List, SiteAnswer::List(sites) => sites;
    versions(name: Name) -> Vec<SiteVersion> = SiteRequest::Versions(name), SiteAnswer::Versions(versions) => versions;
    read_part(site: Id, root: Id, size: u32, fetch: bool) -> Option<Rdata>
        = SiteRequest::Read { site, root, size, fetch }, SiteAnswer::Read(bytes) => bytes;
    locate(name: Name) -> SiteLocation = SiteRequest::Locate(name), SiteAnswer::Located(place) => place;
    /// Replies with the roots of the parts that the node needs.
    begin_version(page: Id, owner: Owner, record: Rdata, manifest: Rdata) -> Vec<Id>
        = SiteRequest::Begin { page, owner, record, manifest }, SiteAnswer::Missing(roots) => roots;
    store_part(bytes: Rdata) -> () = SiteRequest::Part(bytes), SiteAnswer::Stored => ();
}
