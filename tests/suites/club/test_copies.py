"""Machines with little space keep a label's music, and lose nothing that cannot be fetched again."""

import hashlib
import os
import pathlib
import random
import shutil

import lab
from albums import album, tracks

SONGS = ["Harbour", "Lantern", "Meadow", "Orchard"]
TERMINAL = pathlib.Path(lab.__file__).with_name("terminal.py")


def with_disk(name, size):
    home = lab.Home(name, serve=None)
    home.execute("sh", "-c", f"mkdir -p .local/share && mount -t tmpfs -o size={size} none .local/share")
    home.start()
    return home


def titles(home, *states):
    return {track["title"] for track in tracks(home) if track["state"] in states}


def wait_for_copies(home, count):
    lab.wait_for(lambda: len(titles(home, "copy")) == count, f"{count} copies at {home.name}'s", pause=1)
    return titles(home, "copy")


def content(home, title):
    return next(track["content"] for track in tracks(home) if track["title"] == title)


def stored_file(home, digest):
    return home.path(home.folder / ".local/share/djdns/content" / digest[:2] / digest)


def is_intact(home, digest):
    try:
        return hashlib.sha256(stored_file(home, digest).read_bytes()).hexdigest() == digest
    except FileNotFoundError:
        return False


def damage(home, digest):
    with open(stored_file(home, digest), "r+b") as file:
        file.seek(1000)
        file.write(b"damage")


def connect(home, *peers):
    for peer in peers:
        home.run("connect", peer.ipv4)


def at_terminal(home, reply, *words):
    shutil.copy(TERMINAL, home.folder)
    return home.execute("python3", "terminal.py", "", reply, "djdns", *words, check=False).stdout


class Keepers(lab.Test):
    """Ann has added four songs of 1.4 MB. Ben and Cleo help to keep them, and Zoe listens."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.zoe = (lab.Home(name) for name in ("ann", "ben", "cleo", "zoe"))
        cls.club = lab.Club("label", cls.ann)
        for home in cls.ben, cls.cleo, cls.zoe:
            cls.club.follow(home)
        cls.club.approve(cls.ann.run("track", "add", album(cls.ann, "First", SONGS), "-q"))

    def test_played_songs_are_no_copies(self):
        self.zoe.run("track", "get", "First")
        connect(self.ben, self.zoe)
        self.ben.run("track", "keep", "label", "--copies", "2")
        wait_for_copies(self.ben, 4)

    def test_a_lower_limit_frees_space_and_keeps_the_other_option(self):
        self.assertEqual(self.ben.json("track", "keep", "label", "--max-size", "3M")["copies"], 2)
        self.assertEqual(len(titles(self.ben, "away")), 2)
        self.assertEqual(self.ben.json("track", "keep", "label", "--copies", "3")["max_size"], 3 << 20)

    def test_a_third_copy_gives_way_to_a_second_copy(self):
        # Cleo begins with the same songs as Ben.
        self.ben.stop()
        self.cleo.run("track", "get", "First")
        self.cleo.run("track", "keep", "label")
        wait_for_copies(self.cleo, 4)
        for title in titles(self.ben, "away"):
            self.cleo.run("track", "forget", title)
        self.cleo.run("track", "keep", "label", "--max-size", "3M")
        self.cleo.run("track", "get", "First")

        self.ben.start()
        connect(self.ben, self.ann, self.cleo)
        lab.wait_for(lambda: titles(self.ben, "copy") | titles(self.cleo, "copy") == set(SONGS), "a second copy of each song", pause=1)
        self.cleo.run("track", "keep", "label", "--copies", "0")
        self.cleo.stop()
        self.zoe.run("track", "forget", "First")

    def test_a_keeper_mends_a_copy_that_a_peer_asks_for(self):
        self.ben.run("track", "keep", "label", "--max-size", "1G")
        wait_for_copies(self.ben, 4)
        self.ann.stop()
        connect(self.zoe, self.ben)
        digest = content(self.ben, "Harbour")
        damage(self.ben, digest)

        self.assertEqual(self.zoe.curl(f"http://127.0.0.1:8054/content/{digest}", "--max-time", "20").status, 503)
        self.assertNotIn("Harbour", titles(self.ben, "copy"))

        self.ann.start()
        connect(self.ben, self.ann)
        lab.wait_for(lambda: is_intact(self.ben, digest) and len(titles(self.ben, "copy")) == 4, "the mended copy", pause=1)

    def test_verify_names_all_damage_and_the_originals_mend_it(self):
        self.ben.stop()
        self.zoe.stop()
        missing, changed, unnoticed = (content(self.ann, title) for title in SONGS[:3])
        stored_file(self.ann, missing).unlink()
        damage(self.ann, changed)
        self.assertEqual(self.ann.json("track", "verify", check=False)["damaged"], [missing, changed])

        damage(self.ann, unnoticed)
        self.ann.run("track", "add", "First")
        self.assertEqual(self.ann.run("track", "verify"), "4 tracks are correct")

    def test_a_forgotten_track_stays_away_until_it_is_fetched(self):
        self.ben.start()
        connect(self.ben, self.ann)
        self.assertNotIn("[y/N]", at_terminal(self.ben, "n", "track", "forget", "Meadow"))
        self.ben.stop()
        self.ben.start()
        connect(self.ben, self.ann)

        # The copy of a later album shows that the keeper has looked again.
        self.club.approve(self.ann.run("track", "add", album(self.ann, "Second", ["Quarry"]), "-q"))
        lab.wait_for(lambda: "Quarry" in titles(self.ben, "copy"), "the later album", pause=1)
        self.assertEqual(titles(self.ben, "away"), {"Meadow"})

        self.ben.run("track", "get", "Meadow")
        wait_for_copies(self.ben, 5)

    def test_a_retitled_album_is_not_listed_twice(self):
        self.club.approve(self.ann.run("track", "edit", "First", "--title", "Debut", "-q"))
        self.assertIn("already lists", self.ann.execute("djdns", "track", "add", "First").stderr)

        self.club.approve(self.ann.run("track", "add", album(self.ann, "First", [*SONGS, "River"]), "-q"))
        albums = {row["title"]: len(row["tracks"]) for row in self.ann.json("track", "list")["albums"]}
        self.assertEqual(albums, {"Debut": 5, "Second": 1})
        wait_for_copies(self.ben, 6)

    def test_a_last_copy_is_deleted_only_with_consent(self):
        self.ann.stop()
        for words in ("forget", "Debut"), ("keep", "label", "--copies", "0"):
            self.assertIn("last copy? [y/N]", at_terminal(self.ben, "n", "track", *words))
        for words in ("forget", "Debut", "-q"), ("keep", "label", "--max-size", "1M", "--json"):
            done = self.ben.execute("djdns", "track", *words, check=False)
            self.assertEqual((done.returncode, "add --yes" in done.stderr), (1, True))
        self.assertEqual(len(titles(self.ben, "copy")), 6)

        at_terminal(self.ben, "y", "track", "forget", "Quarry")
        self.assertEqual(titles(self.ben, "away"), {"Quarry"})

    def test_status_tells_no_copy_from_one_copy(self):
        self.ben.stop()
        self.ben.start()
        lab.wait_for(lambda: "1 track of label has no known copy" in self.ben.run("status"), "the count")
        status = self.ben.run("status")
        self.assertIn("5 tracks of label have only one known copy", status)
        self.assertNotIn("all is well", status)
        self.assertIn("no known copy", self.ben.run("status", "--json"))
        self.assertIn("no known copy", self.ben.curl("http://127.0.0.1:8053/", "-L", "-H", "Accept: text/html").text)


class SmallDisks(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ada")
        cls.club = lab.Club("valley", cls.ann)

    def publish(self, *words):
        self.club.approve(self.ann.run(*words, "-q"))

    def test_played_songs_do_not_displace_withdrawn_songs(self):
        dan = with_disk("dan", "8M")
        self.club.follow(dan)
        self.publish("track", "add", album(self.ann, "Old", SONGS))
        dan.run("track", "keep", "valley")
        wait_for_copies(dan, 4)
        self.publish("track", "unlist", "Old")
        dan.run("track", "keep", "valley", "--copies", "0")

        self.publish("track", "add", album(self.ann, "New", SONGS, take=2))
        dan.execute("djdns", "track", "get", "New", check=False)
        self.assertEqual(len(dan.json("track", "list")["unlisted"]), 4)

        # The days count from the unlisting, which a restart does not move.
        dates = dan.path(dan.folder / ".local/share/djdns/unlisted-copies")
        before = dates.read_bytes()
        dan.stop()
        dan.run("track", "keep", "valley", "--copies", "0")
        self.assertEqual(dates.read_bytes(), before)

        # Another program uses most of the reserve.
        disk = os.statvfs(dates)
        dan.execute("sh", "-c", f"head -c {disk.f_bavail * disk.f_frsize - (128 << 10)} /dev/zero > .local/share/filler")
        dan.run("track", "keep", "valley", "--copies", "0")
        self.assertEqual(len(dan.json("track", "list")["unlisted"]), 4)

    def test_copies_of_music_leave_the_result_of_a_task(self):
        eve = with_disk("eve", "9M")
        self.club.follow(eve)
        program = self.ann.folder / "program/model"
        program.parent.mkdir()
        program.write_text("#!/bin/sh\nhead -c 3000000 /dev/urandom\n")
        program.chmod(0o755)
        self.ann.run("agent", "new", "modeller", "--page", "valley", "--capability", "cad.model", "--run", program, "--only-from", "anyone")
        eve.run("key", "new", "eve", check=False)
        lab.wait_for(lambda: "modeller" in eve.run("agent", "find", "cad.model", check=False), "the agent")
        task = eve.run("agent", "ask", "cad.model", "--to", "modeller.valley", "--no-wait")
        lab.wait_for(lambda: "completed" in eve.run("agent", "tasks"), "the result")

        eve.run("track", "keep", "valley")
        lab.wait_for(lambda: titles(eve, "copy") and "no space for more music" in eve.run("status"), "a full disk", pause=1)
        eve.run("agent", "result", task, "-o", "result")
        self.assertEqual((eve.folder / "result").stat().st_size, 3_000_000)
        eve.stop()

    def test_a_hosted_site_displaces_copies_that_a_member_has(self):
        ann, fay = self.ann, with_disk("fay", "10M")
        club = lab.Club("ourband", ann, fay)
        club.approve(ann.run("track", "add", album(ann, "Live", SONGS, take=3), "--page", "ourband", "-q"))
        wait_for_copies(fay, 4)

        (ann.folder / "site").mkdir()
        film = random.randbytes(4_000_000)
        (ann.folder / "site/film").write_bytes(film)
        (ann.folder / "site/index.html").write_text("hello")
        club.approve(ann.run("site", "publish", "site", "www.ourband", "-q"))
        parts = fay.path(fay.folder / ".local/share/djdns/sites")
        lab.wait_for(lambda: sum(file.stat().st_size for file in parts.glob("*/" + "?" * 64)) > len(film), "the site", pause=1)
        fay.stop()

    def test_a_page_that_cannot_fit_leaves_the_stored_pages(self):
        for name, count in ("farm", 3000), ("town", 30000):
            texts = "".join(f"host{number} TXT {random.randbytes(100).hex()}\n" for number in range(count))
            (self.ann.folder / "zone").write_text("www A 10.0.0.1\n" + texts)
            page = self.ann.run("page", "create", f"{name}.valley", "--participant", "ada", "--param", "seal_interval=1", "--zone", "zone", "-q")
            self.ann.run("host", page)
            self.club.change("link", name, page)
        gus = with_disk("gus", "5M")
        self.club.follow(gus)
        lab.wait_for(lambda: "10.0.0.1" in gus.run("resolve", "www.farm.valley", check=False), "the small page")

        def is_refused():
            gus.run("resolve", "www.town.valley", check=False)
            return "disk is full" in gus.run("explain", "www.town.valley", check=False)

        lab.wait_for(is_refused, "the failure of the large page", pause=1)
        self.ann.stop()
        self.assertIn("10.0.0.1", gus.run("resolve", "www.farm.valley"))
        SmallDisks.gus = gus

    def test_ending_a_tree_frees_a_full_disk(self):
        gus = self.gus
        gus.run("page", "follow", "farm.valley", "--tree")
        gus.execute("sh", "-c", "cat /dev/zero > .local/share/filler", check=False)
        self.assertIn("--no-tree", gus.run("status", check=False))
        self.assertIn("farm.valley", gus.run("page", "list"))

        gus.run("page", "follow", "farm.valley", "--no-tree")
        self.assertNotIn("farm.valley", gus.run("page", "list"))


lab.main()
