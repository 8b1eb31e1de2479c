"""The whole club opens an album at once. Visitors wait their turn, and only a flood is refused (W6).

With DJDNS_RELEASED=PROGRAM, a node of a released version shares the album in two more tests.
"""

import concurrent.futures
import os
import pathlib
import signal
import time
import unittest

import lab
import nodes
from crowd import Album, Crowd, shape
from gateway import DOMAIN, Gateway, host, url
from site_helpers import publish

RELEASED = os.environ.get("DJDNS_RELEASED")
PHONES = range(1, 21)
FILM = os.urandom(12_000_000)
# The length of each photo that the page can show.
SHOWN = """return [...document.images].map(image => image.naturalWidth && performance.getEntriesByName(image.src)[0].decodedBodySize)"""


class Albums(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann", "filter")
        cls.club = lab.Club("ourclub", cls.ann)
        cls.gateway = Gateway(cls.club)
        cls.server, cls.crowd = cls.gateway.home, Crowd(cls.gateway)
        # The large photos have two parts, and exceed a stream's window.
        cls.album = Album([600_000 if number % 100 == 7 else 6_000 for number in range(200)])
        publish(cls.ann, {**cls.album.files, "film.mp4": FILM})
        cls.share(cls.ann, {"photos": "http://127.0.0.1:8096", "chat": 8096, "private": 8096})
        cls.share(cls.server, {"own": 8096})
        labels = ["www", "photos", "chat", "own"]
        if RELEASED:
            old = lab.Home("old", "filter", serve=None)
            (old.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
            old.environment["PATH"] = f"{old.folder}:{old.environment['PATH']}"
            old.start()
            cls.club.follow(old)
            cls.share(old, {"old": 8096, "oldchat": 8096})
            labels += ["old", "oldchat"]
        cls.gateway.open()
        cls.phone = cls.gateway.phone("phone")
        cls.cookie = "__Secure-djdns-pass=" + cls.ann.run("gateway", "pass", DOMAIN).partition("#")[2]
        for label in labels:
            lab.wait_for(lambda label=label: cls.phone.curl(url(label)).status == 200, label)
        lab.wait_for(lambda: cls.member_gets("private") == 200, "the members' service")

    @classmethod
    def share(cls, home, places):
        cls.album.serve(home, 8096)
        for label, place in places.items():
            public = () if label == "private" else ("--public",)
            home.run("share", place, "--at", f"{label}.ourclub", "--no-check", "--no-propose", "--gateway", cls.gateway.admission, *public)
            cls.club.change("set", label, "SERVICE", home.peers()["node"])

    @classmethod
    def member_gets(cls, label):
        return cls.phone.curl(url(label), "-H", f"Cookie: {cls.cookie}", "--max-time", "10").status

    def assert_opens(self, label, numbers=PHONES, cookies=("",)):
        with self.crowd.start(host(label), self.album.requests, numbers, cookies) as visit:
            self.assertEqual(visit.wait(), {"whole": 200 * len(numbers)})

    def test_a_download_is_paused(self):
        """Caddy reads nothing of a photo while it sends the photos that a browser prefers. The last test reads the rest."""
        connection = self.gateway.connect(self.phone, host("www"))
        connection.request("GET", "/film.mp4")
        type(self).paused, type(self).paused_at = connection.getresponse(), time.monotonic()
        self.assertEqual(self.paused.read(1000), FILM[:1000])

    def test_twenty_guests_open_a_site(self):
        self.assert_opens("www")

    def test_twenty_guests_open_a_service(self):
        self.assert_opens("photos")

    def test_twenty_phones_of_members_open_a_service(self):
        self.assert_opens("private", range(21, 41), [self.cookie])

    def test_twenty_guests_share_one_address(self):
        """The service is on the gateway's own machine."""
        self.assert_opens("own", [1] * 20)

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
    def test_twenty_guests_open_a_released_sharer(self):
        self.assert_opens("old")

    def test_a_sharer_that_pauses_cuts_no_photo(self):
        """Each pause is longer than the silence after which a node's own programs get a new connection."""
        shape(self.server, 20)
        self.addCleanup(self.server.execute, "tc", "qdisc", "delete", "dev", "eth0", "root")
        # This share is a port. A URL has 4 s to accept a connection, which run out if a pause begins in between.
        with self.crowd.start(host("chat"), self.album.requests, range(1, 7)) as visit:
            lab.wait_for(visit.outcomes, "the first photo")
            for _ in range(3):
                self.ann.daemon.send_signal(signal.SIGSTOP)
                time.sleep(6)
                self.ann.daemon.send_signal(signal.SIGCONT)
                time.sleep(0.7)
            self.assertEqual(visit.wait(), {"whole": 1200})

    def test_three_browsers_show_every_photo(self):
        browsers = [self.gateway.phone(f"phone{number}").chromium for number in range(3)]
        shape(self.server, 20)
        self.addCleanup(self.server.execute, "tc", "qdisc", "delete", "dev", "eth0", "root")

        def shown(browser, label):
            self.assertIsNone(browser.open(url(label)).error)
            return browser.js(SHOWN)

        lengths = [len(self.album.files[path[1:]]) for path, _ in self.album.requests]
        with concurrent.futures.ThreadPoolExecutor() as threads:
            for label in ("www", "photos"):
                self.assertEqual(list(threads.map(shown, browsers, [label] * 3)), [lengths] * 3, label)

    def assert_streams_delay_nothing(self, chat, others, numbers, cookies=("",)):
        with self.crowd.start(host(chat), [("/events", None)] * (200 // len(numbers)), numbers, cookies) as streams:
            self.assertEqual(streams.wait(), {"open": 200})
            for label in (chat, *others):
                self.assertEqual(self.phone.curl(url(label), "--max-time", "10").status, 200, label)
            self.assert_opens(others[0], [1, 2])

    def test_event_streams_delay_no_other_service(self):
        self.assert_streams_delay_nothing("chat", ["photos", "www"], [1])
        self.assert_streams_delay_nothing("chat", ["photos"], PHONES, [self.cookie])

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
    def test_event_streams_at_a_released_sharer(self):
        self.assert_streams_delay_nothing("oldchat", ["old"], PHONES)

    def test_a_flood_is_refused_and_goes_unnoticed(self):
        """One address asks for 5,000 endless downloads, and reads none."""
        with self.crowd.start(host("photos"), [("/endless", None)] * 200, [99] * 25) as flood:
            # The first 4,100 requests fill the queue. On a busy machine that takes as long as a whole album.
            lab.wait_for(lambda: flood.outcomes().get("503", 0) > 800, "the refusals", seconds=3 * lab.PATIENCE)
            self.assertLess(flood.outcomes()["open"], 256)
            self.assertEqual([self.member_gets(label) for label in ("photos", "private", "www")], [200] * 3)
            with self.server.network():
                self.assertEqual({nodes.query("www.ourclub", 53, 1)[:2] for _ in range(100)}, {b"id"})
            self.assert_opens("photos", [21], [self.cookie])
            self.assert_opens("photos", [2])
            self.assertEqual(set(flood.outcomes()), {"open", "503"})
        self.assert_opens("photos", [99])

    def test_the_paused_download_is_whole(self):
        time.sleep(max(0, self.paused_at + 70 - time.monotonic()))
        self.assertEqual(len(self.paused.read()), len(FILM) - 1000)


lab.main()
