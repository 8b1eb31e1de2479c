"""People who use the console in Chromium, with real mouse and key events, in the homes of lab.py.

    import lab
    from people import Person

    class Story(lab.Test):
        def test_a_vote(self):
            ben = Person(lab.Home("ben"), width=390)
            ben.click("Clubs")                          # a link, button or fold, by its text or aria-label
            ben.type("Name", "www")                     # a field, by its label
            ben.choose("Type", "A")
            ben.click("Approve", near="wiki.ourclub")   # the button that is closest to this text
            ben.sees("You approved")                    # waits for the text
            self.assertEqual(ben.faults(), [])          # axe-core, cut-off content, script errors, the content policy
            ben.screenshot("vote")                      # $SHOTS/vote-390-light.png, if SHOTS is set

    lab.main()

Every method waits until its target is visible. With `keyboard=True` the same methods use only Tab, Enter and Space.
`faults` and `violations` need axe-core, which axe.py installs. `go`, `click` and `sees` fail if the view has words for a terminal.
"""

import base64
import os
import pathlib
import re
import subprocess
import time

import axe
import browsers
import lab

HEIGHTS = {390: 844, 1280: 800}
CLICKABLE = "a[href], button, summary, [role=button], [role=tab], input[type=checkbox], input[type=radio], input[type=submit]"
FIELDS = "input:not([type=hidden], [type=radio]), textarea, select"
KEY_CODES = {"Tab": 9, "Enter": 13, "Escape": 27, " ": 32, "End": 35, "Home": 36, "ArrowLeft": 37, "ArrowUp": 38, "ArrowRight": 39,
             "ArrowDown": 40, "Backspace": 8}
# More presses of Tab than any view has controls.
TABS_MAX = 300
# Sets `target` to the visible element that matches args[0], is named args[1], and is closest to the text args[2].
# A whole name wins over the beginning of a name, which wins over a part of a name.
FIND = """
    const [selector, wanted, near] = args;
    const tidy = text => (text ?? "").replace(/\\s+/g, " ").trim();
    const names = e => [e.getAttribute("aria-label"), ...[...e.labels ?? []].map(label => label.innerText),
                        e.matches("select, textarea") ? "" : e.innerText].map(tidy);
    const rank = e => Math.min(...names(e).map(name => name === wanted ? 0 : name.startsWith(wanted) ? 1 : name.includes(wanted) ? 2 : 3));
    const distance = e => !near ? 0 : !e ? Infinity : tidy(e.innerText).includes(near) ? e.innerText.length : distance(e.parentElement);
    const target = [...document.querySelectorAll(selector)]
        .filter(e => e.checkVisibility({visibilityProperty: true}) && !e.disabled && rank(e) < 3 && distance(e) < Infinity)
        .sort((a, b) => distance(a) - distance(b) || rank(a) - rank(b))[0];
    if (!target) return null;
"""
# The middle of the target, unless another element covers it.
POINT = """
    target.scrollIntoView({block: "center", inline: "nearest", behavior: "instant"});
    for (const e of [target, ...target.labels ?? []]) {
        const box = e.getClientRects()[0], point = box && [box.x + box.width / 2, box.y + box.height / 2];
        if (point && e.contains(document.elementFromPoint(...point))) return point;
    }
    return null;
"""
# Whether the pressed mouse button is on the target. The target may still move away before the button is released.
PRESSED = """
    window.isReleasedElsewhere = false;
    const isOnTarget = event => [target, ...target.labels ?? []].some(e => e.contains(event.target));
    addEventListener("mouseup", event => { window.isReleasedElsewhere = !isOnTarget(event) }, {capture: true, once: true});
    return target.matches(":active");
"""
IS_IDLE = "return document.readyState === 'complete' && !document.querySelector('[aria-busy=true]')"
# Visible text and controls that reach beyond the window, or beyond an element that hides or scrolls them.
CUT = """
    const cut = [];
    for (const e of document.querySelectorAll("header *, main *")) {
        const shows = e.matches("input, select, textarea, button, img, svg")
            || [...e.childNodes].some(node => node.nodeType === Node.TEXT_NODE && node.data.trim());
        if (!shows || !e.checkVisibility({visibilityProperty: true, opacityProperty: true})) continue;
        const box = e.getBoundingClientRect();
        let [left, right] = [0, document.documentElement.clientWidth], isForReaders = box.width <= 1;
        for (let above = e.parentElement; above !== document.body; above = above.parentElement) {
            if (getComputedStyle(above).overflowX === "visible") continue;
            const frame = above.getBoundingClientRect();
            isForReaders ||= frame.width <= 1;
            [left, right] = [Math.max(left, frame.left), Math.min(right, frame.right)];
        }
        const isClipped = !e.matches("input, select, textarea") && getComputedStyle(e).overflowX !== "visible" && e.scrollWidth > e.clientWidth + 1;
        if (!isForReaders && (isClipped || box.left < left - 1 || box.right > right + 1)) cut.push(e.outerHTML.slice(0, 160));
    }
    return cut;
"""

# The text of a view, also in closed folds. It leaves out the folds for commands and details, what is to be copied, and people's own words.
OWN_WORDS = """
    const view = document.querySelector("main")?.cloneNode(true);
    if (!view || !document.getElementById("live")) return "";
    view.querySelectorAll("details").forEach(fold => /^(Command|Details|Steps in a terminal)/.test(fold.firstElementChild.textContent) && fold.remove());
    view.querySelectorAll(".copy-box, blockquote, textarea, noscript").forEach(part => part.remove());
    view.querySelectorAll(":not(bdi, code, a, strong, time)").forEach(block => block.append("\\n"));
    return view.textContent.replace(/“[^”]*”/g, "“”");
"""
# Before one page replaces another, both ids are shown whole.
COMPARED_IDS = re.compile(r"(page in use|new page): +[0-9a-f]{64}\b")
TERMINAL_WORDS = re.compile("|".join((
    r"(?<![\w-])--[a-z]",
    r"\bdjdns (set|add|delete|page|propose|request|host|vote|delegate|status|serve|share|site|track|key|repair|machines|people|join|inbox)\b",
    r"\b[0-9a-f]{32,}\b|did:key:|z6Mk\w{20}",
    r"\b(SITE|SERVICE)\b(?! records)|\bset \S+ (A|AAAA|CNAME|TXT|MX)\b|\._owners",
    r"xn--",
    r"\w\.\.(?!\.)(\s|$)",
)))


class Chromium(browsers.Chromium):
    """Also collects script errors and violations of the content policy."""

    def __init__(self, home):
        self.errors = []
        super().__init__(home)
        self.command("Runtime.enable")
        self.command("Log.enable")
        self.command("Emulation.setFocusEmulationEnabled", enabled=True)

    def receive(self):
        message = super().receive()
        method, params = message.get("method"), message.get("params")
        if method == "Runtime.exceptionThrown":
            details = params["exceptionDetails"]
            self.errors.append(details.get("exception", {}).get("description", details["text"]))
        if method == "Log.entryAdded" and params["entry"]["source"] == "security":
            self.errors.append(params["entry"]["text"])
        return message


class Person:
    """The user of a home, who has run `djdns open`. `clicks` counts clicks, or with `keyboard` the controls that were used."""

    def __init__(self, home, width=1280, theme="light", keyboard=False, scripts=True):
        self.home, self.name, self.keyboard, self.clicks = home, home.name, keyboard, 0
        # Texts that a test has put into a page on purpose, and that look like words for a terminal.
        self.quoted = []
        self.browser = Chromium(home)
        self.look(width, theme)
        self.browser.command("Emulation.setScriptExecutionDisabled", value=not scripts)
        self.open_console()

    def open_console(self):
        """Runs `djdns open`, and signs in with its address."""
        self.server = self.home.spawn("djdns", "open", "--print", stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        address = self.server.stdout.readline().strip()
        assert address.startswith("http://"), f"{self.name}: djdns open fails: {self.server.stderr.read()}"
        self.console = self.browser.open(address).url.split("?")[0].rpartition("/")[0] + "/"

    def close_console(self):
        self.server.terminate()
        self.server.wait()

    def leave(self):
        """Ends the browser and `djdns open`."""
        self.browser.process.terminate()
        self.close_console()

    def look(self, width=None, theme=None):
        """Sets the window's width in pixels, and the theme: `light` or `dark`."""
        self.width, self.theme = width or self.width, theme or self.theme
        size = {"width": self.width, "height": HEIGHTS.get(self.width, 800)}
        self.browser.command("Emulation.setDeviceMetricsOverride", **size, deviceScaleFactor=1, mobile=False)
        features = {"prefers-color-scheme": self.theme, "prefers-reduced-motion": "reduce"}
        self.browser.command("Emulation.setEmulatedMedia", features=[{"name": name, "value": value} for name, value in features.items()])

    def go(self, path=""):
        """Types an address below the console's, such as `page?id=ourclub`. Returns a `browsers.Page`."""
        page = self.browser.open(self.console + path)
        self.check_words()
        return page

    def check_words(self):
        """Fails if the view has options, commands, long ids, raw records or encoded names outside the folds that are meant for them."""
        text = self.until("the view's words", f"return [(() => {{ {OWN_WORDS} }})()]")[0]
        for quoted in self.quoted:
            text = text.replace(quoted, "")
        lines = [line for line in text.splitlines() if TERMINAL_WORDS.search(line) and not COMPARED_IDS.match(line)]
        assert not lines, f"{self.name} sees words for a terminal: {lines}"

    def js(self, body, *args):
        return self.browser.js(body, *args)

    def until(self, what, body, *args, seconds=lab.PATIENCE):
        """Returns the first true result of a script. The page may be replaced in the meantime."""
        end, error = time.monotonic() + seconds, None
        while time.monotonic() < end:
            try:
                if result := self.js(body, *args):
                    return result
            except browsers.BrowserError as raised:
                error = raised
            time.sleep(0.1)
        self.screenshot(f"failed-{self.name}")
        raise AssertionError(f"{self.name} waited {seconds} s for {what} ({error or 'no error'}). The page shows:\n{self.text}")

    @property
    def text(self):
        """The visible text. Closed folds are not part of it."""
        return self.browser.page().text

    @property
    def title(self):
        return self.browser.page().title

    def sees(self, *texts, seconds=lab.PATIENCE):
        """Waits until all texts are visible, without reloading. Line breaks count as spaces."""
        body = "const text = document.body.innerText.replace(/\\s+/g, ' '); return args.every(part => text.includes(part))"
        self.until(f"the text {texts}", body, *texts, seconds=seconds)
        self.check_words()

    def no_longer_sees(self, text):
        self.until(f"{text!r} to disappear", "return !document.body.innerText.includes(args[0])", text)

    def press(self, key, shift=False):
        """Presses a key of KEY_CODES, or types one character."""
        event = {"key": key, "windowsVirtualKeyCode": KEY_CODES.get(key) or ord(key.upper()), "modifiers": 8 * shift}
        text = "\r" if key == "Enter" else key if len(key) == 1 else ""
        self.browser.command("Input.dispatchKeyEvent", type="keyDown" if text else "rawKeyDown", text=text, **event)
        self.browser.command("Input.dispatchKeyEvent", type="keyUp", **event)

    def point_at(self, name, near=None, selector=CLICKABLE):
        """Moves the mouse over an element, and returns the position."""
        x, y = self.until(f"{name!r} near {near!r}", FIND + POINT, selector, name, near)
        self.browser.command("Input.dispatchMouseEvent", type="mouseMoved", x=x, y=y)
        return {"x": x, "y": y}

    def tab_to(self, name, near=None, selector=CLICKABLE):
        """Presses Tab until an element has the focus."""
        for _ in range(TABS_MAX):
            place = self.until(f"{name!r} near {near!r}", FIND + """
                if (document.activeElement === target) return "here";
                return target.compareDocumentPosition(document.activeElement) & Node.DOCUMENT_POSITION_FOLLOWING ? "before" : "after";
            """, selector, name, near)
            if place == "here":
                return
            self.press("Tab", shift=place == "before")
        raise AssertionError(f"{self.name} cannot reach {name!r} with Tab")

    def reach(self, name, near, selector):
        """Clicks an element, or with `keyboard` gives it the focus."""
        self.clicks += 1
        if self.keyboard:
            return self.tab_to(name, near, selector)
        mouse = lambda kind, point: self.browser.command("Input.dispatchMouseEvent", type=kind, button="left", clickCount=1, **point)

        def hits():
            # An update may move the element, and Chromium drops input until it has painted a new page.
            point = self.point_at(name, near, selector)
            mouse("mousePressed", point)
            is_hit = self.js(FIND + PRESSED, selector, name, near)
            mouse("mouseReleased", point if is_hit else {"x": 0, "y": 0})
            try:
                return is_hit and not self.js("return window.isReleasedElsewhere === true")
            except browsers.BrowserError:
                # The click has replaced the page.
                return is_hit

        lab.wait_for(hits, f"{self.name}'s click on {name!r}")

    def click(self, name, near=None, selector=CLICKABLE):
        """Uses a link, button, fold or checkbox, and waits until nothing is `aria-busy`."""
        self.reach(name, near, selector)
        if self.keyboard:
            self.press(" " if self.js("return document.activeElement.matches('[type=checkbox], [type=radio]')") else "Enter")
        self.until("the page to load", IS_IDLE)
        self.check_words()

    def type(self, label, text, near=None):
        """Replaces the text of a field. Reaching the field counts as a click, unless the field has the focus already."""
        if self.until(f"the field {label!r}", FIND + "return document.activeElement === target ? 'here' : 'away'", FIELDS, label, near) == "away":
            self.reach(label, near, FIELDS)
        before = self.value(label, near)
        self.browser.command("Input.dispatchKeyEvent", type="rawKeyDown", key="a", modifiers=2, commands=["selectAll"])
        self.browser.command("Input.dispatchKeyEvent", type="keyUp", key="a", modifiers=2)
        if text:
            self.browser.command("Input.insertText", text=text)
        else:
            self.press("Backspace")
        if text != before and self.value(label, near) == before:
            focus = self.js("return document.activeElement.outerHTML.slice(0, 80)")
            raise AssertionError(f"{self.name}'s text in {label!r} was lost. The focus is on {focus}")

    def value(self, label, near=None):
        """The text in a field."""
        return self.until(f"the field {label!r}", FIND + "return [target.value]", FIELDS, label, near)[0]

    def choose(self, label, option, near=None):
        """Selects the option of a list whose value is `option` or whose text begins with it, with the arrow keys."""
        self.clicks += 2
        steps = self.until(f"{option!r} in {label!r}", FIND + """
            const options = [...target.options], exact = options.findIndex(option => option.value === args[3]);
            const index = exact >= 0 ? exact : options.findIndex(option => option.text.startsWith(args[3]));
            return index >= 0 && [index - target.selectedIndex];
        """, "select", label, near, option)[0]
        if self.keyboard:
            self.tab_to(label, near, "select")
        else:
            self.js(FIND + "target.focus()", "select", label, near)
        for _ in range(abs(steps)):
            self.press("ArrowDown" if steps > 0 else "ArrowUp")

    def drop(self, path, selector):
        """Drags a file or folder from the desktop onto the first visible element that matches a CSS selector."""
        self.clicks += 1
        data = {"items": [], "files": [str(path)], "dragOperationsMask": 1}
        point = self.point_at("", None, selector)
        for kind in ("dragEnter", "dragOver", "drop"):
            self.browser.command("Input.dispatchDragEvent", type=kind, data=data, **point)

    def pick(self, label, path, near=None):
        """Opens the file dialog of a field or button, and picks a file or folder in it."""
        self.browser.command("Page.setInterceptFileChooserDialog", enabled=True)
        opened, receive = [], self.browser.receive

        def watch():
            message = receive()
            if message.get("method") == "Page.fileChooserOpened":
                opened.append(message["params"]["backendNodeId"])
            return message

        self.browser.receive = watch
        try:
            self.click(label, near, f"{CLICKABLE}, input[type=file]")
            lab.wait_for(lambda: self.js("return true") and opened, "the file dialog")
        finally:
            del self.browser.receive
        self.browser.command("DOM.setFileInputFiles", files=[str(path)], backendNodeId=opened[0])

    def clipboard(self):
        """The text that was copied last."""
        session, self.browser.session = self.browser.session, None
        self.browser.command("Browser.grantPermissions", permissions=["clipboardReadWrite", "clipboardSanitizedWrite"])
        self.browser.session = session
        return self.js("return await navigator.clipboard.readText()")

    def other_tab(self, host):
        """Waits for a tab that a link has opened at a host, and returns a function that gives the tab's text."""

        def tab():
            tabs = self.browser.command("Target.getTargets")["targetInfos"]
            return next((tab["targetId"] for tab in tabs if tab["type"] == "page" and host in tab["url"]), None)

        session = self.browser.command("Target.attachToTarget", targetId=lab.wait_for(tab, f"a tab at {host}"), flatten=True)["sessionId"]

        def text():
            console, self.browser.session = self.browser.session, session
            try:
                return self.text
            except browsers.BrowserError:
                return ""
            finally:
                self.browser.session = console

        return text

    def violations(self):
        """What axe-core finds on the page, one line for each element."""
        if not self.js("return 'axe' in window"):
            self.browser.command("Runtime.evaluate", expression=axe.source())
        return self.js("""
            const {violations} = await axe.run(document, {iframes: false, preload: false, resultTypes: ["violations"]});
            return violations.flatMap(rule => rule.nodes.map(node => `${rule.id}: ${node.html.slice(0, 160)}: ${node.failureSummary}`));
        """)

    def faults(self):
        """The violations, a page that is wider than the window, and the browser's errors since the last call."""
        faults = self.violations()
        if extra := self.js("return document.documentElement.scrollWidth - document.documentElement.clientWidth"):
            faults.append(f"the page is {extra} px wider than the window")
        errors, self.browser.errors = self.browser.errors, []
        return faults + errors

    def screenshot(self, name, whole=True):
        """Writes NAME-WIDTH-THEME.png to the directory SHOTS, if that is set. Without `whole` it shows only the window."""
        if not (folder := os.environ.get("SHOTS")):
            return None
        if whole:
            # A taller window, so that fixed bars are at its edges.
            height = min(self.js("return document.documentElement.scrollHeight"), 6000)
            self.browser.command("Emulation.setDeviceMetricsOverride", width=self.width, height=height, deviceScaleFactor=1, mobile=False)
        path = pathlib.Path(folder) / f"{name}-{self.width}-{self.theme}.png"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(base64.b64decode(self.browser.command("Page.captureScreenshot")["data"]))
        self.look()
        return path


def look_at(person, name):
    """Checks the view narrow and dark, and wide and light, and takes a screenshot of each."""
    for width, theme in ((390, "dark"), (1280, "light")):
        person.look(width, theme)
        person.screenshot(name)
        faults = person.faults()
        assert not faults, f"{name} at {width} px: {faults}"
