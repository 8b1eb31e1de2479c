"""Requests between real daemons: a correction, two members who approve while apart, and what an admitted member reads."""

import json

import lab
from nodes import wait_for


def status(home, request):
    return json.loads(home.run("request", "status", request, "--json", check=False) or "{}")


def offered(home):
    return [row["id"] for page in home.json("inbox")["pages"] for kind in ("batches", "operations") for row in page.get(kind, [])]


class Corrections(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.members = cls.ann, cls.ben, cls.cleo = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.zoe = lab.Home("zoe")
        cls.club = lab.Club("ourtown", *cls.members)
        cls.club.follow(cls.zoe)
        cls.zoe.run("key", "new", "zoe")

    def ask(self, *words):
        request = self.zoe.run(*words, "-q")
        for home in self.members:
            wait_for(lambda home=home: status(home, request).get("state") == "waiting", f"the request at {home.name}'s")
        return request

    def serves(self, name, rtype, data):
        wait_for(lambda: data in self.zoe.run("resolve", f"{name}.ourtown", rtype, check=False), f"{name} {rtype} {data}")

    def approve_apart(self, name, address):
        """Ann and Ben each approve a request while their daemons are off. Returns the request."""
        request = self.ask("set", f"{name}.ourtown", address)
        for home in (self.ann, self.ben):
            home.stop()
        for home in (self.ann, self.ben):
            home.run("requests", "ourtown", request, "--approve")
        for home in (self.ann, self.ben):
            home.start()
        for home in self.members:
            wait_for(lambda home=home: len(home.json("proposals", "ourtown")["batches"]) == 2, f"both proposals at {home.name}'s")
        return request

    def test_a_correction_takes_the_earlier_proposal_out_of_the_inboxes(self):
        first = self.ask("set", "shop.ourtown", "192.0.2.66")
        self.ann.run("requests", "ourtown", first, "--approve")
        wait_for(lambda: offered(self.ben), "the first proposal")
        wait_for(lambda: status(self.zoe, first)["operation_state"] == "open", "the news of the proposal")

        self.ask("set", "shop.ourtown", "192.0.2.7")
        last = self.ask("add", "shop.ourtown", "2001:db8::7")
        wait_for(lambda: not offered(self.ben), "the end of the first proposal")
        self.assertIn("replaced by a later change", self.zoe.run("request", "status", first))

        self.club.approve(self.ann.run("requests", "ourtown", last, "--approve", "-q").split()[0])
        self.serves("shop", "A", "192.0.2.7")
        self.serves("shop", "AAAA", "2001:db8::7")
        wait_for(lambda: status(self.zoe, last)["operation_state"] == "sealed", "the seal")
        self.assertNotEqual(status(self.zoe, first)["operation_state"], "sealed")

    def test_two_approvals_that_were_made_apart_add_up(self):
        request = self.approve_apart("blog", "192.0.2.8")
        wait_for(lambda: not offered(self.ben), "ben's vote")

        self.serves("blog", "A", "192.0.2.8")
        wait_for(lambda: status(self.zoe, request)["operation_state"] == "sealed", "the seal")
        for home in (self.ann, self.ben):
            self.assertEqual(home.json("inbox").get("setbacks", []), [])

    def test_further_votes_go_to_one_of_two_equal_proposals(self):
        rule = self.ann.run("propose", "ourtown", "params", "min_voters=3", "-q")
        for home in (self.ben, self.cleo):
            wait_for(lambda home=home: home.execute("djdns", "vote", "ourtown", rule, check=False).returncode == 0, "the vote")
        wait_for(lambda: not self.ann.json("proposals", "ourtown")["operations"], "the new rule")

        request = self.approve_apart("wiki", "192.0.2.9")
        wait_for(lambda: offered(self.ann) + offered(self.ben) == [] and len(offered(self.cleo)) == 1, "one proposal")
        wait_for(lambda: status(self.zoe, request)["operation_state"] == "open", "the news of the proposal that stays")

        self.cleo.run("vote", "ourtown", *offered(self.cleo))
        self.serves("wiki", "A", "192.0.2.9")


class Admission(lab.Test):
    def test_an_admitted_member_reads_no_refusal(self):
        *voters, late = members = [lab.Home(name) for name in ("eva", "finn", "gus", "dan")]
        fay = lab.Home("fay")
        lab.Club("choir", *members)
        invitation = voters[0].run("page", "invite", "choir")
        late.stop()
        fay.run("join", invitation, "--name", "fay")
        (request,) = wait_for(lambda: voters[0].json("requests", "choir")["petitions"], "the request")

        # Once fay has heard that her request was granted, she sends it to no further host.
        fay.stop()
        voters[0].run("admit", "choir", "fay")
        proposal = voters[0].json("proposals", "choir")["operations"][0]["id"]
        for home in voters[1:]:
            wait_for(lambda home=home: home.execute("djdns", "vote", "choir", proposal, check=False).returncode == 0, "the vote")
        late.start()
        wait_for(lambda: late.json("page", "show", "choir")["participants"] == 5, "the seal")

        # The host that was off gets the request only now, and turns it away before another host can respond.
        for home in voters:
            home.stop()
        fay.start()
        wait_for(lambda: any(host["said"] == "not taken" for host in status(fay, request["id"])["hosts"]), "the late response")
        voters[0].start()
        wait_for(lambda: "is a member now" in fay.run("request", "status"), "the admission")
        self.assertNotIn("refused", fay.run("request", "status"))


lab.main()
