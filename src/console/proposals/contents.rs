//! The contents of a proposal besides its sentence: its parts and consequences, sites, and records.

use maud::{Markup, html};

use super::Voice;
use crate::{
    api::change::{FileChanges, SiteChange, SiteHosts, Tense},
    console::{
        markup::{Tone, plain, sentence},
        ui::{Icon, fold, icon, notice},
    },
    id::Id,
    page::change::ChangeKind,
    text::{
        change::diff::{self, Line},
        review::Review,
    },
};

/// What a warning about a proposal asks for.
const CHECK: &str = "Check this before you vote";

/// The parts that the sentence summarizes, and the notes. Every view of a sentence must show them.
pub fn details(voice: Voice<'_>, review: &Review) -> Markup {
    let parts = review.description.parts(review.tense);
    let notes = || review.description.notes.iter();
    // Once a proposal has ended, its warnings ask for nothing.
    let (tone, title) =
        if review.tense == Tense::Wants { (Tone::Notice, CHECK) } else { (Tone::Dim, "") };
    html! {
        @if !parts.is_empty() { ul .parts { @for part in &parts { li { (voice.text(part)) } } } }
        @if notes().any(|note| !note.is_warning) {
            ul .consequences {
                @for note in notes().filter(|note| !note.is_warning) { li { (icon(Icon::Info)) span { (voice.text(&note.text)) } } }
            }
        }
        @for note in notes().filter(|note| note.is_warning) {
            (notice(tone, title, html! { p { (voice.text(&note.text)) } }))
        }
    }
}

/// The previews of proposed sites, the other hosts that they use, and how their files change.
pub fn sites(review: &Review) -> Markup {
    let sites = review.diffs.iter().filter_map(|diff| match &diff.site {
        Some(SiteChange::Published { changes, hosts, .. }) => Some((changes, hosts)),
        _ => None,
    });
    let sites: Vec<(&FileChanges, &SiteHosts)> = sites.collect();
    let files: Vec<Line> =
        sites.iter().flat_map(|(changes, _)| diff::file_lines(changes)).collect();
    html! {
        @if !review.previews.is_empty() || !sites.is_empty() {
            div .proposed-site .stack {
                div .cluster {
                    @for (name, url) in &review.previews {
                        a .button .secondary href=(url) target="_blank" rel="noopener noreferrer" {
                            (icon(Icon::Open)) span { "Preview " (plain(name)) }
                        }
                    }
                }
                @for (changes, hosts) in sites {
                    @if let Some(warning) = diff::file_warning(changes) { (notice(Tone::Notice, CHECK, html! { p { (sentence(&warning)) } })) }
                    @let hosts = diff::other_hosts(hosts);
                    @if !hosts.is_empty() { (notice(Tone::Notice, CHECK, html! { @for line in &hosts { p { (sentence(line)) } } })) }
                    @if let Some(totals) = diff::file_totals(changes) { p .dim .small { "Files: " (totals) } }
                }
                @if !files.is_empty() { (fold("Changed files", lines_list(&files))) }
            }
        }
    }
}

/// The removed and added records of operations or a petition, given their ids and all their lines.
/// Empty if there are none.
pub fn records(review: Option<&Review>, reports: &[(Id, &[Line])]) -> Markup {
    let mut lines = Vec::new();
    for (id, report) in reports {
        let Some(data) = review.and_then(|review| review.diff(*id)) else {
            lines.extend_from_slice(report);
            continue;
        };
        lines.extend(diff::records(&data.entry, data.lists_unchanged, true));
        if let Some(removed @ SiteChange::Removed) = &data.site {
            lines.extend(diff::site(removed));
        }
    }
    html! { @if !lines.is_empty() { (lines_list(&lines)) } }
}

fn lines_list(lines: &[Line]) -> Markup {
    html! {
        ul .diff {
            @for line in lines {
                @let (class, sign, meaning) = match line.kind {
                    Some(ChangeKind::Removed) => ("gone", "−", "removed: "),
                    Some(ChangeKind::Added) => ("new", "+", "added: "),
                    Some(ChangeKind::Changed) => ("changed", "~", "changed: "),
                    None => ("kept", "", ""),
                };
                li class=(class) {
                    span .sign aria-hidden="true" { (sign) }
                    span .visually-hidden { (meaning) }
                    code { (plain(&line.text)) }
                }
            }
        }
    }
}
