"""Reads a document, and does what it says.

A comment before a code block says who runs it, or why no test can:

    <!-- test: ann; ben approves -->
    <!-- not run: it needs Windows -->

Semicolons separate the steps. Each step with a command takes the block's next paragraph.

    ann ben              each person runs the command in a terminal, and it has to succeed
    ann starts           the command keeps running
    ann repeats          the command is safe to repeat, and is repeated until it prints the shown output
    ann sees             the block is later output of the command that ann has started
    any other sentence   an event of friends.py. A comment with only events needs no block

A `text` block directly after a block of commands is output. Its lines have to appear in the real output, in any order. Keys, ids,
ages, public addresses and the invitation may differ, and later commands get the real values. Among several people, each person's
name replaces the first.
"""

import dataclasses
import pathlib
import re

import lab
import nodes
from friends import EVENTS, PEOPLE, Friends

ROOT = pathlib.Path(__file__).resolve().parents[3]
GUIDE = [ROOT / f"docs/guide/{name}.md" for name in ("install", "club", "names", "sites", "every-program", "backups", "phones")]
# tests/suites/registry follows this page.
REGISTRY = ROOT / "docs/guide/registry.md"
# tests/suites/hierarchy follows this page.
HIERARCHY = ROOT / "docs/guide/hierarchy.md"
# tests/suites/absence follows this page.
LARGE_PAGES = ROOT / "docs/guide/large-pages.md"
# test_resolver.py follows this page.
RESOLVER = ROOT / "docs/guide/resolver.md"
# test_own_machines.py follows this page.
OWN_MACHINES = ROOT / "docs/guide/own-machines.md"
# test_zone_in_git.py follows this page.
ZONE_IN_GIT = ROOT / "docs/guide/zone-in-git.md"
# tests/suites/home_server takes the steps of this page.
HOME_SERVER = ROOT / "docs/guide/home-server.md"
# This page has no commands.
IDEAS = ROOT / "docs/guide/ideas.md"
# tests/suites/offline follows this page.
NO_NETWORK = ROOT / "docs/guide/no-network.md"
README = ROOT / "README.md"
# test_reference.py follows each of these pages by itself. The pages that a test writes from the program have no examples.
REFERENCE = [page for page in sorted((ROOT / "docs/reference").glob("*.md")) if not page.read_text().startswith("<!-- generated")]

COMMENT = r"<!-- (?P<kind>test|not run): (?P<comment>[^\n]+) -->\n"
BLOCK = r"```(?P<language>\w*)\n(?P<block>.*?)^```\n"
OUTPUT = r"\n```text\n(?P<output>.*?)^```\n"
PASSAGE = re.compile(rf"^(?=<!--|```)(?:{COMMENT})?(?:{BLOCK}(?:{OUTPUT})?)?", re.MULTILINE | re.DOTALL)
COMMAND_STEP = re.compile(rf"({PEOPLE})(?: (start|repeat|see)s?)?")
INVITATION = r"DJDNS:\S+…"
ID = r"\b[0-9a-f]{8,64}\b"
AGE = r"\d+ (?:second|minute)s? ago"
# What differs from run to run, and the pattern of its real value.
VARIABLE = {
    INVITATION: r"DJDNS:\S+",
    r"z6Mk\w+": r"z6Mk\w+",
    ID: r"[0-9a-f]{8,64}",
    r"(?<=djdns )\d+\.\d+\.\d+": r"\S+?",
    AGE: AGE,
    r"public addresses: \S+": r"public addresses: \d+\.\d+\.\d+\.\d+.*",
}


@dataclasses.dataclass
class Passage:
    """A comment, a code block, or both. `place` is the file and the line."""

    place: str
    kind: str | None
    comment: str | None
    language: str | None
    block: str | None
    output: str | None


def passages(path):
    text = path.read_text()
    for found in PASSAGE.finditer(text):
        line = text.count("\n", 0, found.start()) + 1
        yield Passage(f"{path.relative_to(ROOT)}:{line}", **found.groupdict())


def pattern(line):
    """The regular expression for a shown line. The width of a table's columns does not matter."""
    parts = re.split(f"({'|'.join(VARIABLE)})", " ".join(line.split()))
    real = lambda part: next((real for shown, real in VARIABLE.items() if re.fullmatch(shown, part)), r"\S+?")
    return "".join(f"({real(part)})" if index % 2 else re.escape(part) for index, part in enumerate(parts))


class Reader:
    def __init__(self):
        self.friends, self.ids = Friends(), {}

    def follow(self, path):
        for passage in passages(path):
            if passage.kind == "test":
                try:
                    self.follow_passage(passage)
                except AssertionError as error:
                    raise AssertionError(f"{passage.place}: {error}") from error

    def follow_passage(self, passage):
        paragraphs = passage.block.strip().split("\n\n") if passage.block else []
        for step in passage.comment.split("; "):
            if not (command := COMMAND_STEP.fullmatch(step)):
                self.happen(step)
                continue
            assert paragraphs, f"the step `{step}` has no command"
            paragraph, names, manner = paragraphs.pop(0), command[1].split(), command[2]
            shown = "" if paragraphs else passage.output or ""
            for name in names:
                own = lambda text: re.sub(rf"\b{names[0]}\b", name, text)
                if manner == "see":
                    self.wait_for_output(self.friends.terminals[name], own(paragraph))
                else:
                    self.run(name, self.real_values(own(paragraph)), manner, own(shown))
        assert not paragraphs, f"no step runs `{paragraphs[0]}`"

    def happen(self, step):
        for sentence, event in EVENTS.items():
            if found := re.fullmatch(sentence, step):
                return event(self.friends, *found.groups())
        raise AssertionError(f"friends.py has no event `{step}`")

    def real_values(self, command):
        command = re.sub(ID, lambda shown: self.ids[shown[0]], command)
        return re.sub(INVITATION, lambda shown: self.friends.invitation(re.split("[/…]", shown[0])[0] + "/"), command)

    def run(self, name, command, manner, shown):
        if manner == "start":
            return self.wait_for_output(self.friends.start(name, command), shown)
        self.friends.wait_until_in_sync()
        terminal = None

        def succeeds():
            nonlocal terminal
            terminal = self.friends.start(name, command)
            return terminal.wait() == 0 and not self.missing(terminal, shown)

        if not (nodes.poll(succeeds, lab.PATIENCE, pause=0.2) if manner == "repeat" else succeeds()):
            raise AssertionError(f"these lines are missing: {self.missing(terminal, shown)}\n{terminal}")

    def wait_for_output(self, terminal, shown):
        nodes.poll(lambda: terminal.has_ended() or not self.missing(terminal, shown), lab.PATIENCE, pause=0.1)
        missing = self.missing(terminal, shown)
        assert not missing and not terminal.process.poll(), f"these lines are missing: {missing}\n{terminal}"

    def missing(self, terminal, shown):
        """The shown lines that the terminal lacks. Remembers the real ids in the other lines."""
        printed, missing = [" ".join(line.split()) for line in terminal.text.splitlines()], []
        for line in shown.splitlines():
            whole_line = re.compile(pattern(line) + (".*" if "DJDNS:" in line else ""))
            if not (found := next(filter(None, map(whole_line.fullmatch, printed)), None)):
                missing.append(line)
            else:
                values = zip(re.findall("|".join(VARIABLE), line), found.groups())
                self.ids.update((value[:8], real[:8]) for value, real in values if re.fullmatch(ID, value))
        return missing
