//! The calls about the web gateway.

use super::api::{
    GatewayReport, WebLink,
    https::{HttpsReport, HttpsRequest},
    public::PublicGatewayReport,
};
use crate::{
    api::request::{Answer, Request},
    control::calls::declare_calls,
    page::name::Name,
};

declare_calls! {
    gateway(name: Option<Name>) -> GatewayReport = Request::Gateway { name }, Answer::Gateway(report) => report;
    web_names() -> Vec<WebLink> = Request::WebNames, Answer::WebNames(links) => links;
    public_gateway() -> Option<Box<PublicGatewayReport>> = Request::PublicGateway, Answer::PublicGateway(report) => report;
    scope() -> Option<super::pass::GatewayScope> = Request::GatewayScope, Answer::GatewayScope(scope) => scope;
    https() -> HttpsReport = Request::Https(HttpsRequest::Report), Answer::Https(report) => report;
    reload_https() -> HttpsReport = Request::Https(HttpsRequest::Reload), Answer::Https(report) => report;
}
