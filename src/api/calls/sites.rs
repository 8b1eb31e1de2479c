//! The calls about sites, and the gateway that serves them.

use crate::{
    api::calls::declare_calls,
    control::{
        gateway::{GatewayReport, WebLink},
        https::{HttpsReport, HttpsRequest},
        request::{Answer, Request},
        sites::{SiteAnswer, SitePlace, SiteRequest, SitesReport},
    },
    id::Id,
    page::{
        entry::Rdata,
        name::{Name, Owner},
    },
};

declare_calls! {
    within Request::Site, Answer::Site;
    list() -> SitesReport = SiteRequest::List, SiteAnswer::List(sites) => sites;
    locate(name: Name) -> SitePlace = SiteRequest::Locate(name), SiteAnswer::Located(place) => place;
    /// Replies with the roots of the parts that the node needs.
    begin_version(page: Id, owner: Owner, record: Rdata, manifest: Rdata) -> Vec<Id>
        = SiteRequest::Begin { page, owner, record, manifest }, SiteAnswer::Missing(roots) => roots;
    store_part(bytes: Rdata) -> () = SiteRequest::Part(bytes), SiteAnswer::Stored => ();
    set_record(name: Name, record: Option<Rdata>) -> () = SiteRequest::Set { name, record }, SiteAnswer::Stored => ();
}

declare_calls! {
    gateway(name: Option<Name>) -> GatewayReport = Request::Gateway { name }, Answer::Gateway(report) => report;
    web_names() -> Vec<WebLink> = Request::WebNames, Answer::WebNames(links) => links;
    https() -> HttpsReport = Request::Https(HttpsRequest::Report), Answer::Https(report) => report;
    reload_https() -> HttpsReport = Request::Https(HttpsRequest::Reload), Answer::Https(report) => report;
}
