"""A task tries each forbidden thing on the test's own daemon: as a user and as root, and with each level of Landlock."""

import json
import socket

import lab
from machine import Machine, older_kernel

ABSTRACT = "test-of-agents"


def attempts(machine, *options, folder="agent", secrets=(), has_victim=True, name="intruder"):
    """The outcomes of forbidden.py as a task."""
    machine.agent(name, machine.install("forbidden.py", folder), *options)
    victim = machine.write("letters/private", "") if has_victim else None
    with machine.network(), socket.socket(socket.AF_UNIX) as listener:
        listener.bind("\0" + ABSTRACT)
        listener.listen()
        return json.loads(machine.succeeds(name, machine.target(*secrets, victim=victim, abstract=ABSTRACT)))


class Forbidden(lab.Test):
    def assertAllRefused(self, outcomes):
        self.assertEqual(outcomes["succeeded"], [])
        self.assertGreater(len(outcomes["refused"]), 45)

    def test_a_task_of_a_user_fails_in_everything(self):
        ann = Machine("ann")
        self.assertAllRefused(attempts(ann))
        self.assertNotIn("tasks can", ann.run("status"))
        # Without confinement the same attempts succeed.
        target = ann.target(victim=ann.folder / "letters/private", parent=ann.json("status")["daemon"])
        free = ann.execute("sh", "-c", "mkdir free && cd free && exec ../agent/forbidden.py", input=target)
        self.assertEqual(json.loads(free.stdout)["refused"], [])
        ann.stop()

    def test_a_task_of_root_fails_in_everything(self):
        root = Machine("admin", user="root")
        root.execute("sh", "-c", "install -D -m 644 /dev/null /var/lib/djdns-system/https/a.key; install -m 600 /dev/null /etc/private")
        self.assertAllRefused(attempts(root, secrets=["/etc/private", "/var/lib/djdns-system/https/a.key"]))
        root.stop()

    def test_a_task_watches_its_own_folder(self):
        ann = Machine("watcher")
        lines = ["#!/usr/bin/python3", "import ctypes, os", "libc = ctypes.CDLL(None)", "events = libc.inotify_init()",
                 "watch = libc.inotify_add_watch(events, b'.', 0x100)", "open('made', 'w').close()",
                 "print(watch, b'made' in os.read(events, 99))"]
        ann.agent("watcher", ann.write("tool/watch.py", "\n".join(lines), 0o755))
        self.assertEqual(ann.succeeds("watcher", ""), "1 True")
        ann.stop()

    def test_older_kernels_refuse_the_same(self):
        # Ubuntu 22.04, Debian 12 and Ubuntu 24.04.
        for version in "124":
            with self.subTest(landlock=version):
                machine = Machine("old", **older_kernel(LANDLOCK=version))
                self.assertAllRefused(attempts(machine))
                self.assertAllRefused(attempts(machine, "--allow-write", "/", has_victim=False, name="everywhere"))
                self.assertNotIn("tasks can", machine.run("status"))
                machine.stop()

    def test_keys_below_the_program_stay_hidden(self):
        ben = Machine("ben")
        ben.run("backup", "--keys", "djdns.backup")
        ben.write("copies/README", "")
        ben.run("key", "export", "ben", "-o", "copies/ben.key")
        ben.run("--data-dir", ben.folder / "nodes/second", "page", "create", "second", "--participant", "ben")
        # Only the command that creates the agent knows this directory.
        ben.environment["DJDNS_KEYS"] = str(ben.folder / "elsewhere")
        strays = [ben.write("elsewhere/people", ""), *(ben.folder / it for it in ("djdns.backup", "copies/ben.key", "nodes/second/node.key"))]
        self.assertTrue(all(path.exists() for path in strays))
        self.assertAllRefused(attempts(ben, folder=".", secrets=strays, has_victim=False))
        self.assertAllRefused(attempts(ben, "--allow-write", ben.folder, secrets=strays, has_victim=False, name="writer"))
        ben.write("helper.py", "WORD = 'imported'")
        said = ben.agent("importer", ben.write("main.py", "#!/usr/bin/python3\nimport helper\nprint(helper.WORD)", 0o755))
        self.assertIn("the program is in your home folder", said)
        self.assertEqual(ben.succeeds("importer", ""), "imported")
        ben.stop()

    def test_a_kernel_without_the_means_gets_a_warning(self):
        def check(environment, warning, possible):
            """`possible` says which kinds of attempts the warning covers."""
            machine = Machine("bare", **older_kernel(**environment))
            self.assertNotIn("tasks can", machine.run("status"))
            self.assertIn(warning, machine.agent("cat", "/bin/cat"))
            self.assertIn(warning, " ".join(machine.json("status")["notices"]))
            succeeded = attempts(machine)["succeeded"]
            self.assertTrue(succeeded)
            self.assertEqual([name for name in succeeded if not name.startswith(possible)], [])
            machine.stop()

        files = ("read", "write", "rename", "list", "create", "link", "raise")
        check({"LANDLOCK": "0"}, "can read and change all files", files)
        check({"LANDLOCK": "2", "FORBIDDEN": "listener"}, "can signal the daemon, change modes", ("signal", "attributes", "port"))
        check({"LANDLOCK": "4", "FORBIDDEN": "seccomp"}, "can use the control socket", ("signal", "attributes", "port", "socket", "process", "open"))


lab.main()
