"""Albums of noise."""

import array
import random
import wave


def album(home, title, songs, take=1):
    """Writes songs of 1.4 MB."""
    (home.folder / title).mkdir(exist_ok=True)
    for number, song in enumerate(songs, 1):
        with wave.open(str(home.folder / title / f"{number:02} - {song}.wav"), "wb") as file:
            file.setparams((1, 2, 44100, 0, "NONE", ""))
            file.writeframes(array.array("h", random.Random(f"{song} {take}").randbytes(1_400_000)))
    return title


def tracks(home):
    return [track for album in home.json("track", "list")["albums"] for track in album["tracks"]]
