"""A web application to put behind the gateway. It runs in threads of the test, with a socket on a machine of lab.py.

    /                 a page titled `App`
    /echo             JSON: method, path, headers (names in lower case), the body's size and SHA-256, the connection's number
    /bytes/N          N zero bytes
    /reply?A=B&…      a response with these headers, and the status in `status`
    /events           an event stream with `first`, and with `second` only after `app.release.set()`
    /duplex           sends each chunk of a chunked request back as it arrives
    /socket           a WebSocket that echoes
    /broken           closes the connection without a response
    /cut              closes the connection in the middle of a chunked body

`app.requests` lists the method and path of every request.
"""

import base64
import hashlib
import http.server
import itertools
import json
import socket
import threading
import urllib.parse

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
BLOCK = 1 << 20


class App(http.server.ThreadingHTTPServer):
    """`tls` is an `ssl.SSLContext`, which may be replaced while the application runs. `stop()` closes all its sockets."""

    request_queue_size = 128

    def __init__(self, home, port, address="127.0.0.1", tls=None):
        self.address_family = socket.AF_INET6 if ":" in address else socket.AF_INET
        self.tls, self.requests, self.release = tls, [], threading.Event()
        self.numbers, self.connections = itertools.count(1), set()
        with home.network():
            super().__init__((address, port), Handler)
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_bind(self):
        # The default looks up the machine's name.
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        self.socket.bind(self.server_address)

    def finish_request(self, connection, client):
        try:
            connection = self.tls.wrap_socket(connection, server_side=True) if self.tls else connection
            self.connections.add(connection)
            with connection:
                Handler(connection, client, self)
        except OSError:
            pass
        finally:
            self.connections.discard(connection)

    def disconnect(self):
        """Closes the open connections."""
        for connection in list(self.connections):
            try:
                socket.socket.shutdown(connection, socket.SHUT_RDWR)
            except OSError:
                pass

    def stop(self):
        self.shutdown()
        self.socket.close()
        self.disconnect()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def setup(self):
        super().setup()
        self.number = next(self.server.numbers)

    def log_message(self, *_):
        pass

    def route(self):
        self.server.requests.append(f"{self.command} {self.path}")
        address = urllib.parse.urlsplit(self.path)
        route, _, self.rest = address.path[1:].partition("/")
        self.query = urllib.parse.parse_qsl(address.query)
        getattr(self, f"serve_{route or 'page'}", lambda: self.respond(b"no such route", status=404))()

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = do_OPTIONS = route

    def head(self, headers, status=200):
        self.send_response(status)
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()

    def respond(self, body, kind="text/plain", headers=(), status=200):
        self.head([("Content-Type", kind), ("Content-Length", len(body)), *headers], status)
        if self.command != "HEAD":
            self.wfile.write(body)

    def write_chunk(self, data):
        self.wfile.write(b"%x\r\n%s\r\n" % (len(data), data))

    def body(self):
        if self.headers["Transfer-Encoding"] == "chunked":
            while size := int(self.rfile.readline(), 16):
                yield self.rfile.read(size)
                self.rfile.readline()
            self.rfile.readline()
            return
        left = int(self.headers["Content-Length"] or 0)
        while left and (block := self.rfile.read(min(left, BLOCK))):
            left -= len(block)
            yield block

    def serve_page(self):
        self.respond(b'<!doctype html><title>App</title><link rel="icon" href="data:,"><h1>the application</h1>', "text/html")

    def serve_echo(self):
        size, digest = 0, hashlib.sha256()
        for block in self.body():
            size += len(block)
            digest.update(block)
        headers = {name.lower(): ", ".join(self.headers.get_all(name)) for name in self.headers}
        echo = {"method": self.command, "path": self.path, "headers": headers, "size": size, "sha256": digest.hexdigest()}
        self.respond(json.dumps({**echo, "connection": self.number}).encode())

    def serve_bytes(self):
        size, zeros = int(self.rest), memoryview(bytes(BLOCK))
        self.head([("Content-Type", "application/octet-stream"), ("Content-Length", size)])
        for sent in range(0, size, BLOCK):
            self.wfile.write(zeros[: size - sent])

    def serve_reply(self):
        headers = [pair for pair in self.query if pair[0] != "status"]
        self.respond(b"the reply", headers=headers, status=int(dict(self.query).get("status", 200)))

    def serve_events(self):
        self.head([("Content-Type", "text/event-stream"), ("Cache-Control", "no-store"), ("Transfer-Encoding", "chunked")])
        self.write_chunk(b"data: first\n\n")
        self.server.release.wait()
        self.write_chunk(b"data: second\n\n")
        self.write_chunk(b"")

    def serve_duplex(self):
        self.head([("Transfer-Encoding", "chunked")])
        for block in self.body():
            self.write_chunk(block)
        self.write_chunk(b"")

    def serve_broken(self):
        self.close_connection = True

    def serve_cut(self):
        self.head([("Transfer-Encoding", "chunked")])
        self.write_chunk(b"the first half")
        self.close_connection = True

    def serve_socket(self):
        proof = base64.b64encode(hashlib.sha1((self.headers["Sec-WebSocket-Key"] + WEBSOCKET_GUID).encode()).digest())
        self.head([("Upgrade", "websocket"), ("Connection", "Upgrade"), ("Sec-WebSocket-Accept", proof.decode())], 101)
        self.close_connection = True
        # Each frame goes back without its mask (RFC 6455 section 5.2). Opcode 8 closes.
        while len(start := self.rfile.read(2)) == 2:
            size = start[1] & 127
            extended = self.rfile.read({126: 2, 127: 8}.get(size, 0))
            mask, data = self.rfile.read(4), self.rfile.read(int.from_bytes(extended, "big") or size)
            self.wfile.write(bytes([start[0], size]) + extended + bytes(a ^ b for a, b in zip(data, itertools.cycle(mask))))
            if start[0] & 15 == 8:
                break
