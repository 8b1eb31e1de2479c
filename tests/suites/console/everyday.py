"""Finds what an everyday view must not show: keys, hashes, record syntax, raw power, trailing dots and the protocol's words."""

import re

# An invitation, a key that a person has to compare, the id of a site's version, and a choice in the list of record types.
ALLOWED = re.compile(r"DJDNS:\S+( VIA:\S+)?( SEAL:\S+)?|[Kk]ey begins with z6Mk\w+|^version [0-9a-f]{8}$|^CNAME$")
JARGON = re.compile("|".join((
    r"z6Mk|did:key",
    r"\b[0-9a-f]{8,}\b",
    r"\b(CNAME|SITE|SERVICE|TRACK|ALBUM|\w+_bp)\b",
    r"\bpower\b|\b\d{6,}\b",
    # The dot of a name, as opposed to the full stop of a sentence.
    r"ourclub\.([.,:;)']| [a-z(])|^\S*ourclub\.$",
    r"(?i:\b(participants?|nodes?|seal(s|ed)?|petitions?|ballots?|entr(y|ies)|operations?)\b)",
)))


def jargon(person):
    """The visible lines that have any of it. Closed folds are not visible."""
    return [line for line in person.text.splitlines() if JARGON.search(ALLOWED.sub("", line))]
