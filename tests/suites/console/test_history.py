"""The rows of History in "Why?" and "Votes", a refused Undo, and the warning about an older folder."""

import time

import lab
from club import site
from people import Person


class History(lab.Test):
    """The tests run in order. ann and ben change names, and cleo uses the console."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cleo = (lab.Home(name) for name in ("ann", "ben", "cleo"))
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cleo)
        cls.cleo = Person(cleo, width=390)

    def wait_until_final(self, name):
        def status():
            return self.cleo.home.execute("djdns", "explain", name, check=False).stdout.splitlines()[0]

        lab.wait_for(lambda: "not final" not in status(), f"the seal of {name}")

    def change(self, action, name, *words):
        proposal = self.ann.run(action, "--page", "ourclub", name, *words, "-q")
        # Voters are listed by the times of their ballots, which each machine rounds up by less than 64 ms.
        time.sleep(0.1)
        self.club.approve(proposal)
        self.wait_until_final(f"{name}.ourclub")

    def look(self):
        self.cleo.screenshot(self._testMethodName)
        self.assertEqual(self.cleo.faults(), [])

    def test_why_says_who_removed_a_name(self):
        cleo = self.cleo
        self.change("set", "nas", "A", "192.0.2.10")
        self.change("delete", "nas", "--reason", "It was sold")
        cleo.go("why?name=nas.ourclub")
        cleo.sees("The name does not exist.", "ann removed nas.ourclub", "ann and ben agreed.", "It was sold")
        self.look()

        cleo.click("Undo")
        cleo.click("Propose to undo this change")
        cleo.sees("You proposed to make nas.ourclub point to 192.0.2.10.")

    def test_votes_lists_changes_until_they_are_marked_as_seen(self):
        cleo = self.cleo
        for _ in range(2):
            cleo.go("inbox")
            cleo.sees("Changed in ourclub since you last looked", "ann removed nas.ourclub", "It was sold")
        self.look()

        cleo.click("Mark as seen")
        cleo.no_longer_sees("since you last looked")
        self.change("set", "www", "A", "192.0.2.1")
        cleo.sees("since you last looked", "ann made www.ourclub point to 192.0.2.1")
        self.assertNotIn("It was sold", cleo.text)

    def test_a_refused_undo_names_the_later_change(self):
        cleo = self.cleo
        later = self.club.approve(self.ben.run("set", "--page", "ourclub", "www", "A", "192.0.2.2", "-q"), self.ben)
        self.wait_until_final("www.ourclub")

        cleo.go("page?id=ourclub&show=history")
        cleo.click("Undo", near="ann made www.ourclub")
        cleo.click("Propose to undo this change")
        cleo.sees("This change cannot be undone", f"Undo ben's change of www.ourclub ({later[:8]}) first")
        self.look()

    def test_a_voter_reads_whose_files_an_older_folder_undoes(self):
        older = site(self.ann, "Our club")
        self.club.approve(self.ann.run("site", "publish", older, "blog.ourclub"))
        newer = site(self.ben, "We have moved")
        self.club.approve(self.ben.run("site", "publish", newer, "blog.ourclub"), self.ben)

        (older / "site.css").write_text("body { color: green }")
        self.ann.run("site", "publish", older, "blog.ourclub", "--yes")
        self.cleo.go("inbox")
        self.cleo.sees("This undoes ben's change of “/index.html” at blog.ourclub.")
        self.look()

    def test_an_older_folder_needs_consent(self):
        cleo = self.cleo
        cleo.go("page?id=ourclub&show=site")
        cleo.drop(site(cleo.home, "Our club"), ".drop")
        cleo.type("Name", "blog")
        cleo.click("Propose the site")
        cleo.sees("The name blog.ourclub exists already")
        cleo.click("Yes, go on")
        cleo.sees("This folder would undo changes by ben", "Undo their work?")
        self.assertEqual(cleo.faults(), [])
        authors = [row["author"] for row in cleo.home.json("proposals", "ourclub")["operations"] if row["owner"] == "blog"]
        self.assertNotIn(cleo.home.json("key", "show")["key"], authors)
        cleo.screenshot("consent")

        cleo.click("Yes, go on")
        cleo.sees("You proposed")


lab.main()
