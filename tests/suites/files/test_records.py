"""The records of a page's past are a cache: after a crash, and without a usable index, commands say the same."""

import pathlib
import shutil

import lab

MEMBERS = ("ann", "ben", "cleo")


class Records(lab.Test):
    def lose_a_vote(self, name):
        """Returns a proposal of Ann, and its rival that has become final."""
        ann = self.ann
        lost = ann.run("set", f"{name}.ourclub", "192.0.2.1", "--as", "ann", "--reason", "the new server").split()[0]
        won = ann.run("set", f"{name}.ourclub", "192.0.2.2", "--as", "ben").split()[0]
        ann.run("vote", won, "--as", "cleo")
        lab.wait_for(lambda: ": final" in ann.run("explain", f"{name}.ourclub"), "the seal")
        return lost, won

    def check(self, *pairs):
        for lost, won in pairs:
            self.assertTrue(self.ann.json("proposals", "ourclub", lost)["replaced_by"].startswith(won))
            self.assertIn("the new server", self.ann.run("proposals", "ourclub", lost))

    def test_the_log_gives_the_records_again(self):
        ann = self.ann = lab.Home("ann", serve=None)
        for name in MEMBERS:
            ann.run("key", "new", name)
        participants = [word for name in MEMBERS for word in ("--participant", name)]
        page = ann.run("page", "create", "ourclub", *participants, "--param", "seal_interval=1").split()[0]
        ann.run("page", "join", "ourclub", page)
        ann.start()
        for name in MEMBERS:
            ann.run("host", "ourclub", "--as", name)
        data = pathlib.Path(ann.json("status")["data_dir"])

        first = self.lose_a_vote("nas")
        self.check(first)
        second = self.lose_a_vote("wiki")
        ann.daemon.kill()
        ann.daemon.wait()
        with self.subTest("after a crash"):
            self.check(first, second)

        with self.subTest("a damaged index"):
            database = data / "index/db"
            content = bytearray(database.read_bytes())
            content[100::97] = bytes(len(content[100::97]))
            database.write_bytes(content)
            self.check(first, second)

        with self.subTest("a deleted index"):
            shutil.rmtree(data / "index")
            self.check(first, second)

        with self.subTest("a read-only data directory"):
            ann.execute("mount", "--bind", "-o", "ro", data, data)
            self.check(first, second)


lab.main()
