"""Sends every call of OpenSubsonic as GET and POST, for XML and JSON, and validates each response."""

import importlib.metadata
import json
import pathlib
import xml.etree.ElementTree as ElementTree

import jsonschema
import referencing
import referencing.jsonschema
import xmlschema

NAMESPACE = "{http://subsonic.org/restapi}"
FORBIDDEN = """addChatMessage changePassword createInternetRadioStation createPodcastChannel createShare createUser
    deleteInternetRadioStation deletePodcastChannel deletePodcastEpisode deleteShare deleteUser downloadPodcastEpisode jukeboxControl
    refreshPodcasts updateInternetRadioStation updateShare updateUser""".split()
WITHOUT_PARAMETERS = """ping getLicense getOpenSubsonicExtensions getUsers getScanStatus startScan getMusicFolders getIndexes getArtists
    getGenres getStarred getStarred2 getNowPlaying getPlaylists getPlayQueue getPlayQueueByIndex getBookmarks getPodcasts
    getNewestPodcasts getInternetRadioStations getShares getChatMessages getVideos getLyrics""".split()
# The responses to these can change from one request to the next.
VARYING = {"getIndexes", "getRandomSongs", "getSimilarSongs", "getSimilarSongs2", "createPlaylist", "getNowPlaying"}
# What OpenSubsonic adds to the XML schema of Subsonic.
ADDED = set("""type serverVersion openSubsonic openSubsonicExtensions tokenInfo lyricsList sonicMatch playQueueByIndex artists
    albumArtists displayArtist displayAlbumArtist genres musicBrainzId isCompilation releaseDate discTitles played mediaType userRating
    readonly""".split())
# Fields of the tag-based calls that djdns also gives to the folder-based calls.
SHARED = {"name", "songCount", "albumCount", "coverArt", "isCompilation"}


def plain_json(value, name):
    """A JSON value as (name, attributes and text, children), the form in which it is compared with XML."""
    def text(value):
        return json.dumps(value) if isinstance(value, (bool, int)) else value

    if not isinstance(value, dict):
        return name, {"value": text(value)}, []
    fields = {key: text(item) for key, item in value.items() if not isinstance(item, (dict, list)) and (key, item) != ("value", "")}
    parts = {key: item if isinstance(item, list) else [item] for key, item in value.items() if isinstance(item, (dict, list))}
    return name, fields, [plain_json(item, key) for key, items in parts.items() for item in items]


def plain_xml(element):
    fields = element.attrib | ({"value": element.text} if element.text else {})
    return element.tag.removeprefix(NAMESPACE), fields, [plain_xml(child) for child in element]


class Validator:
    def __init__(self, machine, openapi):
        self.machine, self.openapi, self.sent, self.count = machine, openapi, set(), 0
        package = importlib.metadata.distribution("sublime-music")
        text = package.locate_file("sublime_music/adapters/subsonic/api_specs/subsonic-rest-api-1.16.1.xsd").read_text()
        # OpenSubsonic lists this as an erratum: the id of a song is a string.
        self.xsd = xmlschema.XMLSchema(text.replace('name="current" type="xs:int"', 'name="current" type="xs:string"'))
        if openapi:
            self.paths = json.loads((openapi / "openapi.json").read_text())["paths"]
            schemas = ((path.as_uri(), json.loads(path.read_text())) for path in openapi.rglob("*.json"))
            self.registry = referencing.Registry().with_resources(
                (uri, referencing.jsonschema.DRAFT202012.create_resource(schema)) for uri, schema in schemas).crawl()

    def check(self, call, code=None, **parameters):
        """Expects success, or the error with this code. Returns the JSON response."""
        self.sent.add(call)
        forms = []
        for method in ("GET", "POST"):
            _, headers, body = self.machine.send(call, parameters | dict(f=None), method)
            assert headers["Content-Type"].startswith("text/xml"), (call, headers)
            forms.append(plain_xml(ElementTree.fromstring(body)))
            self.validate_xml(call, ElementTree.fromstring(body))
            status, headers, body = self.machine.send(call, parameters, method)
            assert (status, headers["Content-Type"], headers["Access-Control-Allow-Origin"]) == (200, "application/json", "*"), call
            response = json.loads(body)["subsonic-response"]
            assert response.get("error", {}).get("code") == code, (call, parameters, response)
            forms.append(plain_json(response, "subsonic-response"))
            self.validate_json(call, method, json.loads(body))
            self.count += 2
        is_varying = call in VARYING or parameters.get("type") == "random"
        assert is_varying or all(form == forms[0] for form in forms), (call, forms)
        return response

    def validate_xml(self, call, root):
        """Validates what remains without the additions of OpenSubsonic, as a client of the original API sees it."""
        def strip(element, declaration):
            known = {child.name: child for child in declaration.iterchildren()}
            for name in [name for name in element.attrib if name not in declaration.attributes]:
                assert name in ADDED | SHARED, (call, element.tag, name)
                del element.attrib[name]
            for child in list(element):
                if child.tag in known and not (element is not root and child.tag == NAMESPACE + "artists"):
                    strip(child, known[child.tag])
                else:
                    assert child.tag.removeprefix(NAMESPACE) in ADDED, (call, child.tag)
                    element.remove(child)

        strip(root, self.xsd.elements["subsonic-response"])
        # The schema requires exactly one child, although its own `ping` has none.
        if len(root):
            self.xsd.validate(root)

    def validate_json(self, call, method, document):
        if not self.openapi:
            return
        path = (self.openapi / self.paths[f"/rest/{call}"]["$ref"]).resolve()
        endpoint = json.loads(path.read_text())
        response = (endpoint.get(method.lower()) or next(iter(endpoint.values())))["responses"]["200"]
        if "$ref" in response:
            path = (path.parent / response["$ref"]).resolve()
            response = json.loads(path.read_text())
        schema = response["content"].get("application/json", {}).get("schema", {}).get("$ref")
        # The calls that return a file, and getTranscodeDecision, have no schema of their own for errors.
        target = path.parent / schema if schema else self.openapi / "schemas/SubsonicResponse.json"
        validator = jsonschema.Draft202012Validator(
            {"$ref": target.resolve().as_uri()}, registry=self.registry, format_checker=jsonschema.FormatChecker())
        errors = list(validator.iter_errors(document))
        assert not errors, (call, jsonschema.exceptions.best_match(errors))


def without_music(validator):
    for call in WITHOUT_PARAMETERS + ["getAlbumList", "getAlbumList2", "getRandomSongs", "search2", "search3"]:
        validator.check(call, query="", type="newest")


def with_music(validator):
    check, machine = validator.check, validator.machine
    [found] = machine.call("search3", query="joga")["searchResult3"]["song"]
    song, album, artist = found["id"], found["albumId"], found["artistId"]

    check("star", id=song, albumId=album, artistId=artist)
    for item in (song, album, artist):
        check("setRating", id=item, rating=5)
    check("scrobble", id=song)
    check("scrobble", id=song, submission="false")
    check("createBookmark", id=song, position=1500, comment="<&>")
    check("savePlayQueue", id=[song], current=song, position=3)
    check("savePlayQueueByIndex", id=[song, song], currentIndex=1, position=7)
    playlist = check("createPlaylist", name="Validated", songId=[song, song])["playlist"]["id"]
    check("updatePlaylist", playlistId=playlist, comment="two\nlines", public="true", songIdToAdd=song)

    for call in WITHOUT_PARAMETERS:
        check(call)
    assert check("getPlayQueueByIndex")["playQueueByIndex"]["currentIndex"] == 1
    assert check("tokenInfo", u=None, p=None, apiKey=machine.password)["tokenInfo"]["username"] == machine.user
    check("getUser", username=machine.user)
    for item, calls in [
        (song, "getSong getLyricsBySongId getSonicSimilarTracks getSimilarSongs getAlbumInfo"),
        (album, "getAlbum getAlbumInfo2 getMusicDirectory"),
        (artist, "getArtist getArtistInfo getArtistInfo2 getMusicDirectory getSimilarSongs2 getTopSongs"),
        (playlist, "getPlaylist"),
    ]:
        for call in calls.split():
            check(call, id=item)
            check(call, 70, id="0" * 64)
    check("getMusicDirectory", id=1)
    check("getAlbum", id=machine.call("search3", query="together")["searchResult3"]["album"][0]["id"])
    check("findSonicPath", startSongId=song, endSongId=song)
    for order in "random newest highest frequent recent alphabeticalByName alphabeticalByArtist starred byYear byGenre".split():
        for call, name in (("getAlbumList", "albumList"), ("getAlbumList2", "albumList2")):
            assert check(call, type=order, size=3, genre="Pop", fromYear=1990, toYear=2000)[name]["album"], order
    assert check("getRandomSongs", size=3)["randomSongs"]["song"]
    assert check("getSongsByGenre", genre="R&B")["songsByGenre"]["song"]
    assert check("getTopSongs", artist="Björk")["topSongs"]["song"]
    assert check("search", any="bjork")["searchResult"]["totalHits"] == 3
    for call in ("search2", "search3"):
        check(call, query="bjork")

    for call, media_type in (("stream", "audio/flac"), ("download", "audio/flac"), ("getCoverArt", "image/jpeg")):
        for method in ("GET", "POST", "HEAD"):
            status, headers, body = machine.send(call, dict(id=song), method)
            assert (status, headers["Content-Type"], bool(body)) == (200, media_type, method != "HEAD"), (call, method)
        check(call, 70, id="0" * 64)
        check(call, 10)
    for call in ("getPodcastEpisode", "getVideoInfo", "getCaptions", "hls.m3u8", "getAvatar"):
        check(call, 70, id=song, username=machine.user)
    for call in FORBIDDEN:
        check(call, 50)
    for call in ("getTranscodeDecision", "getTranscodeStream", "reportPlayback"):
        check(call, 0)
    check("ping", 40, p="wrong")
    status, headers, _ = machine.send("ping", {}, "OPTIONS")
    assert (status, headers["Access-Control-Allow-Origin"]) == (204, "*")

    # The longest playlist fits into a request. A longer playlist is refused, and so is a request that is too large.
    assert machine.call("createPlaylist", playlistId=playlist, songId=[song] * 10_000)["playlist"]["songCount"] == 10_000
    assert "10000 songs" in check("updatePlaylist", 0, playlistId=playlist, songIdToAdd=song)["error"]["message"]
    assert b"larger than" in machine.send("ping", dict(filler="x" * 2**20), "POST")[2]
    machine.call("deletePlaylist", id=playlist)
    check("deletePlaylist", 70, id=playlist)
    check("deleteBookmark", id=song)
    check("unstar", artistId=artist)

    documented = (pathlib.Path(__file__).parents[3] / "docs/reference/music.md").read_text()
    assert not [call for call in validator.sent if f"`{call}`" not in documented], "docs/reference/music.md omits a call"
    if validator.openapi:
        assert {f"/rest/{call}" for call in validator.sent} == set(validator.paths)
