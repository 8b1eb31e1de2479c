"""People join the subpage ff.ct. They never get the demonstration's mail.ct, and its invitation offers them the real root."""

import os
import pty
import re
import shlex
import subprocess

import lab
from people import Person

MAIL = "203.0.113.25"


def mail(home):
    return home.run("resolve", "mail.ct", check=False)


def anchors(home):
    return {anchor["name"] for anchor in home.json("status")["anchors"]}


class RootOffer(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann = lab.Home("ann")
        ann.run("found", ".", "--alone", "--name", "ann")
        ann.run("found", "ct", "--alone", "--request-link", "--zone", "-", input=f"mail A {MAIL}\n")
        ann.run("found", "ff.ct", "--alone", "--request-link")
        lab.wait_for(lambda: ann.json("page", "show", ".")["known_seal"], "the root's first seal")
        cls.line = ann.run("invite", "ff.ct")

    def answer(self, home, reply):
        """Joins at a terminal, which offers the start at login, and then the root."""
        keyboard, terminal = pty.openpty()
        self.addCleanup(os.close, keyboard)
        self.addCleanup(os.close, terminal)
        os.write(keyboard, f"n\n{reply}\n".encode())
        joining = home.spawn("djdns", "join", self.line, "--only-follow", stdin=terminal, stderr=terminal, stdout=subprocess.DEVNULL)
        self.assertEqual(joining.wait(lab.PATIENCE), 0)

    def test_a_script_gets_the_command(self):
        gus = lab.Home("gus")
        self.assertIn("192.0.2.", mail(gus))
        said = gus.execute("djdns", "join", self.line, "--only-follow").stderr
        self.assertEqual((anchors(gus), mail(gus)), ({"ff.ct."}, ""))

        gus.run(*shlex.split(re.search(r"`djdns (page join \. \w{64} \d+:\w{64})`", said)[1]))
        lab.wait_for(lambda: MAIL in mail(gus), "the real address")
        self.assertNotIn("root page", gus.execute("djdns", "join", self.line, "--only-follow").stderr)

    def test_a_terminal_asks(self):
        fay = lab.Home("fay")
        self.answer(fay, "")
        self.assertEqual(anchors(fay), {"ff.ct."})

        dan = lab.Home("dan")
        self.answer(dan, "y")
        lab.wait_for(lambda: MAIL in mail(dan), "the real address")

    def test_the_console_follows_it_and_asks_before_the_demonstration(self):
        zoe = Person(lab.Home("zoe"))
        zoe.click("Join a club")
        zoe.type("Invitation", self.line)
        zoe.click("If the club is part of a hierarchy", selector="summary")
        zoe.click("Follow its root page too", selector="label")
        zoe.click("Only use its names")
        lab.wait_for(lambda: MAIL in mail(zoe.home), "the real address")

        zoe.go("demonstration")
        zoe.click("Start the demonstration")
        zoe.sees("Replace the page on this machine?")
        self.assertIn(MAIL, mail(zoe.home))


lab.main()
