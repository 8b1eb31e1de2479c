"""Lending a seat with the vote: the offer, the consent, the way back, newcomers, and a delegate who goes.

With DJDNS_RELEASED=PROGRAM, the node that borrows a seat in the last story has a released version.
"""

import os
import pathlib
import subprocess
import unittest

import lab
from laptops import WEEK
from people import Person
from seats import CLUB, Calendar, Member, found


def node(member):
    return member.json("peers")["node"]


def signer(reader, member):
    return reader.roster()[member.key]["voting_node"]


class Seats(lab.Test):
    """Ann has a home with four more members. Ben, Cleo and Dan have their own homes, and Zed never chooses a machine."""

    @classmethod
    def setUpClass(cls):
        cls.calendar = Calendar()
        cls.ann, cls.ben, cls.cleo, cls.dan = (Member(name, cls.calendar.home(name)) for name in ("ann", "ben", "cleo", "dan"))
        cls.others = [Member(name, cls.ann.home) for name in ("eve", "fay", "gus", "hal")]
        cls.zed = Member("zed", cls.ann.home)
        cls.hosts = [cls.ann, cls.ben, cls.cleo, cls.dan, *cls.others]

        found([*cls.hosts, cls.zed], "--param", "seal_interval=1")
        for member in cls.hosts:
            member.run("host", CLUB)
        cls.settle()

    @classmethod
    def settle(cls):
        """Waits until the presences are sealed, which the seal of a later change shows."""
        cls.changes = getattr(cls, "changes", 0) + 1
        proposal = cls.ann.run("set", "--page", CLUB, f"name{cls.changes}", "A", "192.0.2.1", "-q")
        for member in cls.others[:2]:
            member.vote(proposal)
        for member in (cls.ann, cls.ben, cls.cleo, cls.dan):
            if member.home.daemon and member.home.daemon.poll() is None:
                lab.wait_for(lambda member=member: member.json("page", "show", CLUB)["entries"] == cls.changes, f"a seal at {member.name}'s")

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def approve_all(self):
        for row in self.ann.json("proposals", CLUB)["operations"]:
            for member in (self.ann, *self.others, self.cleo, self.dan):
                member.vote(row["id"])
        lab.wait_for(lambda: not self.ann.json("proposals", CLUB)["operations"], "the seal")

    def test_a_script_lends_only_the_vote(self):
        self.assertIn("still has to sign", self.cleo.says("delegate", CLUB, "--to", "ben"))
        self.assertEqual(self.cleo.roster()[self.cleo.key]["node"], node(self.cleo))

    def test_a_seat_needs_a_node_to_go_to(self):
        self.assertIn("has not chosen a machine", self.cleo.says("delegate", CLUB, "--to", self.zed.key, "--seat"))
        self.assertIn("on a machine of yours", self.ann.says("delegate", CLUB, "--to", "eve", "--seat"))

    def test_yes_asks_nothing_and_keeps_the_seat(self):
        self.assertIn("your machine still has to sign", self.cleo.types([], "delegate", CLUB, "--to", "ben", "--yes"))

    def test_a_terminal_offers_the_seat(self):
        screen = self.cleo.types(["y"], "delegate", CLUB, "--to", "dan=40", "--to", "ben=60")
        for words in ("more trust than a vote", "ben's machine would sign for 2 seats", "Keep your machine on"):
            self.assertIn(words, screen)

        self.cleo.sees("your seat is lent to ben: this machine may go off")
        self.ben.sees("this machine signs for 1 lent seat")
        self.assertIn("all is well", self.ben.says("status"))

    def test_the_loan_gives_no_other_right(self):
        server = "import http.server as h\nclass H(h.BaseHTTPRequestHandler):\n def do_GET(s): s.send_response(200); s.end_headers(); " \
                 "s.wfile.write(str(s.headers['Djdns-Member']).encode())\nh.HTTPServer(('127.0.0.1', 9000), H).serve_forever()"
        self.ann.home.spawn("python3", "-c", server, stderr=subprocess.DEVNULL)
        self.ann.run("share", "http://127.0.0.1:9000", "--at", f"app.{CLUB}")
        self.approve_all()
        type(self).changes += 1

        for member in (self.ben, self.cleo):
            lab.wait_for(lambda member=member: member.home.curl(f"http://app.{CLUB}.localhost:8055/").text == member.key, member.name)
        self.assertEqual([machine["node"] for machine in self.cleo.json("machines")[0]["machines"]], [node(self.cleo)])

    def test_a_loan_above_30_percent_needs_consent(self):
        refusal = self.dan.says("delegate", CLUB, "--to", "cleo", "--seat", "--yes")
        self.assertIn("ben's machine would sign for 3 seats (33.33 %)", refusal)
        self.assertIn("--allow-concentration", refusal)
        self.assertIn("--allow-concentration", self.dan.types([], "delegate", CLUB, "--to", "cleo", "--seat", "--yes"))
        questions = self.dan.types(["y", "y", "n"], "delegate", CLUB, "--to", "cleo")
        self.assertIn("Lend your seat all the same?", questions)
        self.assertEqual(questions.split("all the same?")[0].count("would sign for 3 seats"), 1)
        self.assertEqual(self.dan.roster()[self.dan.key]["away"], [])

        self.dan.run("delegate", CLUB, "--to", "cleo", "--seat", "--allow-concentration", "--yes")
        self.ann.sees("ben's machine signs for 3 seats (33.33 %), enough to stall ourclub")

    def test_the_page_seals_while_the_lenders_are_off(self):
        self.dan.sees("this machine may go off")
        self.cleo.home.stop(), self.dan.home.stop()
        self.settle()
        self.cleo.home.start(), self.dan.home.start()
        self.settle()

    def test_the_console_takes_the_seat_back(self):
        dan = Person(self.dan.home, width=390)
        dan.go("page?id=ourclub&show=people")
        dan.sees("this machine may go off", "enough to stall ourclub", "Seat lent")
        self.assertEqual(dan.faults(), [])
        dan.click("Take my seat and vote back")
        dan.leave()

        self.assertEqual(self.dan.roster()[self.dan.key]["away"], [])
        lab.wait_for(lambda: signer(self.ann, self.dan) == node(self.dan), "the seat's return")

    def test_the_seat_returns_after_the_end(self):
        self.settle()
        self.dan.run("delegate", CLUB, "--to", "ann", "--seat", "--allow-concentration", "--until", "1d", "--yes")
        self.dan.sees("this machine may go off")
        self.dan.home.stop()

        self.calendar.pass_offline(5 * WEEK)
        # The seal that ends the loan would expire a proposal that is made while this seal is decided.
        lab.wait_for(lambda: not self.ann.roster()[self.dan.key]["away"], "the end of the vote's loan")
        self.settle()
        self.assertEqual(signer(self.ann, self.dan), node(self.ann))

        self.dan.home.start()
        lab.wait_for(lambda: self.dan.says("status") and signer(self.ann, self.dan) == node(self.dan), "the seat's return")
        self.assertNotIn("lost one", self.ann.says("--details", "page", "history", CLUB))

    def test_a_delegate_sees_what_would_remain(self):
        for member in (self.ann, self.ben):
            member.sees("cannot afford to lose another member")

        screen = self.ben.types(["n", "n"], "delegate", CLUB, "--to", "ann")
        self.assertIn("1 vote and 1 seat are lent to ben", screen)
        self.assertIn("the lent seats stay on the machine", screen)
        self.assertEqual(self.ben.roster()[self.ben.key]["away"], [])

        screen = self.ben.types(["n", "n"], "people", "leave")
        self.assertIn("of the votes and 75 % of the seats would remain", screen)
        self.assertEqual(self.ben.json("proposals", CLUB)["operations"], [])

    def test_a_removal_of_several_shows_it_too(self):
        for words in (("people", "remove", "ben", "dan"), ("propose", CLUB, "participant", "remove", self.ben.key, self.dan.key)):
            self.assertIn("1 vote and 1 seat are lent to these members", self.ann.types(["n", "n"], *words))
        self.assertIn("1 vanished member", self.ann.types(["n"], "people", "prune"))
        self.assertEqual(self.ann.json("proposals", CLUB)["operations"], [])

    def test_a_new_name_leaves_the_seat_lent(self):
        self.assertEqual(self.cleo.json("host", CLUB, "--name", "cleo")["seat_lent_to"], self.ben.key)

    def test_the_vanished_are_removed_first(self):
        self.assertIn("you proposed to remove 1 vanished member", self.ann.types(["y"], "people", "remove", "ben"))
        self.approve_all()
        self.assertEqual(set(self.ann.roster()), {member.key for member in self.hosts})
        self.assertIn("no member has vanished", self.ann.says("people", "prune"))

    def test_a_removed_delegate_keeps_only_the_seat(self):
        ann = Person(self.ann.home, width=390)
        ann.go("page?id=ourclub&show=people")
        ann.click("Actions for ben")
        ann.click("Remove ben")
        ann.click("Propose the removal")
        ann.sees("of the seats would remain")
        self.assertEqual(ann.faults(), [])
        ann.click("Yes, go on")
        ann.sees("You proposed")
        ann.leave()

        lab.wait_for(lambda: "of the seats would remain" in self.dan.says("inbox"), "the voter's note")
        self.approve_all()
        self.cleo.sees("is still lent to ben, who is no longer a member")
        self.ann.sees("a machine that no member has any more signs for 1 lent seat")
        self.assertNotEqual(self.ben.home.curl(f"http://app.{CLUB}.localhost:8055/").status, 200)

        self.cleo.run("delegate", CLUB, "--back")
        lab.wait_for(lambda: "lent seat" not in self.ann.says("status"), "the seat's return")

    def join(self, name, ask):
        """`ask` sends the request from a new home. Returns the newcomer after her first presence."""
        newcomer = Member(name, self.calendar.home(name))
        ask(newcomer, self.ann.run("page", "invite", CLUB))
        lab.wait_for(lambda: self.ann.json("admit", CLUB)["waiting"], "the request")
        self.ann.run("admit", CLUB, name)
        self.approve_all()
        return newcomer

    def test_a_newcomer_lends_in_the_console(self):
        def ask(newcomer, line):
            self.person = Person(newcomer.home, width=390)
            self.person.go("join")
            self.person.type("Invitation", line)
            self.person.click("Lend my vote and seat")
            self.person.type("Lend to", "dan")
            self.assertEqual(self.person.faults(), [])
            self.person.click("Join", near="I have a recovery code")

        ida = self.join("ida", ask)
        self.person.sees("Your vote and your seat are lent")
        self.person.leave()
        ida.sees("your seat is lent to dan: this machine may go off")
        ida.home.stop()

    def test_a_newcomer_is_told_of_a_failed_loan(self):
        jon = self.join("jon", lambda jon, line: jon.run("join", line, "--lend-to", "ann"))
        lab.wait_for(lambda: jon.key in jon.roster(), "the admission")
        jon.run("status")
        if not jon.roster()[jon.key]["node"]:
            jon.run("host", CLUB)

        seat = jon.roster()[jon.key]
        self.assertEqual((seat["node"], seat["away"]), (node(jon), [[self.ann.key, 10000]]))
        jon.sees("was not lent to ann when you joined")
        jon.run("host", CLUB)
        self.assertNotIn("was not lent", jon.says("status"))


@unittest.skipUnless(os.environ.get("DJDNS_RELEASED"), "DJDNS_RELEASED names no program")
class Released(lab.Test):
    def test_a_released_node_signs_for_a_lent_seat(self):
        new, old = lab.Home("new"), lab.Home("old", serve=None)
        (old.folder / "djdns").symlink_to(pathlib.Path(os.environ["DJDNS_RELEASED"]).resolve())
        old.environment["PATH"] = f"{old.folder}:{old.environment['PATH']}"
        old.start()
        # These homes do not have the calendar's clock. As peers of the other stories, they would outvote its time.
        self.addCleanup(new.stop)
        self.addCleanup(old.stop)
        lab.Club("mixed", new, old)

        lend = "djdns", "delegate", "mixed", "--to", "old", "--seat", "--allow-concentration"
        lab.wait_for(lambda: new.execute(*lend, check=False).returncode == 0, "the loan")
        lab.wait_for(lambda: "this machine may go off" in new.run("status"), "the seal")
        self.assertIn("all is well", new.run("status"))
        old.run("page", "verify", "mixed", "--full")


lab.main()
