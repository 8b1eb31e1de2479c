"""A member of a club of three returns on a new machine, and takes the wrong turns."""

import lab
from people import Person, look_at


class Returning(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.old = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cls.old)
        cls.club.change("set", "nas", "A", "192.0.2.1")
        lab.wait_for(lambda: all(seat["voting_node"] for seat in cls.ann.json("page", "show", "ourclub")["roster"]), "the first seal")
        cls.line, cls.code = cls.ann.run("page", "invite", "ourclub"), cls.old.run("key", "code")
        cls.cleo = Person(lab.Home("cleos-new"))

    def test_a_recovery_waits_on_home_while_the_other_machines_are_off(self):
        cleo = self.cleo
        for home in (self.ann, self.ben, self.old):
            home.stop()
        cleo.go("recover")
        cleo.type("Invitation", self.line)
        cleo.type("Recovery code", self.code)
        cleo.click("Restore my membership")
        cleo.sees("Looking for the club")

        cleo.close_console()
        cleo.home.stop()
        cleo.home.start()
        cleo.open_console()
        cleo.sees("You are coming back", "Looking for the club")
        self.assertNotIn("Welcome to djdns", cleo.text)
        look_at(cleo, "return-waits")

    def test_home_asks_about_the_old_machine_when_the_club_arrives(self):
        cleo = self.cleo
        self.ann.start()
        self.ben.start()
        cleo.sees("is your old machine gone?", seconds=3 * lab.PATIENCE)
        cleo.click("Answer")
        cleo.click("No, I still use it")
        cleo.sees("Welcome back to ourclub")
        self.assertNotIn("You are coming back", cleo.text)

    def test_a_club_that_waits_for_a_removed_machine_has_a_way_out(self):
        cleo = self.cleo
        cleo.go("page?id=ourclub&show=people")
        cleo.click("Actions for you")
        cleo.click("Your machines")
        cleo.click("Remove linux-pc", selector="summary")
        cleo.click("Remove the machine")
        cleo.sees("Your old machine still signs for you", "The old machine is off")
        look_at(cleo, "old-machine-signs")

        cleo.go()
        cleo.sees("Your old machine still signs for you in ourclub")
        look_at(cleo, "old-machine-home")
        cleo.click("The old machine is gone for good")
        cleo.sees("Will the old machine never run djdns again?")
        cleo.click("Yes, go on")
        cleo.sees("This machine now makes changes of ourclub final for you")
        node = cleo.home.peers()["node"]
        lab.wait_for(lambda: node in [seat["voting_node"] for seat in self.ann.json("page", "show", "ourclub")["roster"]], "a seal")
        cleo.go()
        self.assertNotIn("still signs for you", cleo.text)

    def test_replacing_the_key_asks_first(self):
        cleo = self.cleo
        cleo.go("key")
        cleo.click("Replace my key")
        cleo.sees("Replace your key?")
        self.assertEqual(len(cleo.home.json("key", "list")), 1)
        cleo.leave()

    def test_the_question_about_a_namesake_stays_until_it_is_dismissed(self):
        other = Person(lab.Home("other"))
        self.club.fetch(other.home)
        other.go("join")
        other.type("Invitation", self.line)
        other.type("Your name", "ben")
        other.click("Join", selector="button")
        other.sees("Is this you?")
        other.go()
        other.sees("A member has your name")
        other.click("Answer")
        other.click("Cancel")
        other.sees("You dismissed the request")
        self.assertNotIn("A member has your name", other.text)


lab.main()
