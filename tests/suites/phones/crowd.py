"""An album of photos, an application that serves it, and a crowd of phones with HTTP/2. benches/album.py uses them too."""

import hashlib
import json
import os
import pathlib
import struct
import subprocess
import zlib

import homes
import lab
from site_helpers import folder_of

SCRIPT = pathlib.Path(__file__).resolve().with_name("crowd.js")
# The crowd's addresses. They exist only in the lab.
NETWORK = "198.18.0"


def photo(size):
    """A PNG of noise with about this many bytes. Its checksums are at its end."""
    def chunk(kind, data):
        return struct.pack("!I", len(data)) + kind + data + struct.pack("!I", zlib.crc32(kind + data))

    rows = size // 256
    pixels = zlib.compress(b"".join(b"\0" + os.urandom(255) for _ in range(rows)), 0)
    header = struct.pack("!IIBBBBB", 255, rows, 8, 0, 0, 0, 0)
    return b"\x89PNG\r\n\x1a\n" + chunk(b"IHDR", header) + chunk(b"IDAT", pixels) + chunk(b"IEND", b"")


class Album:
    """`files` is the site, and `requests` has the path and the hash of each photo."""

    def __init__(self, sizes):
        photos = {f"{number}.png": photo(size) for number, size in enumerate(sizes)}
        page = "<title>Album</title>" + "".join(f"<img src={name} width=20>" for name in photos)
        self.files = {"index.html": page.encode(), **photos}
        self.requests = [(f"/{name}", hashlib.sha256(data).hexdigest()) for name, data in photos.items()]

    def serve(self, home, port):
        application = home.spawn("node", SCRIPT, "serve", folder_of(home, self.files), port, stdout=subprocess.PIPE)
        assert application.stdout.readline() == b"ready\n", "the application does not start"


def shape(home, megabits):
    """Limits what a home sends."""
    home.execute("tc", "qdisc", "replace", "dev", "eth0", "root", "tbf", "rate", f"{megabits}mbit", "burst", "128kb", "latency", "50ms")


class Visit:
    """The running requests of some phones. Leaving the `with` closes their connections."""

    def __init__(self, process, total):
        self.process, self.total, self.seconds = process, total, 0.0

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.stdin.close()
        self.process.wait()

    def outcomes(self):
        """How many responses so far were `whole`, `cut`, `open`, or had another status than 200. Sets `seconds` to the last one's time."""
        print(file=self.process.stdin, flush=True)
        report = json.loads(self.process.stdout.readline())
        self.seconds = report["seconds"]
        return report["outcomes"]

    def wait(self):
        """The outcomes of all requests. Fails if they stop arriving."""
        done = 0
        while done < self.total:
            lab.wait_for(lambda done=done: sum(self.outcomes().values()) > done, f"more than {done} of {self.total} responses", pause=0.5)
            done = sum(self.outcomes().values())
        return self.outcomes()


class Crowd:
    """A machine whose phones have the addresses 1 to 254 of `NETWORK`."""

    def __init__(self, gateway):
        self.gateway, self.home = gateway, lab.Home("crowd", serve=None)
        self.home.execute("ip", "address", "add", f"{NETWORK}.0/24", "dev", "lo")
        homes.shell(f"ip route add {NETWORK}.0/24 via {self.home.ipv4}")

    def start(self, host, requests, numbers, cookies=("",), port=443):
        """One phone at each address of `numbers` sends all requests. The phones take their cookies in turn."""
        phones = [{"address": f"{NETWORK}.{number}", "headers": {"cookie": cookies[at % len(cookies)] or "theme=dark"}}
                  for at, number in enumerate(numbers)]
        job = {"server": self.gateway.home.ipv4, "port": port, "host": host, "root": self.gateway.authority.root,
               "phones": phones, "requests": requests}
        process = self.home.spawn("node", SCRIPT, "request", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
        print(json.dumps(job), file=process.stdin, flush=True)
        return Visit(process, len(phones) * len(requests))
