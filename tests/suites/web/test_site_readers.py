"""What a reader's machine gets of a site, and what it holds in memory: replaced versions, and paused films (W1)."""

import glob
import os
import random
import re
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import lab
from site_helpers import FILM, disk_bytes, publish


def restart(home, settings=""):
    home.stop()
    (home.folder / ".config/djdns").mkdir(parents=True, exist_ok=True)
    (home.folder / ".config/djdns/djdns.toml").write_text(settings)
    home.start()


class ReplacedVersions(lab.Test):
    """Ann has removed a file. Ben is a member whose machine fetches nothing in advance, and Dan and Eve only read. The tests run in order."""

    SETTINGS = '[content]\nsites-host-size = "1K"\n'

    @classmethod
    def setUpClass(cls):
        cls.homes = cls.ann, cls.ben, cls.dan, cls.eve = [lab.Home(name) for name in ("ann", "ben", "dan", "eve")]
        restart(cls.ben, cls.SETTINGS)
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.club.follow(cls.dan)
        cls.club.follow(cls.eve)
        cls.addresses = os.urandom(600_000)
        cls.first = publish(cls.ann, {"index.html": b"one", "film.mp4": FILM, "addresses.bin": cls.addresses})
        cls.club.approve(cls.first["operation"]["id"])
        cls.club.approve(publish(cls.ann, {"index.html": b"two", "film.mp4": FILM})["operation"]["id"])
        lab.wait_for(lambda: not any(home.json("proposals", "ourclub")["operations"] for home in cls.homes), "the seal")

    def get_first(self, home):
        """The removed file, if a machine gets the first version."""
        folder = home.folder / os.urandom(4).hex()
        done = home.execute("djdns", "site", "get", "www.ourclub", folder, "--version", self.first["version"][:8], check=False)
        self.said = done.stderr
        return (folder / "addresses.bin").read_bytes() if (folder / "addresses.bin").exists() else None

    def test_a_reader_gets_a_version_that_was_just_replaced(self):
        self.assertTrue(self.get_first(self.eve) == self.addresses, self.said)

    def test_two_days_later_she_gets_only_the_served_files(self):
        (library,) = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        for home in self.homes:
            home.stop()
        for home in self.homes:
            home.environment = {**home.environment, "LD_PRELOAD": library, "FAKETIME": "+2d", "FAKETIME_DONT_FAKE_MONOTONIC": "1"}
            home.start()

        # Both versions have the film's parts.
        lab.wait_for(lambda: self.dan.curl("http://www.ourclub.localhost:8055/film.mp4").body == FILM, "the film at Dan's")
        self.assertTrue(self.get_first(self.dan) is None)
        self.assertIn("only members get it", self.said)

    def test_a_member_still_gets_it_and_does_not_pass_it_on(self):
        lab.wait_for(lambda: self.get_first(self.ben) == self.addresses, "the first version at Ben's")
        self.assertTrue(self.get_first(self.dan) is None)

    def test_a_revert_opens_it_again(self):
        self.club.change("revert", self.first["version"][:8])
        lab.wait_for(lambda: self.dan.curl("http://www.ourclub.localhost:8055/addresses.bin").body == self.addresses, "the file at Dan's")


class PausedVisitors(lab.Test):
    VISITORS, APART = 12, 10_000_000
    # What the transfers leave in the allocator, and a response's buffers. A visitor's next parts have 5 MB.
    GROWTH_MAX = 16 * 2**20 + VISITORS * 2e6
    CACHE = 16 * 2**20
    URL = "http://www.films.localhost:8055/film.bin"

    @classmethod
    def setUpClass(cls):
        cls.amy = lab.Home("amy")
        cls.club = lab.Club("films", cls.amy)
        cls.film = random.Random(1).randbytes(cls.VISITORS * cls.APART)
        publish(cls.amy, {"index.html": b"films", "film.bin": cls.film}, "www.films")

    def pause_and_resume(self, name, settings, growth_max):
        """Returns the bytes that the reader's machine has stored while its visitors paused."""
        home = lab.Home(name)
        self.addCleanup(home.stop)
        restart(home, settings)
        self.club.follow(home)
        lab.wait_for(lambda: home.curl(self.URL, "-r", "0-9").status == 206, "the site")

        def memory():
            with open(f"/proc/{home.daemon.pid}/status") as status:
                return int(re.search(r"RssAnon:\s*(\d+)", status.read())[1]) * 1024

        def is_quiet():
            before = received()
            time.sleep(3)
            return received() - before < 20_000

        def received():
            with open(f"/proc/{home.daemon.pid}/net/dev") as devices:
                return sum(int(line.split(":")[1].split()[0]) for line in devices if ":" in line and "lo:" not in line)

        before = memory()
        starts = range(0, len(self.film), self.APART)
        players = [home.spawn("curl", "-sf", "-r", f"{start}-", self.URL, stdout=subprocess.PIPE) for start in starts]
        for player in players:
            self.addCleanup(player.communicate)
            self.addCleanup(player.kill)
        firsts = [os.read(player.stdout.fileno(), 1) for player in players]
        lab.wait_for(is_quiet, "the end of the downloads")
        lab.wait_for(lambda: memory() - before <= growth_max, "memory within the budget", 10)
        stored = disk_bytes(home)

        # All resume at once, because the gateway ends a response after a pause of a minute.
        with ThreadPoolExecutor(self.VISITORS) as pool:
            rests = pool.map(lambda player: player.stdout.read(self.APART - 1), players)
        for start, first, rest in zip(starts, firsts, rests, strict=True):
            self.assertTrue(first + rest == self.film[start:start + self.APART], start)
        return stored

    def test_their_next_parts_wait_on_the_disk(self):
        self.assertGreater(self.pause_and_resume("zoe", "", self.GROWTH_MAX), self.VISITORS * 3e6)

    def test_they_share_one_cache_if_nothing_can_be_stored(self):
        settings = '[content]\nsites-max-size = "100K"\n'
        self.assertLess(self.pause_and_resume("yan", settings, self.GROWTH_MAX + self.CACHE), 100 * 1024)


lab.main()
