"""The communities of the guide's page about a hierarchy, and the events between their commands."""

import lab
from friends import PERSON, event

MEMBERS = {".": ("ann", "ben"), "ct": ("cleo", "dan"), "ff.ct": ("eve", "fay"), "mesh": ("max",)}
HOSTS = [name for names in MEMBERS.values() for name in names]


def large_zone(page):
    """A zone that is too large for the parent's hosts to keep."""
    return "".join(f'n{n}.{page}. 900 TXT "name number {n}, which its community has described at some length"\n' for n in range(4000))


@event(r'the founding of "(\S+)" ends')
def end_founding(friends, page):
    founder = friends.terminals[MEMBERS[page][0]]
    assert founder.wait() == 0, str(founder)

    def has_equal_votes(name):
        roster = friends.homes[name].json("page", "show", page)["roster"]
        return [(seat["power"], bool(seat["node"])) for seat in roster] == [(1, True)] * 2

    friends.wait_for_seal(lambda: all(map(has_equal_votes, MEMBERS[page])), f"equal votes in {page}")


@event(rf'({PERSON}) has (\d) requests? for "(\S+)"')
def wait_for_requests(friends, name, count, page):
    lab.wait_for(lambda: len(friends.homes[name].json("requests", page)["petitions"]) == int(count), f"the requests at {name}'s")


@event(rf'({PERSON}) has a proposal for "(\S+)"')
def wait_for_proposal(friends, name, page):
    lab.wait_for(lambda: f"djdns vote {page} " in friends.homes[name].run("inbox"), f"the proposal at {name}'s")


@event(f"({PERSON}) makes djdns the nameserver")
def enable_nameserver(friends, name):
    friends.run(name, 'sudo setcap cap_net_bind_service=+ep "$(command -v djdns)"')
    friends.restart(name)
    friends.run(name, 'sudo "$(command -v djdns)" system enable')
