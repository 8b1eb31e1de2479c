//! Finds text as people type it: in any case, with or without accents and punctuation, and as several words in any order.

use djdns_base::util::folding::{fold, is_letter};

use super::limits::MUSIC_SEARCH_WORDS_MAX;

/// The text that a person typed into a search field.
#[derive(Clone, Debug)]
pub(crate) struct SearchQuery {
    /// Each word in its spellings: `Jay-Z` is `jayz` or `jay z`.
    words: Vec<[String; 2]>,
}

impl SearchQuery {
    /// Quotes and `*` are ignored: players send them as search syntax, and request the whole library with `""`.
    pub(crate) fn new(text: &str) -> SearchQuery {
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
        SearchQuery { words: words.take(MUSIC_SEARCH_WORDS_MAX).map(spellings).collect() }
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

    /// [`SearchQuery::matches`] for texts that went through [`fold`].
    pub(crate) fn matches_folded(&self, texts: &[&str]) -> bool {
        let occurs = |spelling: &String| texts.iter().any(|text| text.contains(spelling));
        self.words.iter().all(|spellings| spellings.iter().any(occurs))
    }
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
            assert!(SearchQuery::new(query).matches(texts), "{query} in {texts:?}");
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
            assert!(!SearchQuery::new(query).matches(texts), "{query} in {texts:?}");
        }
    }

    #[test]
    fn spellings_of_one_name_fold_alike() {
        assert_eq!(fold("  Sigur   Ro\u{301}s – ( ) "), "sigur ros");
        assert_eq!(fold("( )"), "( )");
    }
}
