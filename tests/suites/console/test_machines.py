"""People and machines by name: on, last seen, direct or relayed, how far a seal is, and lent votes."""

import lab
from club import Home
from people import Person


class Machines(lab.Test):
    """The tests run in order. ann and ben are behind routers that need a relay, and cleo's machine is public."""

    @classmethod
    def setUpClass(cls):
        cls.homes = Home("cleo"), Home("ann", "symmetric"), Home("ben", "symmetric")
        cls.club = lab.Club("ourclub", *cls.homes)
        cls.ann = Person(cls.homes[1], keyboard=True)

    def look_at(self, name):
        for width, theme in ((390, "dark"), (1280, "light")):
            self.ann.look(width, theme)
            self.ann.screenshot(name)
            self.assertEqual(self.ann.faults(), [], f"{name} at {width} px")

    def test_machines_have_names(self):
        ann = self.ann
        ann.click("Network")
        ann.sees("ann You This machine On", "cleo Direct connection On", "ben Relayed by cleo On", "All accepted changes are final")
        ann.sees("The machine of ben", "Not reachable from the internet")
        self.assertNotIn("z6Mk", ann.text)
        self.look_at("network")

    def test_a_seal_waits_for_a_machine_that_is_off(self):
        ann, ben = self.ann, self.homes[2]
        ben.stop()
        self.club.change("set", "nas", "A", "192.0.2.10")
        ann.click("People and lending")
        ann.sees("ben Off · Last seen", "1 change is not final yet", "% of the signatures", "Waiting for the machine that signs for ben")
        self.look_at("people")
        ben.start()
        ann.sees("All accepted changes are final")

    def test_a_lent_vote_counts_in_the_tally(self):
        ann, cleo = self.ann, self.homes[0]
        ann.click("Actions for you")
        ann.click("Lend your vote")
        ann.choose("Lend to", "cleo")
        ann.type("Percent", "120")
        ann.click("Lend", near="Until")
        ann.until("the error", "return document.querySelector('[name=percent][aria-invalid=true]')?.value === '120'")
        ann.type("Percent", "100")
        ann.js("document.querySelector('[name=until]').value = '2099-01-18'")
        ann.click("Lend", near="Until")
        ann.sees("You lent your vote on ourclub to cleo.", "ends up with cleo", "18 January 2099, 23:59", "check “Lend my seat too”")
        self.assertEqual(ann.js("return document.querySelector('.member').innerText.split('cleo').length - 1"), 1)
        self.assertNotIn("--seat", ann.text)
        self.look_at("loan")
        lab.wait_for(lambda: any(row["away"] for row in cleo.json("page", "participants", "ourclub")), "ann's lending at cleo's")
        cleo.run("propose", "ourclub", "params", "track1_bp=4000")
        ann.click("Votes")
        # ann's power counts with cleo's vote already, so only ben's vote adds any.
        ann.sees("cleo (with lent votes)", "you (vote lent to cleo)", "1 to 2 more votes are needed", "A vote from ben would be enough.")
        ann.sees("Nothing waits for your vote", "Your lent vote: agreed through cleo.")
        self.look_at("lent")
        ann.go("page?id=ourclub&show=people")
        ann.click("Take my vote back")
        ann.sees("Your vote on ourclub is no longer lent.")

    def test_each_person_has_one_button(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=people")
        controls = "return [...document.querySelectorAll('.members :is(a, button, summary)')].filter(e => e.checkVisibility()).length"
        self.assertEqual(ann.js(controls), 3)

        ann.click("Actions for ben")
        ann.sees("Remove ben", "What ben holds")
        self.look_at("actions")

        # A refused form stays in sight.
        ann.click("Rename ben")
        ann.click("Save the name")
        ann.until("the error", "return document.querySelector('.member-menu [aria-invalid=true]')?.checkVisibility()")

    def test_a_machine_gets_a_name(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=people")
        ann.sees("The members see this machine as linux-pc")
        ann.click("Name this machine")
        ann.type("Name of this machine", "laptop")
        ann.click("Save the machine's name")
        ann.sees("laptop: on")
        ann.no_longer_sees("The members see this machine as")

    def test_home_says_why_a_service_does_not_open(self):
        ann, ben = self.ann, self.homes[2]
        self.club.approve(ben.run("share", "8096", "--at", "films.ourclub", "-q"), ben)
        ben.stop()
        ann.go()
        ann.sees("films.ourclub Service: ben's machine is off")
        self.look_at("service-off")


lab.main()
