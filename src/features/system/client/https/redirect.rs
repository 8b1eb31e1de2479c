//! The nftables table that leaves ports 80 and 443 to a web server on all addresses (W3).
//!
//! `djdns-https-rules.service` loads the table at boot, and again when a firewall's reload has flushed it. Without systemd the port
//! helper does that. Like every NAT rule, the redirect turns on the kernel's connection tracking.
//!
//! If `nft` is missing or the kernel refuses the rule, the gateway needs ports 80 and 443 itself. `system https` then changes nothing
//! while a web server has one of them, and otherwise warns and asks. Running it again frees the ports once `nft` works.

use std::net::Ipv4Addr;

use djdns_gateway::daemon::https::endpoint::GatewayEndpoint;

use crate::{
    api::PortRedirectBlocker,
    client::{
        files::FilesystemRoot,
        rules,
        rules::{NFT_PATH, NftTable},
    },
};

pub(crate) const NFT_TABLE: NftTable =
    NftTable { name: "djdns-https", file: "/var/lib/djdns-system/https/redirect.nft" };

/// The unit of the table's keeper.
pub(crate) const KEEPER_UNIT_FILE: &str = "/etc/systemd/system/djdns-https-rules.service";

/// The text of the table's file.
pub(crate) fn format_nft_table(address: Ipv4Addr) -> String {
    let endpoint = GatewayEndpoint { address, is_redirected: true };
    let [http, https] = endpoint.listen_addresses();
    let redirects = format!(
        "\t\tip daddr {address} tcp dport 80 dnat to {http}\n\
         \t\tip daddr {address} tcp dport 443 dnat to {https}\n"
    );

    // The priority -110 comes before the rules for published ports of containers, which cover every local address.
    NFT_TABLE.format_file(&format!(
        "\tchain output {{\n\
         \t\ttype nat hook output priority -110\n\
         {redirects}\
         \t}}\n\
         \t# The gateway refuses containers and other machines. Without this chain the web server would answer them.\n\
         \tchain prerouting {{\n\
         \t\ttype nat hook prerouting priority -110\n\
         {redirects}\
         \t}}\n\
         \t# The gateway finds a visitor's account by its source port. After a direct connection, NAT could change that port.\n\
         \tchain direct {{\n\
         \t\ttype filter hook output priority -300\n\
         \t\tip daddr {address} tcp dport {{ {}, {} }} reject with tcp reset\n\
         \t}}\n",
        http.port(),
        https.port()
    ))
}

/// Checks that this machine can have the table. The directory of a test can if it has `nft`.
pub(crate) fn check_nft_supported(
    root: &FilesystemRoot,
    address: Ipv4Addr,
) -> Result<(), PortRedirectBlocker> {
    let checked = match root.is_real_machine() {
        true => rules::validate_table(&format_nft_table(address)),
        false if root.exists(NFT_PATH) => Ok(()),
        false => Err(rules::NftUnavailableReason::Missing),
    };
    checked.map_err(|unavailable| match unavailable {
        rules::NftUnavailableReason::Missing => PortRedirectBlocker::NftMissing,
        rules::NftUnavailableReason::Refused(cause) => PortRedirectBlocker::NftRefuses { cause },
    })
}
