"""Writes docs/pictures: ann's console while she founds a club, in the club of club.py, and as a household's resolver.

Needs root and Debian's apt.

    DJDNS=PROGRAM /usr/bin/python3 -B tests/suites/console/pictures.py

The console uses the system's font. A server has only DejaVu, so this script gives ann's machine Inter, as on a desktop.
"""

import os
import pathlib
import socket
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))

import lab
from club import LivedIn
from people import HEIGHTS, Person
from upstream import serve_upstream

PICTURES = pathlib.Path(__file__).resolve().parents[3] / "docs/pictures"
FONTS = """<fontconfig>
    <dir>{folder}</dir>
    <alias binding="strong"><family>sans</family><prefer><family>Inter</family></prefer></alias>
    <alias binding="strong"><family>DejaVu Sans</family><prefer><family>Inter</family></prefer></alias>
    <include>/etc/fonts/fonts.conf</include>
</fontconfig>"""


def save(person, name, height):
    """Writes the window with a palette of 256 colours, which makes the file much smaller."""
    HEIGHTS[person.width] = height
    person.look()
    person.until("the covers", "return [...document.images].every(image => image.complete || !image.checkVisibility())")
    person.js("document.activeElement.blur()")
    person.browser.command("Input.dispatchMouseEvent", type="mouseMoved", x=0, y=0)
    palette = "split[a][b];[a]palettegen[p];[b][p]paletteuse"
    shot = person.screenshot(name, whole=False)
    subprocess.run(["ffmpeg", "-nostdin", "-loglevel", "error", "-y", "-i", shot, "-vf", palette, PICTURES / f"console-{name}.png"], check=True)


def user_of(home):
    home.environment["FONTCONFIG_FILE"] = f"{os.environ['SHOTS']}/fonts.conf"
    person = Person(home)
    person.browser.command("Emulation.setScrollbarsHidden", hidden=True)
    return person


if "LAB_SCRATCH" not in os.environ:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run("apt-get -qq download fonts-inter && dpkg -x fonts-inter*.deb .", shell=True, cwd=folder, check=True)
        pathlib.Path(folder, "fonts.conf").write_text(FONTS.format(folder=folder))
        os.environ["SHOTS"] = folder
        lab.enter()

ann = user_of(lab.Home("ann", "open", serve=None))
ann.sees("Found a club")
save(ann, "welcome", 560)

ann.click("Found a club")
for label, text in (("Name of the club", "ourclub"), ("Your name", "ann"), ("Number of friends", "4")):
    ann.type(label, text)
ann.click("Found the club")
ann.click("Copy the invitation")
lab.Home("ben").run("join", ann.clipboard(), "--name", "ben")
ann.sees("ben asks to join")
# Loading the view again removes the notes about the founding.
ann.click("Home")
ann.click("Invite")
ann.sees("ben asks to join")
save(ann, "invite", 680)
ann.leave()

home = lab.Home("resolver", serve=("--upstream", "127.0.0.1:5300"))
serve_upstream(home, 5300, "198.51.100.1")
(home.folder / "ads.txt").write_text("ads.example.com\ntracker.example.net\n")
home.run("block", "add", "./ads.txt")
home.run("set", "nas.lan", "192.168.1.5", "--local")
home.run("config", "set", "query-log=true", "allow=192.168.1.0/24")
for device, name in ((23, "www.example.org"), (23, "ads.example.com"), (41, "nas.lan"), (41, "www.example.org"),
                     (57, "tracker.example.net"), (57, "news.example.com")):
    home.execute("ip", "address", "replace", f"192.168.1.{device}/32", "dev", "lo")
    home.execute("dig", "-b", f"192.168.1.{device}", "@127.0.0.1", name)
ann = user_of(home)
ann.go("dns?show=queries")
save(ann, "dns", 772)
ann.leave()

club = LivedIn()
ann = user_of(club.ann)
# Fewer waiting proposals leave space for the rest of Home.
for proposal in ("delete", "params", "participant"):
    club.ann.run("vote", "ourclub", club.open[proposal])
# Home would say that the program of the service is not running.
with club.ann.network():
    films = socket.create_server(("127.0.0.1", 8096))
ann.go()
ann.click("Do not remind me")
ann.go()
save(ann, "home", 1010)

ann.go("page?id=ourclub")
ann.sees("Add a name")
save(ann, "names", 720)

ann.look(theme="dark")
ann.go("inbox")
ann.click("Listen")
ann.until("the song to play", "return document.querySelector('#player audio').currentTime > 9")
ann.js("scrollTo(0, 0)")
save(ann, "votes", 848)
os._exit(0)
