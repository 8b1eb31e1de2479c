#!/usr/bin/python3 -B
"""Measures what a popular page costs its readers and its hosts.

    DJDNS=PROGRAM benches/readers.py

Three hosts and READERS [20] readers run with the default settings, beside a DHT of libtorrent nodes. Of ten readers, one has a
public address, seven are behind home routers, and two are behind symmetric routers. After REST [300] seconds, all bytes of each
interface are counted for IDLE [900] seconds, which is one slot of the DHT. Then one address is changed CHANGES [5] times.

Everything runs in network namespaces without a route out. This needs root, nftables and python3-libtorrent.
"""

import os
import pathlib
import sys
import time
from statistics import median

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/support"))

import lab
from popular import Crowd, Node

READERS = int(os.environ.get("READERS", 20))
REST = int(os.environ.get("REST", 300))
IDLE = int(os.environ.get("IDLE", 900))
CHANGES = int(os.environ.get("CHANGES", 5))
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


def main() -> None:
    hosts = [Node(name) for name in ["ann", "ben", "cat"]]
    crowd = Crowd(*hosts)
    readers = crowd.add_readers([KINDS[n % len(KINDS)] for n in range(READERS)])
    print(f"{READERS} readers have the page", file=sys.stderr)
    time.sleep(REST)

    idle = idle_rates([*hosts, *readers])
    changes = [change_cost(crowd, f"192.0.2.{10 + n}", idle) for n in range(CHANGES)]

    groups = {label: [reader for reader in readers if reader.kind == kind] for kind, label in LABELS.items()}
    groups |= {"any reader": readers, "host": hosts}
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


if __name__ == "__main__":
    lab.enter()
    main()
