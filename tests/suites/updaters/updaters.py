"""What the tests of updates share: secrets as `djdns name secret` prints them, and a DNS client."""

import pathlib
import re

import dns.message
import dns.query
import dns.rcode
import dns.tsig
import dns.update
import lab

LOCALHOST = "127.0.0.1"


class Secret:
    """A new secret of a home. Everything is taken from the text that a user sees."""

    def __init__(self, home, name, *options):
        self.home, self.text = home, home.run("name", "secret", name, *options) + "\n"
        self.id = re.search(r"^  id +(\S+)$", self.text, re.M)[1]
        self.password = re.search(r"^  secret +(\S+)$", self.text, re.M)[1]
        self.zone = re.search(r"^zone (\S+)$", self.text, re.M)[1]
        self.key = dns.tsig.Key(self.id, self.password)

    def lines(self, heading):
        """The lines below the heading that begins with these words."""
        return re.search(rf"^# {heading}.*\n((?:.+\n)+)", self.text, re.M)[1]

    def message(self, zone=None):
        """An empty UPDATE message, which is signed when it is sent."""
        return dns.update.UpdateMessage(zone or self.zone, keyring=self.key)

    def send(self, message):
        """The name of the response code. `reason` is then the text of the extended error."""
        with self.home.network():
            response = dns.query.tcp(message, LOCALHOST, timeout=lab.PATIENCE)
        self.reason = " ".join(option.to_text() for option in response.options)
        return dns.rcode.to_text(response.rcode())

    def nsupdate(self, *commands, zone=None):
        """Runs the printed nsupdate lines with other commands. Returns NOERROR, or nsupdate's word for the failure."""
        script = re.sub(r"(?:^update .*\n)+", lambda _: "".join(f"{line}\n" for line in commands), self.lines("nsupdate"), flags=re.M)
        script = script.replace(f"zone {self.zone}", f"zone {zone or self.zone}")
        done = self.home.execute("sh", input=script, check=False)
        failure = re.search(r"update failed: (\S+)", done.stdout + done.stderr)
        assert failure or (done.returncode, done.stderr) == (0, ""), done
        return failure[1] if failure else "NOERROR"

    def dyndns(self, query, *arguments):
        """The response to a dyndns2 request on the default HTTP port."""
        return self.home.curl(f"http://{LOCALHOST}:8053/nic/update?{query}", "-g", "-u", f"{self.id}:{self.password}", *arguments)


def records(home, name, rtype):
    """The data that a home's daemon serves now, sorted."""
    with home.network():
        response = dns.query.tcp(dns.message.make_query(name, rtype), LOCALHOST, timeout=lab.PATIENCE)
    return sorted(record.to_text() for found in response.answer for record in found)


def data_dir(home):
    return pathlib.Path(home.json("status")["data_dir"])


def log_bytes(home, page):
    """The size of a page's log."""
    return (data_dir(home) / "pages" / home.json("page", "show", page)["page_id"] / "log").stat().st_size


def claim(name, owner, follower):
    """The owner founds the page above the name, and claims the name there. The follower follows that page."""
    lab.Club(name.partition(".")[2], owner).follow(follower)
    owner.run("name", "claim", name)
    lab.wait_for(lambda: records(follower, name, "SOA"), f"{name} at {follower.name}'s")
