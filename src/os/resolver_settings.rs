//! The resolver settings of Windows, which keeps them with its network adapters instead of in `/etc`.

use std::{fmt::Write, net::IpAddr, path::PathBuf};

/// A network adapter that is up.
struct Adapter {
    /// Windows prefers the adapter with the lowest metric. A VPN sets a low metric.
    metric: u32,
    ipv6_index: u32,
    servers: Vec<IpAddr>,
}

/// The path of the hosts file of Windows.
pub fn windows_hosts_file() -> PathBuf {
    let windows = std::env::var_os("SystemRoot").unwrap_or_else(|| r"C:\Windows".into());
    PathBuf::from(windows).join(r"System32\drivers\etc\hosts")
}

/// The DNS servers of the network adapters, in the format of resolv.conf(5). Empty on other systems.
pub fn adapter_servers() -> String {
    resolv_conf(adapters())
}

#[cfg(windows)]
fn adapters() -> Vec<Adapter> {
    let all = ipconfig::get_adapters().unwrap_or_default();
    let up =
        all.iter().filter(|adapter| adapter.oper_status() == ipconfig::OperStatus::IfOperStatusUp);
    up.map(|adapter| Adapter {
        // The metric of a protocol that is turned off is 0.
        metric: [adapter.ipv4_metric(), adapter.ipv6_metric()]
            .into_iter()
            .find(|metric| *metric != 0)
            .unwrap_or(u32::MAX),
        ipv6_index: adapter.ipv6_if_index(),
        servers: adapter.dns_servers().to_vec(),
    })
    .collect()
}

#[cfg(not(windows))]
fn adapters() -> Vec<Adapter> {
    Vec::new()
}

fn resolv_conf(mut adapters: Vec<Adapter>) -> String {
    adapters.sort_by_key(|adapter| adapter.metric);
    let mut text = String::new();
    for adapter in &adapters {
        for server in &adapter.servers {
            let _ = match server {
                // Windows lists fec0:0:0:ffff::1 to ::3 for an adapter without IPv6 servers.
                IpAddr::V6(ip) if ip.segments()[..4] == [0xfec0, 0, 0, 0xffff] => Ok(()),
                IpAddr::V6(ip) if ip.is_unicast_link_local() => {
                    writeln!(text, "nameserver {ip}%{}", adapter.ipv6_index)
                }
                _ => writeln!(text, "nameserver {server}"),
            };
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_preferred_adapter_comes_first() {
        let adapter = |metric, servers: &[&str]| Adapter {
            metric,
            ipv6_index: 12,
            servers: servers.iter().map(|server| server.parse().unwrap()).collect(),
        };
        let adapters = vec![
            adapter(35, &["fe80::1", "192.168.1.1"]),
            adapter(75, &["fec0:0:0:ffff::1"]),
            adapter(5, &["10.8.0.1"]),
        ];
        let expect = "nameserver 10.8.0.1\nnameserver fe80::1%12\nnameserver 192.168.1.1\n";
        assert_eq!(resolv_conf(adapters), expect);
    }
}
