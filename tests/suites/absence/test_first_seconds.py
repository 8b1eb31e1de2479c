"""Two of four members have been off for five weeks. `status` has to say so from a daemon's first second."""

import time

import lab
from calendar_club import CalendarClub


class FirstSeconds(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = CalendarClub("ann", "ben", "cleo", "dan")
        cls.ann = cls.club["ann"]
        for name in ["cleo", "dan"]:
            cls.club[name].stop()
        cls.club.pass_days(35)

    def watch_status(self):
        end = time.monotonic() + 8
        while time.monotonic() < end:
            self.assertNotIn("all is well", self.ann.run("status", check=False))
            time.sleep(0.3)

    def test_after_a_start(self):
        self.watch_status()

    def test_after_a_restore(self):
        self.club.wait_for_text("ann", "status", "cleo", "dan")
        data_dir = self.club.status("ann")["data_dir"]
        self.ann.run("backup", "--keys", "backup")
        self.ann.stop()
        self.ann.execute("rm", "-r", data_dir)
        self.ann.run("restore", "backup", "--same-node")
        self.ann.start()
        self.watch_status()

    def test_without_a_peer(self):
        self.club["ben"].stop()
        self.ann.stop()
        self.ann.start()
        self.watch_status()


if __name__ == "__main__":
    lab.main()
