"""A laptop, the networks that it joins, and an internet with signed zones and an encrypted resolver.

One router plays all networks. The link to it is a pair of TUN devices, because not every kernel has netem for the delay.
"""

import fcntl
import http.server
import os
import queue
import re
import select
import struct
import subprocess
import threading
import time

import dns.exception
import dns.flags
import dns.message
import dns.query

import lab
import nodes
from hierarchy import DJDNS, NSEC, NSEC3, OPT_OUT, UPSTREAM, Hierarchy, Response, Zone

# The resolvers on the laptop, beside djdns.
UNBOUND, DNSMASQ = "127.0.0.11", "127.0.0.12"
# NetworkManager lists the network's resolvers here, while /etc/resolv.conf names djdns.
ANNOUNCED = "/run/NetworkManager/no-stub-resolv.conf"
TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000

RECORDS = """
www A 192.0.2.1
www TXT "a text"
both A 192.0.2.2
both AAAA 2001:db8:cafe::2
@ MX 10 www
*.wild A 192.0.2.4
alias CNAME www
cdn CNAME edge.ldns.net.
edge CNAME www.knot.com.
to-unsigned CNAME www.unsigned.org.
tree DNAME unsigned.org.
"""


def zones():
    return [
        Zone(".", algorithm="RSASHA256", records=""),
        Zone("org.", OPT_OUT, "RSASHA256", records=""),
        Zone("net.", NSEC3, records=""),
        Zone("com.", NSEC, records=""),
        Zone("arpa.", NSEC, records=""),
        Zone("ipv4only.arpa.", None, records="@ A 192.0.0.170\n@ A 192.0.0.171\n"),
        Zone("bind.org.", NSEC3, records=RECORDS),
        Zone("ldns.net.", algorithm="ED25519", records=RECORDS),
        Zone("knot.com.", records=RECORDS),
        Zone("unsigned.org.", None, records=RECORDS),
        Zone("forged.org.", records=RECORDS, edit=lambda text: text.replace("192.0.2.1\n", "203.0.113.66\n")),
    ]


class Internet(Hierarchy):
    """Zones that BIND, ldns and Knot have signed, and a public resolver with TLS at the addresses of its home."""

    def __init__(self):
        super().__init__(lab.Home("internet", serve=None), zones())
        key = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2")
        self.tool("openssl", "req", "-x509", *key, "-subj", "/CN=Test CA", "-keyout", "ca.key", "-out", "ca.pem")
        server = ("-addext", "subjectAltName=DNS:dns.example", "-addext", "basicConstraints=CA:FALSE", "-CA", "ca.pem", "-CAkey", "ca.key")
        self.tool("openssl", "req", "-x509", *key, "-subj", "/CN=dns.example", *server, "-keyout", "dns.key", "-out", "dns.pem")
        self.ca, self.addresses = self.folder / "ca.pem", (self.home.ipv4, self.home.ipv6)

        listeners = "".join(f"interface: {address}@{port}\n" for address in self.addresses for port in (53, 853))
        access = "do-ip6: yes\naccess-control: 0.0.0.0/0 allow\naccess-control: ::/0 allow\n"
        tls = 'tls-service-key: "dns.key"\ntls-service-pem: "dns.pem"\nincoming-num-tcp: 100\n'
        self.unbound("127.0.0.53", f'{listeners}{access}{tls}module-config: "iterator"\nforward-zone:\nname: "."\nforward-addr: {UPSTREAM}')

    def sign(self, zone):
        signer = {"ldns.net.": self.sign_with_ldns, "knot.com.": self.sign_with_knot}.get(zone.name)
        if not signer:
            return super().sign(zone)
        # Without a kind of denial, only the records and keys are written.
        zone.denial = None
        super().sign(zone)
        return signer(zone, self.folder / f"{zone.name}zone")

    def sign_with_ldns(self, zone, file):
        self.tool("ldns-signzone", "-n", "-t", "0", "-o", zone.name, "-f", "signed", file, *zone.signing)
        (self.folder / "signed").rename(file)

    def sign_with_knot(self, zone, file):
        (self.folder / "knot.conf").write_text(
            f"database:\n  storage: {self.folder}\npolicy:\n  - id: manual\n    manual: on\n"
            f"zone:\n  - domain: {zone.name}\n    file: {file}\n    dnssec-signing: on\n    dnssec-policy: manual\n"
        )
        for key in zone.signing:
            self.tool("keymgr", "-c", "knot.conf", zone.name, "import-bind", f"{key}.key")
        self.tool("kzonesign", "-c", "knot.conf", zone.name)


class Link:
    """Connects two machines by interfaces of one name, with a round-trip time in seconds."""

    def __init__(self, name, machines, round_trip=0.0):
        self.delay, self.is_up, self.packets = round_trip / 2, True, queue.Queue()
        self.ends = [self.open(machine, name) for machine in machines]
        self.threads = [threading.Thread(target=work, daemon=True) for work in (self.receive, self.deliver)]
        for thread in self.threads:
            thread.start()

    @staticmethod
    def open(machine, name):
        with machine.network():
            end = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN | IFF_NO_PI))
        machine.execute("ip", "link", "set", name, "up")
        return end

    def receive(self):
        while self.is_up:
            for end in select.select(self.ends, [], [], 0.1)[0]:
                other = self.ends[1 - self.ends.index(end)]
                self.packets.put((time.monotonic() + self.delay, other, os.read(end, 65536)))
        self.packets.put(None)

    def deliver(self):
        for due, end, packet in iter(self.packets.get, None):
            time.sleep(max(0, due - time.monotonic()))
            try:
                os.write(end, packet)
            except OSError:
                # The other interface is not up yet.
                continue

    def close(self):
        self.is_up = False
        for thread in self.threads:
            thread.join()
        for end in self.ends:
            os.close(end)


def shell(machine, script):
    machine.execute("sh", "-ec", script)


def ask(machine, name, rtype="A", server=DJDNS, timeout=11):
    """The response, or None after the timeout."""
    query = dns.message.make_query(name, rtype, use_edns=0)
    query.flags |= dns.flags.AD
    try:
        with machine.network():
            return Response(dns.query.udp_with_fallback(query, server, timeout)[0])
    except (OSError, dns.exception.Timeout):
        return None


class Server:
    """Unbound or dnsmasq on a machine. `log` has the queries."""

    def __init__(self, machine, address, command):
        self.log = machine.folder / f"{address}.log"
        with open(self.log, "w") as log:
            self.process = machine.spawn(*command, stdout=log, stderr=log)
        socket = re.compile(rf"{re.escape(address)}\]?:53 ")
        assert nodes.poll(lambda: socket.search(machine.execute("ss", "-lnu").stdout), 20, 0.05), self.log.read_text()

    @classmethod
    def dnsmasq(cls, machine, address, *options):
        common = ("--no-daemon", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--log-queries", "--bind-interfaces")
        return cls(machine, address, ("dnsmasq", *common, f"--listen-address={address}", *options))

    @classmethod
    def unbound(cls, machine, address, settings):
        file = machine.folder / f"{address}.conf"
        common = f'username: ""\npidfile: ""\nchroot: ""\nuse-syslog: no\nlog-queries: yes\ninterface: {address}\n'
        file.write_text(f"remote-control:\ncontrol-enable: no\nserver:\n{common}{settings}\n")
        return cls(machine, address, ("unbound", "-d", "-c", file))

    def names(self):
        """The names that were queried."""
        text = self.log.read_text().lower()
        return {name.rstrip(".") for name in re.findall(r"(?m)(?:query\[\w+\]|info: \S+(?= \S+ \w+ in$)) (\S+)", text)}

    def stop(self):
        self.process.terminate()
        self.process.wait()


class Router(lab.Home):
    """The router of whichever network the laptop is in. `resolver` is its DNS server, at `address`."""

    def __init__(self, internet):
        super().__init__("router", serve=None)
        self.public_resolver, self.resolver, self.address = internet.home.ipv4, None, None
        shell(self, "sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1")
        shell(self, "nft 'table inet nat { chain leaving { type nat hook postrouting priority srcnat; oifname eth0 masquerade; }; }'")
        with self.network():
            server = http.server.ThreadingHTTPServer(("", 80), LoginPage, bind_and_activate=False)
        # Its own `server_bind` would look the host name up.
        server.socket.bind(("", 80))
        server.server_activate()
        server.router = self
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def serve_dns(self, start, *arguments):
        if self.resolver:
            self.resolver.stop()
        self.resolver = start(self, self.address, *arguments)

    def forward_dns(self, *options):
        self.serve_dns(Server.dnsmasq, f"--server={self.public_resolver}", *options)

    def close_gate(self):
        """Becomes a captive portal: nothing passes, and every name has the router's address for an hour."""
        shell(self, "nft 'table inet gate { chain passing { type filter hook forward priority filter; iifname wlan0 drop; }; }'")
        self.serve_dns(Server.dnsmasq, f"--address=/#/{self.address}", "--local=/#/", "--local-ttl=3600")

    def open_gate(self):
        shell(self, "nft 'table inet gate; delete table inet gate'")


class LoginPage(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        is_own = self.headers["Host"] == "login.hotel.net"
        self.send_response(200 if is_own else 302)
        self.send_header("Location", "http://login.hotel.net/")
        self.end_headers()
        self.wfile.write(b"Accept the terms")

    def do_POST(self):
        self.server.router.open_gate()
        self.send_response(204)
        self.end_headers()

    def log_message(self, *_):
        pass


class Laptop(lab.Home):
    """A machine whose programs query djdns. Its only link is the one that `join` makes."""

    def __init__(self, internet, router):
        super().__init__("laptop", serve=None)
        self.internet, self.router, self.link = internet, router, None
        self.environment.update(SSL_CERT_FILE=str(internet.ca), DJDNS_LOG="warn,djdns_daemon::live_config=info")
        self.encrypted = [f"tls://{internet.home.ipv4}#dns.example", f"tls://[{internet.home.ipv6}]#dns.example"]
        shell(self, f"ip link delete eth0; mkdir -p /run/NetworkManager; echo nameserver {DJDNS} > /etc/resolv.conf")

    def settings(self, upstreams, more=""):
        named = f"upstreams = {upstreams}\n" if upstreams else ""
        return f'dns = ["{DJDNS}:53"]\n{named}dnssec = true\ntrust-anchor-file = "{self.internet.anchor}"\n{more}'

    def configure(self, upstreams, more=""):
        """Starts djdns with validation, or reloads it. Without `upstreams` it uses the network's resolver."""
        file = self.folder / ".config/djdns/djdns.toml"
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(self.settings(upstreams, more))
        if self.daemon:
            self.run("config", "reload")
        else:
            self.start()

    def join(self, prefix, round_trip=0.0):
        """Connects to a network such as `10.5.0.` or `2001:db8:aa::`. The router has the address 1, and no DNS server yet."""
        if self.link:
            self.link.close()
        self.router.open_gate()
        self.router.address, bits = f"{prefix}1", 64 if ":" in prefix else 24
        self.link = Link("wlan0", (self, self.router), round_trip)
        shell(self.router, f"ip address add {prefix}1/{bits} dev wlan0")
        shell(self, f"ip address add {prefix}2/{bits} dev wlan0; ip route add default via {prefix}1")

    def announce(self, search=""):
        """Does what the DHCP client does, and waits until djdns has noticed it."""
        before = self.daemon and self.reloads()
        self.path(ANNOUNCED).write_text(f"nameserver {self.router.address}\n" + (f"search {search}\n" if search else ""))
        if self.daemon:
            lab.wait_for(lambda: self.reloads() > before, "djdns to notice the network")

    def reloads(self):
        return self.log.read_text().count("upstream resolvers reloaded")

    def ask(self, name, rtype="A", server=DJDNS):
        return ask(self, name, rtype, server)

    def status(self, *options, **more):
        return " ".join(self.run("status", *options, **more).split())

    def wait_for_status(self, words, *options):
        assert nodes.poll(lambda: words in self.status(*options), 30, 0.5), f"`{words}` is not in: {self.status(*options)}"
        return self.status(*options)

    def browse(self, url, *arguments):
        return self.curl(url, "--location", "--max-time", "20", *arguments)

    def sign_in_to_console(self):
        """Starts `djdns open`. Returns the process, the console's address, and the options with which curl is signed in."""
        process = self.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        entrance = process.stdout.readline().strip()
        cookies = ("--cookie", "cookies", "--cookie-jar", "cookies")
        found = self.execute("curl", "-sL", "-o", "/dev/null", "-w", "%{url_effective}", *cookies, entrance).stdout
        folder = re.search(r"\t(/\w+/)\t", (self.folder / "cookies").read_text())[1]
        return process, re.match(r"http://[^/]+", found)[0] + folder, cookies


def start():
    internet = Internet()
    router = Router(internet)
    return internet, router, Laptop(internet, router)
