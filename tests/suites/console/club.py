"""A club with content: ann, ben and cleo in three homes, with names, an album, a site, a service and open proposals.

    club = LivedIn()                # club.ann, club.ben, club.cleo and club.dan are homes, club.open has the proposals' ids
    ann = Person(club.ann)

SETUP names a faster djdns for the commands that set the club up. The daemons and the console always run DJDNS.
"""

import os
import subprocess

import lab

NAMES = [
    ("nas", "A", "192.0.2.10"),
    ("nas", "AAAA", "2001:db8::10"),
    ("printer", "A", "192.0.2.11"),
    ("photos", "CNAME", "nas.ourclub."),
    ("mail", "MX", "10 nas.ourclub."),
    ("notes", "TXT", "Rehearsal is on Thursdays"),
]


def album(home, title, artist, songs, colour="0x2f6f8f"):
    """A folder of tagged MP3 files with a cover. Song number n is 20 + 7 n seconds long."""
    folder = home.folder / title
    folder.mkdir()
    ffmpeg = ["ffmpeg", "-nostdin", "-loglevel", "error", "-f", "lavfi", "-i"]
    subprocess.run([*ffmpeg, f"gradients=s=300x300:c0={colour}:c1=0xf2c14e:seed=1", "-frames:v", "1", folder / "cover.jpg"], check=True)
    for number, song in enumerate(songs, 1):
        tags = [word for tag in (f"title={song}", f"album={title}", f"artist={artist}", f"track={number}") for word in ("-metadata", tag)]
        tone = f"sine=frequency={220 + 55 * number}:duration={20 + 7 * number}:sample_rate=8000"
        subprocess.run([*ffmpeg, tone, "-b:a", "8k", *tags, folder / f"{number:02} {song}.mp3"], check=True)
    return folder


def site(home, title):
    """A folder with a small site."""
    folder = home.folder / title
    folder.mkdir()
    (folder / "index.html").write_text(f"<!doctype html><meta charset=utf-8><title>{title}</title><link rel=stylesheet href=site.css>"
                                       f"<h1>{title}</h1><p>We meet on Thursdays at seven.")
    (folder / "site.css").write_text("body { font: 20px sans-serif; margin: 3em; background: #fdf6e3; color: #333 }")
    return folder


class Home(lab.Home):
    def execute(self, *command, **options):
        if command[0] == "djdns":
            command = (os.environ.get("SETUP", "djdns"), *command[1:])
        return super().execute(*command, **options)


class LivedIn(lab.Club):
    """Every open proposal waits for ann's vote. dan follows the page, and has requested a name and to join."""

    def __init__(self):
        self.ann, self.ben, self.cleo, self.dan = ann, ben, cleo, dan = [Home(name) for name in ("ann", "ben", "cleo", "dan")]
        super().__init__("ourclub", ann, ben, cleo)
        for record in NAMES:
            self.change("set", *record)
        self.accept(lambda: ann.run("site", "publish", site(ann, "Our club"), "www.ourclub"))
        self.accept(lambda: ann.run("share", "8096", "--at", "films.ourclub"))
        songs = ["Early Train", "Über den Dächern", "Last Orders"]
        self.accept(lambda: ann.run("track", "add", album(ann, "Live in the Garage", "Fünf Freunde", songs), "--page", "ourclub"))

        songs = ["Count In", "Second Try", "Broken String", "Good Night"]
        rehearsal = album(ben, "First Rehearsal", "Fünf Freunde", songs, "0x8f2f4f")
        self.open = {
            "alias": ben.run("set", "--page", "ourclub", "wiki", "CNAME", "www.ourclub.", "--reason", "Easier to remember", "-q"),
            "album": self.proposed(ben, lambda: ben.run("track", "add", rehearsal, "--page", "ourclub")),
            "site": self.proposed(cleo, lambda: cleo.run("site", "publish", site(cleo, "Summer party"), "party.ourclub")),
            "delete": cleo.run("delete", "--page", "ourclub", "printer", "-q"),
            "params": cleo.run("propose", "ourclub", "params", "track1_bp=4000", "-q"),
        }
        self.follow(dan)
        dan.run("join", ann.run("page", "invite", "ourclub"), "--name", "dan")
        dan.run("request", "ourclub", "set", "dan", "A", "192.0.2.44", "--words", "For my own server")
        admits = lambda: ben.execute("djdns", "admit", "ourclub", "dan", check=False).returncode == 0
        self.open["participant"] = self.proposed(ben, lambda: lab.wait_for(admits, "dan's request at ben's"))
        lab.wait_for(lambda: len(self.open_at(ann)) == len(self.open), "the proposals at ann's")

    def open_at(self, home):
        """The open proposals and batches, each with its author's key."""
        report = home.json("proposals", self.name)
        operations = [row for row in report["operations"] if row["state"] == "open"]
        batches = [row for row in report["batches"] if "open" in dict(row["states"])]
        return {row["id"]: row["author"] for row in operations + batches}

    def proposed(self, home, propose):
        """Calls `propose`, and returns the id of the proposal that it has made."""
        known = self.open_at(home)
        propose()
        key = home.run("key", "show", home.name)
        return next(proposal for proposal, author in self.open_at(home).items() if proposal not in known and author in key)

    def accept(self, propose):
        self.approve(self.proposed(self.ann, propose))
