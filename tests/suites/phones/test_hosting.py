"""Through the public gateway and Caddy, a site behaves as on the common static hosts, and as docs/reference/site-files.md says (W6)."""

import gzip
import json
import os
import pathlib
import re
import subprocess
import sys
import textwrap

import lab
import other_hosts
from gateway import App, Gateway, host, url
from nodes import ROOT
from site_helpers import compress, folder_of, publish, wait_for_copy

OTHER = "video.example.net"
# Caddy's own file server, on the machine of the other host.
PLAIN = f"https://{OTHER}:8443/"
NAVIGATION = ("-H", "Accept: text/html,*/*", "-H", "Accept-Encoding: gzip, br, zstd")
GZIP = ("-H", "Accept-Encoding: gzip")
TEXT = b"".join(b"<p>Minutes of meeting %d</p>\n" % number for number in range(40000))
SCRIPT = b'document.title = "unpacked"'
LINK = b'<a href="https://later.ourclub/">later</a> <a href="https://assets.ourclub/">assets</a>'
START_PAGES = re.findall(r"`(\S+?)`", re.search(r"(?s)A start page is the first of (.*?)\n\n", (ROOT / "docs/reference/site-files.md").read_text())[1])

REDIRECTS = b"""/old.html       /guide
/blog/:year/*   /news/:year/:splat  302
/shop           https://shop.example.net/
/own-query      /guide?own=1        307
/see-other      /guide              303
/for-good       /guide              308
/club           https://assets.ourclub/logo.svg
/guide          /never
/forced.html    /guide              200!
/app/*          /app/index.html     200
/hidden         /guide              404
/gone           /guide              410
/blocked        /guide              451
/chain          /old.html           200
/folder/        /folder             301!
/proxy          https://shop.example.net/ 200
"""
HEADERS = b"""/*
  X-Robots-Tag: all
/game/*
  Cross-Origin-Opener-Policy: same-origin
  Cross-Origin-Embedder-Policy: require-corp
  Content-Security-Policy: img-src 'none'
  Content-Language: de
  Referrer-Policy: no-referrer
  Cache-Control: no-store
  X-Frame-Options: DENY
  X-Robots-Tag: noindex
  X-Robots-Tag: nofollow
  Set-Cookie: a=1
  Strict-Transport-Security: max-age=9
  Access-Control-Allow-Credentials: true
/game/*.js.gz
  Content-Type: text/javascript
  Content-Encoding: gzip
/download.html
  Content-Disposition: attachment
/about
  Content-Type: text/html
/app/members/*
  Content-Type: text/css
  Content-Language: fr
"""
WWW = {
    "index.html": b"<title>Club</title>", "404.html": b"our own page " + LINK, "_redirects": REDIRECTS, "_headers": HEADERS,
    "both": b"the file", "both.html": b"the page", "guide.html": b"the guide", "folder/index.html": b"the folder", "bare/a.txt": b"a",
    "forced.html": b"never", "gemu\u0308se.txt": b"two characters", "app/index.html": b"the application", "about": LINK,
    "all.js": b"plain", **{f"all.js.{end}": compress(end, b"plain") for end in ("br", "zst", "gz")}, "notes.gz": b"an archive",
    "only.html.gz": gzip.compress(b"<title>Only packed</title>"), "packed.html": TEXT, "packed.html.br": compress("br", TEXT),
    "links.html": LINK + TEXT, "links.html.br": compress("br", LINK + TEXT),
    "download.html": LINK, "huge.html": LINK + 8 * TEXT, "long.txt": TEXT,
    "game/index.html": b'<script src="game.js.gz"></script>', "game/game.js.gz": gzip.compress(SCRIPT),
    "embed.html": f'<script>onmessage = event => window.seen = event.data</script><iframe src="https://{OTHER}/"></iframe>'.encode(),
    "uses.html": b"""<link rel=stylesheet href="https://assets.ourclub/site.css"><script src="//assets.ourclub/classic.js"></script>
        <script type=module src="https://assets.ourclub/module.js"></script><p>
        <img srcset="https://assets.ourclub/none.svg 1x, https://assets.ourclub/logo.svg 3x"><img src="https://assets.ourclub/own.svg">""",
    **{f"start{number}/{name}": name.encode() for number, name in enumerate(START_PAGES)},
}
ASSETS = {
    "index.html": b"assets", "site.css": b"p { order: 7 }", "classic.js": b"window.classic = 1", "module.js": b"window.module = 2",
    "logo.svg": other_hosts.PICTURE.replace(b'"1"', b'"30"'), "own.svg": other_hosts.PICTURE, "worker.js": b"",
    "_headers": b"/own.svg\r  Cross-Origin-Resource-Policy: same-origin\r", "_redirects": "/a /b\r\n".encode("utf-16"),
}


def manual():
    """A page as a generator of manuals makes it, from this project's texts: with a style sheet, a search index, icons and a photo."""
    texts = {file.name: file.read_text() for file in sorted((ROOT / "docs/reference").glob("*.md"))}
    icons = {f"{number}.svg": other_hosts.PICTURE + b"<!-- %s -->" % os.urandom(200).hex().encode() for number in range(15)}
    page = '<link rel=icon href="0.svg"><link rel=stylesheet href=site.css><script src=index.js></script><img src=photo.jpg>'
    page += "".join(f"<img src={name}>" for name in icons) + LINK.decode()
    page += "".join(f"<p>{line.replace('<', '&lt;')}</p>\n" for line in (ROOT / "src/protocol.md").read_text().splitlines()[:800])
    style = b"".join(file.read_bytes() for file in sorted((ROOT / "src/features").rglob("*.css")))
    return {"index.html": page.encode(), "site.css": style, "index.js": f"window.index = {json.dumps(texts)}".encode(),
            "photo.jpg": os.urandom(30_000), **icons}


def answer(_host, _path):
    return 200, {"Content-Type": "text/html"}, b'<script>parent.postMessage({referrer: document.referrer}, "*")</script>'


class Hosting(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.club = lab.Club("ourclub", cls.ann)
        cls.gateway = Gateway(cls.club)
        cls.server = cls.gateway.home
        cls.gateway.open()
        cls.phone, cls.hosts = cls.gateway.phone("phone"), other_hosts.OtherHosts([OTHER], answer)
        cls.hosts.introduce(cls.phone)
        cls.publish(ASSETS, "assets")
        cls.publish(WWW, "www")

    @classmethod
    def publish(cls, files, label):
        wait_for_copy(cls.server, publish(cls.ann, files, f"{label}.ourclub"))
        lab.wait_for(lambda: cls.phone.curl(url(label)).status == 200, f"the certificate of {label}")

    def get(self, path, *arguments, label="www"):
        return self.phone.curl(url(label, path), "--path-as-is", *arguments)

    def again(self, path, first):
        return self.get(path, *GZIP, "-H", f"If-None-Match: {first.headers['etag']}")

    def cost(self, address):
        """The bytes that the phone receives for a visit, with TLS and all headers of packets."""

        def received():
            lines = pathlib.Path(f"/proc/{self.phone.holder.pid}/net/dev").read_text().splitlines()[2:]
            return sum(int(line.split(":")[1].split()[0]) for line in lines if line.split(":")[0].strip() != "lo")

        browser = self.phone.chromium
        browser.open("about:blank")
        before = received()
        self.assertEqual(browser.open(address).status, 200)
        self.assertIn("https.md", browser.js("return Object.keys(index)"))
        return received() - before

    def test_a_page_costs_about_as_much_as_from_caddy(self):
        files, machine = manual(), self.hosts.machine
        self.publish(files, "manual")
        site = f"{PLAIN[:-1]} {{\ntls host.crt host.key\nroot * {folder_of(machine, files)}\nencode zstd gzip\nfile_server\n}}\n"
        (machine.folder / "Caddyfile").write_text("{\nadmin off\nauto_https off\n}\n" + site)
        machine.spawn("caddy", "run", "--config", "Caddyfile", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: self.phone.curl(PLAIN, "-k").status == 200, "Caddy's file server")

        plain, first, second = self.cost(PLAIN), self.cost(url("manual")), self.cost(url("manual"))
        print(f"\n  {sum(map(len, files.values()))} bytes in {len(files)} files cost {first} through the gateway and {plain} from Caddy: "
              f"ratio {first / plain:.3f}. A second visit costs {second}", end=" ", file=sys.stderr)
        self.assertLess(plain, sum(map(len, files.values())) / 2)
        self.assertLessEqual(first, 1.1 * plain)
        self.assertLess(second, 0.1 * first)

    def test_compose_has_the_printed_caddyfile(self):
        composed = textwrap.dedent(re.search(r"(?s)content: \|\n(.*?)\nvolumes:", (ROOT / "packaging/compose.yaml").read_text())[1])
        self.assertEqual(composed.replace("admin off", "").split(), self.server.run("gateway", "--caddyfile").split())

    def test_text_is_compressed_and_revalidated(self):
        rewritten = LINK.replace(b"assets.ourclub", host("assets").encode()) + TEXT
        for path, body in (("/long.txt", TEXT), ("/packed", TEXT), ("/links", rewritten)):
            first = self.get(path, *GZIP)
            self.assertTrue(gzip.decompress(first.body) == body, path)
            unchanged = self.again(path, first)
            self.assertEqual((unchanged.status, unchanged.headers["etag"]), (304, first.headers["etag"]), path)
            self.assertEqual(self.get(path, "--head", *GZIP).headers["content-length"], str(len(body)), path)
        for path in ("/long.txt", "/packed"):
            part = self.get(path, *GZIP, "-r", "1000-8999")
            self.assertEqual((part.status, part.body), (206, TEXT[1000:9000]), path)
        whole = self.get("/links", "-r", "1000-8999")
        self.assertTrue((whole.status, whole.body) == (200, rewritten))

    def test_a_new_name_changes_only_the_pages_that_link_it(self):
        links, other = self.get("/links", *GZIP), self.get("/uses", *GZIP)
        self.publish({"index.html": b"later"}, "later")
        changed = self.again("/links", links)
        self.assertEqual((changed.status, self.again("/uses", other).status), (200, 304))
        self.assertIn(url("later").encode(), gzip.decompress(changed.body))

    def test_links_are_rewritten_in_every_page(self):
        for path in ("/about", "/missing", "/huge"):
            self.assertIn(url("assets"), self.get(path, "--compressed").text[:200], path)
        download = self.get("/download.html")
        self.assertEqual((download.body, download.headers["content-disposition"]), (LINK, "attachment"))

    def test_paths(self):
        found = {"/both": b"the file", "/guide": b"the guide", "/folder/": b"the folder", "//folder//index.html": b"the folder",
                 "/gem%C3%BCse.txt": b"two characters", **{f"/start{number}/": name.encode() for number, name in enumerate(START_PAGES)}}
        self.assertEqual(len(START_PAGES), 10)
        for path, body in found.items():
            response = self.get(path, *NAVIGATION)
            self.assertEqual((response.status, response.body), (200, body), path)
        for path, location in (("/folder?a", "/folder/?a"), ("/both/", "/both"), ("//folder", "/folder/")):
            response = self.get(path)
            self.assertEqual((response.status, response.headers["location"]), (301, location), path)
        for path in ("/bare/", "/Guide", "/missing", "/notes"):
            response = self.get(path, *NAVIGATION)
            self.assertEqual((response.status, response.body[:12]), (404, b"our own page"), path)

    def test_precompressed_files(self):
        for accepted, coding, end in (("gzip, zstd, br", "br", "br"), ("gzip, zstd", "zstd", "zst"), ("gzip", "gzip", "gz")):
            response = self.get("/all.js", "-H", "Accept: text/html", "-H", f"Accept-Encoding: {accepted}")
            self.assertEqual((response.body, response.headers["content-encoding"]), (WWW[f"all.js.{end}"], coding))
        self.assertEqual((self.get("/all.js").text, self.get("/all.js", *GZIP, "-r", "0-2").text), ("plain", "pla"))
        itself = self.get("/all.js.gz", *GZIP)
        self.assertEqual((itself.body, itself.headers.get("content-encoding")), (WWW["all.js.gz"], None))
        self.assertEqual(self.phone.chromium.open(url("www", "/only")).title, "Only packed")
        self.assertEqual(self.get("/packed", *NAVIGATION).body, WWW["packed.html.br"])
        self.assertEqual(self.get("/links", *NAVIGATION).headers["content-encoding"], "zstd", "its links have to be rewritten")

    def test_redirects(self):
        moved = {"/old.html?a": (301, "/guide?a"), "/blog/2020/a/b": (302, "/news/2020/a/b"), "/shop/": (301, "https://shop.example.net/"),
                 "/own-query?a": (307, "/guide?own=1"), "/see-other": (303, "/guide"), "/for-good": (308, "/guide"),
                 "/club": (301, url("assets", "/logo.svg"))}
        for path, expected in moved.items():
            response = self.get(path, *NAVIGATION)
            self.assertEqual((response.status, response.headers["location"], response.headers["cache-control"]), (*expected, "no-cache"))
        served = {"/forced.html": (200, "the guide"), "/app/a/b": (200, "the application"), "/hidden": (404, "the guide"),
                  "/gone": (410, "the guide"), "/blocked": (451, "the guide")}
        for path, expected in served.items():
            response = self.get(path, *NAVIGATION)
            self.assertEqual((response.status, response.text), expected, path)
        self.assertEqual([self.get(path).status for path in ("/chain", "/proxy")], [404, 404])
        self.assertEqual(self.get("/a", label="assets").headers["location"], "/b", "a file in UTF-16")

    def test_headers(self):
        first = self.get("/game/", *GZIP)
        expected = {"cross-origin-opener-policy": "same-origin", "cross-origin-embedder-policy": "require-corp", "content-language": "de",
                    "referrer-policy": "no-referrer", "cache-control": "no-store", "x-frame-options": "DENY",
                    "x-robots-tag": "noindex, nofollow", "set-cookie": None, "strict-transport-security": None,
                    "access-control-allow-credentials": None}
        gateways = self.get("/guide").headers["content-security-policy"]
        for response in (first, self.again("/game/", first)):
            self.assertEqual({name: response.headers.get(name) for name in expected}, expected)
            self.assertEqual(response.headers["content-security-policy"].splitlines(), ["img-src 'none'", gateways])
        fallback = self.get("/app/members/7").headers
        self.assertEqual([fallback[name] for name in ("content-type", "content-language", "x-robots-tag", "x-content-type-options")],
                         ["text/html; charset=utf-8", "fr", "all", "nosniff"])
        self.assertEqual(self.phone.chromium.open(url("www", "/game/")).title, "unpacked")
        self.assertTrue(self.phone.chromium.js("return crossOriginIsolated"))

    def test_an_embed_gets_the_origin_as_referer(self):
        browser = self.phone.chromium
        browser.open(url("www", "/embed"))
        self.assertEqual(lab.wait_for(lambda: browser.js("return window.seen"), "the embed"), {"referrer": url("www")})

    def test_a_site_uses_the_files_of_another_site(self):
        browser = self.phone.chromium
        browser.open(url("www", "/uses"))
        used = browser.js("""return [getComputedStyle(document.querySelector("p")).order, window.classic, window.module,
            ...[...document.images].map(image => image.naturalWidth > 0),
            ...await Promise.all(args.map(file => fetch(file).then(response => response.text(), () => null)))]""",
                          url("assets"), url("assets", "/own.svg"))
        self.assertEqual(used, ["7", 1, 2, True, False, "assets", None])

    def test_foreign_pages_and_local_sites_get_no_file(self):
        image = ("-H", "Sec-Fetch-Dest: image", "-H")
        self.assertEqual(self.get("/logo.svg", *image, "Sec-Fetch-Site: cross-site", label="assets").status, 403)
        local = "http://assets.ourclub.localhost:8055/logo.svg"
        self.assertEqual(self.server.curl(local, *image, "Sec-Fetch-Site: same-site").status, 403)
        headers = self.server.curl(local).headers
        self.assertEqual([headers.get(name) for name in ("referrer-policy", "cross-origin-resource-policy", "access-control-allow-origin")],
                         ["same-origin", "same-origin", None])

    def test_publishing_prints_the_rule_for_a_base_path(self):
        files = {"index.html": b'<title>Blank</title><script src="/chess/assets/app.js"></script>', "_redirects.txt": b"",
                 "assets/app.js": b'document.title = "Chess"; window.worker = navigator.serviceWorker.register("/sw.js")', "sw.js": b""}

        def notes():
            return self.ann.execute("djdns", "site", "publish", folder_of(self.ann, files), "chess.ourclub", "--dry-run").stderr

        said = notes()
        for words in ("built for the base path /chess/", "the rules in _redirects.txt have no effect",
                      "1 file registers a service worker, which the gateway refuses:\n  assets/app.js"):
            self.assertIn(words, said)
        files["_redirects"] = said.split("`_redirects` in the folder:\n")[1].splitlines()[0].encode()
        self.assertNotRegex(notes(), "base path|nowhere")
        self.publish(files, "chess")
        self.assertEqual(self.phone.chromium.open(url("chess")).title, "Chess")
        self.assertIn("403", self.phone.chromium.js("return worker.then(() => 'installed', String)"))

    def test_a_link_to_a_service_keeps_its_fragment(self):
        app = App(self.ann, 8096)
        self.ann.run("share", 8096, "--at", "films.ourclub", "--no-check", "--public", "--gateway", self.gateway.admission)
        lab.wait_for(lambda: self.phone.curl(url("films")).status == 200, "the service")

        def arrives(browser, title, address):
            def is_there():
                try:
                    return browser.js("return [document.readyState, document.title, location.href]") == ["complete", title, address]
                except (lab.browsers.BrowserError, TypeError):
                    # The document was replaced while the script ran.
                    return False

            lab.wait_for(is_there, f"{title!r} at {address} in {browser}")

        local = "http://{}.ourclub.localhost:8055/".format
        for browser, address in ((self.phone.chromium, url), (self.ann.firefox, local)):
            front, deep = address("films") + "#/film/42", address("films") + "?list=1#key"
            browser.open(address("www"))
            browser.js("setTimeout(() => location = args[0])", front)
            arrives(browser, "App", front)

            browser.open(address("www"))
            app.requests.clear()
            browser.js("setTimeout(() => location = args[0])", deep)
            arrives(browser, "Open films.ourclub?", deep)
            self.assertIn(deep, browser.page().text)
            self.assertNotIn("GET /?list=1", app.requests)
            browser.js("setTimeout(() => document.querySelector('a').click())")
            arrives(browser, "App", deep)

    def test_an_event_stream_is_not_held_back(self):
        connection = self.gateway.connect(self.phone, host("films"))
        connection.request("GET", "/events", headers={"Accept-Encoding": "gzip"})
        self.assertEqual(connection.getresponse().read(13), b"data: first\n\n")


lab.main()
