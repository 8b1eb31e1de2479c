"""The measurements of hierarchy.sh, whose header describes them."""

import contextlib
import dataclasses
import fcntl
import functools
import itertools
import json
import multiprocessing
import os
import select
import socket
import statistics
import struct
import subprocess
import sys
import time
from collections import deque
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "tests/support"))

import nodes

ROUNDS = int(os.environ.get("ROUNDS", 5))
NAMES = int(os.environ.get("NAMES", 1000))
LINKS = int(os.environ.get("LINKS", 1000))
PAGES = min(int(os.environ.get("PAGES", 100)), LINKS)
HOSTS = min(int(os.environ.get("HOSTS", 10)), LINKS)
IDLE = int(os.environ.get("IDLE", 30))
TIMEOUT = int(os.environ.get("TIMEOUT", 30))
KNOWN_SEALS = os.environ.get("KNOWN_SEALS") == "1"
RTT = int(os.environ.get("RTT", 50)) / 1000

SETTINGS = 'upstreams = ["127.0.0.1:9"]\nhttp = "off"\n[peers]\nlan = false\nport-mapping = false\ndht = "off"\n'
DNS_PORT = 5300
# The address of every measured name.
ANSWER = "192.0.2.80"
# From linux/if_tun.h.
TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001

reader_ports = itertools.count(20000)


def ip(words: str) -> None:
    subprocess.run(["ip", *words.split()], check=True)


class Network:
    """Carries IP packets between TUN devices after a delay, so it needs no netem."""

    def __init__(self) -> None:
        self.devices: dict[bytes, int] = {}

    def attach(self, namespace: str | None) -> str:
        """Connects a new namespace, or that of this process. Returns its address."""
        number = len(self.devices) + 1
        name = f"wan{number}"
        address = f"198.51.100.{number}"

        device = os.open("/dev/net/tun", os.O_RDWR)
        fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TUN_NO_PI))
        self.devices[socket.inet_aton(address)] = device

        inside = f"-n {namespace}" if namespace else ""
        if namespace:
            ip(f"netns add {namespace}")
            ip(f"link set {name} netns {namespace}")
        ip(f"{inside} link set lo up")
        ip(f"{inside} address add {address}/24 dev {name}")
        ip(f"{inside} link set {name} txqueuelen 10000 up")
        return address

    def start(self) -> None:
        multiprocessing.get_context("fork").Process(target=self.carry, daemon=True).start()

    def carry(self) -> None:
        queue: deque[tuple[float, int, bytes]] = deque()
        while True:
            timeout = max(queue[0][0] - time.monotonic(), 0) if queue else None
            for device in select.select(self.devices.values(), [], [], timeout)[0]:
                packet = os.read(device, 65536)
                if target := self.devices.get(packet[16:20]):
                    queue.append((time.monotonic() + RTT / 2, target, packet))

            while queue and queue[0][0] <= time.monotonic():
                _, target, packet = queue.popleft()
                os.write(target, packet)


@dataclasses.dataclass
class Page:
    name: str
    id: str
    # The address of its host.
    address: str
    link: bytes


class Host(nodes.Node):
    """A machine that serves the same zones with djdns and NSD."""

    patience = 600

    def __init__(self, folder: Path, network: Network) -> None:
        self.address = network.attach(folder.name)
        self.inside = ["ip", "netns", "exec", folder.name]
        self.pages: list[Page] = []
        super().__init__(folder, *self.inside, nodes.DJDNS, settings=SETTINGS)
        self.run("key", "new", "founder")

    def found(self, name: str, count: int, children: list[Page]) -> Page:
        records = "$TTL 3600\n" + "".join(f"n{n} A {ANSWER}\n" for n in range(count))
        links = "".join(f"{child.name} TYPE65280 \\# {len(child.link)} {child.link.hex()}\n" for child in children)
        cuts = "".join(f"{child.name} NS ns.{child.name}\nns.{child.name} A {child.address}\n" for child in children)
        apex = f"@ 3600 SOA ns mail 1 3600 600 86400 60\n@ 3600 NS ns\nns 3600 A {self.address}\n"
        (self.folder / f"{name}zone").write_text(apex + records + cuts)
        (self.folder / "page").write_text(records + links)

        options = ["--param", "seal_interval=1"] if KNOWN_SEALS else []
        output = self.run("page", "create", name, "--participant", "founder", "--zone", self.folder / "page", *options)
        page = output.split()[0]
        self.pages.append(Page(name, page, self.address, self.link_to(page)))
        return self.pages[-1]

    def link_to(self, page: str) -> bytes:
        if not KNOWN_SEALS:
            return bytes.fromhex(page)

        # The first seal is due a second after the founding.
        time.sleep(1)
        self.run("host", page, "--as", "founder")
        text = "SEAL:" + json.loads(self.run("page", "show", page, "--json"))["known_seal"].upper()
        return bytes.fromhex(page) + bytes([len(text)]) + text.encode()

    def serve(self, root: Page, parent: Page) -> None:
        peers = {root.address, parent.address} - {self.address}
        self.start("--dns", f"127.0.0.1:{DNS_PORT}", *(f"--peer={peer}" for peer in peers))
        self.run("page", "join", ".", root.id)
        for page in self.pages:
            self.run("host", page.id, "--as", "founder")

        own_name = name_in(self.pages[0], 0)
        self.wait_for(lambda: ANSWER in self.execute("resolve", own_name, code=None).stdout, own_name)

    def nsd(self) -> contextlib.AbstractContextManager[None]:
        zones = "".join(f'zone:\n name: "{page.name}"\n zonefile: "{page.name}zone"\n' for page in self.pages)
        (self.folder / "nsd.conf").write_text(f"""server:
 ip-address: {self.address}
 username: ""
 pidfile: ""
 database: ""
 xfrdfile: ""
 zonelistfile: "zone.list"
 zonesdir: "{self.folder}"
 xfrdir: "{self.folder}"
 rrl-ratelimit: 0
remote-control:
 control-enable: no
{zones}""")
        return running(*self.inside, "nsd", "-d", "-c", self.folder / "nsd.conf")

    def usage(self) -> tuple[float, int]:
        """The daemon's processor seconds, and the bytes that the machine has sent and received."""
        process = Path(f"/proc/{self.daemon.pid}")
        stat = (process / "stat").read_text().rsplit(")")[-1].split()
        device = (process / "net/dev").read_text().split("wan")[1].split(":")[1].split()
        return (int(stat[11]) + int(stat[12])) / os.sysconf("SC_CLK_TCK"), int(device[0]) + int(device[8])

    def report_cost(self, when: str) -> None:
        seconds, traffic = self.usage()
        time.sleep(IDLE)
        seconds_after, traffic_after = self.usage()

        memory = int(Path(f"/proc/{self.daemon.pid}/status").read_text().split("RssAnon:")[1].split()[0]) * 1024
        disk = sum(path.lstat().st_blocks * 512 for path in self.data.rglob("*"))
        print(f"the parent's host, {when}")
        row("anonymous memory, disk", f"{memory / 1e6:.1f} MB, {disk / 1e6:.1f} MB")
        row("processor, traffic since its start", f"{seconds:.1f} s, {traffic / 1e6:.2f} MB")
        row("processor, traffic when idle", f"{(seconds_after - seconds) / IDLE:.1%}, {(traffic_after - traffic) / IDLE:.0f} B/s")


@contextlib.contextmanager
def running(*command: str | Path) -> Iterator[None]:
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
        try:
            yield
        finally:
            process.terminate()


@contextlib.contextmanager
def djdns(scratch: Path, root: Page) -> Iterator[None]:
    port = next(reader_ports)
    reader = nodes.Node(scratch / f"reader{port}", settings=SETTINGS)
    reader.start("--dns", f"127.0.0.1:{DNS_PORT}", "--listen", f"0.0.0.0:{port}", "--peer", root.address)
    reader.run("page", "join", ".", root.id)
    reader.wait_for(lambda: resolves(name_in(root, 0)), "the root page")

    yield
    reader.stop()


@contextlib.contextmanager
def unbound(scratch: Path, root: Page) -> Iterator[None]:
    (scratch / "hints").write_text(f". 3600 NS ns.\nns. 3600 A {root.address}\n")
    (scratch / "unbound.conf").write_text(f"""server:
 interface: 127.0.0.1@{DNS_PORT}
 username: ""
 chroot: ""
 pidfile: ""
 use-syslog: no
 do-ip6: no
 module-config: "iterator"
 root-hints: "{scratch}/hints"
""")

    with running("unbound", "-d", "-c", scratch / "unbound.conf"):
        nodes.wait_for(lambda: resolves(name_in(root, 0)), "Unbound and NSD")
        yield


def name_in(page: Page, number: int) -> str:
    return f"n{number}.{page.name}".rstrip(".")


def resolves(name: str) -> bool:
    try:
        return socket.inet_aton(ANSWER) in nodes.query(name, DNS_PORT, 5)
    except OSError:
        return False


@dataclasses.dataclass
class Run:
    # Seconds for each name.
    times: list[float]
    # Names whose first query failed.
    repeated: int


def ask_in_turn(names: list[str]) -> Run:
    run = Run([], 0)
    for name in names:
        start = time.monotonic()
        if not resolves(name):
            run.repeated += 1
            if not nodes.poll(functools.partial(resolves, name), TIMEOUT, pause=RTT):
                sys.exit(f"{name} does not resolve, after {len(run.times)} of {len(names)} names")
        run.times.append(time.monotonic() - start)
    return run


def row(what: str, value: str) -> None:
    print(f"  {what:<38} {value}", flush=True)


def report(what: str, ours: list[float], theirs: list[float]) -> None:
    cells = [f"{statistics.median(values):.2f} ({min(values):.2f}–{max(values):.2f})" for values in (ours, theirs)]
    row(what, f"djdns {cells[0]}, Unbound {cells[1]}, ratio {statistics.median(ours) / statistics.median(theirs):.3f}")


def compare(scratch: Path, root: Page, pages: list[Page]) -> None:
    # Name 0 of the root is the test for readiness.
    names = [name_in(pages[n % len(pages)], 1 + n // len(pages)) for n in range(NAMES)]
    ours: list[Run] = []
    theirs: list[Run] = []
    turns = [(djdns, ours), (unbound, theirs)]
    for _ in range(ROUNDS):
        for resolver, runs in turns:
            with resolver(scratch, root):
                runs.append(ask_in_turn(names))
        turns.reverse()

    print(f"{NAMES} names in {len(pages)} pages: median and range of {ROUNDS} cold starts, {RTT * 1000:.0f} ms round trips")
    report("first name, time in round trips", [run.times[0] / RTT for run in ours], [run.times[0] / RTT for run in theirs])
    report("all names, seconds", [sum(run.times) for run in ours], [sum(run.times) for run in theirs])
    row("first queries that failed", f"djdns {sum(run.repeated for run in ours)}, Unbound {sum(run.repeated for run in theirs)}")


def measure(scratch: Path, servers: contextlib.ExitStack) -> None:
    network = Network()
    network.attach(None)
    root_host, ct_host, ff_host, wide_host = (Host(scratch / name, network) for name in ("root", "ct", "ff", "wide"))
    hosts = [Host(scratch / f"host{n}", network) for n in range(HOSTS)]
    network.start()

    linked = [hosts[n % HOSTS].found(f"p{n}.wide.", NAMES // PAGES + 2, []) for n in range(LINKS)]
    wide = wide_host.found("wide.", 1, linked)
    ff = ff_host.found("ff.ct.", NAMES // 3 + 2, [])
    ct = ct_host.found("ct.", NAMES // 3 + 2, [ff])
    root = root_host.found(".", NAMES // 3 + 2, [ct, wide])
    for host in [root_host, ct_host, ff_host, wide_host, *hosts]:
        servers.enter_context(host.nsd())

    root_host.serve(root, root)
    ct_host.serve(root, root)
    ff_host.serve(root, ct)
    time.sleep(IDLE)
    compare(scratch, root, [ff, ct, root])
    if not linked:
        return

    wide_host.serve(root, root)
    time.sleep(IDLE)
    wide_host.report_cost("before the hosts of its linked pages start")
    for host in hosts:
        host.serve(root, wide)
    time.sleep(IDLE)
    wide_host.report_cost(f"with {LINKS} linked pages on {HOSTS} hosts")
    compare(scratch, root, linked[:PAGES])

    with djdns(scratch, root):
        run = ask_in_turn([name_in(page, 0) for page in linked])
    print(f"all {LINKS} linked pages resolve, in {sum(run.times):.1f} s; {run.repeated} first queries failed")


if __name__ == "__main__":
    nodes.isolate()
    with nodes.scratch() as folder, contextlib.ExitStack() as stack:
        measure(folder, stack)
