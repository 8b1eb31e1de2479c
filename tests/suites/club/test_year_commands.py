"""The year of year.py, by commands. TRANSCRIPT=1 prints each command with its output."""

import os
import re
import shutil

import lab
from laptops import CLUB
from year import story


def say(home, *words, **options):
    """All that a command prints, except the id that it prints for scripts."""
    done = home.execute("djdns", *words, **options)
    if os.environ.get("TRANSCRIPT"):
        print(f"{home.name}$ djdns {' '.join(map(str, words))[:100]}\n{done.stderr}{done.stdout}", flush=True)
    return done.stderr + re.sub(r"(?m)^[0-9a-f]{64}\n", "", done.stdout)


class Commands:
    def recovery_code(self, home):
        return home.run("key", "code")

    def publish(self, home, folder):
        say(home, "site", "publish", folder, "www.ourclub")

    def share(self, home, port, name):
        say(home, "share", port, "--at", f"{name}.ourclub")

    def propose_name(self, home, name, address):
        say(home, "set", "--page", CLUB, name, "A", address)

    def what_waits(self, home):
        return say(home, check=False)

    def approve(self, home, subject):
        text = say(home, "inbox")
        (command,) = re.findall(r"approve: djdns (vote \w+ \w+)", text)
        return text + say(home, *command.split())

    def why(self, home, name):
        # The proof follows the sentences.
        return say(home, "explain", name).partition(f"{name}.:")[0]

    def overview(self, home):
        return say(home, "status", check=False) + say(home, "people") + say(home, "site", "list")

    def history(self, home):
        return say(home, "page", "history", CLUB)

    def undo(self, home):
        return say(home, "undo", "--yes")

    def invite(self, home):
        return home.run("invite")

    def join(self, home, line, name):
        say(home, "join", line, "--name", name)

    def finish_joining(self, home):
        say(home, "people")

    def admit(self, home, name):
        say(home, "admit", CLUB, name)

    def leave(self, home):
        say(home, "people", "leave")

    def propose_again(self, home):
        say(home, "retry")

    def uninstall(self, home):
        # The other laptops still need their program.
        program = shutil.copy(lab.DJDNS, home.folder / "djdns")
        home.execute(program, "uninstall", "--yes", "--delete-data")
        assert not os.path.exists(program)

    def get_site(self, home, name):
        say(home, "site", "get", name, "saved")
        return {path.name: path.read_bytes() for path in (home.folder / "saved").iterdir()}

    def recover(self, home, line, name, code, is_old_gone):
        say(home, "join", line, "--recover", *["--old-machine-gone"] * is_old_gone, input=code)

    def ask_for_new_key(self, home, line, name):
        say(home, "join", line, "--name", name, "--lost-key")

    def replace_key(self, home, name):
        return say(home, "inbox") + say(home, "admit", CLUB, name, "--lost-key")

    def seal_on(self, home, node):
        say(home, "host", CLUB, "--node", node)


Year = story(Commands())
lab.main()
