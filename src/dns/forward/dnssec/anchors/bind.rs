//! Reads the statements `trust-anchors`, `managed-keys` and `trusted-keys` of BIND's configuration.

use djdns_page::{name::Name, rdata, record::RecordType};

use super::{AnchorRecord, SyntaxErrorAt, read_name};

const STATEMENTS: [&str; 3] = ["trust-anchors", "managed-keys", "trusted-keys"];
const PUNCTUATION: [char; 3] = ['{', '}', ';'];

/// Whether a text begins with one of the statements.
pub(super) fn starts_with_anchor_statement(text: &str) -> bool {
    let mut words = ConfigTokenizer { text, rest: text };
    words.next_word().is_ok_and(|word| STATEMENTS.contains(&word))
}

pub(super) fn parse_statements(text: &str) -> Result<Vec<AnchorRecord>, SyntaxErrorAt> {
    let mut words = ConfigTokenizer { text, rest: text };
    let mut entries = Vec::new();

    while words.skip_comments() {
        words.expect_one_of(&STATEMENTS)?;
        words.expect_one_of(&["{"])?;
        loop {
            match words.next_word()? {
                "}" => break,
                zone => entries.push(read_entry(zone, &mut words)?),
            }
        }
        words.expect_one_of(&[";"])?;
    }
    Ok(entries)
}

/// Reads the rest of `zone [kind] number number number "data";`.
fn read_entry(zone: &str, words: &mut ConfigTokenizer<'_>) -> Result<AnchorRecord, SyntaxErrorAt> {
    let at = words.offset();
    let zone = read_name(zone.as_bytes(), &Name::root()).map_err(|cause| (at, cause))?;

    let mut rtype = RecordType::DNSKEY;
    let mut fields = Vec::new();
    loop {
        match words.next_word()? {
            ";" => break,
            "initial-key" | "static-key" => {}
            "initial-ds" | "static-ds" => rtype = RecordType::DS,
            field => fields.push(field.split_whitespace().collect::<String>()),
        }
    }

    let rdata = rdata::parse_text(rtype, &fields.join(" "), &zone)
        .map_err(|refusal| (at, format!("the {rtype} record is invalid: {refusal}")))?;
    Ok(AnchorRecord { zone, rtype, rdata, is_trusted: true })
}

/// Splits a text into words, quoted strings and punctuation.
struct ConfigTokenizer<'t> {
    text: &'t str,
    rest: &'t str,
}

impl<'t> ConfigTokenizer<'t> {
    fn offset(&self) -> usize {
        self.text.len() - self.rest.len()
    }

    /// Skips blanks and comments. Returns whether a word follows.
    fn skip_comments(&mut self) -> bool {
        loop {
            self.rest = self.rest.trim_start();
            let end = if self.rest.starts_with("/*") {
                "*/"
            } else if self.rest.starts_with('#') || self.rest.starts_with("//") {
                "\n"
            } else {
                return !self.rest.is_empty();
            };
            self.rest = self.rest.split_once(end).map_or("", |(_, rest)| rest);
        }
    }

    fn next_word(&mut self) -> Result<&'t str, SyntaxErrorAt> {
        if !self.skip_comments() {
            return Err((self.text.trim_end().len(), "the file ends before `};`".to_owned()));
        }

        let rest = self.rest;
        let (word, after) = if let Some(quoted) = rest.strip_prefix('"') {
            quoted
                .split_once('"')
                .ok_or_else(|| (self.offset(), "a quote is not closed".to_owned()))?
        } else if rest.starts_with(PUNCTUATION) {
            rest.split_at(1)
        } else {
            let is_end = |character: char| {
                character.is_whitespace() || character == '"' || PUNCTUATION.contains(&character)
            };
            rest.split_at(rest.find(is_end).unwrap_or(rest.len()))
        };

        self.rest = after;
        Ok(word)
    }

    /// Reads one of these words. An error names the first.
    fn expect_one_of(&mut self, allowed: &[&str]) -> Result<(), SyntaxErrorAt> {
        let word = self.next_word()?;
        if allowed.contains(&word) {
            return Ok(());
        }
        Err((self.offset(), format!("expected `{}`, found `{}`", allowed[0], word.escape_debug())))
    }
}
