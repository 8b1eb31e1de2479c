"""Members change a page at random with the real commands. The verifier has to accept its history, and print the same records.

No daemon runs. The machine `host` has all seats, and seals when a command signs something after the interval. A seed chooses the
actions, but keys and ids are new in each run, so a failure prints the commands and the bundle.
"""

import base64
import os
import random
import subprocess

import histories
import lab
import nodes
from comparison import SEED, new_folder, records, run_script
from histories import DAY

STORIES = int(os.environ.get("DJDNS_SEEDS", 3))
NAMES = ["@", "www", "z", "aa", "*.wild", "deep.down"]
RECORDS = ["A 192.0.2.{}", "AAAA 2001:db8::{}", "TXT text{}", "MX {} Mail.example.", "SRV 0 {} 443 host.example."]
# The clock runs on between the commands, but never for this many seconds.
INTERVAL = 3600


class Story:
    def __init__(self, seed):
        self.chance = random.Random(seed)
        self.folder = new_folder()
        self.commands = []
        self.people = 0

        library = self.folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", library, nodes.ROOT / "tests/support/clock.c"], check=True)
        self.host, self.laptop = nodes.Node(self.folder / "host"), nodes.Node(self.folder / "laptop")
        for machine in (self.host, self.laptop):
            machine.environment.update(LD_PRELOAD=library, DJDNS_TEST_CLOCK=self.folder / "clock", DJDNS_KEYS=self.folder / "keys")

        # The story begins in the past, because the verifier refuses seals that are dated ahead.
        self.offset = 0
        self.wait(-100 * DAY)

    def run(self, line, machine=None):
        machine = machine or self.host
        self.commands.append(f"{machine.name}: djdns {line}")
        return machine.run(*line.split())

    def wait(self, seconds):
        self.offset += seconds
        (self.folder / "clock").write_text(str(self.offset))

    def new_key(self):
        self.people += 1
        self.run(f"key new key{self.people}")
        return f"key{self.people}"

    def shuffled(self):
        return self.chance.sample(self.members, len(self.members))

    def record(self):
        return self.chance.choice(RECORDS).format(len(self.commands) % 250)

    def export(self, machine):
        file = self.folder / f"{len(self.commands)}.bundle"
        self.run(f"page export {self.id} --format bundle -o {file}", machine)
        return file

    def seal(self):
        self.wait(INTERVAL)
        self.run(f"host ourclub --as {self.chance.choice(self.members)}")

    def decide(self, change, voters=None):
        """The first voter proposes a change, the other voters approve, and the host seals. By default all members vote."""
        author, *others = voters or self.shuffled()
        proposal = self.run(f"{' '.join(nodes.change_command('ourclub', *change.split(' ')))} --as {author}")
        for voter in others:
            self.run(f"vote ourclub {proposal} --as {voter}")
        self.seal()

    def play(self):
        self.found()

        actions = [self.change_names, self.import_zone, self.rivals, self.lend, self.admit, self.remove, self.replace_key]
        actions += [self.set_power, self.set_parameters, self.grant_name, self.link]
        self.chance.shuffle(actions)
        for action in actions:
            action()

        # The bundle ends with an open proposal.
        self.run(f"set --page ourclub open {self.record()} --as {self.members[0]}")

    def found(self):
        self.members = [self.new_key() for _ in range(4)]
        zone = self.folder / "zone"
        zone.write_text("www A 198.51.100.1\nold CNAME www\n")

        participants = " ".join(f"--participant {key}={self.chance.randint(2, 3)}" for key in self.members)
        self.id = self.run(f"page create ourclub --zone {zone} {participants} --param seal_interval={INTERVAL}")
        self.run(f"page join ourclub {self.id}")
        for key in self.members:
            self.run(f"host ourclub --as {key}")
        self.seal()

    def change_names(self):
        """These changes get random votes, so some of them fail."""
        for name in self.chance.sample(NAMES, 3):
            author, *others = self.shuffled()
            proposal = self.run(f"{self.chance.choice(['set', 'add'])} --page ourclub {name} {self.record()} --as {author}")
            for voter in others[: self.chance.randint(1, 2)]:
                self.run(f"vote ourclub {proposal} {self.chance.choice(['--approve', '--approve', '--reject'])} --as {voter}")
        self.seal()

    def import_zone(self):
        """One batch sets some names, and deletes the other names."""
        zone = self.folder / "zone"
        zone.write_text("".join(f"{name} {self.chance.randint(1, 9999)} {self.record()}\n" for name in self.chance.sample(NAMES, 4)))
        self.decide(f"import {zone} --yes")

    def rivals(self):
        """Two machines that are apart ratify different records for one name."""
        self.run(f"page carry {self.export(self.host)}", self.laptop)
        first, second, *others = self.shuffled()
        for machine, author in ((self.host, first), (self.laptop, second)):
            proposal = self.run(f"set --page {self.id} contested {self.record()} --as {author}", machine)
            self.run(f"vote {self.id} {proposal} --as {self.chance.choice(others)}", machine)

        self.run(f"page carry {self.export(self.laptop)}")
        self.seal()

    def lend(self):
        """Two voters decide on Track 2 with the power of all members, which may take several hops. The loans last."""
        members = self.shuffled()
        for place in range(2, len(members)):
            first, second = self.chance.sample(members[:place], 2)
            share = self.chance.randint(1, 99)
            until = self.chance.choice(["", "--until 4h"])
            self.run(f"delegate ourclub --to {first}={share} --to {second}={100 - share} {until} --as {members[place]}")
        self.decide(f"params soft_ttl_max={self.chance.randint(1, 299)}", members[:2])

    def newcomer(self):
        key = self.new_key()
        return key, self.host.json("page", "accept", "ourclub", "--as", key)["acceptance"]

    def take_seat(self, key):
        self.members.append(key)
        self.run(f"host ourclub --as {key}")

    def admit(self):
        key, code = self.newcomer()
        self.decide(f"participant add {key}={self.chance.randint(2, 3)} --acceptance {code}")
        self.take_seat(key)

    def remove(self):
        voters = self.shuffled()
        self.members.remove(voters[-1])
        self.decide(f"participant remove {voters[-1]}", voters)

    def replace_key(self):
        key, code = self.newcomer()
        voters = self.shuffled()
        self.members.remove(voters[-1])
        self.decide(f"participant replace {voters[-1]} {key} --acceptance {code}", voters)
        self.take_seat(key)

    def set_power(self):
        self.decide(f"participant power {self.chance.choice(self.members)}={self.chance.choice([1, 4])}")

    def set_parameters(self):
        self.decide(f"params track1_bp={self.chance.randint(3335, 4000)} track2_bp={self.chance.randint(6666, 8000)} open_operations_max=100")

    def grant_name(self):
        """A stranger requests a name, and becomes its owner."""
        request = self.run(f"request ourclub set shop {self.record()} --as {self.new_key()}")
        self.decide(f"--from-request {request}")

    def link(self):
        create = f"page create sub.ourclub --participant {self.members[0]}"
        self.decide(f"link sub {self.run(create)}")
        self.decide(f"relink sub {self.run(create)}" if self.chance.random() < 0.5 else "unlink sub")


class Stories(lab.Test):
    def test_the_verifier_prints_the_same_records(self):
        for seed in range(SEED, SEED + STORIES):
            with self.subTest(seed=seed):
                story = Story(seed)
                try:
                    story.play()
                    self.compare(story)
                except AssertionError:
                    print("\n".join(story.commands))
                    print("the bundle, in Base64:", base64.b64encode(story.export(story.host).read_bytes()).decode())
                    raise

    def compare(self, story):
        file = story.export(story.host)
        verified = run_script(file, "--page", story.id)
        self.assertEqual(verified.returncode, 0, verified.stderr)

        height = story.host.json("page", "show", "ourclub")["height"]
        self.assertIn(f"; seal {height}:", verified.stdout)
        self.assertEqual(records(verified.stdout), records(story.run(f"page export ourclub --height {height}")))

        # A story whose changes were not sealed would show nothing.
        self.assertEqual(len(histories.History.read(file.read_bytes()).roster_changes), 6)
        self.assertIn("shop._owners", verified.stdout)
        print(f"{height} seals and {len(records(verified.stdout))} records agree", flush=True)


lab.main()
