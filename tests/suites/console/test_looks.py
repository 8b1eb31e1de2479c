"""Every view of the console, in both themes and at both widths: accessible, whole, and readable without scripts.

The views are found by following links, so a new view is checked as soon as a link leads to it.
"""

import re
import urllib.parse

import lab
from club import LivedIn
from people import CUT, Person

LOOKS = ((1280, "light"), (1280, "dark"), (390, "dark"), (390, "light"))
# The views of a first visit, to which a member's console has few links.
FIRST_VISIT = ("", "found", "join", "inbox", "pages", "music", "dns", "peers")
# A download is no view.
LINKS = """return [...document.querySelectorAll('a[href]:not([href^="site.zip"], [href^="page.bundle"])')]
    .map(a => a.href).filter(href => href.startsWith(args[0]))"""
NAVIGATION_ROWS = "return new Set([...document.querySelectorAll('#sections a')].map(a => a.getBoundingClientRect().top)).size"
INLINE_CODE = """
    const page = new DOMParser().parseFromString(await (await fetch(location.href)).text(), "text/html");
    return [...page.querySelectorAll("*")]
        .filter(e => e.matches("style, script:not([src]), [style]") || e.getAttributeNames().some(name => name.startsWith("on")))
        .map(e => e.outerHTML.slice(0, 160));
"""


def kind(address):
    """Addresses of the same kind lead to the same view with other content."""
    path, _, query = address.partition("?")
    fields = urllib.parse.parse_qs(query)
    return path, tuple(sorted(fields.keys() - {"to", "find", "kind"})), tuple(fields.get("show", ()))


class Looks(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = LivedIn()
        cls.ann = Person(cls.club.ann)
        cls.headings = {}

    def check(self, person, address):
        name = f"{person.name}-" + (re.sub(r"\W+", "-", re.sub(r"[0-9a-f]{16,}", "", address)).strip("-") or "home")
        for width, theme in LOOKS:
            with self.subTest(address=address, width=width, theme=theme):
                person.look(width, theme)
                person.screenshot(name)
                self.assertEqual(person.js(CUT), [])
                if (width, theme) == LOOKS[-1]:
                    person.js("document.querySelectorAll('details').forEach(fold => fold.open = true)")
                    self.assertEqual(person.js(CUT), [], "with every fold open")
                self.assertEqual(person.faults(), [])
                if width == 390:
                    self.assertEqual(person.js(NAVIGATION_ROWS), 1)
        with self.subTest(address=address):
            self.assertEqual(person.js(INLINE_CODE), [])
            hosts = person.js("return performance.getEntriesByType('resource').map(entry => new URL(entry.name).hostname)")
            self.assertEqual({host for host in hosts if not host.endswith("localhost")} - {"127.0.0.1"}, set())

    def test_every_view_of_a_member(self):
        ann, waiting = self.ann, ["", "why?name=nas.ourclub", "why?type=A&name=nothing.ourclub"]
        known = {kind(address) for address in waiting}
        while waiting:
            address = waiting.pop(0)
            self.assertEqual(ann.go(address).status, 200, address)
            self.headings[address] = ann.js("return [...document.querySelectorAll('h1, h2')].map(heading => heading.textContent)")
            for link in ann.js(LINKS, ann.console):
                link = link.removeprefix(ann.console).partition("#")[0]
                if kind(link) not in known:
                    known.add(kind(link))
                    waiting.append(link)
            self.check(ann, address)
        self.assertLessEqual({"", "inbox", "pages", "page", "music", "dns", "peers", "charts", "why"}, {path for path, *_ in known})

    def test_every_view_reads_without_scripts(self):
        ann = self.ann
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        self.assertGreater(len(self.headings), 8)
        for address, headings in self.headings.items():
            with self.subTest(address=address):
                text = " ".join(ann.go(address).text.split())
                self.assertFalse(ann.js("return document.documentElement.classList.contains('scripted')"))
                self.assertIn(" ".join(headings[0].split()), text)
                self.assertEqual(ann.js(CUT), [])
                idle = "return [...document.querySelectorAll('button[type=button]')].filter(e => e.checkVisibility()).map(e => e.outerHTML)"
                self.assertEqual(ann.js(idle), [], "buttons that do nothing without scripts")
        ann.leave()

    def test_every_view_of_a_first_visit(self):
        eve = Person(lab.Home("eve"))
        for address in FIRST_VISIT:
            self.assertEqual(eve.go(address).status, 200, address)
            self.check(eve, address)
        self.assertEqual(eve.go("page?id=nowhere").status, 404)
        self.check(eve, "page?id=nowhere")


lab.main()
