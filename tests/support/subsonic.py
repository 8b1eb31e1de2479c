"""A node with plain requests to its Subsonic API, for tests/suites/players and benches/players.py."""

import json
import urllib.error
import urllib.parse
import urllib.request

import nodes

OPENER = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class Machine(nodes.Node):
    patience = 120

    def start(self):
        super().start(*"--dns 127.0.0.1:0 --http off --listen off --dht off --content 127.0.0.1:0 --upstream 127.0.0.1:9".split())
        found = self.wait_for(lambda: (player := self.json("track", "player")).get("address") and player, "the player's address")
        self.url, self.user, self.password = f"http://{found['address']}", found["user"], found["password"]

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
