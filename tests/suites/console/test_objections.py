"""Disagreeing in the console: an objection, a correction, a proposal that is taken back, and a name that rules out https."""

import lab
from people import Person

REASON = "<b>that</b> is the boiler " + "x" * 600


class Objections(lab.Test):
    """The tests run in order, on one club."""

    @classmethod
    def setUpClass(cls):
        cls.homes = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.club = lab.Club("ourclub", *cls.homes)
        cls.ann, cls.cleo = Person(cls.homes[0]), Person(cls.homes[2], keyboard=True)

    def propose(self, name, address):
        proposal = self.homes[0].run("set", f"{name}.ourclub", address, "-q")
        for home in self.homes[1:]:
            lab.wait_for(lambda home=home: proposal[:8] in home.run("proposals", "ourclub"), "the proposal")
        return proposal

    def test_the_author_reads_an_objection_and_corrects_her_name(self):
        ann, ben = self.ann, self.homes[1]
        ben.run("vote", "ourclub", self.propose("nas", "192.0.2.66"), "--reject", "--reason", REASON)

        ann.go("")
        ann.sees("Your proposal has an objection", "ben: “<b>that</b> is the boiler", "(cut here")
        ann.screenshot("objection")
        self.assertEqual(ann.faults(), [])

        ann.click("Correct it, or take it back")
        ann.click("Correct this proposal")
        self.assertEqual(ann.value("IP address"), "192.0.2.66")
        ann.type("IP address", "192.0.2.20")
        ann.click("Propose the change")
        ann.sees("You proposed to make nas.ourclub point to 192.0.2.20.")

        ann.go(f"page?id={self.club.id}")
        ann.click("Edit nas.ourclub")
        self.assertEqual(ann.value("IP address"), "192.0.2.20")
        ann.go("")
        ann.sees("Changed lately")
        self.assertNotIn("objection", ann.text)

    def test_the_focus_moves_to_the_next_card(self):
        self.propose("tv", "192.0.2.30")
        cleo = self.cleo
        cleo.go("inbox")
        cleo.sees("nas.ourclub", "tv.ourclub")
        first, second = cleo.js("return [...document.querySelectorAll('.proposal')].map(card => card.id)")

        cleo.click("Approve", selector=f"#{first} button")
        cleo.sees("You approved")
        self.assertEqual(cleo.js("return document.activeElement.id"), second)

    def test_a_card_that_missed_the_withdrawal_casts_no_vote(self):
        ann, ben, home = self.homes
        proposal = self.propose("oops", "192.0.2.40")
        cleo = self.cleo
        cleo.go("inbox")
        cleo.sees("ann wants oops.ourclub")
        cleo.js("document.querySelector('.proposal').dataset.still = ''")

        ann.run("undo", "--yes")
        lab.wait_for(lambda: proposal[:8] not in home.run("proposals", "ourclub"), "the withdrawal")
        cleo.click("Approve", near="oops.ourclub")
        cleo.sees("the author has taken this proposal back")

        ben.run("vote", "ourclub", proposal, "--yes")
        cleo.go("inbox")
        cleo.sees("ben wants oops.ourclub", "ann proposed this and took it back, but ben approved it.")
        cleo.click("Approve anyway")
        cleo.sees("has enough votes and is in effect")

    def test_a_reason_on_home_stands_beside_its_bar(self):
        self.homes[1].run("vote", "ourclub", self.propose("radio", "192.0.2.50"), "--reject", "--reason", "-1, too early")
        cleo = self.cleo
        cleo.go("")
        cleo.sees("-1, too early")
        for width in 390, 1280:
            cleo.look(width)
            cleo.screenshot("home-reason")
            gap = cleo.js("""const quote = [...document.querySelectorAll('.waiting blockquote')].find(e => e.innerText.includes('too early'));
                             const text = new Range(); text.selectNodeContents(quote);
                             return text.getBoundingClientRect().left - quote.getBoundingClientRect().left""")
            self.assertLess(gap, 20, f"at {width} px")
            self.assertEqual(cleo.faults(), [])

    def test_a_name_without_https_needs_consent(self):
        dan = Person(lab.Home("dan"))
        dan.go("found")
        dan.type("Name of the club", "home")
        dan.type("Your name", "dan")
        dan.click("Found the club")
        dan.sees("can never give https to the sites of home", "To rename a page later")
        self.assertNotIn("home", dan.home.run("page", "list"))

        dan.click("Yes, go on")
        dan.sees("You founded home")


lab.main()
