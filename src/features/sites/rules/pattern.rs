//! The paths of rules, with placeholders as in `/news/:year/*`. Matching never backtracks.

use super::IgnoredRuleReason;
use crate::{limits::SITE_RULE_BYTES_MAX, paths};

/// The name for what `*` has matched.
const SPLAT: &str = "splat";

/// The names of a pattern's placeholders, each with its part of a path.
pub(super) type Captures<'a> = Vec<(&'a str, &'a str)>;

#[derive(Debug)]
pub(super) struct PathPattern {
    /// The part before a `*`, decoded and without the first slash.
    start: Box<str>,
    /// The part after a `*`, if there is one.
    end: Option<Box<str>>,
}

impl PathPattern {
    pub(super) fn parse(text: &str) -> Result<PathPattern, IgnoredRuleReason> {
        let path = text.strip_prefix('/').filter(|path| !path.starts_with('/'));
        let path = path.filter(|path| !path.contains('?')).ok_or(IgnoredRuleReason::Path)?;
        let path = paths::merge_slashes(path.to_owned());
        let decoded = |part: &str| -> Result<Box<str>, IgnoredRuleReason> {
            Ok(paths::normalize_nfc(&paths::percent_decode(part).ok_or(IgnoredRuleReason::Path)?)
                .into())
        };
        match path.split_once('*') {
            None => Ok(PathPattern { start: decoded(path.trim_end_matches('/'))?, end: None }),
            Some((_, end)) if end.contains('*') || end.contains("/:") => {
                Err(IgnoredRuleReason::Path)
            }
            Some((start, end)) => {
                Ok(PathPattern { start: decoded(start)?, end: Some(decoded(end)?) })
            }
        }
    }

    /// Matches a decoded and composed path. A final slash makes no difference, and `/a/*` also matches `/a`.
    pub(super) fn captures<'a>(&'a self, path: &'a str) -> Option<Captures<'a>> {
        if path.len() > SITE_RULE_BYTES_MAX {
            return None;
        }
        let mut rest = path;
        let mut captures = Vec::new();
        for (at, segment) in self.start.split('/').enumerate() {
            if at > 0 && !rest.is_empty() {
                rest = rest.strip_prefix('/')?;
            }
            rest = match segment.strip_prefix(':').filter(|name| !name.is_empty()) {
                Some(name) => {
                    let length = rest.find('/').unwrap_or(rest.len());
                    captures.push((name, (length > 0).then(|| &rest[..length])?));
                    &rest[length..]
                }
                None => rest.strip_prefix(segment)?,
            };
        }
        match &self.end {
            Some(end) => captures.push((SPLAT, rest.strip_suffix(&**end)?)),
            None if matches!(rest, "" | "/") => {}
            None => return None,
        }
        Some(captures)
    }
}
