//! The contents of a proposal besides its sentence: its parts and consequences, and records.

use djdns_api::{
    change::{ChangeTense, DiffLine, SiteChange},
    review::VoteSummary,
    sentence::{ChangeReview, DescriptionNote},
    text::change::diff,
};
use djdns_base::id::Id;
use djdns_page::change::ChangeKind;
use maud::{Html, html};

use super::SentenceRenderer;
use crate::{
    markup::{StatusTone, render_untrusted_text},
    ui::{Icon, icon, notice},
};

/// The heading of a warning about a proposal.
pub const WARNING_HEADING: &str = "Check this before you vote";

/// The parts that the sentence summarizes, and the notes. Every view of a sentence must show them.
pub(crate) fn render_details(voice: SentenceRenderer<'_>, review: &ChangeReview) -> Html {
    let parts = review.description.parts(review.tense);
    html! {
        @if !parts.is_empty() { ul .parts { @for part in &parts { li { (voice.render_text(part)) } } } }
        (render_notes(voice, &review.description.notes, review.tense == ChangeTense::Wants))
    }
}

/// All that a row shows below the sentence of a proposal: the votes with their reasons, the parts and the notes.
pub(crate) fn render_votes_and_details(voice: SentenceRenderer<'_>, review: &ChangeReview) -> Html {
    let votes = review.votes.iter().flat_map(|votes| [votes.cast(), votes.outlook()]).flatten();
    let votes = Vec::from_iter(votes);
    html! {
        @if !votes.is_empty() { p { (voice.render_texts(&votes)) } }
        @if let Some(votes) = &review.votes { (render_voter_reasons(voice, votes)) }
        (render_details(voice, review))
    }
}

/// The reasons that voters gave, each after its voter.
pub(crate) fn render_voter_reasons(voice: SentenceRenderer<'_>, votes: &VoteSummary) -> Html {
    html! { @for reason in votes.describe_reasons() { blockquote { (voice.render_text(&reason)) } } }
}

/// The consequences as a list, and then the warnings. Once a proposal is not open, its warnings ask for nothing.
pub(crate) fn render_notes(
    voice: SentenceRenderer<'_>,
    notes: &[DescriptionNote],
    is_open: bool,
) -> Html {
    let (tone, title) =
        if is_open { (StatusTone::Notice, WARNING_HEADING) } else { (StatusTone::Dim, "") };
    html! {
        @if notes.iter().any(|note| !note.is_warning) {
            ul .consequences {
                @for note in notes.iter().filter(|note| !note.is_warning) { li { (icon(Icon::Info)) span { (voice.render_text(&note.text)) } } }
            }
        }
        @for note in notes.iter().filter(|note| note.is_warning) {
            (notice(tone, title, html! { p { (voice.render_text(&note.text)) } }))
        }
    }
}

/// The removed and added records of operations or a petition, given their ids and all their lines.
/// Empty if there are none.
pub(crate) fn render_record_changes(
    review: Option<&ChangeReview>,
    reports: &[(Id, &[DiffLine])],
) -> Html {
    let mut lines = Vec::new();
    for (id, report) in reports {
        let Some(data) = review.and_then(|review| review.diff(*id)) else {
            lines.extend_from_slice(report);
            continue;
        };
        lines.extend(diff::diff_records(&data.entry, data.lists_unchanged, false));
        lines.extend(diff::diff_music(&data.entry));
        if let Some(removed @ SiteChange::Removed) = &data.site {
            lines.extend(diff::describe_site_change(removed));
        }
    }
    html! { @if !lines.is_empty() { (render_diff_lines(&lines)) } }
}

pub fn render_diff_lines(lines: &[DiffLine]) -> Html {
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
                    code { (render_untrusted_text(&line.text)) }
                }
            }
        }
    }
}
