"""One random life of a club, in an internet of its own: `life.py SEED`. test_lives.py runs many.

In each episode two members agree on a change, and a few pairs meet, so that its seal stays open. Then a mishap happens. In the end, machines with a
quorum stay on, their people do what `status` says, and a new change has to become final on the same page.

The daemons are real and the keys are new, so a seed fixes the club and its mishaps, but neither their timing nor whose turn it is to propose.
"""

import collections
import contextlib
import dataclasses
import itertools
import os
import pathlib
import random
import re
import shlex
import signal
import sys
import time
import traceback

import lab
from laptops import CLUB
from members import LAGGING, OVERDUE, RELEASED, Machine, Members, Transcript
from nodes import poll

NAMES = ["ann", "ben", "cleo", "dan", "eve", "fay", "gus"]
NEWCOMER = "zoe"
EPISODES = 3
# The methods of `Life` that can end an episode.
MISHAPS = """lost_machine same_node old_backup moved_directory second_machine lost_machine crash
    weeks_away usb_stick full_disk admission removal lost_machine""".split()
# Seconds for the last change: `status` may take five minutes to report an overdue seal, and its advice then has to help.
DEADLINE = 400
# Seconds after which a member whom the quorum needs updates her released version.
UPDATE_AFTER = 90
# These commands only show something, hide advice, or set up the computer. The people vote without being asked.
PASSIVE = re.compile(
    r"(status|inbox|vote|proposals|requests|peers|logs|explain|attestations|open|autostart|system|backup|key|repair --dismiss"
    r"|page (successors|show|history|export|verify))\b"
)


def has_released_member(seed):
    return seed % 4 == 0


def quorum(seats):
    return -(-7 * seats // 10)


@dataclasses.dataclass
class Saved:
    """A machine as it once was."""

    backup: pathlib.Path
    files: bytes
    node: str
    height: int


class Life:
    def __init__(self, seed):
        self.seed, self.random, self.transcript = seed, random.Random(seed), Transcript()
        # Successive seeds have every mishap.
        self.mishaps = [MISHAPS[seed % len(MISHAPS)], *self.random.sample(MISHAPS, EPISODES - 1)]
        self.random.shuffle(self.mishaps)
        size = self.random.choice([3, 3, 3, 3, 4, 4, 4, 5, 5, 5, 6, 7])
        self.founders = NAMES[: max(size, 4) if "removal" in self.mishaps else size]
        self.released = self.random.choice(self.founders) if has_released_member(seed) else None
        self.lender, self.delegate = self.random.sample(self.founders, 2) if seed % 3 == 0 else (None, None)
        self.club = self.removed = None
        self.summary = [f"{len(self.founders)} members"] + ["a lent seat"] * bool(self.lender) + ["one released"] * bool(self.released)
        self.changes = itertools.count(1)

        # The page as each member's machine last showed it, and the first seal that any machine has shown for each height.
        self.pages, self.seals = {}, {}
        # Each member's node key, the node keys that never run again, and her oldest backup.
        self.nodes, self.dead_nodes, self.oldest = {}, set(), {}
        # For each height, the seats that may have forgotten their votes, or have voted through two nodes.
        self.faulty = collections.defaultdict(set)
        self.refusals = collections.Counter()

    # What the test knows

    @property
    def members(self):
        return [name for name in self.club.machines if name != self.removed]

    @property
    def height(self):
        return max(self.seals)

    def look(self, *names):
        """Notes the seals of these machines, and fails if a height has two."""
        for name in names:
            machine = self.club[name]
            machine.check_daemon()
            if not (page := machine.page()):
                continue
            assert page["page_id"] == self.club.id, f"{name} has moved to another page"
            assert not page["forked"], f"the page has forked at {name}'s"
            is_known = name in self.pages and self.pages[name]["seal"] == page["seal"]
            self.pages[name] = page
            for event in [] if is_known else machine.json("page", "history", CLUB):
                if event["seal"]:
                    height = event["seal"]["height"]
                    assert self.seals.setdefault(height, event["id"]) == event["id"], f"{name} has another seal at height {height}"

    def save(self, name):
        self.club[name].switch_off()
        self.look(name)
        return Saved(self.club.back_up(name), self.club[name].files(), self.nodes[name], self.pages[name]["height"])

    def note_node(self, name):
        """Call this when a member's new machine has started."""
        self.dead_nodes.add(self.nodes.get(name))
        self.nodes[name] = self.club[name].peers()["node"]
        self.dead_nodes -= {self.nodes[name], None}

    def may_forget(self, name, since):
        """Whether a machine may lose what it has signed above a height, within the assumption of S2. If so, that is noted."""
        self.club.only()
        self.look(*self.club.machines)
        seats = {name, self.lender} if name == self.delegate else {name}
        heights = range(since + 1, self.height + 2)
        fewest = len(self.founders) - bool(self.removed)
        if any(len(self.faulty[height] | seats) >= 0.4 * fewest for height in heights):
            return False
        for height in heights:
            self.faulty[height] |= seats
        return True

    # Everyday life

    def found(self):
        self.club = Members(self.founders, [self.released] if self.released else [], self.transcript)
        for name in self.founders:
            self.note_node(name)
        if self.lender:
            self.club.wait_for(self.try_to_lend, "the lender's machine to be final")
            self.club.wait_for(lambda: "this machine may go off" in self.club[self.lender].status(), "the loan")
            self.club.wait_until_sealed()
        self.oldest = {name: self.save(name) for name in self.founders}

    def try_to_lend(self):
        """A seat can be lent only after the first choice of a machine is final. The first seal may lack that choice."""
        done = self.club[self.lender].attempt("delegate", CLUB, "--to", self.delegate, "--seat", "--allow-concentration")
        assert done.returncode == 0 or "choice of a machine is not final yet" in done.stderr, f"the loan is refused:\n{done.stderr}"
        return done.returncode == 0

    def meet(self, *names):
        seconds = self.random.choice([0.3, 1, 3, 3])
        if not self.club.meet(*names):
            self.transcript.note("they do not connect")
        for name in names:
            self.club[name].approve_all()
        time.sleep(seconds)
        self.look(*names)

    def other_than(self, *names):
        return self.random.choice([other for other in self.members if other not in names])

    def meet_in_pairs(self, name, meetings, without=None):
        """One machine of each meeting stays on for the next."""
        for _ in range(meetings):
            other = self.other_than(name, without)
            self.meet(name, other)
            name = other

    def propose(self, name):
        """Returns the new name's label, or None if the machine refuses."""
        number = next(self.changes)
        is_taken = self.club[name].attempt("set", f"n{number}.{CLUB}", f"192.0.2.{number % 250}").returncode == 0
        return f"n{number}" if is_taken else None

    def episode(self, mishap):
        newest = max(self.pages.values(), key=lambda page: page["height"])
        candidates = [name for name in self.founders if name != self.removed]
        victim, proposer = self.random.choice(candidates), self.club.proposer(newest)
        if mishap == self.removal:
            victim = self.other_than(self.lender, self.delegate, NEWCOMER)
        elif mishap == self.admission:
            victim = self.other_than(self.lender, NEWCOMER)
        elif self.random.random() < 0.6 and proposer in candidates:
            victim = proposer
        self.transcript.note(f"---- {mishap.__name__}: {victim}, with {proposer} to propose the seal above height {newest['height']}")
        saved = self.save(victim)

        friend = self.other_than(victim)
        self.club.only(friend)
        self.propose(friend)
        self.meet(friend, victim)
        self.meet_in_pairs(friend, self.random.choice([0, 1, 1, 2, 3]), without=victim if self.random.random() < 0.7 else None)

        if mishap(victim, saved) is False:
            self.transcript.note("that cannot happen now")
            mishap = self.crash
            mishap(victim, saved)
        self.summary.append(mishap.__name__)

        if self.random.random() < 0.5:
            self.meet_in_pairs(victim, self.random.randint(0, 2))
        elif mishap.__name__ != self.mishaps[-1]:
            self.gather()

    def gather(self):
        """All machines are on for a while. After a seal, another seat may be faulty."""
        height = self.height
        self.meet(*self.club.machines)

        def has_sealed():
            self.follow_advice()
            self.look(*self.club.machines)
            return self.height > height

        poll(has_sealed, 10, pause=2)

    # The mishaps. Each returns False if it cannot happen now.

    def crash(self, name, _):
        other, delay = self.other_than(name), self.random.uniform(0, 2.5)
        self.club.only(other, name)
        time.sleep(delay)
        self.club[name].switch_off(is_crash=True)
        if self.random.random() < 0.3:
            self.club[other].switch_off(is_crash=True)

    def restore(self, name, saved, *options):
        if not self.may_forget(name, saved.height):
            return False
        has_company, is_prompt = self.random.random() < 0.3, self.random.random() < 0.7
        machine = self.club.replace_machine(name)
        machine.must("restore", saved.backup, *options)
        self.club.only(name, *[self.other_than(name)] * has_company)
        self.note_node(name)
        # A lender's seat is not on the machine that she has lost.
        if not options and is_prompt and name != self.lender:
            machine.must("host", CLUB, "--old-node-lost")

    def lost_machine(self, name, saved):
        return self.restore(name, saved)

    def old_backup(self, name, _):
        return self.restore(name, self.oldest[name])

    def same_node(self, name, saved):
        return self.restore(name, self.random.choice([saved, self.oldest[name]]), "--same-node")

    def moved_directory(self, name, saved):
        """The copy is from now, or from before the seal was opened. The old machine never runs again."""
        is_old = self.random.random() < 0.5
        if not self.may_forget(name, saved.height):
            return False
        files = saved.files if is_old else self.club[name].files()
        machine = self.club.replace_machine(name)
        machine.note(f"copies her files there, as they {'were before this change' if is_old else 'are now'}")
        machine.execute("tar", "-x", input=files, text=False)
        machine.switch_on()
        if self.random.random() < 0.5:
            machine.attempt("machines", "--old-machine", "gone")

    def second_machine(self, name, saved):
        """Both machines run with one node key, one after the other. The copy then stays off."""
        if not self.may_forget(name, saved.height):
            return False
        original, copy = self.club[name], Machine(f"{name}-copy", self.transcript, self.club[name].old_program)
        copy.note("gets the files from before this change")
        copy.execute("tar", "-x", input=saved.files, text=False)

        self.club.machines[name] = copy
        self.meet(name, self.other_than(name))
        copy.switch_off()
        copy.attempt("machines", "--old-machine", "stays")
        self.club.machines[name] = original
        assert self.may_forget(name, saved.height)

    def weeks_away(self, *_):
        self.club.pass_days(self.random.choice([8, 15, 29, 41]))

    def usb_stick(self, name, _):
        self.club.only()
        tour = self.random.sample(self.members, len(self.members)) * 3
        self.club.carry(name, tour[: self.random.randint(2, len(tour))])
        self.look(*self.members)

    def full_disk(self, name, _):
        self.club.only(name)
        self.club[name].fill_disk()
        for _ in range(2):
            self.meet(name, self.other_than(name))
        if self.random.random() < 0.5:
            self.club[name].switch_off(is_crash=True)
        self.club[name].free_disk()

    def admission(self, name, _):
        # A request to join goes to the machines that the page names.
        if NEWCOMER in self.club.machines or self.voting_node(name) != self.nodes[name]:
            return False
        self.club.only(name)
        newcomer = self.club.machines[NEWCOMER] = Machine(NEWCOMER, self.transcript)
        newcomer.switch_on()
        self.note_node(NEWCOMER)
        newcomer.must("join", self.club[name].run("invite", CLUB), "--name", NEWCOMER)
        self.club.wait_for(lambda: NEWCOMER in self.club[name].says("requests", CLUB), "the request to join")
        self.club[name].attempt("admit", CLUB, NEWCOMER)
        self.meet_in_pairs(name, 3)

    def removal(self, name, _):
        # A smaller club must still be within the assumption.
        is_safe = all(len(seats) < 0.4 * (len(self.founders) - 1) for seats in self.faulty.values())
        if self.removed or not is_safe:
            return False
        author = self.other_than(name)
        self.club.only(author)
        self.club[author].attempt("people", CLUB, "remove", name)
        self.removed = name
        self.meet_in_pairs(author, 2)

    # The people and their advice

    def voting_node(self, name):
        """The node that signs for a member, as her machine sees it. False if she has no seat."""
        page = self.club[name].page()
        key = (self.club[name].report("inbox") or {}).get("key")
        return next((seat["voting_node"] for seat in page.get("roster", []) if seat["key"] == key), False)

    def to_do(self, name, words, line, status):
        """Who runs a command that a member reads in a line of her `status`, and with which words."""
        if words[0] == "host" and "--node" not in words:
            if "--old-node-lost" in words:
                # Such advice can also name a friend.
                readers = [other for other in self.club.running() if other == name or re.search(rf"\b{other}\b", line)]
                return [(other, words) for other in readers if self.voting_node(other) in self.dead_nodes]
            node = self.voting_node(name)
            if node in self.dead_nodes:
                return [(name, words + ["--old-node-lost"] * ("add --old-node-lost" in status))]
            return [(name, words)] if node is None else []
        if words[0] == "delegate":
            return [(name, words)] if name == self.lender and self.voting_node(name) in self.dead_nodes else []
        if words[:2] == ["machines", "--old-machine"]:
            return [(name, words)] if words[2] == "gone" else []
        if words[:2] == ["page", "confirm"]:
            return [(name, words)] if self.club[name].page()["height"] >= self.height else []
        # No member is gone for good, and a renewal would be another page.
        if words[0] in ("host", "people") or "remove" in words or words[:2] == ["page", "renew"]:
            return []
        return [(name, words)]

    def follow_advice(self):
        for name in self.club.running():
            self.club[name].approve_all()
            status = self.club[name].says("status")
            for found in re.finditer(r"`djdns ([^`]*)`", status):
                command, line = found[1], status[: found.start()].rpartition("\n")[2]
                if PASSIVE.match(command) or re.search(r"\b[A-Z]{2,}\b", command):
                    continue
                steps = self.to_do(name, shlex.split(command), line, status)
                for person, words in steps:
                    if words[0] == "serve":
                        self.club[person].restart()
                    elif self.club[person].attempt(*words).returncode:
                        # The advice may just have become outdated.
                        self.refusals[person, command] += 1
                        assert self.refusals[person, command] < 3, f"{person} is refused what `status` keeps suggesting:\n{status}"
                if steps:
                    break

    # The end

    def has_quorum(self, present):
        """Whether these members can seal, whichever of the open changes of members become final."""
        signing = set(present)
        if self.lender and self.delegate not in present:
            signing.discard(self.lender)
        elif self.lender and self.nodes[self.delegate] == self.oldest[self.delegate].node and not self.has_moved_loan():
            signing.add(self.lender)

        added, removed = {NEWCOMER} & set(self.club.machines), {self.removed}
        sealed = [{seat["name"] or NEWCOMER for seat in page["roster"]} for page in self.pages.values()]
        rosters = [roster for seats in sealed for roster in (seats, seats | added, seats - removed, (seats | added) - removed)]
        return all(len(roster & signing) >= quorum(len(roster)) for roster in rosters)

    def has_moved_loan(self):
        """Whether the lent seat may have left the machine to which it was lent."""
        return any(self.lender in seats for seats in self.faulty.values())

    def go_on(self):
        self.club.only()
        self.look(*self.club.machines)
        present = list(self.club.machines)
        for name in self.random.sample(present, len(present)):
            rest = [other for other in present if other != name]
            if self.random.random() < 0.7 and name != self.released and len(rest) > 2 and self.has_quorum(rest):
                present = rest
        self.transcript.note(f"---- {', '.join(present)} stay on")
        self.club.only(*present)

        members = [name for name in present if name != self.removed]
        author = self.random.choice([name for name in members if name != NEWCOMER])
        needs_released = self.released and not self.has_quorum([name for name in present if name != self.released])
        began, label = time.monotonic(), None

        def is_final():
            nonlocal label
            label = label or self.propose(author)
            self.follow_advice()
            self.look(*present)
            if label and all(self.club[name].is_final(label) for name in members):
                return True
            if needs_released and self.club[self.released].old_program and time.monotonic() > began + UPDATE_AFTER:
                self.summary.append(f"{self.released} HAD TO UPDATE")
                self.club[self.released].update()

        assert poll(is_final, DEADLINE, pause=1, pause_max=5), f"the page has stopped: no new change is final after {DEADLINE} s"
        self.summary.append(f"final after {time.monotonic() - began:.0f} s with {len(present)} machines")

        self.look(*self.club.machines)
        for name in members:
            status = self.club[name].status()
            assert LAGGING not in status and OVERDUE not in status, f"the page makes progress, but {name} reads: {status}"

    def live(self):
        self.found()
        for number, mishap in enumerate(self.mishaps):
            # What an episode draws can depend on the page, so each episode has its own numbers.
            self.random = random.Random(f"{self.seed}/{number}")
            self.episode(getattr(self, mishap))
        self.random = random.Random(f"{self.seed}/end")
        self.go_on()


def main():
    lab.enter()
    life = Life(int(sys.argv[1]))
    assert RELEASED or not life.released, "DJDNS_RELEASED names no program"
    try:
        life.live()
        report, code = ", ".join(life.summary), 0
        if os.environ.get("LOGS"):
            pathlib.Path(os.environ["LOGS"], "transcript").write_text(f"{life.transcript}\n")
    except Exception:
        fault = traceback.format_exc()
        report, code = f"{life.club.story() if life.club else life.transcript}\n{', '.join(life.summary)}\n{fault}", 1

    # This is process 1 of its own namespace. The DHT would report its closed pipe.
    with contextlib.suppress(ProcessLookupError):
        os.kill(-1, signal.SIGKILL)
    print(report, flush=True)
    os._exit(code)


if __name__ == "__main__":
    main()
