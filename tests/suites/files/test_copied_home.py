"""A home folder that was copied to another machine: the question about the old machine, and both answers (S5)."""

import subprocess

import lab

QUESTION = "Is the old machine gone?"
DATA = ".local/share/djdns"


def notices(home):
    return "\n".join(home.json("status", check=False)["notices"])


def node_key(home):
    return (home.folder / DATA / "node.key").read_text()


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


lab.main()
