"""What the tests of admissions and removals share."""

import json
import subprocess

import lab


def says(home, *words, **options):
    outcome = home.execute("djdns", *words, check=False, **options)
    return " ".join((outcome.stdout + outcome.stderr).split())


def roster(home, club):
    """Reads the members without finishing an admission."""
    outcome = home.execute("djdns", "page", "show", club, "--json", check=False)
    return json.loads(outcome.stdout)["roster"] if outcome.returncode == 0 else []


def wait_for_members(home, club, count):
    lab.wait_for(lambda: len(roster(home, club)) == count, f"{count} members at {home.name}'s", pause=0.5)


def has_all_machines(home, club):
    return all(seat["node"] for seat in roster(home, club))


def found(home, club, *names):
    """A club whose members all have their keys on one machine. Returns the invitation."""
    participants = []
    for name in names:
        home.run("key", "new", name, check=False)
        participants += ["--participant", name]
    page = home.run("page", "create", club, *participants, "--param", "seal_interval=1", "-q")
    home.run("page", "join", club, page, "--replace")
    for name in names:
        home.run("host", club, "--as", name)
    return home.run("page", "invite", club)


def watch(test, home):
    watcher = home.spawn("djdns", "watch", "--no-desktop", stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    test.addCleanup(watcher.wait)
    test.addCleanup(watcher.terminate)
