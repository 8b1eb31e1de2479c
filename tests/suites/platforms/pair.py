"""The story of a machine of another platform behind a home router, and an x86-64 Linux machine. Both have default settings."""

import time

import story
from machines import Machine
from people import Person
from site_helpers import FILM, publish

# The Linux machine founds the first page, and the other machine founds the second.
PAGES = ("ourclub", "theirclub")


class Pair:
    platform = None

    @classmethod
    def setUpClass(cls):
        cls.linux, cls.other = cls.both = Machine("linux"), Machine(cls.platform, "filter")

    def assert_refused(self, reason, *words):
        """The command fails with one sentence, and at most one line of advice."""
        done = self.other.execute("djdns", *words, check=False)
        self.assertEqual((done.returncode, done.stdout), (1, ""), done.stderr)
        self.assertRegex(done.stderr, rf"\Adjdns: [^.\n]*{reason}[^.\n]*\n(.*\n)?\Z")

    def assert_range(self, machine, url, data):
        part = machine.get(url, "--range", "300000-300099")
        self.assertEqual((part.status, part.headers["content-range"]), (206, f"bytes 300000-300099/{len(data)}"))
        self.assertEqual(part.body, data[300_000:300_100])
        self.assertTrue(machine.get(url).body == data, f"{url} differs at {machine.name}'s")

    def test_each_founds_a_page_that_the_other_joins(self):
        story.found("ourclub", self.linux, self.other)
        story.found("theirclub", self.other, self.linux)
        for page in PAGES:
            story.wait_until_equal(page, *self.both)
        story.wait_for(lambda: self.other.json("peers")["in_dht"], "the DHT")

    def test_both_vote_seal_and_answer_dns(self):
        proposals = {}
        for page, people in zip(PAGES, (self.both, self.both[::-1])):
            story.change(page, *people, "set", "www", "A", "192.0.2.80")
            # The later tests do not wait a minute for each seal.
            proposals[page] = story.change(page, *people, "params", "seal_interval=1")
        for page, proposal in proposals.items():
            story.wait_until_sealed(page, proposal, *self.both)
            for machine in self.both:
                for transport in ("+notcp", "+tcp"):
                    self.assertEqual(machine.dig(f"www.{page}", transport), ["192.0.2.80"], (machine.name, transport))

    def test_other_names_go_to_the_resolver_of_the_system(self):
        self.assertEqual(self.other.dig("www.example.com"), ["192.0.2.250"])

    def test_a_seal_waits_until_the_machine_is_back(self):
        proposal = self.other.json("set", "--page", "ourclub", "www", "A", "192.0.2.81")["id"]
        story.wait_for(lambda: story.state("ourclub", self.linux, proposal), "the proposal")
        self.other.stop()
        self.linux.run("vote", "ourclub", proposal)
        # Three times the interval between seals.
        time.sleep(3)
        self.assertEqual(story.state("ourclub", self.linux, proposal), "ratified")
        self.other.start()
        story.wait_until_sealed("ourclub", proposal, *self.both)
        self.assertEqual(self.other.dig("www.ourclub"), ["192.0.2.81"])

    def test_each_serves_the_site_of_the_other(self):
        for author, reader in (self.both, self.both[::-1]):
            files = {"index.html": f"<title>{author.name}</title>".encode(), "Größe/film.mp4": FILM + author.name.encode()}
            story.approve("ourclub", reader, publish(author, files, f"{author.name}.ourclub")["operation"]["id"])
            site = f"http://{author.name}.ourclub.localhost:8055/"
            self.assertEqual(reader.get(site).body, files["index.html"])
            self.assert_range(reader, site + "Gr%C3%B6%C3%9Fe/film.mp4", files["Größe/film.mp4"])

    def test_each_plays_the_song_of_the_other(self):
        for author, listener in (self.both, self.both[::-1]):
            title = f"Grüße from {author.name}"
            album, song = author.write_song(title)
            story.approve("ourclub", listener, author.json("track", "add", album, "--page", "ourclub")["batches"][0])
            self.assert_range(listener, listener.song_url(title), song)

    def test_the_console_shows_the_page_and_casts_a_vote(self):
        proposal = self.linux.json("set", "--page", "ourclub", "wiki", "A", "192.0.2.82")["id"]
        person = Person(self.other)
        person.sees("ourclub", "theirclub")
        person.click("Votes")
        person.sees("192.0.2.82")
        person.click("Approve")
        story.wait_until_sealed("ourclub", proposal, self.linux)
        person.leave()

    def test_the_pages_survive_a_kill(self):
        self.other.daemon.kill()
        self.other.daemon.wait()
        self.other.start()
        for page in PAGES:
            self.other.run("page", "verify", page, "--full")
        self.assertEqual(self.other.dig("www.ourclub"), ["192.0.2.81"])

    def test_a_light_copy_follows_seals_and_answers_offline(self):
        page = self.linux.run("page", "create", "lexicon", "--participant", "linux", "--param", "seal_interval=1", "-q")
        self.linux.run("page", "join", "lexicon", page)
        self.linux.run("host", "lexicon")

        def change(address):
            story.wait_until_sealed("lexicon", self.linux.json("set", "--page", "lexicon", "www", "A", address)["id"], self.linux)

        change("192.0.2.83")
        self.other.run("page", "join", "lexicon", page, "--light")
        story.wait_for(lambda: self.other.dig("www.lexicon") == ["192.0.2.83"], "the answer of the light copy")
        change("192.0.2.84")
        # A new interval begins with a check for seals.
        self.other.run("page", "follow", "lexicon", "--every", "1h")
        story.wait_for(lambda: self.other.dig("www.lexicon") == ["192.0.2.84"], "the changed answer of the light copy")
        for machine in self.both:
            machine.stop()
        self.addCleanup(self.linux.start)
        self.other.start()
        self.assertEqual(self.other.dig("www.lexicon"), ["192.0.2.84"])
        self.assertIn("light copy", self.other.run("page", "list"))

    def test_keys_are_private(self):
        # Wine turns an access list into the mode of the Unix file. The entry for administrators becomes the group's bits.
        others = 0o007 if self.platform == "windows" else 0o077
        is_private = lambda path: path.stat().st_mode & others == 0
        key = self.other.file(self.other.json("key", "list")[0]["file"])
        data = self.other.file(self.other.json("status")["data_dir"])
        backup, exported, zone = (self.other.folder / name for name in ("backup", "exported.key", "public.zone"))
        self.other.run("backup", backup, "--keys")
        self.other.run("key", "export", self.platform, "-o", exported)
        self.other.run("page", "export", "ourclub", "-o", zone)
        for path in (key, key.parent, data, data / "node.key", backup, exported):
            self.assertTrue(is_private(path), f"{path} has the mode {path.stat().st_mode:o}")
        self.assertFalse(is_private(zone))
