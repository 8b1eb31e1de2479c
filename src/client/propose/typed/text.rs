//! Reads the data of a TXT record from the arguments of a command.
//!
//! An argument is the text itself, unless it begins with a quote: then it has strings as in a zone file. Escapes such as `\;`
//! count in both forms. Outside quotes, `\\` and `\065` are refused, because a path such as `\\nas\2024` has them too. Any other
//! backslash is a backslash.
//!
//! Quoted strings in parentheses are read as in a zone file too. Every command joins several words with spaces, and reads escapes in
//! them only if they have a quote. The console's field for a text has no escapes, unless all of it is in quotes.

use djdns_api::text::{
    change::diff::format_rdata, plain_text::sanitize, record_kinds::encode_txt_rdata,
    shell_word::shell_quote, truncate_with_length,
};
use djdns_base::util::message::{Message, message};
use djdns_page::{entry::Rdata, rdata, rdata::RdataRefusal, record::RecordType};

/// The characters of a text that a warning shows (choice: a line).
const SHOWN_CHARS_MAX: usize = 60;

/// The strings of a record, and what reading has changed in them.
#[derive(Default)]
pub(super) struct TypedText {
    strings: Vec<Vec<u8>>,
    /// Whether a string is a word outside quotes, which loses the spaces around it.
    has_bare_word: bool,
    /// Whether an escape has counted whose author may have meant a backslash.
    has_doubtful_escape: bool,
    /// Whether parentheses or spaces around the strings were left out.
    has_lost_brackets: bool,
}

impl TypedText {
    /// Each argument gives one string, or in quotes any number.
    pub(crate) fn read(arguments: &[String]) -> Result<TypedText, RdataRefusal> {
        let mut text = TypedText::default();
        for argument in arguments {
            if !is_quoted(argument) {
                // A long argument is a part of a key.
                text.has_bare_word |= argument.len() < rdata::WORD_BYTES_MAX;
                text.push(argument.as_bytes(), false);
                continue;
            }

            text.has_lost_brackets |= !argument.starts_with('"');
            for token in rdata::tokens_of(&[argument])? {
                text.has_bare_word |= !token.quoted;
                text.push(token.raw, token.quoted);
            }
        }
        Ok(text)
    }

    fn push(&mut self, typed: &[u8], is_in_quotes: bool) {
        let mut string = Vec::new();
        let mut has_plain_backslash = false;
        let mut rest = typed;
        while let [first, after @ ..] = rest {
            let escape = leading_escape(rest);
            has_plain_backslash |= *first == b'\\' && escape.is_none();

            let (byte, after) = escape.unwrap_or((*first, after));
            string.push(byte);
            rest = after;
        }

        // In quotes an escape is intended, unless the text is a path such as "\\server\share".
        self.has_doubtful_escape |= string != typed && (!is_in_quotes || has_plain_backslash);
        self.strings.push(string);
    }

    pub(crate) fn data(&self) -> Result<Rdata, RdataRefusal> {
        let data: Vec<u8> = self.strings.iter().flat_map(encode_txt_rdata).collect();
        rdata::check(RecordType::TXT, &data)?;
        Ok(Rdata(data.into()))
    }

    /// Says so if readers get another text than the typed one.
    pub(crate) fn warning(&self) -> Option<Message> {
        let stored = sanitize(&String::from_utf8_lossy(&self.strings.concat()));
        let stored = truncate_with_length(stored, SHOWN_CHARS_MAX);

        if self.has_doubtful_escape {
            return Some(message!("an escape has changed the text to `{stored}`").step(
                "To keep a backslash, put the text in double quotes, and write the backslash twice",
            ));
        }
        self.has_lost_brackets.then(|| {
            message!("the text is read as in a zone file, and is stored as `{stored}`")
                .step("To keep its quotes, write a backslash before each")
        })
    }

    /// Says so if words have become strings of their own.
    pub(crate) fn hint(&self) -> Option<String> {
        (self.strings.len() > 1 && self.has_bare_word).then(|| rdata::joining_hint(&self.strings))
    }
}

/// Record data from a command line, with the words of a text as one argument. Readers join the strings of a text without spaces, so
/// words must not become strings.
pub fn join_text_words(rtype: RecordType, words: Vec<String>) -> Vec<String> {
    if words.len() < 2 || !super::is_text(rtype, &words) || words.iter().any(|word| is_quoted(word))
    {
        return words;
    }

    // Escapes in several words count only beside a quote.
    let sentence = words.join(" ");
    if sentence.contains('\\') && !sentence.contains('"') {
        return vec![format!("\"{}\"", sentence.replace('\\', r"\\"))];
    }
    vec![sentence]
}

/// Says why a text outside quotes can mean two things, with a spelling for each.
pub(super) fn explain_ambiguous_escape(argument: &str) -> Option<Message> {
    let bytes = argument.as_bytes();
    let is_ambiguous = |at: usize| {
        leading_escape(&bytes[at..]).is_some() && matches!(bytes[at + 1], b'\\' | b'0'..=b'9')
    };
    if is_quoted(argument) || !(0..bytes.len()).any(is_ambiguous) {
        return None;
    }

    let mut escaped = TypedText::default();
    escaped.push(bytes, false);
    let spell = |text: &[u8]| {
        shell_quote(format_rdata(RecordType::TXT, &encode_txt_rdata(text)).trim_start()).to_string()
    };
    Some(
        message!("the backslashes in this text can mean two things")
            .step(format!("To keep them, write {}", spell(bytes)))
            .step(format!("To read them as escapes, write {}", spell(&escaped.strings.concat()))),
    )
}

/// The data of a text that is all in quotes, as providers print it. `None` for any other text.
pub fn read_quoted_text(text: &str) -> Option<Rdata> {
    let read =
        TypedText::read(&[text.trim().to_owned()]).ok().filter(|_| is_quoted(text.trim()))?;
    read.data().ok().filter(|_| !read.has_bare_word)
}

/// Whether an argument has strings as in a zone file. Programs that make DKIM keys print them in parentheses.
fn is_quoted(argument: &str) -> bool {
    let has_only_strings = |tokens: Vec<rdata::Token<'_>>| {
        !tokens.is_empty() && tokens.iter().all(|token| token.quoted)
    };
    argument.starts_with('"') || rdata::tokenize_fields(argument).is_some_and(has_only_strings)
}

/// The byte for which the escape at the start of a text stands, and the rest of the text.
fn leading_escape(text: &[u8]) -> Option<(u8, &[u8])> {
    match text.strip_prefix(b"\\")? {
        [sign, rest @ ..] if sign.is_ascii_punctuation() || *sign == b' ' => Some((*sign, rest)),
        escaped => {
            let (digits, rest) = escaped.split_at_checked(3)?;
            Some((str::from_utf8(digits).ok()?.parse().ok()?, rest))
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn read(argument: &str) -> TypedText {
        TypedText::read(&[argument.to_owned()]).unwrap()
    }

    fn is_silent(text: &TypedText) -> bool {
        text.warning().is_none() && text.hint().is_none()
    }

    #[test]
    fn an_argument_is_the_text() {
        for typed in [
            r#"We meet at the "Red Lion" on Thursdays"#,
            r#"a 5" disk"#,
            r"C:\share\new\Übung\1\999\",
            "v=DKIM1; k=rsa (test)",
            " two  spaces ",
            "",
        ] {
            let text = read(typed);
            assert_eq!(text.strings, [typed.as_bytes()]);
            assert!(is_silent(&text), "{typed}");
        }
    }

    #[test]
    fn several_words_are_one_text() {
        for sentence in ["v=spf1 mx -all", r"at \\nas\2024 now", r#"a 5" disk"#] {
            let words = sentence.split(' ').map(str::to_owned).collect();
            let text = TypedText::read(&join_text_words(RecordType::TXT, words)).unwrap();
            assert_eq!(text.strings, [sentence.as_bytes()]);
            assert!(is_silent(&text), "{sentence}");
        }

        let strings = vec![r#""p=AB""#.to_owned(), r#""CD""#.to_owned()];
        assert_eq!(join_text_words(RecordType::TXT, strings.clone()), strings);
        let fields = vec!["10".to_owned(), "mail".to_owned()];
        assert_eq!(join_text_words(RecordType::MX, fields.clone()), fields);
    }

    #[test]
    fn an_escape_counts_and_is_named() {
        for (typed, stored) in [
            (r"v=DKIM1\; k=rsa", "v=DKIM1; k=rsa"),
            (r#"\"Yes\" she said"#, r#""Yes" she said"#),
            (r"\065", "A"),
            (r#""\\server\share""#, r"\server\share"),
        ] {
            let text = read(typed);
            assert_eq!(text.strings, [stored.as_bytes()]);
            assert!(text.warning().unwrap().fact.ends_with(&format!("`{stored}`")), "{typed}");
        }
    }

    #[test]
    fn a_path_is_refused_with_both_spellings() {
        let refusal = explain_ambiguous_escape(r"\\nas\2024\photos").unwrap().to_text();
        assert!(refusal.contains(r#"keep them, write '"\\\\nas\\2024\\photos"'"#), "{refusal}");
        assert!(refusal.contains(r#"escapes, write '"\\nas\2024\\photos"'"#), "{refusal}");

        for clear in [r"v=DKIM1\; k=rsa", r"C:\share\1\999\", r#""\\nas\065""#] {
            assert_eq!(explain_ambiguous_escape(clear), None);
        }
    }

    #[test]
    fn a_quote_begins_strings_as_in_a_zone_file() {
        let strings = read(r#""a \"b\"" "C:\\d""#);
        assert_eq!(strings.strings, [&br#"a "b""#[..], br"C:\d"]);
        assert!(is_silent(&strings));

        let key = read("( \"v=DKIM1; \"\n\t\"p=AB\" )");
        assert_eq!(key.strings, [&b"v=DKIM1; "[..], b"p=AB"]);
        assert!(key.warning().is_some());

        assert!(read(r#""Red Lion" at 7"#).hint().unwrap().contains("`Red Lionat7`"));
        assert!(read(&format!("\"see\" {}", "x".repeat(100))).hint().is_some());
        assert!(TypedText::read(&[r#""open"#.to_owned()]).is_err());
    }

    proptest! {
        #[test]
        fn no_text_is_changed_in_silence(typed in r#"[a0 ü;(][a012 ü;()"\\]{0,12}"#) {
            let text = read(&typed);
            prop_assert_eq!(text.data().unwrap().0[..] == encode_txt_rdata(&typed)[..], is_silent(&text));
        }

        #[test]
        fn printed_data_reads_back_in_silence(bytes in prop::collection::vec(any::<u8>(), 0..600)) {
            let data = encode_txt_rdata(&bytes);
            let text = read(format_rdata(RecordType::TXT, &data).trim_start());
            prop_assert_eq!(&text.data().unwrap().0[..], &data[..]);
            prop_assert!(is_silent(&text));
        }
    }
}
