"""Two people found a page and seal changes. A node has `name`, `run(WORDS)` and `json(WORDS)`. This file runs on any system."""

import nodes

# The end of a founding and the next seal each wait for up to a minute.
PATIENCE = 180


def wait_for(condition, what):
    """Returns the first true result of `condition()`, or fails. It asks seldom, because an emulated command is expensive."""
    return nodes.wait_for(condition, what, PATIENCE, pause=0.5, pause_max=5)


def found(page, founder, friend):
    """Founds a page, admits the friend, and lets the friend's node host the page."""
    invitation = founder.json("found", page, "--friends", "1", "--name", founder.name)["invitation"]
    friend.run("join", invitation, "--name", friend.name)
    wait_for(lambda: friend.name in founder.run("admit", page), f"{friend.name}'s request to join {page}")
    founder.run("admit", page, friend.name)
    # `host` approves the end of the founding only if that proposal has arrived.
    is_closing = lambda row: row["state"] == "open" and row["change"].startswith("set the power of ")
    wait_for(lambda: any(map(is_closing, friend.json("proposals", page)["operations"])), f"the last proposal of {page}'s founding")
    friend.run("host", page)


def wait_until_equal(page, *members):
    """Waits for the end of the founding, after which no node can seal alone."""
    for node in members:
        def ended():
            shown = node.json("page", "show", page)
            return len({seat["power"] for seat in shown["roster"]}) == 1 and shown["hosted"] == shown["total_power"] and shown

        shown = wait_for(ended, f"the end of the founding of {page} at {node.name}'s")
        assert 0 < shown["own_seats"] < shown["quorum"], shown


def state(page, node, proposal):
    """The state of a proposal at a node, or None if it has not arrived."""
    return next((row["state"] for row in node.json("proposals", page, "--all")["operations"] if row["id"] == proposal), None)


def approve(page, voter, proposal):
    """Votes for a proposal or a batch, once it has arrived."""
    wait_for(lambda: proposal[:8] in voter.run("proposals", page), f"the proposal at {voter.name}'s")
    voter.run("vote", page, proposal)


def change(page, proposer, voter, *words):
    """One person proposes a change (`nodes.change_command`), and the other approves. Returns the proposal's id."""
    proposal = proposer.json(*nodes.change_command(page, *words))["id"]
    approve(page, voter, proposal)
    return proposal


def wait_until_sealed(page, proposal, *members):
    for node in members:
        wait_for(lambda: state(page, node, proposal) == "sealed", f"the seal of {page} at {node.name}'s")
    wait_for(lambda: len({node.json("page", "show", page)["seal"] for node in members}) == 1, f"the same seal of {page} everywhere")
