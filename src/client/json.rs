//! Writes JSON that is safe to show in a terminal.

use djdns_api::text::plain_text::is_bidi_control;
use serde::Serialize;

/// Serializes a value on one line. JSON requires escapes only below U+0020. DEL, C1 controls, bidi marks and Unicode's
/// line separators are escaped as well, which does not change the value.
///
/// # Errors
/// When the value cannot be written as JSON.
pub fn to_string(value: &impl Serialize) -> serde_json::Result<String> {
    serde_json::to_string(value).map(escape_controls)
}

fn escape_controls(text: String) -> String {
    if !text.contains(needs_escape) {
        return text;
    }
    // These characters occur only inside strings, and each is a single UTF-16 unit.
    let mut escaped = String::with_capacity(text.len());
    for c in text.chars() {
        match needs_escape(c) {
            true => escaped += &format!("\\u{:04x}", u32::from(c)),
            false => escaped.push(c),
        }
    }
    escaped
}

fn needs_escape(c: char) -> bool {
    c.is_control() || is_bidi_control(c) || matches!(c, '\u{2028}' | '\u{2029}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn controls_and_bidi_marks_are_escaped() {
        let text = "\x1b\x7f\u{80}\u{9b}\\\u{202e}\u{61c}\u{2069}\u{2028} é שלום 🎵";
        let value = serde_json::json!({ "\u{85}": [text] });
        let written = to_string(&value).unwrap();
        let expect =
            r#"{"\u0085":["\u001b\u007f\u0080\u009b\\\u202e\u061c\u2069\u2028 é שלום 🎵"]}"#;
        assert_eq!(written, expect);
        assert_eq!(serde_json::from_str::<serde_json::Value>(&written).unwrap(), value);
    }
}
