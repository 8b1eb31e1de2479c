"""A daemon with a data directory of its own, and plain requests to its Subsonic API."""

import json
import os
import subprocess
import time
import urllib.error
import urllib.parse
import urllib.request

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def wait_for(what, probe, seconds=120):
    deadline = time.monotonic() + seconds
    while not (found := probe()):
        assert time.monotonic() < deadline, f"waited in vain for {what}"
        time.sleep(0.05)
    return found


class Machine:
    def __init__(self, program, home):
        home.mkdir()
        self.program, self.home, self.daemon = program, home, None
        self.env = dict(PATH=os.environ["PATH"], HOME=str(home), XDG_CONFIG_HOME=f"{home}/config", DJDNS_DATA_DIR=f"{home}/data")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()

    def djdns(self, *words):
        done = subprocess.run([self.program, *words], env=self.env, capture_output=True, text=True)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout.strip()

    def start(self):
        options = "--dns 127.0.0.1:0 --http off --listen off --dht off --content 127.0.0.1:0 --upstream 127.0.0.1:9"
        socket = self.home / "data/control.sock"
        socket.unlink(missing_ok=True)
        with open(self.home / "log", "ab") as log:
            self.daemon = subprocess.Popen([self.program, "serve", *options.split()], env=self.env, stdout=log, stderr=log)

        def player():
            assert self.daemon.poll() is None, (self.home / "log").read_text()
            found = socket.exists() and json.loads(self.djdns("track", "player", "--json"))
            return found and found.get("address") and found

        found = wait_for("the daemon", player)
        self.url, self.user, self.password = f"http://{found['address']}", found["user"], found["password"]

    def kill(self):
        if self.daemon:
            self.daemon.kill()
            self.daemon.wait()

    def send(self, call, parameters, method="GET", headers=None):
        """The status, headers and body of a response. A parameter that is None is left out."""
        given = dict(u=self.user, p=self.password, v="1.16.1", c="test", f="json") | parameters
        form = urllib.parse.urlencode({name: value for name, value in given.items() if value is not None}, doseq=True)
        url, body = (f"{self.url}/rest/{call}", form.encode()) if method == "POST" else (f"{self.url}/rest/{call}.view?{form}", None)
        try:
            response = OPENER.open(urllib.request.Request(url, body, headers or {}, method=method), timeout=120)
        except urllib.error.HTTPError as refusal:
            response = refusal
        with response:
            return response.status, response.headers, response.read()

    def call(self, call, **parameters):
        response = json.loads(self.send(call, parameters, "POST")[2])["subsonic-response"]
        assert response["status"] == "ok", (call, response)
        return response
