"""Proposals as sentences: what a voter sees and hears before voting, and after the click."""

import os
import re

import lab
from club import LivedIn
from people import Person


class Voting(lab.Test):
    """The tests run in order, on one club."""

    @classmethod
    def setUpClass(cls):
        cls.club = LivedIn()
        cls.ann = Person(cls.club.ann)

    def printed(self, *words):
        """The output of a command of the tested program, also if SETUP names another."""
        return self.club.ann.execute(os.environ["DJDNS"], *words).stdout

    def look_at(self, name):
        for width, theme in ((390, "dark"), (1280, "light")):
            self.ann.look(width, theme)
            self.ann.screenshot(name)
            self.assertEqual(self.ann.faults(), [], f"{name} at {width} px")

    def test_every_proposal_is_a_sentence(self):
        ann = self.ann
        ann.click("Votes")
        sentences = [
            "wants wiki.ourclub to point to www.ourclub",
            "wants to add the album “First Rehearsal” by “Fünf Freunde”, 4 songs",
            "wants to publish a site at party.ourclub, 2 files",
            "wants to remove printer.ourclub, with the address 192.0.2.11",
            "wants to change the share of votes for a change of names from 30.01 % to 40 %",
            "wants to admit dan",
            "A change of members or rules then needs 3 of 4 votes (now 3 of 3).",
            "wants dan.ourclub to point to 192.0.2.44",
        ]
        ann.sees(*sentences, "ben wants wiki", "Easier to remember", "Agreed ben", "1 more vote is needed, from", "2 more votes are needed, from")
        # The only key is that of the new participant, whose name proves nothing.
        text, keys = re.subn(r"dan's key begins with z6Mk\w+", "", ann.text)
        self.assertGreater(keys, 0)
        self.assertNotRegex(text, r"[0-9a-f]{8}|\\195|z6Mk|djdns vote")
        self.assertIn("(7)", ann.title)
        for command in (["inbox"], ["proposals", "ourclub"]):
            printed = self.printed(*command)
            for sentence in sentences if command == ["inbox"] else sentences[:-1]:
                self.assertIn(sentence, printed)
            self.assertNotIn("\\195", printed)
        self.look_at("votes")
        ann.click("Details", near="wiki.ourclub")
        ann.sees("CNAME www.ourclub.")

    def test_an_album_plays_before_the_vote(self):
        ann = self.ann
        ann.click("Listen")
        ann.until("the song", "const song = document.querySelector('#player audio'); return song.currentTime > 0 && song.duration > 26")
        ann.until("the cover", "return document.querySelector('.proposed-album img').naturalWidth === 300")
        self.assertNotIn("First Rehearsal", self.club.ann.run("track", "list"))
        ann.click("Close the player")

    def test_a_site_has_a_preview(self):
        self.ann.click("Preview party.ourclub")
        text = self.ann.other_tab("localhost:")
        lab.wait_for(lambda: "Summer party" in text(), "the preview")
        self.ann.browser.command("Page.bringToFront")

    def test_a_vote_stays_visible(self):
        ann = self.ann
        ann.click("Approve", near="40 %")
        ann.sees("You approved cleo's proposal to change the share of votes", "1 more vote is needed, from ben", "Your votes", "You approved this")
        ann.click("Change my vote")
        ann.click("Reject", near="Withdraw my vote")
        ann.sees("You rejected cleo", "You rejected this", "Too few votes remain")

        ann.click("Approve", near="wiki.ourclub")
        ann.sees("proposal to make wiki.ourclub point to www.ourclub.", "has enough votes and is in effect")
        # Once the change is final, only the log has the votes.
        ann.sees("made wiki.ourclub point to www.ourclub You and ben agreed.")
        self.assertIn("(5)", ann.title)
        self.look_at("voted")

    def test_a_refusal_needs_a_reason(self):
        ann = self.ann
        ann.click("Refuse", near="dan.ourclub")
        ann.sees("Enter a reason")
        ann.type("Reason", "Join first", near="Enter a reason")
        ann.click("Refuse", near="dan.ourclub")
        ann.sees("request to make dan.ourclub point to 192.0.2.44.")

    def test_history_has_the_same_sentences(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=history")
        done = ["made wiki.ourclub point to www.ourclub", "added the album “Live in the Garage”", "published a site at www.ourclub",
                "made nas.ourclub point to 2001:db8::10 as well", "added the text “Rehearsal is on Thursdays” to notes.ourclub",
                "made mail.ourclub receive mail at nas.ourclub (priority 10)", "made films.ourclub lead to a service on"]
        ann.sees(*done, "ourclub was founded with 3 members")
        printed = self.printed("page", "history", "ourclub")
        for sentence in done:
            self.assertIn(sentence, printed)
        self.look_at("history")
        ann.click("Undo", near="wiki.ourclub")
        ann.click("Propose to undo this change")
        ann.sees("You proposed to remove wiki.ourclub, with the alias for www.ourclub.")
        ann.go("page?id=ourclub&show=history")
        ann.click("All events")
        ann.sees("wanted to remove printer.ourclub", "approved ben's proposal to ")
        self.look_at("events")

    def test_a_batch_hides_nothing(self):
        ann, ben = self.ann, self.club.ben
        zone = [line for line in ben.run("page", "export", "ourclub").splitlines() if not line.startswith("photos")]
        zone += [f"h{n} 300 A 192.0.2.{n}" for n in range(100, 220)] + ['x 300 TXT "<img src=x>"', "zz 300 NS ns.example.org."]
        (ben.folder / "zone").write_text("\n".join(zone) + "\n")
        ben.run("names", "ourclub", "import", "zone", "--yes")
        ann.click("Votes")
        ann.sees("ben wants to make 123 changes", "add the name server ns.example.org to zz.ourclub", "then controls zz.ourclub",
                 "remove photos.ourclub, with the alias for nas.ourclub", "Not listed here: 113 new names.")
        self.look_at("batch")
        ann.click("Read all 123 changes")
        ann.sees("One vote decides all 123 changes.")
        text = ann.text
        ann.click("Next")
        ann.sees("Previous")
        text += ann.text
        self.assertEqual(text.count("ben wants"), 123)
        self.assertIn("“<img src=x>”", text)
        self.assertEqual(ann.faults(), [])


lab.main()
