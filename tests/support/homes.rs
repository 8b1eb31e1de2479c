//! An internet made of network namespaces: public machines, and homes behind routers that translate addresses.
//!
//! It touches nothing outside, and is removed after the test. Public addresses are those for documentation (RFC 5737).
//! All homes have the same private ones, as real ones do.

use std::net::Ipv4Addr;

use super::{
    lan::{Machine, Namespace},
    tools::tool,
};

/// Routed networks, until this is dropped.
pub struct Internet {
    hub: Namespace,
    /// Public addresses given out.
    count: u8,
}

/// Machines behind one router.
pub struct Home {
    pub router: Machine,
    /// From `192.168.1.1`.
    pub machines: Vec<Machine>,
}

/// How a router chooses the public port of a connection (RFC 4787 section 4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Router {
    /// The same for all destinations, as most do.
    Cone,
    /// A random one for each destination.
    Symmetric,
}

/// The networks for documentation. Neighbours in them are in different ones, so that nodes see addresses of several groups.
const PUBLIC: [[u8; 3]; 3] = [[192, 0, 2], [198, 51, 100], [203, 0, 113]];
/// The private address of every router.
const GATEWAY: &str = "192.168.1.254";

impl Internet {
    /// An internet without machines.
    pub fn new() -> Internet {
        let hub = Namespace::new("internet");
        forward(&hub);
        // Private addresses lead nowhere, as with any provider. All others but the public ones would be a way out.
        nft(
            &hub,
            "table inet internet {
                counter strays { }
                chain arriving {
                    type filter hook prerouting priority filter
                    ip daddr 192.168.0.0/16 drop
                    ip daddr != { 192.0.2.0/24, 198.51.100.0/24, 203.0.113.0/24, 224.0.0.0/4, 255.255.255.255 } \
                        counter name strays drop
                    ip6 daddr != { fe80::/10, ff00::/8 } counter name strays drop
                }
            }",
        );
        Internet { hub, count: 0 }
    }

    /// Adds a machine with a public address.
    pub fn machine(&mut self) -> Machine {
        let n = self.count;
        self.count += 1;
        let [a, b, c] = PUBLIC[usize::from(n) % PUBLIC.len()];
        // A network of four addresses for each cable.
        let first = n / PUBLIC.len() as u8 * 4;
        let [address, gateway] = [1, 2].map(|at| Ipv4Addr::new(a, b, c, first + at));
        let machine = Machine::at(&self.hub, n, address, 30);
        self.hub.ip(&format!("address add {gateway}/30 dev port{n}"));
        self.hub.ip(&format!("link set port{n} up"));
        machine.wait_for_carrier();
        machine.namespace().ip(&format!("route add default via {gateway}"));
        machine
    }

    /// Adds a machine to which the last 64 addresses of each public network are routed.
    pub fn data_centre(&mut self) -> Machine {
        let machine = self.machine();
        for [a, b, c] in PUBLIC {
            self.hub.ip(&format!("route add {a}.{b}.{c}.192/26 via {}", machine.address));
        }
        machine
    }

    /// Adds so many machines behind a router.
    pub fn home(&mut self, machines: u8, kind: Router) -> Home {
        let router = self.machine();
        let inside = router.namespace();
        forward(inside);
        let ports = if kind == Router::Symmetric { "random,fully-random" } else { "" };
        // Packets that no machine asked for are dropped. Otherwise the kernel would remember their connection, and give
        // the answer of a machine another port.
        nft(
            inside,
            &format!(
                "table inet home {{
                    chain leaving {{
                        type nat hook postrouting priority srcnat
                        oifname eth0 masquerade {ports}
                    }}
                    chain arriving {{
                        type filter hook input priority filter
                        iifname eth0 ct state new drop
                    }}
                    chain passing {{
                        type filter hook forward priority filter
                        iifname eth0 ct state new drop
                    }}
                }}"
            ),
        );
        inside.ip("link add name bridge type bridge mcast_snooping 0 forward_delay 0");
        inside.ip(&format!("address add {GATEWAY}/24 dev bridge"));
        inside.ip("link set bridge up");
        let machines = (1..=machines).map(|n| {
            let machine = Machine::at(inside, n, Ipv4Addr::new(192, 168, 1, n), 24);
            inside.ip(&format!("link set port{n} master bridge up"));
            machine.wait_for_carrier();
            machine.namespace().ip(&format!("route add default via {GATEWAY}"));
            machine
        });
        let machines = machines.collect();
        Home { router, machines }
    }

    /// Packets to addresses that are not of this internet. They were dropped.
    pub fn strays(&self) -> u64 {
        let nft = tool("nft").display().to_string();
        let counted = self.hub.run(&[&nft, "list", "counter", "inet", "internet", "strays"]);
        let (_, packets) = counted.split_once("packets ").expect("a counter");
        packets.split(' ').next().and_then(|packets| packets.parse().ok()).expect("a number")
    }

    /// Fails if a packet would have left this internet.
    #[track_caller]
    pub fn expect_no_strays(&self) {
        assert_eq!(self.strays(), 0, "packets would have left the test's networks");
    }
}

impl Home {
    /// The address that others see.
    pub fn address(&self) -> Ipv4Addr {
        self.router.address
    }
}

/// Makes a namespace a router.
fn forward(namespace: &Namespace) {
    namespace.run(&["sh", "-c", "echo 1 > /proc/sys/net/ipv4/ip_forward"]);
}

fn nft(namespace: &Namespace, rules: &str) {
    namespace.run(&[&tool("nft").display().to_string(), rules]);
}
