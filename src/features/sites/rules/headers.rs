//! The lines of `_headers`: a path, and below it the headers for that path.
//!
//! Only listed headers with checked values are accepted. None of them loosens the gateway's policy, makes the browser send a
//! report, or is remembered beyond its response.

use std::collections::HashMap;

use hyper::{
    HeaderMap,
    header::{self, HeaderName, HeaderValue},
};

use super::{HEADERS_FILE, IgnoredRule, IgnoredRuleReason, pattern::PathPattern, trim_blanks};
use crate::{
    compression::ContentCoding, limits::SITE_RULE_BYTES_MAX, media_types::is_safe_content_type,
};

/// The headers whose value is a list. Their lines below one path are joined, as on Netlify.
const LIST_VALUED_HEADERS: [&str; 5] = [
    "cache-control",
    "content-language",
    "content-security-policy",
    "referrer-policy",
    "x-robots-tag",
];

/// A path with its headers.
#[derive(Debug)]
pub(super) struct HeaderBlock {
    path: PathPattern,
    headers: Vec<(HeaderName, HeaderValue)>,
}

impl HeaderBlock {
    /// Sets the headers, in place of the headers of earlier blocks.
    ///
    /// A header that describes the bytes depends only on the file, because `404.html` or a rule may answer any path.
    pub(super) fn apply(&self, path: &str, file_path: &str, response: &mut HeaderMap) {
        let is_for_file = self.path.captures(file_path).is_some();
        if !is_for_file && self.path.captures(path).is_none() {
            return;
        }
        let of_bytes =
            [header::CONTENT_TYPE, header::CONTENT_ENCODING, header::CONTENT_DISPOSITION];
        for (name, value) in &self.headers {
            if is_for_file || !of_bytes.contains(name) {
                response.insert(name.clone(), value.clone());
            }
        }
    }
}

#[derive(Default)]
pub(super) struct HeadersFileParser {
    pub blocks: Vec<HeaderBlock>,
    /// Whether the last path is the path of the last block.
    has_path: bool,
    /// The lines of the last block whose header is not a list, in case a later line replaces them.
    lines: HashMap<HeaderName, IgnoredRule>,
    /// The lines that a later line has replaced.
    pub replaced: Vec<IgnoredRule>,
}

impl HeadersFileParser {
    pub(super) fn parse_line(
        &mut self,
        number: usize,
        line: &str,
    ) -> Result<(), IgnoredRuleReason> {
        // A path that is not supported has to end the block too, or its headers would go to the path before it.
        let first_word = line.split([' ', '\t']).next().unwrap_or_default();
        let name = first_word.split(':').next().unwrap_or_default();
        let is_path = name.contains(['/', '*']) || first_word[name.len()..].starts_with("://");
        self.has_path &= !is_path;
        if line.len() > SITE_RULE_BYTES_MAX {
            return Err(IgnoredRuleReason::LongLine);
        }
        if is_path {
            let mut signs = line.match_indices('#').map(|(sign, _)| &line[..sign]);
            let path = signs.find(|before| before.ends_with(char::is_whitespace)).unwrap_or(line);
            let path = PathPattern::parse(trim_blanks(path), &|_| false)?;
            self.blocks.push(HeaderBlock { path, headers: Vec::new() });
            self.has_path = true;
            self.lines.clear();
            return Ok(());
        }
        let block = self.blocks.last_mut().filter(|_| self.has_path);
        let (block, (name, value)) =
            block.zip(line.split_once(':')).ok_or(IgnoredRuleReason::HeaderForm)?;
        let name = HeaderName::try_from(name.trim()).map_err(|_| IgnoredRuleReason::HeaderForm)?;
        let is_list = LIST_VALUED_HEADERS.contains(&name.as_str());

        let earlier = block.headers.iter().find(|(known, _)| *known == name);
        let value = match earlier.and_then(|(_, earlier)| earlier.to_str().ok()) {
            Some(earlier) if is_list => format!("{earlier}, {}", value.trim()),
            _ => value.trim().to_owned(),
        };
        if value.len() > SITE_RULE_BYTES_MAX {
            return Err(IgnoredRuleReason::LongLine);
        }
        check_header_allowed(name.as_str(), &value.to_ascii_lowercase())?;
        let value =
            HeaderValue::from_bytes(value.as_bytes()).map_err(|_| IgnoredRuleReason::Value)?;

        if !is_list {
            let rule = IgnoredRule::new(HEADERS_FILE, number, line, IgnoredRuleReason::Replaced);
            self.replaced.extend(self.lines.insert(name.clone(), rule));
        }
        block.headers.retain(|(known, _)| *known != name);
        block.headers.push((name, value));
        Ok(())
    }
}

/// Both arguments are in lower case.
fn check_header_allowed(name: &str, value: &str) -> Result<(), IgnoredRuleReason> {
    let is_allowed = match name {
        "content-type" => is_safe_content_type(value),
        "content-encoding" => ContentCoding::from_name(value.as_bytes()).is_some(),
        "content-disposition" | "content-language" | "x-robots-tag" => true,
        // A browser enforces this policy in addition to the gateway's. A quote could join the two headers.
        "content-security-policy" => !value.contains("report-") && !value.contains(['"', '\\']),
        "cross-origin-embedder-policy" => matches!(value, "require-corp" | "credentialless"),
        "cross-origin-opener-policy" | "cross-origin-resource-policy" => value == "same-origin",
        "referrer-policy" => value.split(',').all(|policy| {
            matches!(
                policy.trim(),
                "no-referrer" | "same-origin" | "strict-origin" | "strict-origin-when-cross-origin"
            )
        }),
        "x-content-type-options" => value == "nosniff",
        "x-frame-options" => matches!(value, "deny" | "sameorigin"),
        "cache-control" => {
            let directives = || value.split(',').map(str::trim);
            let asks = |directive: &str| matches!(directive, "no-cache" | "no-store" | "max-age=0");
            let is_neutral =
                |directive: &str| matches!(directive, "public" | "private" | "must-revalidate");
            let is_fresh = directives().any(asks)
                && directives().all(|directive| asks(directive) || is_neutral(directive));
            return is_fresh.then_some(()).ok_or(IgnoredRuleReason::Caching);
        }
        _ => return Err(IgnoredRuleReason::Header),
    };
    (is_allowed && value.is_ascii()).then_some(()).ok_or(IgnoredRuleReason::Value)
}
