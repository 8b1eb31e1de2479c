"""What a club's members read in a terminal has no key, hash, record syntax, raw power or trailing dot.

Every command's output is scanned. TRANSCRIPT=1 prints it.
"""

import contextlib
import os
import pty
import re

import lab

FORBIDDEN = {
    "a key": r"z6Mk|did:key",
    "a hash": r"\b[0-9a-f]{9,}\b",
    "record syntax": r"\b(A|AAAA|SITE|SERVICE)\b(?! [a-z])|\b3600\b",
    "raw power": r"(?i)\bpower\b|\btrack\b|\d{6,}(?<!\b\d{8}) of",
    "a trailing dot": r"ourclub\.(?!\w| [A-Z])",
    "a word of the protocol": r"(?i)\b(participant|operation|ballot|petition|ratified|seal|entr(y|ies))(s|ed)?\b",
}
# An invitation and an address are opened as they are, and a newcomer's key has to be compared.
ALLOWED = r"DJDNS:.*|http://\S+|key begins with z6Mk\w+…|\(z6Mk\w+…\) requested to join|djdns admit ourclub z6Mk\w+"


def read(home, *words):
    """Both outputs of a command, as a terminal shows them."""
    screen, device = pty.openpty()
    process = home.spawn("djdns", *words, stdout=device, stderr=device, env={"NO_COLOR": "1", "PAGER": "cat"})
    os.close(device)
    shown = b""
    # Reading fails when the command has closed the terminal.
    with contextlib.suppress(OSError):
        while data := os.read(screen, 65536):
            shown += data
    os.close(screen)
    text = re.sub(r"(?m)^.*\x1b\[2K", "", shown.decode().replace("\r", ""))
    assert process.wait() == 0, f"{home.name}$ djdns {' '.join(words)}\n{text}"
    return text


class Words(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = (lab.Home(name) for name in ("ann", "ben", "cleo"))

    def says(self, home, command, *expected):
        """Runs a command until it shows the expected texts, and scans its output."""
        def shown():
            text = read(home, *command.split())
            return all(one in text for one in expected) and (text,)

        text, = lab.wait_for(shown, f"{expected} in `djdns {command}`", seconds=20)
        if os.environ.get("TRANSCRIPT"):
            print(f"{home.name}$ djdns {command}\n{text}", flush=True)
        for what, pattern in FORBIDDEN.items():
            with self.subTest(command=command, has=what):
                self.assertNotRegex(re.sub(ALLOWED, "", text), pattern)
        return text

    def proposes(self, home, command, sentence):
        """Returns the proposal's short id."""
        text = self.says(home, command)
        self.assertRegex(text, rf"(?m)^{re.escape(sentence)}")
        return re.search(r"([0-9a-f]{8}) is open for 30 days", text)[1]

    def look_around(self, home):
        for command in ("status", "inbox", "proposals ourclub --all", "page history ourclub", "page list", "site list", "share list"):
            self.says(home, command)

    def test_founding(self):
        line = re.search(r"DJDNS:.*", self.says(self.ann, "found ourclub --friends 2 --name ann"))[0]
        for home in (self.ben, self.cleo):
            self.assertIn("Your key begins with z6Mk", self.says(home, f"join {line} --name {home.name}"))
        self.says(self.ann, "admit ourclub", "ben (z6Mk", "cleo (z6Mk")
        self.says(self.ann, "inbox", "ben wants to join ourclub", "key begins with z6Mk")
        self.look_around(self.ann)
        self.assertIn("ben is admitted", self.says(self.ann, "admit ourclub --all"))
        lab.wait_for(lambda: len(self.ben.json("page", "participants", "ourclub")) == 3, "the admissions at ben's")
        self.look_around(self.ann)
        self.says(self.ben, "page list", "ourclub")
        # Cleo hosts first, so that her name is known everywhere.
        lab.wait_for(lambda: self.cleo.execute("djdns", "host", "ourclub", check=False).returncode == 0, "cleo's machine")
        self.says(self.ben, "status", "ourclub  3 members, no names yet", "ann still has the deciding vote", "cleo")
        self.look_around(self.ben)

    def test_a_vote_begins_with_its_sentence(self):
        sentence = "ben wants nas.ourclub to point to 192.168.1.20"
        lab.wait_for(lambda: ["min_voters", 2] in self.ben.json("page", "show", "ourclub")["parameters"], "the default rules")
        proposal = self.proposes(self.ben, "set nas.ourclub A 192.168.1.20", sentence)
        self.says(self.ann, "inbox", f"\n{sentence}\n  ben agreed. ")
        self.says(self.ann, "status", sentence)
        voted = self.says(self.ann, f"vote ourclub {proposal} --reason fine")
        self.assertTrue(voted.startswith("ben made nas.ourclub point to 192.168.1.20\n"), voted)
        self.assertIn("ann: “fine”", voted)
        self.says(self.ann, "status", "ourclub  3 members, 1 change not final yet")
        self.says(self.ann, "page history ourclub", f"ben made nas.ourclub point to 192.168.1.20 (proposal {proposal})", "ann: “fine”")

    def test_details_and_scripts_get_the_rest(self):
        proposal = self.ben.run("set", "--page", "ourclub", "box", "A", "192.168.1.21")
        self.assertRegex(proposal, r"^[0-9a-f]{64}$")
        details = lab.wait_for(lambda: "box 3600" in (text := read(self.ann, "proposals", "ourclub", "--details")) and text)
        for pattern in ("TRACK", r"\+ box 3600 A 192\.168\.1\.21", r"power \d{7}"):
            self.assertRegex(details, pattern)
        self.assertRegex(read(self.ben, "inbox", "--details") + read(self.ben, "status", "--details"), r"ann \(z6Mk")
        self.assertIn("ourclub. with 1 participant\n", read(self.ann, "page", "history", "ourclub", "--details"))
        self.assertEqual(self.ann.json("proposals", "ourclub")["page"], "ourclub.")

    def test_sites_services_and_lent_votes(self):
        (self.ann.folder / "public").mkdir()
        (self.ann.folder / "public/index.html").write_text("<h1>Our club</h1>")
        self.says(self.ben, "host ourclub")
        site = self.proposes(self.ann, "site publish public www.ourclub", "ann wants to publish a site at www.ourclub")
        self.says(self.ben, "inbox", site, "+ /index.html")
        self.says(self.ben, f"vote ourclub {site}")
        service = self.proposes(self.ben, "share 8096 --at films.ourclub", "ben wants films.ourclub to lead to a service on")
        self.says(self.ann, "inbox", service, "a service on ben's machine")
        self.assertIn("your vote on ourclub is lent", self.says(self.ben, "delegate ourclub --to ann --until 14d"))
        for home in (self.ann, self.ben, self.cleo):
            self.look_around(home)

    def test_a_member_is_away(self):
        self.ann.stop()
        self.says(self.ben, "status", "not final yet")
        self.look_around(self.ben)
        self.ann.start()

    def test_two_people_with_one_name_get_their_keys(self):
        self.cleo.run("host", "ourclub", "--name", "Ben")
        lab.wait_for(lambda: "Ben (z6Mk" in self.ben.run("status"), "the key of the second Ben")

    def test_open_without_a_browser_prints_the_address(self):
        opener = self.ann.path("/usr/local/bin/xdg-open")
        opener.write_text('#!/bin/sh\necho "xdg-open: no method available" >&2\nexit 3\n')
        opener.chmod(0o755)
        shown = read(self.ann, "open", "www.ourclub")
        self.assertRegex(shown, r"^no browser could be started\..*\nhttp://www\.ourclub\.localhost:8055/\n$")


lab.main()
