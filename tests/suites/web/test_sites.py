"""Sites (W1) in several homes: publishing, previews, votes, copies on hosts, new versions and revert."""

import io
import os
import re
import wave

import lab
from site_helpers import FILM, copy_of, disk_bytes, folder_of, parts_of, publish, sha256, version, wait_for_copy

WWW = "http://www.ourclub.localhost:8055/"

# XOR with these bytes, the polynomial of CRC-32, changes a file and keeps its checksum.
CRC_POLYNOMIAL = bytes([0x41, 0x06, 0x71, 0xDB, 0x01])


def add_track(home):
    """Stores a new song as music. Returns the song, a folder that has it as song.wav, and the stored file."""
    sound = io.BytesIO()
    with wave.open(sound, "wb") as track:
        track.setparams((1, 1, 8000, 0, "NONE", ""))
        track.writeframes(os.urandom(8000))
    song = sound.getvalue()
    folder = folder_of(home, {"song.wav": song})

    home.run("track", "add", folder / "song.wav", "--no-propose")
    digest = sha256(song).hex()
    return song, folder, parts_of(home).parent / "content" / digest[:2] / digest


class Story(lab.Test):
    """Ann publishes, Ben and Cleo host the page too, and Dan only follows it."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = lab.Home("ann", "filter"), lab.Home("ben"), lab.Home("cleo", "symmetric")
        cls.dan, cls.versions = lab.Home("dan", "filter"), {}
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cls.cleo)
        cls.club.follow(cls.dan)

    def assert_shows(self, url, number):
        for browser in self.ben.browsers:
            page = browser.open(url)
            self.assertEqual((page.title, page.text), (f"v{number}", f"script {number}"), page)
            self.assertEqual(browser.js('return getComputedStyle(document.querySelector("p")).order'), str(number))

    def inbox(self, published):
        """Ben's inbox, once it lists the files of this proposal."""
        return lab.wait_for(lambda: (text := self.ben.run("inbox")) and published["operation"]["id"][:8] in text and "files: " in text and text)

    def test_voters_see_the_files_and_a_preview(self):
        first = self.versions[1] = publish(self.ann, version(1))
        self.assertEqual((first["files"], first["operation"]["state"]), (5, "open"))
        inbox = self.inbox(first)
        for line in ("files: 5 added, 0 changed, 0 removed", "+ /css/site.css (14 bytes)", "+ /film.mp4 (1953 KiB)"):
            self.assertIn(line, inbox)
        Story.preview = re.search(r"preview: (http://\w+\.preview\.djdns\.localhost:8055/)", inbox)[1]
        self.assert_shows(self.preview, 1)
        self.assertEqual(self.ben.curl(WWW).status, 404)

    def test_hosts_serve_the_site_while_the_publisher_is_off(self):
        self.club.approve(self.versions[1]["operation"]["id"])
        for host in (self.ben, self.cleo):
            wait_for_copy(host, self.versions[1])
        self.assertEqual((copy_of(self.dan, self.versions[1]), disk_bytes(self.dan)), ("on demand", 0))
        self.ann.stop()
        self.assert_shows(WWW, 1)
        for home in (self.cleo, self.dan):
            self.assertEqual(lab.wait_for(lambda: (got := home.curl(WWW + "film.mp4")).status == 200 and got).body, FILM)
        lab.wait_for(lambda: self.ben.curl(self.preview).status == 404, "the end of the preview")
        self.assertRegex(self.ben.run("site", "list"), r"www\.ourclub +served +5 +1953 KiB +complete\n +" + WWW)

    def test_a_site_is_not_music(self):
        music = self.ben.json("track", "list")
        self.assertEqual((music["albums"], music["unlisted"], music["held_bytes"]), ([], [], 0))

    def test_a_second_version_is_reviewed_and_switches_whole(self):
        second = self.versions[2] = publish(self.cleo, version(2))
        self.assertLess(second["new_bytes"], 2000)
        self.inbox(second)
        wait_for_copy(self.ben, second)
        self.cleo.stop()
        for command in (("inbox",), ("proposals", "ourclub"), ("explain", "www.ourclub")):
            shown = self.ben.run(*command)
            for line in ("1 added, 3 changed, 1 removed", "~ /app.js", "- /only-1.txt", "+ /only-2.txt", "preview: http://"):
                self.assertIn(line, shown, command)
            self.assertNotIn("film.mp4", shown)
        console = self.ben.chromium.open(f"http://127.0.0.1:8053/page?id={self.club.id}")
        self.assertIn("1 added, 3 changed, 1 removed", console.text)
        self.assertIn("/only-2.txt", self.ben.chromium.js('return document.querySelector(".proposed-site .diff").textContent'))
        self.assert_shows(self.ben.chromium.js('return document.querySelector(".proposed-site a").href'), 2)
        self.assert_shows(WWW, 1)
        self.ben.run("vote", "ourclub", second["operation"]["id"])
        self.assert_shows(WWW, 2)
        self.assertEqual([self.ben.curl(f"{WWW}only-{number}.txt").status for number in (1, 2)], [404, 200])

    def test_revert_needs_neither_the_folder_nor_the_first_publisher(self):
        self.cleo.start()
        lab.wait_for(lambda: self.cleo.curl(WWW + "only-2.txt").status == 200, "the second version at Cleo's")
        done = self.cleo.execute("djdns", "propose", "ourclub", "revert", self.versions[2]["operation"]["id"])
        self.assertIn("+ /only-1.txt", done.stderr)
        revert = done.stdout.strip()
        self.assertIn("+ /only-1.txt", self.inbox({"operation": {"id": revert}}))
        self.ben.run("vote", "ourclub", revert)
        self.assert_shows(WWW, 1)
        for home in (self.cleo, self.dan):
            lab.wait_for(lambda: home.curl(WWW + "only-1.txt").status == 200, f"the first version at {home.name}'s")

    def test_a_host_repairs_a_damaged_part(self):
        self.ben.stop()
        largest = max(parts_of(self.ben).glob("*/*"), key=lambda part: part.stat().st_size)
        right = largest.read_bytes()
        largest.write_bytes(bytes(len(right)))
        self.ben.start()
        self.assertEqual(lab.wait_for(lambda: (got := self.ben.curl(WWW + "film.mp4")).status == 200 and not got.error and got).body, FILM)
        self.assertEqual(largest.read_bytes(), right)

    def test_a_site_above_the_limit_of_a_host_is_fetched_on_demand(self):
        self.ann.start()
        self.ben.stop()
        settings = self.ben.folder / ".config/djdns/djdns.toml"
        settings.write_text('[content]\nsites-host-size = "3M"\n')
        self.ben.start()
        large = publish(self.ann, {"index.html": b"large", "data": os.urandom(3_500_000)}, "large.ourclub")
        self.club.approve(large["operation"]["id"])
        wait_for_copy(self.cleo, large)
        self.assertEqual(self.ben.curl("http://large.ourclub.localhost:8055/").text, "large")
        self.assertEqual(copy_of(self.ben, large), "too large")
        settings.write_text("")
        self.ben.daemon.send_signal(1)
        wait_for_copy(self.ben, large)

    def test_unpublish_keeps_other_records_and_can_be_reverted(self):
        self.club.change("set", "www", "TXT", "hello")
        removal = self.ann.run("site", "unpublish", "www.ourclub", "-q")
        lab.wait_for(lambda: "all its files are removed" in self.ben.run("inbox", "--details"), "the proposal")
        self.club.approve(removal)
        self.assertEqual(self.ben.curl(WWW).status, 404)
        self.assertIn("hello", self.ben.run("resolve", "www.ourclub", "TXT"))
        self.club.change("revert", removal)
        self.assertEqual(self.ben.curl(WWW + "only-1.txt").status, 200)

    def test_a_damaged_track_does_not_spoil_an_equal_file(self):
        song, folder, stored = add_track(self.ann)
        stored.write_bytes(bytes(len(song)))
        self.club.approve(self.ann.run("site", "publish", folder, "song.ourclub", "-q"))
        self.assertEqual(self.ben.curl("http://song.ourclub.localhost:8055/song.wav").body, song)

    def test_a_follower_can_request_a_site(self):
        self.dan.run("key", "new", "dan")
        done = self.dan.execute("djdns", "site", "publish", folder_of(self.dan, {"index.html": b"by Dan"}), "dan.ourclub")
        request = self.dan.run(*re.search(r"djdns (request .*)", done.stdout + done.stderr)[1].split(), "-q")
        take_up = lambda: self.ann.run("propose", "ourclub", "--from-request", request, "-q", check=False)
        self.club.approve(lab.wait_for(take_up, "the request"))
        lab.wait_for(lambda: self.ben.curl("http://dan.ourclub.localhost:8055/").text == "by Dan", "Dan's site")


class FalseBytes(lab.Test):
    def test_false_bytes_of_a_peer_are_not_served(self):
        eve, finn, gus = lab.Home("eve"), lab.Home("finn"), lab.Home("gus")
        club, url = lab.Club("ourclub", eve), "http://song.ourclub.localhost:8055/song.wav"
        club.follow(finn)
        club.follow(gus)
        song, folder, stored = add_track(eve)
        club.approve(eve.run("site", "publish", folder, "song.ourclub", "-q"))

        # Eve answers a request for the part from her music. Once she has sent it, she checks only its CRC-32.
        lab.wait_for(lambda: finn.curl(url).body == song, "the song at Finn's")
        finn.stop()
        damaged = bytearray(song)
        for offset, term in enumerate(CRC_POLYNOMIAL, start=77):
            damaged[offset] ^= term
        stored.write_bytes(damaged)

        response = gus.curl(url)
        self.assertEqual((response.status, response.headers.get("retry-after")), (504, "5"))
        self.assertIn("not on this machine yet", response.text)
        self.assertIn("a peer sent an invalid piece of content", gus.log.read_text())

        eve.stop()
        finn.start()
        self.assertEqual(lab.wait_for(lambda: (got := gus.curl(url)).status == 200 and got, "the song at Gus's").body, song)


lab.main()
