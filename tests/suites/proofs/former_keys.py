"""A founder's key has lost its power. A month later eve's machine serves a longer history that this key has signed."""

import base64
import re
import subprocess

import lab
import machines
from histories import DAY, History, Key, address
from nodes import change_command

CLUB, WWW = "club.ourtown", "www.club.ourtown"
TRUE, FALSE = "192.0.2.1", "192.0.2.66"


class Story(machines.Test):
    """A subclass has `disempower()`, which takes the power from ann's key, and returns the members' machines."""

    @classmethod
    def setUpClass(cls):
        cls.tom, cls.ann, cls.ben = map(machines.Machine, ["tom", "ann", "ben"])
        cls.town = cls.found(cls.tom, "ourtown")
        cls.id = cls.found(cls.ann, CLUB)
        cls.tom.run("propose", "ourtown", "link", "club", cls.ann.run("page", "invite", CLUB))

        cls.ann.run("propose", CLUB, "participant", "add", *cls.acceptance(cls.ben))
        cls.wait_for_seats(cls.ann, cls.ben)
        cls.members = cls.disempower()
        cls.wait_for_seats(*cls.members)
        cls.ann.stop()

        cls.line = cls.ben.run("page", "invite", CLUB)
        cls.known = cls.ben.json("page", "show", CLUB)["known_seal"]
        cls.update_link()

        for machine in (cls.tom, *cls.members):
            machine.stop()
        machines.calendar().pass_time(31 * DAY)
        cls.eve = machines.Machine("eve")
        cls.eve.carry(cls.forge().bundle())
        cls.eve.run("page", "join", CLUB, cls.id)
        assert cls.eve.resolves(WWW) == FALSE

    @staticmethod
    def found(machine, name):
        options = "--participant", new_key(machine), "--param", "seal_interval=1", "--zone", "-"
        page = machine.run("page", "create", name, *options, "-q", input=f"www A {TRUE}\n")
        machine.run("page", "join", name, page)
        machine.run("host", name)
        machine.wait_for_text("known seal", "page", "show", name)
        return page

    @classmethod
    def acceptance(cls, machine):
        key = new_key(machine)
        machine.run("join", cls.ann.run("page", "invite", CLUB), "--only-follow")
        return key, "--acceptance", re.search(r"accept:\S+", machine.run("page", "accept", cls.id, "--as", machine.name))[0]

    @classmethod
    def decide(cls, proposer, voters, *words):
        proposal = proposer.run(*change_command(CLUB, *words), "-q")
        for voter in voters:
            lab.wait_for(lambda voter=voter: voter.execute("djdns", "vote", CLUB, proposal, check=False).returncode == 0, "a vote")

    @staticmethod
    def wait_for_seats(*members):
        nodes = {member.peers()["node"] for member in members}

        def are_sealed(member):
            # A newcomer's first command after her admission names her machine.
            member.says("status")
            return {seat["voting_node"] for seat in member.json("page", "show", CLUB)["roster"]} == nodes

        lab.wait_for(lambda: all([are_sealed(member) for member in members]), "the sealed seats")

    @classmethod
    def update_link(cls):
        """The link still has the seal under which ann decided alone."""
        cls.ben.run("join", cls.tom.run("page", "invite", "ourtown"), "--only-follow")
        cls.ben.wait_for_text(f"djdns page ask-parent {CLUB}", "status")
        request = cls.ben.run("page", "ask-parent", CLUB, "-q")

        cls.tom.wait_for_text("has proved the new known seal", "requests", "ourtown", request)
        cls.tom.run("requests", "ourtown", request, "--approve")
        lab.wait_for(lambda: "ask-parent" not in cls.ben.says("status"), "the newer link")
        lab.wait_for(lambda: not cls.tom.json("proposals", "ourtown")["operations"], "the seal of the link")

    @classmethod
    def forge(cls):
        secret = re.search(r"^secret (\S+)", (cls.ann.folder / ".config/djdns/keys/ann.key").read_text(), re.MULTILINE)[1]
        key = Key(base64.urlsafe_b64decode(secret + "="))

        history = History.read(cls.ann.export(CLUB, "--format", "bundle"), height=1)
        history.seal(history.presence(key))
        for ttl in range(100, 140):
            history.decide(history.set_entry(key, "www", address(FALSE, ttl)), key)
        return history

    def new_readers(self):
        """Readers by invitation, by id with a light copy, and through the link. Each meets eve first."""
        readers = invited, light, linked = [self.machine(name, self.eve) for name in ("invited", "light", "linked")]
        linked.carry(self.town_bundle())
        linked.run("page", "join", "ourtown", self.town)

        # These commands wait for the page for up to a minute.
        silent = dict(stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        invited.spawn("djdns", "join", self.line, "--only-follow", **silent)
        light.spawn("djdns", "page", "join", CLUB, self.id, self.known, "--light", **silent)
        return readers

    def town_bundle(self):
        return self.tom.export("ourtown", "--format", "bundle")

    def wait_for_true_address(self, reader):
        self.assertEqual(lab.wait_for(lambda: reader.resolves(WWW), f"an address at {reader.name}'s"), TRUE)

    def test_readers_wait_while_the_members_are_off(self):
        try:
            readers = self.new_readers()
            for reader in readers:
                self.assertIsNone(reader.resolves(WWW))
                reader.wait_for_text("no peer proves the known seal", "status")
                self.assertIsNone(reader.resolves(WWW))

            readers[0].restart()
            readers[0].wait_for_text("no peer proves the known seal", "status")
        finally:
            for machine in (self.tom, *self.members):
                machine.start()

        for reader in readers:
            self.wait_for_true_address(reader)

    def test_readers_get_the_history_of_the_members(self):
        for reader in self.new_readers():
            self.wait_for_true_address(reader)

    def test_the_club_goes_on_sealing(self):
        for member in self.members:
            member.meet(self.eve)
            member.wait_for_text("has another history from height 2", "status")
        self.seal_a_name("mail", *self.members)

    def seal_a_name(self, label, *observers):
        height = self.ben.json("page", "show", CLUB)["height"]
        self.decide(self.ben, self.members[1:], "set", label, "A", TRUE)
        for observer in observers:
            lab.wait_for(lambda it=observer: it.json("page", "show", CLUB)["height"] > height, f"a seal at {observer.name}'s")
            self.assertEqual(observer.resolves(f"{label}.{CLUB}"), TRUE)


def new_key(machine):
    machine.run("key", "new", machine.name)
    return key_of(machine)


def key_of(machine):
    return re.search(r"did:key:\S+", machine.run("key", "show", machine.name))[0]
