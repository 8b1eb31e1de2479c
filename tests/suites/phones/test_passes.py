"""A member's phone gets a pass, and uses the club's services, start page and music until the pass ends (W7).

SHOTS names a directory for pictures of the start page.
"""

import base64
import contextlib
import hashlib
import json
import os
import pathlib
import re
import ssl
import subprocess
import time
import urllib.parse

import lab
import nodes
import player
from browsers import BrowserError
from gateway import DOMAIN, App, Gateway, url
from people import Person
from site_helpers import publish

START = f"https://{DOMAIN}/"
COOKIE = "__Secure-djdns-pass"
DAY = 86400
# Opens a WebSocket, and returns its echo. `closedAt` then becomes the time of its end.
SOCKET = """const socket = new WebSocket(`wss://${location.host}/socket`)
    window.closedAt = new Promise(done => socket.onclose = () => done(Date.now() / 1000))
    socket.onopen = () => socket.send("hello")
    return await Promise.race([new Promise(done => socket.onmessage = event => done(event.data)), closedAt])"""


def cookies(*links):
    return "-H", "Cookie: " + "; ".join(f"{COOKIE}={link.partition('#')[2]}" for link in links)


class Passes(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann, ben = cls.ann, cls.ben = lab.Home("ann"), lab.Home("ben")
        cls.club, cls.other = lab.Club("ourclub", ann, ben), lab.Club("other", ann)
        cls.gateway = Gateway(cls.club)
        cls.server = cls.gateway.home
        cls.other.follow(cls.server)
        cls.phone, cls.app, cls.songs = cls.gateway.phone("phone"), App(ann, 8096), {}
        publish(ann, {"index.html": b"<title>Our club</title>"})
        publish(ann, {"index.html": b"<title>Other</title>"}, "www.other")
        ann.run("share", "http://127.0.0.1:8096", "--at", "films.ourclub", "--no-check", "--gateway", cls.gateway.admission)
        for title, page, seconds in (("Anthem", "ourclub", 1), ("Symphony", "ourclub", 400), ("Private", "other", 2)):
            song = ann.folder / f"{title}.wav"
            ann.execute("ffmpeg", "-v", "error", "-f", "lavfi", "-i", f"sine=d={seconds}", "-metadata", f"title={title}",
                        "-metadata", f"album={title}", "-metadata", "artist=Ann", song)
            ann.run("track", "add", song, "--page", page)
            cls.songs[title] = hashlib.sha256(song.read_bytes()).hexdigest()
        waiting = ann.json("proposals", "ourclub")
        for row in waiting["batches"] + waiting["operations"]:
            cls.club.approve(row["id"])
        cls.gateway.open()
        cls.clock = ann.folder / "clock.so"
        subprocess.run(["cc", "-shared", "-fPIC", "-o", cls.clock, nodes.ROOT / "tests/support/clock.c"], check=True)
        lab.wait_for(lambda: cls.phone.curl(url("www")).status == 200 and cls.phone.curl(START).status == 200, "the gateway")

    def make_pass(self, home, *options, domain=DOMAIN, ahead=0):
        """The link of a pass from a machine whose clock is some seconds ahead."""
        (home.folder / "ahead").write_text(str(ahead))
        clock = {"LD_PRELOAD": str(self.clock), "DJDNS_TEST_CLOCK": str(home.folder / "ahead")}
        return home.run("gateway", "pass", domain, *options, env=clock)

    def status_with(self, *links):
        return self.phone.curl(url("films", "/echo"), *cookies(*links)).status

    def start_page(self, link):
        return self.phone.curl(START, *cookies(link)).text

    def scan(self, link):
        """Opens a link as the camera does. Returns the page on which the browser comes to rest."""
        browser = self.phone.chromium
        browser.open("about:blank")
        browser.command("Page.navigate", url=link)

        def settled():
            try:
                return browser.js("""const [entry] = performance.getEntriesByType("navigation")
                    return document.readyState === "complete" && (entry?.redirectCount > 0 || location.pathname === "/pass")""")
            except BrowserError:
                return False

        lab.wait_for(settled, "the page after the code")
        return browser.page()

    def picture(self, name):
        browser = self.phone.chromium
        self.assertEqual(browser.js("return document.documentElement.scrollWidth"), 390)
        if folder := os.environ.get("SHOTS"):
            clip = {"x": 0, "y": 0, "width": 390, "height": browser.js("return document.documentElement.scrollHeight"), "scale": 0.5}
            shot = browser.command("Page.captureScreenshot", captureBeyondViewport=True, clip=clip)
            pathlib.Path(folder, f"{name}.png").write_bytes(base64.b64decode(shot["data"]))

    def password(self, link):
        return re.search(r'id="password">(\w+)<', self.start_page(link))[1]

    def rest(self, password, call="ping", client=None, **fields):
        query = urllib.parse.urlencode({"u": "djdns", "p": password, "v": "1.16.1", "c": "test", "f": "json", **fields})
        return (client or self.phone).curl(f"{START}rest/{call}.view?{query}")

    def error_of(self, *arguments, **fields):
        return self.rest(*arguments, **fields).json()["subsonic-response"].get("error", {}).get("code")

    def open_socket(self):
        self.assertEqual(self.phone.chromium.open(url("films")).title, "App")
        self.assertEqual(self.phone.chromium.js(SOCKET), "hello")

    def assert_socket_ends(self, since):
        self.assertLess(self.phone.chromium.js("return await closedAt") - since, 10)

    def test_a_guest_sees_only_the_sites(self):
        page = self.phone.chromium.open(START)
        self.assertEqual(self.phone.chromium.js("return [...document.links].map(link => link.href)"), [url("www")])
        self.assertIn(f"djdns gateway pass {DOMAIN}", page.text)
        self.assertNotRegex(page.text, "films|Password|other")
        self.picture("start-guest")

    def test_a_pass_expires_with_its_connections(self):
        link = self.make_pass(self.ben, ahead=25 - 90 * DAY)
        expiry = time.time() + 25
        self.assertIn("Pass of ben", self.scan(link).text)
        password = self.password(link)
        self.open_socket()
        self.assertGreater(self.phone.chromium.js("return await closedAt"), expiry - 5)
        self.assert_socket_ends(expiry)
        self.assertEqual((self.status_with(link), self.error_of(password)), (403, 40))
        self.assertIn("The pass has expired", self.phone.chromium.open(url("films")).text)
        self.assertIn("The pass has expired", self.scan(link).text)

    def test_forged_and_foreign_passes_are_refused(self):
        self.ann.run("key", "new", "stranger")
        good = self.make_pass(self.ann, "--as", "ann")
        forged = good[:-9] + ("A" if good[-9] != "A" else "B") + good[-8:]
        foreign = START + "#" + self.make_pass(self.ann, "--as", "ann", domain="other.example").partition("#")[2]
        self.app.requests.clear()
        for link, reason in ((forged, "damaged"), (good[:-1], "incomplete"), (foreign, "another domain"),
                             (self.make_pass(self.ann, "--as", "stranger"), "not a member"),
                             (self.make_pass(self.ann, "--as", "ann", ahead=DAY), "dated in the future")):
            page = self.scan(link)
            self.assertEqual((page.status, self.status_with(link)), (403, 403), reason)
            self.assertIn(reason, page.text)
            self.assertNotIn("films", self.start_page(link))
        self.assertEqual(self.app.requests, [])
        self.picture("refused")
        type(self).anns = good
        self.assertEqual(self.status_with(good), 200, "the pass that was dated ahead has ended nothing")

    def test_the_consoles_code_gives_a_pass(self):
        ben = Person(self.ben)
        ben.click("Use your phone")
        ben.type("Domain of the gateway", "ourclub")
        ben.click("Show the code")
        ben.sees("is not a gateway's domain")
        ben.type("Domain of the gateway", START)
        ben.click("Show the code")
        ben.sees("Scan the code")
        self.assertEqual(ben.faults(), [])
        ben.screenshot("pass")
        ben.js("document.querySelector('.qr').scrollIntoView()")
        screen = self.ben.folder / "screen.png"
        screen.write_bytes(base64.b64decode(ben.browser.command("Page.captureScreenshot")["data"]))
        ben.leave()
        type(self).bens = self.ben.execute("zbarimg", "-q", "--raw", screen).stdout.strip()
        page = self.scan(self.bens)
        self.assertEqual(page.url, START)
        self.assertIn("Pass of ben", page.text)
        (cookie,) = self.phone.chromium.command("Network.getCookies", urls=[url("films")])["cookies"]
        attributes = [cookie[name] for name in ("name", "domain", "secure", "httpOnly", "sameSite")]
        self.assertEqual(attributes, [COOKIE, f".{DOMAIN}", True, True, "Lax"])
        self.assertAlmostEqual(cookie["expires"], time.time() + 180 * DAY, delta=300)

    def test_the_commands_code_has_the_link(self):
        *rows, link = self.ann.execute("djdns", "gateway", "pass", DOMAIN, "--as", "stranger", "--qr").stdout.splitlines()
        halves = ["".join("1" if square in dark else "0" for square in row for _ in range(4)) for row in rows for dark in ["▀█"] * 4 + ["▄█"] * 4]
        (self.ann.folder / "code.pbm").write_text(f"P1\n{len(halves[0])} {len(halves)}\n" + "\n".join(halves) + "\n")
        self.assertEqual(self.ann.execute("zbarimg", "-q", "--raw", "code.pbm").stdout.strip(), link.upper())

    def test_a_pass_opens_the_service(self):
        browser = self.phone.chromium
        browser.open(START)
        browser.js("[...document.links].find(link => link.innerText === 'films.ourclub').click()")
        time.sleep(1)
        lab.wait_for(lambda: browser.page().title == "App", "the service")
        login = urllib.parse.urlencode({"status": 303, "Location": "/echo", "Set-Cookie": "session=7; Secure; HttpOnly; Path=/"})
        echo = browser.js("return (await fetch(args[0], {method: 'POST', body: 'password'})).json()", f"/reply?{login}")
        self.assertEqual(echo["headers"]["cookie"], "session=7")
        echo = browser.js("return (await fetch('/echo', {method: 'POST', body: new Uint8Array(5e6)})).json()")
        self.assertEqual((echo["sha256"], echo["headers"]["cookie"]), (hashlib.sha256(bytes(5_000_000)).hexdigest(), "session=7"))
        self.open_socket()
        self.assertEqual(self.phone.curl(url("films", "/echo")).status, 403, "Caddy's connection keeps no rights")

    def test_the_start_page_shows_the_waiting_votes(self):
        browser = self.phone.chromium
        self.assertIn("No vote waits for you", browser.open(START).text)
        self.ann.run("set", "--page", "other", "hidden", "A", "192.0.2.1", "--no-vote", "--as", "ann")
        self.ann.run("set", "--page", "ourclub", "wiki", "A", "192.0.2.80", "--as", "ann")
        self.ann.run("set", "--page", "ourclub", "motto", "TXT", "<b>bold</b>", "--as", "ann")
        text = lab.wait_for(lambda: "2 votes waiting" in (text := browser.open(START).text) and text, "the votes")
        for words in ("wiki.ourclub", "192.0.2.80", "<b>bold</b>", "ann agreed", "You cannot vote here", "djdns open"):
            self.assertIn(words, text)
        self.assertEqual(browser.js("return document.querySelectorAll('b, .votes button').length"), 0)
        self.picture("start-member")
        self.assertNotIn("wiki", self.phone.curl(START).text)
        self.assertRegex(self.start_page(self.anns), "No vote waits", "Ann has voted, and her other club is not served")

    def test_notices_link_to_the_start_page(self):
        def links():
            lines = self.server.run("watch", "--once", "--no-desktop", "--json", "--club", "ourclub", "--url", "http://127.0.0.1:8099/echo")
            return {notice.get("link") for notice in map(json.loads, re.findall(r"(?ms)^\{.*?\}$", lines))}

        topic, clicks = App(self.server, 8099), []
        topic.finish_request = lambda connection, _: (clicks.append(connection.recv(4096)), connection.sendall(b"HTTP/1.1 200 OK\r\n\r\n"))
        self.assertEqual(links(), {START})
        self.assertIn(f"click: {START}\r\n".encode(), clicks[0])
        self.assertRegex(self.ben.run("watch", "--once", "--no-desktop"), r"A vote waits(?!.*https)")
        unserved = lab.wait_for(lambda: self.server.run("watch", "--once", "--no-desktop", "--club", "other"), "the other club's notice")
        self.assertNotIn(DOMAIN, unserved)

    def test_a_hostile_site_does_not_get_the_pass(self):
        browser, password = self.phone.chromium, self.password(self.bens)
        browser.open(url("www"))
        loot = browser.js("""const [start, value] = args, loot = [document.cookie, JSON.stringify(await cookieStore.getAll())]
            const attempt = async act => { try { loot.push(await act()) } catch { } }
            await attempt(async () => (await fetch(start, {credentials: "include"})).text())
            await attempt(async () => (await fetch(start + "rest/getArtists", {credentials: "include"})).text())
            await attempt(() => fetch(start + "pass", {method: "POST", mode: "no-cors", credentials: "include",
                                                       body: new URLSearchParams({pass: value, replace: "yes"})}).then(() => ""))
            const frame = Object.assign(document.createElement("iframe"), {src: start}), opened = open(start)
            await new Promise(done => { frame.onload = done; document.body.append(frame) })
            await attempt(() => document.domain = new URL(start).host)
            for (const other of [frame.contentWindow, opened]) await attempt(() => other.document.body.innerText)
            return loot.join(" ")""", START, self.anns.partition("#")[2])
        for secret in (self.bens.partition("#")[2], password, "Pass of", "Ann"):
            self.assertNotIn(secret, loot)
        browser.command("Page.bringToFront")
        self.assertIn("Pass of ben", browser.open(START).text)

    def test_a_hostile_site_does_not_swap_the_pass(self):
        browser = self.phone.chromium

        def plant(value, attributes=""):
            browser.open(url("www"))
            browser.js("document.cookie = args[0]", f"{COOKIE}={value}; Domain=ourclub.{DOMAIN}; Path=/echo; Secure; {attributes}")
            return browser.open(url("films", "/echo"))

        page = plant("junk")
        self.assertEqual((page.status, json.loads(page.text)["headers"]["cookie"]), (200, "session=7"))
        for link in (self.anns, self.make_pass(self.ann, "--as", "stranger")):
            self.assertEqual(plant(link.partition("#")[2]).status, 200)
        self.assertEqual(plant("", "Max-Age=0").status, 200)
        self.assertIn("Use another member's pass?", self.scan(self.anns).text)
        self.picture("confirmation")
        self.assertIn("Pass of ben", browser.open(START).text)
        self.scan(self.anns)
        browser.js("setTimeout(() => document.querySelector('button').click(), 100)")
        time.sleep(1)
        lab.wait_for(lambda: "Pass of ann" in browser.page().text, "the confirmed pass")
        browser.command("Network.clearBrowserCookies")
        self.scan(self.bens)

    def test_a_player_gets_only_the_clubs_music(self):
        self.phone.chromium.open(START)
        login = self.phone.chromium.js("return ['server', 'user', 'password'].map(id => document.getElementById(id).innerText)")
        heard = json.loads(self.phone.execute(player.PYTHON, "-B", player.__file__, *login).stdout)
        self.assertEqual(heard["songs"], {title: self.songs[title] for title in ("Anthem", "Symphony")})
        self.assertEqual((heard["star"], heard["may_save"]), ("AuthError", False))
        own = self.server.json("track", "player")
        local = lambda call: self.server.curl(f"http://{own['address']}/rest/{call}&u=djdns&p={own['password']}&f=json")
        self.assertEqual(hashlib.sha256(local(f"stream?id={self.songs['Private']}").body).hexdigest(), self.songs["Private"])
        for call in (f"star?id={self.songs['Anthem']}", f"createPlaylist?name=mine&songId={self.songs['Anthem']}"):
            self.assertEqual(local(call).json()["subsonic-response"]["status"], "ok")
        for call in ("stream", "download", "getCoverArt", "getSong"):
            self.assertEqual(self.error_of(login[2], call, id=self.songs["Private"]), 70, call)
        self.assertNotRegex(self.rest(login[2], "getStarred2").text + self.rest(login[2], "getPlaylists").text, "Anthem|mine|other")
        self.assertEqual(self.error_of(login[2], "createPlaylist", name="theirs"), 50)
        self.assertEqual(self.error_of(own["password"]), 40, "the machine's own password does not work from the internet")
        self.assertIn("error", self.phone.curl(f"{START}rest/ping?f=json", *cookies(self.bens)).text, "a cookie is no password")
        self.assertEqual(self.phone.curl(f"{START}content/{self.songs['Anthem']}").status, 404)

    def test_track_player_prints_usable_addresses(self):
        self.assertIn(f"server https://{DOMAIN}, user djdns", self.server.run("track", "player"))
        self.assertIn("only this machine", self.ben.execute("djdns", "track", "player").stderr)
        config = self.ben.folder / ".config/djdns/djdns.toml"
        config.write_text('allow = ["0.0.0.0/0"]\n[content]\nlisten = "0.0.0.0:8054"\n')
        self.ben.stop()
        self.ben.start()
        server, password = re.search(r"server (\S+), user djdns, password (\w+)", self.ben.run("track", "player")).groups()
        self.assertEqual(server, f"http://{self.ben.ipv4}:8054")
        self.assertIn('"ok"', self.phone.curl(f"{server}/rest/ping?u=djdns&p={password}&f=json").text)

    def test_guessed_passwords_are_slowed(self):
        guesser, known, unknown = self.gateway.phone("guesser"), self.password(self.bens), self.password(self.anns)
        self.assertIsNone(self.error_of(known, client=guesser))
        began = time.monotonic()
        urls = f"{START}rest/ping?u=djdns&p=guess[1-200]"
        statuses = guesser.execute("curl", "-s", "-Z", "--parallel-max", "20", "-H", "X-Forwarded-For: 192.0.2.1", "-w", "%{stderr}%{http_code} ", urls)
        checked = re.findall(r"\b(?:200|429)\b", statuses.stderr.replace("\r", " "))
        self.assertLessEqual(statuses.stdout.count('code="40"'), 21 + (time.monotonic() - began) / 5)
        self.assertGreater(checked.count("429"), 150)
        lab.wait_for(lambda: self.rest("guess", client=guesser).status == 429, "the limit")
        self.assertIsNone(self.error_of(known, client=guesser), "a player that has signed in from this address goes on")
        self.assertIsNone(self.error_of(unknown), "other addresses are not affected")

    def test_a_newer_pass_ends_the_older_pass(self):
        old, password = self.bens, self.password(self.bens)
        self.open_socket()
        song = self.gateway.connect(self.phone, DOMAIN)
        song.request("GET", f"/rest/stream?u=djdns&p={password}&id={self.songs['Symphony']}")
        playing = song.getresponse()
        self.assertEqual(playing.read(4), b"RIFF")
        new = type(self).bens = self.make_pass(self.ben)
        self.assertEqual(self.status_with(old), 200, "a pass that is only made ends nothing")
        self.assertEqual(self.phone.curl(f"{START}pass", "-d", f"pass={new.partition('#')[2]}").status, 303)
        self.assert_socket_ends(time.time())
        with contextlib.suppress(ConnectionError, ssl.SSLError):
            while playing.read(1 << 16):
                time.sleep(0.005)
        self.assertGreater(playing.length, 0, "the rest of the song is not sent")
        self.assertIn("a newer pass", self.phone.chromium.open(START).text)
        self.server.daemon.kill()
        self.server.daemon.wait()
        self.server.start()
        self.assertEqual((self.status_with(old), self.error_of(password)), (403, 40))
        lab.wait_for(lambda: self.status_with(new) == 200, "the service after the restart")
        self.assertIsNone(self.error_of(self.password(new)))
        type(self).replaced = old

    def test_a_damaged_list_revives_no_pass(self):
        data = pathlib.Path(self.server.json("status", check=False)["data_dir"])
        self.server.run("backup", "--no-keys", "good.backup")
        self.server.stop()
        (data / "passes").write_bytes(b"damaged")
        self.server.start()
        self.assertEqual([self.status_with(link) for link in (self.replaced, self.bens)], [403, 403])
        self.assertIn("cannot check passes", self.start_page(self.bens))
        self.assertIn("`passes`", self.server.run("status", check=False))
        self.assertEqual(self.phone.curl(url("www")).status, 200)
        self.server.stop()
        self.server.run("repair", "--from", "good.backup")
        self.server.start()
        self.assertEqual(self.status_with(self.bens), 403)
        self.server.run("repair", "--reopen", "passes")
        self.assertEqual(self.status_with(self.replaced), 403)
        lab.wait_for(lambda: self.status_with(self.bens) == 200, "the service after the repair")

    def test_a_pass_ends_with_the_membership(self):
        self.assertIn("Pass of ben", self.scan(self.bens).text)
        password, key = self.password(self.bens), re.search(r"did:key:\w+", self.ben.run("key", "show", "ben"))[0]
        self.open_socket()
        proposal = self.ann.run("propose", "ourclub", "participant", "remove", key, "--as", "ann", "-q")
        lab.wait_for(lambda: self.ben.execute("djdns", "vote", "ourclub", proposal, check=False).returncode == 0, "Ben's vote")
        lab.wait_for(lambda: key not in str(self.server.json("page", "show", "ourclub")["roster"]), "the removal at the gateway")
        self.assert_socket_ends(time.time())
        self.assertEqual(self.phone.chromium.open(url("films")).status, 403)
        self.assertIn("not a member", self.phone.chromium.open(START).text)
        self.assertEqual((self.error_of(password), self.status_with(self.anns)), (40, 200))


lab.main()
