"""Members who change their minds: a request, a loan, a key and a membership are taken back, while other machines are off."""

import lab
from people import Person, look_at


def approve_all(club, homes):
    """Approves the open proposals of the first home at all others, and waits until none is open."""

    def open_ids(home):
        return [row["id"] for row in home.json("proposals", club)["operations"] if row["state"] == "open"]

    ids = lab.wait_for(lambda: open_ids(homes[0]), "a proposal")
    for home in homes[1:]:
        lab.wait_for(lambda home=home: home.execute("djdns", "vote", club, *ids, check=False).returncode == 0 or not open_ids(homes[0]), "a vote")
    lab.wait_for(lambda: not open_ids(homes[0]), "the votes")


class WrongTurns(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.homes = [lab.Home(name) for name in ("ann", "ben", "cleo", "dan")]
        cls.club = lab.Club("ourclub", *cls.homes)
        cls.cleo = Person(cls.homes[2])

    def test_a_request_to_join_is_withdrawn_and_dismissed(self):
        eve = Person(lab.Home("eve"))
        eve.go("join")
        eve.type("Invitation", self.homes[0].run("page", "invite", "ourclub"))
        eve.type("Your name", "eev")
        eve.click("Join", selector="button")
        eve.sees("Your request has arrived", "Correct your name")
        look_at(eve, "request-arrived")
        eve.click("Withdraw it under Votes")
        eve.click("Withdraw the request")
        eve.sees("You withdrew your request")
        eve.go()
        eve.click("Show the steps")
        eve.click("Dismiss")
        self.assertNotIn("You asked to join", eve.text)
        eve.leave()
        eve.home.stop()

    def test_a_new_key_has_its_own_code_and_ends_no_membership(self):
        cleo = self.cleo
        lab.Club("ourchoir", cleo.home)
        old = cleo.home.run("key", "code")
        cleo.go("key")
        cleo.click("Replace my key")
        cleo.click("Yes, go on")
        cleo.sees("You proposed to replace your key", "Recovery code of your new key")
        cleo.go()
        cleo.sees("No backup has your new key yet")
        cleo.click("Go to your key", near="No backup")
        cleo.click("Show the recovery code")
        cleo.sees("Your recovery code is shown below")
        self.assertNotIn(old, cleo.text)
        self.assertNotIn("No backup has", cleo.go().text)

        cleo.sees("Your new key has replaced your old key in ourchoir")
        self.assertNotIn("no longer a member", cleo.text)
        approve_all("ourclub", [cleo.home, *self.homes[:2], self.homes[3]])
        cleo.no_longer_sees("old key can still")

    def test_a_seat_comes_back_from_a_delegate_who_is_gone(self):
        (ann, ben, _, dan), cleo = self.homes, self.cleo

        def waiting():
            return any(row["state"] in ("ratified", "passed") for row in ann.json("proposals", "ourclub", "--all")["operations"])

        cleo.go("page?id=ourclub&show=people#lend")
        cleo.choose("Lend to", "ben")
        cleo.click("Lend my seat too")
        cleo.click("Lend", near="Until")
        cleo.click("Yes, go on")
        cleo.sees("You lent your vote on ourclub to ben")
        self.club.change("set", "before", "A", "192.0.2.1")
        lab.wait_for(lambda: not waiting(), "the seal of the loan")
        ben.stop()
        self.addCleanup(ben.start)

        cleo.click("Take my seat and vote back")
        ann.run("set", "--page", "ourclub", "after", "A", "192.0.2.2")
        approve_all("ourclub", [ann, dan])
        cleo.go()
        cleo.sees("Another machine signs for you in ourclub, and it is off", "former delegate")
        look_at(cleo, "former-delegate")
        cleo.click("The old machine is gone for good")
        cleo.click("Yes, go on")
        lab.wait_for(lambda: not waiting(), "the seal without ben")

    def test_a_member_who_leaves_was_not_removed(self):
        self.cleo.leave()
        dan = Person(self.homes[3])
        dan.home.run("people", "ourclub", "remove", "dan", "--yes")
        approve_all("ourclub", [dan.home, *self.homes[:3]])
        dan.sees("You have left ourclub")
        dan.leave()


lab.main()
