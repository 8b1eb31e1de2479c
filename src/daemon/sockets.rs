//! Binds all sockets at startup, before anything else runs, and explains failures.
//!
//! These are the sockets for DNS, encrypted DNS, HTTP and peers.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
};

use anyhow::Context;
use djdns_api::{
    error::daemon::DaemonError,
    failure::Failure,
    problem::{BindFailure, BindReason, Problem, ProblemKind},
    text::problem::format_for_startup,
};
use djdns_base::{
    features::FeatureList,
    util::message::{Step, message, step},
};
use djdns_config::peers::PeerListen;
use djdns_dns::{Access, EncryptedListeners, ListenError, Listeners, is_present};
use djdns_http::Http;
use djdns_os::{platform::Platform, port_owner, privileges, service_manager};
use djdns_peers::sockets::PeerSockets;

use super::{
    ServeOptions,
    hooks::{self, FeatureSockets},
    http, log_output, ports,
    ports::{DNS_FALLBACK, FallbackPorts, ListenerTransport},
};

/// All bound sockets, with notices about those that could not be bound.
pub struct BoundSockets {
    pub(super) listeners: Listeners,
    pub(super) encrypted: EncryptedListeners,
    pub(super) http: Option<Http>,
    pub(super) features: Vec<Box<dyn FeatureSockets>>,
    pub(super) peers: Vec<UdpSocket>,
    /// The DHT's port in place of its default. The DHT binds it later.
    pub(super) dht_port: Option<u16>,
    /// The sockets that could not be bound.
    pub(super) problems: Vec<Problem>,
    /// The same as sentences.
    pub notes: Vec<String>,
}

/// Binds all sockets, then drops the privileges that this needed. Early queries wait in the sockets
/// until the daemon serves. `ports` take the place of defaults.
///
/// This must run first, because a thread that exists already would keep its privileges.
///
/// # Errors
/// When no address can be bound, or a public one is not covered by an access list.
pub fn bind_all(
    features: FeatureList,
    options: &ServeOptions,
    ports: &mut FallbackPorts,
) -> anyhow::Result<BoundSockets> {
    let mut bound = BoundSockets::bind_dns(options, ports)?;
    let access = Access::new(options.config.allow.clone());
    access.check(&bound.listeners.doors())?;
    bound.encrypted = bind_encrypted(options, &access)?;
    bound.http = http::bind(options.http, &access, &mut bound.problems)?;
    for feature in hooks::features(features) {
        bound.features.extend(feature.bind_sockets(
            options,
            ports,
            &access,
            &mut bound.problems,
        )?);
    }
    let PeerSockets { sockets, problems } = PeerSockets::open(&peer_addresses(options));
    bound.peers = sockets;
    bound.dht_port = ports.dht_port();
    bound.problems.extend(problems);
    bound.notes = bound.problems.iter().map(Problem::to_string).collect();
    // A system without capabilities refuses, and has none to drop.
    if let Err(error) = privileges::give_up() {
        tracing::warn!(%error, "cannot drop the privileges of this process");
    }
    Ok(bound)
}

/// Without UDP the network gets a socket from which no packet can leave this machine.
fn peer_addresses(options: &ServeOptions) -> PeerListen {
    let has_udp = options.config.peers.connections().has_udp();
    match &options.listen {
        PeerListen::At(_) if !has_udp => {
            PeerListen::At(vec![SocketAddr::from(([127, 0, 0, 1], 0))])
        }
        listen => listen.clone(),
    }
}

/// Explains an error that occurs because root's privileges were dropped.
pub fn about_rights(error: anyhow::Error) -> anyhow::Error {
    let is_denied = |cause: &(dyn std::error::Error + 'static)| {
        let error = cause.downcast_ref::<io::Error>();
        error.is_some_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    };
    if !privileges::CAN_RESTRICT_ROOT || !privileges::is_root() || !error.chain().any(is_denied) {
        return error;
    }
    error.context(Failure::from(DaemonError::DeniedAsRoot))
}

impl BoundSockets {
    /// The addresses for plain DNS.
    pub fn dns_addresses(&self) -> Vec<SocketAddr> {
        self.listeners.addresses()
    }

    /// Prints the notices.
    pub(super) fn print_notices(&self, options: &ServeOptions) {
        for problem in &self.problems {
            log_output::write_line(&format!("djdns: {}", format_for_startup(problem)));
        }
        for absent in options.dns.iter().filter(|address| !is_present(address.ip())) {
            log_output::write_line(&format!(
                "djdns: this machine does not have the address {} now. DNS is answered there once the address \
                 exists",
                absent.ip()
            ));
        }
        if privileges::is_root() {
            tracing::warn!("{ROOT_NOTICE}");
        }
    }

    /// Sockets for plain DNS only, without notices.
    fn dns_only(listeners: Listeners) -> BoundSockets {
        let encrypted = Default::default();
        let http = Default::default();
        let features = Default::default();
        let peers = Default::default();
        let problems = Default::default();
        let notes = Default::default();
        BoundSockets {
            listeners,
            encrypted,
            http,
            features,
            peers,
            dht_port: None,
            problems,
            notes,
        }
    }

    /// Sockets for plain DNS that lack port 53 of an address, and answer on `instead`.
    fn with_substitute_address(
        failure: BindFailure,
        listeners: Listeners,
        instead: SocketAddr,
    ) -> BoundSockets {
        let problems = vec![Problem::new(ProblemKind::DefaultPortUnavailable { failure, instead })];
        BoundSockets { problems, ..BoundSockets::dns_only(listeners) }
    }

    /// The sockets passed by systemd and those in the options, or else the defaults.
    fn bind_dns(options: &ServeOptions, ports: &mut FallbackPorts) -> anyhow::Result<BoundSockets> {
        let (udp, tcp) =
            service_manager::sockets().context("cannot use the sockets passed by systemd")?;
        if !udp.is_empty() || !tcp.is_empty() {
            let passed = Listeners::passed(udp, tcp);
            let there = passed.doors();
            let more: Vec<SocketAddr> =
                options.dns.iter().filter(|address| !there.contains(address)).copied().collect();
            return Ok(BoundSockets::dns_only(passed.and(bind(&more)?)));
        }
        if !options.dns.is_empty() {
            return Ok(BoundSockets::dns_only(bind(&options.dns)?));
        }
        BoundSockets::bind_default(ports)
    }

    /// Port 53 of both loopback addresses. If that of IPv4 cannot be bound, another port.
    fn bind_default(ports: &mut FallbackPorts) -> anyhow::Result<BoundSockets> {
        // Port 53 stays with the other daemon, even while that is not running.
        if ports.get(ports::DNS_LISTENER).is_some()
            && let Some(kept) =
                ports.choose_addresses(ports::DNS_LISTENER, ListenerTransport::Dns, &[DNS_FALLBACK])
        {
            return Ok(BoundSockets::dns_only(bind(&kept)?));
        }

        let [v4, v6] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)]
            .map(|ip| SocketAddr::new(ip, 53));
        if ports.port_53.belonged_to_other_server(v4.ip()) {
            return BoundSockets::bind_fallback(other_server_failure(v4), ports);
        }
        let listeners = match Listeners::bind(&[v4]) {
            Ok(listeners) => listeners,
            Err(error) => {
                return BoundSockets::bind_fallback(describe_bind_failure(v4, &error), ports);
            }
        };

        if ports.port_53.belonged_to_other_server(v6.ip()) {
            return Ok(BoundSockets::with_substitute_address(
                other_server_failure(v6),
                listeners,
                v4,
            ));
        }
        Ok(match Listeners::bind(&[v6]) {
            Ok(more) => BoundSockets::dns_only(listeners.and(more)),
            // Without IPv6 on this machine, IPv4 is enough.
            Err(ListenError::NoSuchAddress(_)) => BoundSockets::dns_only(listeners),
            Err(error) => BoundSockets::with_substitute_address(
                describe_bind_failure(v6, &error),
                listeners,
                v4,
            ),
        })
    }

    /// Another port in place of port 53. Beside another daemon that is the normal state, and no problem.
    fn bind_fallback(
        failure: BindFailure,
        ports: &mut FallbackPorts,
    ) -> anyhow::Result<BoundSockets> {
        if let Some(moved) =
            ports.choose_addresses(ports::DNS_LISTENER, ListenerTransport::Dns, &[DNS_FALLBACK])
        {
            return Ok(BoundSockets::dns_only(bind(&moved)?));
        }

        let listeners = bind(&[DNS_FALLBACK]).with_context(|| failure.cause.clone())?;
        if ports.is_second_daemon() {
            ports.set_dns_port(DNS_FALLBACK.port());
            return Ok(BoundSockets::dns_only(listeners));
        }
        Ok(BoundSockets::with_substitute_address(failure, listeners, DNS_FALLBACK))
    }
}

/// Why a default address cannot be bound.
fn describe_bind_failure(address: SocketAddr, error: &ListenError) -> BindFailure {
    let (reason, is_udp) = match error {
        ListenError::Taken { holder, transport, .. } => {
            (BindReason::Taken(holder.clone()), *transport == "udp")
        }
        ListenError::NotAllowed(_) => (BindReason::NotAllowed, true),
        _ => (BindReason::Other, true),
    };
    BindFailure { address, is_udp, reason, cause: format_listen_error(error) }
}

/// Why a default address is not even tried. The other server may not run yet.
fn other_server_failure(address: SocketAddr) -> BindFailure {
    let holder = port_owner::of("udp", address);
    let cause = format!("{address} is left to the server that had it before");

    BindFailure { address, is_udp: true, reason: BindReason::Taken(holder), cause }
}

/// Binds these addresses, and explains a conflict.
fn bind(addresses: &[SocketAddr]) -> anyhow::Result<Listeners> {
    Listeners::bind(addresses).map_err(|error| match &error {
        ListenError::Taken { holder: Some(holder), .. } if holder.name == "systemd" => Failure::refused(
            message!("{error}, for a service that it starts on demand")
                .step(step!("A socket unit listens on that address or on all addresses (" ["systemctl list-sockets"] ")"))
                .step("Set the address in one place only: in the socket unit or in `dns`"),
        )
        .into(),
        ListenError::Taken { .. } => address_taken_error(&error, step!({"--dns"})),
        _ => error.into(),
    })
}

/// Binds the addresses for encrypted DNS.
fn bind_encrypted(options: &ServeOptions, access: &Access) -> anyhow::Result<EncryptedListeners> {
    let places: Vec<SocketAddr> = options.encrypted.all().collect();
    access.check(&places)?;
    EncryptedListeners::bind(&options.encrypted).map_err(|error| match error {
        ListenError::Taken { .. } => {
            address_taken_error(&error, step!({"--dot"} ", " {"--doh"} " or " {"--doq"}))
        }
        error => error.into(),
    })
}

/// `options` are the options that set the address.
fn address_taken_error(error: &ListenError, options: Step) -> anyhow::Error {
    let remedy =
        Step::from("Stop that program, or choose another address or port with ").and(options);
    Failure::refused(message!("{error}").step(remedy).joined(". ").with_code("address-in-use"))
        .into()
}

/// Says how to run djdns without root.
const ROOT_NOTICE: &str = match Platform::CURRENT {
    Platform::Windows => "djdns does not need administrator rights\nRun it in an ordinary terminal",
    _ if privileges::CAN_RESTRICT_ROOT => {
        "djdns does not need root: it dropped root's privileges after opening its ports\n\
         It can run as any user, or as a service that has port 53"
    }
    _ => "djdns runs as root, and keeps root's privileges\nRun it as an ordinary user",
};

/// An error with its cause, in one line.
fn format_listen_error(error: &ListenError) -> String {
    let source = std::error::Error::source(error);
    source.map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}
