"""Names in the console: adding, searching, changing and removing them, and leaving a page."""

import lab
from nodes import ROOT
from people import Person


class Names(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.home)
        cls.club.follow(cls.ben)
        cls.ann = Person(cls.home)

    def records(self, name):
        """The records of a name in ann's copy, as `TYPE DATA`."""
        lines = [line.split(None, 4) for line in self.home.run("page", "export", "ourclub").splitlines()]
        return [" ".join(words[3:]) for words in lines if words and words[0] in (name, f"{name}.ourclub.")]

    def add(self, kind, fields):
        self.ann.go("page?id=ourclub&show=add")
        self.ann.click(kind, selector=".kinds input")
        for label, text in fields.items():
            self.ann.type(label, text)
        self.ann.click("Propose the name")

    def error(self):
        """The label of the field that has the focus, with its error."""
        return self.ann.until("an error", "return document.activeElement.matches('[aria-invalid]') && document.activeElement.labels[0].innerText")

    def test_an_error_stands_at_its_field_and_the_input_stays(self):
        ann = self.ann
        ann.go("page?id=ourclub")
        ann.sees("No names yet")
        ann.click("Add a name")
        ann.type("Name", "nas")
        ann.type("IP address", "192.0.2.300")
        ann.click("Propose the name")
        self.assertRegex(self.error(), "^IP address\nThis is not an IP address")
        self.assertEqual([ann.value("Name"), ann.value("IP address")], ["nas", "192.0.2.300"])
        self.assertEqual(ann.faults(), [])
        ann.screenshot("names-refused")
        ann.type("IP address", "192.0.2.10")
        ann.press("Enter")
        ann.sees("You proposed", "nas.ourclub Address 192.0.2.10")
        self.assertEqual(self.records("nas"), ["A 192.0.2.10"])

    def test_each_kind_has_a_form(self):
        self.add("Alias", {"Name": "Küche", "Points to": "nas"})
        self.ann.sees("küche.ourclub Alias nas.ourclub")
        self.ann.quoted.append("--help")
        self.add("Text", {"Name": "note", "Text": 'Fünf <b>"Freunde"</b>; --help'})
        self.ann.sees('Text Fünf <b>"Freunde"</b>; --help')
        self.add("Mail", {"Name": "mail", "Mail server": "mx.example.org"})
        self.add("Server", {"Name": "game", "Service": "minecraft", "Runs on": "nas", "Port": "25565"})
        self.add("Other", {"Name": "nas", "Type": "caa", "Data": '0 issue "example.org"'})
        self.ann.click("Yes, go on")
        self.add("Service", {"Name": "films", "Port": "8096"})
        self.ann.sees("No app listens on port 8096")
        self.assertEqual(self.records("xn--kche-0ra"), ["CNAME nas.ourclub."])
        self.assertEqual(self.records("mail"), ["MX 10 mx.example.org."])
        self.assertEqual(self.records("_minecraft._tcp.game"), ["SRV 0 0 25565 nas.ourclub."])
        self.assertEqual(self.records("nas"), ["A 192.0.2.10", 'CAA 0 issue "example.org"'])
        self.assertIn("8096", self.home.run("share", "list"))
        for width in (390, 1280):
            self.ann.look(width)
            self.assertEqual(self.ann.faults(), [])
            self.ann.screenshot("names-table")

    def test_an_alias_cannot_join_other_records(self):
        self.add("Alias", {"Name": "nas", "Points to": "note"})
        self.assertIn("cannot be an alias", self.error())

    def test_the_search_finds_names_and_values(self):
        self.ann.go("page?id=ourclub")
        for text, expected in [("NOTE.ourclub", ["note"]), ("0.2.10", ["nas"]), ("fünf", ["note"]), ("küche", ["xn--kche-0ra"]), ("nothing", [])]:
            self.ann.type("Search the names", text)
            self.ann.click("Search")
            self.assertEqual(self.ann.js("return [...document.querySelectorAll('.names tbody tr')].map(row => row.id.slice(5))"), expected)
        self.ann.sees("No names found")

    def test_one_record_of_several_is_changed_by_keyboard(self):
        ann = self.ann
        ann.keyboard = True
        self.addCleanup(setattr, ann, "keyboard", False)
        ann.go("page?id=ourclub")
        ann.click("Edit nas.ourclub")
        ann.click("Add a record")
        ann.type("IP address", "192.0.2.11", near="Such as 192.168")
        ann.click("Propose the change")
        ann.click("Edit nas.ourclub")
        self.assertEqual(ann.faults(), [])
        ann.screenshot("names-edit")
        ann.type("IP address", "2001:db8::10")
        ann.click("Propose the change")
        self.assertEqual(self.records("nas")[:2], ["A 192.0.2.11", "AAAA 2001:db8::10"])
        ann.click("Edit nas.ourclub")
        ann.click("Remove 0 issue")
        ann.click("Propose the change")
        self.assertEqual(self.records("nas"), ["A 192.0.2.11", "AAAA 2001:db8::10"])

    def test_a_stale_form_overwrites_nothing(self):
        self.ann.go("page?id=ourclub&show=name&name=mail")
        self.ann.type("Priority", "20")
        self.club.change("set", "mail", "MX", "5 nas")
        self.ann.click("Propose the change")
        self.ann.sees("changed in the meantime")
        self.assertEqual(self.records("mail"), ["MX 5 nas.ourclub."])

    def test_a_removed_app_is_no_longer_shared(self):
        self.ann.go("page?id=ourclub")
        self.ann.click("Edit films.ourclub")
        self.ann.click("Propose the removal")
        self.ann.sees("no longer shares the app")
        self.assertEqual(self.records("films"), [])
        self.assertNotIn("8096", self.home.run("share", "list"))

    def test_the_only_copy_is_not_deleted_unasked(self):
        page = self.home.run("page", "create", "diary", "--participant", "ann", "-q")
        self.home.run("page", "join", "diary", page)
        self.ann.go("page?id=diary&show=settings")
        self.ann.sees("You are the only member")
        self.ann.click("Stop trusting the club")
        self.ann.click("Stop trusting diary")
        self.ann.sees("If none has them, they are lost")
        self.assertEqual(self.ann.faults(), [])
        self.ann.screenshot("names-settings")
        self.assertIn("diary", self.home.run("page", "list"))
        self.ann.click("Yes, go on")
        self.ann.sees("You removed diary")
        # The line about the DHT describes the last announcements, which end in the background.
        status = [line for line in self.home.run("status", "--details").splitlines() if not line.startswith("others can see")]
        self.assertNotIn("diary", "\n".join([self.home.run("page", "list"), *status]))

    def test_a_participant_leaves(self):
        choir = lab.Club("choir", self.home, self.ben)
        self.ann.go("page?id=choir&show=settings")
        self.ann.click("Leave the club")
        self.ann.click("Leave choir")
        self.ann.sees("You proposed")
        proposal = self.home.json("proposals", "choir")["operations"][0]["id"]
        lab.wait_for(lambda: self.ben.execute("djdns", "vote", choir.id, proposal, check=False).returncode == 0, "ben's vote")
        lab.wait_for(lambda: self.home.json("page", "show", "choir")["participants"] == 1, "ann to leave")

    def test_without_a_vote_and_without_scripts_a_name_is_requested(self):
        self.ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        self.ann.go("page?id=choir&show=add")
        self.ann.type("Name", "two words")
        self.ann.type("IP address", "192.0.2.44")
        self.ann.click("Request the name")
        self.ann.sees("A name cannot have spaces")
        self.assertEqual(self.ann.value("IP address"), "192.0.2.44")
        self.ann.type("Name", "ann")
        self.ann.click("Request the name")
        self.ann.sees("You asked")
        lab.wait_for(lambda: "192.0.2.44" in self.ben.run("inbox"), "the request at ben's")

    def test_a_wrong_passphrase_is_an_error_at_its_field(self):
        ann = self.ann
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=False)
        ann.go("page?id=choir")
        ann.js("await fetch('do', {method: 'POST', body: 'act=new-key&name=safe&passphrase=open+sesame'})")
        ann.go("page?id=choir&show=add")
        ann.type("Name", "safe")
        ann.type("IP address", "192.0.2.45")
        ann.choose("Sign as", "safe")
        ann.type("Passphrase", "open barley")
        ann.click("Request the name")
        self.assertRegex(self.error(), "(?s)^Passphrase of safe.*is wrong")
        self.assertNotIn("barley", ann.js("return document.body.outerHTML"))
        ann.type("Passphrase", "open sesame")
        ann.click("Request the name")
        ann.sees("safe.choir")


class OwnNames(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("cleo")
        lab.Club("mylab", cls.home)
        cls.home.run("name", "claim", "server.mylab")

    def at_terminal(self, *words):
        """What a command prints at a terminal at which each question gets a no."""
        return self.home.execute("/usr/bin/python3", ROOT / "tests/support/terminal.py", "", "n", "djdns", *words, check=False).stdout

    def test_the_console_changes_a_claimed_name(self):
        cleo = Person(self.home)
        cleo.go("page?id=server.mylab&show=add&kind=alias")
        cleo.sees("A claimed name needs no vote")
        cleo.type("Name", "docs")
        cleo.type("Points to", "www.example.com")
        cleo.click("Propose the name")
        cleo.sees("docs.server.mylab Alias www.example.com")

    def test_the_terminal_reads_a_target_as_the_console_does(self):
        self.at_terminal("set", "--page", "server.mylab", "help", "CNAME", "www.example.com")
        self.assertEqual(self.home.run("resolve", "help.server.mylab", "CNAME").split()[-1], "www.example.com.")
        self.assertIn("not an IP address", self.at_terminal("set", "--page", "mylab", "a", "CNAME", "192.0.2.1"))

        self.home.run("set", "--page", "mylab", "town", "NS", "ns.example.com.")
        self.assertIn("djdns: a record at a.town.mylab would never answer", self.at_terminal("set", "--page", "mylab", "a.town", "TXT", "x"))

    def test_the_terminal_asks_before_an_import_deletes(self):
        (self.home.folder / "zone").write_text("docs CNAME www.example.com.\n")
        self.assertIn("missing from the file: help", self.at_terminal("names", "server.mylab", "import", "zone"))
        self.assertIn("help", self.home.run("page", "export", "server.mylab"))


class OpenChanges(lab.Test):
    """Dan's changes wait for Eve's vote."""

    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("dan")
        cls.club = lab.Club("pair", cls.home, lab.Home("eve"))
        cls.club.change("set", "www", "A", "192.0.2.1")
        cls.dan = Person(cls.home)

    def open_records(self):
        operations = self.home.json("proposals", "pair")["operations"]
        return [line for row in operations if row["state"] == "open" for line in row["diff"] if line[0] == "+"]

    def test_a_refused_name_leaves_its_proposal(self):
        self.home.run("set", "nas.pair", "192.0.2.2")
        self.dan.go("page?id=pair&show=add")
        self.dan.type("Name", "nas")
        self.dan.type("IP address", "192.0.2.3")
        self.dan.click("Propose the name")

        self.dan.sees("exists already, or waits for votes")
        self.assertEqual(self.open_records(), ["+ nas 3600 A 192.0.2.2"])

    def test_a_second_edit_of_a_record_corrects_the_first(self):
        for address in ("192.0.2.4", "192.0.2.5"):
            self.dan.go("page?id=pair")
            self.dan.click("Edit www.pair")
            self.dan.type("IP address", address)
            self.dan.click("Propose the change")
            self.dan.sees("You proposed")

        self.assertEqual(sorted(self.open_records()), ["+ nas 3600 A 192.0.2.2", "+ www 3600 A 192.0.2.5"])


lab.main()
