"""`djdns forward`, and the end of connections whose visitor has gone (W4).

The first test leaves blocked connections behind, and the last test checks when they ended. The other tests run meanwhile.
"""

import base64
import concurrent.futures
import contextlib
import hashlib
import os
import re
import select
import shutil
import socket
import socketserver
import subprocess
import threading
import time

import app
import lab

# Each way in which a page makes a browser connect to a port.
ATTEMPTS = """
    const [port] = args, host = `127.0.0.1:${port}`, body = "\\r\\nFLUSHALL\\r\\n";
    const attempts = {
        http: () => fetch(`http://${host}/`, {mode: "no-cors", method: "POST", body}),
        long: () => fetch(`http://${host}/${"a".repeat(200000)}`, {mode: "no-cors"}),
        https: () => fetch(`https://${host}/`, {mode: "no-cors"}),
        ws: () => new Promise(done => new WebSocket(`ws://${host}/`).onerror = done),
        wss: () => new Promise(done => new WebSocket(`wss://${host}/`).onerror = done),
    };
    for (const scheme of ["turn", "turns"]) attempts[scheme] = async () => {
        const peer = window.peer = new RTCPeerConnection({iceServers: [{urls: `${scheme}:${host}?transport=tcp`, username: body, credential: "a"}]});
        peer.createDataChannel("a");
        await peer.setLocalDescription();
    };
    window.peer?.close();
    await attempts[args[1]]().catch(() => {})"""


def serve(home, port, handle):
    """Calls `handle(connection)` in a thread for each connection to a port of a home."""
    with home.network():
        server = socketserver.ThreadingTCPServer(("127.0.0.1", port), lambda connection, *_: handle(connection))
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()


def connect(home, port, address="127.0.0.1"):
    with home.network():
        return socket.create_connection((address, port), lab.PATIENCE)


def fill(descriptor):
    """Writes until nothing more is taken."""
    os.set_blocking(descriptor, False)
    while select.select([], [descriptor], [], 2)[1]:
        with contextlib.suppress(BlockingIOError):
            os.write(descriptor, bytes(1 << 16))


class Streams(lab.Test):
    """Ann shares services. Ben is a member, and Eve only follows the page."""

    @classmethod
    def setUpClass(cls):
        ann, ben, eve = cls.ann, cls.ben, cls.eve = lab.Home("ann"), lab.Home("ben"), lab.Home("eve")
        cls.club = lab.Club("ourclub", ann, ben)
        cls.club.follow(eve)
        cls.begun, cls.left, cls.ended, cls.received = set(), {}, {}, []
        app.App(ann, 8096)
        serve(ann, 7001, cls.stall)
        serve(ann, 7002, cls.greet)
        for label, place in {"films": 8096, "stalled": 7001, "proxied": "http://localhost:7001", "mail": 7002, "shell": 22}.items():
            cls.club.approve(ann.run("share", place, "--at", f"{label}.ourclub", "--public", "--no-check", "-q"))
        ben.enable_https("ourclub")

    @classmethod
    def stall(cls, connection):
        """Reads only the head of a request, whose path names the connection, and notes when the connection ends."""
        head = connection.recv(1024)
        name = head.split()[1][1:].decode()
        if key := re.search(rb"(?i)sec-websocket-key: (\S+)", head):
            proof = base64.b64encode(hashlib.sha1(key[1] + app.WEBSOCKET_GUID.encode()).digest())
            connection.sendall(b"HTTP/1.1 101 OK\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: %s\r\n\r\n" % proof)
        cls.begun.add(name)
        end = select.poll()
        end.register(connection, select.POLLRDHUP)
        end.poll()
        cls.ended[name] = time.monotonic()

    @classmethod
    def greet(cls, connection):
        """Speaks first, and responds again when the visitor has finished sending."""
        with contextlib.suppress(ConnectionError):
            connection.sendall(b"220 hello\r\n")
            data = b""
            while more := connection.recv(1 << 16):
                cls.received.append(more[:100])
                data += more
            connection.sendall(hashlib.sha256(data).digest())

    def forward(self, label):
        """Starts `djdns forward` at Ben's. Returns its port, and the file that gets its notes."""
        notes = self.ben.folder / os.urandom(4).hex()
        process = self.ben.spawn("djdns", "forward", f"{label}.ourclub", 0, stdout=subprocess.PIPE, stderr=open(notes, "w"), text=True)
        self.addClassCleanup(process.kill)
        address, port = process.stdout.readline().split(":")
        self.assertEqual(address, "127.0.0.1")
        return int(port), notes

    def block(self, name, home, label="stalled", fields="Content-Length: 999999999999"):
        """A connection whose upload is blocked."""
        connection, method = connect(home, 8055), "GET" if "websocket" in fields else "POST"
        connection.sendall(f"{method} /{name} HTTP/1.1\r\nHost: {label}.ourclub.localhost:8055\r\n{fields}\r\n\r\n".encode())
        lab.wait_for(lambda: name in self.begun, name)
        if "websocket" in fields:
            self.assertIn(b" 101 ", connection.recv(4096))
        fill(connection.fileno())
        return connection

    def block_forwarded(self, name, port):
        connection = connect(self.ben, port)
        connection.sendall(f"PUT /{name}\n".encode())
        lab.wait_for(lambda: name in self.begun, name)
        fill(connection.fileno())
        return connection

    def block_program(self, name, *command, first=b""):
        process = self.ben.spawn(*command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        os.write(process.stdin.fileno(), first or bytes(1024))
        lab.wait_for(lambda: name in self.begun, name)
        fill(process.stdin.fileno())
        return process

    def test_a_stalled_service_delays_no_other(self):
        ann, ben, eve = self.ann, self.ben, self.eve
        port, _ = self.forward("stalled")
        websocket = "Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Key: a2V5"
        ways = {
            "upload": lambda name: self.block(name, ben).close,
            "url": lambda name: self.block(name, ben, label="proxied").close,
            "at-home": lambda name: self.block(name, ann).close,
            "websocket": lambda name: self.block(name, ben, fields=websocket).close,
            "forward": lambda name: self.block_forwarded(name, port).close,
            "pipe": lambda name: self.block_program(name, "djdns", "pipe", "stalled.ourclub", first=b"PUT /pipe ").kill,
            "http2": lambda name: self.block_program(name, "curl", "-s", "--http2", "-T-", f"https://stalled.ourclub/{name}").kill,
        }
        with concurrent.futures.ThreadPoolExecutor(len(ways) + 3) as threads:
            # Together these uploads are more than the window of a stranger's connection.
            uploads = threads.map(lambda number: self.block(f"machine-{number}", eve), range(3))
            leave = dict(zip(ways, threads.map(lambda name: ways[name](name), ways)))
            type(self).uploads = list(uploads)
        self.assertEqual(eve.curl("http://films.ourclub.localhost:8055/", "--max-time", "10").status, 200)
        self.assertEqual(self.ended, {}, "a visitor who is still there keeps the connection")
        leave.update({f"machine-{number}": eve.daemon.kill for number in range(3)})
        for name, go in leave.items():
            go()
            self.left[name] = time.monotonic()

    def test_ssh_runs_over_a_forwarded_port(self):
        for home in (self.ann, self.ben):
            home.execute("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
        self.ann.path("/run/sshd").mkdir()
        settings = {"HostKey": self.ann.folder / "key", "AuthorizedKeysFile": self.ben.folder / "key.pub", "StrictModes": "no"}
        options = [f"-o{name}={value}" for name, value in settings.items()]
        sshd = self.ann.spawn(shutil.which("sshd"), "-D", "-f", "/dev/null", "-oListenAddress=127.0.0.1:22", "-oUsePAM=yes", *options)
        self.addCleanup(sshd.kill)
        lab.wait_for(lambda: ":22 " in self.ann.execute("ss", "-ltn").stdout, "sshd")
        (self.ben.folder / "hosts").write_text("shell " + (self.ann.folder / "key.pub").read_text())
        ssh = ["ssh", "-F", "/dev/null", "-i", "key", "-oUserKnownHostsFile=hosts", "-oHostKeyAlias=shell", "-p", self.forward("shell")[0]]
        data = os.urandom(1 << 20)
        done = self.ben.execute(*ssh, "root@localhost", "sha256sum", input=data, text=False)
        self.assertEqual(done.stdout.split()[0].decode(), hashlib.sha256(data).hexdigest())

    def test_the_service_may_speak_first(self):
        port, _ = self.forward("mail")
        for address, data in (("127.0.0.1", b"EHLO ben\r\n" + os.urandom(1 << 20)), ("::1", b"a"), ("::1", b"")):
            with connect(self.ben, port, address) as connection:
                reader = connection.makefile("rb")
                self.assertEqual(reader.readline(), b"220 hello\r\n")
                connection.sendall(data)
                connection.shutdown(socket.SHUT_WR)
                self.assertEqual(reader.read(), hashlib.sha256(data).digest())

    def test_only_this_user_on_this_machine_connects(self):
        port, notes = self.forward("mail")
        read = f"import socket; print(socket.create_connection(('127.0.0.1', {port})).recv(99))"
        self.assertIn("220 hello", self.ben.execute("/usr/bin/python3", "-c", read).stdout)
        self.assertIn("ConnectionResetError", self.ben.execute("/usr/bin/python3", "-c", read, user="backup", check=False).stderr)
        lab.wait_for(lambda: "of this user" in notes.read_text(), "the note")
        self.assertRaises(ConnectionRefusedError, connect, self.ann, port, self.ben.ipv4)

    def test_a_wrong_name_or_port_is_explained(self):
        for name, port, code, text in (("nothing.ourclub", 0, 3, "no page has the name"), ("mail.ourclub", 8055, 1, "cannot listen on")):
            done = self.ben.execute("djdns", "forward", name, port, check=False)
            self.assertEqual((done.returncode, done.stdout), (code, ""), done.stderr)
            self.assertIn(text, done.stderr)

    def test_no_web_page_can_use_the_port(self):
        port, notes = self.forward("mail")
        self.received.clear()
        # A page on a loopback address may connect to every local port. This relay shows which attempts a browser makes.
        app.App(self.ben, 7000)
        refused = []

        def relay(connection):
            if first := connection.recv(1 << 16):
                with connect(self.ben, port) as forwarded:
                    forwarded.sendall(first)
                    try:
                        forwarded.recv(1)
                    except ConnectionResetError:
                        refused.append(first)

        serve(self.ben, 7003, relay)
        marks = {"http": b"POST ", "long": b"GET /aaa", "https": b"\x16\3", "ws": b"GET / ", "wss": b"\x16\3", "turn": b"\0\3", "turns": b"\x16\3"}
        for browser in self.ben.browsers:
            browser.open("http://127.0.0.1:7000/")
            for way, mark in marks.items():
                browser.js(ATTEMPTS, port, way)
                # Firefox connects to no TURN server on a loopback address.
                if browser is self.ben.chromium or "turn" not in way:
                    refused.clear()
                    browser.js(ATTEMPTS, 7003, way)
                    lab.wait_for(lambda: any(first.startswith(mark) for first in refused), f"{way} of {browser}", pause=0.02)
        # A browser may also open a connection long before it uses it.
        with connect(self.ben, port) as early:
            self.assertEqual(early.recv(99), b"220 hello\r\n")
            early.sendall(b"POST / HTTP/1.1\r\n\r\nFLUSHALL\r\n")
            self.assertRaises(ConnectionResetError, early.recv, 1)
        self.assertEqual(self.received, [])
        self.assertIn("as a web page's would", notes.read_text())

    def test_nothing_outlives_its_visitor(self):
        self.assertEqual(len(self.left), 10)
        lab.wait_for(lambda: len(self.ended) == len(self.left) or time.monotonic() > max(self.left.values()) + 30)
        seconds = {name: round(self.ended.get(name, float("inf")) - left, 1) for name, left in self.left.items()}
        self.assertLess(max(seconds.values()), 30, seconds)


lab.main()
