"""Limits measure what they say, the giver learns which one ended a task, and the daemon survives each."""

import lab
from machine import Machine

PRELUDE = """import mmap, os, signal, subprocess, threading, time
MIB = 1 << 20
def filled(size): return bytearray(b'x') * size
"""
# Waits for some measurements, however slow the machine is: the parent sleeps once between two of them.
MEASURED = """
def pauses(): return int(open(f'/proc/{os.getppid()}/status').read().split('voluntary_ctxt_switches:')[1].split()[0])
first = pauses()
while pauses() < first + 4: time.sleep(0.05)
print('done')
"""
WAIT = "\ntime.sleep(600)"


class Limits(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = Machine("ann")
        cls.ann.interpreter("small", "/usr/bin/python3", "--memory", "128M", "--max-size", "2M")
        cls.ann.interpreter("large", "/usr/bin/python3")

    def tearDown(self):
        self.assertIsNone(self.ann.daemon.poll())
        self.assertEqual(list(self.ann.data.glob("tasks/*")), [])
        self.assertEqual(self.tasks(), "")

    def tasks(self):
        return self.ann.execute("pgrep", "-a", "-u", self.ann.user, "python|sleep", check=False, user="root").stdout

    def passes(self, script, agent="small"):
        self.assertEqual(self.ann.succeeds(agent, PRELUDE + script + MEASURED), "done")

    def ends(self, script, reason, agent="small"):
        self.assertIn(reason, self.ann.ask(agent, PRELUDE + script))

    def test_pages_that_forks_share_count_once(self):
        self.passes("data = filled(80 * MIB)\nfor _ in range(4):\n    if os.fork() == 0: time.sleep(600)")

    def test_reserved_memory_does_not_count(self):
        self.passes("reserved = mmap.mmap(-1, 2048 * MIB, mmap.MAP_PRIVATE)\n"
                    "for _ in range(300): threading.Thread(target=time.sleep, args=[600], daemon=True).start()")

    def test_every_kind_of_memory_counts(self):
        reason = "used more than 128 MiB of memory"
        self.ends("data = filled(160 * MIB)" + WAIT, reason)
        self.ends("os.fork(); os.fork(); data = filled(40 * MIB)" + WAIT, reason)
        self.ends("shared = mmap.mmap(-1, 160 * MIB)\nfor _ in range(160): shared.write(filled(MIB))" + WAIT, reason)
        self.ends("for _ in range(160): os.write(os.memfd_create('x'), filled(MIB))" + WAIT, reason)

    def test_output_is_limited_in_every_form(self):
        reason = "wrote more than 2 MiB"
        self.assertEqual(len(self.ann.succeeds("small", "print('x' * (2 << 20), end='')")), 2 << 20)
        self.ends("os.execvp('yes', ['yes'])", reason)
        self.ends("print('x' * (2 * MIB))", reason)
        self.ends("for name in 'abc': open(name, 'wb').write(filled(MIB))", reason)
        self.ends("for _ in range(3): os.write(os.open('.', os.O_TMPFILE | os.O_RDWR), filled(MIB))" + WAIT, reason)
        self.ends("os.mkdir('shut', 0o300)\nfor name in 'abc': open('shut/' + name, 'wb').write(filled(MIB))" + WAIT, reason)

    def test_processes_and_threads_are_limited(self):
        self.passes("subprocess.run('for n in $(seq 300); do (true &); done', shell=True)")
        self.ends("os.system('for n in $(seq 300); do sleep 600 & done; wait')", "started more than 256 processes", "large")
        threads = "for _ in range(1100): threading.Thread(target=time.sleep, args=[600]).start()"
        self.ends(threads + WAIT, "started more than 1024 threads", "large")

    def test_deeply_nested_folders_are_removed(self):
        self.ends("for _ in range(30000): os.mkdir('d'); os.chdir('d')" + WAIT, "nested folders too deeply")

    def test_the_error_file_cannot_block_or_leak(self):
        self.ends("os.unlink('.djdns-errors'); os.mkfifo('.djdns-errors'); exit(3)", "exit status 3")
        note = self.ann.write("note", "private words")
        self.ends(f"os.unlink('.djdns-errors'); os.symlink('{note}', '.djdns-errors'); exit(3)", "exit status 3")
        self.assertNotIn("private words", self.ann.run("agent", "tasks", "--json"))

    def test_a_signal_to_its_group_ends_only_the_task(self):
        self.ends("os.kill(0, signal.SIGTERM)", "killed by signal 15")

    def test_tasks_end_with_the_daemon(self):
        self.ann.run("agent", "ask", "work", "--to", "small", "--no-wait", "--input", "-", input=PRELUDE + "os.system('setsid sleep 600')")
        lab.wait_for(lambda: "sleep 600" in self.tasks(), "the task")
        self.ann.daemon.kill()
        self.ann.daemon.wait()
        lab.wait_for(lambda: not self.tasks(), "the end of the task")
        self.ann.run("agent", "remove", "small", "--yes")
        self.ann.start()


lab.main()
