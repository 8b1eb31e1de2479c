"""What tasks may do: the options, agents of older versions, and ordinary programs."""

import hashlib
import json
import socket

import lab
from machine import Machine, older_kernel

CHANGES = """set -e
cd {folder}
echo one > new && chmod 640 new && mv new newer && ln -s newer link && ln newer hard
mkdir -p deep/er && echo two > deep/er/file && truncate -s 1 deep/er/file && cp -a deep copy
cat link copy/er/file; ls | grep -c newer; stat -c %a newer copy
rm -r newer link hard deep copy
"""


class Permissions(lab.Test):
    @classmethod
    def setUpClass(cls):
        # Debian 12's kernel, on which the supervisor does the most.
        cls.ann = Machine("ann", **older_kernel(LANDLOCK="2"))
        cls.model, cls.cache = cls.ann.write("models/steel", "hard"), cls.ann.write("cache/README", "").parent

    def can(self, agent, command):
        return self.ann.succeeds(agent, f"if ({command}) > /dev/null; then echo yes; fi") == "yes"

    def test_allowed_paths_are_readable_or_writable(self):
        self.ann.interpreter("shell", "sh")
        self.assertFalse(self.can("shell", f"cat {self.model}"))
        shown = self.ann.run("agent", "restrict", "shell", "--allow-read", "models", "--allow-write", "cache")
        self.assertIn(f"the program's file, {self.model.parent}\n", shown)
        self.assertTrue(self.can("shell", f"cat {self.model}"))
        self.assertFalse(self.can("shell", f"touch {self.model}"))
        self.assertEqual(self.ann.succeeds("shell", CHANGES.format(folder=self.cache)).split()[:2], ["one", "t1"])
        self.assertFalse(self.can("shell", f"rm -r {self.cache}"))

    def test_restrict_changes_only_what_it_names(self):
        def check(options, **changed):
            expected.update(changed)
            self.assertEqual(self.ann.json("agent", "restrict", "sum", *options), expected, options)

        self.ann.agent("sum", "/bin/cat")
        expected = self.ann.json("agent", "show", "sum")
        gone = self.ann.write("gone/README", "").parent
        check(["--no-network"], no_network=True, allow_ports=[])
        check(["--allow-port", 11434], allow_ports=[11434])
        check(["--allow-read", gone], allow_read=[str(gone)])
        self.ann.execute("rm", "-r", gone)
        check(["--only-from", "anyone"], only_from=["anyone"])
        check(["--allow-write", self.cache], allow_write=[str(self.cache)])
        check([])
        check(["--allow-read", self.model], allow_read=[str(self.model)])
        check(["--no-allow-write"], allow_write=[])
        check(["--network"], no_network=False)
        check(["--no-allow-read"], allow_read=[])
        check(["--no-allow-port"], allow_ports=[])

    def test_keys_and_missing_paths_cannot_be_allowed(self):
        for path, error in [(self.ann.data, "has keys or data"), (".config/djdns/keys", "has keys or data"), ("absent", "absent")]:
            done = self.ann.execute("djdns", "agent", "restrict", "shell", "--allow-read", path, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(error, done.stderr)
        self.assertIn("cannot write", self.ann.execute("djdns", "agent", "restrict", "shell", "--allow-write", "/usr", check=False).stderr)

    def test_a_unix_socket_needs_a_writable_folder(self):
        self.ann.interpreter("writer", "/usr/bin/python3", "--allow-write", "cache")
        self.ann.interpreter("other", "/usr/bin/python3", "--network")
        script = f"import socket\ntry: socket.socket(socket.AF_UNIX).connect('{self.cache}/database')\nexcept PermissionError: print('no')"
        with socket.socket(socket.AF_UNIX) as database:
            database.bind(str(self.cache / "database"))
            database.listen()
            (self.cache / "database").chmod(0o777)
            self.assertEqual([self.ann.succeeds(agent, script) for agent in ("writer", "other")], ["", "no"])

    def test_ordinary_runtimes_work(self):
        self.ann.agent("runtimes", self.ann.install("runtimes.sh"), "--network")
        for runtime in "make", "python", "node", "java":
            self.assertEqual(self.ann.succeeds("runtimes", runtime), f"{runtime} works")

    def test_an_agent_of_0_2_waits_for_its_owner(self):
        ann = self.ann
        ann.agent("intruder", ann.install("forbidden.py"))
        ann.stop()
        forget_policies(ann.data / "agents")
        (ann.data / "format").unlink()
        ann.start()
        self.assertIn("until its owner chooses", ann.ask("shell", "true"))
        self.assertIn("no longer work for strangers", ann.run("status"))
        ann.stop()
        ann.start()
        status = ann.run("status")
        self.assertNotIn("no longer work for strangers", status)
        self.assertIn("run no tasks until you choose", status)

        ann.run("agent", "restrict", "runtimes", "--network")
        self.assertEqual(ann.succeeds("runtimes", "python"), "python works")
        for agent in "shell", "intruder":
            ann.run("agent", "restrict", agent, "--allow-write", "/", "--network")
        self.assertTrue(self.can("shell", f"cat {self.model} && echo more >> {self.model} && ls / /sys /var /dev/shm"))
        # Both folders have the keys or the data directory below them.
        for folder in ann.folder, ann.data.parent:
            self.assertEqual(ann.succeeds("shell", "umask 027\n" + CHANGES.format(folder=folder)).split(), ["one", "t1", "640", "750"])
        self.assertEqual(json.loads(ann.succeeds("intruder", ann.target()))["succeeded"], [])
        ann.run("agent", "restrict", "shell", "--no-allow-write")
        self.assertFalse(self.can("shell", f"cat {self.model}"))

    def test_an_agent_of_0_10_loses_the_network(self):
        dan = Machine("dan")
        dan.agent("echo", "/bin/cat", "--allow-read", "/var/log", "--only-from", "anyone")
        chosen = dan.json("agent", "show", "echo")
        dan.stop()
        # The policy had the field `is_offline` in place of `has_network` and `ports`, and lacked the last field.
        content = (dan.data / "agents").read_bytes()[40:]
        before, policy = content.split(b"\x99\x91\xa8/var/log\x90\xc2\x90")
        write_framed(dan.data / "agents", b"djdnsag1", before + b"\x97\x91\xa8/var/log\x90\xc2" + policy[:-1])
        write_framed(dan.data / "format", b"djdnsfo1", b"10\n")
        dan.start()
        self.assertEqual((dan.json("agent", "show", "echo"), chosen["no_network"]), (chosen, True))
        self.assertRegex(dan.run("status"), r"(?s)only what you allow them: echo.*--network")
        dan.run("agent", "restrict", "echo", "--network")
        dan.stop()
        (dan.data / "format").unlink()
        dan.start()
        self.assertNotIn("only what you allow", dan.run("status"))
        self.assertFalse(dan.json("agent", "show", "echo")["no_network"])
        dan.stop()

    def test_an_agent_is_closed_on_a_full_disk(self):
        cleo = Machine("cleo")
        cleo.stop()
        cleo.execute("mount", "-t", "tmpfs", "-o", f"size=8M,uid={cleo.data.stat().st_uid}", "none", cleo.data, user="root")
        cleo.start()
        for name in "echo", "other":
            cleo.agent(name, "/bin/cat", "--only-from", "anyone")
        key = cleo.json("agent", "list")[0]["agent"]
        cleo.execute("dd", "if=/dev/zero", f"of={cleo.data}/filler", check=False)
        cleo.run("agent", "restrict", "echo", "--only-from", key)
        cleo.run("agent", "remove", "other", "--yes")
        cleo.stop()
        self.assertEqual([agent["name"] for agent in cleo.json("agent", "list")], ["echo"])
        self.assertEqual(cleo.json("agent", "show", "echo")["only_from"], [key])

    def test_an_older_backup_is_migrated_by_restore_and_repair(self):
        ben = Machine("ben")
        ben.run("page", "create", "notes", "--participant", "ben")
        ben.agent("echo", "/bin/cat")
        ben.stop()
        forget_policies(ben.data / "agents")
        (ben.data / "format").unlink()
        ben.run("backup", "--keys", "old.backup")

        def is_paused(*options):
            return ben.json(*options, "agent", "show", "echo")["paused"]

        ben.run("--data-dir", "restored", "restore", "old.backup", "--yes")
        self.assertTrue(is_paused("--data-dir", "restored"))

        ben.run("agent", "restrict", "echo")
        self.assertFalse(is_paused())
        (ben.data / "agents").unlink()
        ben.run("repair", "--from", "old.backup", "--yes")
        self.assertTrue(is_paused())

        write_framed(ben.data / "format", b"djdnsfo1", b"12\n")
        self.assertIn("only a newer djdns", ben.execute("djdns", "serve", check=False).stderr)


def write_framed(path, magic, content):
    path.write_bytes(magic + hashlib.sha256(content).digest() + content)


def forget_policies(path):
    """Rewrites the file `agents` as 0.2 wrote it: the array of agents alone, and not in a pair with the map of policies."""
    stored = path.read_bytes()
    magic, content = stored[:8], stored[40:]
    assert hashlib.sha256(content).digest() == stored[8:40]
    # The map has fewer than 16 entries, and its keys have 32 bytes.
    count = content.count(b"/.config/djdns/keys")
    content = content[1 : content.rindex(bytes([0x80 + count, 0xC4, 32]))]
    write_framed(path, magic, content)


lab.main()
