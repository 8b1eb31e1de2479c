"""What the pages about sites, services, https, music and agents take for granted."""

import wave

import lab
from friends import PERSON, event


@event(f"({PERSON}) has a club of her own")
def found_alone(friends, name):
    """She is the only member, so her proposals need no other vote."""
    friends.install(name)
    friends.run(name, f"djdns found ourclub --alone --name {name}")
    lab.wait_for(lambda: friends.homes[name].curl("http://djdns.localhost:8055/").status == 200, "the daemon")


@event(f"({PERSON}) has a site")
def publish_site(friends, name):
    friends.run(name, "mkdir public; echo '<h1>Our club</h1>' > public/index.html; djdns site publish public www.ourclub")


@event(f"({PERSON}) has a certificate")
def make_certificate(friends, name):
    friends.run(name, "openssl req -x509 -newkey ed25519 -nodes -subj /CN=nas -keyout key.pem -out cert.pem")


@event(f"({PERSON}) shares a database")
def share_database(friends, name):
    friends.run(name, "djdns share 5433 --at db.ourclub --no-check")


@event(f"({PERSON}) has an album")
def write_album(friends, name):
    folder = friends.homes[name].folder / "Music/Concert"
    folder.mkdir(parents=True)
    for number, title in enumerate(("Overture", "Applause"), start=1):
        with wave.open(str(folder / f"0{number} - {title}.wav"), "wb") as track:
            track.setnchannels(1)
            track.setsampwidth(1)
            track.setframerate(8000)
            track.writeframes(bytes([number]) * 8000)
