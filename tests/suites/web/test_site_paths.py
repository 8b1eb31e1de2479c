"""Sites as generators and file managers leave them: their paths and rules, and what the publisher and the voters are told (W2)."""

import gzip
import json
import subprocess

import lab
from site_helpers import folder_of, publish

WWW = "http://www.solo.localhost:8055/"
SCRIPT = b'document.title = "unpacked"'
REDIRECTS = b"""/old/:year/*  /news/:year/:splat  302
/away         https://example.net/
/app/*        /app/index.html     200
/local        http://127.0.0.1:9000/
"""
HEADERS = b"""/game/*
  Cross-Origin-Opener-Policy: same-origin
  Cross-Origin-Embedder-Policy: require-corp
  Content-Security-Policy: default-src *
  Set-Cookie: a=1
  Cache-Control: max-age=31536000
/game/*.js.gz
  Content-Type: text/javascript
  Content-Encoding: gzip
"""
FILES = {
    "INDEX.HTM": '<a href="guide">1</a><a href="gone.html">2</a><img src="Logo.png"><img src="gemüse.jpg">'.encode(),
    "guide.html": b"the guide",
    "logo.png": b"",
    "gemu\u0308se.jpg": b"two characters",
    "k\u00e4se.jpg": b"one character",
    "app/index.html": b"the application",
    "app/main.js": SCRIPT,
    "app/main.js.gz": gzip.compress(SCRIPT),
    "game/index.html": b'<script src="game.js.gz"></script>',
    "game/game.js.gz": gzip.compress(SCRIPT),
    "_redirects": REDIRECTS,
    "_headers": HEADERS,
}


class Paths(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        lab.Club("solo", cls.ann)
        folder = folder_of(cls.ann, {**FILES, "Icon\r": b"", "app/Thumbs.db": b"", "__MACOSX/a": b""})
        cls.said = cls.ann.execute("djdns", "site", "publish", folder, "www.solo").stderr

    def get(self, path, *arguments):
        return self.ann.curl(WWW + path, *arguments)

    def test_the_publisher_is_told_what_will_not_work(self):
        for line in ("left out 3 system files: Icon, __MACOSX, app/Thumbs.db", "3 rules are not supported",
                     "_redirects, line 4 (/local", "_headers, line 5 (Set-Cookie: a=1): a site cannot set this header",
                     "1 link leads nowhere:\n  gone.html in INDEX.HTM", "Logo.png in INDEX.HTM, but the file is logo.png",
                     "mention other hosts: example.net"):
            self.assertIn(line, self.said)
        self.assertNotIn("no start page", self.said)

    def test_the_notes_of_a_large_site_are_short(self):
        page = "".join(f'<img src="{n}.png"><img src="https://h{n}.example/">' for n in range(3000)).encode()
        folder = folder_of(self.ann, {"index.html": page, "_redirects": b"/a\n" * 3000})
        done = self.ann.execute("djdns", "site", "publish", folder, "big.solo", "--dry-run", "--json")
        self.assertLess(len(done.stderr), 3000)
        self.assertEqual(json.loads(done.stdout)["findings"]["broken_links"]["more"], 2970)

    def test_pages_are_found_as_on_other_hosts(self):
        found = {"": FILES["INDEX.HTM"], "guide": b"the guide", "app/members/7": b"the application", "app/main.js": SCRIPT,
                 "gem%C3%BCse.jpg": b"two characters", "ka%CC%88se.jpg": b"one character"}
        for path, body in found.items():
            response = self.get(path)
            self.assertEqual((response.status, response.body), (200, body), path)
        moved = {"old/2020/a%20b?c": (302, "/news/2020/a%20b?c"), "away": (301, "https://example.net/"), "guide/": (301, "/guide")}
        for path, expected in moved.items():
            response = self.get(path)
            self.assertEqual((response.status, response.headers["location"], response.headers["cache-control"]), (*expected, "no-cache"))
        self.assertEqual(self.get("local").status, 404)

    def test_a_precompressed_file_is_sent_on_request(self):
        plain, packed = self.get("app/main.js"), self.get("app/main.js", "-H", "Accept-Encoding: br, gzip")
        self.assertEqual((gzip.decompress(packed.body), packed.headers["content-encoding"]), (SCRIPT, "gzip"))
        self.assertEqual((packed.headers["content-type"], packed.headers["vary"]), (plain.headers["content-type"], "accept-encoding"))
        self.assertNotEqual(packed.headers["etag"], plain.headers["etag"])
        self.assertEqual(self.get("app/main.js", "-H", "Accept-Encoding: gzip", "-r", "0-2").body, SCRIPT[:3])

    def test_headers_serve_a_game_and_end_with_their_version(self):
        headers, browser = self.get("game/").headers, self.ann.chromium
        self.assertEqual((headers["cache-control"], "set-cookie" in headers), ("no-cache", False))
        self.assertIn(self.get("guide").headers["content-security-policy"], headers["content-security-policy"].splitlines())
        unchanged = self.get("game/", "-H", f"If-None-Match: {headers['etag']}")
        self.assertEqual((unchanged.status, unchanged.headers["content-security-policy"]), (304, headers["content-security-policy"]))
        self.assertEqual(browser.open(WWW + "game/").title, "unpacked")
        self.assertTrue(browser.js("return crossOriginIsolated"))
        publish(self.ann, {**FILES, "_headers": b""}, "www.solo")
        browser.open("about:blank")
        self.assertEqual(browser.open(WWW + "game/").title, "")
        self.assertFalse(browser.js("return crossOriginIsolated"))

    def test_a_voters_node_finds_the_hosts(self):
        ben = lab.Home("ben")
        club = lab.Club("ourclub", self.ann, ben)
        files = {"index.html": b'<script src="https://cdn.example.net/a.js"></script>',
                 "a.js.gz": gzip.compress(b'fetch("https://api.example.net/")'), "b.js.gz": gzip.compress(b" " * 9_000_000)}
        publish(self.ann, files)
        lines = ("loads from other hosts: cdn.example.net", "mention other hosts: api.example.net", "1 large or compressed file could not")
        lab.wait_for(lambda: lines[0] in ben.run("inbox"), "the hosts in Ben's inbox")
        console = ben.chromium.open(f"http://127.0.0.1:8053/page?id={club.id}").text
        for shown in (ben.run("inbox"), ben.run("proposals", "ourclub"), console):
            for line in lines:
                self.assertIn(line, shown)
        start = {"protocolVersion": "2025-06-18", "capabilities": {}, "clientInfo": {"name": "test", "version": "1"}}
        calls = [("initialize", start), ("tools/call", {"name": "list_proposals", "arguments": {"page": "ourclub"}})]
        with ben.spawn("djdns", "mcp", stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as server:
            for number, (method, params) in enumerate(calls):
                print(json.dumps({"jsonrpc": "2.0", "id": number, "method": method, "params": params}), file=server.stdin, flush=True)
                reply = json.loads(server.stdout.readline())
        (hosts,) = json.loads(reply["result"]["content"][0]["text"])["proposals"][0]["untrusted"]["other_hosts"]
        self.assertEqual((hosts["loaded"]["first"], hosts["mentioned"]["first"]), (["cdn.example.net"], ["api.example.net"]))


lab.main()
