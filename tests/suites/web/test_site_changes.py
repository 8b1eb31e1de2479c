"""A change of one file in a site of 100 MB moves at most 3 MB (W1).

Counts all IP packets between a host and its peers, in both directions, from before the proposal until the host has the version.
"""

import random
import sys

import lab

BOUND = 3_000_000
noise = random.Random(1).randbytes


class Changes(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben", "filter")
        cls.club = lab.Club("ourclub", cls.ann, cls.ben)
        cls.ben.count_traffic()

    def begin(self, name, files):
        # In memory, because a disk takes long to create many files.
        self.name, self.folder = name, self.ann.path(f"/run/{name}")
        self.assertGreaterEqual(self.publish("the first version", files), 100_000_000)

    def publish(self, what, files):
        """Writes these files, or removes them for None. Returns the bytes that the new version has moved."""
        for path, data in files.items():
            (self.folder / path).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / path).unlink() if data is None else (self.folder / path).write_bytes(data)
        before = self.ben.traffic("peers")
        published = self.ann.json("site", "publish", f"/run/{self.name}", f"{self.name}.ourclub", timeout=300)
        self.club.approve(published["operation"]["id"])
        is_here = lambda row: (row["version"], row["proposal"], row["copy"]) == (published["version"], None, "complete")
        lab.wait_for(lambda: any(map(is_here, self.ben.json("site", "list")["sites"])), "Ben's copy", 300)
        moved = self.ben.traffic("peers") - before
        print(f"\n  {moved / 1e6:7.2f} MB  {what}", end=" ", file=sys.stderr)
        return moved

    def change(self, what, files):
        self.assertLessEqual(self.publish(what, files), BOUND, what)
        path, data = list(files.items())[-1]
        response = self.ben.curl(f"http://{self.name}.ourclub.localhost:8055/{path}")
        self.assertTrue(response.status == 404 if data is None else response.body == data, what)

    def test_20000_small_files(self):
        page = lambda number: f"posts/{number // 200:03}/{number:05}-a-title-of-some-length.html"
        self.begin("small", {page(number): noise(5000) for number in range(20_000)})
        self.change("a file changes", {page(10_000): noise(5000)})
        self.change("the first file grows", {page(0): noise(100_000)})
        self.change("a file shrinks", {page(77): b"short"})
        self.change("a file is added in front", {"about.html": noise(20_000)})
        self.change("a file is removed", {page(1): None})

    def test_one_large_file_and_photos(self):
        film = noise(60_000_000)
        self.begin("large", {"index.html": b"home", "film.mp4": film} | {f"photos/{n}.jpg": noise(1_000_000) for n in range(40)})
        self.change("a photo of 1 MB is replaced", {"photos/7.jpg": noise(1_000_001)})
        self.change("a file of 60 MB grows at its start", {"film.mp4": (film := b"new header" + film)})
        self.change("it shrinks in the middle", {"film.mp4": (film := film[:30_000_000] + film[31_234_567:])})
        self.change("it is renamed", {"film.mp4": None, "videos/film.mp4": film})


lab.main()
