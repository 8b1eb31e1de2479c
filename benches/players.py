#!/usr/bin/env -S python3 -B
"""Times the Subsonic calls of players on a large library. The songs are only listed: no audio is stored.

    DJDNS=target/release/djdns benches/players.py [ALBUMS]      10,000 albums of 12 songs by default
"""

import hashlib
import json
import pathlib
import statistics
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "tests/support"))

import nodes
from subsonic import Machine

SONGS, ROUNDS = 12, 7


def zone(albums):
    for n in range(albums):
        artist, title = f"Künstler {n % (albums // 5 + 1)}", f"Album number {n}"
        hashes = [hashlib.sha256(f"{n} {track}".encode()).hexdigest() for track in range(SONGS)]
        yield f'a{n} 60 ALBUM "{title}" "{artist}" "{1960 + n % 60}" "" {" ".join(hashes)}\n'
        yield f'a{n} 60 TAGS "" "genre=Genre {n % 40}"\n'
        for track, content in enumerate(hashes, 1):
            yield f'a{n} 60 TRACK "Song {content[:8]} of the night" "{artist}" "{title}" 200 {content} 5000000 "audio/flac" {1_700_000_000 + n} {content}\n'
            yield f'a{n} 60 TAGS "{content[:16]}" "track={track}"\n'


def row(machine, label, call, rounds=ROUNDS, **parameters):
    """A parameter that is a function gets the number of the round."""
    times = []
    for n in range(rounds):
        given = {name: value(n) if callable(value) else value for name, value in parameters.items()}
        start = time.perf_counter()
        body = machine.send(call, given, "POST")[2]
        times.append(time.perf_counter() - start)
        assert b'"status":"ok"' in body[:60], body[:300]
    print(f"| {label} | {statistics.median(times) * 1000:.1f} | {len(body) / 1000:,.1f} |", flush=True)
    return body


def main(albums):
    with nodes.scratch() as scratch:
        machine = Machine(scratch / "home")
        machine.start()
        with open(f"{scratch}/zone", "w") as file:
            file.writelines(zone(albums))
        machine.run("page", "join", "--replace", "tunes", machine.run("page", "create", "tunes", "--participant", "demo:alice", "--zone", file.name, "-q"))
        print(f"| {albums:,} albums, {albums * SONGS:,} songs | median ms | kB |\n|---|---|---|")
        status = json.loads(row(machine, "first request after a change of the music", "getScanStatus", rounds=1))
        assert status["subsonic-response"]["scanStatus"]["count"] == albums * SONGS, status
        row(machine, "first search after that", "search3", rounds=1, query="night")
        songs = machine.call("search3", query="", songCount=1000)["searchResult3"]["song"]
        row(machine, "an album", "getAlbum", id=songs[-1]["albumId"])
        row(machine, "all artists", "getArtists")
        for order in ("newest", "random", "byYear"):
            row(machine, f"50 albums, {order}", "getAlbumList2", type=order, size=50, fromYear=1970, toYear=2000)
        row(machine, "50 random songs", "getRandomSongs", size=50)
        row(machine, "search for two words", "search3", query="kunstler 77")
        row(machine, "save a playlist of 1,000 songs", "createPlaylist", name="long", songId=[song["id"] for song in songs])
        row(machine, "all playlists", "getPlaylists")
        row(machine, "star a song", "star", id=lambda n: songs[n]["id"])
        row(machine, "report a play", "scrobble", id=lambda n: songs[n]["id"])
        row(machine, "50 albums, frequent", "getAlbumList2", type="frequent", size=50)
        machine.run("set", "--page", "tunes", "www", "A", "192.0.2.1", "--as", "demo:alice")
        row(machine, "first request after a change of another name", "ping", rounds=1)
        requests = albums * SONGS // 500
        row(machine, f"500 songs of a full sync ({requests} requests)", "search3", rounds=max(requests, 1),
            query="", artistCount=0, albumCount=0, songCount=500, songOffset=lambda n: n * 500)


main(int(sys.argv[1]) if len(sys.argv) > 1 else 10_000)
