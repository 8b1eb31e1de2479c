"""Stands in for AdGuard Home, which Debian lacks. It has the behaviour on which djdns depends, as read in that program's source.

    adguard.py FILE

FILE has the upstreams, one on each line: `[/domain/domain/]address:port`, and a last line `address:port` for all other names.
"""

import pathlib
import socket
import socketserver
import sys
import time

# The default of its setting `ratelimit`, which also applies to its own machine.
QUERIES_PER_SECOND = 20


def name_of(query):
    labels, at = [], 12
    while length := query[at]:
        labels.append(query[at + 1:at + 1 + length].decode().lower())
        at += 1 + length
    return ".".join(labels)


def upstream_for(name):
    for line in pathlib.Path(sys.argv[1]).read_text().split():
        domains, _, server = line.removeprefix("[/").rpartition("/]")
        if not domains or any(f".{name}".endswith(f".{domain}") for domain in domains.split("/")):
            address, port = server.split(":")
            return address, int(port)
    raise ValueError("there is no upstream for all other names")


class Handler(socketserver.BaseRequestHandler):
    def handle(self):
        query, listener = self.request
        name = name_of(query)
        if name == "version.bind":
            return
        if name == "healthcheck.adguardhome.test":
            listener.sendto(query[:2] + b"\x81\x80" + query[4:], self.client_address)
            return

        with socket.socket(type=socket.SOCK_DGRAM) as upstream:
            upstream.settimeout(3)
            upstream.sendto(query, upstream_for(name))
            listener.sendto(upstream.recv(4096), self.client_address)


class Server(socketserver.ThreadingUDPServer):
    answered: dict[str, list[float]] = {}

    def verify_request(self, request, client_address):
        now = time.monotonic()
        recent = [at for at in self.answered.get(client_address[0], []) if now - at < 1]
        if len(recent) >= QUERIES_PER_SECOND:
            return False
        self.answered[client_address[0]] = [*recent, now]
        return True


Server(("0.0.0.0", 53), Handler).serve_forever()
