#!/usr/bin/python3 -B
"""Measures the cost of approving requests, and of ten times as many.

    benches/approvals.py                 48 and 480 requests
    REQUESTS=100 benches/approvals.py    100 and 1000

DJDNS is the measured program. Strangers ask for one name each. Then one moderator runs `requests --approve`, which makes one batch, and
`status`, which finds the requests in the sealed batch. This counts the bytes that the daemon reads meanwhile, and times the processor for
the daemon and the commands together. The figures are medians of ROUNDS [5] alternating rounds. Exits with 1 if a ratio is above twelve.

Everything runs in its own network namespace. This needs root or user namespaces, and Debian's iproute2.
"""

import os
import pathlib
import resource
import shutil
import statistics
import subprocess
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes

REQUESTS = int(os.environ.get("REQUESTS", 48))
ROUNDS = int(os.environ.get("ROUNDS", 5))
# A page keeps this many waiting requests of one stranger.
PER_KEY = 4
SETTINGS = 'dns = ["127.0.0.1:5353"]\nupstreams = ["127.0.0.1:9"]\n[peers]\nlan = false\nport-mapping = false\ndht = "off"\n'


def prepare(folder: pathlib.Path, requests: int) -> None:
    node = nodes.Node(folder, settings=SETTINGS)
    node.run("key", "new", "ann")
    node.run("page", "create", "registry", "--participant", "ann", "--param", "open_operations_max=4096", "--param", "seal_interval=1")
    node.run("host", "registry")
    node.start()
    for number in range(requests):
        keys = {"DJDNS_KEYS": str(folder / f"stranger{number // PER_KEY}")}
        if number % PER_KEY == 0:
            assert node.spawn("-q", "key", "new", "zoe", env=keys, stdout=subprocess.DEVNULL).wait() == 0
        words = "-q", "request", "registry", "set", f"name{number}", "A", "192.0.2.1"
        assert node.spawn(*words, env=keys, stdout=subprocess.DEVNULL).wait() == 0
    node.stop()


def totals(daemon: subprocess.Popen[bytes]) -> tuple[float, float]:
    """The bytes that the daemon has read, and the processor's milliseconds for it and for all ended commands."""
    counters = dict(line.split(": ") for line in pathlib.Path(f"/proc/{daemon.pid}/io").read_text().splitlines())
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    # The clock of another process, as clock_getcpuclockid(3) makes it.
    return int(counters["rchar"]), 1000 * (time.clock_gettime(~daemon.pid << 3 | 2) + commands.ru_utime + commands.ru_stime)


def measure(prepared: pathlib.Path, requests: int) -> list[float]:
    node = nodes.Node(shutil.copytree(prepared, prepared.with_name("copy")), settings=SETTINGS)
    node.run("machines", "--old-machine", "gone")
    node.start()
    node.run("requests", "registry")

    before = totals(node.daemon)
    node.run("requests", "registry", "--approve", "--yes")
    # The batch becomes final. Asking for that would add to the cost.
    time.sleep(3)
    node.execute("status", code=None)
    after = totals(node.daemon)

    states = [request["state"] for request in node.json("requests", "registry", "--all")["petitions"]]
    assert states == ["taken up"] * requests, states
    assert not node.json("page", "show", "registry")["soft_entries"], "the batch is not final"
    node.stop()
    shutil.rmtree(node.folder)
    return [end - start for start, end in zip(before, after, strict=True)]


nodes.isolate()
with nodes.scratch() as scratch:
    sizes = REQUESTS, 10 * REQUESTS
    for size in sizes:
        prepare(scratch / str(size), size)
    rounds = [[measure(scratch / str(size), size) for size in sizes] for _ in range(ROUNDS)]

ratios = []
for figure, unit in enumerate(("bytes read", "ms of processor time")):
    few, many = (statistics.median(one[size][figure] for one in rounds) for size in range(2))
    ratios.append(many / few)
    print(f"{unit}: {few:,.0f} for {sizes[0]} requests, {many:,.0f} for {sizes[1]}, ratio {ratios[-1]:.1f}")
sys.exit(max(ratios) > 12)
