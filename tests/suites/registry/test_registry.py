"""A registry of 15,000 made-up names with five moderators: 200 strangers ask, 100 owners move, one name is stolen in vain, and one is
removed for abuse. No moderator types more than ten commands.

Every command of a moderator goes through `Moderator.types`, also the commands that set the registry up. The test's own checks only read.
Strangers and owners each have a key, and share three machines.
"""

import json
import os
import re
import subprocess
import time

import lab

SCALE = int(os.environ.get("SCALE", 100))
NAMES, STRANGERS, OWNERS = (max(least, full * SCALE // 100) for full, least in ((15_000, 50), (200, 10), (100, 4)))
SPAMMERS = STRANGERS // 4
COMMANDS_MAX = 10
# The time within which a moved service is answered at its new address.
MOVE_SECONDS = 10
PAGE = "registry"


def key_in(text):
    return re.search(r"did:key:\w+", text)[0]


def made_up_key(number):
    """The `did:key` of an owner who never appears: a point of Ed25519, in Base58 after its multicodec prefix."""
    prime = 2**255 - 19
    d = -121665 * pow(121666, -1, prime) % prime

    def add(a, b):
        product = d * a[0] * b[0] * a[1] * b[1]
        return ((a[0] * b[1] + a[1] * b[0]) * pow(1 + product, -1, prime) % prime,
                (a[1] * b[1] + a[0] * b[0]) * pow(1 - product, -1, prime) % prime)

    while len(POINTS) <= number:
        POINTS.append(add(POINTS[-1], POINTS[0]))
    x, y = POINTS[number]
    value, digits = int.from_bytes(b"\xed\x01" + (y | (x & 1) << 255).to_bytes(32, "little"), "big"), ""
    while value:
        value, digit = divmod(value, 58)
        digits = "123456789ABCDEFGHJKLMNPQRSTUVWXYZabcdefghijkmnopqrstuvwxyz"[digit] + digits
    return f"did:key:z{digits}"


# The multiples of the base point (RFC 8032, 5.1).
POINTS = [(15112221349535400772501151409588531511454012693041857206046113283949847762202,
           46316835694926478169428394003475163141307993866256225615783033603165251855960)]


def address(network, number):
    return f"10.{network}.{number // 256}.{number % 256}"


class Moderator(lab.Home):
    def __init__(self, name):
        self.commands = []
        super().__init__(name)

    def types(self, *words):
        """Runs and counts a command. Returns its standard output, and then its standard error."""
        self.commands.append(" ".join(words)[:70])
        done = self.execute("djdns", *words, timeout=300)
        return done.stdout + done.stderr

    def watches(self):
        self.commands.append("watch --approve-owners")
        self.spawn("djdns", "watch", "--approve-owners", PAGE, "--no-desktop", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def waiting(self):
        return self.json("requests", PAGE)["petitions"]

    def has_batch(self, batch):
        """Whether a batch is here with its author's vote on every change."""
        shown = self.execute("djdns", "proposals", PAGE, "--batch", batch, "--json", check=False)
        operations = shown.returncode == 0 and json.loads(shown.stdout)["operations"]
        return operations and all(operation["ballots"] for operation in operations)

    def seconds(self, batch):
        """Reads the inbox, and votes for a batch. Returns the inbox."""
        lab.wait_for(lambda: self.has_batch(batch), f"the batch at {self.name}'s", pause=1)
        inbox = self.types("inbox")
        self.types("vote", PAGE, batch)
        return inbox


class Person:
    """A stranger or an owner, with a key directory of her own."""

    def __init__(self, home, name):
        self.home, self.env = home, {"DJDNS_KEYS": str(home.folder / "people" / name)}
        self.key = key_in(home.run("key", "new", name, env=self.env))

    def asks(self, *words):
        return self.home.run("request", PAGE, *words, env=self.env)

    def status(self, request):
        return self.home.json("request", "status", request, env=self.env)


class Registry(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.moderators = cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = [Moderator(it) for it in ("ann", "ben", "cleo", "dan", "eve")]
        cls.cafes = [lab.Home(f"cafe{number}") for number in range(3)]
        cls.owners = [Person(cls.cafes[number % 3], f"owner{number}") for number in range(OWNERS)]
        cls.strangers = [Person(cls.cafes[number % 3], f"stranger{number}") for number in range(STRANGERS)]
        cls.thief, cls.rival = Person(cls.cafes[0], "thief"), Person(cls.cafes[1], "rival")
        cls.requests = []

        zone = ["$TTL 60", "abuse A 10.9.9.9", "login.abuse A 10.9.9.9", "pay.abuse CNAME abuse", f'abuse._owners TXT "{made_up_key(0)}"']
        for number in range(NAMES - 3):
            is_alias = number >= OWNERS and number % 5
            zone.append(f"site{number} " + (f"CNAME user{number}.pages.example." if is_alias else f"A {address(0, number)}"))
            zone.append(f'site{number}._owners TXT "{cls.owners[number].key if number < OWNERS else made_up_key(number)}"')
        (cls.ann.folder / "zone").write_text("\n".join(zone) + "\n")

        keys = [word for it in cls.moderators for word in ("--participant", key_in(it.types("key", "new", it.name)))]
        page = cls.ann.types("page", "create", PAGE, "--zone", "zone", *keys, "--param", "seal_interval=5", "-q").split()[0]
        cls.ann.types("page", "join", PAGE, page)
        # This also makes ann's machine a host.
        invitation = re.search(r"DJDNS:\S+", cls.ann.types("page", "invite", PAGE))[0]
        for home in (*cls.moderators[1:], *cls.cafes):
            (home.types if home in cls.moderators else home.run)("join", invitation, "--only-follow")
            lab.wait_for(lambda: home.run("page", "show", page, check=False), f"the page at {home.name}'s")
            if home in cls.moderators:
                home.types("host", PAGE)
        for home in cls.cafes:
            is_hosted = lambda: all(seat["node"] for seat in home.json("page", "show", PAGE)["roster"])
            lab.wait_for(is_hosted, f"all hosts at {home.name}'s", pause=1)

    def answer(self, home, name):
        """The addresses in a response of a machine's DNS server."""
        return re.findall(r" A (\S+)", home.run("resolve", f"{name}.{PAGE}", check=False))

    def records(self, home):
        """The words of each line in a machine's export, by the name relative to the page."""
        lines = (line.split() for line in home.run("page", "export", PAGE).splitlines() if line[:1] not in ";$")
        return {words[0].removesuffix(f".{PAGE}."): " ".join(words[1:]) for words in lines if words}

    def wait_until_final(self):
        is_final = lambda report: not report["operations"] and not report.get("batches")
        for home in self.moderators:
            lab.wait_for(lambda: is_final(home.json("proposals", PAGE)), f"a seal at {home.name}'s", 120, pause=1)

    def wait_for_requests(self, count):
        for home in self.moderators:
            lab.wait_for(lambda: len(home.waiting()) == count, f"{count} requests at {home.name}'s", 120, pause=1)

    def test_strangers_ask(self):
        for number, stranger in enumerate(self.strangers):
            words = f"Best casino {number}" if number < SPAMMERS else f"Homepage number {number}."
            self.requests.append(stranger.asks("set", f"new{number}", "A", address(1, number), "--words", words))
        self.requests.append(self.rival.asks("set", f"new{SPAMMERS}", "A", "10.8.8.8"))
        self.requests.append(self.thief.asks("set", "site0", "A", "10.6.6.6", "--words", "I lost my key"))
        self.wait_for_requests(STRANGERS + 2)
        waiting = self.eve.waiting()
        marks = {request["id"]: request["mark"] for request in waiting}
        expected = ["new"] * STRANGERS + ["contested", "not-from-owner"]
        expected[SPAMMERS] = "contested"
        self.assertEqual([marks[request] for request in self.requests], expected)
        first, second = (list(marks).index(self.requests[number]) for number in (SPAMMERS, -2))
        self.assertEqual(abs(first - second), 1, "two requests for one name are listed together")

    def test_one_command_refuses_the_spam(self):
        refused = self.eve.types("requests", PAGE, "--find", "casino", "--refuse", "--reason", "No gambling", "--yes")
        self.assertIn(f"you refused {SPAMMERS} requests", refused)
        self.wait_for_requests(STRANGERS - SPAMMERS + 2)
        lab.wait_for(lambda: self.strangers[0].status(self.requests[0])["reason"] == "No gambling", "the refusal at its requester", pause=1)

    def test_two_batches_grant_the_new_names(self):
        left, inboxes = STRANGERS - SPAMMERS - 1, ""
        for proposer, voter, count in ((self.ben, self.cleo, left // 2), (self.cleo, self.ben, left - left // 2)):
            approved = proposer.types("requests", PAGE, "--approve", "--limit", str(count), "--yes")
            self.assertIn(f"you approved {count} requests", approved)
            self.assertIn("(contested: 2, not from the owner: 1)", approved)
            inboxes += voter.seconds(approved.split()[0])
            left -= count
            self.wait_for_requests(left + 3)
        for number in range(SPAMMERS + 1, STRANGERS):
            key = self.strangers[number].key.removeprefix("did:key:")[:12]
            self.assertRegex(inboxes, rf"Requested by {key}\S* for new{number}\.{PAGE} \(signature checked\): “Homepage number {number}\.”")

    def test_a_contested_name_goes_to_one_of_two(self):
        approved = self.dan.types("requests", PAGE, self.requests[SPAMMERS][:8], "--approve")
        self.assertIn("Warning: This request is not from the owner", self.eve.seconds(approved.split()[0]))
        self.wait_until_final()
        records = self.records(self.ann)
        for number, stranger in enumerate(self.strangers):
            if number < SPAMMERS:
                self.assertNotIn(f"new{number}", records)
            else:
                self.assertTrue(records[f"new{number}"].endswith(address(1, number)), number)
                self.assertIn(stranger.key, records[f"new{number}._owners"])
        self.assertEqual([request["mark"] for request in self.dan.waiting()], ["not-from-owner"] * 2)

    def test_owners_move_without_a_person(self):
        for moderator in (self.ann, self.dan, self.eve):
            moderator.watches()
        started = time.monotonic()
        self.owners[1].asks("set", "site1", "A", address(2, 1), "--words", "We have moved")
        lab.wait_for(lambda: self.answer(self.cafes[2], "site1") == [address(2, 1)], "the first move", pause=0.1)
        seconds = time.monotonic() - started
        print(f"a move took {seconds:.1f} s ... ", end="", flush=True)
        self.assertTrue(SCALE < 100 or seconds < MOVE_SECONDS, seconds)
        for number, owner in enumerate(self.owners):
            if number != 1:
                owner.asks("set", f"site{number}", "A", address(2, number))
        has_moved = lambda records: all(records[f"site{number}"].endswith(address(2, number)) for number in range(OWNERS))
        for home in (self.ben, self.cafes[0]):
            lab.wait_for(lambda: has_moved(self.records(home)), f"all moves at {home.name}'s", 180, pause=2)
        self.wait_until_final()
        history = self.ben.run("page", "history", PAGE)
        self.assertRegex(history, rf"for site1\.{PAGE} \(from the owner, signature checked\): “We have moved”\n.* voted by rule")

    def test_a_name_is_stolen_in_vain(self):
        self.assertEqual({request["id"] for request in self.dan.waiting()}, set(self.requests[-2:]))
        self.assertIn("you refused 2 requests",
                      self.dan.types("requests", PAGE, "--only", "not-from-owner", "--refuse", "--reason", "It has an owner", "--yes"))
        lab.wait_for(lambda: self.thief.status(self.requests[-1])["state"] == "refused", "the refusal at the thief", pause=1)
        self.assertEqual(self.answer(self.cafes[0], "site0"), [address(2, 0)])
        self.assertIn(self.owners[0].key, self.records(self.cleo)["site0._owners"])
        self.assertNotIn("10.6.6.6", self.cleo.run("page", "history", PAGE))

    def test_a_name_is_removed_for_abuse(self):
        batch = self.dan.types("delete", "--page", PAGE, "abuse", "--below", "--reason", "Phishing").split()[0]
        inbox = self.eve.seconds(batch)
        for words in (f"remove login.abuse.{PAGE}", f"as the owner of abuse.{PAGE}", "Phishing"):
            self.assertIn(words, inbox)
        self.wait_until_final()
        records = self.records(self.ann)
        self.assertEqual([name for name in records if "abuse" in name], [])
        self.assertEqual(sum(name.startswith("site") for name in records), 2 * (NAMES - 3))

    def test_no_moderator_types_more_than_ten_commands(self):
        self.wait_for_requests(0)
        print({moderator.name: len(moderator.commands) for moderator in self.moderators}, "... ", end="", flush=True)
        for moderator in self.moderators:
            self.assertLessEqual(len(moderator.commands), COMMANDS_MAX, moderator.commands)


lab.main()
