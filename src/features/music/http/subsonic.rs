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
//!
//! A call is `/rest/NAME` or `/rest/NAME.view`, by GET or POST, with at most 48 KiB in its address and headers. The response is XML,
//! JSON or JSONP. The extensions are `apiKeyAuthentication`, `formPost`, `indexBasedQueue` and `topSongsByArtistId`. `maxBitRate`,
//! `format` and `size` are ignored. Lists of artists have the album artists, and a search also finds the other artists.

pub(super) mod auth;
mod browse;
pub(crate) mod call;
pub(crate) mod items;
mod lists;
mod media;
mod playlists;
pub(crate) mod query;
mod queue;
pub mod read_only;
pub(crate) mod search;
mod stars;
pub(crate) mod state;
mod system;
mod writer;

use std::sync::Arc;

use djdns_os::runtime::spawn_blocking;
use http_body_util::{BodyExt, Limited};
use hyper::{
    Method, Request, StatusCode,
    body::{Bytes, Incoming},
    header::{self, HeaderMap},
};
use tokio::sync::Semaphore;

pub use self::auth::USER;
use self::{
    call::SubsonicCall,
    items::BrowseMode::{Folders, Tags},
    query::{SubsonicError, SubsonicResult},
    state::SubsonicState,
    writer::SubsonicWriter,
};
pub(crate) use self::{query::Query, state::SubsonicEnvironment};
use super::gateway::{Answer, Library, build_response, send, with_header};
use crate::limits::{PLAYER_FORM_BYTES_MAX, PLAYER_WORKERS};

/// The API for one library.
pub(super) struct SubsonicServer {
    pub library: Arc<dyn Library>,
    state: SubsonicState,
    workers: Arc<Semaphore>,
}

impl SubsonicServer {
    /// Without a host, players can save nothing.
    pub(super) fn new(
        library: Arc<dyn Library>,
        host: Option<Arc<dyn SubsonicEnvironment>>,
    ) -> SubsonicServer {
        SubsonicServer::with_state(library, SubsonicState::new(host))
    }

    fn with_state(library: Arc<dyn Library>, state: SubsonicState) -> SubsonicServer {
        SubsonicServer { library, state, workers: Arc::new(Semaphore::new(PLAYER_WORKERS)) }
    }

    /// Makes a response on another thread. Rebuilding the library, long lists and disk writes would hold up the songs that are
    /// being sent.
    pub(super) async fn respond_on_worker_thread(
        &self,
        job: impl FnOnce() -> Answer + Send + 'static,
    ) -> Answer {
        let permit = self.workers.clone().acquire_owned().await;
        let work = spawn_blocking(move || {
            let _permit = permit;
            job()
        });
        let answer = work.await.unwrap_or_else(|_| {
            let words = Bytes::from_static(b"The request failed. See the log of djdns.\n");
            build_response(StatusCode::INTERNAL_SERVER_ERROR, "text/plain; charset=utf-8", words)
        });
        super::gateway::wait_for_first_bytes(answer).await
    }

    /// Responds to a request below `/rest/`.
    pub(super) async fn serve(self: Arc<Self>, request: Request<Incoming>) -> Answer {
        let (parts, body) = request.into_parts();
        let form = match parts.method {
            Method::OPTIONS => return preflight_response(),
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
                return document_response(SubsonicWriter::for_error(
                    &query,
                    &SubsonicError::other(words),
                ));
            }
            let method = method_from_path(parts.uri.path());
            let is_head = parts.method == Method::HEAD;
            handle_request(method, &query, &parts.headers, is_head, &*server.library, &server.state)
        };
        self.respond_on_worker_thread(job).await
    }
}

fn handle_request(
    method: &str,
    query: &Query,
    headers: &HeaderMap,
    is_head: bool,
    library: &dyn Library,
    state: &SubsonicState,
) -> Answer {
    if let Some(answer) = handle_unauthenticated_call(method, query) {
        return answer;
    }
    match auth::sign_in(query, library.password().as_deref()) {
        Ok(()) => handle_authenticated_call(method, query, headers, is_head, library, state),
        Err(refusal) => document_response(SubsonicWriter::for_error(query, &refusal)),
    }
}

fn method_from_path(path: &str) -> &str {
    let method = path.trim_start_matches("/rest/");
    method.strip_suffix(".view").unwrap_or(method)
}

/// Answers the call that players make before they sign in.
fn handle_unauthenticated_call(method: &str, query: &Query) -> Option<Answer> {
    (method == "getOpenSubsonicExtensions").then(|| {
        let mut out = SubsonicWriter::for_success(query);
        system::write_extensions(&mut out);
        document_response(out)
    })
}

/// Answers a player that has signed in.
fn handle_authenticated_call(
    method: &str,
    query: &Query,
    headers: &HeaderMap,
    is_head: bool,
    library: &dyn Library,
    state: &SubsonicState,
) -> Answer {
    let attempt = || -> Result<Answer, SubsonicError> {
        let mut out = SubsonicWriter::for_success(query);
        let index = state.current_index(|| library.shelf());
        let listed = match method {
            "stream" | "download" => media::find_song_file(query, &index)?,
            "getCoverArt" => media::find_cover_file(query, &index, state)?,
            _ => {
                dispatch_method(
                    method,
                    &SubsonicCall::new(query, &index, state, is_head),
                    &mut out,
                )?;
                return Ok(document_response(out));
            }
        };
        let mut answer = send(listed, headers, library, is_head);
        // Only a content hash stands for the same bytes forever: the file of a song can be replaced.
        if query.required_id("id") != Ok(listed.track.content) {
            answer = with_header(answer, header::CACHE_CONTROL, "private, no-cache");
        }
        Ok(add_cors_headers(answer))
    };
    attempt()
        .unwrap_or_else(|refusal| document_response(SubsonicWriter::for_error(query, &refusal)))
}

fn dispatch_method(
    method: &str,
    call: &SubsonicCall<'_>,
    out: &mut SubsonicWriter,
) -> SubsonicResult {
    match method {
        "ping" => Ok(()),
        "getLicense" => system::get_license(out),
        "tokenInfo" => system::get_token_info(out),
        "getUser" => system::get_user(call, out),
        "getUsers" => system::get_users(call, out),
        "getScanStatus" | "startScan" => system::get_scan_status(call, out),

        "getMusicFolders" => browse::get_music_folders(out),
        "getIndexes" => browse::get_artists(call, Folders, out),
        "getArtists" => browse::get_artists(call, Tags, out),
        "getMusicDirectory" => browse::get_music_directory(call, out),
        "getGenres" => browse::get_genres(call, out),
        "getArtist" => browse::get_artist(call, out),
        "getAlbum" => browse::get_album(call, out),
        "getSong" => browse::get_song(call, out),
        "getArtistInfo" => browse::get_artist_info(call, Folders, out),
        "getArtistInfo2" => browse::get_artist_info(call, Tags, out),
        "getAlbumInfo" | "getAlbumInfo2" => browse::get_album_info(call, out),

        "getAlbumList" => lists::get_album_list(call, Folders, out),
        "getAlbumList2" => lists::get_album_list(call, Tags, out),
        "getRandomSongs" => lists::get_random_songs(call, out),
        "getSongsByGenre" => lists::get_songs_by_genre(call, out),
        "getSimilarSongs" => lists::get_similar_songs(call, Folders, out),
        "getSimilarSongs2" => lists::get_similar_songs(call, Tags, out),
        "getTopSongs" => lists::get_top_songs(call, out),

        "search" => search::search_by_fields(call, out),
        "search2" => search::search_library(call, Folders, out),
        "search3" => search::search_library(call, Tags, out),

        "getStarred" => stars::get_starred(call, Folders, out),
        "getStarred2" => stars::get_starred(call, Tags, out),
        "star" => stars::set_starred(call, true),
        "unstar" => stars::set_starred(call, false),
        "setRating" => stars::set_rating(call),
        "scrobble" => stars::scrobble(call),
        "getNowPlaying" => stars::get_now_playing(call, out),

        "getPlaylists" => playlists::get_playlists(call, out),
        "getPlaylist" => playlists::get_playlist(call, out),
        "createPlaylist" => playlists::create_playlist(call, out),
        "updatePlaylist" => playlists::update_playlist(call),
        "deletePlaylist" => playlists::delete_playlist(call),

        "getPlayQueue" => queue::get_play_queue(call, false, out),
        "getPlayQueueByIndex" => queue::get_play_queue(call, true, out),
        "savePlayQueue" => queue::save_play_queue(call, false),
        "savePlayQueueByIndex" => queue::save_play_queue(call, true),
        "getBookmarks" => queue::get_bookmarks(call, out),
        "createBookmark" => queue::create_bookmark(call),
        "deleteBookmark" => queue::delete_bookmark(call),

        _ => system::handle_unsupported_feature(method, call, out),
    }
}

fn document_response(out: SubsonicWriter) -> Answer {
    let (media_type, body) = out.finish();
    add_cors_headers(build_response(StatusCode::OK, media_type, body.into()))
}

/// Players in a browser come from other web sites. That is safe, because every request carries the password.
fn add_cors_headers(answer: Answer) -> Answer {
    let answer = with_header(answer, header::ACCESS_CONTROL_EXPOSE_HEADERS, "*");
    with_header(answer, header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")
}

/// Lets a player in a browser send headers of its own (CORS).
fn preflight_response() -> Answer {
    let answer = build_response(StatusCode::NO_CONTENT, "text/plain", Bytes::new());
    let answer = with_header(answer, header::ACCESS_CONTROL_ALLOW_METHODS, "GET, HEAD, POST");
    add_cors_headers(with_header(answer, header::ACCESS_CONTROL_ALLOW_HEADERS, "*"))
}

#[cfg(test)]
mod tests;
