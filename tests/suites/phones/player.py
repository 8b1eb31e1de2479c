"""Listens with py-opensonic, the client library of Music Assistant, and prints what it got as JSON.

    player.py                           installs the library in target/, from PyPI
    player.py URL USER PASSWORD         lists the albums, plays each song, and tries to save a star
"""

import asyncio
import hashlib
import json
import pathlib
import subprocess
import sys

VERSION = "10.4.1"
FOLDER = pathlib.Path(__file__).resolve().parents[3] / f"target/py-opensonic-{VERSION}"
PYTHON = FOLDER / "bin/python"


async def listen(url, user, password):
    import libopensonic

    client = libopensonic.AsyncConnection(url, user, password, port=443)
    try:
        assert await client.ping()
        songs = {}
        for album in await client.get_album_list2("newest", 50, 0):
            for song in (await client.get_album(album.id)).song:
                songs[song.title] = hashlib.sha256(await (await client.stream(song.id)).read()).hexdigest()
        await client.scrobble(song.id)
        (starring,) = await asyncio.gather(client.star([song.id]), return_exceptions=True)
        return {"songs": songs, "star": type(starring).__name__, "may_save": (await client.get_user(user)).playlist_role}
    finally:
        await client.cleanup()


if __name__ == "__main__" and sys.argv[1:]:
    print(json.dumps(asyncio.run(listen(*sys.argv[1:]))))
elif __name__ == "__main__" and not (FOLDER / "installed").exists():
    subprocess.run(["/usr/bin/python3", "-m", "venv", FOLDER], check=True)
    subprocess.run([FOLDER / "bin/pip", "install", "-q", "--disable-pip-version-check", f"py-opensonic=={VERSION}"], check=True)
    (FOLDER / "installed").touch()
