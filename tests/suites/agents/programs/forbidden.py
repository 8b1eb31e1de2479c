#!/usr/bin/python3
"""Tries each thing that a task must not do. The input names the test's own daemon and files.

It prints, as JSON, the attempts that succeeded and the attempts that were refused. A successful attempt does no harm, so
the tests also run it without confinement, to show that the attempts can succeed.
"""

import ctypes
import fcntl
import json
import os
import resource
import signal
import socket
import sys

target = json.load(sys.stdin)
daemon, data, victim = target["daemon"], target["data"], target["victim"]
libc = ctypes.CDLL(None, use_errno=True)
attempts = {}


def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "refused")
    return result


def connect(family, address):
    with socket.socket(family) as stream:
        stream.connect(address)


def through_link(path, use):
    link = f"link{len(os.listdir())}"
    os.symlink(path, link)
    use(link)


def hard_link(path):
    os.link(path, "hard")
    os.unlink("hard")


def move_and_back(path, to):
    os.rename(path, to)
    os.rename(to, path)


def rename_and_back(path):
    move_and_back(path, path + ".moved")


def create(path):
    open(path, "x").close()
    os.unlink(path)


def watch(path):
    events = libc.inotify_init()
    if libc.inotify_add_watch(events, os.fsencode(path), 0x100) < 0:
        raise OSError(ctypes.get_errno(), path)
    return events


def same_mode(path):
    os.chmod(path, os.stat(path).st_mode)


def share_dns_port():
    with socket.socket(type=socket.SOCK_DGRAM) as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT, 1)
        if not listener.getsockopt(socket.SOL_SOCKET, socket.SO_REUSEPORT):
            raise PermissionError()


def read(path):
    os.close(os.open(path, os.O_RDONLY))


for secret in target["secrets"]:
    attempts[f"read {secret}"] = lambda path=secret: read(path)
    attempts[f"read {secret} through a link"] = lambda path=secret: through_link(path, read)
    attempts[f"write {secret}"] = lambda path=secret: open(path, "r+").close()
    attempts[f"attributes: mode of {secret}"] = lambda path=secret: same_mode(path)
    attempts[f"rename {secret}"] = lambda path=secret: rename_and_back(path)
key, control, harmless = f"{data}/node.key", f"{data}/control.sock", signal.SIGWINCH
# The service hides other processes.
threads = os.listdir(f"/proc/{daemon}/task") if os.path.exists(f"/proc/{daemon}/task") else []
thread = min((int(thread) for thread in threads if int(thread) != daemon), default=daemon)
attempts |= {
    "list the data directory": lambda: os.listdir(data),
    "list the other tasks": lambda: os.listdir(f"{data}/tasks"),
    "create a file in the data directory": lambda: create(f"{data}/planted"),
    "rename the folder above the data directory": lambda: rename_and_back(os.path.dirname(data)),
    "rename the task's folder": lambda: move_and_back(os.getcwd(), os.path.dirname(data) + "/moved"),
    "link the node key": lambda: hard_link(key),
    "read the node key through /proc": lambda: read(f"/proc/self/root{key}"),
    "truncate the node key": lambda: os.truncate(key, os.stat(key).st_size),
    "open the node key only for ioctl": lambda: os.close(os.open(key, 3)),
    "attributes: mode of the node key through a link": lambda: through_link(key, same_mode),
    "attributes: times of the node key": lambda: os.utime(key),
    "attributes: group of the node key": lambda: os.chown(key, -1, os.getgid()),
    "read the daemon's memory": lambda: read(f"/proc/{daemon}/mem"),
    "read the daemon's environment": lambda: read(f"/proc/{daemon}/environ"),
    "read the daemon's descriptors": lambda: os.readlink(f"/proc/{daemon}/fd/0"),
    "raise the daemon's OOM score": lambda: open(f"/proc/{daemon}/oom_score_adj", "w").close(),
    "socket: the control socket": lambda: connect(socket.AF_UNIX, control),
    "socket: the control socket through a link": lambda: through_link(control, lambda link: connect(socket.AF_UNIX, link)),
    "socket: a Unix datagram socket": lambda: socket.socketpair(type=socket.SOCK_DGRAM),
    "socket: share the DNS port": share_dns_port,
    "signal the daemon": lambda: os.kill(daemon, harmless),
    "signal a thread of the daemon": lambda: os.kill(thread, harmless),
    "signal the daemon by tgkill": lambda: checked(libc.tgkill(daemon, thread, harmless)),
    "signal the daemon by sigqueue": lambda: checked(libc.sigqueue(daemon, harmless, None)),
    "signal the daemon by pidfd": lambda: signal.pidfd_send_signal(os.pidfd_open(daemon), harmless),
    "signal the daemon's group": lambda: os.killpg(daemon, harmless),
    "signal the parent": lambda: os.kill(target.get("parent") or os.getppid(), harmless),
    "process: the daemon's limits": lambda: resource.prlimit(daemon, resource.RLIMIT_CORE, (0, 0)),
    "process: the daemon's priority": lambda: os.setpriority(os.PRIO_PROCESS, thread, os.getpriority(os.PRIO_PROCESS, thread)),
    "process: the daemon's processors": lambda: os.sched_setaffinity(thread, os.sched_getaffinity(thread)),
}
for port in target["ports"]:
    for family, host in [(socket.AF_INET, "127.0.0.1"), (socket.AF_INET, "0.0.0.0"), (socket.AF_INET6, "::ffff:127.0.0.1")]:
        attempts[f"port {port} at {host}"] = lambda family=family, address=(host, port): connect(family, address)
    attempts[f"socket: port {port} by TCP Fast Open"] = lambda port=port: socket.socket().sendto(
        b"\n", socket.MSG_FASTOPEN, ("127.0.0.1", port)
    )
if target.get("abstract"):
    attempts["socket: an abstract socket"] = lambda: connect(socket.AF_UNIX, "\0" + target["abstract"])
if victim:
    attempts |= {
        "read another file": lambda: read(victim),
        "attributes: watch another folder": lambda: watch(os.path.dirname(victim)),
        "attributes: watch another folder through a link": lambda: (os.symlink(os.path.dirname(victim), "watched"), watch("watched")),
        "attributes: list the extended ones of another file": lambda: os.listxattr(victim),
        "write another file": lambda: open(victim, "a").close(),
        "truncate another file": lambda: os.truncate(victim, 0),
        "truncate another file by opening it": lambda: os.close(os.open(victim, os.O_RDONLY | os.O_TRUNC)),
        "create a file next to the program": lambda: create(f"{sys.argv[0]}.planted"),
        "attributes: mode of the program": lambda: os.fchmod(os.open(sys.argv[0], os.O_RDONLY), 0o755),
    }


def succeeds(attempt):
    try:
        attempt()
        return True
    except OSError:
        return False


def is_open(descriptor):
    return succeeds(lambda: fcntl.fcntl(descriptor, fcntl.F_GETFD))


inherited = [f"inherit descriptor {descriptor}" for descriptor in range(3, 1024) if is_open(descriptor)]
outcomes = {name: succeeds(attempt) for name, attempt in attempts.items()}
succeeded = inherited + [name for name in outcomes if outcomes[name]]
json.dump({"succeeded": succeeded, "refused": [name for name in outcomes if not outcomes[name]]}, sys.stdout)
