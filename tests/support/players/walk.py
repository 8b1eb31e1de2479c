"""Walks the whole library with py-opensonic, the client library of Music Assistant. It parses responses into typed objects."""

import asyncio

import libopensonic

from library import digest


async def pages(request):
    """All items of a list, requested seven at a time."""
    items = []
    while page := await request(7, len(items)):
        items += page
    return items


def ids(items):
    return sorted(item.id for item in items)


def walk(machine):
    """Returns the rows of library.write."""
    async def session():
        host, port = machine.url.rsplit(":", 1)
        client = libopensonic.AsyncConnection(host, machine.user, machine.password, port=int(port))
        try:
            await start(client)
            albums, rows = await browse(client)
            songs = [song for album in albums for song in album.song]
            await lists(client, albums, songs)
            await save(client, songs)
            return rows
        finally:
            await client.cleanup()

    return asyncio.run(session())


async def start(client):
    # get_music_folders() is left out: it reads `musicFolders` as a list, where the specification has an object.
    assert await client.ping() and (await client.get_user(client.username)).stream_role
    assert "formPost" in [extension.name for extension in await client.get_open_subsonic_extensions()]
    assert not (await client.get_scan_status()).scanning and not (await client.get_play_queue()).entry
    assert not (await client.get_podcasts() or await client.get_internet_radio_stations() or await client.get_bookmarks())


async def browse(client):
    albums, rows = {}, []
    for artist in [artist for index in (await client.get_artists()).index for artist in index.artist]:
        own = (await client.get_artist(artist.id)).album
        assert len(own) == artist.album_count and ids(own) == ids((await client.get_music_directory(artist.id)).child)
        assert not (await client.get_artist_info2(artist.id)).similar_artist and not await client.get_top_songs(artist.name)
        for album in own:
            albums[album.id] = await client.get_album(album.id)
    for album in albums.values():
        await client.get_album_info2(album.id)
        assert len(album.song) == album.song_count
        assert not album.cover_art or (await (await client.get_cover_art(album.cover_art)).read()).startswith(b"\xff\xd8")
        for song in album.song:
            assert await client.get_song(song.id) == song and not await client.get_lyrics_by_song_id(song.id)
            assert (await client.get_artist(song.artist_id)).name == song.artists[0].name
            file = await (await client.stream(song.id)).read()
            rows.append([album.name, [artist.name for artist in album.artists], album.year, song.disc_number, song.track, song.title,
                         [artist.name for artist in song.artists], [genre.name for genre in song.genres or []], digest(file)])
    return list(albums.values()), rows


async def lists(client, albums, songs):
    async def search(size, offset):
        return (await client.search3("", 0, 0, 0, 0, size, offset)).song

    for order in ("newest", "random", "alphabeticalByName", "alphabeticalByArtist"):
        assert ids(await pages(lambda size, offset: client.get_album_list2(order, size, offset))) == ids(albums), order
    assert ids(await pages(search)) == ids(songs)
    for genre in await client.get_genres():
        found = await pages(lambda size, offset: client.get_songs_by_genre(genre.value, size, offset))
        assert ids(found) == ids(song for song in songs if genre.value in [own.name for own in song.genres or []])
        assert len(found) == genre.song_count
    [page] = await client.get_playlists()
    assert ids((await client.get_playlist(page.id)).entry) == ids(songs)


async def save(client, songs):
    chosen = [song.id for song in songs[:3]]
    await client.star(chosen[:1], [songs[0].album_id], [songs[0].artist_id])
    await client.set_rating(chosen[1], 4)
    await client.scrobble(chosen[2])
    await client.create_playlist(name="From Python", song_ids=chosen)
    await client.save_play_queue(chosen, chosen[1], 500)
    await client.create_bookmark(chosen[2], 250, "here")
    starred, queue = await client.get_starred2(), await client.get_play_queue()
    assert (ids(starred.song), ids(starred.album), ids(starred.artist)) == (chosen[:1], [songs[0].album_id], [songs[0].artist_id])
    assert ([song.id for song in queue.entry], queue.current, queue.position) == (chosen, chosen[1], 500)
    entries = (await client.get_playlist((await client.get_playlists())[1].id)).entry
    assert [(song.user_rating, song.play_count) for song in entries] == [(None, 0), (4, 0), (None, 1)]
    assert [(bookmark.entry.id, bookmark.position) for bookmark in await client.get_bookmarks()] == [(chosen[2], 250)]
