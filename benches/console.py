#!/usr/bin/env -S python3 -B
"""Measures the first view of each part of the console, on a page with 100,000 names and a page with 300,000 participants.

    DJDNS=target/release/djdns benches/console.py [NAMES [PARTICIPANTS]]

The user is a participant of both pages, and each page has an open proposal that waits for the user's vote. The page of names also
has a final change. The script requests each view five times from `djdns open`, prints the first and the median time, and fails
if a first view takes more than 0.3 s.
It runs in a network namespace of its own, for which it needs root or user namespaces.
"""

import hashlib
import http.cookiejar
import os
import pathlib
import statistics
import struct
import subprocess
import sys
import time
import urllib.request

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes

SECONDS_MAX = 0.3
# The field, the constant d and the base point of Ed25519 (RFC 8032 section 5.1).
P = 2**255 - 19
D = -121665 * pow(121666, -1, P) % P
BASE = (15112221349535400772501151409588531511454012693041857206046113283949847762202, 4 * pow(5, -1, P) % P)
BASE58 = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"
# The default parameters of a page, in the order of the genesis.
PARAMETERS = [3001, 7000, 2, 60, 300, 256]


def public_keys(count):
    """Multiples of the base point. Adding points is much faster than making keys."""
    (x, y), (bx, by) = BASE, BASE
    for _ in range(count):
        t = D * x * bx * y * by % P
        inverse = pow((1 + t) * (1 - t), -1, P)
        x, y = (x * by + y * bx) * (1 - t) * inverse % P, (y * by + x * bx) * (1 + t) * inverse % P
        yield (y | (x & 1) << 255).to_bytes(32, "little")


def packed(value):
    """MessagePack, as in P1 of src/protocol.md."""
    if value is False:
        return b"\xc2"
    if isinstance(value, bytes):
        return bytes([0xC4, len(value)]) + value
    if isinstance(value, list):
        count = len(value)
        head = bytes([0x90 + count]) if count < 16 else struct.pack(">BH", 0xDC, count) if count < 65536 else struct.pack(">BI", 0xDD, count)
        return head + b"".join(map(packed, value))
    forms = [(1 << 8, 0xCC, ">BB"), (1 << 16, 0xCD, ">BH"), (1 << 32, 0xCE, ">BI")]
    return bytes([value]) if value < 128 else next(struct.pack(form, tag, value) for limit, tag, form in forms if value < limit)


def sha256(*parts):
    return hashlib.sha256(b"".join(parts)).digest()


def trie_root(leaves, depth=0):
    """The root of keys and values, as in P9."""
    if len(leaves) < 2:
        return sha256(b"\0", leaves[0][0], sha256(leaves[0][1])) if leaves else sha256(b"\2")
    children = [[] for _ in range(16)]
    for leaf in leaves:
        children[leaf[0][depth // 2] >> (0 if depth % 2 else 4) & 15].append(leaf)
    return sha256(b"\1", *(trie_root(child, depth + 1) for child in children))


def crowded_page(keys):
    """The bundle of a page `people` with these participants, which are too many for a command line."""
    roster = [[key, 1] for key in sorted(keys)]
    leaves = [(sha256(b"djdns/1/state/participant/", key), b"\1" + packed([key, 1, []])) for key in keys]
    leaves.append((sha256(b"djdns/1/state/parameters/"), b"\2" + packed([PARAMETERS, len(keys), bytes(32)])))
    genesis = packed([1, False, b"\6people\0", roster, PARAMETERS, int(time.time()), os.urandom(32), trie_root(leaves)])
    bundle = b"djdns bundle 1\n" + struct.pack(">BI", 1, len(genesis)) + genesis
    return bundle + b"\xff" + sha256(bundle + b"\xff")


def measure(home, names, participants):
    node = nodes.Node(home)
    run = node.run

    def new_key(name):
        run("key", "new", name)
        digits = next(word for word in run("key", "show", name).split() if word.startswith("did:key:z"))[9:]
        return sum(BASE58.index(digit) * 58**place for place, digit in enumerate(reversed(digits))).to_bytes(34, "big")[2:]

    keys = [new_key("ann"), new_key("ben")]
    (home / "zone").write_text("".join(f"n{n:06} 3600 A 10.{n >> 16 & 255}.{n >> 8 & 255}.{n & 255}\n" for n in range(names)))
    (home / "bundle").write_bytes(crowded_page([*keys, *public_keys(participants - 2)]))
    node.start("--dns", "127.0.0.1:5353", "--upstream", "127.0.0.1:9")
    run("page", "create", "names", "--participant", "ann", "--participant", "ben", "--zone", str(home / "zone"),
        "--param", "seal_interval=1s")
    run("page", "carry", str(home / "bundle"))
    for page in ("names", "people"):
        run("page", "join", page, node.json("page", "show", page)["page_id"])
        run("set", "--page", page, "www", "A", "192.0.2.80", "--as", "ben")
    for key in ("ann", "ben"):
        run("host", "names", "--as", key)
    change = node.json("set", "--page", "names", "final", "A", "192.0.2.81", "--as", "ben")
    run("vote", "names", change["id"], "--as", "ann")
    nodes.wait_for(lambda: "made final.names" in run("page", "history", "names", "--limit", "5"), "a final change", pause=0.5)
    next(home.rglob("ben.key")).unlink()

    browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor(http.cookiejar.CookieJar()))
    server = node.spawn("open", "--print", text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    entrance = next(line.strip() for line in server.stdout if line.startswith("http://"))
    began = time.perf_counter()
    with browser.open(entrance) as response:
        console, home_took = response.url, time.perf_counter() - began
    views = [
        ("Home", "", "192.0.2.81"),
        ("Pages", "pages", "people"),
        ("Votes", "inbox", "192.0.2.80"),
        ("names", "page?id=names", "n000000"),
        ("next names", f"page?id=names&after=n{names // 2:06}", f"n{names // 2 + 1:06}"),
        ("search for a name", f"page?id=names&find=n{names - 1:06}", "1 name found"),
        ("search for an address", "page?id=names&find=10.0.3.255", "n001023"),
        ("one name", "page?id=names&show=name&name=n000007", "10.0.0.7"),
        ("History", "page?id=names&show=history", "192.0.2.81"),
        ("all events", "page?id=names&show=history&events=all", "192.0.2.81"),
        ("page of participants", "page?id=people", "192.0.2.80"),
        ("participants", "page?id=people&show=people", "ann"),
        ("History of participants", "page?id=people&show=history", "was founded"),
        ("Network", "peers", "Network"),
        ("charts", "charts", "Traffic with peers"),
        ("DNS", "dns", "The last 24 hours"),
    ]
    slow = []
    print(f"{names:,} names, {participants:,} participants\n{'view':24}{'first':>9}{'median':>9}")
    for title, address, expected in views:
        times = [home_took] if address == "" else []
        while len(times) < 5:
            began = time.perf_counter()
            with browser.open(console + address) as response:
                text = response.read().decode()
            times.append(time.perf_counter() - began)
            if expected not in text:
                sys.exit(f"{title} does not show {expected!r}")
        print(f"{title:24}{times[0]:7.3f} s{statistics.median(times):7.3f} s", flush=True)
        slow += [title] if times[0] > SECONDS_MAX else []
    if slow:
        sys.exit(f"slower than {SECONDS_MAX} s: {', '.join(slow)}")


if __name__ == "__main__":
    nodes.isolate()
    with nodes.scratch() as scratch:
        sizes = [int(word) for word in sys.argv[1:]]
        measure(scratch, *sizes, *[100_000, 300_000][len(sizes):])
