"""An internet of network namespaces with a DHT, and machines behind home routers. lab.py and benches/homes.py build on it."""

import itertools
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import threading

from nodes import ROOT

LOGS = os.environ.get("LOGS")
os.environ["PATH"] += ":/usr/sbin:/sbin"

KINDS = {
    "open": "open",
    "filter": "port-preserving",
    "nofilter": "port-preserving, no input filter",
    "symmetric": "symmetric",
    "double": "two NATs",
    "ipv6": "IPv6 only",
}
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
RESOLVERS = {4: "203.0.113.253", 6: "2001:db8:ffff::53"}


def shell(script, namespace=None):
    inside = ["ip", "netns", "exec", namespace] if namespace else []
    return subprocess.run([*inside, "sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


class World:
    """An internet: this process's namespace routes between cables, one of which leads to the DHT."""

    def __init__(self, scratch):
        self.scratch, self.numbers = scratch, itertools.count()
        # Whether each new home gets a /16 of the reserved range 240/4. The networks for documentation hold only 132 homes.
        self.is_wide = False
        shell("""mount -t tmpfs tmpfs /run; ip link set lo up
                 sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
                 ip route add blackhole default; ip -6 route add blackhole default""")
        centre = self.centre = self.namespace()
        ipv4, ipv6 = self.plug(centre, (4, 6))
        shell("".join(f"ip route add {network}.192/26 via {ipv4};" for network in NETWORKS))
        shell(f"ip route add 2001:db8:ffff::/48 via {ipv6}")
        command = ["ip", "netns", "exec", centre, sys.executable, "-B", ROOT / "tests/support/public_dht.py", "--ipv6"]
        self.dht = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self.dht.stdout.readline() != "ready\n":
            sys.exit("the DHT does not start. On Debian: sudo apt install python3-libtorrent")
        threading.Thread(target=self.dht.stdout.read, daemon=True).start()

    def namespace(self):
        name = f"n{next(self.numbers)}"
        shell(f"ip netns add {name}")
        shell("ip link set lo up; sysctl -qw net.ipv6.conf.default.accept_dad=0", name)
        return name

    def plug(self, namespace, versions):
        """Connects eth0 of a namespace to the internet, and returns its addresses."""
        shell(f"ip link add to-{namespace} up type veth peer name eth0 netns {namespace}")
        shell(f"ip -n {namespace} link set eth0 up")
        return [self.assign(namespace, version) for version in versions]

    def assign(self, namespace, version):
        """Gives a plugged namespace a new public address, in place of its old one."""
        n = next(self.numbers)
        if version == 4 and self.is_wide:
            address, gateway, bits = *(f"{241 + n // 250}.{n % 250}.0.{host}" for host in (1, 2)), 30
        elif version == 4:
            # 48 networks of four addresses lie below the DHT's networks. The first twelve stay with their owners.
            n = n if n < 12 else 12 + n % 132
            address, gateway, bits = *(f"{NETWORKS[n % 3]}.{n // 3 * 4 + host}" for host in (1, 2)), 30
        else:
            address, gateway, bits = f"2001:db8:{n:x}::1", f"2001:db8:{n:x}::2", 64
        shell(f"""ip -{version} address flush dev to-{namespace} scope global
                  ip address add {gateway}/{bits} dev to-{namespace}
                  ip -n {namespace} -{version} address flush dev eth0 scope global
                  ip -n {namespace} address add {address}/{bits} dev eth0
                  ip -n {namespace} -{version} route replace default via {gateway}""")
        return address


class Machine:
    """A machine with djdns, behind a router of one of the kinds, or with public addresses as a `server`.

    If `kind` is another machine, both are behind one router and cannot reach each other, as on a campus.

    A subclass has `start()`, which sets `daemon`, and `run(WORDS)`, which returns the output of `djdns WORDS`.
    """

    def __init__(self, world, kind):
        self.world, self.kind, self.daemon = world, kind, None
        self.namespaces = [world.namespace()]
        if isinstance(kind, Machine):
            self.share_router(kind.namespaces[0])
        elif kind == "server":
            self.ipv4, self.ipv6 = world.plug(self.namespaces[0], (4, 6))
        elif kind == "ipv6":
            self.add_ipv6_router()
        else:
            self.ipv4 = world.plug(self.namespaces[0], (4,))[0]
            if kind == "double":
                self.add_nat("100.64.0", "filter")
            self.add_nat("192.168.1", kind)
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=world.scratch))
        (self.folder / "resolv.conf").write_text(f"nameserver {RESOLVERS[6 if kind == 'ipv6' else 4]}\n")
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder)}
        self.start()

    def add_inside(self, address, gateway, bits, device="lan"):
        """Makes the innermost namespace a router, with a new namespace behind it."""
        router, inside = self.namespaces[-1], self.world.namespace()
        self.namespaces.append(inside)
        shell(f"""sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
                  ip link add {device} up type veth peer name eth0 netns {inside}
                  ip address add {gateway}/{bits} dev {device}""", router)
        shell(f"ip link set eth0 up; ip address add {address}/{bits} dev eth0; ip route add default via {gateway}", inside)
        return router

    def share_router(self, router):
        n = next(self.world.numbers)
        network = f"10.{n // 250}.{n % 250}"
        self.namespaces = [router]
        self.add_inside(f"{network}.1", f"{network}.254", 24, f"lan{n}")
        shell("""nft 'table ip campus {
            chain passing { type filter hook forward priority filter; iifname != eth0 oifname != eth0 drop; }
        }'""", router)

    def add_nat(self, network, kind):
        router = self.add_inside(f"{network}.1", f"{network}.254", 24)
        ports = "random,fully-random" if kind == "symmetric" else ""
        forwarded = f"iifname eth0 udp dport 31415 dnat to {network}.1;" if kind == "open" else ""
        filtered = "" if kind == "nofilter" else "iifname eth0 ct state new drop;"
        shell(f"""nft 'table ip home {{
            chain leaving {{ type nat hook postrouting priority srcnat; oifname eth0 masquerade {ports}; }}
            chain mapping {{ type nat hook prerouting priority dstnat; {forwarded} }}
            chain arriving {{ type filter hook input priority filter; {filtered} }}
        }}'""", router)

    def add_ipv6_router(self):
        """No IPv4, no NAT64, and a firewall that lets only responses in (RFC 6092)."""
        (outside,) = self.world.plug(self.namespaces[0], (6,))
        network = outside.replace("::1", ":1::")
        router = self.add_inside(f"{network}1", f"{network}fe", 64)
        shell(f"ip route add {network}/64 via {outside}")
        shell("""nft 'table ip6 home {
            chain passing { type filter hook forward priority filter; iifname eth0 ct state new drop; }
        }'""", router)

    def stop(self):
        self.daemon.terminate()
        self.daemon.wait()

    def peers(self):
        return json.loads(self.run("peers", "--json"))

    def way_to(self, other):
        key = other.peers()["node"]
        routes = [route for route in self.peers().get("routes", []) if route["key"] == key]
        return routes and ("relayed" if routes[0]["relay"] else "direct")

    def count_traffic(self):
        """Starts to count the IP packets of this home in both directions: with the DHT, and with peers."""
        cable, dht = f"to-{self.namespaces[0]}", f"to-{self.world.centre}"
        shell(f"""nft 'table inet {cable} {{
            counter dht {{ }}
            counter peers {{ }}
            chain passing {{
                type filter hook forward priority filter
                iifname != {cable} oifname != {cable} accept
                iifname != {dht} oifname != {dht} counter name peers accept
                counter name dht
            }}
        }}'""")

    def traffic(self, counter):
        """Bytes since count_traffic, with IP headers."""
        listed = json.loads(shell(f"nft -j list counter inet to-{self.namespaces[0]} {counter}"))
        return listed["nftables"][-1]["counter"]["bytes"]
