"""Homes of tests/support/lab.py that run djdns of another platform, under qemu or wine, with its default settings.

PACKAGES is the directory of packaging/build, PORTABLE a Linux program with the feature `portable`, and WINEPREFIX a prefix of
tests/suites/platforms/wine-prefix.
"""

import os
import pathlib
import random
import signal
import wave

import lab
import story

HERE = pathlib.Path(__file__).resolve().parent
FILES = {"armv7": "djdns-linux-armv7", "aarch64": "djdns-linux-aarch64", "windows": "djdns-windows-x86_64.exe"}


class Machine(lab.Home):
    """`platform` is a key of FILES, `portable`, or `linux` for the program of the lab itself. It is also the owner's name."""

    def __init__(self, platform, *arguments, **options):
        super().__init__(platform, *arguments, **options)

    def boot(self):
        super().boot()
        if self.name != "linux":
            program = os.environ["PORTABLE"] if self.name == "portable" else f"{os.environ['PACKAGES']}/{FILES[self.name]}"
            self.execute(HERE / "install-as", self.folder / "bin", program, env={"WINEPREFIX": os.environ["WINEPREFIX"]})
            self.environment["PATH"] = f"{self.folder}/bin:{self.environment['PATH']}"

    def stop(self):
        """Ctrl-C, which every platform has."""
        self.daemon.send_signal(signal.SIGINT)
        assert self.daemon.wait(lab.PATIENCE) == 0, f"{self.name} ends with {self.daemon.returncode}:\n{self.log.read_text()}"

    def file(self, printed):
        """A path that djdns has printed, as this script can open it."""
        if self.name != "windows":
            return pathlib.Path(printed)
        path = pathlib.PureWindowsPath(printed)
        return self.folder.joinpath("bin/prefix/dosdevices", path.drive.lower(), *path.parts[1:])

    def dig(self, name, *options):
        return self.execute("dig", "@127.0.0.1", "+short", name, *options).stdout.split()

    def get(self, url, *arguments):
        """The first successful response. A node may still have to fetch the file."""
        return story.wait_for(lambda: (got := self.curl(url, *arguments)).status in (200, 206) and got, f"{url} at {self.name}'s")

    def write_song(self, title):
        """Writes an album with one song of several chunks. Returns the album's folder and the song's bytes."""
        path = self.folder / f"Album {title}" / f"01 - {title}.wav"
        path.parent.mkdir()
        with wave.open(str(path), "wb") as song:
            song.setparams((1, 2, 44100, 0, "NONE", ""))
            song.writeframes(random.Random(title).randbytes(600_000))
        return path.parent, path.read_bytes()

    def song_url(self, title):
        tracks = story.wait_for(lambda: [row for row in self.get("http://127.0.0.1:8054/tracks").json() if row["title"] == title], title)
        return f"http://127.0.0.1:8054/content/{tracks[0]['content_hash']}"
