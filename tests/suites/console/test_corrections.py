"""Albums, sites and names are corrected in the console, and lists say what they leave out."""

import lab
from club import album, site
from people import Person, look_at

SONGS = ["Count In", "Second Try", "Good Night"]


class Corrections(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.home, cls.ben)
        cls.ann = Person(cls.home)

    def approve_all(self):
        def open_ids(home):
            report = home.json("proposals", "ourclub")
            batches = [row["id"] for row in report["batches"] if "open" in dict(row["states"])]
            return batches + [row["id"] for row in report["operations"] if row["state"] == "open"]

        ids = open_ids(self.home)
        lab.wait_for(lambda: set(ids) <= set(open_ids(self.ben)), "the proposals at ben's")
        self.ben.run("vote", "ourclub", *ids)
        lab.wait_for(lambda: not open_ids(self.home), "the votes at ann's")

    def upload(self, kind, folder):
        self.ann.go(f"page?id=ourclub&show={kind}")
        self.ann.drop(folder, ".drop")
        self.ann.sees(folder.name)

    def test_a_song_on_the_card_of_a_proposal_plays(self):
        ann = self.ann
        self.upload("music", album(self.home, "First Rehersal", "Five Friends", SONGS))
        ann.click("Propose the music")
        ann.sees("You proposed")
        ann.click("3 songs", selector="summary")
        ann.click("Second Try")
        ann.until("the song", "return document.querySelector('#player audio')?.currentTime > 0")
        ann.click("Close the player")
        self.approve_all()

    def test_a_corrected_upload_is_no_second_album(self):
        self.upload("music", album(self.home, "First Rehearsal", "Five Friends", SONGS))
        self.ann.click("Propose the music")
        self.ann.sees("“First Rehearsal” has the songs of “First Rehersal”", "Add it as a second album?")

    def test_a_title_is_corrected_and_a_song_is_removed(self):
        ann = self.ann
        ann.go("music")
        ann.click("First Rehersal")
        ann.click("Correct the title, or remove songs")
        ann.click("Propose the correction")
        ann.sees("Change the title, or choose a song")
        ann.type("Title of the album", "First Rehearsal")
        look_at(ann, "album-correction")
        ann.click("Propose the correction")
        ann.sees("You proposed")

        # The second correction keeps the first, which is still open.
        ann.go("music")
        ann.click("First Rehersal")
        ann.click("Correct the title, or remove songs")
        ann.click("Second Try", selector="[name=remove]")
        ann.click("Propose the correction")
        ann.sees("You proposed")
        self.approve_all()
        ann.sees("1 album, 2 songs", "First Rehearsal")

    def test_an_album_is_removed(self):
        ann = self.ann
        ann.click("First Rehearsal")
        ann.click("Remove the album")
        ann.click("Propose the removal")
        ann.sees("You proposed to remove")
        self.approve_all()
        ann.sees("No music yet")

    def test_a_site_with_index_htm_has_a_start_page_and_its_warning_is_whole(self):
        ann, folder = self.ann, self.home.folder / "Old site"
        folder.mkdir()
        (folder / "index.htm").write_text("<h1>The first version</h1><a href=gone.html>more</a>")
        self.upload("site", folder)
        self.assertNotIn("no start page", ann.text)
        ann.click("Propose the site")
        ann.sees("You proposed")
        self.assertRegex(ann.js("return document.querySelector('#outcome .message.notice').innerText"), r"1 link leads nowhere:\s+gone.html")
        look_at(ann, "upload-warning")
        self.approve_all()

    def test_an_earlier_version_is_previewed_and_restored(self):
        ann = self.ann
        self.home.run("site", "publish", site(self.home, "The second version"), "www.ourclub")
        self.approve_all()
        ann.go()
        ann.click("Versions")
        look_at(ann, "site-versions")
        ann.click("Preview", near="An earlier version")
        text = ann.other_tab("preview.djdns.localhost")
        lab.wait_for(lambda: "The first version" in text(), "the preview")
        ann.browser.command("Page.bringToFront")

        # The open view would make the preview available again after each change.
        preview = ann.js("return [...document.querySelectorAll('a[href*=preview]')].at(-1).href")
        ann.go()
        self.club.change("set", "nas", "A", "192.0.2.20")
        self.assertIn("The first version", self.home.curl(preview).text)

        ann.click("Versions")
        ann.click("Restore")
        ann.sees("You proposed")
        self.approve_all()
        self.assertIn("The first version", self.home.curl("http://www.ourclub.localhost:8055/").text)
        ann.go("why?name=www.ourclub&type=ANY")

    def test_proposed_names_are_all_shown_and_found(self):
        ann = self.ann
        for number in range(12):
            self.home.run("set", f"host{number}.ourclub", f"192.0.2.{number + 1}")
        ann.go("page?id=ourclub")
        look_at(ann, "proposed-names")
        ann.click("Show 7 more proposed names")
        self.assertEqual(ann.js("return document.querySelectorAll('tr.proposed').length"), 12)
        ann.go("page?id=ourclub&find=host11")
        ann.sees("1 name found", "host11.ourclub Proposed")
        self.assertNotIn("Do you want this name?", ann.go("why?name=host11.ourclub").text)

    def test_your_votes_say_that_there_are_more(self):
        self.ann.go("inbox")
        self.ann.sees("These are only your latest votes in ourclub")
        self.ann.click("Show the earlier votes")
        self.ann.sees("All events")
        self.approve_all()

    def test_names_are_spelt_unless_their_letters_could_deceive(self):
        ann = self.ann
        # The Cyrillic letters of this name look like "apple".
        ann.quoted.append("xn--80ak6aa92e")
        for name in ("küche", "xn--80ak6aa92e"):
            self.home.run("set", f"{name}.ourclub", "192.0.2.80")
        ann.go("inbox")
        ann.sees("küche.ourclub", "xn--80ak6aa92e.ourclub")
        self.approve_all()
        ann.go("page?id=ourclub")
        ann.click("Edit küche.ourclub")
        self.assertEqual(ann.value("Name"), "küche")

    def test_the_record_of_an_owner_is_no_name(self):
        dan = lab.Home("dan")
        self.club.follow(dan)
        dan.run("key", "new", "dan")
        request = dan.run("request", "ourclub", "set", "shop", "A", "192.0.2.9", "-q")

        def take_up():
            return self.home.execute("djdns", "propose", "ourclub", "--from-request", request, check=False).returncode == 0

        lab.wait_for(take_up, "the request at ann's")
        self.approve_all()
        self.assertIn("shop._owners", self.home.run("page", "export", "ourclub"))
        self.ann.go("page?id=ourclub")
        self.ann.sees("shop.ourclub")


lab.main()
