//! Binds all sockets at startup, before anything else runs, and explains failures.
//!
//! These are the sockets for DNS, encrypted DNS, HTTP and peers.

use std::{
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket},
};

use anyhow::{Context, anyhow};

use super::{ServeOptions, http, log_output};
use crate::{
    api::problem::{Problem, ProblemArea, ProblemKind},
    config::door::HttpListen,
    dns::{Access, Encrypted, ListenError, Listeners, is_present},
    features,
    http::Http,
    os::{platform::Platform, port_owner, privileges, service_manager},
    peers::sockets::PeerSockets,
};

/// All bound sockets, with notices about those that could not be bound.
pub struct BoundSockets {
    pub(super) listeners: Listeners,
    pub(super) encrypted: Encrypted,
    pub(super) http: Option<Http>,
    pub(super) features: features::Sockets,
    pub(super) peers: Vec<UdpSocket>,
    /// Each failure with its fallback and remedy, as sentences.
    pub notes: Vec<String>,
    /// Whether the first note says that port 53 could not be bound.
    lacks_default_port: bool,
}

#[doc(hidden)]
#[deprecated(note = "renamed to `BoundSockets`")]
pub type Doors = BoundSockets;

/// The port to use if port 53 is taken or not permitted.
const FALLBACK_PORT: u16 = 5300;

/// Binds all sockets, then drops the privileges that this needed. Early queries wait in the sockets
/// until [`super::serve`] runs.
///
/// This must run first, because a thread that exists already would keep its privileges.
///
/// # Errors
/// When no address can be bound, or a public one is not covered by an access list.
pub fn open(options: &ServeOptions) -> anyhow::Result<BoundSockets> {
    open_with(options, None)
}

/// [`open`] with the argument `--web`, for which the released [`ServeOptions`] has no field.
pub(crate) fn open_with(
    options: &ServeOptions,
    web: Option<HttpListen>,
) -> anyhow::Result<BoundSockets> {
    let mut bound = BoundSockets::bind_dns(options)?;
    let access = Access::new(options.config.allow.clone());
    access.check(&bound.listeners.doors())?;
    bound.encrypted = encrypted(options, &access)?;
    let (http, note) = http::bind(options.http, &access)?;
    bound.http = http;
    bound.notes.extend(note);
    bound.features = features::Sockets::bind(options, web, &access, &mut bound.notes)?;
    let PeerSockets { sockets, notes } = PeerSockets::open(&options.listen);
    bound.peers = sockets;
    bound.notes.extend(notes);
    // A system without capabilities refuses, and has none to drop.
    if let Err(error) = privileges::give_up() {
        tracing::warn!(%error, "cannot drop the privileges of this process");
    }
    Ok(bound)
}

/// Explains an error that occurs because root's privileges were dropped.
pub fn about_rights(error: anyhow::Error) -> anyhow::Error {
    let is_denied = |cause: &(dyn std::error::Error + 'static)| {
        let error = cause.downcast_ref::<io::Error>();
        error.is_some_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
    };
    if !privileges::LIMITS_ROOT || !privileges::is_root() || !error.chain().any(is_denied) {
        return error;
    }
    error.context(
        "djdns drops root's privileges, so it can only use files that root owns\n\
         Run djdns as the owner of the data directory, as in `sudo -u djdns djdns serve`, or choose another \
         directory with --data-dir",
    )
}

impl BoundSockets {
    /// The addresses for plain DNS.
    pub(crate) fn dns_addresses(&self) -> Vec<SocketAddr> {
        self.listeners.addresses()
    }

    /// The notes as problems.
    pub(super) fn problems(&self) -> Vec<Problem> {
        let mut notes = self.notes.iter().cloned();
        let port = if self.lacks_default_port { notes.next() } else { None };
        let port =
            port.map(|message| Problem::new(ProblemKind::DefaultPortUnavailable { message }));
        port.into_iter()
            .chain(notes.map(|note| Problem::other(ProblemArea::Daemon, note)))
            .collect()
    }

    /// Prints the notices.
    pub(super) fn print_notes(&self, options: &ServeOptions) {
        self.notes.iter().for_each(|note| log_output::line(&format!("djdns: {note}")));
        for absent in options.dns.iter().filter(|address| !is_present(address.ip())) {
            log_output::line(&format!(
                "djdns: this machine does not have the address {} now. DNS is answered there once the address \
                 exists",
                absent.ip()
            ));
        }
        if privileges::is_root() {
            let encrypted = self.encrypted.places();
            let dns = self.listeners.doors().into_iter().chain(encrypted.all());
            let others =
                options.http.address().into_iter().chain(options.listen.addresses().to_vec());
            tracing::warn!("{}", root_notice(dns.chain(others)));
        }
    }

    /// Sockets for plain DNS only, without notices.
    fn dns_only(listeners: Listeners) -> BoundSockets {
        let (encrypted, http, features, peers, notes, lacks_default_port) = Default::default();
        BoundSockets { listeners, encrypted, http, features, peers, notes, lacks_default_port }
    }

    /// The sockets passed by systemd and those in the options, or else the defaults.
    fn bind_dns(options: &ServeOptions) -> anyhow::Result<BoundSockets> {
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
        BoundSockets::bind_default()
    }

    /// Port 53 of both loopback addresses. If that of IPv4 cannot be bound, another port.
    fn bind_default() -> anyhow::Result<BoundSockets> {
        let [v4, v6] = [IpAddr::V4(Ipv4Addr::LOCALHOST), IpAddr::V6(Ipv6Addr::LOCALHOST)]
            .map(|ip| SocketAddr::new(ip, 53));
        let listeners = match Listeners::bind(&[v4]) {
            Ok(listeners) => listeners,
            Err(error) => {
                let second = SocketAddr::new(v4.ip(), FALLBACK_PORT);
                let listeners = bind(&[second]).with_context(|| sentence(&error))?;
                return Ok(BoundSockets {
                    notes: vec![fallback_notice(Platform::CURRENT, &error, second)],
                    lacks_default_port: true,
                    ..BoundSockets::dns_only(listeners)
                });
            }
        };
        Ok(match Listeners::bind(&[v6]) {
            Ok(more) => BoundSockets::dns_only(listeners.and(more)),
            // Without IPv6 on this machine, IPv4 is enough.
            Err(ListenError::NoSuchAddress(_)) => BoundSockets::dns_only(listeners),
            Err(error) => {
                let note = format!("{}. DNS is answered on {v4} only", sentence(&error));
                BoundSockets {
                    notes: vec![note],
                    lacks_default_port: true,
                    ..BoundSockets::dns_only(listeners)
                }
            }
        })
    }
}

/// Binds these addresses, and explains a conflict.
fn bind(addresses: &[SocketAddr]) -> anyhow::Result<Listeners> {
    Listeners::bind(addresses).map_err(|error| match &error {
        ListenError::Taken { holder: Some(holder), .. } if holder.name == "systemd" => anyhow!(
            "{error}, for a service that it starts on demand\n\
             A socket unit listens on that address or on all addresses (`systemctl list-sockets`)\n\
             Set the address in one place only: in the socket unit or in `dns`"
        ),
        ListenError::Taken { .. } => {
            anyhow!("{error}. Stop that program, or choose another address or port with --dns")
        }
        _ => error.into(),
    })
}

/// Binds the addresses for encrypted DNS.
fn encrypted(options: &ServeOptions, access: &Access) -> anyhow::Result<Encrypted> {
    let places: Vec<SocketAddr> = options.encrypted.all().collect();
    access.check(&places)?;
    Encrypted::bind(&options.encrypted).map_err(|error| match error {
        ListenError::Taken { .. } => anyhow!(
            "{error}. Stop that program, or choose another address or port with --dot, --doh or \
             --doq"
        ),
        error => error.into(),
    })
}

/// The ports that need a permission, which root has. For port 0 the system chooses a higher one.
const PRIVILEGED_PORTS: std::ops::Range<u16> = 1..1024;

/// Says how to run djdns without root on these addresses.
fn root_notice(mut addresses: impl Iterator<Item = SocketAddr>) -> String {
    match Platform::CURRENT {
        Platform::Windows => {
            return "djdns does not need administrator rights\nRun it in an ordinary terminal"
                .to_owned();
        }
        _ if !privileges::LIMITS_ROOT => {
            return "djdns runs as root, and keeps root's privileges\nRun it as an ordinary user"
                .to_owned();
        }
        _ => {}
    }
    let instead = match addresses.any(|address| PRIVILEGED_PORTS.contains(&address.port())) {
        true => {
            "Run it as a service (systemd/djdns.service), or run `sudo setcap \
             cap_net_bind_service=+ep` on the program"
        }
        false => "Run it as a service (systemd/djdns.service), or as another user",
    };
    format!(
        "djdns does not need root: it dropped root's privileges after opening its ports\n{instead}"
    )
}

/// An error with its cause, in one line.
fn sentence(error: &ListenError) -> String {
    let source = std::error::Error::source(error);
    source.map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

/// Says why port 53 is not used, where DNS is answered instead, and what to do.
fn fallback_notice(platform: Platform, error: &ListenError, second: SocketAddr) -> String {
    let why = match error {
        // The error's own text repeats the advice below.
        ListenError::NotAllowed(address) => format!("no permission to listen on {address}"),
        error => sentence(error),
    };
    let mut text = format!("{why}, so DNS is answered on {second} instead. What you can do:");
    let ways = match platform {
        Platform::Linux => remedies(error, second),
        _ => remedies_elsewhere(platform, error, second),
    };
    for way in ways {
        text += "\n  - ";
        text += &way;
    }
    text
}

/// The remedies on macOS and Windows.
fn remedies_elsewhere(platform: Platform, error: &ListenError, second: SocketAddr) -> Vec<String> {
    let free = match error {
        ListenError::Taken { holder: Some(holder), .. } if holder.name.starts_with("djdns") => {
            Some("free the port: another djdns is running, see `djdns status`".to_owned())
        }
        ListenError::Taken { holder: Some(holder), .. } if holder.name == "svchost.exe" => {
            Some(format!(
                "free the port: `tasklist /svc /fi \"pid eq {}\"` names the service. Internet Connection Sharing uses \
             port 53 for the mobile hotspot and for Hyper-V",
                holder.pid
            ))
        }
        ListenError::Taken { holder: Some(holder), .. } => Some(format!("stop {}", holder.name)),
        ListenError::Taken { address, transport, .. } => Some(format!(
            "find that program: `{}`. Then stop it",
            port_owner::command(platform, transport, address.port())
        )),
        _ => None,
    };
    let other = match platform {
        Platform::Windows => format!(
            "answer on another address, where port 53 may be free: `--dns 127.0.0.2:53`. Windows itself sends queries \
             only to port 53, so it cannot use {second}"
        ),
        _ => format!(
            "keep {second}: `sudo djdns system enable` installs a service that this machine uses on any port"
        ),
    };
    free.into_iter().chain([other]).collect()
}

fn remedies(error: &ListenError, second: SocketAddr) -> Vec<String> {
    let mut ways = Vec::new();
    match error {
        ListenError::Taken { holder: Some(holder), .. } => {
            let name = &holder.name;
            ways.push(match SERVICES.iter().find(|(comm, ..)| comm == name) {
                Some((_, how)) => format!("free the port: {how}"),
                None => format!(
                    "stop {name}. If it is a service, `systemctl status {}` names it, and `sudo systemctl disable \
                     --now` with that name stops it permanently",
                    holder.pid
                ),
            });
        }
        ListenError::Taken { address, transport, .. } => ways.push(format!(
            "find that program, as root: `{}`. Then stop it",
            port_owner::command(Platform::Linux, transport, address.port())
        )),
        ListenError::NotAllowed(_) => {
            ways.push(
                "run djdns as a service, which may use port 53: systemd/djdns.socket and \
                 systemd/djdns.service, see docs/reference/platforms.md"
                    .to_owned(),
            );
            ways.push(
                "allow djdns to use ports below 1024: `sudo setcap cap_net_bind_service=+ep \
                 \"$(command -v djdns)\"`"
                    .to_owned(),
            );
            ways.push(
                "allow every program on this machine to use ports from 53 up: `sudo sysctl \
                 net.ipv4.ip_unprivileged_port_start=53`"
                    .to_owned(),
            );
        }
        _ => {}
    }
    if let ListenError::Taken { .. } = error {
        ways.push(
            "answer on another address of this machine, where port 53 may be free: `--dns \
             127.0.0.2:53`"
                .to_owned(),
        );
    }
    ways.push(format!(
        "keep {second}: with systemd-resolved, `sudo djdns system enable --address {second}` \
         makes this machine use it. A plain /etc/resolv.conf allows only port 53"
    ));
    ways
}

/// Programs that often use port 53, by their process names, and how to free the port from each.
const SERVICES: [(&str, &str); 8] = [
    (
        "systemd-resolve",
        "`DNSStubListenerExtra=` in /etc/systemd/resolved.conf names this address. Remove it and \
         run `sudo systemctl restart systemd-resolved`, which keeps 127.0.0.53",
    ),
    (
        "dnsmasq",
        "`sudo systemctl disable --now dnsmasq`. If libvirt, NetworkManager or lxd started it, \
         set `bind-interfaces` and `listen-address=` in its configuration, so that it leaves \
         localhost free",
    ),
    ("unbound", "`sudo systemctl disable --now unbound`"),
    ("named", "`sudo systemctl disable --now named`"),
    ("pdns_recursor", "`sudo systemctl disable --now pdns-recursor`"),
    ("kresd", "`sudo systemctl disable --now 'kresd@*'`"),
    ("coredns", "`sudo systemctl disable --now coredns`"),
    ("djdns", "another djdns is running, see `djdns status`"),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::dns::Holder;

    #[test]
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    fn only_low_ports_need_a_permission() {
        let check = |addresses: &[&str], expect: bool| {
            let notice = root_notice(addresses.iter().map(|address| address.parse().unwrap()));
            assert!(notice.contains("does not need root"), "{notice}");
            assert_eq!(notice.contains("setcap"), expect, "{addresses:?}: {notice}");
        };
        check(&["127.0.0.1:53"], true);
        check(&["127.0.0.1:5300", "[::1]:853"], true);
        check(&["127.0.0.1:1023"], true);
        check(&["127.0.0.1:1024", "[::1]:5300", "127.0.0.1:0"], false);
    }

    #[test]
    fn a_taken_port_53_is_explained_with_remedies() {
        let address: SocketAddr = "127.0.0.1:53".parse().unwrap();
        let second = "127.0.0.1:5300".parse().unwrap();
        let taken = |holder: Option<(&str, u32)>| ListenError::Taken {
            address,
            transport: "udp",
            holder: holder.map(|(name, pid)| Holder { name: name.to_owned(), pid }),
        };
        let check = |error: &ListenError, expect: &[&str]| {
            let text = fallback_notice(Platform::Linux, error, second);
            assert!(text.contains("DNS is answered on 127.0.0.1:5300 instead"), "{text}");
            for words in expect {
                assert!(text.contains(words), "{words}: {text}");
            }
        };
        check(
            &taken(Some(("systemd-resolve", 812))),
            &["taken by systemd-resolve (pid 812)", "DNSStubListenerExtra", "--dns 127.0.0.2:53"],
        );
        check(&taken(Some(("dnsmasq", 7))), &["systemctl disable --now dnsmasq", "libvirt"]);
        let errors =
            [taken(None), taken(Some(("svchost.exe", 7))), ListenError::NotAllowed(address)];
        for error in &errors {
            let [macos, windows] =
                [Platform::MacOs, Platform::Windows].map(|on| fallback_notice(on, error, second));
            assert!(!windows.contains("sudo") && windows.contains("127.0.0.2:53"), "{windows}");
            assert!(macos.contains("`sudo djdns system enable`"), "{macos}");
            assert!(!macos.contains("systemd") && !macos.contains("127.0.0.2"), "{macos}");
        }
        let at_this_port = "djdns system enable --address 127.0.0.1:5300";
        check(&taken(Some(("nc", 7))), &["stop nc", "systemctl status 7"]);
        check(&taken(None), &["is taken", "sudo ss -lnpu 'sport = :53'", at_this_port]);
        check(
            &ListenError::NotAllowed(address),
            &[
                "no permission",
                "djdns.socket",
                "setcap",
                "sysctl net.ipv4.ip_unprivileged_port_start=53",
            ],
        );
    }
}
