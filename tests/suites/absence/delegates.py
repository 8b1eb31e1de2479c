"""A page whose members have lent vote and seat to a few delegates. Only the delegates' machines run, with one moved clock."""

import re
import shlex
import time

import histories
import lab
import moderated
from histories import History, Key
from laptops import Laptops
from successors import DAY, report, says

TOWN = "ourtown"
LINE_CHARS = 80
WATCH = ["watch", "--once", "--no-desktop", "--json"]


class Machine(moderated.Node):
    """Only djdns gets the calendar's clock, because Chromium does not run with it."""

    def __init__(self, name, member, calendar):
        self.clock = {"DJDNS_TEST_CLOCK": str(calendar.clock), "LD_PRELOAD": str(calendar.library)}
        super().__init__(name, member)

    def spawn(self, *command, env=None, **options):
        return super().spawn(*command, env={**(self.clock if command[0] == "djdns" else {}), **(env or {})}, **options)


class Town:
    """`lenders` has the number of each delegate's lenders. A delegate has the power in `powers`, or 1 as her lenders do."""

    def __init__(self, lenders, powers=None):
        self.calendar = Laptops()
        self.keys = {name: Key.named(name) for name in lenders}
        delegate_of = {f"{name}-lender{n}": name for name, count in lenders.items() for n in range(count)}
        self.keys |= {name: Key.named(name) for name in delegate_of}

        roster = {key: (powers or {}).get(name, 1) for name, key in self.keys.items()}
        history = History.found(TOWN, roster, {"www": histories.address("192.0.2.1")}, created=int(time.time()) - 600)
        history.seal(*(self.presence(history, name, delegate_of.get(name)) for name in self.keys))
        self.id, self.bundle = history.id.hex(), history.bundle()

        self.machines = {}
        self.running = []

    def presence(self, history, name, delegate):
        """What `djdns host` or `djdns delegate --seat` signs."""
        member, host = self.keys[name], self.keys[delegate or name]
        stamp = history.sequence
        texts = [f"name:{name}", f"changed:{stamp} {stamp} {stamp} 0", f"machine:{member.node.public.hex()} 1 {stamp} {stamp} linux-pc"]
        if delegate:
            texts.append(f"lent-seat:{host.node.public.hex()} {host.public.hex()}")

        statement = history.presence(member, {host: 10_000} if delegate else {}, node=[host.node.public], beacons=texts)
        history.nodes[member.public] = host.node
        return statement

    def add(self, name):
        """Starts the machine of a member, or of a reader."""
        machine = self.machines[name] = Machine(name, self.keys.get(name), self.calendar)
        # An imported page cannot become a light copy, so a reader fetches it.
        if name in self.keys:
            machine.carry(self.bundle)
        machine.run("page", "join", TOWN, self.id)

        # The first run only notes what is old news.
        machine.run(*WATCH)

        for other in self.running:
            machine.meet(other)
        self.running.append(machine)
        return machine

    def pass_days(self, days, *running):
        """All machines are off for some days. Then these machines start, or else the same machines as before."""
        for machine in self.running:
            machine.stop()
        self.calendar.pass_time(days * DAY)

        self.running = list(running or self.running)
        for position, machine in enumerate(self.running):
            machine.start()
            for earlier in self.running[:position]:
                machine.meet(earlier)


def printed_command(text, start):
    """The words of the command in a text that begins like this. It has to fit on a line."""
    command = re.search(rf"`(djdns {start}[^`]*)`", text)[1]
    assert len(command) <= LINE_CHARS, command
    return shlex.split(command)[1:]


def approve(machine, subject):
    """Runs the commands with which the inbox offers to approve, once it has a proposal with these words."""
    lab.wait_for(lambda: subject in says(machine, "inbox"), f"{subject!r} in {machine.name}'s inbox", pause=0.5)
    for proposal in set(re.findall(rf"djdns vote {TOWN} (\w+)", says(machine, "inbox"))):
        machine.execute("djdns", "vote", TOWN, proposal, check=False)


def wait_for_members(machine, page, count):
    def is_sealed():
        shown = report(machine, "page", "show", page)
        return shown.get("participants") == count and shown["height"] > 0

    lab.wait_for(is_sealed, f"a seal with {count} members", 3 * lab.PATIENCE, pause=1)
