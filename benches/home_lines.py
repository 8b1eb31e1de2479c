#!/usr/bin/python3 -B
"""Compares sites and songs from homes with Caddy in the same kind of home, over bad lines.

    DJDNS=target/release/djdns benches/home_lines.py [LINE...]

Each line of LINES has a visitor on a perfect line, one or three homes with djdns, and one home with Caddy. The visitor loads a page with
six photos, a large file and a song from both at the same time. Each of the three has the line's `size`, and each of ROUNDS [3] has new
bytes. A cell has the medians in seconds: djdns, and then Caddy.

Caddy serves https with HTTP/2, over TCP with Cubic. Its visitor opens a connection for each load, and the nodes are connected already.
A line with a gap loses all packets for that long, from the third second of each load. JOBS [5] lines are measured at a time.

The exit code is 1 if a load is cut or misses its target: 1.2 of Caddy's time from one home, and for the file 0.5 from three homes. A first
byte may take two round trips and the time of 64 KiB longer than Caddy's. Needs root, and Debian's caddy and python3-libtorrent.
"""

import dataclasses
import hashlib
import math
import os
import pathlib
import statistics
import sys
import threading
import time
import wave
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import lab  # noqa: E402
import lines  # noqa: E402
from lines import Quality  # noqa: E402

ROUNDS = int(os.environ.get("ROUNDS", 3))
PHOTOS = [f"photo{number}.jpg" for number in range(6)]
LOAD_SECONDS_MAX = 240
SERVER = "https://web.example"
CADDYFILE = f"{{\nadmin off\nlocal_certs\nskip_install_trust\n}}\n{SERVER} {{\nfile_server\n}}\n"
COLUMNS = ["page", "file", "song", "page's first byte", "song's first byte"]


@dataclasses.dataclass(frozen=True)
class Scenario:
    title: str
    quality: Quality
    size: int
    gap: int = 0
    homes: int = 1


LINES = {
    "256k": Scenario("256 kbit/s", Quality(0.256, 0.05), 600_000),
    "1m": Scenario("1 Mbit/s", Quality(1, 0.05), 2_400_000),
    "20m": Scenario("20 Mbit/s", Quality(20, 0.05), 20_000_000),
    "loss1": Scenario("5 Mbit/s, 1 % loss", Quality(5, 0.05, 0.01), 4_000_000),
    "loss10": Scenario("5 Mbit/s, 10 % loss", Quality(5, 0.05, 0.1), 1_200_000),
    "far": Scenario("5 Mbit/s, round trip 0.6 s", Quality(5, 0.6), 6_000_000),
    "farthest": Scenario("20 Mbit/s, round trip 2 s", Quality(20, 2), 6_000_000),
    "gap": Scenario("1 Mbit/s, a gap of 40 s", Quality(1, 0.05), 1_200_000, gap=40),
    "three": Scenario("three homes with 1 Mbit/s", Quality(1, 0.05), 2_400_000, homes=3),
    "three20": Scenario("three homes with 20 Mbit/s", Quality(20, 0.05), 20_000_000, homes=3),
}


def write_round(folder: pathlib.Path, size: int) -> str:
    """Writes a site and an album with new bytes. Returns the song's hash."""
    (folder / "site").mkdir(parents=True)
    (folder / "site/index.html").write_text(f"<!-- {os.urandom(4000).hex()} -->" + "".join(f'<img src="{photo}">' for photo in PHOTOS))
    for photo in PHOTOS:
        (folder / "site" / photo).write_bytes(os.urandom(size // len(PHOTOS)))
    (folder / "site/film").write_bytes(os.urandom(size))

    song = folder / f"Album {folder.name}/Song.wav"
    song.parent.mkdir()
    with wave.open(str(song), "w") as file:
        file.setparams((1, 1, 16000, 0, "NONE", ""))
        file.writeframes(os.urandom(size))
    return hashlib.sha256(song.read_bytes()).hexdigest()


class Contest:
    """The machines of one line."""

    def __init__(self, name: str, scenario: Scenario) -> None:
        self.scenario, self.club = scenario, f"club{name}"
        # Copies spread before the lines become slow. A single home has its line from the start, so that QUIC knows the round trip.
        first = scenario.quality if scenario.homes == 1 else Quality(round_trip=scenario.quality.round_trip)
        self.holders = [lines.Home(f"{name}-{number}", first) for number in range(scenario.homes)]
        self.server, self.visitor = lines.Home(f"{name}-web", scenario.quality, serves=False), lab.Home(f"{name}-visitor")
        self.songs = [write_round(self.server.folder / f"r{turn}", scenario.size) for turn in range(ROUNDS)]

    def publish(self) -> None:
        author = self.holders[0]
        author.run("found", self.club, "--alone")
        for turn in range(ROUNDS):
            folder = self.server.folder / f"r{turn}"
            author.run("site", "publish", folder / "site", f"r{turn}.{self.club}")
            author.run("track", "add", folder / f"Album r{turn}", "--page", self.club)

        for home in [*self.holders[1:], self.visitor]:
            home.run("join", author.run("invite", self.club), "--only-follow", timeout=LOAD_SECONDS_MAX)
            lab.wait_for(lambda home=home: self.songs[-1] in home.run("track", "list", "--json"), "the last album")
        for home in self.holders[1:]:
            for turn, song in enumerate(self.songs):
                home.run("site", "get", f"r{turn}.{self.club}", f"copy{turn}")
                home.run("track", "get", song)
            self.visitor.run("connect", f"{home.ipv4}:31415")
        for home in self.holders:
            home.line.quality = self.scenario.quality

        (self.server.folder / "Caddyfile").write_text(CADDYFILE)
        self.visitor.path("/etc/hosts").write_text(f"127.0.0.1 localhost\n{self.server.ipv4} web.example\n")
        with open(self.server.log, "w") as log:
            self.server.spawn("caddy", "run", "--config", "Caddyfile", stdout=log, stderr=log)
        lab.wait_for(lambda: self.visitor.curl(f"{SERVER}/r0/site/", "-k").status == 200, "Caddy")

    def load(self, homes: list[lines.Home], first: str, others: list[str]) -> tuple[float, float]:
        """The seconds for all addresses, and until the first byte of the first. The others are loaded together, after the first."""
        gaps = [threading.Timer(3, home.line.interrupt, [self.scenario.gap]) for home in homes if self.scenario.gap]
        for gap in gaps:
            gap.start()

        # A response has its first byte when its body begins. djdns and Caddy both send the head with it.
        options = ["-skf", "-m", str(LOAD_SECONDS_MAX), "-w", "%{exitcode} %{time_starttransfer} %{time_total}\\n"]
        rows = [self.fetch(options, [first])[0]]
        seconds = rows[0][2]
        if others:
            rows += self.fetch([*options, "--parallel", *([] if first.startswith("https") else ["--parallel-immediate"])], others)
            # A browser would use the page's connection again, so the two round trips of a new one do not count.
            seconds += max(row[2] for row in rows[1:]) - (2 * self.scenario.quality.round_trip if first.startswith("https") else 0)

        for gap in gaps:
            gap.join()
        return (math.inf if any(row[0] for row in rows) else seconds), rows[0][1]

    def fetch(self, options: list[str], urls: list[str]) -> list[list[float]]:
        targets = [word for url in urls for word in ("-o", "/dev/null", url)]
        done = self.visitor.execute("curl", *options, *targets, check=False, timeout=2 * LOAD_SECONDS_MAX)
        return [[float(word) for word in line.split()] for line in done.stdout.splitlines()]

    def load_round(self, homes: list[lines.Home], site: str, song: str) -> list[float]:
        """The seconds of each column."""
        loads = []
        for first, others in [(site, [site + photo for photo in PHOTOS]), (site + "film", []), (song, [])]:
            time.sleep(2 + 2 * self.scenario.quality.round_trip)
            loads.append(self.load(homes, first, others))
        page, file, music = loads
        return [page[0], file[0], music[0], page[1], music[1]]

    def measure(self) -> list[tuple[float, float]]:
        """The medians of djdns and of Caddy, for each column."""
        self.publish()
        own = [(self.holders, f"http://r{turn}.{self.club}.localhost:8055/", f"http://127.0.0.1:8054/content/{song}") for turn, song in enumerate(self.songs)]
        peer = [([self.server], f"{SERVER}/r{turn}/site/", f"{SERVER}/r{turn}/Album%20r{turn}/Song.wav") for turn in range(ROUNDS)]

        def medians(rounds: list[tuple[list[lines.Home], str, str]]) -> list[float]:
            return [statistics.median(column) for column in zip(*(self.load_round(*places) for places in rounds), strict=True)]

        with ThreadPoolExecutor() as pool:
            ours, theirs = pool.map(medians, (own, peer))
        for home in [*self.holders, self.visitor]:
            home.stop()
        return list(zip(ours, theirs, strict=True))


def list_misses(scenario: Scenario, cells: list[tuple[float, float]]) -> list[str]:
    quality = scenario.quality
    extra = 2 * quality.round_trip + 65_536 * 8 / (quality.mbit * 1e6)
    factors = [1.2, 1.2 if scenario.homes == 1 else 0.5, 1.2]
    limits = [theirs * factor for (_, theirs), factor in zip(cells, factors, strict=False)] + [theirs + extra for _, theirs in cells[3:]]
    return [column for column, (ours, _), limit in zip(COLUMNS, cells, limits, strict=True) if ours > limit or ours == math.inf]


def main() -> None:
    names = sys.argv[1:] or list(LINES)
    if unknown := set(names) - set(LINES):
        sys.exit(f"there is no line {unknown.pop()}. The lines are: {' '.join(LINES)}")
    lab.enter()
    contests = [Contest(name, LINES[name]) for name in names]

    print(f"| line | MB | {' | '.join(COLUMNS)} | misses |\n|{'---|' * (len(COLUMNS) + 3)}", flush=True)
    has_missed = False
    with ThreadPoolExecutor(int(os.environ.get("JOBS", 5))) as pool:
        for contest, cells in zip(contests, pool.map(Contest.measure, contests), strict=True):
            scenario, misses = contest.scenario, list_misses(contest.scenario, cells)
            times = [f"{ours:.{digits}f} / {theirs:.{digits}f}".replace("inf", "cut") for (ours, theirs), digits in zip(cells, (1, 1, 1, 2, 2), strict=True)]
            print(f"| {scenario.title} | {scenario.size / 1e6:g} | {' | '.join(times)} | {', '.join(misses)} |", flush=True)
            has_missed |= bool(misses)
    sys.exit(has_missed)


main()
