"""Ann and Ben renew their club without Dan and Eve. Everything works as before for them, and nothing for Eve, whose machine stays on."""

import io
import os
import re
import subprocess
import wave

import lab
import site_helpers
from people import Person

CLUB = "ourclub"
SECRET = "ZXhhbXBsZS1leGFtcGxlLWV4YW1wbGUtZXhhbXBsZS0="
SERVER = """dns = ["127.0.0.1:53"]
[gateway]
domain = "club.example"
pages = ["ourclub"]
listen = "127.0.0.1:8400"
[transfer]
key = "mirror"
secret-file = "mirror.key"
allow = ["127.0.0.1"]
"""


def works(home, *words):
    return home.execute("djdns", *words, check=False).returncode == 0


def says(home, *words):
    done = home.execute("djdns", *words, check=False)
    return done.stdout + done.stderr


def notices(home):
    return "\n".join(home.json("status", check=False)["notices"])


def visit(home, name):
    return home.curl(f"http://{name}.{CLUB}.localhost:8055/", "-m", "5")


def add_song(home, name):
    sound = io.BytesIO()
    with wave.open(sound, "wb") as track:
        track.setparams((1, 1, 8000, 0, "NONE", ""))
        track.writeframes(os.urandom(8000))
    (home.folder / f"{name}.wav").write_bytes(sound.getvalue())
    home.run("track", "add", f"{name}.wav", "--page", CLUB)
    return site_helpers.sha256(sound.getvalue()).hex()


def has_song(home, content):
    return (site_helpers.parts_of(home).parent / "content" / content[:2] / content).exists()


class CarryOver(lab.Test):
    """Ben has a second laptop, and a box that seals for him. The server is a gateway and a primary. Zoe owns two names."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.dan, cls.eve, cls.box, cls.laptop, cls.zoe = map(lab.Home, ("ann", "ben", "dan", "eve", "box", "laptop", "zoe"))
        ann, ben, eve = cls.ann, cls.ben, cls.eve
        cls.server = lab.Home("server", serve=None)
        config = cls.server.folder / ".config/djdns"
        config.mkdir(parents=True)
        (config / "djdns.toml").write_text(SERVER)
        (config / "mirror.key").write_text(SECRET)
        (config / "mirror.key").chmod(0o600)
        cls.server.start()

        cls.club = lab.Club(CLUB, ann, ben, cls.dan, eve)
        for home in cls.box, cls.server, cls.zoe:
            cls.club.follow(home)
        cls.keys = {home.name: home.json("key", "list")[0]["key"] for home in (ben, eve)}
        cls.keys["zoe"] = cls.zoe.json("key", "new", "zoe")["key"]
        cls.nodes = {home.name: home.json("peers")["node"] for home in (ben, cls.box, cls.laptop, cls.server)}

        (ben.folder / "index.html").write_text("our films")
        ben.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        ben.run("share", "9000", "--at", f"films.{CLUB}", "--gateway", f"club.example={cls.nodes['server']}")
        ben.run("name", "claim", f"nas.{CLUB}")
        ben.run("track", "keep", CLUB, "--copies", "8")
        eve.run("name", "claim", f"eves.{CLUB}")

        (ann.folder / "bin").mkdir()
        (ann.folder / "bin/work").write_text("#!/bin/sh\necho done\n")
        (ann.folder / "bin/work").chmod(0o755)
        agent = "--page", CLUB, "--run", "bin/work", "--capability"
        ann.run("agent", "new", "worker", *agent, "work", "--only-from", "participants")
        ann.run("agent", "new", "printer", *agent, "print", "--only-from", cls.keys["ben"], "--only-from", cls.keys["eve"])
        ann.run("site", "publish", site_helpers.folder_of(ann, {"index.html": b"our site"}), f"www.{CLUB}")
        cls.song = add_song(ann, "first")
        cls.approve_all(ann, ben, cls.dan)

        for name in "shop", "blog":
            request = cls.zoe.run("request", CLUB, "set", name, "A", "192.0.2.1", "-q")
            lab.wait_for(lambda request=request: works(ann, "propose", CLUB, "--from-request", request), "zoe's request")
        cls.approve_all(ann, ben)
        ben.run("page", "follow", CLUB, "--max-size", "500M")
        cls.zoe.run("page", "follow", CLUB, "--max-size", "400M")

        cls.laptop.run("join", ann.run("page", "invite", CLUB), "--only-follow")
        cls.laptop.run("key", "import", "ben", "-", input=ben.run("key", "export", "ben"))
        cls.laptop.run("machines", "add", CLUB, "--name", "travel")
        lab.wait_for(lambda: "travel" in says(ben, "machines"), "the second laptop")
        ben.run("host", CLUB, "--node", cls.nodes["box"], "--name", "Big Ben")
        lab.wait_for(lambda: cls.seat()["voting_node"] == cls.nodes["box"], "the box to seal")

        cls.passes = {home.name: re.search(r"#(\w+)", home.run("gateway", "pass", "club.example"))[1] for home in (ben, eve)}
        for home in ann, ben:
            with open(home.folder / "watch.log", "a") as log:
                home.spawn("djdns", "watch", "--no-desktop", "--approve-owners", CLUB, stdout=subprocess.DEVNULL, stderr=log)

    @classmethod
    def approve_all(cls, *voters):
        def are_done():
            lists = {home: home.json("proposals", CLUB) for home in voters}
            pending = {home: rows["operations"] + rows["batches"] for home, rows in lists.items()}
            for home, rows in pending.items():
                for row in rows:
                    if row.get("state", "open") == "open":
                        works(home, "vote", CLUB, row["id"])
            return not any(pending.values())

        lab.wait_for(are_done, "the changes to become final", pause=0.5)

    @classmethod
    def seat(cls):
        return next(seat for seat in cls.ann.json("page", "participants", CLUB) if seat["key"] == cls.keys["ben"])

    def opens_with_pass(self, name):
        headers = f"Host: films.{CLUB}.club.example", "X-Forwarded-For: 192.0.2.200", "X-Forwarded-Proto: https"
        headers += (f"Cookie: __Secure-djdns-pass={self.passes[name]}",)
        return self.server.curl("http://127.0.0.1:8400/", "-m", "5", *(word for header in headers for word in ("-H", header))).text == "our films"

    def transfer(self):
        """The serial and the text of the zone that a secondary gets."""
        zone = self.server.execute("dig", "-y", f"hmac-sha256:mirror:{SECRET}", "@127.0.0.1", CLUB, "AXFR").stdout
        soa = re.search(r"SOA\s+\S+ \S+ (\d+)", zone)
        return soa and int(soa[1]), zone

    def does_task(self, home, capability):
        agent = {"work": "worker", "print": "printer"}[capability]
        return home.run("agent", "ask", capability, "--to", f"{agent}.{CLUB}", "--within", "8s", check=False) == "done"

    def switch(self, home, *options):
        """Returns what the command says."""
        lab.wait_for(lambda: self.new[:8] in says(home, "page", "successors", self.club.id), f"the endorsement at {home.name}'s")
        done = home.execute("djdns", "page", "switch", self.club.id, self.new, "--yes", *options)
        return done.stdout + done.stderr

    def test_eve_has_access_before(self):
        lab.wait_for(lambda: visit(self.eve, "films").text == "our films", "the service")
        lab.wait_for(lambda: self.opens_with_pass("eve"), "her pass")
        for capability in "work", "print":
            lab.wait_for(lambda capability=capability: self.does_task(self.eve, capability), capability)
        self.assertEqual(visit(self.ann, "www").text, "our site")

        # The key that owns the blog asks to hand it over, as after a theft.
        self.zoe.run("request", CLUB, "hand-over", "blog", self.keys["eve"])
        for home in self.ann, self.ben:
            lab.wait_for(lambda home=home: "it hands a name over" in (home.folder / "watch.log").read_text(), "the rule")
        type(self).serial = self.transfer()[0]

    def test_the_renewal_says_what_moves(self):
        self.dan.stop()
        done = self.ann.execute("djdns", "page", "renew", CLUB, "--without", "dan", "--without", "eve")
        type(self).new = done.stdout.split()[0]
        for words in "the agent worker", "the sites that were published here", "1 undecided request":
            self.assertIn(words, done.stderr)

        said = self.switch(self.ben)
        for words in "the service films.ourclub", "the copies of music", "the follow settings":
            self.assertIn(words, said)
        self.assertEqual(self.ben.json("page", "follow", CLUB)["bytes_max"], self.ben.json("page", "follow", self.club.id)["bytes_max"])

    def test_the_service_of_a_member_who_has_not_switched_opens(self):
        lab.wait_for(lambda: visit(self.ann, "films").text == "our films", "ben's service")

    def test_a_repetition_moves_nothing(self):
        self.ben.run("page", "follow", CLUB, "--max-size", "none")
        self.assertEqual(self.ben.json("page", "carry-over", self.club.id, CLUB)["moved"], [])
        self.assertIsNone(self.ben.json("page", "follow", CLUB)["bytes_max"])
        self.assertIn("does not lead to the new page", says(self.ben, "page", "carry-over", CLUB, self.club.id))

    def test_ben_keeps_his_name_his_machines_and_his_sealer(self):
        lab.wait_for(lambda: self.seat()["node"] == self.nodes["box"], "the box as ben's sealer")
        self.assertIn("Big Ben", self.ann.run("people"))
        self.assertIn("travel", self.ben.run("machines", CLUB))

        self.ann.run("set", "--page", CLUB, "news", "A", "192.0.2.9")
        self.approve_all(self.ann, self.ben)

        self.switch(self.laptop)
        self.assertEqual(self.seat()["node"], self.nodes["box"])

    def test_the_service_opens_for_the_new_members_only(self):
        for home in self.ann, self.laptop:
            lab.wait_for(lambda home=home: visit(home, "films").text == "our films", f"the service at {home.name}'s")
        self.assertNotEqual(visit(self.eve, "films").status, 200)

    def test_the_agents_work_for_the_new_members_only(self):
        # A named person stands for her sealing machine.
        for capability, home in ("work", self.ben), ("print", self.box):
            lab.wait_for(lambda capability=capability, home=home: self.does_task(home, capability), capability)
            self.assertFalse(self.does_task(self.eve, capability))

    def test_the_gateway_and_the_secondaries_follow(self):
        self.switch(self.server, "--replace")
        lab.wait_for(lambda: self.opens_with_pass("ben"), "ben's pass")
        self.assertFalse(self.opens_with_pass("eve"))

        lab.wait_for(lambda: "192.0.2.9" in self.transfer()[1], "the new page in the zone")
        serial = self.transfer()[0]
        self.assertGreater(serial, self.serial)
        self.server.stop()
        self.server.start()
        lab.wait_for(lambda: self.transfer()[1].count("SOA") == 2, "a transfer after a restart")
        self.assertGreaterEqual(self.transfer()[0], serial)

    def test_the_site_stays_with_its_data_and_its_backup(self):
        response = visit(self.ann, "www")
        self.assertEqual(response.text, "our site")
        self.assertNotIn("clear-site-data", response.headers)

        self.ann.run("backup", "--no-keys", "ann.backup")
        self.assertRegex(self.ann.execute("tar", "tf", "ann.backup").stdout, r"sites/\w\w/")

    def test_the_music_is_kept(self):
        self.assertIn(self.song, self.ben.run("track", "list", "--json"))
        song = add_song(self.ann, "second")
        self.approve_all(self.ann, self.ben)
        lab.wait_for(lambda: has_song(self.ben, song), "ben's copy")

    def test_a_claimed_name_still_changes(self):
        secret = self.ben.json("name", "secret", f"nas.{CLUB}")
        url = f"http://{self.ben.json('status', check=False)['http']}/nic/update?hostname=nas.{CLUB}&myip=198.51.100.7"
        self.assertRegex(self.ben.curl(url, "-u", f"{secret['id']}:{secret['secret']}").text, "^good")
        lab.wait_for(lambda: "198.51.100.7" in says(self.ann, "resolve", f"nas.{CLUB}"), "the update")

    def test_an_invitation_carries_the_settings_too(self):
        self.zoe.run("join", self.ann.run("page", "invite", CLUB), "--only-follow", "--replace")
        following = self.zoe.json("page", "follow", CLUB)
        self.assertEqual(following["page_id"], self.new)
        self.assertIsNotNone(following["bytes_max"])

    def test_the_running_watchers_approve_owners_but_remember_a_theft(self):
        self.zoe.run("request", CLUB, "set", "shop", "A", "192.0.2.2")
        lab.wait_for(lambda: "192.0.2.2" in says(self.ann, "resolve", f"shop.{CLUB}"), "the approval by rule")

        request = self.zoe.run("request", CLUB, "set", "blog", "A", "192.0.2.66", "-q")
        lab.wait_for(lambda: f"{request[:8]} waits for a person" in (self.ann.folder / "watch.log").read_text(), "the rule")

    def test_what_eve_holds_is_named(self):
        self.assertRegex(says(self.ann, "status"), r"(?s)eve.* is no longer a member of ourclub, but still holds.*claimed name eves\.ourclub")
        self.assertNotIn("replaced page", notices(self.ben))

    def test_following_the_new_page_gives_eve_no_access(self):
        self.switch(self.eve, "--replace")
        self.assertNotEqual(visit(self.eve, "films").status, 200)

    def test_status_names_a_service_that_stayed_behind(self):
        self.ben.run("page", "join", CLUB, self.club.id, "--replace")
        self.assertIn("the service films.ourclub", notices(self.ben))
        self.assertIn("djdns page carry-over", notices(self.ben))

        ben = Person(self.ben, width=390)
        ben.click("Move them to the page in use")
        ben.sees("now belong to the page in use")
        self.assertEqual(ben.faults(), [])
        ben.leave()
        self.assertNotIn("replaced page", notices(self.ben))
        self.assertEqual(visit(self.ben, "films").text, "our films")


lab.main()
