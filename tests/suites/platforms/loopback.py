"""Two nodes on loopback found a page, seal a change that needs both, and answer it by DNS. Runs on Linux, macOS and Windows.

    python tests/suites/platforms/loopback.py PROGRAM

The nodes keep their data in a temporary directory. They use no DHT, local network, router or upstream resolver.
"""

import contextlib
import os
import pathlib
import re
import socket
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import nodes
import story

CONFIGURATION = """
dns = ["127.0.0.1:0"]
upstreams = ["127.0.0.1:9"]

[peers]
listen = ["127.0.0.1:0"]
lan = false
port-mapping = false
dht = "off"
"""


class Node(nodes.Node):
    patience = timeout = story.PATIENCE

    def __init__(self, folder, program):
        super().__init__(folder, program, settings=CONFIGURATION)
        # Windows needs variables of its own, such as SYSTEMROOT.
        self.environment = dict(os.environ, DJDNS_DATA_DIR=str(self.data), DJDNS_KEYS=str(folder / "keys"))

    @contextlib.contextmanager
    def serving(self):
        """Runs the daemon, and kills it at the end. Prints its log after a failure."""
        self.start("--http", "off", "--content", "off", "--web", "off")
        try:
            self.port = int(re.search(r"answers DNS on 127\.0\.0\.1:(\d+)", self.logged())[1])
            yield
        except BaseException:
            print(f"The log of {self.name}:\n{self.logged()}", file=sys.stderr)
            raise
        finally:
            self.kill()

    def check_answer(self):
        response = nodes.query("www.ourclub", self.port, story.PATIENCE)
        assert response[6:8] == b"\0\1" and b"\0\4" + socket.inet_aton("192.0.2.80") in response, response


def main():
    if len(sys.argv) != 2 or not os.path.isfile(sys.argv[1]):
        sys.exit("usage: python tests/suites/platforms/loopback.py PROGRAM")
    with nodes.scratch() as scratch:
        ann, ben = (Node(scratch / name, os.path.abspath(sys.argv[1])) for name in ("ann", "ben"))
        with ann.serving(), ben.serving():
            ben.run("connect", ann.json("peers")["listening"][0])
            story.found("ourclub", ann, ben)
            story.wait_until_equal("ourclub", ann, ben)
            proposal = story.change("ourclub", ben, ann, "set", "www", "A", "192.0.2.80")
            story.wait_until_sealed("ourclub", proposal, ann, ben)
            ann.check_answer()
            ben.check_answer()
        # The daemon was killed, as by a loss of power.
        with ben.serving():
            ben.check_answer()
            ben.run("page", "verify", "ourclub", "--full")
    print("two nodes sealed a page, and answered it by DNS")


main()
