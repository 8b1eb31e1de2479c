"""Every kind of grant, crossed with a removal, a renewal, a key replacement, a restore and a copy.

Eve has a grant of each kind. After each event her old machine tries it, and is refused, or `status` names it. The rightful holder can use it.
"""

import dataclasses
import itertools
import json
import re
import subprocess
import typing

import lab
import nodes
from people import Person

CLUB = "ourclub"
GATEWAY = '[gateway]\ndomain = "{}.example"\npages = ["ourclub"]\nlisten = "127.0.0.1:8400"\n'
numbers = itertools.count(1)


def works(home, *words):
    return home.execute("djdns", *words, check=False).returncode == 0


def says(home, *words, **options):
    done = home.execute("djdns", *words, check=False, **options)
    return done.stdout + done.stderr


def notices(home):
    return "\n".join(home.json("status", check=False)["notices"])


def visit(home, name):
    return home.curl(f"http://{name}.{CLUB}.localhost:8055/", "-m", "5")


def new_pass(home, domain):
    return re.search(r"#(\w+)", home.run("gateway", "pass", domain))[1]


def opens_films(gateway, domain, a_pass):
    headers = f"Host: films.{CLUB}.{domain}", "X-Forwarded-For: 192.0.2.200", "X-Forwarded-Proto: https", f"Cookie: __Secure-djdns-pass={a_pass}"
    return gateway.curl("http://127.0.0.1:8400/", "-m", "5", *(word for header in headers for word in ("-H", header))).status == 200


def machine(name, domain=None):
    """A home whose daemon is off, and whose web server on port 9000 responds with the home's name."""
    home = lab.Home(name, serve=None)
    (home.folder / "index.html").write_text(name)
    home.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    if domain:
        (home.folder / ".config/djdns").mkdir(parents=True)
        (home.folder / ".config/djdns/djdns.toml").write_text(GATEWAY.format(domain))
    return home


class World:
    """Ann, Ben, Dan and Eve have a club, which Zoe follows. The methods that take a home try one grant there."""

    def __init__(self):
        self.ann, self.ben, self.dan, self.eve = machine("ann", "ann"), lab.Home("ben"), lab.Home("dan"), machine("eve", "eve")
        self.zoe, self.homes, self.passes = lab.Home("zoe"), [], {}
        self.voters = self.ann, self.ben, self.dan
        ann, eve = self.ann, self.eve
        ann.start(), eve.start()
        self.club = lab.Club(CLUB, ann, self.ben, self.dan, eve)
        self.club.follow(self.zoe)
        lab.wait_for(lambda: all(seat["node"] for seat in ann.json("page", "participants", CLUB)), "four machines")
        self.old_key = self.key(eve)

        (ann.folder / "bin").mkdir()
        (ann.folder / "bin/work").write_text("#!/bin/sh\necho done\n")
        (ann.folder / "bin/work").chmod(0o755)
        self.share_films(eve)
        ann.run("agent", "new", "worker", "--page", CLUB, "--capability", "work", "--run", "bin/work", "--only-from", self.old_key)
        ann.run("agent", "new", "writer")
        ann.run("set", "--page", CLUB, "shop", "A", "192.0.2.1")
        self.publish(eve)
        self.approve_all(eve)
        ann.run("set", "--page", CLUB, "shop._owners", "TXT", self.old_key)
        self.approve_all(eve)

        self.note_secrets(eve)
        self.anns_pass = new_pass(ann, "eve.example")
        for kind, row in ROWS.items():
            lab.wait_for(lambda row=row: row.use(self, eve), f"eve to use her {kind}")

    def close(self):
        for home in (self.ann, self.ben, self.dan, self.eve, self.zoe, *self.homes):
            if home.daemon and home.daemon.poll() is None:
                home.stop()

    def new_machine(self, domain=None):
        self.homes.append(machine("new", domain))
        return self.homes[-1]

    def key(self, home):
        return next(key["key"] for key in home.json("key", "list") if key["name"] == "eve")

    def publish(self, home):
        home.run("share", "9000", "--at", f"photos.{CLUB}")
        home.run("share", "9000", "--at", f"wiki.{CLUB}", "--public")
        home.run("agent", "new", "helper", "--page", CLUB)
        home.run("name", "claim", f"nas.{CLUB}")

    def note_secrets(self, home):
        self.update_secret, self.password = home.json("name", "secret", f"nas.{CLUB}"), home.json("track", "player")["password"]

    def share_films(self, *gateways):
        options = [f"ann.example={self.ann.json('peers')['node']}", *(f"eve.example={home.json('peers')['node']}" for home in gateways)]
        self.ann.run("share", "9000", "--at", f"films.{CLUB}", *(word for option in options for word in ("--gateway", option)))

    def approve_all(self, *more):
        """The voters approve what is open, until it is final there and on `more`."""
        voters = self.voters

        def are_done():
            lists = {home: home.json("proposals", CLUB) for home in (*voters, *more)}
            pending = {home: rows["operations"] + rows["batches"] for home, rows in lists.items()}
            for home in voters:
                for row in pending[home]:
                    if row.get("state", "open") == "open":
                        works(home, "vote", CLUB, row["id"])
            return not any(pending.values())

        lab.wait_for(are_done, "the changes to become final", pause=0.5)

    def updates(self, home, secret):
        """Whether an update with a secret reaches the club."""
        address = f"198.51.100.{next(numbers) % 250}"
        url = f"http://{home.json('status', check=False)['http']}/nic/update?hostname=nas.{CLUB}&myip={address}"
        is_taken = home.curl(url, "-u", f"{secret['id']}:{secret['secret']}").text.startswith("good")
        return is_taken and nodes.poll(lambda: address in says(self.ann, "resolve", f"nas.{CLUB}"), 4, pause=0.3)

    def vote(self, home):
        # For a key that is no member, `set` would send a request.
        is_proposed = works(home, "propose", CLUB, "params", f"soft_ttl_max={1 + next(numbers) % 250}")
        if is_proposed:
            self.approve_all(home)
        return is_proposed

    def machine(self, home):
        return visit(home, "films").status == 200

    def claimed_name(self, home):
        made = home.execute("djdns", "name", "secret", f"nas.{CLUB}", "--json", check=False)
        return made.returncode == 0 and self.updates(home, json.loads(made.stdout))

    def owned_name(self, home):
        return self.key(home) in says(self.ann, "resolve", f"shop._owners.{CLUB}", "TXT")

    def service(self, home):
        return visit(self.ann, "photos").text == home.name

    def agent(self, home):
        text = f"message-{next(numbers)}."
        is_sent = works(self.ann, "agent", "send", f"helper.{CLUB}", text, "--from", "writer")
        return is_sent and nodes.poll(lambda: text in says(home, "agent", "inbox"), 4, pause=0.3)

    def gateway(self, home):
        return opens_films(home, "eve.example", self.anns_pass)

    def public_service(self, home):
        return visit(self.zoe, "wiki").text == home.name

    def agent_tasks(self, home):
        return home.run("agent", "ask", "work", "--to", f"worker.{CLUB}", "--within", "8s", check=False) == "done"

    def a_pass(self, home):
        """Each key has one pass, because a newer pass would end the older."""
        key = self.key(home)
        self.passes[key] = self.passes.get(key) or new_pass(home, "ann.example")
        return opens_films(self.ann, "ann.example", self.passes[key])

    def secret(self, home):
        return self.updates(home, self.update_secret)

    def player_password(self, home):
        login = home.json("track", "player")
        return 'status="ok"' in home.curl(f"http://{login['address']}/rest/ping?u={login['user']}&p={self.password}&v=1.16.1&c=test").text


@dataclasses.dataclass
class Row:
    """How a grant is used, and for each event the words with which `status` names it while the old holder can use it."""

    use: typing.Callable
    removal: str
    replacement: str
    restore: str
    copy: str = "Is the old machine gone?"


# The old holder has to be refused, whatever `status` says.
REFUSED = "refused"
# The event does not change who may use the grant.
SAME = "same"

ROWS = {
    "Vote": Row(World.vote, REFUSED, REFUSED, SAME, SAME),
    "Machine": Row(World.machine, REFUSED, REFUSED, "still opens the services of ourclub"),
    "ClaimedName": Row(World.claimed_name, "claimed name nas.ourclub", "nas.ourclub", "nas.ourclub"),
    "OwnedName": Row(World.owned_name, "owned name shop.ourclub", "shop.ourclub", SAME, SAME),
    "Service": Row(World.service, "service photos.ourclub", "photos.ourclub", "photos.ourclub does not lead to this machine"),
    "Agent": Row(World.agent, "agent helper.ourclub", "helper.ourclub", "helper.ourclub"),
    "Gateway": Row(World.gateway, REFUSED, REFUSED, "the gateway eve.example has a new key"),
    "PublicService": Row(World.public_service, "service wiki.ourclub", "wiki.ourclub", "the service wiki.ourclub"),
    "AgentTasks": Row(World.agent_tasks, REFUSED, REFUSED, SAME, SAME),
    "Pass": Row(World.a_pass, REFUSED, REFUSED, SAME, SAME),
    "Secret": Row(World.secret, "claimed name nas.ourclub", "nas.ourclub", "the update secret "),
    "PlayerPassword": Row(World.player_password, SAME, SAME, "the password for music players"),
}


def signs_for_lea(world, home):
    seat = next(seat for seat in world.ann.json("page", "participants", CLUB) if seat["name"] == "lea")
    return seat["voting_node"] == home.json("peers")["node"]


# Only the lender can end this grant, and it changes whose machines a seal needs. So it has a club of its own.
ORPHANED = "a machine that no member has any more signs for 1 lent seat"
SEAT_ROWS = {"BorrowedSeats": Row(signs_for_lea, ORPHANED, ORPHANED, ORPHANED)}


class BorrowedSeats(lab.Test):
    """Lea has lent her seat to Eve. Ann has the other votes that a change of members needs."""

    row = SEAT_ROWS["BorrowedSeats"]

    def setUp(self):
        self.ann, self.eve, self.lea, self.new = lab.Home("ann"), lab.Home("eve"), lab.Home("lea"), lab.Home("new", serve=None)
        self.addCleanup(lambda: [home.stop() for home in (self.ann, self.eve, self.lea, self.new) if home.daemon and home.daemon.poll() is None])
        lab.Club(CLUB, self.ann, self.eve, self.lea)
        self.ann.run("propose", CLUB, "participant", "power", "ann=8")
        self.approve(self.eve, self.lea)

        lab.wait_for(lambda: works(self.lea, "delegate", CLUB, "--to", "eve", "--seat"), "the loan")
        lab.wait_for(lambda: self.row.use(self, self.eve), "eve to use the seat")

    def approve(self, *voters):
        lab.wait_for(lambda: self.ann.json("proposals", CLUB)["operations"], "the proposal")

        def is_final():
            rows = self.ann.json("proposals", CLUB)["operations"]
            for row, home in itertools.product(rows, voters):
                works(home, "vote", CLUB, row["id"])
            return not rows

        lab.wait_for(is_final, "the change to become final", pause=0.5)

    def assert_named_until_it_moves(self, event):
        lab.wait_for(lambda: getattr(self.row, event) in notices(self.ann), "ann's notice")
        lab.wait_for(lambda: "your seat in ourclub is still lent" in notices(self.lea), "lea's notice")
        self.lea.run("delegate", CLUB, "--back")
        lab.wait_for(lambda: self.row.use(self, self.lea) and ORPHANED not in notices(self.ann), "the seat's return")

    def test_a_removal(self):
        self.assertIn("borrowed_seats", [row["kind"] for row in self.ann.json("people", "show", "eve")["grants"]])
        self.ann.run("people", "remove", "eve", "--yes")
        lab.wait_for(lambda: "1 borrowed seat" in says(self.lea, "proposals", CLUB), "the voters' note")
        self.approve(self.lea)
        self.assert_named_until_it_moves("removal")

    def test_a_replacement(self):
        [stolen] = [row["name"] for club in self.eve.json("machines") for row in club["machines"]]
        self.new.start()
        self.new.run("join", self.ann.run("page", "invite", CLUB), "--recover", input=self.eve.run("key", "code"))
        self.new.run("key", "replace", "--yes", "--stolen", stolen)
        self.approve(self.ann)
        self.assert_named_until_it_moves("replacement")

    def test_a_restore(self):
        self.eve.run("backup", self.new.folder / "backup", "--keys")
        self.eve.stop()
        self.assertNotIn("lea", says(self.new, "restore", "backup"))
        self.new.start()
        self.new.run("connect", self.ann.ipv4, check=False)
        lab.wait_for(lambda: works(self.new, "host", CLUB, "--old-node-lost"), "the new machine to seal")
        self.assert_named_until_it_moves("restore")

    def test_a_copy(self):
        self.eve.stop()
        subprocess.run(["cp", "-a", self.eve.folder / ".config", self.eve.folder / ".local", self.new.folder], check=True)
        self.assertIn(self.row.copy, notices(self.new))
        self.new.start()
        self.new.run("machines", "--old-machine", "gone")
        lab.wait_for(lambda: self.row.use(self, self.new), "the copy to use the seat")


class Kinds(lab.Test):
    def test_every_kind_of_grant_has_a_row(self):
        source = (nodes.ROOT / "src/api/grants.rs").read_text()
        variants = re.search(r"^pub enum GrantedRight \{$(.*?)^\}", source, re.M | re.S)[1]
        self.assertEqual(re.findall(r"^    ([A-Z]\w*)", variants, re.M), [*ROWS, *SEAT_ROWS])


class Event(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.world = World()
        cls.addClassCleanup(cls.world.close)
        cls.ann, cls.eve = cls.world.ann, cls.world.eve

    def assert_refused_or_named(self, event, reader):
        """Eve's old machine tries each grant. `reader` has the status."""

        def is_settled(row, words):
            return (words != REFUSED and words in notices(reader)) or not row.use(self.world, self.eve)

        for kind, row in ROWS.items():
            words = getattr(row, event)
            if words != SAME:
                with self.subTest(kind):
                    self.assertTrue(nodes.poll(lambda row=row, words=words: is_settled(row, words), 15), notices(reader))

    def assert_refused(self, event):
        for kind, row in ROWS.items():
            if getattr(row, event) != SAME:
                with self.subTest(kind):
                    lab.wait_for(lambda row=row: not row.use(self.world, self.eve), "the refusal")

    def assert_usable(self, home):
        for kind, row in ROWS.items():
            with self.subTest(kind):
                lab.wait_for(lambda row=row: row.use(self.world, home), f"the use by {home.name}")


class Removal(Event):
    def test_the_list_has_every_kind(self):
        rows = self.ann.json("people", "show", "eve")["grants"] + self.eve.json("people", "show", "eve")["grants"]
        self.assertEqual({row["kind"].title().replace("_", "") for row in rows}, set(ROWS))
        self.assertEqual([row for row in rows if not row["is_sure"] and row["kind"] != "gateway"], [])

    def test_the_console_shows_the_list(self):
        ann = Person(self.ann, width=390)
        ann.go("page?id=ourclub&show=people")
        ann.click("Actions for eve")
        ann.click("What eve holds")
        ann.sees("the claimed name nas.ourclub", "access to films.ourclub for the gateway eve.example")
        self.assertEqual(ann.faults(), [])
        ann.leave()

    def test_the_voters_see_what_she_holds(self):
        self.ann.run("people", "remove", "eve", "--keep-grants")
        ben = self.world.ben
        for words in ("claimed name nas.ourclub", "owned name shop.ourclub", "service photos.ourclub", "agent helper.ourclub"):
            lab.wait_for(lambda words=words: words in says(ben, "inbox"), words)
        self.assertIn("is still a member", says(self.ann, "people", "end", "eve"))

    def test_she_is_refused_or_named(self):
        self.world.approve_all(self.eve)
        self.assert_refused_or_named("removal", self.ann)

    def test_an_old_command_does_not_admit_her_gateway_again(self):
        self.world.share_films(self.eve)
        self.assertFalse(self.world.gateway(self.eve))
        self.assertIn("films.ourclub refuses the gateway eve.example", notices(self.ann))
        self.world.share_films()

    def test_the_members_end_the_rest(self):
        ann = Person(self.ann, width=390)
        ann.go("page?id=ourclub&show=people")
        ann.click("End", near="the service photos.ourclub")
        ann.sees("You proposed")
        self.assertEqual(ann.faults(), [])
        ann.leave()

        self.ann.run("people", "end", "eve")
        self.world.approve_all(self.eve)
        self.assert_refused("removal")
        self.assertNotIn("eve", notices(self.ann))

    def test_the_others_keep_their_grants(self):
        world = self.world
        self.assertTrue(world.vote(world.ben) and world.machine(world.ben))
        self.assertTrue(opens_films(self.ann, "ann.example", new_pass(world.ben, "ann.example")))


class Offer(lab.Test):
    """A removal that ends the member's own grants, and no others."""

    def test_only_her_own_grants_end_and_only_after_the_removal(self):
        world = World()
        self.addCleanup(world.close)
        ann, eve = world.ann, world.eve

        # Zoe's gateway was admitted before Eve named that machine as her own.
        zoe = world.zoe.json("peers")["node"]
        ann.run("share", "9000", "--at", f"films.{CLUB}", "--gateway", f"zoe.example={zoe}")
        eve.run("host", CLUB, "--node", zoe)
        lab.wait_for(lambda: zoe in says(ann, "people", "show", "eve", "--json"), "eve's new presence")

        ann.run("people", "remove", "eve")
        ann.run("status", check=False)
        [removal] = ann.json("proposals", CLUB)["operations"]
        for home in world.ben, world.dan:
            lab.wait_for(lambda home=home: works(home, "vote", CLUB, removal["id"]), f"{home.name}'s vote")
        lab.wait_for(lambda: ann.json("page", "show", CLUB)["entries"] == 2, "the end of her names")
        ann.run("status", check=False)

        left = ann.json("people", "show", "eve")["grants"]
        self.assertEqual([(row["kind"], row["is_sure"]) for row in left], [("gateway", False)])
        self.assertIn("gateway zoe.example (unsure whose it is)", notices(ann))
        self.assertIn("so it stays", says(ann, "people", "end", "eve"))
        ann.run("people", "end", "eve", f"films.{CLUB}")
        self.assertEqual(ann.json("people", "show", "eve")["grants"], [])


class Renewal(Event):
    """Ann and Ben renew the club without Dan and Eve. Eve follows the new page, so that her names still lead to her machine."""

    def test_she_is_refused_or_named_as_after_a_removal(self):
        world = self.world
        world.dan.stop()
        new = self.ann.json("page", "renew", CLUB, "--without", "dan", "--without", "eve")["page_id"]
        for home in world.ben, self.eve, world.zoe:
            lab.wait_for(lambda home=home: works(home, "page", "switch", CLUB, new, "--yes", "--replace"), f"{home.name}'s switch")
        world.voters = self.ann, world.ben

        self.assert_refused_or_named("removal", self.ann)
        rows = self.ann.json("people", "show", "eve")["grants"]
        self.assertEqual([row for row in rows if not row["is_sure"]], [])

    def test_the_others_keep_their_grants(self):
        world = self.world
        self.assertTrue(world.vote(world.ben) and world.machine(world.ben))
        self.assertTrue(opens_films(self.ann, "ann.example", new_pass(world.ben, "ann.example")))

    def test_the_members_end_the_rest(self):
        self.world.share_films()
        self.ann.run("people", "end", "eve")
        self.world.approve_all(self.eve)
        self.assertEqual(self.ann.json("people", "show", "eve")["grants"], [])
        self.assertNotIn("eve", notices(self.ann))


class Restore(Event):
    def test_the_old_machine_is_refused_or_named(self):
        new = type(self).new = self.world.new_machine()
        self.eve.run("backup", new.folder / "backup", "--keys")
        self.assertIn("the service wiki.ourclub", says(new, "restore", "backup"))
        new.start()
        new.run("connect", self.ann.ipv4, check=False)
        # The old machine stays on, so it signs the move.
        new.run("host", CLUB)
        node = new.json("peers")["node"]
        lab.wait_for(lambda: node in [seat["voting_node"] for seat in self.ann.json("page", "participants", CLUB)], "the new machine to seal")
        self.world.approve_all(new)
        self.assert_refused_or_named("restore", new)
        # Either machine may receive the next message, so the agent has to be named in any case.
        self.assertIn("Both machines have the keys of helper.ourclub", notices(new))

    def test_the_other_side_learns_that_its_grant_no_longer_fits(self):
        if command := re.search(r"`djdns (machines remove .*?)`", notices(self.new)):
            self.new.run(*command[1].split())
        lab.wait_for(lambda: "refuses the gateway eve.example" in notices(self.ann), "ann's notice")
        self.assertFalse(self.world.gateway(self.eve))

    def test_what_is_closed_is_named_until_it_is_confirmed(self):
        self.assertIn("the service wiki.ourclub", notices(self.new))
        self.new.run("repair", "--reopen", "--yes")
        self.assertNotIn("stay closed", notices(self.new))

    def test_the_new_machine_can_use_every_grant(self):
        self.eve.stop()
        self.world.share_films(self.new)
        for command in re.findall(r"`djdns ((?:share|name claim) .*?)`", notices(self.new)):
            self.new.run(*command.split())
        self.world.approve_all(self.new)
        self.assert_usable(self.new)


class Copy(Event):
    def test_the_old_machine_is_refused_or_named(self):
        new = type(self).new = self.world.new_machine()
        self.eve.stop()
        subprocess.run(["cp", "-a", self.eve.folder / ".config", self.eve.folder / ".local", new.folder], check=True)
        self.eve.start()
        self.assert_refused_or_named("copy", new)

    def test_the_copy_can_use_every_grant(self):
        self.eve.stop()
        self.new.start()
        self.new.run("machines", "--old-machine", "gone")
        self.assert_usable(self.new)


class Replacement(Event):
    """Eve's machine is stolen, and stays on."""

    def test_the_stolen_machine_is_refused_or_named(self):
        new = type(self).new = self.world.new_machine("eve")
        [stolen] = [row["name"] for club in self.eve.json("machines") for row in club["machines"]]
        new.start()
        new.run("join", self.ann.run("page", "invite", CLUB), "--recover", input=self.eve.run("key", "code"))
        new.run("key", "replace", "--yes", "--stolen", stolen)

        lab.wait_for(lambda: self.ann.json("people")["proposals"], "the proposal")
        self.world.approve_all(new, self.eve)
        self.assert_refused_or_named("replacement", new)

    def test_in_the_end_it_can_do_nothing(self):
        def is_settled():
            works(self.new, "key", "replace", "--resume", "--yes")
            for request in self.ann.json("requests", CLUB)["petitions"]:
                works(self.ann, "propose", CLUB, "--from-request", request["id"])
            self.world.approve_all(self.new, self.eve)
            return "can still" not in notices(self.new)

        lab.wait_for(is_settled, "the end of the old grants")
        self.assert_refused("replacement")

    def test_the_new_machine_can_use_every_grant(self):
        new = self.new
        self.world.share_films(new)
        self.ann.run("agent", "restrict", "worker", "--only-from", self.world.key(new))
        self.world.publish(new)
        self.world.approve_all(new)

        # Secrets do not move: the new machine has its own.
        self.world.note_secrets(new)
        self.assert_usable(new)


lab.main()
