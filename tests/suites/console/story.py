"""Three people in three homes go from nothing to an open site, by the console alone.

No home has a daemon, a key or a data directory at the start, and all settings are the defaults. The only command is `djdns open`.
"""

import os

import lab
from club import site
from everyday import jargon
from people import Person

# The most clicks of each person. Reaching a field counts as a click, and so does dropping the folder.
CLICKS_MAX = {"ann": 12, "ben": 7, "cleo": 6}


def story(width, keyboard=False, checked=("ann", "ben", "cleo")):
    """The test class for one width and one way of input. axe-core checks the views of the people in `checked`."""

    class Story(lab.Test):
        @classmethod
        def setUpClass(cls):
            homes = [lab.Home(name, kind, serve=None) for name, kind in (("ann", "open"), ("ben", "filter"), ("cleo", "symmetric"))]
            cls.ann, cls.ben, cls.cleo = cls.people = [Person(home, width, keyboard=keyboard) for home in homes]

        def check(self, person, view):
            self.assertEqual(jargon(person), [], view)
            if person.name in checked:
                self.assertEqual(person.faults(), [], view)
            if "SHOTS" in os.environ and not keyboard:
                for theme in ("dark", "light"):
                    person.look(theme=theme)
                    person.screenshot(f"story-{view}")

        def test_ann_founds_a_club_with_one_form(self):
            ann = self.ann
            ann.sees("Found a club", "Join a club", "Look at the demonstration")
            self.check(ann, "1-welcome")
            ann.click("Found a club")
            ann.type("Name of the club", "ourclub")
            ann.type("Your name", "ann")
            ann.type("Number of friends", "2")
            ann.sees("This also starts djdns")
            self.check(ann, "2-found")
            ann.click("Found the club")
            ann.sees("You founded ourclub", "Save its recovery code", "strangers can see its address", "No requests yet")
            self.assertTrue(ann.js("return document.querySelector('#invite [data-copy]').getBoundingClientRect().bottom < innerHeight"))
            self.check(ann, "3-invitation")
            ann.click("Copy the invitation")
            ann.sees("Copied")
            type(self).invitation = ann.clipboard()
            self.assertTrue(self.invitation.startswith("DJDNS:OURCLUB/"), self.invitation)

        def test_friends_paste_the_invitation_and_appear(self):
            for friend in (self.ben, self.cleo):
                friend.click("Join a club")
                friend.type("Invitation", self.invitation)
                friend.type("Your name", friend.name)
                if friend is self.ben:
                    self.check(friend, "4-join")
                friend.click("Join", selector="button")
                friend.sees("Joining ourclub")
            for friend in (self.ben, self.cleo):
                friend.sees("ann admits you", "Your request has arrived")
                code = friend.js("return document.querySelector('.steps code').innerText")
                self.ann.sees(f"{friend.name} asks to join Key begins with {code}")
            self.check(self.ben, "5-waiting")
            self.check(self.ann, "6-requests")

        def test_one_button_each_completes_the_joining(self):
            for friend in (self.ben, self.cleo):
                self.ann.click(f"Admit {friend.name}")
                self.ann.sees(f"You admitted {friend.name}")
            for friend in (self.ben, self.cleo):
                friend.sees("Welcome to ourclub")
            self.check(self.ben, "7-joined")
            self.ann.sees("ben Joined", "cleo Joined")
            self.check(self.ann, "8-all-joined")
            for person in self.people:
                person.click("Go to Home")

        def test_ann_proposes_a_site_and_ben_approves(self):
            ann, ben = self.ann, self.ben
            ann.sees("ben Direct connection On", "No site yet")
            self.check(ann, "9-home-empty")
            ann.click("Add a site")
            folder = site(ann.home, "Our club")
            if keyboard:
                ann.pick("Choose a folder", folder)
            else:
                ann.drop(folder, ".drop")
            ann.sees("Our club", "2 files")
            ann.click("Propose the site")
            ann.sees("You proposed", "www.ourclub")
            self.assertEqual(jargon(ann), [])
            ben.sees("Waiting for your vote", "www.ourclub")
            self.assertTrue(ben.title.startswith("(1) Home"), ben.title)
            self.check(ben, "10-home-vote")
            ben.click("www.ourclub", near="Waiting for your vote")
            ben.click("Approve", near="www.ourclub")

        def test_cleo_opens_the_site(self):
            self.cleo.sees("www.ourclub Site")
            self.check(self.cleo, "11-home-site")
            self.cleo.click("www.ourclub", near="Sites and services")
            text = self.cleo.other_tab("www.ourclub.localhost")
            lab.wait_for(lambda: "We meet on Thursdays" in text(), "the site")

        def test_few_clicks_were_needed(self):
            clicks = {person.name: person.clicks for person in self.people}
            print(f"clicks: {clicks} ", end="", flush=True)
            self.assertTrue(all(clicks[name] <= most for name, most in CLICKS_MAX.items()), clicks)

    return Story
