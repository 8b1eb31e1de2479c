"""The healthy club `ff` becomes `ff.ct`, below a parent that other people run."""

import subprocess

import lab
from people import Person


def says(home, *words):
    done = home.execute("djdns", *words, check=False)
    return " ".join((done.stdout + done.stderr).split())


def wait_until_says(home, text, *words):
    lab.wait_for(lambda: text in says(home, *words), f"“{text}” in {words} at {home.name}'s")


class Renaming(lab.Test):
    """Ann and Ben run ff. Cleo runs ct, which Zoe reads."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.zoe = map(lab.Home, ("ann", "ben", "cleo", "zoe"))
        cls.parent = lab.Club("ct", cls.cleo)
        for home in cls.ann, cls.ben, cls.zoe:
            cls.parent.follow(home)
        cls.parent.change("set", "taken", "A", "192.0.2.99")

        cls.club = lab.Club("ff", cls.ann, cls.ben)
        cls.club.change("set", "web", "A", "192.0.2.1")
        cls.club.change("set", "www", "CNAME", "web.ff.")
        cls.club.change("set", "about", "TXT", "see https://www.ff/")

        (cls.ben.folder / "index.html").write_text("our films")
        cls.ben.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        cls.ben.run("share", "9000", "--at", "films.ff")
        cls.ben.run("name", "claim", "nas.ff")
        cls.approve("ff", 2)

    @classmethod
    def approve(cls, page, count):
        """Ann approves Ben's proposals."""

        def proposals(home):
            return home.json("proposals", page)["operations"]

        for row in lab.wait_for(lambda: len(proposals(cls.ann)) == count and proposals(cls.ann), "ben's proposals"):
            cls.ann.run("vote", page, row["id"])
        lab.wait_for(lambda: not proposals(cls.ann) and not proposals(cls.ben), "the seal")

    def test_bad_names_change_nothing(self):
        refusals = {"ff": "is called ff already", ".": "the root", "a.localhost": "never resolves", "taken.ct": "--replace"}
        for name, words in refusals.items():
            with self.subTest(name):
                done = self.ann.execute("djdns", "page", "renew", "ff", "--rename", name, "--yes", check=False)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(words, done.stderr)
        self.assertNotIn("taken.ct", self.ann.run("page", "list", "--all"))

    def test_the_rest_is_listed_beforehand(self):
        said = says(self.ann, "page", "renew", "ff", "--rename", "ff.ct")
        for words in "nas.ff is a subpage or claimed name", "about.ff has text with the old name", "Nothing was changed":
            self.assertIn(words, said)
        self.assertEqual(self.ann.run("page", "list", "--all").count("ff.ct"), 1, "only the demonstration has that name")

    def test_the_console_renames_the_club(self):
        ann = Person(self.ann, width=390)
        ann.go("page?id=ff&show=settings")
        ann.click("Renew the club…")
        ann.type("New name", "ff.ct")
        ann.click("Found the new page")
        ann.sees("nas.ff is a subpage or claimed name")
        self.assertEqual(ann.faults(), [])

        ann.click("Yes, go on")
        ann.sees("You renewed ff.ct")
        ann.leave()

        self.assertIn("web.ff.ct.", self.ann.run("resolve", "www.ff.ct"))
        self.assertIn("192.0.2.1", self.ann.run("resolve", "www.ff.ct"))

    def test_the_other_member_switches_with_one_step(self):
        wait_until_says(self.ben, "It has the same records", "inbox")
        said = says(self.ben, "page", "switch", "ff", "--yes")
        self.assertIn("the service films.ff.ct", said)
        self.assertIn("djdns name claim nas.ff.ct", said)

        lab.wait_for(lambda: self.ann.curl("http://films.ff.ct.localhost:8055/", "-m", "5").text == "our films", "the service")
        self.assertEqual(len(self.ben.json("page", "participants", "ff.ct")), 2)

    def test_the_claimed_name_resolves_until_it_is_claimed_again(self):
        self.assertIn("NOERROR", says(self.ann, "resolve", "nas.ff", "SOA", "--json").upper())
        self.ben.run("name", "claim", "nas.ff.ct")
        self.approve("ff.ct", 1)
        self.assertEqual(self.ben.json("page", "carry-over", self.club.id, "ff.ct")["left"], [])

    def test_the_parent_links_the_renamed_page(self):
        if not self.cleo.json("requests", "ct")["petitions"]:
            self.ann.run("request", "ct", "link", "ff", self.ann.json("page", "show", "ff.ct")["page_id"])
        wait_until_says(self.cleo, "This machine has checked the link", "requests", "ct")
        self.cleo.run("requests", "ct", "--approve", "--yes")
        wait_until_says(self.zoe, "192.0.2.1", "resolve", "www.ff.ct")


lab.main()
