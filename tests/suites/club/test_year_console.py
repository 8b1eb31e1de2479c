"""The year of year.py, in the console at 390 px. Each step is a new visit, as it would be after weeks."""

import contextlib
import os
import shutil
import zipfile

import lab
from laptops import CLUB
from people import Person
from year import story


@contextlib.contextmanager
def visit(home, path=None):
    person = Person(home, width=390)
    try:
        if path:
            person.go(path)
        yield person
        if os.environ.get("TRANSCRIPT"):
            print(f"==== {home.name}\n{person.text}", flush=True)
    finally:
        person.leave()


def club(tab):
    return f"page?id={CLUB}&show={tab}"


class Console:
    def recovery_code(self, home):
        with visit(home) as person:
            for button in ("Get the code", "Show the recovery code", "Copy the recovery code"):
                person.click(button)
            return person.clipboard()

    def publish(self, home, folder):
        with visit(home) as person:
            person.click("Add a site")
            person.drop(folder, ".drop")
            person.sees("1 file")
            person.click("Propose the site")
            person.sees("You proposed")

    def add(self, home, kind, fields):
        with visit(home, club("add")) as person:
            person.click(kind, selector=".kinds input")
            for label, text in fields.items():
                person.type(label, text)
            person.click("Propose the name")
            person.sees("You proposed")

    def share(self, home, port, name):
        self.add(home, "Service", {"Name": name, "Port": str(port)})

    def propose_name(self, home, name, address):
        self.add(home, "Address", {"Name": name, "IP address": address})

    def what_waits(self, home):
        with visit(home) as person:
            return person.text

    overview = what_waits

    def decide(self, home, button, subject):
        with visit(home) as person:
            person.click("Votes")
            person.sees(subject)
            # Earlier votes show a member's replaced key, because the name now belongs to the new key.
            text = person.text.partition("Your votes")[0]
            person.click(button, near=subject, selector="button")
            person.sees("You ")
            return text

    def approve(self, home, subject):
        return self.decide(home, "Approve", subject)

    def admit(self, home, name):
        self.decide(home, "Admit", name)

    def replace_key(self, home, name):
        return self.decide(home, "Replace the key", name)

    def why(self, home, name):
        with visit(home, f"why?name={name}") as person:
            return person.text

    def history(self, home):
        with visit(home, club("history")) as person:
            return person.text

    def undo(self, home):
        with visit(home) as person:
            person.click("Votes")
            person.click("Undo my latest proposal")
            person.sees("It is still open")
            text = person.text
            person.click("Take it back")
            person.sees("You took the proposal back")
            return text

    def invite(self, home):
        with visit(home, club("invite")) as person:
            person.click("Copy the invitation")
            return person.clipboard()

    @contextlib.contextmanager
    def joining(self, home, line, name):
        with visit(home) as person:
            person.click("Join a club")
            person.type("Invitation", line)
            person.type("Your name", name)
            person.click("Join", selector="button")
            yield person

    def join(self, home, line, name):
        with self.joining(home, line, name) as person:
            person.sees("Your request has arrived")

    def finish_joining(self, home):
        with visit(home):
            node = home.peers()["node"]
            lab.wait_for(lambda: node in (seat["node"] for seat in home.json("page", "show", CLUB)["roster"]), "the end of the joining")

    def recover(self, home, line, name, code, is_old_gone):
        with self.joining(home, line, name) as person:
            person.click("Yes, and I have my recovery code")
            person.type("Recovery code", code)
            person.click("Restore my membership")
            person.click("is gone for good" if is_old_gone else "No, I still use it", selector="button")
            person.sees("Welcome back to ourclub")

    def ask_for_new_key(self, home, line, name):
        with self.joining(home, line, name) as person:
            person.click("Yes, but I have no code")
            person.sees("You asked the other members to replace your lost key")

    def leave(self, home):
        with visit(home, club("people")) as person:
            person.click("Actions for you")
            person.click("Leave the club")
            person.click("Propose to leave")
            person.sees("You proposed to leave ourclub")

    def propose_again(self, home):
        with visit(home) as person:
            person.click("Propose it again")
            person.sees("You proposed")

    def uninstall(self, home):
        # The other laptops still need their program.
        program = shutil.copy(lab.DJDNS, home.folder / "djdns")
        home.environment["PATH"] = f"{home.folder}:{home.environment['PATH']}"
        with visit(home) as person:
            person.click("Remove djdns")
            person.click("Also delete my data", selector="label")
            person.click("Yes, remove djdns", selector="label")
            person.click("Remove djdns now")
            person.sees("djdns is removed")
        assert not os.path.exists(program)

    def get_site(self, home, name):
        downloads = home.folder / "downloads"
        with visit(home, f"why?name={name}") as person:
            person.browser.command("Page.setDownloadBehavior", behavior="allow", downloadPath=str(downloads))
            person.click("Versions")
            person.click("Download")
            (path,) = lab.wait_for(lambda: list(downloads.glob("*.zip")), "the download")
        with zipfile.ZipFile(path) as archive:
            return {os.path.basename(file): archive.read(file) for file in archive.namelist()}

    def seal_on(self, home, node):
        with visit(home, club("people")) as person:
            person.click("Actions for you")
            person.click("Your machines")
            person.click("Use an always-on machine")
            person.type("Key of the always-on machine", node)
            person.click("Let it make changes final")
            person.sees("will make changes of ourclub final for you")


Year = story(Console())
lab.main()
