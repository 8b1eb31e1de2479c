"""Chromium and Firefox without a window, on a machine of lab.py. Each has one tab, and a new profile with default settings.

    page = browser.open(url)        # a Page; a warning or a network error is in `page.error`
    browser.js("return (await fetch(args[0])).status", "/a")    # the body of an async function, run in the open page
    browser.page()                  # the Page that is open now, as after a script has left the first one
"""

import dataclasses
import fcntl
import contextlib
import itertools
import json
import os
import select
import socket
import subprocess
import tempfile

import nodes

PATIENCE = 2 * nodes.PATIENCE
DESCRIBE = """return [location.href, performance.getEntriesByType("navigation")[0]?.responseStatus ?? 0, document.title,
                      document.documentElement?.innerText ?? ""]"""


@dataclasses.dataclass
class Page:
    url: str
    status: int = 0
    title: str = ""
    text: str = ""
    # Such as `net::ERR_CERT_AUTHORITY_INVALID` in Chromium, and `insecure certificate: …` in Firefox.
    error: str = None


class BrowserError(Exception):
    """A script threw an exception, or the browser refused a command."""


class Browser:
    def __init__(self, home):
        self.numbers, self.profile = itertools.count(1), tempfile.mkdtemp(dir=home.folder)
        self.options = {"user": "root", "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}

    def __repr__(self):
        return type(self).__name__

    def open(self, url):
        error = self.navigate(url)
        return Page(url, error=error) if error else self.page()

    def page(self):
        return Page(*self.js(DESCRIBE))

    def js(self, body, *args):
        """Returns the function's result, which has to fit JSON."""
        outcome = json.loads(self.evaluate(f"""(async (...args) => {{ {body}\n}})(...{json.dumps(args)})
            .then(value => JSON.stringify({{value}}), error => JSON.stringify({{error: String(error)}}))"""))
        if "error" in outcome:
            raise BrowserError(f"{self}: {outcome['error']}")
        return outcome.get("value")


class Chromium(Browser):
    """Driven by the DevTools protocol over two pipes."""

    def __init__(self, home):
        super().__init__(home)
        (commands, self.commands), (self.replies, replies) = os.pipe(), os.pipe()
        # Chromium takes the descriptors 3 and 4, which these two must not be.
        ends = [fcntl.fcntl(end, fcntl.F_DUPFD_CLOEXEC, 10) for end in (commands, replies)]
        flags = ["--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--no-first-run",
                 "--disable-background-networking", "--disable-component-update", "--remote-debugging-pipe"]
        script = f'exec chromium "$@" 3<&{ends[0]} 4>&{ends[1]}'
        self.process = home.spawn("bash", "-c", script, "-", *flags, f"--user-data-dir={self.profile}", "--no-startup-window",
                                  pass_fds=ends, **self.options)
        for end in (commands, replies, *ends):
            os.close(end)
        self.unread, self.begun, self.loaded, self.session = b"", set(), set(), None
        tab = self.command("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.command("Target.attachToTarget", targetId=tab, flatten=True)["sessionId"]
        self.command("Page.enable")
        self.command("Page.setLifecycleEventsEnabled", enabled=True)

    def receive(self):
        while b"\0" not in self.unread:
            if not select.select([self.replies], [], [], PATIENCE)[0] or not (more := os.read(self.replies, 1 << 16)):
                raise BrowserError("Chromium does not answer")
            self.unread += more
        message, self.unread = self.unread.split(b"\0", 1)
        message = json.loads(message)
        if message.get("method") == "Page.lifecycleEvent" and message["params"]["name"] == "load":
            self.loaded.add(message["params"]["frameId"])
        if message.get("method") == "Page.lifecycleEvent" and message["params"]["name"] == "init":
            self.begun.add(message["params"]["loaderId"])
            self.loaded.discard(message["params"]["frameId"])
        return message

    def command(self, method, **params):
        """Sends a command of the DevTools protocol, and returns its result."""
        request = {"id": next(self.numbers), "method": method, "params": params}
        if self.session:
            request["sessionId"] = self.session
        os.write(self.commands, json.dumps(request).encode() + b"\0")
        while (reply := self.receive()).get("id") != request["id"]:
            pass
        if "error" in reply:
            raise BrowserError(f"{method}: {reply['error']}")
        return reply["result"]

    def navigate(self, url):
        result = self.command("Page.navigate", url=url)
        # A download and a jump within the page load nothing.
        loads = "loaderId" in result and result.get("errorText") != "net::ERR_ABORTED"
        # Until the new document has begun, the last `load` is that of the document before.
        while loads and not (result["loaderId"] in self.begun and result["frameId"] in self.loaded):
            self.receive()
        return result.get("errorText")

    def evaluate(self, promise):
        result = self.command("Runtime.evaluate", expression=promise, awaitPromise=True, returnByValue=True, userGesture=True)
        if "exceptionDetails" in result:
            raise BrowserError(f"Chromium: {result['result'].get('description')}")
        return result["result"]["value"]


class Firefox(Browser):
    """Driven by Marionette, on the machine's port 2828."""

    def __init__(self, home, preferences=None):
        super().__init__(home)
        with open(f"{self.profile}/user.js", "w") as file:
            file.writelines(f"user_pref({json.dumps(name)}, {json.dumps(value)});\n" for name, value in (preferences or {}).items())
        # Firefox refuses to run as root in another user's home directory.
        self.process = home.spawn("firefox-esr", "--headless", "--marionette", "--profile", self.profile,
                                  env={"HOME": self.profile, "MOZ_REMOTE_ALLOW_SYSTEM_ACCESS": "1"}, **self.options)

        def connect():
            try:
                with home.network():
                    return socket.create_connection(("127.0.0.1", 2828), PATIENCE)
            except ConnectionRefusedError:
                return None

        if not (connection := nodes.poll(connect, PATIENCE, pause=0.2)):
            raise BrowserError("Firefox does not start")
        self.stream = connection.makefile("rwb")
        self.receive()
        self.command("WebDriver:NewSession", timeouts={"pageLoad": nodes.PATIENCE * 1000, "script": nodes.PATIENCE * 1000})

    def receive(self):
        length = b""
        while (digit := self.stream.read(1)) != b":":
            if not digit:
                raise BrowserError("Firefox has ended")
            length += digit
        return json.loads(self.stream.read(int(length)))

    def command(self, method, **params):
        """Sends a command of Marionette, and returns its result."""
        request = json.dumps([0, next(self.numbers), method, params]).encode()
        self.stream.write(b"%d:%s" % (len(request), request))
        self.stream.flush()
        _, _, error, result = self.receive()
        if error:
            raise BrowserError(f"{error['error']}: {error['message']}")
        return result

    def navigate(self, url):
        try:
            self.command("WebDriver:Navigate", url=url)
        except BrowserError as error:
            return str(error)
        return None

    @contextlib.contextmanager
    def own_window(self):
        """Meanwhile commands go to the browser's window, not to the page."""
        self.command("Marionette:SetContext", value="chrome")
        try:
            yield
        finally:
            self.command("Marionette:SetContext", value="content")

    def type_address(self, text):
        """Types into the address bar, and presses Enter. Does not wait for the page."""
        with self.own_window():
            (field,) = self.evaluate("(gURLBar.value = '', gURLBar.inputField)").values()
            self.command("WebDriver:ElementSendKeys", id=field, text=text + "\ue007")

    def address(self):
        """The URL of the tab, also while it shows an error."""
        with self.own_window():
            return self.evaluate("gBrowser.currentURI.spec")

    def quit(self):
        self.command("Marionette:Quit")
        self.process.wait()

    def evaluate(self, promise):
        if (value := self.command("WebDriver:ExecuteScript", script=f"return {promise}", args=[])["value"]) is None:
            raise BrowserError("Firefox has left the page")
        return value
