"""A rename is one proposal in the console: in the list of names, on its card, and after it has lost its new name."""

import lab
from people import Person


class Rename(lab.Test):
    """The tests run in order, on one club."""

    @classmethod
    def setUpClass(cls):
        cls.homes = ann, ben, cleo = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.club = lab.Club("ourclub", ann, ben, cleo)
        cls.club.change("set", "nas", "A", "192.0.2.20")
        cls.rename = ann.run("names", "rename", "nas.ourclub", "storage")
        cls.rival = cleo.run("set", "--page", "ourclub", "storage", "A", "192.0.2.77", "-q")
        lab.wait_for(lambda: cls.rival[:8] in ann.run("proposals", "ourclub"), "the rival at ann's")
        cls.ann = Person(ann)

    def test_both_names_and_both_cards_show_the_batch(self):
        ann = self.ann
        ann.go(f"page?id={self.club.id}")
        ann.sees("Proposed, waits for votes", "Change proposed", "This conflicts with cleo's proposal")
        links = ann.js("return [...document.querySelectorAll('.proposal .message a')].map(link => link.hash)")
        self.assertEqual(sorted(links), sorted(f"#p{proposal[:8]}" for proposal in (self.rename, self.rival)))

    def test_why_offers_no_vote_on_one_half(self):
        ann = self.ann
        ann.go("why?name=nas.ourclub")
        ann.sees("to rename nas.ourclub to storage.ourclub", "See the whole proposal")
        self.assertEqual(ann.js("return document.querySelectorAll('.proposal form').length"), 0)

    def test_a_lost_rename_is_one_notice_and_one_retry(self):
        ann, ben = self.ann, self.homes[1]
        self.club.approve(self.rival, self.homes[0])
        ann.go(f"page?id={self.club.id}")
        ann.sees("no longer offered")
        self.assertEqual(ann.js("return document.querySelectorAll('.proposal form').length"), 0)

        ann.click("Votes")
        ann.sees("It conflicts with cleo's proposal")
        self.assertEqual(ann.text.count("Propose it again"), 1)
        ann.click("Propose it again")
        ann.sees("This replaces newer records")
        ann.click("Yes, go on")
        ann.sees("You proposed")

        def offered():
            return [batch["id"] for page in ben.json("inbox")["pages"] for batch in page["batches"]]

        ben.run("vote", "ourclub", *lab.wait_for(offered, "the new batch at ben's"))
        self.assertIn("192.0.2.20", ben.run("resolve", "storage.ourclub"))
        self.assertNotIn("192.0.2.77", ben.run("resolve", "storage.ourclub"))


lab.main()
