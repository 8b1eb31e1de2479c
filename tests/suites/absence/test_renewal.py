"""A club of twelve loses five members at once, and continues with one command or click for each remaining member.

With DJDNS_RELEASED=PROGRAM, a node of a released version follows the club, and has to stay in step on both pages.
"""

import json
import os
import pathlib
import unittest

import lab
from laptops import WEEK, Laptop, Laptops
from people import Person

CLUB = "ourclub"
REMAINING = ["ann", "ben", "cleo", "dan", "eve", "fay", "gus"]
LOST = ["hal", "ida", "jon", "kim", "lea"]
RELEASED = os.environ.get("DJDNS_RELEASED")
needs_release = unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program, so no released node is checked")


def said(home, *words):
    """Both outputs of a command, in one line."""
    outcome = home.execute("djdns", *words, check=False)
    return " ".join((outcome.stdout + outcome.stderr).split())


def report(home, *words):
    outcome = home.execute("djdns", *words, "--json", check=False)
    return json.loads(outcome.stdout) if outcome.returncode == 0 else {}


def page(home, selector=CLUB):
    return report(home, "page", "show", selector)


def successors(home):
    return report(home, "page", "successors", CLUB).get("successors", [])


def state(home, selector):
    return [page(home, selector).get(field) for field in ("seal", "soft_entries", "open_operations")]


def wait_for_card(home):
    lab.wait_for(lambda: any(successor["differences"] for successor in successors(home)), f"the new page at {home.name}'s", pause=0.5)


def vote(home, selector, proposal):
    lab.wait_for(lambda: home.execute("djdns", "vote", selector, proposal, check=False).returncode == 0, f"{home.name}'s vote", pause=0.5)


class Renewal(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.calendar = Laptops()
        clock = {"DJDNS_TEST_CLOCK": str(cls.calendar.clock), "LD_PRELOAD": str(cls.calendar.library)}
        cls.homes = {name: Laptop(name, "server", clock) for name in REMAINING + LOST}
        for name, home in cls.homes.items():
            setattr(cls, name, home)
            home.start()

        club = lab.Club(CLUB, *cls.homes.values())
        cls.old = club.id
        proposal = cls.ann.run("set", "--page", CLUB, "www", "A", "192.0.2.80", "-q")
        for home in cls.ben, cls.cleo, cls.dan:
            vote(home, CLUB, proposal)

        if RELEASED:
            cls.released = cls.homes["released"] = Laptop("released", "server", clock)
            (cls.released.folder / "djdns").symlink_to(pathlib.Path(RELEASED).resolve())
            cls.released.environment["PATH"] = f"{cls.released.folder}:{cls.released.environment['PATH']}"
            cls.released.start()
            club.follow(cls.released)

        for home in cls.homes.values():
            lab.wait_for(lambda home=home: page(home).get("entries") == 1, f"the first name at {home.name}'s", pause=0.5)

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def pass_weeks(self, weeks, *names):
        """All machines are off for some weeks. Then these machines start, and the released node."""
        for home in self.homes.values():
            if home.daemon and home.daemon.poll() is None:
                home.stop()

        self.calendar.pass_time(weeks * WEEK)
        for name in (*names, *(["released"] if RELEASED else [])):
            self.homes[name].start()

    def assert_says(self, home, words, *parts):
        text = said(home, *words)
        for part in parts:
            self.assertIn(part, text)

    def wait_until_says(self, home, words, part):
        lab.wait_for(lambda: part in said(home, *words), f"{part!r} at {home.name}'s", pause=0.5)

    def test_ann_renews_the_club_by_names(self):
        self.pass_weeks(2, *REMAINING[:-1])
        lines = self.ann.run("page", "renew", CLUB, *(word for name in LOST for word in ("--without", name))).splitlines()
        Renewal.new, Renewal.invitation = lines

        self.assertEqual(page(self.ann)["page_id"], self.new)
        self.assert_says(self.ann, ["status"], "once 5 of 7 members have switched. So far: 1 of 7")

    def test_a_member_is_told_and_her_machine_waits_for_her(self):
        wait_for_card(self.ben)

        self.assert_says(self.ben, ["inbox"], "Endorsed by 1 of 12 members: ann", "It leaves out 5 members", "hal (last seen 14 days ago)",
                         "It has the same records", f"approve: djdns page switch {CLUB} {self.new[:8]}")
        self.assertNotIn("djdns host", said(self.ben, "inbox"))
        self.assert_says(self.ben, ["status"], "the new page waits for your approval")
        self.assert_says(self.ben, ["watch", "--once", "--json"], '"kind":"renewal"')
        self.assert_says(self.ben, ["page", "switch", CLUB], "add --yes")
        self.assertEqual(page(self.ben)["page_id"], self.old)
        self.assertEqual(said(self.ben, "page", "list").count(CLUB), 1)

    def test_ben_switches_with_one_command(self):
        self.ben.run("page", "switch", CLUB, self.new[:8])

        self.assertEqual(page(self.ben)["page_id"], self.new)
        self.assertIn("192.0.2.80", self.ben.run("resolve", f"www.{CLUB}"))
        self.assertNotIn("New page", said(self.ben, "inbox"))

    def test_cleo_switches_with_one_click(self):
        wait_for_card(self.cleo)
        cleo = Person(self.cleo, width=390)
        self.addCleanup(cleo.leave)

        cleo.sees("It leaves out 5 members", "It has the same records")
        self.assertEqual(cleo.faults(), [])
        cleo.screenshot("successor")
        cleo.click("Switch to the new page")
        cleo.sees(f"You switched to the new page of {CLUB}")
        self.assertEqual(page(self.cleo)["page_id"], self.new)

        cleo.click("History")
        cleo.click("Show the history of the old page")
        cleo.sees("This is the old page of the club", f"www.{CLUB}")

    def test_dan_switches_with_the_invitation(self):
        wait_for_card(self.dan)
        self.dan.run("join", self.invitation, "--replace")

        self.assertIn("dan", [seat["name"] for seat in page(self.dan)["roster"] if seat["node"]])

    def test_eve_founds_a_rival_in_the_console_and_gives_it_up(self):
        wait_for_card(self.eve)
        eve = Person(self.eve)
        self.addCleanup(eve.leave)

        eve.go(f"page?id={CLUB}&show=settings")
        eve.click("Renew the club…")
        for name in (*LOST, "fay"):
            eve.click(name, selector="#renew label")
        self.assertEqual(eve.faults(), [])
        eve.click("Found the new page")
        eve.sees("It leaves out members who were seen within the last week")
        eve.click("Found the page even if", selector="label")
        eve.click("Found the new page")
        eve.sees(f"You renewed {CLUB}", "your new page is a rival")

        self.wait_until_says(self.fay, ["inbox"], "It leaves out 6 members: fay (seen just now)")
        self.assert_says(self.fay, ["inbox"], "It leaves you out", "a switch splits the club")
        self.assertEqual(said(self.fay, "inbox").count("New page"), 2)
        self.assert_says(self.fay, ["page", "switch", CLUB, "--yes"], "endorse different successors")
        self.assertNotIn("New page", said(self.ben, "inbox"))

        eve.click("Votes")
        eve.sees("Endorsed by 4 of 12 members", "This machine has switched to it")
        eve.screenshot("rivals")
        eve.click("Switch to the new page")
        eve.sees("You switched")
        self.assertEqual(page(self.eve)["page_id"], self.new)
        lab.wait_for(lambda: len(successors(self.fay)) == 1, "the end of the rival", pause=0.5)

    def test_five_members_make_changes_final(self):
        proposal = self.ann.run("set", "--page", CLUB, "new", "A", "192.0.2.81", "-q")
        for home in self.ben, self.cleo:
            vote(home, CLUB, proposal)

        for home in self.ann, self.ben, self.cleo, self.dan, self.eve:
            lab.wait_for(lambda home=home: page(home)["entries"] == 2, f"the seal at {home.name}'s", pause=0.5)
            self.assertEqual(said(home, "page", "list").count(CLUB), 1)
            self.assertIn(f"Your clubs: {CLUB}.", said(home))
        self.assert_says(self.ben, ["page", "history", self.old[:8]], "www")

    def test_fay_declines_switches_and_returns(self):
        self.fay.run("page", "switch", CLUB, "--decline")
        self.assertNotIn("New page", said(self.fay, "inbox"))

        self.fay.run("page", "switch", CLUB, "--yes")
        lab.wait_for(lambda: successors(self.ann)[0]["power"] == 6, "fay's endorsement", pause=0.5)

        self.fay.run("page", "switch", CLUB, "--back")
        self.assertEqual(page(self.fay)["page_id"], self.old)
        lab.wait_for(lambda: successors(self.ann)[0]["power"] == 5, "fay's withdrawal", pause=0.5)

    def test_gus_switches_weeks_later(self):
        self.pass_weeks(3, "ann", "fay", "gus", "hal", "ida", "jon")
        wait_for_card(self.gus)

        self.wait_until_says(self.gus, ["inbox"], "changed these by vote: + new 3600 A 192.0.2.81")
        self.gus.run("page", "switch", CLUB, "--yes")
        self.assertIn("192.0.2.81", self.gus.run("resolve", f"new.{CLUB}"))

    def test_only_the_other_machines_attest_the_old_page(self):
        def attests(home):
            return home.json("peers")["node"] in said(self.fay, "attestations", self.old, "--json")

        lab.wait_for(lambda: attests(self.fay) and attests(self.hal), "the attestations", pause=0.5)
        self.assertFalse(attests(self.ann))

    def test_a_member_who_returns_is_told_that_she_is_left_out(self):
        self.wait_until_says(self.hal, ["status"], "that leaves you out")
        self.assertEqual(page(self.hal)["page_id"], self.old)

    def test_a_late_change_of_the_old_page_is_offered_again(self):
        proposal = self.fay.run("set", "--page", CLUB, "late", "A", "192.0.2.82", "-q")
        for home in self.hal, self.ida, self.jon:
            vote(home, CLUB, proposal)

        self.wait_until_says(self.ann, ["inbox"], "+ late 3600 A 192.0.2.82")
        self.assert_says(self.ann, ["status"], "has changed 1 name, and the new page has not")
        proposal = self.ann.run("page", "switch", CLUB, "--propose-changes")
        self.assertNotIn("the new page has not", said(self.ann, "status"))

        self.fay.run("page", "switch", CLUB, "--yes")
        for home in self.fay, self.gus:
            vote(home, CLUB, proposal)
        self.wait_until_says(self.ann, ["resolve", f"late.{CLUB}"], "192.0.2.82")

    @needs_release
    def test_a_released_node_stays_in_step_on_both_pages(self):
        self.wait_until_says(self.released, ["resolve", f"late.{CLUB}"], "192.0.2.82")
        self.assertEqual(page(self.released)["page_id"], self.old)

        self.released.run("join", self.ann.run("page", "invite", CLUB), "--only-follow", "--replace")
        for selector in self.old, self.new:
            lab.wait_for(lambda selector=selector: state(self.released, selector) == state(self.ann, selector), "one state", pause=0.5)
            self.released.run("page", "verify", selector, "--full")
        self.assertIn("192.0.2.81", self.released.run("resolve", f"new.{CLUB}"))


lab.main()
