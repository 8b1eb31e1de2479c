//! Prints the sentences about proposals, batches and petitions that the console shows too.

use djdns_api::{
    change::{ChangeTense, DiffLine},
    sentence::{ChangeReview, DescriptionNote, RichText},
    text::{
        change::{diff, music::format_song_list},
        sentence::words,
    },
};
use djdns_base::id::Id;
use djdns_client::signing::KeyNames;

use super::output::{TerminalStyle, TextColor};

/// A text with the names that the user knows.
pub(crate) fn render_text(text: &RichText, known: &KeyNames) -> String {
    text.line(known.reader())
}

/// The sentence in a tense, and a line for each of its parts and notes.
pub(crate) fn render_review_lines(
    review: &ChangeReview,
    tense: ChangeTense,
    known: &KeyNames,
) -> Vec<String> {
    let review = ChangeReview { tense, ..review.clone() };
    review.lines(known.reader())
}

/// [`render_review`], indented below a row of a table. Empty without a review.
pub(crate) fn render_indented_review(
    review: Option<&ChangeReview>,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let paragraph = review.map_or_default(|review| render_review(review, known, style));
    paragraph.lines().map(|line| format!("    {line}\n")).collect()
}

/// The sentence, and below it its parts, notes and songs.
pub(crate) fn render_review(
    review: &ChangeReview,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let reader = known.reader();
    let sentence = style.paint(TextColor::Bold, &review.sentence(reader).line(reader));
    format!("{sentence}\n{}", render_review_body(review, known, style))
}

/// The parts, notes and songs of a review.
pub(crate) fn render_review_body(
    review: &ChangeReview,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let reader = known.reader();
    let mut out = String::new();
    for part in review.description.parts(review.tense) {
        out += &format!("  {}\n", words!["* ", part].line(reader));
    }
    out += &render_notes(&review.description.notes, "  ", known, style);
    for detail in review.albums.iter().map(format_song_list) {
        out += &format!("  {}\n", render_text(&detail, known));
    }
    out
}

/// An indented line for each note.
pub(crate) fn render_notes(
    notes: &[DescriptionNote],
    indent: &str,
    known: &KeyNames,
    style: TerminalStyle,
) -> String {
    let line = |note: &DescriptionNote| {
        let paint = if note.is_warning { TextColor::Notice } else { TextColor::Plain };
        format!("{indent}{}\n", style.paint(paint, &note.line(known.reader())))
    };
    notes.iter().map(line).collect()
}

/// The lines of a diff that add something to its review. Without the diff as data, all lines.
pub(crate) fn filter_diff_lines(
    id: Id,
    all: &[DiffLine],
    review: Option<&ChangeReview>,
) -> Vec<DiffLine> {
    review
        .and_then(|review| review.diff(id))
        .map_or_else(|| all.to_vec(), diff::supplementary_diff_lines)
}
