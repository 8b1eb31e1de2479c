//! The sentences about shared services, and the commands that they name.

pub(crate) mod forward;
pub(crate) mod visit;

use std::fmt::{self, Display, Formatter};

use djdns_api::{failure::Failure, text::features::services::djdns_port_advice};

use super::{
    ServiceError,
    api::ShareError,
    limits::{SERVICE_GATEWAYS_MAX, SERVICE_ORIGINS_MAX, SERVICES_MAX},
};

impl Display for ShareError {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        use ShareError::*;
        match self {
            NoNodeKey => write!(
                f,
                "this machine has no usable node key, so it cannot share a service\n`djdns status` shows why"
            ),
            UnusableName(name) => write!(
                f,
                "a service cannot be shared as {name}\nChoose a single name, such as films.ourclub"
            ),
            PageMissing(page) => write!(
                f,
                "the page {page} is not on this machine yet\n`djdns status` shows why it is missing"
            ),
            NoPage(name) => write!(
                f,
                "no page on this machine answers for {name}\n`djdns page list` shows all pages"
            ),
            NoClub(name) => write!(
                f,
                "no club on this machine links the page of {name}\nShare it once the link is granted, or without the club"
            ),
            Demonstration { name, page } => write!(
                f,
                "{name} belongs to the demonstration page {page}, whose keys are public\n\
                 Everybody can act as its participant. Choose a name of your own page, or add --public"
            ),
            ForeignOrigin { origin, page } => write!(
                f,
                "{origin} cannot be allowed as an origin\n\
                 Give a single, whole name of the page {page}, which also has the service"
            ),
            TooManyOrigins => {
                write!(f, "a service can allow at most {SERVICE_ORIGINS_MAX} names as origins")
            }
            TooManyGateways => {
                write!(f, "a service can admit at most {SERVICE_GATEWAYS_MAX} gateways")
            }
            InvalidGateway => write!(
                f,
                "a gateway is given as DOMAIN=KEY, such as club.example=did:key:z6Mk…\n\
                 `djdns gateway` on the gateway's machine prints the value"
            ),
            PortZero => write!(f, "0 is not a port. Give the TCP port of the service"),
            OwnPort(port) => write!(f, "{}", djdns_port_advice(*port)),
            PortAndUrl => write!(f, "a share has a port or a URL, but not both"),
            InvalidHost => write!(
                f,
                "the value of --host is no host name\nGive a name or an address, with or without a port, such as localhost:8888"
            ),
            InvalidPin => write!(
                f,
                "the value of --pin is no key of an https URL\nGive the SHA-256 of the server's public key, as 64 hex digits"
            ),
            Fault(share, fault) => write!(f, "{}", fault.advice(share)),
            NothingToPin(share, fault) => write!(
                f,
                "{} is not shared, because its certificate could not be read\n{}",
                share.describe_port_or_url(),
                fault.advice(share)
            ),
            Moved(name) => {
                write!(f, "{name} has just moved to another page. Run the command again")
            }
            IsSite(name) => write!(
                f,
                "{name} is a site, and cannot be a service as well\n\
                 Choose another name, or first remove the site with `djdns site unpublish`"
            ),
            TooMany => write!(
                f,
                "this machine already shares {SERVICES_MAX} services, which is the limit\n\
                 Remove a service with `djdns unshare NAME`"
            ),
            NotShared(name) => write!(
                f,
                "this machine shares nothing as {name}\n`djdns share list` shows what it shares"
            ),
            NoSuchName(name) => write!(
                f,
                "no page has the name {name}\nIf it was just shared, its proposal may still need votes: see `djdns inbox`"
            ),
            NotAService(name) => write!(
                f,
                "{name} is not a shared service\n`djdns share PORT --at NAME` on the machine with the service proposes it"
            ),
        }
    }
}

impl From<ShareError> for Failure {
    fn from(error: ShareError) -> Failure {
        use ShareError::*;
        match error {
            PageMissing(_) => Failure::unreachable(error),
            NoPage(_) | NotShared(_) | NoSuchName(_) | NotAService(_) => Failure::not_found(error),
            _ => Failure::refused(error),
        }
    }
}

impl ServiceError {
    /// The likely cause and the remedy.
    pub fn advice(self) -> &'static str {
        match self {
            ServiceError::NotShared => {
                "The service was turned off, or was never shared there. `djdns share` on that machine turns it on"
            }
            ServiceError::NotAdmitted => {
                "If you are a member of the club, `djdns machines add` makes this one of your machines"
            }
            ServiceError::OtherUser => {
                "Only users who may run commands on this machine's daemon reach it. For the system service, these are \
                 the members of the group djdns"
            }
            ServiceError::Proxied => {
                "Open it on a participant's machine, without the proxy. `djdns share --public` opens it to everybody"
            }
            ServiceError::NoGateway => {
                "The member who shares it decides that, with `djdns share --gateway`. It may also be turned off"
            }
            ServiceError::NoPass => "A member gets a pass with `djdns gateway pass`",
            ServiceError::NotListening => {
                "The program has to be started on the machine that shares it. `djdns share list` there shows the port"
            }
            ServiceError::Busy => "Close some connections to it, or try again later",
            ServiceError::Unreachable => {
                "It may be switched off or offline. `djdns peers` shows the connections of this machine"
            }
            ServiceError::OldNode => "djdns has to be upgraded on that machine",
            ServiceError::PeersOff => {
                "The daemon is still starting, or runs with `--listen off`. `djdns status --details` shows which"
            }
            ServiceError::FormerMember => {
                "It opens again if a member lists that machine, or if the members vote for a change of this name"
            }
            ServiceError::InvalidKey => {
                "`djdns share` on the machine with the service proposes a correct record"
            }
        }
    }
}
