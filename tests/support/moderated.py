"""A page with thousands of moderators, of whom only a few have a running machine. It builds on histories.py and popular.py.

Five hosts are delegates, and seal. The other delegates and all further members lend their seats to the hosts, and the further members
also lend their votes. Their statements are signed here, and reach the hosts in files.
"""

import base64
import os
import pathlib
import time

import histories
import lab
import popular
from histories import History, Key

PARENT = "town"
LABEL = "big"
PAGE = f"{LABEL}.{PARENT}"
HOSTS = 5
DELEGATES = 30
# The share of the members who vote themselves.
TURNOUT = 0.05
# Seconds for one step. A page of 100,000 members needs minutes if all its hosts share two processors.
PATIENCE = 1800
SILENCE_MS = 60 * histories.DAY * 1000
INCREMENTAL = 0x31
BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"


def did(key):
    number = int.from_bytes(b"\xed\x01" + key.public, "big")
    digits = []
    while number:
        number, digit = divmod(number, 58)
        digits.append(BASE58[digit])
    return "did:key:z" + "".join(reversed(digits))


def increment(history, node, now, statements):
    """An incremental bundle (S10) from this node, with statements but without seals or votes on seals."""
    place = [history.id, history.height + 1, history.head]
    envelopes = [statement.envelope for statement in statements]
    fields = [history.height, node.public, now, [], [], envelopes, [place, b"", [], [], [], [], []], []]
    return histories.write_bundle([(INCREMENTAL, histories.pack(fields))])


class Node(popular.Node):
    """A machine with the default settings. With `member` it has her key, and her machine's key. `log` is its log filter."""

    def __init__(self, name, member=None, log=None, **options):
        self.member = member
        self.log_filter = log
        super().__init__(name, **options)

    def configure(self, settings):
        super().configure(settings)
        if self.log_filter:
            self.environment["DJDNS_LOG"] = self.log_filter
        if not self.member:
            return

        secret = base64.urlsafe_b64encode(self.member.seed).decode().rstrip("=")
        self.write_secret(f".config/djdns/keys/{self.name}.key", f"djdns-key 1\npublic {did(self.member)}\nsecret {secret}\n")
        self.write_secret(".local/share/djdns/node.key", self.member.node.seed.hex() + "\n")

    def write_secret(self, name, text):
        path = self.folder / name
        path.parent.mkdir(parents=True, mode=0o700, exist_ok=True)
        path.write_text(text)
        path.chmod(0o600)

    def carry(self, bundle):
        (self.folder / "carried").write_bytes(bundle)
        self.run("page", "carry", "carried", timeout=PATIENCE)

    def meet(self, other):
        self.run("connect", f"{other.ipv4}:31415", timeout=PATIENCE)

    def processor_seconds(self):
        fields = pathlib.Path(f"/proc/{self.daemon.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")

    def peak_memory(self):
        """The daemon's largest resident size so far, in bytes."""
        status = pathlib.Path(f"/proc/{self.daemon.pid}/status").read_text()
        return int(status.partition("VmHWM:")[2].split()[0]) * 1024

    def wait_for_final(self, label, address):
        what = f"{label} to be final at {self.name}"
        lab.wait_for(lambda: self.resolve(f"{label}.{PAGE}") == (address, True), what, PATIENCE, pause=0.5)


def settle(nodes):
    """Waits until the daemons have nothing to do."""

    def is_idle():
        before = sum(node.processor_seconds() for node in nodes)
        time.sleep(3)
        return sum(node.processor_seconds() for node in nodes) - before < 0.3

    lab.wait_for(is_idle, "idle daemons", PATIENCE)


class Moderators:
    """The members of a page, and its history up to their presences."""

    def __init__(self, count, **fields):
        self.members = [Key.named(f"member{n}") for n in range(count)]
        self.delegates = self.members[:DELEGATES]
        self.history = History.found(PAGE, dict.fromkeys(self.members, 1), {"www": histories.address("192.0.2.1")}, **fields)
        self.id = self.history.id.hex()

        # The author of all proposals has no running machine, so nothing else takes her slots.
        self.author = self.delegates[-1]

    def presence(self, number):
        """What `djdns host` or `djdns delegate --seat` signs for a member."""
        member = self.members[number]
        host = self.members[number % HOSTS]

        # A lender has switched her machine off two months ago.
        stamp = self.history.sequence - (SILENCE_MS if number >= DELEGATES else 0)

        texts = [
            f"name:member{number}",
            f"changed:{stamp} {stamp} {stamp} 0",
            f"machine:{member.node.public.hex()} {number % 65536} {stamp} {stamp} linux-pc",
        ]
        if member is not host:
            texts.append(f"lent-seat:{host.node.public.hex()} {host.public.hex()}")

        away = {self.delegates[number % DELEGATES]: 10_000} if number >= DELEGATES else {}
        statement = self.history.presence(member, away, sequence=stamp, node=[host.node.public], beacons=texts)
        self.history.nodes[member.public] = host.node
        return statement

    def parent(self, known_seal):
        """A page with a link to this page."""
        link = histories.link(self.history.id, f"SEAL:{known_seal}")
        return History.found(PARENT, {Key.named("mayor"): 1}, {LABEL: link})


class Town(Moderators):
    """A page of moderators with running hosts. `programs` has the program of each host that does not run the tested program."""

    def __init__(self, count, programs=(), parameters=None):
        super().__init__(count, created=int(time.time()) - 600, parameters=parameters)
        self.history.add(*map(self.presence, range(count)))

        programs = [*programs, *[None] * HOSTS]
        self.hosts = [Node(f"host{n}", self.members[n], program=programs[n]) for n in range(HOSTS)]

    def make_first_seal(self):
        """Gives the first host the founders and their presences, and waits for the first seal."""
        self.hosts[0].carry(self.history.bundle())
        for position, host in enumerate(self.hosts):
            for earlier in self.hosts[:position]:
                host.meet(earlier)
            host.run("page", "join", PAGE, self.id, "--replace", timeout=PATIENCE)

        for host in self.hosts:
            lab.wait_for(lambda host=host: self.height_at(host), f"the first seal at {host.name}", PATIENCE, pause=2)

    def height_at(self, node):
        return next((row["height"] for row in node.json("page", "list", timeout=PATIENCE) if row["page_id"] == self.id), 0)

    def catch_up(self):
        """Makes the hosts' newest seal the base of the next statements."""
        shown = self.hosts[0].json("page", "show", self.id, timeout=PATIENCE)
        self.history.head = bytes.fromhex(shown["seal"])
        self.history.height = shown["height"]
        self.history.time = int(time.time()) - 1
        self.history.signed = self.history.height

    def voters(self, count=None):
        """The delegates and the members who vote themselves, or `count` members."""
        return self.members[: count or DELEGATES + int(len(self.members) * TURNOUT)]

    def submit(self, operation, voters):
        """Gives the first host an operation and its ballots."""
        self.history.state.apply(operation)
        self.deliver(operation, *(self.history.ballot(voter, operation) for voter in voters))

    def deliver(self, *statements):
        self.hosts[0].carry(increment(self.history, self.author.node, int(time.time()), statements))

    def set_name(self, label, address, voters):
        self.catch_up()
        self.submit(self.history.set_entry(self.author, label, histories.address(address)), voters)
        for host in self.hosts:
            host.wait_for_final(label, address)

    def admit(self, voters):
        self.catch_up()
        height = self.history.height
        self.members.append(Key.named(f"member{len(self.members)}"))
        self.submit(self.history.admit(self.author, self.members[-1]), voters)

        for host in self.hosts:
            lab.wait_for(lambda host=host: self.height_at(host) > height, f"the admission at {host.name}", PATIENCE, pause=3)
