"""The events of docs/reference/dnssec.md."""

from friends import event


@event("ann has a club and an ssh server")
def prepare_ssh_server(friends):
    friends.install("ann")
    friends.run("ann", "djdns found ourclub --alone --name ann")
    friends.homes["ann"].execute("sh", "-ec", "mkdir -p /etc/ssh; rm -f /etc/ssh/ssh_host_*; ssh-keygen -A", user="root")
