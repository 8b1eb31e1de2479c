"""What surrounds the views: navigation, the count of waiting votes, outcomes, live updates, the player, and "Why?"."""

import os

import lab
from club import LivedIn, album
from people import Person

AUDIO = "const audio = document.querySelector('#player audio');"
PART = "return document.querySelector(`#player [data-part=${args[0]}]`).textContent"
SECTIONS = ("Home", "Votes", "Clubs", "Music", "DNS", "Network", "Why?")


class Frame(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.club = LivedIn()
        cls.ann = Person(cls.club.ann)

    def setUp(self):
        self.ann.keyboard = False
        self.ann.look(1280, "light")
        self.ann.go()

    def count(self):
        return int(self.ann.js("return document.querySelector('#sections .count').firstChild.data"))

    def plays(self, title, beyond=0):
        body = AUDIO + """return !audio.paused && audio.currentTime > args[1]
            && document.querySelector("[data-part=title]").textContent === args[0] && audio.currentTime"""
        return self.ann.until(f"{title} to play", body, title, beyond)

    def open_album(self):
        self.ann.click("Music", selector="#sections a")
        self.ann.click("Live in the Garage")

    def test_the_player_plays_on_while_one_browses(self):
        ann = self.ann
        ann.js("window.sameDocument = true")
        self.open_album()
        # The files are 27, 34 and 41 seconds long, and none is loaded yet.
        ann.sees("Early Train 0:27", "Über den Dächern 0:34", "Last Orders 0:41", "3 songs · 1:42")
        ann.click("Play Last Orders")
        self.assertEqual(ann.js(PART, "length"), "0:41")
        position = self.plays("Last Orders")
        self.assertAlmostEqual(ann.js(AUDIO + "return audio.duration"), 41, delta=1)
        ann.js(AUDIO + "audio.loop = true; for (const name of ['pause', 'emptied']) audio.addEventListener(name, () => window.stopped = name)")
        for section in SECTIONS:
            ann.click(section, selector="#sections a")
            self.assertTrue(ann.js("return document.querySelector('#sections [aria-current]').innerText").startswith(section))
        ann.type("Name", "nas.ourclub")
        ann.click("Explain")
        ann.sees("192.0.2.10")
        ann.js("history.back()")
        ann.no_longer_sees("192.0.2.10")
        ann.click("Votes", selector="#sections a")
        ann.click("Approve", near="wiki.ourclub")
        self.plays("Last Orders", beyond=min(position, 30))
        self.assertEqual(ann.js("return [window.sameDocument, window.stopped ?? null]"), [True, None])
        for width, theme in ((1280, "dark"), (390, "light")):
            ann.look(width, theme)
            self.assertEqual(ann.faults(), [])
            ann.js("scrollTo(0, 1e6)")
            bottom, top, content = ann.js("""const box = id => document.getElementById(id).getBoundingClientRect();
                return [innerHeight - box("player").bottom, box("player").top, box("live").bottom]""")
            self.assertEqual(bottom, 0)
            self.assertLess(content, top, "the player covers the end of the view")

    def test_the_player_works_by_keyboard(self):
        ann = self.ann
        ann.keyboard = True
        ann.press("Tab")
        self.assertEqual(ann.js("return document.activeElement.innerText"), "Skip to the content")
        self.assertEqual(ann.js("return getComputedStyle(document.activeElement).outlineStyle"), "solid")
        self.open_album()
        self.assertEqual(ann.js("return document.activeElement.id"), "main")
        ann.click("Play", selector=".album-header button")
        self.plays("Early Train")
        ann.tab_to("Position", selector="input")
        ann.press("End")
        self.plays("Über den Dächern")
        self.assertEqual(ann.js(PART, "length"), "0:34")
        ann.click("Next song")
        self.plays("Last Orders")
        self.assertIn("Last Orders", ann.js("return document.querySelector('.song [aria-pressed=true]').textContent"))
        ann.click("Pause", selector="#player button")
        self.assertTrue(ann.js(AUDIO + "return audio.paused"))
        ann.click("Close the player")
        self.assertFalse(ann.js("return document.getElementById('player').checkVisibility()"))

    def test_a_song_that_cannot_be_fetched_says_so(self):
        ann = self.ann
        self.open_album()
        ann.browser.command("Network.enable")
        ann.browser.command("Network.setBlockedURLs", urls=["*/content/*"])
        ann.click("Play Early Train")
        ann.until("the end of the queue", AUDIO + "return audio.error && document.querySelector('[data-part=next]').disabled")
        ann.sees("” cannot be played")
        ann.browser.command("Network.setBlockedURLs", urls=[])
        ann.click("Play Early Train")
        self.plays("Early Train")

    def test_music_is_found_as_people_type_it(self):
        ann = self.ann
        ann.click("Music", selector="#sections a")
        for words, result in (("<b>polka", "No music matches"), ("dachern funf", "Live in the Garage")):
            ann.type("Find music", words)
            ann.press("Enter")
            ann.sees(result)

    def test_discs_have_headings_and_play_in_order(self):
        ann, home = self.ann, self.club.ann
        box = album(home, "Two Nights", "Fünf Freunde", ["Friday", "Saturday"])
        for disc, song in enumerate(sorted(box.glob("*.mp3")), 1):
            (box / f"CD{disc}").mkdir()
            song.rename(box / f"CD{disc}" / song.name)
        self.club.accept(lambda: home.execute(os.environ["DJDNS"], "track", "add", box, "--page", "ourclub"))
        ann.click("Music", selector="#sections a")
        ann.click("Two Nights")
        self.assertEqual(ann.js("return [...document.querySelectorAll('.songs h2')].map(h => h.innerText)"), ["Disc 1", "Disc 2"])
        ann.click("Play Friday")
        ann.click("Next song")
        self.plays("Saturday")
        self.assertEqual(ann.faults(), [])

    def test_the_daemons_address_only_shows(self):
        ann = self.ann
        ann.browser.open("http://127.0.0.1:8053/")
        ann.sees("This address is read-only")
        self.open_album()
        ann.click("Play Early Train")
        ann.click("Clubs", selector="#sections a")
        ann.click("ourclub")
        ann.sees("wiki.ourclub")
        self.plays("Early Train")
        self.assertEqual(ann.js("return document.querySelectorAll('form[method=post]').length"), 0)
        self.assertEqual(ann.faults(), [])

    def test_the_count_follows_and_input_stays(self):
        ann, before = self.ann, self.count()
        self.assertTrue(ann.title.startswith(f"({before}) "), ann.title)
        ann.go("why?name=drums.ourclub")
        ann.type("Name", "half a sent")
        self.club.ben.run("set", "--page", "ourclub", "drums", "A", "192.0.2.77")
        ann.sees("Proposals that affect this name", "192.0.2.77")
        self.assertEqual(self.count(), before + 1)
        self.assertTrue(ann.title.startswith(f"({before + 1}) "), ann.title)
        self.assertEqual(ann.js("return document.activeElement.value"), "half a sent")
        ann.click("Approve", near="192.0.2.77")
        self.assertEqual(self.count(), before)

    def test_a_late_update_does_not_bring_the_last_view_back(self):
        heading = self.ann.js("""
            const visit = djdns.visit("music"), fetchNow = fetch;
            window.fetch = (...request) => visit.then(() => fetchNow(...request));
            await djdns.refresh();
            return document.querySelector("h1").innerText;
        """)
        self.assertEqual(heading, "Music")

    def test_a_double_click_casts_one_vote(self):
        ann = self.ann
        ann.go("inbox")
        ann.js("window.sent = 0; document.addEventListener('submit', () => sent++)")
        ann.click("Approve", near="printer.ourclub")
        # The second click arrives after the outcome, at the next proposal.
        point = ann.point_at("Approve", near="party.ourclub")
        for kind in ("mousePressed", "mouseReleased"):
            ann.browser.command("Input.dispatchMouseEvent", type=kind, button="left", clickCount=2, **point)
        self.assertEqual(ann.js("return sent"), 1)

    def test_an_outcome_is_a_sentence(self):
        ann = self.ann
        ann.go("why?name=bass.ourclub")
        ann.click("Propose it")
        ann.type("IP address", "nonsense")
        ann.click("Propose the name")
        self.assertEqual(ann.js("return [document.activeElement.value, document.activeElement.ariaInvalid]"), ["nonsense", "true"])
        ann.type("IP address", "192.0.2.78")
        ann.click("Propose the name")
        outcome = ann.js("return document.getElementById('outcome').innerText")
        self.assertIn("bass.ourclub", outcome)
        self.assertNotRegex(outcome, r"djdns|[0-9a-f]{8}")
        ann.click("Command", selector="#outcome summary")
        ann.click("Copy", selector="#outcome button")
        self.assertRegex(ann.clipboard(), r"^djdns (set|add) .* 192\.0\.2\.78 --page=\w+ --as=ann$")
        self.assertEqual(ann.faults(), [])

    def test_why_explains_in_words(self):
        ann = self.ann
        ann.click("Why?", selector="#sections a")
        ann.type("Name", "http://photos.ourclub/holiday")
        ann.press("Enter")
        ann.sees("192.0.2.10", "This machine trusts this page", "You made photos.ourclub point to nas.ourclub")
        self.assertNotRegex(ann.text, r"[0-9a-f]{8}|djdns explain")
        ann.type("Name", "two..dots")
        ann.press("Enter")
        ann.sees("This is not a valid name")
        self.assertEqual(ann.faults(), [])

    def test_the_policy_stops_foreign_code(self):
        ann = self.ann
        ann.click("Music", selector="#sections a")
        stopped = ann.js("""
            const stopped = new Set();
            const all = new Promise(done => document.addEventListener("securitypolicyviolation", event => {
                if (stopped.add(event.effectiveDirective).size === 3) done();
            }));
            document.body.append(Object.assign(document.createElement("script"), {text: "window.ran = true"}));
            document.body.append(Object.assign(document.createElement("style"), {textContent: "* { color: red }"}));
            new Image().src = args[0] + "icon.svg";
            await all;
            return [[...stopped].sort(), window.ran ?? false];
        """, ann.console.replace("127.0.0.1", "127.0.0.2"))
        self.assertEqual(stopped, [["img-src", "script-src-elem", "style-src-elem"], False])
        ann.browser.errors.clear()

    def test_songs_play_without_scripts(self):
        ann = self.ann
        ann.browser.command("Emulation.setScriptExecutionDisabled", value=True)
        self.addCleanup(ann.browser.command, "Emulation.setScriptExecutionDisabled", value=False)
        ann.go("music")
        ann.click("Live in the Garage")
        ann.sees("Early Train 0:27")
        ann.js("document.querySelector('.song audio').play()")
        ann.until("the song to play", "return document.querySelector('.song audio').currentTime > 0")

    def test_a_stopped_console_says_so(self):
        self.ann.close_console()
        self.ann.click("Music", selector="#sections a")
        self.ann.sees("The console does not respond")


lab.main()
