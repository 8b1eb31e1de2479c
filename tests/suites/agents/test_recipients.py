"""Who gets an input. Ann, Ben, Cleo and Dan have a club, which Eve follows. Ann also reads Zoe's page."""

import json
import re

import lab
from machine import Machine

PROGRAM = "/bin/cat"


def received(home):
    return [task for task in home.json("agent", "tasks") if not task["is_given"]]


def ask(home, *options):
    return home.execute("djdns", "agent", "ask", "work", "--input", "-", *options, input="dear diary", check=False)


def find_dans_beacon():
    return re.search(r'DMCT:[^\s"]+/[^\s"]+', ann.run("resolve", "helper.ourclub", "AGENT"))[0]


def call_tool(home, name, **arguments):
    request = {"jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": {"name": name, "arguments": arguments}}
    return json.loads(home.run("mcp", input=json.dumps(request) + "\n"))["result"]


class Recipients(lab.Test):
    @classmethod
    def setUpClass(cls):
        global ann, ben, cleo, dan, eve, zoe, club, shop
        ann, ben, cleo, dan, eve, zoe = (Machine(name) for name in ("ann", "ben", "cleo", "dan", "eve", "zoe"))
        club, shop = lab.Club("ourclub", ann, ben, cleo, dan), lab.Club("zoeshop", zoe)
        club.follow(eve)
        shop.follow(ann)
        zoe.agent("sorter", PROGRAM, "--page", "zoeshop", "--only-from", "anyone")
        lab.wait_for(lambda: ann.json("agent", "find"), "Zoe's agent")

    def approve(self):
        """Waits until the members have approved all open proposals."""

        def is_done():
            proposals = {home: home.json("proposals", "ourclub") for home in club.members if home.daemon and home.daemon.poll() is None}
            for home in ann, ben, cleo:
                for row in proposals[home]["operations"] + proposals[home]["batches"]:
                    home.run("vote", "ourclub", row["id"], "--yes", check=False)
            return not any(rows["operations"] + rows["batches"] for rows in proposals.values())

        lab.wait_for(is_done, "the votes", pause=0.5)

    def test_a_strangers_agent_has_to_be_named(self):
        refused = ask(ann)
        self.assertEqual(refused.returncode, 1)
        self.assertRegex(refused.stderr, r"sorter\.zoeshop\n.*--to")
        self.assertIn("sorter.zoeshop", call_tool(ann, "start_task", capability="work", input="dear diary")["content"][0]["text"])
        self.assertEqual(received(zoe), [])
        self.assertEqual(ask(ann, "--to", "sorter.zoeshop").stdout, "dear diary")
        zoe.run("agent", "tasks", "--clear")

    def test_only_a_members_agent_is_chosen(self):
        dan.agent("helper", PROGRAM, "--page", "ourclub", "--only-from", "anyone")
        self.approve()
        lab.wait_for(lambda: len(ann.json("agent", "find")) == 2, "Dan's agent")
        offers = call_tool(ann, "find_agents")["structuredContent"]["agents"]
        self.assertEqual({offer["name"]: offer["is_trusted"] for offer in offers}, {"helper.ourclub": True, "sorter.zoeshop": False})
        self.assertEqual([ask(ann).stdout for _ in range(6)], ["dear diary"] * 6)
        self.assertEqual(received(zoe), [])

    def test_a_reader_names_the_agent_of_a_club(self):
        lab.wait_for(lambda: eve.json("agent", "find"), "Dan's agent")
        self.assertIn("--to", ask(eve).stderr)
        self.assertEqual(ask(eve, "--to", "helper.ourclub").stdout, "dear diary")

    def test_a_record_does_not_prove_a_members_machine(self):
        key = eve.json("agent", "new", "guest", "--capability", "guest", "--run", PROGRAM, "--only-from", "anyone")["agent"]
        # The record names Dan's machine, which gets the card of Eve's agent with her message.
        eve.run("agent", "send", "helper.ourclub", "hello", "--from", "guest")
        ann.run("set", "--page", "ourclub", "guest", "AGENT", key, find_dans_beacon(), "guest")
        self.approve()
        lab.wait_for(lambda: ann.json("agent", "find", "guest"), "the record")
        done = ann.execute("djdns", "agent", "ask", "guest", "--input", "-", "--within", "20s", input="dear diary", check=False)
        self.assertIn("name it with --to", done.stderr)
        self.assertEqual(received(eve), [])

    def test_a_removal_ends_tasks_in_both_directions(self):
        ann.run("agent", "new", "own", "--page", "ourclub", "--capability", "other", "--run", PROGRAM, "--only-from", dan.json("peers")["node"])
        # This name is not surely Dan's, because Ann proposes it. So it outlasts his removal.
        ann.run("set", "--page", "ourclub", "alias", "AGENT", dan.json("agent", "list")[0]["agent"], find_dans_beacon(), "work")
        self.approve()

        def ask_ann():
            return dan.execute("djdns", "agent", "ask", "other", "--to", "own.ourclub", "--within", "20s", check=False)

        lab.wait_for(lambda: ask_ann().returncode == 0, "Dan's task")

        dan.run("agent", "tasks", "--clear")
        dan.stop()
        waiting = ask(ann, "--to", "helper.ourclub", "--no-wait").stdout.strip()
        ann.run("people", "remove", "dan", "--yes")
        self.approve()
        self.assertIn("former member", ann.execute("djdns", "agent", "result", waiting, check=False).stderr)

        dan.start()
        club.members = ann, ben, cleo
        for options in [], ["--to", "alias.ourclub"]:
            lab.wait_for(lambda options=options: "former member" in ask(ben, "--no-wait", *options).stderr, "the removal at Ben's")
        self.assertIn("only from senders that its owner has chosen", ask_ann().stderr)
        self.assertEqual([task for task in received(dan) if task["state"] == "completed"], [])

    def test_an_agent_that_the_club_has_left_her_can_be_named(self):
        cleo.run("agent", "new", "kept", "--page", "ourclub", "--capability", "kept", "--run", PROGRAM, "--only-from", "anyone")
        self.approve()
        ann.run("people", "remove", "cleo", "--keep-grants", "--yes")
        self.approve()
        lab.wait_for(lambda: not ann.json("agent", "find", "kept")[0]["is_trusted"], "the removal")
        self.assertEqual(ann.run("agent", "ask", "kept", "--to", "kept.ourclub", "--input", "-", input="hello"), "hello")


lab.main()
