//! A local network made of network namespaces: machines on a bridge. It touches nothing outside, and is
//! removed after the test.
//!
//! This takes root (CAP_NET_ADMIN and CAP_SYS_ADMIN) and `ip` of iproute2.

#![expect(clippy::disallowed_methods, reason = "no other program tells us when it is ready")]

use std::{
    fs::File,
    net::Ipv4Addr,
    os::fd::AsFd,
    process::Command,
    sync::atomic::{AtomicU32, Ordering},
    thread,
    time::Duration,
};

use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};

use super::tools::tool;

/// Machines on one bridge, until this is dropped.
pub struct Lan {
    hub: Namespace,
    pub machines: Vec<Machine>,
}

/// One machine.
pub struct Machine {
    namespace: Namespace,
    pub address: Ipv4Addr,
    /// The bridge's end of its cable.
    port: String,
    hub: String,
}

/// A network of its own, until this is dropped.
pub(super) struct Namespace(String);

impl Lan {
    /// So many machines, from `10.77.0.1`, without any other network.
    pub fn new(machines: u8) -> Lan {
        let hub = Namespace::new("hub");
        hub.ip("link add name bridge type bridge mcast_snooping 0 forward_delay 0");
        hub.ip("link set bridge up");
        let machines: Vec<Machine> = (1..=machines).map(|n| Machine::new(&hub, n)).collect();
        machines.iter().for_each(Machine::wait_for_carrier);
        Lan { hub, machines }
    }

    /// [`Lan::new`] with one machine in a network of its own, `10.78.N.1/24`. It can reach one of the others
    /// through a relay at the hub, and none of them can reach it.
    pub fn with_one_apart(machines: u8) -> Lan {
        let mut lan = Lan::new(machines);
        lan.hub.ip("address add 10.77.0.254/24 dev bridge");
        lan.hub.ip("link set lo up");
        let apart = Lan::apart_at(&lan.hub, machines + 1);
        apart.wait_for_carrier();
        lan.machines.push(apart);
        lan
    }

    /// Moves these machines to a second bridge, where they reach only each other.
    pub fn part(&self, machines: &[usize]) {
        self.hub.ip("link add name other type bridge mcast_snooping 0 forward_delay 0");
        self.hub.ip("link set other up");
        for machine in machines {
            self.hub.ip(&format!("link set {} master other", self.machines[*machine].port));
        }
    }

    /// Moves parted machines back.
    pub fn heal(&self, machines: &[usize]) {
        for machine in machines {
            self.hub.ip(&format!("link set {} master bridge", self.machines[*machine].port));
        }
        self.hub.ip("link delete other");
    }

    /// So many machines, each in a network of its own from `10.78.1.1/24`. They reach each other only through
    /// a relay at the hub.
    pub fn apart(machines: u8) -> Lan {
        let hub = Namespace::new("hub");
        hub.ip("link set lo up");
        let machines: Vec<Machine> = (1..=machines).map(|n| Lan::apart_at(&hub, n)).collect();
        machines.iter().for_each(Machine::wait_for_carrier);
        Lan { hub, machines }
    }

    fn apart_at(hub: &Namespace, n: u8) -> Machine {
        let address = Ipv4Addr::new(10, 78, n, 1);
        let machine = Machine::at(hub, n, address, 24);
        hub.ip(&format!("address add {}/24 dev port{n}", gateway(address)));
        hub.ip(&format!("link set port{n} up"));
        machine
    }

    /// Runs `work` in a thread at the hub, where all cables end.
    pub fn spawn_at_hub<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> thread::JoinHandle<T> {
        self.hub.spawn(work)
    }
}

/// The hub's address in the network of a machine that is apart.
pub fn gateway(machine: Ipv4Addr) -> Ipv4Addr {
    let [a, b, c, _] = machine.octets();
    Ipv4Addr::new(a, b, c, 254)
}

impl Machine {
    fn new(hub: &Namespace, n: u8) -> Machine {
        let machine = Machine::at(hub, n, Ipv4Addr::new(10, 77, 0, n), 24);
        hub.ip(&format!("link set {} master bridge up", machine.port));
        machine
    }

    /// A machine with its cable unplugged, and a network of so many bits.
    pub(super) fn at(hub: &Namespace, n: u8, address: Ipv4Addr, bits: u8) -> Machine {
        let namespace = Namespace::new(&format!("m{n}"));
        let port = format!("port{n}");
        // Without this an IPv6 address is unusable for a second (RFC 4862 section 5.4).
        namespace.run(&["sh", "-c", "echo 0 > /proc/sys/net/ipv6/conf/default/accept_dad"]);
        hub.ip(&format!("link add {port} type veth peer name eth0 netns {}", namespace.0));
        namespace.ip("link set lo up");
        namespace.ip(&format!("address add {address}/{bits} dev eth0"));
        namespace.ip("link set eth0 up");
        Machine { namespace, address, port, hub: hub.0.clone() }
    }

    /// The kernel reports the carrier a little later.
    pub(super) fn wait_for_carrier(&self) {
        for _ in 0..500 {
            if ip(&["-n", &self.namespace.0, "link", "show", "eth0"]).contains("state UP") {
                return;
            }
            thread::sleep(Duration::from_millis(10));
        }
        panic!("the cable of {} is in, and the kernel does not say so", self.namespace.0);
    }

    pub(super) fn namespace(&self) -> &Namespace {
        &self.namespace
    }

    /// The arguments of `ip` that run a program on this machine.
    pub fn inside(&self) -> [String; 3] {
        ["netns", "exec", &self.namespace.0].map(str::to_owned)
    }

    /// Runs `work` in a thread on this machine. Processes that it starts are there, too.
    pub fn spawn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> thread::JoinHandle<T> {
        self.namespace.spawn(work)
    }

    /// Runs `ip` with these arguments on this machine.
    pub fn ip(&self, words: &str) {
        self.namespace.ip(words);
    }

    /// Unplugs its cable.
    pub fn unplug(&self) {
        ip(&["-n", &self.hub, "link", "set", &self.port, "down"]);
    }

    /// Plugs it in again.
    pub fn plug(&self) {
        ip(&["-n", &self.hub, "link", "set", &self.port, "up"]);
    }
}

impl Namespace {
    pub(super) fn new(role: &str) -> Namespace {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let count = COUNT.fetch_add(1, Ordering::Relaxed);
        let name = format!("djdns-{}-{count}-{role}", std::process::id());
        ip(&["netns", "add", &name]);
        Namespace(name)
    }

    fn spawn<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> thread::JoinHandle<T> {
        let path = format!("/run/netns/{}", self.0);
        thread::spawn(move || {
            let file = File::open(&path).expect("a namespace that was made is there");
            let network = Some(LinkNameSpaceType::Network);
            move_into_link_name_space(file.as_fd(), network)
                .expect("a thread moves into a namespace, which takes root");
            work()
        })
    }

    pub(super) fn ip(&self, words: &str) {
        let words: Vec<&str> = words.split(' ').collect();
        ip(&[&["-n", &self.0][..], &words].concat());
    }

    /// Runs a program, which must succeed, and returns its output.
    pub(super) fn run(&self, words: &[&str]) -> String {
        ip(&[&["netns", "exec", &self.0][..], words].concat())
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        // Best effort: a failure leaves an empty namespace.
        let _ = Command::new(tool("ip")).args(["netns", "del", &self.0]).output();
    }
}

/// Runs `ip`, which must succeed, and returns its output.
fn ip(words: &[&str]) -> String {
    let output = Command::new(tool("ip")).args(words).output().expect("it starts");
    assert!(
        output.status.success(),
        "`ip {}` failed: {}: this test makes network namespaces, which takes root and a kernel that has \
         them, with veth and bridges",
        words.join(" "),
        String::from_utf8_lossy(&output.stderr).trim()
    );
    String::from_utf8_lossy_owned(output.stdout)
}
