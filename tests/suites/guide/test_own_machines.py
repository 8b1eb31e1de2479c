"""One person follows the page about her own machines. Each machine is behind a router of its own, as when the laptop is away."""

import re
import shutil
import subprocess

import lab
from friends import ANSWERS, USER, event
from reader import OWN_MACHINES, Reader


@event("ann writes down the code")
def note_code(friends):
    ANSWERS["Your recovery code:"] = re.search(r"(?m)^(?:\w{5}-){11}\w{5}$", friends.terminals["laptop"].text)[0]
    ANSWERS[r"gone for good\? .*\[y/N\]"] = "n"


def local_address(home):
    return re.search(r" src (\S+)", home.execute("ip", "route", "get", "192.0.2.1").stdout)[1]


@event("the laptop's programs find the server")
def find_server(friends):
    laptop = friends.homes["laptop"]
    address = local_address(friends.homes["server"])
    lab.wait_for(lambda: address in laptop.execute("getent", "ahostsv4", "server.mylab", check=False).stdout, "the server's address")


@event("the server runs a web server")
def serve_files(friends):
    home = friends.homes["server"]
    (home.folder / "files").mkdir()
    (home.folder / "files/index.html").write_text("<h1>Files</h1>")
    server = ["/usr/bin/python3", "-m", "http.server", "--bind", "127.0.0.1", "--directory", "files"]
    home.spawn(*server, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    lab.wait_for(lambda: home.curl("http://127.0.0.1:8000/").status == 200, "the web server")


@event("the laptop is replaced")
def replace_laptop(friends):
    old = friends.homes.pop("laptop")
    assert "Files" in old.curl("https://files.mylab/").text
    old.run("serve", "--stop")

    friends.install("laptop")
    shutil.chown(shutil.copy(old.folder / "djdns.backup", friends.homes["laptop"].folder), USER.pw_uid)


@event("the laptop has reached the server")
def wait_for_server(friends):
    lab.wait_for(lambda: "in sync with" in friends.homes["laptop"].run("status", "--details", check=False), "the server")


@event("the server finds the new laptop")
def find_laptop(friends):
    """All homes use the same local address, so the laptop gets another address first."""
    laptop, server = friends.homes["laptop"], friends.homes["server"]
    moved = re.sub(r"\d+$", "77", local_address(laptop))
    gateway = re.search(r" via (\S+)", laptop.execute("ip", "route", "get", "192.0.2.1").stdout)[1]
    move = f"ip -4 address flush dev eth0; ip address add {moved}/24 dev eth0; ip route add default via {gateway}"
    laptop.execute("sh", "-ec", move, user="root")

    friends.wait_for_seal(lambda: moved in server.run("resolve", "laptop.mylab", check=False), "the new laptop's address")


class OwnMachines(lab.Test):
    def test_the_page_works(self):
        reader = Reader()
        for machine in ("laptop", "server"):
            reader.friends.install(machine)
        reader.follow(OWN_MACHINES)


lab.main()
