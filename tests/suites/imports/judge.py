"""What the tests of this suite share: the seeds, the servers that judge a file, and djdns, which imports it."""

import collections
import contextlib
import os
import pathlib
import re
import shutil
import socket
import struct
import subprocess

import dns.exception
import dns.name
import dns.rdata
import dns.rdatatype

import lab
import nodes

FIRST_SEED = int(os.environ.get("DJDNS_SEED", 1))
SEEDS = range(FIRST_SEED, FIRST_SEED + int(os.environ.get("DJDNS_SEEDS", 20)))
# One daemon has so many pages, and one BIND so many zones.
BATCHES = [SEEDS[start : start + 50] for start in range(0, len(SEEDS), 50)]
JUDGE_PORT, DJDNS_PORT = 5301, 5302
SERVFAIL, NXDOMAIN = 2, 3
SETTINGS = f"""dns = ["127.0.0.1:{DJDNS_PORT}"]
upstreams = ["127.0.0.1:9"]
[peers]
lan = false
port-mapping = false
dht = "off"
"""

# `records` has the type, the data and the TTL of each record that the name itself has, in the answer or in a referral.
Answer = collections.namedtuple("Answer", "rcode records")


def ask(client, name, rtype):
    """Asks without recursion. Whole messages of dnspython would take most of the suite's time."""
    question = name.to_wire() + struct.pack("!HH", dns.rdatatype.from_text(rtype), 1)
    client.send(b"\0\0\0\0\0\1\0\0\0\0\0\1" + question + b"\0\0\x29\x04\xd0\0\0\0\0\0\0")
    wire = client.recv(4096)
    flags, _, answers, authorities = struct.unpack_from("!HHHH", wire, 2)
    assert not flags & 0x200, f"the response for {name} {rtype} is truncated"

    at, records = 12 + len(question), set()
    for index in range(answers + (0 if answers or flags & 0x400 else authorities)):
        owner, length = dns.name.from_wire(wire, at)
        kind, _, ttl, size = struct.unpack_from("!HHIH", wire, at + length)
        at += length + 10 + size
        if owner == name or index >= answers and kind == dns.rdatatype.NS:
            records.add((dns.rdatatype.to_text(kind), dns.rdata.from_wire(1, kind, wire, at - size, size), ttl))
    # The code of a chain of aliases is that of its end.
    return Answer(0 if records else flags & 15, frozenset(records))


@contextlib.contextmanager
def connect(port):
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as client:
        client.settimeout(30)
        client.connect(("127.0.0.1", port))
        yield client


@contextlib.contextmanager
def serve(folder, *command, is_ready=lambda: True):
    """Runs a server in a folder, and gives a socket for it. That is None if the server refuses its files."""

    def responds():
        # A server that is still starting can lose a probe.
        with contextlib.suppress(ConnectionRefusedError, TimeoutError), connect(JUDGE_PORT) as client:
            client.settimeout(1)
            return is_ready() and ask(client, dns.name.from_text("localhost"), "A")

    with open(folder / "log", "w") as log, subprocess.Popen(command, cwd=folder, stdout=log, stderr=log) as server:
        try:
            nodes.wait_for(lambda: server.poll() is not None or responds(), command[0], pause=0.005, pause_max=0.1)
            with connect(JUDGE_PORT) as client:
                yield client if server.poll() is None else None
        finally:
            server.kill()


def save(path, text, chance):
    """Writes a file for djdns, as one of the editors of people would."""
    text = text.replace("\n", chance.choice(["\n", "\n", "\r\n"]))
    if chance.random() < 0.2:
        text = text.rstrip("\r\n")
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(text.encode(chance.choice(["utf-8", "utf-8", "utf-8", "utf-8-sig", "utf-16"])))


class Importer:
    """A daemon that founds a page for each file."""

    def __init__(self):
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        self.folder = pathlib.Path(os.environ["LAB_SCRATCH"]) / "batch"

    def __enter__(self):
        for name in "judge", "files":
            (self.folder / name).mkdir(parents=True)
        self.node = nodes.Node(self.folder / "ann", settings=SETTINGS)
        self.node.run("key", "new", "ann")
        self.node.start()
        return self

    def __exit__(self, *_):
        self.node.kill()
        shutil.rmtree(self.folder)

    def bring(self, page, file, is_later):
        """Founds a page with a file, or imports the file later. Returns the exit code and the messages."""
        if is_later:
            self.node.run("found", page, "--alone")
        words = ["names", page, "import", file, "--yes"] if is_later else ["found", page, "--alone", "--zone", file]
        done = self.node.execute(*words, code=None)
        assert done.returncode in (0, 1), done.stderr
        return done.returncode, done.stderr


def named_lines(messages):
    """The numbers in each "line 3" and "lines 5, 7-9"."""
    lines = set()
    for listed in re.findall(r"\blines? (\d+(?:(?:, |-)\d+)*)", messages):
        for span in listed.split(", "):
            first, _, last = span.partition("-")
            lines.update(range(int(first), int(last or first) + 1))
    return lines


class Test(lab.Test):
    def setUp(self):
        self.counts, self.faults = collections.Counter(), {}

    def fault(self, seed, what, files, messages):
        listing = "".join(f"--- {name}\n" + "".join(f"{n:3} {line}\n" for n, line in enumerate(text.splitlines(), 1)) for name, text in files.items())
        self.faults[seed] = f"seed {seed}: {what}\n{listing}--- djdns\n{messages}"

    def conclude(self):
        print(", ".join(f"{count} {what}" for what, count in sorted(self.counts.items())), flush=True)
        if self.faults:
            self.fail(f"the files of the seeds {list(self.faults)} differ\n" + "\n".join(sorted(self.faults.values(), key=len)[:3]))
        self.assertGreaterEqual(self.counts["files imported whole"], len(SEEDS) // 5)
        self.assertGreaterEqual(self.counts["equal answers with records"], len(SEEDS) - 1)
