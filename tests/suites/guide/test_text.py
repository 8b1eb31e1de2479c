"""What can be checked without running the story: no block escapes the tests, and every command and picture exists."""

import functools
import itertools
import re
import subprocess

import lab
from reader import GUIDE, HIERARCHY, HOME_SERVER, IDEAS, LARGE_PAGES, NO_NETWORK, OWN_MACHINES, README, REFERENCE, REGISTRY, RESOLVER, ROOT, ZONE_IN_GIT, passages

PAGES = [IDEAS, *GUIDE, REGISTRY, HIERARCHY, LARGE_PAGES, RESOLVER, OWN_MACHINES, ZONE_IN_GIT, HOME_SERVER, NO_NETWORK]


@functools.cache
def help_of(*words):
    return subprocess.run(["djdns", *words, "--help"], capture_output=True, text=True, check=True).stdout


def unknown_words(command):
    """The subcommands and options in `djdns COMMAND` that the help does not list."""
    path, unknown = [], []
    for previous, word in itertools.pairwise(["", *command.split()]):
        text = help_of(*path) if path else subprocess.check_output(["djdns", "commands"], text=True)
        subcommands = re.findall(r"(?m)^  ([a-z][a-z-]*)  ", text)
        if previous.startswith("--") and f"{previous} <" in text:
            continue
        if word in subcommands:
            path.append(word)
        elif word.startswith("--"):
            unknown += [] if re.search(rf"{word}\b(?!-)", text) else [word]
        elif word in ("ourclub", "mylab") and path == ["propose"]:
            path.append(word)
        elif word == "ourclub" and "[CLUB] [COMMAND]" in text:
            continue
        elif word.islower() and re.search(r"(?m)^Usage: .*(<COMMAND>|\[COMMAND\])$", text):
            unknown.append(word)
    return unknown


class Text(lab.Test):
    def test_every_page_is_read_and_links_to_the_next(self):
        self.assertCountEqual(PAGES, (ROOT / "docs/guide").glob("*.md"))
        for page, following in zip(GUIDE, GUIDE[1:]):
            self.assertIn(f"]({following.name})", page.read_text().splitlines()[-1], page)

    def test_every_block_is_run_or_has_a_reason(self):
        for page in (README, *PAGES, *REFERENCE):
            self.assertEqual([passage.place for passage in passages(page) if not passage.kind], [])
            # tests/daemon/secondaries and tests/suites/domain run this page's indented blocks.
            if page.name == "secondaries.md":
                continue
            prose = re.sub(r"(?ms)^```.*?^```", "", page.read_text())
            self.assertEqual(re.findall(r"(?m)^(?: {4}|\t| +```|~~~).*", prose), [], f"{page} has a block that is not read")

    def test_the_help_knows_every_command(self):
        for page in (README, *PAGES, *REFERENCE):
            commands = re.findall(r"`djdns ([^`]+)`", page.read_text())
            for passage in passages(page):
                if passage.kind == "not run":
                    # In a command of Docker, the first `djdns` is the container's name.
                    block = re.sub(r"(?m)^docker .*?(?:djdns (?=djdns )|$)", "", passage.block)
                    commands += re.findall(r'djdns(?:\)")? (.*)', block)
            for command in commands:
                self.assertEqual(unknown_words(command), [], f"{page}: djdns {command}")

    def test_a_wrong_command_is_noticed(self):
        for command, word in (("fund ourclub", "fund"), ("system enable --splat", "--splat"), ("propose ourclub sit www", "sit")):
            self.assertIn(word, unknown_words(command))

    def test_every_picture_exists_and_is_described(self):
        for page in (README, *PAGES, *REFERENCE):
            for description, file in re.findall(r"!\[(.*?)\]\((.*?)\)", page.read_text()):
                self.assertTrue(description and (page.parent / file).is_file(), f"{page}: {file}")


lab.main()
