"""Sites (W1) on one node: bad folders, false indexes, disk space and backups.

With DJDNS_RELEASED=PROGRAM, a node of a released version takes part in one more test.
"""

import http.client
import os
import pathlib
import shutil
import unittest

import lab
from site_helpers import FILM, disk_bytes, folder_of, packed, parts_of, publish, sha256, version, wait_for_copy


class Alone(lab.Test):
    """One participant, whose proposals take effect immediately."""

    @classmethod
    def setUpClass(cls):
        cls.eve = lab.Home("eve")
        cls.club = lab.Club("solo", cls.eve)

    def refusal(self, folder, name="www.solo"):
        before = disk_bytes(self.eve)
        done = self.eve.execute("djdns", "site", "publish", folder, name, check=False)
        self.assertNotEqual(done.returncode, 0)
        self.assertEqual(disk_bytes(self.eve), before)
        return done.stderr

    def get(self, name, path=""):
        return self.eve.curl(f"http://{name}.solo.localhost:8055/{path}", "--path-as-is")

    def test_hidden_files_and_links_are_left_out_and_named(self):
        files = {"index.html": b"hi", ".env": b"secret", ".git/config": b"secret", ".well-known/security.txt": b"contact"}
        folder = folder_of(self.eve, files)
        (self.eve.folder / "private").write_text("secret")
        (folder / "link").symlink_to("../private")
        (folder / "up").symlink_to("..")
        os.mkfifo(folder / "pipe")
        self.assertEqual(self.eve.json("site", "publish", folder, "www.solo", "--dry-run")["files"], 2)
        self.assertEqual(disk_bytes(self.eve), 0)
        said = self.eve.execute("djdns", "site", "publish", folder, "www.solo").stderr
        for line in ("2 hidden names: .env, .git", "2 symbolic links: link, up", "1 special file: pipe"):
            self.assertIn(f"left out {line}", said)
        self.assertEqual(self.get("www", ".well-known/security.txt").text, "contact")
        for path in (".env", ".git/config", "link", "up/private", "../private", "%2e%2e/private", "INDEX.html"):
            self.assertIn(self.get("www", path).status, (400, 404), path)
        self.assertFalse(any(b"secret" in part.read_bytes() for part in parts_of(self.eve).glob("*/*")))
        self.assertIn("already has exactly these files", self.eve.execute("djdns", "site", "publish", folder, "www.solo").stderr)

    def test_folders_that_make_no_site_are_refused(self):
        for files, words in (
            ({}, "has no files to publish"),
            ({".env": b"x"}, "Hidden files and links are not published"),
            ({"Logo.png": b"1", "logo.png": b"2"}, "only in case"),
            ({"a\\b": b"1"}, "backslash"),
            ({os.fsdecode(b"\xff.html"): b"1"}, "not valid UTF-8"),
        ):
            self.assertIn(words, self.refusal(folder_of(self.eve, files)))
        self.assertIn("is not a folder", self.refusal(self.eve.folder / "private"))
        self.assertIn("missing", self.refusal(self.eve.folder / "missing"))
        huge = folder_of(self.eve, {"film": b""})
        os.truncate(huge / "film", 3 << 30)
        self.assertIn("more than 2 GiB", self.refusal(huge))

    def test_100000_files_are_refused(self):
        # In memory, because a disk takes long to create them.
        many = self.eve.path("/run/many")
        many.mkdir()
        folder = os.open(many, os.O_RDONLY)
        for number in range(100_000):
            os.mknod(str(number), dir_fd=folder)
        self.assertIn("more than 50000 files", self.refusal("/run/many"))

    def test_other_records_of_the_name_stay_or_refuse_the_site(self):
        folder = folder_of(self.eve, {"page.html": b"hi"})
        for record in ("alias CNAME www", "away NS ns.example.", "both A 192.0.2.80"):
            self.club.change("set", *record.split())
        self.assertIn("djdns delete alias CNAME --page solo", self.refusal(folder, "alias.solo"))
        self.assertIn("the NS record at away.solo hides it", self.refusal(folder, "www.away.solo"))
        said = self.eve.execute("djdns", "site", "publish", folder, "both.solo").stderr
        self.assertIn("the addresses of both.solo stay", said)
        self.assertIn("has no index.html", said)
        self.assertIn("192.0.2.80", self.eve.run("resolve", "both.solo"))
        self.assertEqual(self.get("both", "page.html").text, "hi")
        self.assertEqual(self.eve.execute("djdns", "site", "unpublish", "alias.solo", check=False).returncode, 3)

    def test_a_false_index_is_never_served(self):
        data = b"evil"
        indexes = {
            "true": ["index.html", 4, sha256(data)],
            "dots": ["../index.html", 4, sha256(data)],
            "hash": ["index.html", 4, sha256(b"good")],
            "size": ["index.html", 5, sha256(data)],
        }
        parts = [data]
        for name, entry in indexes.items():
            # The root of a part below 16 KiB is its SHA-256.
            index = packed([entry])
            manifest = packed([1, [[sha256(index), len(index)]], [[sha256(data), len(data)]]])
            parts += [index, manifest]
            self.club.change("set", name, "SITE", sha256(manifest).hex(), len(manifest), 1, len(data))
        self.club.change("set", "many", "SITE", "ab" * 32, 80, 100_000, 5)
        self.club.change("set", "malformed", "SITE", "a", "b", "c", "d")
        self.eve.stop()
        for part in parts:
            path = parts_of(self.eve) / sha256(part).hex()[:2] / sha256(part).hex()
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(part)
        self.eve.start()
        self.assertEqual(self.get("true").body, data)
        for name, words in (("dots", "../index.html"), ("hash", "does not match the data"), ("size", "numbers"), ("many", "50000 files")):
            response = self.get(name)
            self.assertEqual(response.status, 502, name)
            self.assertIn(words, response.text)
        self.assertEqual(self.get("malformed").status, 404)
        self.assertRegex(self.eve.run("site", "list"), r"dots\.solo .*invalid\n.*\.\./index\.html")

    def test_a_download_ends_with_the_version_that_it_began_with(self):
        # Larger than the buffers of the connection.
        old = os.urandom(12_000_000)
        publish(self.eve, {"big": old}, "switch.solo")
        connection = http.client.HTTPConnection("127.0.0.1", 8055, timeout=lab.PATIENCE)
        with self.eve.network():
            connection.request("GET", "/big", headers={"Host": "switch.solo.localhost:8055"})
        response = connection.getresponse()
        publish(self.eve, {"big": b"new"}, "switch.solo")
        self.assertEqual(self.get("switch", "big").text, "new")
        self.assertTrue(response.read() == old)

    def test_a_claimed_name_needs_no_vote(self):
        self.eve.run("name", "claim", "mine.solo")
        for text in ("first", "second"):
            self.assertIsNone(publish(self.eve, {"index.html": text.encode()}, "www.mine.solo")["operation"])
            self.assertEqual(self.get("www.mine").text, text)
        self.eve.run("site", "unpublish", "www.mine.solo")
        self.assertEqual(self.get("www.mine").status, 404)

    def test_the_disk_space_of_old_versions_is_released(self):
        before = disk_bytes(self.eve)
        for _ in range(5):
            published = publish(self.eve, {"index.html": os.urandom(400_000)}, "news.solo")
            wait_for_copy(self.eve, published)
        lab.wait_for(lambda: (disk_bytes(self.eve) - before) // 400_000 == 3, "one served and two previous versions")

    def test_a_site_that_exceeds_the_disk_space_is_not_proposed(self):
        settings = self.eve.folder / "small.toml"
        settings.write_text('[content]\nsites-max-size = "2M"\n')
        self.eve.stop()
        folder, before = folder_of(self.eve, {"index.html": os.urandom(3_000_000)}), disk_bytes(self.eve)
        done = self.eve.execute("djdns", "--config", settings, "site", "publish", folder, "full.solo", check=False)
        self.assertIn("Raise `sites-max-size`", done.stderr)
        self.assertEqual(disk_bytes(self.eve), before)
        self.assertNotIn("full.solo", self.eve.run("site", "list"))

    def test_a_backup_has_the_sites_that_were_published_here(self):
        said = self.eve.execute("djdns", "site", "publish", folder_of(self.eve, version(3)), "saved.solo").stderr
        self.assertIn("only while the daemon runs", said)
        self.eve.run("backup", "--no-keys", self.eve.folder / "backup")
        shutil.rmtree(parts_of(self.eve).parent)
        self.eve.run("restore", self.eve.folder / "backup")
        self.eve.start()
        self.assertEqual(self.get("saved", "film.mp4").body, FILM)


@unittest.skipUnless(os.environ.get("DJDNS_RELEASED"), "DJDNS_RELEASED names no program")
class Released(lab.Test):
    def test_a_released_node_votes_on_a_site_and_seals_it(self):
        new, old = lab.Home("new"), lab.Home("old", serve=None)
        (old.folder / "djdns").symlink_to(pathlib.Path(os.environ["DJDNS_RELEASED"]).resolve())
        old.environment["PATH"] = f"{old.folder}:{old.environment['PATH']}"
        old.start()
        self.assertNotEqual(old.run("--version"), new.run("--version"))
        club = lab.Club("mixed", new, old)
        node = new.json("peers")["node"]
        for number, command in enumerate((
            ("site", "publish", folder_of(new, version(1)), "www.mixed"),
            ("site", "publish", folder_of(new, version(2)), "www.mixed"),
            ("set", "--page", "mixed", "films", "SERVICE", node),
            ("set", "--page", "mixed", "malformed", "SITE", r"\#", "2", "0978"),
        )):
            proposal = new.run(*command, "-q")
            lab.wait_for(lambda: old.execute("djdns", "vote", "mixed", proposal, check=False).returncode == 0, "the old node's vote")
            for home in (new, old):
                states = lambda: {row["id"]: row["state"] for row in home.json("proposals", "mixed", "--all")["operations"]}
                lab.wait_for(lambda: states().get(proposal) == "sealed", f"the seal of change {number} at {home.name}")
        self.assertEqual(new.curl("http://www.mixed.localhost:8055/only-2.txt").status, 200)
        self.assertRegex(old.run("resolve", "www.mixed", "TYPE65285"), "IN (TYPE65285|SITE) ")
        self.assertEqual(old.json("track", "list")["albums"], [])
        old.run("page", "verify", club.id, "--full")


lab.main()
