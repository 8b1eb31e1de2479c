"""What a removal or a renewal closes without a further command: the member's names, visits to her machine, and her pass.

DJDNS_RELEASED names the program of the released version, beside which a pass has to be safe too.
"""

import os
import pathlib
import re
import subprocess
import unittest

import lab

CLUB = "ourclub"
RELEASED = os.environ.get("DJDNS_RELEASED")


def works(home, *words):
    return home.execute("djdns", *words, check=False).returncode == 0


class Homes(lab.Test):
    def home(self, name, config="", is_released=False):
        """A home whose web server on port 9000 responds with the home's name."""
        home = lab.Home(name, serve=None)
        (home.folder / "index.html").write_text(name)
        home.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        (home.folder / ".config/djdns").mkdir(parents=True, exist_ok=True)
        (home.folder / ".config/djdns/djdns.toml").write_text(config)
        if is_released:
            (home.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
            home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"
        home.start()
        self.addCleanup(lambda: home.daemon.poll() is None and home.stop())
        return home

    def found(self, *homes):
        club = lab.Club(CLUB, *homes)
        lab.wait_for(lambda: all(seat["node"] for seat in homes[0].json("page", "participants", CLUB)), "the machines")
        return club

    def settle(self, *voters):
        """The voters approve what is open, until it is final."""

        def are_done():
            rows = [(home, row) for home in voters for kind in ("operations", "batches") for row in home.json("proposals", CLUB)[kind]]
            for home, row in rows:
                if row.get("state", "open") == "open":
                    works(home, "vote", CLUB, row["id"])
            return not rows

        lab.wait_for(are_done, "the changes to become final", pause=0.5)


class Removal(Homes):
    """Eve has a claimed name and a service. Ann has given a further name to Eve's machine, so no one is sure whose that is."""

    def setUp(self):
        self.ann, self.ben, self.dan, self.eve = (self.home(name) for name in ("ann", "ben", "dan", "eve"))
        self.found(self.ann, self.ben, self.dan, self.eve)
        self.ann.run("set", "--page", CLUB, "wiki", "SERVICE", self.eve.json("peers")["node"])
        self.settle(self.ann, self.ben, self.dan, self.eve)
        self.eve.run("share", "9000", "--at", f"wiki.{CLUB}", "--public")
        self.eve.run("share", "9000", "--at", f"photos.{CLUB}", "--public")
        self.eve.run("name", "claim", f"nas.{CLUB}")
        self.settle(self.eve, self.ann, self.ben, self.dan)
        for name in "wiki", "photos":
            lab.wait_for(lambda name=name: self.visit(name).text == "eve", f"a visit to {name}")

    def visit(self, name):
        return self.ann.curl(f"http://{name}.{CLUB}.localhost:8055/", "-m", "5")

    def names(self):
        """`page` commands sign nothing."""
        return set(re.findall(r"^(?:;djdns )?(wiki|photos|nas)\b", self.ann.run("page", "export", CLUB), re.M))

    def vote(self, home, removal):
        lab.wait_for(lambda: works(home, "vote", CLUB, removal), f"{home.name}'s vote")

    def wait_for_removal(self):
        lab.wait_for(lambda: len(self.ann.json("page", "participants", CLUB)) == 3, "the removal")

    def test_the_votes_end_her_names_also_after_a_restart(self):
        removal = self.ann.run("people", "remove", "eve", "-q")
        lab.wait_for(lambda: re.search(r"also ends what eve holds: .*nas\.ourclub.*photos\.ourclub", " ".join(self.ben.run("inbox").split())), "ben's card")
        self.vote(self.ben, removal)
        for home in self.ann, self.ben:
            home.stop()
            home.start()
        self.assertEqual(self.names(), {"wiki", "photos", "nas"})

        self.vote(self.dan, removal)
        self.wait_for_removal()
        self.assertIn("former member", self.visit("wiki").text)
        lab.wait_for(lambda: self.names() == {"wiki"}, "the end of her names")
        self.assertEqual([seat["contradiction"] for seat in self.ben.json("page", "show", CLUB)["roster"]], [None] * 3)

        self.ann.run("set", "--page", CLUB, "wiki", "TXT", "stays")
        self.settle(self.ann, self.ben)
        lab.wait_for(lambda: self.visit("wiki").text == "eve", "the service that the members have kept")

    def test_kept_grants_stay_open(self):
        removal = self.ann.run("people", "remove", "eve", "--keep-grants", "-q")
        self.vote(self.ben, removal)
        self.vote(self.dan, removal)
        self.wait_for_removal()
        self.assertEqual(self.visit("photos").text, "eve")
        self.assertEqual(self.ann.json("proposals", CLUB)["operations"], [])
        self.assertEqual(self.names(), {"wiki", "photos", "nas"})


class Renewal(Homes):
    """Ben shares a service through a gateway without a vote. The club is renewed without Dan, and the gateway switches last."""

    def begin(self, released=None):
        config = f'[gateway]\ndomain = "club.example"\npages = ["{CLUB}"]\nlisten = "127.0.0.1:8400"\n'
        self.ann, self.dan = self.home("ann"), self.home("dan")
        self.ben, self.server = self.home("ben", is_released=released == "ben"), self.home("server", config, released == "server")
        self.found(self.ann, self.ben, self.dan).follow(self.server)
        self.ben.run("share", "9000", "--at", f"films.{CLUB}", "--gateway", f"club.example={self.server.json('peers')['node']}")
        self.settle(self.ben, self.ann)

        self.passes = {home: re.search(r"#(\w+)", home.run("gateway", "pass", "club.example"))[1] for home in (self.ann, self.dan)}
        for home in self.passes:
            lab.wait_for(lambda home=home: self.opens(home), f"{home.name}'s visit")

    def opens(self, home):
        cookie = f"Cookie: __Secure-djdns-pass={self.passes[home]}"
        headers = f"Host: films.{CLUB}.club.example", "X-Forwarded-For: 192.0.2.200", "X-Forwarded-Proto: https", cookie
        return self.server.curl("http://127.0.0.1:8400/", "-m", "5", *(word for header in headers for word in ("-H", header))).text == "ben"

    def renew(self):
        self.dan.stop()
        self.new = self.ann.json("page", "renew", CLUB, "--without", "dan", "--yes")["page_id"]
        self.switch(self.ben)

    def switch(self, home):
        lab.wait_for(lambda: works(home, "page", "switch", CLUB, self.new, "--yes", "--replace"), f"{home.name}'s switch")

    def test_the_sharing_machine_checks_the_pass(self):
        self.begin()
        self.renew()
        self.assertFalse(self.opens(self.dan))
        lab.wait_for(lambda: self.opens(self.ann), "ann's visit")

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
    def test_a_released_gateway_opens_nothing_until_it_switches(self):
        self.begin("server")
        self.renew()
        self.assertFalse(self.opens(self.dan))

        self.switch(self.server)
        lab.wait_for(lambda: self.opens(self.ann), "ann's visit")
        self.assertFalse(self.opens(self.dan))

    @unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
    def test_a_released_sharing_machine_still_takes_passes(self):
        self.begin("ben")
        self.assertTrue(self.opens(self.ann))


lab.main()
