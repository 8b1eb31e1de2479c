"""Plays a song in each format with the client library py-sonic, ffplay and mpv."""

import subprocess

import libsonic

from library import FORMATS


def play(machine, folder, song_count):
    host, port = machine.url.rsplit(":", 1)
    client = libsonic.Connection(host, machine.user, machine.password, port=int(port))
    assert client.ping() and client.getLicense()["license"]["valid"]
    [listed] = client.search3("zoe kinds")["searchResult3"]["album"]
    assert (listed["name"], listed["songCount"], listed["year"]) == ("Six <kinds>", 6, 1999), listed
    songs = client.getAlbum(listed["id"])["album"]["song"]
    for song, ending in zip(songs, FORMATS, strict=True):
        assert song["suffix"] == ending and abs(song["duration"] - song["track"] - 2) <= 1, song
        whole = (folder / f"x{ending}.{ending}").read_bytes()
        assert client.stream(song["id"]).read() == whole, ending
        status, _, part = machine.send("stream", dict(id=song["id"]), headers={"Range": "bytes=100-199"})
        assert (status, part) == (206, whole[100:200]), ending
        url = f"{machine.url}/rest/stream?id={song['id']}&apiKey={machine.password}"
        played = subprocess.run(["ffplay", "-v", "error", "-nodisp", "-autoexit", "-ss", "1", "-t", "0.2", url], check=True,
                                env={"SDL_AUDIODRIVER": "dummy", "PATH": "/usr/bin:/bin"}, capture_output=True)
        assert not played.stderr, (ending, played.stderr)
    assert client.getCoverArt(listed["coverArt"]).read() == (folder / "cover.jpg").read_bytes()
    try:
        libsonic.Connection(host, machine.user, "wrong", port=int(port)).getArtists()
        raise AssertionError("a wrong password works")
    except libsonic.errors.CredentialError:
        pass

    mpv = subprocess.run(["mpv", "--no-config", "--no-video", "--ao=null", "--ao-null-untimed", f"{machine.url}/playlist/tunes.m3u8"],
                         env=machine.environment, capture_output=True, text=True, timeout=300)
    assert mpv.returncode == 0 and mpv.stdout.count("Playing: ") == song_count, mpv
