//! A person's words in a signed text that also holds marks: their limit, and the escape that keeps them apart from marks (G5, G13).
//!
//! Words that could be taken for a mark are written between two spaces. Every mark touches the start or the end of its text, so no
//! release finds one in them, and a release without the escape shows them with the spaces.

use std::borrow::Cow;

use crate::limits::{REASON_BYTES_MAX, WORDS_BYTES_MAX};

/// Why words and marks cannot be signed together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum TextTooLong {
    #[error("{bytes} bytes of text are more than {max}: shorten it")]
    Words { bytes: usize, max: usize },
    #[error("the change of one name has too many records: make it in several steps")]
    Marks,
}

/// Checks that typed words leave room for their marks, also for the marks that a later vote adds.
///
/// # Errors
/// If they are longer than [`WORDS_BYTES_MAX`].
pub fn check_length(words: &str) -> Result<(), TextTooLong> {
    if words.len() > WORDS_BYTES_MAX {
        return Err(TextTooLong::Words { bytes: words.len(), max: WORDS_BYTES_MAX });
    }
    Ok(())
}

/// Passes a text on if it can be signed. `words` are the person's part of it.
pub(crate) fn check_signed_length(text: String, words: &str) -> Result<String, TextTooLong> {
    let excess = text.len().saturating_sub(REASON_BYTES_MAX);
    if excess == 0 {
        return Ok(text);
    }
    let max = words.len().checked_sub(excess).ok_or(TextTooLong::Marks)?;
    Err(TextTooLong::Words { bytes: words.len(), max })
}

/// The bytes that [`escape`] may add.
pub(crate) const ESCAPE_BYTES: usize = 2;

/// Whether a reader could take a part of these words for a mark.
type MarkTest = fn(&str) -> bool;

pub(crate) fn escape(words: &str, is_mark_like: MarkTest) -> Cow<'_, str> {
    if needs_escape(words, is_mark_like) { format!(" {words} ").into() } else { words.into() }
}

/// Reverses [`escape`]. Spaces around any other words are the person's own.
pub(crate) fn unescape(text: &str, is_mark_like: MarkTest) -> &str {
    strip_spaces(text).filter(|words| needs_escape(words, is_mark_like)).unwrap_or(text)
}

/// Words that look like escaped words need the escape too.
fn needs_escape(words: &str, is_mark_like: MarkTest) -> bool {
    std::iter::successors(Some(words), |words| strip_spaces(words)).any(is_mark_like)
}

fn strip_spaces(text: &str) -> Option<&str> {
    text.strip_prefix(' ')?.strip_suffix(' ')
}

/// Any text, often with pieces of the marks of reasons, messages and presences.
#[cfg(test)]
pub(crate) fn any_words() -> impl proptest::strategy::Strategy<Value = String> {
    use djdns_base::{id::Id, key::SecretKey};
    use proptest::{collection::vec, prelude::*, sample::select};

    let key = SecretKey::from_seed(&[9; 32]).public();
    let mut pieces =
        vec![format!("request {} by {key}", Id::ZERO), format!("waits for the removal of {key}")];
    pieces.push(format!("(retry of {})", Id::ZERO));
    pieces.push(format!("part:1/2:{:032x}", 7));
    let fixed = " | |\n|:|: |)|(from a zone file)| (from a zone file)| (proposed the same)| (the grants stay)| (adds A, TXT)|\
                 (adds A)| (adds |fay asked to join|replaced by a later change|This undoes my earlier proposal|\
                 I take this proposal back|, by rule|[zone-file]|edit:1|edit:16t|name:|old-node-lost|successor:none 3|host:a:1";
    pieces.extend(fixed.split('|').map(str::to_owned));

    let piece = prop_oneof![4 => select(pieces), 1 => "(?s).{0,6}"];
    vec(piece, 0..4).prop_map(|pieces| pieces.concat())
}
