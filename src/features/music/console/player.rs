//! The player at the bottom of every view, the buttons that start it, and covers. `music.js` drives it.

use std::net::{IpAddr, SocketAddr};

use djdns_base::id::Id;
use djdns_console::{
    Console,
    markup::sanitize,
    ui::{Icon, hue_class, icon},
};
use maud::{Html, html};

use crate::client::music_player;

/// A song for the player. `content` and `cover` are hashes.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PlayerSong<'a> {
    pub content: Id,
    pub title: &'a str,
    pub artist: &'a str,
    pub cover: Option<Id>,
    pub seconds: u64,
}

/// The content server, as the browser reaches it. `None` if it is off, or listens only on another address.
pub(crate) fn content_server_url(console: &mut Console<'_>) -> Option<String> {
    server_url_for_browser(console.host, music_player(console.client).ok()?.address?)
}

/// The address of a server on this machine, by the name that the browser uses for this machine.
fn server_url_for_browser(host: &str, server: SocketAddr) -> Option<String> {
    let named = host.trim_matches(['[', ']']).parse::<IpAddr>().ok();
    let is_local =
        named.map_or(host.eq_ignore_ascii_case("localhost"), |named| named.is_loopback());
    let ip = server.ip();
    let fits = ip.is_unspecified() || Some(ip) == named || is_local && ip.is_loopback();
    fits.then(|| format!("http://{host}:{}", server.port()))
}

/// The address of a content on the content server at `base`.
pub(crate) fn content_url(base: &str, content: Id) -> String {
    format!("{base}/content/{content}")
}

/// A square cover, as wide as its container. Until the picture arrives, or without it, the title selects a colour.
pub(crate) fn render_cover(base: Option<&str>, cover: Option<Id>, title: &str) -> Html {
    html! {
        span class={ "cover " (hue_class(title)) } {
            (icon(Icon::Music))
            @if let (Some(base), Some(cover)) = (base, cover) { img src=(content_url(base, cover)) alt="" loading="lazy"; }
        }
    }
}

/// The value of a button's `data-play`.
pub(crate) fn encode_playlist(base: &str, songs: &[PlayerSong<'_>]) -> String {
    let songs = songs.iter().map(|song| {
        serde_json::json!({
            "src": content_url(base, song.content),
            "title": sanitize(song.title),
            "artist": sanitize(song.artist),
            "cover": song.cover.map(|cover| content_url(base, cover)),
            "seconds": song.seconds,
        })
    });
    serde_json::Value::Array(songs.collect()).to_string()
}

/// The icon and text of a button that plays. Both change to "Pause" while the button's music plays. The text may be empty.
pub(crate) fn render_play_label(text: &str) -> Html {
    html! {
        span .when-paused { (icon(Icon::Play)) (sanitize(text)) }
        span .when-playing { (icon(Icon::Pause)) @if !text.is_empty() { "Pause" } }
    }
}

/// A button that plays songs in the player. Empty without a content server or without songs.
pub(crate) fn render_play_button(
    base: Option<&str>,
    songs: &[PlayerSong<'_>],
    label: &str,
) -> Html {
    html! {
        @if let Some(base) = base.filter(|_| !songs.is_empty()) {
            button .secondary .needs-script type="button" data-play=(encode_playlist(base, songs)) { (render_play_label(label)) }
        }
    }
}

/// The player. It is hidden until a song starts.
pub(crate) fn render_player_bar() -> Html {
    let button = |part: &str, label: &str, symbol: Icon| {
        html! { button .quiet .icon-only type="button" data-part=(part) aria-label=(label) { (icon(symbol)) } }
    };
    html! {
        section #player aria-label="Player" hidden {
            div {
                span .cover { (icon(Icon::Music)) img data-part="cover" alt="" hidden; }
                div .row-text {
                    div .row-title data-part="title" dir="auto" {}
                    div .row-details data-part="artist" dir="auto" {}
                }
            }
            div .transport {
                (button("previous", "Previous song", Icon::Previous))
                button .icon-only type="button" data-part="toggle" aria-label="Play" { (render_play_label("")) }
                (button("next", "Next song", Icon::Next))
            }
            div .timeline {
                span data-part="elapsed" {}
                input type="range" data-part="seek" aria-label="Position" value="0";
                span data-part="length" {}
            }
            div .volume { (icon(Icon::Volume)) input type="range" data-part="volume" aria-label="Volume" value="100"; }
            (button("close", "Close the player", Icon::Cross))
            audio hidden {}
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
                server_url_for_browser(host, server.parse().unwrap()).as_deref(),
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
