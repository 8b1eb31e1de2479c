"""Three communities found `.`, `ct` and `ff.ct`, link them, and learn what the page above decides."""

import os
import pty
import subprocess

import lab
from people import Person


def says(home, *words):
    done = home.execute("djdns", *words, check=False)
    return " ".join((done.stdout + done.stderr).split())


def wait_until_says(home, text, *words):
    lab.wait_for(lambda: text in says(home, *words), f"“{text}” in {words} at {home.name}'s")


class Hierarchy(lab.Test):
    """The tests run in order. Ann and Ben run the root, Cleo and Dan run ct, and Eve runs ff.ct alone."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = (lab.Home(name) for name in ("ann", "ben", "cleo", "dan", "eve"))
        cls.root = cls.ann.run("found", ".", "--friends", "2", "--name", "ann")

    def admit(self, founder, friend, page, line):
        joining = friend.spawn("djdns", "join", line, "--name", friend.name, "--wait", "-q", stdout=subprocess.DEVNULL)
        lab.wait_for(lambda: founder.json("admit", page)["waiting"], "the request to join")
        founder.run("admit", page, friend.name)
        self.assertEqual(joining.wait(lab.PATIENCE), 0)

    def test_a_friend_joins_the_root(self):
        self.admit(self.ann, self.ben, ".", self.root)

        self.assertIn("The root page is written `.`", says(self.ann, "requests", "root"))
        self.assertIn("djdns requests PAGE ID --approve", says(self.ann, "request", "approve", "4c5d6e"))
        self.assertIn("djdns request PAGE set NAME", says(self.ann, "request", ".", "shop", "A", "192.0.2.1"))

    def test_found_requests_the_link(self):
        self.cleo.run("join", self.root, "--only-follow")
        line = self.cleo.run("found", "ct", "--friends", "2", "--name", "cleo", "--request-link", "--zone", "-", input="www A 192.0.2.1\n")
        self.admit(self.cleo, self.dan, "ct", line)

        wait_until_says(self.ann, "This machine has checked the link", "inbox")
        self.ann.run("requests", ".", "--approve", "--yes")
        wait_until_says(self.ben, "192.0.2.1", "resolve", "www.ct")
        self.assertIn(b"DMCT:".hex(), self.ann.run("page", "export", "."))

    def test_the_console_founds_alone_below_an_unknown_page(self):
        self.eve.run("join", self.root, "--only-follow")
        eve = Person(self.eve)
        eve.click("Clubs")
        eve.click("Found a club")
        eve.type("Name of the club", "ff.ct")
        eve.type("Your name", "eve")
        eve.click("Ask the club above", selector="label")
        eve.click("More options")
        eve.click("Found it alone", selector="label")
        eve.type("First records", "www A 192.0.2.2")
        eve.click("Found the club", selector="button")
        eve.sees("You founded ff.ct", "You asked ct for the link")

        wait_until_says(self.cleo, "This machine has checked the link", "requests", "ct")
        self.cleo.run("requests", "ct", "--approve", "--yes")
        wait_until_says(self.ben, "192.0.2.2", "resolve", "www.ff.ct")

    def test_a_page_of_another_name_is_refused_without_storing_it(self):
        page = self.eve.json("found", "shop", "--alone", "--yes")
        type(self).shop = page["invitation"]

        self.assertIn("because its name is shop", says(self.ann, "propose", ".", "link", "store", page["page_id"]))
        self.assertNotIn("shop", self.ann.run("page", "list"))

    def test_a_link_is_made_from_an_invitation(self):
        self.assertNotIn("cannot be checked", says(self.ben, "propose", ".", "link", "shop", *self.shop.split()))
        wait_until_says(self.ann, "This machine has checked the link", "inbox")

        # Without the invitation, this is still the same proposal.
        page = self.eve.json("page", "show", "shop")["page_id"]
        self.assertIn("already", says(self.ann, "propose", ".", "link", "shop", page))

    def test_members_learn_of_the_link_and_its_removal(self):
        wait_until_says(self.eve, "The link to ff.ct was granted", "inbox")

        self.cleo.run("propose", "ct", "unlink", "ff")
        wait_until_says(self.eve, "The link to ff.ct was removed from ct", "status")
        Person(self.eve).sees("The link to ff.ct was removed from ct")

    def test_a_member_who_trusts_only_his_page_is_told_too(self):
        wait_until_says(self.dan, "The link to ct was granted", "inbox")
        trusted = {row["name"] for row in self.dan.json("page", "list", "--tree")["pages"] if not row["demonstration"]}
        self.assertEqual(trusted, {"ct."})

        self.cleo.stop()
        self.dan.stop()
        self.dan.start()
        self.ann.run("propose", ".", "unlink", "ct")
        # The root is sealed at most once a minute.
        lab.wait_for(lambda: "The link to ct was removed" in says(self.dan, "inbox"), "the notice", seconds=60 + lab.PATIENCE)

    def test_an_owner_gives_a_link_up_by_vote(self):
        town = lab.Club("ourtown", self.ann, self.ben)
        town.fetch(self.eve)
        # A terminal offers the start at login, and then the link.
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"n\ny\n")
        founding = self.eve.spawn("djdns", "found", "inn.ourtown", "--alone", stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL)
        self.assertEqual(founding.wait(lab.PATIENCE), 0)
        wait_until_says(self.ann, "inn", "requests", "ourtown")
        town.approve(self.ann.run("requests", "ourtown", "--approve", "--yes"))
        wait_until_says(self.eve, "The link to inn.ourtown was granted", "inbox")

        request = self.eve.run("request", "ourtown", "unlink", "inn")
        for home in (self.ann, self.ben):
            wait_until_says(home, request[:8], "requests", "ourtown")
        proposal = self.ann.run("requests", "ourtown", "--approve", "--yes")
        wait_until_says(self.ben, "(from the owner, signature checked)", "inbox")
        self.assertEqual([row["id"] for row in self.ben.json("proposals", "ourtown")["operations"] if row["state"] == "open"], [proposal])

        # Eve has no vote on ourtown.
        wait_until_says(self.eve, "waits for votes", "status", "--details")
        self.assertNotIn("waits for votes", says(self.eve, "status"))
        self.assertIn("waits for votes", says(self.ben, "status"))

        self.ben.run("vote", "ourtown", proposal)
        wait_until_says(self.eve, "The link to inn.ourtown was removed", "inbox")
        wait_until_says(self.eve, "proposed by a member", "request", "status", request)
        self.assertEqual(self.ben.json("requests", "ourtown")["petitions"], [])

    def test_the_author_of_a_link_is_not_told_twice(self):
        self.eve.run("found", "till.shop", "--alone", "--request-link")
        self.assertIn("till", self.eve.run("page", "export", "shop"))
        self.assertNotIn("The link to till.shop", says(self.eve, "inbox"))


lab.main()
