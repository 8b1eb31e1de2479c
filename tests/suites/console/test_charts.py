"""The charts show what the daemon has counted, by mouse, by keyboard and without scripts."""

import re

import lab
from people import Person
from upstream import serve_upstream

TIP = "return [...document.querySelectorAll('.tip')].find(tip => tip.checkVisibility())?.innerText.replace(/\\s+/g, ' ')"


class Charts(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.home, cls.ben = lab.Home("ann", serve=("--upstream", "127.0.0.1:5300")), lab.Home("ben")
        serve_upstream(cls.home, 5300, "198.51.100.1")
        lab.Club("ourclub", cls.home, cls.ben).change("set", "www", "A", "192.0.2.1")
        cls.home.execute("dig", "@127.0.0.1", *["www.ourclub"] * 7, *["www.example.org"] * 4)
        cls.ann = Person(cls.home)
        cls.ann.click("DNS", selector="#sections a")

    def column(self, title, label):
        """The texts of a column in a chart's table."""
        return self.ann.js("""
            const card = [...document.querySelectorAll('.card')].find(card => card.querySelector('h2').textContent === args[0]);
            const index = [...card.querySelectorAll('thead th')].findIndex(cell => cell.textContent === args[1]);
            return [...card.querySelectorAll('tbody tr')].map(row => row.cells[index].textContent.replace(/\\s/g, ' '));
        """, title, label)

    def test_the_values_are_the_daemons(self):
        self.ann.sees("Queries per hour")
        counts = [sum(map(int, self.column("The last 24 hours", label))) for label in ("Pages", "Cache", "Internet")]
        sources = self.home.json("stats")["day_sources"]
        self.assertEqual(counts, [sources["page"], sources["cache"], sources["forwarded"]])
        self.assertEqual(counts[:2], [7, 3])
        self.ann.click("Network")
        self.ann.click("Charts")
        self.assertRegex(" ".join(self.column("Response time", "Internet")), r"\d (µs|ms)")
        self.assertRegex(" ".join(self.column("Cache", "From the cache")), r"[1-9]\d* %")
        for width in (390, 1280):
            self.ann.look(width)
            self.assertEqual(self.ann.faults(), [])
            self.ann.screenshot("charts")

    def test_the_keyboard_moves_between_hours(self):
        ann = self.ann
        ann.go("dns")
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
