//! Restores codes that were pasted from mail or chat: invitations, beacons, ids and keys.
//!
//! Such programs wrap lines, quote them with `>`, and add invisible characters. People add quotation marks and a full
//! stop. Only input from users is cleaned: in pages and messages, a code has one spelling.

use percent_encoding::percent_decode_str;

use super::text_file::is_invisible;

/// The words of a text, without the `>` of quoted lines.
fn words(text: &str) -> impl Iterator<Item = impl Iterator<Item = char>> {
    // Visible characters stay, so that a mistyped or shortened code is refused.
    let is_kept = |letter: &char| !is_invisible(*letter) && !is_variation_selector(*letter);
    let words = text.split_whitespace();
    words.map(move |word| word.chars().filter(is_kept).skip_while(|letter| *letter == '>'))
}

/// It is part of an emoji in a name or a text, so it does not count as invisible there.
fn is_variation_selector(letter: char) -> bool {
    matches!(letter, '\u{fe00}'..='\u{fe0f}')
}

/// Whether a code that may be wrapped stands within one paragraph, and ends where a word ends.
pub fn ends_at_word_boundary(text: &str, code: &str) -> bool {
    let is_of_code = |letter: char| letter.is_ascii_alphanumeric() || "-_".contains(letter);
    let mut paragraph = String::new();
    for line in text.lines() {
        let before = paragraph.len();
        for word in words(line) {
            paragraph.extend(word);
            if paragraph.trim_end_matches(|letter| !is_of_code(letter)).ends_with(code) {
                return true;
            }
        }
        if paragraph.len() == before {
            paragraph.clear();
        }
    }
    false
}

/// The words of a text without anything between them. It is one allocation, so that a secret can be wiped.
pub fn join_words(text: &str) -> String {
    let mut joined = String::with_capacity(text.len());
    joined.extend(words(text).flatten());
    joined
}

/// A text that is one code, without line breaks and the punctuation around it.
pub fn code(text: &str) -> String {
    join_words(text).trim_matches(|letter: char| !letter.is_alphanumeric()).to_owned()
}

/// The cleaned text if it is a public key or its first letters, and otherwise the unchanged text, which may be a name.
pub fn key(text: &str) -> String {
    const KEY_PREFIX: &str = "did:key:";
    let code = code(text);
    // Phones capitalise the first letter.
    let has_head =
        code.get(..KEY_PREFIX.len()).is_some_and(|head| head.eq_ignore_ascii_case(KEY_PREFIX));
    let (head, letters) =
        if has_head { (KEY_PREFIX, &code[KEY_PREFIX.len()..]) } else { ("", &code[..]) };
    let is_key = letters.starts_with("z6Mk") && letters.bytes().all(|c| c.is_ascii_alphanumeric());
    if is_key { format!("{head}{letters}") } else { text.to_owned() }
}

/// The possible ends of a code that begins with `head`, in a text that has other words too.
///
/// The end of a wrapped code is unknown. So each occurrence of `head`, in any letter case, yields the rest of its word,
/// then that with the next word, and so on, until a candidate has more than `bytes_max`. The caller's parser decides.
///
/// A text that was copied from a link is also read without its percent-encoding.
pub fn candidates(text: &str, head: &str, bytes_max: usize) -> impl Iterator<Item = String> {
    let decoded = percent_decode_str(text).decode_utf8_lossy();
    let decoded = if decoded == text { "" } else { &decoded };

    literal_candidates(text, head, bytes_max).chain(literal_candidates(decoded, head, bytes_max))
}

fn literal_candidates(
    text: &str,
    head: &str,
    bytes_max: usize,
) -> impl Iterator<Item = String> + use<> {
    let spaced = words(text).flat_map(|word| word.chain([' ']));
    let text: String = spaced.map(|letter| if letter.is_ascii() { letter } else { '?' }).collect();
    let parts = text.as_bytes().windows(head.len()).enumerate();
    let heads = parts.filter(|(_, part)| part.eq_ignore_ascii_case(head.as_bytes()));
    let starts: Vec<usize> = heads.map(|(at, _)| at + head.len()).collect();
    starts.into_iter().flat_map(move |start| {
        let mut line = String::new();
        let mut found = Vec::new();
        for word in text[start..].split_whitespace() {
            line.extend(word.chars().take(bytes_max + 1));
            // A final slash shows that a code is cut off.
            let is_punctuation = |letter: char| !letter.is_ascii_alphanumeric() && letter != '/';
            found.push(line.trim_end_matches(is_punctuation).to_owned());
            if line.len() > bytes_max {
                break;
            }
        }
        found
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pasted_forms;

    #[test]
    fn a_code_is_the_same_in_every_form() {
        let id = "0123456789abcdef".repeat(4);
        pasted_forms::list_forms(&id).iter().for_each(|form| assert_eq!(code(form), id, "{form}"));
        // Cyrillic, and punctuation within the code.
        for wrong in ["\u{430}bcdef12", "abc.def12", "abcd…1234"] {
            assert_eq!(code(wrong), wrong);
        }
    }

    #[test]
    fn keys_are_cleaned_and_names_are_not() {
        let did = "did:key:z6MkgbTFEi9DJPEk6kMuhF8HyQkKZbTjv4DKLJPoC2i2N2bD";
        for whole in [did, &did[8..]] {
            pasted_forms::list_forms(whole)
                .iter()
                .for_each(|form| assert_eq!(key(form), whole, "{form}"));
        }
        assert_eq!(key(&did.replace("did", "Did")), did);
        for name in ["ann", "_ann.", "demo:alice", "z6Mk.ff.ct.", "a b", ""] {
            assert_eq!(key(name), name);
        }
    }

    #[test]
    fn candidates_grow_by_a_word_up_to_the_limit() {
        let found = |text| candidates(text, "X:", 5).collect::<Vec<_>>();
        assert_eq!(found("see x:a.\n> b, cde f"), ["a", "a.b", "a.b,cde"]);
        assert_eq!(found("X:a/ X:b"), ["a/", "a/X:b", "b"]);
        assert!(found("Y:a X:").is_empty());
    }
}
