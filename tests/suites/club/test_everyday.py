"""The plainest jobs, with the commands that `djdns --help` shows."""

import lab
from people import Person


def says(home, *words, code=0):
    done = home.execute("djdns", *words, check=False)
    assert done.returncode == code, done
    return " ".join((done.stdout + done.stderr).split())


class Alone(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.ann.run("found", "mylab", "--alone", "--name", "ann")

    def values(self, name):
        return [record["leads_to"] for row in self.ann.json("names")[0]["names"] if row["name"] == f"{name}.mylab." for record in row["records"]]

    def test_the_value_gives_the_type(self):
        self.ann.run("set", "nas.mylab", "192.0.2.1", "2001:db8::1")
        self.ann.run("add", "nas", "192.0.2.2")
        self.ann.run("delete", "nas.mylab", "192.0.2.1")
        self.assertEqual(self.values("nas"), ["192.0.2.2", "2001:db8::1"])

        for value in ["192.0.2.9", "nas.mylab"]:
            self.ann.run("set", "photos.mylab", value)
            self.assertEqual(self.values("photos"), [value])
        self.ann.run("set", "mail", "TXT", "v=spf1", "mx", "-all")
        self.assertEqual(self.values("mail"), ["v=spf1 mx -all"])
        self.assertNotIn("open proposal", self.ann.run("status"))

    def test_a_typo_changes_nothing(self):
        for value in ["192.0.2.300", "192.0.2.1:80", "two words", "", "A", "https://example.org"]:
            says(self.ann, "set", "typo.mylab", value, code=2)
        self.assertIn("none of your pages", says(self.ann, "set", "nas.mylabb", "192.0.2.1", code=3))
        self.assertIn("has no such records. Nothing was changed", says(self.ann, "delete", "nas.mylab", "192.0.2.77"))

    def test_an_alias_follows_a_rename_and_a_dead_alias_is_shown(self):
        self.ann.run("names", "rename", "nas.mylab", "box.mylab")
        self.assertEqual((self.values("nas"), len(self.values("box"))), ([], 2))
        self.assertIn("photos.mylab alias box.mylab", says(self.ann, "names"))

        self.ann.run("set", "photos.mylab", "CNAME", "nas.mylab.")
        self.assertIn("photos.mylab dead nas.mylab does not exist", says(self.ann, "names"))
        self.assertIn("nas.mylab does not exist", self.ann.run("explain", "http://photos.mylab.localhost:8055/a", check=False))

        ann = Person(self.ann)
        ann.go("page?id=mylab")
        ann.sees("Leads nowhere nas.mylab does not exist")
        ann.screenshot("dead-name")
        ann.leave()

    def test_each_undo_goes_further_back(self):
        for last in "123":
            self.ann.run("set", "step.mylab", f"192.0.2.{last}")
        for expected in [["192.0.2.2"], ["192.0.2.1"], []]:
            self.ann.run("undo", "--yes")
            self.assertEqual(self.values("step"), expected)

    def test_a_hosts_file_is_imported(self):
        self.ann.run("names", "import", "-", input="192.0.2.5 printer\n")
        self.assertEqual(self.values("printer"), ["192.0.2.5"])
        mistyped = self.ann.execute("djdns", "names", "import", "-", input="192.0.2 tv\n192.0.2.6 radio\n", check=False)
        self.assertIn("line 1: expected an IP address", mistyped.stderr)

    def test_a_lookup_of_a_label_names_the_whole_name(self):
        for command in ["resolve", "explain"]:
            self.assertIn("Did you mean printer.mylab?", self.ann.execute("djdns", command, "printer", check=False).stderr)

    def test_settings_are_checked_and_applied_and_comments_stay(self):
        self.ann.run("config", "set", "overrides.tv.example", "192.0.2.8")
        lab.wait_for(lambda: "192.0.2.8" in self.ann.run("resolve", "tv.example", check=False), "the override")

        file = self.ann.folder / ".config/djdns/djdns.toml"
        file.write_text("# why\nhosts = true # beside\n")
        self.ann.run("config", "set", "hosts", "off")
        for wrong in [["upstreams", "no such"], ["hots", "true"], ["dns", "0.0.0.0:53"], ["content.sites-max-size", "big"]]:
            says(self.ann, "config", "set", *wrong, code=2)
        self.assertEqual(file.read_text(), "# why\nhosts = false # beside\n")
        self.ann.run("config", "unset", "hosts")
        self.assertEqual(file.read_text(), "# why\n# beside\n")

        file.write_text('hots = true\nallow-tld = [\n  "lab.example", # for work\n]\n')
        self.ann.run("config", "unset", "hots")
        self.ann.run("config", "set", "allow-tld", "home.example")
        self.assertEqual(file.read_text(), 'allow-tld = ["home.example"\n  # for work\n]\n')

        self.ann.run("config", "set", "content.max-size", "1.5 GB")
        self.assertEqual(self.ann.run("config", "get", "content.max-size"), "1536M")
        self.assertIn("restart", says(self.ann, "config", "set", "peers.lan", "false"))

    def test_an_address_stands_for_its_reverse_name(self):
        record = ["set", "5.9.168.192.in-addr.arpa", "PTR", "printer.mylab"]
        gus = lab.Home("gus")
        self.assertIn("djdns found 9.168.192.in-addr.arpa --alone", says(gus, *record, code=3))
        self.assertNotIn("found in-addr.arpa", says(gus, "set", "10.in-addr.arpa", "TXT", "x", code=3))
        gus.run("found", "9.168.192.in-addr.arpa", "--alone", "--name", "gus")
        gus.run(*record)
        for command in ["resolve", "explain"]:
            self.assertIn("printer.mylab", gus.run(command, "192.168.9.5"))

    def test_an_option_that_overrides_a_new_setting_is_named(self):
        hal = lab.Home("hal", serve=None)
        hal.start("--upstream", "192.0.2.53")
        self.assertIn("without the option --upstream", says(hal, "config", "set", "upstreams", "192.0.2.54"))

    def test_a_share_lands_in_the_club(self):
        self.assertIn("films.mylab", says(self.ann, "share", "localhost:8000", "--at", "films"))


class Friends(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.homes = cls.ben, cls.cleo, cls.dan, cls.eve = [lab.Home(name) for name in ["ben", "cleo", "dan", "eve"]]
        lab.Club("ourclub", *cls.homes)

    def test_the_only_club_is_the_default(self):
        proposal = self.ben.run("set", "nas.ourclub", "192.0.2.1")[:8]
        lab.wait_for(lambda: f"{proposal} waits for votes" in says(self.cleo, "names"), "the proposal")
        self.assertIn(proposal, self.cleo.run("proposals"))
        self.cleo.run("vote", proposal)
        lab.wait_for(lambda: ": final" in says(self.cleo, "explain", "nas.ourclub"), "the seal")
        self.assertRegex(says(self.cleo, "explain", "nas.ourclub"), "address 192.0.2.1 ben made")
        self.dan.run("delegate", "--to", "ben=60 %", "--until", "2 weeks")

    def test_a_withdrawn_proposal_needs_no_lent_vote(self):
        proposal = self.eve.run("set", "mistake.ourclub", "192.0.2.3")[:8]
        lab.wait_for(lambda: proposal in says(self.cleo, "proposals"), "the proposal")
        self.cleo.run("vote", proposal, "--reject", "--reason", "a typo")
        lab.wait_for(lambda: "a typo" in says(self.eve, "proposals"), "the rejection")
        self.eve.run("undo", "--yes")
        self.eve.run("delegate", "--to", "cleo")
        self.assertNotIn("mistake", says(self.eve, "people", "lending"))

    def test_people_leaves_out_a_batch_of_names(self):
        self.ben.run("names", "import", "-", input="192.0.2.5 printer tv\n")
        self.assertNotIn("want", says(self.ben, "people"))

    def test_both_faces_show_who_is_on(self):
        self.cleo.run("machines", "add", "--name", "Cleo’s MacBook Pro")
        row = f"cleo Cleo's MacBook Pro on at ({self.cleo.ipv4}|{self.cleo.ipv6})"
        lab.wait_for(lambda: "MacBook" in says(self.ben, "machines", "list"), "the name")
        self.assertRegex(says(self.ben, "machines"), row)

        for width in [1280, 390]:
            ben = Person(self.ben, width=width)
            ben.go("page?id=ourclub&show=people")
            ben.sees("Cleo's MacBook Pro: on at", "Who carries the votes")
            ben.click("Actions for cleo")
            ben.sees("Remove cleo")
            self.assertEqual(ben.faults(), [])
            ben.screenshot(f"people-{width}")
            ben.leave()

    def test_a_newcomer_is_admitted_by_her_name(self):
        lab.Home("fay").run("join", self.ben.run("invite"), "--name", "fay")
        lab.wait_for(lambda: "fay" in says(self.ben, "admit"), "the request")
        self.assertEqual([person["name"] for person in self.ben.json("admit", "fay")["admitted"]], ["fay"])

    def test_a_list_of_people_may_come_from_a_spreadsheet(self):
        self.ben.run("people", "remove", "--file", "-", input='Name\r\n"eve"\u00a0\r\n')
        self.assertIn("remove eve", says(self.ben, "proposals"))


lab.main()
