#!/usr/bin/python3 -B
"""Measures what a popular page costs its readers and its hosts.

    DJDNS=PROGRAM benches/readers.py [ROW...]

Three hosts and READERS [20] readers run with the default settings, beside a DHT of libtorrent nodes. Of ten readers, one has a
public address, seven are behind home routers, and two are behind symmetric routers. After REST [300] seconds, all bytes of each
interface are counted for IDLE [900] seconds, which is one slot of the DHT. Then one address is changed CHANGES [5] times.

The rows are `crowd`, which is that table, and three comparisons of machines that join the crowd. The default is all rows.

    club     a reader with a club, or with a page of her own, beside two machines that each do one of the two
    agent    readers who have given and done one task, beside readers who have not
    router   readers behind symmetric routers that forget a mapping after 20 s and after 30 s

Each side of a comparison is the median of COPIES [3] machines. With another IDLE, periodic work counts too much or not at all.

Everything runs in network namespaces without a route out. This needs root, nftables and python3-libtorrent.
"""

import os
import pathlib
import sys
import time
from dataclasses import dataclass
from statistics import median

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/support"))

import lab
from popular import PAGE, Crowd, Node

READERS = int(os.environ.get("READERS", 20))
REST = int(os.environ.get("REST", 300))
IDLE = int(os.environ.get("IDLE", 900))
CHANGES = int(os.environ.get("CHANGES", 5))
COPIES = int(os.environ.get("COPIES", 3))
KINDS = ["filter", "filter", "symmetric", "filter", "server", "filter", "filter", "symmetric", "filter", "filter"]
LABELS = {"filter": "reader at home", "symmetric": "reader behind a symmetric router", "server": "reader with a public address"}
# Messages about a change still arrive for a moment after its seal.
ECHO_SECONDS = 8
DAY_SECONDS = 86_400


class Meter:
    """Counts the bytes of each node from now on."""

    def __init__(self, nodes: list[Node]) -> None:
        self.started = time.monotonic()
        self.before = {node: node.interface_bytes() for node in nodes}

    def read(self) -> tuple[float, dict[Node, int]]:
        return time.monotonic() - self.started, {node: node.interface_bytes() - count for node, count in self.before.items()}


def idle_rates(nodes: list[Node]) -> dict[Node, float]:
    """Bytes per second."""
    meter = Meter(nodes)
    time.sleep(IDLE)
    seconds, counts = meter.read()
    return {node: count / seconds for node, count in counts.items()}


def change_cost(crowd: Crowd, address: str, idle: dict[Node, float]) -> tuple[dict[Node, float], float]:
    """The bytes above the idle traffic, and the delay of the last reader."""
    meter = Meter(list(idle))
    delays = crowd.seal(address)
    time.sleep(ECHO_SECONDS)
    seconds, counts = meter.read()
    return {node: count - idle[node] * seconds for node, count in counts.items()}, max(delays)


@dataclass
class Comparison:
    """Machines, and the groups of machines whose medians add up to what they are compared with."""

    label: str
    machines: list[Node]
    baselines: list[list[Node]]


def club_rows(crowd: Crowd, plain: list[Node]) -> list[Comparison]:
    both = crowd.add_readers(["filter"] * COPIES)
    members = [Node(f"member{n}", "filter") for n in range(COPIES)]
    for n, pair in enumerate(zip(both, members, strict=True)):
        lab.Club(f"club{n}", Node(f"friend{n}"), *pair)

    founding_readers = crowd.add_readers(["filter"] * COPIES)
    founders = [Node(f"founder{n}", "filter") for n in range(COPIES)]
    for founder in [*founding_readers, *founders]:
        lab.Club(founder.name, founder)
    return [
        Comparison("a reader in a club of three", both, [plain, members]),
        Comparison("a reader with a page of her own", founding_readers, [plain, founders]),
    ]


def agent_rows(crowd: Crowd, plain: list[Node]) -> list[Comparison]:
    askers, asked, unasked = (crowd.add_readers(["filter"] * COPIES) for _ in range(3))
    for reader in [*asked, *unasked]:
        crowd.list_agent(reader, reader.name)
    for asker, reader in zip(askers, asked, strict=True):
        assert asker.run("agent", "ask", reader.name, "--to", f"{reader.name}.{PAGE}", "--input", "-", input="hello") == "hello"
    return [
        Comparison("a reader after `agent ask`", askers, [plain]),
        Comparison("a reader whose agent was asked", asked, [unasked]),
    ]


def router_rows(crowd: Crowd, _: list[Node]) -> list[Comparison]:
    forgetful, usual = (crowd.add_readers(["symmetric"] * COPIES) for _ in range(2))
    for readers, seconds in [(forgetful, 20), (usual, 30)]:
        for reader in readers:
            reader.forget_mappings_after(seconds)
    return [Comparison("a reader whose router forgets after 20 s", forgetful, [usual])]


COMPARED = {"club": club_rows, "agent": agent_rows, "router": router_rows}


def print_comparisons(comparisons: list[Comparison], idle: dict[Node, float]) -> None:
    def per_day(nodes: list[Node]) -> list[float]:
        return sorted(idle[node] * DAY_SECONDS / 1e6 for node in nodes)

    def shown(nodes: list[Node]) -> str:
        rates = per_day(nodes)
        return f"{median(rates):.1f} ({rates[0]:.1f} to {rates[-1]:.1f})"

    print("| idle, MB a day | median and range | compared with | difference | ratio |\n|---|---|---|---|---|")
    for row in comparisons:
        own = median(per_day(row.machines))
        baseline = sum(median(per_day(nodes)) for nodes in row.baselines)
        parts = " + ".join(map(shown, row.baselines))
        print(f"| {row.label} | {shown(row.machines)} | {parts} | {own - baseline:+.1f} | {own / baseline:.2f} |")


def print_crowd(crowd: Crowd, readers: list[Node], idle: dict[Node, float]) -> None:
    changes = [change_cost(crowd, f"192.0.2.{10 + n}", idle) for n in range(CHANGES)]

    groups = {label: [reader for reader in readers if reader.kind == kind] for kind, label in LABELS.items()}
    groups |= {"any reader": readers, "host": list(crowd.members)}
    peers = {node: len(node.peers()["peers"]) for node in idle}
    print("| median and maximum | peers | idle, MB a day | one change, kB |\n|---|---|---|---|")
    for label, nodes in groups.items():
        columns = [
            [float(peers[node]) for node in nodes],
            [idle[node] * DAY_SECONDS / 1e6 for node in nodes],
            [median(costs[node] for costs, _ in changes) / 1e3 for node in nodes],
        ]
        print(f"| {label} |", *(f"{median(column):.1f}, {max(column):.1f} |" for column in columns))
    print("Seconds from each seal to the last reader:", *(f"{delay:.1f}" for _, delay in changes))


def main(rows: list[str]) -> None:
    hosts = [Node(name) for name in ["ann", "ben", "cat"]]
    crowd = Crowd(*hosts)
    readers = crowd.add_readers([KINDS[n % len(KINDS)] for n in range(READERS)])
    print(f"{READERS} readers have the page", file=sys.stderr)

    plain = [reader for reader in readers if reader.kind == "filter"]
    comparisons = [comparison for row in rows if row in COMPARED for comparison in COMPARED[row](crowd, plain)]
    print(f"the results follow in {(REST + IDLE) // 60} minutes", file=sys.stderr)
    time.sleep(REST)

    compared = [node for row in comparisons for nodes in [row.machines, *row.baselines] for node in nodes]
    idle = idle_rates([*hosts, *readers, *compared])
    if comparisons:
        print_comparisons(comparisons, idle)
    if "crowd" in rows:
        print_crowd(crowd, readers, idle)


if __name__ == "__main__":
    ROWS = ["crowd", *COMPARED]
    if not set(sys.argv[1:]) <= set(ROWS):
        sys.exit(__doc__)
    lab.enter()
    main(sys.argv[1:] or ROWS)
