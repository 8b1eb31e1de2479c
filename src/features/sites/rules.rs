//! A site's own rules for its paths: the files `_redirects` and `_headers` (W2).
//!
//! Both are a stranger's text. A line that is not supported has no effect, and the publisher is told.

#[cfg(any(test, feature = "fuzzing"))]
pub(crate) mod fuzz;
mod headers;
mod pattern;
mod redirects;
#[cfg(test)]
mod tests;

use std::borrow::Cow;

use hyper::HeaderMap;
use serde::Serialize;

use super::{
    limits::{SITE_RULE_BYTES_MAX, SITE_RULES_BYTES_MAX},
    paths::{self, Find, Found},
};
use crate::{id::Id, util::plural::exact_size};

pub(crate) const REDIRECTS: &str = "_redirects";
pub(crate) const HEADERS: &str = "_headers";
const NOT_FOUND: &str = "404.html";

/// Why a line has no effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Unsupported {
    #[error("the file is larger than {}, so none of it applies", exact_size(SITE_RULES_BYTES_MAX as u64))]
    LargeFile,
    #[error("the line is longer than {SITE_RULE_BYTES_MAX} bytes")]
    LongLine,
    #[error("a rule has the form `/from /to [STATUS]`, without conditions")]
    Form,
    #[error("a path has to begin with `/`, and can have one `*` but no host or query")]
    Path,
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
    #[error("browsers always ask for the current version, so that a vote takes effect")]
    Caching,
}

/// A line that has no effect.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub(crate) struct IgnoredRule {
    pub file: &'static str,
    /// Counted from 1.
    pub line: usize,
    /// The beginning of the line.
    pub text: String,
    pub reason: Unsupported,
}

/// The response for a path.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Route<'a, T> {
    File { path: Cow<'a, str>, file: T, status: u16 },
    Redirect { status: u16, location: String },
    Nothing,
}

/// The rules of one version.
#[derive(Debug)]
pub(crate) struct Rules {
    redirects: Vec<redirects::Redirect>,
    headers: Vec<headers::Block>,
    /// The hash of `_headers`.
    headers_hash: Id,
}

impl Rules {
    /// Reads both files. Of a file that is too large, the caller needs to pass only one byte more than the limit.
    pub(crate) fn parse(
        redirects: &[u8],
        headers: &[u8],
        ignore: &mut dyn FnMut(IgnoredRule),
    ) -> Rules {
        let headers_hash = Id::hash(&[headers]);
        let mut rules = Rules { redirects: Vec::new(), headers: Vec::new(), headers_hash };
        each_line(REDIRECTS, redirects, ignore, &mut |line| {
            rules.redirects.push(redirects::Redirect::parse(line)?);
            Ok(())
        });
        let mut reader = headers::Reader::default();
        each_line(HEADERS, headers, ignore, &mut |line| reader.add(line));
        rules.headers = reader.blocks;
        rules
    }

    /// Chooses the response for a decoded path. A file comes before every rule that is not forced.
    pub(crate) fn route<'a, T>(
        &self,
        path: &'a str,
        query: Option<&str>,
        find: Find<'_, T>,
    ) -> Route<'a, T> {
        let found = paths::look_up(path, find);
        let mut rules = self.redirects.iter().filter(|rule| rule.is_forced || found.is_none());
        let mut composed = None;
        let applied = rules.find_map(|rule| {
            let target = rule.apply(composed.get_or_insert_with(|| paths::composed(path)))?;
            Some((rule.status, target))
        });
        let route = match (applied, found) {
            (Some((status @ 300..400, location)), _) => Some(redirect(status, location, query)),
            (Some((status, target)), _) => rewrite(&target, status, find),
            (None, Some(Found::File(path, file))) => Some(Route::File { path, file, status: 200 }),
            (None, Some(Found::Moved(path))) => {
                // The path begins with the name of a file or folder, so the location cannot name another host.
                let mut location = "/".to_owned();
                paths::escape(&path, "", &mut location);
                Some(redirect(301, location, query))
            }
            (None, None) => None,
        };
        let own_page =
            || Some(Route::File { path: NOT_FOUND.into(), file: find(NOT_FOUND)?, status: 404 });
        route.or_else(own_page).unwrap_or(Route::Nothing)
    }

    /// The targets of `_redirects` that are fixed paths of this site.
    pub(crate) fn fixed_targets(&self) -> impl Iterator<Item = &str> {
        self.redirects.iter().filter_map(redirects::Redirect::fixed_target)
    }

    /// Sets the site's headers for a request of `path`, which the file at `file_path` answers.
    pub(crate) fn set_headers(&self, path: &str, file_path: &str, response: &mut HeaderMap) {
        if !self.headers.is_empty() {
            let (path, file_path) = (paths::composed(path), paths::composed(file_path));
            self.headers.iter().for_each(|block| block.apply(&path, &file_path, response));
        }
    }

    /// A path whose extensions say how the file is served, because `_headers` can give any file a type and a coding.
    pub(crate) fn served_as(&self, path: &str) -> String {
        let mut headers = HeaderMap::new();
        self.set_headers(path, path, &mut headers);
        let value = |name: &str| {
            let value = headers.get(name).and_then(|value| value.to_str().ok());
            value.unwrap_or_default().to_ascii_lowercase()
        };
        let (media_type, coding) = (value("content-type"), value("content-encoding"));
        let types = [("html", "html"), ("xml", "svg"), ("css", "css"), ("script", "js")];
        let extension = types.into_iter().find(|(word, _)| media_type.contains(word));
        let mut name = extension.map_or(path.to_owned(), |(_, end)| format!("{path}.{end}"));
        if let Some((end, _)) = paths::CODINGS.iter().find(|(_, it)| *it == coding)
            && paths::precompressed(&name).is_none()
        {
            name.extend([".", *end]);
        }
        name
    }

    /// The hash for a file's entity tag. It changes with `_headers`, because browsers keep the headers of an unchanged file.
    pub(crate) fn tag(&self, file: Id) -> Id {
        if self.headers.is_empty() {
            return file;
        }
        Id::hash(&[file.as_bytes(), self.headers_hash.as_bytes()])
    }
}

/// Passes each trimmed line to `add`, except empty lines and comments.
fn each_line(
    file: &'static str,
    bytes: &[u8],
    ignore: &mut dyn FnMut(IgnoredRule),
    add: &mut dyn FnMut(&str) -> Result<(), Unsupported>,
) {
    if bytes.len() > SITE_RULES_BYTES_MAX {
        let reason = Unsupported::LargeFile;
        return ignore(IgnoredRule { file, line: 1, text: String::new(), reason });
    }
    let text = String::from_utf8_lossy(bytes);
    for (at, line) in text.trim_start_matches('\u{feff}').lines().map(str::trim).enumerate() {
        if !line.is_empty()
            && !line.starts_with('#')
            && let Err(reason) = add(line)
        {
            let text = line.chars().take(60).collect();
            ignore(IgnoredRule { file, line: at + 1, text, reason });
        }
    }
}

/// The request's query is passed on, unless the location has its own.
fn redirect<'a, T>(status: u16, mut location: String, query: Option<&str>) -> Route<'a, T> {
    let end = location.find('#').unwrap_or(location.len());
    if let Some(query) = query.filter(|_| !location[..end].contains('?')) {
        location.insert_str(end, &format!("?{query}"));
    }
    Route::Redirect { status, location }
}

/// Serves the file at another URL of the site. No further rule applies, so rules cannot loop.
fn rewrite<'a, T>(target: &str, status: u16, find: Find<'_, T>) -> Option<Route<'a, T>> {
    let file_at = |path: &str| match paths::look_up(path, find)? {
        Found::File(path, file) => Some(Ok((path.into_owned(), file))),
        Found::Moved(path) => Some(Err(path)),
    };
    let path = paths::decode(target.split(['?', '#']).next()?)?;
    let (path, file) = match file_at(&path)? {
        Ok(found) => found,
        Err(moved) => file_at(&moved)?.ok()?,
    };
    Some(Route::File { path: path.into(), file, status })
}
