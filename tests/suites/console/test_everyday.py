"""A club's everyday views: sites come first, the words are plain, and a dismissed notice stays away until it changes."""

import json

import lab
from club import Home, LivedIn, site
from everyday import jargon
from people import Person

CLUB = "page?id=ourclub"
VIEWS = ("", "inbox", "undo", "key", "why?name=www.ourclub", "why?name=films.ourclub", "site?name=www.ourclub",
         "pages", "peers", "music", CLUB,
         *(f"{CLUB}&show={view}" for view in ("people", "history", "invite", "settings", "add", "site", "name&name=www")))
# A phone of 390 by 844 px shows this much of a page between the bars of its browser.
FIRST_SCREEN = 664
BOTTOM = "return document.querySelector(args[0]).getBoundingClientRect().bottom + scrollY"
SILENT = "no program listens"


class Views(lab.Test):
    def assert_plain(self, person):
        found = {}
        for address in VIEWS:
            self.assertEqual(person.go(address).status, 200, address)
            if lines := jargon(person):
                found[address] = lines
        self.assertFalse(found)


class Founding(Views):
    """While a club is being founded, the founder has a power of a million, and a site works before it is final."""

    @classmethod
    def setUpClass(cls):
        cls.ann = Person(Home("ann"), width=390)

    @classmethod
    def tearDownClass(cls):
        cls.ann.leave()

    def test_copy_is_on_the_first_screen(self):
        ann = self.ann
        ann.click("Found a club")
        ann.type("Name of the club", "ourclub")
        ann.type("Your name", "ann")
        # A club this small also gets a warning.
        ann.type("Number of friends", "2")
        ann.click("Found the club")
        ann.sees("You founded ourclub", "Ask every member to save")
        ann.screenshot("everyday-founded")
        self.assertLess(ann.js(BOTTOM, "#invite [data-copy]"), FIRST_SCREEN)
        self.assertEqual(ann.faults(), [])
        ann.click("Dismiss this message")
        ann.no_longer_sees("You founded ourclub")

    def test_a_founding_shows_no_power(self):
        ann, ben = self.ann, Home("ben")
        ann.click("Copy the invitation")
        ben.run("join", ann.clipboard(), "--name", "ben")
        ann.click("Admit ben")
        ann.sees("You admitted ben")
        ann.home.run("site", "publish", site(ann.home, "Our club"), "www.ourclub")
        self.assert_plain(ann)
        ann.go("pages")
        ann.sees("ourclub 1 name")


class Lived(Views):
    @classmethod
    def setUpClass(cls):
        cls.club = LivedIn()
        cls.ann = Person(cls.club.ann, width=390)

    def test_home_leads_with_sites_and_services(self):
        ann = self.ann
        self.assertEqual(ann.js("return document.querySelector('h2').innerText"), "Sites and services")
        self.assertEqual(ann.js("return [...document.querySelectorAll('.launch .opens')].map(a => a.innerText)"), ["www.ourclub", "films.ourclub"])
        self.assertLess(ann.js(BOTTOM, ".waiting > .row"), FIRST_SCREEN)
        ann.screenshot("everyday-home")
        # The whole tile opens the site, except for its second link.
        ann.click("Versions")
        ann.sees("Versions of www.ourclub")

    def test_views_have_plain_words(self):
        self.assert_plain(self.ann)

    def test_outcomes_have_plain_words(self):
        ann = self.ann
        ann.go("inbox")
        for button, near, outcome in (("Approve", "wiki.ourclub", "You approved"), ("Propose it", "dan.ourclub", "You proposed")):
            ann.click(button, near=near)
            ann.sees(outcome)
            self.assertEqual(jargon(ann), [])

    def test_scripts_get_the_steps_of_a_problem_as_data(self):
        home = self.ann.home
        for report in (home.run("status", "--json"), home.curl("http://127.0.0.1:8053/health?format=json").text):
            problem = next(problem for problem in json.loads(report)["problems"] if problem["code"] == "service-not-listening")
            self.assertIn(SILENT, problem["fact"])
            self.assertEqual([step["command"] for step in problem["steps"]], [problem["remedy"]])
            self.assertTrue(problem["remedy"].startswith("djdns unshare "), problem)

    def test_a_warning_says_what_to_do(self):
        ann = self.ann
        ann.go()
        ann.point_at("Stop sharing it", near=SILENT)
        ann.click("Steps in a terminal", near=SILENT)
        ann.sees("Start the program")
        self.assertEqual(ann.faults(), [])
        # Two proposals conflict, which asks nothing of a voter.
        ann.go("inbox")
        self.assertNotIn("conflicts", ann.js("return [...document.querySelectorAll('.message.notice')].map(box => box.innerText).join()"))

    def test_a_notice_stays_dismissed(self):
        ann = self.ann
        ann.go()
        ann.click("Dismiss this notice", near=SILENT)
        ann.no_longer_sees(SILENT)
        ann.close_console()
        ann.open_console()
        ann.sees("1 dismissed notice")
        self.assertNotIn(SILENT, ann.text)
        ann.click("1 dismissed notice")
        ann.sees(SILENT)

    def test_a_changed_notice_comes_back(self):
        ann = self.ann
        ann.go()
        ann.home.run("share", "8097", "--at", "films.ourclub")
        ann.sees("port 8097")

    def test_dismissing_needs_no_script(self):
        ann = self.ann
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        ann.go()
        ann.click("Dismiss this notice", near="port 8097")
        ann.no_longer_sees("port 8097")
        ann.sees("Sites and services")

    def test_a_damaged_list_shows_the_notices_again(self):
        ann = self.ann
        (ann.home.folder / ".config/djdns/keys/dismissed").write_bytes(b"\xff" * 100_000)
        ann.go()
        ann.sees("port 8097")


lab.main()
