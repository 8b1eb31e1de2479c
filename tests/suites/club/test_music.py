"""Three hosts with unequal small disks keep a band's music, while the band corrects an album and then leaves."""

import hashlib
import os
import time

import lab
from albums import album, tracks
from people import Person

SONGS = ["Harbour", "Lantern", "Meadow", "Orchard", "Quarry", "River"]
SERVER = "http://127.0.0.1:8054"


def with_disk(name, size):
    home = lab.Home(name, serve=None)
    home.execute("sh", "-c", f"mkdir -p .local/share && mount -t tmpfs -o size={size} none .local/share")
    home.start()
    return home


def subsonic(home, call):
    login = home.json("track", "player")
    return home.curl(f"{SERVER}/rest/{call}&f=json&c=test&v=1.16.1&u={login['user']}&p={login['password']}").json()["subsonic-response"]


def copies(*hosts):
    return {track["content"] for host in hosts for track in tracks(host) if track["state"] == "copy"}


class Band(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.hosts = cls.ben, cls.cleo, cls.dan = [with_disk(*host) for host in [("ben", "30M"), ("cleo", "10M"), ("dan", "7M")]]
        cls.club = lab.Club("ourband", cls.ann, *cls.hosts)
        cls.zoe = with_disk("zoe", "7M")
        cls.club.follow(cls.zoe)
        cls.cleo.run("track", "add", album(cls.cleo, "Own", ["Sketch"]), "--no-propose")

    def decide(self, *words):
        [proposal] = self.ann.run("track", *words, "-q").split()
        self.club.approve(proposal)

    def wait_for_copies(self):
        listed = {track["content"] for track in tracks(self.ann)}
        lab.wait_for(lambda: copies(*self.hosts) == listed, "a copy of each song", pause=1)

    def playlist(self):
        return [(song["title"], song["track"], song["album"]) for song in subsonic(self.zoe, f"getPlaylist?id={self.best}")["playlist"]["entry"]]

    def test_hosts_keep_an_album_by_default(self):
        self.decide("add", album(self.ann, "First", SONGS))
        self.wait_for_copies()

    def test_a_playlist_and_a_star_survive_a_replacement_and_a_correction(self):
        [song] = subsonic(self.zoe, "search3?query=Meadow")["searchResult3"]["song"]
        Band.best = subsonic(self.zoe, f"createPlaylist?name=Best&songId={song['id']}")["playlist"]["id"]
        subsonic(self.zoe, f"star?albumId={song['albumId']}")

        self.decide("add", album(self.ann, "First", SONGS, take=2), "--page", "ourband", "--yes")
        self.decide("edit", "First", "--remove", "Lantern", "--renumber", "--title", "Debut")
        self.assertEqual(self.playlist(), [("Meadow", 2, "Debut")])

        self.decide("edit", "Debut", "--order", "5,4")
        self.decide("unlist", "Harbour")
        self.assertEqual(self.playlist(), [("Meadow", 4, "Debut")])
        self.assertEqual([(row["name"], row["songCount"]) for row in subsonic(self.zoe, "getStarred2?")["starred2"]["album"]], [("Debut", 4)])
        self.wait_for_copies()

    def test_forgetting_replaced_songs_makes_space_for_copies(self):
        # Replaced songs give way only to a second copy, and ben may have taken all second copies.
        for file in self.cleo.json("track", "list")["unlisted"]:
            if not file["pinned"]:
                self.cleo.run("track", "forget", file["content"], "--yes")

        lab.wait_for(lambda: copies(self.cleo) & copies(self.ben, self.dan), "a copy that cleo may delete", pause=1)

    def test_every_song_plays_without_the_band_and_beside_a_full_disk(self):
        self.ann.stop()
        self.cleo.execute("sh", "-c", "cat /dev/zero > .local/share/filler", check=False)
        for track in tracks(self.zoe):
            url = f"{SERVER}/content/{track['content']}"
            self.zoe.execute("mpv", "--no-config", "--ao=null", "--ao-null-untimed", url)
            self.assertEqual(hashlib.sha256(self.zoe.curl(url).body).hexdigest(), track["content"])

        disk = os.statvfs(self.zoe.path(self.zoe.folder / ".local/share"))
        self.assertGreater(disk.f_bavail * disk.f_frsize, 256 << 10)

    def test_a_full_disk_can_be_freed_and_keeps_the_users_file(self):
        self.assertRegex(self.cleo.run("status", "--details"), r"disk +pages .*, music [0-9]+ KiB")
        self.cleo.run("track", "keep", "ourband", "--copies", "0")
        self.cleo.run("set", "nas.ourband", "192.0.2.1")
        self.assertEqual(sum(file["pinned"] for file in self.cleo.json("track", "list")["unlisted"]), 1)

    def test_status_counts_single_copies_and_an_absent_song_is_skipped(self):
        for host in [self.ben, self.dan]:
            host.run("track", "keep", "ourband", "--copies", "0", "--yes")
        self.ann.start()
        self.decide("add", album(self.ann, "Second", ["Away", "Near"]), "--page", "ourband")
        lab.wait_for(lambda: "6 tracks of ourband have only one known copy" in self.ann.run("status"), "the count")
        self.zoe.run("track", "get", "Near")
        self.ann.stop()

        begun = time.monotonic()
        [away] = [track["content"] for track in tracks(self.zoe) if track["title"] == "Away"]
        self.assertEqual(self.zoe.curl(f"{SERVER}/content/{away}").status, 503)
        self.assertLess(time.monotonic() - begun, 12)

        zoe = Person(self.zoe)
        zoe.go("music")
        zoe.click("Second")
        zoe.click("Play Away")
        zoe.sees("“Away” cannot be played")
        zoe.until("the next song", "return document.querySelector('#player audio').currentTime > 1")


lab.main()
