"""Notices start at login together with the daemon: by `found`, by `join` in the console, and later by a form on Home."""

import re
import subprocess

import lab
import ntfy
from people import Person


def entries(home):
    return sorted(file.name for file in (home.folder / ".config/autostart").glob("*"))


def give_desktop(home):
    """Puts a program in place of notify-send, and returns a function that reads its notices. test_watch.py has a real desktop."""
    program, shown = home.path("/usr/local/bin/notify-send"), home.folder / "shown"
    program.write_text(f'#!/bin/sh\necho "$4" >> {shown}\n')
    program.chmod(0o755)
    shown.touch()
    return shown.read_text


class Login(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann", serve=None), Person(lab.Home("ben", serve=None), width=390)
        cls.ntfy = ntfy.Server(lab.Home("ntfy", serve=None))

    def test_found_and_join_start_both_programs(self):
        ann, ben, shown = self.ann, self.ben, give_desktop(self.ann)
        invitation = ann.run("found", "ourclub", "--friends", "1", "--name", "ann", "--start-daemon")
        ben.go("join")
        ben.sees("shows a notice")
        ben.type("Invitation", invitation)
        ben.type("Your name", "ben")
        ben.click("Join", selector="button")
        lab.wait_for(lambda: "“ben” asks to join" in shown(), "ann's notice")
        for home in (ann, ben.home):
            self.assertEqual(entries(home), ["djdns-watch.desktop", "djdns.desktop"])
        ann.run("admit", "ourclub", "ben")
        lab.wait_for(lambda: all(seat["node"] for seat in ann.json("page", "show", "ourclub")["roster"]), "ben's machine")

    def test_the_console_adds_a_phone(self):
        ben = self.ben
        ben.go()
        ben.click("Desktop and phone notices:")
        ben.type("Address for your phone", "my phone")
        ben.click("Save the address")
        ben.sees("not the address of an ntfy topic")
        self.assertEqual(ben.faults(), [])
        ben.screenshot("notices")
        ben.type("Address for your phone", f"{self.ntfy.http}/ben")
        ben.type("Access token", "tk_k3v9q2x7m4")
        ben.click("Save the address")
        ben.sees("also for your phone")
        self.assertNotIn("tk_k3v9q2x7m4", ben.js("return location.href + document.documentElement.outerHTML"))
        self.assertIn("tk_k3v9q2x7m4", (ben.home.folder / ".config/djdns/keys/notices/login.json").read_text())
        self.assertEqual(len(self.ntfy.messages("ben")), 1)

    def test_the_console_turns_notices_off_and_on(self):
        ben = self.ben
        ben.go()
        ben.click("Desktop and phone notices:")
        ben.click("Do not start djdns and notices at login")
        ben.sees("notices are off")
        self.assertEqual(entries(ben.home), [])
        ben.go()
        ben.click("Desktop and phone notices: off")
        ben.click("Turn notices on")
        ben.sees("Notices are on")
        self.assertEqual(len(entries(ben.home)), 2)

    def test_the_address_is_kept_at_the_next_login(self):
        home, folder = self.ben.home, self.ben.home.folder / ".config/autostart"
        commands = [re.search(r"(?m)^Exec=(.*)", (folder / name).read_text())[1] for name in entries(home)]
        # Without its entry, the watcher ends with the daemon.
        hidden = folder.rename(folder.with_name("hidden"))
        home.run("serve", "--stop")
        lock = home.folder / ".config/djdns/keys/notices/login.lock"
        lab.wait_for(lambda: home.execute("flock", "-n", lock, "true", check=False).returncode == 0, "the end of the watcher")
        hidden.rename(folder)
        for command in commands:
            home.spawn("sh", "-c", command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.ann.run("set", "--page", "ourclub", "www", "A", "192.0.2.80")
        lab.wait_for(lambda: any("www.ourclub" in text for _, text in self.ntfy.messages("ben")), "the notice on ben's phone")

    def test_entries_follow_a_program_that_has_moved(self):
        files = list((self.ann.folder / ".config/autostart").iterdir())
        before = [file.read_text() for file in files]
        for file, text in zip(files, before):
            file.write_text(re.sub("exec ~?/?'[^']*'", "exec '/gone/djdns'", text))
            self.assertIn("/gone/djdns", file.read_text())
        self.ann.run("autostart")
        self.assertEqual([file.read_text() for file in files], before)


lab.main()
