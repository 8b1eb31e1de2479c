//! The result of trying a shared service as a visitor would, and the rules that judge its responses (W4).

use djdns_api::features::services::visit::ServiceFault;
use serde::{Deserialize, Serialize};

/// The result when the sharing node tried a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Visit {
    /// The front page opens under both of the gateway's addresses.
    Works,
    /// As [`Visit::Works`], but the application takes visitors for local users, who need no login. The owner has consented.
    SkipsLogin,
    /// A shared port speaks another protocol than HTTP.
    OtherProtocol,
    /// A shared port accepts connections, and sends no response to HTTP. It may wait for another protocol.
    Silent,
    /// Visitors do not get the front page.
    Fails(ServiceFault),
}

/// Why the proxy of a URL has no response of the application for a visitor.
#[derive(Debug)]
pub(crate) enum ProxyError {
    /// CONNECT, or a transfer coding other than `chunked`.
    Unsupported,
    Connection(ServiceFault),
    NoResponse,
}

/// How well a status serves a visitor.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum StatusClass {
    Error,
    /// The server has no front page, as is usual for an API. A server with virtual hosts says this for an unknown host too.
    NoPage,
    /// A page, a redirect or a login.
    Page,
}

impl StatusClass {
    pub(crate) fn from_status(status: u16) -> StatusClass {
        match status {
            ..=399 | 401 => StatusClass::Page,
            404..=406 | 415 | 426 | 429 => StatusClass::NoPage,
            _ => StatusClass::Error,
        }
    }
}

impl Visit {
    /// Whether the front page opens. `None` if the service does not speak HTTP.
    pub fn works(&self) -> Option<bool> {
        match self {
            Visit::Works | Visit::SkipsLogin => Some(true),
            Visit::OtherProtocol | Visit::Silent => None,
            Visit::Fails(_) => Some(false),
        }
    }

    /// The fault, if visitors do not get the front page.
    pub fn fault(&self) -> Option<&ServiceFault> {
        match self {
            Visit::Fails(fault) => Some(fault),
            _ => None,
        }
    }
}
