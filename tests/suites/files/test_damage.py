"""Takes every declared file, changed, emptied and deleted, through a start, `status`, `backup` and `restore`."""

import fnmatch
import pathlib
import re
import shutil

import lab

HERE = pathlib.Path(__file__).resolve().parent

# A test of the library keeps this table equal to the declarations.
# The files beside the keys are not in the data directory. The unit tests of client::user_files damage them.
MANUAL = (HERE.parents[2] / "docs/internals/files.md").read_text()
CLASSES = dict(re.findall(r"^\| `(\S+)` \| (\w+) \|", MANUAL, re.M))
SERVE = ("--dot", "127.0.0.1:8853")
# Only a large page, a fault, a long wait, a removal, a hierarchy or a special network makes these files.
RARE = {"joins", "successors", "requests", "asked", "behind", "old-machine", "restored", "port", "dns-cert.previous.pem", "light/*", "pages/*/image",
        "pages/*/checkpoint", "pages/*/verified", "pages/*/late", "pages/*/carried", "pages/*/heard", "pages/*/reported",
        "addresses", "ports", "passes", "serials", "public-names", "link-hosts", "parents", "last-good.toml", "predecessors", "pages/*/listened",
        "port-53-taken", "reverse-names", "web-addresses", "pages/*/rivals", "pages/*/false-seal", "pages/*/visits", "unlisted-copies",
        "pages/*/asked-seal", "pages/*/in-tree", "pages/*/replacement", "unconfirmed", "held-votes"}
DAMAGE = {
    "changed": lambda file, content: file.write_bytes(content[:-30] + bytes([content[-30:][0] ^ 0x80]) + content[-30:][1:]),
    "emptied": lambda file, _: file.write_bytes(b""),
    "deleted": lambda file, _: file.unlink(),
}


def declared(name):
    return next((pattern for pattern in CLASSES if fnmatch.fnmatchcase(name, pattern)), None)


class Damage(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann, ben = cls.ann, cls.ben = lab.Home("ann", serve=SERVE), lab.Home("ben")
        lab.Club("ourclub", ann).follow(ben)
        bensclub = lab.Club("bensclub", ben)
        # An invitation has a known seal once the rules or the members have changed.
        ben.run("propose", "bensclub", "params", "track1_bp=4000")
        lab.wait_for(lambda: ben.json("page", "show", "bensclub").get("known_seal"), "the known seal")
        bensclub.follow(ann)
        ann.run("name", "claim", "--page", "homelab")
        cls.secret = ann.json("name", "secret", "homelab")
        ann.execute("sh", "-ec", "echo ads.example > list.txt; djdns block add list.txt; djdns block pause; djdns block resume")
        ann.execute("sh", "-ec", "mkdir site; echo hello > site/index.html; ffmpeg -v error -f lavfi -i sine=d=1 song.mp3")
        for words in ("site publish site www.ourclub", "share 9000 --at films.ourclub", "agent new helper --page ourclub",
                      "track add song.mp3 --page ourclub", "track keep ourclub --copies 2", "request bensclub set ann A 192.0.2.1",
                      "page follow bensclub --max-size 1G --announce --whole --history whole", "page follow ourclub --tree", "clock confirm"):
            ann.run(*words.split())
        ben.run("request", "ourclub", "set", "ben", "A", "192.0.2.2")
        lab.wait_for(lambda: "ben" in ann.run("inbox"), "ben's request")
        lab.wait_for(lambda: ann.curl("http://www.ourclub.localhost:8055/").status == 200, "the site")
        player = ann.json("track", "player")
        call = lambda query: ann.curl(f"http://127.0.0.1:8054/rest/{query}&u={player['user']}&p={player['password']}&v=1.16.1&c=test&f=json").json()
        song = call("search3?query=")["subsonic-response"]["searchResult3"]["song"][0]["id"]
        for query in "star?id=", "scrobble?id=", "createPlaylist?name=best&songId=", "savePlayQueue?id=":
            assert call(query + song)["subsonic-response"]["status"] == "ok", query
        cls.data = pathlib.Path(ann.json("status")["data_dir"])
        assert cls.update().startswith("good")
        ann.run("backup", "--keys", "good.backup")
        ann.stop()
        cls.sound = {file: file.read_bytes() for file in cls.data.rglob("*") if file.is_file()}

    @classmethod
    def update(cls):
        login = f"{cls.secret['id']}:{cls.secret['secret']}"
        return cls.ann.curl("http://127.0.0.1:8053/nic/update?hostname=homelab&myip=192.0.2.7", "-u", login).text

    def put_back(self):
        """Returns to the sound files. Unchanged files keep their timestamps, so that this does not look like a restore."""
        for file in self.data.rglob("*"):
            if file.is_file() and file not in self.sound:
                file.unlink()
        for file, content in self.sound.items():
            if not file.exists() or file.read_bytes() != content:
                file.parent.mkdir(parents=True, exist_ok=True)
                file.touch(0o600)
                file.write_bytes(content)

    def each_damage(self, *classes):
        """Yields the name of a damaged file, the kind of damage and the damaged bytes, while the daemon runs."""
        names = {declared(name): name for name in sorted(str(file.relative_to(self.data)) for file in self.sound)}
        for name in (name for pattern, name in names.items() if CLASSES[pattern] in classes):
            for how, damage in DAMAGE.items():
                self.put_back()
                file = self.data / name
                damage(file, self.sound[file])
                content = file.read_bytes() if file.exists() else None
                self.ann.start()
                yield name, how, content
                self.ann.stop()

    def notices(self, *options):
        return "\n".join(self.ann.json("status", *options, check=False)["notices"])

    def restores(self, backup):
        shutil.rmtree(self.ann.folder / "new", ignore_errors=True)
        done = self.ann.execute("djdns", "restore", backup, "--data-dir", "new", check=False)
        self.assertEqual(done.returncode, int("damaged music file" in done.stderr), done.stderr)
        return done.stderr

    def test_every_file_is_declared_and_in_use(self):
        found = {declared(str(file.relative_to(self.data))) or str(file) for file in self.sound}
        self.assertLessEqual(found, set(CLASSES))
        self.assertEqual({name for name, kind in CLASSES.items() if kind != "other"} - RARE - found - {"update-times"}, set())

    def test_a_lost_secret_or_choice_is_named_until_it_is_repaired(self):
        ann, good = self.ann, (self.ann.folder / "good.backup").read_bytes()
        for name, how, content in self.each_damage("secret", "choice"):
            with self.subTest(name=name, how=how):
                self.assertIn("127.0.0.1", ann.run("resolve", "localhost", "A"))
                self.assertIn(f"`{name}`", self.notices())
                self.assertIn(f"`{name}`", ann.curl("http://127.0.0.1:8053/health").text)
                if name in ("name-keys", "update-secrets"):
                    self.assertEqual(self.update(), "911\n")
                refused = ann.execute("djdns", "backup", "--keys", "--force", "good.backup", check=False)
                self.assertEqual((refused.returncode, f"`{name}`" in refused.stderr), (1, True), refused.stderr)
                self.assertEqual((ann.folder / "good.backup").read_bytes(), good)
                self.restores("good.backup.incomplete")
                if content:
                    self.assertIn(content, [file.read_bytes() for file in self.data.glob(name + "*")], "nothing is deleted")
                ann.stop()
                self.assertIn(f"`{name}`", self.notices(), "a restart does not hide the loss")
                self.assertEqual(ann.json("repair", "--from", "good.backup", "--yes")["taken"], [name])
                self.assertNotIn(f"`{name}`", self.notices())

    def test_a_lost_cache_stops_nothing(self):
        for name, how, _ in self.each_damage("cache"):
            with self.subTest(name=name, how=how):
                self.assertEqual(self.ann.curl("http://www.ourclub.localhost:8055/").text, "hello\n")
                # `put_back` has written the node key again, as a copy does.
                self.assertNotRegex(self.notices(), "djdns repair")
                self.ann.run("backup", "--keys", "--force", "again.backup")
                self.restores("again.backup")

    def test_damaged_data_is_not_backed_up_unnoticed(self):
        for name, how, _ in self.each_damage("data"):
            with self.subTest(name=name, how=how):
                self.assertIn("127.0.0.1", self.ann.run("resolve", "localhost", "A"))
                done = self.ann.execute("djdns", "backup", "--keys", "--force", "again.backup", check=False)
                restored = self.restores("again.backup.incomplete" if done.returncode else "again.backup")
                self.assertTrue("warning" in done.stderr or "damaged" not in restored, done.stderr + restored)

    def test_a_restore_names_what_is_left(self):
        self.put_back()
        self.ann.start()
        self.ann.run("backup", "--no-keys", "plain.backup")
        self.ann.stop()
        steps = ["djdns share 9000 --at films.ourclub", "the keys of claimed names", "the keys and permissions of agents", "djdns autostart"]
        said, notices = self.restores("plain.backup"), self.notices("--data-dir", "new")
        for step in steps:
            self.assertIn(step, said)
            self.assertIn(step, notices)
        self.assertIn("djdns host ourclub", notices)
        self.ann.run("repair", "--from", "good.backup", "--data-dir", "new")
        self.assertIn("djdns name claim --page homelab", self.notices("--data-dir", "new"))
        self.ann.run("repair", "--dismiss", "--data-dir", "new")
        self.assertNotIn("djdns share", self.notices("--data-dir", "new"))


lab.main()
