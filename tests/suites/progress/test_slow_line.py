"""A mobile plan is throttled to 64 kbit/s. An import of 1 MB crosses it within twice the time that its bytes need."""

import base64
import json
import os
import subprocess
import time

import lab

BYTES_PER_SECOND = 8_000
NAMES, TEXT_BYTES = 1_000, 1_000
# Only the texts count. Names, signatures, packet headers and votes have to fit into the factor of two.
NEEDED_SECONDS = NAMES * TEXT_BYTES / BYTES_PER_SECOND
LAST = f"host{NAMES - 1}.ourclub"


class Line:
    """Throttles both directions of a home's line."""

    def __init__(self, home):
        self.cable = f"to-{home.namespaces[0]}"
        shape = ["root", "tbf", "rate", f"{BYTES_PER_SECOND * 8}bit", "burst", "4k", "latency", "2s"]
        subprocess.run(["tc", "qdisc", "add", "dev", self.cable, *shape], check=True)
        home.execute("tc", "qdisc", "add", "dev", "eth0", *shape)

    def received_bytes(self):
        return json.loads(subprocess.check_output(["tc", "-s", "-j", "qdisc", "show", "dev", self.cable]))[0]["bytes"]


def random_text():
    text = base64.b85encode(os.urandom(TEXT_BYTES)).decode()[:TEXT_BYTES]
    return " ".join(f'"{text[start : start + 250]}"' for start in range(0, TEXT_BYTES, 250))


def is_final(home, name):
    return f"{name}.: final" in home.run("explain", name, check=False)


def awaiting_batches(home):
    return [batch for page in home.json("inbox").get("pages", []) for batch in page.get("batches", [])]


class ClubOfThree(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben, cls.cleo = members = [lab.Home(name) for name in ("ann", "ben", "cleo")]
        cls.club = lab.Club("ourclub", *members)

        more_slots = cls.ann.run("propose", "ourclub", "params", f"open_operations_max={2 * NAMES}", "-q")
        lab.wait_for(lambda: cls.cleo.execute("djdns", "vote", "ourclub", more_slots, check=False).returncode == 0, "cleo's vote")
        cls.club.approve(more_slots)

        # A club of three then needs all three signatures.
        def is_settled():
            pages = [home.json("page", "show", "ourclub") for home in members]
            seats = [seat for page in pages for seat in page["roster"]]
            return all(seat["node"] and seat["node"] == seat["voting_node"] for seat in seats) and len({page["seal"] for page in pages}) == 1

        cls.club.change("set", "www", "A", "192.0.2.80")
        lab.wait_for(lambda: is_final(cls.ann, "www.ourclub") and is_settled(), "a seal that names all machines")

    def check_arrival(self, home, line, began, ratio_max=2):
        def has_arrived():
            self.assertNotIn("does not catch up", home.run("status", check=False), "a slow line is reported as a stall")
            return is_final(home, LAST)

        lab.wait_for(has_arrived, f"the import at {home.name}'s", 3 * NEEDED_SECONDS, pause=2)
        seconds = time.monotonic() - began
        print(f"{seconds:.0f} s, {line.received_bytes() // 1000} kB on the line, ratio {seconds / NEEDED_SECONDS:.2f}", flush=True)
        self.assertLess(seconds / NEEDED_SECONDS, ratio_max)

    def import_and_approve(self):
        zone = self.ann.folder / "club.zone"
        zone.write_text("www A 192.0.2.80\n" + "".join(f"host{number} TXT {random_text()}\n" for number in range(NAMES)))

        self.ann.run("names", "import", zone, "--yes")
        for batch in lab.wait_for(lambda: awaiting_batches(self.ben), "the import at ben's"):
            self.ben.run("vote", "ourclub", batch["id"])


class ReturningMember(ClubOfThree):
    def test_the_import_crosses_the_line_once(self):
        line = Line(self.cleo)
        self.cleo.stop()
        self.import_and_approve()

        # She also joins the DHT, and gets the list of the changes from each peer. A second copy of the import adds 1.2 to the ratio.
        self.cleo.start()
        self.check_arrival(self.cleo, line, time.monotonic(), ratio_max=2.3)


class SlowLine(ClubOfThree):
    def test_the_club_seals_the_import(self):
        line, began = Line(self.cleo), time.monotonic()
        self.import_and_approve()
        self.check_arrival(self.cleo, line, began)

    def test_a_new_reader_joins(self):
        dan = lab.Home("dan")
        invitation = self.ann.run("page", "invite", "ourclub")

        line, began = Line(dan), time.monotonic()
        dan.run("join", invitation, "--only-follow", check=False, timeout=3 * NEEDED_SECONDS)
        self.check_arrival(dan, line, began)


lab.main()
