"""One vote removes or admits as many members as its author has slots.

With DJDNS_RELEASED=PROGRAM, two of the five machines in the last story have a released version.
"""

import json
import os
import pathlib
import re
import unittest

import lab
import moderated
import people
from moderated import PAGE, did
from towns import Machine, Person, Town

RELEASED = os.environ.get("DJDNS_RELEASED")


def batches(town, machine):
    return machine.json("proposals", town.id)["batches"]


def wait_for_text(read, text):
    return lab.wait_for(lambda: text in (said := read()) and said, repr(text), pause=1)


class Pruning(lab.Test):
    """The tests run in order. One of five delegates has gone with 159 lenders, and each member has 101 slots."""

    @classmethod
    def setUpClass(cls):
        cls.town = Town("pruner", 800, [1] * 5, {"open_operations_max": 101, "seal_interval": 2})
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = cls.town.delegates
        cls.gone = {did(member) for member in cls.town.members if member.delegate is cls.eve}
        cls.eve.machine.stop()
        cls.town.pass_days(40)

    @classmethod
    def tearDownClass(cls):
        cls.town.stop()

    def test_the_warning_names_one_short_command(self):
        wait_for_text(lambda: self.ann.machine.says("status"), f"`djdns people {PAGE} prune`")

    def test_prune_leaves_one_slot_free(self):
        done = self.ann.execute("people", PAGE, "prune", "--json", check=False)
        self.assertEqual(done.returncode, 1)
        pruned = json.loads(done.stdout)
        self.assertEqual(pruned["proposed"], 100)
        self.assertLess(set(pruned["members"]), self.gone)
        self.assertIn("60 more have to wait", done.stderr)
        self.assertIn("open_operations_max=256", done.stderr)

        # A script may repeat the command.
        self.assertIn("take all of your slots, so 60 more have to wait", self.ann.says("people", PAGE, "prune"))
        self.ann.execute("propose", PAGE, "params", "open_operations_max=256", "--no-vote")

    def test_a_voter_reads_all_of_the_batch(self):
        inbox = wait_for_text(lambda: self.ben.says("inbox"), "wants to remove 100 people")
        named = set(re.findall(r"\bpruner\d+\b", inbox))
        self.assertEqual(len(named & {member.name for member in self.town.members if did(member) in self.gone}), 100)

        self.assertIn("These 100 changes take at least 3 minutes. An urgent removal has to wait", inbox)
        self.assertIn("all of them have vanished", inbox)
        self.assertNotIn("Not listed here", inbox)
        self.assertEqual(batches(self.town, self.ben.machine)[0]["states"], [["open", 100]])

    def test_the_console_shows_it_and_prunes_the_rest(self):
        ben = people.Person(self.ben.machine)
        self.addCleanup(ben.leave)
        ben.go("inbox")
        ben.sees("wants to remove 100 people", "take at least 3 minutes", self.eve.name)

        ben.go(f"page?id={self.town.id}&show=people")
        ben.sees("An urgent removal has to wait")
        ben.click("Propose their removal")
        ben.sees("You proposed to remove 160 vanished members", "100 of these removals were open already")
        self.assertEqual(sorted(batch["operations"] for batch in batches(self.town, self.ben.machine)), [60, 100])

    def test_a_second_prune_proposes_nothing_twice(self):
        self.assertIn("the proposed removals of vanished members have your vote", self.ben.says("people", PAGE, "prune"))

        lab.wait_for(lambda: len(batches(self.town, self.cleo.machine)) == 2, "both batches")
        self.assertIn("you approved the proposed removal of 160 vanished members", self.cleo.says("people", PAGE, "prune"))
        self.assertEqual(len(batches(self.town, self.cleo.machine)), 2)

    def test_both_batches_become_final(self):
        for batch in batches(self.town, self.cleo.machine):
            self.town.vote(batch["id"], [self.ann, self.dan])
        self.town.wait_for_members(640)
        self.assertIn("no member has vanished", self.ann.says("people", PAGE, "prune"))

    def test_few_seals_of_many_members_get_a_checkpoint(self):
        checkpoint = self.ann.machine.folder / ".local/share/djdns/pages" / self.town.id / "checkpoint"
        self.ann.machine.stop()
        before = checkpoint.read_bytes() if checkpoint.exists() else b""

        self.ann.machine.start()
        self.assertTrue(checkpoint.exists() and checkpoint.read_bytes() != before)


class EarlyPruning(lab.Test):
    def test_a_machine_without_news_says_so(self):
        town = Town("early", 50, [1] * 5)
        self.addCleanup(town.stop)
        ann, *others = town.delegates
        for delegate in others:
            delegate.machine.stop()
        town.pass_days(40)

        said = ann.says("people", PAGE, "prune")
        self.assertIn("no member has vanished", said)
        self.assertIn("Look again in a few minutes", said)


class UrgentRemoval(lab.Test):
    """The tests run in order. A seal takes an hour, and a batch of 90 removals has a delegate among its lenders."""

    @classmethod
    def setUpClass(cls):
        cls.town = Town("urgent", 500, [2, 2, 1], {"seal_interval": 3600})
        cls.ann, cls.ben, cls.cleo, cls.dan, cls.eve = cls.town.delegates
        cls.voters = [cls.ann, cls.ben, cls.cleo, cls.dan]

        listed = [*cls.town.members[-89:], cls.eve]
        done = cls.ann.execute("people", PAGE, "remove", "--file", "-", "--yes", input="\n".join(map(did, listed)))
        cls.batch = done.stdout.strip()

    @classmethod
    def tearDownClass(cls):
        cls.town.stop()

    def test_a_delegate_cannot_be_hidden_in_a_long_list(self):
        inbox = wait_for_text(lambda: self.cleo.says("inbox"), "wants to remove 90 people")
        self.assertIn(f"90 of them have not vanished: {self.eve.name},", inbox)
        self.assertIn("take at least 3 days", inbox)

    def test_a_removal_waits_for_the_whole_batch(self):
        self.town.vote(self.batch, self.voters[1:])
        said = self.cleo.says("people", PAGE, "remove", "urgent20")
        self.assertIn("only after 90 earlier changes", said)

    def test_taking_votes_back_ends_the_batch(self):
        self.town.vote(self.batch, [self.cleo, self.dan], "--withdraw")
        removal = self.dan.execute("people", PAGE, "remove", "urgent21", "-q").stdout.strip()
        self.town.vote(removal, self.voters[:3])

        self.town.pass_time(3600)
        self.town.wait_for_members(499)
        self.assertNotIn("urgent21", [seat["name"] for seat in self.ann.machine.json("page", "participants", PAGE)])
        self.assertEqual(self.ann.says("inbox").count("djdns retry"), 1)


class MixedBatches(lab.Test):
    """Ann's batches come from a program of her own."""

    def inbox_after(self, name, make_statements):
        town = Town(name, 100, [1, 1])
        self.addCleanup(town.stop)
        ann, ben = town.delegates
        history = town.history

        removals = []
        for member in town.members[-30:]:
            removals.append(history.remove(ann, member, parent=removals[-1].id if removals else None))
        others = make_statements(history, removals[-1], ann, ben)

        batch = history.batch(ann, *removals, *others)
        statements = [*removals, *others, batch, history.ballot(ann, batch)]
        ben.machine.carry(moderated.increment(history, ann.node, town.now(), statements))
        return ben.says("inbox")

    def test_a_change_of_power_comes_before_the_removals(self):
        inbox = self.inbox_after("power", lambda history, last, ann, _: [history.set_power(ann, ann, 900, parent=last.id)])
        self.assertIn("900", inbox)
        self.assertIn("Not listed here", inbox)

    def test_a_foreign_change_hides_no_warning(self):
        inbox = self.inbox_after("foreign", lambda history, last, _, ben: [history.remove(ben, Person("foreign9"), parent=last.id)])
        self.assertIn("31 of them have not vanished", inbox)
        self.assertIn("1 change in this batch came from other members", inbox)


class LongestBatch(lab.Test):
    def test_one_vote_covers_two_thousand_removals(self):
        town = Town("longest", 3000, [3, 2], {"open_operations_max": 2048})
        self.addCleanup(town.stop)
        ann, *_, eve = town.delegates
        listed = town.members[-2000:]
        batch = ann.json("people", PAGE, "remove", "--file", "-", "--yes", input="\n".join(map(did, listed)))["batch"]

        inbox = wait_for_text(lambda: eve.says("inbox"), "wants to remove 2,000 people")
        self.assertLessEqual({member.name for member in listed}, set(re.findall(r"\w+", inbox)))
        self.assertLess(len(eve.machine.says("status")), 5000)

        # The author's ballots and this vote each count on all removals.
        town.vote(batch, [eve])
        lab.wait_for(lambda: batches(town, eve.machine)[0]["approve_least"] == 1200, "both votes on every removal", pause=2)
        self.assertEqual(batches(town, eve.machine)[0]["states"], [["open", 2000]])


class Admitting(lab.Test):
    """The tests run in order. 80 people ask to join, and each member has 71 slots."""

    @classmethod
    def setUpClass(cls):
        cls.town = Town("host", 400, [1, 1], {"open_operations_max": 71})
        cls.ann, cls.ben = cls.town.delegates
        invitation = cls.ann.machine.run("page", "invite", PAGE)

        # A host takes 16 requests from one address.
        cls.visitors = [Machine(cls.town, f"visitors{n}") for n in range(5)]
        for number in range(80):
            guest, machine = Person(f"guest{number}"), cls.visitors[number % 5]
            machine.store_key(guest)
            machine.run("join", invitation, "--replace", "--as", guest.name)

        for delegate in cls.town.delegates:
            lab.wait_for(lambda machine=delegate.machine: len(machine.json("admit", PAGE)["waiting"]) == 80, "the requests", pause=2)
        for machine in cls.visitors:
            machine.stop()

    @classmethod
    def tearDownClass(cls):
        cls.town.stop()

    def test_the_console_fills_the_free_slots(self):
        ann = people.Person(self.ann.machine)
        self.addCleanup(ann.leave)
        ann.go(f"page?id={self.town.id}&show=invite")
        ann.sees("And 16 more requests")
        ann.click("Let these 80 people join")
        ann.sees("You proposed to admit 70 people", "10 more have to wait")

    def test_admit_all_leaves_the_last_slot_free(self):
        self.assertIn("all but 1", self.ann.says("admit", PAGE, "--all"))
        self.assertEqual(self.ann.machine.summary(self.town.id)["open_operations"], 70)

    def test_admit_all_approves_them_and_proposes_the_rest(self):
        wait_for_text(lambda: self.ben.says("inbox"), "wants to admit 70 people")
        admitted = self.ben.machine.json("admit", PAGE, "--all")
        self.assertEqual(len(admitted["admitted"]), 80)

        self.town.vote(admitted["batch"], [self.ann])
        self.town.wait_for_members(480)


@unittest.skipUnless(RELEASED, "DJDNS_RELEASED names no program")
class ReleasedNodes(lab.Test):
    def test_they_vote_on_a_long_batch_and_seal_it(self):
        released = pathlib.Path(RELEASED).resolve()
        town = Town("mixed", 750, [1] * 5, programs=[released, released])
        self.addCleanup(town.stop)
        old, other_old, ann, ben, gone = town.delegates
        gone.machine.stop()
        town.pass_days(40)

        # No seal has its quorum without both released nodes.
        wait_for_text(lambda: ann.machine.says("status"), "prune`")
        self.assertIn("you proposed to remove 150 vanished members", ann.says("people", PAGE, "prune"))
        [batch] = batches(town, ann.machine)

        wait_for_text(lambda: old.says("inbox"), "wants to remove 150 people")
        town.vote(batch["id"], [old, other_old, ben])
        town.wait_for_members(600)

        self.assertEqual(len({machine.json("page", "show", PAGE)["state_root"] for machine in town.running()}), 1)
        old.machine.run("page", "verify", PAGE, "--full", timeout=300)


lab.main()
