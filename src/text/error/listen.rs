//! Explains why the daemon does not listen on port 53, and how to free the port.

use std::net::SocketAddr;

use crate::{
    dns::ListenError,
    os::{platform::Platform, port_owner},
};

/// An error with its cause, in one line.
pub(crate) fn with_cause(error: &ListenError) -> String {
    let source = std::error::Error::source(error);
    source.map_or_else(|| error.to_string(), |source| format!("{error}: {source}"))
}

/// Says why port 53 is not used, where DNS is answered instead, and what to do.
pub(crate) fn fallback_notice(
    platform: Platform,
    error: &ListenError,
    second: SocketAddr,
) -> String {
    let why = match error {
        // The error's own text repeats the advice below.
        ListenError::NotAllowed(address) => format!("no permission to listen on {address}"),
        error => with_cause(error),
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
