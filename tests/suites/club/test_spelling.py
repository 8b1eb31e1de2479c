"""People and pages are shown as they are spelt, and codes are taken as people type them."""

import os
import pty
import urllib.parse

import lab
from people import Person


def says(home, *words, **options):
    done = home.execute("djdns", *words, **options)
    return " ".join((done.stdout + done.stderr).split())


class Spelling(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.cleo, cls.ann, cls.second = (lab.Home(name) for name in ("cleo", "ann", "second"))
        cls.cleo.run("found", "müller", "--friends", "3", "--name", "Cléo")
        cls.line = cls.cleo.run("page", "invite", "müller")

    def test_names_are_spelt(self):
        for words in (("status",), ("people", "müller")):
            said = says(self.cleo, *words)
            self.assertIn("Cléo", said)
            self.assertIn("müller", said)
            self.assertNotIn("xn--", said)
        self.assertEqual(self.cleo.json("page", "show", "müller")["name"], "xn--mller-kva.")
        self.cleo.run("watch", "--once", "--no-desktop", "--club", "müller")

    def test_the_console_spells_names(self):
        cleo = Person(self.cleo)
        for view in ("", "pages", "inbox", "peers", *(f"page?id=xn--mller-kva&show={tab}" for tab in ("", "people", "history", "settings"))):
            cleo.go(view)
            cleo.js("document.querySelectorAll('code, pre').forEach(command => command.remove())")
            self.assertNotIn("xn--", cleo.text, view)
        cleo.leave()

    def test_a_second_club_gets_the_typed_name(self):
        self.ann.run("found", "choir", "--friends", "3", "--name", "ann")
        self.cleo.run("join", urllib.parse.quote(self.ann.run("page", "invite", "choir"), safe=""))
        lab.wait_for(lambda: "Cléo" in says(self.ann, "admit", "choir", check=False), "her request")

    def test_a_wrapped_invitation_and_a_code_on_two_lines(self):
        code = self.cleo.run("key", "code", "--as", "Cléo").replace("G", "6")
        self.second.run("key", "new", "cleo")
        typed = f"{self.line[40:]}\n\nRecovery code: {code[:36]}\n{code[36:]}\nn\nn\n"

        keyboard, inside = pty.openpty()
        join = self.second.spawn("djdns", "join", self.line[:40], "--recover", stdin=inside, stdout=inside, stderr=inside)
        os.write(keyboard, typed.encode())
        lab.wait_for(lambda: join.poll() is not None, "the end of the command")
        self.assertEqual(join.returncode, 0, os.read(keyboard, 65536))

    def test_a_second_machine_is_her_own(self):
        self.assertIn("Cléo", says(self.second, "people", "müller"))
        self.assertEqual(self.second.run("key", "code"), self.cleo.run("key", "code"))

        self.second.run("share", 8096, "--at", "films.müller")
        history = lab.wait_for(lambda: "films" in (said := says(self.cleo, "page", "history", "müller")) and said, "the service")
        self.assertNotIn("for no member", history)


lab.main()
