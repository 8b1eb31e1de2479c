"""The console's button repeats what a failed proposal meant, and a corrected rename is a new vote."""

import lab
from club import album
from people import Person


class Retries(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben, cls.cleo = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.club = lab.Club("ourclub", cls.home, cls.ben, cls.cleo)
        cls.ann = Person(cls.home)

    def vote(self, home, proposal, *options):
        def has_voted():
            return home.execute("djdns", "vote", "ourclub", proposal, *options, check=False).returncode == 0

        lab.wait_for(has_voted, f"{home.name}'s vote")

    def offered(self, home):
        pages = home.json("inbox")["pages"]
        return [item["id"] for page in pages for item in page["batches"] + page["operations"]]

    def let_ben_win(self, *words):
        self.vote(self.cleo, self.ben.run(*words, "-q"))

    def retry_and_pass(self, *notice):
        lab.wait_for(lambda: self.home.json("inbox").get("setbacks"), "the loss at ann's")
        self.ann.go("inbox")
        self.ann.sees(*notice)
        self.ann.click("Propose it again")
        self.ann.sees("You proposed")
        self.assertNotIn("Propose it again", self.ann.text)
        self.vote(self.cleo, *lab.wait_for(lambda: self.offered(self.cleo), "the retry at cleo's"))

    def address(self, name):
        return self.cleo.execute("djdns", "resolve", f"{name}.ourclub", check=False).stdout

    def test_a_retried_rename_has_the_present_address(self):
        self.club.change("set", "nas", "A", "192.0.2.20")
        self.home.run("names", "rename", "nas.ourclub", "storage")
        self.let_ben_win("set", "nas.ourclub", "192.0.2.30")

        self.retry_and_pass("to rename nas.ourclub to storage.ourclub")
        self.assertIn("192.0.2.30", self.address("storage"))
        self.assertNotIn("192.0.2", self.address("nas"))

    def test_a_retry_follows_a_rename(self):
        self.club.change("set", "wiki", "A", "192.0.2.1")
        self.home.run("set", "wiki.ourclub", "192.0.2.2")
        self.let_ben_win("names", "rename", "wiki.ourclub", "docs")

        self.retry_and_pass("ben's proposal to rename wiki.ourclub to docs.ourclub")
        self.assertIn("192.0.2.2", self.address("docs"))
        self.assertNotIn("192.0.2", self.address("wiki"))

    def test_a_retry_removes_only_the_song(self):
        self.let_ben_win("track", "add", album(self.ben, "Blue", "Five Friends", ["One", "Two"]))
        lab.wait_for(lambda: self.ben.json("track", "list")["albums"], "the album at ben's")
        title = self.ben.run("track", "edit", "Blue", "--title", "Red", "-q")
        lab.wait_for(lambda: title in self.offered(self.home), "the title at ann's")
        self.home.run("track", "edit", "Blue", "--remove", "Two")
        for home in (self.home, self.cleo):
            self.vote(home, title, "--reject")

        self.retry_and_pass("which has failed")
        albums = self.cleo.json("track", "list")["albums"]
        self.assertEqual([(it["title"], [track["title"] for track in it["tracks"]]) for it in albums], [("Blue", ["One"])])

    def test_a_corrected_rename_is_a_new_vote(self):
        self.club.change("set", "cam", "A", "192.0.2.5")
        self.vote(self.home, self.ben.run("names", "rename", "cam.ourclub", "door", "-q"), "--reject")
        lab.wait_for(lambda: self.ben.json("inbox").get("notices"), "the objection at ben's")
        correction = self.ben.run("names", "rename", "cam.ourclub", "gate", "-q")
        lab.wait_for(lambda: correction in self.offered(self.home), "the correction at ann's")

        self.ann.go("inbox")
        self.ann.sees("to rename cam.ourclub to gate.ourclub", "It replaces a proposal that you rejected.")
        card = self.ann.js("return document.querySelector('.proposal').innerText")
        self.assertRegex(card, "1 more vote is needed, from (cleo or you|you or cleo)")
        self.assertNotIn("against", card.lower())
        self.club.approve(correction, self.ben)


lab.main()
