"""Real applications with their default settings, mended only by what `djdns share` prints, and used from another home.

Each application is tried in both ways that the advice offers: with its own setting, and with the command.
"""

import contextlib
import os
import pathlib
import re
import shlex
import subprocess
import xml.etree.ElementTree

import browsers
import lab

INSTALLED = pathlib.Path(os.environ["APPLICATIONS"])
PYTHON = INSTALLED / "venv/bin"
PASSWORD = "correct-horse"
SLOW = 4 * lab.PATIENCE
SUBMIT = """for (const [name, value] of Object.entries(args[0])) document.querySelector(`[name=${name}]`).value = value
            setTimeout(() => document.querySelector("[type=submit]").click(), 50)"""
# Starts a kernel with a POST, and runs code in it over a WebSocket. The kernel may send a printed line in several messages.
COMPUTE = """const headers = {"X-XSRFToken": document.cookie.match(/_xsrf=([^;]+)/)[1]}
    const kernel = `/api/kernels/${(await (await fetch("/api/kernels", {method: "POST", headers})).json()).id}`
    const socket = new WebSocket(`${location.origin.replace("http", "ws")}${kernel}/channels`)
    const header = {msg_id: "1", msg_type: "execute_request", session: "1", username: "", version: "5.3"}
    socket.onopen = () => socket.send(JSON.stringify({header, parent_header: {}, metadata: {}, channel: "shell",
                                                      content: {code: "print(6 * 7)", silent: false}}))
    let printed = ""
    socket.onmessage = async ({data}) => {
        const message = JSON.parse(data)
        if (message.msg_type != "stream") return
        printed += message.content.text
        if (!printed.endsWith("\\n")) return
        await fetch(kernel, {method: "DELETE", headers})
        window.computed = printed
    }"""


def script(browser, body):
    """The result of a script, or None while the browser changes the page."""
    with contextlib.suppress(browsers.BrowserError):
        return browser.js(body)


class Logins(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann, cls.ben = lab.Home("ann", "filter"), lab.Home("ben")
        cls.club = lab.Club("ourclub", cls.ben, cls.ann)
        cls.ben.enable_https("ourclub")

    def start(self, port, *command):
        """Starts an application at Ann's, in place of the application that this test started before."""
        self.stop()
        self.process = self.ann.spawn(*command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        self.addCleanup(self.stop)
        lab.wait_for(lambda: self.ann.curl(f"http://localhost:{port}/").status, str(command[0]), SLOW)

    def stop(self):
        if process := getattr(self, "process", None):
            process.terminate()
            process.wait(SLOW)

    def state(self, name):
        return next(line for line in self.ann.run("share", "list").splitlines() if line.startswith(name)).split(None, 3)[3]

    def share(self, port, name, state, *options):
        """Shares a port whose visit fails. Returns the advice, its settings, and its command."""
        done = self.ann.execute("djdns", "share", port, "--at", name, *options)
        self.club.approve(done.stdout.strip(), self.ann)
        self.assertEqual(self.state(name), state)
        advice = done.stderr[done.stderr.index("warning:"):]
        return advice, re.findall("`([^`]+)`", advice), shlex.split(advice.splitlines()[-1])

    def visit(self, name, use):
        """Calls `use(browser, origin)` for both browsers and both addresses. The share has to be ready."""
        self.assertEqual(self.state(name), "ready")
        for browser in self.ben.browsers:
            for origin in (f"http://{name}.localhost:8055", f"https://{name}"):
                with self.subTest(browser=browser, origin=origin):
                    use(browser, origin)
                    lab.wait_for(lambda: script(browser, "return location.origin") == origin, origin)
                # A page of Vite would reload itself in place of the next page.
                lab.wait_for(lambda: browser.open("about:blank").url == "about:blank", "an empty page")

    def sees(self, browser, text):
        lab.wait_for(lambda: text in (script(browser, "return document.body.textContent") or ""), f"`{text}` in {browser}", SLOW)

    def test_jupyterlab(self):
        def start(token, *options):
            self.start(8888, PYTHON / "jupyter-lab", "--no-browser", "--allow-root", f"--IdentityProvider.token={token}", *options)

        def log_in(browser, origin):
            browser.open(f"{origin}/logout")
            self.assertIn("Password or token", browser.open(origin).text)
            browser.js(SUBMIT, {"password": PASSWORD})
            self.sees(browser, "Launcher")
            browser.js(COMPUTE)
            self.assertEqual(lab.wait_for(lambda: browser.js("return window.computed"), "a kernel", SLOW), "42\n")

        start(PASSWORD)
        _, settings, command = self.share(8888, "notes.ourclub", "status 403")
        start(PASSWORD, *settings)
        self.visit("notes.ourclub", log_in)
        start(PASSWORD)
        self.ann.execute(*command)
        self.visit("notes.ourclub", log_in)

    def test_djangos_admin(self):
        def log_in(browser, origin):
            self.assertIn("Log in", browser.open(f"{origin}/admin/").title)
            browser.js(SUBMIT, {"username": "ann", "password": PASSWORD})
            self.sees(browser, "Site administration")
            browser.js("setTimeout(() => document.querySelector('#logout-form').submit(), 50)")
            self.sees(browser, "Logged out")

        self.ann.execute(PYTHON / "django-admin", "startproject", "club")
        manage, file = [PYTHON / "python", "club/manage.py"], self.ann.folder / "club/club/settings.py"
        self.ann.execute(*manage, "migrate", timeout=SLOW)
        self.ann.execute(*manage, "createsuperuser", "--noinput", "--username", "ann", "--email", "ann@example.org",
                         env={"DJANGO_SUPERUSER_PASSWORD": PASSWORD}, timeout=SLOW)
        server, defaults = [*manage, "runserver", "--noreload"], file.read_text()
        self.start(8000, *server)
        _, settings, command = self.share(8000, "admin.ourclub", "status 400 with https")
        file.write_text("\n".join([defaults, *settings]))
        self.start(8000, *server)
        self.visit("admin.ourclub", log_in)
        file.write_text(defaults)
        self.start(8000, *server)
        self.ann.execute(*command)
        self.visit("admin.ourclub", log_in)

    def test_syncthing(self):
        def log_in(browser, origin):
            self.assertEqual(self.ben.curl(origin).status, 401)
            # This version has no login form. A browser takes the password from a URL in place of its dialog.
            browser.open(origin.replace("//", f"//ann:{PASSWORD}@"))
            browser.open(origin)
            self.sees(browser, "This Device")
            call = """const [name, token] = document.cookie.match(/(CSRF-Token-\\w+)=([^;]+)/).slice(1)
                      return (await fetch("/rest/system/ping", {method: "POST", headers: {[`X-${name}`]: token}})).json()"""
            self.assertEqual(browser.js(call), {"ping": "pong"})

        def configure(change):
            self.stop()
            file = self.ann.folder / "syncthing/config.xml"
            tree = xml.etree.ElementTree.parse(file)
            change(tree.getroot())
            tree.write(file)
            self.start(8384, "syncthing", "serve", "--home=syncthing", "--no-browser", "--no-restart", "--no-upgrade")

        def stay_at_home(root):
            for option in "globalAnnounceEnabled localAnnounceEnabled relaysEnabled natEnabled crashReportingEnabled".split():
                root.find(f"options/{option}").text = "false"
            root.find("options/urAccepted").text = "-1"

        generate = ["syncthing", "generate", "--home=syncthing", "--no-default-folder"]
        self.ann.execute(*generate, timeout=SLOW)
        configure(stay_at_home)
        advice, (setting,), command = self.share(8384, "sync.ourclub", "status 403 with https", "--yes")
        self.assertEqual(self.ben.curl("http://sync.ourclub.localhost:8055/").status, 200)
        self.assertIn("take every visitor for a local user, so it needs a password", advice)
        self.assertIn("first set a GUI user and password", advice)
        self.stop()
        self.ann.execute(*generate, "--gui-user=ann", f"--gui-password={PASSWORD}", timeout=SLOW)
        configure(lambda root: setattr(xml.etree.ElementTree.SubElement(root.find("gui"), setting), "text", "true"))
        self.visit("sync.ourclub", log_in)
        configure(lambda root: root.find("gui").remove(root.find(f"gui/{setting}")))
        self.ann.execute(*command)
        self.visit("sync.ourclub", log_in)

    def test_vites_server(self):
        folder = self.ann.folder / "vite"

        def edit(browser, origin):
            (folder / "main.js").write_text("document.body.textContent = 'before'")
            browser.open(origin)
            self.sees(browser, "before")

            # The page learns of a change over its WebSocket, once that is open.
            def has_changed():
                (folder / "main.js").write_text("document.body.textContent = 'after'")
                return script(browser, "return document.body.textContent") == "after"

            lab.wait_for(has_changed, "the reload", SLOW, pause=2)

        folder.mkdir()
        (folder / "index.html").write_text('<!doctype html><body><script type="module" src="/main.js"></script>')
        (folder / "main.js").touch()
        server = [INSTALLED / "vite/node_modules/.bin/vite", "vite"]
        self.start(5173, *server)
        _, (setting,), command = self.share(5173, "dev.ourclub", "status 403 with https", "--yes")
        (folder / "vite.config.js").write_text(f"export default {{ {setting} }}")
        self.start(5173, *server)
        self.visit("dev.ourclub", edit)
        self.stop()
        (folder / "vite.config.js").unlink()
        self.start(5173, *server)
        self.ann.execute(*command)
        self.visit("dev.ourclub", edit)


lab.main()
