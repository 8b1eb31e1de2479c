"""Runs the commands of released programs against a daemon of the program under test.

Each test of a problem that a released version does not know calls `check`.
"""

import json
import unittest

from members import RELEASED, VERSION_0_7

PROGRAMS = [program for program in (RELEASED, VERSION_0_7) if program]
needs_released_clients = unittest.skipUnless(PROGRAMS, "neither DJDNS_RELEASED nor DJDNS_0_7 names a program")


def commands(page):
    return [
        ["status"],
        ["status", "--check"],
        ["peers"],
        ["inbox"],
        ["page", "list"],
        ["page", "show", page],
        ["proposals", page],
        ["explain", f"www.{page}"],
        ["resolve", f"www.{page}"],
    ]


def check(machine, page, problem, **options):
    """Each command ends as with the program under test, and `status` has the words `problem`. The options go to `execute`."""

    def run(program, *words):
        return machine.execute(program, *words, check=False, env=getattr(machine, "clock", None), **options)

    for words in commands(page):
        for output in ([], ["--json"]):
            expected = run("djdns", *words, *output)
            for program in PROGRAMS:
                done = run(program, *words, *output)
                assert done.returncode == expected.returncode, f"{program} {words + output} ends with {done.returncode}:\n{done.stderr}"
                assert bool(done.stdout) == bool(expected.stdout), f"{program} {words + output} prints:\n{done.stdout}{done.stderr}"

    for program in PROGRAMS:
        shown = run(program, "status")
        assert problem in " ".join(shown.stdout.split()), f"{program} shows:\n{shown.stdout}{shown.stderr}"
        assert problem in json.dumps(json.loads(run(program, "status", "--json").stdout)), f"the JSON of {program} lacks the problem"
