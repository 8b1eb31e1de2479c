"""Two readers behind routers reach each other's services and agents, also if they have no peer in common."""

import http.server
import re
import threading
import time

import lab
from popular import PAGE, Crowd, Node

WIKI = f"http://wiki.{PAGE}.localhost:8055/"


class Greeting(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.wfile.write(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: close\r\n\r\nhello")

    def log_message(self, *_):
        pass


def peers(node):
    return {peer["key"] for peer in node.peers()["peers"]}


class Reaching(lab.Test):
    @classmethod
    def setUpClass(cls):
        cls.ann = Node("ann")
        cls.crowd = Crowd(cls.ann)
        cls.servers = cls.crowd.add_readers(["server"] * 4)
        cls.sam, cls.vera = cls.crowd.add_readers(["filter", "symmetric"])

    def part(self):
        """Ends the connection of the two readers, sooner than it would end by itself."""
        self.sam.stop()
        self.sam.start()
        lab.wait_for(lambda: len(peers(self.sam)) >= 4, "the peers after a restart")
        lab.wait_for(lambda: self.sam.peers()["node"] not in peers(self.vera), "the end of the spare connection", 180)

    def test_a_service_opens_after_its_connection_has_ended(self):
        with self.sam.network():
            server = http.server.ThreadingHTTPServer(("127.0.0.1", 8096), Greeting)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        shared = self.sam.execute("djdns", "share", 8096, "--at", f"wiki.{PAGE}", "--public", "--no-propose")
        self.ann.run(*re.search(r"djdns (set [^`\n]*)", shared.stdout + shared.stderr)[1].split())
        lab.wait_for(lambda: self.vera.curl(WIKI).status == 200, "the first visit")

        self.part()
        self.assertEqual(self.vera.curl(WIKI).status, 200)

    def test_an_agent_is_reached_through_its_introducers(self):
        self.crowd.list_agent(self.sam, "echo")
        lab.wait_for(lambda: self.vera.json("agent", "find"), "the agent's name")
        self.assertEqual(self.vera.run("agent", "ask", "echo", "--to", f"echo.{PAGE}", "--input", "-", input="first"), "first")

        # Only one server stays in touch with Sam, and Vera meets that server only if she looks it up.
        [introducer] = self.crowd.add_readers(["server"])
        self.sam.stop()
        for other in [self.ann, *self.servers]:
            self.sam.block(other)
        self.vera.block(introducer)
        self.sam.start()
        self.sam.run("connect", introducer.ipv4, check=False)
        apart = {self.sam.peers()["node"], introducer.peers()["node"]}
        lab.wait_for(lambda: apart & peers(self.sam), "the introducer")
        lab.wait_for(lambda: not apart & peers(self.vera), "no common peer", 180)
        # Sam tests his new peer, and then publishes it in the DHT.
        time.sleep(30)
        self.vera.unblock()

        sent = self.vera.execute("djdns", "agent", "send", f"echo.{PAGE}", "hello")
        lab.wait_for(lambda: apart <= peers(self.vera), "the meeting", 20)
        self.assertNotIn("offline", sent.stdout + sent.stderr)

    def test_a_service_that_is_off_fails_fast_the_second_time(self):
        self.sam.stop()
        self.assertEqual(self.vera.curl(WIKI).status, 504)
        self.assertIn("off or offline", self.vera.curl(WIKI, "--max-time", 5).text)


if __name__ == "__main__":
    lab.main()
