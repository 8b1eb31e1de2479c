"""Identity keys as stored files: a lost key, the backups that have it, and commands that run at once."""

import shutil
import subprocess

import lab


class Keys(lab.Test):
    def setUp(self):
        self.ann = lab.Home("ann", serve=None)
        self.keys, self.backup = self.ann.folder / ".config/djdns/keys", self.ann.folder / "backup"
        self.key = self.ann.json("key", "new", "ann")["key"]
        self.ann.run("page", "create", "ourclub", "--participant", "ann")
        self.ann.run("backup", "--keys", "backup")
        self.good = self.backup.read_bytes()

    def notices(self):
        return "\n".join(self.ann.json("status", check=False)["notices"])

    def own_keys(self):
        return {key["name"]: key["key"] for key in self.ann.json("key", "list")}

    def refused_backup(self, *options):
        done = self.ann.execute("djdns", "backup", "--force", *options, "backup", check=False)
        self.assertEqual((done.returncode, self.backup.read_bytes() == self.good), (1, True), done.stderr)
        return done.stderr

    def test_a_lost_key_is_named_until_it_is_repaired(self):
        file = self.keys / "ann.key"
        for how, damage in {"deleted": file.unlink, "cut": lambda: file.write_text("djdns-key 1\n")}.items():
            with self.subTest(how):
                damage()
                self.assertIn("your key `ann`", self.notices())
                self.assertEqual(self.ann.json("repair")["lost"], ["keys/ann.key"])
                self.assertIn("lacks its key `ann`", self.refused_backup("--keys"))

                self.assertEqual(self.ann.json("repair", "--from", "backup")["taken"], ["keys/ann.key"])
                self.assertEqual(self.own_keys(), {"ann": self.key})
                self.assertNotIn("key", self.notices())
        self.assertEqual((self.keys / "ann.key.damaged-1").read_text(), "djdns-key 1\n")

    def test_a_new_key_of_the_same_name_hides_nothing(self):
        (self.keys / "ann.key").unlink()
        new = self.ann.json("key", "new", "ann")["key"]
        self.assertIn("your key `ann`", self.notices())
        self.refused_backup("--keys")

        self.ann.run("repair", "--from", "backup")
        self.assertEqual(self.own_keys(), {"ann": new, "ann-2": self.key})

    def test_a_lost_key_directory_replaces_no_backup(self):
        shutil.rmtree(self.keys)
        self.assertIn("djdns repair --from backup", self.refused_backup("--keys"))

        self.ann.run("repair", "--from", "backup")
        self.assertEqual(self.own_keys(), {"ann": self.key})

    def test_a_backup_without_keys_replaces_none_with_keys(self):
        self.assertIn("Add --keys", self.refused_backup())

    def test_an_incomplete_backup_keeps_its_keys_too(self):
        (self.keys / "ann.key").unlink()
        work = self.ann.json("key", "new", "work")["key"]
        self.refused_backup("--keys")
        (self.keys / "work.key").unlink()
        self.assertIn("backup.incomplete-2", self.refused_backup("--keys"))

        self.ann.run("repair", "--from", "backup.incomplete")
        self.assertEqual(self.own_keys(), {"work": work})

    def test_a_key_can_be_given_up_or_renamed(self):
        self.ann.run("key", "new", "work")
        (self.keys / "work.key").rename(self.keys / "job.key")
        (self.keys / "ann.key").unlink()

        self.assertEqual(self.ann.json("repair", "--reset", "keys/ann.key")["lost"], [])
        self.assertNotIn("your key", self.notices())
        self.ann.run("backup", "--keys", "--force", "backup")

    def at_once(self, commands, **options):
        running = [self.ann.spawn("djdns", "-q", *words, stdout=subprocess.DEVNULL, **options) for words in commands]
        self.assertEqual([process.wait() for process in running], [0] * len(commands))

    def test_commands_that_run_at_once_lose_nothing(self):
        names = [f"key{number}" for number in range(8)]
        self.at_once([("key", "new", name) for name in names])
        keys = self.own_keys()

        # This user has no key directory yet.
        ben = {"DJDNS_KEYS": str(self.ann.folder / "ben")}
        self.at_once([("key", "name", name, keys[name]) for name in names], env=ben)
        self.assertEqual(sorted(name for _, name in self.ann.json("key", "name", env=ben)), names)
        self.at_once([("key", "name", name, "--forget") for name in names], env=ben)
        self.assertEqual(self.ann.json("key", "name", env=ben), [])

        for name in names:
            (self.keys / f"{name}.key").unlink()
        self.assertEqual(sorted(self.ann.json("repair")["lost"]), [f"keys/{name}.key" for name in names])


lab.main()
