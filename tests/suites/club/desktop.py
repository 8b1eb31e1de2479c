"""A desktop that shows notices."""

import json
import subprocess

import lab


class Desktop:
    """dunst on a screen and a session bus of its own. Later commands of the home find it."""

    def __init__(self, home):
        self.home, quiet = home, {"stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
        screen = home.spawn("Xvfb", "-displayfd", "1", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        bus = home.spawn("dbus-daemon", "--session", "--print-address", f"--address=unix:path={home.folder}/bus",
                         stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        home.environment.update(DISPLAY=":" + screen.stdout.readline().strip(), DBUS_SESSION_BUS_ADDRESS=bus.stdout.readline().strip(),
                                LANG="C.UTF-8")
        (home.folder / "dunstrc").write_text("[global]\nmarkup = full\nhistory_length = 0\nstack_duplicates = false\n")
        home.spawn("dunst", "-config", "dunstrc", **quiet)
        has_owner = ["dbus-send", "--print-reply", "--dest=org.freedesktop.DBus", "/", "org.freedesktop.DBus.NameHasOwner",
                     "string:org.freedesktop.Notifications"]
        lab.wait_for(lambda: "true" in home.execute(*has_owner).stdout, "dunst")

    def texts(self):
        """The markup of each notice, oldest first."""
        self.home.execute("dunstctl", "close-all")
        history = json.loads(self.home.execute("dunstctl", "history").stdout)["data"][0]
        return [notice["body"]["data"] for notice in sorted(history, key=lambda notice: notice["id"]["data"])]
