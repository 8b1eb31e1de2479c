"""Admissions finish without `djdns host`, and one vote admits fifty people."""

import lab
from admissions import found, has_all_machines, roster, says, wait_for_members, watch
from people import Person

# Seconds. A page from `found` seals once a minute, so the shorter interval begins only after that minute.
FIRST_SEAL = 60 + lab.PATIENCE


class FiftyPeople(lab.Test):
    """The tests run in order. A host takes 16 requests from one address, so the guests have four homes."""

    MEMBERS = ["ann", "ben", "cleo", "dan", "eve"]
    GUESTS = [f"guest{number}" for number in range(50)]

    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.homes = [lab.Home(f"guests{number}") for number in range(4)]
        cls.invitation = found(cls.ann, "big", *cls.MEMBERS)

    @classmethod
    def tearDownClass(cls):
        for home in (cls.ann, *cls.homes):
            home.stop()

    def test_one_vote_approves_fifty_requests(self):
        for number, name in enumerate(self.GUESTS):
            home = self.homes[number % 4]
            home.run("key", "new", name)
            home.run("join", self.invitation, "--as", name)
        lab.wait_for(lambda: len(self.ann.json("admit", "big")["waiting"]) == 50, "fifty requests", pause=1)
        for home in self.homes:
            home.stop()

        self.assertIn("djdns admit big --all", says(self.ann, "inbox", "--as", "ann"))
        admitted = self.ann.json("admit", "big", "--all", "--as", "ann")
        self.assertEqual(len(admitted["admitted"]), 50)

        inbox = says(self.ann, "inbox", "--as", "ben")
        self.assertEqual(inbox.count("wants to"), 1, inbox)
        self.assertIn("ann wants to admit 50 people to big", inbox)
        for name in self.GUESTS:
            self.assertRegex(inbox, rf"\b{name}\b")

        for name in self.MEMBERS[1:]:
            self.ann.run("vote", "big", admitted["batch"], "--as", name)
        self.assertEqual(self.ann.json("people", "big")["requests"], [])

    def test_an_admission_that_would_stall_the_page_is_held_back(self):
        held = "further admissions to big wait until earlier newcomers have finished joining"
        lab.wait_for(lambda: held in says(self.ann, "status"), "the notice", pause=1)
        self.assertIn("continues by itself", says(self.ann, "proposals", "big"))
        ann = Person(self.ann)
        self.addCleanup(ann.leave)
        ann.click("1 notice")
        ann.sees("wait until earlier newcomers have finished joining")

        change = self.ann.run("set", "--page", "big", "www", "A", "192.0.2.1", "--as", "ann", "-q")
        for name in ("ben", "cleo"):
            self.ann.run("vote", "big", change, "--as", name)
        lab.wait_for(lambda: '"status":"sealed"' in says(self.ann, "explain", "www.big", "--json"), "a final name", pause=0.5)
        self.assertEqual(len(roster(self.ann, "big")), 7)

    def test_the_admissions_continue_by_themselves(self):
        for home in self.homes:
            home.start()
        for count in range(10, 56, 5):
            lab.wait_for(lambda count=count: len(roster(self.ann, "big")) >= count, f"{count} members", pause=1)
        lab.wait_for(lambda: has_all_machines(self.ann, "big"), "every machine", pause=1)
        self.assertNotIn("further admissions", says(self.ann, "status"))


class Finishing(lab.Test):
    """The tests run in order. Max founds a club alone, and admits one friend after the other."""

    @classmethod
    def setUpClass(cls):
        cls.max, cls.fay, cls.gus = lab.Home("max"), lab.Home("fay"), lab.Home("gus")
        cls.max.run("found", "mylab", "--alone", "--name", "max")
        cls.max.run("propose", "mylab", "params", "seal_interval=1")

    @classmethod
    def tearDownClass(cls):
        for home in (cls.max, cls.fay, cls.gus):
            home.stop()

    def vote(self, proposal, *homes):
        for home in homes:
            lab.wait_for(lambda home=home: home.execute("djdns", "vote", "mylab", proposal, check=False).returncode == 0, f"{home.name}'s vote")

    def test_a_founder_who_was_alone_invites_a_friend(self):
        self.assertNotIn("host", says(self.fay, "join", self.max.run("invite"), "--name", "fay"))
        lab.wait_for(lambda: "this has enough votes" in says(self.max, "admit", "mylab", "fay"), "the request", pause=0.5)
        lab.wait_for(lambda: len(roster(self.max, "mylab")) == 2, "the admission", FIRST_SEAL, pause=1)

        lab.wait_for(lambda: has_all_machines(self.max, "mylab"), "fay's machine")
        self.assertIn("You were admitted as a member.", notices := says(self.fay, "watch", "--once", "--no-desktop"))
        self.assertNotIn("host", notices)

    def test_a_founder_who_was_alone_invites_in_the_console(self):
        homes = lab.Home("una"), lab.Home("vic")
        for home in homes:
            self.addCleanup(home.stop)
        homes[0].run("found", "herlab", "--alone", "--name", "una")
        homes[0].run("propose", "herlab", "params", "seal_interval=1")
        una = Person(homes[0])
        self.addCleanup(una.leave)

        una.go("page?id=herlab&show=people")
        una.click("Invite a friend")
        una.click("Copy", near="Invitation")
        homes[1].run("join", una.clipboard(), "--name", "vic")
        una.sees("vic asks to join")
        una.click("vic", selector="button[value=admit]")

        lab.wait_for(lambda: len(roster(homes[0], "herlab")) == 2, "the admission", FIRST_SEAL, pause=1)
        lab.wait_for(lambda: has_all_machines(homes[0], "herlab"), "vic's machine")

    def test_a_person_is_admitted_by_her_key(self):
        self.gus.run("key", "new", "gus")
        self.gus.run("join", self.max.run("invite"), "--only-follow")
        accepted = self.gus.json("page", "accept", "mylab")
        watch(self, self.gus)

        words = ["participant", "add", accepted["key"], "--acceptance", accepted["acceptance"]]
        self.vote(self.max.run("propose", "mylab", *words, "-q"), self.fay)
        wait_for_members(self.max, "mylab", 3)
        lab.wait_for(lambda: has_all_machines(self.max, "mylab"), "gus's machine")

    def test_a_replaced_key_needs_no_command(self):
        old = self.gus.json("key", "show", "gus")["key"]
        self.gus.run("key", "new", "spare")
        accepted = self.gus.json("page", "accept", "mylab", "--as", "spare")

        words = ["participant", "replace", old, accepted["key"], "--acceptance", accepted["acceptance"]]
        self.vote(self.max.run("propose", "mylab", *words, "-q"), self.fay, self.gus)
        lab.wait_for(lambda: accepted["key"] in (seat["key"] for seat in roster(self.gus, "mylab")), "the new key")

        self.assertIn("Your new key has replaced your old key.", notices := says(self.gus, "watch", "--once", "--no-desktop"))
        self.assertNotIn("djdns host", notices)
        self.assertTrue(has_all_machines(self.gus, "mylab"))


class SmallClub(lab.Test):
    """The tests run in order. Ida has the keys of five members, and their guests share a home."""

    MEMBERS = ["ida", "jon", "kim", "lea", "ned"]

    @classmethod
    def setUpClass(cls):
        cls.ida, cls.guests, cls.pia = lab.Home("ida"), lab.Home("visitors"), lab.Home("pia")
        cls.invitation = found(cls.ida, "choir", *cls.MEMBERS)

    @classmethod
    def tearDownClass(cls):
        for home in (cls.ida, cls.guests, cls.pia):
            home.stop()

    def approve(self, proposal):
        """The last vote fails if the proposal is final by then."""
        for name in self.MEMBERS:
            self.ida.run("vote", "choir", proposal, "--as", name, check=False)

    def ask(self, *names):
        for name in names:
            self.guests.run("key", "new", name, "-q")
            self.guests.run("join", self.invitation, "--as", name, "-q")
        lab.wait_for(lambda: len(self.ida.json("admit", "choir")["waiting"]) == len(names), "the requests", pause=0.5)

    def open_batch(self):
        [batch] = self.ida.json("people", "choir")["batches"]
        return batch["id"]

    def test_a_key_with_a_passphrase_gets_one_notice(self):
        secret = {"DJDNS_PASSPHRASE": "a long secret"}
        self.pia.run("key", "new", "pia", "--passphrase", env=secret)
        self.pia.run("join", self.invitation, env=secret)
        lab.wait_for(lambda: self.ida.json("admit", "choir")["waiting"], "the request", pause=0.5)
        self.approve(self.ida.json("admit", "choir", "pia", "--as", "ida")["admitted"][0]["operation"])
        wait_for_members(self.pia, "choir", 6)

        self.assertIn("To finish joining, run `djdns host choir`", says(self.pia, "watch", "--once", "--no-desktop"))
        self.assertNotIn("admitted", self.pia.run("watch", "--once", "--no-desktop"))
        self.assertFalse(has_all_machines(self.pia, "choir"))

        said = says(self.pia, "set", "--page", "choir", "pia", "A", "192.0.2.7", env=secret)
        self.assertIn("this machine now makes changes of choir final for you", said)
        lab.wait_for(lambda: has_all_machines(self.ida, "choir"), "pia's machine")

    def test_the_console_admits_and_removes_several_people(self):
        self.ask("rob", "sue", "tom", "uma")
        ida = Person(self.ida)
        self.addCleanup(ida.leave)

        ida.go("page?id=choir&show=invite")
        ida.click("Let these 4 people join")
        ida.sees("You proposed to admit 4 people to choir")
        self.approve(self.open_batch())

        guests = Person(self.guests)
        self.addCleanup(guests.leave)
        lab.wait_for(lambda: guests.go() and len(roster(self.ida, "choir")) == 10 and has_all_machines(self.ida, "choir"), "the joining", pause=1)

        ida.go("page?id=choir&show=people")
        ida.click("Remove several members")
        for name in ("rob", "sue"):
            ida.click(name, selector="#remove-members label")
        self.assertEqual(ida.faults(), [])
        ida.click("Propose these removals")
        ida.sees("You proposed to remove", "from choir")

        batch = self.open_batch()
        self.approve(batch)
        for name in ("tom", "uma"):
            lab.wait_for(lambda name=name: self.guests.execute("djdns", "vote", "choir", batch, "--as", name, check=False).returncode == 0, "a vote")
        wait_for_members(self.ida, "choir", 8)
        lab.wait_for(lambda: "no longer a member" in says(self.guests, "watch", "--once", "--no-desktop"), "the notice", pause=1)


lab.main()
