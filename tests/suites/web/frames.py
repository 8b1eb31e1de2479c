"""Just enough HTTP/2 to send requests that curl and browsers do not send (RFC 9113)."""

import socket
import ssl
import struct

import lab

DATA, HEADERS, RESET, SETTINGS = 0, 1, 3, 4
END_STREAM, END_HEADERS = 1, 4
# The first byte of a head with status 200 (RFC 7541 appendix A).
OK = b"\x88"


class Connection:
    def __init__(self, home, host):
        context = ssl.create_default_context(cafile=home.path("/usr/local/share/ca-certificates/djdns-ourclub.crt"))
        context.set_alpn_protocols(["h2"])
        with home.network():
            self.socket = context.wrap_socket(socket.create_connection(("198.18.0.53", 443), lab.PATIENCE), server_hostname=host)
        self.host, self.reader = host, self.socket.makefile("rb")
        self.socket.sendall(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        self.send(SETTINGS, 0, 0, b"")
        self.settings = dict(struct.iter_unpack(">HI", self.receive(SETTINGS, 0)))
        self.send(SETTINGS, 1, 0, b"")

    def close(self):
        self.reader.close()
        self.socket.close()

    def send(self, kind, flags, stream, payload):
        self.socket.sendall(len(payload).to_bytes(3, "big") + struct.pack(">BBI", kind, flags, stream) + payload)

    def request(self, stream, method, path, *fields, flags=END_STREAM):
        fields = [(":method", method), (":scheme", "https"), (":authority", self.host), (":path", path), *fields]
        literals = (b"\0%c%s%c%s" % (len(name), name.encode(), len(value), value.encode()) for name, value in fields)
        self.send(HEADERS, END_HEADERS | flags, stream, b"".join(literals))

    def receive(self, kind, stream):
        """The payload of the next frame of this kind on this stream. Other frames are skipped."""
        while True:
            head = self.reader.read(9)
            payload = self.reader.read(int.from_bytes(head[:3], "big"))
            if struct.unpack(">BxI", head[3:]) == (kind, stream):
                return payload
