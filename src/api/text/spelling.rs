//! Shows international names as people spell them, unless that spelling could be mistaken for another name.
//!
//! Commands also accept the DNS form, which begins with `xn--`. Proposals and JSON always have that form.

/// Latin letters that are easily taken for letters of ASCII.
const LATIN_LOOK_ALIKES: &str = "ıĸŀŉſĳ";
/// Greek and Cyrillic letters that look like Latin letters.
const FOREIGN_LOOK_ALIKES: &str = "αβγεηικνορτυχωабвгезикмнопрстухчшъьѕіјѡ";

/// The scripts whose labels are shown. Scripts that run from right to left would reorder the sentence around them.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WritingScript {
    Latin,
    Greek,
    Cyrillic,
    EastAsian,
}

/// A domain name with its `xn--` labels in their own script, such as `müller` for `xn--mller-kva`. Commands accept both forms.
pub fn to_unicode_name(name: &str) -> String {
    // Commands take no escapes in a name that is not ASCII.
    if !name.contains("xn--") || name.contains('\\') {
        return name.to_owned();
    }

    let labels =
        name.split('.').map(|label| to_unicode_label(label).unwrap_or_else(|| label.into()));
    labels.collect::<Vec<String>>().join(".")
}

fn to_unicode_label(label: &str) -> Option<String> {
    let (text, result) = idna::domain_to_unicode(label);
    let is_exact = result.is_ok() && idna::domain_to_ascii(&text).is_ok_and(|back| back == label);

    (is_exact && is_homograph_safe(&text)).then_some(text)
}

/// Whether a label has one script, and does not pass for a label in ASCII.
fn is_homograph_safe(label: &str) -> bool {
    let mut letters = label.chars().filter(|letter| !letter.is_ascii_digit() && *letter != '-');
    let Some(first) = letters.clone().next().and_then(script_of_char) else { return false };

    letters.clone().all(|letter| script_of_char(letter) == Some(first))
        && letters.any(|letter| !FOREIGN_LOOK_ALIKES.contains(letter))
}

fn script_of_char(letter: char) -> Option<WritingScript> {
    match letter {
        _ if !letter.is_alphabetic() || LATIN_LOOK_ALIKES.contains(letter) => None,
        'a'..='z' | 'ß'..='ž' | 'ș' | 'ț' => Some(WritingScript::Latin),
        'ά'..='ώ' => Some(WritingScript::Greek),
        'а'..='џ' => Some(WritingScript::Cyrillic),
        '\u{3041}'..='\u{30ff}' | '\u{4e00}'..='\u{9fff}' | '\u{ac00}'..='\u{d7a3}' => {
            Some(WritingScript::EastAsian)
        }
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_spelt_unless_it_passes_for_another() {
        let ascii = |name: &str| idna::domain_to_ascii(name).unwrap();

        for name in ["müller", "www.café-2.ct", "клуб", "東京", "ourclub"] {
            assert_eq!(to_unicode_name(&ascii(name)), name);
        }
        // A Cyrillic letter among Latin letters, only look-alikes, a dotless i, and a symbol.
        for name in ["b\u{430}nk", "\u{441}\u{43e}\u{440}\u{435}", "w\u{131}ki", "☃"] {
            assert_eq!(to_unicode_name(&ascii(name)), ascii(name));
        }
        assert_eq!(to_unicode_name("xn--.xn--a"), "xn--.xn--a");
    }
}
