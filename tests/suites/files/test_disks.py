"""A slow, late or nearly full disk does no harm."""

import hashlib
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time

import lab
from site_helpers import publish

WWW = "http://www.mylab.localhost:8055/"
SYNCS = "fsync,fdatasync,sync_file_range"
SLOW_SYNC_SECONDS = 2


def found_alone(home):
    home.run("found", "mylab", "--alone", "--name", home.name)
    home.run("set", "nas.mylab", "192.0.2.20")


def wait_for_seal(home, name):
    lab.wait_for(lambda: ": final" in home.run("explain", name), f"the seal of {name}", 120)


def contents(folder):
    files = (path for path in folder.rglob("*") if path.is_file())
    return {path: hashlib.sha256(path.read_bytes()).digest() for path in files}


class SlowDisk(lab.Test):
    def test_a_slow_sync_delays_no_request_for_a_site(self):
        ann = lab.Home("ann")
        found_alone(ann)
        publish(ann, {"index.html": b"hello"}, "www.mylab")
        wait_for_seal(ann, "www.mylab")

        # A start with such a disk would take a minute, so the disk becomes slow afterwards.
        delay = f"inject={SYNCS}:delay_enter={SLOW_SYNC_SECONDS}s"
        calls = ann.folder / "calls"
        strace = ["strace", "-f", "-p", str(ann.daemon.pid), "-o", calls, "-e", f"trace={SYNCS}", "-e", delay]
        tracer = subprocess.Popen(strace, stderr=subprocess.PIPE)
        self.addCleanup(tracer.communicate)
        self.addCleanup(tracer.terminate)
        self.assertIn(b"attached", tracer.stderr.readline())

        def is_sealed():
            return re.search(r"flags:[^;]* ad\b.*ANSWER: 1", ann.execute("dig", "@127.0.0.1", "pc.mylab").stdout)

        # The first visit is recorded on the disk too.
        change = ann.spawn("djdns", "set", "pc.mylab", "192.0.2.21", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        waits = []
        while change.poll() is None or not is_sealed():
            started = time.monotonic()
            self.assertEqual(ann.curl(WWW).body, b"hello")
            waits.append(time.monotonic() - started)
            time.sleep(0.2)
            self.assertLess(len(waits), 600)

        self.assertEqual(change.returncode, 0)
        self.assertIn("DELAYED", calls.read_text())
        self.assertLess(max(waits), SLOW_SYNC_SECONDS * 0.75, [f"{wait:.1f}" for wait in waits])


class LateDisk(lab.Test):
    def setUp(self):
        """Ann has a club on a disk that is not mounted."""
        self.ann = ann = lab.Home("ann", serve=None)
        self.disk, self.mount_point = ann.folder / "disk", ann.folder / "mnt"
        self.data = self.mount_point / "djdns"
        self.disk.mkdir()
        self.mount_point.mkdir()

        self.mount()
        ann.run("config", "set", "data-dir", self.data)
        ann.start()
        found_alone(ann)
        ann.stop()
        ann.execute("umount", self.mount_point)

    def mount(self):
        self.ann.execute("mount", "--bind", self.disk, self.mount_point)

    def test_no_command_makes_an_empty_node(self):
        for words in ["status"], ["serve"], ["serve", "--background"], ["serve", "--data-dir", self.data], ["found", "other", "--alone"]:
            with self.subTest(words):
                done = self.ann.execute("djdns", *words, check=False)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn("may not be mounted", done.stdout + done.stderr)
                self.assertEqual(os.listdir(self.mount_point), [])

        self.mount()
        self.ann.start()
        self.assertIn("192.0.2.20", self.ann.run("resolve", "nas.mylab"))

    def test_a_service_waits_for_the_disk(self):
        with open(self.ann.log, "w") as log:
            self.ann.daemon = self.ann.spawn("djdns", "serve", env={"NOTIFY_SOCKET": "/run/none"}, stdout=log, stderr=log)
        lab.wait_for(lambda: "may not be mounted" in self.ann.log.read_text(), "the cause in the log")

        self.mount()
        lab.wait_for(lambda: "try: " in self.ann.log.read_text(), "the daemon")
        self.assertIn("192.0.2.20", self.ann.run("resolve", "nas.mylab"))

    def test_the_user_can_begin_again(self):
        marker = self.ann.execute("djdns", "serve", check=False).stderr.split()[-1]
        pathlib.Path(marker).unlink()
        self.ann.start()
        self.assertNotIn("mylab", self.ann.run("page", "list"))

    def test_a_directory_that_the_user_has_deleted_is_made_again(self):
        self.mount()
        shutil.rmtree(self.disk / "djdns")
        for _ in range(2):
            self.ann.start()
            self.assertNotIn("mylab", self.ann.run("page", "list"))
            self.ann.stop()

    def test_a_disk_that_is_the_data_directory_is_missed(self):
        self.ann.execute("mount", "-t", "tmpfs", "none", self.mount_point)
        self.ann.run("config", "set", "data-dir", self.mount_point)
        self.ann.start()
        self.ann.stop()

        self.ann.execute("umount", self.mount_point)
        self.assertIn("may not be mounted", self.ann.execute("djdns", "serve", check=False).stderr)

    def test_a_stray_node_below_the_mount_point_is_not_served(self):
        self.ann.start("--data-dir", self.mount_point / "stray")
        self.ann.stop()
        (self.mount_point / "stray").rename(self.data)
        self.assertIn("may not be mounted", self.ann.execute("djdns", "serve", check=False).stderr)

    def test_a_new_node_key_is_no_other_node(self):
        self.mount()
        (self.disk / "djdns/node.key").unlink()
        for _ in range(2):
            self.ann.start()
            self.ann.stop()

    def test_a_mistake_in_the_settings_does_not_end_the_check(self):
        with open(self.ann.folder / ".config/djdns/djdns.toml", "a") as settings:
            settings.write("hosts =\n")
        done = self.ann.execute("djdns", "page", "create", "other", "--participant", "ann", "--data-dir", self.data, check=False)
        self.assertIn("may not be mounted", done.stderr)

    def test_uninstalling_removes_the_marker(self):
        shutil.copy(lab.DJDNS, self.ann.folder / "copy")
        self.ann.execute("./copy", "uninstall", "--delete-data", "--yes")
        self.assertEqual(os.listdir(self.ann.folder / ".config/djdns"), ["keys"])

    def test_a_start_at_login_advises_the_setting(self):
        self.addCleanup(self.ann.run, "serve", "--stop", "--data-dir", "other", check=False)
        self.assertIn("config set data-dir", self.ann.execute("djdns", "autostart", "--data-dir", "other").stderr)

    def test_a_daemon_stops_when_its_disk_is_gone(self):
        self.mount()
        self.ann.start()
        self.ann.execute("umount", "--lazy", self.mount_point)
        self.assertEqual(self.ann.daemon.wait(90), 1)
        self.assertIn("its data directory is gone", self.ann.log.read_text())

    def test_a_backup_replaces_a_lost_disk(self):
        self.ann.run("backup", "--no-keys", "all.backup", "--data-dir", self.disk / "djdns")
        self.ann.run("restore", "all.backup")
        self.ann.start()
        self.assertIn("mylab", self.ann.run("page", "list"))

    def test_a_daemon_leaves_a_disk_that_covers_its_directory(self):
        (self.ann.folder / ".config/djdns/djdns.toml.in-use").unlink()
        before = contents(self.disk)
        self.ann.start()

        self.mount()
        # A reload and a first visit write files.
        self.ann.daemon.send_signal(signal.SIGHUP)
        self.ann.curl("http://www.ct.localhost:8055/")
        self.assertEqual(self.ann.daemon.wait(90), 1)
        self.assertIn("its data directory is gone", self.ann.log.read_text())
        self.assertEqual(contents(self.disk), before)


class DiskIdentity(lab.Test):
    """A missing node is set up again only where djdns knows that its disk is there."""

    def setUp(self) -> None:
        self.ann = lab.Home("ann", serve=None)
        self.marker = self.ann.folder / ".config/djdns/djdns.toml.in-use"
        self.sh("mkdir mnt disk first second")
        self.ann.run("config", "set", "data-dir", self.ann.folder / "mnt/djdns")

    def sh(self, line: str) -> str:
        return str(self.ann.execute("sh", "-ec", line).stdout)

    def create_page(self) -> None:
        self.ann.run("page", "create", "trial", "--participant", "demo:alice")

    def assert_refused(self) -> None:
        done = self.ann.execute("djdns", "page", "create", "other", "--participant", "demo:alice", check=False)
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(f"delete {self.marker}", done.stderr)
        self.assertEqual(self.sh("ls mnt"), "")

    def write_marker_of_0_8(self) -> None:
        """That version stored the file numbers of the directories above the data directory."""
        lines = self.marker.read_text().splitlines()
        lines[2] = self.sh("stat -c %i mnt").strip()
        self.marker.write_text("\n".join(lines) + "\n")

    def test_a_replaced_folder_is_set_up_again(self) -> None:
        self.create_page()
        # The new folder must not get the number of the old one.
        self.sh("mv mnt old; mkdir mnt")
        self.create_page()

    def test_an_emptied_disk_is_set_up_again(self) -> None:
        self.sh("mount -t tmpfs none mnt")
        self.create_page()
        self.sh("rm -r mnt/djdns")
        self.create_page()

    def test_another_disk_is_refused(self) -> None:
        self.sh("mount -t tmpfs none mnt")
        self.create_page()
        self.sh("umount mnt; mount -t tmpfs none mnt")
        self.assert_refused()

    def test_another_disk_with_pages_is_used(self) -> None:
        self.sh("mount -t tmpfs none mnt")
        self.create_page()
        self.sh("cp -a mnt/djdns disk; umount mnt; mount -t tmpfs none mnt; cp -a disk/djdns mnt")
        self.assertIn("trial", self.ann.run("page", "list", "--details"))

    def test_a_pool_without_its_disk_is_refused(self) -> None:
        pool = "mergerfs -o use_ino,category.create=ff,minfreespace=1M $PWD/first:$PWD/second mnt"
        self.sh(f"mount --bind disk first; {pool}")
        self.create_page()
        self.sh(f"umount mnt first; {pool}")
        self.assert_refused()

    def test_a_marker_of_0_8_allows_a_deleted_node(self) -> None:
        self.create_page()
        self.write_marker_of_0_8()
        self.sh("rm -r mnt/djdns")
        self.create_page()

    def test_a_marker_of_0_8_refuses_another_disk(self) -> None:
        self.sh("mount -t tmpfs none mnt")
        self.create_page()
        self.write_marker_of_0_8()
        self.sh("umount mnt; mount -t tmpfs none mnt")
        self.assert_refused()

    def test_a_command_updates_a_marker_of_0_8(self) -> None:
        self.sh("mount -t tmpfs none mnt")
        self.create_page()
        self.write_marker_of_0_8()
        self.ann.run("page", "list")
        self.sh("rm -r mnt/djdns")
        self.create_page()


class FullDisk(lab.Test):
    """Ben has Ann's club as a snapshot, on a disk with space for its log, but not for the log and its index."""

    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = ann, ben = lab.Home("ann"), lab.Home("ben", serve=None)
        ann.run("key", "new", "ann")
        options = ["--param", "seal_interval=1", "--param", "open_operations_max=4096"]
        page = ann.run("page", "create", "ourclub", "--participant", "ann", *options, "-q")
        ann.run("page", "join", "ourclub", page)
        ann.run("host", "ourclub")
        for turn in range(5):
            (ann.folder / "zone").write_text("".join(f"pc{n} A 10.{turn}.{n // 250}.{n % 250}\n" for n in range(1000)))
            ann.run("names", "ourclub", "import", "zone")
            lab.wait_for(lambda: ann.json("page", "show", "ourclub")["open_operations"] == 0, "the seal of the import")
        cls.log_bytes = ann.json("page", "verify", "ourclub")["log_bytes"]
        for kind in "bundle", "snapshot":
            ann.run("page", "export", "ourclub", "--format", kind, "-o", ben.folder / kind)

        ben.execute("sh", "-ec", "mkdir -p .local/share; mount -t tmpfs none .local/share")
        ben.start()
        ben.run("page", "carry", "snapshot")
        ben.run("page", "join", "ourclub", page)
        cls.leave_free(2 * cls.log_bytes)

    @classmethod
    def leave_free(cls, size):
        disk = cls.ben.folder / ".local/share"
        usage = os.statvfs(cls.ben.path(disk))
        cls.ben.execute("mount", "-o", f"remount,size={(usage.f_blocks - usage.f_bfree) * usage.f_bsize + size}", disk)

    def received_bytes(self):
        return int(pathlib.Path(f"/proc/{self.ben.holder.pid}/net/dev").read_text().split("eth0:")[1].split()[0])

    def test_a_history_that_does_not_fit_is_not_fetched(self):
        self.ben.run("connect", f"{self.ann.ipv4}:31415")
        before = self.received_bytes()
        self.ben.run("page", "follow", "ourclub", "--history", "whole")
        lab.wait_for(lambda: "no space for these seals" in self.ben.run("status", check=False), "the cause in the status")
        self.assertLess(self.received_bytes() - before, self.log_bytes / 2)

        # Further attempts come after 2, 4 and 8 s.
        before = self.received_bytes()
        time.sleep(15)
        self.assertLess(self.received_bytes() - before, 50_000)

    def test_an_import_names_the_full_disk(self):
        done = self.ben.execute("djdns", "page", "carry", "bundle", check=False)
        self.assertEqual(done.returncode, 1)
        self.assertIn("too full", done.stderr)

    def test_an_import_with_news_warns_of_the_full_disk(self):
        self.ann.stop()
        self.ann.run("set", "more.ourclub", "192.0.2.31")
        self.ann.run("page", "export", "ourclub", "--format", "bundle", "-o", self.ben.folder / "newer")
        self.assertIn("no space for these seals", self.ben.execute("djdns", "page", "carry", "newer").stderr)

    def test_the_history_comes_when_it_fits(self):
        self.leave_free(10 * self.log_bytes)
        self.ann.start()
        self.ben.run("connect", f"{self.ann.ipv4}:31415")
        self.ben.run("page", "verify", "ourclub", "--full")
        self.assertEqual(self.ben.json("page", "verify", "ourclub")["skipped"], [])
        self.assertNotIn("no space", self.ben.run("status", check=False))


lab.main()
