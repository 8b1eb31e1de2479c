"""Measures what lost datagrams cost, and prints the times. A loss looks like a slow name, whose resends harm some upstreams."""

import contextlib

import lab
import origin
from origin import new_name
from stories import CONTROL, PUBLIC, UPSTREAM, Story

# For each kind of name: whether a send is lost, by its number and by the seconds since the first send.
LOSSES = {
    "one": lambda number, seconds: number <= 1,
    "three": lambda number, seconds: number <= 3,
    "second": lambda number, seconds: seconds < 1,
}


class PrivateUpstream(Story):
    address, is_busy = UPSTREAM, True

    @classmethod
    def prepare(cls):
        cls.upstream, cls.control = cls.lossy_mock(cls.address), cls.lossy_mock(CONTROL)
        cls.start_djdns(cls.address)

    @classmethod
    def lossy_mock(cls, address):
        def answer(query):
            name = origin.name_of(query)
            sends, is_lost = mock.arrivals_of(name), LOSSES.get(origin.parse(name)[0])
            return None if is_lost and is_lost(len(sends), sends[-1].at - sends[0].at) else origin.answer(query)

        mock = cls.mock(address, answer)
        return mock

    def measure(self, loss):
        self.warm_up()
        with self.other_traffic() if self.is_busy else contextlib.nullcontext():
            pair = self.pair(new_name(loss))
        sends = self.upstream.arrivals_of(pair.through.name)
        self.note(pair)
        self.notes.append(f"sent at {', '.join(f'{send.at - sends[0].at:.2f}' for send in sends)} s")
        return pair

    def test_the_first_send_is_lost(self):
        self.all_resolve(self.measure("one"))

    def test_three_sends_are_lost(self):
        # glibc sends only twice, so the twin sets no bar.
        self.assertIn(self.measure("three").through.records, [(origin.ADDRESS,), ()])

    def test_the_sends_of_the_first_second_are_lost(self):
        self.all_resolve(self.measure("second"))


class IdlePrivateUpstream(PrivateUpstream):
    is_busy = False


class PublicUpstream(PrivateUpstream):
    address = PUBLIC


lab.main()
