"""A town: a page whose members lend vote and seat to a few delegates, and have no running machine. All clocks follow one calendar.

The delegates run real daemons. What a lender would sign on her own machine is signed here, and reaches a delegate in a file.
"""

import base64
import contextlib
import json
import threading
import time

import histories
import lab
import laptops
import moderated
import nodes
import popular
from histories import History, Key
from moderated import PAGE, did

DAY = 24 * 3600
# Seconds for a command, or for one step of the daemons.
PATIENCE = 300
SEAL_PATIENCE = 90
# While the calendar hurries, this many of its seconds pass in a tick.
HURRIED_SECONDS = 30
TICK = 0.03


class Person(Key):
    def __init__(self, name):
        super().__init__(Key.named(name).seed)
        self.name = name
        # The operation that has admitted her, as a list that is empty for a founder.
        self.joined_by = []
        self.delegate = None
        self.machine = None

    def execute(self, *words, **options):
        return self.machine.execute("djdns", *words, "--as", self.name, timeout=PATIENCE, **options)

    def json(self, *words, **options):
        return json.loads(self.execute(*words, "--json", **options).stdout)

    def says(self, *words, **options):
        """Both outputs of a command that may fail, on one line."""
        done = self.execute(*words, check=False, **options)
        return " ".join((done.stdout + done.stderr).split())


class Machine(moderated.Node):
    """The machine of these people. With `node` it has that node key. With `backup` it takes the place of another machine."""

    # A year passes before the hourly checkpoint, so a start replays all seals of that year.
    start_patience = PATIENCE

    def __init__(self, calendar, name, people=(), node=None, backup=None, **options):
        self.clock = {"DJDNS_TEST_CLOCK": str(calendar.clock), "LD_PRELOAD": str(calendar.library)}
        self.people, self.node, self.backup = list(people), node, backup
        for person in people:
            person.machine = self
        super().__init__(name, **options)

    def configure(self, settings):
        super().configure(settings)
        if self.backup:
            self.run("restore", self.backup, "--same-node", timeout=PATIENCE)
            return

        for person in self.people:
            self.store_key(person)
        if self.node:
            self.write_secret(".local/share/djdns/node.key", self.node.seed.hex() + "\n")

    def store_key(self, person, folder=".config/djdns/keys"):
        secret = base64.urlsafe_b64encode(person.seed).decode().rstrip("=")
        self.write_secret(f"{folder}/{person.name}.key", f"djdns-key 1\npublic {did(person)}\nsecret {secret}\n")

    def spawn(self, *command, env=None, **options):
        """Only djdns gets the calendar's clock, because Chromium does not run with it."""
        return super().spawn(*command, env={**(self.clock if command[0] == "djdns" else {}), **(env or {})}, **options)

    def is_on(self):
        return self.daemon is not None and self.daemon.poll() is None

    def says(self, *words):
        done = self.execute("djdns", *words, check=False, timeout=PATIENCE)
        return " ".join((done.stdout + done.stderr).split())

    def summary(self, page):
        """The row of a page, which is much shorter than its report."""
        return next((row for row in self.json("page", "list", timeout=PATIENCE) if row["page_id"] == page), {})


class Town(laptops.Laptops):
    """`households` has the number of delegates on each machine. `programs` replaces the tested program on the first machines."""

    def __init__(self, name, members, households, parameters=None, programs=()):
        super().__init__()
        self.name = name
        self.members = [Person(f"{name}{n}") for n in range(members)]
        self.delegates = self.members[: sum(households)]

        entries = {"www": histories.address("192.0.2.1")}
        self.history = History.found(PAGE, dict.fromkeys(self.members, 1), entries, parameters, created=self.now() - 600)
        self.id = self.history.id.hex()

        unhoused = iter(self.delegates)
        groups = [[next(unhoused) for _ in range(size)] for size in households]
        for group in groups:
            for delegate in group:
                delegate.node = group[0].node
        for number, member in enumerate(self.members):
            member.delegate = self.delegates[number % len(self.delegates)]
        self.history.seal(*(self.presence(member, self.history.sequence) for member in self.members))

        programs = [*programs, *[None] * len(groups)]
        self.machines = []
        # The machines that share the calendar, but belong to no delegate.
        self.neighbours = []
        for group, program in zip(groups, programs, strict=False):
            self.machines.append(Machine(self, group[0].name, group, group[0].node, program=program))

        bundle = self.history.bundle()
        popular.each(lambda machine: machine.carry(bundle), self.machines)
        for machine in self.machines:
            machine.run("page", "join", PAGE, self.id, "--replace", timeout=PATIENCE)
        self.connect()

    def now(self):
        return int(time.time()) + self.ahead

    def presence(self, member, sequence):
        """What `djdns host` signs for a delegate, and `djdns delegate --seat` for a lender."""
        delegate = member.delegate
        texts = [
            f"name:{member.name}",
            f"changed:{sequence} {sequence} {sequence} 0",
            f"machine:{member.node.public.hex()} 12345 {sequence} {sequence} linux-pc",
        ]
        if delegate is not member:
            texts.append(f"lent-seat:{delegate.node.public.hex()} {delegate.public.hex()}")

        away = {} if delegate is member else {delegate: 10_000}
        fields = {"joined_by": member.joined_by, "sequence": sequence, "node": [delegate.node.public], "beacons": texts}
        statement = self.history.presence(member, away, **fields)
        self.history.nodes[member.public] = delegate.node
        return statement

    def lend(self, lenders, machine):
        """These members lend to their `delegate`, and a file brings that to a machine."""
        shown = machine.json("page", "show", self.id, timeout=PATIENCE)
        statements = [self.presence(lender, self.now() * 1000) for lender in lenders]

        self.history.head, self.history.height = bytes.fromhex(shown["seal"]), shown["height"]
        machine.carry(moderated.increment(self.history, lenders[0].node, self.now(), statements))

    def running(self):
        return [machine for machine in self.machines if machine.is_on()]

    def all_running(self):
        return self.running() + [machine for machine in self.neighbours if machine.is_on()]

    def connect(self):
        running = self.all_running()
        pairs = [(machine, earlier) for place, machine in enumerate(running) for earlier in running[:place]]
        popular.each(lambda pair: pair[0].meet(pair[1]), pairs)

    def pass_days(self, days):
        """Time passes while every daemon is off. The daemons that ran start again."""
        running = self.all_running()
        popular.each(Machine.stop, running, len(running))
        self.pass_time(days * DAY)
        popular.each(Machine.start, running, len(running))
        self.connect()

    @contextlib.contextmanager
    def hurrying(self):
        """Lets the calendar run fast, so that no seal waits for the page's interval."""
        is_over = threading.Event()

        def tick():
            while not is_over.wait(TICK):
                self.ahead += HURRIED_SECONDS
                self.clock.write_text(f"{self.ahead}!")
            self.pass_time(1)

        ticking = threading.Thread(target=tick)
        ticking.start()
        try:
            yield
        finally:
            is_over.set()
            ticking.join()

    def wait_for_members(self, count, in_pause=lambda: None):
        """Waits for as long as seals follow each other. `in_pause` is called if they stop for some seconds."""

        def seals(machine, height, seconds):
            return nodes.poll(lambda: machine.summary(self.id)["height"] > height, seconds)

        with self.hurrying():
            for machine in self.running():
                while (row := machine.summary(self.id))["participants"] != count:
                    time.sleep(2)
                    if not seals(machine, row["height"], 3):
                        in_pause()
                        assert seals(machine, row["height"], SEAL_PATIENCE), f"{count} members are not reached:\n{self.diagnosis(machine)}"

    def diagnosis(self, machine):
        return "\n".join(machine.says(*words) for words in (["status"], ["proposals", self.id]))

    def wait_for_seats(self, members):
        """Waits until the machines of their delegates sign for these members."""

        def are_seated():
            roster = {seat["key"]: seat for seat in self.running()[0].json("page", "participants", PAGE, timeout=PATIENCE)}
            return all(roster[did(member)]["voting_node"] == did(member.delegate.node) for member in members)

        with self.hurrying():
            lab.wait_for(are_seated, "the seats of the newcomers", PATIENCE, pause=1)

    def acceptance_code(self, person):
        """What `djdns page accept` prints."""
        return "accept:" + base64.urlsafe_b64encode(self.history.acceptance(person)).decode().rstrip("=")

    def vote(self, proposal, voters, *options):
        """Each voter votes once the proposal has arrived. It may be final before the last vote."""

        def has_voted(voter):
            done = voter.execute("vote", PAGE, proposal, *options, check=False)
            return done.returncode == 0 or "is closed" in done.stderr

        for voter in voters:
            lab.wait_for(lambda voter=voter: has_voted(voter), f"{voter.name}'s vote", PATIENCE, pause=0.5)

    def stop(self):
        popular.each(Machine.stop, self.all_running())
