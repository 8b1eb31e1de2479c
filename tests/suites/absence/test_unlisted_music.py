"""A host keeps its copy of a withdrawn album for 30 days. The uploader keeps her file for good."""

import time

import lab
from albums import album, tracks
from calendar_club import CalendarClub


class UnlistedMusic(lab.Test):
    def test_a_copy_stays_for_a_month(self):
        club = CalendarClub("ann", "ben")

        def unlisted(name):
            return club[name].json("track", "list")["unlisted"]

        def let_days_pass(days):
            club.pass_days(days)
            # Data expires only by a time that a seal has confirmed.
            club.club.change("set", "www", "A", f"192.0.2.{days}")

        club.club.approve(club["ann"].run("track", "add", album(club["ann"], "First", ["Harbour"]), "-q"))
        lab.wait_for(lambda: [track["state"] for track in tracks(club["ben"])] == ["copy"], "the copy")
        club.club.approve(club["ann"].run("track", "unlist", "First", "-q"))
        # The 30 days begin when the host notes the date, a few seconds after the change.
        dates = club["ben"].path(club["ben"].folder / ".local/share/djdns/unlisted-copies")
        lab.wait_for(dates.exists, "the date of the unlisting")

        let_days_pass(29)
        # Copies are checked every 30 s.
        time.sleep(35)
        self.assertEqual(len(unlisted("ben")), 1)

        let_days_pass(3)
        lab.wait_for(lambda: not unlisted("ben"), "the end of the copy")
        self.assertEqual(len(unlisted("ann")), 1)


if __name__ == "__main__":
    lab.main()
