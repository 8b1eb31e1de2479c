"""The events of the reference pages about sealing, successors, hierarchies and histories."""

import shutil

import lab
from friends import ANSWERS, PEOPLE, PERSON, USER, event

DAY = 86_400

ANSWERS[r"(?:Go on without them|Switch to the new page|Rename the page)\? \[y/N\]"] = "y"


def set_clocks_ahead(friends, seconds):
    friends.ahead += seconds
    friends.clock.write_text(str(friends.ahead))


@event(f"({PEOPLE}) found a club")
def found_club(friends, names):
    founder, *others = names.split()
    for name in names.split():
        friends.home(name).start()

    friends.start(founder, f"djdns found ourclub --friends {len(others)} --name {founder}")
    for name in others:
        friends.start(name, f"djdns join {friends.invitation()} --name {name}")
    friends.end_founding()


@event(f"({PERSON}) closes the laptop")
def close_laptop(friends, name):
    friends.homes.pop(name).stop()


@event("ann's new name is served")
def serve_name(friends):
    friends.run("ann", "djdns set www.ourclub 192.0.2.80")
    friends.approve("ben")
    set_clocks_ahead(friends, 120)


@event(f"({PERSON}) has been gone for a month")
def vanish(friends, name):
    close_laptop(friends, name)
    set_clocks_ahead(friends, 31 * DAY)
    for home in friends.homes.values():
        home.run("clock", "confirm")


@event(f"({PERSON}) hears of the successor")
def wait_for_successor(friends, name):
    home = friends.homes[name]
    lab.wait_for(lambda: "It leaves out" in home.run("page", "successors", "ourclub", check=False), f"the successor at {name}'s")


@event("the successor has a seal")
def wait_for_first_seal(friends):
    def has_seal():
        return all(report["height"] for report in friends.reports("page", "show", "ourclub"))

    friends.wait_for_seal(has_seal, "the first seal")


@event("max's page has forked")
def fork_page(friends):
    """A data directory and its copy each make another change final. The other friends have no part in this."""
    friends.homes.clear()
    home = friends.home("max")
    original, copy = home.folder / ".local/share/djdns", home.folder / "copy"
    home.run("key", "new", "max")
    page = home.run("page", "create", "mylab", "--participant", "max", "--quiet")
    home.run("page", "join", "mylab", page)
    set_clocks_ahead(friends, 120)
    home.run("host", "mylab")

    home.execute("cp", "-a", original, copy)
    home.run("--data-dir", copy, "machines", "--old-machine", "gone")
    set_clocks_ahead(friends, 120)
    home.run("set", "nas.mylab", "192.0.2.20")
    home.run("--data-dir", copy, "set", "nas.mylab", "192.0.2.21")
    home.run("--data-dir", copy, "page", "export", "mylab", "--format", "bundle", "-o", "copy.bundle")
    home.run("page", "carry", "copy.bundle", check=False)


@event("max has a club and a choir")
def found_two_pages(friends):
    home = friends.home("max")
    home.start()
    home.run("found", "ourclub", "--alone", "--name", "max")
    home.run("found", "choir.ourclub", "--alone", "--name", "max")


@event(r'zoe gets "(\S+)" from max')
def pass_file_on(friends, file):
    shutil.chown(shutil.copy(friends.homes["max"].folder / file, friends.home("zoe").folder), USER.pw_uid)


@event("ann's club has its first seal")
def found_alone(friends):
    home = friends.home("ann")
    home.start()
    home.run("found", "ourclub", "--alone", "--name", "ann")
    wait_for_first_seal(friends)


@event("zoe reads the club")
def follow_club(friends):
    friends.home("zoe").start()
    friends.run("ann", "djdns page invite ourclub")
    friends.run("zoe", f"djdns join {friends.invitation()} --only-follow")
