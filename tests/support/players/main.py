"""The test that tests/suites/players runs: main.py PROGRAM [OPENAPI]."""

import json
import pathlib
import subprocess
import sys

import calls
import formats
import library
import nodes
import walk
from subsonic import Machine

nodes.isolate()
program = sys.argv[1]
openapi = pathlib.Path(sys.argv[2]) if len(sys.argv) > 2 else None


def say(text):
    print(f"tests/suites/players: {text}", flush=True)


def compare(client, rows):
    for found, expected in zip(sorted(rows, key=lambda row: row[-1]), songs, strict=True):
        assert found == expected, (client, found, expected)
    say(f"{client} finds and downloads all {len(songs)} songs")


def saved(machine):
    """Everything that players have saved."""
    responses = [machine.call(call) for call in ("getStarred2", "getPlaylists", "getPlayQueueByIndex", "getBookmarks")]
    responses += [machine.call("getPlaylist", id=playlist["id"]) for playlist in responses[1]["playlists"]["playlist"]]
    return responses


with nodes.scratch() as scratch:
    songs = library.write(scratch / "music")
    machine, restored = Machine(scratch / "home", program), Machine(scratch / "new-home", program)
    machine.start()
    validator = calls.Validator(machine, openapi)
    calls.without_music(validator)
    machine.run("page", "join", "--replace", "tunes", machine.run("page", "create", "tunes", "--participant", "demo:alice", "-q"))
    machine.run("track", "add", scratch / "music", "--page", "tunes", "--as", "demo:alice")
    machine.wait_for(lambda: machine.call("getScanStatus")["scanStatus"]["count"] == len(songs), "the songs")

    compare("py-opensonic", walk.walk(machine))
    script, package = pathlib.Path(__file__).with_name("walk.mjs"), f"{sys.prefix}/node_modules/subsonic-api"
    compare("subsonic-api", json.loads(subprocess.check_output(["node", script, package, machine.url, machine.password])))
    calls.with_music(validator)
    schemas = "the XML and JSON schemas" if openapi else "the XML schema, and JSON agrees with XML"
    say(f"{validator.count} responses to {len(validator.sent)} calls fit {schemas}")
    formats.play(machine, scratch / "music/Album <1>", len(songs))
    say("py-sonic, ffplay and mpv play every format")

    before = saved(machine)
    machine.run("backup", "--no-keys", scratch / "backup")
    machine.kill()
    machine.start()
    assert saved(machine) == before
    restored.run("restore", scratch / "backup")
    restored.start()
    assert saved(restored) == before
    say("stars, ratings, plays, playlists, bookmarks and the queue survive kill -9, and a restore")
