//! Tests of the Subsonic API with a small shelf. `tests/suites/players` checks the schemas, and runs real clients.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};

use djdns_base::{id::Id, util::mutex::lock};
use djdns_page::{
    entry::RecordSets,
    name::{Name, Owner},
    rdata::{Album, TagsRecord, Track},
    record::RecordType,
};
use md5::{Digest, Md5};
use serde_json::{Value, json};

use super::*;
use crate::{
    http::gateway::{Content, PeerRow, PeersFuture, ReadFuture, Source},
    library::Shelf,
    limits::{PLAYER_NAME_BYTES_MAX, PLAYER_SESSIONS_MAX},
    listening::PlayerFile,
};

/// A library, a clock and a disk.
#[derive(Default)]
struct Machine {
    shelf: Mutex<Arc<Shelf>>,
    seconds: AtomicU64,
    files: Mutex<BTreeMap<PlayerFile, Option<Vec<u8>>>>,
    is_full: AtomicBool,
}

struct Silence;

impl Source for Silence {
    fn read(&self, _: u64, most: usize) -> ReadFuture<'_> {
        Box::pin(async move { Ok(Bytes::from(vec![0; most])) })
    }
}

impl Library for Machine {
    fn shelf(&self) -> Arc<Shelf> {
        lock(&self.shelf).clone()
    }

    fn me(&self) -> PeerRow {
        PeerRow { peer_id: "me".into(), host: "127.0.0.1".into(), port: 1, available_tracks: 2 }
    }

    fn peers(&self) -> PeersFuture<'_> {
        Box::pin(async { Vec::new() })
    }

    fn open(&self, _: &Track) -> Option<Box<dyn Source>> {
        Some(Box::new(Silence))
    }

    fn password(&self) -> Option<String> {
        Some("sesame".to_owned())
    }
}

impl SubsonicEnvironment for Machine {
    fn now_millis(&self) -> u64 {
        (1_700_000_000 + self.seconds.load(Relaxed)) * 1000
    }

    fn random_bytes(&self) -> [u8; 32] {
        [7; 32]
    }

    fn read_file(&self, file: PlayerFile) -> Result<Option<Vec<u8>>, String> {
        Ok(lock(&self.files).get(&file).cloned().unwrap_or(Some(Vec::new())))
    }

    fn write_file(&self, file: PlayerFile, content: &[u8]) -> Result<(), String> {
        if self.is_full.load(Relaxed) {
            return Err("the disk is full".to_owned());
        }
        lock(&self.files).insert(file, Some(content.to_vec()));
        Ok(())
    }
}

/// Title, artist, date, and each song's title with its tags. Songs without tags have no TAGS record.
type Listing = (&'static str, &'static str, &'static str, &'static [(&'static str, &'static str)]);

const BEST: Listing = ("Best", "Zoë & \"Co\"", "1999-05", &[("Two\u{1}", ""), ("One <b>", "")]);
const BEST_TAGGED: Listing =
    ("Best", BEST.1, BEST.2, &[("Two\u{1}", "track=1"), ("One <b>", "track=2")]);
const POST: Listing = (
    "Post",
    "Björk",
    "1995",
    &[("Post Scriptum", "track=1,genre=Pop"), ("Post", "disc=2,track=3,genre=pop,genre=Jazz")],
);
const MIX: Listing = ("Mix", "VA", "", &[("Duet", "track=1,artists=BJÖRK,artists=Guest")]);

fn content(title: &str) -> Id {
    Id::hash(&[title.as_bytes()])
}

fn entry(page: &Name, (title, artist, date, songs): Listing) -> (Owner, RecordSets) {
    let track = |name: &str, media_type: &str| Track {
        title: name.to_owned(),
        artist: artist.to_owned(),
        album: title.to_owned(),
        duration: 61,
        content: content(name),
        size: 100,
        media_type: media_type.to_owned(),
        created: 1_000_000_000,
        root: Id::ZERO,
    };
    let cover = (!date.is_empty()).then(|| track(date, "image/png"));
    let album = Album {
        title: title.to_owned(),
        artist: artist.to_owned(),
        date: date.to_owned(),
        cover: cover.as_ref().map(|cover| cover.content),
        tracks: songs.iter().map(|(name, _)| content(name)).collect(),
    };
    let mut records = vec![(RecordType::ALBUM, 60, album.to_rdata())];
    records.extend(cover.map(|cover| (RecordType::TRACK, 60, cover.to_rdata())));
    for (name, tags) in songs {
        records.push((RecordType::TRACK, 60, track(name, "audio/flac").to_rdata()));
        let pairs = tags.split(',').filter_map(|tag| tag.split_once('='));
        let hash = content(name).to_string();
        let record = TagsRecord { subject: &hash[..16], tags: pairs.collect() };
        records.extend((!tags.is_empty()).then(|| (RecordType::TAGS, 60, record.to_rdata())));
    }
    let owner = Owner::parse(&title.to_lowercase(), page).unwrap();
    let sets = RecordSets::gather(records, &owner, page).unwrap();
    (owner, sets)
}

struct Player {
    machine: Arc<Machine>,
    state: SubsonicState,
}

impl Player {
    fn new() -> Player {
        let player = Player::on(Arc::default());
        player.list(&[BEST, POST, MIX]);
        player
    }

    fn on(machine: Arc<Machine>) -> Player {
        Player { state: SubsonicState::new(Some(machine.clone())), machine }
    }

    fn list(&self, albums: &[Listing]) {
        let page = Name::parse("music.ct").unwrap();
        let entries: Vec<_> = albums.iter().map(|album| entry(&page, *album)).collect();
        let shelf = Shelf::new(entries.iter().map(|(owner, sets)| (&page, owner, sets)));
        *lock(&self.machine.shelf) = Arc::new(shelf);
    }

    /// A request such as `getSong?id=…`.
    fn send(&self, request: &str, more: &str) -> Answer {
        let (method, query) = request.split_once('?').unwrap_or((request, ""));
        let query = Query::read(format!("{query}&{more}").as_bytes());
        handle_request(method, &query, &HeaderMap::new(), false, &*self.machine, &self.state)
    }

    fn text(&self, request: &str) -> String {
        text(self.send(request, SIGNED))
    }

    fn get(&self, request: &str) -> Value {
        let body = text(self.send(request, &format!("{SIGNED}&f=json")));
        serde_json::from_str::<Value>(&body).unwrap()["subsonic-response"].take()
    }

    #[track_caller]
    fn ok(&self, request: &str) -> Value {
        let response = self.get(request);
        assert_eq!(response["status"], "ok", "{request}: {response}");
        response
    }

    fn code(&self, request: &str) -> Option<u64> {
        self.get(request)["error"]["code"].as_u64()
    }

    /// The titles or names in the list at a JSON pointer, joined with `|`.
    #[track_caller]
    fn names(&self, request: &str, list: &str) -> String {
        let response = self.ok(request);
        let items = response.pointer(list).unwrap().as_array().unwrap().iter();
        let names = items.map(|item| item.get("title").unwrap_or(&item["name"]).as_str().unwrap());
        names.collect::<Vec<_>>().join("|")
    }

    fn albums(&self, query: &str) -> String {
        self.names(&format!("getAlbumList2?{query}"), "/albumList2/album")
    }

    /// The id of the best match among the artists, albums or songs.
    fn id(&self, kind: &str, words: &str) -> String {
        let found = self.ok(&format!("search3?query={words}"));
        found["searchResult3"][kind][0]["id"].as_str().unwrap().to_owned()
    }

    fn header(&self, request: &str, name: header::HeaderName) -> String {
        self.send(request, SIGNED).headers()[name].to_str().unwrap().to_owned()
    }
}

const SIGNED: &str = "u=djdns&p=sesame&c=test";

fn text(answer: Answer) -> String {
    let Content::Whole(bytes) = answer.into_body() else { panic!("not a document") };
    String::from_utf8(bytes.to_vec()).unwrap()
}

#[test]
fn players_sign_in_in_each_way() {
    let player = Player::new();
    let token = data_encoding::HEXLOWER.encode(&Md5::digest(b"sesamec19b2d"));
    let check = |query: &str, expect: &str| {
        let said = text(player.send("ping", query));
        assert!(said.contains(expect), "{query}: {said}");
    };
    check(&format!("u=djdns&t={token}&s=c19b2d"), "status=\"ok\"");
    check("u=djdns&p=sesame", "status=\"ok\"");
    check("u=djdns&p=enc:736573616d65", "status=\"ok\"");
    check("apiKey=sesame", "status=\"ok\"");
    check(&format!("u=djdns&t={token}&s=other"), "code=\"40\"");
    check("u=root&p=sesame", "code=\"40\"");
    check("u=djdns&p=", "code=\"40\"");
    check("apiKey=sesam", "code=\"44\"");
    check("apiKey=sesame&u=djdns", "code=\"43\"");
    check("apiKey=sesame&p=sesame", "code=\"43\"");
    check("", "code=\"10\"");
    for method in ["getAlbumList2", "stream", "getCoverArt", "star"] {
        assert!(text(player.send(method, "id=00")).contains("missing: u"));
    }
    assert!(text(player.send("getOpenSubsonicExtensions", "")).contains("<versions>1</versions>"));
}

#[test]
fn text_stays_text_in_xml_and_json() {
    let player = Player::new();
    let xml = player.text("search3?query=zoe");
    assert!(xml.contains("title=\"One &lt;b&gt;\"") && xml.contains("title=\"Two\u{fffd}\""));
    assert!(xml.contains("artist=\"Zoë &amp; &quot;Co&quot;\""), "{xml}");
    assert_eq!(player.names("search3?query=zoe", "/searchResult3/song"), "Two\u{1}|One <b>");
    assert!(player.text("getGenres").contains("songCount=\"2\" albumCount=\"1\">Pop</genre>"));
    assert!(player.text("ping?f=jsonp&callback=a.b").starts_with("/**/a.b({"));
    assert!(player.text("ping?f=jsonp&callback=a(1)").starts_with('{'));
}

#[test]
fn each_id_leads_where_it_says() {
    let player = Player::new();
    let songs = player.ok("search3?query=%22%22")["searchResult3"]["song"].take();
    assert_eq!(songs.as_array().unwrap().len(), 5);
    for song in songs.as_array().unwrap() {
        let get =
            |method: &str, id: &Value| player.ok(&format!("{method}?id={}", id.as_str().unwrap()));
        let has = |list: &Value| list.as_array().unwrap().contains(song);
        assert_eq!(&get("getSong", &song["id"])["song"], song);
        assert!(has(&get("getAlbum", &song["albumId"])["album"]["song"]));
        assert!(has(&get("getMusicDirectory", &song["parent"])["directory"]["child"]));
        assert_eq!(song["artistId"], song["artists"][0]["id"]);
        for artist in song["artists"].as_array().unwrap() {
            assert_eq!(get("getArtist", &artist["id"])["artist"]["name"], artist["name"]);
        }
    }
    assert_eq!((&songs[1]["discNumber"], &songs[1]["track"]), (&json!(2), &json!(3)));
    let guest = player.id("artist", "guest");
    assert_eq!(player.names(&format!("getArtist?id={guest}"), "/artist/album"), "Mix");
    assert_eq!(player.names("getArtists", "/artists/index"), "B|V|Z");
    assert_eq!(player.names("search3?query=bjork", "/searchResult3/artist"), "Björk");
    for request in
        ["getAlbum?id=zz", &format!("getAlbum?id={guest}"), &format!("stream?id={guest}")]
    {
        assert_eq!(player.code(request), Some(70), "{request}");
    }
    assert_eq!(player.code("getAlbum"), Some(10));
}

#[test]
fn a_cover_is_always_a_picture() {
    let player = Player::new();
    let page = Id::hash(&[b"page", b"music.ct"]).to_string();
    let items = [("song", "one"), ("album", "post"), ("artist", "zoe")];
    let ids = items.map(|(kind, words)| player.id(kind, words));
    for id in ids.into_iter().chain([page, content("1995").to_string()]) {
        assert_eq!(
            player.header(&format!("getCoverArt?id={id}"), header::CONTENT_TYPE),
            "image/png"
        );
    }
    assert_eq!(player.code(&format!("getCoverArt?id={}", content("Duet"))), Some(70));
}

#[test]
fn ids_of_released_versions_keep_working() {
    let player = Player::new();
    let old = content("One <b>").to_string();
    assert_eq!(player.id("song", "one"), old);
    let various = Id::hash(&[b"artist", b"VA"]);
    assert_eq!(player.ok(&format!("getArtist?id={various}"))["artist"]["name"], "Various Artists");
    for method in ["star?id", "scrobble?id", "createPlaylist?name=A&songId", "savePlayQueue?id"] {
        player.ok(&format!("{method}={old}"));
    }

    player.list(&[BEST_TAGGED]);
    let new = player.id("song", "one");
    assert_ne!(new, old);
    for player in [&Player::on(player.machine.clone()), &player] {
        let song = player.ok(&format!("getSong?id={old}"))["song"].take();
        assert!(song["id"] == *new && song["starred"].is_string() && song["playCount"] == 1);
        assert_eq!(player.ok("getPlaylists")["playlists"]["playlist"][1]["songCount"], 1);
        assert_eq!(player.ok("getPlayQueue")["playQueue"]["current"], *new);
    }
    // The file of a song can be replaced, but the file of a hash cannot.
    let caching = |id: &str| player.header(&format!("stream?id={id}"), header::CACHE_CONTROL);
    assert!(caching(&old).contains("immutable") && caching(&new).contains("no-cache"));
    player.ok(&format!("unstar?id={new}"));
    assert_eq!(player.names("getStarred2", "/starred2/song"), "");
}

#[test]
fn lists_are_filtered_sorted_and_paged() {
    let player = Player::new();
    assert_eq!(player.albums("type=alphabeticalByName"), "Best|Mix|Post");
    assert_eq!(player.albums("type=alphabeticalByArtist&offset=1&size=1"), "Mix");
    assert_eq!(player.albums(&format!("type=random&offset={}", usize::MAX)), "");
    assert_eq!(player.albums("type=byYear&fromYear=2000&toYear=1990"), "Best|Post");
    assert_eq!(player.albums("type=byGenre&genre=JAZZ&musicFolderId=1"), "Post");
    for kind in ["highest", "frequent", "recent", "starred", "byGenre&genre=Folk"] {
        assert_eq!(player.albums(&format!("type={kind}")), "");
    }
    let songs = |query: &str| player.names(&format!("getRandomSongs?{query}"), "/randomSongs/song");
    assert_eq!(songs("genre=Jazz"), "Post");
    assert_eq!(songs("genre=Jazz&fromYear=1996"), "");
    assert_eq!(songs("toYear=1995").split('|').count(), 2);
    assert_eq!(player.names("getSongsByGenre?genre=pop&offset=1", "/songsByGenre/song"), "Post");
    let similar = format!("getSimilarSongs2?id={}", player.id("song", "scriptum"));
    assert!(["Post|Duet", "Duet|Post"].contains(&&*player.names(&similar, "/similarSongs2/song")));
    for (query, code) in [
        ("type=best", 10),
        ("type=byGenre", 10),
        ("type=byYear&toYear=x", 10),
        ("musicFolderId=2", 70),
    ] {
        assert_eq!(player.code(&format!("getAlbumList2?{query}")), Some(code), "{query}");
    }
}

#[test]
fn random_lists_change_and_their_pages_fit() {
    let player = Player::new();
    let draw = |_| player.names("getRandomSongs?size=1", "/randomSongs/song");
    assert_eq!((0..60).map(draw).collect::<BTreeSet<_>>().len(), 5);
    let paged = |_| [0, 1, 2].map(|at| player.albums(&format!("type=random&size=1&offset={at}")));
    let orders: BTreeSet<[String; 3]> = (0..60).map(paged).collect();
    assert_eq!(orders.len(), 6);
    assert!(orders.iter().all(|order| BTreeSet::from_iter(order).len() == 3));
}

#[test]
fn search_puts_the_exact_title_first() {
    let player = Player::new();
    assert_eq!(player.names("search3?query=post", "/searchResult3/song"), "Post|Post Scriptum");
    assert_eq!(player.names("search2?query=post+bjork", "/searchResult2/album"), "Post");
    assert_eq!(
        player.names("search3?query=post&songOffset=1", "/searchResult3/song"),
        "Post Scriptum"
    );
    assert_eq!(
        player.names("search?artist=bjork&title=script", "/searchResult/match"),
        "Post Scriptum"
    );
    assert_eq!(player.names("search?newerThan=1000000000000", "/searchResult/match"), "");
}

#[test]
fn indexes_are_sent_again_only_after_a_change() {
    let player = Player::new();
    let modified = player.ok("getIndexes")["indexes"]["lastModified"].take();
    let again = format!("getIndexes?ifModifiedSince={modified}");
    assert_eq!(player.names(&again, "/indexes/index"), "");
    player.list(&[POST]);
    assert_eq!(player.names(&again, "/indexes/index"), "B");
}

#[test]
fn plays_and_ratings_order_the_lists() {
    let player = Player::new();
    let one = player.id("song", "one");
    let duet = player.id("song", "duet");
    player.ok(&format!("scrobble?id={one}&time=1000&id=gone&time=1&id={one}&time=2000"));
    player.ok(&format!("scrobble?id={duet}"));
    assert_eq!(player.ok(&format!("getSong?id={one}"))["song"]["played"], "1970-01-01T00:00:02Z");
    assert_eq!(player.albums("type=frequent"), "Best|Mix");
    assert_eq!(player.albums("type=recent"), "Mix|Best");
    assert_eq!(player.names("getTopSongs?artist=björk", "/topSongs/song"), "Duet");
    let rate = |album, rating| {
        player.code(&format!("setRating?id={}&rating={rating}", player.id("album", album)))
    };
    assert_eq!([rate("post", 2), rate("best", 5), rate("mix", 6)], [None, None, Some(10)]);
    assert_eq!(player.albums("type=highest"), "Best|Post");
    assert_eq!((rate("best", 0), &*player.albums("type=highest")), (None, "Post"));
}

#[test]
fn now_playing_is_bounded_and_ends() {
    let player = Player::new();
    let song = player.id("song", "one");
    for n in 0..=PLAYER_SESSIONS_MAX {
        player.ok(&format!("scrobble?id={song}&submission=false&c={n}"));
    }
    let playing = || player.ok("getNowPlaying")["nowPlaying"]["entry"].as_array().unwrap().len();
    assert_eq!((playing(), &*player.albums("type=frequent")), (PLAYER_SESSIONS_MAX, ""));
    player.machine.seconds.store(3600, Relaxed);
    assert_eq!(playing(), 0);
}

#[test]
fn an_unlisted_song_returns_to_its_playlist() {
    let player = Player::new();
    let [one, duet, post] = ["one", "duet", "post"].map(|words| player.id("song", words));
    let created =
        player.ok(&format!("createPlaylist?name=A&songId={duet}&songId={one}&songId={post}"));
    let id = created["playlist"]["id"].as_str().unwrap();
    player.ok(&format!(
        "savePlayQueue?id={one}&id={duet}&id=local&id={post}&current={duet}&position=9.5"
    ));
    assert_eq!(player.ok("getPlayQueueByIndex")["playQueueByIndex"]["position"], 9);

    player.list(&[BEST, POST]);
    let queue = player.ok("getPlayQueue")["playQueue"].take();
    assert_eq!((&queue["current"], &queue["position"]), (&json!(post), &json!(0)));
    assert_eq!(
        player.code(&format!("updatePlaylist?playlistId={id}&songIndexToRemove=2")),
        Some(10)
    );
    player.ok(&format!("updatePlaylist?playlistId={id}&songIndexToRemove=0&songIdToAdd={post}"));

    player.list(&[BEST, POST, MIX]);
    assert_eq!(player.names(&format!("getPlaylist?id={id}"), "/playlist/entry"), "Duet|Post|Post");
}

#[test]
fn a_refused_change_changes_nothing() {
    let player = Player::new();
    let song = player.id("song", "one");
    let page = Id::hash(&[b"page", b"music.ct"]);
    for (request, code) in [
        (format!("star?id={song}&id={}", Id::ZERO), 70),
        (format!("createPlaylist?name=A&songId={song}&songId=zz"), 70),
        (format!("createPlaylist?name={}", "n".repeat(PLAYER_NAME_BYTES_MAX + 1)), 0),
        (format!("createPlaylist?songId={song}"), 10),
        (format!("deletePlaylist?id={page}"), 50),
        (format!("updatePlaylist?playlistId={page}&name=A"), 50),
        (format!("savePlayQueueByIndex?id={song}&currentIndex=1"), 10),
        (format!("createBookmark?id={song}&position=-1"), 10),
    ] {
        assert_eq!(player.code(&request), Some(code), "{request}");
    }
    let star = Query::read(format!("{SIGNED}&id={song}").as_bytes());
    let headers = HeaderMap::new();
    let machine = &*player.machine;
    assert!(
        text(handle_request("star", &star, &headers, true, machine, &player.state))
            .contains("HEAD")
    );
    machine.is_full.store(true, Relaxed);
    assert!(player.text(&format!("star?id={song}")).contains("not saved: the disk is full"));
    assert!(lock(&machine.files).is_empty());
    assert_eq!(player.names("getStarred", "/starred/song"), "");
}

#[test]
fn a_damaged_file_is_reported_and_kept() {
    let player = Player::new();
    lock(&player.machine.files).insert(PlayerFile::Stars, None);
    let star = format!("star?id={}", player.id("song", "one"));
    assert!(player.text(&star).contains("player-stars") && player.code("getStarred2") == Some(0));
    assert_eq!(lock(&player.machine.files).remove(&PlayerFile::Stars), Some(None));
    player.ok(&star);
}

#[test]
fn a_read_only_server_shares_no_saved_data() {
    let owner = Player::new();
    let song = owner.id("song", "one");
    owner.ok(&format!("star?id={song}"));
    let saved = lock(&owner.machine.files).clone();
    let guest =
        Player { state: SubsonicState::read_only(owner.machine.clone()), machine: owner.machine };
    assert_eq!(guest.names("getStarred", "/starred/song"), "");
    assert_eq!(guest.code(&format!("unstar?id={song}")), Some(50));
    assert_eq!(guest.code("createPlaylist?name=A"), Some(50));
    guest.ok(&format!("scrobble?id={song}"));
    guest.ok(&format!("scrobble?id={song}&submission=false"));
    assert_eq!(guest.names("getNowPlaying", "/nowPlaying/entry"), "");
    assert_eq!(guest.ok("getUser")["user"]["playlistRole"], false);
    assert_eq!(*lock(&guest.machine.files), saved);
}
