//! A site's own rules for its paths: the files `_redirects` and `_headers` (W2).
//!
//! Both are a stranger's text. A line that is not supported has no effect, and the publisher is told.

pub mod fuzz;
mod headers;
mod pattern;
mod redirects;
mod template;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use djdns_base::{
    id::Id,
    util::{plural::format_exact_byte_size, text_file},
};
use hyper::HeaderMap;
use schemars::JsonSchema;
use serde::Serialize;

use super::{
    compression::ContentCoding,
    limits::{SITE_RULE_BYTES_MAX, SITE_RULES_BYTES_MAX},
    media_types,
    paths::{self, FindFileFn, PathLookup},
};

pub(crate) const REDIRECTS_FILE: &str = "_redirects";
pub(crate) const HEADERS_FILE: &str = "_headers";
/// Changes whenever djdns itself gives the same file other headers, so that browsers replace the ones that they have kept.
const HEADERS_REVISION: u8 = 2;

/// Why a line has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, thiserror::Error, JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum IgnoredRuleReason {
    #[error("the file is larger than {}, so none of it applies", format_exact_byte_size(SITE_RULES_BYTES_MAX as u64))]
    LargeFile,
    #[error("the file is not UTF-8, so none of it applies. Save it as UTF-8")]
    Encoding,
    #[error("the line is not UTF-8. Save the file as UTF-8")]
    LineEncoding,
    #[error("the line is longer than {SITE_RULE_BYTES_MAX} bytes")]
    LongLine,
    #[error(
        "a rule has the form `/from /to [STATUS]`, without conditions. Write a space in a path as `%20`"
    )]
    Form,
    #[error("a path has to begin with `/`, and can have one `*` but no host or query")]
    Path,
    #[error("a placeholder cannot come after the `*`, or directly after another placeholder")]
    PlaceholderPosition,
    #[error(
        "the target has a placeholder that the path does not define. Write a plain colon as `%3A`"
    )]
    UndefinedPlaceholder,
    #[error("the status has to be 200, 301, 302, 303, 307, 308, 404, 410 or 451")]
    Status,
    #[error("a target has to be a path, or an https address with a fixed host and no port")]
    Target,
    #[error("a site can redirect to another host, but cannot pass requests on to it")]
    Proxy,
    #[error("a header has the form `Name: value`, and follows a supported path")]
    HeaderForm,
    #[error("a site cannot set this header")]
    Header,
    #[error("a site cannot give the header this value")]
    Value,
    #[error("this header has only one value, and a later line replaces it")]
    Replaced,
    #[error("browsers always ask for the current version, so that a vote takes effect")]
    Caching,
}

/// A line that has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct IgnoredRule {
    pub file: &'static str,
    /// Counted from 1.
    pub line: usize,
    /// The beginning of the line.
    pub text: String,
    pub reason: IgnoredRuleReason,
}

impl IgnoredRule {
    fn new(file: &'static str, line: usize, text: &str, reason: IgnoredRuleReason) -> IgnoredRule {
        IgnoredRule { file, line, text: text.chars().take(60).collect(), reason }
    }
}

/// The response for a path.
#[derive(Debug, PartialEq, Eq)]
pub enum RoutingDecision<'a, T> {
    File { path: Cow<'a, str>, file: T, status: u16 },
    Redirect { status: u16, location: String },
    Nothing,
}

/// The rules of one version.
#[derive(Debug)]
pub struct SiteRules {
    redirects: Vec<redirects::RedirectRule>,
    headers: Vec<headers::HeaderBlock>,
    /// The hash of `_headers`.
    headers_hash: Id,
}

impl SiteRules {
    /// Reads both files. Of a file that is too large, the caller needs to pass only one byte more than the limit.
    pub fn parse(
        redirects: &[u8],
        headers: &[u8],
        ignore: &mut dyn FnMut(IgnoredRule),
    ) -> SiteRules {
        let headers_hash = Id::hash(&[headers]);
        let mut rules = SiteRules { redirects: Vec::new(), headers: Vec::new(), headers_hash };
        for_each_line(REDIRECTS_FILE, redirects, ignore, &mut |_, line| {
            rules.redirects.push(redirects::RedirectRule::parse(line)?);
            Ok(())
        });
        let mut reader = headers::HeadersFileParser::default();
        for_each_line(HEADERS_FILE, headers, ignore, &mut |number, line| {
            reader.parse_line(number, line)
        });
        reader.replaced.into_iter().for_each(ignore);
        rules.headers = reader.blocks;
        rules
    }

    /// Chooses the response for a decoded path. A file comes before every rule that is not forced.
    pub fn route_path<'a, T>(
        &self,
        path: &'a str,
        query: Option<&str>,
        find: FindFileFn<'_, T>,
    ) -> RoutingDecision<'a, T> {
        let found = paths::look_up_file(path, find);
        let mut rules = self.redirects.iter().filter(|rule| rule.is_forced || found.is_none());
        let mut composed = None;
        let applied = rules.find_map(|rule| {
            let path = composed.get_or_insert_with(|| paths::normalize_nfc(path));
            let target = rule.target_for_path(path)?;
            if (300..400).contains(&rule.status) && is_redirect_loop(&target, path, find) {
                return None;
            }
            Some((rule.status, target))
        });
        let route = match (applied, found) {
            (Some((status @ 300..400, location)), _) => {
                Some(redirect_decision(status, location, query))
            }
            (Some((status, target)), _) => rewrite_decision(&target, status, find),
            (None, Some(PathLookup::File(path, file))) => {
                Some(RoutingDecision::File { path, file, status: 200 })
            }
            (None, Some(PathLookup::Moved(path))) => {
                // The path begins with the name of a file or folder, so the location cannot name another host.
                let mut location = "/".to_owned();
                paths::percent_encode_into(&path, "", &mut location);
                Some(redirect_decision(301, location, query))
            }
            (None, None) => None,
        };
        let own_page = || {
            let (path, file) = paths::find_not_found_page(path, find)?;
            Some(RoutingDecision::File { path: path.into(), file, status: 404 })
        };
        route.or_else(own_page).unwrap_or(RoutingDecision::Nothing)
    }

    /// The targets of `_redirects` that are fixed paths of this site.
    pub(crate) fn fixed_targets(&self) -> impl Iterator<Item = &str> {
        self.redirects.iter().filter_map(redirects::RedirectRule::fixed_target)
    }

    /// Sets the site's headers for a request of `path`, which the file at `file_path` answers.
    pub fn set_headers(&self, path: &str, file_path: &str, response: &mut HeaderMap) {
        if !self.headers.is_empty() {
            let path = paths::normalize_nfc(path);
            let file_path = paths::normalize_nfc(file_path);
            self.headers.iter().for_each(|block| block.apply(&path, &file_path, response));
        }
    }

    /// A path whose extensions say how the file is served, because `_headers` can give any file a type and a coding.
    pub(crate) fn path_with_served_extension(&self, path: &str) -> String {
        let mut headers = HeaderMap::new();
        self.set_headers(path, path, &mut headers);
        let value = |name: &str| {
            let value = headers.get(name).and_then(|value| value.to_str().ok());
            value.unwrap_or_default().to_ascii_lowercase()
        };
        let media_type = value("content-type");
        let coding = ContentCoding::from_name(value("content-encoding").as_bytes());
        let types = [("html", "html"), ("xml", "svg"), ("css", "css"), ("script", "js")];
        let extension = types.into_iter().find(|(word, _)| media_type.contains(word));
        let extension = extension.filter(|_| !media_types::is_svgz(path, &media_type));
        let mut name = extension.map_or(path.to_owned(), |(_, end)| format!("{path}.{end}"));
        if let Some(coding) = coding
            && paths::split_precompressed_path(&name).is_none()
        {
            name.extend([".", coding.extension()]);
        }
        name
    }

    /// The hash for a file's entity tag. It changes with `_headers`, because browsers keep the headers of an unchanged file.
    pub fn entity_tag_hash(&self, file: Id) -> Id {
        Id::hash(&[&[HEADERS_REVISION], file.as_bytes(), self.headers_hash.as_bytes()])
    }
}

/// The name that a file at this path was probably meant to have. Editors add `.txt`, and Windows hides it.
pub(crate) fn guess_intended_file_name(path: &str) -> Option<&'static str> {
    let lower = path.to_ascii_lowercase();
    let stem = lower.strip_suffix(".txt").unwrap_or(&lower);
    [REDIRECTS_FILE, HEADERS_FILE].into_iter().find(|name| *name == stem && *name != path)
}

/// Passes each trimmed line with its number to `add`, except empty lines and comments.
fn for_each_line(
    file: &'static str,
    bytes: &[u8],
    ignore: &mut dyn FnMut(IgnoredRule),
    add: &mut dyn FnMut(usize, &str) -> Result<(), IgnoredRuleReason>,
) {
    if bytes.len() > SITE_RULES_BYTES_MAX {
        return ignore(IgnoredRule::new(file, 1, "", IgnoredRuleReason::LargeFile));
    }

    let text = text_file::read_lossy(bytes).replace("\r\n", "\n");
    // UTF-16 without a byte order mark, or UTF-32.
    if text.chars().take(2).any(|c| c == '\0') {
        return ignore(IgnoredRule::new(file, 1, "", IgnoredRuleReason::Encoding));
    }

    let lines = text.split(['\n', '\r']).map(trim_blanks);
    for (line, number) in lines.zip(1..) {
        if !line.is_empty()
            && !line.starts_with('#')
            && let Err(reason) = add(number, line)
        {
            ignore(IgnoredRule::new(file, number, line, reason));
        }
    }
}

/// Also removes the invisible blanks that come with pasted text, and the byte order mark of a file that was appended to another.
fn trim_blanks(text: &str) -> &str {
    text.trim_matches(|c: char| c.is_whitespace() || matches!(c, '\u{200b}' | '\u{feff}'))
}

/// Refuses a path whose letters were lost, because the file is in an older encoding. Such letters do no harm in a comment.
fn check_encoding(path: &str) -> Result<(), IgnoredRuleReason> {
    if path.contains(char::REPLACEMENT_CHARACTER) {
        return Err(IgnoredRuleReason::LineEncoding);
    }
    Ok(())
}

/// Whether a redirect returns to the composed `path`: directly, or by the redirect that adds or removes a final slash.
fn is_redirect_loop<T>(location: &str, path: &str, find: FindFileFn<'_, T>) -> bool {
    let Some(target) = decode_target_path(location) else { return false };
    let is_same = |other: &str| paths::normalize_nfc(other) == path;
    is_same(&target)
        || matches!(paths::look_up_file(&target, find), Some(PathLookup::Moved(moved)) if is_same(&moved))
}

/// The decoded path of a rule's target. `None` for another host.
fn decode_target_path(target: &str) -> Option<String> {
    paths::decode_request_path(target.split(['?', '#']).next()?)
}

/// The request's query is passed on, unless the location has its own.
fn redirect_decision<'a, T>(
    status: u16,
    mut location: String,
    query: Option<&str>,
) -> RoutingDecision<'a, T> {
    let end = location.find('#').unwrap_or(location.len());
    if let Some(query) = query.filter(|_| !location[..end].contains('?')) {
        location.insert_str(end, &format!("?{query}"));
    }
    RoutingDecision::Redirect { status, location }
}

/// Serves the file at another URL of the site. No further rule applies, so rules cannot loop.
fn rewrite_decision<'a, T>(
    target: &str,
    status: u16,
    find: FindFileFn<'_, T>,
) -> Option<RoutingDecision<'a, T>> {
    let file_at = |path: &str| match paths::look_up_file(path, find)? {
        PathLookup::File(path, file) => Some(Ok((path.into_owned(), file))),
        PathLookup::Moved(path) => Some(Err(path)),
    };
    let path = decode_target_path(target)?;
    let (path, file) = match file_at(&path)? {
        Ok(found) => found,
        Err(moved) => file_at(&moved)?.ok()?,
    };
    Some(RoutingDecision::File { path: path.into(), file, status })
}
