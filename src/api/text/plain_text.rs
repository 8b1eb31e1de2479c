//! Makes messages and other people's text safe and readable in a terminal.

/// Replaces control characters, which could steer the terminal or reverse the surrounding text.
pub fn sanitize(text: &str) -> String {
    let steers = |c: char| c.is_control() && c != '\n' || is_bidi_control(c);
    text.chars().map(|c| if steers(c) { '\u{fffd}' } else { c }).collect()
}

/// Unicode's Bidi_Control (UAX 9, section 2): characters that only change the direction of others.
pub fn is_bidi_control(c: char) -> bool {
    matches!(c, '\u{61c}' | '\u{200e}'..='\u{200f}' | '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

/// Joins the lines of a message as sentences, for a table cell or a log.
pub fn join_lines(message: &str) -> String {
    let mut joined = String::with_capacity(message.len());
    for line in message.lines() {
        if !joined.is_empty() {
            joined += if joined.ends_with(['.', ':', ',', ';', '?']) { " " } else { ". " };
        }
        joined += line;
    }
    joined
}

/// Formats a message as an item of a list, with its further lines indented.
pub fn format_list_item(message: &str) -> String {
    format!("- {}\n", sanitize(message).replace('\n', "\n  "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lines_of_a_message_stay_apart() {
        assert_eq!(join_lines("it failed\nRun this:\ndjdns"), "it failed. Run this: djdns");
        assert_eq!(format_list_item("it failed\n- Run\x1b"), "- it failed\n  - Run\u{fffd}\n");
    }
}
