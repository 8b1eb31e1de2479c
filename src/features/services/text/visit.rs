//! Says what a trial visit has found, and which setting or option mends it.

use std::fmt::{self, Display, Formatter};

use djdns_api::features::services::visit::ServiceFault;
use djdns_base::util::message::{Message, message, step};
use djdns_page::name::Name;

use crate::visit::{ProxyError, Visit};

/// The warning for the owner of a share whose options hide that visitors are remote.
pub(crate) const VISITORS_LOOK_LOCAL_WARNING: &str = "with --host or --no-forwarded-headers, the application may take every visitor \
    for a local user. Make sure that it asks for a password";

/// The record of a share has been proposed, and then the share itself has failed.
pub(crate) fn describe_name_without_share(name: &Name) -> Message {
    message!("the name {} is proposed, but nothing is shared under it", name.to_host())
        .step(step!("Repeat the command once the error below is fixed, or run "["djdns undo"]))
        .joined(". ")
}

impl Visit {
    /// The state in the list of shares.
    pub(crate) fn state_label(&self) -> String {
        use ServiceFault::*;
        let state = match self {
            Visit::Works => "ready",
            Visit::SkipsLogin => "ready, skips its login",
            Visit::OtherProtocol => "ready, not HTTP",
            Visit::Silent => "listens, no HTTP response",
            Visit::Fails(NotListening) => "nothing listens",
            Visit::Fails(Unreachable(_) | NoAddress) => "cannot be reached",
            Visit::Fails(NameInPage | ForbiddenAddress(_) | OwnPort(_) | UnknownOwner) => {
                "its address is not allowed"
            }
            Visit::Fails(Handshake(_)) => "TLS fails",
            Visit::Fails(OtherKey(_)) => "its certificate has changed",
            Visit::Fails(NoResponse) => "no HTTP response",
            Visit::Fails(NeedsTls(_)) => "needs TLS",
            Visit::Fails(SkipsLogin) => "closed, because it skips its login",
            Visit::Fails(RedirectLoop) => "redirects to itself",
            Visit::Fails(RefusesGateway { status, .. }) => {
                return format!("status {status} at the gateway");
            }
            Visit::Fails(Rejected(it)) => {
                let only = match (it.below_localhost, it.with_https) {
                    (true, false) => " below .localhost",
                    (false, true) => " with https",
                    _ => "",
                };
                return format!("status {}{only}", it.status);
            }
        };
        state.to_owned()
    }
}

/// A visitor reads this, so it names no address of the sharing home.
impl Display for ProxyError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let fact = match self {
            ProxyError::Unsupported => {
                return writeln!(
                    f,
                    "djdns supports neither CONNECT nor transfer codings other than chunked."
                );
            }
            ProxyError::Connection(ServiceFault::OtherKey(_)) => {
                "The application's certificate has changed, so your request was not sent."
            }
            ProxyError::Connection(_) => {
                "The machine that shares this service cannot connect to the application."
            }
            ProxyError::NoResponse => "The application sent no valid response.",
        };
        writeln!(f, "{fact}\n`djdns share list` on the sharing machine says what to do.")
    }
}
