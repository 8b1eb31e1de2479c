"""A club below another club, a reader who only follows, and the remedies of a machine that lacks a page or a key."""

import lab
from people import Person, look_at


class Links(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = Person(lab.Home("ann")), Person(lab.Home("ben"))
        lab.Club("ourtown", cls.ann.home).change("set", "hall", "A", "192.0.2.1")
        cls.line = cls.ann.home.run("page", "invite", "ourtown")

    def follow(self, person):
        person.go("join")
        person.type("Invitation", self.line)
        person.click("Only use its names")

    def test_a_page_is_followed_without_joining(self):
        self.follow(self.ben)
        self.ben.sees("This machine now uses the names of ourtown", "hall.ourtown")
        self.assertEqual(self.ann.home.json("requests", "ourtown")["petitions"], [])

    def test_founding_without_a_link_says_what_that_means(self):
        ben = self.ben
        ben.go("found")
        ben.type("Name of the club", "choir.ourtown")
        ben.type("Your name", "ben")
        ben.click("More options")
        ben.click("Found it alone")
        ben.click("Found the club")
        ben.sees("You founded choir.ourtown", "It has no link from ourtown")

    def test_the_link_is_requested_later(self):
        ann, ben = self.ann, self.ben
        ben.click("Settings", selector=".tabs a")
        look_at(ben, "link-missing")
        ben.click("Ask for the link")
        ben.sees("You asked ourtown for the link", "You have asked for the link")
        ann.go("inbox")
        ann.click("Propose it", near="choir.ourtown")
        ben.sees("This club is linked")

    def test_the_link_is_removed(self):
        ann = self.ann
        ann.go("page?id=ourtown")
        ann.click("Edit choir.ourtown")
        ann.click("Remove the link")
        look_at(ann, "unlink")
        ann.click("Propose to remove the link")
        ann.sees("You proposed to")
        self.ben.sees("This club has no link from ourtown")
        self.ben.leave()
        self.ben.home.stop()

    def test_a_page_that_does_not_arrive_waits_on_home_and_is_taken_from_a_file(self):
        ann, cleo = self.ann, Person(lab.Home("cleo"))
        ann.browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=str(cleo.home.folder))
        ann.go("page?id=ourtown&show=settings")
        ann.click("Details")
        ann.click("Save it as a file")
        file = cleo.home.folder / "ourtown.bundle"
        lab.wait_for(file.exists, "the download")
        ann.home.stop()

        self.follow(cleo)
        cleo.sees("has not arrived yet, so its names do not work")
        self.assertNotIn("Welcome to djdns", cleo.text)
        look_at(cleo, "page-missing")
        cleo.click("Take it from a file")
        (wrong := cleo.home.folder / "notes.txt").write_text("no page")
        cleo.pick("Choose a file", wrong)
        cleo.click("Use this file")
        cleo.until("the error", "return document.querySelector('.drop.invalid .error')?.innerText")
        look_at(cleo, "import")
        cleo.pick("Choose another file", file)
        cleo.click("Use this file")
        cleo.sees("You took ourtown from the file")
        self.assertNotIn("has not arrived", cleo.text)
        cleo.leave()
        ann.home.start()

    def test_a_lost_key_is_on_home_and_is_taken_from_a_backup(self):
        ann, backup = self.ann, self.ann.home.folder / "backup.tar"
        ann.home.run("backup", backup, "--keys")
        next(ann.home.folder.rglob("ann.key")).unlink()
        self.assertIn("missing", ann.home.run("status", check=False))
        ann.go()
        ann.sees("Go on without it")
        look_at(ann, "key-missing")
        ann.click("Take it from a backup")
        ann.drop(backup, ".drop")
        ann.sees("backup.tar")
        ann.click("Use this file")
        ann.sees("You took 1 file from the backup")
        self.assertNotIn("Go on without it", ann.text)


lab.main()
