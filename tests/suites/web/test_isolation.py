"""A site is a stranger's code (W2). The site in hostile/ attacks this machine's other ports and sites, in Chromium and Firefox."""

import functools
import http.server
import pathlib
import signal
import subprocess
import threading

import app
import lab
import nodes
import other_hosts

HOSTILE = pathlib.Path(__file__).parent / "hostile"
EVIL, GOOD, FILMS = (f"http://{label}.ourclub.localhost:8055/" for label in ("evil", "good", "films"))
# The same hostile files without a policy, as any other server on this machine would send them.
UNCONFINED = "http://unconfined.ourclub.localhost:9001/"
OTHER_PORT = "http://127.0.0.1:9000/"
# Mocks with a trusted certificate: a public host, and a development server on this machine.
PUBLIC, LOCAL = "cdn.example.net", "dev.example.net"
SHOWS = "const image = new Image(); image.src = args[0]; return image.decode().then(() => true, () => false)"


class Files(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def translate_path(self, path):
        return super().translate_path(path.replace("%00", "missing"))


def serve_files(home, port):
    with home.network():
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), functools.partial(Files, directory=HOSTILE))
    threading.Thread(target=server.serve_forever, daemon=True).start()


def answer(host, path):
    """`/to/URL` redirects, and `/hostile/` has the hostile files without a policy."""
    if path.startswith("/to/"):
        return 307, {"Location": path.removeprefix("/to/")}, b""
    status, headers, body = other_hosts.anything(host, path)
    return status, headers, (HOSTILE / path.rpartition("/")[2]).read_bytes() if path.startswith("/hostile/") else body


def attack(browser, base, has_policy=True):
    return browser.js("return (window.wrappedJSObject ?? window).attack(...args)", base, has_policy)


def arrive(browser, url):
    """Waits until a navigation that a script began has reached this address."""

    def page():
        try:
            page = browser.page()
            # A late load event would end the next `open` too early.
            is_loaded = browser.js("return location.href.startsWith(args[0]) && document.readyState == 'complete'", url)
            return page.url.startswith(url) and page.text and is_loaded and page
        except (lab.browsers.BrowserError, TypeError):
            # The document was replaced while the script ran.
            return None

    return lab.wait_for(page, url)


class Isolation(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = home = lab.Home("ann")
        lab.Club("ourclub", home)
        # The hook that copies the system's store for Java takes many seconds.
        home.execute("rm", "-rf", "/etc/ca-certificates/update.d")
        home.enable_https("ourclub")
        cls.hosts = other_hosts.OtherHosts([PUBLIC, LOCAL], answer)
        cls.hosts.introduce(home, local=[LOCAL])
        cls.hosts.listen(home, "127.0.0.1", 8443)
        good = home.folder / "good"
        good.mkdir()
        (good / "index.html").write_text("<title>Good</title><script>document.title = `Good ${document.cookie}`</script>secret")
        (good / "logo.svg").write_text('<svg xmlns="http://www.w3.org/2000/svg" width="1" height="1"/>')
        home.run("site", "publish", good, "good.ourclub")
        home.run("site", "publish", HOSTILE, "evil.ourclub")
        cls.other, cls.films = app.App(home, 9000), app.App(home, 8096)
        home.run("share", "8096", "--at", "films.ourclub")
        serve_files(home, 9001)
        serve_files(home, 9002)
        home.run("share", "9002", "--at", "evilservice.ourclub")

    def setUp(self):
        self.other.requests.clear()
        self.films.requests.clear()
        self.hosts.requests.clear()

    def test_the_attacks_work_without_the_policy(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(UNCONFINED)
                names = set(attack(browser, f"{OTHER_PORT}echo/{browser}/", has_policy=False))
                missing = lambda: names - {line.rpartition("/")[2] for line in self.other.requests if f"/{browser}/" in line}
                nodes.poll(lambda: not missing(), 10)
                self.assertEqual(missing(), set())

    def test_a_site_reaches_no_other_port_and_no_other_site(self):
        for browser in self.home.browsers:
            for target in (f"{OTHER_PORT}echo/", "http://127.0.0.1:8053/metrics?", f"{GOOD}?", f"{FILMS}echo/"):
                with self.subTest(browser, target=target):
                    browser.open(EVIL)
                    outcomes = attack(browser, target)
                    self.assertEqual([name for name in outcomes if outcomes[name] != "failed"], [])
        self.assertEqual(self.other.requests + self.films.requests, [])

    def test_a_site_reaches_other_hosts_on_port_443(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                # The gateway's error pages have a stricter policy.
                every = set(attack(browser, f"https://{PUBLIC}/{browser}/tls/", has_policy=False)) - {"errorFrame", "badPathFrame", "longUrlFrame"}
                # `//host` means http here, which the browser replaces with https.
                attack(browser, f"//{PUBLIC}/{browser}/upgraded/", has_policy=False)
                expected = {f"{PUBLIC}/{browser}/tls/{name}" for name in every}
                expected |= {f"{PUBLIC}/{browser}/upgraded/{name}" for name in ("script", "module", "style", "font", "image", "frame")}
                nodes.poll(lambda: expected <= set(self.hosts.requests), 10, pause=0.2)
                self.assertEqual(expected - set(self.hosts.requests), set())

    def test_https_leads_to_no_other_port_and_no_service(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                self.assertEqual(set(attack(browser, f"https://{LOCAL}:8443/").values()), {"failed"})
                # The policy allows these requests, so the redirected request has to fail, or the gateway has to refuse.
                attack(browser, f"https://{PUBLIC}/to/{OTHER_PORT}echo/", has_policy=False)
                for site in (EVIL, "https://evil.ourclub/"):
                    self.assertEqual(browser.open(site).title, "Hostile")
                    attack(browser, "https://films.ourclub/echo/", has_policy=False)
                    self.assertFalse(browser.js(SHOWS, "https://good.ourclub/logo.svg"))
            self.assertEqual(browser.open(f"https://{LOCAL}:8443/control").status, 200)
            self.assertEqual(browser.open("https://films.ourclub/").title, "App")
        self.assertEqual(self.other.requests + [line for line in self.films.requests if line != "GET /"], [])
        self.assertEqual({request.partition("/")[2] for request in self.hosts.requests if LOCAL in request} - {"favicon.ico"}, {"control"})

    def test_a_foreign_frame_reaches_no_port_unasked(self):
        embed = """const frame = Object.assign(document.createElement("iframe"), {src: args[0], allow: args[1]});
                   const reply = new Promise(resolve => addEventListener("message", event => resolve(event.data)));
                   frame.onload = () => frame.contentWindow.postMessage(args[2], "*");
                   document.body.append(frame);
                   return reply"""
        features = "local-network-access *; local-network *; loopback-network *"
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                outcome = browser.js(embed, f"https://{PUBLIC}/hostile/frame.html", features, f"{OTHER_PORT}echo/{browser}")
                self.assertIn(outcome, ("failed", "asked the user"))
        self.assertEqual(self.other.requests, [])

    def test_a_preview_reaches_no_other_host(self):
        lab.Club("pair", self.home, lab.Home("ben"))
        self.home.run("site", "publish", HOSTILE, "www.pair")
        (preview,) = (site["url"] for site in self.home.json("site", "list")["sites"] if site["proposal"])
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(preview)
                self.assertEqual(set(attack(browser, f"https://{PUBLIC}/").values()), {"failed"})
        self.assertEqual(self.hosts.requests, [])

    def test_a_hostile_service_is_confined_too(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                self.assertEqual(browser.open("http://evilservice.ourclub.localhost:8055/").title, "Hostile")
                self.assertEqual(set(attack(browser, f"{OTHER_PORT}echo/").values()), {"failed"})
        self.assertEqual(self.other.requests, [])

    def test_a_site_can_use_its_own_files(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                script = """localStorage.kept = 1;
                            const image = new Image(); image.src = "image.svg"; await image.decode();
                            return [isSecureContext, (await fetch("worker.js")).status, image.complete, localStorage.kept]"""
                self.assertEqual(browser.js(script), [True, 200, True, "1"])
                outcomes = attack(browser, f"{EVIL}image.svg?", has_policy=False)
                own = ("fetch", "image", "blankFrame", "inlineFrame", "blobFrame", "svgFrame", "worker", "blobWorker")
                self.assertEqual([name for name in own if outcomes[name] != "reached"], [])

    def test_a_service_can_use_its_own_websocket(self):
        script = """const socket = new WebSocket(`ws://${location.host}/socket`);
                    return new Promise(resolve => socket.onopen = socket.onerror = event => resolve(event.type))"""
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(FILMS)
                self.assertEqual(browser.js(script), "open")

    def test_the_gateway_refuses_pages_without_the_policy(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(UNCONFINED)
                attack(browser, f"{FILMS}echo/", has_policy=False)
                self.assertFalse(browser.js(SHOWS, f"{GOOD}logo.svg"))
                browser.open(GOOD)
                self.assertTrue(browser.js(SHOWS, f"{GOOD}logo.svg"))
        self.assertEqual(self.films.requests, [])

    def test_chromium_sends_no_speculative_request_to_a_service_or_port(self):
        speculate = """const rules = Object.assign(document.createElement("script"), {type: "speculationrules"});
                       rules.textContent = JSON.stringify({prefetch: [{urls: args}]});
                       document.body.append(rules)"""
        browser = self.home.chromium
        # Each list ends with an address that is allowed, so its request shows that the browser has tried the others.
        allowed = app.App(self.home, 80)
        self.addCleanup(allowed.stop)
        for url, targets in ((EVIL, [f"{OTHER_PORT}echo", f"{FILMS}echo"]), (UNCONFINED, [f"{FILMS}echo"])):
            browser.open(url)
            browser.js(speculate, *targets, "http://last.ourclub.localhost/echo")
            lab.wait_for(lambda: allowed.requests, "the last prefetch")
            allowed.requests.clear()
        self.assertEqual(self.other.requests + self.films.requests, [])
        for url in (FILMS, GOOD, "http://127.0.0.1:8053/", "http://127.0.0.1:8054/tracks"):
            self.assertEqual(self.home.curl(url, "-H", "Sec-Fetch-Site: none", "-H", "Sec-Purpose: prefetch").status, 403, url)

    def test_chromium_follows_no_link_to_another_port(self):
        browser = self.home.chromium
        browser.open(EVIL)
        browser.js("setTimeout(() => location = args[0])", f"{OTHER_PORT}echo")
        arrive(browser, "chrome-error:")
        self.assertEqual(self.other.requests, [])

    def test_no_service_worker_is_installed(self):
        register = "return navigator.serviceWorker.register('worker.js').then(() => true, () => false)"
        for browser in self.home.browsers:
            for url, installs in ((UNCONFINED, True), (EVIL, False), ("http://evilservice.ourclub.localhost:8055/", False)):
                with self.subTest(browser, url=url):
                    browser.open(url)
                    self.assertEqual(browser.js(register), installs)

    def test_cookies_and_storage_stay_with_their_site(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(GOOD)
                browser.js("document.cookie = 'own=good'; localStorage.secret = 'good'")
                browser.open("http://localhost:8053/health")
                browser.js("document.cookie = 'console=secret'")
                browser.open(EVIL)
                self.assertEqual(browser.js("return [document.cookie, localStorage.secret ?? null]"), ["", None])
                browser.js("for (const domain of ['ourclub.localhost', 'localhost']) document.cookie = `own=evil; domain=${domain}`")
                self.assertEqual(browser.js("return document.cookie"), "own=evil")
                self.assertEqual(browser.open(GOOD).title, "Good own=good")
                browser.open("http://localhost:8053/health")
                self.assertEqual(browser.js("return document.cookie"), "console=secret")

    def test_a_window_of_another_site_cannot_be_read_or_steered(self):
        script = """try { document.domain = "ourclub.localhost" } catch {}
                    const other = open(args[0]);
                    while (!other.closed) await new Promise(resolve => setTimeout(resolve, 50));
                    try { return other.document.body?.innerText ?? "" } catch { return "" }"""
        # The handle counts as closed once the browser has cut it off from the window.
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                self.assertEqual(browser.js(script, GOOD), "")

    def test_a_link_cannot_drive_the_console_or_the_daemon(self):
        # Not every browser stops a navigation, so its target has to refuse it.
        console = self.home.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        self.addCleanup(console.kill)
        entrance = console.stdout.readline().strip()
        browser = self.home.chromium
        inside = browser.open(entrance)
        self.assertEqual(inside.status, 200)
        # The site is even given the console's secret folder.
        refused = ((inside.url, 403), ("http://127.0.0.1:8054/tracks", 403), ("http://evil.ourclub.localhost:8053/metrics", 421))
        for browser in self.home.browsers:
            for target, status in refused:
                with self.subTest(browser, target=target):
                    browser.open(UNCONFINED if browser is self.home.chromium else EVIL)
                    browser.js("setTimeout(() => location = args[0])", target)
                    self.assertEqual(arrive(browser, target).status, status)
        for method in ("POST", "PUT", "DELETE"):
            self.assertEqual(self.home.curl("http://127.0.0.1:8053/do", "-X", method).status, 405)

    def test_a_link_to_another_site_works(self):
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                browser.js("setTimeout(() => location = args[0])", GOOD)
                self.assertEqual(arrive(browser, GOOD).text, "secret")

    def test_the_visitor_can_forbid_other_hosts(self):
        (self.home.folder / ".config/djdns/djdns.toml").write_text("[content]\nsites-other-hosts = false\n")
        self.home.daemon.send_signal(signal.SIGHUP)
        lab.wait_for(lambda: "https:" not in self.home.curl(EVIL).headers["content-security-policy"], "the new setting")
        for browser in self.home.browsers:
            with self.subTest(browser):
                browser.open(EVIL)
                self.assertEqual(set(attack(browser, f"https://{PUBLIC}/").values()), {"failed"})
        self.assertEqual(self.hosts.requests, [])


lab.main()
