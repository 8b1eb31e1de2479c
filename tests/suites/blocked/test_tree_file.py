"""A hierarchy travels in one file to machines without peers."""

import campus
import lab

PAGES = ["town", "farms.town", "shops.town", "baker.shops.town"]
MAGIC = b"djdns bundle 1\n"


class TreeFile(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.ids = {}
        for page in ["stray", *reversed(PAGES)]:
            links = "".join(f"{name}. PAGE {link}\n" for name, link in cls.ids.items() if name.partition(".")[2] == page)
            cls.ids[page] = cls.ann.json("found", page, "--alone", "--yes", "--name", "ann", "--zone", "-", input=f"www A 192.0.2.1\n{links}")["page_id"]
        lab.wait_for(lambda: all(cls.ann.json("page", "show", page)["height"] for page in PAGES), "the seals")
        cls.file = cls.export("town", "--tree")

    @classmethod
    def export(cls, *words):
        return cls.ann.execute("djdns", "page", "export", *words, text=False).stdout

    def setUp(self):
        self.zoe = campus.Machine("zoe")
        self.zoe.start("--listen", "off")

    def carry(self, file):
        done = self.zoe.execute("djdns", "page", "carry", "-", input=file, text=False, check=False)
        self.zoe.run("page", "join", "town", self.ids["town"], "--replace")
        return done.returncode, (done.stdout + done.stderr).decode()

    def resolved(self):
        return [page for page in PAGES if self.zoe.resolves(f"www.{page}")]

    def test_all_pages_arrive_fresh(self):
        self.assertEqual((self.carry(self.file)[0], self.resolved()), (0, PAGES))
        self.assertNotIn("stale", self.zoe.says("page", "list", "--tree"))

    def test_a_changed_page_is_left_out(self):
        parts = self.file.split(MAGIC)
        parts[4] = parts[4][:-1] + bytes([parts[4][-1] ^ 1])
        code, said = self.carry(MAGIC.join(parts))
        self.assertEqual((code, self.resolved()), (1, PAGES[:3]))
        self.assertIn("only 3 pages", said)

    def test_a_cut_file_says_what_was_taken(self):
        code, said = self.carry(MAGIC.join(self.file.split(MAGIC)[:4]))
        self.assertEqual((code, self.resolved()), (1, PAGES[:3]))
        self.assertIn("cut off", said)

    def test_a_mirror_cannot_add_a_page(self):
        end = self.file.rindex(MAGIC)
        self.assertIn("skipped 1 page", self.carry(self.file[:end] + self.export("stray", "--format", "bundle") + self.file[end:])[1])
        self.assertNotIn("stray", self.zoe.says("page", "list"))

    def test_an_old_file_takes_nothing_back(self):
        self.ann.run("set", "--page", "farms.town", "www", "A", "192.0.2.2")
        for file in [self.export("town", "--tree", "--format", "snapshot"), self.file]:
            self.assertEqual((self.carry(file)[0], self.zoe.resolves("www.farms.town")), (0, "192.0.2.2"))


if __name__ == "__main__":
    lab.main()
