"""Shares and agents: their lists, their states, and who can open them."""

import http.server
import threading

import lab
from people import Person, look_at


def serve_app(home, port):
    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            self.send_response(200)
            self.end_headers()

        def log_message(self, *_):
            pass

    with home.network():
        server = http.server.ThreadingHTTPServer(("127.0.0.1", port), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server


class Services(lab.Test):
    @classmethod
    def setUpClass(cls):
        homes = lab.Home("ann"), lab.Home("ben")
        cls.club = lab.Club("ourclub", *homes)
        cls.ann, cls.ben = map(Person, homes)

    def opens(self, name):
        return self.ben.home.curl(f"http://{name}.localhost:8055/").status == 200

    def approve(self, subject):
        self.ben.go("inbox")
        self.ben.click("Approve", near=subject)
        self.ben.sees("You approved")

    def share(self, page, name, port):
        self.ann.go(f"page?id={page}&show=add")
        self.ann.click("Service", selector=".kinds input")
        self.ann.type("Name", name)
        self.ann.type("Port", port)

    def test_a_share_is_listed_before_and_after_its_vote(self):
        ann, ben = self.ann, self.ben
        type(self).app = serve_app(ann.home, 8096)
        self.share("ourclub", "films", "8096")
        ann.click("Propose the name")
        ann.go()
        ann.click("All services")
        ann.sees("films.ourclub This machine, port 8096. The members of ourclub can open it.", "not in use yet")

        lab.wait_for(lambda: "works as soon as enough members agree" in ben.home.curl("http://films.ourclub.localhost:8055/").text, "the advice")
        self.approve("films.ourclub")
        ann.sees("Running")
        look_at(ann, "services")
        ben.go("services")
        ben.sees("films.ourclub ann's machine")
        self.assertNotIn("8096", ben.text)

    def test_another_member_sees_that_the_program_is_down(self):
        self.app.shutdown()
        self.app.server_close()
        self.ben.go()
        self.ben.sees("its program on ann's machine is not running")
        type(self).app = serve_app(self.ann.home, 8096)
        self.ben.no_longer_sees("is not running")

    def test_a_share_stops_and_starts_again_without_a_vote(self):
        ann = self.ann
        ann.click("Stop sharing")
        ann.sees("This machine no longer shares films.ourclub", "No longer shared")
        self.assertFalse(self.opens("films.ourclub"))
        self.ben.sees("ann's machine no longer shares it")
        look_at(ann, "service-stopped")
        self.assertEqual(ann.value("Port"), "8096")
        ann.click("Share this port")
        ann.sees("This machine shares port 8096 as films.ourclub")
        self.assertTrue(self.opens("films.ourclub"))

    def test_a_share_under_a_claimed_name_names_its_audience_and_offers_the_club(self):
        ann = self.ann
        ann.home.run("name", "claim", "ann.ourclub")
        self.approve("ann.ourclub")
        lab.wait_for(lambda: ann.home.json("name", "list")[0]["state"] == "granted", "the claim")
        self.share("ann.ourclub", "photos", "8096")
        ann.sees("Only this machine can open the app, unless you admit the club", "Also let the members of ourclub open it")
        ann.click("Also let the members")
        look_at(ann, "share-claimed")
        ann.click("Propose the name")
        lab.wait_for(lambda: self.opens("photos.ann.ourclub"), "the service at ben's")

        ann.go("services")
        ann.click("Change photos.ann.ourclub")
        ann.click("Also let the members")
        ann.click("Share this port")
        ann.sees("Only this machine can open it")
        self.assertEqual(self.ben.home.curl("http://photos.ann.ourclub.localhost:8055/").status, 403)

    def test_agents_have_an_owner_and_capabilities_and_announce_their_messages(self):
        ann, ben = self.ann, self.ben
        ann.home.run("agent", "new", "scribe", "--page", "ourclub", "--capability", "transcribe", "--run", "/bin/cat")
        self.approve("scribe")
        for words in ("transcribe", "ann"):
            ben.go(f"page?id=ourclub&find={words}")
            ben.sees("scribe.ourclub Agent", "capabilities: transcribe. It runs on ann's machine")

        ben.home.run("agent", "new", "mail")
        ben.home.run("agent", "send", "scribe.ourclub", "hello")
        ann.go()
        ann.sees("Your agent scribe has 1 unread message")
        ann.home.run("agent", "inbox")
        ann.no_longer_sees("unread message")


lab.main()
