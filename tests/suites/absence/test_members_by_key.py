"""One command admits or removes many people by their keys, and a missing newcomer can be removed."""

import lab
from admissions import found, roster, says, wait_for_members


class FiftyKeys(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("chair")

    @classmethod
    def tearDownClass(cls):
        cls.ann.stop()

    def test_fifty_people_come_and_go_by_their_keys(self):
        ann, elsewhere = self.ann, {"DJDNS_KEYS": str(self.ann.folder / "other-keys")}
        ann.run("key", "new", "ann")
        rules = ["--param", "seal_interval=1", "--param", "min_voters=1"]
        page = ann.run("page", "create", "board", "--participant", "ann=1000", *rules, "-q")
        ann.run("host", "board")

        lines = []
        for number in range(50):
            ann.run("key", "new", f"k{number}", env=elsewhere)
            accepted = ann.json("page", "accept", page, "--as", f"k{number}", "-q", env=elsewhere)
            lines.append(f"{accepted['key']} {accepted['acceptance']}\n")
        keys = [line.split()[0] for line in lines]

        def add(text):
            return says(ann, "propose", "board", "participant", "add", "--file", "-", input=text)

        self.assertIn("line 2 of the list is not valid", add(lines[0] + "nonsense\n"))
        self.assertIn("is listed twice, so nothing was proposed", add(lines[0] * 2))
        self.assertIn("another key or page", add(f"{keys[0]} {lines[1].split()[1]}\n"))
        self.assertIn("at most 2000", add("".join(lines * 41)))
        self.assertIn("the list of people is empty", add("# later\n"))
        self.assertEqual(ann.json("proposals", "board")["operations"], [])

        # The first people may be sealed before the command describes the rest.
        self.assertRegex(add("# moderators\n\n" + "".join(lines)), r"wants to admit \d\d people to board")
        for count in range(11, 52, 10):
            lab.wait_for(lambda count=count: len(roster(ann, "board")) >= count, f"{count} members", pause=1)

        self.assertIn("no member called zoe", says(ann, "people", "board", "remove", keys[0], "zoe"))
        self.assertIn("every member", says(ann, "people", "board", "remove", "ann", *keys))
        said = says(ann, "people", "board", "remove", "--file", "-", input="\n".join(keys))
        self.assertRegex(said, r"wants to remove \d\d people from board")
        for count in range(41, 0, -10):
            lab.wait_for(lambda count=count: len(roster(ann, "board")) <= count, f"{count} members", pause=1)


class MissingNewcomer(lab.Test):
    def test_her_removal_lets_the_other_admissions_continue(self):
        home = lab.Home("vic")
        members = ["vic", "wes", "xia"]
        self.addCleanup(home.stop)
        found(home, "band", *members)
        elsewhere = {"DJDNS_KEYS": str(home.folder / "other-keys")}

        def approve(proposal):
            for name in members:
                home.run("vote", "band", proposal, "--as", name, check=False)

        people = []
        for name in ("yan", "zoe"):
            home.run("key", "new", name, env=elsewhere)
            people.append(home.json("page", "accept", "band", "--as", name, env=elsewhere))
        lines = "".join(f"{person['key']} {person['acceptance']}\n" for person in people)
        batch = home.run("propose", "band", "participant", "add", "--file", "-", "--as", "vic", input=lines)
        approve(batch)
        lab.wait_for(lambda: "further admissions to band wait" in says(home, "status"), "the notice", pause=0.5)

        approve(home.run("people", "band", "remove", people[0]["key"], "--as", "vic", "-q"))
        wait_for_members(home, "band", 3)
        self.assertEqual(says(home, "inbox", "--as", "vic").count("djdns retry"), 1)

        approve(home.run("retry", batch[:8], "--as", "vic", "-q"))
        wait_for_members(home, "band", 4)
        self.assertIn(people[1]["key"], [seat["key"] for seat in roster(home, "band")])


lab.main()
