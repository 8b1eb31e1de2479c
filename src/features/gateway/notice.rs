//! The gateway's failures and hints that name a command, as plain data. `text` has their sentences.

use std::net::IpAddr;

use djdns_config::gateway::public::PublicSettings;
use djdns_page::name::Name;
use djdns_services::ServiceError;

/// Why a name has no address for a browser.
#[derive(Debug)]
pub(crate) enum OpenNameError {
    NoSuchName(Name),
    NotAWebName(Name),
    NoPort,
}

/// Paragraphs of the gateway's own pages, one on each line.
#[derive(Debug)]
pub(crate) enum GatewayNotice<'a> {
    FirstSteps,
    NoSuchName,
    /// The page of the name is here.
    NotInPage,
    OnlyProposed,
    NotAWebName(&'a Name),
    /// This page is on the way to the name.
    PageMissing(&'a Name),
    NoPreview,
    /// On the ports 80 and 443, for a name that is not enabled, or is not the name of the connection.
    Misdirected,
    /// The advice while the daemon starts.
    Starting,
    /// The advice for a visitor of the public gateway who does not get a service.
    ServiceAtGateway(ServiceError, &'a PublicSettings),
    /// How to see the TLSA record of this name.
    ShowTlsa(&'a Name),
    /// A name has an address of this machine or of its link.
    OwnAddress(&'a Name, IpAddr),
}

/// Paragraphs of the public gateway's start page.
#[derive(Debug)]
pub(crate) enum PassNotice<'a> {
    /// How a member gets a pass for this domain.
    HowToGet(&'a Name),
    WhereToVote,
}
