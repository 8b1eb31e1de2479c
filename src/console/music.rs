//! Albums that pages list, with a player.

use std::net::{IpAddr, SocketAddr};

use maud::{Markup, html};

use super::{
    Console, Fields, View, answer,
    markup::{Tone, badge, bare, command, link, number, plain},
};
use crate::control::{
    content::{AlbumRow, ContentAnswer, ContentRequest, TrackRow},
    request::{Answer, Failure, Request},
};

/// Albums that are shown at once (choice: some screens of covers).
const ALBUMS_SHOWN: usize = 60;

pub fn view(console: &mut Console<'_>, query: &Fields) -> Result<View, Failure> {
    let request = Request::Content(ContentRequest::Albums { page: None });
    let albums =
        answer!(console, request, Answer::Content(ContentAnswer::Albums(albums)) => albums);
    let address = server(console);
    let base = address.as_deref();
    let chosen = albums.albums.iter().find(|album| album.id == query.get("album"));
    let find = query.get("find").to_lowercase();
    let is_meant = |album: &&AlbumRow| {
        [&album.title, &album.artist, &album.page]
            .iter()
            .any(|text| text.to_lowercase().contains(&find))
    };
    let found: Vec<&AlbumRow> = albums.albums.iter().filter(is_meant).collect();
    let from: usize = query.get("from").parse().unwrap_or(0);
    let next = from + ALBUMS_SHOWN;
    let main = html! {
        h1 { "Music" }
        @if base.is_none() {
            p .notice { "The content server is off, so music cannot be played. Start the daemon with " code { "--content" } "." }
        }
        @if let Some(album) = chosen { (tracks(album, base)) } @else {
            @if albums.albums.len() > 12 {
                form .find role="search" {
                    label { "Find music" input type="search" name="find" value=(find); }
                    button { "Find" }
                }
            }
            @if albums.albums.is_empty() { p { "No page on this machine lists music yet." } }
            ul .albums {
                @for album in found.iter().skip(from).take(ALBUMS_SHOWN) {
                    li {
                        a href=(link("music", &[("album", &album.id)])) {
                            (cover(album, base))
                            strong { (plain(&album.title)) }
                            span { (plain(&album.artist)) }
                        }
                    }
                }
            }
            @if next < found.len() {
                p { a href=(link("music", &[("find", &find), ("from", &next.to_string())])) { (number(found.len() - next)) " more" } }
            }
            (command(&["track", "add", "ALBUM/", "--page", "PAGE"]))
        }
    };
    Ok(View::new("Music", main))
}

/// The content server, as the browser reaches it.
fn server(console: &mut Console<'_>) -> Option<String> {
    let request = Request::Content(ContentRequest::Player);
    let Ok(Answer::Content(ContentAnswer::Player(player))) = console.source.ask(request) else {
        return None;
    };
    reached(console.host, player.address?.parse().ok()?)
}

/// The address of a server on this machine, by the name that the browser uses for this machine.
fn reached(host: &str, server: SocketAddr) -> Option<String> {
    let named = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_local =
        named.map_or(host.eq_ignore_ascii_case("localhost"), |named| named.is_loopback());
    let ip = server.ip();
    let fits = ip.is_unspecified() || Some(ip) == named || is_local && ip.is_loopback();
    fits.then(|| format!("http://{host}:{}", server.port()))
}

fn cover(album: &AlbumRow, base: Option<&str>) -> Markup {
    html! {
        @match (&album.cover, base) {
            (Some(cover), Some(base)) => img src={ (base) "/content/" (cover) } alt="" loading="lazy" width="200" height="200";,
            _ => span .no-cover aria-hidden="true" { "♪" },
        }
    }
}

fn tracks(album: &AlbumRow, base: Option<&str>) -> Markup {
    html! {
        article .album {
            (cover(album, base))
            div {
                h2 { (plain(&album.title)) }
                p {
                    @for text in [&album.artist, &album.date].into_iter().filter(|text| !text.is_empty()) { (plain(text)) ", " }
                    "on the page " (plain(bare(&album.page)))
                }
                ol .tracks {
                    @for track in &album.tracks { (row(track, base)) }
                }
                p { a href="music" { "All albums" } }
            }
        }
        (command(&["track", "list", bare(&album.page)]))
    }
}

fn row(track: &TrackRow, base: Option<&str>) -> Markup {
    let is_here = ["here", "pinned", "copy"].contains(&&*track.state);
    html! {
        li {
            span .title { (plain(&track.title)) }
            span .dim { (track.duration / 60) ":" (format!("{:02}", track.duration % 60)) }
            @if !is_here { (badge(Tone::Dim, "fetched when played")) }
            @if let Some(base) = base {
                audio controls preload="none" src={ (base) "/content/" (track.content) } data-title=(super::markup::clean(&track.title)) {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_server_is_reached_by_the_name_of_the_machine() {
        let check = |host: &str, server: &str, expect: Option<&str>| {
            assert_eq!(
                reached(host, server.parse().unwrap()).as_deref(),
                expect,
                "{host} {server}"
            );
        };
        check("localhost", "127.0.0.1:8054", Some("http://localhost:8054"));
        check("127.0.0.1", "127.0.0.1:8054", Some("http://127.0.0.1:8054"));
        check("[::1]", "[::]:8054", Some("http://[::1]:8054"));
        check("192.0.2.1", "0.0.0.0:80", Some("http://192.0.2.1:80"));
        check("192.0.2.1", "127.0.0.1:8054", None);
    }
}
