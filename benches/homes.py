#!/usr/bin/python3 -B
"""Measures how homes behind routers meet, with default settings, in network namespaces without a route out.

    benches/homes.py table        each kind of router against each: direct or relayed, and seconds from `join` to the page
    benches/homes.py addresses    seconds until a change arrives after both homes got new addresses
    benches/homes.py sleep        the same after one daemon was stopped with SIGSTOP for WAIT seconds [150]
    benches/homes.py late         the same after one daemon was off for WAIT seconds [600]
    benches/homes.py idle         bytes a day of idle nodes with four peers and the DHT, over WAIT seconds [900]
                                  that begin SETTLE seconds [700] after they have met
    benches/homes.py absent       bytes of a member whose two friends are off, beside a member whose friends are on, over
                                  WAIT seconds [1800] that begin SETTLE seconds [300] after they have met

TRIES [10] is the number of tries for each figure, and ALONE that without a third djdns [2 in the table, else TRIES].
KINDS chooses the routers, as in KINDS=open,symmetric, and WITH=symmetric only the pairs with that router.
With CONNECT=1 both homes first run `djdns connect` with the third node.
WORLDS [24] internets run at a time, each with the DHT of tests/support/public_dht.py.
LOGS names a directory for the debug logs of failed tries. DJDNS is the measured program.

The DHT is 18 nodes of libtorrent (2.0.8 for the published figures), which ban a client after 50 packets in 10 s. It also lists
twelve strangers that never respond. The third djdns is a stranger's, with public IPv4 and IPv6 addresses, and the homes are not told
about it. The port-preserving routers are Linux masquerading with an input filter, without one, and behind a provider's
port-preserving NAT. The IPv6 homes have a firewall and no NAT64. A try fails after 60 s, and the route is read 15 s after the page
has arrived. The times include the load of the other internets. Unlike sleep, SIGSTOP leaves the monotonic clock running.
Idle traffic includes IP headers. A node uses more in its first minutes, and a whole day was not measured.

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

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

from homes import KINDS, LOGS, Machine, World, shell
from nodes import DJDNS, PATIENCE, poll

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


def start_third(world):
    """Starts a stranger's djdns on a public machine. It has none of the measured pages."""
    world.third = Home(world, "server")
    world.third.found("elsewhere")
    world.third.run("page", "invite", "elsewhere")
    poll(lambda: "DHT: joined" in world.third.run("peers"), PATIENCE)
    time.sleep(5)


class Home(Machine):
    """Unlike a home of the lab, it shares this machine's system directories, and so needs no root."""

    def start(self):
        inside = ["ip", "netns", "exec", self.namespaces[-1], "sh", "-c", WITH_RESOLV_CONF, self.folder / "resolv.conf"]
        environment = dict(self.environment, DJDNS_LOG="debug") if LOGS else self.environment
        with open(self.folder / "log", "a") as log:
            self.daemon = subprocess.Popen([*inside, DJDNS, "serve"], env=environment, text=True,
                                           stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=log)
        if not any(line.startswith("try: ") for line in self.daemon.stdout):
            sys.exit("djdns does not start: " + (self.folder / "log").read_text())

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

    def found(self, page):
        self.run("key", "new", "founder")
        self.run("page", "join", page, self.run("page", "create", page, "--participant", "founder", "-q"))
        self.run("host", page)
        self.run("set", "--page", page, "www", "A", "192.0.2.80")

    def seconds_until(self, address, begun):
        """Seconds from `begun` until www.ourclub has this address here, or None."""
        arrived = poll(lambda: address in self.run("resolve", "www.ourclub", "--offline"), begun + PATIENCE - time.monotonic())
        seconds = time.monotonic() - begun
        return seconds if arrived and seconds <= PATIENCE else None

    def follow(self, inviter):
        line = inviter.run("page", "invite", "ourclub")
        begun = time.monotonic()
        self.run("join", line, "--only-follow")
        return self.seconds_until("192.0.2.80", begun)

    def save_log(self, name):
        reports = "\n".join(self.run(*words) for words in (["peers"], ["status", "--details"]))
        (pathlib.Path(LOGS) / name).write_text((self.folder / "log").read_text() + reports)


def meet_again(mode, ann, ben):
    """Separates two homes, and returns the seconds until a change of Ann's page reaches Ben."""
    # In its first two minutes a node searches and listens more eagerly.
    time.sleep(150)
    if mode == "addresses":
        for home in (ann, ben):
            home.world.assign(home.namespaces[0], 4)
    elif mode == "sleep":
        ben.daemon.send_signal(signal.SIGSTOP)
        time.sleep(setting("WAIT", 150))
    else:
        ben.stop()
        time.sleep(setting("WAIT", 600))
    ann.run("set", "--page", "ourclub", "www", "A", "192.0.2.81")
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
        poll(lambda: ben.way_to(ann) == "direct", UPGRADE, pause=3)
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


def start_club(world):
    homes = [Home(world, "filter") for _ in range(3)]
    keys = [json.loads(home.run("key", "new", "member", "--json"))["key"] for home in homes]
    page = homes[0].run("page", "create", "ourclub", *(f"--participant={key}" for key in keys), "-q")
    homes[0].run("page", "join", "ourclub", page)
    homes[0].run("host", "ourclub")
    for home in homes[1:]:
        home.run("join", homes[0].run("page", "invite", "ourclub"), "--only-follow")
        if not poll(lambda home=home: page in home.run("page", "show", "ourclub"), PATIENCE):
            sys.exit("the page does not arrive")
        home.run("host", "ourclub")
    return homes


def measure_absence(world):
    (present, *_), (alone, *friends) = start_club(world), start_club(world)
    time.sleep(setting("SETTLE", 300))
    for home in friends:
        home.stop()
    for home in (present, alone):
        home.count_traffic()
    time.sleep(setting("WAIT", 1800))

    rows = [[home.traffic(counter) / 1e3 for counter in ("peers", "dht")] for home in (present, alone)]
    print("| friends | kB with peers | with the DHT | compared with present friends |\n|---|---|---|---|")
    for name, (peers, dht) in zip(("present", "absent"), rows):
        print(f"| {name} | {peers:.0f} | {dht:.0f} | {(peers + dht) / sum(rows[0]):.2f} |")


def serve_world(mode):
    """Runs inside the namespaces of one world: reads tries as lines of JSON, and prints their results."""
    world = World(sys.argv[3])
    world.third = None
    if mode == "idle":
        return measure_idle(world)
    if mode == "absent":
        return measure_absence(world)
    for line in sys.stdin:
        job = json.loads(line)
        if job["third"] and not world.third:
            start_third(world)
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
    if (wanted := os.environ.get("WITH")) not in (None, *kinds):
        sys.exit(f"WITH is {wanted}. The kinds are {', '.join(kinds)}")
    # The two homes take turns to invite.
    jobs = [
        {"mode": mode, "kinds": pair[::-1] if number % 2 else pair, "third": third, "number": number}
        for pair in itertools.combinations_with_replacement(kinds, 2)
        if wanted in (None, *pair)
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
    if len(sys.argv) != 2 or sys.argv[1] not in ("table", "addresses", "sleep", "late", "idle", "absent"):
        sys.exit(__doc__)
    if not os.access(DJDNS, os.X_OK):
        sys.exit(f"{DJDNS} is missing: cargo build --release")
    if LOGS:
        os.makedirs(LOGS, exist_ok=True)
    begun = time.monotonic()
    with tempfile.TemporaryDirectory() as scratch:
        if sys.argv[1] not in ("idle", "absent"):
            compare(sys.argv[1], scratch)
        elif start_world(sys.argv[1], scratch).wait():
            sys.exit(1)
    print(f"\nThis took {time.monotonic() - begun:.0f} s.")


if __name__ == "__main__":
    main()
