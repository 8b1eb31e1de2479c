"""Members go on holiday, vanish, lend, replace keys and restore backups at random, and run every command that `status` suggests.

DJDNS_SEED [1] chooses the story. A failure prints the story. The daemons are real, so a seed fixes the actions, but not their timing.
"""

import collections
import os
import random
import re
import shlex
import time

import lab
from calendar_club import DAY, CalendarClub
from laptops import CLUB

SEED = int(os.environ.get("DJDNS_SEED", "1"))
STEPS = 8
# A node listens for five seconds before it calls another node silent.
LISTEN_SECONDS = 7
# These commands only show something, or set up the computer.
PASSIVE = re.compile(r"(status|inbox|proposals|peers|open|autostart|system|serve|backup|key (code|list)|page (successors|show)|people \S+ lending)\b")


class RandomStory(lab.Test):
    def setUp(self):
        self.random = random.Random(SEED)
        self.club = CalendarClub(*["ann", "ben", "cleo", "dan", "eve"][: self.random.randint(3, 5)])
        self.lines = []
        self.vanished = set()
        self.dead_nodes = set()
        self.nodes = {}
        # The last days on which two members were on together, and on which a node was on.
        self.met = {}
        self.node_ran = {}
        self.repeats = collections.Counter()
        self.note_meeting()

    @property
    def day(self):
        return self.club.ahead // DAY

    def check(self, condition, fault):
        self.assertTrue(condition, "\n".join([f"DJDNS_SEED={SEED}: {fault}", *self.lines]))

    def attempt(self, name, *words):
        outcome = self.club[name].execute("djdns", *words, check=False)
        self.lines.append(f"{name}$ djdns {shlex.join(words)}  # {outcome.returncode}")
        return outcome

    def note_meeting(self):
        running = self.club.running()
        for name in running:
            self.nodes[name] = self.club[name].json("peers")["node"]
            self.node_ran[self.nodes[name]] = self.day
            self.met.update({(name, other): self.day for other in running})

    def go_on_holiday(self, name):
        if len(self.club.running()) > 2:
            self.lines.append(f"{name} switches off")
            self.club[name].stop()

    def vanish(self, name):
        self.go_on_holiday(name)
        if name not in self.club.running():
            self.lines.append(f"{name} is gone for good")
            self.vanished.add(name)
            self.dead_nodes.add(self.nodes[name])

    def come_back(self, _):
        for name in sorted(set(self.club.homes) - set(self.club.running()) - self.vanished)[:1]:
            self.lines.append(f"{name} switches on")
            self.club[name].start()
            time.sleep(LISTEN_SECONDS)

    def lend(self, name):
        delegate = self.random.choice([other for other in self.club.running() if other != name])
        self.attempt(name, "delegate", CLUB, "--to", delegate, "--seat", "--allow-concentration")

    def replace_key(self, name):
        self.attempt(name, "key", "replace", "--yes")

    def restore(self, name):
        home = self.club[name]
        data_dir = self.club.status(name)["data_dir"]
        backup = f"backup{len(self.lines)}"
        home.run("backup", "--keys", backup)
        home.stop()
        home.execute("rm", "-r", data_dir)

        is_wiped = self.random.random() < 0.5
        if not is_wiped:
            self.dead_nodes.add(self.nodes[name])
        self.check(self.attempt(name, "restore", backup, *["--same-node"] * is_wiped).returncode == 0, "a restore fails")
        home.start()
        time.sleep(LISTEN_SECONDS)

    def change(self, name):
        self.attempt(name, "set", "--page", CLUB, "www", "A", f"192.0.2.{len(self.lines) % 250}")

    def let_weeks_pass(self, _, days=None):
        days = days or self.random.choice([9, 20, 35])
        self.lines.append(f"{days} days pass")
        self.club.pass_days(days)
        time.sleep(LISTEN_SECONDS)

    def can_seal(self, name, field, is_able):
        seats = self.club.page(name)["roster"]
        return sum(seat["power"] for seat in seats if is_able(seat[field])) >= 0.7 * sum(seat["power"] for seat in seats)

    def is_true(self, name, condition, words):
        """Whether a suggestion is meant for this member, and its stated condition holds."""
        if words[:2] == ["page", "renew"] or words[0] == "people" and "remove" in words:
            left_out = set(words) & set(self.club.homes)
            recent = [other for other in left_out if self.day - self.met[name, other] < 30]
            self.check(not recent, f"{name} is advised to leave out {recent}")
            return left_out <= self.vanished
        if "--old-node-lost" in words:
            return any(seat["name"] == name and seat["voting_node"] in self.dead_nodes for seat in self.club.page(name)["roster"])
        if "a lender can" in condition.lower():
            return any(seat["name"] == name and seat["away"] for seat in self.club.page(name)["roster"])
        if " to run " in condition:
            return re.search(rf"\b({name}|[Yy]ou)\b", condition)
        return not re.search(r"\b[Ii]f\b", condition)

    def follow_advice(self, name):
        status = self.club[name].run("status", check=False)
        self.check("is forked" not in status, status)
        has_had_quorum = self.can_seal(name, "voting_node", lambda node: not node or self.day - self.node_ran.get(node, 0) < 30)
        self.check(has_had_quorum or "all is well" not in status, f"{name} reads that all is well:\n{status}")

        for found in re.finditer(r"`djdns ([^`]*)`", status):
            command = found[1]
            condition = status[: found.start()].rsplit("\n", 1)[-1]
            words = shlex.split(command)
            if PASSIVE.match(command) or re.search(r"\b[A-Z]{2,}\b", command) or not self.is_true(name, condition, words):
                continue

            could_seal = self.can_seal(name, "node", lambda node: node not in self.dead_nodes)
            outcome = self.attempt(name, *words, *["--yes"] * (words[:2] == ["page", "switch"]))
            if outcome.returncode and words[0] == "host" and "If the old machine is permanently lost, add --old-node-lost" in status:
                outcome = self.attempt(name, *words, "--old-node-lost")
            self.check(outcome.returncode == 0, f"a suggestion is refused:\n{status}\n{outcome.stderr}")
            can_seal = self.can_seal(name, "node", lambda node: node not in self.dead_nodes)
            self.check(can_seal or not could_seal, f"a suggestion has locked the page:\n{status}")

            self.repeats[name, command] += 1
            self.check(self.repeats[name, command] <= 3, f"a suggestion repeats:\n{status}")
            return

    def settle(self):
        time.sleep(2)
        self.note_meeting()
        for name in self.club.running():
            for page in (self.club.report(name, "inbox") or {}).get("pages", []):
                for row in page.get("batches", []) + page["operations"]:
                    self.attempt(name, "vote", CLUB, row["id"][:8])
            self.follow_advice(name)

    def test_advice_does_no_harm(self):
        actions = [self.go_on_holiday, self.vanish, self.come_back, self.let_weeks_pass] * 2
        actions += [self.lend, self.replace_key, self.restore, self.change]
        for _ in range(STEPS):
            self.random.choice(actions)(self.random.choice(self.club.running()))
            self.settle()

        self.let_weeks_pass(None, days=35)
        for _ in range(4):
            self.settle()

        seals = {}
        for name in self.club.running():
            page = self.club.page(name)
            self.check(seals.setdefault((page["page_id"], page["height"]), page["seal"]) == page["seal"], "the page has forked")


if __name__ == "__main__":
    lab.main()
