"""A task tries each forbidden thing on the test's own daemon: as a user and as root, and with each level of Landlock."""

import json
import socket

import lab
from machine import Machine, older_kernel

ABSTRACT = "test-of-agents"


def attempts(machine, *options, folder="agent", secrets=(), has_victim=True, name="intruder"):
    """The outcomes of forbidden.py as a task."""
    machine.agent(name, machine.install("forbidden.py", folder), "--network", *options)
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
        self.assertNotIn("cannot confine", ann.run("status"))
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
                self.assertNotIn("cannot confine", machine.run("status"))
                machine.stop()

    def test_keys_in_an_allowed_folder_stay_hidden(self):
        ben = Machine("ben")
        ben.run("backup", "--keys", "djdns.backup")
        ben.write("copies/README", "")
        ben.run("key", "export", "ben", "-o", "copies/ben.key")
        ben.run("--data-dir", ben.folder / "nodes/second", "page", "create", "second", "--participant", "ben")
        # Only the command that creates the agent knows this directory.
        ben.environment["DJDNS_KEYS"] = str(ben.folder / "elsewhere")
        strays = [ben.write("elsewhere/people", ""), *(ben.folder / it for it in ("djdns.backup", "copies/ben.key", "nodes/second/node.key"))]
        self.assertTrue(all(path.exists() for path in strays))
        self.assertAllRefused(attempts(ben, "--allow-read", ben.folder, secrets=strays, has_victim=False))
        self.assertAllRefused(attempts(ben, "--allow-write", ben.folder, secrets=strays, has_victim=False, name="writer"))
        ben.stop()

    def test_a_file_beside_the_program_has_to_be_allowed(self):
        cleo = Machine("cleo")
        model, code = cleo.write("Documents/model", "steel"), cleo.write("Documents/recovery code", "secret")
        cleo.agent("show", cleo.write("Documents/show.sh", '#!/bin/sh\nread -r path\ncat "$path"\n', 0o755))
        self.assertIn("the program's file", cleo.run("agent", "show", "show"))
        said = cleo.ask("show", f"{model}\n")
        self.assertIn("--allow-read", said)
        self.assertNotIn("Documents", said)
        self.assertIn(f"--allow-read {model}", cleo.run("agent", "tasks"))

        cleo.run("agent", "restrict", "show", "--allow-read", model)
        self.assertEqual(cleo.succeeds("show", f"{model}\n"), "steel")
        self.assertIn("exit status 1", cleo.ask("show", f"{code}\n"))
        cleo.run("agent", "restrict", "show", "--allow-read", model.parent)
        self.assertNotIn("--allow-read", cleo.ask("show", "absent\n"))
        cleo.stop()

    def test_a_kernel_without_the_means_runs_no_task(self):
        machine = Machine("bare")
        machine.agent("cat", "/bin/cat")
        for environment, cause in (({"LANDLOCK": "0"}, "no Landlock"), ({"FORBIDDEN": "listener"}, "cannot supervise"),
                                   ({"FORBIDDEN": "seccomp"}, "seccomp filters")):
            with self.subTest(cause):
                machine.stop()
                machine.environment.pop("LANDLOCK", None)
                machine.environment |= older_kernel(**environment)
                machine.start()
                self.assertIn("cannot confine", machine.ask("cat", "hello"))
                self.assertIn(cause, " ".join(machine.json("status")["notices"]))
                refused = machine.execute("djdns", "agent", "new", "other", "--capability", "work", "--run", "/bin/cat", check=False)
                self.assertIn(cause, refused.stderr)
                self.assertNotIn("other", machine.run("agent", "list"))
        machine.stop()


lab.main()
