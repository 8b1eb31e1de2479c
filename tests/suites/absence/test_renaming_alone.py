"""The member who shares a service renames the club, and no one follows him."""

import subprocess

import lab
from calendar_club import CalendarClub
from laptops import CLUB
from successors import says, wait_until_says


class RenamingAlone(lab.Test):
    def test_the_club_goes_on_and_he_can_return(self):
        club = CalendarClub("ann", "ben", "cleo")
        ann, ben, cleo = club.homes.values()

        def opens_service(home):
            return home.curl(f"http://films.{CLUB}.localhost:8055/", "-m", "5").text == "our films"

        (ben.folder / "index.html").write_text("our films")
        ben.spawn("python3", "-m", "http.server", "9000", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        ben.run("share", "9000", "--at", f"films.{CLUB}")
        waiting = lab.wait_for(lambda: ann.json("inbox")["pages"], "the proposal")
        ann.run("vote", CLUB, waiting[0]["operations"][0]["id"])
        lab.wait_for(lambda: opens_service(ann), "the service")
        wait_until_says(ben, ["explain", f"films.{CLUB}"], ": final")

        ben.run("page", "renew", CLUB, "--rename", "newclub", "--without", "cleo", "--yes")
        # The second round follows a restart.
        for _ in range(2):
            lab.wait_for(lambda: opens_service(ann), "the service under its old name")
            self.assertFalse(opens_service(cleo))
            ben.stop()
            ben.start()

        ann.run("set", "--page", CLUB, "www", "A", "192.0.2.80")
        wait_until_says(ben, ["inbox"], f"www.{CLUB}")
        self.assertIn("--back", says(ben, "status"))
        ben.run("page", "switch", CLUB, "--back")
        lab.wait_for(lambda: opens_service(cleo), "the service for all members")


if __name__ == "__main__":
    lab.main()
