"""The gateway's own port (W2): its settings, its file server and its error pages, with curl, sockets and browsers."""

import http.client
import os
import pathlib
import re
import socket

import lab

ROOT = pathlib.Path(__file__).resolve().parents[3]
WWW = "http://www.ourclub.localhost:8055/"
INTRODUCTION = "http://djdns.localhost:8055/"
VIDEO = os.urandom(3_000_000)
FILES = {
    "index.html": b"<title>Club</title>welcome",
    "docs/index.html": b"documents",
    "bare/a.txt": b"0123456789",
    "empty.css": b"",
    "a b+ü.JS": b"1",
    "unknown": b"<script>1</script>",
    "photo.jpg": VIDEO[:200_000],
    "video.mp4": VIDEO,
}


def publish(home, name, files):
    folder = home.folder / os.urandom(4).hex()
    for path, data in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(data)
    return home.run("site", "publish", folder, name, "-q")


def connect(home):
    with home.network():
        return socket.create_connection(("127.0.0.1", 8055), lab.PATIENCE)


class Gateway(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.club = lab.Club("ourclub", cls.ann)
        publish(cls.ann, "www.ourclub", FILES)
        publish(cls.ann, "own404.ourclub", {"index.html": b"home", "404.html": b"our own page"})

    def get(self, path, *headers):
        return self.ann.curl(WWW + path, "--path-as-is", *(word for header in headers for word in ("-H", header)))

    def test_the_port_is_announced_and_open_on_both_addresses(self):
        self.assertIn(f"open: {INTRODUCTION}", self.ann.log.read_text())
        self.assertIn(INTRODUCTION, self.ann.run("status", "--details"))
        self.assertEqual(self.ann.json("status")["web"], "127.0.0.1:8055")
        for family in ("-4", "-6"):
            self.assertEqual(self.ann.curl(WWW, family).body, FILES["index.html"])

    def test_open_starts_the_browser_at_a_name(self):
        self.assertEqual(self.ann.run("open", "WWW.ourclub.", "--print"), WWW)
        self.assertEqual(self.ann.json("open", "djdns")["url"], INTRODUCTION)
        opener = self.ann.path("/usr/local/bin/xdg-open")
        opener.write_text('#!/bin/sh\necho "browser at $1"\n')
        opener.chmod(0o755)
        query = opener.with_name("xdg-mime")
        for browser, has_advice in (("w3m.desktop", True), ("firefox-esr.desktop", False)):
            query.write_text(f"#!/bin/sh\necho {browser}\n")
            query.chmod(0o755)
            done = self.ann.execute("djdns", "open", "www.ourclub")
            self.assertEqual((done.stdout.strip(), "in Firefox or Chrome" in done.stderr), (f"browser at {WWW}", has_advice))
        self.ann.run("demo")
        for name, words in (("nothing.ourclub", "no page has the name"), ("brickwindows.ff.ct", "does not lead to a site")):
            done = self.ann.execute("djdns", "open", name, check=False)
            self.assertEqual(done.returncode, 3)
            self.assertIn(words, done.stderr)

    def test_files_have_fixed_types(self):
        types = {"": "text/html; charset=utf-8", "a%20b+%C3%BC.JS?v=1": "text/javascript; charset=utf-8", "video.mp4": "video/mp4",
                 "empty.css": "text/css; charset=utf-8", "unknown": "application/octet-stream"}
        for path, media_type in types.items():
            response = self.get(path)
            found = [response.status, *(response.headers[name] for name in ("content-type", "x-content-type-options", "cache-control"))]
            self.assertEqual(found, [200, media_type, "nosniff", "no-cache"], path)
        self.assertTrue(self.get("video.mp4").body == VIDEO)
        self.assertTrue(self.get("photo.jpg").body == VIDEO[:200_000])
        self.assertTrue(self.get("photo.jpg", "Range: bytes=7-150006").body == VIDEO[7:150_007])
        self.assertEqual(self.ann.curl(f"{WWW}video.mp4", "--head").headers["content-length"], str(len(VIDEO)))

    def test_folders_and_missing_files(self):
        self.assertEqual(self.get("docs/").text, "documents")
        moved = self.get("docs?a=b")
        self.assertEqual((moved.status, moved.headers["location"]), (301, "/docs/?a=b"))
        self.assertEqual(self.get("/docs").headers["location"], "/docs/")
        for path in ("bare", "bare/", "INDEX.html", "index.html/", "metrics", "health"):
            self.assertEqual(self.get(path).status, 404, path)
        for path in ("../../etc/passwd", "docs/%2e%2e/index.html", "docs%2findex.html", "%00", "%zz"):
            self.assertEqual(self.get(path).status, 400, path)
        own = self.ann.curl("http://own404.ourclub.localhost:8055/a/b", "-H", "Range: bytes=0-1")
        self.assertEqual((own.status, own.text), (404, "our own page"))
        refused = self.ann.curl(WWW, "-d", "x")
        self.assertEqual((refused.status, refused.headers["allow"]), (405, "GET, HEAD"))

    def test_ranges_and_conditions(self):
        tag = self.get("video.mp4").headers["etag"]
        for first, last in ((0, 0), (524_287, 524_288), (100, 2_000_000), (2_999_999, 2_999_999)):
            part = self.get("video.mp4", f"Range: bytes={first}-{last}", f"If-Range: {tag}")
            self.assertEqual((part.status, part.headers["content-range"]), (206, f"bytes {first}-{last}/3000000"))
            self.assertTrue(part.body == VIDEO[first : last + 1])
        self.assertEqual(self.get("bare/a.txt", "Range: bytes=-3").text, "789")
        self.assertEqual(self.get("empty.css", "Range: bytes=-3").status, 200)
        self.assertEqual(self.get("video.mp4", "Range: bytes=0-0", 'If-Range: "old"').status, 200)
        outside = self.get("video.mp4", "Range: bytes=3000000-")
        self.assertEqual((outside.status, outside.headers["content-range"]), (416, "bytes */3000000"))
        unchanged = self.get("video.mp4", f"If-None-Match: {tag}")
        self.assertEqual((unchanged.status, unchanged.headers["etag"], unchanged.body), (304, tag, b""))
        self.assertEqual(self.get("video.mp4", 'If-Match: "old"').status, 412)

    def test_a_part_that_changes_on_disk_is_not_sent(self):
        data = os.urandom(1_000_000)
        publish(self.ann, "disk.ourclub", {"large": data})
        url = "http://disk.ourclub.localhost:8055/large"
        self.assertTrue(self.ann.curl(url).body == data)
        (first,) = (path for path in self.ann.folder.glob(".local/share/djdns/sites/*/*") if path.read_bytes()[:32] == data[:32])
        with open(first, "r+b") as part:
            part.write(b"damaged")
        self.assertEqual(self.ann.curl(url).status, 504)

    def test_other_hosts_get_no_site(self):
        hosts = {"www.ourclub": 421, "rebound.example": 421, "x.djdns.localhost": 421, "localhost:8055": 302, "127.0.0.1:8055": 302,
                 "nothing.ourclub.localhost": 404, "brickwindows.ff.ct.localhost": 404, "00.preview.djdns.localhost": 404,
                 "WWW.ourclub.localhost.:1": 200}
        for host, status in hosts.items():
            self.assertEqual(self.get("", f"Host: {host}").status, status, host)
        self.assertEqual(self.ann.curl("http://localhost:8055/").headers["location"], INTRODUCTION)
        self.assertEqual(self.get("", "Host:").status, 400)
        self.assertNotIn("<b>", self.get("<b>").text)
        too_long = self.get("x" * 70_000)
        self.assertEqual(too_long.status, 414)
        self.assertIn("default-src 'none'", too_long.headers["content-security-policy"])

    def test_a_vote_takes_effect_on_an_open_connection(self):
        client = http.client.HTTPConnection("news.ourclub.localhost")
        client.sock, client.auto_open = connect(self.ann), False

        def get():
            client.request("GET", "/")
            response = client.getresponse()
            return response.status, response.read()

        self.assertEqual(get()[0], 404)
        for text in (b"first", b"second"):
            publish(self.ann, "news.ourclub", {"index.html": text})
            self.assertEqual(get(), (200, text))
        self.ann.run("site", "unpublish", "news.ourclub")
        self.assertEqual(get()[0], 404)

    def test_silent_and_slow_clients_do_not_lock_others_out(self):
        reader = connect(self.ann)
        reader.sendall(b"GET /video.mp4 HTTP/1.1\r\nHost: www.ourclub.localhost\r\n\r\n" * 4)
        reader.recv(1, socket.MSG_PEEK)
        crowd = [connect(self.ann) for _ in range(300)]
        for _ in range(300):
            crowd.append(connect(self.ann))
            crowd[-1].sendall(b"GET / HTTP/1.1\r\nHost: www")
        self.assertEqual(self.ann.curl(WWW, "--max-time", "10").status, 200)
        self.assertEqual(crowd[0].recv(1), b"")
        stream = reader.makefile("rb")
        for _ in range(4):
            while stream.readline() != b"\r\n":
                pass
            self.assertTrue(stream.read(len(VIDEO)) == VIDEO)
        for connection in (reader, *crowd):
            connection.close()

    def test_the_introduction_links_to_the_sites(self):
        self.ann.run("share", "8096", "--at", "films.ourclub")
        for browser in self.ann.browsers:
            page = browser.open(INTRODUCTION)
            self.assertRegex(page.text, r"films\.ourclub\s+service")
            links = browser.js("return [...document.links].map(link => link.href)")
            self.assertIn(WWW, links)
            self.assertEqual([link for link in links if ".ourclub." not in link], [])
            self.assertEqual(browser.open(WWW).title, "Club")

    def test_the_local_addresses_of_the_docs_open(self):
        texts = "".join(path.read_text() for path in (ROOT / "README.md", *ROOT.glob("docs/**/*.md")))
        addresses = set(re.findall(r"http://(?:127\.0\.0\.1:8053|(?:djdns|www\.ourclub)\.localhost:8055)/[a-z]*(?![\w/])", texts))
        self.assertLessEqual({WWW, INTRODUCTION, "http://127.0.0.1:8053/"}, addresses)
        for address in addresses:
            self.assertEqual(self.ann.chromium.open(address).status, 200, address)
        # The demonstration's addresses are reserved for documentation, so no server has them.
        self.assertEqual(re.findall(r"https?://[a-z.]*\.ct\b", texts), [])

    def test_browsers_forget_a_name_that_another_page_takes(self):
        url, read = "http://shop.ourclub.localhost:8055/", b"<script>document.title = `${localStorage.login} ${document.cookie}`</script>"
        publish(self.ann, "shop.ourclub", {"index.html": read})
        for browser in self.ann.browsers:
            browser.open(url)
            browser.js("localStorage.login = 'old'; document.cookie = 'login=old'")
        publish(self.ann, "shop.ourclub", {"index.html": read + b"second version"})
        self.assertEqual([browser.open(url).title for browser in self.ann.browsers], ["old login=old"] * 2)
        self.ann.stop()
        self.ann.start()
        self.ann.run("site", "unpublish", "shop.ourclub")
        lab.Club("shop.ourclub", self.ann)
        publish(self.ann, "shop.ourclub", {"index.html": read + b"another page"})
        for browser in self.ann.browsers:
            with self.subTest(browser):
                self.assertEqual(browser.open(url).title, "undefined")
                browser.js("localStorage.login = 'new'")
                self.assertEqual(browser.open(url).title, "new")

    def test_a_linked_page_is_fetched_for_a_request(self):
        ben = lab.Home("ben")
        self.club.follow(ben)
        ben.stop()
        for label in ("band", "choir"):
            page = lab.Club(f"{label}.ourclub", self.ann)
            publish(self.ann, f"www.{label}.ourclub", {"index.html": label.encode()})
            self.club.change("link", label, page.id)
        # A fetched page is served from its newest seal, a moment before its later changes arrive.
        lab.wait_for(lambda: not self.ann.json("proposals", "band.ourclub")["operations"], "the seal of the site")
        ben.start()
        lab.wait_for(lambda: page.id in ben.run("page", "export", "ourclub"), "the links")
        self.assertEqual(ben.curl("http://www.band.ourclub.localhost:8055/").text, "band")
        self.ann.stop()
        missing = ben.curl("http://www.choir.ourclub.localhost:8055/")
        self.assertEqual((missing.status, missing.headers["retry-after"]), (504, "5"))
        self.assertIn("www.choir.ourclub is not here yet", missing.text)

    def test_the_port_can_be_moved_turned_off_or_taken(self):
        home = lab.Home("eve", serve=None)
        answers = lambda port: home.curl(f"http://djdns.localhost:{port}/").status == 200
        settings = home.folder / "djdns.toml"
        settings.write_text('web = "127.0.0.1:8056"\n')
        cases = ((("--http", "off"), []), (("--web", "off"), []), (("--http", "off", "--web", "127.0.0.1:8055"), [8055]),
                 (("--config", settings), [8056]), (("--config", settings, "--web", "[::1]:8055"), [8055]))
        for arguments, ports in cases:
            home.start(*arguments)
            self.assertEqual([port for port in (8055, 8056) if answers(port)], ports, arguments)
            self.assertEqual(home.execute("djdns", "open", "djdns", "--print", check=False).returncode, 0 if ports else 1)
            home.stop()
        self.assertIn("other machines can reach", home.execute("djdns", "serve", "--web", "0.0.0.0:8055", check=False).stderr)
        with home.network(), socket.create_server(("::1", 8055), family=socket.AF_INET6):
            home.start("--web", "[::1]:8055")
            self.assertIn("[::1]:8055 is taken", home.run("status"))
            self.assertIn("192.0.2.42", home.run("resolve", "brickwindows.ff.ct"))
            home.stop()
            home.start()
            home.stop()

        # The default stays with the other program, also while that is stopped.
        home.start()
        self.assertFalse(answers(8055))
        self.assertEqual(home.execute("djdns", "open", "djdns", "--print", check=False).returncode, 0)


lab.main()
