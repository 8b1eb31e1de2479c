//! Finds text as people type it: in any case, with or without accents and punctuation, and as several words in any order.

use unicode_normalization::{UnicodeNormalization, char::is_combining_mark};

use crate::limits::MUSIC_SEARCH_WORDS_MAX;

/// The text that a person typed into a search field.
#[derive(Clone, Debug)]
pub(crate) struct Query {
    /// Each word in its spellings: `Jay-Z` is `jayz` or `jay z`.
    words: Vec<[String; 2]>,
}

impl Query {
    /// Quotes and `*` are ignored: players send them as search syntax, and request the whole library with `""`.
    pub(crate) fn new(text: &str) -> Query {
        let text = text.replace(['"', '*'], "");
        // In `Simon & Garfunkel` the `&` is optional. In `!!!` there is nothing else to find.
        let has_letters = text.chars().any(char::is_alphanumeric);
        let words = text
            .split_whitespace()
            .filter(|word| !has_letters || word.chars().any(char::is_alphanumeric));
        let spellings = |word: &str| {
            let spaced = word.replace(|c| !is_letter(c), " ");
            [fold(word), fold(if has_letters { &spaced } else { word })]
        };
        Query { words: words.take(MUSIC_SEARCH_WORDS_MAX).map(spellings).collect() }
    }

    /// Whether there are no words. An empty query matches everything.
    pub(crate) fn is_empty(&self) -> bool {
        self.words.is_empty()
    }

    /// Whether every word occurs in one of the texts, such as a song's title, artist and album.
    pub(crate) fn matches(&self, texts: &[&str]) -> bool {
        if self.is_empty() {
            return true;
        }
        let texts: Vec<String> = texts.iter().map(|text| fold(text)).collect();
        self.matches_folded(&texts.iter().map(String::as_str).collect::<Vec<_>>())
    }

    /// [`Query::matches`] for texts that went through [`fold`].
    pub(crate) fn matches_folded(&self, texts: &[&str]) -> bool {
        let occurs = |spelling: &String| texts.iter().any(|text| text.contains(spelling));
        self.words.iter().all(|spellings| spellings.iter().any(occurs))
    }
}

/// The form in which texts are compared: lower case, without accents and punctuation, with single spaces.
///
/// A text without letters or digits keeps its punctuation, so that `!!!` and `+/-` stay different names.
pub(crate) fn fold(text: &str) -> String {
    let has_letters = text.chars().any(char::is_alphanumeric);
    let mut folded = String::with_capacity(text.len());
    let mut push = |c: char| match c {
        c if c.is_whitespace() => {
            if !folded.is_empty() && !folded.ends_with(' ') {
                folded.push(' ');
            }
        }
        c if has_letters && !is_letter(c) => {}
        c => match respelled(c) {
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

fn is_letter(c: char) -> bool {
    c.is_alphanumeric() || is_combining_mark(c)
}

/// The marks that people leave out: accents of Latin, Greek and Cyrillic, vowel points of Hebrew and Arabic, and variation
/// selectors. In other scripts, such as kana and Devanagari, a mark makes a different letter.
fn is_accent(c: char) -> bool {
    matches!(c, '\u{300}'..='\u{36f}' | '\u{591}'..='\u{5c7}' | '\u{64b}'..='\u{65f}' | '\u{fe00}'..='\u{fe0f}')
}

/// How a letter that Unicode does not decompose is typed on a keyboard that does not have it.
fn respelled(c: char) -> Option<&'static str> {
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_found_as_people_type_it() {
        for (query, texts) in [
            ("bjork", &["Björk"][..]),
            ("Bjo\u{308}rk", &["Björk"]),
            ("BJÖRK", &["Bjo\u{308}rk"]),
            ("post björk", &["Post", "Björk"]),
            ("agaetis byrjun", &["Ágætis byrjun"]),
            ("royksopp", &["Röyksopp"]),
            ("grosse", &["Große Freiheit"]),
            ("lodz", &["Łódź"]),
            ("istanbul", &["İstanbul"]),
            ("οδος", &["ΟΔΌΣ"]),
            ("dont stop", &["Don’t Stop"]),
            ("don't", &["Don’t Stop"]),
            ("acdc", &["AC/DC"]),
            ("ac dc", &["AC/DC"]),
            ("jay-z", &["Jay Z"]),
            ("simon & garfunkel", &["Simon and Garfunkel"]),
            ("!!!", &["!!!"]),
            ("ｶﾞﾝ", &["ガンダム"]),
            ("音楽", &["日本の音楽"]),
            ("\"blue tr*\"", &["Blue Train"]),
            ("\"\"", &["anything"]),
            ("", &[]),
        ] {
            assert!(Query::new(query).matches(texts), "{query} in {texts:?}");
        }
    }

    #[test]
    fn other_text_is_not_found() {
        for (query, texts) in [
            ("björk debut", &["Post", "Björk"][..]),
            ("postbjork", &["Post", "Björk"]),
            ("r.e.m.", &["Mercury"]),
            ("!!!", &["Help"]),
            ("カン", &["ガンダム"]),
            ("하", &["한"]),
        ] {
            assert!(!Query::new(query).matches(texts), "{query} in {texts:?}");
        }
    }

    #[test]
    fn spellings_of_one_name_fold_alike() {
        assert_eq!(fold("  Sigur   Ro\u{301}s – ( ) "), "sigur ros");
        assert_eq!(fold("( )"), "( )");
    }
}
