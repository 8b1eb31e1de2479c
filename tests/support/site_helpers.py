"""Folders to publish, and what a home has stored of them."""

import hashlib
import os
import subprocess

import lab

FILM = os.urandom(2_000_000)
# The program for each extension of a compressed copy.
COMPRESSORS = {"br": "brotli", "zst": "zstd", "gz": "gzip"}


def version(number):
    """A site whose title, script and style sheet all show its number."""
    return {
        "index.html": b'<title>v%d</title><link rel=stylesheet href="css/site.css"><p></p><script src="app.js"></script>' % number,
        "app.js": b'document.querySelector("p").textContent = "script %d"' % number,
        "css/site.css": b"p { order: %d }" % number,
        f"only-{number}.txt": b"text",
        "film.mp4": FILM,
    }


def compress(extension, data):
    return subprocess.run([COMPRESSORS[extension], "-c", "-5"], input=data, capture_output=True, check=True).stdout


def packed(value):
    """MessagePack, for the few small values of a manifest and an index."""
    if isinstance(value, list):
        return bytes([0x90 + len(value)]) + b"".join(map(packed, value))
    if isinstance(value, str):
        return bytes([0xA0 + len(value)]) + value.encode()
    if isinstance(value, bytes):
        return bytes([0xC4, len(value)]) + value
    if value > 255:
        return b"\xcd" + value.to_bytes(2, "big")
    return bytes([value] if value < 128 else [0xCC, value])


def folder_of(home, files):
    folder = home.folder / os.urandom(4).hex()
    folder.mkdir()
    for path, data in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(data)
    return folder


def publish(home, files, name="www.ourclub"):
    return home.json("site", "publish", folder_of(home, files), name)


def copy_of(home, published):
    """The column COPY of `site list` for a version."""
    return next((row["copy"] for row in home.json("site", "list")["sites"] if row["version"] == published["version"]), None)


def wait_for_copy(home, published, state="complete"):
    lab.wait_for(lambda: copy_of(home, published) == state, f"the copy at {home.name}'s to be {state}")


def parts_of(home):
    return home.folder / ".local/share/djdns/sites"


def disk_bytes(home):
    return sum(part.stat().st_size for part in parts_of(home).glob("*/*"))


def sha256(data):
    return hashlib.sha256(data).digest()
