#!/usr/bin/python3 -B
"""Measures what a light copy costs: round trips and bytes for a name, and bytes for a seal. Compares it with a whole
copy, and derives the daily costs of docs/internals/benchmarks.md.

    benches/light.py                     a page of 1,000,000 names
    NAMES=10000000 benches/light.py      ten million
    SERVER=../djdns-0.10 benches/light.py another program, such as a released one, is the peer

DJDNS is the measured program. The peer has a root page with 1000 links, one of them to the page `bench`. The measured
node trusts the root, and a query brings `bench`. Below 2,000,000 names `page follow --light` chooses the light copy;
above, the node has to choose by itself. That is measured before the page's first seal, and with a new node after it.
BUCKETS [20] names are queried. Then CHANGES [1000] names change in each of three seals; CHANGES=0 ends before that.
WHOLE=0 leaves out the whole copy and the daily costs.

The light node reaches the peer through a proxy that delays packets for a round trip of RTT [100] ms. The proxy counts
the bytes on the wire: both directions, with the headers of IPv4 and UDP. Bytes of messages and round trips come from the
node's log. Round trips are the longest chain of requests of which each was sent after the response to the one before.
The buckets of the user's keys and of the participants are fetched after the first answer, and are not counted. Longer
entries and more signers cost more bytes, and more than 23 million names cost another round trip.

The daily costs rest on these bytes, measured with NAMES=30000: 22.3 for a name in a whole download, 39.8 for a change in
a batch of 1000, 900 for a single change, and 7,215 for the proof and 284 for the standings of each check for a new seal.
They leave out 0.05 MB once for the root. The changed subtrees follow from a model. For 1000 changes and 20 buckets it
gives 54,297 bytes, and 61,841 were measured. For the measured messages it gives 76,812 bytes on the wire, and 77,007
were measured. Nearly every seal of a very large page changes the upper levels of its trie, which each bucket needs.

Everything runs in its own network namespace. This needs root or user namespaces, and Debian's iproute2.
"""

import hashlib
import heapq
import math
import os
import pathlib
import re
import select
import signal
import socket
import sys
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes
from nodes import DJDNS

SERVER = os.path.abspath(os.environ.get("SERVER", DJDNS))
NAMES = int(os.environ.get("NAMES", 1_000_000))
BUCKETS = int(os.environ.get("BUCKETS", 20))
CHANGES = int(os.environ.get("CHANGES", 1000))
RTT = int(os.environ.get("RTT", 100)) / 1000
WHOLE = os.environ.get("WHOLE") != "0"

PEER_PORT = 25322
# The tags of requests (N4).
STANDINGS, GENESIS, CHAIN, SUBTREES = 1, 2, 3, 4
# The bytes of one of these names in a piece (N5), and of the version of a name that has changed.
NAME_BYTES, VERSION_BYTES = 15, 32
RESPONSE = re.compile(r"tag=(\d+) sent=(\d+) received=(\d+) asked=(\d+) answered=(\d+)")


def until(what, is_so, seconds=1800):
    nodes.wait_for(is_so, f"this: {what}", seconds, pause=0.1)


def owner(n):
    return f"n{n:08d}"


def address(n, version=0):
    return f"{10 + version}.{n >> 16 & 255}.{n >> 8 & 255}.{n & 255}"


def write_zone(path, changed=None):
    """Writes the page `bench`. `changed` has the version of each name that has changed."""
    changed = changed or {}
    with open(path, "w") as zone:
        zone.write("$ORIGIN bench.\n$TTL 3600\n")
        zone.writelines(f"{owner(n)} A {address(n, changed.get(n, 0))}\n" for n in range(NAMES))


class Node(nodes.Node):
    """A node with DNS at `port`, and peers at the next port."""

    patience = 1800

    def __init__(self, program, home, port):
        super().__init__(home, program, settings="[peers]\nlan = false\nport-mapping = false\n")
        self.port, self.seen = port, 0

    def serve(self, *options):
        ports = ["--dns", f"127.0.0.1:{self.port}", "--listen", f"127.0.0.1:{self.port + 1}", "--http", "off"]
        log = "info,djdns_peers::engine_request=trace"
        self.start(*ports, "--upstream", "127.0.0.1:9", *options, env={"DJDNS_LOG": log})
        self.wait_for(lambda: self.query("localhost") == "127.0.0.1", "the daemon")

    def query(self, name):
        """The address of a name, or None."""
        try:
            response = nodes.query(name, self.port, 5)
        except OSError:
            return None
        return socket.inet_ntoa(response[-4:]) if response[6:8] == b"\0\1" else None

    def has(self, n, version=0):
        return self.query(f"{owner(n)}.bench") == address(n, version)

    def show(self):
        return self.json("page", "show", "bench")

    def height(self):
        report = self.show()
        return report.get("summary", report)["height"]

    def responses(self):
        """The responses since the last call: tag, bytes sent and received, and the times of request and response."""
        with open(self.log, "rb") as log:
            log.seek(self.seen)
            text = log.read()
        self.seen += len(text)
        return [tuple(map(int, row)) for row in RESPONSE.findall(text.decode(errors="replace"))]


class Proxy(threading.Thread):
    """Forwards the packets between one node and the peer after a delay, and counts their bytes."""

    def __init__(self, port, rtt):
        super().__init__(daemon=True)
        self.near, self.far = (socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for _ in range(2))
        self.near.bind(("127.0.0.1", port))
        self.far.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        self.address, self.delay, self.bytes, self.last = f"127.0.0.1:{port}", rtt / 2, 0, 0
        self.start()

    def run(self):
        queue, serial, node = [], 0, None
        while True:
            patience = max(queue[0][0] - time.monotonic(), 0) if queue else None
            for udp in select.select([self.near, self.far], [], [], patience)[0]:
                packet, sender = udp.recvfrom(65536)
                node = sender if udp is self.near else node
                way = (self.far, ("127.0.0.1", PEER_PORT)) if udp is self.near else (self.near, node)
                self.bytes, self.last, serial = self.bytes + len(packet) + 28, time.monotonic(), serial + 1
                heapq.heappush(queue, (self.last + self.delay, serial, packet, way))
            while queue and queue[0][0] <= time.monotonic():
                _, _, packet, (udp, to) = heapq.heappop(queue)
                udp.sendto(packet, to)

    def take(self):
        """The bytes since the last call, once the line is quiet."""
        until("the line is quiet", lambda: time.monotonic() - self.last > 0.7 + 4 * self.delay)
        taken, self.bytes = self.bytes, 0
        return taken


def round_trips(responses):
    depths = []
    for *_, asked, answered in sorted(responses, key=lambda row: row[3]):
        depths.append((answered, 1 + max((depth for end, depth in depths if end <= asked), default=0)))
    return max((depth for _, depth in depths), default=0)


def of(responses, *tags):
    return [row for row in responses if row[0] in tags]


def size(responses):
    return sum(sent + received for _, sent, received, *_ in responses)


def row(what, value):
    print(f"{what:<62} {value}", flush=True)


def found(peer, scratch):
    """Founds the page and the root on the peer, and starts it. Returns their ids."""
    peer.run("key", "new", "bench")
    write_zone(scratch / "bench.zone")
    create = ["page", "create", "--participant", "bench", "--param", "seal_interval=1"]
    slots = f"open_operations_max={max(2 * CHANGES, 256)}"
    page = peer.run(*create, "bench", "--zone", scratch / "bench.zone", "--param", slots).split()[0]
    links = {f"top{n}": hashlib.sha256(b"%d" % n).hexdigest() for n in range(999)} | {"bench": page}
    lines = [f"{name} TYPE65280 \\# 32 {link}\n" for name, link in links.items()]
    (scratch / "root.zone").write_text("$ORIGIN .\n$TTL 3600\n" + "".join(lines))
    root = peer.run(*create, ".", "--zone", scratch / "root.zone").split()[0]
    peer.run("page", "join", ".", root)
    peer.serve()
    until("the peer answers", lambda: peer.has(0))
    return page, root


def newcomer(home, port, page, root):
    """Starts a node that trusts the root. Returns it, its proxy, and the bytes on the wire for the root."""
    light, proxy = Node(DJDNS, home, port), Proxy(port + 2, RTT)
    light.serve("--peer", proxy.address)
    until("the nodes connect", lambda: light.json("peers")["peers"])
    proxy.take()
    light.run("page", "join", ".", root)
    if NAMES < 2_000_000:
        light.run("page", "follow", page, "--light")
    wire = proxy.take()
    light.responses()
    return light, proxy, wire


def first_name(light, proxy):
    begun = time.monotonic()
    if not light.has(0):
        print("the first query got no answer within 3 s, and is repeated")
        until("the light node answers", lambda: light.has(0))
    seconds, wire, responses = time.monotonic() - begun, proxy.take(), light.responses()
    report = light.show()
    copy = report.get("light") or sys.exit("the node has fetched the whole page")
    row("first name: round trips for standing and genesis", round_trips(of(responses, STANDINGS, GENESIS)))
    row("first name: round trips after these", round_trips(of(responses, CHAIN, SUBTREES)))
    row("first name: bytes of the seal's proof", size(of(responses, CHAIN)))
    row("first name: bytes of subtrees", size(of(responses, SUBTREES)))
    row("first name: bytes on the wire, all included", wire)
    row(f"first name: seconds, with round trips of {RTT * 1000:.0f} ms", f"{seconds:.2f}")
    row("first name: buckets, with the wildcard's bucket", copy["buckets"])
    row("first name: names in them", report["summary"]["entries"])


def further_names(light, proxy):
    further = []
    for n in range(1, BUCKETS):
        until("the light node answers", lambda: light.has(n))
        wire, responses = proxy.take(), light.responses()
        if of(responses, SUBTREES):
            further.append((round_trips(of(responses, CHAIN, SUBTREES)), wire))
    row("a name in another bucket: most round trips", max(trips for trips, _ in further))
    row("a name in another bucket: mean bytes on the wire", sum(wire for _, wire in further) // len(further))
    assert all(light.has(n) for n in range(BUCKETS))
    row("the same names again: requests for subtrees", len(of(light.responses(), SUBTREES)))


def seal(peer, changed, version):
    """Changes names in one seal. The first name is among them."""
    height = peer.height()
    names = [0, *range(NAMES - version * CHANGES + 1, NAMES - (version - 1) * CHANGES)]
    changed.update(dict.fromkeys(names, version))
    zone = peer.folder.parent / "bench.zone"
    write_zone(zone, changed)
    peer.run("names", "bench", "import", zone)
    until("the changes are sealed", lambda: peer.height() > height)


def seal_bytes(names, changes, buckets, entry):
    """The expected bytes of the subtrees that a light copy requests after a seal, and the number of requests.

    A subtree is requested if it has changed, and has a stored bucket below it or lies in one. It is sent as one level
    of 16 hashes, or whole with `entry` bytes for each name if it has at most 24 names.
    """
    bits = max(round(math.log2(names)) - 8, 0)
    total = requests = 0
    for depth in range(16):
        subtrees = 16**depth
        if 4 * depth < bits:
            held = subtrees * (1 - (1 - 1 / subtrees) ** buckets)
        else:
            held = buckets * subtrees / 2**bits
        rows = held * (1 - math.exp(-changes / subtrees))
        is_whole = 4 * depth >= bits and names / subtrees <= 24
        # A row of the request has a path, a hash and a size. A level is a mask and 16 hashes.
        total += rows * (38 + depth + 3 + (entry * names / subtrees if is_whole else 3 + 16 * 33))
        requests += math.ceil(buckets / 48) * min(rows, 1)
        if is_whole:
            break
    return total, requests


def on_the_wire(messages, requests):
    """The expected bytes on the wire for requests and responses of this many bytes.

    A full packet has 1200 bytes, 58 of them headers and tag. Every second packet is acknowledged with 60 bytes. A request
    and its response each begin a packet, and each is acknowledged.
    """
    return messages * (1 + (58 + 30) / (1200 - 58)) + requests * 2 * (58 + 60)


def daily(cost):
    """Prints the daily costs of a root with 1000 pages, one with 100 million names and 100 changes a second."""
    names, per_second = 100_000_000, 100
    print(f"\n{names:,} names, {per_second} changes a second, derived from the figures above")
    row("root, once: MB", f"{cost['root'] / 1e6:.2f}")
    row("whole, once: MB", f"{names * cost['name'] / 1e6:,.0f}")
    row("whole, changes in batches, each day: MB", f"{86_400 * per_second * cost['change'] / 1e6:,.0f}")
    row("whole, each change by itself, each day: at most MB", f"{86_400 * per_second * cost['single'] / 1e6:,.0f}")
    # Most of a proof is the siblings of its paths, whose number grows with the depth of the trie (N12).
    proof = cost["proof"] * (math.log(names, 16) - 0.29) / (math.log(NAMES, 16) - 0.29)
    for buckets in (10, 100, 1000):
        for interval, words in ((60, "live"), (3600, "--every 1h")):
            # One proof, and two requests for a standing.
            subtrees, requests = seal_bytes(names, interval * per_second, buckets + 1, NAME_BYTES + VERSION_BYTES)
            wire = on_the_wire(subtrees + proof + 2 * cost["standing"], requests + 3)
            row(f"light, {buckets} buckets, {words}, each day: MB", f"{86_400 / interval * wire / 1e6:,.1f}")


def follow_seals(peer, light, proxy, changed, cost):
    seals = []
    for version in (1, 2, 3):
        seal(peer, changed, version)
        until("the light copy follows", lambda: light.has(0, version), 200)
        seals.append((proxy.take(), light.responses()))
    # The first comparison also learns hashes that later comparisons have.
    buckets, responses = light.show()["light"]["buckets"], [one for _, rows in seals[1:] for one in rows]
    standings = of(responses, STANDINGS)
    cost["proof"], cost["standing"] = size(of(responses, CHAIN)) / 2, size(standings) / len(standings)
    subtrees, _ = seal_bytes(NAMES, CHANGES, buckets, NAME_BYTES + VERSION_BYTES * 3 * CHANGES / NAMES)
    row("a standing: bytes", f"{cost['standing']:.0f}")
    row("a seal: bytes of its proof", f"{cost['proof']:.0f}")
    row(f"a seal of {CHANGES} changes, {buckets} buckets: bytes of subtrees", size(of(responses, SUBTREES)) // 2)
    row("    the same by the model", f"{subtrees:.0f}")
    row("a seal: bytes on the wire, with keep-alives since the last", sum(wire for wire, _ in seals[1:]) // 2)
    row("    the same by the model", f"{on_the_wire(size(responses), len(responses)) / 2:.0f}")


def whole_copy(peer, page, changed, cost):
    whole, proxy = Node(DJDNS, peer.folder.parent / "whole", 25351), Proxy(25360, 0.002)
    whole.serve("--peer", proxy.address)
    whole.run("page", "join", "bench", page)
    until("the whole page arrives", lambda: whole.has(0, 3))
    cost["name"] = proxy.take() / NAMES
    seal(peer, changed, 4)
    until("the whole copy follows", lambda: whole.height() == peer.height())
    cost["change"], height = proxy.take() / CHANGES, peer.height()
    peer.run("set", f"{owner(NAMES // 2)}.bench", "A", "192.0.2.1")
    until("the whole copy follows", lambda: whole.height() > height)
    cost["single"] = proxy.take()
    whole.stop()
    row("whole copy: bytes on the wire for each name", f"{cost['name']:.1f}")
    row(f"whole copy: bytes on the wire for each of {CHANGES} changes", f"{cost['change']:.1f}")
    row("whole copy: bytes on the wire for one change with its seal", cost["single"])


def measure(scratch):
    peer = Node(SERVER, scratch / "peer", PEER_PORT - 1)
    page, root = found(peer, scratch)
    print(f"{NAMES:,} names; the peer is {peer.run('--version')}\n\nbefore the first seal")
    light, proxy, _ = newcomer(scratch / "early", 25331, page, root)
    first_name(light, proxy)
    light.stop()
    peer.run("host", "bench")
    until("the page is sealed", lambda: peer.height() > 0)
    print("\nsealed")
    light, proxy, wire = newcomer(scratch / "light", 25341, page, root)
    cost = {"root": wire}
    row("the root with 1000 links: bytes on the wire", wire)
    first_name(light, proxy)
    further_names(light, proxy)
    if not CHANGES:
        return
    changed = {}
    follow_seals(peer, light, proxy, changed, cost)
    # The light node would find the whole node, and fetch from it past the proxy.
    light.stop()
    if WHOLE:
        whole_copy(peer, page, changed, cost)
    peer.stop()
    light.serve()
    assert light.has(0, 3) and all(light.has(n) for n in range(1, BUCKETS))
    row("after a restart without the peer: names answered", BUCKETS)
    if WHOLE:
        daily(cost)


def main():
    nodes.isolate()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with nodes.scratch() as scratch:
        measure(scratch)


if __name__ == "__main__":
    main()
