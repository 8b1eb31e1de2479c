"""Checks that a program accepts the released commands and options in commands.txt.

    python3 commands.py PROGRAM            fails if the program refuses any
    python3 commands.py PROGRAM --record   adds all that the program's help or the manual shows, for a release
"""

import pathlib
import re
import subprocess
import sys

RELEASED = pathlib.Path(__file__).resolve().with_name("commands.txt")
# The manual shows these commands, and the help does not list them.
ONLY_IN_THE_MANUAL = ["page invite"]
program = sys.argv[1]


def run(*words):
    return subprocess.run([program, *words], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60)


def walk(path, found):
    # `--help` has only the first screen.
    text = (not path and run("commands").stdout) or run(*path, "--help").stdout
    options = re.findall(r"^ {2,6}(?:(-\w), )?(--[a-z][a-z0-9-]*)", text, re.M)
    found.update(" ".join([*path, option]) for pair in options for option in pair if option)
    # Commands stand under several headings.
    blocks = re.findall(r"^(?!Arguments:|.*[Oo]ptions:)[A-Z].*:\n((?: .*\n)+)", text, re.M)
    for command in re.findall(r"^ {2}([a-z][a-z0-9-]*)(?: {2}|$)", "".join(blocks), re.M):
        if command != "help":
            found.add(" ".join([*path, command]))
            walk([*path, command], found)
    return found


def is_command(line):
    return not line.split()[-1].startswith("-")


def is_taken(line):
    # In `people prune --help`, a command that is gone would pass as the name of a page.
    if is_command(line):
        return run("help", *line.split()).returncode == 0
    error = run(*line.split(), "--help").stderr
    return not re.search(r"unexpected argument|unrecognized subcommand", error)


released = set(RELEASED.read_text().splitlines())

if sys.argv[2:] == ["--record"]:
    present = walk([], set(ONLY_IN_THE_MANUAL))
    for command in ONLY_IN_THE_MANUAL:
        walk(command.split(), present)
    RELEASED.write_text("".join(f"{line}\n" for line in sorted(released | present)))
    sys.exit()

refused = [line for line in sorted(released) if not is_taken(line)]
print(*refused, f"{len(refused)} of {len(released)} released commands and options are refused", sep="\n")
sys.exit(bool(refused))
