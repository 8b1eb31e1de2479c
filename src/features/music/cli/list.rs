//! `djdns track list`: albums and their tracks.

use serde::Serialize;

use crate::{
    cli::{
        context::CommandContext,
        output,
        table::{TextTable, number_cell, text_cell},
    },
    client::Result,
    features::music::{
        api::{AlbumDetails, AlbumRow, SongDetails, TrackRow, Unlisted},
        client::catalog::{self, format_duration},
        text::format_album_heading,
    },
    text::plain_text::sanitize,
};

#[derive(Serialize)]
struct CatalogJson<'a> {
    albums: Vec<AlbumJson<'a>>,
    unlisted: &'a [Unlisted],
    held_bytes: u64,
    max_bytes: u64,
}

#[derive(Serialize)]
struct AlbumJson<'a> {
    id: &'a str,
    page: &'a str,
    title: &'a str,
    artist: &'a str,
    date: &'a str,
    cover: Option<&'a str>,
    names: &'a [String],
    tracks: Vec<TrackJson<'a>>,
    artists: &'a [String],
    genres: &'a [String],
    compilation: bool,
    added: u64,
    disc_titles: Vec<DiscJson<'a>>,
}

#[derive(Serialize)]
struct TrackJson<'a> {
    #[serde(flatten)]
    row: &'a TrackRow,
    #[serde(flatten)]
    details: &'a SongDetails,
}

#[derive(Serialize)]
struct DiscJson<'a> {
    disc: u32,
    title: &'a str,
}

fn album_json<'a>((album, details): (&'a AlbumRow, &'a AlbumDetails)) -> AlbumJson<'a> {
    let tracks = album.tracks.iter().zip(&details.songs);
    let discs = details.disc_titles.iter().map(|(disc, title)| DiscJson { disc: *disc, title });
    AlbumJson {
        id: &album.id,
        page: &album.page,
        title: &album.title,
        artist: &album.artist,
        date: &album.date,
        cover: album.cover.as_deref(),
        names: &album.names,
        tracks: tracks.map(|(row, details)| TrackJson { row, details }).collect(),
        artists: &details.artists,
        genres: &details.genres,
        compilation: details.is_compilation,
        added: details.added,
        disc_titles: discs.collect(),
    }
}

pub(super) fn run(context: &mut CommandContext, page: Option<&str>) -> Result<()> {
    let (report, details) = catalog::fetch_albums(context, page)?;
    if page.is_none() {
        context.report_omitted_pages()?;
    }

    let albums = report.albums.iter().zip(&details);
    if context.json {
        return output::print_json(&CatalogJson {
            albums: albums.map(album_json).collect(),
            unlisted: &report.unlisted,
            held_bytes: report.held_bytes,
            max_bytes: report.max_bytes,
        });
    }
    if report.albums.is_empty() {
        context.show_note("no page on this machine lists music. To add some: `djdns track add FOLDER --page PAGE`");
    }
    let mut shown = String::new();
    for (album, details) in albums {
        shown += &format!("{} ({})", format_album_heading(album), &album.id[..8]);
        if !details.genres.is_empty() {
            shown += &format!("  {}", sanitize(&details.genres.join(", ")));
        }
        shown.push('\n');
        let mut table = TextTable::new(["", "", "", "", "", ""]);
        for (track, place) in album.tracks.iter().zip(details.position_labels()) {
            let artist = if track.artist == album.artist { "" } else { &track.artist };
            table.add_row([
                number_cell(place),
                text_cell(&track.title),
                text_cell(artist),
                number_cell(format_duration(track.duration)),
                text_cell(&track.content[..12]),
                text_cell(if track.state == "away" { "not downloaded" } else { &track.state }),
            ]);
        }
        let (_, rows) = table.lines(context.style);
        shown.extend(rows.iter().map(|row| format!("{row}\n")));
    }
    if !report.unlisted.is_empty() && page.is_none() {
        shown += "files that no page lists\n";
        for file in &report.unlisted {
            let state = if file.pinned { "pinned" } else { "here" };
            shown += &format!("   {}  {} bytes  {state}\n", &file.content[..12], file.size);
        }
    }
    context.print_paged(&shown)
}
