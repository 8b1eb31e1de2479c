//! Folds text, so that spellings that people do not tell apart compare equal.

use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

/// The [folded](fold) form of a person's name, in which letters and digits that look alike are equal too.
pub fn fold_lookalikes(name: &str) -> String {
    fold(name).replace(['i', '1'], "l").replace('0', "o")
}

/// The form in which texts are compared: lower case, without accents and punctuation, with single spaces.
///
/// A text without letters or digits keeps its punctuation, so that `!!!` and `+/-` stay different names.
pub fn fold(text: &str) -> String {
    let has_letters = text.chars().any(char::is_alphanumeric);
    let mut folded = String::with_capacity(text.len());
    let mut push = |c: char| match c {
        c if c.is_whitespace() => {
            if !folded.is_empty() && !folded.ends_with(' ') {
                folded.push(' ');
            }
        }
        c if has_letters && !is_letter(c) => {}
        c => match transliterate_letter(c) {
            Some(letters) => folded.push_str(letters),
            None => folded.push(c),
        },
    };
    if text.is_ascii() {
        text.chars().for_each(|c| push(c.to_ascii_lowercase()));
    } else {
        // Composed again, so that a syllable of Hangul or kana is not found inside another.
        text.nfkd().flat_map(char::to_lowercase).filter(|c| !is_accent(*c)).nfc().for_each(push);
    }
    folded.truncate(folded.trim_end().len());
    folded
}

/// Whether [`fold`] keeps a character as part of a word.
pub fn is_letter(c: char) -> bool {
    c.is_alphanumeric() || is_combining_mark(c)
}

/// The marks that people leave out: accents of Latin, Greek and Cyrillic, vowel points of Hebrew and Arabic, and variation
/// selectors. In other scripts, such as kana and Devanagari, a mark makes a different letter.
fn is_accent(c: char) -> bool {
    matches!(c, '\u{300}'..='\u{36f}' | '\u{591}'..='\u{5c7}' | '\u{64b}'..='\u{65f}' | '\u{fe00}'..='\u{fe0f}')
}

/// How a letter that Unicode does not decompose is typed on a keyboard that does not have it.
fn transliterate_letter(c: char) -> Option<&'static str> {
    Some(match c {
        'ß' => "ss",
        'æ' => "ae",
        'œ' => "oe",
        'ø' => "o",
        'ð' | 'đ' => "d",
        'þ' => "th",
        'ł' => "l",
        'ħ' => "h",
        'ı' => "i",
        'ς' => "σ",
        // The apostrophes that Unicode counts as letters.
        '\u{2bb}' | '\u{2bc}' => "",
        _ => return None,
    })
}
