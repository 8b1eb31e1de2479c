"""The story of story.py on a server whose dnsmasq answers the whole household, as a Pi-hole does."""

import household
from story import Story


class Dnsmasq(Story, household.Test):
    units = ("dnsmasq",)
    nameserver = household.SERVER


class DnsmasqAndResolved(Dnsmasq):
    resolved = True


household.main()
