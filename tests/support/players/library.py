"""Writes the music that the clients walk, and says what they must find in it."""

import hashlib
import struct
import subprocess

FORMATS = ["mp3", "flac", "ogg", "opus", "wav", "m4a"]


def ffmpeg(*words):
    subprocess.run(["ffmpeg", "-v", "error", "-f", "lavfi", "-i", *words], check=True)


def digest(data):
    return hashlib.sha256(data).hexdigest()


def tagged(flac, tags):
    """A FLAC file with only STREAMINFO and these comments (RFC 9639 section 8.6)."""
    at, is_last = 4, False
    while not is_last:
        is_last, at = flac[at] & 0x80, at + 4 + int.from_bytes(flac[at + 1:at + 4], "big")
    fields = [f"{name}={value}".encode() for name, values in tags.items() for value in values]
    block = struct.pack("<II", 0, len(fields)) + b"".join(struct.pack("<I", len(field)) + field for field in fields)
    return flac[:42] + b"\x84" + len(block).to_bytes(3, "big") + block + flac[at:]


def write(root):
    """Returns a row for each song: album, album artists, year, disc, track, title, artists, genres, hash of the file."""
    root.mkdir()
    ffmpeg("sine=440:d=1", "-ar", "8000", root.parent / "model.flac")
    ffmpeg("color=red:s=64x64", "-frames:v", "1", root.parent / "cover.jpg")
    model, cover = (root.parent / "model.flac").read_bytes(), (root.parent / "cover.jpg").read_bytes()
    rows = []

    def album(title, album_artists, year, songs, has_cover=True):
        folder = root / f"album-{len(rows)}"
        folder.mkdir()
        if has_cover:
            (folder / "cover.jpg").write_bytes(cover)
        for disc, track, name, artists, genres in songs:
            data = tagged(model, dict(ALBUM=[title], ALBUMARTIST=album_artists, DATE=[year] if year else [], DISCNUMBER=[disc],
                                      TRACKNUMBER=[track], TITLE=[name], ARTIST=artists, GENRE=genres))
            (folder / f"{disc}-{track}.flac").write_bytes(data)
            rows.append([title, album_artists, year, disc, track, name, artists, genres, digest(data)])

    album("Double", ["Björk"], 1995, [(1, 1, "Intro", ["Björk"], ["Pop"]), (1, 3, "Jóga", ["Björk"], ["Pop", "Electronic"]),
                                      (2, 1, "Intro", ["Björk", "Guest"], ["Pop"])])
    album("Hits", ["Various Artists"], 2005, [(1, 1, "First", ["Guest"], ["R&B"]), (1, 2, "夜の歌", ["歌手"], [])])
    album("Together", ["Ann", "Ben"], None, [(1, 1, "Both <of> \"us\"", ["Ann", "Ben"], ["Folk"])], has_cover=False)
    for n in range(20):
        artists = [f"Band {n % 7}"]
        album(f"Volume {n}", artists, 1970 + n, [(1, track, f"Piece {n}.{track}", artists, [["Jazz", "Rock"][n % 2]]) for track in (1, 2, 3)])

    folder = root / "Album <1>"
    folder.mkdir()
    (folder / "cover.jpg").write_bytes(cover)
    for n, ending in enumerate(FORMATS, 1):
        title, path = f'Song {n} & "more"', folder / f"x{ending}.{ending}"
        tags = dict(title=title, artist="Zoë", album="Six <kinds>", track=f"{n}/6", date=1999)
        ffmpeg(f"sine={n * 110}:d={n + 2}", *(word for tag in tags.items() for word in ("-metadata", "%s=%s" % tag)), path)
        rows.append(["Six <kinds>", ["Zoë"], 1999, 1, n, title, ["Zoë"], [], digest(path.read_bytes())])
    return sorted(rows, key=lambda row: row[-1])
