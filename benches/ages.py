#!/usr/bin/python3 -B
"""Times commands, views and tools on a young page and on an old one, after a lost vote, a correction and requests.

    DJDNS=target/release/djdns benches/ages.py [YOUNG OLD]      1000 and 50000 changes
    PAUSE=60 benches/ages.py                                    seconds between two changes [3600]
    BUNDLES=folder benches/ages.py                              keeps the histories for the next run

Three members have changed 20 names in turn, with a seal for each change. With an hour between changes, both pages have as many seals in the
last 30 days, which a new reader has to fetch (N5). Each figure is the median of five rounds that alternate between the pages, in milliseconds of
processor time of the daemon and of the command or console. Needs python3-cryptography and python3-msgpack.
"""

import base64
import os
import pathlib
import resource
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes  # noqa: E402
from histories import History, Key, address  # noqa: E402
from moderated import did  # noqa: E402
from tenfold import call_tool, open_console  # noqa: E402

SETTINGS = 'upstreams = ["127.0.0.1:9"]\n[peers]\nlan = false\nport-mapping = false\ndht = "off"\n'
PAUSE = int(os.environ.get("PAUSE", "3600"))
ROUNDS = 5
MEMBERS = {name: Key.named(name) for name in ("ann", "ben", "cleo")}


def write_history(changes: int) -> bytes:
    """One machine seals for all members. The newest seal is from an hour ago."""
    ann, ben, _ = MEMBERS.values()
    created = int(time.time()) - (changes + 1) * PAUSE - 3600
    history = History.found("ourclub", dict.fromkeys(MEMBERS.values(), 1), created=created)
    for member in MEMBERS.values():
        member.node = ann.node
    history.seal(*map(history.presence, MEMBERS.values()))

    for number in range(changes):
        change = history.set_entry(ann, f"host{number % 20}", address(f"192.0.2.{1 + number % 251}"))
        history.decide(change, ann, ben, time=history.time + PAUSE)
    return history.bundle()


def count_seconds(process: int) -> float:
    """The processor time of a process, with its ended threads (clock_getcpuclockid)."""
    return time.clock_gettime(~process << 3 | 2)


class Club:
    """The machine of a page with a history of this length."""

    def __init__(self, folder: pathlib.Path, changes: int, number: int) -> None:
        self.node = nodes.Node(folder / str(changes), settings=SETTINGS)
        self.number = number
        self.readers = 0
        self.keys = self.node.folder / ".config/djdns/keys"
        for name, member in MEMBERS.items():
            secret = base64.urlsafe_b64encode(member.seed).decode().rstrip("=")
            self.write_secret(self.keys / f"{name}.key", f"djdns-key 1\npublic {did(member)}\nsecret {secret}\n")
        self.write_secret(self.node.data / "node.key", MEMBERS["ann"].node.seed.hex() + "\n")

        bundle = pathlib.Path(os.environ.get("BUNDLES", folder)) / f"{changes}-{PAUSE}.bundle"
        if not bundle.exists():
            bundle.write_bytes(write_history(changes))
        self.start()
        self.node.run("page", "carry", bundle)
        self.page = History.read(bundle.read_bytes(), height=0).id.hex()
        self.node.run("page", "join", "ourclub", self.page, "--replace")

        self.wait_until_idle()
        self.since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
        self.play_events()
        self.view = open_console(self.node)
        self.console = nodes.started[-1]

    @staticmethod
    def write_secret(path: pathlib.Path, text: str) -> None:
        path.parent.mkdir(parents=True, mode=0o700, exist_ok=True)
        path.touch(mode=0o600)
        path.write_text(text)

    def start(self) -> None:
        self.node.start("--dns", f"127.0.0.1:{5300 + self.number}", "--http", "off", "--listen", f"127.0.0.1:{7400 + self.number}")

    def wait_until_idle(self) -> None:
        """The daemon indexes an imported history in the background, once."""
        spent = -1.0
        while count_seconds(self.node.daemon.pid) - spent > 0.02:
            spent = count_seconds(self.node.daemon.pid)
            time.sleep(3)

    def read_height(self) -> int:
        return self.node.json("page", "show", "ourclub")["height"]

    def approve(self, proposal: str, *voters: str) -> None:
        height = self.read_height()
        for voter in voters:
            self.node.run("vote", proposal, "--as", voter)
        self.node.wait_for(lambda: self.read_height() > height, "a seal")

    def propose(self, author: str, name: str, to: str) -> str:
        return self.node.run("set", f"{name}.ourclub", to, "--as", author).split()[0]

    def request(self, name: str) -> str:
        self.node.run("key", "new", name)
        request = self.node.run("request", "ourclub", "set", name, "A", "192.0.2.4", "--as", name).split()[0]
        (self.keys / f"{name}.key").unlink()
        return request

    def play_events(self) -> None:
        """Ann loses a vote, corrects a proposal and approves a request. Another request and a proposal of Ben stay open."""
        self.lost = self.propose("ann", "nas", "192.0.2.5")
        self.approve(self.propose("cleo", "nas", "192.0.2.6"), "ben")
        self.propose("ann", "wiki", "192.0.2.7")
        self.final = self.propose("ann", "wiki", "192.0.2.8")
        self.approve(self.final, "ben")
        self.approve(self.request("guest"), "ann", "ben")
        self.request("stranger")
        self.open = self.propose("ben", "printer", "192.0.2.9")

        # The others' keys would be on their own machines.
        for name in "ben", "cleo":
            (self.keys / f"{name}.key").unlink()

    def list_jobs(self) -> dict[str, Callable[[], object]]:
        node = self.node
        values = {"LOST": self.lost, "FINAL": self.final, "OPEN": self.open, "HEIGHT": str(self.read_height() - 2), "CLEO": did(MEMBERS["cleo"]),
                  "FILE": str(node.folder / "news"), "TIME": self.since}
        commands = ["status", "inbox", "names", "people", "people lending", "people show CLEO", "machines", "proposals ourclub",
                    "proposals ourclub OPEN", "proposals ourclub LOST", "proposals ourclub FINAL", "requests ourclub", "page list",
                    "page show ourclub", "page history -n 20", "page history --name wiki.ourclub", "page history --name host1.ourclub -n 20",
                    "audit --from TIME", "page export ourclub --format bundle --since HEIGHT -o FILE", "explain wiki.ourclub",
                    "attestations ourclub", "stats", "undo FINAL --dry-run"]
        tab = f"page?id={self.page}&show="
        views = {"Home": "", "Votes": "inbox", "Clubs": "pages", "names": tab, "members": tab + "people", "history": tab + "history",
                 "settings": tab + "settings", "a name": tab + "name&name=wiki", "Why": "why?name=wiki.ourclub", "Network": "peers",
                 "charts": "charts"}
        tools = {"list_pages": {}, "read_page": {"page": "ourclub"}, "list_proposals": {"page": "ourclub"}, "explain_name": {"name": "wiki.ourclub"}}

        def bind(job: Callable[..., object], *words: object, **arguments: str) -> Callable[[], object]:
            return lambda: job(*words, **arguments)

        jobs = {f"`{line}`": bind(node.run, *(values.get(word, word) for word in line.split())) for line in commands}
        jobs["`people remove` and `undo`"] = lambda: (node.run("people", "remove", values["CLEO"], "--yes"), node.run("undo", "--yes"))
        jobs["`set` and `undo`"] = lambda: node.run("undo", self.propose("ann", "www", "192.0.2.10"), "--yes")
        jobs |= {f"console: {name}": bind(self.view, path) for name, path in views.items()}
        return jobs | {f"MCP: `{tool}`": bind(call_tool, node, tool, **arguments) for tool, arguments in tools.items()}

    def time_job(self, job: Callable[[], object]) -> float:
        def count_all() -> float:
            commands = resource.getrusage(resource.RUSAGE_CHILDREN)
            return commands.ru_utime + commands.ru_stime + count_seconds(self.node.daemon.pid) + count_seconds(self.console.pid)

        begun = count_all()
        job()
        return 1000 * (count_all() - begun)

    def time_reader(self) -> float:
        """What the daemon spends on a new reader, until that reader answers a name."""
        self.readers += 1
        reader = nodes.Node(self.node.folder / f"reader{self.readers}", settings=SETTINGS)
        begun = count_seconds(self.node.daemon.pid)
        reader.start("--dns", "127.0.0.1:5399", "--http", "off", "--listen", "127.0.0.1:7499", "--peer", f"127.0.0.1:{7400 + self.number}")
        reader.run("page", "join", "ourclub", self.page, "--replace")
        reader.wait_for(lambda: "192.0.2.8" in reader.execute("resolve", "wiki.ourclub", code=None).stdout, "the page")
        spent = count_seconds(self.node.daemon.pid) - begun
        reader.stop()
        return 1000 * spent

    def time_start(self) -> float:
        """What the daemon spends until it has answered its first `status`."""
        self.node.stop()
        self.start()
        self.node.run("status")
        return 1000 * count_seconds(self.node.daemon.pid)

    def read_memory(self) -> float:
        """Megabytes, after a start and each job."""
        status = pathlib.Path(f"/proc/{self.node.daemon.pid}/status").read_text()
        return int(status.split("RssAnon:")[1].split()[0]) / 1000


def report(name: str, clubs: list[Club], measure: Callable[[Club], float], count: int = ROUNDS) -> None:
    rounds = [[measure(club) for club in clubs] for _ in range(count)]
    young, old = map(statistics.median, zip(*rounds, strict=True))
    print(f"| {name} | {young:.1f} | {old:.1f} | {old / young:.1f} |", flush=True)


def main() -> None:
    nodes.isolate()
    sizes = [int(size) for size in sys.argv[1:]] or [1000, 50_000]
    with nodes.scratch() as folder:
        clubs = [Club(folder, changes, number) for number, changes in enumerate(sizes)]
        print(f"| | {sizes[0]:,} changes | {sizes[1]:,} changes | ratio |\n|---|---|---|---|")
        report("a start of the daemon", clubs, Club.time_start)

        jobs = {club: club.list_jobs() for club in clubs}
        for name in jobs[clubs[0]]:
            report(name, clubs, lambda club, name=name: club.time_job(jobs[club][name]))  # type: ignore[misc]
        report("`retry`, once", clubs, lambda club: club.time_job(lambda: club.node.run("retry", club.lost, "--yes")), count=1)
        report("the daemon's memory, in MB", clubs, Club.read_memory)
        report("the holder's work for a new reader", clubs, Club.time_reader)


if __name__ == "__main__":
    main()
