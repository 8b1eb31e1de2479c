"""An application tells the gateway's visitors apart, and members get in with a browser or with an app that sends a header (W6, W7)."""

import http.server
import ipaddress
import os
import re
import socketserver
import subprocess
import threading
import urllib.parse

import lab
import ntfy
from browsers import BrowserError
from gateway import DOMAIN, App, Gateway, Handler, host, url
from site_helpers import publish

START = f"https://{DOMAIN}/"
PORT, URL = 8096, "http://127.0.0.1:8096"
FORGED = ("X-Webauth-User", "Djdns-Member", "Tailscale-User-Login", "X-Forwarded-Member", "x_forwarded_member", "X-Real-IP", "Remote-User")


def serve(home, port, handler):
    with home.network():
        server = socketserver.ThreadingTCPServer(("127.0.0.1", port), handler)
    server.daemon_threads = True
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


class Git(http.server.BaseHTTPRequestHandler):
    """Runs `git http-backend` for the repositories in `server.root`."""

    def respond(self):
        address = urllib.parse.urlsplit(self.path)
        variables = {"GIT_PROJECT_ROOT": str(self.server.root), "GIT_HTTP_EXPORT_ALL": "1", "REMOTE_USER": "member", "PATH": os.environ["PATH"],
                     "REQUEST_METHOD": self.command, "PATH_INFO": address.path, "QUERY_STRING": address.query,
                     "CONTENT_TYPE": self.headers.get("Content-Type", "")}
        request = b"".join(Handler.body(self))
        response = subprocess.run(["git", "http-backend"], input=request, env=variables, capture_output=True, check=True).stdout
        self.wfile.write(b"HTTP/1.0 200 OK\r\n" + response)

    do_GET = do_POST = respond


class WebApp(http.server.BaseHTTPRequestHandler):
    """A page with a web app manifest."""

    def do_GET(self):
        page = b'text/html\r\n\r\n<!doctype html><title>Notes</title><link rel="manifest" href="/app.webmanifest">'
        manifest = b'application/manifest+json\r\n\r\n{"name": "Our notes", "start_url": "/"}'
        self.wfile.write(b"HTTP/1.0 200 OK\r\nContent-Type: " + (manifest if self.path == "/app.webmanifest" else page))


class Visitors(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = lab.Home("ann")
        cls.club = lab.Club("ourclub", cls.ann)
        cls.gateway = Gateway(cls.club)
        cls.server, cls.app = cls.gateway.home, App(cls.ann, PORT)
        cls.phone, cls.stranger = cls.gateway.phone("phone"), cls.gateway.phone("stranger")
        cls.gateway.open()
        cls.key = re.search(r"did:key:\w+", cls.ann.run("key", "show", "ann"))[0]
        printed = cls.ann.execute("djdns", "gateway", "pass", DOMAIN, "--header")
        cls.header, cls.link = printed.stdout.strip(), re.search(r"https://\S+", printed.stderr)[0]

    def share(self, label, place, *options, admits=True):
        """Returns the command's notes."""
        admission = ("--gateway", self.gateway.admission) if admits else ()
        notes = self.ann.execute("djdns", "share", place, "--at", f"{label}.ourclub", "--no-check", *admission, *options).stderr
        lab.wait_for(lambda: re.search(rf"(?m)^{label}\b", self.server.run("page", "export", "ourclub")), f"{label} at the gateway")
        return notes

    def seen(self, visitor, *headers):
        return visitor.curl(url("wiki", "/echo"), *(f"-H{header}" for header in headers)).json()["headers"]

    def wait_for_text(self, words):
        def is_shown():
            try:
                return words in self.phone.chromium.page().text
            except BrowserError:
                return False

        lab.wait_for(is_shown, words)

    def test_each_visitor_has_an_address(self):
        for place in (PORT, URL):
            self.share("wiki", place, "--public")
            visits = [self.seen(self.stranger), self.seen(self.phone), self.seen(self.stranger, self.header)]
            addresses = [headers["x-forwarded-for"] for headers in visits]
            self.assertEqual(len({ipaddress.ip_network(f"{address}/48", strict=False) for address in addresses}), 3, place)
            self.assertTrue(all(ipaddress.ip_address(address).is_global for address in addresses), addresses)
            self.assertEqual(self.seen(self.stranger, "X-Forwarded-For: 192.0.2.9")["x-forwarded-for"], addresses[0])
            self.assertEqual(self.seen(self.phone, self.header)["x-forwarded-for"], addresses[2], "a member keeps her address")
            self.assertEqual([headers.get("x-forwarded-member") for headers in visits], [None, None, self.key])
            self.assertNotIn("djdns-member", visits[2])

    def test_both_kinds_of_share_remove_forged_headers(self):
        forged = [f"{name}: forged" for name in FORGED]
        for place in (PORT, URL):
            self.share("wiki", place, "--public")
            local = self.ann.curl("http://wiki.ourclub.localhost:8055/echo", *(f"-H{header}" for header in forged)).json()["headers"]
            for headers in (self.seen(self.stranger, *forged), self.seen(self.phone, self.header, *forged), local):
                self.assertNotIn("forged", headers.values(), place)

    def test_a_planted_pass_names_no_member(self):
        self.stranger.run("key", "new", "stranger")
        planted = self.stranger.run("gateway", "pass", DOMAIN, "--header").removeprefix("Cookie: ")
        self.assertNotIn("x-forwarded-member", self.seen(self.phone, f"{self.header}; {planted}"))

    def test_a_stranger_does_not_lock_members_out_of_ntfy(self):
        for label, place in (("port", 80), ("url", "http://127.0.0.1:80")):
            server = ntfy.Server(self.ann, ["--behind-proxy", "--visitor-request-limit-replenish", "10m"])
            self.share(label, place, "--public")
            flood = self.stranger.execute("curl", "-s", "-w", "status=%{http_code}\n", "-d", "spam", url(label, "/topic[1-70]"))
            self.assertEqual([flood.stdout.count(f"status={status}") for status in (200, 429)], [60, 10], place)
            statuses = [self.stranger.curl(url(label, "/club"), "-d", "again").status,
                        self.stranger.curl(url(label, "/club"), "-d", f"member by {label}", "-H", self.header).status,
                        self.phone.curl(url(label, "/club"), "-d", "guest").status]
            self.assertEqual(statuses, [429, 200, 200], place)
            self.assertIn((None, f"member by {label}"), server.messages("club"))
            server.stop()

    def test_git_clones_and_pushes_with_the_header(self):
        root = serve(self.ann, 8097, Git).root = self.ann.folder / "repositories"
        self.ann.execute("git", "init", "-q", "--bare", "-b", "main", root / "songs.git")
        self.share("git", "http://127.0.0.1:8097")
        remote = url("git", "/songs.git")
        self.assertIn("403", self.phone.execute("git", "clone", remote, check=False).stderr)

        self.phone.execute("git", "clone", "-c", f"http.extraHeader={self.header}", remote)
        song = os.urandom(2_000_000)
        (self.phone.folder / "songs/anthem").write_bytes(song)
        for words in (("add", "anthem"), ("commit", "-m", "Add the anthem"), ("push", "origin", "HEAD:main")):
            self.phone.execute("git", "-C", "songs", "-c", "user.name=ann", "-c", "user.email=ann@club.example", *words)
        self.phone.execute("git", "clone", "-c", f"http.extraHeader={self.header}", remote, "again")
        self.assertEqual((self.phone.folder / "again/anthem").read_bytes(), song)

    def test_rclone_copies_with_the_header(self):
        files = self.ann.folder / "files"
        files.mkdir()
        self.ann.spawn("rclone", "serve", "webdav", files, "--addr", "127.0.0.1:8098", stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: self.ann.curl("http://127.0.0.1:8098/").status == 200, "rclone's server")
        self.share("files", "http://127.0.0.1:8098")
        rclone = ("rclone", "--webdav-url", url("files"), "--retries", "1")
        self.assertIn("403", self.phone.execute(*rclone, "lsf", ":webdav:", check=False).stderr)

        (self.phone.folder / "minutes.txt").write_text("We met.")
        self.phone.execute(*rclone, "--header", self.header, "copy", "minutes.txt", ":webdav:")
        self.phone.execute(*rclone, "--header", self.header, "moveto", ":webdav:minutes.txt", ":webdav:may.txt")
        self.assertEqual(self.phone.execute(*rclone, "--header", self.header, "cat", ":webdav:may.txt").stdout, "We met.")
        self.assertEqual([file.name for file in files.iterdir()], ["may.txt"])

    def test_the_refusal_leads_to_the_start_page(self):
        self.share("wiki", URL)
        page = self.phone.chromium.open(url("wiki"))
        self.assertEqual((page.status, self.phone.chromium.js("return [...document.links].map(link => link.href)")), (403, [START]))
        self.assertIn("incomplete or damaged", self.phone.curl(url("wiki"), "-H", self.header[:-1]).text)

    def test_the_headers_pass_also_signs_a_phone_in(self):
        self.phone.chromium.command("Page.navigate", url=self.link)
        self.wait_for_text("Pass of ann")
        self.assertEqual(self.seen(self.phone, self.header)["x-forwarded-member"], self.key)

    def test_an_allowed_origin_passes_the_preflight(self):
        browser, origin = self.phone.chromium, f"https://{host('wiki')}"
        cors = urllib.parse.urlencode({"Access-Control-Allow-Origin": origin, "Access-Control-Allow-Credentials": "true"})
        put = """const request = {method: "PUT", credentials: "include", headers: {"Content-Type": "application/json"}}
            return await fetch(args[0], request).then(response => response.text(), () => "refused")"""
        self.share("wiki", URL, "--allow-origin", "login.ourclub")
        for options, result, requests in (((), "refused", []), (("--allow-origin", "wiki.ourclub"), "the reply", ["PUT"])):
            self.share("login", PORT, *options)
            page = browser.open(url("wiki"))
            self.assertEqual(page.title, "App", page)
            self.app.requests.clear()
            self.assertEqual(browser.js(put, url("login", f"/reply?{cors}")), result)
            self.assertEqual([request.split()[0] for request in self.app.requests], requests)

        def status(sender, method):
            headers = (f"-HOrigin: {sender}", "-HSec-Fetch-Site: same-site", "-HAccess-Control-Request-Method: PUT")
            return self.stranger.curl(url("login", "/echo"), "-X", method, *headers).status

        self.app.requests.clear()
        self.assertEqual([status(origin, "OPTIONS"), status(origin, "PUT"), status(f"https://{host('git')}", "OPTIONS")], [204, 403, 403])
        self.assertEqual(self.app.requests, [])

    def test_a_manifest_is_fetched_with_the_pass(self):
        serve(self.ann, 8099, WebApp)
        self.share("notes", 8099)
        self.assertEqual(self.phone.chromium.open(url("notes")).title, "Notes")
        self.assertIn("Our notes", self.phone.chromium.command("Page.getAppManifest").get("data", ""))
        self.assertEqual(self.stranger.curl(url("notes", "/app.webmanifest")).status, 403)

    def test_sharing_again_names_the_dropped_options(self):
        self.assertNotIn("no longer has", self.share("notes", 8099, "--public"))
        self.assertIn(f"no longer has: --public --gateway {self.gateway.admission}\n", self.share("notes", 8099, admits=False))

    def test_the_start_page_links_only_admitted_services(self):
        self.assertIn("notes.ourclub\n\nNot shared with this gateway", self.phone.chromium.open(START).text)
        links = self.phone.chromium.js("return [...document.links].map(link => link.href)")
        self.assertEqual((url("wiki") in links, url("notes") in links), (True, False))

    def test_a_name_without_a_certificate_is_reported(self):
        self.assertIn(f"{host('my_wiki')} gets no certificate", self.share("my_wiki", PORT))
        (step,) = [step for step in self.gateway.check()["steps"] if step["step"] == "name"]
        self.assertRegex(step["message"], rf"(?s){host('my_wiki')}.*underscore")

        settings = self.gateway.config.read_text()
        self.gateway.config.write_text(settings.replace('"ourclub"', '"ourclub", "our_club"'))
        self.server.run("config", "reload")
        self.assertIn(f"phones cannot open our_club.{DOMAIN}", self.server.run("status", check=False))
        self.gateway.config.write_text(settings)
        self.server.run("config", "reload")

    def test_a_site_does_not_sign_a_member_out(self):
        publish(self.ann, {"index.html": b"<title>Our club</title>"})
        lab.wait_for(lambda: self.phone.curl(url("www")).status == 200, "the site")
        browser = self.phone.chromium
        browser.open(url("www"))
        browser.js("await fetch(args[0], {method: 'POST', mode: 'no-cors', credentials: 'include'}).catch(() => {})", f"{START}sign-out")
        browser.open(f"{START}sign-out")
        self.assertIn("Pass of ann", browser.open(START).text)

    def test_the_start_page_marks_a_stopped_computer(self):
        self.ann.stop()
        self.assertIn("wiki.ourclub\n\nIts computer does not respond", self.phone.chromium.open(START).text)

    def test_a_member_signs_out(self):
        browser = self.phone.chromium
        browser.js("setTimeout(() => document.querySelector('button').click(), 100)")
        self.wait_for_text("For members")
        self.assertEqual(browser.command("Network.getCookies", urls=[url("wiki")])["cookies"], [])
        self.assertIn("Pass of <bdi>ann", self.phone.curl(START, "-H", self.header).text, "other devices keep the pass")


lab.main()
