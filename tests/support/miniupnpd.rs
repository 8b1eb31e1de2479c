//! miniupnpd on the router of a home: the server for UPnP, NAT-PMP and PCP that many routers run.
//!
//! miniupnpd does not accept an address for documentation from its interface or its configuration, but it accepts
//! one from a STUN server. So a STUN mock on the router's loopback interface reports the router's address.

#![expect(clippy::disallowed_methods, reason = "no other program tells us when it is ready")]

use std::{
    fs::{self, File},
    net::{Ipv4Addr, UdpSocket},
    process::{Child, Command, Stdio},
    sync::{Arc, mpsc},
    thread,
    time::Duration,
};

use super::{homes::Home, lan::Machine, tools::tool};

/// The protocols that a router offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Offer {
    All,
    Upnp,
    /// PCP and NAT-PMP, which miniupnpd enables together.
    Pcp,
    /// The router drops PCP requests.
    NatPmp,
}

/// A running miniupnpd, killed when dropped.
pub struct Miniupnpd<'h> {
    router: &'h Machine,
    child: Child,
    folder: tempfile::TempDir,
    /// The STUN mock runs as long as this exists.
    stun: Arc<()>,
}

/// The chains that miniupnpd fills, in the router's table.
const CHAINS: [&str; 3] = ["miniupnpd", "prerouting_miniupnpd", "postrouting_miniupnpd"];

impl<'h> Miniupnpd<'h> {
    /// Starts it on a router with a public address, without any mappings.
    pub fn start(home: &'h Home, offer: Offer) -> Miniupnpd<'h> {
        Miniupnpd::launch(&home.router, offer, true)
    }

    /// Starts it as behind a provider's NAT, where it names no external address.
    pub fn start_without_address(home: &'h Home, offer: Offer) -> Miniupnpd<'h> {
        Miniupnpd::launch(&home.router, offer, false)
    }

    fn launch(router: &'h Machine, offer: Offer, has_address: bool) -> Miniupnpd<'h> {
        add_chains(router);
        if offer == Offer::Upnp {
            // Over IPv6 miniupnpd serves PCP even if that is turned off.
            nft(router, "insert rule inet home arriving udp dport 5351 reject");
        }
        if offer == Offer::NatPmp {
            // The first byte after the UDP header is the version.
            nft(router, "insert rule inet home arriving udp dport 5351 @th,64,8 2 drop");
        }
        let (folder, stun) = (tempfile::tempdir().expect("a directory"), Arc::new(()));
        let yes = |yes: bool| if yes { "yes" } else { "no" };
        let mut config = format!(
            "ext_ifname=eth0\nlistening_ip=bridge\nenable_upnp={}\nenable_natpmp={}\n\
             secure_mode=yes\nsystem_uptime=no\nupnp_table_name=home\nupnp_nat_table_name=home\n\
             uuid=00000000-0000-4000-8000-000000000001\nminissdpdsocket={}\n",
            yes(matches!(offer, Offer::All | Offer::Upnp)),
            yes(offer != Offer::Upnp),
            folder.path().join("no-socket").display(),
        );
        if has_address {
            let port = serve_stun(router, &stun);
            config +=
                &format!("ext_perform_stun=yes\next_stun_host=127.0.0.1\next_stun_port={port}\n");
        }
        fs::write(folder.path().join("conf"), config).expect("it is written");
        let log = File::create(folder.path().join("log")).expect("a file");
        let child = Command::new(tool("ip"))
            .args(router.inside())
            .arg(tool("miniupnpd"))
            .args(["-d", "-f", "conf", "-P", "pid"])
            .current_dir(folder.path())
            .stdin(Stdio::null())
            .stdout(log.try_clone().expect("a descriptor"))
            .stderr(log)
            .spawn()
            .expect("miniupnpd starts");
        let server = Miniupnpd { router, child, folder, stun };
        let ready = if offer == Offer::Upnp { "HTTP listening" } else { "Listening for NAT-PMP" };
        for _ in 0..1000 {
            if server.log().contains(ready) {
                return server;
            }
            thread::sleep(Duration::from_millis(20));
        }
        panic!("miniupnpd does not start: {}", server.log());
    }

    /// Its mappings and pinholes, as rules of nftables.
    pub fn rules(&self) -> String {
        CHAINS.map(|chain| nft(self.router, &format!("list chain inet home {chain}"))).concat()
    }

    /// Drops the router's multicast announcements from now on, as a firewall on a machine may.
    pub fn drop_announcements(&self) {
        nft(
            self.router,
            "table inet home {
                chain sending {
                    type filter hook output priority filter
                    udp dport { 1900, 5350 } drop
                }
            }",
        );
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.folder.path().join("log")).unwrap_or_default()
    }
}

/// Like a power failure: the router announces nothing, and loses its mappings.
impl Drop for Miniupnpd<'_> {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
        if thread::panicking() {
            return println!("miniupnpd: {}", self.log());
        }
        nft(self.router, &CHAINS.map(|chain| format!("flush chain inet home {chain}\n")).concat());
    }
}

/// Connects miniupnpd's chains to the router's rules, once.
fn add_chains(router: &Machine) {
    if nft(router, "list ruleset").contains("chain miniupnpd") {
        return;
    }
    nft(
        router,
        "table inet home {
            chain miniupnpd { }
            chain prerouting_miniupnpd { }
            chain postrouting_miniupnpd { }
            chain mapping {
                type nat hook prerouting priority dstnat
                jump prerouting_miniupnpd
            }
        }
        insert rule inet home passing jump miniupnpd",
    );
}

/// Answers STUN binding requests (RFC 5389) with the router's address, until `owner` is dropped. Returns the port.
fn serve_stun(router: &Machine, owner: &Arc<()>) -> u16 {
    let (owner, address) = (Arc::downgrade(owner), router.address);
    let (ready, port) = mpsc::channel();
    router.spawn(move || {
        let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).expect("a port is free");
        socket.set_read_timeout(Some(Duration::from_millis(500))).expect("a time");
        ready.send(socket.local_addr().expect("it is bound").port()).expect("the test waits");
        let mut request = [0; 128];
        while owner.strong_count() > 0 {
            let Ok((20.., from)) = socket.recv_from(&mut request) else { continue };
            let (success, transaction) = ([1, 1, 0, 12], &request[4..20]);
            let mapped = [0, 1, 0, 8, 0, 1];
            let port = from.port().to_be_bytes();
            let response = [&success, transaction, &mapped, &port, &address.octets()].concat();
            let _ = socket.send_to(&response, from);
        }
    });
    port.recv().expect("it starts")
}

fn nft(router: &Machine, rules: &str) -> String {
    router.namespace().run(&[&tool("nft").display().to_string(), rules])
}
