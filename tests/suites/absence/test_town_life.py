"""The life of a town of 3,000 members and 15 delegates, over ten years.

Each year two delegates vanish, go silent or move to another machine, and a tenth of their lenders return. Two delegates share each
machine, which halves the number of daemons. A silent delegate's machine stays on for another year.

TOWN_LIFE=MEMBERS,YEARS sets another size. The full size needs about 5,000 seals, so give it an optimised program and FILE_SECONDS=7200.
"""

import itertools
import os
import re
import shlex
import time

import histories
import lab
from histories import History
from moderated import LABEL, PAGE, PARENT, did
from towns import PATIENCE, Machine, Person, Town

MEMBERS, YEARS = map(int, os.environ.get("TOWN_LIFE", "3000,10").split(","))
HOUSEHOLDS = [2] * 7 + [1]
FATES = ["vanish", "go silent", "move"]
# The days from a delegate's last day until the other delegates look at djdns.
DAYS_UNTIL_LOOK = 45
# One newcomer takes one of the default slots, of which one stays free.
NEWCOMERS_IN_FILE = 255


def printed(output, pattern):
    """The words of the first command in an output that matches the pattern, or None."""
    found = re.search(rf"djdns ({pattern})", output)
    return found and shlex.split(found[1])


def advice(machine, pattern):
    """Waits until `status` prints a command."""
    try:
        return lab.wait_for(lambda: printed(machine.says("status"), pattern), f"`djdns {pattern}`", pause=2)
    except AssertionError as error:
        raise AssertionError(f"{error}\n{machine.says('status')}") from None


class AgingTown(Town):
    def __init__(self, name):
        super().__init__(name, MEMBERS, HOUSEHOLDS)
        # The machines whose people read and vote. The machine that has served longest comes first.
        self.active = list(self.machines)
        self.silent = []
        self.numbers = itertools.count(MEMBERS)

    def voters(self):
        return [person for machine in self.active for person in machine.people]

    def stranded(self):
        """The members for whom no machine signs any more."""
        return [member for member in self.members if not member.delegate.machine.is_on()]

    def begin_year(self, year):
        """Lets the year's fate strike, and the weeks pass until the delegates look."""
        fate = FATES[year % len(FATES)]
        if year:
            self.pass_days(365 - DAYS_UNTIL_LOOK)
        while self.silent:
            self.silent.pop().stop()

        machine = next(machine for machine in self.active if len(machine.people) == 2)
        self.active.remove(machine)
        if fate == "move":
            self.active.append(self.move(machine, year))
        elif fate == "go silent":
            self.silent.append(machine)
        else:
            machine.stop()

        self.pass_days(DAYS_UNTIL_LOOK)
        if fate != "move":
            self.let_lenders_return(machine)
        return fate

    def move(self, old, year):
        old.run("backup", "--keys", "djdns.backup", timeout=PATIENCE)
        old.stop()

        new = Machine(self, f"{old.name}-{year}", old.people, backup=old.folder / "djdns.backup")
        self.machines.append(new)
        self.connect()
        return new

    def let_lenders_return(self, machine):
        lenders = [member for member in self.members if member.delegate in machine.people and member.delegate is not member]
        returning = lenders[::10]
        for lender, delegate in zip(returning, itertools.cycle(self.voters())):
            lender.delegate = delegate
        self.lend(returning, self.active[0])

    def approve_inboxes(self):
        """Each delegate waits for the open proposals, and runs the commands of her inbox."""

        def open_ids(machine):
            listed = machine.json("proposals", PAGE, timeout=PATIENCE)
            return {row["id"] for row in (*listed["batches"], *listed["operations"])}

        for machine in self.active[1:]:
            lab.wait_for(lambda machine=machine: open_ids(self.active[0]) <= open_ids(machine), f"the proposals at {machine.name}", PATIENCE, pause=1)

        for voter in self.voters():
            for proposal in set(re.findall(rf"djdns vote {PAGE} (\w+)", voter.says("inbox"))):
                self.vote(proposal, [voter])

    def follow_advice(self, author):
        """Returns the number of open changes. After a jump of its clock, a machine first asks its peers for news of absent members."""
        done = author.execute(*advice(author.machine, r"people \S+ (?:prune|remove [^`]+)"))
        proposed = author.machine.summary(self.id)["open_operations"]
        if not proposed:
            print(f"nothing was proposed: {done.stdout}{done.stderr}", flush=True)
        return proposed

    def remove_stranded(self):
        """Follows `status` until it has nothing to remove."""
        while stranded := self.stranded():
            author = self.active[0].people[0]
            proposed = lab.wait_for(lambda author=author: self.follow_advice(author), "a proposed removal", PATIENCE, pause=2)
            assert proposed <= len(stranded), f"{proposed} removals for {len(stranded)} stranded members"

            self.approve_inboxes()
            self.wait_for_members(len(self.members) - proposed)

            roster = {seat["key"] for seat in author.machine.json("page", "participants", PAGE, timeout=PATIENCE)}
            removed = {member for member in self.members if did(member) not in roster}
            assert removed <= set(stranded), f"{[member.name for member in removed - set(stranded)]} had not vanished"
            self.members = [member for member in self.members if member not in removed]

    def newcomers(self, count):
        return [Person(f"{self.name}{next(self.numbers)}") for _ in range(count)]

    def admit_delegates(self):
        """Two people join with an invitation, on one new machine."""
        delegates = self.newcomers(2)
        for delegate in delegates:
            delegate.delegate, delegate.node = delegate, delegates[0].node
        machine = Machine(self, delegates[0].name, delegates, delegates[0].node)

        author = self.active[0].people[0]
        invitation = author.machine.run("page", "invite", PAGE, timeout=PATIENCE)
        for delegate in delegates:
            delegate.execute("join", invitation, "--replace")
        lab.wait_for(lambda: len(author.machine.json("admit", PAGE, timeout=PATIENCE)["waiting"]) == 2, "the requests", PATIENCE, pause=1)

        author.execute(*printed(author.says("admit", PAGE), r"admit \S+ --all"))
        self.approve_inboxes()
        self.members += delegates
        self.machines.append(machine)
        self.connect()
        self.wait_for_members(len(self.members), self.approve_inboxes)

        # Any command finishes an admission.
        machine.says("status")
        self.wait_for_seats(delegates)
        self.active.append(machine)
        return delegates

    def admit_lenders(self, lenders):
        author = self.active[0].people[0]
        lines = [f"{did(lender)} {self.acceptance_code(lender)}\n" for lender in lenders]
        proposed = author.json("propose", PAGE, "participant", "add", "--file", "-", input="".join(lines))
        for lender, operation in zip(lenders, proposed["operations"], strict=True):
            lender.joined_by = [bytes.fromhex(operation)]

        self.approve_inboxes()
        self.members += lenders
        # Each admission raises the votes that the next needs, so the batch returns to the inboxes of the last delegates.
        self.wait_for_members(len(self.members), self.approve_inboxes)
        self.lend(lenders, author.machine)
        self.wait_for_seats(lenders)

    def replace_removed(self):
        if len(self.members) == MEMBERS:
            return

        delegates = self.admit_delegates()
        while missing := MEMBERS - len(self.members):
            lenders = self.newcomers(min(missing, NEWCOMERS_IN_FILE))
            for lender, delegate in zip(lenders, itertools.cycle(delegates)):
                lender.delegate = delegate
            self.admit_lenders(lenders)

    def set_name(self, label, address):
        self.active[0].people[0].execute("set", "--page", PAGE, label, "A", address)
        self.approve_inboxes()
        with self.hurrying():
            for machine in self.active:
                lab.wait_for(lambda m=machine: m.resolve(f"{label}.{PAGE}") == (address, True), f"a final {label}", PATIENCE)


class TendedTown(lab.Test):
    """The tests run in order. The delegates do what djdns prints, and a mayor runs the parent page."""

    @classmethod
    def setUpClass(cls):
        cls.town = town = AgingTown("tended")
        cls.founders = set(town.members)
        cls.first_seal = town.machines[0].json("page", "show", PAGE, timeout=PATIENCE)["known_seal"]

        cls.mayor = mayor = Person("mayor")
        link = histories.link(town.history.id, f"SEAL:{cls.first_seal}")
        cls.parent = History.found(PARENT, {mayor: 1}, {LABEL: link}, created=town.now() - 600)
        town.neighbours.append(Machine(town, "mayor", [mayor], mayor.node))

        mayor.machine.carry(cls.parent.bundle())
        mayor.execute("host", cls.parent.id.hex())
        town.connect()
        for machine in town.all_running():
            machine.run("page", "join", PARENT, cls.parent.id.hex(), "--replace", timeout=PATIENCE)

    @classmethod
    def tearDownClass(cls):
        cls.town.stop()

    def run(self, result):
        """Each step needs the steps before it."""
        return super().run(result) if result.wasSuccessful() else result

    def approve_link(self):
        """This takes only the requests whose seal the mayor's machine can prove."""
        self.mayor.says("requests", PARENT, "--approve", "--yes")

    def test_the_town_keeps_its_size(self):
        town, started = self.town, time.monotonic()
        for year in range(YEARS):
            fate = town.begin_year(year)
            stranded = len(town.stranded())
            town.remove_stranded()
            town.replace_removed()
            town.set_name(f"year{year}", f"192.0.2.{year + 10}")

            self.approve_link()

            row = town.active[0].summary(town.id)
            self.assertEqual((row["participants"], len(town.voters()) + 2 * len(town.silent)), (MEMBERS, sum(HOUSEHOLDS)))
            print(f"year {year + 1}: two delegates {fate}, {stranded} replaced, {row['height']} seals, {time.monotonic() - started:.0f} s", flush=True)

    def test_an_admission_becomes_final_in_the_last_year(self):
        newcomers = self.town.newcomers(2)
        for newcomer in newcomers:
            newcomer.delegate = self.town.voters()[0]
        self.town.admit_lenders(newcomers)

    def test_a_new_reader_below_the_link_gets_the_last_name(self):
        reader = Machine(self.town, "reader")
        self.town.neighbours.append(reader)
        reader.meet(self.mayor.machine)
        reader.meet(self.town.active[-1])
        reader.run("page", "join", PARENT, self.parent.id.hex(), "--replace", timeout=PATIENCE)

        name, address = f"year{YEARS - 1}.{PAGE}", f"192.0.2.{YEARS + 9}"
        lab.wait_for(lambda: reader.resolve(name) == (address, True), "the last name at a new reader", PATIENCE, pause=1)

    def test_the_link_changes_once_it_is_outdated(self):
        founders = len(self.founders.intersection(self.town.members))
        is_outdated = founders <= MEMBERS * 0.3

        def is_link_right():
            self.approve_link()
            # A zone file has a link's data in hex.
            has_first_seal = self.first_seal.encode().hex() in self.mayor.machine.run("page", "export", PARENT)
            return has_first_seal != is_outdated

        lab.wait_for(is_link_right, f"the right seal in the link, with {founders} founders left", pause=2)

    def test_all_daemons_agree(self):
        def roots():
            return {machine.json("page", "show", PAGE, timeout=PATIENCE)["state_root"] for machine in self.town.running()}

        lab.wait_for(lambda: len(roots()) == 1, "one state", PATIENCE, pause=1)


class NeglectedTown(lab.Test):
    """The tests run in order. The delegates only read `status`, until the page is locked."""

    @classmethod
    def setUpClass(cls):
        cls.town = AgingTown("neglected")

    @classmethod
    def tearDownClass(cls):
        cls.town.stop()

    def test_warnings_come_before_the_lock(self):
        town, warned_years = self.town, 0
        for year in itertools.count():
            town.begin_year(year)
            if len(town.stranded()) > MEMBERS * 0.3:
                break

            advice(town.active[0], r"people \S+ (?:prune|remove [^`]+)")
            warned_years += 1

        self.assertGreaterEqual(warned_years, 2)
        advice(town.active[0], "page renew")
        self.assertIn("can no longer be changed", town.active[0].says("status"))

    def test_the_advised_renewal_seals(self):
        founder = self.town.voters()[0]
        words = advice(founder.machine, r"page renew[^`]*")
        self.assertLess(len(shlex.join(words)), 80)
        renewed = founder.json(*words, "--yes")["page_id"]

        def offer(machine):
            return printed(machine.says("inbox"), rf"page switch {PAGE} [0-9a-f]+")

        for machine in self.town.active[1:]:
            words = lab.wait_for(lambda machine=machine: offer(machine), f"the offer at {machine.name}", PATIENCE, pause=2)
            for delegate in machine.people:
                delegate.execute(*words)

        lab.wait_for(lambda: founder.machine.summary(renewed)["height"], "the first seal of the new page", PATIENCE, pause=1)
        self.town.id = renewed
        self.town.set_name("renewed", "192.0.2.99")


lab.main()
