"""The hidden primary of example.org, and real nameservers with the configurations of docs/reference/secondaries.md."""

import pathlib
import re
import subprocess
import textwrap

import dns.exception
import dns.message
import dns.query
import dns.rcode
import dns.tsig
import lab
from nodes import change_command

DOMAIN = "example.org"
SECRET = "ZXhhbXBsZS1leGFtcGxlLWV4YW1wbGUtZXhhbXBsZS0="
KEY = dns.tsig.Key("mirror", SECRET)
DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs/reference"


def recipe(page, heading, nth=0):
    """A fenced or indented block below a heading of the manual."""
    section = (DOCS / page).read_text().split(f"# {heading}\n")[1]
    fenced, indented = re.findall(r"(?m)^```\w+\n((?s:.*?))^```|((?:^    .*\n)+)", section)[nth]
    return fenced or textwrap.dedent(indented)


def ask(home, name, rtype="A", key=None, **options):
    """The response of the DNS server on a machine, or None."""
    query = dns.message.make_query(name, rtype, **options)
    if key:
        query.use_tsig(key)
    try:
        with home.network():
            return dns.query.tcp(query, home.ipv4, timeout=5)
    except (OSError, EOFError, dns.exception.Timeout):
        return None


class Server:
    """A DNS server on port 53 of a public machine."""

    def __init__(self, name):
        self.name, self.home = name, lab.Home(name, serve=None)
        self.ipv4, self.folder, self.process = self.home.ipv4, self.home.folder, None

    def start(self, command, configuration):
        file = self.folder / "server.conf"
        file.write_text(configuration)
        with open(self.folder / "server.log", "a") as log:
            self.process = self.home.spawn(*command, "-c", file, stdout=log, stderr=subprocess.STDOUT)
        lab.wait_for(lambda: self.process.poll() is not None or ask(self.home, "localhost"), self.name)
        assert self.process.poll() is None, self.log()

    def stop(self):
        self.process.terminate()
        self.process.wait()

    def log(self):
        return (self.folder / "server.log").read_text()

    def answer(self, name, rtype="A"):
        """The records' data, sorted, or else the response code."""
        response = ask(self.home, f"{name}.{DOMAIN}".removeprefix("@."), rtype)
        found = response and sorted(record.to_text() for records in response.answer for record in records)
        return " ".join(found) if found else response and dns.rcode.to_text(response.rcode())

    def serial(self):
        # NSD can close a connection without a response while it loads a transferred zone.
        soa = lab.wait_for(lambda: self.answer("@", "SOA"), f"the SOA at {self.name}")
        return int(soa.split()[2])

    def expect(self, name, answer, rtype="A"):
        lab.wait_for(lambda: self.answer(name, rtype) == answer, f"{name} {rtype} {answer} at {self.name}")

    def adapted(self, configuration, primary):
        configuration = configuration.replace("127.0.0.1@5301", f"{self.ipv4}@53").replace("127.0.0.1", primary.ipv4)
        return configuration.replace("what is in mirror.key", SECRET).replace("ff.ct", DOMAIN)


class Knot(Server):
    def follow(self, primary, heading="Knot"):
        configuration = self.adapted(recipe("secondaries.md", heading), primary).replace("server:", f"server:\n    rundir: {self.folder}")
        self.start(["knotd"], f"{configuration}    storage: {self.folder}\ndatabase:\n    storage: {self.folder}\n")


class Nsd(Server):
    def follow(self, primary):
        files = "".join(f'    {name}: "{self.folder}/{name}"\n' for name in ("pidfile", "xfrdfile", "zonelistfile"))
        own = f'server:\n    username: ""\n    database: ""\n    verbosity: 2\n    zonesdir: "{self.folder}"\n{files}'
        configuration = self.adapted(recipe("secondaries.md", "NSD"), primary).replace("server:\n", own)
        self.start(["nsd", "-d"], configuration + "remote-control:\n    control-enable: no\n")


class Unbound(Server):
    """A resolver that asks these nameservers. It caches nothing, so that it shows what they serve now."""

    def resolve(self, *servers, anchor=None):
        trust = f'module-config: "validator iterator"\ntrust-anchor: "{anchor}"' if anchor else 'module-config: "iterator"'
        stubs = "".join(f"stub-addr: {server.ipv4}\n" for server in servers)
        self.start(["unbound", "-d"], f"""server:
            interface: {self.ipv4}
            access-control: {self.ipv4} allow
            username: ""
            chroot: ""
            pidfile: ""
            use-syslog: no
            cache-max-ttl: 0
            cache-max-negative-ttl: 0
            {trust}
            stub-zone:
            name: {DOMAIN}
            {stubs}""")


class Primary(lab.Home):
    """A machine with djdns, which lets only these secondaries copy the domain."""

    def __init__(self, name, *secondaries, public=None):
        super().__init__(name, serve=None)
        self.serve, self.file = (), self.folder / ".config/djdns/djdns.toml"
        self.file.parent.mkdir(parents=True)
        self.file.with_name("mirror.key").write_text(SECRET)
        self.file.with_name("mirror.key").chmod(0o600)
        self.file.write_text(f"""dns = ["127.0.0.1:53", "{self.ipv4}:53"]
allow = ["{self.ipv4}"]
[transfer]
key = "mirror"
secret-file = "mirror.key"
allow = {[self.ipv4, *(server.ipv4 for server in secondaries)]}
notify = {[f"{server.ipv4}:53" for server in secondaries]}
pages = ["{DOMAIN}"]
{public or recipe("secondaries.md", "A public domain")}""")
        self.start()

    def reconfigure(self, old, new):
        assert old in self.file.read_text(), old
        self.file.write_text(self.file.read_text().replace(old, new))
        self.run("config", "reload")

    def found(self, zone, *options):
        """Founds and hosts the domain's page, and returns its id."""
        self.execute("djdns", "key", "new", self.name, check=False)
        (self.folder / "zone").write_text(zone)
        page = self.run("page", "create", DOMAIN, "--zone", "zone", "--participant", f"{self.name}=9", "--param", "seal_interval=1", *options, "-q")
        self.run("host", page, "--as", self.name)
        return page

    def propose(self, *words):
        self.run(*change_command(DOMAIN, *words), "--as", self.name)

    def serial(self):
        return ask(self, DOMAIN, "SOA", KEY).answer[0][0].serial

    def transfer(self, zone):
        return self.execute("dig", "-y", f"hmac-sha256:mirror:{SECRET}", f"@{self.ipv4}", zone, "AXFR").stdout

    def status(self):
        return " ".join(self.execute("djdns", "status", check=False).stdout.split())

    def expect_status(self, words, is_there=True):
        lab.wait_for(lambda: (words in self.status()) == is_there, f"{'' if is_there else 'no '}`{words}` in the status")


def nsupdate(home, secret, *lines, options=()):
    """Sends an update with the JSON of `djdns name secret`. Returns what nsupdate says, which is nothing after a success."""
    script = ["server 127.0.0.1", f"key hmac-sha256:{secret['id']} {secret['secret']}", *lines, "send", ""]
    done = home.execute("nsupdate", *options, input="\n".join(script), check=False)
    return (done.stdout + done.stderr).strip()
