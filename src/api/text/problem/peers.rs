//! The sentences about problems with connections to other nodes.

use djdns_base::util::{
    advice::{Advice, advice, display_advice},
    people::DisplayNames,
    plural::join_displayed,
};
use djdns_os::platform::Platform;

use crate::{
    problem::PeerProblem,
    text::{display_page_name, shell_word::quote_page_name},
};

/// How a node gets a key of its own.
const NEW_NODE_KEY_HINT: &str = "remove `node.key` from its data directory while it is stopped, and run `djdns repair \
                       --reset node.key`. `djdns serve` then makes a new key";

display_advice!(PeerProblem, &DisplayNames::unnamed());

fn describe_isolation(has_resolver: bool, web_failure: Option<&str>) -> Advice {
    let cause = if has_resolver {
        "This network probably blocks UDP, or it blocks the DHT and the other machines are off"
    } else {
        "Names do not resolve either. The machine is offline, or its network passes neither UDP nor DNS"
    };
    let web = suggest_https_fallback(web_failure);
    advice!(
        "no peer and no node of the DHT responds, so changes stay on this machine";
        "{cause}\n{web}"
    )
}

fn suggest_https_fallback(failure: Option<&str>) -> String {
    let web = match failure {
        Some(failure) => format!("The way over https has failed too: {failure}"),
        None => "Pages also sync over https, with a gateway of your club: `djdns connect https://DOMAIN`".to_owned(),
    };
    format!("{web}\nIf the network has a proxy, set `proxy` in [peers]")
}

impl PeerProblem {
    #[doc(hidden)]
    pub fn advice(&self, people: &DisplayNames) -> Advice {
        use PeerProblem::*;
        match self {
            OwnKeyUsedTwice { at } => advice!(
                "another node uses this node's key{}, so each closes the other's connections",
                at.map_or_default(|at| format!(" (at {at})"));
                "Stop one of them and give it a key of its own: {NEW_NODE_KEY_HINT}"
            ),
            KeyUsedTwice { key, at: [one, other] } => advice!(
                "two nodes use the key {} (at {one} and at {other}), so each closes the other's connections",
                people.person(key);
                "One of them has to be stopped and given a key of its own: {NEW_NODE_KEY_HINT}"
            ),
            SymmetricRouter { ip, seen_ports, port } => advice!(
                "this node's router gives it another port for each peer ({ip}, ports {})", join_displayed(seen_ports, ", ");
                "Nodes behind other routers therefore often connect through a relay, which is slower\n\
                 For direct connections turn on UPnP in the router, forward UDP port {port} to this machine, or use IPv6"
            ),
            CutOff { has_resolver, web_failure } => {
                describe_isolation(*has_resolver, web_failure.as_deref())
            }
            PageCutOff { page, web_failure } => advice!(
                "{} is cut off: none of its machines outside this network responds", display_page_name(page);
                "UDP is blocked or turned off\n{}", suggest_https_fallback(web_failure.as_deref())
            ),
            HostAddressOutdated { page } => advice!(
                "this machine's address in {} differs from its settings", display_page_name(page);
                "A copy of the page finds its hosts by these addresses\n\
                 `djdns host {}` writes `public-address` and the web address into the page, for all readers to see", quote_page_name(page)
            ),
            WebListenerUnbound { address, cause } => advice!(
                "this node's web address does not work: cannot listen on {address}";
                "{cause}. Choose another `web-listen` in [peers]"
            ),
            NodeOff { ip } => advice!("the node at {ip} does not respond, and may be off"),
            NodeUnreached { ip, is_own_router_symmetric, port } => advice!(
                "the node at {ip} does not respond";
                "It is off, or {} router needs a relay and no relay was found\n\
                 If the node is on, forward UDP port {port} to this machine in your router",
                if *is_own_router_symmetric { "this" } else { "its" }
            ),
            NoIpv4 => advice!(
                "this machine has no IPv4, so it needs a reachable node with IPv6, and has found none";
                "Run `djdns connect ADDRESS` with such a node, then exchange a new invitation"
            ),
            DiscoveryFailed { cause } => Advice::quoting(cause),
            PublicAddressUnresolved { name } => advice!(
                "the name {name} of `public-address` does not resolve to a usable address. Check the name \
                 and its DNS records"
            ),
            SendsRefused { to, is_on_link, cause } => advice!(
                "this machine's system refuses to send to {to}: {cause}";
                "{}", send_permission_hint(Platform::CURRENT, *is_on_link)
            ),
            PacketsTooLarge { to } => advice!(
                "the network between this machine and {to} passes only small packets, so djdns cannot connect";
                "Raise the MTU of the VPN or the router to at least 1280\n\
                 If the other machine has a web address, run `djdns connect https://DOMAIN`"
            ),
            BroadcastsRefused { cause } => advice!(
                "this machine's system refuses to send the broadcasts that find machines on the local network: {cause}";
                "{}\n\
                 If that is intended, set `lan = false` below [peers] in the configuration",
                send_permission_hint(Platform::CURRENT, true)
            ),
        }
    }
}

/// The setting that lets djdns send.
fn send_permission_hint(platform: Platform, is_on_link: bool) -> &'static str {
    match platform {
        Platform::MacOs if is_on_link => {
            "Turn on djdns in System Settings > Privacy & Security > Local Network. If it is on, check your VPN or firewall app"
        }
        Platform::MacOs => {
            "Allow djdns to send UDP in your VPN or firewall app. System Settings > Network lists them under VPN and Filters"
        }
        Platform::Windows => {
            "Allow djdns in Windows Security > Firewall & network protection > Advanced settings > Outbound Rules, \
             or in your VPN or antivirus program"
        }
        Platform::Linux => {
            "Allow outgoing UDP in the firewall (`sudo nft list ruleset` shows the rules of nftables), in your VPN, \
             or in the sandbox of djdns, such as systemd's IPAddressDeny"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{page::JoinProgress, problem::FetchProgress};

    #[test]
    fn a_refused_send_names_the_setting_of_its_system() {
        assert!(send_permission_hint(Platform::MacOs, true).contains("Local Network"));
        assert!(!send_permission_hint(Platform::MacOs, false).contains("Local Network"));
        assert!(
            send_permission_hint(Platform::Windows, true).contains("Firewall & network protection")
        );
        assert!(send_permission_hint(Platform::Linux, false).contains("nftables"));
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
