"""Who decides on an applicant, and what becomes of her loan and her name."""

import lab
from people import Person, look_at


def roster(home, club):
    return {seat["name"]: seat for seat in home.json("page", "show", club)["roster"]}


def join(person, line, name, lends_to=None):
    person.go("join")
    person.type("Invitation", line)
    person.type("Your name", name)
    if lends_to:
        person.click("Lend my vote and seat")
        person.type("Lend to", lends_to)
    person.click("Join", selector="button")


class Founding(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = ann = Person(lab.Home("ann"))
        cls.ben, cls.cleo, cls.dan, cls.eve = [lab.Home(name) for name in ("ben", "cleo", "dan", "eve")]
        ann.go("found")
        for label, text in (("Name of the club", "ourclub"), ("Your name", "Ann Müller"), ("Number of friends", "3")):
            ann.type(label, text)
        ann.click("Found the club")
        ann.click("Copy the invitation")
        cls.line = ann.clipboard()

    def test_a_friend_who_types_no_command_finishes_joining(self):
        self.ben.run("join", self.line, "--name", "ben")
        self.ann.click("Admit ben")
        self.ann.sees("ben Joined")

    def test_more_applicants_than_places_are_not_admitted_together(self):
        for home in (self.cleo, self.dan, self.eve):
            home.run("join", self.line, "--name", home.name)
        self.ann.sees("cleo asks to join", "dan asks to join", "eve asks to join", "2 more expected")
        self.assertNotIn("people join", self.ann.text)

    def test_only_the_founder_decides(self):
        def requests(home):
            return {row["joins_as"]: row["id"] for row in home.json("requests", "ourclub")["petitions"]}

        lab.wait_for(lambda: "eve" in requests(self.ben), "the requests at ben's")
        ben = Person(self.ben)
        for view in ("inbox", "page?id=ourclub", "page?id=ourclub&show=invite"):
            self.assertNotIn("Refuse", ben.go(view).text, view)
        ben.leave()
        refusal = self.ben.execute("djdns", "requests", "ourclub", requests(self.ben)["eve"], "--refuse", "--reason", "no", "--yes", check=False)
        self.assertIn("founder", refusal.stdout + refusal.stderr)
        self.assertIn("eve", requests(self.ann.home))

    def test_a_second_club_gets_the_name_that_the_first_knows(self):
        ann = self.ann
        for view in ("found", "join"):
            ann.go(view)
            self.assertEqual(ann.value("Your name"), "Ann Müller")

    def test_a_member_changes_her_name(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=people")
        ann.click("Actions for you")
        ann.click("Change your name")
        ann.type("Your name", "Ben")
        ann.click("Save my name")
        ann.sees("Another member of ourclub has this name")
        look_at(ann, "own-name")
        ann.type("Your name", "Ann Meier")
        ann.click("Save my name")
        ann.sees("Your clubs now see you as Ann Meier", "Ann Meier You")
        lab.wait_for(lambda: "Ann Meier" in roster(self.ben, "ourclub"), "the name at ben's")
        ann.leave()
        for home in (ann.home, self.ben, self.cleo, self.dan, self.eve):
            home.stop()


class Members(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.homes = [lab.Home(name) for name in ("fay", "gus", "hal")]
        cls.homes[0].environment["TZ"] = "JST-9"
        cls.club = lab.Club("ourband", *cls.homes)
        cls.line = cls.homes[0].run("page", "invite", "ourband")
        cls.fay = Person(cls.homes[0])

    def admit(self, name):
        for home in self.homes:
            lab.wait_for(lambda home=home: home.execute("djdns", "admit", "ourband", name, check=False).returncode == 0, f"{name} at {home.name}'s")

    def test_refusing_an_applicant_who_is_proposed_votes_against(self):
        fay, gus = self.fay, self.homes[1]
        ida = lab.Home("ida")
        ida.run("join", self.line, "--name", "ida")
        fay.go("page?id=ourband&show=invite")
        fay.sees("ida asks to join")
        # The view stays as fay has read it.
        fay.js("document.getElementById('live').insertAdjacentHTML('beforeend', '<i data-still></i>')")
        lab.wait_for(lambda: gus.execute("djdns", "admit", "ourband", "ida", check=False).returncode == 0, "ida at gus's")
        lab.wait_for(lambda: fay.home.json("proposals", "ourband")["operations"], "the proposal at fay's")
        fay.click("Refuse ida")
        fay.sees("You rejected gus's proposal", "counts as a vote against")
        lab.wait_for(lambda: all(row["state"] != "open" for row in gus.json("proposals", "ourband")["operations"]), "the defeat")
        ida.stop()

    def test_a_loan_to_a_mistyped_name_is_shown_and_can_be_corrected(self):
        jo = Person(lab.Home("jo"))
        join(jo, self.line, "jo", lends_to="guss")
        self.admit("jo")
        jo.sees("Welcome to ourband", "Your vote and your seat are not lent", "guss")
        look_at(jo, "loan-failed")
        jo.go()
        jo.sees("Your seat in ourband was not lent to guss")
        jo.click("Change my loan")
        jo.choose("Lend to", "gus")
        jo.click("Lend", near="Until")
        jo.sees("You lent your vote on ourband to gus")
        self.assertNotIn("was not lent", jo.go().text)
        jo.leave()

    def test_a_loan_lasts_until_the_end_of_the_day_where_she_lives(self):
        fay = self.fay
        fay.go("page?id=ourband&show=people#lend")
        fay.choose("Lend to", "hal")
        today = fay.home.execute("date", "+%F|%-d %B %Y").stdout.strip().split("|")
        fay.js("document.querySelector('[name=until]').value = args[0]", today[0])
        fay.click("Lend my seat too")
        fay.click("Lend", near="Until")
        fay.click("Yes, go on")
        fay.sees("You lent your vote on ourband to hal", f"after {today[1]}, 23:59.")

    def test_one_button_takes_back_a_vote_and_a_seat(self):
        self.fay.sees("Take my seat and vote back")
        self.assertNotIn("Take my vote back", self.fay.text)


lab.main()
