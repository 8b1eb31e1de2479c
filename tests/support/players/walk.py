"""Walks the whole library with py-opensonic, the client library of Music Assistant. It parses responses into typed objects."""

import libopensonic

from library import digest


def pages(request):
    """All items of a list, requested seven at a time."""
    items = []
    while page := request(7, len(items)):
        items += page
    return items


def ids(items):
    return sorted(item.id for item in items)


def walk(machine):
    """Returns the rows of library.write."""
    host, port = machine.url.rsplit(":", 1)
    client = libopensonic.Connection(host, machine.user, machine.password, port=int(port))
    assert client.ping() and client.get_user(machine.user).stream_role
    assert "formPost" in [extension.name for extension in client.get_open_subsonic_extensions()]
    assert len(client.get_music_folders()) == 1 and not client.get_scan_status().scanning

    albums, songs, rows = {}, [], []
    for artist in (artist for index in client.get_artists().index for artist in index.artist):
        own = client.get_artist(artist.id).album
        assert len(own) == artist.album_count and ids(own) == ids(client.get_music_directory(artist.id).child)
        assert not client.get_artist_info2(artist.id).similar_artist and not client.get_top_songs(artist.name)
        albums |= {album.id: client.get_album(album.id) for album in own}
    for album in albums.values():
        client.get_album_info2(album.id)
        assert len(album.song) == album.song_count
        assert not album.cover_art or client.get_cover_art(album.cover_art).content.startswith(b"\xff\xd8")
        for song in album.song:
            assert client.get_song(song.id) == song and not client.get_lyrics_by_song_id(song.id)
            assert client.get_artist(song.artist_id).name == song.artists[0].name
            rows.append([album.name, [artist.name for artist in album.artists], album.year, song.disc_number, song.track, song.title,
                         [artist.name for artist in song.artists], [genre.name for genre in song.genres or []],
                         digest(client.stream(song.id).content)])
        songs += album.song

    for order in ("newest", "random", "alphabeticalByName", "alphabeticalByArtist"):
        assert ids(pages(lambda size, offset: client.get_album_list2(order, size, offset))) == sorted(albums), order
    assert ids(pages(lambda size, offset: client.search3("", 0, 0, 0, 0, size, offset).song)) == ids(songs)
    for genre in client.get_genres():
        found = pages(lambda size, offset: client.get_songs_by_genre(genre.value, size, offset))
        assert ids(found) == ids(song for song in songs if genre.value in [own.name for own in song.genres or []])
        assert len(found) == genre.song_count
    [page] = client.get_playlists()
    assert ids(client.get_playlist(page.id).entry) == ids(songs)
    assert not (client.get_podcasts() or client.get_internet_radio_stations() or client.get_bookmarks() or client.get_play_queue().entry)

    chosen = [song.id for song in songs[:3]]
    client.star(chosen[:1], [songs[0].album_id], [songs[0].artist_id])
    client.set_rating(chosen[1], 4)
    client.scrobble(chosen[2])
    client.create_playlist(name="From Python", song_ids=chosen)
    client.save_play_queue(chosen, chosen[1], 500)
    client.create_bookmark(chosen[2], 250, "here")
    starred, queue = client.get_starred2(), client.get_play_queue()
    assert (ids(starred.song), ids(starred.album), ids(starred.artist)) == (chosen[:1], [songs[0].album_id], [songs[0].artist_id])
    assert ([song.id for song in queue.entry], queue.current, queue.position) == (chosen, chosen[1], 500)
    entries = client.get_playlist(client.get_playlists()[1].id).entry
    assert [(song.user_rating, song.play_count) for song in entries] == [(None, 0), (4, 0), (None, 1)]
    assert [(bookmark.entry.id, bookmark.position) for bookmark in client.get_bookmarks()] == [(chosen[2], 250)]
    return rows
