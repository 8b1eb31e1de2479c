"""Sites and songs from homes on slow lines: first bytes, gaps, votes beside a download, several holders, and an author's upload."""

import os
import subprocess
import threading
import time
import wave
from concurrent.futures import ThreadPoolExecutor

import lab
import lines
from lines import Quality
from site_helpers import publish, sha256, wait_for_copy

SLOW = Quality(mbit=1, round_trip=0.05)
# A response has to begin with so much. The line stops there, because a count would also include what flows until the test has a processor.
FIRST_BYTES = 100_000
PHOTOS = {f"photo{number}.jpg": os.urandom(200_000) for number in range(6)}


def url(name, path=""):
    return f"http://{name}.localhost:8055/{path}"


def download(home, address):
    return home.curl(address, "-m", "150", timeout=160)


class OneHome(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.zoe = lines.Home("ann", SLOW), lab.Home("zoe")
        cls.club = lab.Club("ourclub", cls.ann)
        cls.club.follow(cls.zoe)

    def publish(self, name, files):
        publish(self.ann, files, name)
        lab.wait_for(lambda: name in self.zoe.run("site", "list"), "the name at zoe's")

    def add_song(self, title, size):
        """Returns the song's address at zoe's, and its hash."""
        (path := self.ann.folder / title / "Song.wav").parent.mkdir()
        with wave.open(str(path), "w") as song:
            song.setparams((1, 1, 16000, 0, "NONE", ""))
            song.writeframes(os.urandom(size))
        self.ann.run("track", "add", path.parent, "--page", "ourclub")
        content = sha256(path.read_bytes())
        lab.wait_for(lambda: content.hex() in self.zoe.curl("http://127.0.0.1:8054/tracks").text, "the song at zoe's")
        return f"http://127.0.0.1:8054/content/{content.hex()}", content

    def test_a_start_page_does_not_wait_for_its_part(self):
        self.publish("start.ourclub", {"index.html": b"<h1>Our club</h1>", "a.jpg": os.urandom(450_000)})
        with self.ann.line.upload_limited_to(FIRST_BYTES):
            self.assertEqual(download(self.zoe, url("start.ourclub")).text, "<h1>Our club</h1>")
        # The rest of the part follows, so that it is stored.
        lab.wait_for(lambda: "complete" in self.zoe.run("site", "list").split(), "the whole part")

    def test_a_song_starts_after_a_few_blocks(self):
        address, content = self.add_song("Overture", 1_200_000)
        with self.ann.line.upload_limited_to(FIRST_BYTES):
            player = self.zoe.spawn("curl", "-sfN", "-m", "150", address, stdout=subprocess.PIPE)
            first = os.read(player.stdout.fileno(), 1)
        with player:
            self.assertTrue(first, "the song does not start")
            self.assertEqual(sha256(first + player.stdout.read()), content)

    def test_a_change_overtakes_a_download(self):
        film = os.urandom(3_000_000)
        self.publish("film.ourclub", {"index.html": b"a film", "film": film})
        with ThreadPoolExecutor() as pool:
            response = pool.submit(download, self.zoe, url("film.ourclub", "film"))
            time.sleep(3)
            self.club.change("set", "nas", "A", "192.0.2.1")
            self.assertFalse(response.done())
            self.assertEqual(sha256(response.result().body), sha256(film))

    def test_downloads_survive_a_gap_of_40_seconds(self):
        files = {**PHOTOS, "film": os.urandom(800_000)}
        self.publish("tunnel.ourclub", {"index.html": b"photos", **files})
        song, content = self.add_song("Tunnel", 800_000)

        threading.Timer(6, self.ann.line.interrupt, [40]).start()
        addresses = [url("tunnel.ourclub", path) for path in files] + [song]
        with ThreadPoolExecutor(len(addresses)) as pool:
            bodies = [response.body for response in pool.map(lambda address: download(self.zoe, address), addresses)]
        self.assertEqual([*map(sha256, bodies)], [*map(sha256, files.values()), content])


class Friends(lab.Test):
    """Five members on lines of 5 Mbit/s. The tests run in order."""

    @classmethod
    def setUpClass(cls):
        cls.homes = [lines.Home(name, Quality(mbit=5, round_trip=0.02)) for name in ("amy", "ben", "cleo", "dan", "eve")]
        cls.club = lab.Club("ourband", *cls.homes)
        cls.film = os.urandom(8_000_000)
        for home in cls.homes:
            lab.wait_for(lambda home=home: len(home.peers()["peers"]) >= 4, "all friends")

    def test_an_author_uploads_her_site_about_once(self):
        author = self.homes[0]
        before = author.line.uploaded_bytes
        type(self).published = publish(author, {"index.html": b"our band", "film": self.film}, "www.ourband")
        for friend in self.homes[1:]:
            wait_for_copy(friend, self.published)
        self.assertLess(author.line.uploaded_bytes - before, 1.5 * len(self.film))

    def test_a_visitor_loads_from_several_homes(self):
        self.club.approve(self.homes[0].json("proposals", "ourband")["operations"][0]["id"])
        visitor = lab.Home("visitor")
        self.club.follow(visitor)
        lab.wait_for(lambda: "www.ourband" in visitor.run("site", "list"), "the name")

        before = [home.line.uploaded_bytes for home in self.homes]
        self.assertEqual(sha256(download(visitor, url("www.ourband", "film")).body), sha256(self.film))
        shares = [(home.line.uploaded_bytes - earlier) / len(self.film) for home, earlier in zip(self.homes, before, strict=True)]
        self.assertLess(max(shares), 0.5, shares)
        self.assertLess(sum(shares), 1.25, shares)


class SmallPackets(lab.Test):
    def test_status_names_the_cause(self):
        gus, ida = lab.Home("gus"), lines.Home("ida", Quality(mtu=1200))
        lab.Club("smallclub", gus)
        ida.execute("djdns", "join", gus.run("invite", "smallclub"), "--only-follow", check=False, timeout=150)
        self.assertIn("passes only small packets", ida.run("status"))

    def test_also_if_only_arriving_packets_are_lost(self):
        kim, lea = lab.Home("kim"), lab.Home("lea")
        lab.Club("otherclub", kim)
        rule = 'iifname != "lo" meta length > 900 drop'
        lea.execute("nft", f"table inet narrow {{ chain arriving {{ type filter hook input priority filter; {rule}; }}; }}")
        lea.execute("djdns", "join", kim.run("invite", "otherclub"), "--only-follow", check=False, timeout=150)
        self.assertIn("passes only small packets", lea.run("status"))


lab.main()
