"""Files that are repeated, out of order, cut, forged or for another page, a restored machine, and a full disk."""

import re
import shlex
import shutil
import subprocess

import lab
from stick import DAY, MESSAGES, OPEN, VOTES, Club, pack, unpack


class BadFiles(lab.Test):
    @classmethod
    def setUpClass(cls):
        """The proposer has signed the second seal, and `file` has that signature."""
        club = cls.club = Club(["ann", "ben", "cleo"])
        cls.proposer = club.proposer()
        cls.author, cls.reader = club.others(cls.proposer)
        club.wait(DAY)

        proposal = club.propose_name(cls.author)
        club.write(cls.author)
        cls.first_file = club.stick.read_bytes()
        club.read(cls.proposer)
        club.machines[cls.proposer].run("vote", "ourclub", proposal)
        club.write(cls.proposer)
        cls.file = club.stick.read_bytes()

    def refusal(self, machine, file, *options):
        self.club.stick.write_bytes(file)
        done = machine.execute("page", "carry", self.club.stick, *options, code=1)
        self.assertLessEqual(len(done.stderr.splitlines()[0]), 107, done.stderr)
        return done.stderr

    def follow(self, name, message):
        """Runs the export that a message asks for."""
        command = re.search(r"`djdns (page export .*?)`", message)[1]
        self.club.machines[name].run(*shlex.split(command.replace("FILE", str(self.club.stick))))

    def test_a_cut_or_forged_file_changes_nothing(self):
        reader = self.club.machines[self.reader]
        before = reader.execute("page", "export", "ourclub", "--format", "json").stdout, reader.run("proposals", "ourclub")
        self.assertIn("copy the whole file again", self.refusal(reader, self.file[:-40]))
        self.assertIn("damaged", self.refusal(reader, self.file[:200] + bytes([self.file[200] ^ 1]) + self.file[201:]))

        fields = unpack(self.file)
        fields[MESSAGES][VOTES][0][2] = 2
        self.assertIn("Ask a member for a new file", self.refusal(reader, pack(fields)))

        fields = unpack(self.file)
        fields[OPEN][0] = fields[OPEN][0].replace(b"nas", b"www")
        self.assertIn("altered or forged", self.refusal(reader, pack(fields)))
        self.assertIn("altered or forged", self.refusal(reader, pack([])))
        after = reader.execute("page", "export", "ourclub", "--format", "json").stdout, reader.run("proposals", "ourclub")
        self.assertEqual(before, after)

    def test_a_namesake_is_refused(self):
        mirror, newcomer = self.club.new_machine("mirror"), self.club.new_machine("newcomer")
        mirror.run("key", "new", "mirror")
        namesake = mirror.run("page", "create", "ourclub", "--participant", "mirror")

        for options in (["--format", "bundle"], ["--tree"], ["--since", "0"]):
            mirror.run("page", "export", namesake, *options, "-o", self.club.stick)
            message = self.refusal(newcomer, self.club.stick.read_bytes(), "--id", self.club.id)
            self.assertIn("another page than you expect", message)
        self.assertFalse(newcomer.data.exists())
        newcomer.execute("page", "carry", self.club.stick, "--id", self.club.id[:8], code=2)

        self.follow(self.author, self.refusal(newcomer, self.file))
        newcomer.run("page", "carry", self.club.stick, "--id", self.club.id)

    def test_a_restored_or_copied_machine_signs_nothing(self):
        original = self.club.machines[self.reader]
        restored, copied = self.club.new_machine("restored"), self.club.new_machine("copied")
        original.run("backup", "--keys", self.club.folder / "backup")
        restored.run("restore", self.club.folder / "backup", "--same-node")
        shutil.copytree(original.data, copied.data)

        for machine in (restored, copied):
            for _ in range(2):
                self.club.wait(8 * DAY)
                self.club.stick.write_bytes(self.file)
                self.assertIn("signs no seal from a file", machine.execute("page", "carry", self.club.stick).stderr)
                machine.run("page", "export", "ourclub", "--since", "1", "-o", self.club.stick)
                self.assertEqual(unpack(self.club.stick.read_bytes())[MESSAGES][VOTES], unpack(self.file)[MESSAGES][VOTES])

    def test_a_backup_from_before_the_page_signs_nothing(self):
        original, restored = self.club.new_machine("early"), self.club.new_machine("late")
        friend = self.club.new_machine("friend")
        backup, whole, news = (self.club.folder / name for name in ("early.backup", "whole", "news"))
        keys = []
        for machine, name in ((original, "early"), (friend, "friend")):
            machine.run("key", "new", name)
            keys += ["--participant", re.search(r"did:key:\w+", machine.run("key", "show", name))[0]]
        original.run("page", "create", "older", "--participant", "early")
        original.run("backup", "--keys", backup)

        page = friend.run("page", "create", "pair", *keys, "-q").strip()
        friend.run("host", page)
        friend.run("page", "export", page, "--format", "bundle", "-o", whole)
        original.run("page", "carry", whole)
        original.run("host", page)
        original.run("page", "export", page, "--since", "0", "-o", news)
        friend.run("page", "carry", news)
        friend.run("page", "export", page, "--since", "0", "-o", news)

        restored.run("restore", backup, "--same-node")
        restored.run("page", "carry", whole)
        self.assertIn("signs no seal from a file", restored.execute("page", "carry", news).stderr)

    def test_a_full_disk_is_named(self):
        machine = self.club.new_machine("small")
        machine.data.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=8m,mode=700", "none", machine.data], check=True)
        newcomer = self.club.folder / "tree"
        self.club.machines[self.reader].run("page", "export", "ourclub", "--format", "bundle", "-o", self.club.stick)
        machine.run("page", "carry", self.club.stick)

        mirror = self.club.new_machine("large")
        mirror.run("key", "new", "large")
        mirror.run("page", "export", mirror.run("page", "create", "large", "--participant", "large"), "--tree", "-o", newcomer)

        subprocess.run(["dd", "if=/dev/zero", f"of={machine.data}/filler", "bs=4k"], capture_output=True)
        for file in (newcomer.read_bytes(), self.file):
            self.club.stick.write_bytes(file)
            message = machine.execute("page", "carry", self.club.stick, code=1).stderr
            self.assertRegex(message, "(?i)disk is full|no space left")
            self.assertNotIn("whole file again", message)

        (machine.data / "filler").unlink()
        self.assertIn("new for ourclub", machine.run("page", "carry", self.club.stick))

    def test_a_repeated_or_older_file_changes_nothing(self):
        self.club.stick.write_bytes(self.file)
        self.assertIn("this machine has signed", self.club.read(self.reader).text)

        for file in (self.file, self.first_file):
            self.club.stick.write_bytes(file)
            advice = self.club.read(self.reader)
            self.assertIn("nothing is new", advice.text)
            self.assertNotIn("has signed", advice.text)
            self.assertEqual(advice.stops[0], self.author)

    def test_a_file_from_too_high_a_seal_names_the_right_file(self):
        self.club.travel(self.reader)
        self.club.write(self.reader)
        behind = self.club.new_machine("newcomer")

        self.follow(self.reader, self.refusal(behind, self.club.stick.read_bytes()))
        self.assertIn("final at height 2: nas.ourclub", behind.run("page", "carry", self.club.stick))
        self.assertIn("--since 2", behind.execute("page", "export", "ourclub", "--since", "3", code=1).stderr)


class Replacement(lab.Test):
    def test_a_new_data_directory_replaces_a_restored_machine(self):
        club = Club(["ann", "ben", "cleo"])
        name = club.others(club.proposer())[0]
        author = club.others(name)[0]
        machine = club.machines[name]
        machine.run("backup", "--no-keys", club.folder / "backup")
        shutil.rmtree(machine.data)
        machine.run("restore", club.folder / "backup")
        machine.run("host", "ourclub", "--old-node-lost")

        club.write(author)
        self.assertIn("djdns host ourclub --old-node-lost", club.read(name).text)

        club.machines[author].run("page", "export", "ourclub", "--format", "bundle", "-o", club.stick)
        shutil.rmtree(machine.data)
        club.wait(DAY)
        machine.run("page", "carry", club.stick, "--id", club.id)
        machine.run("page", "join", "ourclub", club.id)
        machine.run("host", "ourclub", "--old-node-lost")
        club.travel(name)
        self.assertEqual(set(club.heights().values()), {2})


lab.main()
