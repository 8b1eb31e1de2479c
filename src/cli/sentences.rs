//! Prints the sentences about proposals, batches and petitions that the console shows too.

use super::output::{Paint, Style};
use crate::{
    client::signing::Acquaintances,
    control::{
        names::DIFF_NOTE,
        review::Review,
        sentence::{Reader, Tense, Text, Word, words},
    },
    music::album::MUSIC_TYPES,
    page::record::RecordType,
};

/// A text with the names that the user knows.
pub fn line(text: &Text, known: &Acquaintances) -> String {
    text.line(Reader { name: &|key| known.short(key), own: None })
}

/// The sentence in a tense, and a line for each of its parts and notes.
pub fn lines(review: &Review, tense: Tense, known: &Acquaintances) -> Vec<String> {
    let review = Review { tense, ..review.clone() };
    review.lines(Reader { name: &|key| known.short(key), own: None })
}

/// The sentence with its parts, notes and songs, indented below a row of a table. Empty without a review.
pub fn block(review: Option<&Review>, known: &Acquaintances, style: Style) -> String {
    let Some(review) = review else { return String::new() };
    let mut out = String::new();
    for (n, line) in lines(review, review.tense, known).iter().enumerate() {
        out += &match n {
            0 => format!("    {}\n", style.paint(Paint::Bold, line)),
            _ if line.starts_with("Warning: ") => {
                format!("      {}\n", style.paint(Paint::Notice, line))
            }
            _ => format!("      {line}\n"),
        };
    }
    for album in &review.albums {
        let songs = album.songs.iter().map(|song| Word::Quoted(song.title.clone()).into());
        let songs = Text::list(songs, album.more, "and");
        let songs = words!["Songs of ", Word::Quoted(album.title.clone()), ": ", songs];
        out += &format!("      {}\n", line(&songs, known));
    }
    out
}

/// The lines of a diff that add something to its review. Music records are hashes, and `--json` has them.
pub fn records<'d>(diff: &'d [String], review: Option<&Review>) -> Vec<&'d String> {
    let is_music = |line: &String| {
        let rtype = line.get(2..).and_then(|record| record.split(' ').nth(2));
        rtype
            .and_then(|word| word.parse::<RecordType>().ok())
            .is_some_and(|it| MUSIC_TYPES.contains(&it))
    };
    let has_music = diff.iter().any(is_music);
    let is_told = |line: &&String| {
        is_music(line)
            || has_music && line.starts_with("  and ")
            || line.starts_with(DIFF_NOTE) && !line.contains('`')
    };
    diff.iter().filter(|line| review.is_none() || !is_told(line)).collect()
}
