"""Several machines of one member: services, relays, work while apart, removal, and the console.

With DJDNS_RELEASED=PROGRAM, a node of a released version takes part in one more test.
"""

import http.server
import os
import pathlib
import re
import shutil
import subprocess
import threading
import unittest

import lab
from nodes import ROOT
from people import Person

FILMS = "http://films.ourclub.localhost:8055/"
KEYS = ".config/djdns/keys"


class Films(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"film" * 50_000)

    def log_message(self, *_):
        pass


def machines(home):
    """Whether each machine seals, by its name."""
    return {machine["name"]: machine["seals"] for club in home.json("machines") for machine in club["machines"]}


def seat(home, key, club="ourclub"):
    return next(row for row in home.json("page", "participants", club) if row["key"] == key)


def states(home, club="ourclub"):
    return {row["id"]: row["state"] for row in home.json("proposals", club, "--all")["operations"]}


def copy_key(club, source, target):
    """Gives a second machine the club and the key of a member."""
    club.follow(target)
    (target.folder / KEYS).mkdir(mode=0o700, parents=True, exist_ok=True)
    shutil.copy(source.folder / KEYS / f"{source.name}.key", target.folder / KEYS)
    lab.wait_for(lambda: True in machines(target).values(), "the member's presence")


class Machines(lab.Test):
    """Ann has a laptop and a second machine. Ben's service reaches the second machine only through the relay of the box."""

    @classmethod
    def setUpClass(cls):
        cls.box, cls.ann = lab.Home("box"), lab.Home("ann")
        cls.ben, cls.second = lab.Home("ben", "symmetric"), lab.Home("second", "symmetric")
        cls.club = lab.Club("ourclub", cls.box, cls.ann, cls.ben)
        cls.key = cls.ann.json("machines")[0]["participant"]
        with cls.ben.network():
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 8096), Films)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.club.approve(cls.ben.run("share", 8096, "--at", "films.ourclub"), cls.ben)
        copy_key(cls.club, cls.ann, cls.second)

    def opens(self, home, status):
        lab.wait_for(lambda: home.curl(FILMS).status == status, f"status {status} at {home.name}'s")

    def everywhere(self, condition, what):
        for home in (self.box, self.ann, self.ben, self.second):
            lab.wait_for(lambda: condition(home), f"{what} at {home.name}'s")

    def test_a_second_machine_opens_services_and_does_not_seal(self):
        self.opens(self.second, 403)
        self.assertIn("djdns machines add ourclub", self.second.run("machines"))
        self.assertIn("Your machine linux-pc makes changes final", self.second.run("machines", "add", "--name", "kitchen"))
        self.opens(self.second, 200)
        self.assertEqual(machines(self.second), {"linux-pc": True, "kitchen": False})
        self.assertEqual(seat(self.ben, self.key)["node"], self.ann.peers()["node"])

    def test_it_counts_as_the_clubs_for_relays(self):
        def own_bytes(home):
            return float(re.search(r'forwarded_bytes_total\{nodes="own"\} (\S+)', home.curl("http://127.0.0.1:8053/metrics").text)[1])

        def is_counted():
            before = own_bytes(self.box) + own_bytes(self.ann)
            return self.second.curl(FILMS).status == 200 and own_bytes(self.box) + own_bytes(self.ann) - before > 200_000

        lab.wait_for(is_counted, "a download that counts as the club's")

    def test_machines_that_are_apart_lose_nothing(self):
        ann, second, box = self.ann, self.second, self.box.peers()["node"]
        ben = self.ben.json("machines")[0]["participant"]
        votes = [self.ben.run("set", "--page", "ourclub", f"ben{n}", "A", "192.0.2.1", "-q") for n in range(3)]
        self.everywhere(lambda home: set(votes) <= states(home).keys(), "Ben's proposals")
        ann.run("vote", "ourclub", votes[2])
        self.everywhere(lambda home: states(home)[votes[2]] == "sealed", "Ann's vote")
        # Both clocks are behind Ann's last statements, so each machine would take the last sequence plus one.
        clock = ann.folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", clock, ROOT / "tests/support/clock.c"], check=True)
        (ann.folder / "behind").write_text("-300")
        behind = {"LD_PRELOAD": str(clock), "DJDNS_TEST_CLOCK": str(ann.folder / "behind")}
        ann.stop()
        second.stop()
        proposals = []
        for home, vote in zip((ann, second), votes):
            home.run("vote", "ourclub", vote, env=behind)
            proposals += [home.run("set", "--page", "ourclub", f"{home.name}{n}", "A", "192.0.2.2", "-q", env=behind) for n in range(3)]
        ann.run("host", "ourclub", "--node", box, env=behind)
        second.run("delegate", "ourclub", "--to", ben, env=behind)
        watchers = [home.spawn("djdns", "watch", "--no-desktop", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for home in (ann, second)]
        ann.start()
        second.start()
        # Only Ben's machine is asked at first: `djdns watch` has to merge without a command of Ann.
        is_merged = lambda home: (row := seat(home, self.key))["voting_node"] == box and len(row["away"]) == 1
        lab.wait_for(lambda: is_merged(self.ben), "both settings")
        # Both machines may merge at once, and the later presence may need another merge.
        self.everywhere(is_merged, "both settings")
        for watcher in watchers:
            watcher.terminate()
        self.everywhere(lambda home: all(states(home).get(vote) == "sealed" for vote in votes), "both votes")
        self.everywhere(lambda home: all(states(home).get(one) in ("open", "ratified", "sealed") for one in proposals), "all proposals")
        self.everywhere(lambda home: seat(home, self.key)["contradiction"] is None, "no evidence")
        second.run("delegate", "ourclub", "--back")

    def test_the_box_takes_nothing_from_the_laptop(self):
        self.assertEqual(machines(self.ann), {"linux-pc": False, "kitchen": False, "always-on": True})
        self.opens(self.ann, 200)
        fay = lab.Home("fay")
        fay.run("key", "new", "fay")
        self.club.fetch(fay)
        request = fay.run("request", "ourclub", "set", "fay", "A", "192.0.2.6", "-q")
        lab.wait_for(lambda: request in self.ann.run("requests", "ourclub", "--json"), "Fay's request on Ann's laptop")
        fay.stop()

    def test_a_removed_machine_does_not_come_back(self):
        self.second.stop()
        self.assertIn("Your key is not revoked", self.ann.run("machines", "remove", "Kitchen"))
        self.ann.stop()
        self.second.run("machines", "add", "--name", "stale")
        self.second.start()
        self.ann.start()
        lab.wait_for(lambda: "stale" not in machines(self.ann) and "stale" not in machines(self.second), "the merge")
        self.assertEqual(machines(self.second), {"linux-pc": False, "always-on": True})
        self.opens(self.second, 403)

    def test_the_console_adds_and_removes(self):
        ann = Person(self.second, width=390)
        ann.go(f"page?id={self.club.id}&show=people")
        ann.sees("Your machines", "This machine is not listed")
        ann.type("Name of this machine", "attic")
        ann.click("Add this machine")
        ann.sees("This is your machine attic in ourclub.")
        ann.go(f"page?id={self.club.id}&show=people")
        ann.click("Actions for you")
        ann.click("Your machines")
        ann.sees("attic This machine Votes and opens services")
        self.opens(self.second, 200)
        ann.click("Remove linux-pc")
        self.assertEqual(ann.faults(), [])
        ann.screenshot("own-machines")
        ann.click("It is lost or stolen")
        ann.click("Remove the machine")
        ann.sees("You removed linux-pc from your machines in ourclub.", "Your key is not revoked")
        ann.click("Replace my key")
        ann.click("Yes, go on")
        ann.sees("You proposed to replace your key in ourclub.")
        self.opens(self.ann, 403)


class Passphrase(lab.Test):
    def test_a_merge_waits_for_the_passphrase(self):
        dan, other = lab.Home("dan"), lab.Home("other")
        for home in (dan, other):
            home.environment["DJDNS_PASSPHRASE"] = "secret"
        dan.run("key", "new", "dan", "--passphrase")
        club = lab.Club("locked", dan)
        copy_key(club, dan, other)
        dan.stop()
        other.run("machines", "add", "--name", "kitchen")
        other.stop()
        dan.run("machines", "add", "--name", "desk")
        del other.environment["DJDNS_PASSPHRASE"]
        dan.start()
        other.start()
        lab.wait_for(lambda: "Run `djdns machines` to keep" in other.execute("djdns", "page", "list").stderr, "the note")
        person = Person(other)
        person.go(f"page?id={club.id}&show=people")
        person.type("Passphrase of dan", "secret", near="while they were apart")
        person.click("Keep the changes of both")
        person.sees("The changes of all your machines are kept.")
        lab.wait_for(lambda: machines(dan) == {"desk": True, "kitchen": False}, "both names")


@unittest.skipUnless(os.environ.get("DJDNS_RELEASED"), "DJDNS_RELEASED names no program")
class Released(lab.Test):
    def test_a_released_node_seals_a_list_of_machines(self):
        new, old, second = lab.Home("new"), lab.Home("old", serve=None), lab.Home("further")
        (old.folder / "djdns").symlink_to(pathlib.Path(os.environ["DJDNS_RELEASED"]).resolve())
        old.environment["PATH"] = f"{old.folder}:{old.environment['PATH']}"
        old.start()
        club = lab.Club("mixed", new, old)
        copy_key(club, new, second)
        second.run("machines", "add", "--name", "kitchen")
        proposal = second.run("set", "--page", "mixed", "www", "A", "192.0.2.1", "-q")
        lab.wait_for(lambda: old.execute("djdns", "vote", "mixed", proposal, check=False).returncode == 0, "the old node's vote")
        for home in (new, old, second):
            lab.wait_for(lambda: states(home, "mixed").get(proposal) == "sealed", f"the seal at {home.name}")
        self.assertIn("kitchen", machines(new))
        lab.wait_for(lambda: len({home.json("page", "show", "mixed")["state_root"] for home in (new, old, second)}) == 1, "one state")
        old.run("page", "verify", "mixed", "--full")


lab.main()
