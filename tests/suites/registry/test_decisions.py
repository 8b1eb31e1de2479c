"""A request has one state when a refusal or a withdrawal crosses an approval. Ann, Ben and Cleo moderate, and a change needs two of them."""

import json
import time

import lab
from nodes import wait_for

PAGE = "registry"


class Decisions(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.moderators = cls.ann, cls.ben, cls.cleo = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.zoe = lab.Home("zoe")
        cls.club = lab.Club(PAGE, *cls.moderators)
        cls.club.follow(cls.zoe)
        cls.zoe.run("key", "new", "zoe")

    def ask(self, *words):
        request = self.zoe.run("request", PAGE, *words, "-q")
        self.has_state(request, "waiting", *self.moderators, self.zoe)
        wait_for(lambda: len(self.zoe.json("request", "status", request)["hosts"]) == 3, "the responses of all hosts")
        return request

    def has_state(self, request, state, *homes):
        def wait_at(home):
            words = "request", "status", request, "--json"
            wait_for(lambda: json.loads(home.run(*words, check=False) or "{}").get("state") == state, f"{state} at {home.name}'s")

        for home in homes:
            wait_at(home)

    def approve(self, request):
        return self.ann.run("requests", PAGE, request, "--approve", "-q").split()[0]

    def reads(self, home, text):
        wait_for(lambda: text in " ".join(home.run("inbox").split()), f"{text!r} in {home.name}'s inbox")

    def cross(self, name):
        """Ben refuses a request while the other moderators are off, and Ann approves it while Ben is off."""
        request = self.ask("set", name, "A", "192.0.2.7", "--and", f"set www.{name} A 192.0.2.7")
        self.ann.stop()
        self.cleo.stop()
        self.ben.run("requests", PAGE, request, "--refuse", "--reason", f"no {name}")
        self.has_state(request, "refused", self.zoe)

        self.ben.stop()
        proposal = self.approve(request)
        for home in self.moderators:
            home.start()
        self.reads(self.cleo, f"was refused by ben: “no {name}”")
        self.has_state(request, "taken up", *self.moderators, self.zoe)
        return request, proposal

    def test_a_grant_overrules_a_refusal(self):
        request, proposal = self.cross("shop")
        self.ben.stop()
        self.cleo.stop()
        self.cleo.start()
        self.reads(self.cleo, "no shop")

        self.ben.start()
        self.cleo.run("vote", PAGE, proposal)
        wait_for(lambda: "192.0.2.7" in self.zoe.run("resolve", f"shop.{PAGE}", check=False), "the name")
        wait_for(lambda: self.ben.json("request", "status", request)["refused_by"] is None, "the seal")
        self.has_state(request, "taken up", *self.moderators, self.zoe)
        self.assertIn("the vote on it has ended", self.zoe.execute("djdns", "request", "withdraw", request, check=False).stderr)

    def test_a_refusal_counts_again_when_the_vote_fails(self):
        request, proposal = self.cross("casino")
        for home in (self.ben, self.cleo):
            home.run("vote", PAGE, proposal, "--reject")
        self.has_state(request, "refused", *self.moderators, self.zoe)

    def test_only_the_author_withdraws(self):
        request = self.ask("set", "tpyo", "A", "192.0.2.8")
        self.assertIn("only its author", self.ann.execute("djdns", "request", "withdraw", request, check=False).stderr)

        self.zoe.stop()
        self.assertEqual(self.zoe.json("request", "withdraw", request)["state"], "withdrawn")
        self.zoe.start()
        self.has_state(request, "withdrawn", *self.moderators, self.zoe)
        self.assertEqual(self.ann.json("requests", PAGE)["petitions"], [])
        self.assertNotIn("tpyo", self.zoe.run("watch", "--once", "--no-desktop"))

    def test_no_rule_votes_for_a_withdrawn_request(self):
        request = self.ask("set", "shop", "A", "192.0.2.99")
        self.ann.run("watch", "--once", "--no-desktop", "--approve-owners", PAGE)
        self.has_state(request, "taken up", self.zoe)

        self.zoe.run("request", "withdraw", request)
        self.reads(self.ben, "was withdrawn")
        self.ben.run("watch", "--once", "--no-desktop", "--approve-owners", PAGE)
        self.assertIn("192.0.2.7", self.ben.run("resolve", f"shop.{PAGE}"))
        self.assertIn("although it was withdrawn", self.zoe.run("request", "status", request))

    def test_a_withdrawn_handover_still_stops_the_rule(self):
        self.cleo.run("vote", PAGE, self.approve(self.ask("set", "mail", "A", "192.0.2.25")))
        wait_for(lambda: "192.0.2.25" in self.zoe.run("resolve", f"mail.{PAGE}", check=False), "the name")
        # The dates of requests are whole seconds.
        time.sleep(1)
        handover = self.ask("hand-over", "mail", self.ann.json("key", "show")["key"])
        self.zoe.run("request", "withdraw", handover)
        self.has_state(handover, "withdrawn", self.ann)

        request = self.ask("set", "mail", "A", "192.0.2.66")
        said = self.ann.execute("djdns", "watch", "--once", "--no-desktop", "--approve-owners", PAGE).stderr
        self.assertIn("a thief may have that key", " ".join(said.split()))
        self.has_state(request, "waiting", self.ann)


class Admission(lab.Test):
    def test_a_host_that_missed_the_vote_follows_the_page(self):
        *voters, dan = members = [lab.Home(name) for name in ("eva", "finn", "gus", "dan")]
        fay = lab.Home("fay")
        lab.Club("choir", *members)
        fay.run("join", dan.run("page", "invite", "choir"), "--name", "fay")
        for home in members:
            (request,) = wait_for(lambda home=home: home.json("requests", "choir")["petitions"], f"the request at {home.name}'s")

        for home in voters:
            home.stop()
        dan.run("requests", "choir", request["id"], "--refuse", "--reason", "who is that?")
        dan.stop()
        fay.stop()
        for home in voters:
            home.start()

        voters[0].run("admit", "choir", "fay")
        proposal = voters[0].json("proposals", "choir")["operations"][0]["id"]
        for home in voters[1:]:
            wait_for(lambda home=home: home.execute("djdns", "vote", "choir", proposal, check=False).returncode == 0, "the vote")
        wait_for(lambda: voters[0].json("page", "show", "choir")["participants"] == 5, "the seal")

        dan.start()
        wait_for(lambda: dan.json("request", "status", request["id"])["state"] == "taken up", "the new state at dan's")


lab.main()
