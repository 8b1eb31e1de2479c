"""A service refuses an upload before it has read it, and the visitor gets that response (W5)."""

import collections
import contextlib
import http.client
import socket
import socketserver
import threading

import lab

UPLOADS = 12
BODY = bytes(8 << 20)


class Refuser(socketserver.BaseRequestHandler):
    """Responds with the status in the request's path. After 401 it closes at once, and after 413 it reads on, as nginx does."""

    def handle(self):
        head = self.request.recv(1024)
        if not head:
            return
        status = head.split()[1][1:]
        self.request.sendall(b"HTTP/1.1 %s No\r\nConnection: close\r\nContent-Length: 7\r\n\r\nrefused" % status)
        if status == b"413":
            self.request.shutdown(socket.SHUT_WR)
            with contextlib.suppress(ConnectionError):
                while self.request.recv(1 << 16):
                    pass


class RefusedUploads(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        club = lab.Club("ourclub", cls.ann, cls.ben)
        with cls.ann.network():
            server = socketserver.ThreadingTCPServer(("127.0.0.1", 8096), Refuser)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        for label, place in {"port": 8096, "url": "http://localhost:8096"}.items():
            club.approve(cls.ann.run("share", place, "--at", f"{label}.ourclub", "--no-check", "-q"))
        for home in cls.ann, cls.ben:
            (home.folder / "upload").write_bytes(BODY)

    def assert_all_refusals_arrive(self, upload):
        outcomes, expected = collections.Counter(), {}
        for home in self.ann, self.ben:
            for label in "port", "url":
                for status in 401, 413:
                    way = f"{home.name} {label} {status}"
                    outcomes.update(f"{way}: {upload(home, f'{label}.ourclub.localhost:8055', status)}" for _ in range(UPLOADS))
                    expected[f"{way}: {status} refused"] = UPLOADS
        self.maxDiff = None
        self.assertEqual(dict(outcomes), expected)

    def test_a_client_that_reads_while_it_sends(self):
        def upload(home, host, status):
            response = home.curl(f"http://{host}/{status}", "--upload-file", "upload", "--header", "Expect:")
            return f"{response.status} {response.error or response.text[-60:]}"

        self.assert_all_refusals_arrive(upload)

    def test_a_client_that_sends_everything_first(self):
        def upload(home, host, status):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", 8055, timeout=lab.PATIENCE)) as connection:
                with home.network():
                    connection.connect()
                try:
                    connection.request("PUT", f"/{status}", BODY, {"Host": host})
                    response = connection.getresponse()
                    return f"{response.status} {response.read().decode()[-60:]}"
                except OSError as error:
                    return type(error).__name__

        self.assert_all_refusals_arrive(upload)


lab.main()
