//! Wraps long lines between words, for narrow terminals.
//!
//! A terminal itself breaks lines anywhere, also inside an id that a user wants to copy. Output to a
//! pipe is not wrapped.

use unicode_width::UnicodeWidthStr as _;

/// The number of columns that a text takes. Colour codes and combining accents take none, and a wide character takes two.
pub(crate) fn display_width(text: &str) -> usize {
    let mut parts = text.split('\x1b');
    let mut width = parts.next().unwrap_or_default().width();
    for part in parts {
        // A colour code ends with `m`.
        width += part.split_once('m').map_or(0, |(_, rest)| rest.width());
    }
    width
}

/// Splits text into lines of at most `width` columns; longer words stay whole.
pub(crate) fn split_into_lines(text: &str, width: usize) -> Vec<String> {
    let mut lines = vec![String::new()];
    for word in text.split(' ') {
        let last = lines.len() - 1;
        let length = display_width(&lines[last]);
        match length {
            0 => lines[last].push_str(word),
            _ if length + 1 + display_width(word) <= width => lines[last].extend([" ", word]),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

/// Wraps every line that is longer than `width`; continued lines are indented by two more blanks.
pub(crate) fn wrap(text: &str, width: usize) -> String {
    text.split_inclusive('\n').map(|line| wrap_line(line, width)).collect()
}

fn wrap_line(line: &str, width: usize) -> String {
    let (body, end) = line.strip_suffix('\n').map_or((line, ""), |body| (body, "\n"));
    let margin = body.len() - body.trim_start_matches(' ').len();
    let further = " ".repeat(margin + 2);
    if display_width(body) <= width || width < 2 * further.len() {
        return line.to_owned();
    }
    let lines = split_into_lines(body.trim_start_matches(' '), width - further.len());
    let lines: Vec<&str> = lines.iter().map(|line| line.trim_end()).collect();
    body[..margin].to_owned() + &lines.join(&format!("\n{further}")) + end
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_line_breaks_between_words_and_is_indented() {
        let check = |text: &str, width: usize, expect: &str| {
            assert_eq!(wrap(text, width), expect, "{text}");
        };
        check("one two\n", 7, "one two\n");
        check("one two three\n", 9, "one two\n  three\n");
        check("    one two three\nx\n", 14, "    one two\n      three\nx\n");
        let id = "0123456789abcdef";
        check(&format!("see {id} there"), 10, &format!("see\n  {id}\n  there"));
    }

    #[test]
    fn colours_take_no_space() {
        assert_eq!(display_width("\x1b[33mone\x1b[0m two"), 7);
        assert_eq!(wrap("\x1b[33mone\x1b[0m two", 7), "\x1b[33mone\x1b[0m two");
    }
}
