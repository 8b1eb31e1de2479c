//! The built-in page at `djdns.localhost`: what djdns is, and the sites and services that this node knows.

use djdns_page::name::Name;
use djdns_sites::built_in;
use djdns_web::{WebDestination, WebName, host, http::body::Body};
use hyper::{Response, StatusCode};
use maud::{Html, html};

use super::pages::{render_gateway_page, render_paragraph};
use crate::notice::GatewayNotice;

/// The introduction. `has_https`: whether a name also opens without `.localhost`.
pub(super) fn render_page(
    names: &[WebName],
    port: u16,
    has_https: &dyn Fn(&Name) -> bool,
) -> Response<Body> {
    let row = |found: &WebName| -> Option<Html> {
        let url = host::name_url(&found.name, port)?;
        let name = found.name.to_host();
        let kind = match found.destination {
            WebDestination::Site(_) => "site",
            WebDestination::Service(_) => "service",
            // The demonstration has origins, at addresses without servers.
            WebDestination::Origin(_) => return None,
        };
        Some(html! {
            tr {
                td { a href=(url) { (name) } }
                td { (kind) }
                td { @if has_https(&found.name) { a href={ "https://" (name) "/" } { "https" } } }
            }
        })
    };
    let rows: Vec<Html> = names.iter().filter_map(row).collect();
    let demonstration = names.iter().find(|found| is_demonstration(found));
    let demonstration = demonstration.and_then(|found| host::name_url(&found.name, port));
    let steps = GatewayNotice::FirstSteps.to_string();
    let content = html! {
        h1 { "djdns runs on this machine" }
        p {
            "djdns is a DNS server for names that a group decides on by vote. A name can lead to a site, which "
            "your own node verifies and serves, or to a service on a participant's machine."
        }
        @if let Some(url) = &demonstration {
            p {
                b { a href=(url) { "Open the demonstration's site" } }
                ". It shows in four commands how a vote changes a site."
            }
        }
        h2 { "Sites and services" }
        @if rows.is_empty() {
            p { "The pages on this node have no sites or services yet." }
        } @else {
            table {
                thead { tr { th { "Name" } th { "Kind" } td {} } }
                tbody { @for row in &rows { (row) } }
            }
        }
        h2 { "Add your own" }
        @for line in steps.lines() { (render_paragraph(line)) }
    };
    render_gateway_page(StatusCode::OK, "djdns", &content)
}

fn is_demonstration(found: &WebName) -> bool {
    matches!(&found.destination, WebDestination::Site(record) if built_in::has_version(record))
        && found.name.to_host() == built_in::HOST
}
