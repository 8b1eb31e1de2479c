//! Words, quoted strings and names in the presentation form of record data.

use std::fmt::Write;

use super::octets;

/// A blank, unless this starts the data.
pub(super) fn write_separator(out: &mut String) {
    if !out.is_empty() && !out.ends_with([' ', '\t', '\n']) {
        out.push(' ');
    }
}

pub(super) fn write_word(out: &mut String, value: impl std::fmt::Display) {
    write_separator(out);
    // Writing into a String cannot fail.
    let _ = write!(out, "{value}");
}

/// A name in wire form, absolute.
pub(super) fn write_name(octets: &[u8], out: &mut String) {
    if octets == [0] {
        out.push('.');
    }
    for label in octets::iter_character_strings(octets).take_while(|label| !label.is_empty()) {
        write_label(label, out);
        out.push('.');
    }
}

/// One label. Other software reads little but letters and digits without a backslash (Knot 3.2).
pub(super) fn write_label(label: &[u8], out: &mut String) {
    for byte in label {
        match byte {
            b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'-' | b'_' | b'*' | b'/' => {
                out.push(char::from(*byte));
            }
            // `\[` begins a bit string in BIND (RFC 2673), and NSD 4.6 takes the second backslash of
            // `\\.` for one that escapes the dot.
            b'!'..=b'~' if !b"[\\".contains(byte) => out.extend(['\\', char::from(*byte)]),
            _ => {
                // Writing into a String cannot fail.
                let _ = write!(out, "\\{byte:03}");
            }
        }
    }
}

/// A quoted string; what is not printable ASCII becomes `\DDD`.
pub(super) fn write_quoted(text: &[u8], out: &mut String) {
    write_separator(out);
    out.push('"');
    for byte in text {
        match byte {
            b'"' | b'\\' => out.extend(['\\', char::from(*byte)]),
            b' '..=b'~' => out.push(char::from(*byte)),
            _ => {
                // Writing into a String cannot fail.
                let _ = write!(out, "\\{byte:03}");
            }
        }
    }
    out.push('"');
}
