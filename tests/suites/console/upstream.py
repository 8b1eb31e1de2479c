"""A mock of an upstream resolver, inside a home."""

import socket
import threading


def serve_upstream(home, port, address):
    """Answers every name with the same address, on this port of 127.0.0.1."""

    def answer():
        while True:
            query, client = upstream.recvfrom(1500)
            question = query[12:query.index(0, 12) + 5]
            record = bytes.fromhex("c00c 0001 0001 00000e10 0004") + socket.inet_aton(address)
            is_address = question.endswith(b"\0\1\0\1")
            header = bytes.fromhex(f"8180 0001 000{is_address:d} 0000 0000")
            upstream.sendto(query[:2] + header + question + record * is_address, client)

    with home.network():
        upstream = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    upstream.bind(("127.0.0.1", port))
    threading.Thread(target=answer, daemon=True).start()
