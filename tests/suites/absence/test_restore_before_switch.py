"""A member restores a backup from before the renewal that left another member out."""

import subprocess

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from successors import wait_until_says


class RestoreBeforeSwitch(lab.Test):
    def test_the_service_stays_closed_to_her(self):
        club = CalendarClub("ann", "ben", "cleo")
        ann, ben, cleo = club.homes.values()

        def opens_service(home):
            return home.curl(f"http://films.{CLUB}.localhost:8055/", "-m", "5").text == "our films"

        (ben.folder / "index.html").write_text("our films")
        ben.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        ben.run("share", "9000", "--at", f"films.{CLUB}")
        waiting = lab.wait_for(lambda: ann.json("inbox")["pages"], "the proposal")
        ann.run("vote", CLUB, waiting[0]["operations"][0]["id"])
        lab.wait_for(lambda: opens_service(cleo), "the service")
        wait_until_says(ben, ["explain", f"films.{CLUB}"], ": final")
        self.assertIn("To undo it", cleo.execute("script", "-qc", "djdns inbox", "/dev/null", env={"PAGER": "cat"}).stdout)
        data_dir = club.status("ben")["data_dir"]
        ben.run("backup", "--keys", "backup")

        ben.run("page", "renew", CLUB, "--without", "cleo", "--yes")
        # The card arrives before the new page, of which Ben has the only copy until then.
        wait_until_says(ann, ["page", "successors", CLUB], "cleo")
        ben.stop()
        ben.execute("rm", "-r", data_dir)
        ben.run("restore", "backup", "--same-node", "--yes")
        ben.start()

        wait_until_says(ben, ["page", "successors", CLUB], "cleo")
        lab.wait_for(lambda: opens_service(ann), "the service")
        lab.wait_for(lambda: cleo.way_to(ben), "Cleo at Ben's")
        self.assertFalse(opens_service(cleo))


if __name__ == "__main__":
    lab.main()
