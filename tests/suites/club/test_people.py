"""Changes of people in the console, and their names in commands."""

import lab
from people import Person


class People(lab.Test):
    """Ann, Ben and Cleo have a club."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = lab.Home("ann"), lab.Home("ben"), lab.Home("cleo")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cls.cleo)
        lab.wait_for(lambda: all(seat["node"] for seat in cls.ann.json("page", "show", "ourclub")["roster"]), "three machines")

    def members(self, home):
        return sorted(member["name"] for member in home.json("people")["members"])

    def vote(self, home, proposal):
        lab.wait_for(lambda: home.execute("djdns", "vote", "ourclub", proposal, check=False).returncode == 0, f"{home.name}'s vote")

    def test_a_dropped_proposal_is_made_again_with_a_button(self):
        ben = Person(self.ben, width=390)
        ben.go("page?id=ourclub&show=people")
        ben.click("Actions for cleo")
        ben.click("Remove cleo")
        self.assertEqual(ben.faults(), [])
        ben.click("Propose the removal")
        ben.sees("You proposed to remove cleo from ourclub")
        self.assertTrue((self.ben.folder / ".config/djdns/keys/removals").read_text())
        rules = self.ann.run("propose", "ourclub", "params", "soft_ttl_max=30", "-q")
        for home in (self.ben, self.cleo):
            self.vote(home, rules)
        ben.go("")
        ben.sees("Your proposal to remove cleo from ourclub was dropped.", "ann's proposal to change the cache time")
        self.assertEqual(ben.faults(), [])
        ben.screenshot("dropped")
        ben.click("Propose it again")
        ben.sees("You proposed to remove cleo from ourclub")
        ben.no_longer_sees("was dropped")
        [removal] = self.ben.json("people")["proposals"]

        ben.go("page?id=ourclub&show=people")
        ben.click("Actions for you")
        ben.click("Leave the club")
        ben.click("Propose to leave")
        ben.sees("You proposed to leave ourclub")
        [leaving] = [proposal for proposal in self.ben.json("people")["proposals"] if proposal["id"] != removal["id"]]
        self.vote(self.ann, leaving["id"])
        for home in (self.ann, self.cleo):
            self.vote(home, removal["id"])
        lab.wait_for(lambda: self.members(self.ann) == ["ann"], "both changes")


class Names(lab.Test):
    """Bob has the name of a person in the demonstration."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.bob = lab.Home("ann"), lab.Home("robert")
        lab.Club("chess", cls.ann, cls.bob)
        cls.bob.run("host", "chess", "--name", "Bob")
        lab.wait_for(lambda: "Bob" in cls.ann.run("people"), "Bob's name")

    def test_a_vote_is_lent_to_the_real_bob(self):
        [bob] = [member["key"] for member in self.ann.json("people")["members"] if member["name"] == "Bob"]
        self.assertEqual(self.ann.json("delegate", "chess", "--to", "bob")["away"], [[bob, 10000]])

    def test_an_unknown_delegate_gets_the_members(self):
        done = self.ann.execute("djdns", "delegate", "chess", "--to", "zoe", check=False)
        self.assertEqual(done.returncode, 2)
        self.assertIn("Its members are Bob, ann", done.stderr)

    def test_a_missing_page_gets_the_command(self):
        self.assertIn("djdns admit PAGE", self.ann.execute("djdns", "admit", "dan", check=False).stderr)
        self.assertIn("no proposal in your pages", self.ann.execute("djdns", "vote", "1f2e3d4c", check=False).stderr)

    def test_a_mistake_gets_the_right_form(self):
        for words, status, advice in (
            (("vote", "chess", "1f2e3d4c", "no"), 2, "djdns vote PAGE PROPOSAL --reject"),
            (("join", "--recover"), 2, "djdns join LINE --recover"),
            (("found", "Chess Club", "--alone"), 2, "Try chess-club"),
            (("site", "publish", "www.chess", "."), 1, "the folder comes first"),
        ):
            done = self.ann.execute("djdns", *words, check=False)
            self.assertIn(advice, done.stderr)
            self.assertEqual(done.returncode, status, words)

    def test_restore_does_not_repeat_a_recovery_code(self):
        code = self.ann.run("key", "code")
        done = self.ann.execute("djdns", "restore", code, check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("djdns join INVITATION --recover", done.stderr)
        self.assertNotIn(code[-11:], done.stdout + done.stderr)

    def test_a_member_who_joins_again_learns_how_to_rename(self):
        line = self.ann.run("page", "invite", "chess")
        self.assertIn("djdns host chess --name Rob", self.bob.execute("djdns", "join", line, "--name", "Rob").stderr)
        self.assertNotIn("--name", self.bob.execute("djdns", "join", line, "--name", "Bob").stderr)

    def test_the_inbox_advises_admit_for_a_request_to_join(self):
        dan = lab.Home("dan")
        dan.run("join", self.ann.run("page", "invite", "chess"), "--name", "Dan Lee")
        lab.wait_for(lambda: "admit: djdns " in self.ann.run("inbox"), "Dan's request")
        words = self.ann.run("inbox").split("admit: djdns ")[1].splitlines()[0].split()
        self.assertIn("Dan Lee", self.ann.run(*words))


lab.main()
