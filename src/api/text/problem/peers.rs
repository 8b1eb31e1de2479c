//! Describes the problems with connections to other nodes.

use djdns_base::util::{
    message::{Message, Step, display_message, message, step},
    people::DisplayNames,
    plural::join_displayed,
};
use djdns_os::platform::Platform;

use super::description::{Description, notice, warning};
use crate::{
    problem::{PeerProblem, ProblemArea, Remedy, steps::RemedyPlace},
    text::{display_domain, display_domain_ascii, display_page_name},
};

display_message!(PeerProblem, &DisplayNames::unnamed());

impl PeerProblem {
    #[doc(hidden)]
    pub fn message(&self, people: &DisplayNames) -> Message {
        self.describe(people).message
    }

    pub(super) fn describe(&self, people: &DisplayNames) -> Description {
        use PeerProblem::*;
        let description = match self {
            HostAddressOutdated { page } => {
                let message = message!(
                    "this machine's address in {} differs from its settings", display_page_name(page);
                    "A copy of the page finds its hosts by these addresses"
                );
                // It is about a page, so it stays in the general area.
                return notice("peers-host-address-outdated", message)
                    .advise("", Remedy::Host { selector: display_domain_ascii(page) })
                    .and(" writes `public-address` and the web address into the page, for all readers to see");
            }
            OwnKeyUsedTwice { at } => warning(
                "peers-own-key-used-twice",
                message!(
                    "another node uses this node's key{}, so each closes the other's connections",
                    at.map_or_default(|at| format!(" (at {at})"))
                ),
            )
            .step(make_new_node_key("Stop one of them and give it a key of its own")),
            KeyUsedTwice { key, at: [one, other] } => warning(
                "peers-key-used-twice",
                message!(
                    "two nodes use the key {} (at {one} and at {other}), so each closes the other's connections",
                    people.person(key)
                ),
            )
            .step(make_new_node_key("One of them has to be stopped and given a key of its own")),
            SymmetricRouter { ip, seen_ports, port } => warning(
                "peers-symmetric-router",
                message!(
                    "this node's router gives it another port for each peer ({ip}, ports {})", join_displayed(seen_ports, ", ");
                    "Nodes behind other routers therefore often connect through a relay, which is slower"
                ),
            )
            .step(format!("For direct connections turn on UPnP in the router, forward UDP port {port} to this machine, or use IPv6")),
            CutOff { has_resolver, web_failure } => {
                let cause = if *has_resolver {
                    "This network probably blocks UDP, or it blocks the DHT and the other machines are off"
                } else {
                    "Names do not resolve either. The machine is offline, or its network passes neither UDP nor DNS"
                };
                let fact = message!("no peer and no node of the DHT responds, so changes stay on this machine");
                warning("peers-cut-off", suggest_https(fact.cause(cause), web_failure.as_deref()))
                    .headline(14, "this machine is cut off from the other machines, see below")
            }
            PageCutOff { page, web_failure } => {
                let message = message!(
                    "{} is cut off: none of its machines outside this network responds", display_page_name(page);
                    "UDP is blocked or turned off"
                );
                warning("peers-page-cut-off", suggest_https(message, web_failure.as_deref()))
                    .headline(14, "a page is cut off from its other machines, see below")
            }
            WebListenerUnbound { address, cause } => warning(
                "peers-web-listener-unbound",
                message!("this node's web address does not work: cannot listen on {address}"; "{cause}"),
            )
            .step("Choose another `web-listen` in [peers]")
            .joined(". "),
            NodeOff { ip } => {
                warning("peers-node-off", message!("the node at {ip} does not respond, and may be off"))
            }
            NodeUnreached { ip, is_own_router_symmetric, port } => warning(
                "peers-node-unreached",
                message!(
                    "the node at {ip} does not respond";
                    "It is off, or {} router needs a relay and no relay was found", if *is_own_router_symmetric { "this" } else { "its" }
                ),
            )
            .step(format!("If the node is on, forward UDP port {port} to this machine in your router")),
            NoIpv4 => warning(
                "peers-no-ipv4",
                message!("this machine has no IPv4, so it needs a reachable node with IPv6, and has found none"),
            )
            .step(
                step!("Run " ["djdns connect ADDRESS"] " with such a node, then exchange a new invitation")
                    .action(RemedyPlace::Connecting),
            ),
            DiscoveryFailed { cause } => warning("peers-discovery-failed", cause.as_str().into()),
            PublicAddressUnresolved { name } => warning(
                "peers-public-address-unresolved",
                message!("the name {} of `public-address` does not resolve to a usable address", display_domain(name)),
            )
            .step("Check the name and its DNS records")
            .joined(". "),
            SendsRefused { to, is_on_link, cause } => warning(
                "peers-sends-refused",
                message!("this machine's system refuses to send to {to}: {cause}"),
            )
            .step(allow_sending(Platform::CURRENT, *is_on_link))
            .headline(14, "this machine is not allowed to send to other machines, see below")
            .needs_user(),
            PacketsTooLarge { to } => warning(
                "peers-packets-too-large",
                message!("the network between this machine and {to} passes only small packets, so djdns cannot connect"),
            )
            .step("Raise the MTU of the VPN or the router to at least 1280")
            .step(connect_over_https("If the other machine has a web address, run ")),
            BroadcastsRefused { cause } => warning(
                "peers-broadcasts-refused",
                message!("this machine's system refuses to send the broadcasts that find machines on the local network: {cause}"),
            )
            .step(allow_sending(Platform::CURRENT, true))
            .step("If that is intended, set `lan = false` below [peers] in the configuration")
            .needs_user(),
        };
        description.area(ProblemArea::Peers)
    }
}

fn make_new_node_key(lead: &str) -> Step {
    step!(
        "{lead}: remove `node.key` from its data directory while it is stopped, and run " ["djdns repair --reset node.key"]
        ". " ["djdns serve"] " then makes a new key"
    )
}

fn connect_over_https(lead: &str) -> Step {
    step!("{lead}"["djdns connect https://DOMAIN"]).action(RemedyPlace::Connecting)
}

fn suggest_https(message: Message, failure: Option<&str>) -> Message {
    let message = match failure {
        Some(failure) => message
            .cause(format!("The way over https has failed too: {failure}"))
            .step(Step::button(RemedyPlace::Connecting)),
        None => message
            .step(connect_over_https("Pages also sync over https, with a gateway of your club: ")),
    };
    message.step("If the network has a proxy, set `proxy` in [peers]")
}

/// The setting that lets djdns send.
fn allow_sending(platform: Platform, is_on_link: bool) -> Step {
    match platform {
        Platform::MacOs if is_on_link => step!(
            "Turn on djdns in System Settings > Privacy & Security > Local Network. If it is on, check your VPN or firewall app"
        ),
        Platform::MacOs => step!(
            "Allow djdns to send UDP in your VPN or firewall app. System Settings > Network lists them under VPN and Filters"
        ),
        Platform::Windows => step!(
            "Allow djdns in Windows Security > Firewall & network protection > Advanced settings > Outbound Rules, \
             or in your VPN or antivirus program"
        ),
        Platform::Linux => step!(
            "Allow outgoing UDP in the firewall (" ["sudo nft list ruleset"] " shows the rules of nftables), in your VPN, \
             or in the sandbox of djdns, such as systemd's IPAddressDeny"
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{page::JoinProgress, problem::FetchProgress};

    #[test]
    fn a_refused_send_names_the_setting_of_its_system() {
        assert!(allow_sending(Platform::MacOs, true).to_text().contains("Local Network"));
        assert!(!allow_sending(Platform::MacOs, false).to_text().contains("Local Network"));
        assert!(
            allow_sending(Platform::Windows, true)
                .to_text()
                .contains("Firewall & network protection")
        );
        assert!(allow_sending(Platform::Linux, false).to_text().contains("nftables"));
    }

    #[test]
    fn a_refused_join_blames_no_other_machine() {
        let to = [192, 168, 7, 1].into();
        let cause = "not permitted".to_owned();
        let problem = PeerProblem::SendsRefused { to, is_on_link: true, cause };
        let progress = FetchProgress::SendsRefused;
        let unreached = Some(problem.clone());
        assert_eq!(JoinProgress::Wanted { progress, unreached }.to_string(), problem.to_string());
    }
}
