//! Prints data as the released reports, whose fields scripts read.
//!
//! JSON always has whole keys and ids, and names with their final dot.

pub(crate) mod history;
pub(crate) mod inbox;
pub(crate) mod petitions;
pub(crate) mod proposals;

use std::net::SocketAddr;

use serde::Serialize;

use super::{output::print_json, retry::ReportWithSetbacks};
use crate::{
    api::{
        light::LightCopyReport,
        lookup::{LookupResult, NameExplanation},
        peers::PeerList,
        report::{Status, connections::ConnectionsReport},
    },
    client::{Result, UserStatus},
    compat,
    features::gateway::api::https::HttpsReport,
    page::outside_use::OutsideUse,
};

#[derive(Serialize)]
struct PeersJson<T> {
    #[serde(flatten)]
    report: T,
    #[serde(flatten)]
    connections: Option<ConnectionsReport>,
}

#[derive(Serialize)]
struct FullStatusJson {
    #[serde(flatten)]
    status: PeersJson<Status>,
    #[serde(skip_serializing_if = "Option::is_none")]
    web: Option<SocketAddr>,
    #[serde(skip_serializing_if = "Option::is_none")]
    https: Option<HttpsReport>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    light_copies: Vec<LightCopyReport>,
    /// The public and special names for which pages are trusted.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    replaced_names: Vec<String>,
}

pub(super) fn print_status(status: UserStatus, light_copies: Vec<LightCopyReport>) -> Result<()> {
    let UserStatus { node, superseded, removed, setbacks, connections, web, https, .. } = status;
    let report = Status { superseded, removed, ..compat::status::report(node) };
    let anchors = report.anchors.iter().map(|anchor| anchor.name.clone());
    let replaced_names = anchors.filter(|name| OutsideUse::for_name_text(name).is_some()).collect();
    let status = PeersJson { report, connections };
    let whole = FullStatusJson { status, web, https, light_copies, replaced_names };
    print_json(&ReportWithSetbacks::new(whole, &setbacks))
}

pub(super) fn print_peers(list: PeerList, connections: Option<ConnectionsReport>) -> Result<()> {
    print_json(&PeersJson { report: compat::peers::list(list), connections })
}

pub(super) fn print_lookup(lookup: &LookupResult) -> Result<()> {
    print_json(&compat::lookup::resolution(lookup.clone()))
}

pub(super) fn print_explanation(explained: &NameExplanation) -> Result<()> {
    print_json(&compat::lookup::explanation(explained.clone()))
}
