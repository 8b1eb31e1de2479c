//! Joins a zone file and the files that it includes into one text (RFC 1035 section 5.1).
//!
//! Each `$INCLUDE` is replaced by the file's text, between two directives of djdns. At them the reader changes and restores the origin,
//! and messages find the file of a line. The caller opens the files, and so decides which may be read.

use std::{fmt, ops::Range};

use djdns_base::util::text_file;
use memchr::{memchr_iter, memmem};

use super::{ZoneError, ZoneFault, generate::unquote};
use crate::rdata::{Step, Token, Tokens, push_unescaped};

pub(super) const BEGIN_DIRECTIVE: &str = "$INCLUDED-BEGIN";
pub(super) const END_DIRECTIVE: &str = "$INCLUDED-END";

/// An `$INCLUDE` in a text.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Include {
    /// The file's name in messages. At first it is the path as BIND reads it.
    pub path: String,
    /// The path as NSD and Knot read it, with its escapes resolved, if that differs.
    pub unescaped_path: Option<String>,
    /// Counted from 1.
    pub line: usize,
    origin: Vec<u8>,
    bytes: Range<usize>,
}

/// A place in a text that may have included files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Place {
    /// `None` outside included files.
    pub file: Option<String>,
    /// Both are counted from 1, the column in characters.
    pub line: usize,
    pub column: usize,
}

/// Whether a text may have an `$INCLUDE`, or is joined from several files. Much faster than [`find_includes`].
pub fn mentions_include(text: &[u8]) -> bool {
    memchr_iter(b'$', text)
        .any(|at| text[at..].get(..8).is_some_and(|word| word.eq_ignore_ascii_case(b"$INCLUDE")))
}

/// The text of one file as [`text_file::decode`] gives it, and its includes.
///
/// # Errors
/// If an `$INCLUDE` is malformed, or a quote or a parenthesis would reach into the next file.
pub fn find_includes(bytes: &[u8]) -> Result<(Vec<u8>, Vec<Include>), ZoneError> {
    let text = text_file::decode(bytes)
        .map_err(|fault| ZoneError::at(b"", 0, ZoneFault::Encoding(fault)))?;
    let refuse = |at, fault| ZoneError::at(&text, at, fault);
    let mut tokens = Tokens::new(&text);
    let mut includes = Vec::new();
    let mut line_number = 1;

    while tokens.at() < text.len() {
        let (start, is_indented) = (tokens.at(), tokens.at_blank());
        let mut line = Vec::new();
        loop {
            match tokens.step() {
                // A fourth word is one too many for an include.
                Step::Token(token) => line.extend((line.len() < 4).then_some(token)),
                Step::EndOfLine | Step::EndOfText => break,
                Step::OpenQuote(at) => return Err(refuse(at, ZoneFault::OpenQuote)),
                Step::Parenthesis(at) => return Err(refuse(at, ZoneFault::Parenthesis)),
            }
        }

        let bytes = start..tokens.at().min(text.len());
        let word = line
            .first()
            .filter(|first| !is_indented && !first.quoted)
            .map(|first| String::from_utf8_lossy(first.raw).to_ascii_uppercase());
        match (word.as_deref(), &line[..]) {
            (Some("$INCLUDE"), [_, path, origin @ ..]) if origin.len() < 2 => {
                let written = if path.quoted { unquote(path.raw) } else { path.raw.to_vec() };
                let mut unescaped = Vec::new();
                let differs =
                    push_unescaped(path.raw, &mut unescaped).is_ok() && unescaped != written;
                includes.push(Include {
                    path: String::from_utf8_lossy_owned(written),
                    unescaped_path: differs.then(|| String::from_utf8_lossy_owned(unescaped)),
                    line: line_number,
                    origin: origin.first().map_or_default(|Token { raw, .. }| raw.to_vec()),
                    bytes: bytes.clone(),
                });
            }
            (Some("$INCLUDE"), _) => return Err(refuse(start, ZoneFault::IncludeValues)),
            (Some(word @ (BEGIN_DIRECTIVE | END_DIRECTIVE)), _) => {
                return Err(refuse(start, ZoneFault::Directive(word.to_owned())));
            }
            _ => {}
        }
        line_number += memchr_iter(b'\n', &text[bytes]).count();
    }
    Ok((text.into_owned(), includes))
}

/// Appends a text from [`find_includes`] to `joined`. `append_file` appends each included file, whose name it gets too.
///
/// # Errors
/// The first error of `append_file`.
pub fn join_includes<E>(
    joined: &mut Vec<u8>,
    text: &[u8],
    includes: &[Include],
    mut append_file: impl FnMut(&mut Vec<u8>, &Include) -> Result<(), E>,
) -> Result<(), E> {
    let mut rest = 0;
    for include in includes {
        joined.extend_from_slice(&text[rest..include.bytes.start]);
        // A path may have quotes and line ends.
        joined.extend(format!("{BEGIN_DIRECTIVE} {:?} ", include.path).bytes());
        joined.extend_from_slice(&include.origin);
        joined.push(b'\n');
        append_file(joined, include)?;
        joined.extend(format!("\n{END_DIRECTIVE}\n").bytes());
        // An include in parentheses has several lines.
        let lines = memchr_iter(b'\n', &text[include.bytes.clone()]).count();
        joined.extend(std::iter::repeat_n(b'\n', lines.saturating_sub(1)));
        rest = include.bytes.end;
    }
    joined.extend_from_slice(&text[rest..]);
    Ok(())
}

impl Place {
    /// The place of the byte at `at`.
    pub(super) fn find(text: &[u8], at: usize) -> Place {
        let before = &text[..at.min(text.len())];
        let start = before.iter().rposition(|byte| *byte == b'\n').map_or(0, |end| end + 1);
        let count = |chunk: std::str::Utf8Chunk<'_>| {
            chunk.valid().chars().count() + usize::from(!chunk.invalid().is_empty())
        };
        let column = 1 + before[start..].utf8_chunks().map(count).sum::<usize>();

        let before = &before[..start];
        if memmem::find(before, BEGIN_DIRECTIVE.as_bytes()).is_none() {
            return Place { file: None, line: 1 + memchr_iter(b'\n', before).count(), column };
        }
        let mut place = Place { file: None, line: 1, column };
        let mut outer = Vec::new();
        for line in before.split_inclusive(|byte| *byte == b'\n') {
            if let Some(rest) = line.strip_prefix(BEGIN_DIRECTIVE.as_bytes()) {
                let file = match Tokens::new(rest).step() {
                    Step::Token(path) => Some(String::from_utf8_lossy(path.raw).into_owned()),
                    _ => None,
                };
                outer.push(std::mem::replace(&mut place, Place { file, line: 0, column }));
            } else if line.starts_with(END_DIRECTIVE.as_bytes()) {
                place = outer.pop().unwrap_or(place);
            }
            place.line += 1;
        }
        place
    }
}

/// Leaves out the column.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.file {
            Some(file) => write!(f, "line {} of {file}", self.line),
            None => write!(f, "line {}", self.line),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{name::Name, zonefile};

    /// Joins the first of these files, whose names are their numbers.
    fn join(joined: &mut Vec<u8>, files: &[&str], number: usize) -> Result<(), ZoneError> {
        let (text, includes) = find_includes(files[number].as_bytes())?;
        join_includes(joined, &text, &includes, |joined, include| {
            join(joined, files, include.path.trim_start_matches("sub/").parse().unwrap())
        })
    }

    /// Each name with its TTLs, or the error.
    fn read(files: &[&str]) -> String {
        let mut text = Vec::new();
        let read = join(&mut text, files, 0)
            .and_then(|()| zonefile::read(&text, &Name::parse("ct").unwrap(), &mut |_| {}));
        let entries = match read {
            Ok(contents) => contents.entries,
            Err(error) => return error.to_string(),
        };
        let describe = |(owner, sets): (_, crate::entry::RecordSets)| {
            format!("{owner}{:?}", Vec::from_iter(sets.iter().map(|set| set.ttl)))
        };
        Vec::from_iter(entries.into_iter().map(describe)).join(" ")
    }

    /// As BIND reads them: the origin and the owner come back after an include, and its `$TTL` stays.
    #[test]
    fn an_include_has_an_origin_of_its_own() {
        let top = "$TTL 5\na A 192.0.2.1\n$include \"1\" lab ; the lab\n TXT x\nz A 192.0.2.1";
        let lab = "\u{feff}b A 192.0.2.1\r\n$TTL 7\r\n$ORIGIN deep\r\n$INCLUDE 2";
        assert_eq!(read(&[top, lab, "c A 192.0.2.1"]), "a[5, 7] b.lab[5] c.deep.lab[7] z[7]");
        assert_eq!(read(&["a TXT ( x\n$INCLUDE y )\n; $INCLUDE 9\n"]), "a[3600]");
    }

    #[test]
    fn a_path_with_escapes_has_two_readings() {
        for (word, path, unescaped) in [
            (r"a\ b", r"a\ b", Some("a b")),
            (r#""a\"b\065""#, r#"a"b\065"#, Some(r#"a"bA"#)),
            (r#""a b""#, "a b", None),
        ] {
            let (_, includes) = find_includes(format!("$INCLUDE {word}").as_bytes()).unwrap();
            assert_eq!(includes[0].path, path);
            assert_eq!(includes[0].unescaped_path.as_deref(), unescaped);
        }
    }

    #[test]
    fn an_error_names_its_file_and_line() {
        let good = "b A 192.0.2.1\nc A 192.0.2.1\n";
        assert!(read(&["\n$INCLUDE 1\n", "\n\nb A x"]).starts_with("line 3 of 1, column 5: "));
        assert!(
            read(&["$INCLUDE (\n1 )\n$INCLUDE 1\na A x", good]).starts_with("line 4, column 5: ")
        );
        assert!(
            read(&["$INCLUDE 1\n", "$INCLUDE 2\nd A x", good])
                .starts_with("line 2 of 1, column 5: ")
        );
        assert!(read(&["$INCLUDE 1\n)", "b TXT ( x"]).ends_with("this parenthesis is unmatched"));
        assert!(read(&["$INCLUDE sub/1", "$INCLUDE 2", "d A x"]).starts_with("line 1 of 2, "));
        assert!(read(&["$INCLUDE\n"]).contains("takes a file"));
    }
}
