//! Finds the URLs that HTML and CSS refer to. The time is linear in the length of the text.

use std::{borrow::Cow, io::Read};

use djdns_base::util::text_file;
use html5gum::{DefaultEmitter, Emitter, ForwardingEmitter, StartTag, State, Token, Tokenizer};

use super::{
    compression::{self, ContentCoding},
    limits::SITE_SEARCHED_FILE_BYTES_MAX,
    media_types, paths,
    rules::REDIRECTS_FILE,
};

/// Files that are searched, whatever their media type.
const OTHER_TEXT_EXTENSIONS: [&str; 5] = ["json", "webmanifest", "xsl", "md", "txt"];

/// How a document uses a URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum UrlUsage {
    /// The browser requests it by itself.
    Load,
    Link,
    /// Relative URLs start from it.
    Base,
}

/// Receives the URLs.
pub(crate) type UrlVisitorFn<'a> = &'a mut dyn FnMut(UrlUsage, &str);

#[derive(Clone, Copy, PartialEq, Eq)]
enum FileSyntax {
    Html,
    Css,
    Other,
}

/// The extension in lower case, without the extension of a precompressed file.
fn uncompressed_extension(path: &str) -> String {
    let plain = paths::split_precompressed_path(path).map_or(path, |(plain, _)| plain);
    paths::extension(plain).to_ascii_lowercase()
}

/// `None` unless the file is text that may have URLs.
fn detect_syntax(path: &str) -> Option<FileSyntax> {
    let extension = uncompressed_extension(path);
    match media_types::essence_for_path(&format!(".{extension}")) {
        "text/html" | "application/xhtml+xml" | "image/svg+xml" => Some(FileSyntax::Html),
        "text/css" => Some(FileSyntax::Css),
        // A browser also runs the scripts in XML.
        other if other.ends_with("script") || other.ends_with("xml") => Some(FileSyntax::Other),
        _ if OTHER_TEXT_EXTENSIONS.contains(&&*extension) || path == REDIRECTS_FILE => {
            Some(FileSyntax::Other)
        }
        _ => None,
    }
}

/// Whether a file is a page, a style sheet, a script or other text, also in precompressed form.
pub(crate) fn is_text(path: &str) -> bool {
    detect_syntax(path).is_some()
}

/// The text of a file. `None` if it cannot be unpacked to its end within the limit.
pub(crate) fn extract_text<'a>(path: &str, mut bytes: &'a [u8]) -> Option<Cow<'a, str>> {
    let is_svgz = media_types::is_svgz(path, media_types::essence_for_path(path));
    let coding = match paths::split_precompressed_path(path) {
        Some((_, coding)) => coding,
        None if is_svgz && compression::is_gzip(bytes) => ContentCoding::Gzip,
        None => return Some(text_file::read_lossy(bytes)),
    };

    let mut plain = Vec::new();
    let decoder = coding.open_decoder(&mut bytes).ok()?;
    let length = decoder.take(SITE_SEARCHED_FILE_BYTES_MAX + 1).read_to_end(&mut plain).ok()?;
    (length as u64 <= SITE_SEARCHED_FILE_BYTES_MAX && bytes.is_empty())
        .then(|| Cow::Owned(text_file::read_lossy(&plain).into_owned()))
}

/// Whether a page or a script has the call that installs a service worker.
pub(crate) fn registers_service_worker(path: &str, text: &str) -> bool {
    let is_script = matches!(&*uncompressed_extension(path), "js" | "mjs" | "cjs");
    if !is_script && detect_syntax(path) != Some(FileSyntax::Html) {
        return false;
    }

    text.split("serviceWorker").skip(1).any(|after| {
        let call = after.trim_ascii_start().trim_start_matches('?');
        call.starts_with(".register(")
    })
}

/// Visits the URLs of a page or a style sheet.
pub(crate) fn visit_urls(path: &str, text: &str, visit: UrlVisitorFn<'_>) {
    match detect_syntax(path) {
        Some(FileSyntax::Html) => visit_html_urls(text, visit),
        Some(FileSyntax::Css) => visit_css_urls(text, visit),
        _ => {}
    }
}

/// Emits tokens without syntax errors. A stranger's page may have one in each byte, and they would take time and memory.
#[derive(Default)]
pub(crate) struct QuietEmitter(DefaultEmitter);

impl ForwardingEmitter for QuietEmitter {
    type Token = Token;

    fn inner(&mut self) -> &mut impl Emitter<Token = Token> {
        &mut self.0
    }

    fn should_emit_errors(&mut self) -> bool {
        false
    }
}

fn visit_html_urls(text: &str, visit: UrlVisitorFn<'_>) {
    let mut tokens = Tokenizer::new_with_emitter(text, QuietEmitter::default());
    let mut is_in_style = false;
    while let Some(Ok(token)) = tokens.next() {
        match token {
            Token::StartTag(tag) => {
                visit_attribute_urls(&tag, visit);
                is_in_style = *tag.name == b"style";
                // html5gum's own choice of states would skip `noscript`, and the rest of an SVG file after `<title/>`.
                match &tag.name[..] {
                    // These states hide nothing that a browser finds in HTML or in SVG, which decodes the entities of a style.
                    b"script" | b"textarea" => tokens.set_state(State::RawText),
                    b"style" => tokens.set_state(State::RcData),
                    _ => {}
                }
            }
            Token::String(css) if is_in_style => {
                visit_css_urls(&String::from_utf8_lossy(&css), visit);
            }
            Token::EndTag(_) => is_in_style = false,
            _ => {}
        }
    }
}

fn visit_attribute_urls(tag: &StartTag<()>, visit: UrlVisitorFn<'_>) {
    let mut links = Vec::new();
    let mut relation = String::new();
    for (name, value) in &tag.attributes {
        let value = str::from_utf8(value).unwrap_or_default().trim_ascii();
        match &name[..] {
            b"href" | b"xlink:href" => links.push(value),
            b"rel" => relation = value.to_ascii_lowercase(),
            b"src" | b"poster" | b"background" => visit(UrlUsage::Load, value),
            b"data" if *tag.name == b"object" => visit(UrlUsage::Load, value),
            b"srcset" => visit_srcset_urls(value, visit),
            b"style" => visit_css_urls(value, visit),
            _ => {}
        }
    }

    let loaded = ["stylesheet", "icon", "preload", "prefetch", "preconnect", "manifest"];
    let usage = match &tag.name[..] {
        b"base" => UrlUsage::Base,
        b"link" if loaded.iter().any(|word| relation.contains(word)) => UrlUsage::Load,
        b"image" | b"use" | b"script" => UrlUsage::Load,
        _ => UrlUsage::Link,
    };
    for link in links {
        visit(usage, link);
    }
}

/// A `srcset` is a list of URLs with optional sizes. A URL may have commas.
fn visit_srcset_urls(mut rest: &str, visit: UrlVisitorFn<'_>) {
    loop {
        take_until(&mut rest, &|c| !c.is_ascii_whitespace() && c != ',');
        let url = take_until(&mut rest, &|c| c.is_ascii_whitespace());
        if url.is_empty() {
            return;
        }
        visit(UrlUsage::Load, url.trim_end_matches(','));
        if !url.ends_with(',') {
            take_until(&mut rest, &|c| c == ',');
        }
    }
}

fn visit_css_urls(text: &str, visit: UrlVisitorFn<'_>) {
    let mut rest = text;
    while let Some(at) = rest.bytes().position(|byte| matches!(byte, b'/' | b'@' | b'u' | b'U')) {
        rest = &rest[at..];
        if let Some(comment) = rest.strip_prefix("/*") {
            rest = comment.split_once("*/").map_or("", |(_, after)| after);
        } else if starts_with_ignore_case(rest.as_bytes(), "@namespace") {
            take_until(&mut rest, &|c| c == ';');
        } else if starts_with_ignore_case(rest.as_bytes(), "url(") {
            rest = &rest[4..];
            visit(UrlUsage::Load, take_value(&mut rest, ')'));
        } else if starts_with_ignore_case(rest.as_bytes(), "@import") {
            rest = rest[7..].trim_ascii_start();
            if rest.starts_with(['"', '\'']) {
                visit(UrlUsage::Load, take_value(&mut rest, ';'));
            }
        } else {
            rest = &rest[1..];
        }
    }
}

/// Takes a value in quotes, or else a word that `end` ends too.
fn take_value<'a>(rest: &mut &'a str, end: char) -> &'a str {
    *rest = rest.trim_ascii_start();
    let Some(quote) = rest.chars().next().filter(|c| matches!(c, '"' | '\'')) else {
        return take_until(rest, &|c| c.is_ascii_whitespace() || c == end);
    };
    let (value, after) = rest[1..].split_once(quote).unwrap_or_default();
    *rest = after;
    value.trim_ascii()
}

fn take_until<'a>(rest: &mut &'a str, ends: &impl Fn(char) -> bool) -> &'a str {
    let (taken, after) = rest.split_at(rest.find(ends).unwrap_or(rest.len()));
    *rest = after;
    taken
}

/// Ignores the case of ASCII letters.
pub(crate) fn starts_with_ignore_case(text: &[u8], start: &str) -> bool {
    text.get(..start.len()).is_some_and(|found| found.eq_ignore_ascii_case(start.as_bytes()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn found(path: &str, text: &str) -> String {
        let mut all = Vec::new();
        visit_urls(path, text, &mut |usage, url| all.push(format!("{usage:?} {url}")));
        all.join(", ")
    }

    #[test]
    fn urls_are_found_in_untidy_html() {
        let page = r#"a < b <BASE HREF=/x/><!-- <img src=no> --><a title="1>2" download href = 'a b'>
            <script src=s.js>"<img src=no>"</SCRIPT><link href="c" rel="Stylesheet"><link rel=next href=n>
            <img srcset="i,1 1x,j, k 2x" style="background: url(l)"/><style>@import "m";</style><a href="open"#;
        let expected = "Base /x/, Link a b, Load s.js, Load c, Link n, Load i,1, Load j, Load k, Load l, Load m";
        assert_eq!(found("a.HTM", page), expected);
    }

    #[test]
    fn html_is_read_as_browsers_read_it() {
        let check = |page: &str, expect: &str| assert_eq!(found("a.html", page), expect, "{page}");
        check("<!--><img src=a><!-- --!><img src=b>", "Load a, Load b");
        check("<link href=a href=b rel=icon rel=next>", "Load a");
        check("<a href='caf&eacute;?a&amp;b&copy=1'>", "Link café?a&b&copy=1");
        check("<p style='background: url(&quot;a&quot;)'>", "Load a");
        check("<script></scripts><img src=no></script><style></style>url(no)", "");
        check("<noscript><img src=a></noscript><svg><title/><image href=b>", "Load a, Load b");
    }

    #[test]
    fn text_in_utf_16_is_decoded() {
        assert_eq!(extract_text("a.html", b"\xff\xfe<\0a\0").unwrap(), "<a");
        assert_eq!(extract_text("a.html", b"\xfe\xff\0<\0a").unwrap(), "<a");
    }

    #[test]
    fn urls_are_found_in_css() {
        let sheet = r#"@namespace url(no); /* url(no) */ @import url( "ü" ); a { b: URL(b), url('data:url(no)') }"#;
        assert_eq!(found("a.css", sheet), "Load ü, Load b, Load data:url(no)");
        assert_eq!(found("a.js", sheet), "");
    }
}
