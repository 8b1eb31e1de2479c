"""The charts show what the daemon has counted, by mouse, by keyboard and without scripts."""

import re
import socket
import threading

import lab
from people import Person

TIP = "return [...document.querySelectorAll('.tip')].find(tip => tip.checkVisibility())?.innerText.replace(/\\s+/g, ' ')"


def answer(upstream):
    """An upstream resolver that has the same address for every name."""
    while True:
        query, client = upstream.recvfrom(512)
        question = query[12:query.index(0, 12) + 5]
        record = bytes.fromhex("c00c 0001 0001 00000e10 0004 c6336401")
        upstream.sendto(query[:2] + bytes.fromhex("8180 0001 0001 0000 0000") + question + record, client)


class Charts(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben = lab.Home("ann", serve=("--upstream", "127.0.0.1:5300")), lab.Home("ben")
        with cls.home.network():
            upstream = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        upstream.bind(("127.0.0.1", 5300))
        threading.Thread(target=answer, args=[upstream], daemon=True).start()
        lab.Club("ourclub", cls.home, cls.ben).change("set", "www", "A", "192.0.2.1")
        cls.home.execute("dig", "@127.0.0.1", *["www.ourclub"] * 7, *["www.example.org"] * 4)
        cls.ann = Person(cls.home)
        cls.ann.click("Network")
        cls.ann.click("Charts")

    def column(self, title, label):
        """The texts of a column in a chart's table."""
        return self.ann.js("""
            const card = [...document.querySelectorAll('.card')].find(card => card.querySelector('h2').textContent === args[0]);
            const index = [...card.querySelectorAll('thead th')].findIndex(cell => cell.textContent === args[1]);
            return [...card.querySelectorAll('tbody tr')].map(row => row.cells[index].textContent.replace(/\\s/g, ' '));
        """, title, label)

    def test_the_values_are_the_daemons(self):
        self.ann.sees("Queries per hour", "Traffic with peers")
        counts = [sum(map(int, self.column("Queries by source", label))) for label in ("Pages", "Cache", "Internet")]
        sources = self.home.json("stats")["day_sources"]
        self.assertEqual(counts, [sources["page"], sources["cache"], sources["forwarded"]])
        self.assertEqual(counts[:2], [7, 3])
        self.assertRegex(" ".join(self.column("Response time", "Internet")), r"\d (µs|ms)")
        self.assertRegex(" ".join(self.column("Cache", "From the cache")), r"[1-9]\d* %")
        for width in (390, 1280):
            self.ann.look(width)
            self.assertEqual(self.ann.faults(), [])
            self.ann.screenshot("charts")

    def test_the_keyboard_moves_between_hours(self):
        ann = self.ann
        ann.tab_to("", near="Queries per hour", selector=".slot:last-child")
        self.assertRegex(ann.js(TIP), r"^\d\d:\d\d–\d\d:\d\d, so far Pages \d+ Cache \d+ Internet \d+")
        ann.press("Home")
        first = ann.js(TIP)
        ann.press("ArrowRight")
        self.assertIn("No data", first)
        self.assertEqual(ann.js(TIP)[:5], first[6:11])
        ann.press("Escape")
        self.assertIsNone(ann.js(TIP))

    def test_hours_are_in_local_time(self):
        self.ann.browser.command("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        self.ann.go("charts")
        self.assertRegex(self.ann.text, r"\d\d:30")
        self.assertNotIn("UTC", self.ann.text)

    def test_traffic_stays_counted_and_needs_no_script(self):
        self.ben.stop()
        lab.wait_for(lambda: self.home.json("stats")["peers"]["connected"] == 0, "ben to disconnect")
        ann = self.ann
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        ann.go("charts")
        ann.sees("times in UTC")
        self.assertTrue(any(re.search("KiB", text) for text in self.column("Traffic with peers", "Received")))
        ann.point_at("", near="Data per hour", selector=".slot:last-child")
        self.assertRegex(ann.until("the values", TIP), r"Received [\d.]+ \w+ Sent [\d.]+ \w+")
        ann.screenshot("charts-hover", whole=False)


lab.main()
