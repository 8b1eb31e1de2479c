"""The output of real generators has no failed request under the gateway that it has not under Caddy, in Chromium and Firefox.

A request of the site's own origin has failed if the browser reports no status below 400. A request to another host has failed if
it has not reached that host's mock.
"""

import subprocess
import sys

import lab
import nodes
import other_hosts
from sites import SITES

CADDY, GATEWAY = 9000, 8055
# Only the mock of the style sheet names this host.
FONT_HOST = "fonts.gstatic.com"
FONTS = "".join(f'@font-face {{ font-family: "{name}"; src: url(https://{FONT_HOST}/{name[0]}.woff2) }}' for name in ("Lato", "Roboto"))
OWN_REQUESTS = """return ["navigation", "resource"].flatMap(type => performance.getEntriesByType(type))
    .map(entry => [new URL(entry.name), entry.responseStatus]).filter(([url]) => url.origin == location.origin)
    .filter(([url]) => url.pathname != "/favicon.ico").map(([url, status]) => [url.pathname, status > 0 && status < 400])"""


def answer(host, path):
    if host == "fonts.googleapis.com":
        return 200, {"Content-Type": "text/css"}, FONTS.encode()
    status, headers, body = other_hosts.anything(host, path)
    files = (site.folder / "cdn" / path.removeprefix("/npm/") for site in SITES if host == "cdn.jsdelivr.net")
    return status, headers, next((file.read_bytes() for file in files if file.is_file()), body)


class Generators(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home = home = lab.Home("ann")
        lab.Club("ourclub", home)
        cls.findings = {site.name: home.json("site", "publish", site.folder / "public", f"{site.name}.ourclub")["findings"] for site in SITES}
        loaded = {host for findings in cls.findings.values() for host in findings["hosts"]["loaded"]["first"]}
        cls.hosts = other_hosts.OtherHosts(sorted(loaded | {FONT_HOST}), answer)
        cls.hosts.introduce(home)
        block = lambda site: f"""http://{site.name}.ourclub.localhost:{CADDY} {{
            bind 127.0.0.1
            root * {site.folder}/public
            {site.try_files and "try_files " + site.try_files}
            file_server {{
                precompressed gzip
            }}
        }}\n"""
        (home.folder / "Caddyfile").write_text("{\nadmin off\n}\n" + "".join(map(block, SITES)))
        home.spawn("caddy", "run", "--config", "Caddyfile", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        lab.wait_for(lambda: home.curl(f"http://hugo.ourclub.localhost:{CADDY}/").status == 200, "Caddy")

    def requests(self, browser):
        """The requests of the open page that have succeeded, and the requests that have failed."""
        own = browser.js(OWN_REQUESTS)
        return {path for path, is_good in own if is_good} | set(self.hosts.requests), {path for path, is_good in own if not is_good}

    def open(self, browser, site, port, path):
        browser.open("about:blank")
        self.hosts.requests.clear()
        self.assertIsNone(browser.open(f"http://{site.name}.ourclub.localhost:{port}{path}").error)
        lab.wait_for(lambda: site.pages[path] in browser.page().text, f"{site.pages[path]!r} on port {port}", 20)

    def differences(self, browser, site, path):
        """Caddy's good requests, and the requests that fail only under the gateway."""
        self.open(browser, site, CADDY, path)
        seen = []
        lab.wait_for(lambda: seen.append(self.requests(browser)) or seen[-3:] == seen[-1:] * 3, "the last request")
        good, failed = seen[-1]
        self.open(browser, site, GATEWAY, path)
        nodes.poll(lambda: good <= self.requests(browser)[0], 10, pause=0.2)
        own_good, own_failed = self.requests(browser)
        return good, (good - own_good) | (own_failed - failed)

    def test_no_request_fails_only_under_the_gateway(self):
        for site in SITES:
            for browser in self.home.browsers:
                with self.subTest(browser, site=site.name):
                    results = [self.differences(browser, site, path) for path in site.pages]
                    good = set().union(*(good for good, _ in results))
                    foreign = sum(not request.startswith("/") for request in good)
                    print(f"\n  {site.name} in {browser}: {len(good)} requests, {foreign} to other hosts", end=" ", file=sys.stderr)
                    self.assertEqual([lost for _, lost in results if lost], [])
                    self.assertEqual(foreign > 0, bool(self.findings[site.name]["hosts"]["loaded"]["first"]))

    def test_publishing_reports_only_real_faults(self):
        kinds = ("broken_links", "wrong_case_links")
        links = {name: [bad["link"] for kind in kinds for bad in findings[kind]["first"]] for name, findings in self.findings.items()}
        for name, all in links.items():
            for link in all:
                self.assertEqual(self.home.curl(f"http://{name}.ourclub.localhost:{CADDY}/{link.lstrip('/')}").status, 404, (name, link))
        rules = [(name, rule["reason"]) for name, findings in self.findings.items() for rule in findings["ignored_rules"]["first"]]
        self.assertEqual(rules, [("vite", "caching")])

    def test_the_comparison_notices_a_blocked_host(self):
        (self.home.folder / ".config/djdns").mkdir(parents=True, exist_ok=True)
        (self.home.folder / ".config/djdns/djdns.toml").write_text("[content]\nsites-other-hosts = false\n")
        self.home.stop()
        self.home.start()
        site = next(site for site in SITES if site.name == "eleventy")
        for browser in self.home.browsers:
            self.assertIn("images.example.net/dot.svg", self.differences(browser, site, "/")[1])


lab.main()
