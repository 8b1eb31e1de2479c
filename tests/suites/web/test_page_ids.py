"""Another account and another machine use every server of a daemon that is open to them, and learn no page id. Music needs its password."""

import base64
import re
import socket
import struct
import wave

import app
import lab
from site_helpers import publish

SETTINGS = """allow = ["0.0.0.0/0"]
dns = ["0.0.0.0:5300"]
http = "0.0.0.0:8053"
web = "0.0.0.0:8055"
http-names = ["dns.example.org"]
[content]
listen = "0.0.0.0:8054"
"""
# A trusted page that no machine has. Its problem names it.
MISSING = "5f1e7c0a9b3d42688a17c4e0d2b95f63718e4ac0935d27b6f08c1e4a7d3b9620"
CONSOLE = ["/", "/page?id=ourclub", "/page?name=ourclub", "/pages", "/inbox", "/machine", "/music", "/explain?name=www.ourclub", "/nothing"]
NAMES = ["ourclub", "www.ourclub", "films.ourclub", "shop.ourclub", "x.shop.ourclub", "no.ourclub", "lost", "www.lost"]


def spellings(page):
    """How an id or its first four bytes could be written."""
    raw = bytes.fromhex(page)
    texts = [raw[:4].hex(), base64.b32encode(raw).decode()[:7]]
    forms = [raw[:6], base64.b64encode(raw)[:8], base64.urlsafe_b64encode(raw)[:8]]
    return forms + [case(text).encode() for text in texts for case in (str.lower, str.upper)]


class PageIds(lab.Test):
    @classmethod
    def setUpClass(cls):
        ann = cls.ann = lab.Home("ann", serve=None, user="daemon")
        cls.eve = lab.Home("eve", serve=None)
        # A data directory that its owner has made with the usual modes.
        cls.data = ann.folder / ".local/share/djdns"
        ann.execute("mkdir", "-p", cls.data, ".config/djdns")
        (ann.folder / ".config/djdns/djdns.toml").write_text(SETTINGS)
        ann.start()
        club = lab.Club("ourclub", ann)
        shop = ann.run("page", "create", "shop.ourclub", "--participant", "ann", "-q")
        club.change("set", "shop", "PAGE", shop)
        joining = ann.spawn("djdns", "page", "join", "lost", MISSING, "-q")
        lab.wait_for(lambda: "a trusted page is missing" in ann.run("status"), "the problem")
        joining.kill()
        cls.ids = [club.id, shop, MISSING]

        publish(ann, {"index.html": b"our site"})
        app.App(ann, 8096)
        ann.run("share", 8096, "--at", "films.ourclub", "--no-check")
        with wave.open(str(ann.folder / "song.wav"), "wb") as song:
            song.setparams((1, 2, 8000, 0, "NONE", ""))
            song.writeframes(bytes(16000))
        ann.run("track", "add", "song.wav", "--page", "ourclub")
        cls.strangers = {"another account": (ann, "127.0.0.1", "backup"), "another machine": (cls.eve, ann.ipv4, "root")}

    def found_ids(self, data):
        return [page for page in self.ids if any(form in data for form in spellings(page))]

    def fetch(self, port, path, *options):
        """The responses that the strangers get, which have no id."""
        responses = []
        for who, (home, address, user) in self.strangers.items():
            response = home.curl(f"http://{address}:{port}{path}", "-m", "20", *options, user=user)
            self.assertNotEqual(response.status, 0, response.error)
            self.assertEqual(self.found_ids(str(response.headers).encode() + response.body), [], (who, port, path, options))
            responses.append(response)
        return responses

    def test_the_daemons_account_gets_the_console_and_the_ids(self):
        for user in "daemon", "root":
            pages = [self.ann.curl(f"http://127.0.0.1:8053{path}", user=user) for path in ("/", "/metrics", "/health")]
            self.assertEqual(pages[0].status, 200)
            self.assertIn(f'page_id="{self.ids[0]}"', pages[1].text)
            self.assertIn(MISSING, self.found_ids(pages[2].body))

    def test_strangers_get_health_and_metrics_but_no_console(self):
        for path in CONSOLE:
            self.assertEqual([response.status for response in self.fetch(8053, path)], [403, 403], path)
        for response in self.fetch(8053, "/metrics"):
            self.assertIn('djdns_page_height{page="ourclub."}', response.text)
        for response in self.fetch(8053, "/health"):
            self.assertIn("a trusted page is missing", response.text)
        self.fetch(8053, "/nic/update?hostname=www.ourclub&myip=192.0.2.1", "-u", "no:secret")
        self.fetch(8053, "/do", "-d", "action=vote")

    def test_a_proxy_in_the_daemons_account_speaks_for_strangers(self):
        for header in "Host: dns.example.org", "X-Forwarded-For: 203.0.113.9":
            self.assertEqual(self.ann.curl("http://127.0.0.1:8053/", "-H", header).status, 403)
            self.assertEqual(self.found_ids(self.ann.curl("http://127.0.0.1:8053/metrics", "-H", header).body), [])

    def test_the_gateway_serves_sites_without_ids(self):
        for response in self.fetch(8055, "/", "-H", "Host: www.ourclub.localhost"):
            self.assertEqual(response.text, "our site")
        for name in *NAMES, "djdns", "00.preview.djdns":
            for path in "/", "/nothing":
                self.fetch(8055, path, "-H", f"Host: {name}.localhost")

    def test_music_needs_the_password(self):
        server = "http://127.0.0.1:8054"
        password = self.ann.json("track", "player")["password"]
        song = "/content/" + self.ann.curl(f"{server}/tracks").json()[0]["content_hash"]
        discover = ["/discover", "-d", '{"peer": {"peer_id": "x", "host": "x", "port": 1}}']
        for path, *options in ["/tracks"], ["/peers"], ["/playlist/ourclub.m3u8"], [song], [song, "-I"], discover:
            for query, login, status in (
                ("", [], 401), ("?apiKey=", [], 401), ("?apiKey=guess", [], 401), ("", ["-u", "djdns:guess"], 401),
                (f"?apiKey={password}", [], 200), (f"?u=djdns&p={password}", [], 200), ("", ["-u", f"djdns:{password}"], 200),
            ):
                statuses = [response.status for response in self.fetch(8054, path + query, *options, *login)]
                self.assertEqual(statuses, [status] * 2, (path, query, login))
        self.assertEqual([response.status for response in self.fetch(8054, "/ping")], [200] * 2)

        for user in "daemon", "root":
            self.assertEqual(self.ann.curl(server + song, user=user).status, 200)
            self.assertNotIn(password, self.ann.curl(f"{server}/playlist/ourclub.m3u8", user=user).text)
        for header in "Host: dns.example.org", "X-Forwarded-For: 203.0.113.9":
            self.assertEqual(self.ann.curl(server + song, "-H", header).status, 401)

    def test_the_printed_playlist_plays_on_another_machine(self):
        playlist = re.search(r"playlist: (\S+)", self.ann.run("track", "player"))[1].replace("PAGE", "ourclub")
        song = self.eve.curl(playlist).text.splitlines()[-1]
        self.assertEqual(self.eve.curl(song).body, (self.ann.folder / "song.wav").read_bytes())

    def test_the_music_server_has_no_ids(self):
        login = self.ann.json("track", "player")
        basic = "-u", f"{login['user']}:{login['password']}"
        track = self.fetch(8054, "/tracks", *basic)[0].json()[0]
        for path in "/peers", "/playlist/ourclub.m3u8", f"/content/{track['content_hash']}", "/nothing":
            self.fetch(8054, path, *basic)
        self.fetch(8054, "/discover", *basic, "-d", '{"peer": {"peer_id": "x", "host": "x", "port": 1}}')
        for call in "getMusicFolders", "getIndexes", "getArtists", "getPlaylists", "getAlbumList2", "getRandomSongs", "search3":
            for response in self.fetch(8054, f"/rest/{call}?u={login['user']}&p={login['password']}&v=1.16.1&c=test&type=newest&query="):
                self.assertIn('status="ok"', response.text)

    def test_dns_answers_have_no_ids(self):
        IN, CHAOS = 1, 3
        # A, NS, SOA, TXT, DS, AXFR, ANY, and the private types from PAGE on.
        questions = [(name, kind, IN) for name in NAMES[:-2] for kind in (1, 2, 6, 16, 43, 252, 255, *range(65280, 65290))]
        questions += [("www.lost", 1, IN), *((name, 16, CHAOS) for name in ("version.bind", "id.server", "hostname.bind", "ourclub"))]
        edns = b"\0" + struct.pack(">HHIH", 41, 1232, 0, 0)
        for name, kind, dns_class in questions:
            wire = b"".join(bytes([len(label)]) + label.encode() for label in name.split(".")) + b"\0"
            query = struct.pack(">6H", 1, 0x100, 1, 0, 0, 1) + wire + struct.pack(">HH", kind, dns_class) + edns
            with self.eve.network(), socket.create_connection((self.ann.ipv4, 5300), lab.PATIENCE) as connection:
                connection.sendall(struct.pack(">H", len(query)) + query)
                reader = connection.makefile("rb")
                response = reader.read(int.from_bytes(reader.read(2)))
            self.assertTrue(response)
            self.assertEqual(self.found_ids(response), [], (name, kind))

    def test_another_account_gets_no_id_from_files_or_the_control_socket(self):
        self.assertNotEqual(self.ann.execute("djdns", "--data-dir", self.data, "page", "list", user="backup", check=False).returncode, 0)
        places = [self.data, self.ann.folder / ".config"]
        shown = self.ann.execute("find", *places, "-print", "-type", "f", "-exec", "cat", "{}", ";", user="backup", check=False, text=False)
        self.assertIn(b"control.sock", shown.stdout)
        self.assertEqual(self.found_ids(shown.stdout), [])

    def test_the_daemons_group_gets_the_console(self):
        self.ann.execute("usermod", "--append", "--groups", "daemon", "games", user="root")
        self.assertEqual(self.ann.curl("http://127.0.0.1:8053/", user="games").status, 200)


lab.main()
