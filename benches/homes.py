#!/usr/bin/python3 -B
"""Measures how homes behind routers meet, with default settings, in network namespaces without a route out.

    benches/homes.py table        each kind of router against each: direct or relayed, and seconds from `join` to the page
    benches/homes.py addresses    seconds until a change arrives after both homes got new addresses
    benches/homes.py sleep        the same after one daemon was stopped with SIGSTOP for WAIT seconds [150]
    benches/homes.py late         the same after one daemon was off for WAIT seconds [600]
    benches/homes.py idle         bytes a day of idle nodes with four peers and the DHT, over WAIT seconds [900]
                                  that begin SETTLE seconds [700] after they have met

TRIES [10] is the number of tries for each figure, and ALONE that without a third djdns [2 in the table, else TRIES].
KINDS chooses the routers, as in KINDS=open,symmetric. With CONNECT=1 both homes first run `djdns connect` with the third
node. WORLDS [24] internets run at a time, each with the DHT of tests/support/public_dht.py.
LOGS names a directory for the debug logs of failed tries. DJDNS is the measured program.

Needs root or user namespaces, and Debian's iproute2, nftables and python3-libtorrent.
"""

import itertools
import json
import os
import pathlib
import queue
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile
import threading
import time

ROOT = pathlib.Path(__file__).resolve().parent.parent
DJDNS = os.path.abspath(os.environ.get("DJDNS", ROOT / "target/release/djdns"))
LOGS = os.environ.get("LOGS")
os.environ["PATH"] += ":/usr/sbin:/sbin"

KINDS = {
    "open": "open",
    "filter": "port-preserving",
    "nofilter": "port-preserving, no input filter",
    "symmetric": "symmetric",
    "double": "two NATs",
    "ipv6": "IPv6 only",
}
NETWORKS = ("192.0.2", "198.51.100", "203.0.113")
RESOLVERS = {4: "203.0.113.253", 6: "2001:db8:ffff::53"}
# A try fails after this many seconds.
PATIENCE = 60
# Seconds that a relayed connection gets to become direct.
UPGRADE = 15
# Runs a command with the file $0 as its resolv.conf, in the mount namespace that `ip netns exec` makes.
WITH_RESOLV_CONF = """set -e
    target=$(readlink -m /etc/resolv.conf)
    mount -t tmpfs tmpfs /run
    case $target in /run/*) install -D /dev/null "$target" ;; esac
    mount --bind "$0" "$target"
    exec "$@"
"""


def setting(name, default):
    return int(os.environ.get(name, default))


def chosen_kinds(default):
    kinds = os.environ.get("KINDS", default).split(",")
    if unknown := set(kinds) - set(KINDS):
        sys.exit(f"KINDS has {', '.join(unknown)}. The kinds are {', '.join(KINDS)}")
    return kinds


def shell(script, namespace=None):
    inside = ["ip", "netns", "exec", namespace] if namespace else []
    return subprocess.run([*inside, "sh", "-ec", script], check=True, stdout=subprocess.PIPE, text=True).stdout


def wait_for(condition, seconds, pause=1.0):
    end = time.monotonic() + seconds
    while not (result := condition()) and time.monotonic() < end:
        time.sleep(pause)
    return result


class World:
    """An internet: this process's namespace routes between cables, one of which leads to the DHT."""

    def __init__(self, scratch):
        self.scratch, self.numbers, self.third = scratch, itertools.count(), None
        shell("""mount -t tmpfs tmpfs /run; ip link set lo up
                 sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.accept_dad=0
                 ip route add blackhole default; ip -6 route add blackhole default""")
        centre = self.centre = self.namespace()
        ipv4, ipv6 = self.plug(centre, (4, 6))
        shell("".join(f"ip route add {network}.192/26 via {ipv4};" for network in NETWORKS))
        shell(f"ip route add 2001:db8:ffff::/48 via {ipv6}")
        command = ["ip", "netns", "exec", centre, sys.executable, "-B", ROOT / "tests/support/public_dht.py", "--ipv6"]
        self.dht = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        if self.dht.stdout.readline() != "ready\n":
            sys.exit("the DHT does not start. On Debian: sudo apt install python3-libtorrent")
        threading.Thread(target=self.dht.stdout.read, daemon=True).start()

    def namespace(self):
        name = f"n{next(self.numbers)}"
        shell(f"ip netns add {name}")
        shell("ip link set lo up; sysctl -qw net.ipv6.conf.default.accept_dad=0", name)
        return name

    def plug(self, namespace, versions):
        """Connects eth0 of a namespace to the internet, and returns its addresses."""
        shell(f"ip link add to-{namespace} up type veth peer name eth0 netns {namespace}")
        shell(f"ip -n {namespace} link set eth0 up")
        return [self.assign(namespace, version) for version in versions]

    def assign(self, namespace, version):
        """Gives a plugged namespace a new public address, in place of its old one."""
        n = next(self.numbers)
        if version == 4:
            # 48 networks of four addresses lie below those of the DHT. The first twelve stay with their owners.
            n = n if n < 12 else 12 + n % 132
            address, gateway, bits = *(f"{NETWORKS[n % 3]}.{n // 3 * 4 + host}" for host in (1, 2)), 30
        else:
            address, gateway, bits = f"2001:db8:{n:x}::1", f"2001:db8:{n:x}::2", 64
        shell(f"""ip -{version} address flush dev to-{namespace} scope global
                  ip address add {gateway}/{bits} dev to-{namespace}
                  ip -n {namespace} -{version} address flush dev eth0 scope global
                  ip -n {namespace} address add {address}/{bits} dev eth0
                  ip -n {namespace} -{version} route replace default via {gateway}""")
        return address

    def start_third(self):
        """Starts a stranger's djdns on a public machine. It has none of the measured pages."""
        self.third = Home(self, "server")
        self.third.found("elsewhere")
        self.third.run("page", "invite", "elsewhere")
        wait_for(lambda: "DHT: joined" in self.third.run("peers"), PATIENCE)
        time.sleep(5)


class Home:
    """A machine with djdns, behind a router of one of the kinds, or with public addresses as a `server`."""

    def __init__(self, world, kind):
        self.world, self.kind, self.daemon = world, kind, None
        self.namespaces = [world.namespace()]
        if kind == "server":
            self.ipv4, self.ipv6 = world.plug(self.namespaces[0], (4, 6))
        elif kind == "ipv6":
            self.add_ipv6_router()
        else:
            world.plug(self.namespaces[0], (4,))
            if kind == "double":
                self.add_nat("100.64.0", "filter")
            self.add_nat("192.168.1", kind)
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=world.scratch))
        (self.folder / "resolv.conf").write_text(f"nameserver {RESOLVERS[6 if kind == 'ipv6' else 4]}\n")
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(self.folder)}
        self.start()

    def add_inside(self, address, gateway, bits):
        """Makes the innermost namespace a router, with a new namespace behind it."""
        router, inside = self.namespaces[-1], self.world.namespace()
        self.namespaces.append(inside)
        shell(f"""sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
                  ip link add lan up type veth peer name eth0 netns {inside}
                  ip address add {gateway}/{bits} dev lan""", router)
        shell(f"ip link set eth0 up; ip address add {address}/{bits} dev eth0; ip route add default via {gateway}", inside)
        return router

    def add_nat(self, network, kind):
        router = self.add_inside(f"{network}.1", f"{network}.254", 24)
        ports = "random,fully-random" if kind == "symmetric" else ""
        forwarded = f"iifname eth0 udp dport 31415 dnat to {network}.1;" if kind == "open" else ""
        filtered = "" if kind == "nofilter" else "iifname eth0 ct state new drop;"
        shell(f"""nft 'table ip home {{
            chain leaving {{ type nat hook postrouting priority srcnat; oifname eth0 masquerade {ports}; }}
            chain mapping {{ type nat hook prerouting priority dstnat; {forwarded} }}
            chain arriving {{ type filter hook input priority filter; {filtered} }}
        }}'""", router)

    def add_ipv6_router(self):
        """No IPv4, no NAT64, and a firewall that lets only responses in (RFC 6092)."""
        (outside,) = self.world.plug(self.namespaces[0], (6,))
        network = outside.replace("::1", ":1::")
        router = self.add_inside(f"{network}1", f"{network}fe", 64)
        shell(f"ip route add {network}/64 via {outside}")
        shell("""nft 'table ip6 home {
            chain passing { type filter hook forward priority filter; iifname eth0 ct state new drop; }
        }'""", router)

    def start(self):
        inside = ["ip", "netns", "exec", self.namespaces[-1], "sh", "-c", WITH_RESOLV_CONF, self.folder / "resolv.conf"]
        environment = dict(self.environment, DJDNS_LOG="debug") if LOGS else self.environment
        with open(self.folder / "log", "a") as log:
            self.daemon = subprocess.Popen([*inside, DJDNS, "serve"], env=environment, text=True,
                                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        if not any(line.startswith("try: ") for line in self.daemon.stdout):
            sys.exit("djdns does not start: " + (self.folder / "log").read_text())

    def stop(self):
        self.daemon.terminate()
        self.daemon.wait()

    def remove(self):
        self.daemon.kill()
        self.daemon.wait()
        shell(f"ip link delete to-{self.namespaces[0]};" + "".join(f"ip netns delete {one};" for one in self.namespaces))
        shutil.rmtree(self.folder)

    def run(self, *words):
        """What a command prints. It reaches the daemon through the data directory."""
        try:
            done = subprocess.run([DJDNS, *words], env=self.environment, text=True, timeout=PATIENCE,
                                  stdin=subprocess.DEVNULL, capture_output=True)
        except subprocess.TimeoutExpired:
            return ""
        return done.stdout.strip()

    def peers(self):
        return json.loads(self.run("peers", "--json"))

    def found(self, page):
        self.run("key", "new", "founder")
        self.run("page", "join", page, self.run("page", "create", page, "--participant", "founder", "-q"))
        self.run("host", page)
        self.run("propose", page, "set", "www", "A", "192.0.2.80")

    def seconds_until(self, address, begun):
        """Seconds from `begun` until www.ourclub has this address here, or None."""
        arrived = wait_for(lambda: address in self.run("resolve", "www.ourclub", "--offline"), begun + PATIENCE - time.monotonic())
        seconds = time.monotonic() - begun
        return seconds if arrived and seconds <= PATIENCE else None

    def follow(self, inviter):
        line = inviter.run("page", "invite", "ourclub")
        begun = time.monotonic()
        self.run("join", line, "--only-follow")
        return self.seconds_until("192.0.2.80", begun)

    def way_to(self, other):
        key = other.peers()["node"]
        routes = [route for route in self.peers().get("routes", []) if route["key"] == key]
        return routes and ("relayed" if routes[0]["relay"] else "direct")

    def count_traffic(self):
        """Starts to count the IP packets of this home in both directions: with the DHT, and with peers."""
        cable, dht = f"to-{self.namespaces[0]}", f"to-{self.world.centre}"
        shell(f"""nft 'table inet {cable} {{
            counter dht {{ }}
            counter peers {{ }}
            chain passing {{
                type filter hook forward priority filter
                iifname != {cable} oifname != {cable} accept
                iifname != {dht} oifname != {dht} counter name peers accept
                counter name dht
            }}
        }}'""")

    def traffic(self, counter):
        """Bytes since count_traffic, with IP headers."""
        listed = json.loads(shell(f"nft -j list counter inet to-{self.namespaces[0]} {counter}"))
        return listed["nftables"][-1]["counter"]["bytes"]

    def save_log(self, name):
        reports = "\n".join(self.run(command) for command in ("peers", "status"))
        (pathlib.Path(LOGS) / name).write_text((self.folder / "log").read_text() + reports)


def meet_again(mode, ann, ben):
    """Separates two homes, and returns the seconds until a change of Ann's page reaches Ben."""
    time.sleep(10)
    if mode == "addresses":
        for home in (ann, ben):
            home.world.assign(home.namespaces[0], 4)
    elif mode == "sleep":
        ben.daemon.send_signal(signal.SIGSTOP)
        time.sleep(setting("WAIT", 150))
    else:
        ben.stop()
        time.sleep(setting("WAIT", 600))
    ann.run("propose", "ourclub", "set", "www", "A", "192.0.2.81")
    begun = time.monotonic()
    if mode == "sleep":
        ben.daemon.send_signal(signal.SIGCONT)
    elif mode == "late":
        ben.start()
    return ben.seconds_until("192.0.2.81", begun)


def try_pair(world, job):
    """One try with two fresh homes. The first home invites."""
    ann, ben = (Home(world, kind) for kind in job["kinds"])
    if world.third and setting("CONNECT", 0):
        for home in (ann, ben):
            home.run("connect", f"[{world.third.ipv6}]:31415" if home.kind == "ipv6" else world.third.ipv4)
    ann.found("ourclub")
    seconds, way = ben.follow(ann), None
    if seconds is not None and job["mode"] != "table":
        seconds = meet_again(job["mode"], ann, ben)
    if seconds is not None:
        wait_for(lambda: ben.way_to(ann) == "direct", UPGRADE, pause=3)
        way = ben.way_to(ann) or "disconnected"
    elif LOGS:
        name = "-".join([job["mode"], *job["kinds"], "third" if job["third"] else "alone", str(job["number"])])
        for home, role in ((ann, "inviter"), (ben, "guest"), (world.third, "third")):
            if home:
                home.save_log(f"{name}.{role}")
    ann.remove()
    ben.remove()
    return dict(job, seconds=seconds, way=way)


def measure_idle(world):
    """Five homes with one page, all connected to each other. Prints the traffic of each."""
    homes = [Home(world, kind) for kind in chosen_kinds("open,filter,filter,filter,filter")]
    homes[0].found("ourclub")
    for home in homes[1:]:
        if home.follow(homes[0]) is None:
            sys.exit("the page does not arrive")
    keys = [home.peers()["node"] for home in homes]
    for (home, _), (_, key) in itertools.combinations(zip(homes, keys), 2):
        home.run("connect", key)
    # Nodes look for each other more often in their first minutes.
    time.sleep(setting("SETTLE", 700))
    for home in homes:
        home.count_traffic()
    time.sleep(seconds := setting("WAIT", 900))
    daily = [[home.traffic(counter) * 86_400 / seconds / 1e6 for counter in ("peers", "dht")] for home in homes]
    print("| router | peers | MB a day with peers | with the DHT | in all |\n|---|---|---|---|---|")
    for home, (peers, dht) in zip(homes, daily):
        print(f"| {KINDS[home.kind]} | {len(home.peers()['peers'])} | {peers:.0f} | {dht:.0f} | {peers + dht:.0f} |")


def serve_world(mode):
    """Runs inside the namespaces of one world: reads tries as lines of JSON, and prints their results."""
    world = World(sys.argv[3])
    if mode == "idle":
        return measure_idle(world)
    for line in sys.stdin:
        job = json.loads(line)
        if job["third"] and not world.third:
            world.start_third()
        print(json.dumps(try_pair(world, job)), flush=True)


def start_world(mode, scratch, **pipes):
    # All processes of a world end with its first one.
    user = [] if os.geteuid() == 0 else ["--map-root-user"]
    apart = ["unshare", *user, "--net", "--mount", "--pid", "--mount-proc", "--kill-child"]
    return subprocess.Popen([*apart, sys.executable, "-B", __file__, "--world", mode, scratch], text=True, **pipes)


def run_tries(mode, jobs, scratch):
    """The results of all tries. Tries without a third node come first, since that node stays once it runs."""
    waiting, results = queue.SimpleQueue(), []
    for job in sorted(jobs, key=lambda job: (job["third"], job["number"])):
        waiting.put(job)

    def work():
        with start_world(mode, scratch, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as world:
            while True:
                try:
                    job = waiting.get_nowait()
                except queue.Empty:
                    return
                print(json.dumps(job), file=world.stdin, flush=True)
                if not (line := world.stdout.readline()):
                    return
                results.append(json.loads(line))

    threads = [threading.Thread(target=work, daemon=True) for _ in range(min(setting("WORLDS", 24), len(jobs)))]
    for thread in threads:
        thread.start()
        time.sleep(0.5)
    for thread in threads:
        thread.join()
    if len(results) < len(jobs):
        sys.exit(f"{len(jobs) - len(results)} tries did not run, see above")
    return results


def cell(results):
    """The ways with their counts, and the median and the longest time."""
    ways = [result["way"] or "failed" for result in results]
    counts = ", ".join(f"{ways.count(way)} {way}" for way in ("direct", "relayed", "disconnected", "failed") if way in ways)
    seconds = [result["seconds"] for result in results if result["way"]]
    return f"{counts}; {statistics.median(seconds):.0f} s ({max(seconds):.0f})" if seconds else counts


def compare(mode, scratch):
    kinds = chosen_kinds(",".join(KINDS) if mode == "table" else "filter")
    tries = {True: setting("TRIES", 10)}
    tries[False] = setting("ALONE", 2 if mode == "table" else tries[True])
    # The two homes take turns to invite.
    jobs = [
        {"mode": mode, "kinds": pair[::-1] if number % 2 else pair, "third": third, "number": number}
        for pair in itertools.combinations_with_replacement(kinds, 2)
        for third, count in tries.items()
        for number in range(count)
    ]
    results = run_tries(mode, jobs, scratch)
    for third in (third for third, count in tries.items() if count):
        print("\nWith one reachable djdns:\n" if third else "\nWithout any third djdns:\n")
        print("| | " + " | ".join(KINDS[kind] for kind in kinds) + " |\n" + "|---" * (len(kinds) + 1) + "|")
        for row, kind in enumerate(kinds):
            pairs = [{kind, other} for other in kinds[: row + 1]]
            cells = [cell([one for one in results if one["third"] == third and set(one["kinds"]) == pair]) for pair in pairs]
            print(f"| {KINDS[kind]} | " + " | ".join(cells + [""] * (len(kinds) - len(cells))) + " |")


def main():
    if sys.argv[1:2] == ["--world"]:
        return serve_world(sys.argv[2])
    if len(sys.argv) != 2 or sys.argv[1] not in ("table", "addresses", "sleep", "late", "idle"):
        sys.exit(__doc__)
    if not os.access(DJDNS, os.X_OK):
        sys.exit(f"{DJDNS} is missing: cargo build --release")
    if LOGS:
        os.makedirs(LOGS, exist_ok=True)
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as scratch:
        if sys.argv[1] != "idle":
            compare(sys.argv[1], scratch)
        elif start_world("idle", scratch).wait():
            sys.exit(1)
    print(f"\nThis took {time.monotonic() - begun:.0f} s.")


if __name__ == "__main__":
    main()
