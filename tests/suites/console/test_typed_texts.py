"""What was typed is what is stored: random texts go through `set`, `add`, `request` and the console, and come back by DNS.

A text is served as it was typed, or its author is told what is served. SEED chooses other texts.
"""

import os
import random
import re

import lab
from people import Person

PIECES = ["We", "meet", "ü", "日本", "v=spf1", "-all", "x" * 130, " ", " ", "  ", '"', '"Red Lion"', "'", ";", "(", ")", ",", "#", "@", "$HOME", "%41", "+",
          "&amp;", "<b>", "\\share", "\\Übung", "\\1x"]
ESCAPES = {r"\;": ";", r"\"": '"'}
KNOWN = ['We meet at the "Red Lion" on Thursdays', r"C:\share\new", "C:\\share\\", "-1, too early", " spaces around ",
         "at 7\xa0pm in the “Red Lion”"]
RANDOM = random.Random(int(os.environ.get("SEED", 1)))


def texts():
    """Texts without escapes. None begins with a quote or is an option."""
    return KNOWN + [RANDOM.choice("aü1") + "".join(RANDOM.choices(PIECES, k=RANDOM.randint(1, 8))) for _ in range(12)]


def with_escapes():
    """Maps texts with an escape to what they stand for."""
    around = {escape: ("a" + "".join(RANDOM.choices(PIECES, k=2)), "".join(RANDOM.choices(PIECES, k=2))) for escape in ESCAPES}
    return {escape.join(ends): ESCAPES[escape].join(ends) for escape, ends in around.items()}


class TypedTexts(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = lab.Home("ann")
        lab.Club("ourclub", cls.home)
        cls.home.run("key", "new", "zoe")

    def served(self, name):
        """The text of the name's only TXT record, as dig reads it."""
        dig = ["dig", "@127.0.0.1", "+short", "+tcp", name, "TXT"]
        record, = lab.wait_for(lambda: self.home.execute(*dig).stdout, f"the text of {name}").splitlines()
        escaped = "".join(re.findall(r'"((?:[^"\\]|\\.)*)"', record)).encode()
        return re.sub(rb"\\(\d{3}|.)", lambda found: bytes([int(found[1])]) if found[1].isdigit() else found[1], escaped).decode()

    def check_command(self, label, store):
        """`store(owner, text)` returns the standard error of its command."""
        quoted = {'"' + re.sub(r'(["\\])', r"\\\1", text) + '"': text for text in KNOWN[:3]}
        silent = {text: text for text in texts()} | quoted
        for number, (typed, meant) in enumerate((silent | with_escapes()).items()):
            with self.subTest(typed=typed):
                said = store(f"{label}{number}", typed)
                self.assertEqual(self.served(f"{label}{number}.ourclub"), meant)
                self.assertEqual("an escape has changed the text" in said, typed not in silent, said)

    def test_set_and_add(self):
        for verb in "set", "add":
            self.check_command(verb, lambda owner, text, verb=verb: self.home.execute("djdns", verb, f"{owner}.ourclub", "TXT", text).stderr)

    def test_request(self):
        def request(owner, text):
            done = self.home.execute("djdns", "request", "ourclub", "set", owner, "TXT", text, "--as", "zoe")
            self.home.run("requests", "ourclub", done.stdout.strip(), "--approve", "--as", "ann")
            return done.stderr

        self.check_command("request", request)

    def test_the_console(self):
        ann = Person(self.home)
        for number, typed in enumerate([*texts(), *with_escapes(), '"Yes," she said']):
            with self.subTest(typed=typed):
                ann.go("page?id=ourclub&show=add&kind=text")
                ann.type("Name", f"form{number}")
                ann.type("Text", typed)
                ann.click("Propose the name")
                self.assertEqual(self.served(f"form{number}.ourclub"), typed)

    def test_the_console_reads_a_pasted_text_in_quotes(self):
        ann = Person(self.home)
        ann.go("page?id=ourclub&show=add&kind=text&name=spf")
        ann.type("Text", '"v=spf1 mx -all"')
        ann.click("Propose the name")
        self.assertEqual(self.served("spf.ourclub"), "v=spf1 mx -all")

    def test_words_after_a_quote_are_joined_with_a_note(self):
        said = self.home.execute("djdns", "set", "pub.ourclub", "TXT", '"Red Lion" at 7').stderr
        self.assertIn(f"joined without spaces, as `{self.served('pub.ourclub')}`", said)

    def test_an_escaped_quote_counts_in_several_words(self):
        said = self.home.execute("djdns", "set", "words.ourclub", "TXT", r'\"a\"', "b").stderr
        self.assertEqual(self.served("words.ourclub"), '"a" b')
        self.assertIn("an escape has changed the text", said)

    def test_other_types_lose_a_backslash_with_a_warning(self):
        for command in ["set", "pc1.ourclub"], ["set", "pc2", "--page", "ourclub"]:
            self.assertIn("loses a backslash", self.home.execute("djdns", *command, "HINFO", r"C:\share", "x").stderr)
        self.assertNotIn("loses", self.home.execute("djdns", "set", "pc3.ourclub", "HINFO", r"C:\\share", "x").stderr)

    def test_a_text_is_deleted_as_it_was_typed(self):
        self.home.run("set", "gone.ourclub", "TXT", KNOWN[0])
        self.home.run("delete", "gone.ourclub", "TXT", KNOWN[0])
        self.assertNotIn("gone", self.home.run("names", "ourclub"))


lab.main()
