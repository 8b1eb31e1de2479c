"""The programs of tests/suites/vpns that run on its booted machine.

  vpn_servers.py NAME ADDRESS DOMAIN...   a resolver that knows these domains, and logs each query in /run/queries
  vpn_servers.py tunnel INTERFACE         keeps a TUN device up

The resolver `mesh` forwards all other names to the servers in /run/mesh.base, as Tailscale does.
"""

import contextlib
import fcntl
import os
import signal
import socket
import struct
import sys
import threading

TUNSETIFF = 0x400454CA
IP_FREEBIND = 15


def forward(query):
    for server in open("/run/mesh.base").read().split():
        with socket.socket(type=socket.SOCK_DGRAM) as upstream, contextlib.suppress(OSError):
            upstream.settimeout(2)
            upstream.connect((server, 53))
            upstream.send(query)
            return upstream.recv(4096)
    return b""


def respond(listener, query, client, server, domains):
    labels, end = [], 12
    while query[end]:
        labels.append(query[end + 1 : end + 1 + query[end]].decode().lower())
        end += 1 + query[end]
    name = ".".join(labels)
    with open("/run/queries", "a") as log:
        log.write(f"{server} {name}\n")

    is_known = any(f".{name}".endswith(f".{domain}") for domain in domains)
    has_answer = is_known and query[end + 1 : end + 3] == b"\0\1"
    response = query[:2] + struct.pack("!5H", 0x8180 if is_known else 0x8183, 1, has_answer, 0, 0) + query[12 : end + 5]
    response += struct.pack("!3HIH4B", 0xC00C, 1, 1, 0, 4, 192, 0, 2, 80) * has_answer
    listener.sendto(forward(query) if server == "mesh" and not is_known else response, client)


def serve(server, address, *domains):
    listener = socket.socket(type=socket.SOCK_DGRAM)
    listener.setsockopt(socket.IPPROTO_IP, IP_FREEBIND, 1)
    listener.bind((address, 53))
    while True:
        threading.Thread(target=respond, args=(listener, *listener.recvfrom(4096), server, domains)).start()


if sys.argv[1] == "tunnel":
    fcntl.ioctl(os.open("/dev/net/tun", os.O_RDWR), TUNSETIFF, struct.pack("16sH", sys.argv[2].encode(), 1))
    signal.pause()
else:
    serve(*sys.argv[1:])
