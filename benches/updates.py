"""Sends signed updates over UDP for updates.sh, and prints the updates per second. Fails unless each gets NOERROR.

    updates.py PORT KEY-NAME SECRET UPDATES NAMES UNANSWERED SECONDS

$ZONE names the zone [bench], and $FIRST the number of the first update [0].

dnsperf 2.10 pauses between updates when only one may be unanswered, and then measures itself.
"""

import base64
import hmac
import os
import socket
import struct
import sys
import time

A, SOA, TSIG, IN, ANY, UPDATE, FUDGE = 1, 6, 250, 1, 255, 5 << 11, 300
ZONE, FIRST = os.environ.get("ZONE", "bench"), int(os.environ.get("FIRST", 0))


def wire(name):
    return b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"


def record(name, rtype, rclass, ttl, data):
    return wire(name) + struct.pack("!HHIH", rtype, rclass, ttl, len(data)) + data


def signed_update(number, name, key_name, secret):
    """Replaces the address of a name (RFC 2136), signed with HMAC-SHA256 (RFC 8945)."""
    ident = number % 65536
    body = wire(ZONE) + struct.pack("!HH", SOA, IN)
    body += record(name, A, ANY, 0, b"") + record(name, A, IN, 60, struct.pack("!I", 0x0A000000 + number))
    header = struct.pack("!5H", ident, UPDATE, 1, 0, 2)
    signing = wire("hmac-sha256") + struct.pack("!HIH", 0, int(time.time()), FUDGE)
    variables = wire(key_name) + struct.pack("!HI", ANY, 0) + signing + bytes(4)
    mac = hmac.digest(secret, header + b"\0\0" + body + variables, "sha256")
    signature = signing + struct.pack("!H", len(mac)) + mac + struct.pack("!HHH", ident, 0, 0)
    return header + b"\0\1" + body + record(key_name, TSIG, ANY, 0, signature)


def main(port, key_name, secret, *numbers):
    updates, names, unanswered, seconds = map(int, numbers)
    messages = [signed_update(FIRST + n, f"n{n % names}.{ZONE}", key_name, base64.b64decode(secret)) for n in range(updates)]
    with socket.socket(type=socket.SOCK_DGRAM) as server:
        server.connect(("127.0.0.1", int(port)))
        server.settimeout(10)
        sent, answered, begun = 0, 0, time.monotonic()
        while True:
            while sent < min(updates, answered + unanswered) and time.monotonic() < begun + seconds:
                server.send(messages[sent])
                sent += 1
            if answered == sent:
                break
            if code := server.recv(4096)[3] & 15:
                sys.exit(f"an update got the response code {code}")
            answered += 1
    print(round(answered / (time.monotonic() - begun)))


main(*sys.argv[1:])
