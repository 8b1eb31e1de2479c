//! Describes the problems of the daemon's listeners, certificate and secondaries.

use std::net::SocketAddr;

use djdns_base::util::{
    message::{Message, Step, display_message, message, step},
    plural::size,
};
use djdns_diagnostics::limits::PUBLIC_SUBPAGES_BYTES_MAX;
use djdns_os::{
    platform::Platform,
    port_owner::{self, Holder},
};

use super::description::{Description, warning};
use crate::{
    problem::{
        BindFailure, BindReason, DaemonProblem, ProblemArea,
        steps::{RemedyPlace, RemedyStep},
    },
    text::{display_domain, shell_word::shell_quote},
};

display_message!(DaemonProblem);

impl DaemonProblem {
    #[doc(hidden)]
    pub fn message(&self) -> Message {
        self.describe().message
    }

    pub(super) fn describe(&self) -> Description {
        use DaemonProblem::*;
        let description = match self {
            NoHttp(failure) => {
                warning("daemon-no-http", message!("HTTP and its metrics are off: ").because(failure.message()))
                    .step(step!("Choose another address with " {"--http"} " or `http = \"127.0.0.1:8063\"`, or `off`"))
                    .button(RemedyStep::RestartDaemon)
            }
            NoPeerSocket(failure @ BindFailure { address, .. }) => {
                let port = address.port().checked_add(10).unwrap_or_else(|| address.port() - 10);
                let other = SocketAddr::new(address.ip(), port);
                let fact = message!("peers cannot reach this node at {address}: ").because(failure.message());
                warning("daemon-no-peer-socket", fact)
                    .step(step!(
                        "Stop that program, or choose another port with " ["--listen '{other}'"]
                        " or `listen = [\"{other}\"]` below [peers]. `off` runs this node without peers"
                    ))
                    .button(RemedyStep::RestartDaemon)
            }
            NoPeers { cause } => warning(
                "daemon-no-peers",
                message!("this node has no peers, so its pages are not updated: {cause}"),
            )
            .step(step!("Fix this, then restart djdns").action(RemedyStep::RestartDaemon)),
            FirewallBlocks { rule, is_outbound } => {
                let message = if *is_outbound {
                    message!("Windows Firewall keeps djdns from reaching other machines, by its outbound rule \"{rule}\"")
                        .step("Delete the rule in wf.msc, or ask your administrator")
                } else {
                    message!(
                        "Windows Firewall keeps other machines from reaching djdns, by its inbound rule \"{rule}\"";
                        "Windows adds such a rule when its question about djdns is cancelled"
                    )
                    .step("Allow djdns under Windows Security, \"Allow an app through firewall\", or change the rule in wf.msc")
                };
                warning("daemon-firewall-blocks", message).needs_user()
            }
            NotReloaded { at, cause } => warning(
                "daemon-not-reloaded",
                message!("the configuration was not reloaded ({at}), so the previous configuration stays in force: ")
                    .because(cause.message()),
            )
            .button(RemedyStep::ReloadSettings),
            CertificateNotRenewed { at, cause } => warning(
                "daemon-certificate-not-renewed",
                message!("the certificate was not renewed ({at}): {cause}"),
            )
            .button(RemedyStep::ReloadSettings),
            CertificateEarly { file, begins } => warning(
                "daemon-certificate-early",
                message!("the certificate {file} is not valid before {begins}"; "Clients refuse it until then"),
            )
            .step("Check this machine's clock")
            .joined(". "),
            CertificateExpiring { file, ends, is_expired } => {
                let (verb, then) = if *is_expired { ("expired", "") } else { ("expires", " then") };
                let fact = message!("the certificate {file} {verb} at {ends}, and clients refuse it{then}");
                warning("daemon-certificate-expiring", fact)
                    .step(step!("Renew it, then run " ["djdns config reload"]).action(RemedyStep::ReloadSettings))
            }
            Secondary(problem) => warning("daemon-secondary", problem.message()),
            DomainAmbiguous { domain } => warning(
                "daemon-domain-ambiguous",
                message!(
                    "the public domain {} is not transferred: it is not clear which page of that name you mean",
                    display_domain(domain)
                ),
            )
            .step(step!("Choose the page: " ["djdns page join {} PAGE-ID", shell_quote(domain)]))
            .step(step!(["djdns page list"] " shows the ids").action(RemedyPlace::Clubs))
            .joined(". "),
            DomainHeldBack { domain } => warning(
                "daemon-domain-held-back",
                message!(
                    "secondaries get no changes of the public domain {} while its page is missing or may be behind", display_domain(domain);
                    "They serve their last copy until it expires"
                ),
            ),
            SubpageNotTransferred { subpage, more, is_too_large } => {
                let more = if *more == 0 { String::new() } else { format!(" and {more} more") };
                let fact = message!(
                    "secondaries get no changes of the subpage {}{more}, and keep its last names",
                    display_domain(subpage)
                );
                let message = if *is_too_large {
                    let limit = size(PUBLIC_SUBPAGES_BYTES_MAX as u64);
                    fact.cause(format!("The subpages of a public domain may have {limit} together"))
                        .step("Unlink a large subpage")
                        .joined(". ")
                } else {
                    fact.cause("This machine has no complete and current copy. It is fetched when a node that has it is online")
                };
                warning("daemon-subpage-not-transferred", message)
            }
        };
        description.area(ProblemArea::Daemon)
    }
}

display_message!(BindFailure);

impl BindFailure {
    /// The command that shows the program on the port.
    fn port_owner_command(&self, platform: Platform) -> String {
        port_owner::command(platform, if self.is_udp { "udp" } else { "tcp" }, self.address.port())
    }

    #[doc(hidden)]
    pub fn message(&self) -> Message {
        let address = self.address;
        let udp = if self.is_udp { " (udp)" } else { "" };
        match &self.reason {
            BindReason::Taken(Some(by)) => message!("{address}{udp} is taken by {by}"),
            BindReason::Taken(None) if self.is_udp => message!("{address}{udp} is taken")
                .step(step!(["{}", self.port_owner_command(Platform::CURRENT)] " shows by which program"))
                .joined(". "),
            BindReason::Taken(None) => message!("{address} is taken"),
            BindReason::NoAddress if self.is_udp => message!("this machine has no address {address}"),
            _ => message!("{address}: {}", self.cause),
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
) -> Message {
    let why = match failure.reason {
        // The cause repeats the advice below.
        BindReason::NotAllowed => format!("no permission to listen on {}", failure.address),
        _ => failure.cause.clone(),
    };
    let fact = message!("{why}, so DNS is answered on {second} instead. What you can do:");
    let ways = match platform {
        Platform::Linux => port_conflict_remedies(failure, second),
        _ => non_linux_port_remedies(platform, failure, second),
    };
    ways.into_iter().fold(fact, |message, way| message.step(way).joined("\n  - "))
}

/// The remedies on macOS and Windows.
fn non_linux_port_remedies(
    platform: Platform,
    failure: &BindFailure,
    second: SocketAddr,
) -> Vec<Step> {
    let free = match &failure.reason {
        BindReason::Taken(Some(holder)) if holder.name.starts_with("djdns") => {
            Some(step!("free the port: another djdns is running, see "["djdns status"]))
        }
        BindReason::Taken(Some(holder)) if holder.name == "svchost.exe" => Some(step!(
            "free the port: " ["tasklist /svc /fi \"pid eq {}\"", holder.pid]
            " names the service. Internet Connection Sharing uses port 53 for the mobile hotspot and for Hyper-V"
        )),
        BindReason::Taken(Some(holder)) => Some(format!("stop {}", holder.name).into()),
        BindReason::Taken(None) => Some(
            step!("find that program: " ["{}", failure.port_owner_command(platform)] ". Then stop it"),
        ),
        _ => None,
    };
    let other = match platform {
        Platform::Windows => step!(
            "answer on another address, where port 53 may be free: " ["--dns 127.0.0.2:53"]
            ". Windows itself sends queries only to port 53, so it cannot use {second}"
        ),
        _ => {
            step!("keep {second}: " ["djdns system enable"] " installs a service that this machine uses on any port")
        }
    };
    free.into_iter().chain([other]).collect()
}

/// How a user asks for a port 53 that another server had.
pub(crate) fn take_port_53(lead: &str) -> Step {
    step!(
        "{lead}run " ["djdns config set dns 127.0.0.1:53"] " and " ["djdns serve --restart"] ", for the Debian package with sudo"
    )
}

fn port_conflict_remedies(failure: &BindFailure, second: SocketAddr) -> Vec<Step> {
    let keep =
        step!("keep {second}. " ["djdns system enable"] " makes this machine's programs use djdns");
    let BindReason::Taken(holder) = &failure.reason else { return vec![keep] };

    let free = match holder {
        Some(holder) => free_port_53(holder),
        None => {
            step!("find that program, as root: " ["{}", failure.port_owner_command(Platform::Linux)] ". Then stop it")
        }
    };
    vec![
        keep,
        free,
        take_port_53("once the port is free for good, take it: "),
        step!(
            "answer on another address of this machine, where port 53 may be free: "["--dns 127.0.0.2:53"]
        ),
    ]
}

/// How to free the port from the programs that often have it, or from any other.
fn free_port_53(holder: &Holder) -> Step {
    let disable = |unit: &str| step!(["sudo systemctl disable --now {unit}"]);
    let how = match holder.name.as_str() {
        name if name.starts_with("djdns") => step!("another djdns is running, see " ["djdns system status"]),
        "systemd-resolve" => step!(
            "`DNSStubListenerExtra=` in /etc/systemd/resolved.conf names this address. Remove it and run "
            ["sudo systemctl restart systemd-resolved"] ", which keeps 127.0.0.53"
        ),
        "dnsmasq" => disable("dnsmasq").and(
            ". If libvirt, NetworkManager or lxd started it, set `bind-interfaces` and `listen-address=` in its \
             configuration, so that it leaves localhost free",
        ),
        name @ ("unbound" | "named" | "coredns") => disable(name),
        "pdns_recursor" => disable("pdns-recursor"),
        "kresd" => disable("'kresd@*'"),
        name => return step!("stop {name}. " ["ps -fp {}", holder.pid] " shows its command"),
    };
    step!("free the port: ").and(how)
}

#[cfg(test)]
mod tests {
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
            let text = explain_port_fallback(Platform::Linux, error, second).to_text();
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
                .map(|on| explain_port_fallback(on, error, second).to_text());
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
