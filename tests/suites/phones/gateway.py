"""A public gateway as the guide sets it up, with a certificate authority, the domain's DNS, and phones.

    gateway = Gateway(club)             # a server without a key that follows the club. `gateway.home` is its lab.Home
    gateway.open()                      # adds the DNS records and starts Caddy, both as `djdns gateway` prints them
    phone = gateway.phone("phone")      # a lab.Home without djdns, whose curl and `chromium` trust the authority
    ann.run("share", 8096, "--at", "films.ourclub", "--gateway", gateway.admission)
    phone.chromium.open(url("films"))

`App`, with its `Handler`, is the web application of tests/suites/web/app.py.
"""

import functools
import http.client
import json
import re
import socket
import socketserver
import ssl
import struct
import sys
import threading

import homes
import lab
from nodes import ROOT
from other_hosts import append

sys.path.append(str(ROOT / "tests/suites/web"))
from app import App, Handler

DOMAIN = "club.example"
PORT = 8056
GUIDE = (ROOT / "docs/guide/phones.md").read_text()
ANDROID = "Mozilla/5.0 (Linux; Android 10; K) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Mobile Safari/537.36"


def host(label, page="ourclub"):
    return f"{label}.{page}.{DOMAIN}"


def url(label, path="/"):
    return f"https://{host(label)}{path}"


class Authority:
    """pebble, which validates each order for real, and the resolver that knows the domain. `records` maps owners to addresses."""

    def __init__(self):
        home = self.home = lab.Home("authority", serve=None)
        self.records, self.directory, self.log = {}, f"https://{home.ipv4}:14000/dir", home.folder / "pebble.log"
        with home.network():
            resolver = socketserver.ThreadingUDPServer((home.ipv4, 53), self.resolve)
        resolver.daemon_threads, resolver.handle_error = True, lambda *_: None
        threading.Thread(target=resolver.serve_forever, daemon=True).start()
        home.execute("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "1", "-subj",
                     "/O=pebble", "-addext", f"subjectAltName=IP:{home.ipv4}", "-keyout", "api.key", "-out", "api.crt")
        settings = {"listenAddress": f"{home.ipv4}:14000", "managementListenAddress": f"{home.ipv4}:15000",
                    "certificate": "api.crt", "privateKey": "api.key", "httpPort": 80, "tlsPort": 443}
        (home.folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        with open(self.log, "w") as log:
            home.spawn("pebble", "-config", "pebble.json", "-dnsserver", f"{home.ipv4}:53", stdout=log, stderr=log,
                       env={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_WFE_NONCEREJECT": "0"})
        self.root = lab.wait_for(self.fetch_root, "pebble")

    def fetch_root(self):
        response = self.home.curl(f"https://{self.home.ipv4}:15000/roots/0", "--cacert", "api.crt")
        return response.status == 200 and response.text

    def resolve(self, request, client, _):
        query, udp = request
        end = query.index(b"\0", 12) + 5
        labels, rest = [], query[12:end - 5]
        while rest:
            labels, rest = [*labels, rest[1:1 + rest[0]].decode().lower()], rest[1 + rest[0]:]
        name = ".".join(labels)
        if not f".{name}".endswith(f".{DOMAIN}"):
            with self.home.network(), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as upstream:
                upstream.settimeout(2)
                upstream.sendto(query, (homes.RESOLVERS[4], 53))
                return udp.sendto(upstream.recv(4096), client)
        address = self.records.get(f"{DOMAIN}." if name == DOMAIN else f"*.{DOMAIN}.")
        has_record = bool(address) and query[end - 4:end - 2] == b"\0\1"
        record = b"\xc0\x0c" + struct.pack("!HHIH", 1, 1, 0, 4) + socket.inet_aton(address) if has_record else b""
        flags = 0x8180 if address else 0x8183
        udp.sendto(query[:2] + struct.pack("!5H", flags, 1, has_record, 0, 0) + query[12:end] + record, client)

    def resolve_for(self, home):
        home.path("/etc/resolv.conf").write_text(f"nameserver {self.home.ipv4}\n")

    def trust_on(self, home):
        home.path("/usr/local/share/ca-certificates/pebble.crt").write_text(self.root)
        home.execute("update-ca-certificates", user="root")
        append(home.path("/etc/chromium/policies/managed/djdns.json"), ["CACertificates"], "".join(self.root.splitlines()[1:-1]))

    def orders(self):
        """The number of certificates that were ordered."""
        return self.log.read_text().count("Added order")


class Phone(lab.Home):
    @functools.cached_property
    def chromium(self):
        browser = super().chromium
        browser.command("Emulation.setDeviceMetricsOverride", width=390, height=844, deviceScaleFactor=3, mobile=True)
        browser.command("Emulation.setTouchEmulationEnabled", enabled=True)
        browser.command("Emulation.setUserAgentOverride", userAgent=ANDROID)
        return browser


class Gateway:
    """`home` may be a member's public machine. By default it is a new server."""

    def __init__(self, club, home=None):
        self.authority, self.caddy = Authority(), None
        self.home = home or lab.Home("server")
        if not home:
            club.follow(self.home)
        self.authority.resolve_for(self.home)
        self.config = self.home.folder / ".config/djdns/djdns.toml"
        self.config.parent.mkdir(parents=True, exist_ok=True)
        self.config.write_text(re.search(r"(?s)```toml\n(.*?)```", GUIDE)[1])
        self.home.stop()
        self.home.start()
        self.admission = f"{DOMAIN}={self.home.peers()['node']}"

    def check(self):
        """The output of `djdns gateway --json`, whether or not the gateway works."""
        return self.home.json("gateway", check=False, timeout=2 * lab.PATIENCE)

    def add_records(self, records):
        self.authority.records.update((owner, address) for owner, _, address in map(str.split, records))

    def start_caddy(self, user="root"):
        """Runs the printed Caddyfile. Only the authority differs. Root may use the daemon's control socket, which must not matter."""
        if self.caddy:
            self.caddy.kill()
            self.caddy.wait()
        folder = self.home.folder / f"caddy-{user}"
        self.home.execute("install", "-d", "-o", user, folder, user="root")
        authority = f"{{\n\tacme_ca {self.authority.directory}\n\tacme_ca_root {self.authority.home.folder}/api.crt\n"
        (folder / "Caddyfile").write_text(self.home.run("gateway", "--caddyfile").replace("{\n", authority, 1))
        self.home.execute("sysctl", "net.ipv4.ip_unprivileged_port_start=80", user="root")
        self.caddy_log = folder / "log"
        with open(self.caddy_log, "w") as log:
            self.caddy = self.home.spawn("caddy", "run", "--config", folder / "Caddyfile", user=user, env={"HOME": str(folder)}, stderr=log)
        lab.wait_for(lambda: "serving initial configuration" in self.caddy_log.read_text() or self.caddy.poll() is not None, "Caddy")
        assert self.caddy.poll() is None, self.caddy_log.read_text()

    def open(self):
        self.add_records(self.check()["records"])
        self.authority.trust_on(self.home)
        self.start_caddy()

    def phone(self, name):
        phone = Phone(name, "filter", serve=None)
        self.authority.resolve_for(phone)
        self.authority.trust_on(phone)
        return phone

    def connect(self, phone, name):
        """An https connection from a phone, with the certificate of the host `name`."""
        with phone.network():
            plain = socket.create_connection((self.home.ipv4, 443), lab.PATIENCE)
        connection = http.client.HTTPConnection(name)
        connection.sock = ssl.create_default_context(cadata=self.authority.root).wrap_socket(plain, server_hostname=name)
        return connection
