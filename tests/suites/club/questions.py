"""Answers the questions of a command on a terminal."""

import os
import pty
import select

import lab


class Terminal:
    """A djdns command at which a person sits."""

    def __init__(self, home, *words):
        self.screen, inside = pty.openpty()
        self.process = home.spawn("djdns", *words, stdin=inside, stdout=inside, stderr=inside, env={"PAGER": "cat"})
        os.close(inside)
        self.output = b""

    def read(self):
        """The output so far, with single spaces."""
        try:
            while select.select([self.screen], [], [], 0)[0]:
                self.output += os.read(self.screen, 4096)
        except OSError:
            pass  # The command has ended.
        return " ".join(self.output.decode(errors="replace").split())

    def answer(self, question, reply):
        try:
            lab.wait_for(lambda: question in self.read(), question)
        except AssertionError as error:
            raise AssertionError(self.read()) from error
        os.write(self.screen, reply.encode() + b"\n")

    def end(self):
        lab.wait_for(lambda: self.read() is not None and self.process.poll() is not None, "the end of the command")
        assert self.process.returncode == 0, self.read()
        return self.read()
