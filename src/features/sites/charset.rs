//! Finds the character encoding of a text file, which `Content-Type` has to name because the header overrides the file (W2).

use encoding_rs::{Encoding, UTF_8, WINDOWS_1252, X_USER_DEFINED};
use html5gum::{StartTag, State, Token, Tokenizer};

use crate::references::QuietEmitter;

/// Bytes of a page in which a `<meta>` also counts outside the head (the HTML standard's prescan).
const PRESCAN_BYTES: usize = 1024;

/// The elements that do not end the head of a page.
const HEAD_ELEMENTS: [&str; 10] =
    ["html", "head", "meta", "title", "base", "link", "style", "script", "noscript", "object"];

/// The encoding of a file that begins with `head`: the one that it declares, or else UTF-8.
///
/// `None` for undeclared text in an older encoding. A browser then takes the encoding of the page that loads the file, or guesses.
pub(crate) fn detect_encoding(media_type: &str, head: &[u8]) -> Option<&'static Encoding> {
    if let Some((encoding, _)) = Encoding::for_bom(head) {
        return Some(encoding);
    }

    let declared = match media_type {
        "text/html" => find_html_declaration(head),
        "text/css" => find_css_declaration(head),
        _ => None,
    };
    match declared {
        Some(encoding) if encoding == X_USER_DEFINED => Some(WINDOWS_1252),
        // A declaration that was readable as ASCII is not in UTF-16, whatever it says.
        Some(encoding) => Some(encoding.output_encoding()),
        None => is_mostly_utf8(head).then_some(UTF_8),
    }
}

/// A few stray bytes do not make text of UTF-8 another encoding.
fn is_mostly_utf8(head: &[u8]) -> bool {
    let chunks = || head.utf8_chunks();
    let valid = chunks().flat_map(|chunk| chunk.valid().chars()).filter(|c| !c.is_ascii()).count();
    // Each chunk ends in an error, except the last, where `head` may have cut a character.
    let invalid = chunks().count().saturating_sub(1);
    invalid <= valid
}

fn find_html_declaration(head: &[u8]) -> Option<&'static Encoding> {
    let prescanned = &head[..head.len().min(PRESCAN_BYTES)];
    let is_in_head = |name: &[u8]| HEAD_ELEMENTS.iter().any(|known| known.as_bytes() == name);
    find_meta_declaration(prescanned, &|_| true)
        .or_else(|| find_meta_declaration(head, &is_in_head))
        .or_else(|| {
            let declaration = head.strip_prefix(b"<?xml")?.split(|byte| *byte == b'>').next()?;
            find_labelled_encoding(declaration, "encoding")
        })
}

/// The first `<meta>` that names an encoding, before the first element at which `goes_on` fails.
fn find_meta_declaration(
    page: &[u8],
    goes_on: &dyn Fn(&[u8]) -> bool,
) -> Option<&'static Encoding> {
    let mut tokens = Tokenizer::new_with_emitter(page, QuietEmitter::default());
    while let Some(Ok(token)) = tokens.next() {
        let Token::StartTag(tag) = token else { continue };
        match &tag.name[..] {
            name if !goes_on(name) => return None,
            b"script" | b"style" | b"title" | b"textarea" => tokens.set_state(State::RawText),
            b"meta" => {
                if let Some(encoding) = read_meta_element(&tag) {
                    return Some(encoding);
                }
            }
            _ => {}
        }
    }
    None
}

fn read_meta_element(tag: &StartTag<()>) -> Option<&'static Encoding> {
    let attribute = |name: &str| tag.attributes.get(name.as_bytes()).map(|value| &value[..]);
    if let Some(label) = attribute("charset") {
        return Encoding::for_label(label);
    }
    if !attribute("http-equiv")?.eq_ignore_ascii_case(b"content-type") {
        return None;
    }
    find_labelled_encoding(attribute("content")?, "charset")
}

/// The encoding in `name=label`, where the label may have quotes.
fn find_labelled_encoding(text: &[u8], name: &str) -> Option<&'static Encoding> {
    let text = String::from_utf8_lossy(text).to_ascii_lowercase();
    let value = text.split(name).skip(1).find_map(|rest| rest.trim_start().strip_prefix('='))?;
    let value = value.trim_start().trim_start_matches(['"', '\'']);
    let label = value.split(|c: char| c.is_whitespace() || matches!(c, '"' | '\'' | ';')).next()?;
    Encoding::for_label(label.as_bytes())
}

/// CSS allows only this spelling, at the first byte.
fn find_css_declaration(head: &[u8]) -> Option<&'static Encoding> {
    let rest = head.strip_prefix(b"@charset \"")?;
    Encoding::for_label(&rest[..memchr::memmem::find(rest, b"\";")?])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn check(media_type: &str, head: &[u8], expected: Option<&str>) {
        assert_eq!(detect_encoding(media_type, head).map(Encoding::name), expected);
    }

    #[test]
    fn the_declaration_of_a_file_wins() {
        let page = |head: &str, expected| check("text/html", head.as_bytes(), Some(expected));
        page("<meta charset=latin1><meta charset=utf-8>", "windows-1252");
        page("<meta charset=unknown><META CHARSET=' KOI8-R '/>", "KOI8-R");
        page("<meta content=\"text/html; Charset = 'sjis'\" HTTP-EQUIV=Content-Type>", "Shift_JIS");
        page("<?xml version='1.0' encoding='ISO-8859-2'?><html>", "ISO-8859-2");
        page("<?xml version='1.0' encoding='ISO-8859-2'?><meta charset=gbk>", "GBK");
        page("<p><meta charset=gbk>", "GBK");
        page(&format!("<script>{}</script><meta charset=gbk>", "'<p>';".repeat(500)), "GBK");
        page("\u{feff}<meta charset=gbk>", "UTF-8");
        page("<meta charset=utf-16>", "UTF-8");
        page("<meta charset=x-user-defined>", "windows-1252");
        check("text/css", b"@charset \"ISO-8859-15\";", Some("ISO-8859-15"));
        check("text/plain", b"\xff\xfea\0", Some("UTF-16LE"));
    }

    #[test]
    fn text_that_only_mentions_an_encoding_is_utf_8() {
        let late = format!("<p>{}<meta charset=gbk>", " ".repeat(PRESCAN_BYTES));
        for page in [
            "<!-- <meta charset=gbk> -->",
            "<script>'<meta charset=gbk>'</script>",
            "<meta name=description content='charset=gbk'>",
            "<script charset=gbk></script>",
            &late,
        ] {
            check("text/html", page.as_bytes(), Some("UTF-8"));
        }
        check("text/css", b"/* */ @charset \"gbk\";", Some("UTF-8"));
        check("text/plain", b"<meta charset=gbk>", Some("UTF-8"));
    }

    #[test]
    fn undeclared_text_is_utf_8_unless_it_cannot_be() {
        check("text/html", b"", Some("UTF-8"));
        check("text/html", b"Gr\xc3\xbc\xc3\x9fe \xa9 2001", Some("UTF-8"));
        check("text/html", b"Gr\xc3", Some("UTF-8"));
        check("text/javascript", b"'Gr\xfc\xdfe'", None);
    }
}
