"""One form edits a name. After the vote the page has what its author saw in that form, and nothing else has changed."""

import lab
from people import Person

NAS = ["A 192.0.2.1", "A 192.0.2.2", 'TXT "cellar"']


class Form(lab.Test):
    """Ann uses the console, and her changes wait for Ben's vote. Zoe has no vote."""

    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben, cls.cleo, cls.zoes_home = (lab.Home(name) for name in ("ann", "ben", "cleo", "zoe"))
        cls.club = lab.Club("ourclub", cls.home, cls.ben, cls.cleo)
        cls.club.follow(cls.zoes_home)
        cls.ann, cls.zoe = Person(cls.home), Person(cls.zoes_home)

    def open_proposals(self):
        """The ids of the votes that are open on Ann's machine."""
        listed = self.home.json("proposals", "ourclub")
        batches = {batch["id"]: self.home.json("proposals", "ourclub", "--batch", batch["id"])["operations"] for batch in listed["batches"]}
        batched = {row["id"] for rows in batches.values() for row in rows}
        alone = [row["id"] for row in listed["operations"] if row["state"] == "open" and row["id"] not in batched]
        return [batch for batch, rows in batches.items() if any(row["state"] == "open" for row in rows)] + alone

    def approve(self):
        """Ben approves Ann's only proposal."""
        (proposal,) = self.open_proposals()
        self.club.approve(proposal)
        lab.wait_for(lambda: not self.open_proposals(), "the vote at ann's")

    def serve(self, name, records=NAS):
        (self.home.folder / "zone").write_text(self.home.run("page", "export", "ourclub") + "".join(f"\n{name} 3600 {r}" for r in records) + "\n")
        self.home.run("names", "ourclub", "import", "zone")
        self.approve()

    def others_change(self, *words):
        proposal = self.ben.run(*words, "--page", "ourclub", "-q")
        lab.wait_for(lambda: self.home.execute("djdns", "vote", "ourclub", proposal, check=False).returncode == 0, "ann's vote")
        lab.wait_for(lambda: not self.open_proposals(), "ben's change")

    def lines(self, name):
        lines = [line.split(None, 4) for line in self.home.run("page", "export", "ourclub").splitlines()]
        return [words for words in lines if words and words[0] in (name, f"{name}.ourclub.")]

    def records(self, name):
        return [" ".join(words[3:]) for words in self.lines(name)]

    def edit(self, name, person=None):
        (person or self.ann).go(f"page?id=ourclub&show=name&name={name}")

    def retype(self, old, new, person=None):
        """Replaces the text of the field that has the text `old`."""
        person = person or self.ann
        person.js("const field = [...document.querySelectorAll('.record-row input')].find(field => field.value === args[0]);"
                  "field.focus(); field.select()", old)
        person.browser.command("Input.insertText", text=new)

    def test_a_corrected_removal_removes_only_what_she_ticks(self):
        self.serve("one")
        self.edit("one")
        self.ann.click("Propose the removal")
        self.edit("one")
        self.ann.sees("the name then stays")
        self.ann.click("Remove cellar")
        self.ann.click("Propose the change")
        self.approve()
        self.assertEqual(self.records("one"), NAS[:2])

    def test_a_corrected_removal_keeps_the_records_that_the_form_showed(self):
        self.serve("two")
        self.home.run("delete", "two.ourclub")
        self.edit("two")
        self.retype("192.0.2.2", "192.0.2.3")
        self.ann.click("Propose the change")
        self.approve()
        self.assertEqual(self.records("two"), ["A 192.0.2.1", "A 192.0.2.3", 'TXT "cellar"'])

    def test_a_request_makes_a_key_on_the_way_and_is_corrected_likewise(self):
        zoe = self.zoe
        self.serve("three")
        zoe.go("page?id=ourclub&show=add")
        zoe.type("Name", "zoe")
        zoe.type("IP address", "192.0.2.9")
        zoe.type("Key name", "zoe")
        zoe.click("Request the name")
        zoe.sees("You asked", "192.0.2.9")

        self.edit("three", zoe)
        zoe.click("Request the removal")
        self.edit("three", zoe)
        self.retype("192.0.2.2", "192.0.2.3", zoe)
        zoe.click("Request the change")
        zoe.sees("You asked")

        def wanted():
            return [row for row in self.home.json("requests", "ourclub")["petitions"] if "192.0.2.3" in "".join(row["diff"])]

        (request,) = lab.wait_for(wanted, "the request at ann's")
        self.home.run("requests", "ourclub", request["id"], "--approve")
        self.approve()
        self.assertEqual(self.records("three"), ["A 192.0.2.1", "A 192.0.2.3", 'TXT "cellar"'])

    def test_a_name_is_renamed_and_edited_with_one_button(self):
        self.serve("four")
        self.edit("four")
        self.ann.type("Name", "vier")
        self.retype("192.0.2.1", "192.0.2.7")
        self.retype("cellar", "attic")
        self.ann.click("Propose the change")
        self.approve()
        self.assertEqual([self.records("four"), self.records("vier")], [[], ["A 192.0.2.2", "A 192.0.2.7", 'TXT "attic"']])

    def test_half_of_a_rename_takes_back_all_of_it(self):
        self.serve("five")
        for way in ("button", "name"):
            self.edit("five")
            self.ann.type("Name", "funf")
            self.retype("cellar", "attic")
            self.ann.click("Propose the change")
            self.edit("five")
            self.ann.sees("Your proposal to rename five.ourclub")
            self.assertEqual(self.ann.value("Name"), "funf")
            if way == "button":
                self.ann.click("Take it back")
            else:
                self.ann.type("Name", "five")
                self.retype("attic", "cellar")
                self.ann.click("Propose the change")
            self.ann.sees("You withdrew")
            self.assertEqual(self.open_proposals(), [])
        self.assertEqual(self.records("five"), NAS)

    def test_what_she_left_alone_stays_as_another_member_set_it(self):
        self.serve("six")
        self.edit("six")
        self.retype("192.0.2.2", "192.0.2.3")
        self.others_change("add", "six", "A", "192.0.2.8", "--ttl", "60")
        self.ann.click("Propose the change")
        self.approve()
        self.assertEqual(self.records("six"), ["A 192.0.2.1", "A 192.0.2.3", "A 192.0.2.8", 'TXT "cellar"'])
        self.assertEqual(self.lines("six")[0][1], "60")

    def test_a_conflict_comes_back_with_her_input_and_the_new_state(self):
        self.serve("seven")
        self.edit("seven")
        self.retype("cellar", "attic")
        self.retype("192.0.2.2", "192.0.2.3")
        self.others_change("set", "seven", "TXT", "garage")
        self.ann.click("Propose the change")
        self.ann.sees("changed in the meantime")
        values = self.ann.js("return [...document.querySelectorAll('.editor input:not([type])')].filter(e => e.checkVisibility()).map(e => e.value)")
        self.assertEqual([value for value in values if value], ["seven", "192.0.2.1", "192.0.2.3", "garage", "attic"])
        self.assertEqual(self.open_proposals(), [])

        self.ann.click("Remove garage")
        self.ann.click("Propose the change")
        self.approve()
        self.assertEqual(self.records("seven"), ["A 192.0.2.1", "A 192.0.2.3", 'TXT "attic"'])

    def test_a_removal_takes_no_record_that_she_has_not_seen(self):
        self.serve("eight")
        self.edit("eight")
        self.others_change("add", "eight", "MX", "10 mail.example.org.")
        self.ann.click("Propose the removal")
        self.ann.sees("changed in the meantime")
        self.assertEqual(self.open_proposals(), [])

    def test_a_correction_keeps_its_reason_and_another_kind_keeps_the_input(self):
        ann = self.ann
        ann.go("page?id=ourclub&show=add")
        ann.type("Name", "nine")
        ann.type("IP address", "192.0.2.9")
        ann.type("Reason", "For the photos")
        ann.click("Text", selector=".kinds input")
        ann.click("Address", selector=".kinds input")
        ann.click("Propose the name")
        self.edit("nine")
        self.assertEqual([ann.value("IP address"), ann.value("Reason")], ["192.0.2.9", "For the photos"])
        ann.click("Add a record")
        ann.click("Text", selector=".kinds input")
        ann.type("Text", "photos")
        ann.click("Propose the change")
        lab.wait_for(lambda: "For the photos" in (said := self.ben.run("inbox")) and "“photos”" in said, "the reason at ben's")
        self.approve()
        self.assertEqual(self.records("nine"), ["A 192.0.2.9", 'TXT "photos"'])

    def test_a_new_name_that_exists_is_changed_only_with_consent(self):
        ann = self.ann
        self.serve("www")
        ann.go("page?id=ourclub&show=add")
        ann.type("Name", "www")
        ann.type("IP address", "2001:db8::1")
        ann.click("Propose the name")
        ann.sees("exists already", "Address 192.0.2.1", "Change www.ourclub?")
        self.assertEqual(self.open_proposals(), [])
        ann.click("Yes, go on")
        self.approve()
        self.assertEqual(self.records("www"), [*NAS, "AAAA 2001:db8::1"])

        ann.go("page?id=ourclub&show=site")
        self.assertEqual(ann.value("Name"), "")
        ann.go("page?id=ourclub&show=add")
        ann.type("Name", "blog")
        ann.click("Site", selector=".kinds a")
        ann.sees("Drop the site's folder here")
        self.assertEqual(ann.value("Name"), "blog")

    def test_one_name_of_approved_requests_is_corrected(self):
        keys = {"DJDNS_KEYS": str(self.home.folder / "keys-of-yan")}
        self.home.run("key", "new", "yan", env=keys)
        requests = [self.home.run("request", "ourclub", "set", name, "A", "192.0.2.1", "-q", env=keys) for name in ("shop", "bar")]
        self.home.run("requests", "ourclub", *requests, "--approve")
        self.ann.go("page?id=ourclub")
        self.ann.click("Correct one of its names")
        self.ann.click("shop", selector=".proposal .fold a")
        self.ann.sees("a request that you have approved")
        self.retype("192.0.2.1", "192.0.2.5")
        self.ann.click("Propose the change")
        self.ann.sees("You proposed")
        for proposal in self.open_proposals():
            self.club.approve(proposal)
        lab.wait_for(lambda: [self.records("shop"), self.records("bar")] == [["A 192.0.2.5"], ["A 192.0.2.1"]], "both names")

    def test_a_name_that_follows_this_machine_asks_first(self):
        ann = self.ann
        self.home.run("name", "claim", "ann.ourclub")
        self.approve()
        lab.wait_for(lambda: self.home.execute("djdns", "name", "follow", "ann.ourclub", "--lan", check=False).returncode == 0, "the claim")
        lab.wait_for(lambda: " A " in self.home.run("resolve", "ann.ourclub", check=False).replace("\t", " "), "the machine's address")
        self.assertIn("follows this machine", self.home.execute("djdns", "set", "ann.ourclub", "192.0.2.50", check=False).stderr)

        ann.go("page?id=ann.ourclub&show=name&name=@")
        ann.type("IP address", "192.0.2.50")
        ann.click("Propose the change")
        ann.sees("Stop following them?")
        ann.click("Yes, go on")
        self.assertIn("192.0.2.50", self.home.run("resolve", "ann.ourclub"))
        self.assertEqual(self.home.json("name", "list")[0]["followed"], [])

    def test_a_name_of_fifty_records_by_keyboard_in_each_look(self):
        ann = self.ann
        others = ["MX 10 mail.example.org.", "SRV 1 2 25565 game.example.org.", 'CAA 0 issue "example.org"', 'TXT "v=spf1 mx -all"']
        self.serve("many", [*(f"A 192.0.2.{last}" for last in range(1, 47)), *others])
        self.edit("many")
        ann.click("Add a record")
        self.addCleanup(ann.look, 1280, "light")
        for width, theme in ((390, "light"), (1280, "dark"), (1280, "light")):
            ann.look(width, theme)
            self.assertEqual(ann.faults(), [])
            ann.screenshot("name-form-many")

        ann.keyboard = True
        self.addCleanup(setattr, ann, "keyboard", False)
        self.edit("many")
        ann.click("Remove 192.0.2.2")
        ann.type("Mail server", "mx.example.org")
        ann.press("Enter")
        ann.sees("You proposed")
        self.approve()
        records = self.records("many")
        self.assertEqual([len(records), "A 192.0.2.2" in records, "MX 10 mx.example.org." in records], [49, False, True])


lab.main()
