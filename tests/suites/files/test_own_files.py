"""No command replaces a file that the user has not named."""

import os
import pty
import wave

import lab

MINE = b"the user's own file\n"


class OwnFiles(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.ann.run("found", "mylab", "--alone", "--name", "ann")
        cls.album = cls.ann.folder / "Album"
        cls.album.mkdir()
        for name in ["01 First.wav", "02 Second.wav"]:
            with wave.open(str(cls.album / name), "wb") as file:
                file.setparams((1, 2, 8000, 0, "NONE", ""))
                file.writeframes(os.urandom(16000))
        cls.ann.run("track", "add", "Album", "--page", "mylab")

    def setUp(self):
        self.out = self.ann.folder / self._testMethodName
        self.out.mkdir()

    def refused(self, *words):
        done = self.ann.execute("djdns", *words, check=False)
        self.assertEqual(done.returncode, 1, done.stderr)
        return done.stderr

    def test_an_album_replaces_nothing_in_a_folder(self):
        second, elsewhere = self.out / "02 Second.wav", self.ann.folder / "elsewhere"
        same_size = bytes(len((self.album / second.name).read_bytes()))
        obstacles = {
            "a file": lambda: second.write_bytes(same_size),
            "a broken link": lambda: second.symlink_to(elsewhere),
            "a pipe": lambda: os.mkfifo(second),
        }
        for name, make in obstacles.items():
            with self.subTest(name):
                make()
                before = second.lstat()
                self.assertIn(str(second), self.refused("track", "get", "Album", "-o", self.out, "--yes"))
                self.assertEqual((os.listdir(self.out), second.lstat().st_ctime_ns), ([second.name], before.st_ctime_ns))
                self.assertFalse(elsewhere.exists())
                second.unlink()

    def test_a_track_replaces_nothing_in_a_folder(self):
        (self.out / "Second.wav").write_bytes(MINE)
        self.refused("track", "get", "Second", "-o", self.out)
        self.assertEqual((self.out / "Second.wav").read_bytes(), MINE)

    def test_an_album_is_completed(self):
        first, second = self.out / "01 First.wav", self.out / "02 Second.wav"
        self.ann.run("track", "get", "First", "-o", first)
        before = first.stat().st_ctime_ns

        self.assertEqual(len(self.ann.json("track", "get", "Album", "-o", self.out)), 2)
        self.assertEqual((first.stat().st_ctime_ns, sorted(self.out.iterdir())), (before, [first, second]))
        self.assertEqual(second.read_bytes(), (self.album / second.name).read_bytes())

    def test_a_named_file_is_replaced_unless_the_user_says_no(self):
        file, song = self.out / "song.wav", (self.album / "01 First.wav").read_bytes()
        command = ["djdns", "track", "get", "First", "-o", file]
        for options, reply, expected in [([], b"n\n", MINE), ([], b"y\n", song), (["--yes"], b"n\n", song)]:
            file.write_bytes(MINE)
            screen, terminal = pty.openpty()
            os.write(screen, reply)
            self.ann.spawn(*command, *options, stdin=terminal, stdout=terminal, stderr=terminal).wait(lab.PATIENCE)
            os.close(terminal)
            os.close(screen)
            self.assertEqual(file.read_bytes(), expected)

        file.write_bytes(MINE)
        self.assertIn("add --yes", self.ann.execute(*command, check=False).stderr)
        self.assertEqual(file.read_bytes(), MINE)

    def test_files_beside_an_output_stay(self):
        commands = ["page export mylab -o", "track get First -o", "key export ann -o", "backup --no-keys"]
        for number, command in enumerate(commands):
            with self.subTest(command):
                # `exec` keeps the process id, which is a part of the temporary name.
                prepare = 'for end in partial $$.partial incomplete; do cat "$1" > "$0.$end"; done'
                (self.ann.folder / "mine").write_bytes(MINE)
                # An interrupted command has left this file.
                (self.out / f"{number}.1-0.djdns-partial").write_text("half")
                self.ann.execute("sh", "-ec", f'{prepare}; exec djdns {command} "$0"', self.out / str(number), "mine")

                self.assertEqual([file.read_bytes() for file in self.out.glob(f"{number}.*")], [MINE] * 3)

    def test_an_output_may_have_the_longest_name(self):
        file = self.out / ("n" * 255)
        # An interrupted command has left this file.
        (self.out / ("n" * 219 + ".1-0.djdns-partial")).write_text("half")
        self.ann.run("page", "export", "mylab", "-o", file)
        self.assertIn("SOA", file.read_text())
        self.assertEqual(os.listdir(self.out), [file.name])

    def test_a_backup_replaces_the_target_of_a_link(self):
        link, target = self.out / "link", self.out / "target"
        self.ann.run("backup", "--no-keys", "--no-music", target)
        before = target.stat().st_size
        link.symlink_to(target.name)
        self.assertIn("exists already", self.refused("backup", link))

        self.ann.run("backup", "--no-keys", "--force", link)
        self.assertTrue(link.is_symlink())
        self.assertGreater(target.stat().st_size, before)

    def test_a_file_behind_standard_output_is_not_replaced(self):
        link, log = self.out / "stdout", self.out / "log"
        link.symlink_to("/proc/self/fd/1")
        for command in ["page export mylab -o", "track get First -o", "backup --no-keys --force"]:
            with self.subTest(command):
                log.write_bytes(MINE)
                self.ann.execute("sh", "-ec", f'{{ djdns {command} "$0"; echo last; }} >> "$1"', link, log)

                written = log.read_bytes()
                self.assertTrue(written.startswith(MINE) and written.endswith(b"last\n"))
                self.assertGreater(len(written), len(MINE + b"last\n"))
                self.assertTrue(link.is_symlink())

    def test_an_export_keeps_the_owner(self):
        file = self.out / "zone"
        file.touch(0o640)
        os.chown(file, 4321, 1234)
        self.ann.run("page", "export", "mylab", "-o", file)
        found = file.stat()
        self.assertEqual((found.st_uid, found.st_gid, found.st_mode & 0o777), (4321, 1234, 0o640))
        self.assertIn("SOA", file.read_text())

    def test_an_incomplete_backup_takes_a_free_name(self):
        backup, mine = self.out / "backup", self.out / "backup.incomplete"
        self.ann.run("backup", "--keys", backup)
        mine.write_bytes(MINE)
        for _ in range(2):
            self.assertIn("backup.incomplete-2", self.refused("backup", "--force", backup))
        self.assertEqual(mine.read_bytes(), MINE)

    def test_manual_pages_replace_only_manual_pages(self):
        page = self.out / "djdns.1"
        page.write_bytes(MINE)
        self.assertIn(str(page), self.refused("man", "--dir", self.out))
        self.assertEqual(page.read_bytes(), MINE)

        page.write_text('.TH djdns 1  "djdns 0.6.0"\n')
        self.ann.run("man", "--dir", self.out)
        self.assertIn("SYNOPSIS", page.read_text())

    def test_the_menu_keeps_an_edited_entry_and_icon(self):
        entry = self.ann.path(self.ann.json("menu")["entry"])
        icon = entry.parent.parent / "icons/hicolor/scalable/apps/djdns.svg"
        icon.write_bytes(MINE)
        self.ann.run("menu")
        self.assertEqual(icon.read_bytes(), MINE)

        edited = entry.read_text().replace("Name=djdns", "Name=Our club")
        entry.write_text(edited)
        self.assertIn("djdns.desktop exists", self.refused("menu"))
        self.assertEqual(entry.read_text(), edited)


lab.main()
