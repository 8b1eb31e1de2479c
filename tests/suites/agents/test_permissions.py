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
        self.assertIn(f"the program's folder, {self.model.parent}\n", shown)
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
        check(["--no-network"], no_network=True)
        check(["--allow-read", gone], allow_read=[str(gone)])
        self.ann.execute("rm", "-r", gone)
        check(["--only-from", "anyone"], only_from=["anyone"])
        check(["--allow-write", self.cache], allow_write=[str(self.cache)])
        check([])
        check(["--allow-read", self.model], allow_read=[str(self.model)])
        check(["--no-allow-write"], allow_write=[])
        check(["--network"], no_network=False)
        check(["--no-allow-read"], allow_read=[])

    def test_keys_and_missing_paths_cannot_be_allowed(self):
        for path, error in [(self.ann.data, "has keys or data"), (".config/djdns/keys", "has keys or data"), ("absent", "absent")]:
            done = self.ann.execute("djdns", "agent", "restrict", "shell", "--allow-read", path, check=False)
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(error, done.stderr)
        self.assertIn("cannot write", self.ann.execute("djdns", "agent", "restrict", "shell", "--allow-write", "/usr", check=False).stderr)

    def test_the_network_is_open_unless_it_is_denied(self):
        self.ann.interpreter("online", "/usr/bin/python3", "--allow-write", "cache")
        self.ann.interpreter("offline", "/usr/bin/python3", "--no-network")
        other = lab.Home("other", serve=None)
        with other.network():
            # Another machine's port is open even if the daemon has the same number.
            remote = socket.create_server((other.ipv4, 8053))
        with self.ann.network():
            local, database = socket.create_server(("127.0.0.1", 9000)), socket.socket(socket.AF_UNIX)
        database.bind(str(self.cache / "database"))
        database.listen()
        (self.cache / "database").chmod(0o777)
        dns = int(self.ann.json("status")["dns"][0].rpartition(":")[2])
        uses = [
            f"create_connection(('{other.ipv4}', 8053))",
            "create_connection(('127.0.0.1', 9000))",
            f"create_connection(('127.0.0.1', {dns}))",
            f"socket(AF_INET, SOCK_DGRAM).sendto(b'x', ('127.0.0.1', {dns}))",
            f"socket(AF_UNIX).connect('{self.cache}/database')",
        ]
        script = "from socket import *\n" + "".join(f"try: {use}; print('yes')\nexcept PermissionError: print('no')\n" for use in uses)
        with remote, local, database:
            self.assertEqual(self.ann.succeeds("online", script).split(), ["yes"] * 5)
            self.assertEqual(self.ann.succeeds("offline", script).split(), ["no"] * 5)

    def test_ordinary_runtimes_work(self):
        self.ann.agent("runtimes", self.ann.install("runtimes.sh"))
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

        ann.run("agent", "restrict", "runtimes")
        self.assertEqual(ann.succeeds("runtimes", "python"), "python works")
        for agent in "shell", "intruder":
            ann.run("agent", "restrict", agent, "--allow-write", "/")
        self.assertTrue(self.can("shell", f"cat {self.model} && echo more >> {self.model} && ls / /sys /var /dev/shm"))
        # Both folders have the keys or the data directory below them.
        for folder in ann.folder, ann.data.parent:
            self.assertEqual(ann.succeeds("shell", "umask 027\n" + CHANGES.format(folder=folder)).split(), ["one", "t1", "640", "750"])
        self.assertEqual(json.loads(ann.succeeds("intruder", ann.target()))["succeeded"], [])
        ann.run("agent", "restrict", "shell", "--no-allow-write")
        self.assertFalse(self.can("shell", f"cat {self.model}"))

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
        is_paused = lambda *options: ben.json(*options, "agent", "show", "echo")["paused"]
        ben.run("--data-dir", "restored", "restore", "old.backup", "--yes")
        self.assertTrue(is_paused("--data-dir", "restored"))

        ben.run("agent", "restrict", "echo")
        self.assertFalse(is_paused())
        (ben.data / "agents").unlink()
        ben.run("repair", "--from", "old.backup", "--yes")
        self.assertTrue(is_paused())

        number = b"11\n"
        (ben.data / "format").write_bytes(b"djdnsfo1" + hashlib.sha256(number).digest() + number)
        self.assertIn("only a newer djdns", ben.execute("djdns", "serve", check=False).stderr)


def forget_policies(path):
    """Rewrites the file `agents` as 0.2 wrote it: the array of agents alone, and not in a pair with the map of policies."""
    stored = path.read_bytes()
    magic, content = stored[:8], stored[40:]
    assert hashlib.sha256(content).digest() == stored[8:40]
    # The map has fewer than 16 entries, and its keys have 32 bytes.
    count = content.count(b"/.config/djdns/keys")
    content = content[1 : content.rindex(bytes([0x80 + count, 0xC4, 32]))]
    path.write_bytes(magic + hashlib.sha256(content).digest() + content)


lab.main()
