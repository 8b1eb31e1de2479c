"""A club whose machines share no network, and a stick that goes where `djdns page carry` sends it.

All machines have one clock, which the story moves. Every file that a machine writes is searched for a second signature in one step.
"""

import dataclasses
import hashlib
import os
import pathlib
import re
import shlex
import subprocess
import tempfile

import msgpack
import nodes

DAY = 24 * 3600
FIVE = ["ann", "ben", "cleo", "dan", "eve"]
MAGIC = b"djdns bundle 1\n"
# The fields of an incremental bundle, and of its round messages (S10, S9).
OPEN, MESSAGES = 5, 6
VOTES, PROPOSALS = 3, 4
# Runs a daemon with its defaults, in a network that has only loopback.
ALONE = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]


def unpack(file):
    """The fields of an incremental bundle."""
    return msgpack.unpackb(file[len(MAGIC) + 5 : -33])


def pack(fields):
    """An incremental bundle with a right hash."""
    record = msgpack.packb(fields)
    body = MAGIC + b"\x31" + len(record).to_bytes(4, "big") + record + b"\xff"
    return body + hashlib.sha256(body).digest()


@dataclasses.dataclass
class Advice:
    """The output of `page carry`, or the notes of `page export --since`."""

    text: str

    @property
    def stops(self):
        """The next member, and then her substitutes."""
        first = re.findall(r"Next: the machine of (\w+)", self.text)
        substitutes = re.findall(r"not available: (.*)", self.text)
        return first + [name for line in substitutes for name in line.split(", ")]

    @property
    def command(self):
        """The words of the command that writes the next file."""
        return shlex.split(re.search(r"rite the file with: djdns (.*)", self.text)[1])


class Club:
    """Founds `ourclub` by files, and seals the members' machines. Each member is an attribute, such as `club.ann`."""

    def __init__(self, names=FIVE):
        self.folder = pathlib.Path(tempfile.mkdtemp(dir=os.environ["LAB_SCRATCH"]))
        self.stick = self.folder / "ourclub.bundle"
        self.offset = 0
        self.signed = {}
        self.sizes = []

        self.library = self.folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", self.library, nodes.ROOT / "tests/support/clock.c"], check=True)
        self.wait(0)
        self.machines = {name: self.new_machine(name) for name in names}
        self.found()

    def __getattr__(self, name):
        return self.machines[name]

    def new_machine(self, name):
        machine = nodes.Node(self.folder / name)
        machine.environment.update(LD_PRELOAD=str(self.library), DJDNS_TEST_CLOCK=str(self.folder / "clock"))
        return machine

    def found(self):
        first, *others = self.machines.values()
        self.keys = {name: re.search(r"did:key:\w+", machine.run("key", "new", name))[0] for name, machine in self.machines.items()}
        self.id = first.run("page", "create", "ourclub", *(f"--participant={key}" for key in self.keys.values()))

        # One tour brings the page to each machine, and collects the machine's name.
        for machine in (first, *others):
            if machine is not first:
                machine.run("page", "carry", self.stick, "--id", self.id)
            machine.run("page", "join", "ourclub", self.id)
            machine.run("host", "ourclub")
            machine.run("page", "export", "ourclub", "--format", "bundle", "-o", self.stick)

        self.travel(others[-1].name)
        assert set(self.heights().values()) == {1}, self.heights()

    def wait(self, seconds):
        self.offset += seconds
        (self.folder / "clock").write_text(str(self.offset))

    def height(self, name):
        return self.machines[name].json("page", "show", "ourclub")["height"]

    def heights(self):
        return {name: self.height(name) for name in self.machines}

    def start_alone(self, name, *options):
        """Starts a member's daemon, which can find no peer."""
        machine = self.machines[name]
        command, machine.command = machine.command, [*ALONE, *machine.command]
        machine.start(*options)
        machine.command = command

    def write(self, name, since=None, command=None):
        """Writes the stick, by default with what follows the machine's own height."""
        since = self.height(name) if since is None and not command else since
        done = self.machines[name].execute(*(command or ["page", "export", "ourclub", "--since", str(since), "-o", self.stick]))
        self.inspect(self.stick.read_bytes())
        return Advice(done.stderr)

    def read(self, name):
        done = self.machines[name].execute("page", "carry", self.stick)
        return Advice(done.stdout + done.stderr)

    def inspect(self, file):
        self.sizes.append(len(file))
        messages = unpack(file)[MESSAGES]
        height = messages[0][1]
        votes = [((node, height, number, step), seal) for node, number, step, seal, _ in messages[VOTES]]
        proposals = [((node, height, number, "proposal"), seal) for node, number, _, seal, _ in messages[PROPOSALS]]
        for slot, seal in votes + proposals:
            assert self.signed.setdefault(slot, seal) == seal, f"a machine has signed twice: {slot}"

    def travel(self, start, proposal=None, absent=(), since=None):
        """Takes the stick where `page carry` says, a day for each visit, until no present machine needs it. Returns the visits.

        A member who is asked for her vote approves the proposal.
        """
        self.sizes = []
        advice = self.write(start, since)
        visits = []
        while present := [name for name in advice.stops if name not in absent]:
            assert len(visits) < 80, f"the stick travels for ever: {visits}"
            name = present[0]
            self.wait(DAY)

            advice = self.read(name)
            visits.append((name, advice.text))
            if proposal and "waits for your vote" in advice.text:
                self.machines[name].run("vote", "ourclub", proposal)
            self.write(name, command=advice.command)
        return visits

    def propose_name(self, author, label="nas"):
        return self.machines[author].run("set", "--page", "ourclub", label, "A", "192.0.2.20", "-q")

    def final_names(self, name):
        """The zone file of a machine's newest seal."""
        return self.machines[name].run("page", "export", "ourclub", "--height", str(self.height(name)))

    def proposer(self):
        """The member whose machine proposes the next seal in its first round (S3)."""
        page = next(iter(self.machines.values())).json("page", "show", "ourclub")
        seed = b"djdns/1/proposer/" + bytes.fromhex(self.id) + (page["height"] + 1).to_bytes(8, "big") + bytes(4)
        seat = int.from_bytes(hashlib.sha256(seed).digest()[:8], "big") % len(page["roster"])
        key = page["roster"][seat]["key"]
        return next(name for name in self.keys if self.keys[name] == key)

    def others(self, *names):
        return [name for name in self.machines if name not in names]
