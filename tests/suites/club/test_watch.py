"""`djdns watch` with a real notification server and a real ntfy server."""

import os
import re
import shutil
import signal
import subprocess
import time

import lab
import ntfy
from desktop import Desktop

# The time within which a notice has to arrive.
SECONDS = 10
MARKUP = r"<b>urgent</b> & <a href='https://example.com'>click</a> \074i\076 $(touch hacked)"


def watchers(home):
    """The processes of `djdns watch` that the login of a home has started."""
    return subprocess.run(["pgrep", "-f", f"djdns watch .*--login {home.folder}"], capture_output=True, text=True).stdout.split()


class Watch(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo, cls.box = (lab.Home(name) for name in ("ann", "ben", "cleo", "box"))
        cls.club = lab.Club("ourclub", cls.ann, cls.ben, cls.cleo)
        cls.club.follow(cls.box)
        cls.ntfy, cls.desktop = ntfy.Server(cls.box), Desktop(cls.ben)
        cls.ben.environment["SSL_CERT_FILE"] = str(cls.ntfy.certificate)
        lab.wait_for(lambda: cls.ann.json("page", "show", "ourclub")["height"], "the first seal")

    def texts(self, topic):
        return [text for _, text in self.ntfy.messages(topic)]

    def arrives(self, pattern, *readers):
        """Waits until each reader, which is a topic or a function, has a notice with the pattern."""
        end = time.monotonic() + SECONDS
        for reader in readers:
            read = reader if callable(reader) else lambda: self.texts(reader)
            try:
                lab.wait_for(lambda: any(re.search(pattern, text) for text in read()), pattern, seconds=end - time.monotonic())
            except AssertionError:
                self.fail(f"no notice with {pattern!r} within {SECONDS} s: {read()}")

    def test_an_address_is_tried_before_it_is_stored(self):
        untrusted = self.ann.execute("djdns", "autostart", "--url", f"{self.ntfy.https}/ann", check=False)
        self.assertIn("no trusted issuer", untrusted.stderr)
        self.assertEqual((untrusted.returncode, watchers(self.ann)), (1, []))
        self.ann.run("autostart", "--url", f"{self.ntfy.http}/ann")
        self.ben.run("autostart", "--url", f"{self.ntfy.https}/ben")
        self.assertEqual(self.ntfy.messages("ben"), [("djdns", "Notices from djdns will arrive here.")])
        self.assertNotIn("/ben", (self.ben.folder / ".config/autostart/djdns-watch.desktop").read_text())

    def test_a_vote_waits_and_markup_stays_text(self):
        command = """sh -c 'printf "%s\\n" "$DJDNS_TEXT" >> told'"""
        options = ["--no-desktop", "--url", f"{self.ntfy.http}/club", "--command", command]
        type(self).box_watcher = self.box.spawn("djdns", "-q", "watch", *options, stdout=subprocess.DEVNULL)
        told = self.box.folder / "told"
        type(self).proposal = self.ann.run("set", "--page", "ourclub", "note", "TXT", '"' + MARKUP.replace("\\", "\\\\") + '"', "-q")
        self.arrives("^A vote waits: ann", self.desktop.texts, "ben", "club", lambda: told.read_text().splitlines() if told.exists() else [])
        title, text = self.ntfy.messages("ben")[-1]
        self.assertEqual(title, "djdns: ourclub")
        self.assertIn("<b>urgent</b> & <a href=", text)
        self.assertEqual(self.desktop.texts(), [text.replace("&", "&amp;").replace("<", "&lt;").replace(">", "&gt;")])
        self.assertEqual(told.read_text(), text + "\n")
        self.assertFalse((self.box.folder / "hacked").exists())
        self.assertIn(f"ourclub: {text}", self.ben.execute("djdns", check=False).stderr)

    def test_gdbus_takes_the_place_of_notify_send(self):
        desktop, programs = Desktop(self.cleo), self.cleo.folder / "programs"
        programs.mkdir()
        (programs / "gdbus").symlink_to(shutil.which("gdbus"))
        self.cleo.execute("env", f"PATH={programs}", lab.DJDNS, "watch", "--once")
        self.assertEqual(desktop.texts(), self.desktop.texts())

    def test_the_author_learns_the_decision(self):
        self.ben.run("vote", "ourclub", self.proposal)
        self.arrives("^Your proposal to .* was accepted", "ann")
        self.arrives("^ann's proposal to .* was accepted", "club")

    def test_a_request_to_join_arrives_after_a_restart(self):
        lab.wait_for(lambda: not self.ann.json("page", "show", "ourclub")["soft_entries"], "the seal")
        # Cleo's machine stays off. The other daemons would count her last signature as a sign of life for some minutes.
        for home in (self.cleo, self.ann, self.ben, self.box):
            home.stop()
        for home in (self.ann, self.ben, self.box):
            home.start()
        dan = lab.Home("dan")
        dan.run("join", self.ann.run("page", "invite", "ourclub"), "--name", "dan")
        lab.wait_for(lambda: self.ben.json("requests", "ourclub")["petitions"], "the request at ben's")
        self.arrives("dan” asks to join", self.desktop.texts, "ben")
        dan.stop()

    def test_a_flood_becomes_one_summary(self):
        # On a busy machine the commands are too slow for a flood, so the watchers sleep meanwhile.
        sleepers = {self.ben: int(*watchers(self.ben)), self.box: self.box_watcher.pid}
        for process in sleepers.values():
            os.kill(process, signal.SIGSTOP)
        for number in range(8):
            self.ann.run("set", "--page", "ourclub", f"host{number}", "A", "192.0.2.1", "-q")
        for home, process in sleepers.items():
            lab.wait_for(lambda: len(home.json("proposals", "ourclub")["operations"]) == 8, f"the proposals at {home.name}'s")
            os.kill(process, signal.SIGCONT)
        self.arrives("^8 proposals wait for a vote", self.desktop.texts, "ben", "club")

    def test_a_machine_is_needed(self):
        self.club.change("set", "www", "A", "192.0.2.80")
        self.arrives("^Your machine is needed .* the machine of cleo", self.desktop.texts, "ann")
        self.arrives("Switch on the machine of cleo", "club")

    def test_nothing_was_told_twice(self):
        for texts in (self.desktop.texts(), *map(self.texts, ("ann", "ben", "club"))):
            self.assertEqual(len(texts), len(set(texts)), texts)

    def test_the_watcher_ends_with_its_entry(self):
        self.ben.run("autostart")
        lab.wait_for(lambda: len(watchers(self.ben)) == 1, "the end of the second watcher")
        self.ben.run("autostart", "--off")
        self.ben.stop()
        lab.wait_for(lambda: not watchers(self.ben), "the end of the watcher")
        self.assertEqual(list((self.ben.folder / ".config/autostart").iterdir()), [])


lab.main()
