"""A signed root with top-level domains and zones below them, and resolvers for it. All servers are on the loopback of one home.

BIND's tools sign the zones, and NSD serves them, one process for each level.
"""

import collections
import re
import socket
import subprocess
import threading

import dns.exception
import dns.flags
import dns.message
import dns.query
import dns.rcode
import dns.rdatatype
import dns.rrset

import lab
import nodes

DJDNS = "127.0.0.1"
# A resolver that does not validate, and Unbound as a validating forwarder to that resolver.
UPSTREAM, UNBOUND = "127.0.0.10", "127.0.0.11"
FORGED = "203.0.113.66"

NSEC, NSEC3, OPT_OUT = (), ("-3", "-", "-H", "0"), ("-3", "c0ffee", "-H", "5", "-A")

RECORDS = """
www A 192.0.2.1
www A 192.0.2.2
www TXT "a text" "of Two parts"
www CAA 0 issue "ca.example"
www HTTPS 1 . alpn=h2,h3
www TYPE65280 \\# 2 abcd
@ MX 10 Mail.Example.ORG.
_sip._tcp SRV 0 0 5060 WWW
a.empty A 192.0.2.3
*.wild A 192.0.2.4
real.wild A 192.0.2.5
*.aliases CNAME www
alias CNAME www
dangling CNAME absent
to-signed CNAME www.nsec3.org.
to-absent CNAME absent.nsec.org.
to-unsigned CNAME www.unsigned.org.
to-unsigned-absent CNAME absent.unsigned.org.
to-forged CNAME www.forged.org.
tree DNAME nsec.org.
"""


class Zone:
    """`denial` has the options of dnssec-signzone, or is None for an unsigned zone. `edit` changes the signed text."""

    def __init__(self, name, denial=NSEC, algorithm="ECDSAP256SHA256", records=RECORDS, ttl=300, dates=(), edit=str, ds=None):
        self.name, self.denial, self.algorithm, self.records, self.ttl = name, denial, algorithm, records, ttl
        self.dates, self.edit, self.ds, self.serial = dates, edit, ds, 0
        # The keys that are published, that sign, and that have a DS record.
        self.published, self.signing, self.delegated = [], [], []


def without(*types):
    """An edit that removes the records of these types, and their signatures."""
    return lambda text: "".join(line for line in text.splitlines(True) if not set(line.split()[3:5]) & set(types))


def zones():
    return [
        Zone(".", algorithm="RSASHA256", records=""),
        Zone("org.", OPT_OUT, "RSASHA256", records=""),
        Zone("net.", NSEC3, records=""),
        Zone("com.", NSEC, "ED25519", records=""),
        Zone("de.", None, records=""),
        Zone("nsec.org."),
        Zone("nsec3.org.", NSEC3),
        Zone("optout.org.", OPT_OUT),
        Zone("sha1.com.", algorithm="RSASHA1"),
        Zone("sha512.net.", NSEC3, "RSASHA512"),
        Zone("p384.com.", algorithm="ECDSAP384SHA384"),
        Zone("signed.deep.nsec.org."),
        Zone("unsigned.deep.nsec3.org.", None),
        Zone("unsigned.deep.optout.org.", None),
        *(Zone(f"unsigned.{top}.", None) for top in ("org", "net", "com", "de")),
        Zone("island.org.", ds=""),
        Zone("island.de."),
        Zone("unknown-algorithm.org.", ds=f"DS 1 200 2 {'ab' * 32}"),
        Zone("expired.org.", dates=("-s", "now-20d", "-e", "now-10d")),
        Zone("early.org.", dates=("-s", "now+10d", "-e", "now+20d")),
        Zone("forged.org.", edit=lambda text: text.replace("192.0.2.1\n", f"{FORGED}\n")),
        Zone("no-proofs.org.", edit=without("NSEC")),
        Zone("no-signatures.org.", edit=lambda text: re.sub(r"(?m)^www\S+\s.*\sRRSIG\s+A .*\n", "", text)),
        Zone("wrong-ds.org.", ds=f"DS 1 13 2 {'ab' * 32}"),
        Zone("no-keys.org.", None, ds=f"DS 1 13 2 {'ab' * 32}"),
        Zone("roll.net.", ttl=1),
        Zone("sudden.net."),
        Zone("ntp.org.", records="0.debian.pool A 192.0.2.123\nwww A 192.0.2.1\n"),
    ]


class Hierarchy:
    def __init__(self, home, own_zones=None):
        self.home, self.folder, self.servers = home, home.folder / "zones", {}
        self.folder.mkdir()
        self.zones = {zone.name: zone for zone in own_zones or zones()}
        for zone in self.zones.values():
            if zone.denial is not None:
                zone.published = [self.new_key(zone, "-f", "KSK"), self.new_key(zone)]
                zone.signing, zone.delegated = list(zone.published), zone.published[:1]
        for zone in sorted(self.zones.values(), key=self.level, reverse=True):
            self.sign(zone)
        self.anchor = self.folder / f"{self.zones['.'].delegated[0]}.key"
        for level in range(4):
            self.serve(level)
        (self.folder / "hints").write_text(f". NS ns.root.\nns.root. A {self.address(0)}\n")
        self.start_upstream()
        validating = f'trust-anchor-file: "{self.anchor}"\nede: yes\naggressive-nsec: no\n'
        self.unbound(UNBOUND, f'{validating}forward-zone:\nname: "."\nforward-addr: {UPSTREAM}')

    def tool(self, *command):
        done = subprocess.run(command, cwd=self.folder, capture_output=True, text=True)
        assert done.returncode == 0, done.stderr
        return done.stdout.strip()

    def new_key(self, zone, *options):
        return self.tool("dnssec-keygen", "-q", "-a", zone.algorithm, *options, zone.name)

    def parent(self, zone):
        above = [other for other in self.zones.values() if other is not zone and f".{zone.name}".endswith(f".{other.name.lstrip('.')}")]
        return max(above, key=lambda other: len(other.name), default=None)

    def level(self, zone):
        return 0 if zone.name == "." else 1 + self.level(self.parent(zone))

    @staticmethod
    def address(level):
        return f"127.0.1.{level + 1}"

    def sign(self, zone):
        def servers(of):
            server = "ns.root." if of.name == "." else f"ns.{of.name}"
            return f"{of.name} {of.ttl} NS {server}\n{server} {of.ttl} A {self.address(self.level(of))}\n"

        zone.serial += 1
        text = f"$TTL {zone.ttl}\n@ SOA ns.root. mail.root. {zone.serial} 3600 600 86400 {zone.ttl}\n{servers(zone)}{zone.records}"
        for child in (child for child in self.zones.values() if self.parent(child) is zone):
            digests = [self.tool("dnssec-dsfromkey", "-2", f"{key}.key").split(" IN ")[1] for key in child.delegated]
            digests = digests if child.ds is None else child.ds.splitlines()
            text += servers(child) + "".join(f"{child.name} {child.ttl} {digest}\n" for digest in digests)
        file = self.folder / f"{zone.name}zone"
        file.write_text(text + "".join((self.folder / f"{key}.key").read_text() for key in zone.published))
        if zone.denial is not None:
            options = ["-q", "-P", "-O", "full", "-f", "-", "-o", zone.name, *zone.denial, *zone.dates]
            file.write_text(zone.edit(self.tool("dnssec-signzone", *options, file, *zone.signing) + "\n"))

    def publish(self, zone):
        """Signs a zone and its parent again, and serves them."""
        for one in (zone, self.parent(zone)):
            self.sign(one)
            self.serve(self.level(one))

    def run(self, address, program, settings):
        """Starts a server, or starts it again."""
        if old := self.servers.get(address):
            old.terminate()
            old.wait()
            lab.wait_for(lambda: f"{address}:53 " not in self.home.execute("ss", "-lntu").stdout, f"the end of {program}", pause=0.05)
        (self.folder / address).write_text(f'server:\nusername: ""\npidfile: ""\nchroot: ""\n{settings}\nremote-control:\ncontrol-enable: no\n')
        log = open(self.folder / f"{address}.log", "w")
        self.servers[address] = self.home.spawn(program, "-d", "-c", self.folder / address, stdout=log, stderr=log)
        assert nodes.poll(lambda: self.answers(address), 20, 0.05), (self.folder / f"{address}.log").read_text()

    def answers(self, address):
        try:
            with self.home.network():
                return dns.query.udp(dns.message.make_query("localhost", "A"), address, 0.2) is not None
        except (OSError, dns.exception.Timeout):
            return False

    def serve(self, level):
        own = [zone.name for zone in self.zones.values() if self.level(zone) == level]
        settings = f'ip-address: {self.address(level)}\nzonesdir: "{self.folder}"\nxfrdir: "{self.folder}"\nxfrdfile: ""\n'
        settings += f'zonelistfile: "{self.folder}/list{level}"\ndatabase: ""\nrrl-ratelimit: 0\n'
        self.run(self.address(level), "nsd", settings + "".join(f'zone:\nname: "{name}"\nzonefile: "{name}zone"\n' for name in own))

    def unbound(self, address, settings):
        common = f'interface: {address}\ndirectory: "{self.folder}"\nuse-syslog: no\ndo-ip6: no\ndo-not-query-localhost: no\n'
        self.run(address, "unbound", common + settings)

    def start_upstream(self):
        """Starts the upstream with an empty cache."""
        self.unbound(UPSTREAM, f'module-config: "iterator"\nroot-hints: "{self.folder}/hints"')

    def configure(self, *upstreams, validates=True, more=""):
        """Starts djdns again with these upstreams."""
        file = self.home.folder / ".config/djdns/djdns.toml"
        file.parent.mkdir(parents=True, exist_ok=True)
        settings = f'dns = ["{DJDNS}:53"]\nupstreams = {list(upstreams)}\ndnssec = {str(validates).lower()}\n'
        file.write_text(f'{settings}trust-anchor-file = "{self.anchor}"\n{more}')
        if self.home.daemon:
            self.home.stop()
        self.home.start()

    def ask(self, name, rtype="A", server=DJDNS, flags="RD AD", signatures=False):
        query = dns.message.make_query(name, rtype, use_edns=0, want_dnssec=signatures)
        query.flags = dns.flags.from_text(flags)
        with self.home.network():
            return Response(dns.query.udp_with_fallback(query, server, 11)[0])


class Response:
    def __init__(self, message):
        self.message, self.rcode = message, dns.rcode.to_text(message.rcode())
        self.verdict = "bogus" if self.rcode == "SERVFAIL" else "secure" if message.flags & dns.flags.AD else "insecure"
        plain = [records for records in message.answer if records.rdtype != dns.rdatatype.RRSIG]
        self.records = sorted(f"{records.name} {record}".lower() for records in plain for record in records)
        self.types = {dns.rdatatype.to_text(records.rdtype) for records in message.answer + message.authority}
        self.errors = [(int(option.code), option.text) for option in message.options if option.otype == 15]


class Relay:
    """A mock upstream, which passes queries on and lets `change(response)` modify the responses. `asked` counts the queries."""

    def __init__(self, home, address, change=lambda response: None, to=UPSTREAM):
        self.address, self.change, self.to, self.asked = address, change, to, collections.Counter()
        with home.network():
            self.socket, self.out = (socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2))
        self.socket.bind((address, 53))
        self.out.settimeout(5)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            wire, client = self.socket.recvfrom(4096)
            query = dns.message.from_wire(wire)
            self.asked[query.question[0].name.to_text().lower(), dns.rdatatype.to_text(query.question[0].rdtype)] += 1
            self.out.sendto(wire, (self.to, 53))
            response = dns.message.from_wire(self.out.recv(4096))
            self.change(response)
            self.socket.sendto(response.to_wire(max_size=4096), client)


def strip(response):
    """Removes what a router without DNSSEC does not pass on."""
    for section in (response.answer, response.authority):
        section[:] = [records for records in section if records.rdtype not in (dns.rdatatype.RRSIG, dns.rdatatype.NSEC, dns.rdatatype.NSEC3)]


def forge(response):
    """Replaces all addresses."""
    for n, records in enumerate(response.answer):
        if records.rdtype == dns.rdatatype.A:
            response.answer[n] = dns.rrset.from_text(records.name, 300, "IN", "A", FORGED)
