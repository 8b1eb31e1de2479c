"""A home whose agents run the scripts that the tests send them."""

import json
import pathlib
import shutil
import subprocess

import lab

HERE = pathlib.Path(__file__).resolve().parent
USER = "www-data"


class Machine(lab.Home):
    """Its daemon runs as `user`, with one identity key. `environment` is added to the environment of djdns."""

    def __init__(self, name, user=USER, **environment):
        super().__init__(name, serve=None, user=user)
        self.environment |= environment
        self.data = self.folder / ".local/share/djdns"
        self.run("key", "new", name)
        self.start()

    def spawn(self, *command, **options):
        # The daemon's process group, which a task tries to signal, has no other member.
        return super().spawn(*command, start_new_session=True, **options)

    def write(self, path, text, mode=0o644):
        """Writes a file below the home directory as the user, and returns its whole path."""
        path = self.folder / path
        self.execute("install", "-D", "-m", f"{mode:o}", "/dev/null", path)
        path.write_text(text)
        return path

    def install(self, program, folder="agent"):
        return self.write(f"{folder}/{program}", (HERE / "programs" / program).read_text(), 0o755)

    def agent(self, name, program, *options):
        """Creates an agent with the capability `work`, and returns what the command says about it."""
        return self.execute("djdns", "agent", "new", name, "--capability", "work", "--run", program, *options).stderr

    def interpreter(self, name, interpreter, *options):
        """Creates an agent that runs its input as a script."""
        return self.agent(name, self.write(f"agent/{name}", f"#!/bin/sh\nexec {interpreter} input\n", 0o755), *options)

    def ask(self, agent, text, *options):
        """The result of a task, or the last line of the error."""
        done = self.execute("djdns", "agent", "ask", "work", "--to", agent, "--input", "-", *options, input=text, check=False)
        return done.stdout.strip() if done.returncode == 0 else done.stderr.strip().splitlines()[-1]

    def succeeds(self, agent, text):
        """The result of a task that has to succeed. A failure shows the program's errors."""
        done = self.execute("djdns", "agent", "ask", "work", "--to", agent, "--input", "-", input=text, check=False)
        assert done.returncode == 0, [task["words"] for task in self.json("agent", "tasks") if not task["is_given"]]
        return done.stdout.strip()

    def target(self, *secrets, victim=None, **more):
        """The input of forbidden.py."""
        secrets = [self.data / "node.key", self.data / "agents", self.folder / f".config/djdns/keys/{self.name}.key", *secrets]
        named = {"daemon": self.json("status")["daemon"], "data": self.data, "victim": victim, "ports": [8053, 8055]}
        return json.dumps({**named, "secrets": secrets, **more}, default=str)


def older_kernel(**variables):
    """The environment in which djdns sees an older kernel: see older_kernel.c."""
    library = pathlib.Path(lab.world().scratch) / "older_kernel.so"
    if not library.exists():
        subprocess.run([shutil.which("cc"), "-w", "-shared", "-fPIC", "-o", library, HERE / "older_kernel.c"], check=True)
    return {"LD_PRELOAD": str(library), **variables}
