#!/usr/bin/python3 -B
"""Measures what a page with very many members costs its hosts, a member and its readers.

    DJDNS=PROGRAM benches/moderators.py [MEMBERS...]        1000, 10000 and 100000 members, and then `batch` and `grown`
    DJDNS=PROGRAM benches/moderators.py batch               only the commands on a page of 10,000 members with 2,000 open removals
    DJDNS=PROGRAM benches/moderators.py grown               only a page that grew to 300 members, and had five years of churn

Five hosts seal the page. Its members have presences of the real size, and lend their votes to 30 delegates. 5 % vote themselves.
A whole and a light reader reach the page by a link with a known seal. All daemons run with the default settings, except that the
whole reader has no light copies.

Seconds are processor time, and a command's seconds include those of its daemon. The measured host gets all statements from its peers.
Bytes are IP packets in both directions. The bytes of messages come from a reader's log.

Everything runs in network namespaces without a route out. This needs root, nftables, python3-libtorrent, python3-cryptography
and python3-msgpack. With 100,000 members it needs about 16 GB of memory.
"""

import contextlib
import pathlib
import random
import re
import resource
import sys
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent.parent / "tests/support"))

import histories
import lab
from histories import History, Key
from moderated import DELEGATES, PAGE, PARENT, PATIENCE, Moderators, Node, Town, did, settle

SIZES = ["1000", "10000", "100000", "batch", "grown"]
OPEN_CHANGES = 64
BATCH_MEMBERS = 10_000
BATCH_CHANGES = 2000
GROWN_MEMBERS = 300
# A fifth of the members leave in each of five years.
GROWN_DEPARTURES = 300
WINDOW_TAG = 5
RESPONSE = re.compile(r"tag=(\d+) sent=(\d+) received=(\d+)")
SEAT_TAGS = (b"\1", b"\3")


def report(what: str, figure: str) -> None:
    print(f"  {what:<58}{figure}", flush=True)


def megabytes(count: int) -> str:
    return f"{count / 1e6:.2f} MB"


def command_seconds() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


@contextlib.contextmanager
def host_cost(what: str, town: Town) -> Iterator[None]:
    """Reports the median processor time of the hosts that are given no file."""
    hosts = town.hosts[1:]
    before = [host.processor_seconds() for host in hosts]
    started = time.monotonic()

    yield
    waited = time.monotonic() - started
    settle(town.hosts)

    seconds = sorted(host.processor_seconds() - earlier for host, earlier in zip(hosts, before, strict=True))
    report(what, f"{seconds[len(seconds) // 2]:.1f} s for a host; final after {waited:.0f} s")


@contextlib.contextmanager
def command_cost(what: str, node: Node) -> Iterator[None]:
    """Reports the processor time of a command and of its daemon."""
    before = node.processor_seconds() + command_seconds()
    yield
    report(what, f"{node.processor_seconds() + command_seconds() - before:.2f} s")


def new_reader(name: str, host: Node, parent: History, settings: str = "") -> tuple[Node, int]:
    """A reader who has her first name, and her bytes for it."""
    reader = Node(name, settings=settings, log="info,djdns_peers::engine_request=trace")
    reader.meet(host)
    reader.run("page", "join", PARENT, parent.id.hex(), "--replace")
    before = reader.interface_bytes()

    lab.wait_for(lambda: reader.resolve(f"www.{PAGE}")[0], f"the first name at {name}", PATIENCE, pause=0.5)
    return reader, reader.interface_bytes() - before


def message_bytes(reader: Node) -> tuple[int, int]:
    """The bytes of a reader's requests and responses: without the window, and for the window."""
    rest, window = 0, 0
    for tag, sent, received in RESPONSE.findall(reader.log.read_text()):
        if int(tag) == WINDOW_TAG:
            window += int(sent) + int(received)
        else:
            rest += int(sent) + int(received)
    return rest, window


def publish_link(page: Moderators, hosts: list[Node]) -> History:
    parent = page.parent(hosts[0].json("page", "show", page.id, timeout=PATIENCE)["known_seal"])
    for host in hosts:
        host.carry(parent.bundle())
        host.run("page", "join", PARENT, parent.id.hex(), "--replace")
    return parent


def measure_readers(town: Town) -> None:
    parent = publish_link(town, town.hosts)

    whole, count = new_reader("whole", town.hosts[0], parent, "peers.light-copies = false\n")
    report("a whole reader's first name", f"{megabytes(count)}, {whole.peak_memory() >> 20} MiB of memory")
    report("  messages for the window", megabytes(message_bytes(whole)[1]))

    light, count = new_reader("light", town.hosts[0], parent)
    report("the first name of a reader who may keep a light copy", f"{megabytes(count)}, {light.peak_memory() >> 20} MiB of memory")

    light.run("page", "follow", town.id, "--light", timeout=PATIENCE)
    light.wait_for_final("www", "192.0.2.2")
    settle([*town.hosts, whole, light])

    voters = town.voters()
    before = [whole.interface_bytes(), light.interface_bytes()]
    town.set_name("www", "192.0.2.3", voters)
    for reader in (light, whole):
        reader.wait_for_final("www", "192.0.2.3")

    report("one seal for a light copy", f"{(light.interface_bytes() - before[1]) / 1e3:.0f} kB")
    count = whole.interface_bytes() - before[0]
    report("one change for a whole copy", f"{megabytes(count)}, {count // len(voters)} bytes for each ballot")

    for reader in (light, whole):
        reader.stop()


def propose_removals(town: Town, count: int) -> str:
    """The first host proposes to remove so many lenders. Returns the id of the batch."""
    proposer = town.hosts[0]
    (proposer.folder / "gone").write_text("".join(f"{did(key)}\n" for key in town.members[-count - 1 : -1]))
    return str(proposer.run("people", town.id, "remove", "--file", "gone", "--yes", "-q", timeout=PATIENCE).split()[0])


def measure_commands(town: Town) -> None:
    """A member who has lent her vote looks at a batch of removals, and votes herself."""
    member = Node("member", town.members[DELEGATES])
    member.meet(town.hosts[0])
    member.run("page", "join", PAGE, town.id, "--replace", timeout=PATIENCE)
    member.wait_for_final("www", "192.0.2.3")

    proposal = propose_removals(town, OPEN_CHANGES)
    lab.wait_for(lambda: proposal[:8] in member.run("proposals", town.id, timeout=PATIENCE), "the removals", PATIENCE, pause=2)

    for node, role in [(town.hosts[1], "a delegate"), (member, "a lender")]:
        for words in (["status"], ["inbox"], ["vote", town.id, proposal]):
            settle([*town.hosts, member])
            with command_cost(f"`{words[0]}` of {role}, with {OPEN_CHANGES} open removals", node):
                node.run(*words, check=words[0] == "vote", timeout=PATIENCE)
    member.stop()


def measure_batch() -> None:
    """The author of the longest batch, and a delegate, look at it. The delegate votes, and then proposes a rival."""
    print(f"{BATCH_MEMBERS:,} members, with a batch of {BATCH_CHANGES:,} removals", flush=True)
    town = Town(BATCH_MEMBERS, parameters={"open_operations_max": 2048})
    town.make_first_seal()
    author, delegate = town.hosts[:2]

    settle(town.hosts)
    with command_cost("proposing the batch", author):
        proposal = propose_removals(town, BATCH_CHANGES)
    lab.wait_for(lambda: proposal[:8] in delegate.run("proposals", town.id, timeout=PATIENCE), "the removals", PATIENCE, pause=2)

    def measure(role: str, node: Node, *commands: list[str]) -> None:
        for words in commands:
            settle(town.hosts)
            with command_cost(f"`{words[0]}` of {role}", node):
                node.run(*words, check=words[0] == "vote", timeout=PATIENCE)

    measure("a delegate", delegate, ["status"], ["inbox"], ["vote", town.id, proposal])
    measure("the author", author, ["status"], ["inbox"])

    town.hosts[2].run("people", town.id, "remove", did(town.members[DELEGATES]), "--yes", "-q", timeout=PATIENCE)
    measure("the author, beside a rival removal", author, ["status"], ["inbox"])

    for host in town.hosts:
        host.stop()


def measure_founded(members: int) -> None:
    print(f"{members:,} members", flush=True)
    town = Town(members)
    voters = town.voters()

    with host_cost("all presences, and the first seal", town):
        town.make_first_seal()
    with host_cost(f"a name, with {len(voters):,} ballots", town):
        town.set_name("www", "192.0.2.2", voters)
    with host_cost("an admission, with the same ballots", town):
        town.admit(voters)

    measure_readers(town)
    measure_commands(town)

    crowd = town.voters(members * 7 // 10)
    with host_cost(f"a name, with {len(crowd):,} ballots", town):
        town.set_name("www", "192.0.2.4", crowd)
    report("the most memory of a host", f"{max(host.peak_memory() for host in town.hosts) >> 20} MiB")

    for host in town.hosts:
        host.stop()


def grown_page() -> Moderators:
    """The delegates admit one member after another, and later replace random members."""
    page = Moderators(DELEGATES)
    history = page.history
    history.seal(*map(page.presence, range(DELEGATES)))

    present: list[Key] = []
    chance = random.Random(1)
    for number in range(DELEGATES, GROWN_MEMBERS + GROWN_DEPARTURES):
        if number >= GROWN_MEMBERS:
            leaver = present.pop(chance.randrange(len(present)))
            history.decide(history.remove(page.author, leaver), *page.delegates)

        newcomer = Key.named(f"member{number}")
        page.members.append(newcomer)
        present.append(newcomer)
        history.decide(history.admit(page.author, newcomer), *page.delegates)
        history.seal(page.presence(number))
    return page


def seats_in(value: object) -> Iterator[bytes]:
    """The seats in the excerpts of decoded proofs, in which a leaf is `[2, [key, value]]`."""
    match value:
        case [2, [bytes(), bytes() as leaf]]:
            if leaf.startswith(SEAT_TAGS):
                yield leaf
        case list():
            for item in value:
                yield from seats_in(item)


def measure_grown() -> None:
    print(f"A page that grew to {GROWN_MEMBERS} members, and had {GROWN_DEPARTURES} departures", flush=True)
    page = grown_page()

    host = Node("keeper")
    host.carry(page.history.bundle())
    host.run("page", "join", PAGE, page.id, "--replace")
    parent = publish_link(page, [host])
    reader, count = new_reader("newcomer", host, parent, "peers.light-copies = false\n")
    proof_bytes, window_bytes = message_bytes(reader)

    # Her snapshot has the proofs that she has fetched.
    reader.run("page", "export", page.id, "--format", "snapshot", "-o", "snapshot")
    records = histories.read_bundle((reader.folder / "snapshot").read_bytes())
    proofs, _ = histories.unpack(b"".join(data[8:] for kind, data in records if kind == histories.PASSAGE))
    seat_bytes = sum(map(len, set(seats_in(proofs))))

    report("a whole reader's first name", megabytes(count))
    report("  messages for the window, and other messages", f"{megabytes(window_bytes)}, {megabytes(proof_bytes)}")
    report(f"the different seats in her {len(proofs)} proofs", megabytes(seat_bytes))
    report("her other messages, for each byte of these seats", f"{proof_bytes / seat_bytes:.2f}")


def main() -> None:
    for size in sys.argv[1:] or SIZES:
        if size == "grown":
            measure_grown()
        elif size == "batch":
            measure_batch()
        else:
            measure_founded(int(size))


if __name__ == "__main__":
    lab.enter()
    main()
