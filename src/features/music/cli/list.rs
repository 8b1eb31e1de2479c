//! `djdns track list`: albums and their tracks.

use djdns_api::text::plain_text::sanitize;
use djdns_base::{
    id::Id,
    util::message::{message, step},
};
use djdns_cli::{
    context::CommandContext,
    output,
    table::{TextTable, number_cell, text_cell},
};
use djdns_client::Result;
use schemars::JsonSchema;
use serde::Serialize;

use crate::{
    api::{Album, Track, TrackState, catalog::abbreviate_hash},
    client::catalog::{format_duration, music},
    text::format_album_heading,
};

#[derive(Serialize, JsonSchema)]
pub(crate) struct CatalogJson<'a> {
    albums: &'a [Album],
    unlisted: Vec<UnlistedJson>,
    held_bytes: u64,
    max_bytes: u64,
}

/// A file that no page lists.
#[derive(Serialize, JsonSchema)]
pub(crate) struct UnlistedJson {
    content: Id,
    size: u64,
    pinned: bool,
}

impl From<&Track> for UnlistedJson {
    fn from(file: &Track) -> UnlistedJson {
        UnlistedJson {
            content: file.hash,
            size: file.size,
            pinned: file.state == TrackState::Pinned,
        }
    }
}

fn state_label(state: TrackState) -> &'static str {
    match state {
        TrackState::Stored => "here",
        TrackState::Pinned => "pinned",
        TrackState::Copy => "copy",
        TrackState::Fetching => "fetching",
        TrackState::Absent | TrackState::Unknown => "not downloaded",
    }
}

pub(super) fn run(context: &mut CommandContext, page: Option<&str>) -> Result<()> {
    let report = music(context, page)?;
    if page.is_none() {
        context.report_omitted_pages()?;
    }

    if context.json {
        return output::print_json(&CatalogJson {
            albums: &report.albums,
            unlisted: output::to_json_reports(&report.unlisted),
            held_bytes: report.stored_bytes,
            max_bytes: report.capacity_bytes,
        });
    }
    if report.albums.is_empty() {
        context.show_note(
            message!("no page on this machine lists music")
                .step(step!("To add some: "["djdns track add FOLDER --page PAGE"]))
                .joined(". "),
        );
    }
    let mut shown = String::new();
    for album in &report.albums {
        shown += &format!("{} ({})", format_album_heading(album), album.id.short());
        if !album.genres.is_empty() {
            shown += &format!("  {}", sanitize(&album.genres.join(", ")));
        }
        shown.push('\n');
        let mut table = TextTable::new(["", "", "", "", "", ""]);
        for (track, place) in album.tracks.iter().zip(album.position_labels()) {
            let artist = if track.artist == album.artist { "" } else { &track.artist };
            table.add_row([
                number_cell(place),
                text_cell(&track.title),
                text_cell(artist),
                number_cell(format_duration(track.duration.as_secs())),
                text_cell(abbreviate_hash(track.hash)),
                text_cell(state_label(track.state)),
            ]);
        }
        let (_, rows) = table.lines(context.style);
        shown.extend(rows.iter().map(|row| format!("{row}\n")));
    }
    if !report.unlisted.is_empty() && page.is_none() {
        shown += "files that no page lists\n";
        for file in &report.unlisted {
            let state = state_label(file.state);
            shown += &format!("   {}  {} bytes  {state}\n", abbreviate_hash(file.hash), file.size);
        }
    }
    context.print_paged(&shown)
}
