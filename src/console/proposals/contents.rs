//! What a proposal contains besides its sentence: its parts and consequences, albums, sites, and records.

use maud::{Markup, html};

use super::Voice;
use crate::{
    console::{
        markup::{Tone, counted, plain, sentence},
        player::{self, Song},
        ui::{Icon, fold, icon, notice},
    },
    control::{
        names::DIFF_NOTE,
        review::{ProposedAlbum, Review},
        sites::{PREVIEW_LINE, SITE_LINE},
    },
};

/// The parts that the sentence summarizes, and the notes. Every view of a sentence must show them.
pub fn details(voice: Voice<'_>, review: &Review) -> Markup {
    let parts = review.description.parts(review.tense);
    let notes = || review.description.notes.iter();
    html! {
        @if !parts.is_empty() { ul .parts { @for part in &parts { li { (voice.text(part)) } } } }
        @if notes().any(|note| !note.is_warning) {
            ul .consequences {
                @for note in notes().filter(|note| !note.is_warning) { li { (icon(Icon::Info)) span { (voice.text(&note.text)) } } }
            }
        }
        @for note in notes().filter(|note| note.is_warning) {
            (notice(Tone::Notice, "", html! { p { (voice.text(&note.text)) } }))
        }
    }
}

/// An album with its cover and songs. `media` is the address of the content server.
pub fn album(album: &ProposedAlbum, media: Option<&str>) -> Markup {
    let cover = album.cover.map(|cover| cover.to_string());
    let contents: Vec<String> = album.songs.iter().map(|song| song.content.to_string()).collect();
    let songs = album.songs.iter().zip(&contents).map(|(song, content)| Song {
        content,
        title: &song.title,
        artist: &song.artist,
        cover: cover.as_deref(),
        seconds: song.seconds,
    });
    let songs: Vec<Song<'_>> = songs.collect();
    let list = html! {
        ol .proposed-songs {
            @for song in &songs {
                li {
                    @match media {
                        Some(base) => { a href=(player::address(base, song.content)) data-play=(player::playlist(base, std::slice::from_ref(song))) { (plain(song.title)) } }
                        None => { (plain(song.title)) }
                    }
                    " " span .dim { (player::clock(song.seconds)) }
                }
            }
        }
        @if album.more > 0 { p .dim .small { "and " (counted(album.more, "more song")) } }
    };
    html! {
        div .proposed-album {
            (player::cover(media, cover.as_deref(), &album.title))
            div .stack {
                p { strong { (plain(&album.title)) } br; span .dim { (plain(&album.artist)) } }
                (player::play_button(media, &songs, "Listen"))
                (fold(&counted(songs.len() + album.more, "song"), list))
            }
        }
    }
}

/// The lines of a diff about records, and the lines about the files of a site.
fn split(diff: &[String]) -> (&[String], &[String]) {
    let site = diff.iter().position(|line| line.starts_with(SITE_LINE));
    diff.split_at(site.unwrap_or(diff.len()))
}

/// The previews of proposed sites, and how their files change.
pub fn sites(review: &Review, diffs: &[&[String]]) -> Markup {
    let lines = diffs.iter().flat_map(|diff| split(diff).1);
    let lines =
        lines.filter(|line| !line.starts_with(SITE_LINE) && !line.starts_with(PREVIEW_LINE));
    let (files, remarks): (Vec<&String>, Vec<&String>) =
        lines.partition(|line| !line.starts_with(' ') || line.starts_with("  and "));
    html! {
        @if !review.previews.is_empty() || !remarks.is_empty() {
            div .proposed-site .stack {
                div .cluster {
                    @for (name, url) in &review.previews {
                        a .button .secondary href=(url) target="_blank" rel="noopener noreferrer" {
                            (icon(Icon::Open)) span { "Preview " (plain(name)) }
                        }
                    }
                }
                @for remark in remarks {
                    @match remark.trim_start().strip_prefix("files: ") {
                        Some(counts) => { p .dim .small { "Files: " (plain(counts)) } }
                        None => { (notice(Tone::Notice, "", html! { p { (sentence(remark.trim_start())) } })) }
                    }
                }
                @if !files.is_empty() { (fold("Changed files", lines_list(files.into_iter()))) }
            }
        }
    }
}

/// The removed and added records. Empty if there are none.
pub fn records(diffs: &[&[String]]) -> Markup {
    let lines = diffs.iter().flat_map(|diff| split(diff).0);
    let lines: Vec<&String> = lines.filter(|line| !line.starts_with(DIFF_NOTE)).collect();
    html! { @if !lines.is_empty() { (lines_list(lines.into_iter())) } }
}

fn lines_list<'l>(lines: impl Iterator<Item = &'l String>) -> Markup {
    html! {
        ul .diff {
            @for line in lines {
                @let (class, sign, meaning) = match line.as_bytes().first() {
                    Some(b'-') => ("gone", "−", "removed: "),
                    Some(b'+') => ("new", "+", "added: "),
                    Some(b'~') => ("changed", "~", "changed: "),
                    _ => ("kept", "", ""),
                };
                li class=(class) {
                    span .sign aria-hidden="true" { (sign) }
                    span .visually-hidden { (meaning) }
                    code { (plain(line.get(1..).unwrap_or_default().trim_start())) }
                }
            }
        }
    }
}
