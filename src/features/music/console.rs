//! The albums of all pages, and the songs of one album.

use djdns_api::features::music::review::ProposedAlbum;
use djdns_client::{Result, pages::lookup};
use djdns_console::{
    Console, ConsoleView, FeatureView, FormFields, NavigationPlacement,
    markup::{
        StatusTone, build_url, format_count, render_domain_name, render_untrusted_text,
        strip_root_dot,
    },
    ui::{
        Icon, back_link, collapsible, empty_state, equivalent_command, icon, notice, page_header,
    },
};
use maud::{Html, html};
use player::{PlayerSong, render_cover};

use super::{
    api::{Album, Track},
    client::catalog::format_duration,
    search::SearchQuery,
};
use crate::{client::catalog::music, console::player::content_server_url};

mod correction;
pub(crate) mod player;
pub(crate) mod server;

/// Albums in one view (choice: some screens of covers).
const ALBUMS_PER_VIEW: usize = 60;

pub(crate) const VIEW: FeatureView = FeatureView {
    path: "music",
    navigation: NavigationPlacement::Entry("Music", Icon::Music),
    show: render_view,
};
pub(crate) const STYLE: &str = include_str!("console/music.css");
pub(crate) const SCRIPT: &str = include_str!("console/music.js");

fn render_view(console: &mut Console<'_>, query: &FormFields) -> Result<ConsoleView> {
    let albums = music(console.client, None)?.albums;
    let base = content_server_url(console);
    let base = base.as_deref();
    let chosen = query.get("album");
    if let Some(album) = albums.iter().find(|album| album.id.to_string() == chosen) {
        let main = html! { (render_album_songs(album, base)) (correction::render_correction_card(console, album)) };
        return Ok(ConsoleView::new(&*album.title, main));
    }
    let add = render_add_button(console);
    let songs: usize = albums.iter().map(|album| album.tracks.len()).sum();
    let main = html! {
        @if albums.is_empty() {
            (page_header("Music", html! {}, html! {}))
            (empty_state(Icon::Music, "No music yet", "Albums that you and your friends add to a club appear here.", add))
        } @else {
            (page_header("Music", html! { (format_count(albums.len(), "album")) ", " (format_count(songs, "song")) }, add))
            @if !chosen.is_empty() { (notice(StatusTone::Dim, "That album is no longer listed", html! {})) }
            (render_unplayable_notice(base))
            (render_album_grid(&albums, query, base))
        }
        (equivalent_command(&["track", "list"]))
    };
    Ok(ConsoleView::new("Music", main))
}

/// Leads to the form of each page in which the user votes.
fn render_add_button(console: &mut Console<'_>) -> Html {
    let (true, Ok(pages)) = (console.keys.is_some(), lookup::list_current_pages(console.client))
    else {
        return html! {};
    };
    let own = pages.iter().filter(|page| !page.demonstration).take(KEY_LOOKUP_PAGES_MAX);
    let own: Vec<_> = own
        .filter(|page| !console.own_participant_keys(&page.page_id.to_string()).is_empty())
        .collect();
    let form = |id: &str| build_url("page", &[("id", id), ("show", "music")]);
    html! {
        @match &own[..] {
            [] => a .button href="./" { "Found or join a club" },
            [page] => a .button href=(form(&page.page_id.to_string())) { (icon(Icon::Plus)) "Add music" },
            several => @for page in several {
                a .button .secondary href=(form(&page.page_id.to_string())) { (icon(Icon::Plus)) span { "Add to " (render_domain_name(&page.name)) } }
            },
        }
    }
}

/// The most pages in which the user's keys are looked up (choice: each costs requests).
const KEY_LOOKUP_PAGES_MAX: usize = 16;

fn render_unplayable_notice(base: Option<&str>) -> Html {
    let why = html! {
        p { "The part of djdns that serves music is off, or does not listen on this address." }
        (collapsible("Details", html! { p { "Start the daemon with " code { "--content" } "." } }))
    };
    html! { @if base.is_none() { (notice(StatusTone::Notice, "Music cannot be played here", why)) } }
}

/// Whether the words of a search occur in the album, or in the album and one of its songs.
fn album_matches_query(album: &Album, search: &SearchQuery) -> bool {
    search.is_empty()
        || search.matches(&[&album.title, &album.artist, &album.page, &album.genres.join(" ")])
        || album.tracks.iter().any(|track| {
            search.matches(&[&album.title, &album.artist, &track.title, &track.artist])
        })
}

fn render_album_grid(albums: &[Album], query: &FormFields, base: Option<&str>) -> Html {
    let find = query.get("find");
    let search = SearchQuery::new(find);
    let found: Vec<&Album> =
        albums.iter().filter(|album| album_matches_query(album, &search)).collect();
    let from = query.get("from").parse().ok().filter(|from| *from < found.len()).unwrap_or(0);
    let next = from + ALBUMS_PER_VIEW;
    let starting = |from: usize| build_url("music", &[("find", find), ("from", &from.to_string())]);
    html! {
        // Each update reads the whole library.
        form .find role="search" data-live=[(albums.len() > ALBUMS_PER_VIEW).then_some(30_000)] {
            input type="search" name="find" value=(find) aria-label="Find music" placeholder="Album, artist or song";
            button .secondary { (icon(Icon::Search)) "Find" }
        }
        @if found.is_empty() {
            (empty_state(Icon::Search, "No music matches", "Try fewer words.", html! { a .button .secondary href="music" { "Show all albums" } }))
        } @else {
            ul .albums {
                @for album in found.iter().skip(from).take(ALBUMS_PER_VIEW) {
                    li id={ "album-" (album.id) } {
                        a href=(build_url("music", &[("album", &album.id.to_string())])) {
                            (render_cover(base, album.cover, &album.title))
                            strong { (render_untrusted_text(&album.title)) }
                            span .dim .small { (render_untrusted_text(&album.artist)) }
                        }
                    }
                }
            }
        }
        @if found.len() > ALBUMS_PER_VIEW {
            nav .buttons aria-label="More albums" {
                @if from > 0 { a .button .secondary href=(starting(from.saturating_sub(ALBUMS_PER_VIEW))) { (icon(Icon::Back)) "Previous" } }
                @if next < found.len() { a .button .secondary href=(starting(next)) { "Next" (icon(Icon::Forward)) } }
                span .dim { (from + 1) " to " (next.min(found.len())) " of " (format_count(found.len(), "album")) }
            }
        }
    }
}

fn to_player_song<'a>(album: &'a Album, track: &'a Track) -> PlayerSong<'a> {
    PlayerSong {
        content: track.hash,
        title: &track.title,
        artist: if track.artist.is_empty() { &album.artist } else { &track.artist },
        cover: album.cover,
        seconds: track.duration.as_secs(),
    }
}

fn render_album_songs(album: &Album, base: Option<&str>) -> Html {
    let all: Vec<PlayerSong<'_>> =
        album.tracks.iter().map(|track| to_player_song(album, track)).collect();
    let seconds = all.iter().fold(0u64, |sum, song| sum.saturating_add(song.seconds));
    let away = album.tracks.iter().filter(|track| !track.is_stored()).count();
    let page = strip_root_dot(&album.page);
    let places: Vec<_> = album.tracks.iter().zip(&all).collect();
    let discs: Vec<_> = places.chunk_by(|(song, _), (next, _)| song.disc == next.disc).collect();
    html! {
        (back_link("music", "All albums"))
        header .album-header {
            (render_cover(base, album.cover, &album.title))
            div {
                h1 { (render_untrusted_text(&album.title)) }
                @if !album.artist.is_empty() { p { a href=(build_url("music", &[("find", &album.artist)])) { (render_untrusted_text(&album.artist)) } } }
                p .dim .small {
                    @if !album.date.is_empty() { (render_untrusted_text(&album.date)) " · " }
                    @if !album.genres.is_empty() { (render_untrusted_text(&album.genres.join(", "))) " · " }
                    (format_count(all.len(), "song")) " · " (format_duration(seconds)) " · on " (render_domain_name(page))
                }
                @if let Some(base) = base {
                    div .buttons .needs-script {
                        button type="button" data-play=(player::encode_playlist(base, &all)) { (player::render_play_label("Play")) }
                    }
                }
            }
        }
        (render_unplayable_notice(base))
        div .card .songs data-queue {
            @for disc in &discs {
                @let number = disc[0].0.disc;
                @let title = album.disc_titles.iter().find(|titled| titled.disc == number);
                @if discs.len() > 1 || number > 1 || title.is_some() {
                    h2 { "Disc " (number) @if let Some(titled) = title { ": " (render_untrusted_text(&titled.title)) } }
                }
                ol {
                    @for (place, song) in *disc {
                        (render_song_row(&place.side.clone().unwrap_or_else(|| place.number.to_string()), song, &album.artist, base))
                    }
                }
            }
        }
        @if away > 0 {
            p .dim .small { "This machine fetches " (format_count(away, "song")) " of this album from other machines when you play." }
        }
        (equivalent_command(&["track", "list", page]))
    }
}

fn render_song_row(
    place: &str,
    song: &PlayerSong<'_>,
    album_artist: &str,
    base: Option<&str>,
) -> Html {
    html! {
        li .song {
            span .place { (place) }
            @if let Some(base) = base {
                button .quiet .icon-only .needs-script type="button" data-play=(player::encode_playlist(base, &[*song])) {
                    span .place aria-hidden="true" { (place) }
                    (player::render_play_label(""))
                    span .visually-hidden { "Play " (render_untrusted_text(song.title)) }
                }
            }
            div .row-text {
                div .row-title { (render_untrusted_text(song.title)) }
                @if song.artist != album_artist { div .row-details { (render_untrusted_text(song.artist)) } }
            }
            @if song.seconds > 0 { span .number .dim .small { (format_duration(song.seconds)) } }
            @if let Some(base) = base {
                noscript { audio controls preload="none" src=(player::content_url(base, song.content)) {} }
            }
        }
    }
}

/// The albums of a proposal.
pub(crate) fn render_proposed_albums(albums: &[ProposedAlbum], media: Option<&str>) -> Html {
    html! { @if !albums.is_empty() { div .cards { @for album in albums { (render_proposed_album(album, media)) } } } }
}

/// A proposed album with its cover and songs. `media` is the address of the content server.
fn render_proposed_album(album: &ProposedAlbum, media: Option<&str>) -> Html {
    let songs = album.songs.iter().map(|song| PlayerSong {
        content: song.content,
        title: &song.title,
        artist: &song.artist,
        cover: album.cover,
        seconds: song.seconds.into(),
    });
    let songs: Vec<PlayerSong<'_>> = songs.collect();
    let list = html! {
        ol .proposed-songs {
            @for song in &songs {
                li {
                    @match media {
                        Some(base) => { a href=(player::content_url(base, song.content)) data-play=(player::encode_playlist(base, std::slice::from_ref(song))) { (render_untrusted_text(song.title)) } }
                        None => { (render_untrusted_text(song.title)) }
                    }
                    " " span .dim { (format_duration(song.seconds)) }
                }
            }
        }
        @if album.more > 0 { p .dim .small { "and " (format_count(album.more, "more song")) } }
    };
    html! {
        div .proposed-album {
            (render_cover(media, album.cover, &album.title))
            div .stack {
                p { strong { (render_untrusted_text(&album.title)) } br; span .dim { (render_untrusted_text(&album.artist)) } }
                (player::render_play_button(media, &songs, "Listen"))
                (collapsible(&format_count(songs.len() + album.more, "song"), list))
            }
        }
    }
}
