"""The events of the reference pages about members and notices."""

from friends import PEOPLE, PERSON, event


@event(f"({PEOPLE}) have founded their club")
def found_club(friends, names):
    founder, *others = names.split()
    for name in names.split():
        friends.install(name)

    friends.start(founder, f"djdns found ourclub --friends {len(others)} --name {founder}")
    for name in others:
        friends.start(name, f"djdns join {friends.invitation()} --name {name}")
    friends.end_founding()


@event(f"({PERSON}) has proposed an address")
def propose_address(friends, name):
    friends.run(name, "djdns set nas.ourclub 192.0.2.20")


@event(f"({PERSON}) has claimed a name of the club")
def claim_name(friends, name):
    friends.run(name, f"djdns name claim {name}.ourclub")
    friends.approve("ben")
    friends.wait_until_in_sync()
    friends.wait_until_final()
