//! The sentences about shared services, and the commands that they name.

pub(crate) mod forward;
pub(crate) mod visit;

use djdns_api::{
    failure::Failure,
    text::{display_domain, features::services::djdns_port_advice, steps},
};
use djdns_base::util::message::{Message, message, step, to_message};

use super::{
    ServiceError,
    api::ShareError,
    limits::{SERVICE_GATEWAYS_MAX, SERVICE_ORIGINS_MAX, SERVICES_MAX},
};

to_message!(ShareError);

impl ShareError {
    pub(crate) fn message(&self) -> Message {
        use ShareError::*;
        match self {
            NoNodeKey => message!("this machine has no usable node key, so it cannot share a service")
                .step(steps::status_shows("why")),
            UnusableName(name) => message!("a service cannot be shared as {}", display_domain(name))
                .step("Choose a single name, such as films.ourclub"),
            PageMissing(page) => message!("the page {} is not on this machine yet", display_domain(page))
                .step(steps::status_shows("why it is missing")),
            NoPage(name) => message!("no page on this machine answers for {}", display_domain(name))
                .step(step!(["djdns page list"] " shows all pages")),
            NoClub(name) => message!("no club on this machine links the page of {}", display_domain(name))
                .step("Share it once the link is granted, or without the club"),
            Demonstration { name, page } => {
                message!(
                    "{} belongs to the demonstration page {}, whose keys are public",
                    display_domain(name),
                    display_domain(page)
                )
                .cause("Everybody can act as its participant")
                .step(step!("Choose a name of your own page, or add " {"--public"}))
                .joined(". ")
            }
            ForeignOrigin { origin, page } => {
                message!("{} cannot be allowed as an origin", display_domain(origin))
                    .step(format!(
                        "Give a single, whole name of the page {}, which also has the service",
                        display_domain(page)
                    ))
            }
            TooManyOrigins => message!("a service can allow at most {SERVICE_ORIGINS_MAX} names as origins"),
            TooManyGateways => message!("a service can admit at most {SERVICE_GATEWAYS_MAX} gateways"),
            InvalidGateway => message!("a gateway is given as DOMAIN=KEY, such as club.example=did:key:z6Mk…")
                .step(step!(["djdns gateway"] " on the gateway's machine prints the value")),
            PortZero => {
                message!("0 is not a port").step("Give the TCP port of the service").joined(". ")
            }
            OwnPort(port) => djdns_port_advice(*port),
            PortAndUrl => message!("a share has a port or a URL, but not both"),
            InvalidHost => message!("the value of --host is no host name")
                .step("Give a name or an address, with or without a port, such as localhost:8888"),
            InvalidPin => message!("the value of --pin is no key of an https URL")
                .step("Give the SHA-256 of the server's public key, as 64 hex digits"),
            Fault(share, fault) => fault.message(share),
            NothingToPin(share, fault) => {
                message!(
                    "{} is not shared, because its certificate could not be read",
                    share.describe_port_or_url()
                )
                .then(fault.message(share))
            }
            Moved(name) => message!("{} has just moved to another page", display_domain(name))
                .step("Run the command again")
                .joined(". "),
            IsSite(name) => message!("{} is a site, and cannot be a service as well", display_domain(name))
                .step(step!("Choose another name, or first remove the site with " ["djdns site unpublish"])),
            TooMany => message!("this machine already shares {SERVICES_MAX} services, which is the limit")
                .step(step!("Remove a service with " ["djdns unshare NAME"])),
            NotShared(name) => message!("this machine shares nothing as {}", display_domain(name))
                .step(step!(["djdns share list"] " shows what it shares")),
            NoSuchName(name) => message!("no page has the name {}", display_domain(name))
                .step(step!("If it was just shared, its proposal may still need votes: see " ["djdns inbox"])),
            NotAService(name) => message!("{} is not a shared service", display_domain(name))
                .step(step!(["djdns share PORT --at NAME"] " on the machine with the service proposes it")),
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
    pub fn explain(self) -> Message {
        match self {
            ServiceError::NotShared => {
                message!("The service was turned off, or was never shared there")
                    .step(step!(["djdns share"] " on that machine turns it on"))
                    .joined(". ")
            }
            ServiceError::NotAdmitted => Message::default().step(step!(
                "If you are a member of the club, "
                ["djdns machines add"]
                " makes this one of your machines"
            )),
            ServiceError::OtherUser => {
                message!("Only users who may run commands on this machine's daemon reach it")
                    .cause("For the system service, these are the members of the group djdns")
                    .joined(". ")
            }
            ServiceError::Proxied => {
                message!("Open it on a participant's machine, without the proxy")
                    .step(step!(["djdns share --public"] " opens it to everybody"))
                    .joined(". ")
            }
            ServiceError::NoGateway => Message::default()
                .step(step!(
                    "The member who shares it decides that, with "["djdns share --gateway"]
                ))
                .cause("It may also be turned off")
                .joined(". "),
            ServiceError::NoPass => {
                Message::default().step(step!("A member gets a pass with "["djdns gateway pass"]))
            }
            ServiceError::NotListening => {
                message!("The program has to be started on the machine that shares it")
                    .step(step!(["djdns share list"] " there shows the port"))
                    .joined(". ")
            }
            ServiceError::Busy => {
                Message::default().step("Close some connections to it, or try again later")
            }
            ServiceError::Unreachable => message!("It may be switched off or offline")
                .step(step!(["djdns peers"] " shows the connections of this machine"))
                .joined(". "),
            ServiceError::OldNode => message!("djdns has to be upgraded on that machine"),
            ServiceError::PeersOff => Message::default()
                .step(step!("The daemon is still starting, or runs with "["--listen off"]))
                .step(step!(["djdns status --details"] " shows which"))
                .joined(". "),
            ServiceError::FormerMember => {
                message!(
                    "It opens again if a member lists that machine, or if the members vote for a change of this name"
                )
            }
            ServiceError::InvalidKey => Message::default().step(
                step!(["djdns share"] " on the machine with the service proposes a correct record"),
            ),
        }
    }
}
