//! Turns the plain text of help and comments into Markdown.

const LINE_CHARS_MAX: usize = 140;

/// Escapes what Markdown would interpret, outside of code spans. Options and addresses become code.
pub fn escape_text(text: &str) -> String {
    let parts = text.split('`').enumerate().map(|(index, part)| match index % 2 {
        0 => part.split(' ').map(escape_word).collect::<Vec<_>>().join(" "),
        _ => part.to_owned(),
    });
    parts.collect::<Vec<_>>().join("`")
}

fn escape_word(word: &str) -> String {
    let core = word.trim_start_matches(['(', '[', '"']);
    let core = core.trim_end_matches(['.', ',', ';', ':', ')', ']', '"']);
    let is_option = core.starts_with("--") || core.starts_with('-') && core.len() == 2;
    let is_code = is_option || core.contains(['_', '$', '~', '*']) || core.contains("://");

    if let Some((before, after)) = word.split_once(core).filter(|_| is_code) {
        return format!("{before}`{core}`{after}");
    }
    word.replace('\\', "\\\\").replace('<', "\\<")
}

/// Wraps a paragraph or a list item, and ends it with a newline.
pub fn wrap_text(text: &str) -> String {
    let indent = if text.starts_with("- ") { "  " } else { "" };
    let mut lines: Vec<String> = Vec::new();
    let mut line = String::new();

    for word in split_words(text) {
        if line.is_empty() {
            line = word;
        } else if line.chars().count() + 1 + word.chars().count() > LINE_CHARS_MAX {
            lines.push(line);
            line = format!("{indent}{word}");
        } else {
            line = format!("{line} {word}");
        }
    }

    lines.push(line);
    lines.join("\n") + "\n"
}

/// Splits a text where a line may end: not in a code span, and not before a word that would begin a list or a heading.
fn split_words(text: &str) -> Vec<String> {
    let mut words: Vec<String> = Vec::new();

    for word in text.split_whitespace() {
        let starts_block = word.starts_with(['-', '+', '#', '>', '%'])
            || word.starts_with(|letter: char| letter.is_ascii_digit())
                && word.ends_with(['.', ')']);
        match words.last_mut() {
            Some(last) if starts_block || last.matches('`').count() % 2 == 1 => {
                last.push(' ');
                last.push_str(word);
            }
            _ => words.push(word.to_owned()),
        }
    }

    words
}

pub fn render_paragraph(text: &str) -> String {
    wrap_text(&escape_text(text)) + "\n"
}

pub fn render_code_block(language: &str, lines: &[&str]) -> String {
    format!("```{language}\n{}\n```\n\n", lines.join("\n"))
}

/// The cells are Markdown already.
pub fn render_table<const N: usize>(
    header: [&str; N],
    rows: impl IntoIterator<Item = [String; N]>,
) -> String {
    let mut table = format!("| {} |\n|{}\n", header.join(" | "), "---|".repeat(N));
    for row in rows {
        table += &format!("| {} |\n", row.map(|cell| cell.replace('|', "\\|")).join(" | "));
    }
    table + "\n"
}

/// Lists values as code, with commas between them.
pub fn render_code_list<'a>(values: impl IntoIterator<Item = &'a str>) -> String {
    values.into_iter().map(|value| format!("`{value}`")).collect::<Vec<_>>().join(", ")
}

#[test]
fn plain_text_keeps_its_meaning_in_markdown() {
    assert_eq!(escape_text("With --json, or -q."), "With `--json`, or `-q`.");
    assert_eq!(escape_text("`a <b> --c` <d> (_smb._tcp)"), "`a <b> --c` \\<d> (`_smb._tcp`)");
    assert_eq!(split_words("a `b c` - d 2. e"), ["a", "`b c` -", "d 2.", "e"]);
}
