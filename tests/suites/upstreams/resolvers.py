"""Real resolvers that forward to a mock.

Their limits for clients are the defaults. Unbound and PowerDNS wait longer than usual for the mock: it plays all domains, so that one slow
name would otherwise make them take the whole internet for dead.
"""

import dns.exception
import dns.message
import dns.query

import nodes
from clients import HOST, NEIGHBOUR
from origin import new_name


class Resolver:
    """A subclass has `command()`, which writes the settings. `more` has further settings."""

    def __init__(self, story, address, origin, more=""):
        self.story, self.address, self.origin, self.more = story, address, origin, more
        self.folder = story.home.folder / address
        self.folder.mkdir()
        story.add_address(address)
        self.start()

    def write(self, name, text):
        (self.folder / name).write_text(f"{text}\n")
        return self.folder / name

    def start(self):
        with open(self.folder / "log", "a") as log:
            self.process = self.story.home.spawn(*self.command(), stdout=log, stderr=log)
        assert nodes.poll(self.responds, 30, 0.05), (self.folder / "log").read_text()

    def responds(self):
        try:
            return bool(dns.query.udp(dns.message.make_query(new_name(), "A"), self.address, 0.2, source=NEIGHBOUR).answer)
        except (OSError, dns.exception.Timeout):
            return False

    def stop(self, signal):
        self.process.send_signal(signal)
        self.process.wait()

    def url(self, transport):
        """This resolver in djdns's setting `upstreams`."""
        urls = {"tls": f"tls://{self.address}#{HOST}", "https": f"https://{HOST}/dns-query#{self.address}"}
        return urls.get(transport, self.address)


class Unbound(Resolver):
    def command(self):
        settings = f"""
            server:
                interface: {self.address}@53
                interface: {self.address}@853
                interface: {self.address}@443
                tls-service-pem: {self.story.certificate}
                tls-service-key: {self.story.key}
                access-control: 192.168.0.0/16 allow
                directory: {self.folder}
                username: ""
                chroot: ""
                pidfile: ""
                use-syslog: no
                module-config: iterator
                infra-cache-min-rtt: 8000
            forward-zone:
                name: .
                forward-addr: {self.origin}"""
        return "unbound", "-d", "-c", self.write("unbound.conf", settings)


class Dnsmasq(Resolver):
    def command(self):
        # dnsmasq tries its servers in the order of its arguments. With --no-daemon it would serve only one TCP connection at a time.
        options = f"--keep-in-foreground --conf-file=/dev/null --pid-file= --log-facility=- --no-resolv --server={self.origin} {self.more}"
        return "dnsmasq", "--bind-interfaces", f"--listen-address={self.address}", *options.split()


class Bind(Resolver):
    def command(self):
        hints = self.write("hints", f". 3600 NS ns.example.org.\nns.example.org. 3600 A {self.origin}")
        settings = f"""
            options {{
                directory "{self.folder}"; pid-file none; session-keyfile none;
                listen-on {{ {self.address}; }}; listen-on-v6 {{ none; }}; allow-recursion {{ 192.168.0.0/16; }};
                forward only; forwarders {{ {self.origin}; }}; dnssec-validation no;
            }};
            controls {{ }};
            zone "." {{ type hint; file "{hints}"; }};"""
        return "named", "-g", "-c", self.write("named.conf", settings)


class PowerDns(Resolver):
    def command(self):
        settings = [f"local-address={self.address}", f"forward-zones-recurse=.={self.origin}", f"socket-dir={self.folder}"]
        settings += ["hint-file=no", "security-poll-suffix=", "dnssec=off", "disable-syslog=yes", "network-timeout=7000"]
        self.write("recursor.conf", "\n".join(settings))
        return "pdns_recursor", f"--config-dir={self.folder}"


class Dnsdist(Resolver):
    def command(self):
        settings = f"""
            setSecurityPollSuffix("")
            setLocal("{self.address}:53")
            newServer("{self.origin}"):setUp()
            {self.more}"""
        return "dnsdist", "--supervised", "--disable-syslog", "-C", self.write("dnsdist.conf", settings)
