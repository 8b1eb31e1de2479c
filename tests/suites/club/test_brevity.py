"""Everyday commands say the important thing first, and say it once."""

import contextlib
import os
import pty
import re

import lab

TECHNICAL = ("peers", "listens on", "from outside", "DHT", "version", "daemon", "data", "DNS", "port 53", "HTTP", "other names", "root")
HINT = "For technical details, run `djdns status --details`"
QUESTION = "Approve, reject, skip or quit?"
SQUARE = "█"


def at_terminal(home, *words, replies=""):
    """The output of a command at a terminal, at which the replies are typed ahead."""
    screen, device = pty.openpty()
    os.write(screen, replies.encode())
    process = home.spawn("djdns", *words, stdin=device, stdout=device, stderr=device, env={"NO_COLOR": "1", "PAGER": "cat"})
    os.close(device)

    shown = b""
    # Reading fails when the command has closed the terminal.
    with contextlib.suppress(OSError):
        while data := os.read(screen, 65536):
            shown += data
    os.close(screen)

    text = shown.decode().replace("\r", "")
    assert process.wait() == 0, text
    return text


def technical_rows(status):
    return [label for label in TECHNICAL if re.search(rf"(?m)^{label}  ", status)]


class Brevity(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("ann", user="games")

    def test_a_start_without_port_53_takes_one_line(self):
        log = self.home.log.read_text()
        before, after = log.split(" answers DNS on 127.0.0.1:5300\n")
        notes = [line for line in before.splitlines()[:-1] if not re.match(r"\d{4}-", line)]

        self.assertEqual(len(notes), 1, log)
        self.assertIn("port 53 is not permitted, so DNS is on port 5300", notes[0])
        self.assertRegex(after, r"(?m)^try: ")
        self.assertNotIn("sudo", log)

    def test_status_begins_with_its_summary(self):
        status, details = self.home.run("status"), self.home.run("status", "--details")

        for text in status, details:
            self.assertEqual(text.splitlines()[0], "all is well")
        self.assertEqual(status.splitlines()[-1], HINT)
        self.assertEqual(technical_rows(status), [])
        self.assertEqual(technical_rows(details), list(TECHNICAL))

    def test_a_qr_code_needs_its_flag(self):
        for words in ("found ourclub --alone --name ann", "invite ourclub", "page invite ourclub"):
            # `found` asks whether djdns should start at login.
            plain, drawn = (at_terminal(self.home, *words.split(), *more, replies="n\n") for more in ([], ["--qr"]))
            self.assertIn("DJDNS:", plain)
            self.assertNotIn(SQUARE, plain)
            self.assertIn(SQUARE, drawn)

    def test_the_inbox_shows_a_proposal_once(self):
        for name in "ben", "cleo":
            self.home.run("key", "new", name)
        members = ("demo:alice", "demo:bob", "demo:carol", "ben", "cleo")
        self.home.run("page", "create", "choir.ct", *(f"--participant={member}" for member in members))
        self.home.run("set", "--page", "choir.ct", "nas", "A", "192.0.2.7", "--as", "demo:alice")
        sentence = "to point to 192.0.2.7"

        listed = self.home.run("inbox")
        self.assertEqual((listed.count(sentence), listed.count("shown above: ")), (1, 1), listed)
        for words, questions in (["--as", "ben"], 1), ([], 2):
            asked = at_terminal(self.home, "inbox", *words, replies="s\n" * questions)
            self.assertEqual((asked.count(sentence), asked.count(QUESTION)), (1, questions), asked)
            self.assertIn("demo:alice agreed", asked)

        self.assertIn("you approved", at_terminal(self.home, "inbox", replies="a\nq\n"))

    def test_status_without_a_daemon(self):
        self.home.stop()
        status = self.home.run("status")

        self.assertTrue(status.startswith("no daemon is running, so DNS is not served: `djdns serve`"), status)
        self.assertEqual(technical_rows(status), [])
        self.assertIn("data", technical_rows(self.home.run("status", "--details")))


lab.main()
