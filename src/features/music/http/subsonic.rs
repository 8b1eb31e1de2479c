//! The Subsonic API 1.16.1 with its OpenSubsonic additions, which most players for phones and desktops speak.
//!
//! This file takes a request to its handler. `docs/reference/music.md` says which calls work.
//!
//! | module | job |
//! |---|---|
//! | `query`, `auth`, `call` | parameters, signing in, and what a handler gets |
//! | `writer`, `items` | XML and JSON; artists, albums and songs in them |
//! | `state` | the index of the library, and what players have saved |
//! | `browse`, `lists`, `search`, `media`, `system` | the calls that read |
//! | `stars`, `playlists`, `queue` | the calls that save, and the calls that read it back |
//! | `read_only` | the API for a server with passwords of its own |

mod auth;
mod browse;
mod call;
mod items;
mod lists;
mod media;
mod playlists;
mod query;
mod queue;
pub(crate) mod read_only;
mod search;
mod stars;
mod state;
mod system;
mod writer;

use std::sync::Arc;

use http_body_util::{BodyExt, Limited};
use hyper::{
    Method, Request, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderMap},
};
use tokio::sync::Semaphore;

pub(crate) use self::state::Host;
pub use self::{auth::USER, query::Query};
use self::{
    call::Call,
    items::View::{Folders, Tags},
    query::{Handled, Refusal},
    state::State,
    writer::Writer,
};
use super::gateway::{Answer, Library, respond, send, with};
use crate::{
    features::music::{
        formats,
        limits::{PLAYER_FORM_BYTES_MAX, PLAYER_WORKERS},
    },
    runtime::spawn_blocking,
};

/// The API for one library.
pub(super) struct Server {
    pub library: Arc<dyn Library>,
    state: State,
    workers: Arc<Semaphore>,
}

impl Server {
    /// Without a host, players can save nothing.
    pub(super) fn new(library: Arc<dyn Library>, host: Option<Arc<dyn Host>>) -> Server {
        Server::with_state(library, State::new(host))
    }

    fn with_state(library: Arc<dyn Library>, state: State) -> Server {
        Server { library, state, workers: Arc::new(Semaphore::new(PLAYER_WORKERS)) }
    }

    /// Makes a response on another thread. Rebuilding the library, long lists and disk writes would hold up the songs that are
    /// being sent.
    pub(super) async fn work(&self, job: impl FnOnce() -> Answer + Send + 'static) -> Answer {
        let permit = self.workers.clone().acquire_owned().await;
        let work = spawn_blocking(move || {
            let _permit = permit;
            job()
        });
        let answer = work.await.unwrap_or_else(|_| {
            let words = Bytes::from_static(b"The request failed. See the log of djdns.\n");
            respond(StatusCode::INTERNAL_SERVER_ERROR, "text/plain; charset=utf-8", words)
        });
        super::gateway::with_first_bytes(answer).await
    }

    /// Responds to a request below `/rest/`.
    pub(super) async fn serve(self: Arc<Self>, request: Request<Incoming>) -> Answer {
        let (parts, body) = request.into_parts();
        let form = match parts.method {
            Method::OPTIONS => return preflight(),
            Method::POST => Limited::new(body, PLAYER_FORM_BYTES_MAX).collect().await.ok(),
            _ => Some(Default::default()),
        };
        let form = form.map(http_body_util::Collected::to_bytes);
        let server = self.clone();
        let job = move || {
            let in_url = parts.uri.query().unwrap_or_default().as_bytes();
            let query = Query::read(&[in_url, b"&", form.as_deref().unwrap_or_default()].concat());
            if form.is_none() {
                let words = format!(
                    "The request is incomplete, or larger than {PLAYER_FORM_BYTES_MAX} bytes"
                );
                return document(Writer::failed(&query, &Refusal::other(words)));
            }
            let method = method_at(parts.uri.path());
            let is_head = parts.method == Method::HEAD;
            respond_to(method, &query, &parts.headers, is_head, &*server.library, &server.state)
        };
        self.work(job).await
    }
}

/// Answers one request. Nothing is kept between calls, so the calls that save are refused.
pub fn answer(method: &str, query: &Query, headers: &HeaderMap, library: &dyn Library) -> Answer {
    respond_to(method, query, headers, false, library, &State::new(None))
}

fn respond_to(
    method: &str,
    query: &Query,
    headers: &HeaderMap,
    is_head: bool,
    library: &dyn Library,
    state: &State,
) -> Answer {
    if let Some(answer) = without_password(method, query) {
        return answer;
    }
    match auth::sign_in(query, library.password().as_deref()) {
        Ok(()) => perform(method, query, headers, is_head, library, state),
        Err(refusal) => document(Writer::failed(query, &refusal)),
    }
}

fn method_at(path: &str) -> &str {
    let method = path.trim_start_matches("/rest/");
    method.strip_suffix(".view").unwrap_or(method)
}

/// Answers the call that players make before they sign in.
fn without_password(method: &str, query: &Query) -> Option<Answer> {
    (method == "getOpenSubsonicExtensions").then(|| {
        let mut out = Writer::ok(query);
        system::extensions(&mut out);
        document(out)
    })
}

/// Answers a player that has signed in.
fn perform(
    method: &str,
    query: &Query,
    headers: &HeaderMap,
    is_head: bool,
    library: &dyn Library,
    state: &State,
) -> Answer {
    let attempt = || -> Result<Answer, Refusal> {
        let mut out = Writer::ok(query);
        let index = state.index(|| library.shelf());
        let listed = match method {
            "stream" | "download" => media::file(query, &index)?,
            "getCoverArt" => media::cover(query, &index, state)?,
            _ => {
                dispatch(method, &Call::new(query, &index, state, is_head), &mut out)?;
                return Ok(document(out));
            }
        };
        let mut answer = send(listed, headers, library, is_head);
        // Only a content hash stands for the same bytes forever: the file of a song can be replaced.
        if query.id("id") != Ok(listed.track.content) {
            answer = with(answer, header::CACHE_CONTROL, "private, no-cache");
        }
        Ok(open_to_all(answer))
    };
    attempt().unwrap_or_else(|refusal| document(Writer::failed(query, &refusal)))
}

fn dispatch(method: &str, call: &Call<'_>, out: &mut Writer) -> Handled {
    match method {
        "ping" => Ok(()),
        "getLicense" => system::license(out),
        "tokenInfo" => system::token_info(out),
        "getUser" => system::user(call, out),
        "getUsers" => system::users(call, out),
        "getScanStatus" | "startScan" => system::scan_status(call, out),

        "getMusicFolders" => browse::music_folders(out),
        "getIndexes" => browse::artists(call, Folders, out),
        "getArtists" => browse::artists(call, Tags, out),
        "getMusicDirectory" => browse::directory(call, out),
        "getGenres" => browse::genres(call, out),
        "getArtist" => browse::artist(call, out),
        "getAlbum" => browse::album(call, out),
        "getSong" => browse::song(call, out),
        "getArtistInfo" => browse::artist_info(call, Folders, out),
        "getArtistInfo2" => browse::artist_info(call, Tags, out),
        "getAlbumInfo" | "getAlbumInfo2" => browse::album_info(call, out),

        "getAlbumList" => lists::albums(call, Folders, out),
        "getAlbumList2" => lists::albums(call, Tags, out),
        "getRandomSongs" => lists::random_songs(call, out),
        "getSongsByGenre" => lists::songs_by_genre(call, out),
        "getSimilarSongs" => lists::similar_songs(call, Folders, out),
        "getSimilarSongs2" => lists::similar_songs(call, Tags, out),
        "getTopSongs" => lists::top_songs(call, out),

        "search" => search::by_fields(call, out),
        "search2" => search::everything(call, Folders, out),
        "search3" => search::everything(call, Tags, out),

        "getStarred" => stars::starred(call, Folders, out),
        "getStarred2" => stars::starred(call, Tags, out),
        "star" => stars::star(call, true),
        "unstar" => stars::star(call, false),
        "setRating" => stars::rate(call),
        "scrobble" => stars::scrobble(call),
        "getNowPlaying" => stars::now_playing(call, out),

        "getPlaylists" => playlists::all(call, out),
        "getPlaylist" => playlists::one(call, out),
        "createPlaylist" => playlists::create(call, out),
        "updatePlaylist" => playlists::update(call),
        "deletePlaylist" => playlists::delete(call),

        "getPlayQueue" => queue::get(call, false, out),
        "getPlayQueueByIndex" => queue::get(call, true, out),
        "savePlayQueue" => queue::save(call, false),
        "savePlayQueueByIndex" => queue::save(call, true),
        "getBookmarks" => queue::bookmarks(call, out),
        "createBookmark" => queue::create_bookmark(call),
        "deleteBookmark" => queue::delete_bookmark(call),

        _ => system::absent(method, call, out),
    }
}

fn document(out: Writer) -> Answer {
    let (media_type, body) = out.finish();
    open_to_all(respond(StatusCode::OK, media_type, body.into()))
}

/// Players in a browser come from other web sites. That is safe, because every request carries the password.
fn open_to_all(answer: Answer) -> Answer {
    let answer = with(answer, header::ACCESS_CONTROL_EXPOSE_HEADERS, "*");
    with(answer, header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")
}

/// Lets a player in a browser send headers of its own (CORS).
fn preflight() -> Answer {
    let answer = respond(StatusCode::NO_CONTENT, "text/plain", Bytes::new());
    let answer = with(answer, header::ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD, POST");
    open_to_all(with(answer, header::ACCESS_CONTROL_ALLOW_HEADERS, "*"))
}

/// How names of files with this media type usually end.
pub fn suffix(media_type: &str) -> &'static str {
    formats::suffix(media_type)
}

#[cfg(test)]
mod tests;
