"""A home folder that was copied to another machine: the question about the old machine, and both answers (S5)."""

import subprocess
import time

import lab
from people import Person

QUESTION = "Is the old machine gone?"
DATA = ".local/share/djdns"


def notices(home):
    return "\n".join(home.json("status", check=False)["notices"])


def node_key(home):
    return (home.folder / DATA / "node.key").read_text()


def is_final(home, label):
    return ": final" in home.run("explain", f"{label}.ourclub", check=False)


def machines(home):
    """For each of the member's machines, whether it is this machine, and whether it seals."""
    return {(one["this_machine"], one["seals"]) for one in home.json("machines", "ourclub")[0]["machines"]}


class CopiedHome(lab.Test):
    def setUp(self):
        self.old, self.ben = lab.Home("cleo"), lab.Home("ben")
        self.club = lab.Club("ourclub", self.old, self.ben)
        self.old.run("name", "claim", "--page", "homelab")
        self.club.change("set", "www", "A", "192.0.2.1")
        lab.wait_for(lambda: self.old.json("page", "show", "ourclub")["open_operations"] == 0, "the seal")
        self.old.stop()

        self.new = lab.Home("new", serve=None)
        subprocess.run(["cp", "-a", self.old.folder / ".config", self.old.folder / ".local", self.new.folder], check=True)

    def start_new(self):
        self.new.run("serve", "--background")
        self.addCleanup(self.new.run, "serve", "--stop", check=False)

    def test_the_copy_keeps_its_key_if_the_old_machine_is_gone(self):
        self.assertIn(QUESTION, notices(self.new))
        self.start_new()
        lab.wait_for(lambda: "ourclub. may be" not in notices(self.new) and self.new.json("peers")["peers"], "the copy to meet ben")
        self.assertIn(QUESTION, notices(self.new), "neither a restart nor a peer answers")

        self.new.run("machines", "--old-machine", "gone")
        self.assertNotIn(QUESTION, notices(self.new))
        self.assertEqual(node_key(self.new), node_key(self.old))
        self.assertEqual(self.new.execute("djdns", "machines", "--old-machine", "stays", check=False).returncode, 1)

        (self.old.folder / DATA / "node.key").chmod(0o400)
        self.assertNotIn(QUESTION, notices(self.old), "new permissions are no copy")

    def test_the_copy_becomes_a_further_machine_if_the_old_one_stays(self):
        self.start_new()
        self.assertEqual(node_key(self.new), node_key(self.old))

        self.new.run("machines", "--old-machine", "stays")
        self.assertNotEqual(node_key(self.new), node_key(self.old))
        self.assertNotRegex(notices(self.new), "copy|node.key|homelab")

        self.old.start()
        lab.wait_for(lambda: machines(self.old) == {(True, True), (False, False)}, "both machines")
        self.club.approve(self.new.run("set", "--page", "ourclub", "new", "A", "192.0.2.2", "-q"))
        lab.wait_for(lambda: self.new.json("page", "show", "ourclub")["open_operations"] == 0, "a seal by the old machine")

    def test_a_repaired_node_key_is_no_copy(self):
        self.old.run("backup", "--keys", "backup")
        (self.old.folder / DATA / "node.key").write_text("damage")

        self.old.run("repair", "--from", "backup")
        self.assertEqual(node_key(self.old), node_key(self.new))
        self.assertNotIn(QUESTION, notices(self.old))

    def test_the_answer_needs_no_daemon(self):
        self.new.run("machines", "--old-machine", "stays")
        self.assertNotEqual(node_key(self.new), node_key(self.old))
        self.assertEqual(machines(self.new), {(True, False), (False, True)})
        self.assertNotIn("copy", notices(self.new))


class SoleSealer(lab.Test):
    """The copy of a machine that seals alone can fork the page."""

    def setUp(self):
        self.old, self.reader = lab.Home("ann"), lab.Home("zoe")
        self.club = lab.Club("ourclub", self.old)
        self.club.follow(self.reader)
        self.club.change("set", "www", "A", "192.0.2.1")
        lab.wait_for(lambda: is_final(self.reader, "www"), "the seal")
        self.old.stop()

    def start_copy(self):
        self.new = lab.Home("new", serve=None)
        subprocess.run(["cp", "-a", self.old.folder / ".config", self.old.folder / ".local", self.new.folder], check=True)
        self.new.run("serve", "--background")
        self.addCleanup(self.new.run, "serve", "--stop", check=False)
        lab.wait_for(lambda: "may be behind" not in notices(self.new) and self.new.json("peers")["peers"], "the copy to meet zoe")

    def assert_seals(self, home):
        home.run("set", "printer.ourclub", "192.0.2.3")
        lab.wait_for(lambda: is_final(self.reader, "printer"), "the seal")

    def test_the_copy_waits_for_the_answer(self):
        self.start_copy()
        refused = self.new.execute("djdns", "set", "printer.ourclub", "192.0.2.3", check=False)
        self.assertEqual(refused.returncode, 1)
        self.assertIn(QUESTION, refused.stderr)
        self.assertIn("signs nothing for ourclub", notices(self.new))
        problems = [(row["code"], row["severity"]) for row in self.new.json("status", check=False)["problems"]]
        self.assertEqual(problems.count(("copied-home", "error")), 1, problems)

        watch = "watch", "--once", "--no-desktop", "--json"
        self.assertIn('"kind":"copy"', self.new.run(*watch))
        self.assertNotIn('"kind":"copy"', self.new.run(*watch))

        # A presence is taken, and would be sealed within a second.
        height = self.new.json("page", "show", "ourclub")["height"]
        self.new.run("host", "ourclub", "--name", "Annie")
        time.sleep(3)
        self.assertEqual(self.new.json("page", "show", "ourclub")["height"], height)

        self.new.run("machines", "--old-machine", "gone")
        lab.wait_for(lambda: self.new.json("page", "show", "ourclub")["height"] > height, "the seal that has waited")
        self.assert_seals(self.new)

    def test_the_console_takes_the_answer(self):
        self.start_copy()
        ann = Person(self.new)
        self.addCleanup(ann.leave)
        ann.sees(QUESTION, "signs nothing for ourclub")
        ann.click("The old machine is gone for good")
        ann.click("Yes, go on")
        ann.sees("This machine takes the place of the old machine")
        self.assert_seals(self.new)

    def test_a_confirmed_page_needs_no_answer(self):
        self.start_copy()
        self.assertTrue(self.new.json("page", "confirm", "ourclub")["was_waiting"])
        self.new.run("serve", "--restart")
        self.assertIn(QUESTION, notices(self.new))
        self.assertNotIn("signs nothing", notices(self.new))
        self.assert_seals(self.new)

    def test_a_container_that_restarts_is_no_copy(self):
        # An entry point often gives the volume to the container's user at each start.
        subprocess.run(["chown", "-R", "--reference", self.old.folder / DATA, self.old.folder / DATA], check=True)
        self.old.start()
        self.assertNotIn(QUESTION, notices(self.old))
        lab.wait_for(lambda: "may be behind" not in notices(self.old), "the machine to meet zoe")
        self.assert_seals(self.old)


lab.main()
