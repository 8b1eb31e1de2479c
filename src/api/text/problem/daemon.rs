//! The sentences about the daemon's listeners, certificate and secondaries.

use std::{
    fmt::{self, Display, Formatter},
    net::SocketAddr,
};

use djdns_base::util::{
    advice::{Advice, advice, display_advice},
    plural::size,
};
use djdns_diagnostics::limits::PUBLIC_SUBPAGES_BYTES_MAX;
use djdns_os::{platform::Platform, port_owner};

use crate::{
    problem::{BindFailure, BindReason, DaemonProblem},
    text::shell_word::shell_quote,
};

display_advice!(DaemonProblem);

impl DaemonProblem {
    #[doc(hidden)]
    pub fn advice(&self) -> Advice {
        use DaemonProblem::*;
        match self {
            NoHttp(failure) => advice!(
                "HTTP and its metrics are off: {failure}";
                "Choose another address with --http or `http = \"127.0.0.1:8063\"`, or `off`"
            ),
            NoPeerSocket(failure @ BindFailure { address, .. }) => {
                let port = address.port().checked_add(10).unwrap_or_else(|| address.port() - 10);
                let other = SocketAddr::new(address.ip(), port);
                advice!(
                    "peers cannot reach this node at {address}: {failure}";
                    "Stop that program, or choose another port with `--listen '{other}'` or `listen = [\"{other}\"]` \
                     below [peers]. `off` runs this node without peers"
                )
            }
            NoPeers { cause } => advice!(
                "this node has no peers, so its pages are not updated: ";
                "Fix this, then restart djdns"
            ).quote(cause),
            FirewallBlocks { rule, is_outbound: false } => advice!(
                "Windows Firewall keeps other machines from reaching djdns, by its inbound rule \"{rule}\"";
                "Windows adds such a rule when its question about djdns is cancelled\n\
                 Allow djdns under Windows Security, \"Allow an app through firewall\", or change the rule in wf.msc"
            ),
            FirewallBlocks { rule, is_outbound: true } => advice!(
                "Windows Firewall keeps djdns from reaching other machines, by its outbound rule \"{rule}\"";
                "Delete the rule in wf.msc, or ask your administrator"
            ),
            NotReloaded { at, cause } => advice!(
                "the configuration was not reloaded ({at}), so the previous configuration stays in force: "
            ).because(cause.advice()),
            CertificateNotRenewed { at, cause } => {
                advice!("the certificate was not renewed ({at}): ").quote(cause)
            }
            CertificateEarly { file, begins } => advice!(
                "the certificate {file} is not valid before {begins}";
                "Clients refuse it until then. Check this machine's clock"
            ),
            CertificateExpiring { file, ends, is_expired } => {
                let (verb, then) = if *is_expired { ("expired", "") } else { ("expires", " then") };
                advice!(
                    "the certificate {file} {verb} at {ends}, and clients refuse it{then}";
                    "Renew it, then run `djdns config reload`"
                )
            }
            Secondary(problem) => problem.advice(),
            DomainAmbiguous { domain } => advice!(
                "the public domain {domain} is not transferred: it is not clear which page of that name you mean";
                "Choose the page: `djdns page join {} PAGE-ID`. `djdns page list` shows the ids", shell_quote(domain)
            ),
            DomainHeldBack { domain } => advice!(
                "secondaries get no changes of the public domain {domain} while its page is missing or may be behind";
                "They serve their last copy until it expires"
            ),
            SubpageNotTransferred { subpage, more, is_too_large } => {
                let more = if *more == 0 { String::new() } else { format!(" and {more} more") };
                let limit = size(PUBLIC_SUBPAGES_BYTES_MAX as u64);
                let remedy = if *is_too_large {
                    &format!("The subpages of a public domain may have {limit} together. Unlink a large subpage")
                } else {
                    "This machine has no complete and current copy. It is fetched when a node that has it is online"
                };
                advice!("secondaries get no changes of the subpage {subpage}{more}, and keep its last names").then(remedy)
            }
        }
    }
}

impl BindFailure {
    /// The command that shows the program on the port.
    fn port_owner_command(&self, platform: Platform) -> String {
        port_owner::command(platform, if self.is_udp { "udp" } else { "tcp" }, self.address.port())
    }
}

impl Display for BindFailure {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let address = self.address;
        let udp = if self.is_udp { " (udp)" } else { "" };
        match &self.reason {
            BindReason::Taken(Some(by)) => write!(f, "{address}{udp} is taken by {by}"),
            BindReason::Taken(None) if self.is_udp => write!(
                f,
                "{address}{udp} is taken. `{}` shows by which program",
                self.port_owner_command(Platform::CURRENT)
            ),
            BindReason::Taken(None) => write!(f, "{address} is taken"),
            BindReason::NoAddress if self.is_udp => {
                write!(f, "this machine has no address {address}")
            }
            _ => write!(f, "{address}: {}", self.cause),
        }
    }
}

/// Says in one line why `port` is used in place of port 53, with the next step.
pub(super) fn summarize_port_fallback(
    platform: Platform,
    failure: &BindFailure,
    port: u16,
) -> String {
    let why = match &failure.reason {
        BindReason::NotAllowed => "port 53 is not permitted".to_owned(),
        BindReason::Taken(Some(holder)) => format!("port 53 is taken by {}", holder.name),
        BindReason::Taken(None) => "port 53 belongs to another server".to_owned(),
        _ => failure.cause.clone(),
    };
    let step = match platform {
        // Windows sends queries only to port 53.
        Platform::Windows => "try `--dns 127.0.0.2:53`",
        _ => "run `djdns system enable`",
    };

    format!("{why}, so DNS is on port {port}. For names in every program, {step}")
}

/// Says why port 53 is not used, where DNS is answered instead, and what to do.
pub(super) fn explain_port_fallback(
    platform: Platform,
    failure: &BindFailure,
    second: SocketAddr,
) -> Advice {
    let why = match failure.reason {
        // The cause repeats the advice below.
        BindReason::NotAllowed => format!("no permission to listen on {}", failure.address),
        _ => failure.cause.clone(),
    };
    let fact = advice!("{why}, so DNS is answered on {second} instead. What you can do:");
    let ways = match platform {
        Platform::Linux => port_conflict_remedies(failure, second),
        _ => non_linux_port_remedies(platform, failure, second),
    };
    ways.iter().fold(fact, |advice, way| advice.then(&format!("  - {way}")))
}

/// The remedies on macOS and Windows.
fn non_linux_port_remedies(
    platform: Platform,
    failure: &BindFailure,
    second: SocketAddr,
) -> Vec<String> {
    let free = match &failure.reason {
        BindReason::Taken(Some(holder)) if holder.name.starts_with("djdns") => {
            Some("free the port: another djdns is running, see `djdns status`".to_owned())
        }
        BindReason::Taken(Some(holder)) if holder.name == "svchost.exe" => Some(format!(
            "free the port: `tasklist /svc /fi \"pid eq {}\"` names the service. Internet Connection Sharing uses \
             port 53 for the mobile hotspot and for Hyper-V",
            holder.pid
        )),
        BindReason::Taken(Some(holder)) => Some(format!("stop {}", holder.name)),
        BindReason::Taken(None) => Some(format!(
            "find that program: `{}`. Then stop it",
            failure.port_owner_command(platform)
        )),
        _ => None,
    };
    let other = match platform {
        Platform::Windows => format!(
            "answer on another address, where port 53 may be free: `--dns 127.0.0.2:53`. Windows itself sends queries \
             only to port 53, so it cannot use {second}"
        ),
        _ => format!(
            "keep {second}: `djdns system enable` installs a service that this machine uses on any port"
        ),
    };
    free.into_iter().chain([other]).collect()
}

/// How a user asks for a port 53 that another server had.
pub(crate) const TAKE_PORT_53_HINT: &str = "run `djdns config set dns 127.0.0.1:53` and `djdns serve --restart`, for the Debian package with sudo";

fn port_conflict_remedies(failure: &BindFailure, second: SocketAddr) -> Vec<String> {
    let mut ways = vec![format!(
        "keep {second}. `djdns system enable` makes this machine's programs use djdns"
    )];
    let BindReason::Taken(holder) = &failure.reason else { return ways };

    ways.push(match holder {
        Some(holder) if holder.name.starts_with("djdns") => {
            "free the port: another djdns is running, see `djdns system status`".to_owned()
        }
        Some(holder) => {
            match KNOWN_PORT_53_PROGRAMS.iter().find(|(name, _)| *name == holder.name) {
                Some((_, how)) => format!("free the port: {how}"),
                None => format!("stop {}. `ps -fp {}` shows its command", holder.name, holder.pid),
            }
        }
        None => format!(
            "find that program, as root: `{}`. Then stop it",
            failure.port_owner_command(Platform::Linux)
        ),
    });
    ways.push(format!("once the port is free for good, take it: {TAKE_PORT_53_HINT}"));
    ways.push(
        "answer on another address of this machine, where port 53 may be free: `--dns \
         127.0.0.2:53`"
            .to_owned(),
    );
    ways
}

/// Programs that often use port 53, by their process names, and how to free the port from each.
const KNOWN_PORT_53_PROGRAMS: [(&str, &str); 7] = [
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
];

#[cfg(test)]
mod tests {
    use djdns_os::port_owner::Holder;

    use super::*;

    #[test]
    fn a_start_without_port_53_takes_one_line() {
        let line = |platform, reason| {
            let address = "127.0.0.1:53".parse().unwrap();
            let failure = BindFailure { address, is_udp: true, reason, cause: String::new() };
            summarize_port_fallback(platform, &failure, 5300)
        };
        let dnsmasq = Holder { name: "dnsmasq".to_owned(), pid: 7 };

        assert_eq!(
            line(Platform::Linux, BindReason::Taken(Some(dnsmasq))),
            "port 53 is taken by dnsmasq, so DNS is on port 5300. For names in every program, run `djdns system enable`"
        );
        for reason in [BindReason::NotAllowed, BindReason::Taken(None)] {
            let linux = line(Platform::Linux, reason.clone());
            assert!(!linux.contains("sudo") && !linux.contains('\n'), "{linux}");
            assert!(line(Platform::Windows, reason).ends_with("`--dns 127.0.0.2:53`"));
        }
    }

    #[test]
    fn a_taken_port_53_is_explained_with_remedies() {
        let address: SocketAddr = "127.0.0.1:53".parse().unwrap();
        let second = "127.0.0.1:5300".parse().unwrap();
        let failure = |reason, cause| BindFailure { address, is_udp: true, reason, cause };
        let taken = |holder: Option<(&str, u32)>| {
            let holder = holder.map(|(name, pid)| Holder { name: name.to_owned(), pid });
            failure(BindReason::Taken(holder), format!("{address} (udp) is taken"))
        };
        let not_allowed = failure(BindReason::NotAllowed, String::new());
        let check = |error: &BindFailure, expect: &[&str]| {
            let text = explain_port_fallback(Platform::Linux, error, second).to_string();
            assert!(text.contains("DNS is answered on 127.0.0.1:5300 instead"), "{text}");
            for words in expect {
                assert!(text.contains(words), "{words}: {text}");
            }
        };
        check(
            &taken(Some(("systemd-resolve", 812))),
            &["(udp) is taken", "DNSStubListenerExtra", "--dns 127.0.0.2:53"],
        );
        check(&taken(Some(("dnsmasq", 7))), &["systemctl disable --now dnsmasq", "libvirt"]);
        let errors = [taken(None), taken(Some(("svchost.exe", 7))), not_allowed.clone()];
        for error in &errors {
            let [macos, windows] = [Platform::MacOs, Platform::Windows]
                .map(|on| explain_port_fallback(on, error, second).to_string());
            assert!(!windows.contains("sudo") && windows.contains("127.0.0.2:53"), "{windows}");
            assert!(macos.contains("`djdns system enable`"), "{macos}");
            assert!(!macos.contains("systemd") && !macos.contains("127.0.0.2"), "{macos}");
        }
        check(&taken(Some(("nc", 7))), &["stop nc", "ps -fp 7"]);
        check(&taken(Some(("djdns-service", 7))), &["another djdns"]);
        check(&taken(None), &["is taken", "sudo ss -lnpu 'sport = :53'"]);
        check(&not_allowed, &["no permission", "`djdns system enable`"]);
    }
}
