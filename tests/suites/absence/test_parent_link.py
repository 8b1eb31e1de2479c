"""A linked page is renewed. Its parent is asked for the new link, sees the endorsements, and moves all its readers."""

import lab
from people import Person
from successors import Story, anchor, report, says, switch, vote, wait_until_says

TOWN, SHOPS, FARMS = "ourtown", "shops.ourtown", "farms.ourtown"


def key(home):
    return home.json("key", "new", home.name)["key"]


class ParentLink(Story):
    """Pat and Quinn run the parent. Cleo owns the link to the shops, and is lost. No member has an anchor for the shops."""

    @classmethod
    def setUpClass(cls):
        cls.start_homes("pat", "quinn", "ann", "ben", "cleo", "zoe")
        cls.town = lab.Club(TOWN, cls.pat, cls.quinn)
        for home in cls.ann, cls.ben, cls.cleo, cls.zoe:
            cls.town.follow(home)

        cls.keys = {home.name: key(home) for home in (cls.ann, cls.ben, cls.cleo)}
        cls.old = cls.create(cls.cleo, SHOPS, *cls.keys.values())
        cls.cleo.run("request", TOWN, "link", "shops", cls.old)
        wait_until_says(cls.pat, ["requests", TOWN], "shops")
        cls.approve_request()

        for home in cls.ann, cls.ben, cls.zoe:
            wait_until_says(home, ["resolve", f"www.{SHOPS}"], "192.0.2.80")
        for home in cls.ann, cls.ben:
            home.run("host", SHOPS, "--name", home.name)
        wait_until_says(cls.ann, ["page", "participants", SHOPS], "ben", "cleo")
        cls.cleo.stop()

    @staticmethod
    def create(home, name, *keys):
        participants = [word for member in keys for word in ("--participant", member)]
        page = home.run("page", "create", name, *participants, "--param", "seal_interval=1", "--zone", "-", "-q", input="www A 192.0.2.80\n")
        home.run("host", page, "--name", home.name)
        return page

    @classmethod
    def approve_request(cls):
        vote(cls.quinn, TOWN, cls.pat.run("requests", TOWN, "--approve", "--yes", "-q").split()[-1])

    def test_the_renewal_sends_a_request(self):
        renewed = self.ann.json("page", "renew", SHOPS, "--without", "cleo")
        ParentLink.new = renewed["page_id"]
        ParentLink.request = renewed["link_request"]

        self.assertEqual(self.ann.run("page", "ask-parent", SHOPS), self.request)
        self.assertEqual(anchor(self.ann, SHOPS), self.new)
        self.assertIn("have been asked for the new link", says(self.ann, "status"))

    def test_the_voters_see_the_endorsements(self):
        wait_until_says(self.pat, ["requests", TOWN], "The new page is endorsed by 1 of 3 members", "not from the owner", "has the same records")

        switch(self.ben, self.new, SHOPS)
        self.ben.run("page", "join", SHOPS, self.new)
        wait_until_says(self.pat, ["inbox"], "The new page is endorsed by 2 of 3 members")
        self.assertIn(f"djdns page ask-parent {SHOPS}", says(self.ben, "status"))
        self.assertNotIn("given to another page", says(self.ben, "inbox"))

    def test_a_reader_without_an_anchor_waits_for_the_parent(self):
        vote(self.ben, SHOPS, self.ann.run("set", "--page", SHOPS, "www", "A", "192.0.2.81", "-q"))
        wait_until_says(self.ann, ["resolve", f"www.{SHOPS}"], "192.0.2.81")

        self.assertIn("192.0.2.80", self.zoe.run("resolve", f"www.{SHOPS}"))
        self.assertNotIn("successor", says(self.zoe, "status"))

    def test_the_parent_moves_its_readers(self):
        proposal = self.pat.run("propose", TOWN, "--from-request", self.request, "-q")
        wait_until_says(self.quinn, ["proposals", TOWN], proposal[:8], "The new page is endorsed by 2 of 3 members", "1 changed name")

        quinn = Person(self.quinn)
        self.addCleanup(quinn.leave)
        quinn.click("Votes")
        quinn.sees("The new page is endorsed by 2 of 3 members")
        quinn.click("Approve", selector="button")

        wait_until_says(self.zoe, ["resolve", f"www.{SHOPS}"], "192.0.2.81")

    def test_the_members_keep_only_their_own_anchors(self):
        lab.wait_for(lambda: anchor(self.ann, SHOPS) is None, "the end of ann's anchor", pause=0.5)
        lab.wait_for(lambda: "still links" not in says(self.ben, "status"), "the new link at ben's", pause=0.5)
        self.assertEqual(anchor(self.ben, SHOPS), self.new)

        for home in self.ann, self.ben:
            self.assertEqual(report(home, "page", "show", SHOPS)["page_id"], self.new)
            self.assertNotIn("still links", says(home, "status"))
            self.assertNotIn("given to another page", says(home, "inbox"))

    def test_a_participant_of_the_parent_proposes_the_link_in_the_console(self):
        pat_key = next(word for word in self.pat.run("key", "show", "pat").split() if word.startswith("did:key:"))
        self.town.change("link", "farms", self.create(self.pat, FARMS, pat_key, self.keys["cleo"]))

        pat = Person(self.pat)
        self.addCleanup(pat.leave)
        pat.go(f"page?id={FARMS}&show=settings")
        pat.click("Renew the club…")
        pat.click("", selector="#renew fieldset label")
        pat.click("Found the new page")
        pat.sees(f"You renewed {FARMS}")

        wait_until_says(self.quinn, ["inbox"], "farms", "The new page is endorsed by 1 of 2 members")

    def test_a_renamed_club_asks_its_new_parent(self):
        self.zoe.run("found", "ourchoir", "--alone", "--name", "zoe")
        renamed = self.zoe.json("page", "renew", "ourchoir", "--rename", f"choir.{TOWN}", "--yes")

        wait_until_says(self.pat, ["requests", TOWN], renamed["link_request"][:8], "choir", "the successor of the page")


lab.main()
