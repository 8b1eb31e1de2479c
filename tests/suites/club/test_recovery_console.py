"""A lost laptop in the console: saving the recovery code, joining with it, joining without it, and replacing a key."""

import lab
from people import Person


class Recovery(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.homes = [lab.Home(name) for name in ("ann", "ben", "cleo", "dan")]
        lab.Club("ourclub", *cls.homes).change("set", "nas", "A", "192.0.2.1")
        cls.line = cls.homes[0].run("page", "invite", "ourclub")

    def seats(self, name):
        return [seat for seat in self.homes[0].json("page", "show", "ourclub")["roster"] if seat["name"] == name]

    def seals_on(self, name, home):
        node = home.peers()["node"]
        lab.wait_for(lambda: [seat["voting_node"] for seat in self.seats(name)] == [node], f"{name}'s sealing on {home.name}")

    def check(self, person, view):
        self.assertEqual(person.faults(), [], view)
        person.screenshot(f"recovery-{view}")

    def join_as(self, home, name):
        person = Person(home, width=390)
        person.click("Join a club")
        person.type("Invitation", self.line)
        person.type("Your name", name)
        person.click("Join", selector="button")
        person.sees("Is this you?", f"already has a member called {name}")
        return person

    def vote(self, *voters):
        for voter in voters:
            is_open = lambda: [row["id"] for row in voter.json("proposals", "ourclub")["operations"] if row["state"] == "open"]
            lab.wait_for(is_open, "the proposal")
            voter.run("vote", "ourclub", *is_open())

    def test_the_code_is_saved(self):
        cleo = Person(self.homes[2], width=390)
        cleo.click("Get the code")
        cleo.click("Show the recovery code")
        cleo.click("Copy the recovery code")
        type(self).code = cleo.clipboard()
        self.check(cleo, "code")
        cleo.browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=str(cleo.home.folder))
        cleo.click("Save as a file")
        file = cleo.home.folder / "djdns-recovery-code.txt"
        lab.wait_for(lambda: file.exists() and self.code in file.read_text(), "the download")
        self.assertEqual(self.code, cleo.home.run("key", "code"))
        self.assertNotIn(self.code, cleo.go("key").text)
        self.assertNotIn("Save your recovery code", cleo.go().text)
        cleo.leave()
        cleo.home.stop()

    def test_the_code_restores_the_member(self):
        type(self).cleo = cleo = self.join_as(lab.Home("cleos-new"), "cleo")
        self.check(cleo, "namesake")
        self.assertEqual(self.homes[0].json("requests", "ourclub")["petitions"], [])
        cleo.click("Yes, and I have my recovery code")
        cleo.type("Recovery code", self.code[6:])
        cleo.click("Restore my membership")
        cleo.sees("Enter all 12 groups")
        self.check(cleo, "form")
        cleo.type("Recovery code", self.code.lower())
        cleo.click("Restore my membership")
        cleo.sees("Is your old machine gone for good?")
        self.check(cleo, "machines")
        self.assertNotIn(self.code[:11].lower(), cleo.js("return (location.href + document.documentElement.outerHTML).toLowerCase()"))
        self.assertNotEqual(self.seats("cleo")[0]["node"], cleo.home.peers()["node"])
        cleo.click("is gone for good", selector="button")
        cleo.sees("Welcome back to ourclub", "This machine now makes changes final")
        self.seals_on("cleo", cleo.home)
        self.assertEqual([key["name"] for key in cleo.home.json("key", "list")], ["cleo"])

    def test_a_stolen_key_is_replaced(self):
        (old,) = self.seats("cleo")
        self.cleo.click("Recovery code")
        self.cleo.click("Replace my key")
        self.cleo.click("Yes, go on")
        self.cleo.sees("You proposed to replace your key in ourclub", "begins with z6Mk")
        self.vote(*self.homes[:2])
        self.cleo.go()
        lab.wait_for(lambda: [seat for seat in self.seats("cleo") if seat["key"] != old["key"]], "the new key")
        self.seals_on("cleo", self.cleo.home)
        self.cleo.click("Do not remind me")
        self.cleo.no_longer_sees("Save your recovery code")
        self.cleo.leave()

    def test_without_the_code_one_card_replaces_the_key(self):
        self.homes[3].stop()
        dan, ann = self.join_as(lab.Home("dans-new"), "dan"), Person(self.homes[0])
        dan.click("Yes, but I have no code")
        dan.sees("You asked the other members to replace your lost key")
        ann.go("inbox")
        ann.sees("1 vote waits", "lost key in ourclub", "Check in person")
        self.check(ann, "card")
        ann.click("Replace the key")
        self.vote(self.homes[1], self.cleo.home)
        dan.sees("Welcome to ourclub")
        self.seals_on("dan", dan.home)


lab.main()
