"""The first steps where they leave the straight way: bad input, a refusal, a closed console, a passphrase, and the line for root."""

import lab
from club import site
from people import Person

# Begins with a new second, so that both requests have the same id.
JOIN_CANCEL_JOIN = """
    const form = document.querySelector("[name=line]").form, join = Object.fromEntries(new FormData(form));
    const pause = milliseconds => new Promise(resolve => setTimeout(resolve, milliseconds));
    await pause(1000 - Date.now() % 1000);
    for (const fields of [join, {...join, act: "cancel-join", page: args[0]}, join]) {
        await fetch(form.action, {method: "POST", body: new URLSearchParams(fields)});
        await pause(150);
    }
"""


def trusts(home, page):
    return page in [anchor["page_id"] for anchor in home.json("status", check=False)["anchors"]]


class Start(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = Person(lab.Home("ann")), Person(lab.Home("ben", serve=None), width=390)

    def check(self, person, view):
        self.assertEqual(person.faults(), [], view)
        person.screenshot(f"start-{view}")

    def join(self, name):
        self.ben.go("join")
        self.ben.type("Invitation", f"Hi! Paste this: “{self.invitation}”. See you")
        self.ben.type("Your name", name)

    def test_the_demonstration_needs_no_daemon(self):
        ben = self.ben
        ben.click("Look at the demonstration")
        self.check(ben, "demonstration")
        ben.click("Show the names")
        ben.sees("brickwindows")
        ben.click("Clubs", selector="#sections a")
        ben.sees("You have no club yet", "Demonstration")
        self.check(ben, "pages-empty")
        self.assertFalse((ben.home.folder / ".config/autostart").exists())

    def test_errors_stand_at_their_fields(self):
        ann, ben = self.ann, self.ben
        ann.click("Found a club")
        self.assertNotIn("This also starts djdns", ann.text)
        for club, person, error in (("our club", "ann", "without spaces"), ("band", "ann", "such as “ourband”"),
                                    ("ourclub", "<b>ann</b>", "cannot be a person's name")):
            ann.type("Name of the club", club)
            ann.type("Your name", person)
            ann.click("Found the club")
            ann.sees(error)
            self.assertIn(error, ann.js("return document.activeElement.closest('.field').innerText"))
            self.assertEqual((ann.value("Name of the club"), ann.value("Your name")), (club, person))
        self.check(ann, "found-error")
        self.assertNotIn("did:key", ann.home.run("key", "list", check=False))
        ben.go("join")
        for line, error in (("hello", "not an invitation"), ("DJDNS:OURCLUB/AAAA", "cut off or damaged")):
            ben.type("Invitation", line)
            ben.type("Your name", "ben")
            ben.click("Join", selector="button")
            ben.sees(error)
        self.assertFalse((ben.home.folder / ".config/autostart").exists())

    def test_the_invitation_has_a_code(self):
        ann = self.ann
        ann.type("Your name", "ann")
        ann.click("Found the club")
        ann.click("Copy the invitation")
        type(self).invitation = ann.clipboard()
        self.assertTrue(ann.js("return document.querySelector('svg.qr').getBoundingClientRect().width >= 200"))

    def test_a_request_waits_while_the_founder_is_off(self):
        ann, ben = self.ann, self.ben
        page = ann.home.json("page", "show", "ourclub")["page_id"]
        ann.home.stop()
        self.join("ben")
        ben.click("Join", selector="button")
        ben.sees("Looking for your friend's machine")
        self.check(ben, "searching")
        ben.click("Cancel")
        ben.sees("You cancelled the request", "Welcome to djdns")
        lab.wait_for(lambda: not trusts(ben.home, page), "the end of the trust")
        self.join("ben")
        ben.js(JOIN_CANCEL_JOIN, page)
        lab.wait_for(lambda: trusts(ben.home, page), "the trust after a repeated request")
        ben.click("Join", selector="button")
        ben.click("Home")
        ben.sees("You asked to join", "Looking for your friend's machine")
        self.assertNotIn("Something is wrong", ben.text)
        self.check(ben, "home-joining")
        ben.home.execute("nft", "table inet own { chain out { type filter hook output priority 0; oifname eth0 drop; }; }")
        ben.home.run("connect", f"{ann.home.ipv4}:31415", check=False)
        ben.go("")
        ben.sees("This machine's system refuses to send")
        ben.click("Show the steps")
        ben.click("Steps in a terminal")
        ben.sees("Joining ourclub", "nftables")
        self.assertNotIn("Looking for your friend's machine", ben.text)
        ben.home.execute("nft", "delete table inet own")
        ben.click("Home")
        ann.sees("djdns is not running")
        self.check(ann, "stopped")
        ann.click("Start djdns")
        ann.sees("djdns is running")
        ben.click("Show the steps")
        ben.sees("Your request has arrived")

    def test_a_refused_friend_reads_that(self):
        self.ann.click("Invite")
        self.ann.click("Refuse ben")
        self.ann.sees("You refused the request of ben")
        self.ben.sees("Your request was refused")
        self.check(self.ben, "refused")

    def test_the_watcher_completes_the_joining(self):
        ann, ben = self.ann, self.ben
        ben.click("Ask again")
        ben.type("Your name", "Ben B")
        ben.click("Join", selector="button")
        ann.sees("Ben B asks to join")
        ben.close_console()
        ann.click("Admit Ben B")
        ann.sees("Ben B Joined")
        ben.open_console()
        ben.sees("ourclub is being founded", "1 of 3 friends admitted")

    def test_replacing_and_a_passphrase_need_the_user(self):
        cleo = Person(lab.Home("cleo"), scripts=False)
        cleo.go("found")
        cleo.click("I already have the other members' keys")
        cleo.type("Key name", "cleo")
        cleo.type("Passphrase", "a long secret")
        cleo.click("Create a key")
        cleo.sees("You created the key cleo")
        # This machine already has another page of the same name.
        cleo.home.run("found", "ourclub", "--friends", "3", env={"DJDNS_KEYS": str(cleo.home.folder / "other-keys")})
        cleo.go("join")
        cleo.type("Invitation", self.invitation)
        cleo.type("Passphrase", "a long secret")
        cleo.click("Join", selector="button")
        cleo.sees("Replace the page on this machine?")
        cleo.type("Passphrase", "a long secret")
        cleo.click("Yes, go on")
        cleo.sees("Joining ourclub")
        self.ann.click("Admit cleo")
        steps = cleo.browser.page().url
        lab.wait_for(lambda: "One step is left" in cleo.browser.open(steps).text, "the last step")
        cleo.type("Passphrase", "a long secret")
        cleo.click("Use this machine")
        cleo.sees("Welcome to ourclub")
        self.ann.sees("cleo Joined")
        cleo.leave()

    def test_a_public_name_needs_consent(self):
        eve, dan = lab.Home("eve"), Person(lab.Home("dan"))
        invitation = eve.json("found", "example.org", "--yes", "--friends", "1", "--name", "eve")["invitation"]
        dan.go("join")
        dan.type("Invitation", invitation)
        dan.type("Your name", "dan")
        dan.click("Join", selector="button")
        dan.sees("also exists in the public DNS", "Let the page replace these names?")
        self.check(dan, "public-name")
        self.assertEqual(len(dan.home.json("status", check=False)["anchors"]), 1)
        dan.click("Yes, go on")
        dan.sees("Joining example.org")
        lab.wait_for(lambda: dan.home.json("status", check=False).get("replaced_names") == ["example.org."], "the trust")
        dan.leave()

    def test_the_line_for_root_makes_https_work(self):
        ann, home = self.ann, self.ann.home
        home.run("site", "publish", site(home, "Our club"), "www.ourclub")
        ann.click("Home")
        ann.click("Make https://www.ourclub work in every program")
        ann.click("Copy the line for the terminal")
        self.check(ann, "root-line")
        # ann is root here. In a terminal, the line asks before it installs the root.
        line = 'sudo() { "$@"; }; ' + ann.clipboard()
        self.assertIn("[y/N]", home.execute("script", "-qec", line, "/dev/null", input="y\n", env={"SHELL": "/bin/bash"}).stdout)
        self.assertIn("We meet on Thursdays", home.curl("https://www.ourclub/").text)
        ann.sees("All programs on this machine can use the names")
        ann.until("the https link", "return document.querySelector('a.opens').href === 'https://www.ourclub/'")

    def test_the_founder_ends_the_founding_early(self):
        ann, ben = self.ann, self.ben
        ann.click("Invite")
        ann.click("No more friends are coming")
        ann.click("End the founding")
        ann.sees("The founding of ourclub is ending")
        ben.sees("Waiting for your vote")
        ann.click("Clubs", selector="#sections a")
        ann.sees("Your clubs", "Being founded")
        self.check(ann, "pages")


lab.main()
