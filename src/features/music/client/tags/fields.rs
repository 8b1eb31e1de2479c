//! Turns what taggers write, and the names of files, into titles, artists and numbers.

use std::path::Path;

use lofty::tag::{ItemKey, Tag};

use super::{FileTags, sanitize_text};
use crate::limits::MUSIC_TAG_VALUES_MAX;

/// The separators of artists in one text. `AC/DC`, `Simon & Garfunkel` and `Tyler, the Creator` are one artist each.
const ARTIST_SEPARATORS: [&str; 6] = [";", " / ", " feat. ", " Feat. ", " ft. ", " featuring "];

/// Takes each field from the first of a file's tags that has it.
pub(crate) fn fill_from_tags(tags: &mut FileTags, found: &[&Tag]) {
    let values = |key: ItemKey| {
        let mut lists =
            found.iter().map(|tag| deduplicate(tag.get_strings(key).map(repair_encoding)));
        lists.find(|list| !list.is_empty()).unwrap_or_default()
    };
    let text = |key| values(key).into_iter().next().unwrap_or_default();
    // Picard writes the credit as it is printed under the first key, and each artist under the second.
    let artists = |credit, each| match (values(credit), values(each)) {
        (credit, each) if each.is_empty() => {
            (sanitize_text(&credit.join(", ")), split_values(&credit, &ARTIST_SEPARATORS))
        }
        (credit, each) => {
            let credit = if credit.is_empty() { &each } else { &credit };
            (sanitize_text(&credit.join(", ")), split_values(&each, &[";"]))
        }
    };
    tags.title = text(ItemKey::TrackTitle);
    (tags.artist, tags.artists) = artists(ItemKey::TrackArtist, ItemKey::TrackArtists);
    tags.album = text(ItemKey::AlbumTitle);
    (tags.album_artist, tags.album_artists) = artists(ItemKey::AlbumArtist, ItemKey::AlbumArtists);
    tags.genres = split_values(&values(ItemKey::Genre), &[";"]);
    tags.is_compilation = ["1", "true"].contains(&&*text(ItemKey::FlagCompilation).to_lowercase());
    tags.release_id = text(ItemKey::MusicBrainzReleaseId);
    let dates = [ItemKey::RecordingDate, ItemKey::ReleaseDate, ItemKey::Year].map(text);
    // Some taggers write zeros for an unknown date.
    let is_date = |date: &String| !date.trim_matches(['0', '-']).is_empty();
    tags.date = dates.into_iter().find(is_date).unwrap_or_default();
    tags.disc_title = text(ItemKey::SetSubtitle);
    // lofty gives an ID3v2 or APE number that is not only digits, such as `B1`, under the key of the total.
    let number = |key, total| match (text(key), text(total)) {
        (number, total) if number.is_empty() && total.parse::<u32>().is_err() => total,
        (number, _) => number,
    };
    let track = number(ItemKey::TrackNumber, ItemKey::TrackTotal);
    let place = ParsedTrackPosition::parse(&track).map_or_default(|(place, _)| place);
    let disc = number(ItemKey::DiscNumber, ItemKey::DiscTotal);
    let disc = parse_leading_number(disc.trim_start_matches(|c: char| !c.is_ascii_digit())).0;
    (tags.disc, tags.side, tags.number) = (disc.unwrap_or(place.disc), place.side, place.number);
}

/// Fills in a missing title and place from the file's name: `03 - Title.mp3`, `2-03 Title.m4a`, `B1 Title.flac`.
pub(crate) fn fill_from_file_name(tags: &mut FileTags, path: &Path) {
    let stem = sanitize_text(&path.file_stem().unwrap_or_default().to_string_lossy());
    let numbered = ParsedTrackPosition::parse(&stem).and_then(|(place, rest)| {
        let title = rest.trim_start_matches([' ', '-', '.', '_']);
        let is_apart = rest.is_empty() || title.len() < rest.len();
        // `1999`, `U2` and `B52` are names.
        let most = if place.side > 0 { 9 } else { 999 };
        (is_apart
            && place.side <= 8
            && place.number <= most
            && stem.starts_with(|c: char| !c.is_lowercase()))
        .then_some((place, title))
    });
    let (place, title) = numbered.unwrap_or_default();
    if tags.number == 0 && tags.side == 0 {
        (tags.side, tags.number) = (place.side, place.number);
    }
    if tags.disc == 0 && tags.number == place.number {
        tags.disc = place.disc;
    }
    if tags.title.is_empty() {
        tags.title = if title.is_empty() { &stem } else { title }.to_owned();
    }
}

/// A place in an album. Parts that are not known are 0.
#[derive(Clone, Copy, Default)]
struct ParsedTrackPosition {
    disc: u32,
    side: u32,
    number: u32,
}

impl ParsedTrackPosition {
    /// Reads `3`, `2-03`, `2.03`, `B1` or `B`, and returns the text that follows.
    fn parse(text: &str) -> Option<(ParsedTrackPosition, &str)> {
        if let Some(letter) = text.bytes().next().filter(u8::is_ascii_alphabetic) {
            let side = u32::from(letter.to_ascii_uppercase() - b'A') + 1;
            let (number, rest) =
                parse_leading_number(text[1..].strip_prefix(['-', '.']).unwrap_or(&text[1..]));
            // A side with one track has no number.
            let number = number.or((text.len() == 1).then_some(1))?;
            return Some((ParsedTrackPosition { disc: 0, side, number }, rest));
        }
        let (first, rest) = parse_leading_number(text);
        let after = rest.strip_prefix(['-', '.']).unwrap_or_default();
        let is_disc = text.len() - rest.len() <= 2;
        Some(match parse_leading_number(after) {
            // As iTunes names the files of an album with several discs.
            (Some(number), rest)
                if is_disc
                    && after.len() - rest.len() == 2
                    && !rest.starts_with(char::is_alphabetic) =>
            {
                (ParsedTrackPosition { disc: first?, side: 0, number }, rest)
            }
            _ => (ParsedTrackPosition { number: first?, ..ParsedTrackPosition::default() }, rest),
        })
    }
}

/// The number with which a text begins, and the rest.
fn parse_leading_number(text: &str) -> (Option<u32>, &str) {
    let (digits, rest) = text.split_at(text.bytes().take_while(u8::is_ascii_digit).count());
    (digits.parse().ok(), rest)
}

/// Splits texts into their values. A text of only separators stays whole.
fn split_values(texts: &[String], separators: &[&str]) -> Vec<String> {
    let lines =
        separators.iter().fold(texts.join("\n"), |text, between| text.replace(between, "\n"));
    let values = deduplicate(lines.lines().map(sanitize_text));
    if values.is_empty() { texts.to_vec() } else { values }
}

fn deduplicate(texts: impl Iterator<Item = String>) -> Vec<String> {
    let mut values = Vec::new();
    for text in texts {
        if !text.is_empty() && !values.contains(&text) && values.len() < MUSIC_TAG_VALUES_MAX {
            values.push(text);
        }
    }
    values
}

/// Plain text. Many programs write UTF-8 into tags that are defined as Latin-1, which turns `Björk` into `BjÃ¶rk`.
fn repair_encoding(text: &str) -> String {
    let bytes: Option<Vec<u8>> = text.chars().map(|c| u8::try_from(c).ok()).collect();
    sanitize_text(bytes.as_deref().and_then(|bytes| str::from_utf8(bytes).ok()).unwrap_or(text))
}
