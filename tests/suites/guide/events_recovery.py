"""The events of the reference pages about data and recovery."""

import re

from friends import ANSWERS, event

ANSWERS[r"Replace your key\? .*\[y/N\]"] = "y"


@event("max has an identity key")
def create_key(friends):
    friends.run("max", "djdns key new max")


@event("max loses the list of trusted pages")
def lose_anchors(friends):
    """A running daemon would write the file again from its memory."""
    friends.run("max", "djdns serve --stop; rm ~/djdns-data/anchors")


@event("ben has a club of his own and a backup")
def found_and_back_up(friends):
    friends.install("ben")
    friends.run("ben", "djdns found ourclub --alone --name ben")
    friends.run("ben", "djdns backup --keys djdns.backup")


@event("ben has a recovery code and an invitation")
def note_code_and_invite(friends):
    friends.start_daemon("ben")
    friends.run("ben", "djdns key code")
    ANSWERS["Your recovery code:"] = re.search(r"(?m)^(?:\w{5}-){11}\w{5}$", friends.terminals["ben"].text)[0]
    ANSWERS[r"gone for good\? .*\[y/N\]"] = "n"

    friends.run("ben", "djdns invite")


@event("ben's old computer is gone")
def lose_computer(friends):
    friends.wait_until_in_sync()
    friends.switch_off("ben")
