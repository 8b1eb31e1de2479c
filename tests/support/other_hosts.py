"""Mocks of the hosts that sites load from, on a public machine of lab.py.

    hosts = OtherHosts(["cdn.example.net"], answer)     # answer(host, path) gives (status, headers, body)
    hosts.introduce(home)                               # before the home's browsers start, and after its `enable_https`
    hosts.requests                                      # ["cdn.example.net/a.js", …]

The hosts answer over https on port 443, with a certificate that the home's browsers trust. They accept every WebSocket.
Port 80 redirects to https.
"""

import base64
import hashlib
import http.server
import json
import mimetypes
import ssl
import threading

import lab

WEBSOCKET_GUID = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
PICTURE = b'<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>'


def anything(host, path):
    """An empty file of the type that the path names."""
    kind = mimetypes.guess_type(path.partition("?")[0])[0] or "text/html"
    return 200, {"Content-Type": kind}, PICTURE if kind == "image/svg+xml" else b""


class Handler(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        host, hosts = self.headers["Host"], self.server.hosts
        self.rfile.read(int(self.headers["Content-Length"] or 0))
        if not isinstance(self.connection, ssl.SSLSocket):
            status, headers, body = 301, {"Location": f"https://{host}{self.path}"}, b""
        elif key := self.headers["Sec-WebSocket-Key"]:
            accept = base64.b64encode(hashlib.sha1((key + WEBSOCKET_GUID).encode()).digest()).decode()
            status, headers, body = 101, {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Accept": accept}, b""
            self.protocol_version = "HTTP/1.1"
        else:
            status, headers, body = hosts.answer(host, self.path)
        hosts.requests.append(host + self.path)
        self.send_response(status)
        for name, value in {"Access-Control-Allow-Origin": "*", "Cache-Control": "no-store", "Content-Length": len(body), **headers}.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)
        if status == 101:
            # Firefox may report no event for a WebSocket that ends at once.
            self.rfile.read(1)

    do_POST = do_GET

    def log_message(self, *_):
        pass


class Server(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def server_bind(self):
        # The default looks up the machine's name.
        self.socket.bind(self.server_address)

    def handle_error(self, *_):
        pass


class OtherHosts:
    def __init__(self, names, answer=anything):
        self.names, self.answer, self.requests = names, answer, []
        machine = self.machine = lab.Home("hosts", serve=None)
        new = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-noenc", "-days", "1"]
        machine.execute(*new, "-subj", "/O=mock authority", "-keyout", "root.key", "-out", "root.crt")
        alternative = ",".join(f"DNS:{name}" for name in names)
        machine.execute(*new, "-subj", "/O=mock", "-addext", f"subjectAltName={alternative}", "-addext", "basicConstraints=CA:FALSE",
                        "-CA", "root.crt", "-CAkey", "root.key", "-keyout", "host.key", "-out", "host.crt")
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(machine.folder / "host.crt", machine.folder / "host.key")
        self.listen(machine, machine.ipv4, 443)
        self.listen(machine, machine.ipv4, 80)

    def listen(self, machine, address, port):
        """Serves the hosts at an address of any machine. Only port 80 has no TLS."""
        with machine.network():
            server = Server((address, port), Handler)
        server.hosts = self
        if port != 80:
            server.socket = self.tls.wrap_socket(server.socket, server_side=True, do_handshake_on_connect=False)
        threading.Thread(target=server.serve_forever, daemon=True).start()

    def introduce(self, home, local=()):
        """Gives a home the addresses and the root of the hosts. The names in `local` lead to the home itself."""
        with open(home.path("/etc/hosts"), "a") as hosts:
            hosts.writelines(f"{'127.0.0.1' if name in local else self.machine.ipv4} {name}\n" for name in self.names)
        root = (self.machine.folder / "root.crt").read_text()
        # Chromium takes its roots from only one file.
        append(home.path("/etc/chromium/policies/managed/djdns.json"), ["CACertificates"], "".join(root.splitlines()[1:-1]))
        append(home.path("/etc/firefox/policies/policies.json"), ["policies", "Certificates", "Install"], "/etc/mock.crt")
        home.path("/etc/mock.crt").write_text(root)


def append(file, keys, item):
    """Adds an item to a list in a JSON file."""
    place = whole = json.loads(file.read_text()) if file.exists() else {}
    for key in keys[:-1]:
        place = place.setdefault(key, {})
    place.setdefault(keys[-1], []).append(item)
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(json.dumps(whole))
