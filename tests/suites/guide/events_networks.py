"""The events of the reference pages about readers, networks and updates."""

import re
import shutil

import lab
from friends import PERSON, USER, event


@event(f"({PERSON}) has a club that ({PERSON}) follows")
def follow_club(friends, member, reader):
    for name in (member, reader):
        friends.start_daemon(name)
    lab.Club("ourclub", friends.homes[member]).follow(friends.homes[reader])


@event(f"({PERSON}) knows the public address")
def set_public_address(friends, name):
    home = friends.homes[name]
    home.run("config", "set", "peers.public-address", home.ipv4)

    # A daemon signs at most one beacon a second.
    lab.wait_for(lambda: f"{home.ipv4}:31415" in home.json("beacon")["addresses"], "the public address in the beacon")


@event(f'({PERSON}) sends "(\\S+)" to ({PERSON})')
def send_file(friends, sender, file, recipient):
    shutil.chown(shutil.copy(friends.homes[sender].folder / file, friends.homes[recipient].folder), USER.pw_uid)


@event(f"({PERSON}) notes the secret")
def note_secret(friends, name):
    """Puts what `djdns name secret` has printed into the variables ID and SECRET."""
    printed = re.search(r"(?m)^  id +(\S+)\n  secret +(\S+)$", friends.terminals[name].text)
    friends.homes[name].environment.update(ID=printed[1], SECRET=printed[2])
